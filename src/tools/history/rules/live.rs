//! Checks the offers on a single connection.
//!
//! - A delivery is not offered again without a withdraw or snooze in between. This includes keys in the hello's `open`.
//! - The connection holds at most `max_in_flight` deliveries. The offer of a campaign that its device has requested may
//!   exceed that by one. A delivery with an unconfirmed ack may already be settled, so it is not counted.
//!
//! An ack or dismiss over HTTP belongs to the device, whose connection gets no withdraw for it. It therefore counts even
//! if it is recorded under another session of that device.

use std::collections::{HashMap, HashSet};

use super::requests::has_requested;
use crate::tools::history::Violation;
use crate::tools::history::connection::Connection;
use crate::tools::history::facts::Facts;
use crate::tools::history::record::{Entry, Event, Key, Session, Transport, is_settled};

#[must_use]
pub(crate) fn violations(facts: &Facts<'_>) -> Vec<Violation> {
    let mut by_device: HashMap<(&str, &str), Vec<usize>> = HashMap::new();
    for connection in &facts.connections {
        by_device.entry((connection.user, connection.device)).or_default().extend(&connection.seen);
    }
    by_device.values_mut().for_each(|positions| positions.sort_unstable());
    let mut found = Vec::new();
    for connection in &facts.connections {
        let positions = &by_device[&(connection.user, connection.device)];
        found.extend(of_connection(facts, connection, during(connection, positions)));
    }
    found
}

/// Returns the part of the sorted `positions` from the connection's first entry to its last.
fn during<'p>(connection: &Connection<'_>, positions: &'p [usize]) -> &'p [usize] {
    let last = connection.seen.last().copied().unwrap_or(connection.place);
    let start = positions.partition_point(|position| *position < connection.place);
    let end = positions.partition_point(|position| *position <= last);
    &positions[start..end]
}

/// Returns whether an ack at time `t` was sent over HTTP. An ack without a reference was, unless it is part of the hello.
fn is_posted(facts: &Facts<'_>, session: Session, t: u64, reference: Option<i64>) -> bool {
    let Some(connection) = facts.connection(session) else { return false };
    let is_after_hello = connection.welcome.or(connection.over()).is_some_and(|hello_end| hello_end <= t);
    connection.is_posted(reference) || (reference.is_none() && is_after_hello)
}

/// Acks and dismisses that have no confirm yet.
#[derive(Default)]
struct Unconfirmed<'a> {
    /// The highest step of each delivery. A client may send an ack before the previous one is confirmed.
    steps: HashMap<&'a Key, u64>,
    dismissed: HashSet<&'a Key>,
}

impl<'a> Unconfirmed<'a> {
    fn contains(&self, key: &Key) -> bool {
        self.steps.contains_key(key)
    }

    /// Adds an ack, or a dismiss if `step` is `None`.
    fn add(&mut self, key: &'a Key, step: Option<u64>) {
        let highest = self.steps.entry(key).or_default();
        *highest = step.unwrap_or(0).max(*highest);
        if step.is_none() {
            self.dismissed.insert(key);
        }
    }

    /// Applies a confirm, and returns whether the device has released the delivery.
    fn confirm(&mut self, key: &Key, step: u64, state: &str) -> bool {
        // A confirmed dismiss that does not settle the delivery has snoozed it.
        let is_released = self.dismissed.remove(key) || is_settled(state);
        if is_released || self.steps.get(key).is_some_and(|highest| *highest <= step) {
            self.steps.remove(key);
        }
        is_released
    }
}

/// Checks one connection. `positions` are the entries of all sessions of its device.
fn of_connection(facts: &Facts<'_>, connection: &Connection<'_>, positions: &[usize]) -> Vec<Violation> {
    let mut holds: HashSet<&Key> = connection.open.iter().collect();
    let mut own = Unconfirmed::default();
    let mut posted_elsewhere = Unconfirmed::default();
    let mut found = Vec::new();
    for position in positions.iter().copied() {
        let Entry { t, what, .. } = &facts.entries[position];
        match what {
            Event::Offer { session, key, .. } if *session == connection.session => {
                let mut report = |rule, text| found.push(Violation::new(rule, *t, text).of(key).on(*session));
                if !holds.insert(key) {
                    report("twice", format!("{key} was offered to session {session}, which already holds it"));
                }
                let count = holds.iter().filter(|key| !own.contains(key) && !posted_elsewhere.contains(key)).count();
                let max = connection.max_in_flight;
                if count > max && (count > max + 1 || !has_requested(facts, connection, &key.id, position)) {
                    report("in flight", format!("session {session} holds {count} deliveries including {key}, above its limit of {max}"));
                }
            }
            Event::Withdraw { session, key, .. } if *session == connection.session => {
                holds.remove(key);
            }
            Event::Ack { session, key, step, .. } if *session == connection.session => {
                own.add(key, *step);
                // A new offer on the stream may overtake the response to the POST.
                if step.is_none() && connection.transport == Transport::Stream {
                    holds.remove(key);
                }
            }
            Event::Ack { session, key, step, reference, .. } if is_posted(facts, *session, *t, *reference) => {
                posted_elsewhere.add(key, *step);
                if step.is_none() {
                    holds.remove(key);
                }
            }
            Event::Confirm { session, key, step, state, .. } => {
                let is_released = if *session == connection.session {
                    own.confirm(key, *step, state)
                } else {
                    posted_elsewhere.contains(key) && posted_elsewhere.confirm(key, *step, state)
                };
                if is_released {
                    holds.remove(key);
                }
            }
            _ => {}
        }
    }
    found
}
