//! Offers the deliveries in the replay buffer, highest priority first. A device that gets one becomes its *holder*.

use super::candidates::Candidate;
use super::{Context, Delivery, Ending, OutcomeSubject, User};
use crate::ledger::hooks;
use crate::ledger::model::effect::OfferTiming;
use crate::ledger::model::{Action, ConnectionId, DeviceId, State};
use crate::ledger::outcomes::outcome::{OutcomeKind, Reason};

impl User {
    /// Makes every offer and grant that is possible now. Runs at the end of every command for the user.
    pub(crate) fn make_offers(&mut self, context: &mut Context<'_>) {
        let mut needs_pass = true;
        while needs_pass {
            hooks::before_offers(self, context);
            self.expand_spreads(context);
            hooks::withdraw_ineligible(self, context);
            self.move_from_hidden(context);
            needs_pass = self.offer_buffer(context);
        }
        hooks::after_offers(self, context);
    }

    /// Goes through the buffer once. Returns whether a hook needs another pass.
    fn offer_buffer(&mut self, context: &mut Context<'_>) -> bool {
        // Usually every open delivery already has its holder.
        if !self.buffer.iter().any(|delivery| delivery.may_be_offered() || delivery.awaits_grant()) {
            return false;
        }
        let mut candidates = self.candidates();
        let mut needs_pass = false;
        let mut index = 0;
        // The index stays after an offer, because another device may get the same delivery.
        while index < self.buffer.len() && !candidates.is_empty() {
            self.grant(context, index);
            let delivery = self.buffer.get(index);
            match self.find_candidate(&candidates, delivery, context).map(|found| &mut candidates[found]) {
                Some(candidate) if !delivery.for_device(&candidate.device).has_reached_max_offers() => {
                    candidate.take_slot(delivery);
                    needs_pass |= hooks::on_offer(self, context, index).needs_another_pass;
                    self.offer(context, index, candidate);
                }
                // The last permitted offer has left the screen, and no device has asked for another.
                Some(_) if delivery.holders().is_empty() && !delivery.is_requested => {
                    needs_pass |= hooks::on_max_offers(self, context, index).needs_another_pass;
                    self.settle(context, index, Ending::because(State::Expired, Reason::MaxOffers));
                }
                _ => index += 1,
            }
        }
        needs_pass
    }

    fn offer(&mut self, context: &mut Context<'_>, index: usize, candidate: &Candidate) {
        let is_first = self.buffer.get(index).state == State::Queued;
        self.track_holder(context, index, &candidate.device);
        hooks::record_offered_tags(self, context, index, &candidate.device);
        let delivery = self.buffer.get_mut(index);
        delivery.offer_to(&candidate.device);
        if let Some(source) = delivery.source.as_mut().filter(|_| context.settings.version.protects_survey_answers()) {
            source.record_offer(&candidate.device);
        }
        let delivery = self.buffer.get(index);
        if is_first || context.outcomes.takes_repeated_offers(context.settings) {
            context.report(OutcomeKind::Offered, OutcomeSubject::delivery(delivery, Some(&candidate.device)));
        }
        self.send_offer(context, candidate.connection, delivery, &candidate.device, delivery.offers);
    }

    /// Sends the offer with this number.
    pub(crate) fn send_offer(
        &self,
        context: &mut Context<'_>,
        connection: ConnectionId,
        delivery: &Delivery,
        device: &DeviceId,
        number: u32,
    ) {
        let mut offer = Box::new(delivery.for_device(device).offer_message(number, context));
        hooks::personalize_offer(self, context, delivery, device, &mut offer);
        context.send(connection, Action::Offer(offer));
        let mut timing = delivery.offer_timing(context);
        // This flag would be on nearly every offer, and clients that do not report use have no rule that needs it.
        timing.has_fixed_lifetime &= self.devices.get(device).is_some_and(|device| device.usage.is_reported);
        if context.settings.version.sends_offer_timing() && timing != OfferTiming::default() {
            context.send(connection, Action::OfferTiming(timing));
        }
    }
}
