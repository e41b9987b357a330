//! Timed work for a user (expiring leases, grace periods, deliveries, windows and records), and the index that schedules it.

use super::{Context, Delivery, Device, Ending, OutcomeSubject, Settled, User};
use crate::ledger::hooks;
use crate::ledger::model::time::NEVER;
use crate::ledger::model::{Action, DeviceId, LedgerTime, Millis, Settings, State};
use crate::ledger::outcomes::outcome::{OutcomeKind, Reason};

impl User {
    /// Runs all work that is due at the context's time. Makes no offers; the caller runs `make_offers` afterwards.
    pub(crate) fn pass_time(&mut self, context: &mut Context<'_>) {
        let at = context.at;
        let is_over = |lease: Option<LedgerTime>| lease.is_some_and(|until| until <= at);
        let expired_devices: Vec<DeviceId> =
            self.devices.iter().filter(|device| is_over(device.lease_until)).map(|device| device.id.clone()).collect();
        for device in &expired_devices {
            self.drop_device(device);
        }
        self.end_grace_periods(at);
        hooks::before_expiry(self, context);
        let is_exempt = |delivery: &Delivery| mutant!(HeldNeverExpires) && !delivery.holders().is_empty();
        let has_ended = |user: &User, context: &Context<'_>, delivery: &Delivery| {
            let message_ends_at = || context.campaigns.message_ends_at(&delivery.content, context.settings.version);
            user.ends_at(delivery, context.settings) <= at || delivery.is_overdue(at) && message_ends_at().is_some_and(|end| end <= at)
        };
        while let Some(index) = self.buffer.position(|delivery| has_ended(self, context, delivery) && !is_exempt(delivery)) {
            let reason = self.expiry_reason(context, self.buffer.get(index));
            self.settle(context, index, Ending::because(State::Expired, reason));
        }
        self.end_spreads(context);
        if self.window.is_some_and(|window| window.is_closed(at)) {
            self.window = None;
            if self.devices.attached_count() > 0 {
                self.roll_over(context);
            }
        }
        self.report_unseen(context);
        hooks::run_timers(self, context);
        if self.settled.forget_due().is_some_and(|due| due <= at) {
            let extended = hooks::before_records_expire(self, context);
            let carry = context.settings.window_carry;
            let has_expired = |record: &Settled| record.times.forget_at(carry) <= at;
            self.retire_records(context, has_expired, |user| {
                user.settled.forget(at, carry);
                extended.iter().for_each(|record| user.store_record(record, context));
            });
        }
        self.late_records.pass_time(at);
        hooks::before_profile_expires(self, context);
        if let Some(profile) = &mut self.profile {
            profile.pass_time(at);
        }
    }

    fn expiry_reason(&self, context: &Context<'_>, delivery: &Delivery) -> Reason {
        let is_spaced = self.spaced_until(delivery).is_some_and(|until| until > delivery.expires_at);
        let was_blocked_by_group = !delivery.is_seen() && self.is_group_on_screen(delivery);
        if (is_spaced || was_blocked_by_group) && delivery.needs_turn() {
            return Reason::Spacing;
        }
        if delivery.ttl_ends_at(context.settings.version).is_some_and(|ttl_ends| ttl_ends <= self.ends_at(delivery, context.settings)) {
            return Reason::Ttl;
        }
        let ends_with_campaign =
            delivery.expires_at == delivery.closes_at && context.campaigns.ends_at(&delivery.content) == Some(delivery.closes_at);
        if ends_with_campaign { Reason::CampaignEnded } else { delivery.expiry_reason() }
    }

    /// Reports one `unseen` outcome for each delivery that was not shown in time.
    fn report_unseen(&mut self, context: &mut Context<'_>) {
        let at = context.at;
        let is_due = |delivery: &Delivery| delivery.unseen_at > LedgerTime(0) && delivery.unseen_at <= at;
        while let Some(index) = self.buffer.position(is_due) {
            let delivery = self.buffer.get(index);
            if let Some(later) = unseen_after_start(context, delivery).filter(|later| *later > at) {
                self.buffer.get_mut(index).unseen_at = later;
                continue;
            }
            let is_blocked = !context.campaigns.may_offer(&delivery.content, delivery.state);
            let may_be_offered_later =
                is_blocked && context.campaigns.is_paused(&delivery.content) || !hooks::is_still_targeted(self, context, delivery);
            let is_unseen = !delivery.is_seen();
            if is_unseen && !is_blocked && !may_be_offered_later {
                context.report(OutcomeKind::Unseen, OutcomeSubject::delivery(delivery, None));
            }
            // Resuming a campaign does not visit offline users, so schedule another check.
            let later = at.plus(delivery.content.unseen_after().unwrap_or_default().max(UNSEEN_RECHECK_MIN));
            self.buffer.get_mut(index).unseen_at = if is_unseen && may_be_offered_later { later } else { LedgerTime(0) };
        }
    }

    /// Suspends the `unseen` timer while a delivery's group holds it back, and restarts the timer afterwards.
    pub(crate) fn update_unseen_timers(&mut self, context: &Context<'_>) {
        let is_timed = |delivery: &Delivery| {
            // Check suspended timers even without a group, because an edit may have removed the group.
            delivery.unseen_at == NEVER || delivery.unseen_at > LedgerTime(0) && delivery.content.group_bytes().is_some()
        };
        if !self.buffer.iter().any(is_timed) || mutant!(UnseenWhileKeptBack) {
            return;
        }
        for index in 0..self.buffer.len() {
            let delivery = self.buffer.get(index);
            let Some(span) = delivery.content.unseen_after().filter(|_| is_timed(delivery)) else { continue };
            let is_held_back = delivery.needs_turn() && self.group_wait(delivery, context.at).is_some();
            let unseen_at = match (is_held_back, delivery.unseen_at) {
                (true, _) => NEVER,
                (false, NEVER) => context.at.max(delivery.waits_until).plus(span),
                (false, unseen_at) => unseen_at,
            };
            self.buffer.get_mut(index).unseen_at = unseen_at;
        }
    }

    fn end_spreads(&mut self, context: &mut Context<'_>) {
        let at = context.at;
        for spread in self.spreads.iter_mut().filter(|spread| spread.ended.is_none() && spread.expires_at <= at) {
            let reason = spread.expiry_reason();
            spread.ended = Some((State::Expired, reason));
            if !spread.has_deliveries {
                context.report(OutcomeKind::Expired, OutcomeSubject::spread(spread, reason));
            }
        }
        self.spreads.retain(|spread| spread.kept_until() > at);
    }

    fn roll_over(&mut self, context: &mut Context<'_>) {
        let window = self.ensure_window(context);
        for device in self.devices.iter().filter(|device| device.is_attached()) {
            context.send(device.connection, Action::Window(window));
        }
    }

    /// Returns when a delivery expires.
    ///
    /// A shown delivery outlives its window while a holder is visible, or has been lost or hidden for less than a
    /// lease. The extension is at most the delivery's lifetime or the carry, whichever is shorter. A `ttl` is never
    /// extended.
    fn ends_at(&self, delivery: &Delivery, settings: &Settings) -> LedgerTime {
        let may_outlive_window = settings.version.shown_delivery_outlives_window()
            && delivery.state >= State::Shown
            && delivery.expires_at == delivery.closes_at;
        if !may_outlive_window || mutant!(ClockTakesFromScreen) {
            return delivery.expires_at;
        }
        let visible_until = |device: &Device| match device.hidden_since {
            _ if device.lease_until.is_some() => device.lease_until.unwrap_or_default(),
            Some(since) => since.plus(settings.lease),
            None => LedgerTime(u64::MAX),
        };
        let holders = delivery.holders().iter().filter_map(|holder| self.devices.get(&holder.device));
        let until = holders.map(visible_until).max().unwrap_or_default();
        let latest = delivery.latest_end(settings.window_carry).min(delivery.ttl_ends_at(settings.version).unwrap_or(NEVER));
        delivery.expires_at.max(until.min(latest))
    }

    /// Returns the next due time, given that all work up to `at` is done.
    pub fn next_due(&self, at: LedgerTime, settings: &Settings) -> Option<LedgerTime> {
        let leases = self.devices.iter().filter_map(|device| device.lease_until);
        let grace_periods = self.devices.iter().filter_map(|device| Some(device.usage.grace_period?.until));
        let expiries = self.buffer.iter().map(|delivery| self.ends_at(delivery, settings));
        let waits = self.buffer.iter().map(|delivery| delivery.waits_until).filter(|until| *until > at);
        let spreads = self.spreads.iter().map(|spread| if spread.ended.is_some() { spread.kept_until() } else { spread.expires_at });
        let window = self.window.map(|window| window.closes_at);
        let unseen = self.buffer.iter().map(|delivery| delivery.unseen_at).filter(|at| *at > LedgerTime(0));
        let spaced =
            self.buffer.iter().filter(|delivery| delivery.content.spacing().is_some()).filter_map(|delivery| self.spaced_until(delivery));
        let repeat = Some(self.next_repeat_at).filter(|repeat_at| *repeat_at > at && self.may_get_campaigns());
        let profile = self.profile.as_ref().and_then(|profile| profile.next_due());
        let profile = profile.into_iter().chain(self.merge_wait_until(settings).filter(|until| *until > at));
        let requests = self.buffer.iter().filter_map(|delivery| delivery.request.as_ref()?.lapses_at);
        let waits = waits.chain(requests).chain(repeat).chain(unseen).chain(spaced.filter(|until| *until > at)).chain(profile);
        let records = self.settled.forget_due().into_iter().chain(self.late_records.next_due());
        leases.chain(grace_periods).chain(expiries).chain(waits).chain(spreads).chain(window).chain(records).min()
    }
}

/// Returns the `unseen` deadline of a campaign delivery, measured from the campaign's possibly postponed start.
fn unseen_after_start(context: &Context<'_>, delivery: &Delivery) -> Option<LedgerTime> {
    let starts_at = context.campaigns.starts_at(&delivery.content)?;
    let deadline = starts_at.plus(delivery.content.unseen_after()?);
    (!delivery.is_seen()).then_some(deadline)
}

/// Minimum delay before the `unseen` check is repeated for a delivery that its campaign holds back.
const UNSEEN_RECHECK_MIN: Millis = Millis(3_600_000);
