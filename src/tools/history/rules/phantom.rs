//! Every event has a cause:
//!
//! - An offer matches an earlier publish or campaign in its user, payload and, if device-scoped, its device.
//! - A connection receives messages only for its own user.
//! - A delivery is completed or dismissed only if a client acked it.

use std::collections::{HashMap, HashSet};

use serde_json::Value;

use crate::tools::history::Violation;
use crate::tools::history::connection::Connection;
use crate::tools::history::facts::{Delivery, Facts, Name};
use crate::tools::history::order::Moment;
use crate::tools::history::record::{Entry, Event, Key};

#[must_use]
pub(crate) fn violations(facts: &Facts<'_>) -> Vec<Violation> {
    let mut found = Vec::new();
    let jobs: HashSet<(&str, &str)> = facts.entries.iter().filter_map(job_of).collect();
    // A history has only the results of a job, and not its publishes.
    for name in facts.names.iter().filter(|name| !jobs.contains(&(name.user, name.id))) {
        let sent = sent(facts, name);
        for delivery in name.keys.iter().map(|key| &facts.keys[*key]) {
            found.extend(of_key(facts, delivery, &sent));
        }
    }
    found
}

fn job_of(entry: &Entry) -> Option<(&str, &str)> {
    let Event::Job { user, id, .. } = &entry.what else { return None };
    Some((user.as_str(), id.as_str()))
}

/// The payloads published for an engagement, and when each was first sent.
type Sent<'a> = HashMap<&'a Value, Moment>;

fn sent<'a>(facts: &Facts<'a>, name: &Name<'a>) -> Sent<'a> {
    let mut sent = Sent::new();
    for (call, publish) in facts.publishes(name) {
        sent.entry(&publish.payload).or_insert(facts.moment(call.place));
    }
    for (payload, moment) in facts.campaigns.get(name.id).into_iter().flatten() {
        sent.entry(payload).or_insert(*moment);
    }
    sent
}

fn of_key(facts: &Facts<'_>, delivery: &Delivery<'_>, sent: &Sent<'_>) -> Vec<Violation> {
    let key = delivery.key;
    let acked_by: HashSet<&str> = delivery
        .seen
        .iter()
        .filter_map(|position| match &facts.entries[*position].what {
            Event::Ack { session, .. } => Some(facts.connection(*session)?.device),
            _ => None,
        })
        .collect();
    let mut found = Vec::new();
    for position in &delivery.seen {
        let Entry { t, what, .. } = &facts.entries[*position];
        let mut report = |text: String| found.push(Violation::new("phantom", *t, text).of(key));
        match what {
            Event::Offer { session, payload, .. } => {
                let was_sent = sent.get(payload).is_some_and(|first| !facts.order.is_before(facts.moment(*position), *first));
                if !was_sent {
                    report(format!("{key} was offered to session {session} with a payload that had not been published: {payload}"));
                }
                if let Some(connection) = facts.connection(*session).filter(|connection| !is_for(key, connection)) {
                    report(format!(
                        "{key} was offered to session {session}, which belongs to {} on {}",
                        connection.user, connection.device
                    ));
                }
            }
            Event::Confirm { session, yours, .. } => {
                let Some(connection) = facts.connection(*session) else { continue };
                if connection.user != key.user {
                    report(format!("{key} was confirmed to session {session}, which belongs to {}", connection.user));
                }
                if *yours && !acked_by.contains(connection.device) {
                    report(format!(
                        "a confirm in session {session} reports that {} settled {key}, but that device sent no ack",
                        connection.device
                    ));
                }
            }
            Event::Outcome { state: Some(state), .. } if matches!(state.as_str(), "completed" | "dismissed") && acked_by.is_empty() => {
                report(format!("{key} is {state} in the feed, but no client acked it"));
            }
            Event::Outcome { outcome, .. } | Event::Last { state: outcome, .. } if sent.is_empty() => {
                report(format!("{key} is {outcome}, but was never published"));
            }
            _ => {}
        }
    }
    found
}

fn is_for(key: &Key, connection: &Connection<'_>) -> bool {
    key.user == connection.user && key.device.as_deref().is_none_or(|device| device == connection.device)
}
