//! The [`User`] type, and the rules for publish, withdraw, reset, sign-out, erase and settle.

use serde::{Deserialize, Serialize};

use super::context::{Context, OutcomeSubject};
use super::delivery::{Delivery, Ending, buffered_bytes};
use super::device::Devices;
use super::profile::{Profile, SignedOut};
use super::replay::Replay;
use super::settled::{REVISED, Settled};
use super::spread::Spread;
use crate::ledger::campaign::evaluated_change::EvaluatedChange;
use crate::ledger::campaign::participation::Participations;
use crate::ledger::merge::Merge;
use crate::ledger::model::effect::{Action, CloseReason, WithdrawReason};
use crate::ledger::model::engagement::{Engagement, Scope};
use crate::ledger::model::ids::{EngagementId, WindowId};
use crate::ledger::model::limits::{BufferLimits, FOREVER_MAX, Overflow, Settings};
use crate::ledger::model::reply::{EndState, ExceededLimit, PublishReply, State};
use crate::ledger::model::time::LedgerTime;
use crate::ledger::model::version::Version;
use crate::ledger::model::window::Window;
use crate::ledger::outcomes::outcome::{OutcomeKind, Reason};
use crate::ledger::storage::content::Content;
use crate::ledger::storage::settled_records::SettledRecords;
use crate::ledger::targeting::device::DeviceFilter;

/// Everything that the ledger stores about one user.
///
/// The `serde(skip)` fields were added after rule version 1. Snapshots write them separately, see `UserExtension`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct User {
    /// The session window, while one is open.
    pub window: Option<Window>,
    pub replay: Replay,
    pub settled: SettledRecords,
    /// In publish order.
    pub spreads: Vec<Spread>,
    pub devices: Devices,
    pub last_sequence: u64,
    /// The session window in which an engagement was reset or replaced by a merge. Its ID may already be part of that
    /// engagement's key, so later publishes get a new window ID. 0 if there is none.
    #[serde(skip)]
    pub reset_in: WindowId,
    #[serde(skip)]
    pub evaluated_change: EvaluatedChange,
    #[serde(skip)]
    pub profile: Option<Box<Profile>>,
    /// The issue time, in Unix seconds, of the token that supplied the user's tags. 0 if unknown or if there is none.
    #[serde(skip)]
    pub tags_issued_at: u64,
    /// When campaigns are next evaluated, or 0. By then the window of a settled delivery closes, so that its campaign
    /// may repeat, or the audience of an unseen delivery changes with time.
    #[serde(skip)]
    pub next_repeat_at: LedgerTime,
    #[serde(skip)]
    pub participations: Participations,
    /// The next due time, as stored in the shard's expiry index. Recomputed only when the user is processed.
    /// It must stay the last serialized field, see `ColdUser`.
    pub due: Option<LedgerTime>,
}

/// Approximate memory overhead of a user, a record, an open delivery and a device, excluding IDs and payloads.
pub(crate) const USER_BYTES: u64 = 320;
pub(crate) const SETTLED_BYTES: u64 = 128;
pub(crate) const DELIVERY_BYTES: u64 = 320;
const DEVICE_BYTES: u64 = 128;

/// An existing delivery with the same key as a publish.
pub(crate) struct MatchedDelivery {
    pub window: WindowId,
    pub closes_at: LedgerTime,
    pub state: State,
    pub step: u32,
    /// `None` if the content is no longer compared.
    fingerprint: Option<u64>,
    /// `None` if the delivery is settled.
    pub open: Option<Content>,
}

impl User {
    /// Returns whether the user has no state and can be removed.
    pub fn is_empty(&self) -> bool {
        let has_nothing_open = self.replay.is_empty() && self.spreads.is_empty() && self.devices.is_empty();
        has_nothing_open && self.window.is_none() && self.settled.is_empty() && self.profile.is_none() && self.participations.is_empty()
    }

    /// Returns whether the user is erased: only a sign-out, or merged IDs that still have to be erased, remain.
    pub fn is_forgotten(&self) -> bool {
        let has_data = !self.settled.is_empty() || !self.replay.is_empty() || !self.spreads.is_empty() || !self.devices.is_empty();
        let is_otherwise_empty = |profile: &Profile| Profile { signed_out: None, merges: Vec::new(), ..profile.clone() }.is_empty();
        let has_merged = |profile: &Profile| profile.merges.iter().any(|merge| !merge.is_forgotten());
        !has_data
            && self.participations.is_empty()
            && self.window.is_none()
            && self.profile.as_deref().is_some_and(|profile| is_otherwise_empty(profile) && !has_merged(profile))
    }

    /// Returns whether the user can be packed as a cold user: nothing is open or pending, and there are few records.
    pub fn is_packable(&self) -> bool {
        const RECORDS_MAX: usize = 64;
        let has_nothing_open = self.replay.is_empty() && self.spreads.is_empty() && self.devices.is_empty() && self.window.is_none();
        let waits = self.profile.as_ref().is_some_and(|profile| !profile.listed.is_empty())
            || self.is_moving()
            || self.open_merges().next().is_some();
        has_nothing_open && !waits && self.settled.len() <= RECORDS_MAX
    }

    /// Returns the approximate memory use of the user when hot.
    pub fn bytes(&self) -> u64 {
        let deliveries = self.replay.len() as u64 * DELIVERY_BYTES + self.replay.bytes() + self.replay.data_bytes();
        let spreads = self.spreads.iter().map(|spread| DELIVERY_BYTES + spread.bytes()).sum::<u64>();
        let profile = self.profile.as_ref().map_or(0, |profile| profile.bytes());
        let devices = self.devices.iter().map(|device| DEVICE_BYTES + device.context.bytes() as u64).sum::<u64>();
        USER_BYTES + profile + deliveries + spreads + self.settled.len() as u64 * SETTLED_BYTES + devices + self.participations.bytes()
    }

    /// Counts unsettled direct publishes: deliveries in the replay buffer, and spreads that wait for a first device.
    pub fn buffered_count(&self) -> u64 {
        (self.replay.len() - self.replay.copies_count()) as u64 + self.spreads.iter().filter(|spread| spread.is_waiting()).count() as u64
    }

    /// Returns the size of the unsettled direct publishes, including spreads that more devices may still receive.
    pub fn buffered_bytes(&self) -> u64 {
        self.replay.bytes() + self.spreads.iter().map(Spread::bytes).sum::<u64>()
    }

    /// Counts the deliveries that are subject to the record limit.
    pub fn records_count(&self, version: Version) -> usize {
        self.replay.len() + self.settled.len() + self.spreads.len() - self.uncounted(version)
    }

    fn uncounted(&self, version: Version) -> usize {
        if !version.exempts_forever_records() { 0 } else { self.settled.forever_count().min(FOREVER_MAX) }
    }

    /// Returns the limits of this user's replay buffer, which are higher after a merge.
    pub fn buffer_limits(&self, settings: &Settings) -> BufferLimits {
        let has_merged = self.profile.as_ref().is_some_and(|profile| !profile.merges.is_empty());
        if has_merged { settings.merged_buffer() } else { settings.buffer() }
    }

    /// Returns the session window, opening one if necessary.
    pub fn ensure_window(&mut self, context: &mut Context<'_>) -> Window {
        if let Some(window) = self.window {
            return window;
        }
        let window = Window::open(context.next_window(), context.at, context.settings.window_length);
        self.window = Some(window);
        window
    }

    /// Returns whether a publish must wait, because a merge in progress may bring the same engagement.
    pub fn must_wait_for_merge(&self, context: &Context<'_>, engagement: &Engagement) -> bool {
        let is_merge_pending = context.settings.version.publish_waits_for_merge()
            && self.merge_wait_until(context.settings).is_some_and(|until| until > context.at);
        is_merge_pending && self.find_duplicate(context, engagement).is_none()
    }

    /// Decides a publish: revises or reports an existing delivery, rejects the publish if a limit is reached, or queues
    /// a new delivery and offers it if possible.
    pub fn publish(&mut self, context: &mut Context<'_>, engagement: &Engagement) -> PublishReply {
        if let Some(known) = self.find_duplicate(context, engagement) {
            if let Some(reply) = self.revise(context, engagement, &known) {
                return reply;
            }
            let MatchedDelivery { window, state, step, closes_at, fingerprint, .. } = known;
            if mutant!(LastPublishWins)
                && let Some(index) = self.replay.position(|delivery| delivery.is_of(&engagement.id))
            {
                let first = self.replay.remove(index);
                self.replay.insert(Delivery { content: Content::of(engagement), ..first });
            }
            return match fingerprint {
                Some(first) if first != engagement.fingerprint => PublishReply::Different { window, state },
                _ => PublishReply::Duplicate { window, state, step, closes_at },
            };
        }
        let content = Content::of(engagement);
        if let Err(limit) = self.reserve_buffer_space(context, buffered_bytes(&content), context.settings.buffer()) {
            return PublishReply::Full(limit);
        }
        let session = self.ensure_window(context);
        let window = match engagement.window {
            Some(length) => Window::open(context.next_window(), context.at, length),
            None if context.settings.version.delivery_shares_session_window() => session,
            // The delivery gets a full window length from now, but its key uses the current session window's ID.
            None => {
                // A session window opened under a longer `window_length` can outlast this delivery's record. Using its
                // ID would allow the same key to be issued twice.
                let outlives = context.settings.version.avoids_window_id_reuse()
                    && session.closes_at > context.at.plus(context.settings.window_length);
                let id = if outlives || self.reset_in == session.id { context.next_window() } else { session.id };
                Window::open(id, context.at, context.settings.window_length)
            }
        };
        self.insert(context, engagement, window, content);
        // Offer first, so that the reply has the delivery's current state.
        self.fill(context);
        let state = self.replay.of(&engagement.id).find(|delivery| delivery.window == window.id).map_or(State::Queued, |d| d.state);
        PublishReply::Queued { window: window.id, state, closes_at: window.closes_at }
    }

    fn insert(&mut self, context: &mut Context<'_>, engagement: &Engagement, window: Window, content: Content) {
        self.last_sequence += 1;
        context.report(OutcomeKind::Published, OutcomeSubject::engagement(engagement.id.clone(), Some(window.id)));
        let ttl_ends_at = engagement.ttl.map_or(window.closes_at, |ttl| context.at.plus(ttl));
        let spread = Spread {
            sequence: self.last_sequence,
            window: window.id,
            published_at: context.at,
            closes_at: window.closes_at,
            expires_at: ttl_ends_at.min(window.closes_at),
            has_deliveries: false,
            ended: None,
            content: context.recent.share(content),
        };
        match engagement.scope {
            Scope::Device => self.spreads.push(spread),
            Scope::User => self.replay.insert(spread.into_delivery()),
        }
    }

    /// Finds the existing delivery that a publish of `engagement` would duplicate.
    fn find_duplicate(&self, context: &Context<'_>, engagement: &Engagement) -> Option<MatchedDelivery> {
        let id = &engagement.id;
        if let Some(spread) = self.spreads.iter().find(|spread| spread.is_of(id)) {
            let (state, step) = self.spread_progress(spread);
            let fingerprint = Some(spread.content.fingerprint());
            let open = spread.ended.is_none().then(|| spread.content.clone());
            return Some(MatchedDelivery { window: spread.window, closes_at: spread.closes_at, state, step, fingerprint, open });
        }
        // A device that still shows the previous window's delivery must not block the next one for other devices.
        let is_over = |delivery: &Delivery| {
            let is_per_device = engagement.scope == Scope::Device && delivery.device().is_some();
            is_per_device && delivery.is_overdue(context.at) && context.settings.version.publish_ignores_overdue_deliveries()
        };
        if let Some(delivery) = self.replay.of(id).find(|delivery| !is_over(delivery)) {
            let Delivery { window, closes_at, state, step, .. } = *delivery;
            let content = delivery.content.clone();
            return Some(MatchedDelivery {
                window,
                closes_at,
                state,
                step: u32::from(step),
                fingerprint: Some(content.fingerprint()),
                open: Some(content),
            });
        }
        let carry = context.settings.window_carry;
        // A device-scoped record blocks a user-scoped publish, but not a device-scoped publish for the other devices.
        let is_blocking_record = |record: &Settled| {
            record.times.is_blocking(context.at, carry) && (record.scope == Scope::User || engagement.scope == Scope::User)
        };
        let Settled { window, times, state, step, fingerprint, .. } = self.settled.of(id).filter(is_blocking_record).last()?;
        let is_open = times.is_in_open_window(context.at);
        let fingerprint = is_open.then_some(fingerprint).filter(|fingerprint| *fingerprint != REVISED);
        Some(MatchedDelivery { window, closes_at: times.closes_at, state, step: u32::from(step), fingerprint, open: None })
    }

    /// Returns the state and step of the first device to settle the spread, or else of the furthest open delivery, or
    /// else of the spread itself.
    fn spread_progress(&self, spread: &Spread) -> (State, u32) {
        let id = spread.id();
        let live = self.replay.of(&id).filter(|delivery| delivery.window == spread.window).map(|d| (d.state, u32::from(d.step)));
        let settled = self.settled.of(&id).filter(|record| record.window == spread.window);
        let first = settled.min_by_key(|record| record.times.settled_at).map(|record| (record.state, u32::from(record.step)));
        let own = || (spread.ended.map_or(State::Queued, |(state, _)| state), 0);
        first.or_else(|| live.max()).unwrap_or_else(own)
    }

    /// Makes room for one more delivery, or returns the limit that it would exceed.
    pub fn reserve_buffer_space(&mut self, context: &mut Context<'_>, bytes: u64, limits: BufferLimits) -> Result<(), ExceededLimit> {
        if context.bytes_left < bytes + DELIVERY_BYTES {
            return Err(ExceededLimit::Ledger);
        }
        self.reserve_record(context)?;
        let (mut count_max, mut bytes_max) = (limits.deliveries_max + u64::from(mutant!(BufferOneTooMany)), limits.bytes_max);
        if limits.overflow == Overflow::DropOldest && context.settings.version.merge_doubles_buffer() {
            // A merge can leave the buffer over its limit. Evict only enough for this delivery, not the whole excess.
            (count_max, bytes_max) = (count_max.max(self.buffered_count()), bytes_max.max(self.buffered_bytes()));
        }
        let fits = |count: u64, held: u64| {
            if count + 1 > count_max { Err(ExceededLimit::BufferDeliveries) } else { fits_bytes(held + bytes, bytes_max) }
        };
        let full = match fits(self.buffered_count(), self.buffered_bytes()) {
            Ok(()) => return Ok(()),
            Err(full) => full,
        };
        if limits.overflow == Overflow::Reject {
            return Err(full);
        }
        let droppable: Vec<u64> = self.replay.iter().filter(|delivery| delivery.is_droppable()).map(Delivery::bytes).collect();
        // Deliveries on screen are never dropped. Drop nothing if dropping all the others would not be enough.
        fits(self.buffered_count() - droppable.len() as u64, self.buffered_bytes() - droppable.iter().sum::<u64>())?;
        while fits(self.buffered_count(), self.buffered_bytes()).is_err() {
            let oldest = self.replay.oldest_unheld().expect("the delivery fits once all unheld deliveries are dropped");
            self.settle(context, oldest, Ending::because(State::Dropped, Reason::BufferFull));
        }
        Ok(())
    }

    pub(crate) fn reserve_record(&mut self, context: &Context<'_>) -> Result<(), ExceededLimit> {
        let Settings { version, records_max, window_carry, .. } = *context.settings;
        let records_max = records_max as usize;
        if self.records_count(version) >= records_max {
            let others = self.replay.len() + self.spreads.len();
            let settled_max = (records_max + self.uncounted(version)).saturating_sub(others + 1);
            self.settled.make_room(settled_max, context.at, window_carry);
        }
        if self.records_count(version) >= records_max { Err(ExceededLimit::Records) } else { Ok(()) }
    }

    /// Creates the delivery of every open spread for each attached device that it targets.
    pub fn expand_spreads(&mut self, context: &mut Context<'_>) {
        for index in 0..self.spreads.len() {
            if self.spreads[index].ended.is_some() {
                continue;
            }
            let filter = DeviceFilter::of(&self.spreads[index].content, context);
            let targeted = self.devices.iter().filter(|device| device.is_attached() && filter.selects(device));
            let devices: Vec<_> = targeted.map(|device| device.id.clone()).collect();
            for device in devices {
                let spread = &self.spreads[index];
                let id = spread.id();
                let is_live = self.replay.of(&id).any(|delivery| delivery.device() == Some(&device));
                let carry = context.settings.window_carry;
                let is_done = |record: Settled| record.times.is_blocking(context.at, carry) && record.device.as_ref() == Some(&device);
                if is_live || self.settled.of(&id).any(is_done) {
                    continue;
                }
                let delivery = spread.delivery(&device);
                // Without a record, the device could receive the delivery twice, so skip it.
                if self.reserve_record(context).is_err() {
                    continue;
                }
                self.spreads[index].has_deliveries = true;
                self.insert_or_drop(context, delivery, self.buffer_limits(context.settings));
            }
        }
    }

    /// Inserts a delivery that was already accepted. If it does not fit, it settles immediately as dropped.
    pub fn insert_or_drop(&mut self, context: &mut Context<'_>, delivery: Delivery, limits: BufferLimits) {
        let reserved = if delivery.is_of_campaign() {
            self.reserve_campaign_delivery(context)
        } else {
            self.reserve_buffer_space(context, delivery.bytes(), limits)
        };
        let (sequence, device) = (delivery.sequence, delivery.device().cloned());
        self.replay.insert(delivery);
        if reserved.is_err() {
            let index = self.replay.position(|delivery| delivery.sequence == sequence && delivery.device() == device.as_ref());
            let index = index.expect("the delivery was just inserted");
            self.settle(context, index, Ending::because(State::Dropped, Reason::BufferFull));
        }
    }

    /// Settles a delivery: notifies its holders, reports the outcome and stores a record.
    pub fn settle(&mut self, context: &mut Context<'_>, index: usize, ending: Ending) {
        let delivery = self.replay.remove(index);
        self.end(context, &delivery, &ending);
        let record = delivery.to_settled(&ending, context);
        if delivery.is_test {
            return self.remember_test(&delivery, record);
        }
        let record = if delivery.is_on_demand() { self.rank_against_earlier(context, record) } else { record };
        self.remember(&record, context);
        self.remember_answers(context, &record, delivery.data(), delivery.data_revision());
    }

    /// Stores the record of a settled delivery.
    pub fn remember(&mut self, record: &Settled, context: &Context<'_>) {
        self.settled.insert(record, context.settings.window_carry);
        self.schedule_repeat(record, context.at);
    }

    fn schedule_repeat(&mut self, record: &Settled, at: LedgerTime) {
        if record.campaign_delivery.is_some() && !record.times.is_forever() && record.times.closes_at > at {
            self.evaluate_campaigns_at(record.times.closes_at);
        }
    }

    /// Schedules an evaluation of the campaigns, unless an earlier one is scheduled.
    pub fn evaluate_campaigns_at(&mut self, at: LedgerTime) {
        self.next_repeat_at = if self.next_repeat_at > LedgerTime(0) { self.next_repeat_at.min(at) } else { at };
    }

    /// Re-evaluates campaigns once `next_repeat_at` has passed.
    pub fn process_due_repeats(&mut self, at: LedgerTime) {
        if self.next_repeat_at == LedgerTime(0) || self.next_repeat_at > at {
            return;
        }
        self.evaluated_change.invalidate();
        self.next_repeat_at = LedgerTime(0);
        let records: Vec<Settled> = self.settled.iter().filter(|record| record.campaign_delivery.is_some()).collect();
        records.iter().for_each(|record| self.schedule_repeat(record, at));
    }

    /// Notifies the holders and reports the outcome of a delivery that is not in the replay buffer. Stores no record.
    pub fn end(&mut self, context: &mut Context<'_>, delivery: &Delivery, ending: &Ending) {
        for holder in delivery.holders() {
            if let Some(connection) = self.devices.connection_to_notify(&holder.device, ending.by.as_ref()) {
                let (id, window, at) = (delivery.id(), delivery.window, context.at);
                let reason = if ending.reason == Some(Reason::Merged) { WithdrawReason::Moved } else { withdraw_reason(ending.state) };
                context.send(connection, Action::Withdraw { id, window, reason, at });
            }
        }
        context.campaigns.count(&delivery.content, |totals| totals.moved(delivery.state, ending.state));
        if delivery.is_target_missing && ending.reason == Some(Reason::Merged) {
            // The user continues with the other copy.
            context.campaigns.count(&delivery.content, |totals| totals.add_missing(delivery.step, -1));
        }
        self.record_ending(context, delivery, ending);
        self.keep_unfinished(context, delivery, ending);
        // The user may receive the campaign again in its next window.
        if delivery.is_of_campaign() {
            self.evaluated_change.invalidate();
        }
        let device = ending.by.as_ref().map(|by| &by.device);
        // An erased user's answers must not reach the outcome log.
        let data = delivery.data().filter(|_| ending.reason != Some(Reason::UserForgotten)).cloned();
        let about = OutcomeSubject { reason: ending.reason, data, ..OutcomeSubject::delivery(delivery, device) };
        if mutant!(OutcomeTwice) {
            context.report(
                settling_outcome(ending.state),
                OutcomeSubject { reason: ending.reason, ..OutcomeSubject::delivery(delivery, device) },
            );
        }
        if !(mutant!(ExpiryNotReported) && ending.state == State::Expired) {
            context.report(settling_outcome(ending.state), about);
        }
    }

    /// Withdraws an engagement and returns its final state, or `None` if the ID is unknown.
    pub fn withdraw(&mut self, context: &mut Context<'_>, id: &EngagementId) -> Option<EndState> {
        let mut is_withdrawn = false;
        if let Some(spread) = self.spreads.iter_mut().find(|spread| spread.is_of(id) && spread.ended.is_none()) {
            spread.ended = Some((State::Withdrawn, Reason::Publisher));
            is_withdrawn = true;
            if !spread.has_deliveries {
                let about = OutcomeSubject::engagement(id.clone(), Some(spread.window));
                context.report(OutcomeKind::Withdrawn, OutcomeSubject { reason: Some(Reason::Publisher), ..about });
            }
        }
        let mut step = 0;
        while let Some(index) = self.replay.position(|delivery| delivery.is_of(id)) {
            step = step.max(u32::from(self.replay.get(index).step));
            self.settle(context, index, Ending::because(State::Withdrawn, Reason::Publisher));
            is_withdrawn = true;
        }
        if is_withdrawn {
            return Some(EndState { state: State::Withdrawn, reason: Some(Reason::Publisher), step });
        }
        if let Some((state, reason)) = self.spreads.iter().find(|spread| spread.is_of(id)).and_then(|spread| spread.ended) {
            return Some(EndState { state, reason: Some(reason), step: 0 });
        }
        let record = self.settled.of(id).max_by_key(|record| (record.sequence, record.times.settled_at))?;
        Some(EndState { state: record.state, reason: record.reason, step: u32::from(record.step) })
    }

    /// Allows an engagement to be delivered again. Withdraws open deliveries and removes the records, so that the next
    /// publish is new and gets an unused window ID.
    pub fn reset(&mut self, context: &mut Context<'_>, id: &EngagementId) {
        let (mut is_reported, mut had_ended) = (false, false);
        for spread in self.spreads.extract_if(.., |spread| spread.is_of(id)) {
            if spread.is_waiting() {
                let about = OutcomeSubject::engagement(id.clone(), Some(spread.window));
                context.report(OutcomeKind::Withdrawn, OutcomeSubject { reason: Some(Reason::Reset), ..about });
                is_reported = true;
            } else {
                had_ended = true;
            }
        }
        while let Some(index) = self.replay.position(|delivery| delivery.is_of(id)) {
            self.settle(context, index, Ending::because(State::Withdrawn, Reason::Reset));
            is_reported = true;
        }
        had_ended |= self.settled.of(id).next().is_some();
        if had_ended && !is_reported && context.settings.version.reset_always_reports_outcome() {
            // Readers of the outcome feed also need to learn that the earlier delivery no longer counts.
            context.report(
                OutcomeKind::Withdrawn,
                OutcomeSubject { reason: Some(Reason::Reset), ..OutcomeSubject::engagement(id.clone(), None) },
            );
        }
        self.settled.forget_all_of(id, context.settings.window_carry);
        if let Some(campaign) = context.campaigns.get(id) {
            self.participations.update(campaign.number, |own| (own.result, own.unfinished) = (None, None));
        }
        self.reset_in = self.window.map(|window| window.id).unwrap_or_default();
        // If the engagement belongs to a campaign, the user receives it again.
        self.evaluated_change.invalidate();
    }

    /// Rejects tokens issued before `before`, in Unix seconds, and closes the connections that use them.
    pub fn sign_out(&mut self, context: &mut Context<'_>, before: u64) {
        let profile = self.profile.get_or_insert_default();
        let before = profile.signed_out.map_or(before, |earlier| earlier.before.max(before));
        profile.signed_out = Some(SignedOut { before, at: context.at });
        let signed_out_devices: Vec<_> =
            self.devices.iter().filter(|device| device.issued_at < before).map(|device| device.id.clone()).collect();
        for device in signed_out_devices {
            if let Some(connection) = self.devices.connection_of(&device) {
                context.send(connection, Action::Close(CloseReason::SignedOut));
            }
            self.drop_device(&device);
        }
    }

    /// Returns whether a token issued at this time is rejected.
    pub fn is_signed_out(&self, issued_at: u64) -> bool {
        self.profile.as_ref().and_then(|profile| profile.signed_out).is_some_and(|signed_out| issued_at < signed_out.before)
    }

    /// Drops the state that is needed only while the user has a device, and the profile if it is empty.
    pub fn drop_unused_state(&mut self, version: Version) {
        if self.devices.is_empty() {
            self.tags_issued_at = 0;
            let needs_tags = version.stores_responses() && self.may_respond();
            if let Some(profile) = self.profile.as_mut().filter(|_| !needs_tags) {
                profile.tags = None;
            }
            if self.listings_count() == 0 {
                self.evaluated_change.invalidate();
            }
        }
        if let Some(profile) = &mut self.profile {
            // A visitor stays marked for as long as there is other state that has to expire.
            let is_active = !self.devices.is_empty() || self.window.is_some() || !self.replay.is_empty() || !self.spreads.is_empty();
            let has_history = !self.settled.is_empty() || !self.participations.is_empty() || !profile.groups.is_empty();
            let needs_mark = is_active || has_history || !profile.listed.is_empty();
            profile.targeting.take_if(|targeting| targeting.is_empty() && !(needs_mark && targeting.visited_at.is_some()));
        }
        self.profile.take_if(|profile| profile.is_empty());
    }

    /// Erases the user: closes all connections and drops all deliveries and records.
    pub fn forget(&mut self, context: &mut Context<'_>) {
        for device in self.devices.iter().filter(|device| device.is_attached()) {
            context.send(device.connection, Action::Close(CloseReason::Forgotten));
        }
        self.devices = Devices::default();
        while !self.replay.is_empty() {
            self.settle(context, 0, Ending::because(State::Dropped, Reason::UserForgotten));
        }
        for spread in self.spreads.drain(..).filter(|spread| spread.ended.is_none() && !spread.has_deliveries) {
            let about = OutcomeSubject::engagement(spread.id(), Some(spread.window));
            context.report(OutcomeKind::Dropped, OutcomeSubject { reason: Some(Reason::UserForgotten), ..about });
        }
        self.leave_lists(context);
        self.leave_experiments(context);
        let Profile { signed_out, mut merges, .. } = self.profile.take().map(|profile| *profile).unwrap_or_default();
        // Keep the merged IDs until they have been erased too.
        merges.iter_mut().for_each(Merge::forget);
        *self = User::default();
        // Keep the sign-out, so that erasing a user does not make old tokens valid again.
        self.profile = Some(Box::new(Profile { signed_out, merges, ..Profile::default() }));
    }
}

fn fits_bytes(bytes: u64, bytes_max: u64) -> Result<(), ExceededLimit> {
    if bytes > bytes_max { Err(ExceededLimit::BufferBytes) } else { Ok(()) }
}

/// Returns the reason sent to a holder when a delivery reaches `state` without that holder's ack.
pub(crate) fn withdraw_reason(state: State) -> WithdrawReason {
    match state {
        State::Completed | State::Dismissed => WithdrawReason::DoneElsewhere,
        State::Withdrawn => WithdrawReason::Withdrawn,
        State::Expired | State::Dropped => WithdrawReason::Expired,
        State::Queued | State::Offered | State::Shown | State::InProgress => WithdrawReason::Moved,
    }
}

fn settling_outcome(state: State) -> OutcomeKind {
    match state {
        State::Completed => OutcomeKind::Completed,
        State::Dismissed => OutcomeKind::Dismissed,
        State::Expired => OutcomeKind::Expired,
        State::Withdrawn => OutcomeKind::Withdrawn,
        State::Dropped => OutcomeKind::Dropped,
        State::Queued | State::Offered | State::Shown | State::InProgress => unreachable!("an ending always has a settled state"),
    }
}
