//! Closed and lost connections, leases, and visibility changes.

use super::{Context, User};
use crate::ledger::model::command::{Departure, Visibility};
use crate::ledger::model::{ConnectionId, DeviceId, LedgerTime};

impl User {
    /// Handles the end of a connection. Ignored if the device has a newer connection.
    pub fn detach(&mut self, context: &Context<'_>, device: &DeviceId, connection: ConnectionId, departure: Departure) {
        let Some(known) = self.devices.get(device).filter(|known| known.connection == connection) else { return };
        match departure {
            Departure::Closed => self.drop_device(device),
            Departure::Lost if mutant!(LostCountsAsClosed) => self.drop_device(device),
            Departure::Lost if known.is_attached() => self.lose_device(context, device),
            // The lease is already running.
            Departure::Lost => {}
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

    /// Puts every device on a lease after a takeover. Connections may be gone, so each must reattach by `until`.
    pub fn start_leases(&mut self, until: LedgerTime) {
        self.devices.iter_mut().for_each(|device| device.lease_until = Some(until));
    }

    /// Extends all running leases to `until`. Returns whether there were any.
    pub fn renew_leases(&mut self, until: LedgerTime) -> bool {
        let mut any = false;
        for device in self.devices.iter_mut().filter(|device| !device.is_attached()) {
            device.lease_until = Some(until);
            any = true;
        }
        any
    }

    /// Removes a device and releases its deliveries.
    pub fn drop_device(&mut self, device: &DeviceId) {
        self.devices.remove(device);
        self.buffer.release(device);
    }

    /// Updates a device's visibility. Ignored unless `connection` is its attached connection.
    pub fn set_visibility(&mut self, context: &Context<'_>, device: &DeviceId, connection: ConnectionId, visibility: Visibility) {
        if self.devices.connection_of(device) == Some(connection) {
            self.devices.set_visibility(device, visibility, context.hidden_at());
        }
    }
}
