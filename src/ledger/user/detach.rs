//! Closed and lost connections, leases, and visibility changes.

use super::{Context, User};
use crate::ledger::model::command::{Departure, Visibility};
use crate::ledger::model::{ConnectionId, DeviceId, LedgerTime, Millis};

impl User {
    /// Handles the end of a connection. Ignored if the device has a newer connection.
    pub fn detach(&mut self, context: &Context<'_>, device: &DeviceId, connection: ConnectionId, departure: Departure) {
        let Some(known) = self.devices.get(device).filter(|known| known.connection == connection) else { return };
        let is_attached = known.is_attached();
        match departure {
            Departure::Closed | Departure::Lost => self.start_grace_period(context.at, device),
            Departure::Unresponsive => self.end_grace_period(device),
        }
        match departure {
            Departure::Closed => self.close_device(device),
            Departure::Lost | Departure::Unresponsive if mutant!(LostCountsAsClosed) => self.drop_device(device),
            Departure::Lost | Departure::Unresponsive if is_attached => self.lose_device(context, device),
            // The lease is already running.
            Departure::Lost | Departure::Unresponsive => {}
        }
    }

    /// Removes a device whose client has closed the connection. In a grace period, it stays with the deliveries that
    /// would otherwise move.
    fn close_device(&mut self, id: &DeviceId) {
        let Some(device) = self.devices.get_mut(id) else { return };
        let Some(period) = &mut device.usage.grace_period else { return self.drop_device(id) };
        period.has_closed = true;
        device.lease_until = Some(period.until);
        for delivery in self.buffer.iter_mut() {
            // The device shows nothing, so it no longer needs a withdraw.
            delivery.clear(id);
            if !delivery.is_single_holder() {
                delivery.release(id);
            }
        }
    }

    /// Starts the device's lease. It keeps its deliveries and its visibility order, because the connection may still be
    /// open with only the link to the owner broken. If the user is over the device limit, a device that cannot be
    /// showing anything is removed immediately.
    fn lose_device(&mut self, context: &Context<'_>, device: &DeviceId) {
        let is_over_limit = self.devices.len() > context.settings.devices_max as usize;
        if is_over_limit && !self.buffer.is_shown_on(device) {
            return self.devices.remove(device);
        }
        if let Some(device) = self.devices.get_mut(device) {
            device.lease_until = Some(context.at.plus(context.settings.lease));
        }
    }

    /// Puts every device on a lease after a takeover. Connections may be gone, so each must reattach in that time.
    pub(crate) fn start_leases(&mut self, at: LedgerTime, lease: Millis) {
        // Otherwise the waiting deliveries would go to whichever device reattaches first.
        if let Some(used_last) = self.devices.used_last().map(|device| device.id.clone()) {
            self.start_grace_period(at, &used_last);
        }
        self.devices.iter_mut().for_each(|device| device.lease_until = Some(at.plus(lease)));
    }

    /// Extends all running leases to `until`. Returns whether there were any.
    pub(crate) fn renew_leases(&mut self, until: LedgerTime) -> bool {
        let mut any = false;
        for device in self.devices.iter_mut().filter(|device| !device.is_attached()) {
            device.lease_until = Some(until);
            any = true;
        }
        any
    }

    /// Removes a device and releases its deliveries.
    pub(crate) fn drop_device(&mut self, device: &DeviceId) {
        self.devices.remove(device);
        self.buffer.release(device);
    }

    /// Updates a device's visibility. Ignored unless `connection` is its attached connection.
    pub fn set_visibility(&mut self, context: &mut Context<'_>, id: &DeviceId, connection: ConnectionId, visibility: Visibility) {
        if self.devices.connection_of(id) != Some(connection) {
            return;
        }
        match visibility {
            Visibility::Hidden => self.start_grace_period(context.at, id),
            Visibility::Visible | Visibility::Released => self.end_grace_period(id),
        }
        let became_visible = self.devices.set_visibility(id, visibility, context.hidden_at());
        let reports_use = self.devices.get(id).is_some_and(|device| device.usage.is_reported);
        if became_visible && !reports_use {
            self.mark_used(context, id);
            self.release_unattended_for(context, id);
        }
    }
}
