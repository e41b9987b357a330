//! Counts a user's events towards each campaign's trigger, and runs the trigger's timers.
//!
//! An event also counts after the user has received the campaign, if an edit of the trigger withdrew that offer.
//!
//! ```text
//! counting ─ count reached ─ delayed ─ delay over ─ ready ─ delivery created ─ delivered ─ shown: entry removed
//!     └───────────────────────────── not shown in time ─┴──────────────────────────┘
//! ```
//!
//! An expiry keeps the count, so the next matching event triggers the campaign again. The timers start at
//! the event's own time. An event that is older than the trigger's expiry only counts.

use serde::{Deserialize, Serialize};

use super::{deliveries, eligibility, event_values, experiments, targeting, visitors};
use crate::ledger::campaign::Campaign;
use crate::ledger::capacity::Capacity;
use crate::ledger::model::reply::TrackReply;
use crate::ledger::model::{EngagementId, LedgerTime, Millis, State, Version, impl_extensible};
use crate::ledger::outcomes::outcome::Reason;
use crate::ledger::targeting::Identity;
use crate::ledger::targeting::attributes::Attributes;
use crate::ledger::targeting::recorded::RecordedValues;
use crate::ledger::targeting::trigger::{Track, Trigger, VISIT_WAIT};
use crate::ledger::user::{Context, Delivery, Ending, User};

/// How long, and for how many of a user's newest matching events, a repeated ID is recognized.
const DEDUPLICATION: Millis = Millis(24 * 3_600_000);
const COUNTED_MAX: usize = 1_024;
/// The size of a [`Progress`]. It is a constant because replicas of different releases must count the same bytes.
const PROGRESS_BYTES: usize = 80;

/// A user's progress towards one campaign's trigger.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(remote = "Self")]
pub(crate) struct Progress {
    pub campaign: EngagementId,
    /// The campaign's number.
    pub campaign_number: u64,
    /// The trigger's fingerprint. If an edit changes it, the count starts again.
    trigger: u64,
    pub count: u32,
    last_event_at: LedgerTime,
    pub stage: Stage,
    /// The recorded properties of the event that fired the trigger, while it is delayed or ready.
    #[serde(default)]
    pub values: Option<Attributes>,
}
impl_extensible!(Progress, released: 0, first: u64, as_released: |_| false, until 6: |progress| progress.values.is_none());

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Stage {
    Counting,
    Delayed { ready_at: LedgerTime, until: LedgerTime },
    Ready { until: LedgerTime },
    Delivered { until: LedgerTime },
}

impl Progress {
    /// Returns whether this entry counts the events of the campaign's current trigger.
    pub(crate) fn is_of(&self, campaign: &Campaign) -> bool {
        self.campaign_number == campaign.number && campaign.trigger().is_some_and(|trigger| trigger.fingerprint() == self.trigger)
    }

    /// Returns whether the campaign's current trigger has fired and has not expired. An edit may have raised its count
    /// since.
    pub(crate) fn has_fired(&self, campaign: &Campaign, version: Version) -> bool {
        let is_short = version.requires_eligibility_until_shown() && campaign.trigger().is_some_and(|trigger| self.count < trigger.count);
        self.is_of(campaign) && !is_short && matches!(self.stage, Stage::Ready { .. } | Stage::Delivered { .. })
    }

    pub fn bytes(&self) -> usize {
        PROGRESS_BYTES + self.values.as_ref().map_or(0, Attributes::bytes)
    }

    fn resume_counting(&mut self) {
        self.stage = Stage::Counting;
        self.values = None;
    }

    /// Returns when the current stage ends.
    pub fn due(&self, retention: Millis) -> LedgerTime {
        match self.stage {
            Stage::Counting => self.last_event_at.plus(retention),
            Stage::Delayed { ready_at, .. } => ready_at,
            Stage::Ready { until } | Stage::Delivered { until } => until,
        }
    }

    /// Counts an event that arrives at `at`. The user must not have an open delivery for which the trigger has fired.
    /// If it fires now, the campaign must be shown within `wait` after the delay.
    fn count_event(&mut self, trigger: &Trigger, wait: Millis, values: Option<&Attributes>, occurred_at: LedgerTime, at: LedgerTime) {
        (self.count, self.last_event_at) = (self.count.saturating_add(1), at);
        let is_recent = at.since(occurred_at) <= trigger.expires;
        if is_recent && self.count >= trigger.count && matches!(self.stage, Stage::Counting | Stage::Delivered { .. }) {
            let ready_at = occurred_at.plus(trigger.delay);
            self.stage = Stage::Delayed { ready_at, until: ready_at.plus(wait) };
            self.values = values.filter(|values| !values.is_empty()).cloned();
        }
    }

    /// Adds the progress of a merged ID. If only the sum reaches the count, the next event triggers the campaign.
    pub(super) fn absorb(&mut self, other: Progress) {
        if other.trigger == self.trigger {
            self.count = self.count.saturating_add(other.count);
            self.last_event_at = self.last_event_at.max(other.last_event_at);
            if self.stage == Stage::Counting {
                self.stage = other.stage;
                self.values = other.values;
            }
        } else if other.last_event_at > self.last_event_at {
            *self = other;
        }
    }
}

/// The times and keys of a user's recent matching events, oldest first.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct CountedEvents(Vec<(LedgerTime, u64)>);

impl CountedEvents {
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub fn bytes(&self) -> usize {
        size_of_val(&*self.0)
    }

    fn contains(&self, key: u64) -> bool {
        self.0.iter().any(|(_, known)| *known == key)
    }

    fn insert(&mut self, key: u64, at: LedgerTime) {
        // After a merge, the last entry may be stamped by a clock that was ahead.
        self.0.insert(self.0.partition_point(|(known, _)| *known <= at), (at, key));
        self.0.drain(..self.0.len().saturating_sub(COUNTED_MAX));
    }

    pub(crate) fn absorb(&mut self, other: CountedEvents) {
        other.0.into_iter().for_each(|(at, key)| self.insert(key, at));
    }

    pub(crate) fn pass_time(&mut self, at: LedgerTime) {
        self.0.drain(..self.0.partition_point(|(counted_at, _)| counted_at.plus(DEDUPLICATION) <= at));
    }

    /// Returns when the newest key expires. Older ones are removed whenever the user is processed.
    pub fn next_due(&self) -> Option<LedgerTime> {
        self.0.last().map(|(at, _)| at.plus(DEDUPLICATION))
    }
}

/// Counts an event, once, for each running campaign whose trigger it matches and that the user can still receive.
pub(crate) fn track(user: &mut User, context: &mut Context<'_>, track: &Track, values: &RecordedValues, capacity: Capacity) -> TrackReply {
    if track.issued_at > 0 && user.is_signed_out(track.issued_at) {
        return TrackReply::SignedOut;
    }
    targeting::mark_active(user, context);
    if track.is_visitor {
        visitors::set_visited_at(user, Some(context.at));
    }
    if user.targeting().is_some_and(|targeting| targeting.counted.contains(track.key)) && !mutant!(EventCountsTwice) {
        return TrackReply::Done;
    }
    if experiments::convert(&mut user.participations, context, track) == TrackReply::Stale {
        return TrackReply::Stale;
    }
    let Some(mut campaigns) = context.campaigns.triggered_by(track, context.at) else { return TrackReply::Stale };
    campaigns.retain(|campaign| !user.is_visitor() || campaign.spec().options.is_for_visitors);
    if campaigns.is_empty() {
        return TrackReply::Done;
    }
    if context.bytes_left == 0 || !capacity.accepts_targeting(user) {
        return TrackReply::Full;
    }
    let version = context.settings.version;
    let mut recorded = campaigns.iter().filter_map(|campaign| campaign.recorded_properties(version));
    if version >= Version::EVENT_VALUES && recorded.any(|recorded| values.get(&recorded).is_none()) {
        return TrackReply::Stale;
    }
    campaigns.retain(|campaign| {
        deliveries::may_receive(user, context.campaigns, context.at, version, campaign.id())
            || eligibility::waits_for_trigger(user, context, campaign)
    });
    let is_for_absent_user = track.issued_at == 0 && !user.devices.iter().any(|device| device.is_attached() && device.is_visible());
    let targeting = targeting::targeting_for_update(user, if track.is_anonymous { Identity::Anonymous } else { Identity::Known });
    targeting.counted.insert(track.key, context.at);
    targeting.progress.retain(|progress| context.campaigns.is_current(&progress.campaign, progress.campaign_number));
    for campaign in campaigns {
        let Some(trigger) = campaign.trigger() else { continue };
        let earlier = targeting.progress.iter().position(|progress| progress.campaign_number == campaign.number);
        let earlier = earlier.map(|index| targeting.progress.remove(index)).filter(|progress| progress.is_of(&campaign));
        let mut progress = earlier.unwrap_or_else(|| Progress {
            campaign: campaign.id().clone(),
            campaign_number: campaign.number,
            trigger: trigger.fingerprint(),
            count: 0,
            last_event_at: context.at,
            stage: Stage::Counting,
            values: None,
        });
        // An edit may have raised the count after the trigger fired.
        if progress.count < trigger.count && version.requires_eligibility_until_shown() {
            progress.resume_counting();
        }
        let values = campaign.recorded_properties(version).and_then(|recorded| values.get(&recorded));
        let wait = if trigger.waits_for_visit && is_for_absent_user { VISIT_WAIT } else { trigger.expires };
        progress.count_event(trigger, wait, values, track.occurred_at.map_or(context.at, |at| at.min(context.at)), context.at);
        targeting.progress.push(progress);
    }
    pass_time(user, context);
    TrackReply::Done
}

/// Ends the stages that are due.
pub(crate) fn pass_time(user: &mut User, context: &mut Context<'_>) {
    let (at, version) = (context.at, context.settings.version);
    while let Some((retention, list)) = user.targeting_mut().map(|targeting| (targeting.retention(), &mut targeting.progress))
        && let Some(index) = list.iter().position(|progress| progress.due(retention) <= at)
    {
        let number = list[index].campaign_number;
        match list[index].stage {
            Stage::Counting => drop(list.remove(index)),
            Stage::Delayed { until, .. } => {
                list[index].stage = Stage::Ready { until };
                user.evaluated_change.invalidate();
                let has_delivery =
                    user.buffer.iter().any(|delivery| delivery.content.campaign() == Some(number) && !delivery.is_on_demand());
                if has_delivery && version.requires_eligibility_until_shown() {
                    mark_delivered(user, Some(number));
                }
            }
            Stage::Ready { .. } | Stage::Delivered { .. } => {
                let progress = &mut list[index];
                // After an edit of the trigger, the delivery waits for the new one.
                let is_current = context.campaigns.get(&progress.campaign).is_some_and(|campaign| progress.has_fired(campaign, version));
                progress.resume_counting();
                if is_current || !version.requires_eligibility_until_shown() {
                    expire_unseen(user, context, number);
                }
            }
        }
    }
}

fn expire_unseen(user: &mut User, context: &mut Context<'_>, campaign: u64) {
    let is_late = |delivery: &Delivery| {
        let is_unseen = !delivery.is_seen() && !delivery.is_exempt();
        delivery.content.campaign() == Some(campaign) && is_unseen && context.campaigns.has_trigger(&delivery.content)
    };
    if let Some(index) = user.buffer.position(is_late) {
        user.settle(context, index, Ending::because(State::Expired, Reason::Ttl));
    }
}

/// Records that a campaign has a delivery, so that one trigger never creates a second.
pub(crate) fn mark_delivered(user: &mut User, campaign: Option<u64>) {
    let progress = user.targeting_mut().and_then(|own| own.progress.iter_mut().find(|own| Some(own.campaign_number) == campaign));
    if let Some(progress) = progress
        && let Stage::Ready { until } = progress.stage
    {
        progress.stage = Stage::Delivered { until };
        let id = progress.campaign.clone();
        let values = progress.values.take();
        event_values::assign_to_open_delivery(user, &id, values);
    }
}

/// Resets the count of a campaign that was shown. Its next round needs the full count again.
pub(crate) fn finish(user: &mut User, campaign: Option<u64>) {
    if let Some(targeting) = user.targeting_mut() {
        targeting.progress.retain(|progress| Some(progress.campaign_number) != campaign);
    }
}
