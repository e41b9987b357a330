//! Decides which delivery or record stays when both IDs of a merge have the same engagement.

use super::{discarded_by_merge, spread};
use crate::ledger::features::{requests, unfinished};
use crate::ledger::model::engagement::Scope;
use crate::ledger::model::ids::{DeviceId, EngagementId, WindowId};
use crate::ledger::model::reply::State;
use crate::ledger::model::time::LedgerTime;
use crate::ledger::outcomes::outcome::Reason;
use crate::ledger::user::state::request::Origin;
use crate::ledger::user::state::settled::{is_blocking, is_done, is_final};
use crate::ledger::user::state::settled_records::SettledRecords;
use crate::ledger::user::{Context, Delivery, Ending, Settled, User};

/// Receives a record. A delivery that settled under the source also counts as settled for the target.
pub(super) fn receive_record(user: &mut User, context: &mut Context<'_>, mut record: Settled) {
    context.reserve_window_id(record.window);
    record.sequence = sequence_of(user, &record.id, record.window);
    if mutant!(MergedAsksAgain) {
        return;
    }
    if !is_blocking(context, &record) {
        return keep_record(user, context, &record);
    }
    let (id, window) = (record.id.clone(), record.window);
    spread::count_for_spread(user, context, &mut record);
    let duplicate = user.buffer.position(|own| own.is_of(&id) && own.content.scope() == record.scope && own.device() == device_of(&record));
    if let Some(index) = duplicate.filter(|index| !continues_beside(context, user.buffer.get(*index), &record)) {
        let own = user.buffer.get(index).window;
        if !is_final(context, &record) {
            return user.add_record_alias(context, &record, own);
        }
        if user.buffer.get(index).is_requested && record.yields_to_request(context.campaigns) {
            return keep_record(user, context, &record.superseded(context.at));
        }
        let own_copy = user.buffer.remove(index);
        extend_record(context, &mut record, own_copy.closes_at);
        let was_answered = record.has_response(context);
        record.inherit_data(&own_copy.to_settled(&discarded_by_merge(), context));
        let is_answered = if context.settings.version.merge_separates_records() { was_answered } else { record.has_answers() };
        discard(user, context, &own_copy, is_answered);
        user.add_key_alias(context, &id, own, window);
        // A copy that a request began may have had a record beside it.
        if own_copy.is_on_demand() {
            return receive_record(user, context, record);
        }
    } else if let Some(own) = blocking_record(&user.settled, context, &id, record.scope, device_of(&record)) {
        let repeats = |record: &Settled| {
            record.campaign_delivery.is_some() && !record.times.is_forever() && context.settings.version.repeats_from_answer(record.state)
        };
        let lasts_longer = match repeats(&record) && repeats(&own) {
            true => record.times.settled_at > own.times.settled_at,
            false => context.settings.version.merge_extends_records() && record.times.closes_at > own.times.closes_at,
        };
        if outranks(context, &own, &record) {
            let mut extended = own.clone();
            extend_record(context, &mut extended, record.times.closes_at);
            user.remove_record(context, &own);
            user.store_record(&extended, context);
            return user.add_record_alias(context, &record, own.window);
        }
        if !is_done(record.state) || (is_done(own.state) && !lasts_longer && !outranks(context, &record, &own)) {
            // The source's spread may be the one that continues, and must not reach this device again.
            if record.scope == Scope::Device && context.settings.version.merge_keeps_device_records() {
                keep_record(user, context, &record);
            }
            return user.add_record_alias(context, &record, own.window);
        }
        user.remove_record(context, &own);
        extend_record(context, &mut record, own.times.closes_at);
        record.inherit_data(&own);
        user.add_record_alias(context, &own, window);
    }
    keep_record(user, context, &record);
}

/// Receives an open delivery. If both copies are open, the more advanced one stays. A final record takes precedence
/// over an open copy, unless the user requested that copy and could do so again.
pub(super) fn receive_delivery(user: &mut User, context: &mut Context<'_>, mut delivery: Delivery) {
    context.reserve_window_id(delivery.window);
    let (id, window, device) = (delivery.id(), delivery.window, delivery.device().cloned());
    let scope = delivery.content.scope();
    delivery.sequence = sequence_of(user, &id, window);
    let keeps_progress = context.settings.version.merge_keeps_progress();
    if device.is_some() && !delivery.is_overdue(context.at) {
        spread::replace_expired_spread(user, context, &id, window);
    }
    // If the target has a spread of this ID, that spread continues.
    if let Some(spread) = user.spreads.iter().position(|spread| spread.is_of(&id)) {
        let own = user.spreads[spread].window;
        user.add_key_alias(context, &id, window, own);
        if keeps_progress {
            spread::receive_progress(user, context, spread, &delivery);
        }
        return user.report_ending(context, &delivery, &discarded_by_merge());
    }
    let duplicate = user.buffer.position(|own| own.is_of(&id) && own.content.scope() == scope && own.device() == device.as_ref());
    if let Some(index) = duplicate {
        let own = user.buffer.get(index).window;
        let counts_once = context.settings.version.counts_person_once();
        let progress = |copy: &Delivery| copy.progress(counts_once);
        if progress(user.buffer.get(index)) >= progress(&delivery) {
            user.buffer.get_mut(index).inherit_request(&delivery);
            if keeps_progress {
                user.buffer.get_mut(index).inherit_wait(&delivery);
            }
            if delivery.is_target_missing {
                user.buffer.get_mut(index).report_missing(context, delivery.step + 1);
            }
            user.add_key_alias(context, &id, window, own);
            return discard(user, context, &delivery, user.buffer.get(index).data().is_some());
        }
        let own_copy = user.buffer.remove(index);
        if keeps_progress && own_copy.holders().is_empty() {
            delivery.inherit_wait(&own_copy);
        }
        delivery.inherit_request(&own_copy);
        discard(user, context, &own_copy, delivery.data().is_some());
        user.add_key_alias(context, &id, own, window);
    } else if let Some(own) = blocking_record(&user.settled, context, &id, scope, device.as_ref())
        && !user.settled.of(&id).filter(|own| is_blocking(context, own)).all(|own| continues_beside(context, &delivery, &own))
    {
        if !context.settings.version.requests_lapse() && delivery.is_requested && own.yields_to_request(context.campaigns) {
            requests::supersede(user, context, &own);
            return receive_delivery(user, context, delivery);
        }
        if is_final(context, &own) {
            spread::extend_stored_record(user, context, &own, delivery.closes_at);
            user.add_key_alias(context, &id, window, own.window);
            return discard(user, context, &delivery, own.has_response(context));
        }
        user.remove_record(context, &own);
        user.add_record_alias(context, &own, window);
        // Earlier merges may have left the device with more than one record.
        if device.is_some() && context.settings.version.merge_keeps_device_records() {
            return receive_delivery(user, context, delivery);
        }
    }
    // Without room for a record, the delivery could not be deduplicated later.
    if user.reserve_record(context).is_err() {
        return user.report_ending(context, &delivery, &Ending::because(State::Dropped, Reason::BufferFull));
    }
    user.insert_or_drop(context, delivery, context.settings.merged_buffer());
}

/// Ends the copy that a merge does not keep. A campaign's response is a duplicate only if another one counts.
fn discard(user: &mut User, context: &mut Context<'_>, copy: &Delivery, is_other_answered: bool) {
    let campaign = context.tracked_campaign(copy.content.campaign());
    let is_duplicate = is_other_answered || campaign.is_none_or(|campaign| unfinished::current(user, context, campaign).has_responses());
    user.report_ending(context, copy, &Ending { is_duplicate, ..discarded_by_merge() });
}

/// Returns the position in the publish order. All deliveries and records of one publish share a position.
pub(super) fn sequence_of(user: &mut User, id: &EngagementId, window: WindowId) -> u64 {
    let open = user.buffer.of(id).filter(|own| own.window == window).map(|own| own.sequence);
    let settled = user.settled.of(id).filter(|own| own.window == window).map(|own| own.sequence);
    let known = open.chain(settled).next();
    known.unwrap_or_else(|| {
        user.last_sequence += 1;
        user.last_sequence
    })
}

/// Returns the target's record that blocks redelivery of this engagement, if any.
pub(super) fn blocking_record(
    settled: &SettledRecords,
    context: &Context<'_>,
    id: &EngagementId,
    scope: Scope,
    device: Option<&DeviceId>,
) -> Option<Settled> {
    settled.of(id).find(|own| own.scope == scope && device_of(own) == device && is_blocking(context, own))
}

fn keep_record(user: &mut User, context: &mut Context<'_>, record: &Settled) {
    // Two shards can issue the same window. A late answer to the record would then replace the other's response.
    let is_taken = record.is_of_campaign && user.buffer.of(&record.id).any(|own| own.window == record.window);
    if is_taken && context.settings.version.merge_separates_records() {
        let window = WindowId(record.window.0 + 1);
        context.reserve_window_id(window);
        let separate = Settled { window, sequence: sequence_of(user, &record.id, window), ..record.clone() };
        return keep_record(user, context, &separate);
    }
    let is_known = user.settled.of(&record.id).any(|own| (own.window, &own.device) == (record.window, &record.device));
    if !is_known && user.reserve_record(context).is_ok() {
        user.store_record(record, context);
    }
}

/// Keeps a delivery that continues beside a record from being offered unasked.
pub(super) fn restrict_to_requests(user: &mut User, context: &Context<'_>) {
    let is_settled = |own: &Delivery| requests::records_in_force(&user.settled, context, &own.id()).next().is_some();
    let is_restricted = |own: &Delivery| own.is_of_campaign() && !own.is_on_demand() && is_settled(own);
    let restricted: Vec<usize> = (0..user.buffer.len()).filter(|index| is_restricted(user.buffer.get(*index))).collect();
    for index in restricted.into_iter().filter(|_| context.settings.version.requests_lapse()) {
        user.buffer.get_mut(index).origin = Origin::Request;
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
