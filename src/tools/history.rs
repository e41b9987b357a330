//! Checks a history of client and publisher activity against the delivery guarantees.
//!
//! The checker knows nothing about the cluster except which faults were injected and when. Process tests, the
//! simulation and `engage check-history` can therefore all use it. Start with [`check_history`].
//!
//! [`record`] defines the entries, [`recorder`] collects them, and [`mod@file`] writes and reads them. The format is
//! documented in `src/tools/history/README.md`.
//!
//! # Rules
//!
//! [`facts`] indexes a history in one pass. Each rule then visits its own entries once and uses binary search or hash
//! lookups, so a full check takes O(n log n). Only G11 and G12 compare all acks of a delivery with each other, once
//! per export. S1 compares all connections of a user who reports use.
//!
//! | Module | Rule names |
//! |---|---|
//! | [`never_again`] | `G1`, `one winner` |
//! | [`nothing_lost`] | `G2`, `settles once` |
//! | [`conservation`] | `conservation` |
//! | [`answered`] | `refused` |
//! | [`first_wins`] | `G3`, `carry` |
//! | [`resume`] | `G4`, `step fell`, `unsettled` |
//! | [`one_holder`] | `G5` |
//! | [`server_time`] | `G6` |
//! | [`buffer`] | `buffer` |
//! | [`undisturbed`] | `G8` |
//! | [`acks_first`] | `G9` |
//! | [`withdrawn`] | `G10` |
//! | [`responses`] | `G11`, `G12`, `G16` |
//! | [`variants`](rules::variants) | `G13` |
//! | [`cap`](rules::cap) | `G14` |
//! | `usage` | `S1` |
//! | [`phantom`] | `phantom` |
//! | [`live`] | `twice`, `in flight` |
//! | [`offer_count`] | `max offers` |
//! | [`lists`](rules::lists) | `list` |
//! | [`campaigns`] | `campaign` |
//! | [`triggers`] | `trigger` |
//! | [`tags`](rules::tags) | `tags` |
//! | [`requests`](rules::requests) | `G15`, `request` |
//! | [`hooked`] | `webhook` |
//! | [`copy`](rules::copy) | `copy` |
//! | [`replicas`] | `replicas agree` |
//!
//! Merged user IDs count as one user. See [`merged`]. Erased users are checked only for G11, G12 and G16.
//!
//! A publish or ack that got no response, or a 503, may or may not have taken effect. No rule assumes either result.
//! Inconsistent entries are reported under the rule `history`, because a malformed history proves nothing.
//!
//! `tests/planted.rs` shows that each rule detects violations, and `tests/unusual.rs` guards against false positives.
//! The other files in `tests/` have both kinds for G11 to G15, S1, triggers and requests.

pub(crate) mod rules;
#[cfg(test)]
mod tests;
pub mod key;
pub mod fault;
pub mod record;
pub mod recorder;
pub(crate) mod error;
pub mod file;
pub(crate) mod violation;
pub(crate) mod order;
pub(crate) mod disturbance;
pub(crate) mod connection;
pub(crate) mod facts;

use std::collections::BTreeMap;

use serde::Serialize;

pub(crate) use error::HistoryError;
pub use file::read_files;
pub use violation::{Violation, about};

use facts::Facts;
use record::Entry;

/// The result of checking a history.
#[derive(Clone, Debug, Default, Serialize)]
pub struct Verdict {
    /// Violations in time order. Empty if all guarantees held.
    pub violations: Vec<Violation>,
    /// Number of entries of each kind. Tests use this to fail a run that exercised nothing.
    pub counts: BTreeMap<&'static str, usize>,
    /// Number of deliveries by final state in the outcome feed, such as `completed` or `expired/ttl`, plus `open`.
    pub balance: BTreeMap<String, usize>,
    /// How many times a delivery moved from one device to another.
    pub moves: usize,
    /// The longest duration of a publish call, including retries.
    pub longest_publish_ms: u64,
    /// The longest time from an ack to its response on a node without faults.
    pub longest_ack_ms: u64,
}

impl Verdict {
    /// Returns the number of entries of one kind.
    #[must_use]
    pub fn count(&self, kind: &str) -> usize {
        self.counts.get(kind).copied().unwrap_or(0)
    }
}

/// Rules that treat merged user IDs as one user.
const RULES: &[fn(&Facts<'_>) -> Vec<Violation>] = &[
    rules::never_again::violations,
    rules::nothing_lost::violations,
    rules::answered::violations,
    rules::first_wins::violations,
    rules::resume::violations,
    rules::undisturbed::violations,
    rules::acks_first::violations,
    rules::withdrawn::violations,
    rules::phantom::violations,
    rules::live::violations,
    rules::offer_count::violations,
    rules::campaigns::violations,
    rules::requests::violations,
    rules::replicas::violations,
    rules::copy::violations,
];

/// Rules that use user IDs as recorded. Before a merge, each ID has its own replay buffer, and neither ledger times nor
/// outcomes are ordered across IDs.
const RULES_OF_IDS: &[fn(&Facts<'_>) -> Vec<Violation>] = &[
    rules::buffer::violations,
    rules::server_time::violations,
    rules::jobs::violations,
    rules::lists::violations,
    rules::hooked::violations,
    rules::triggers::violations,
    rules::tags::violations,
    rules::variants::violations,
    rules::cap::violations,
    rules::usage::violations,
];

/// Checks a history against all rules.
#[must_use]
pub fn check_history(entries: &[Entry]) -> Verdict {
    let without_erased = rules::erased::without_erased(entries);
    let remaining = without_erased.as_deref().unwrap_or(entries);
    let with_merged_ids = rules::merged::with_final_ids(remaining);
    let facts = Facts::of(with_merged_ids.as_deref().unwrap_or(remaining));
    let as_recorded = with_merged_ids.as_ref().map(|_| Facts::of(remaining));
    let (mut violations, moves) = rules::one_holder::violations(&facts);
    let (unbalanced, balance) = rules::conservation::violations(&facts);
    violations.extend(unbalanced);
    violations.extend(facts.oddities.iter().cloned());
    violations.extend(RULES_OF_IDS.iter().flat_map(|rule| rule(as_recorded.as_ref().unwrap_or(&facts))));
    violations.extend(RULES.iter().flat_map(|rule| rule(&facts)));
    violations.extend(rules::responses::violations(entries));
    violations.sort_by(|one, other| (one.t, one.rule).cmp(&(other.t, other.rule)));
    let mut counts = BTreeMap::new();
    entries.iter().for_each(|entry| *counts.entry(entry.what.kind()).or_default() += 1);
    let (longest_publish_ms, longest_ack_ms) = (rules::answered::longest_publish_ms(&facts), rules::undisturbed::longest_ack_ms(&facts));
    Verdict { violations, counts, balance, moves, longest_publish_ms, longest_ack_ms }
}
