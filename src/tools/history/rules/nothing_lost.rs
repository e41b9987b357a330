//! G2: an accepted delivery settles exactly once, and clients see the same final state as the outcome feed.
//!
//! This rule applies only to runs that finished. A `last` entry reports a delivery that is still open. A delivery that
//! neither the feed nor the API accounts for is lost.

use std::collections::BTreeMap;

use crate::tools::history::Violation;
use crate::tools::history::facts::{Delivery, Facts};
use crate::tools::history::record::{Entry, Event, is_settled};

/// The reported states of one delivery.
#[derive(Default)]
struct Evidence<'a> {
    is_accepted: bool,
    /// Settled states by cursor, because the feed may repeat an outcome.
    feed: BTreeMap<&'a str, &'a str>,
    /// The time and state of the first report that the delivery settled.
    settled: Option<(u64, &'a str)>,
    /// The API reported the delivery as unsettled at the end of the run.
    is_open: bool,
}

#[must_use]
pub(crate) fn violations(facts: &Facts<'_>) -> Vec<Violation> {
    if !facts.has_end {
        return Vec::new();
    }
    let deliveries = facts.keys.iter().filter(|delivery| facts.is_delivery(delivery));
    deliveries.flat_map(|delivery| of_key(facts, delivery)).collect()
}

fn of_key(facts: &Facts<'_>, delivery: &Delivery<'_>) -> Vec<Violation> {
    let (evidence, key) = (evidence_for(facts, delivery), delivery.key);
    let mut found = Vec::new();
    let mut report = |rule, t, text| found.push(Violation::new(rule, t, text).of(key));
    if evidence.feed.len() > 1 {
        report("settles once", facts.last, format!("{key} settled {} times in the feed: {:?}", evidence.feed.len(), evidence.feed));
    }
    if evidence.feed.is_empty() && evidence.is_accepted && !evidence.is_open && evidence.settled.is_none() {
        report("G2", facts.last, format!("{key} is lost: it was accepted, but is neither settled in the feed nor reported as open"));
    }
    if let Some((t, state)) = evidence.settled
        && !evidence.feed.values().any(|other| *other == state)
    {
        report("G2", t, format!("{key} is {state}, but the feed has {:?}", evidence.feed));
    }
    if evidence.is_open && !evidence.feed.is_empty() {
        report("G2", facts.last, format!("{key} is open, but the feed has {:?}", evidence.feed));
    }
    found
}

fn evidence_for<'a>(facts: &Facts<'a>, delivery: &Delivery<'a>) -> Evidence<'a> {
    let mut evidence = Evidence::default();
    for position in &delivery.seen {
        let Entry { t, what, .. } = &facts.entries[*position];
        match what {
            Event::Published { status: 200 | 201, .. } | Event::Offer { .. } => evidence.is_accepted = true,
            Event::Outcome { state: Some(state), cursor, .. } => {
                evidence.feed.insert(cursor, state);
            }
            Event::Confirm { state, .. } | Event::Last { state, .. } if is_settled(state) => {
                evidence.settled.get_or_insert((*t, state));
            }
            Event::Last { .. } => evidence.is_open = true,
            _ => {}
        }
    }
    evidence
}
