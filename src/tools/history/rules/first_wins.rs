//! G3: the first publish of a key wins.
//!
//! A later publish is a duplicate, or is rejected if its content differs. The response reports the state of the first
//! publish, and offers carry the first payload. In a later window the same ID is a new delivery, but a delivery that
//! the user saw blocks it for `carry`.

use std::collections::HashMap;

use crate::tools::history::Violation;
use crate::tools::history::facts::{Call, Delivery, Facts, Name};
use crate::tools::history::order::Highest;
use crate::tools::history::record::{Entry, Event, Publish, Scope, is_settled};

#[must_use]
pub(crate) fn violations(facts: &Facts<'_>) -> Vec<Violation> {
    let mut found = Vec::new();
    for name in &facts.names {
        found.extend(created_twice(facts, name));
        found.extend(conflict_without_cause(facts, name));
        found.extend(offered_while_carried(facts, name));
    }
    for delivery in &facts.keys {
        found.extend(reported(facts, delivery));
        found.extend(replaced(facts, delivery));
    }
    found
}

/// A publish that returned 201, and the window that it used.
struct Created {
    t: u64,
    call: u64,
    window: Option<String>,
    closes_at: Option<u64>,
    /// Ledger time of the publish. Known only if the engagement has its own window.
    opened_at: Option<u64>,
}

/// Finds publishes that created the same delivery, or created one while an earlier delivery's window was open.
fn created_twice(facts: &Facts<'_>, name: &Name<'_>) -> Vec<Violation> {
    let mut earlier: HashMap<Option<String>, u64> = HashMap::new();
    let mut open_until: Option<(u64, u64)> = None;
    let mut created: Vec<Created> = facts.publishes(name).filter_map(|(call, publish)| created_by(facts, call, publish)).collect();
    // Sort by ledger time where it is known.
    created.sort_by_key(|created| created.closes_at);
    let mut found = Vec::new();
    for Created { t, call, window, closes_at, opened_at } in created {
        let mut report = |first: u64| {
            let text = format!("{}/{} was created by call {first} and again by call {call}", name.user, name.id);
            found.push(Violation::new("G3", t, text));
        };
        if let Some(first) = earlier.insert(window, call) {
            report(first);
        } else if let (Some((first, until)), Some(opened_at)) = (open_until, opened_at)
            && opened_at < until
        {
            report(first);
        }
        if let Some(closes_at) = closes_at {
            open_until = Some((call, closes_at));
        }
    }
    found
}

fn created_by(facts: &Facts<'_>, call: &Call<'_>, publish: &Publish) -> Option<Created> {
    let Entry { t, what: Event::Published { status: 201, key, closes_at, .. }, .. } = &facts.entries[call.answered?] else { return None };
    let opened_at = publish.window_ms.and_then(|length| closes_at.as_ref()?.checked_sub(length));
    let window = key.as_ref().map(|key| key.window.clone());
    Some(Created { t: *t, call: call.call, window, closes_at: *closes_at, opened_at })
}

/// Finds 409 responses where all publishes had the same content.
fn conflict_without_cause(facts: &Facts<'_>, name: &Name<'_>) -> Vec<Violation> {
    let mut publishes = facts.publishes(name);
    let Some((_, first)) = publishes.next() else { return Vec::new() };
    let is_same = |other: &Publish| Publish { call: 0, ..other.clone() } == Publish { call: 0, ..first.clone() };
    if publishes.any(|(_, other)| !is_same(other)) {
        return Vec::new();
    }
    let refused = facts.publishes(name).filter_map(|(call, _)| match &facts.entries[call.answered?] {
        Entry { t, what: Event::Published { status: 409, .. }, .. } => Some((*t, call.call)),
        _ => None,
    });
    let report = |(t, call)| {
        Violation::new("G3", t, format!("call {call} for {}/{} returned 409, but no different content was published", name.user, name.id))
    };
    refused.map(report).collect()
}

/// Finds duplicate responses that report less progress than was confirmed before the request.
fn reported(facts: &Facts<'_>, delivery: &Delivery<'_>) -> Vec<Violation> {
    let (mut settled, mut steps) = (Highest::default(), Highest::default());
    for position in &delivery.seen {
        if let Event::Confirm { step, state, .. } = &facts.entries[*position].what {
            let moment = facts.moment(*position);
            steps.push(moment, *step);
            if is_settled(state) {
                settled.push(moment, 1);
            }
        }
    }
    let key = delivery.key;
    let mut found = Vec::new();
    for position in &delivery.seen {
        let Entry { t, what: Event::Published { call, state: Some(state), step, .. }, .. } = &facts.entries[*position] else { continue };
        let Some(made) = facts.call_of(*call) else { continue };
        // A device-scoped engagement reports the state of its first device.
        if !facts.is_delivery(delivery) {
            continue;
        }
        let (sent, step) = (facts.moment(made.place), step.unwrap_or(0));
        let mut report = |text| found.push(Violation::new("G3", *t, text).of(key));
        if settled.before(facts.order, sent).is_some() && !is_settled(state) {
            report(format!("call {call} reported {key} as {state}, but it had already settled"));
        }
        if let Some(confirmed) = steps.before(facts.order, sent).filter(|confirmed| *confirmed > step) {
            report(format!("call {call} reported {key} at step {step}, but step {confirmed} was already confirmed"));
        }
    }
    found
}

/// Finds offers whose payload differs from that of the publish that returned 201.
fn replaced(facts: &Facts<'_>, delivery: &Delivery<'_>) -> Vec<Violation> {
    let first = delivery.seen.iter().find_map(|position| match &facts.entries[*position].what {
        Event::Published { call, status: 201, .. } => facts.call_of(*call)?.publish,
        _ => None,
    });
    let Some(first) = first else { return Vec::new() };
    let key = delivery.key;
    let mut found = Vec::new();
    for position in &delivery.seen {
        if let Entry { t, what: Event::Offer { session, payload, .. }, .. } = &facts.entries[*position]
            && *payload != first.payload
        {
            let text =
                format!("{key} was offered to session {session} with a different payload than the first publish, call {}", first.call);
            found.push(Violation::new("G3", *t, text).of(key).on(*session));
        }
    }
    found
}

/// Finds engagements that are offered again within `carry` of settling, even in a new window. The outcome feed gives
/// the exact settle time. Engagements with their own window, such as requested campaigns, have no carry.
fn offered_while_carried(facts: &Facts<'_>, name: &Name<'_>) -> Vec<Violation> {
    let Some(carry_ms) = facts.run.carry_ms.filter(|_| name.scope == Scope::User && name.keys.len() > 1) else { return Vec::new() };
    if facts.requestable.contains_key(name.id) || facts.publishes(name).any(|(_, publish)| publish.window_ms.is_some()) {
        return Vec::new();
    }
    let entries = || name.keys.iter().flat_map(|key| facts.keys[*key].seen.iter().map(move |position| (*key, &facts.entries[*position])));
    let mut settled: Vec<(u64, usize)> = entries()
        .filter_map(|(key, entry)| match &entry.what {
            Event::Outcome { at: Some(at), state: Some(state), .. } if matches!(state.as_str(), "completed" | "dismissed") => {
                Some((*at, key))
            }
            _ => None,
        })
        .collect();
    settled.sort_unstable();
    let mut found = Vec::new();
    for (key, Entry { t, what, .. }) in entries() {
        let Event::Offer { session, at, .. } = what else { continue };
        let Some((settled_at, other)) = settled.partition_point(|(settled, _)| settled < at).checked_sub(1).map(|last| settled[last])
        else {
            continue;
        };
        if other != key && *at < settled_at.saturating_add(carry_ms) {
            let key = facts.keys[key].key;
            let text = format!(
                "{key} was offered at ledger time {at}, but {} settled at {settled_at} and blocks it for {carry_ms} ms",
                facts.keys[other].key
            );
            found.push(Violation::new("carry", *t, text).of(key).on(*session));
        }
    }
    found
}
