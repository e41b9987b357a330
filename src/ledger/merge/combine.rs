//! Decides which delivery or record stays when both IDs of a merge have the same engagement.
//!
//! The source's copy is compared with the target's, called `own`. The key of the copy that goes becomes an alias of the
//! one that stays. A record is *final* if it [`ends_other_copy`].
//!
//! | Source | Target | Stays | Rule |
//! |---|---|---|---|
//! | Record | Delivery | A final record, or else the delivery | [`record_meets_delivery`] |
//! | Record | Record | A completion, then a dismissal, then the later one | [`record_meets_record`] |
//! | Delivery | Spread | The spread, with the delivery's progress | [`delivery_meets_spread`] |
//! | Delivery | Delivery | The more advanced one | [`delivery_meets_delivery`] |
//! | Delivery | Record | A final record, or else the delivery | [`delivery_meets_record`] |
//!
//! As an exception, a delivery that the user has requested [`continues_beside`] a record.
//! It still ends if the publisher has withdrawn the other copy, or if the other ID has completed a campaign that a
//! request cannot repeat.

use super::{discarded_by_merge, spread};
use crate::ledger::features::{imports, requests, unfinished};
use crate::ledger::model::{DeviceId, EngagementId, LedgerTime, Scope, State, WindowId};
use crate::ledger::outcomes::outcome::Reason;
use crate::ledger::user::state::buffer::ReplayBuffer;
use crate::ledger::user::state::request::Origin;
use crate::ledger::user::state::settled::{ends_other_copy, is_blocking};
use crate::ledger::user::state::settled_records::SettledRecords;
use crate::ledger::user::{Context, Delivery, Ending, Settled, User};

/// The decision about the source's copy after one comparison.
#[derive(PartialEq, Eq)]
enum SourceCopy {
    Keep,
    Discard,
    /// Compare it with the target's next copy, if there is one.
    CompareAgain,
}

/// Receives a record. A delivery that settled under the source also counts as settled for the target.
pub(super) fn receive_record(user: &mut User, context: &mut Context<'_>, mut record: Settled) {
    context.reserve_window_id(record.window);
    let mut decision = SourceCopy::CompareAgain;
    while decision == SourceCopy::CompareAgain {
        record.sequence = sequence_of(user, &record.id, record.window);
        decision = if mutant!(MergedAsksAgain) { SourceCopy::Discard } else { compare_record(user, context, &mut record) };
    }
    if decision == SourceCopy::Keep {
        keep_record(user, context, record);
    }
}

fn compare_record(user: &mut User, context: &mut Context<'_>, record: &mut Settled) -> SourceCopy {
    if !is_blocking(context, record) {
        return SourceCopy::Keep;
    }
    if record.is_early_withdrawal() {
        spread::withdraw_spread(user, context, &record.id);
    }
    spread::count_for_spread(user, record);
    let open = open_copy(&user.buffer, &record.id, record.scope, device_of(record));
    if let Some(index) = open.filter(|index| !continues_beside(context, user.buffer.get(*index), record)) {
        return record_meets_delivery(user, context, record, index);
    }
    let own = blocking_record(&user.settled, context, &record.id, record.scope, device_of(record));
    own.map_or(SourceCopy::Keep, |own| record_meets_record(user, context, record, own))
}

fn record_meets_delivery(user: &mut User, context: &mut Context<'_>, record: &mut Settled, index: usize) -> SourceCopy {
    if !ends_other_copy(record) {
        user.add_record_alias(context, record, user.buffer.get(index).window);
        return SourceCopy::Discard;
    }
    if user.buffer.get(index).is_requested && record.yields_to_request(context.campaigns) {
        *record = record.superseded(context.at);
        return SourceCopy::Keep;
    }
    let own = user.buffer.remove(index);
    extend_record(record, own.content.blocks_until(own.closes_at));
    let was_answered = record.has_response(context);
    record.inherit_data(&own.to_settled(&discarded_by_merge(), context));
    let is_answered = if context.settings.version.merge_separates_records() { was_answered } else { record.has_answers() };
    discard(user, context, &own, is_answered);
    user.add_key_alias(context, &record.id, own.window, record.window);
    // A copy that a request began may have had a record beside it.
    if own.is_on_demand() { SourceCopy::CompareAgain } else { SourceCopy::Keep }
}

fn record_meets_record(user: &mut User, context: &mut Context<'_>, record: &mut Settled, mut own: Settled) -> SourceCopy {
    if outranks(context, &own, record) {
        user.remove_record(context, &own);
        extend_record(&mut own, record.times.closes_at);
        user.store_record(&own, context);
    } else if record.state.is_done() && (!own.state.is_done() || outranks(context, record, &own) || lasts_longer(context, record, &own)) {
        user.remove_record(context, &own);
        extend_record(record, own.times.closes_at);
        record.inherit_data(&own);
        if own.is_early_withdrawal() && !record.is_of_campaign {
            record.fingerprint = own.fingerprint;
        }
        user.add_record_alias(context, &own, record.window);
        return SourceCopy::Keep;
    } else if record.scope == Scope::Device {
        // The source's spread may be the one that continues, and must not reach this device again.
        keep_record(user, context, record.clone());
    } else if record.is_early_withdrawal() {
        user.mark_withdrawn_early(context, &own, record.times.closes_at);
    } else if !record.is_of_campaign && (record.is_prolonged() || own.is_prolonged()) {
        user.prolong_record(context, &own, record.times.closes_at);
    }
    user.add_record_alias(context, record, own.window);
    SourceCopy::Discard
}

/// Receives an open delivery.
pub(super) fn receive_delivery(user: &mut User, context: &mut Context<'_>, mut delivery: Delivery) {
    context.reserve_window_id(delivery.window);
    let mut decision = SourceCopy::CompareAgain;
    while decision == SourceCopy::CompareAgain {
        delivery.sequence = sequence_of(user, &delivery.id(), delivery.window);
        decision = compare_delivery(user, context, &mut delivery);
    }
    if decision == SourceCopy::Keep {
        match user.reserve_record(context) {
            Ok(()) => user.insert_or_drop(context, delivery, context.settings.merged_buffer()),
            // Without room for a record, the delivery could not be deduplicated later.
            Err(_) => user.end_without_record(context, &delivery, &Ending::because(State::Dropped, Reason::BufferFull)),
        }
    }
}

fn compare_delivery(user: &mut User, context: &mut Context<'_>, delivery: &mut Delivery) -> SourceCopy {
    let (id, scope) = (delivery.id(), delivery.content.scope());
    if delivery.device().is_some() && !delivery.is_overdue(context.at) {
        spread::replace_expired_spread(user, context, &id, delivery.window);
    }
    if let Some(index) = user.spreads.iter().position(|own| own.is_of(&id)) {
        return delivery_meets_spread(user, context, delivery, index);
    }
    if let Some(index) = open_copy(&user.buffer, &id, scope, delivery.device()) {
        return delivery_meets_delivery(user, context, delivery, index);
    }
    if scope == Scope::Device
        && let Some(own) = blocking_record(&user.settled, context, &id, Scope::User, None).filter(Settled::is_early_withdrawal)
    {
        return delivery_meets_record(user, context, delivery, &own);
    }
    let continues = user.settled.of(&id).filter(|own| is_blocking(context, own)).all(|own| continues_beside(context, delivery, &own));
    let own = blocking_record(&user.settled, context, &id, scope, delivery.device()).filter(|_| !continues);
    own.map_or(SourceCopy::Keep, |own| delivery_meets_record(user, context, delivery, &own))
}

fn delivery_meets_spread(user: &mut User, context: &mut Context<'_>, delivery: &Delivery, index: usize) -> SourceCopy {
    user.add_key_alias(context, &delivery.id(), delivery.window, user.spreads[index].window);
    spread::receive_progress(user, context, index, delivery);
    user.end_without_record(context, delivery, &discarded_by_merge());
    SourceCopy::Discard
}

fn delivery_meets_delivery(user: &mut User, context: &mut Context<'_>, delivery: &mut Delivery, index: usize) -> SourceCopy {
    let version = context.settings.version;
    let own = user.buffer.get_mut(index);
    if own.progress(version.counts_person_once()) >= delivery.progress(version.counts_person_once()) {
        own.inherit_request(delivery);
        own.inherit_wait(delivery);
        if delivery.is_target_missing {
            own.report_missing(context, delivery.step + 1);
        }
        user.add_key_alias(context, &delivery.id(), delivery.window, user.buffer.get(index).window);
        discard(user, context, delivery, user.buffer.get(index).data().is_some());
        return SourceCopy::Discard;
    }
    let own = user.buffer.remove(index);
    if own.holders().is_empty() {
        delivery.inherit_wait(&own);
    }
    delivery.inherit_request(&own);
    discard(user, context, &own, delivery.data().is_some());
    user.add_key_alias(context, &own.id(), own.window, delivery.window);
    SourceCopy::Keep
}

fn delivery_meets_record(user: &mut User, context: &mut Context<'_>, delivery: &Delivery, own: &Settled) -> SourceCopy {
    if !context.settings.version.requests_lapse() && delivery.is_requested && own.yields_to_request(context.campaigns) {
        requests::supersede(user, context, own);
        return SourceCopy::CompareAgain;
    }
    if ends_other_copy(own) {
        spread::extend_stored_record(user, context, own, delivery.closes_at);
        if let Some(expires_at) = delivery.content.expires_at() {
            user.prolong_record(context, own, expires_at);
        }
        user.add_key_alias(context, &own.id, delivery.window, own.window);
        discard(user, context, delivery, own.has_response(context));
        return SourceCopy::Discard;
    }
    user.remove_record(context, own);
    user.add_record_alias(context, own, delivery.window);
    // Earlier merges may have left the device with more than one record.
    if delivery.device().is_some() { SourceCopy::CompareAgain } else { SourceCopy::Keep }
}

fn open_copy(buffer: &ReplayBuffer, id: &EngagementId, scope: Scope, device: Option<&DeviceId>) -> Option<usize> {
    buffer.position(|own| own.is_of(id) && own.content.scope() == scope && own.device() == device)
}

/// Ends the copy that a merge does not keep. A campaign's response is a duplicate only if another one counts.
fn discard(user: &mut User, context: &mut Context<'_>, copy: &Delivery, is_other_answered: bool) {
    let campaign = context.tracked_campaign(copy.content.campaign());
    let is_duplicate = is_other_answered || campaign.is_none_or(|campaign| unfinished::current(user, context, campaign).has_responses());
    user.end_without_record(context, copy, &Ending { has_duplicate_response: is_duplicate, ..discarded_by_merge() });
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

fn keep_record(user: &mut User, context: &mut Context<'_>, mut record: Settled) {
    // Two shards can issue the same window. A late answer to the record would then replace the other's response.
    let separates = record.is_of_campaign && context.settings.version.merge_separates_records();
    while separates && user.buffer.of(&record.id).any(|own| own.window == record.window) {
        record.window = WindowId(record.window.0 + 1);
        context.reserve_window_id(record.window);
        record.sequence = sequence_of(user, &record.id, record.window);
    }
    let is_known = user.settled.of(&record.id).any(|own| (own.window, &own.device) == (record.window, &record.device));
    if !is_known && user.reserve_record(context).is_ok() {
        user.store_record(&record, context);
    }
}

/// Keeps a delivery that continues beside a record from being offered unasked.
pub(super) fn restrict_to_requests(user: &mut User, context: &Context<'_>) {
    let is_settled = |own: &Delivery| {
        requests::records_in_force(&user.settled, context, &own.id()).next().is_some()
            || imports::is_in_force(user, context.campaigns, &own.id(), context.at)
    };
    let is_restricted = |own: &Delivery| own.is_of_campaign() && !own.is_on_demand() && is_settled(own);
    let restricted: Vec<usize> = (0..user.buffer.len()).filter(|index| is_restricted(user.buffer.get(*index))).collect();
    for index in restricted.into_iter().filter(|_| context.settings.version.requests_lapse()) {
        user.buffer.get_mut(index).origin = Origin::Request;
    }
}

/// Returns whether a delivery that the user asked for stays open, while the record stays in force.
fn continues_beside(context: &Context<'_>, delivery: &Delivery, record: &Settled) -> bool {
    let yields = record.yields_to_request(context.campaigns) || delivery.is_on_demand() && !ends_other_copy(record);
    context.settings.version.requests_lapse() && delivery.is_exempt() && yields
}

/// Returns whether `record` completed a campaign that `other` dismissed. The completion stays for follow-ups.
fn outranks(context: &Context<'_>, record: &Settled, other: &Settled) -> bool {
    let applies = context.settings.version.completion_survives_merge() && record.campaign_delivery.is_some();
    applies && (record.state, other.state) == (State::Completed, State::Dismissed)
}

/// Returns whether `record` blocks redelivery for longer than `other`.
fn lasts_longer(context: &Context<'_>, record: &Settled, other: &Settled) -> bool {
    let version = context.settings.version;
    let repeats = |own: &Settled| own.campaign_delivery.is_some() && !own.times.is_forever() && version.repeats_from_answer(own.state);
    match repeats(record) && repeats(other) {
        true => record.times.settled_at > other.times.settled_at,
        false => record.times.closes_at > other.times.closes_at,
    }
}

/// Extends a record to block for as long as the copy that it replaces would have.
fn extend_record(record: &mut Settled, closes_at: LedgerTime) {
    record.times.closes_at = record.times.closes_at.max(closes_at);
}

/// Returns the device of a device-scoped record.
fn device_of(record: &Settled) -> Option<&DeviceId> {
    record.device.as_ref().filter(|_| record.scope == Scope::Device)
}
