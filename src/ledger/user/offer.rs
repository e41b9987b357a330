//! Decides which device is offered which delivery: highest priority first, up to each device's `max_in_flight`.

use super::context::{Context, OutcomeSubject};
use super::delivery::{Delivery, Ending};
use super::device::Device;
use super::state::User;
use crate::ledger::model::effect::{Action, WithdrawReason};
use crate::ledger::model::ids::{ConnectionId, DeviceId};
use crate::ledger::model::reply::State;
use crate::ledger::outcomes::outcome::{OutcomeKind, Reason};

/// An attached device and the number of additional offers that it can hold.
pub(crate) struct Candidate {
    pub device: DeviceId,
    connection: ConnectionId,
    room: usize,
    /// Whether this is the visible device that became visible last.
    is_active: bool,
}

impl User {
    /// Makes every offer and grant that is possible now. Runs at the end of every command for the user.
    ///
    /// It first creates campaign and per-device deliveries, and takes deliveries away from hidden devices.
    pub fn fill(&mut self, context: &mut Context<'_>) {
        self.join_campaigns(context);
        self.spread_out(context);
        self.move_from_hidden(context);
        // Fast path: usually every open delivery already has its holder.
        if !self.replay.iter().any(|delivery| delivery.may_be_offered() || delivery.has_pending_request()) {
            return;
        }
        let mut places = self.places();
        if places.is_empty() {
            return;
        }
        let mut index = 0;
        while index < self.replay.len() {
            self.grant(context, index);
            let delivery = self.replay.get(index);
            match places.iter_mut().find(|place| self.fits(place, delivery, context)) {
                None => index += 1,
                // The last permitted offer is still on screen, so wait for its result.
                Some(_) if delivery.is_offered_out() && !delivery.holders().is_empty() => index += 1,
                Some(_) if delivery.is_offered_out() => self.settle(context, index, Ending::because(State::Expired, Reason::MaxOffers)),
                Some(place) => {
                    place.room -= 1;
                    self.offer(context, index, place);
                }
            }
        }
    }

    fn offer(&mut self, context: &mut Context<'_>, index: usize, place: &Candidate) {
        let delivery = self.replay.get_mut(index);
        if delivery.state == State::Queued {
            context.campaigns.count(&delivery.content, |totals| totals.moved(State::Queued, State::Offered));
        }
        let offer = delivery.offer_to(&place.device, context);
        context.report(OutcomeKind::Offered, OutcomeSubject::delivery(delivery, Some(&place.device)));
        context.tell(place.connection, Action::Offer(Box::new(offer)));
    }

    /// Returns the attached devices with their remaining capacity.
    pub fn places(&self) -> Vec<Candidate> {
        let active = self.devices.active().map(|device| &device.id);
        let attached = self.devices.iter().filter(|device| device.is_attached());
        attached
            .map(|device| Candidate {
                device: device.id.clone(),
                connection: device.connection,
                room: usize::from(device.max_in_flight).saturating_sub(self.replay.held_count(&device.id)),
                is_active: active == Some(&device.id),
            })
            .collect()
    }

    /// Returns whether the delivery can be offered to this candidate now.
    pub fn fits(&self, place: &Candidate, delivery: &Delivery, context: &Context<'_>) -> bool {
        place.fits(delivery, context)
            && self.is_off_other_screens(delivery)
            && context.campaigns.may_offer(&delivery.content, delivery.state)
            && self.is_still_meant(context, delivery)
            && self.group_wait(delivery, context.at).is_none()
    }

    /// Returns whether every former holder is attached and will receive its withdraw. A device on a lease may miss it.
    pub fn is_off_other_screens(&self, delivery: &Delivery) -> bool {
        mutant!(WithdrawNotAwaited) || delivery.former().iter().all(|device| self.devices.get(device).is_none_or(Device::is_attached))
    }

    /// Withdraws single-holder deliveries from hidden devices once another device is visible.
    fn move_from_hidden(&mut self, context: &mut Context<'_>) {
        if self.devices.active().is_none() {
            return;
        }
        let devices = &self.devices;
        let at = context.at;
        // A delivery whose window has closed stays, because it could not be offered to another device.
        for delivery in self.replay.iter_mut().filter(|delivery| delivery.is_for_active() && !delivery.is_past_its_time(at)) {
            let Some(holder) = delivery.holders().first().and_then(|holder| devices.get(&holder.device)) else { continue };
            if holder.is_attached() && !holder.is_in_sight() {
                let (id, window, at) = (delivery.id(), delivery.window, context.at);
                if !mutant!(MovedWithoutWithdraw) {
                    context.tell(holder.connection, Action::Withdraw { id, window, reason: WithdrawReason::Moved, at });
                }
                delivery.part_from(&holder.id);
            }
        }
    }
}

impl Candidate {
    /// Returns whether the delivery is due, targets this device and fits its capacity.
    fn fits(&self, delivery: &Delivery, context: &Context<'_>) -> bool {
        self.room > 0
            && !delivery.is_waiting(context.at)
            && !delivery.is_past_its_time(context.at)
            && self.is_target_of(delivery)
            && !delivery.is_held_by(&self.device)
    }

    fn is_target_of(&self, delivery: &Delivery) -> bool {
        match delivery.device() {
            Some(device) => *device == self.device,
            None if delivery.is_for_active() => self.is_active && delivery.holders().is_empty(),
            None => true,
        }
    }
}
