//! Merging device-scoped engagements. One of the two spreads continues for further devices, and each device keeps the
//! progress that it made under either ID.
//!
//! If both IDs have the engagement open, the target's copy continues with its own lifetime and `max_offers`. A device
//! with more progress under the source keeps its step, data and offer count, provided that `steps` match and its own
//! copy has not ended.

use super::{combine, discarded_by_merge};
use crate::ledger::model::{EngagementId, LedgerTime, Scope, State, WindowId};
use crate::ledger::outcomes::outcome::{OutcomeKind, Reason};
use crate::ledger::user::state::settled::{Times, ends_other_copy, is_blocking};
use crate::ledger::user::{Context, Delivery, OutcomeSubject, Settled, Spread, User};

/// Receives a spread from the source. It continues only if the target has no copy of its own.
pub(super) fn receive_spread(user: &mut User, context: &mut Context<'_>, mut spread: Spread) {
    context.reserve_window_id(spread.window);
    let id = spread.id();
    match spread.ended {
        None => replace_expired_spread(user, context, &id, spread.window),
        Some((State::Withdrawn, Reason::Publisher)) => withdraw_spread(user, context, &id),
        Some(_) => {}
    }
    // A delivery that is still on screen from the previous window does not block this spread, unless it has
    // replaced that device's copy of this spread.
    let checks_rounds = !user.has_key_alias(&id, spread.window);
    let is_over = |own: &Delivery| checks_rounds && own.device().is_some() && own.is_overdue(context.at);
    let user_record = combine::blocking_record(&user.settled, context, &id, Scope::User, None);
    let is_known = user.spreads.iter().any(|own| own.is_of(&id))
        || user.buffer.of(&id).any(|own| own.window != spread.window && !is_over(own))
        || user_record.is_some();
    if let (Some(record), Some(expires_at)) = (&user_record, spread.content.expires_at()) {
        user.prolong_record(context, record, expires_at);
    }
    let has_room = is_known || user.reserve_buffer_space(context, spread.bytes(), context.settings.merged_buffer()).is_ok();
    if has_room && !is_known {
        spread.sequence = combine::sequence_of(user, &id, spread.window);
        user.spreads.push(spread);
        return count_records_for_spread(user, context, &id);
    }
    if spread.is_waiting() {
        let (what, reason) = if is_known { (OutcomeKind::Withdrawn, Reason::Merged) } else { (OutcomeKind::Dropped, Reason::BufferFull) };
        context.report(what, OutcomeSubject { reason: Some(reason), ..OutcomeSubject::engagement(id, Some(spread.window)) });
    }
}

/// Transfers a device's progress from the source's delivery to its delivery of the target's spread.
pub(super) fn receive_progress(user: &mut User, context: &mut Context<'_>, spread: usize, from: &Delivery) {
    let (Some(device), id) = (from.device(), from.id()) else { return };
    let own = |user: &User| user.buffer.position(|own| own.is_of(&id) && own.device() == Some(device));
    if own(user).is_none() {
        let is_done = user.settled.of(&id).any(|record| record.device.as_ref() == Some(device) && is_blocking(context, &record));
        if is_done || user.spreads[spread].ended.is_some() || user.reserve_record(context).is_err() {
            return;
        }
        let delivery = user.spreads[spread].delivery(device);
        user.spreads[spread].has_deliveries = true;
        user.insert_or_drop(context, delivery, context.settings.merged_buffer());
    }
    let Some(index) = own(user) else { return };
    let own = user.buffer.get_mut(index);
    own.inherit_wait(from);
    let progress = |copy: &Delivery| copy.progress(context.settings.version.data_counts_as_progress());
    if own.content.steps() == from.content.steps() && progress(own) < progress(from) {
        own.resume_from(from);
    }
}

/// Extends a device's final record until the remaining spread closes, so that the device does not receive it again.
/// A spread published after the record's window closed is a new delivery and is ignored.
pub(super) fn count_for_spread(user: &User, record: &mut Settled) {
    let is_done = record.scope == Scope::Device && ends_other_copy(record);
    let is_same = |spread: &&Spread| spread.is_of(&record.id) && spread.ended.is_none() && spread.published_at < record.times.closes_at;
    if let Some(spread) = user.spreads.iter().find(is_same).filter(|_| is_done) {
        record.times.closes_at = record.times.closes_at.max(spread.closes_at);
    }
}

/// Applies `count_for_spread` to all blocking records of this engagement.
fn count_records_for_spread(user: &mut User, context: &Context<'_>, id: &EngagementId) {
    let records: Vec<Settled> = user.settled.of(id).filter(|record| is_blocking(context, record)).collect();
    for record in records {
        let mut longer = record.clone();
        count_for_spread(user, &mut longer);
        extend_stored_record(user, context, &record, longer.times.closes_at);
    }
}

/// Extends a stored device-scoped record to at least `closes_at`.
pub(super) fn extend_stored_record(user: &mut User, context: &Context<'_>, record: &Settled, closes_at: LedgerTime) {
    if record.scope == Scope::Device && record.times.closes_at < closes_at {
        user.remove_record(context, record);
        user.store_record(&Settled { times: Times { closes_at, ..record.times }, ..record.clone() }, context);
    }
}

/// Removes the target's expired spread in favour of the source's open one in `window`.
pub(super) fn replace_expired_spread(user: &mut User, context: &Context<'_>, id: &EngagementId, window: WindowId) {
    let is_expired = |own: &Spread| own.is_of(id) && own.window != window && matches!(own.ended, Some((State::Expired, _)));
    let Some(index) = user.spreads.iter().position(is_expired) else { return };
    // At the record limit, the record that a device finished the source's spread may have been dropped.
    if user.reserve_record(context).is_err() {
        return;
    }
    let own = user.spreads.remove(index);
    let expired: Vec<Settled> = user.settled.of(id).filter(|record| record.window == own.window && !ends_other_copy(record)).collect();
    expired.iter().for_each(|record| user.remove_record(context, record));
    user.add_key_alias(context, id, own.window, window);
}

/// Ends the target's spread on every device, because the publisher withdrew the source's.
pub(super) fn withdraw_spread(user: &mut User, context: &mut Context<'_>, id: &EngagementId) {
    if let Some(own) = user.spreads.iter_mut().find(|own| own.is_of(id)) {
        if own.is_waiting() {
            context.report(OutcomeKind::Withdrawn, OutcomeSubject::spread(own, Reason::Merged));
        }
        own.ended = Some((State::Withdrawn, Reason::Publisher));
    }
    while let Some(index) = user.buffer.position(|own| own.is_of(id) && own.device().is_some()) {
        user.settle(context, index, discarded_by_merge());
    }
}
