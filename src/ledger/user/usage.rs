//! A delivery stays with its user (S1).
//!
//! Visibility does not tell where the user is: an unattended desktop is visible, and a phone is gone during each page
//! load. Clients therefore report when the user *uses* them.
//!
//! 1. Devices are ordered by their last use. `DeviceFilter::active` picks the first visible one for an offer.
//! 2. The device used last has a *grace period* after it hides or disconnects, in which it keeps that place.
//! 3. A delivery that moves to a device without a use is *unattended*, and moves on to the next device that is used.
//!
//! A report costs a commit, so the ledger asks a device for one only if its next use would change something.

use super::device_filter::DeviceFilter;
use super::state::device::{GracePeriod, Usage};
use super::{Context, Delivery, Device, User};
use crate::ledger::hooks;
use crate::ledger::model::command::Visibility;
use crate::ledger::model::{Action, Attach, ConnectionId, DeviceId, LedgerTime, Millis, WithdrawReason};

/// Long enough for a page load or an app switch of five seconds, followed by a new connection.
const GRACE_PERIOD: Millis = Millis(7_000);
/// An attach counts as a use if the user has been idle for at most this long, which covers a slow page load.
const RECENT_USE_MAX: Millis = Millis(10_000);

impl User {
    /// Handles a device's report of a use. Ignored unless `connection` is its attached connection and reports use.
    pub fn report_use(&mut self, context: &mut Context<'_>, id: &DeviceId, connection: ConnectionId, visibility: Visibility) {
        self.set_visibility(context, id, connection, visibility);
        let is_current = self.devices.connection_of(id) == Some(connection);
        let Some(device) = self.devices.get_mut(id).filter(|device| is_current && device.usage.is_reported) else { return };
        device.usage.is_asked = false;
        self.mark_used(context, id);
        self.release_unattended_for(context, id);
        self.make_offers(context);
        self.mark_attended(id);
    }

    /// Makes the device the one that was used last.
    pub(crate) fn mark_used(&mut self, context: &Context<'_>, id: &DeviceId) {
        if context.settings.version.follows_use() {
            self.devices.mark_used(id, context.at);
            self.end_grace_periods(context.at);
        }
    }

    /// Stores what an attach reports about the device's use. Returns whether the attach counts as a use.
    ///
    /// `idle` is `None` for a client that does not report use. Its use is to become visible.
    pub(super) fn register_use(&mut self, context: &Context<'_>, attach: &Attach, idle: Option<Millis>, became_visible: bool) -> bool {
        let Some(device) = self.devices.get_mut(&attach.device).filter(|_| context.settings.version.follows_use()) else { return false };
        let Usage { used_at, grace_period, .. } = device.usage;
        let reported_at = match idle {
            Some(idle) if !mutant!(ReconnectCountsAsUse) => context.at.before(idle),
            _ if became_visible => context.at,
            _ => used_at,
        };
        let keeps_grace_period = idle.is_some() && attach.visibility == Visibility::Hidden;
        device.usage = Usage {
            used_at: used_at.max(reported_at),
            is_reported: idle.is_some(),
            // An earlier request may not have reached this connection.
            is_asked: false,
            grace_period: grace_period.filter(|_| keeps_grace_period).map(|period| GracePeriod { has_closed: false, ..period }),
        };
        self.end_grace_periods(context.at);
        match idle {
            Some(idle) => idle <= RECENT_USE_MAX && self.devices.is_used_last(&attach.device),
            None => became_visible,
        }
    }

    /// Starts the grace period of a device that is about to hide or disconnect, if it gets one.
    pub(crate) fn start_grace_period(&mut self, at: LedgerTime, id: &DeviceId) {
        // A device on a lease counts too. During a deploy, it may be the first to return.
        let has_rival = self.devices.len() > 1;
        if !has_rival || !self.devices.is_used_last(id) || mutant!(NoGracePeriod) {
            return;
        }
        if let Some(device) = self.devices.get_mut(id).filter(|device| device.usage.is_reported && device.is_visible()) {
            device.usage.grace_period = Some(GracePeriod { until: at.plus(GRACE_PERIOD), has_closed: false });
        }
    }

    /// Ends the grace period that has run out, or whose device is no longer the one used last.
    pub(super) fn end_grace_periods(&mut self, at: LedgerTime) {
        let is_over =
            |device: &&Device| device.usage.grace_period.is_some_and(|period| period.until <= at || !self.devices.is_used_last(&device.id));
        let ended: Vec<DeviceId> = self.devices.iter().filter(is_over).map(|device| device.id.clone()).collect();
        ended.iter().for_each(|id| self.end_grace_period(id));
    }

    /// Ends the device's grace period, if any. A device that stayed only for that period is removed.
    pub(super) fn end_grace_period(&mut self, id: &DeviceId) {
        let period = self.devices.get_mut(id).and_then(|device| device.usage.grace_period.take());
        if period.is_some_and(|period| period.has_closed) {
            self.drop_device(id);
        }
    }

    /// Records that the device is about to hold the delivery. If it moves there, it is unattended until a use.
    pub(super) fn track_holder(&mut self, context: &Context<'_>, index: usize, id: &DeviceId) {
        let reports_use = self.devices.get(id).is_some_and(|device| device.usage.is_reported);
        let delivery = self.buffer.get_mut(index);
        if !context.settings.version.follows_use() || !delivery.is_single_holder() {
            return;
        }
        let has_moved = delivery.last_holder != 0 && !delivery.was_last_held_by(id);
        let is_requested = delivery.waiting_requester() == Some(id);
        delivery.is_unattended = (has_moved || delivery.is_unattended) && reports_use && !is_requested;
        delivery.set_last_holder(id);
    }

    /// Lets the device keep the deliveries that have moved to it, because the user has used it.
    pub(super) fn mark_attended(&mut self, id: &DeviceId) {
        for delivery in self.buffer.iter_mut().filter(|delivery| delivery.is_unattended && delivery.was_last_held_by(id)) {
            delivery.is_unattended = false;
        }
    }

    /// Withdraws the unattended deliveries that move on to the device, which the user has just used.
    pub(super) fn release_unattended_for(&mut self, context: &mut Context<'_>, id: &DeviceId) {
        for index in 0..self.buffer.len() {
            let Some(device) = self.devices.get(id).filter(|device| device.is_visible()) else { return };
            let Some(holder) = self.yielding_holder(context, self.buffer.get(index), device) else { continue };
            let (holder, connection) = (holder.id.clone(), holder.connection);
            let delivery = self.buffer.get_mut(index);
            context.send_withdraw(connection, delivery, WithdrawReason::Moved);
            delivery.demote_holder(&holder);
        }
    }

    /// Returns the holder of an unattended delivery, if a use of `device` would move the delivery there.
    fn yielding_holder(&self, context: &Context<'_>, delivery: &Delivery, device: &Device) -> Option<&Device> {
        let holder = delivery.holders().first().filter(|holder| delivery.is_unattended && holder.device != device.id)?;
        // A holder on a lease would miss the withdraw.
        let holder = self.devices.get(&holder.device).filter(|holder| holder.is_attached() && !mutant!(UnattendedStays))?;
        // A delivery that could not be offered again stays where it is.
        let own = delivery.for_device(&device.id);
        let may_be_offered = !delivery.is_overdue(context.at) && !own.has_reached_max_offers() && hooks::may_offer(self, context, &own);
        (may_be_offered && DeviceFilter::of_delivery(self, delivery, context).selects(device)).then_some(holder)
    }

    /// Asks each device to report its next use, if that use would change something. Runs at the end of every command.
    pub(crate) fn ask_for_use(&mut self, context: &mut Context<'_>) {
        let asked: Vec<DeviceId> =
            self.devices.iter().filter(|device| self.must_be_asked(context, device)).map(|device| device.id.clone()).collect();
        for device in self.devices.iter_mut().filter(|device| asked.contains(&device.id)) {
            device.usage.is_asked = true;
            context.send(device.connection, Action::ReportUse);
        }
    }

    /// Returns whether the ledger needs the device's next use, and has not asked for it yet.
    pub(crate) fn must_be_asked(&self, context: &Context<'_>, device: &Device) -> bool {
        if !device.usage.is_reported || device.usage.is_asked || !device.is_attached() {
            return false;
        }
        let follows_use = |delivery: &Delivery| {
            delivery.is_unattended && (delivery.is_held_by(&device.id) || self.yielding_holder(context, delivery, device).is_some())
        };
        !self.devices.is_used_last(&device.id) || self.buffer.iter().any(follows_use)
    }
}
