//! A campaign's variants and goal, and one shard's counters for them. `assignment` decides what is counted.

use std::collections::BTreeMap;
use std::num::NonZeroU8;
use std::sync::Arc;

use serde::{Deserialize, Serialize};
use xxhash_rust::xxh3::xxh3_64_with_seed;

use super::assignment::Assignment;
use super::registry::{Campaigns, Moment};
use super::{Campaign, CampaignEnd, CampaignState};
use crate::ledger::model::ids::EventName;
use crate::ledger::model::{EngagementId, LedgerTime, Millis, Payload, UserId, VariantId, Version, impl_extensible};
use crate::ledger::targeting::condition::Condition;
use crate::ledger::targeting::trigger::Trigger;

/// Maximum number of variants in a campaign.
pub(crate) const VARIANTS_MAX: usize = 8;
/// The longest `within` of a goal, which limits the number of maturity buckets.
pub(crate) const WITHIN_MAX: Millis = Millis(365 * DAY_MS);
/// The sample size for which an experiment's interval is tightest, unless its goal has a `tuning`.
pub(crate) const TUNING_DEFAULT: u32 = 5_000;
const DAY_MS: u64 = 86_400_000;
/// How long a goal takes late events after its campaign's last user has matured.
const LATE_EVENTS: Millis = Millis(30 * DAY_MS);
/// A goal's `within` is split into this many buckets, or into days if those are shorter.
const BUCKETS_MIN: u64 = 16;

/// One arm of an experiment.
#[derive(Clone, Debug, Eq, Serialize, Deserialize)]
#[serde(remote = "Self")]
pub struct Variant {
    pub id: VariantId,
    /// The share of users, relative to the sum of all weights.
    pub weight: u32,
    /// `None` uses the campaign's payload.
    pub payload: Option<Payload>,
    /// Control users are offered nothing.
    pub is_control: bool,
}
impl_extensible!(Variant);

impl Variant {
    /// Returns the fields that assignments depend on.
    pub(super) fn design(&self) -> (&VariantId, u32, bool) {
        (&self.id, self.weight, self.is_control)
    }
}

/// Payloads are compared as JSON, so that formatting does not count as an edit.
impl PartialEq for Variant {
    fn eq(&self, other: &Variant) -> bool {
        let json = |variant: &Variant| serde_json::from_slice::<serde_json::Value>(&variant.payload.as_ref()?.0).ok();
        self.design() == other.design() && (self.payload == other.payload || json(self).is_some_and(|own| Some(own) == json(other)))
    }
}

/// The position of a variant in its campaign. An `Option<Arm>` takes one byte.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Arm(NonZeroU8);

impl Arm {
    pub fn at(index: usize) -> Arm {
        Arm(NonZeroU8::MIN.saturating_add(index as u8))
    }

    pub fn index(self) -> usize {
        usize::from(self.0.get() - 1)
    }
}

/// The variant that the publisher chose to end an experiment with.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Winner {
    pub variant: VariantId,
    pub at: LedgerTime,
}

/// The event that counts as a conversion.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(remote = "Self")]
pub struct Goal {
    pub event: EventName,
    /// A test of the event's properties.
    pub condition: Option<Condition>,
    /// How long after the assignment an event converts.
    pub within: Millis,
}
impl_extensible!(Goal);

impl Goal {
    /// Returns a trigger that matches the same events. Nodes test events against goals in this form.
    #[must_use]
    pub(crate) fn to_trigger(&self) -> Trigger {
        Trigger {
            event: self.event.clone(),
            condition: self.condition.clone(),
            count: 1,
            delay: Millis(0),
            expires: self.within,
            waits_for_visit: false,
        }
    }

    /// Returns the end of the bucket in which an assignment's `within` passes.
    fn matures_at(&self, assigned_at: LedgerTime) -> LedgerTime {
        let bucket_ms = (self.within.0 / BUCKETS_MIN).clamp(1, DAY_MS);
        LedgerTime(assigned_at.plus(self.within).0.div_ceil(bucket_ms).saturating_mul(bucket_ms))
    }
}

/// The users of one arm. One shard's counts can be negative, because a merge moves assignments between shards.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ArmCounts {
    pub assigned: i64,
    pub shown: i64,
    pub converted: i64,
    /// Users whose `within` has passed, and who were assigned after the last edit of a variant.
    pub matured: i64,
    pub matured_converted: i64,
}

impl ArmCounts {
    /// Adds the counts of another shard.
    #[must_use]
    pub fn plus(self, other: &ArmCounts) -> ArmCounts {
        ArmCounts {
            assigned: self.assigned + other.assigned,
            shown: self.shown + other.shown,
            converted: self.converted + other.converted,
            matured: self.matured + other.matured,
            matured_converted: self.matured_converted + other.matured_converted,
        }
    }
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
struct Tally {
    assigned: i64,
    shown: i64,
    converted: i64,
}

/// One shard's counters for one campaign.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Counters {
    all: [Tally; VARIANTS_MAX],
    /// The users who had not matured at the last change, by the time at which they do.
    recent: BTreeMap<LedgerTime, [Tally; VARIANTS_MAX]>,
}

/// The last edit of a variant's payload. Only the users who were assigned after it are compared, because the others
/// have seen another version.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Restart {
    at: LedgerTime,
    /// The users who were assigned until then.
    earlier: [Tally; VARIANTS_MAX],
}

impl Campaign {
    /// Returns whether the campaign assigns its users, because it has variants or a goal.
    #[must_use]
    pub(crate) fn is_experiment(&self) -> bool {
        !self.spec().options.variants.is_empty() || self.spec().options.goal.is_some()
    }

    pub(crate) fn variant(&self, arm: Option<Arm>) -> Option<&Variant> {
        self.spec().options.variants.get(arm?.index())
    }

    /// Returns the arm of a variant that is not the control.
    pub(crate) fn deliverable_arm(&self, id: &VariantId) -> Option<Arm> {
        self.spec().options.variants.iter().position(|variant| variant.id == *id && !variant.is_control).map(Arm::at)
    }

    /// Returns when the results became final, because a winner was set or the campaign was archived.
    fn frozen_at(&self) -> Option<LedgerTime> {
        self.winner.as_ref().map(|winner| winner.at).or(self.archived_at())
    }

    /// Returns whether users of this arm get a delivery. `None` is the only arm of a campaign without variants.
    pub(crate) fn delivers_to(&self, arm: Option<Arm>) -> bool {
        self.variant(arm).map_or(arm.is_none() && self.spec().options.variants.is_empty(), |variant| !variant.is_control)
    }

    /// Chooses a user's variant. The hash is seeded differently from the rollout's, so the two are independent.
    pub(crate) fn choose_arm(&self, user: &UserId) -> Option<Arm> {
        let weights = || self.spec().options.variants.iter().map(|variant| u64::from(variant.weight));
        let seed = xxh3_64_with_seed(self.id().as_bytes(), self.number);
        let (position, mut end) = (xxh3_64_with_seed(user.as_bytes(), seed).checked_rem(weights().sum())?, 0);
        let index = weights().position(|weight| {
            end += weight;
            position < end
        });
        index.map(Arm::at)
    }

    /// Returns the goal while it takes events, which includes those that arrive late.
    pub(crate) fn active_goal(&self, at: LedgerTime, version: Version) -> Option<&Goal> {
        self.open_goal(if version.takes_late_goal_events() { at.before(LATE_EVENTS) } else { at })
    }

    /// Returns the goal from the launch until `within` after the campaign's end, unless the results are final.
    pub(crate) fn open_goal(&self, at: LedgerTime) -> Option<&Goal> {
        let goal = self.spec().options.goal.as_ref().filter(|_| !self.spec().options.is_draft && self.winner.is_none())?;
        let ended_at = match self.ended {
            Some(CampaignEnd::Deleted(_) | CampaignEnd::Archived { .. }) => return None,
            Some(CampaignEnd::Reached(ended_at) | CampaignEnd::Stopped(ended_at)) => Some(ended_at),
            None => self.spec().ends_at,
        };
        ended_at.is_none_or(|ended_at| at <= ended_at.plus(goal.within)).then_some(goal)
    }
}

impl Campaigns {
    pub(crate) fn variant_id(&self, campaign: &EngagementId, arm: Option<Arm>) -> Option<VariantId> {
        arm.and_then(|_| self.get(campaign)?.variant(arm)).map(|variant| variant.id.clone())
    }

    /// Restarts the comparison if this edition of a campaign changes what the users of a variant see.
    pub(super) fn restart_if_edited(&mut self, campaign: &Campaign, Moment { at, version, .. }: Moment) {
        let Some(before) = self.by_number(campaign.number).filter(|before| before.content_revision < campaign.content_revision) else {
            return;
        };
        let is_comparing = before.open_goal(at).is_some() && campaign.state(at) != CampaignState::Ended;
        if !version.restarts_edited_experiments() || !is_comparing || campaign.spec().edited_variants(before.spec()).is_empty() {
            return;
        }
        let mut earlier = [Tally::default(); VARIANTS_MAX];
        if let Some(counters) = self.experiments.get_mut(&campaign.number).map(Arc::make_mut) {
            counters.recent.clear();
            earlier = counters.all;
        }
        self.collection.restarts.insert(campaign.number, Restart { at, earlier });
    }

    /// Adds an assignment to the counters if `sign` is 1, or subtracts it if `sign` is -1.
    pub(crate) fn count_assignment(&mut self, number: u64, assignment: Assignment, sign: i64, at: LedgerTime) {
        let Some(campaign) = self.by_number(number).filter(|campaign| campaign.frozen_at().is_none()) else { return };
        let matures_at = campaign.spec().options.goal.as_ref().map(|goal| goal.matures_at(assignment.at));
        if assignment.crossed.is_some() {
            *self.crossed.entry(number).or_default() += sign;
        }
        let Counters { all, recent } = Arc::make_mut(self.experiments.entry(number).or_default());
        while let Some(matured) = recent.first_entry().filter(|bucket| *bucket.key() <= at) {
            matured.remove();
        }
        // An assignment matures unless it is in one of these.
        let bucket = match self.collection.restarts.get_mut(&number).filter(|restart| assignment.at <= restart.at) {
            Some(restart) => Some(&mut restart.earlier),
            None => matures_at.filter(|matures_at| *matures_at > at).map(|matures_at| recent.entry(matures_at).or_default()),
        };
        for tally in bucket.into_iter().chain([all]).filter_map(|arms| arms.get_mut(assignment.arm.map_or(0, Arm::index))) {
            tally.assigned += sign;
            tally.shown += sign * i64::from(assignment.is_shown);
            tally.converted += sign * i64::from(assignment.is_converted());
        }
    }

    /// Returns the counts of each arm as of `at`. A campaign without variants has one arm.
    pub(crate) fn arm_counts(&self, number: u64, at: LedgerTime) -> Vec<ArmCounts> {
        let arm_count = self.by_number(number).map_or(0, |campaign| campaign.spec().options.variants.len().max(1));
        // Users who can no longer convert must not mature.
        let at = self.by_number(number).and_then(|campaign| campaign.frozen_at()).unwrap_or(at);
        let counters = self.experiments.get(&number).cloned().unwrap_or_default();
        let counts = |(index, &Tally { assigned, shown, converted }): (usize, &Tally)| {
            let earlier = self.collection.restarts.get(&number).map(|restart| restart.earlier[index]);
            let uncompared = || counters.recent.range(at.plus(Millis(1))..).map(|(_, arms)| arms[index]).chain(earlier);
            let matured = assigned - uncompared().map(|tally| tally.assigned).sum::<i64>();
            let matured_converted = converted - uncompared().map(|tally| tally.converted).sum::<i64>();
            ArmCounts { assigned, shown, converted, matured, matured_converted }
        };
        counters.all.iter().enumerate().take(arm_count).map(counts).collect()
    }
}
