//! Decides which device is offered which delivery: highest priority first, up to each device's `max_in_flight`.

use super::candidates::Candidate;
use super::device_filter::DeviceFilter;
use super::{Context, Delivery, Ending, OutcomeSubject, Settled, User};
use crate::ledger::features::{checklists, deliveries, eligibility, experiments, follow_up, lapse, rounds};
use crate::ledger::model::effect::{Action, WithdrawReason};
use crate::ledger::model::ids::DeviceId;
use crate::ledger::model::reply::State;
use crate::ledger::outcomes::outcome::{OutcomeKind, Reason};

impl User {
    /// Makes every offer and grant that is possible now. Runs at the end of every command for the user.
    ///
    /// It first creates campaign and per-device deliveries, and withdraws offers from ineligible users and hidden
    /// devices.
    pub fn make_offers(&mut self, context: &mut Context<'_>) {
        while self.fill_once(context) {}
        if self.buffer.campaign_count() > 0 {
            rounds::schedule_campaign_timers(self, context);
        }
    }

    /// Returns whether a campaign that a follow-up tests changed its state, so that another pass is needed.
    fn fill_once(&mut self, context: &mut Context<'_>) -> bool {
        if self.buffer.campaign_count() > 0 {
            if !self.evaluated_change.is_complete_at(context.campaigns.changes()) {
                checklists::tick(self, context);
            }
            lapse::update_requests(self, context);
        }
        deliveries::join_campaigns(self, context);
        self.expand_spreads(context);
        eligibility::withdraw_ineligible(self, context);
        self.move_from_hidden(context);
        // Fast path: usually every open delivery already has its holder.
        if !self.buffer.iter().any(|delivery| delivery.may_be_offered() || delivery.awaits_grant()) {
            return false;
        }
        let mut candidates = self.candidates();
        if candidates.is_empty() {
            return false;
        }
        let (mut index, mut is_history_changed) = (0, false);
        while index < self.buffer.len() {
            self.grant(context, index);
            let delivery = self.buffer.get(index);
            let candidate = self.find_candidate(&candidates, delivery, context).map(|found| &mut candidates[found]);
            let has_reached_max_offers =
                candidate.as_ref().is_some_and(|found| delivery.for_device(&found.device).has_reached_max_offers());
            match candidate {
                None => index += 1,
                // The last permitted offer is still on screen, or a request may still get another.
                Some(_) if has_reached_max_offers && (!delivery.holders().is_empty() || delivery.is_requested) => index += 1,
                Some(_) if has_reached_max_offers => {
                    is_history_changed |= follow_up::reevaluate(self, context.campaigns, &delivery.id());
                    self.settle(context, index, Ending::because(State::Expired, Reason::MaxOffers))
                }
                Some(candidate) => {
                    candidate.awaited_count -= usize::from(delivery.waiting_requester() == Some(&candidate.device));
                    let is_first = delivery.state == State::Queued && delivery.is_of_campaign();
                    is_history_changed |= is_first && follow_up::reevaluate(self, context.campaigns, &delivery.id());
                    candidate.free_slots -= 1;
                    self.offer(context, index, candidate);
                }
            }
        }
        is_history_changed
    }

    fn offer(&mut self, context: &mut Context<'_>, index: usize, candidate: &Candidate) {
        experiments::switch_to_winner(self, context, index);
        let delivery = self.buffer.get_mut(index);
        let is_first = delivery.state == State::Queued;
        if is_first {
            context.campaigns.count(&delivery.content, |totals| totals.moved(State::Queued, State::Offered));
        }
        delivery.offer_to(&candidate.device);
        let delivery = self.buffer.get(index);
        if is_first || !context.settings.omits_repeated_offers {
            context.report(OutcomeKind::Offered, OutcomeSubject::delivery(delivery, Some(&candidate.device)));
        }
        context.send(candidate.connection, self.offer_action(context, delivery, &candidate.device, delivery.offers));
    }

    /// Builds the message for the offer with this number.
    pub fn offer_action(&self, context: &Context<'_>, delivery: &Delivery, device: &DeviceId, number: u32) -> Action {
        let mut offer =
            delivery.for_device(device).offer_message(number, deliveries::personal_values(self, context.campaigns, delivery), context);
        offer.data = checklists::with_missing_ticks(self, context, delivery, delivery.data()).or(offer.data);
        Action::Offer(Box::new(offer))
    }

    /// Withdraws single-holder deliveries from hidden devices once another device that can show them is visible.
    fn move_from_hidden(&mut self, context: &mut Context<'_>) {
        for index in 0..self.buffer.len() {
            let Some(holder) = self.hidden_holder(self.buffer.get(index), context) else { continue };
            let (device, connection, delivery) = (holder.id.clone(), holder.connection, self.buffer.get_mut(index));
            if !mutant!(MovedWithoutWithdraw) {
                let (id, window, at) = (delivery.id(), delivery.window, context.at);
                context.send(connection, Action::Withdraw { id, window, reason: WithdrawReason::Moved, at });
            }
            delivery.demote_holder(&device);
        }
    }

    /// Creates the delivery of every open spread for each attached device that it targets.
    pub fn expand_spreads(&mut self, context: &mut Context<'_>) {
        for index in 0..self.spreads.len() {
            if self.spreads[index].ended.is_some() {
                continue;
            }
            let filter = DeviceFilter::of(&self.spreads[index].content, context);
            let targeted = self.devices.iter().filter(|device| device.is_attached() && filter.selects(device));
            let devices: Vec<_> = targeted.map(|device| device.id.clone()).collect();
            for device in devices {
                let spread = &self.spreads[index];
                let id = spread.id();
                let is_live = self.buffer.of(&id).any(|delivery| delivery.device() == Some(&device));
                let carry = context.settings.window_carry;
                let is_done = |record: Settled| record.times.is_blocking(context.at, carry) && record.device.as_ref() == Some(&device);
                if is_live || self.settled.of(&id).any(is_done) {
                    continue;
                }
                let delivery = spread.delivery(&device);
                // Without a record, the device could receive the delivery twice, so skip it.
                if self.reserve_record(context).is_err() {
                    continue;
                }
                self.spreads[index].has_deliveries = true;
                self.insert_or_drop(context, delivery, self.buffer_limits(context.settings));
            }
        }
    }
}
