//! Reconciles what an attaching connection shows with what its device holds in the ledger.
//!
//! Surplus deliveries are withdrawn and missed messages are sent again. New offers are made in `offer`.

use super::attach::Arrival;
use super::device_filter::DeviceFilter;
use super::settle::withdraw_reason;
use super::{Context, Delivery, Device, User};
use crate::ledger::hooks;
use crate::ledger::model::command::{Greeting, Visibility};
use crate::ledger::model::{Action, Attach, ConnectionId, Key, State, WithdrawReason};

/// The highest step of a delivery that was sent to a connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum ShownStep {
    Step(u32),
    /// The connection is new, so the ledger cannot tell which step the client knows.
    Unknown,
}

impl User {
    /// Sends the connection whatever it needs to match the ledger.
    pub(crate) fn reconcile_screen(&mut self, context: &mut Context<'_>, attach: &Attach, arrival: Arrival) {
        for delivery in self.buffer.iter_mut() {
            delivery.clear(&attach.device);
        }
        if arrival == Arrival::New {
            self.release_unless_open(attach);
        }
        for (index, key) in attach.open.iter().enumerate() {
            let shown_step = match &attach.greeting {
                // Treat a missing step as not sent. A redundant progress message is harmless.
                Greeting::Again { steps, .. } => ShownStep::Step(steps.get(index).copied().unwrap_or(0)),
                Greeting::Hello if arrival == Arrival::Repeated => ShownStep::Step(0),
                Greeting::Hello => ShownStep::Unknown,
            };
            self.reopen(context, attach, key, shown_step);
            self.send_update_if_behind(context, attach, key, attach.revisions.get(index).copied().unwrap_or(0));
        }
        if arrival != Arrival::New {
            self.resend_lost_offers(context, attach);
        }
        self.buffer.iter_mut().filter(|delivery| delivery.is_held_by(&attach.device)).for_each(Delivery::mark_content_sent);
    }

    /// Releases the deliveries that the device held but no longer reports as open.
    fn release_unless_open(&mut self, attach: &Attach) {
        for delivery in self.buffer.iter_mut().filter(|delivery| !is_open(attach, delivery)) {
            delivery.release(&attach.device);
        }
    }

    /// Resends offers that were lost: the device holds the delivery but does not report it as open. A resent offer is
    /// not counted or reported again.
    ///
    /// Deliveries beyond `max_in_flight` are released instead. An earlier connection may have allowed more. Deferred
    /// deliveries are released too, because a resent offer would bypass their group, and so are those whose window has
    /// closed, which may only stay on a screen, and those that the user is no longer eligible for.
    fn resend_lost_offers(&mut self, context: &mut Context<'_>, attach: &Attach) {
        let mut held_count = self.buffer.iter().filter(|delivery| delivery.is_held_by(&attach.device)).count();
        for index in 0..self.buffer.len() {
            let delivery = self.buffer.get(index);
            let Some(holder) = delivery.holders().iter().find(|holder| holder.device == attach.device) else { continue };
            if is_open(attach, delivery) && !mutant!(HeldIsOfferedAgain) {
                continue;
            }
            let may_show = attach.visibility == Visibility::Visible && self.is_off_other_screens(delivery);
            let is_deferred = holder.deferral.is_some();
            let is_late = delivery.is_overdue(context.at) && context.settings.version.lost_offer_ends_with_window();
            let own = delivery.for_device(&attach.device);
            let is_ineligible = hooks::is_ineligible_for(self, context, &own, &attach.device) || own.waits_for_request();
            if delivery.is_single_holder() && !may_show && !is_deferred {
                // The device never showed it and may not now, so the offer passes to the next device.
                self.buffer.get_mut(index).undo_offer(&attach.device);
            } else if is_deferred || is_late || is_ineligible || holder.offer == 0 || held_count > usize::from(attach.max_in_flight) {
                held_count -= 1;
                self.buffer.get_mut(index).release(&attach.device);
            } else {
                self.send_offer(context, attach.connection, delivery, &attach.device, holder.offer);
            }
        }
    }

    /// Handles a key that the device reports as open. The device either holds it from now on or is sent a withdraw.
    fn reopen(&mut self, context: &mut Context<'_>, attach: &Attach, key: &Key, shown_step: ShownStep) {
        let device = &attach.device;
        if !hooks::may_access(self, context, device, key) {
            return withdraw(context, attach.connection, key, WithdrawReason::Expired);
        }
        let Some(index) = self.buffer.find(key, device) else {
            let state = self.settled.find(key, device).map_or(State::Expired, |record| record.state);
            return withdraw(context, attach.connection, key, withdraw_reason(state));
        };
        let delivery = self.buffer.get(index);
        if delivery.is_held_by(device) {
            return send_progress_if_behind(context, attach, delivery, shown_step);
        }
        if !self.may_hold(context, attach, &delivery.for_device(device), DeviceFilter::of_delivery(self, delivery, context)) {
            let reason = delivery.release_reason(context);
            // This withdraw may be lost too, so the device counts as a former holder until it reattaches.
            self.buffer.get_mut(index).demote_holder(device);
            return withdraw(context, attach.connection, key, reason);
        }
        let is_moved = delivery.is_single_holder() && !delivery.holders().is_empty();
        if is_moved {
            self.withdraw_from_holders(context, index, key);
        }
        self.track_holder(context, index, device);
        let delivery = self.buffer.get_mut(index);
        delivery.hold(device, 0);
        let shown_step = if is_moved && shown_step == ShownStep::Unknown { ShownStep::Step(0) } else { shown_step };
        send_progress_if_behind(context, attach, delivery, shown_step);
    }

    /// Sends an update if the payload has a newer revision than the client's.
    fn send_update_if_behind(&self, context: &mut Context<'_>, attach: &Attach, key: &Key, client_revision: u64) {
        let held = self.buffer.find(key, &attach.device).map(|index| self.buffer.get(index));
        if let Some(delivery) = held.filter(|delivery| delivery.is_held_by(&attach.device) && delivery.content.revision() > client_revision)
        {
            context.send(attach.connection, self.update_of(context, delivery, &attach.device));
        }
    }

    /// Returns whether the device may become the holder of a delivery that it shows but does not hold.
    fn may_hold(&self, context: &Context<'_>, attach: &Attach, delivery: &Delivery, filter: DeviceFilter) -> bool {
        if delivery.is_waiting(context.at) || delivery.is_overdue(context.at) || self.is_group_on_screen(delivery) {
            return false;
        }
        // The view has closed, although its dismissal or last step did not end the delivery.
        let is_closed = attach.acks.iter().any(|ack| delivery.is_closed_by(ack) && delivery.is_key(&ack.key(), &attach.device));
        if is_closed && context.settings.version.protects_survey_answers() {
            return false;
        }
        // A view that is open outlasts its request.
        let may_keep = |device: &Device| {
            filter.selects(device) || context.settings.version.requests_lapse() && (device.is_link || filter.accepts(&device.context))
        };
        if !self.devices.get(&attach.device).is_some_and(may_keep) || !hooks::may_hold(self, context, delivery, &attach.device) {
            return false;
        }
        if !delivery.is_single_holder() {
            return true;
        }
        let is_active = filter.active(&self.devices).is_none_or(|active| active.id == attach.device);
        let holder = delivery.holders().first().and_then(|holder| self.devices.get(&holder.device));
        // Only a hidden holder yields, after its grace period, and only to a visible device.
        let is_hidden = |holder: &Device| holder.is_attached() && !holder.is_visible() && !holder.is_in_grace_period();
        let holder_yields = holder.is_none_or(|holder| is_hidden(holder) && attach.visibility == Visibility::Visible);
        is_active && holder_yields
    }

    /// Withdraws the delivery from its hidden holder, so that the attaching device can take it.
    fn withdraw_from_holders(&mut self, context: &mut Context<'_>, index: usize, key: &Key) {
        for holder in self.buffer.get(index).holders().to_vec() {
            if let Some(connection) = self.devices.connection_of(&holder.device) {
                withdraw(context, connection, key, WithdrawReason::Moved);
            }
            self.buffer.get_mut(index).demote_holder(&holder.device);
        }
    }
}

fn is_open(attach: &Attach, delivery: &Delivery) -> bool {
    attach.open.iter().any(|key| delivery.is_key(key, &attach.device))
}

/// Sends a progress message if another device may have advanced the delivery.
fn send_progress_if_behind(
    context: &mut Context<'_>,
    Attach { connection, device, .. }: &Attach,
    delivery: &Delivery,
    shown_step: ShownStep,
) {
    let step = u32::from(delivery.step);
    let is_behind = match shown_step {
        ShownStep::Step(shown_step) => step > shown_step,
        // While this device was offline, another may have held the delivery or sent a late ack for it.
        ShownStep::Unknown if delivery.is_single_holder() => delivery.is_advanced_by_another(device),
        ShownStep::Unknown => step > 0 && delivery.device().is_none(),
    };
    // The last step completes a survey, so the answers to any further questions share the step before it.
    let shares_step = context.settings.version.data_counts_as_progress() && step + 1 == u32::from(delivery.content.steps());
    let may_lack_answers = shares_step && delivery.has_data_from_another(device);
    // A checklist's ticks never advance the step. Those that the ledger added have no source.
    let has_added_ticks = context.settings.version.keeps_ticks() && delivery.source.is_none() && delivery.data().is_some();
    let may_lack_ticks = has_added_ticks || delivery.has_data_from_another(device);
    let lacks_merged_answers = delivery.source.as_ref().is_some_and(|source| source.is_merged && !source.is_known_to(device));
    if is_behind
        || may_lack_answers
        || lacks_merged_answers
        || may_lack_ticks && context.campaigns.is_checklist(&delivery.content, context.settings.version)
    {
        let (id, data) = (delivery.id(), hooks::data_for_device(context, delivery, device));
        context.send(*connection, Action::Progress { id, window: delivery.window, step, data });
    }
}

fn withdraw(context: &mut Context<'_>, connection: ConnectionId, key: &Key, reason: WithdrawReason) {
    let at = context.at;
    context.send(connection, Action::Withdraw { id: key.id.clone(), window: key.window, reason, at });
}
