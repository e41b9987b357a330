//! Decides which delivery or record stays when both IDs of a merge have the same engagement.

use super::discarded_by_merge;
use crate::ledger::model::engagement::Scope;
use crate::ledger::model::ids::{DeviceId, EngagementId, WindowId};
use crate::ledger::model::reply::State;
use crate::ledger::model::time::LedgerTime;
use crate::ledger::outcomes::outcome::Reason;
use crate::ledger::user::context::Context;
use crate::ledger::user::settle::Ending;
use crate::ledger::user::state::User;
use crate::ledger::user::state::delivery::Delivery;
use crate::ledger::user::state::request::Origin;
use crate::ledger::user::state::settled::{Settled, is_blocking, is_done, is_final};

impl User {
    /// Receives a record. A delivery that settled under the source also counts as settled for the target.
    pub(super) fn receive_record(&mut self, context: &mut Context<'_>, mut record: Settled) {
        context.reserve_window_id(record.window);
        record.sequence = self.sequence_of(&record.id, record.window);
        if mutant!(MergedAsksAgain) {
            return;
        }
        if !is_blocking(context, &record) {
            return self.keep_record(context, &record);
        }
        let (id, window) = (record.id.clone(), record.window);
        self.count_for_spread(context, &mut record);
        let duplicate =
            self.buffer.position(|own| own.is_of(&id) && own.content.scope() == record.scope && own.device() == device_of(&record));
        if let Some(index) = duplicate.filter(|index| !continues_beside(context, self.buffer.get(*index), &record)) {
            let own = self.buffer.get(index).window;
            if !is_final(context, &record) {
                return self.add_record_alias(context, &record, own);
            }
            if self.buffer.get(index).is_requested && record.yields_to_request(context.campaigns) {
                return self.keep_record(context, &record.superseded(context.at));
            }
            let own_copy = self.buffer.remove(index);
            extend_record(context, &mut record, own_copy.closes_at);
            let was_answered = record.has_response(context);
            record.inherit_data(&own_copy.to_settled(&discarded_by_merge(), context));
            let is_answered = if context.settings.version.merge_separates_records() { was_answered } else { record.has_answers() };
            self.discard(context, &own_copy, is_answered);
            self.add_key_alias(context, &id, own, window);
            // A copy that a request began may have had a record beside it.
            if own_copy.is_on_demand() {
                return self.receive_record(context, record);
            }
        } else if let Some(own) = self.blocking_record(context, &id, record.scope, device_of(&record)) {
            let repeats = |record: &Settled| {
                record.campaign_delivery.is_some()
                    && !record.times.is_forever()
                    && context.settings.version.repeats_from_answer(record.state)
            };
            let lasts_longer = match repeats(&record) && repeats(&own) {
                true => record.times.settled_at > own.times.settled_at,
                false => context.settings.version.merge_extends_records() && record.times.closes_at > own.times.closes_at,
            };
            if outranks(context, &own, &record) {
                let mut extended = own.clone();
                extend_record(context, &mut extended, record.times.closes_at);
                self.remove_record(context, &own);
                self.store_record(&extended, context);
                return self.add_record_alias(context, &record, own.window);
            }
            if !is_done(record.state) || (is_done(own.state) && !lasts_longer && !outranks(context, &record, &own)) {
                // The source's spread may be the one that continues, and must not reach this device again.
                if record.scope == Scope::Device && context.settings.version.merge_keeps_device_records() {
                    self.keep_record(context, &record);
                }
                return self.add_record_alias(context, &record, own.window);
            }
            self.remove_record(context, &own);
            extend_record(context, &mut record, own.times.closes_at);
            record.inherit_data(&own);
            self.add_record_alias(context, &own, window);
        }
        self.keep_record(context, &record);
    }

    /// Receives an open delivery. If both copies are open, the more advanced one stays. A final record takes precedence
    /// over an open copy, unless the user requested that copy and could do so again.
    pub(super) fn receive_delivery(&mut self, context: &mut Context<'_>, mut delivery: Delivery) {
        context.reserve_window_id(delivery.window);
        let (id, window, device) = (delivery.id(), delivery.window, delivery.device().cloned());
        let scope = delivery.content.scope();
        delivery.sequence = self.sequence_of(&id, window);
        let keeps_progress = context.settings.version.merge_keeps_progress();
        if device.is_some() && !delivery.is_overdue(context.at) {
            self.replace_expired_spread(context, &id, window);
        }
        // If the target has a spread of this ID, that spread continues.
        if let Some(spread) = self.spreads.iter().position(|spread| spread.is_of(&id)) {
            let own = self.spreads[spread].window;
            self.add_key_alias(context, &id, window, own);
            if keeps_progress {
                self.receive_progress(context, spread, &delivery);
            }
            return self.report_ending(context, &delivery, &discarded_by_merge());
        }
        let duplicate = self.buffer.position(|own| own.is_of(&id) && own.content.scope() == scope && own.device() == device.as_ref());
        if let Some(index) = duplicate {
            let own = self.buffer.get(index).window;
            let counts_once = context.settings.version.counts_person_once();
            let progress = |copy: &Delivery| copy.progress(counts_once);
            if progress(self.buffer.get(index)) >= progress(&delivery) {
                self.buffer.get_mut(index).inherit_request(&delivery);
                if keeps_progress {
                    self.buffer.get_mut(index).inherit_wait(&delivery);
                }
                if delivery.is_target_missing {
                    self.buffer.get_mut(index).report_missing(context, delivery.step + 1);
                }
                self.add_key_alias(context, &id, window, own);
                return self.discard(context, &delivery, self.buffer.get(index).data().is_some());
            }
            let own_copy = self.buffer.remove(index);
            if keeps_progress && own_copy.holders().is_empty() {
                delivery.inherit_wait(&own_copy);
            }
            delivery.inherit_request(&own_copy);
            self.discard(context, &own_copy, delivery.data().is_some());
            self.add_key_alias(context, &id, own, window);
        } else if let Some(own) = self.blocking_record(context, &id, scope, device.as_ref())
            && !self.settled.of(&id).filter(|own| is_blocking(context, own)).all(|own| continues_beside(context, &delivery, &own))
        {
            if !context.settings.version.requests_lapse() && delivery.is_requested && own.yields_to_request(context.campaigns) {
                self.supersede(context, &own);
                return self.receive_delivery(context, delivery);
            }
            if is_final(context, &own) {
                self.extend_stored_record(context, &own, delivery.closes_at);
                self.add_key_alias(context, &id, window, own.window);
                return self.discard(context, &delivery, own.has_response(context));
            }
            self.remove_record(context, &own);
            self.add_record_alias(context, &own, window);
            // Earlier merges may have left the device with more than one record.
            if device.is_some() && context.settings.version.merge_keeps_device_records() {
                return self.receive_delivery(context, delivery);
            }
        }
        // Without room for a record, the delivery could not be deduplicated later.
        if self.reserve_record(context).is_err() {
            return self.report_ending(context, &delivery, &Ending::because(State::Dropped, Reason::BufferFull));
        }
        self.insert_or_drop(context, delivery, context.settings.merged_buffer());
    }

    /// Ends the copy that a merge does not keep. A campaign's response is a duplicate only if another one counts.
    fn discard(&mut self, context: &mut Context<'_>, copy: &Delivery, is_other_answered: bool) {
        let campaign = context.tracked_campaign(copy.content.campaign());
        let is_duplicate = is_other_answered || campaign.is_none_or(|campaign| self.unfinished(context, campaign).has_responses());
        self.report_ending(context, copy, &Ending { is_duplicate, ..discarded_by_merge() });
    }

    /// Returns the position in the publish order. All deliveries and records of one publish share a position.
    pub(super) fn sequence_of(&mut self, id: &EngagementId, window: WindowId) -> u64 {
        let open = self.buffer.of(id).filter(|own| own.window == window).map(|own| own.sequence);
        let settled = self.settled.of(id).filter(|own| own.window == window).map(|own| own.sequence);
        let known = open.chain(settled).next();
        known.unwrap_or_else(|| {
            self.last_sequence += 1;
            self.last_sequence
        })
    }

    /// Returns the target's record that blocks redelivery of this engagement, if any.
    pub(super) fn blocking_record(
        &self,
        context: &Context<'_>,
        id: &EngagementId,
        scope: Scope,
        device: Option<&DeviceId>,
    ) -> Option<Settled> {
        self.settled.of(id).find(|own| own.scope == scope && device_of(own) == device && is_blocking(context, own))
    }

    fn keep_record(&mut self, context: &mut Context<'_>, record: &Settled) {
        // Two shards can issue the same window. A late answer to the record would then replace the other's response.
        let is_taken = record.is_of_campaign && self.buffer.of(&record.id).any(|own| own.window == record.window);
        if is_taken && context.settings.version.merge_separates_records() {
            let window = WindowId(record.window.0 + 1);
            context.reserve_window_id(window);
            let separate = Settled { window, sequence: self.sequence_of(&record.id, window), ..record.clone() };
            return self.keep_record(context, &separate);
        }
        let is_known = self.settled.of(&record.id).any(|own| (own.window, &own.device) == (record.window, &record.device));
        if !is_known && self.reserve_record(context).is_ok() {
            self.store_record(record, context);
        }
    }

    /// Keeps a delivery that continues beside a record from being offered unasked.
    pub(super) fn restrict_to_requests(&mut self, context: &Context<'_>) {
        let is_settled = |own: &Delivery| self.records_in_force(context, &own.id()).next().is_some();
        let is_restricted = |own: &Delivery| own.is_of_campaign() && !own.is_on_demand() && is_settled(own);
        let restricted: Vec<usize> = (0..self.buffer.len()).filter(|index| is_restricted(self.buffer.get(*index))).collect();
        for index in restricted.into_iter().filter(|_| context.settings.version.requests_lapse()) {
            self.buffer.get_mut(index).origin = Origin::Request;
        }
    }
}

/// Returns whether a delivery that the user asked for stays open, while the record stays in force.
fn continues_beside(context: &Context<'_>, delivery: &Delivery, record: &Settled) -> bool {
    let yields = record.yields_to_request(context.campaigns) || delivery.is_on_demand() && !is_final(context, record);
    context.settings.version.requests_lapse() && delivery.is_exempt() && yields
}

/// Returns whether `record` completed a campaign that `other` dismissed. The completion stays for follow-ups.
fn outranks(context: &Context<'_>, record: &Settled, other: &Settled) -> bool {
    let applies = context.settings.version.completion_survives_merge() && record.campaign_delivery.is_some();
    applies && (record.state, other.state) == (State::Completed, State::Dismissed)
}

/// Extends a record to block for as long as the copy that it replaces would have.
fn extend_record(context: &Context<'_>, record: &mut Settled, closes_at: LedgerTime) {
    if context.settings.version.merge_extends_records() {
        record.times.closes_at = record.times.closes_at.max(closes_at);
    }
}

/// Returns the device of a device-scoped record.
fn device_of(record: &Settled) -> Option<&DeviceId> {
    record.device.as_ref().filter(|_| record.scope == Scope::Device)
}
