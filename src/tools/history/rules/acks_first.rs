//! G9: the acks in a hello are committed before the server makes any offer on that connection.
//!
//! Each such ack therefore gets its response before its key is offered. A key that the welcome confirmed is offered
//! only at a later step, or not at all if it settled.

use std::collections::HashMap;

use crate::tools::history::Violation;
use crate::tools::history::connection::Connection;
use crate::tools::history::facts::Facts;
use crate::tools::history::record::{Entry, Event, Key, is_settled};

/// The status of an ack from a hello.
#[derive(Clone, Copy)]
enum AckStatus {
    Pending,
    /// Rejected, whether or not it can be retried.
    Refused,
    Confirmed {
        step: u64,
        is_settled: bool,
    },
}

#[must_use]
pub(crate) fn violations(facts: &Facts<'_>) -> Vec<Violation> {
    facts.connections.iter().flat_map(|connection| of_connection(facts, connection)).collect()
}

fn of_connection(facts: &Facts<'_>, connection: &Connection<'_>) -> Vec<Violation> {
    let mut acks: HashMap<&Key, AckStatus> = HashMap::new();
    // Responses arrive in the order of the hello.
    let mut due: std::collections::VecDeque<&Key> = std::collections::VecDeque::new();
    let mut is_hello = true;
    let mut found = Vec::new();
    for Entry { t, what, .. } in connection.seen.iter().map(|position| &facts.entries[*position]) {
        match what {
            Event::Welcome { .. } => is_hello = false,
            Event::Ack { key, reference: None, .. } if is_hello => {
                acks.insert(key, AckStatus::Pending);
                due.push_back(key);
            }
            Event::Confirm { key, step, state, reference: None, .. } if acks.contains_key(key) => {
                due.retain(|other| *other != key);
                acks.insert(key, AckStatus::Confirmed { step: *step, is_settled: is_settled(state) });
            }
            // Recorded errors have no key, so an error in the welcome belongs to the first pending ack.
            Event::Error { reference: None, .. } if !is_hello => {
                if let Some(key) = due.pop_front() {
                    acks.insert(key, AckStatus::Refused);
                }
            }
            Event::Offer { session, key, step, .. } => {
                let why = match acks.get(key) {
                    Some(AckStatus::Pending) => "before the ack in its hello got a response".to_owned(),
                    Some(AckStatus::Confirmed { is_settled: true, .. }) => "although the ack in its hello had settled it".to_owned(),
                    Some(AckStatus::Confirmed { step: confirmed, .. }) if step <= confirmed => {
                        format!("although the ack in its hello was confirmed at step {confirmed}")
                    }
                    _ => continue,
                };
                let text = format!("{key} was offered at step {step} to session {session}, {why}");
                found.push(Violation::new("G9", *t, text).of(key).on(*session));
            }
            _ => {}
        }
    }
    found
}
