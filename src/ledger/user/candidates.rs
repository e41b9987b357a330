//! Chooses the device for an offer: one that is targeted, has capacity and, for a single holder, is the active one.

use super::device_filter::DeviceFilter;
use super::{Context, Delivery, Device, User};
use crate::ledger::hooks;
use crate::ledger::model::{ConnectionId, DeviceId, WithdrawReason};

/// An attached device and its capacity for more offers.
pub(crate) struct Candidate {
    pub device: DeviceId,
    pub connection: ConnectionId,
    /// Includes one slot beyond `max_in_flight`, which only a requested delivery can take.
    free_slots: usize,
    /// The number of requested deliveries that the device has yet to get.
    awaited_count: usize,
}

impl Candidate {
    pub(crate) fn take_slot(&mut self, delivery: &Delivery) {
        self.free_slots -= 1;
        self.awaited_count -= usize::from(delivery.waiting_requester() == Some(&self.device));
    }

    /// Returns whether the device has capacity, does not hold the delivery yet, and the delivery is not another
    /// device's.
    fn can_hold(&self, delivery: &Delivery) -> bool {
        let is_requested = delivery.request.as_ref().is_some_and(|request| request.device == self.device) && !mutant!(RequestWaitsForSlot);
        let reserved_count = if is_requested { 0 } else { self.awaited_count.max(1) };
        self.free_slots > reserved_count
            && !delivery.is_held_by(&self.device)
            && delivery.device().is_none_or(|device| *device == self.device)
    }
}

impl User {
    /// Returns the attached devices with their remaining capacity.
    pub fn candidates(&self) -> Vec<Candidate> {
        let attached = self.devices.iter().filter(|device| device.is_attached());
        attached
            .map(|device| Candidate {
                device: device.id.clone(),
                connection: device.connection,
                free_slots: (usize::from(device.max_in_flight) + 1).saturating_sub(self.buffer.held_count(&device.id)),
                awaited_count: self.buffer.iter().filter(|delivery| delivery.waiting_requester() == Some(&device.id)).count(),
            })
            .collect()
    }

    /// Returns the index of the first candidate that the delivery can be offered to now.
    pub(crate) fn find_candidate(&self, candidates: &[Candidate], delivery: &Delivery, context: &Context<'_>) -> Option<usize> {
        let has_capacity = |candidate: &Candidate| candidate.can_hold(delivery);
        let is_due = !delivery.is_waiting(context.at) && !delivery.is_overdue(context.at);
        if !is_due || !delivery.may_be_offered() || !candidates.iter().any(has_capacity) {
            return None;
        }
        let filter = DeviceFilter::of_delivery(self, delivery, context);
        let active = delivery.is_single_holder().then(|| filter.active(&self.devices));
        let is_target = |candidate: &Candidate| match active {
            Some(active) => active.is_some_and(|active| active.id == candidate.device),
            None => self.devices.get(&candidate.device).is_some_and(|device| filter.selects(device)),
        };
        let available = candidates.iter().enumerate().filter(|(_, candidate)| has_capacity(candidate) && is_target(candidate));
        // The requesting device goes first, because the others may have to wait.
        let (found, candidate) = available.min_by_key(|(_, candidate)| !delivery.is_requested_by(&candidate.device))?;
        let delivery = &delivery.for_device(&candidate.device);
        let may_start = self.is_off_other_screens(delivery)
            && self.group_wait(delivery, context.at).is_none()
            && hooks::may_offer(self, context, delivery);
        may_start.then_some(found)
    }

    /// Returns whether every former holder is attached and will receive its withdraw. A device on a lease may miss it.
    pub(crate) fn is_off_other_screens(&self, delivery: &Delivery) -> bool {
        mutant!(WithdrawNotAwaited) || delivery.former().iter().all(|device| self.devices.get(device).is_none_or(Device::is_attached))
    }

    /// Returns the holder that must give the delivery up to a visible device.
    pub(crate) fn hidden_holder(&self, delivery: &Delivery, context: &Context<'_>) -> Option<&Device> {
        // A delivery whose window has closed stays, because it could not be offered to another device.
        let may_move = delivery.is_single_holder() && !delivery.is_overdue(context.at);
        let holder = self.devices.get(&delivery.holders().first().filter(|_| may_move)?.device)?;
        let is_hidden = holder.is_attached() && !holder.is_visible();
        // It also gives way to a device in another account. Otherwise it would keep its group and its share of the cap.
        (is_hidden && DeviceFilter::ignoring_tags(delivery, context).active(&self.devices).is_some()).then_some(holder)
    }

    /// Withdraws single-holder deliveries from hidden devices once another device that can show them is visible.
    pub(super) fn move_from_hidden(&mut self, context: &mut Context<'_>) {
        for index in 0..self.buffer.len() {
            let Some(holder) = self.hidden_holder(self.buffer.get(index), context) else { continue };
            let (device, connection, delivery) = (holder.id.clone(), holder.connection, self.buffer.get_mut(index));
            if !mutant!(MovedWithoutWithdraw) {
                context.send_withdraw(connection, delivery, WithdrawReason::Moved);
            }
            delivery.demote_holder(&device);
        }
    }
}
