//! G8: a client on a healthy node is unaffected by faults on other nodes.
//!
//! Its connection stays open, its hello, acks and requests get timely responses, and it receives no errors. `live.rs`
//! checks that it gets no repeated offers.
//!
//! Slow links or disks on any node excuse late responses, because they may affect the owner. They do not excuse closing
//! a connection after its welcome. A request waits for a merge, so it may time out if its user takes part in one.
//! A client that exceeds the default message rate may get the retryable error `rate_limited`.

use super::merged::FinalIds;
use super::requests;
use crate::tools::history::Violation;
use crate::tools::history::connection::Connection;
use crate::tools::history::facts::Facts;
use crate::tools::history::record::{Entry, Event};

/// How long a fault's effects may outlast it. Also the allowance beyond `request_timeout` for a busy machine.
const GRACE_US: u64 = 3_000_000;

/// The close code for a connection that was replaced by another from the same device.
const REPLACED: u16 = 4409;

/// The default `limits.messages_per_second` as an interval, and its burst. A history does not record these limits.
const MESSAGE_INTERVAL_US: u64 = 20_000;
const MESSAGE_BURST: u64 = 256;

#[must_use]
pub(crate) fn violations(facts: &Facts<'_>) -> Vec<Violation> {
    let (ids, mut found) = (FinalIds::new(facts.entries), Vec::new());
    for connection in &facts.connections {
        found.extend(ended(facts, connection));
        found.extend(errors(facts, connection, &ids));
        found.extend(unanswered(facts, connection));
    }
    found
}

fn timeout_us(facts: &Facts<'_>) -> u64 {
    facts.run.request_timeout_ms.saturating_mul(1_000)
}

/// Returns whether a fault suspends this guarantee for the connection during a time range.
fn is_excused(facts: &Facts<'_>, connection: &Connection<'_>, (from, to): (u64, u64)) -> bool {
    facts.faults.disturbs(connection.node, (from, to), GRACE_US)
        || facts.faults.without_majority().meets(from, to, GRACE_US.saturating_add(timeout_us(facts)))
}

/// Returns whether a fault excuses a late response during a time range.
fn may_be_late(facts: &Facts<'_>, connection: &Connection<'_>, (from, to): (u64, u64)) -> bool {
    is_excused(facts, connection, (from, to)) || facts.faults.slow().meets(from, to, GRACE_US.saturating_add(timeout_us(facts)))
}

fn ended(facts: &Facts<'_>, connection: &Connection<'_>) -> Option<Violation> {
    let (t, code) = connection.ended?;
    let of_device = facts.connections_of(connection.user, connection.device);
    let next = of_device.get(connection.index + 1).map(|position| &facts.connections[*position]);
    let is_replaced = code == Some(REPLACED) && next.is_some_and(|next| next.hello <= t);
    // A hello that times out ends its connection.
    let is_late = connection.welcome.is_none() && may_be_late(facts, connection, (connection.hello, t));
    if connection.end.is_some() || is_replaced || is_late || is_excused(facts, connection, (connection.hello, t)) {
        return None;
    }
    let text =
        format!("session {} of {} on {} was disconnected (close code {code:?})", connection.session, connection.user, connection.node);
    Some(Violation::new("G8", t, text).on(connection.session))
}

fn errors(facts: &Facts<'_>, connection: &Connection<'_>, ids: &FinalIds<'_>) -> Vec<Violation> {
    let mut found = Vec::new();
    for &position in &connection.seen {
        let Entry { t, what: Event::Error { code, retry, reference, .. }, .. } = &facts.entries[position] else { continue };
        let is_allowed = if *retry {
            let request = requests::of_connection(facts, connection).into_iter().find(|request| request.answered == Some(position));
            // A timeout can arrive long after the fault that used up most of its time.
            let sent = match (&request, reference) {
                (Some(request), _) => Some(facts.entries[request.sent].t),
                (None, Some(reference)) => connection.asked.get(reference).map(|ack| ack.t),
                (None, None) => connection.welcome.is_none().then_some(connection.hello),
            };
            may_be_late(facts, connection, (sent.unwrap_or(*t).min(*t), *t)) || request.is_some() && ids.is_merged(connection.user)
        } else {
            is_excused(facts, connection, (*t, *t))
        };
        // The ledger may no longer have a delivery from an earlier window.
        let is_forgotten = code == "unknown_delivery" && acks_of_other_windows(facts, connection);
        let is_limited = *retry && code == "rate_limited" && exceeds_message_rate(facts, connection, *t);
        if !is_allowed && !is_forgotten && !is_limited {
            let text = format!("session {} of {} on {} received error {code}", connection.session, connection.user, connection.node);
            found.push(Violation::new("G8", *t, text).on(connection.session));
        }
    }
    found
}

/// Returns whether the client exceeded its limit within [`GRACE_US`] of `around_us`. The node can reach the limit a few
/// messages before the history does, because latency varies and pings are not recorded.
fn exceeds_message_rate(facts: &Facts<'_>, connection: &Connection<'_>, around_us: u64) -> bool {
    // An ack without a reference is part of the hello.
    let is_message = |entry: &&Entry| {
        matches!(entry.what, Event::Ack { reference: Some(_), .. } | Event::Request { .. } | Event::Visible { .. } | Event::Used { .. })
    };
    let mut refilled_at_us = 0;
    connection.seen.iter().map(|position| &facts.entries[*position]).filter(is_message).any(|message| {
        refilled_at_us = message.t.max(refilled_at_us).saturating_add(MESSAGE_INTERVAL_US);
        refilled_at_us - message.t > MESSAGE_BURST * MESSAGE_INTERVAL_US && message.t.abs_diff(around_us) <= GRACE_US
    })
}

fn acks_of_other_windows(facts: &Facts<'_>, connection: &Connection<'_>) -> bool {
    let seen = || connection.seen.iter().map(|position| &facts.entries[*position].what);
    let now = seen().find_map(|what| if let Event::Welcome { window: Some(window), .. } = what { Some(&window.id) } else { None });
    seen().any(|what| matches!(what, Event::Ack { key, .. } if Some(&key.window) != now))
}

fn unanswered(facts: &Facts<'_>, connection: &Connection<'_>) -> Vec<Violation> {
    let over = connection.over().unwrap_or(facts.last);
    let is_late = |asked: u64, answered: Option<u64>| {
        let until = answered.unwrap_or(over);
        until > asked.saturating_add(timeout_us(facts).saturating_add(GRACE_US)) && !may_be_late(facts, connection, (asked, until))
    };
    let mut found = Vec::new();
    let Connection { session, user, node, hello, .. } = connection;
    if is_late(*hello, connection.welcome) {
        let text = format!("the hello of session {session} of {user} on {node} got no response in time");
        found.push(Violation::new("G8", *hello, text).on(*session));
    }
    for (reference, asked) in connection.asked.iter().filter(|(_, asked)| is_late(asked.t, asked.answered)) {
        let text =
            format!("ack {reference} for {} in session {session} on {node} got no response in time ({:?})", asked.key, asked.answered);
        found.push(Violation::new("G8", asked.t, text).of(asked.key).on(*session));
    }
    for request in requests::of_connection(facts, connection) {
        let sent = facts.entries[request.sent].t;
        if is_late(sent, request.answered.map(|position| facts.entries[position].t)) {
            let text = format!("the request for {} in session {session} on {node} got no response in time", request.id);
            found.push(Violation::new("G8", sent, text).on(*session));
        }
    }
    found
}

/// Returns the longest time from an ack to its response on a node without faults.
#[must_use]
pub(crate) fn longest_ack_ms(facts: &Facts<'_>) -> u64 {
    let mut longest = 0;
    for connection in &facts.connections {
        let answered = connection.asked.values().filter_map(|asked| Some((asked.t, asked.answered?)));
        let took = answered.filter(|span| !may_be_late(facts, connection, *span)).map(|(from, to)| to.saturating_sub(from) / 1_000).max();
        longest = longest.max(took.unwrap_or(0));
    }
    longest
}
