//! G2: an accepted delivery settles exactly once, and clients see the same final state as the outcome feed.
//!
//! This rule applies only to runs that finished. A `last` entry reports a delivery that is still open. A delivery that
//! neither the feed nor the API accounts for is lost.

use std::collections::BTreeMap;

use crate::history::Violation;
use crate::history::facts::{Delivery, Facts};
use crate::history::record::{Entry, Event, is_settled};

/// The reported states of one delivery.
#[derive(Default)]
struct Statement<'a> {
    is_accepted: bool,
    /// Settled states by cursor, because the feed may repeat an outcome.
    feed: BTreeMap<&'a str, &'a str>,
    /// The time and state of the first report that the delivery settled.
    settled: Option<(u64, &'a str)>,
    /// The API reported the delivery as unsettled at the end of the run.
    is_open: bool,
}

#[must_use]
pub fn violations(facts: &Facts<'_>) -> Vec<Violation> {
    if !facts.has_end {
        return Vec::new();
    }
    let deliveries = facts.keys.iter().filter(|delivery| facts.is_delivery(delivery));
    deliveries.flat_map(|delivery| of_key(facts, delivery)).collect()
}

fn of_key(facts: &Facts<'_>, delivery: &Delivery<'_>) -> Vec<Violation> {
    let (told, key) = (told(facts, delivery), delivery.key);
    let mut found = Vec::new();
    let mut say = |rule, t, text| found.push(Violation::new(rule, t, text).of(key));
    if told.feed.len() > 1 {
        say("settles once", facts.last, format!("{key} settled {} times in the feed: {:?}", told.feed.len(), told.feed));
    }
    if told.feed.is_empty() && told.is_accepted && !told.is_open && told.settled.is_none() {
        say("G2", facts.last, format!("{key} is lost: it was accepted, but is neither settled in the feed nor reported as open"));
    }
    if let Some((t, state)) = told.settled
        && !told.feed.values().any(|other| *other == state)
    {
        say("G2", t, format!("{key} is {state}, but the feed has {:?}", told.feed));
    }
    if told.is_open && !told.feed.is_empty() {
        say("G2", facts.last, format!("{key} is open, but the feed has {:?}", told.feed));
    }
    found
}

fn told<'a>(facts: &Facts<'a>, delivery: &Delivery<'a>) -> Statement<'a> {
    let mut told = Statement::default();
    for place in &delivery.seen {
        let Entry { t, what, .. } = &facts.entries[*place];
        match what {
            Event::Published { status: 200 | 201, .. } | Event::Offer { .. } => told.is_accepted = true,
            Event::Outcome { state: Some(state), cursor, .. } => {
                told.feed.insert(cursor, state);
            }
            Event::Confirm { state, .. } | Event::Last { state, .. } if is_settled(state) => {
                told.settled.get_or_insert((*t, state));
            }
            Event::Last { .. } => told.is_open = true,
            _ => {}
        }
    }
    told
}
