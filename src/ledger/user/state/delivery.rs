//! An unsettled delivery with its state, progress and holders.
//!
//! Terms:
//!
//! - A *request* is a user's wish to open a campaign. It is *in force* until it lapses or the user snoozes.
//! - A delivery is *exempt* from eligibility checks, its group, the cap and `max_offers` while a request is in force,
//!   or if only a request or a link opened it. See [`Delivery::is_exempt`].
//! - A *grant* is the server's permission for a holder to show a delivery that it has deferred.
//! - The *carry* (`window.carry`) is the time after settling during which a record still blocks redelivery, although
//!   its window has closed. It also limits how long an overdue delivery stays on screen.
//! - A *spread* is a device-scoped engagement. Each device gets its own delivery of it.

use serde::{Deserialize, Serialize};
use xxhash_rust::xxh3::xxh3_64;

use super::offered_tags::OfferedTags;
use super::request::{Origin, Request};
use super::settled::{CampaignDelivery, REVISED, Times, tag_as_revised};
use crate::ledger::campaign::experiment::Arm;
use crate::ledger::model::effect::{Offer, OfferTiming, Resume};
use crate::ledger::model::engagement::{SettleOn, Targets};
use crate::ledger::model::time::NEVER;
use crate::ledger::model::{
    Content, DeviceId, EngagementId, Key, LedgerTime, Millis, Payload, Scope, State, Version, WindowId, impl_extensible,
};
use crate::ledger::outcomes::outcome::Reason;
use crate::ledger::user::answers::DataSource;
use crate::ledger::user::{Context, Ending, Settled};

/// A delivery is urgent if it has this priority, and a `window` or `ttl` of at most [`URGENT_LIFETIME_MAX`].
const URGENT_PRIORITY: i8 = 100;
const URGENT_LIFETIME_MAX: Millis = Millis(5 * 60_000);

/// An unsettled delivery. The struct is kept small because many deliveries wait for offline users.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(remote = "Self")]
pub(crate) struct Delivery {
    /// The position in the user's publish order.
    pub sequence: u64,
    pub content: Content,
    pub window: WindowId,
    pub published_at: LedgerTime,
    /// When its window closes.
    pub closes_at: LedgerTime,
    /// `closes_at`, or earlier if the engagement has a `ttl`.
    pub expires_at: LedgerTime,
    /// The earliest time of the next offer, set by `not_before` or a snooze.
    pub waits_until: LedgerTime,
    /// Invariant: not settled.
    pub state: State,
    /// The highest confirmed step. Invariant: never decreases and never exceeds the engagement's steps.
    pub step: u8,
    /// The number of offers so far.
    pub offers: u32,
    /// `None` while all of its fields are empty.
    pub devices: Option<Box<DeviceState>>,
    /// When to report an `unseen` outcome. 0 if none was requested or it was already reported.
    #[serde(default)]
    pub unseen_at: LedgerTime,
    /// Whether the user snoozed it. A snooze proves that it was seen, even if no device acked it as shown.
    #[serde(default)]
    pub was_snoozed: bool,
    /// A one-byte hash of the device that acked the latest step, or 0 if none. One byte fits in the struct's padding,
    /// at the cost of confusing two devices 1 time in 255.
    #[serde(default)]
    pub advanced_by: u8,
    /// The number of corrected answers that were reported as outcomes.
    #[serde(default)]
    pub corrections: u8,
    /// Whether this is a test of a campaign. See `features::test_delivery`.
    #[serde(default)]
    pub is_test: bool,
    /// The revision that was last sent to a holder, or 0 if that is the current one. 32 bits fit in the struct's padding.
    #[serde(default)]
    pub outdated_revision: u32,
    /// `None` without data, or if the data was stored before rule version 8.
    #[serde(default)]
    pub source: Option<Box<DataSource>>,
    /// Whether the campaign's totals count the current step's target as missing. It fits in the struct's padding.
    #[serde(default)]
    pub is_target_missing: bool,
    /// The campaign's variant. It fits in the struct's padding.
    #[serde(default)]
    pub arm: Option<Arm>,
    /// Whether the user has requested the delivery, and has neither snoozed it nor let the request lapse. It fits in
    /// the struct's padding.
    #[serde(default)]
    pub is_requested: bool,
    /// Whether the user would have the delivery without asking for it. Unlike `is_requested`, this outlasts a request.
    #[serde(default)]
    pub origin: Origin,
    /// Set together with `is_requested`, from rule version 10.
    #[serde(default)]
    pub request: Option<Box<Request>>,
    /// A hash of the device that holds a single-holder delivery or held it last. 0 if there is none, and before rule
    /// version 13. 32 bits fit in the struct's padding.
    #[serde(default)]
    pub last_holder: u32,
    /// Whether the delivery moved to that device, and the user has not used the device since.
    #[serde(default)]
    pub is_unattended: bool,
    /// `None` while every offer was made with the user's shared tags. See `features::device_tags`.
    #[serde(default)]
    pub offered_tags: Option<Box<OfferedTags>>,
}
impl_extensible!(
    Delivery,
    released: 11,
    first: u64,
    as_released: |delivery| delivery.unseen_at == LedgerTime(0) && delivery.fits_12_fields(),
    until 12: Delivery::fits_12_fields,
    until 14: Delivery::fits_14_fields,
    until 16: Delivery::fits_16_fields,
    until 20: Delivery::fits_20_fields,
    until 21: Delivery::fits_21_fields,
    until 23: Delivery::fits_23_fields,
    until 25: |delivery| delivery.offered_tags.is_none()
);

/// The parts of a delivery that are needed only once a device is involved.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct DeviceState {
    /// Set for a delivery of [`Scope::Device`].
    device: Option<DeviceId>,
    /// The most recently confirmed data.
    data: Option<Payload>,
    /// Invariant: each holder is among the user's devices, and there is at most one with [`Targets::Active`].
    holders: Vec<Holder>,
    /// Former holders that were sent a withdraw and have not reattached since. While such a device is on a lease, the
    /// withdraw may have been lost, so no other device is offered the delivery (G5).
    ///
    /// Invariant: each is among the user's devices and is not a holder. Empty except with [`Targets::Active`].
    former: Vec<DeviceId>,
}

impl DeviceState {
    /// Creates the state for a device-scoped delivery.
    pub fn of(device: &DeviceId) -> DeviceState {
        DeviceState { device: Some(device.clone()), ..DeviceState::default() }
    }
}

/// A device that has a delivery on screen, or has deferred it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(remote = "Self")]
pub(crate) struct Holder {
    pub device: DeviceId,
    /// The number of the offer that the device received, or 0 if it reported the delivery as open without one.
    pub offer: u32,
    /// Set while the device does not show the delivery.
    #[serde(default)]
    pub deferral: Option<Deferral>,
}
impl_extensible!(Holder, released: 2, first: &'de str, as_released: |holder| holder.deferral.is_none());

impl Holder {
    /// Returns the number of the request to resume that waits for a grant.
    pub(crate) fn awaited_grant(&self) -> Option<u32> {
        if let Some(Deferral::Ready(request)) = self.deferral { Some(request) } else { None }
    }
}

/// Why a holder does not show a delivery.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Deferral {
    /// The delivery waits for its page or for the app.
    Waiting,
    /// The device asked to resume, in the request with this number, and waits for a grant.
    Ready(u32),
}

impl Delivery {
    // A delivery is stored with as few fields as possible, so that older rule versions can decode it. `fits_N_fields`
    // returns whether all fields after the first N have their defaults. Each function checks the next few fields, and
    // leaves the rest to one with a higher N. See `model::extensible`.

    fn fits_12_fields(&self) -> bool {
        !self.was_snoozed && self.advanced_by == 0 && self.fits_14_fields()
    }

    fn fits_14_fields(&self) -> bool {
        self.corrections == 0 && !self.is_test && self.fits_16_fields()
    }

    /// Returns whether rule version 7 can decode the delivery's own fields.
    pub(crate) fn fits_16_fields(&self) -> bool {
        self.outdated_revision == 0 && self.source.is_none() && !self.is_target_missing && self.arm.is_none() && self.fits_20_fields()
    }

    fn fits_20_fields(&self) -> bool {
        // `is_exempt` covers `is_requested` and `origin`. `request` is set only together with `is_requested`.
        !self.is_exempt() && self.fits_23_fields()
    }

    /// Returns whether rule version 9 can decode the delivery's own fields.
    pub(crate) fn fits_21_fields(&self) -> bool {
        !self.is_on_demand() && self.request.is_none() && self.fits_23_fields()
    }

    fn fits_23_fields(&self) -> bool {
        self.last_holder == 0 && !self.is_unattended && self.offered_tags.is_none()
    }

    /// Returns the revision that was last sent to a holder.
    pub(crate) fn sent_revision(&self) -> u64 {
        if self.outdated_revision > 0 { u64::from(self.outdated_revision) } else { self.content.revision() }
    }

    /// Applies an edit, which no holder has been sent yet.
    pub(crate) fn replace_content(&mut self, content: Content, version: Version) {
        if version.keeps_offline_answers() && self.state > State::Queued && content.revision() != self.content.revision() {
            // A campaign's revision always fits.
            self.outdated_revision = u32::try_from(self.sent_revision()).unwrap_or(0);
        }
        self.content = content;
    }

    /// Records that a holder was sent the current content.
    pub(crate) fn mark_content_sent(&mut self) {
        self.outdated_revision = 0;
    }

    pub fn id(&self) -> EngagementId {
        self.content.id()
    }

    /// Returns whether this is a real delivery of the engagement. A test is found only by its key.
    pub(crate) fn is_of(&self, id: &EngagementId) -> bool {
        !self.is_test && self.content.is_of(id)
    }

    /// Returns the device of a device-scoped delivery.
    pub fn device(&self) -> Option<&DeviceId> {
        self.devices.as_ref()?.device.as_ref()
    }

    /// Returns the most recently confirmed data.
    pub fn data(&self) -> Option<&Payload> {
        self.devices.as_ref()?.data.as_ref()
    }

    pub fn holders(&self) -> &[Holder] {
        self.devices.as_ref().map_or(&[], |devices| &devices.holders)
    }

    /// Returns the former holders, which may still show the delivery.
    pub fn former(&self) -> &[DeviceId] {
        self.devices.as_ref().map_or(&[], |devices| &devices.former)
    }

    /// Returns the size that counts toward the replay buffer's limit.
    ///
    /// This is 0 for device-scoped and campaign deliveries, whose payload is stored once by the spread or the campaign.
    /// Ack data has its own limit and is not counted.
    pub fn bytes(&self) -> u64 {
        if self.device().is_some() || self.is_of_campaign() { 0 } else { buffered_bytes(&self.content) }
    }

    /// Returns whether the delivery may be dropped to make room in the replay buffer.
    pub(crate) fn is_droppable(&self) -> bool {
        self.holders().is_empty() && !self.is_of_campaign()
    }

    /// Returns whether the delivery belongs to a campaign. Such deliveries do not count toward the buffer limits.
    pub(crate) fn is_of_campaign(&self) -> bool {
        self.content.campaign().is_some()
    }

    pub(crate) fn is_held_by(&self, device: &DeviceId) -> bool {
        self.holders().iter().any(|holder| holder.device == *device)
    }

    /// Returns whether any holder has not deferred the delivery.
    pub(crate) fn may_be_on_screen(&self) -> bool {
        self.holders().iter().any(|holder| holder.deferral.is_none())
    }

    /// Returns whether any holder waits for a grant.
    pub(crate) fn awaits_grant(&self) -> bool {
        self.holders().iter().any(|holder| holder.awaited_grant().is_some())
    }

    /// Returns whether the delivery needs an offer or a grant to appear, so that its group can hold it back.
    pub(crate) fn needs_turn(&self) -> bool {
        self.holders().is_empty() || self.awaits_grant() && !self.may_be_on_screen()
    }

    /// Sets or clears the device's deferral. Has no effect unless the device is a holder.
    pub(crate) fn set_deferral(&mut self, device: &DeviceId, deferral: Option<Deferral>) {
        let mut holders = self.devices.iter_mut().flat_map(|devices| devices.holders.iter_mut());
        if let Some(holder) = holders.find(|holder| holder.device == *device) {
            holder.deferral = deferral;
        }
    }

    /// Returns whether `key`, sent by `device`, refers to this delivery.
    pub(crate) fn is_key(&self, key: &Key, device: &DeviceId) -> bool {
        self.window == key.window
            && self.content.is_of(&key.id)
            && self.device().is_none_or(|own| own == device || mutant!(AckForAnotherDevice))
    }

    /// Returns whether the delivery is limited to one holder at a time.
    pub(crate) fn is_single_holder(&self) -> bool {
        self.content.scope() == Scope::User && self.content.targets() == Targets::Active
    }

    /// Returns whether the delivery can take another holder.
    pub(crate) fn may_be_offered(&self) -> bool {
        self.holders().is_empty() || !self.is_single_holder()
    }

    /// Returns whether the window has closed. The delivery is then no longer offered, but may still be on screen.
    pub(crate) fn is_overdue(&self, at: LedgerTime) -> bool {
        self.closes_at <= at
    }

    /// Returns the latest time until which the delivery may stay on screen.
    pub(crate) fn latest_end(&self, carry: Millis) -> LedgerTime {
        let lifetime = self.closes_at.since(self.published_at);
        self.closes_at.plus(lifetime.min(carry))
    }

    /// Returns when the `ttl` expires, even if that is after the window closes. `None` under rule version 1.
    pub(crate) fn ttl_ends_at(&self, version: Version) -> Option<LedgerTime> {
        let ttl = self.content.ttl().filter(|_| version.ttl_ends_shown_delivery() && !mutant!(TtlSparesTheScreen))?;
        Some(self.published_at.plus(ttl))
    }

    pub fn is_waiting(&self, at: LedgerTime) -> bool {
        self.waits_until > at
    }

    /// Returns whether the user has seen the delivery.
    pub fn is_seen(&self) -> bool {
        self.state >= State::Shown || self.was_snoozed
    }

    /// Records the device that acked the latest step.
    pub(crate) fn set_advanced_by(&mut self, device: &DeviceId) {
        self.advanced_by = device_hash(device);
    }

    /// Returns whether a device other than `device` acked the latest step.
    pub(crate) fn is_advanced_by_another(&self, device: &DeviceId) -> bool {
        self.advanced_by != 0 && self.advanced_by != device_hash(device)
    }

    pub(crate) fn set_last_holder(&mut self, device: &DeviceId) {
        self.last_holder = holder_hash(device);
    }

    pub(crate) fn was_last_held_by(&self, device: &DeviceId) -> bool {
        self.last_holder == holder_hash(device)
    }

    /// Returns a value that orders deliveries by progress.
    pub fn progress(&self, counts_data: bool) -> (u8, bool, State) {
        (self.step, counts_data && self.data().is_some(), self.state)
    }

    /// Inherits the wait of the other copy in a merge, which is snoozed or may still be on screen. Has no effect if
    /// this copy has a holder.
    pub(crate) fn inherit_wait(&mut self, other: &Delivery) {
        if self.holders().is_empty() && other.offers > 0 {
            self.waits_until = self.waits_until.max(other.waits_until);
            self.was_snoozed |= other.was_snoozed;
        }
    }

    /// Takes over the progress of the other copy in a merge.
    pub(crate) fn resume_from(&mut self, other: &Delivery) {
        (self.step, self.state, self.offers) = (other.step, other.state, self.offers.max(other.offers));
        self.was_snoozed |= other.was_snoozed;
        self.advanced_by = other.advanced_by;
        if let Some(data) = other.data() {
            self.set_data(data);
            self.source.clone_from(&other.source);
        }
    }

    /// Recomputes `unseen_at` after an edit. `old_span` is the previous `unseen_after`.
    pub(crate) fn reschedule_unseen(&mut self, old_span: Option<Millis>, at: LedgerTime) {
        self.unseen_at = match (old_span, self.content.unseen_after()) {
            (old_span, new_span) if old_span == new_span => self.unseen_at,
            // The edit removed `unseen_after`, which stops the timer.
            (_, None) => LedgerTime(0),
            // The edit added it. The timer starts now, or when the delivery may next be offered.
            (None, Some(new_span)) if !self.is_seen() => at.max(self.waits_until).plus(new_span),
            // The edit changed it while the timer runs. The timer keeps its start.
            (Some(old_span), Some(new_span)) if self.unseen_at > LedgerTime(0) && self.unseen_at < NEVER => {
                self.unseen_at.before(old_span).plus(new_span)
            }
            // The delivery was seen, or the timer has ended (0), or it is suspended while the group holds the delivery
            // back (`NEVER`).
            _ => self.unseen_at,
        };
    }

    /// Returns whether another offer would exceed `max_offers`.
    pub(crate) fn has_reached_max_offers(&self) -> bool {
        let max = self.content.max_offers();
        max > 0 && self.offers >= max && !self.is_exempt()
    }

    /// Records an offer to a device.
    pub fn offer_to(&mut self, device: &DeviceId) {
        self.offers = self.offers.saturating_add(1);
        self.state = self.state.max(State::Offered);
        self.hold(device, self.offers);
        self.mark_content_sent();
        self.serve_request(device);
    }

    /// Makes the device a holder.
    pub fn hold(&mut self, device: &DeviceId, offer: u32) {
        let devices = self.devices.get_or_insert_default();
        devices.former.retain(|former| former != device);
        // Most deliveries have one holder, so do not allocate spare capacity.
        devices.holders.reserve_exact(1);
        devices.holders.push(Holder { device: device.clone(), offer, deferral: None });
    }

    /// Removes the device from the holders.
    pub fn release(&mut self, device: &DeviceId) {
        self.update_device_state(|devices| devices.holders.retain(|holder| holder.device != *device));
    }

    /// Makes the device a former holder. The withdraw that it is sent may be lost.
    pub(crate) fn demote_holder(&mut self, device: &DeviceId) {
        self.release(device);
        if self.is_single_holder() && !self.former().contains(device) {
            self.devices.get_or_insert_default().former.push(device.clone());
        }
    }

    /// Returns a copy without holders that is not offered before `at`.
    pub(crate) fn without_holders(&self, at: LedgerTime) -> Delivery {
        // The target's shard may run older rules, which cannot decode `corrections` or the last holder.
        let mut delivery = Delivery { corrections: 0, last_holder: 0, is_unattended: false, ..self.clone() };
        delivery.waits_until = self.waits_until.max(at);
        delivery.update_device_state(|devices| (devices.holders, devices.former) = (Vec::new(), Vec::new()));
        delivery
    }

    /// Removes the device from the former holders, after it has reattached or left. The device then no longer keeps the
    /// delivery from being offered to others (G5). [`Delivery::release`] removes a current holder.
    pub fn clear(&mut self, device: &DeviceId) {
        self.update_device_state(|devices| devices.former.retain(|former| former != device));
    }

    /// Changes the device state, if any, and frees it if it becomes empty.
    fn update_device_state(&mut self, change: impl FnOnce(&mut DeviceState)) {
        let Some(devices) = &mut self.devices else { return };
        change(devices);
        if **devices == DeviceState::default() {
            self.devices = None;
        }
    }

    /// Undoes an offer that never reached its connection. Requires a single holder, whose offer must be the latest.
    pub(crate) fn undo_offer(&mut self, device: &DeviceId) {
        debug_assert!(self.is_single_holder(), "an offer can be undone only with a single holder");
        let was_offered = self.holders().iter().any(|holder| holder.device == *device && holder.offer > 0);
        self.offers -= u32::from(was_offered);
        self.release(device);
    }

    /// Builds the message for the offer with this number.
    pub(crate) fn offer_message(&self, offer: u32, context: &Context<'_>) -> Offer {
        let at = context.at;
        let has_cap = context.campaigns.cap_of(&self.content, context.settings.version).is_some() && !self.is_exempt();
        let resume =
            if has_cap || self.content.group_bytes().is_some() && !self.is_exempt() { Resume::AfterGrant } else { Resume::Immediately };
        Offer {
            id: self.id(),
            window: self.window,
            scope: self.content.scope(),
            offer,
            step: u32::from(self.step) + 1,
            steps: self.content.steps(),
            settle_on: self.content.settle_on(),
            data: self.data().cloned(),
            payload: self.content.payload(),
            priority: self.content.priority(),
            expires_in: self.expires_at.since(at),
            at,
            revision: self.content.revision(),
            resume: context.settings.version.defers_deliveries().then_some(resume),
            variant: self.arm.and_then(|_| context.campaigns.variant_id(&self.id(), self.arm)),
            values: None,
            ends_in: context.campaigns.message_ends_at(&self.content, context.settings.version).map(|ends_at| ends_at.since(at)),
            is_test: self.is_test && context.settings.version.marks_tests(),
            is_requested: self.is_requested,
            is_capped: has_cap && !self.is_seen() && context.settings.version >= Version::OFFER_ROUNDS,
            follows_tags: false,
            round: context.campaigns.round_for_visitors(&self.content).filter(|_| context.settings.version >= Version::OFFER_ROUNDS),
        }
    }

    /// Returns the timing of an offer that is made now.
    pub(crate) fn offer_timing(&self, context: &Context<'_>) -> OfferTiming {
        let is_short = |span: Option<Millis>| span.is_some_and(|span| span <= URGENT_LIFETIME_MAX);
        let has_short_lifetime = is_short(self.content.window()) || is_short(self.content.ttl());
        OfferTiming {
            is_urgent: self.content.priority() == URGENT_PRIORITY && has_short_lifetime,
            ttl_left: self.ttl_ends_at(context.settings.version).map(|ends_at| ends_at.since(context.at)),
            // A revision of a direct publish keeps the delivery's times, but an edit of a campaign changes them.
            has_fixed_lifetime: !self.is_of_campaign(),
        }
    }

    /// Applies an ack's step and returns the resulting state. `step` must not be lower than the confirmed step. If the
    /// returned state is settled, the caller must settle the delivery.
    pub(crate) fn advance_to(&mut self, step: u8) -> State {
        debug_assert!(mutant!(StepFalls) || step >= self.step && step <= self.content.steps(), "the caller validates the step");
        self.step = step;
        let reached = if step == self.content.steps() || self.content.settle_on() == SettleOn::Shown {
            State::Completed
        } else if step > 0 {
            State::InProgress
        } else {
            State::Shown
        };
        if !reached.is_settled() {
            self.state = self.state.max(reached);
        }
        reached.max(self.state)
    }

    /// Replaces the user's answers.
    pub(crate) fn set_data(&mut self, data: &Payload) {
        self.devices.get_or_insert_default().data = Some(data.clone());
    }

    pub(crate) fn clear_data(&mut self) {
        self.source = None;
        self.devices.iter_mut().for_each(|devices| devices.data = None);
    }

    pub(crate) fn expiry_reason(&self) -> Reason {
        if self.expires_at < self.closes_at { Reason::Ttl } else { Reason::WindowClosed }
    }

    /// Returns the delivery's settled record.
    pub(crate) fn to_settled(&self, ending: &Ending, context: &Context<'_>) -> Settled {
        // A completion or dismissal proves that the user saw the delivery, even without an earlier ack.
        let is_seen = self.is_seen() || ending.state == State::Completed || ending.state == State::Dismissed;
        let is_missed = ending.reason == Some(Reason::WindowClosed) && !is_seen;
        // Only a delivery that the user saw blocks the next window. Rule version 1 carries all but the missed ones.
        let qualifies_for_carry = if context.settings.version.carries_unseen_deliveries() { !is_missed } else { is_seen };
        // The carry extends only the session window.
        let may_be_carried = !self.content.has_own_window() && qualifies_for_carry;
        let campaign_number = self.content.campaign();
        // These two expiries cut the delivery off: if it was not seen, the user can get the campaign again when its end
        // is postponed or its trigger fires again. See `expired_prematurely` in `features::rounds`.
        let expired_at_campaign_end = ending.state == State::Expired
            && self.expires_at == self.closes_at
            && self.closes_at <= context.at
            && context.campaigns.ends_at(&self.content) == Some(self.closes_at);
        let expired_after_trigger = ending.state == State::Expired && context.campaigns.has_trigger(&self.content);
        let campaign_delivery = campaign_number.map(|campaign_number| CampaignDelivery {
            campaign_number,
            round: context.campaigns.round_of(&self.content),
            was_offered: self.state > State::Queued,
            was_seen: is_seen,
            is_cut_off: (expired_at_campaign_end || expired_after_trigger) && !self.is_exempt() || ending.is_provisional,
        });
        // The record blocks redelivery until `closes_at`. The `Some` arms are for a campaign with a repeat interval.
        let closes_at = match campaign_delivery.and(self.content.window()) {
            _ if self.content.is_forever() => LedgerTime(u64::MAX),
            // The interval starts at the user's completion or dismissal.
            Some(window) if context.settings.version.repeats_from_answer(ending.state) => context.at.plus(window),
            // The next round must not start before the snooze ends.
            Some(window) if self.was_snoozed && context.settings.version.snooze_delays_next_round() => {
                self.published_at.plus(window).max(self.waits_until)
            }
            // A campaign is delivered once per window, so the record spans the whole window even if the campaign ends
            // first.
            Some(window) => self.published_at.plus(window),
            None => self.content.blocks_until(self.closes_at),
        };
        // A late answer is compared with the record's `data`. A completed delivery takes no late answer, and a publish
        // that was never offered cannot get one. Existing data is still recorded, to recognize a retry.
        let is_unoffered_publish = self.state == State::Queued && !is_seen && !self.is_of_campaign() && self.data().is_none();
        let may_get_late_answer =
            ending.state != State::Completed && !(is_unoffered_publish && context.settings.version.keeps_late_records());
        let needs_data = !self.is_test && (may_get_late_answer || self.data().is_some());
        Settled {
            id: self.id(),
            window: self.window,
            device: self.device().or(ending.by.as_ref().map(|by| &by.device)).cloned(),
            sequence: self.sequence,
            fingerprint: self.fingerprint_to_record(context.settings.version),
            times: Times { settled_at: context.at, closes_at, may_be_carried },
            scope: self.content.scope(),
            state: ending.state,
            reason: ending.reason,
            step: self.step,
            steps: self.content.steps(),
            is_of_campaign: self.is_of_campaign(),
            campaign_delivery,
            data: (needs_data && context.settings.version.keeps_offline_answers()).then(|| self.settled_data()),
            arm: self.arm,
        }
    }

    /// Returns the fingerprint that a later publish of the same ID is compared with.
    ///
    /// Without revisions, this is the content's own. With revisions, a publish of any of them must count as a
    /// duplicate, so the record gets a marker instead. [`tag_as_revised`] also keeps enough of the fingerprint to
    /// recognize a retry of the last revision.
    fn fingerprint_to_record(&self, version: Version) -> u64 {
        if self.content.revision() == 0 {
            self.content.fingerprint()
        } else if version.records_revised_content() && !self.is_of_campaign() {
            tag_as_revised(self.content.fingerprint())
        } else {
            REVISED
        }
    }
}

fn device_hash(device: &DeviceId) -> u8 {
    (xxh3_64(device.as_str().as_bytes()) % 255) as u8 + 1
}

pub(in crate::ledger::user) fn holder_hash(device: &DeviceId) -> u32 {
    (xxh3_64(device.as_str().as_bytes()) as u32).max(1)
}

/// Returns the size of an engagement as counted by the replay buffer.
pub(crate) fn buffered_bytes(content: &Content) -> u64 {
    content.text_bytes() as u64
}
