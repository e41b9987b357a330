//! Deferred deliveries: a device holds the delivery but does not show it, for example until the user reaches its page.
//!
//! A deferred holder does not block the delivery's group. In return, it shows the delivery only after a grant, which
//! follows the same group, spacing, cap and campaign rules as an offer.

use super::state::delivery::Deferral;
use super::{Context, Delivery, User};
use crate::ledger::hooks;
use crate::ledger::model::command::Defer;
use crate::ledger::model::{Action, ConnectionId, DeviceId};

impl User {
    /// Applies a request to defer or resume. Ignored unless the device is a holder and attached through `connection`.
    pub fn defer(&mut self, context: &mut Context<'_>, device: &DeviceId, connection: ConnectionId, defer: &Defer) {
        let Some(index) = self.buffer.find(&defer.key(), device) else { return };
        let delivery = self.buffer.get(index);
        let Some(holder) = delivery.holders().iter().find(|holder| holder.device == *device) else { return };
        if self.devices.connection_of(device) != Some(connection) {
            return;
        }
        let deferral = match holder.deferral {
            _ if defer.is_deferred => Some(Deferral::Waiting),
            // An earlier grant may be in flight, so the delivery keeps its turn.
            None if self.may_resume(context, &delivery.for_device(device)) => None,
            _ => Some(Deferral::Ready(defer.request)),
        };
        if !matches!(deferral, Some(Deferral::Ready(_))) {
            context.send(connection, Action::Grant { id: delivery.id(), window: delivery.window, request: defer.request });
        }
        let delivery = self.buffer.get_mut(index);
        delivery.set_deferral(device, deferral);
        delivery.report_missing(context, defer.missing_step);
    }

    /// Grants the delivery's pending requests to resume, if it may resume.
    pub fn grant(&mut self, context: &mut Context<'_>, index: usize) {
        while let Some((device, connection, request)) = self.next_grant(context, self.buffer.get(index)) {
            let delivery = self.buffer.get_mut(index);
            delivery.set_deferral(&device, None);
            context.send(connection, Action::Grant { id: delivery.id(), window: delivery.window, request });
        }
    }

    /// Returns an attached holder that may resume the delivery now, with its connection and request number.
    pub(crate) fn next_grant(&self, context: &Context<'_>, delivery: &Delivery) -> Option<(DeviceId, ConnectionId, u32)> {
        let ready = delivery.holders().iter().find_map(|holder| {
            let request = holder.awaited_grant()?;
            Some((holder.device.clone(), self.devices.connection_of(&holder.device)?, request))
        });
        ready.filter(|(device, ..)| self.may_resume(context, &delivery.for_device(device)))
    }

    /// Returns whether the delivery's group, the cap and the campaign allow a grant. A user who has seen the delivery may
    /// finish it even if its campaign is paused or no longer targets the user.
    fn may_resume(&self, context: &Context<'_>, delivery: &Delivery) -> bool {
        self.group_wait(delivery, context.at).is_none() && (delivery.is_seen() || hooks::may_offer(self, context, delivery))
    }
}
