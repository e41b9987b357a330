//! Availability: a call that is retried for `request_timeout` gets a final response, unless the quorum is lost or links
//! or disks are slow.

use crate::tools::history::Violation;
use crate::tools::history::facts::Facts;
use crate::tools::history::record::{Entry, Event};

/// A publish may still fail for this long after a fault ends.
const GRACE_US: u64 = 5_000_000;

#[must_use]
pub(crate) fn violations(facts: &Facts<'_>) -> Vec<Violation> {
    let mut found = Vec::new();
    for Entry { t, what, .. } in facts.entries {
        let Event::GaveUp { call, why } = what else { continue };
        let began = facts.call_of(*call).map_or(*t, |call| facts.entries[call.place].t);
        let is_excused = facts.faults.without_majority().meets(began, *t, GRACE_US) || facts.faults.slow().meets(began, *t, GRACE_US);
        if !is_excused {
            found.push(Violation::new("refused", *t, format!("call {call} did not succeed within the request timeout: {why}")));
        }
    }
    found
}

/// Returns the longest duration of a call, including retries.
#[must_use]
pub(crate) fn longest_publish_ms(facts: &Facts<'_>) -> u64 {
    let took = facts.entries.iter().filter_map(|Entry { t, what, .. }| match what {
        Event::Published { call, .. } | Event::GaveUp { call, .. } => {
            Some(t.saturating_sub(facts.entries[facts.call_of(*call)?.place].t) / 1_000)
        }
        _ => None,
    });
    took.max().unwrap_or(0)
}
