//! Visitors: users who have not signed in, and whose token Engage has issued to anyone who asked.
//!
//! Anyone can create visitors, so their state uses only the first half of a shard's limit, and expires.

use super::deliveries;
use crate::ledger::model::engagement::SettleOn;
use crate::ledger::model::{Ack, LedgerTime, Millis, Payload, Settings, State};
use crate::ledger::outcomes::outcome::{OutcomeKind, Reason};
use crate::ledger::user::state::profile::Profile;
use crate::ledger::user::{Context, Delivery, Ending, OutcomeSubject, User};

/// How long a visitor's state is kept after the last connection or event.
pub(crate) const VISITOR_RETENTION: Millis = Millis(30 * 24 * 3_600_000);

pub(crate) fn visitor_bytes_max(settings: &Settings) -> u64 {
    settings.ledger_bytes_max / 2
}

/// Marks the user as a visitor who was active at `at`, or as a signed-in user if `at` is `None`.
pub(crate) fn set_visited_at(user: &mut User, at: Option<LedgerTime>) {
    if at.is_some() || user.is_visitor() {
        user.ensure_targeting().visited_at = at;
    }
}

/// Returns the size of the ledger up to which this user's state may grow.
pub(crate) fn ledger_bytes_max(user: &User, settings: &Settings) -> u64 {
    if user.is_visitor() { visitor_bytes_max(settings) } else { settings.ledger_bytes_max }
}

/// Returns whether an ack's data would stay in the ledger although visitors have no room for it. An ack that settles
/// the delivery frees its data, so a visitor can always finish.
pub(crate) fn exceeds_limit(user: &User, context: &Context<'_>, delivery: &Delivery, ack: &Ack) -> bool {
    let size = |data: Option<&Payload>| data.map_or(0, |data| data.0.len() as u64);
    let stays_open = || match ack.is_dismiss {
        true => delivery.content.snooze().is_some(),
        false => ack.step < u32::from(delivery.content.steps()) && delivery.content.settle_on() == SettleOn::Completed,
    };
    user.is_visitor() && size(ack.data.as_ref()).saturating_sub(size(delivery.data())) > context.bytes_left && stays_open()
}

/// Drops the state of a visitor who has been idle for too long. Responses, totals and conversions stay.
pub(crate) fn expire_if_idle(user: &mut User, context: &mut Context<'_>) {
    let Some(visited_at) = user.visited_at() else { return };
    if !user.devices.is_empty() {
        return set_visited_at(user, Some(context.at));
    }
    if visited_at.plus(VISITOR_RETENTION) > context.at {
        return;
    }
    while !user.buffer.is_empty() {
        user.settle(context, 0, Ending::because(State::Expired, Reason::WindowClosed));
    }
    for spread in user.spreads.drain(..).filter(|spread| spread.is_waiting()) {
        context.report(OutcomeKind::Expired, OutcomeSubject::spread(&spread, Reason::WindowClosed));
    }
    deliveries::leave_lists(user, context);
    // An erasure needs the merged IDs to find their responses.
    let Profile { signed_out, merges, .. } = user.profile.take().map(|profile| *profile).unwrap_or_default();
    *user = User { profile: Some(Box::new(Profile { signed_out, merges, ..Profile::default() })), ..User::default() };
}
