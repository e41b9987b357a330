//! Decides which device is offered which delivery: highest priority first, up to each device's `max_in_flight`.

use super::context::{Context, OutcomeSubject};
use super::delivery::{Delivery, Ending};
use super::device::Device;
use super::state::User;
use crate::ledger::model::effect::{Action, WithdrawReason};
use crate::ledger::model::ids::{ConnectionId, DeviceId};
use crate::ledger::model::reply::State;
use crate::ledger::outcomes::outcome::{OutcomeKind, Reason};
use crate::ledger::targeting::device::DeviceFilter;

/// An attached device and its capacity for more offers.
pub(crate) struct Candidate {
    pub device: DeviceId,
    connection: ConnectionId,
    /// Includes one slot beyond `max_in_flight`, which only a requested delivery can take.
    free_slots: usize,
    /// The number of requested deliveries that the device has yet to get.
    awaited_count: usize,
}

impl User {
    /// Makes every offer and grant that is possible now. Runs at the end of every command for the user.
    ///
    /// It first creates campaign and per-device deliveries, and withdraws offers from ineligible users and hidden
    /// devices.
    pub fn fill(&mut self, context: &mut Context<'_>) {
        while self.fill_once(context) {}
        if self.replay.copies_count() > 0 {
            self.schedule_campaign_timers(context);
        }
    }

    /// Makes the user due when the cap lets a delivery through, or when a message that a device holds ends.
    fn schedule_campaign_timers(&mut self, context: &Context<'_>) {
        let due = |delivery: &Delivery| {
            let capped_until = self.cap_wait(context.campaigns, delivery, context.at, context.settings.version).and_then(|wait| wait.until);
            let ends_at = || context.campaigns.message_ends_at(&delivery.content, context.settings.version);
            capped_until.or_else(|| delivery.is_seen().then(ends_at).flatten())
        };
        if let Some(at) = self.replay.iter().filter_map(due).filter(|at| *at > context.at).min() {
            self.evaluate_campaigns_at(at);
        }
    }

    /// Returns whether a campaign that a follow-up tests changed its state, so that another pass is needed.
    fn fill_once(&mut self, context: &mut Context<'_>) -> bool {
        if self.replay.copies_count() > 0 {
            if !self.evaluated_change.is_complete_at(context.campaigns.changes()) {
                self.tick_checklists(context);
            }
            self.update_requests(context);
        }
        self.join_campaigns(context);
        self.expand_spreads(context);
        self.withdraw_ineligible(context);
        self.move_from_hidden(context);
        // Fast path: usually every open delivery already has its holder.
        if !self.replay.iter().any(|delivery| delivery.may_be_offered() || delivery.has_pending_request()) {
            return false;
        }
        let mut candidates = self.candidates();
        if candidates.is_empty() {
            return false;
        }
        let (mut index, mut is_history_changed) = (0, false);
        while index < self.replay.len() {
            self.grant(context, index);
            let delivery = self.replay.get(index);
            let candidate = self.find_candidate(&candidates, delivery, context).map(|found| &mut candidates[found]);
            let has_reached_max_offers =
                candidate.as_ref().is_some_and(|found| delivery.for_device(&found.device).has_reached_max_offers());
            match candidate {
                None => index += 1,
                // The last permitted offer is still on screen, or a request may still get another.
                Some(_) if has_reached_max_offers && (!delivery.holders().is_empty() || delivery.is_requested) => index += 1,
                Some(_) if has_reached_max_offers => {
                    is_history_changed |= self.reevaluate_follow_ups(context.campaigns, &delivery.id());
                    self.settle(context, index, Ending::because(State::Expired, Reason::MaxOffers))
                }
                Some(candidate) => {
                    candidate.awaited_count -= usize::from(delivery.waiting_requester() == Some(&candidate.device));
                    let is_first = delivery.state == State::Queued && delivery.is_of_campaign();
                    is_history_changed |= is_first && self.reevaluate_follow_ups(context.campaigns, &delivery.id());
                    candidate.free_slots -= 1;
                    self.offer(context, index, candidate);
                }
            }
        }
        is_history_changed
    }

    fn offer(&mut self, context: &mut Context<'_>, index: usize, candidate: &Candidate) {
        self.switch_to_winner(context, index);
        let delivery = self.replay.get_mut(index);
        let is_first = delivery.state == State::Queued;
        if is_first {
            context.campaigns.count(&delivery.content, |totals| totals.moved(State::Queued, State::Offered));
        }
        delivery.offer_to(&candidate.device);
        let delivery = self.replay.get(index);
        if is_first || !context.settings.omits_repeated_offers {
            context.report(OutcomeKind::Offered, OutcomeSubject::delivery(delivery, Some(&candidate.device)));
        }
        context.send(candidate.connection, self.offer_action(context, delivery, &candidate.device, delivery.offers));
    }

    /// Builds the message for the offer with this number.
    pub fn offer_action(&self, context: &Context<'_>, delivery: &Delivery, device: &DeviceId, number: u32) -> Action {
        let mut offer = delivery.for_device(device).offer_message(number, self.personal_values(context.campaigns, delivery), context);
        offer.data = self.with_missing_ticks(context, delivery, delivery.data()).or(offer.data);
        Action::Offer(Box::new(offer))
    }

    /// Returns the attached devices with their remaining capacity.
    pub fn candidates(&self) -> Vec<Candidate> {
        let attached = self.devices.iter().filter(|device| device.is_attached());
        attached
            .map(|device| Candidate {
                device: device.id.clone(),
                connection: device.connection,
                free_slots: (usize::from(device.max_in_flight) + 1).saturating_sub(self.replay.held_count(&device.id)),
                awaited_count: self.replay.iter().filter(|delivery| delivery.waiting_requester() == Some(&device.id)).count(),
            })
            .collect()
    }

    /// Returns the index of the first candidate that the delivery can be offered to now.
    pub fn find_candidate(&self, candidates: &[Candidate], delivery: &Delivery, context: &Context<'_>) -> Option<usize> {
        let has_capacity = |candidate: &Candidate| candidate.can_hold(delivery);
        let is_due = !delivery.is_waiting(context.at) && !delivery.is_overdue(context.at);
        if !is_due || !delivery.may_be_offered() || !candidates.iter().any(has_capacity) {
            return None;
        }
        let filter = DeviceFilter::of_delivery(delivery, context);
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
            && context.campaigns.may_offer(&delivery.content, delivery.state)
            && self.is_still_targeted(context, delivery)
            && self.group_wait(delivery, context.at).is_none()
            && self.cap_wait(context.campaigns, delivery, context.at, context.settings.version).is_none();
        may_start.then_some(found)
    }

    /// Returns whether every former holder is attached and will receive its withdraw. A device on a lease may miss it.
    pub fn is_off_other_screens(&self, delivery: &Delivery) -> bool {
        mutant!(WithdrawNotAwaited) || delivery.former().iter().all(|device| self.devices.get(device).is_none_or(Device::is_attached))
    }

    /// Withdraws single-holder deliveries from hidden devices once another device that can show them is visible.
    fn move_from_hidden(&mut self, context: &mut Context<'_>) {
        for index in 0..self.replay.len() {
            let Some(holder) = self.hidden_holder(self.replay.get(index), context) else { continue };
            let (device, connection, delivery) = (holder.id.clone(), holder.connection, self.replay.get_mut(index));
            if !mutant!(MovedWithoutWithdraw) {
                let (id, window, at) = (delivery.id(), delivery.window, context.at);
                context.send(connection, Action::Withdraw { id, window, reason: WithdrawReason::Moved, at });
            }
            delivery.demote_holder(&device);
        }
    }

    /// Returns the holder that must give the delivery up to a visible device.
    pub fn hidden_holder(&self, delivery: &Delivery, context: &Context<'_>) -> Option<&Device> {
        // A delivery whose window has closed stays, because it could not be offered to another device.
        let may_move = delivery.is_single_holder() && !delivery.is_overdue(context.at);
        let holder = self.devices.get(&delivery.holders().first().filter(|_| may_move)?.device)?;
        let is_hidden = holder.is_attached() && !holder.is_visible();
        (is_hidden && DeviceFilter::of_delivery(delivery, context).active(&self.devices).is_some()).then_some(holder)
    }
}

impl Candidate {
    /// Returns whether the device has capacity, does not hold the delivery yet, and the delivery is not another device's.
    fn can_hold(&self, delivery: &Delivery) -> bool {
        let is_requested = delivery.request.as_ref().is_some_and(|request| request.device == self.device) && !mutant!(RequestWaitsForSlot);
        let reserved_count = if is_requested { 0 } else { self.awaited_count.max(1) };
        self.free_slots > reserved_count
            && !delivery.is_held_by(&self.device)
            && delivery.device().is_none_or(|device| *device == self.device)
    }
}
