//! Checks the offers on a single connection.
//!
//! - A delivery is not offered again without a withdraw or snooze in between. This includes keys in the hello's `open`.
//! - The connection holds at most `max_in_flight` deliveries. The offer of a campaign that its device has requested may
//!   exceed that by one. A delivery with an unconfirmed ack may already be settled, so it is not counted.

use std::collections::{HashMap, HashSet};

use super::requests::has_requested;
use crate::tools::history::Violation;
use crate::tools::history::connection::Connection;
use crate::tools::history::facts::Facts;
use crate::tools::history::record::{Entry, Event, Key, Transport, is_settled};

#[must_use]
pub fn violations(facts: &Facts<'_>) -> Vec<Violation> {
    facts.connections.iter().flat_map(|connection| of_connection(facts, connection)).collect()
}

fn of_connection(facts: &Facts<'_>, connection: &Connection<'_>) -> Vec<Violation> {
    let mut holds: HashSet<&Key> = connection.open.iter().collect();
    let mut dismissed: HashSet<&Key> = HashSet::new();
    // The highest unconfirmed step of each delivery. A client may send an ack before the previous one is confirmed.
    let mut acked: HashMap<&Key, u64> = HashMap::new();
    let mut found = Vec::new();
    for position in connection.seen.iter().copied() {
        let Entry { t, what, .. } = &facts.entries[position];
        match what {
            Event::Offer { session, key, .. } => {
                let mut report = |rule, text| found.push(Violation::new(rule, *t, text).of(key).on(*session));
                if !holds.insert(key) {
                    report("twice", format!("{key} was offered to session {session}, which already holds it"));
                }
                let (count, max) = (holds.iter().filter(|key| !acked.contains_key(*key)).count(), connection.max_in_flight);
                if count > max && (count > max + 1 || !has_requested(facts, connection, &key.id, position)) {
                    report("in flight", format!("session {session} holds {count} deliveries including {key}, above its limit of {max}"));
                }
            }
            Event::Withdraw { key, .. } => {
                holds.remove(key);
            }
            Event::Ack { key, step, .. } => {
                let highest = acked.entry(key).or_default();
                *highest = step.unwrap_or(0).max(*highest);
                if step.is_none() {
                    dismissed.insert(key);
                }
                // A new offer on the stream may overtake the response to the POST.
                if step.is_none() && connection.transport == Transport::Stream {
                    holds.remove(key);
                }
            }
            // A confirmed dismiss that does not settle the delivery has snoozed it.
            Event::Confirm { key, step, state, .. } => {
                let is_released = dismissed.remove(key) || is_settled(state);
                if is_released || acked.get(key).is_some_and(|highest| highest <= step) {
                    acked.remove(key);
                }
                if is_released {
                    holds.remove(key);
                }
            }
            _ => {}
        }
    }
    found
}
