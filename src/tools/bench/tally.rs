//! Latencies, counts and errors collected during a run.

use std::collections::BTreeMap;

use super::waits::Waits;

/// Maximum number of distinct error kinds. Further kinds are counted together.
const ERRORS_MAX: usize = 32;

/// The results of one worker, or of all workers merged.
#[derive(Clone, Debug)]
pub struct Tally {
    /// Latency from the intended publish time to the response.
    pub published: Waits,
    /// Latency from the intended publish time to the offer.
    pub offered: Waits,
    /// Offer latency for users whose shard leader has the slow disk, if there is one.
    pub offered_on_slow_disk: Waits,
    /// Offer latency for all other users, if there is a slow disk.
    pub offered_elsewhere: Waits,
    /// Latency from the intended publish time to the confirm.
    pub confirmed: Waits,
    /// Latency from the intended start of a page view to `caught_up`.
    pub caught_up: Waits,
    /// Latency from the request that creates a campaign to each user's first offer of it.
    pub reached: Waits,
    /// Latency from a triggering event to the offer.
    pub triggered: Waits,
    /// Offers of deliveries that were already confirmed. Must be 0.
    pub again_after_confirm: u64,
    /// Repeated offers of unconfirmed deliveries. These are allowed only after a lost connection.
    pub again_before_confirm: u64,
    /// Number of reconnects.
    pub reconnects: u64,
    errors: BTreeMap<String, u64>,
}

impl Default for Tally {
    fn default() -> Tally {
        Tally::new()
    }
}

impl Tally {
    /// Creates an empty tally.
    #[must_use]
    pub fn new() -> Tally {
        Tally {
            published: Waits::new(),
            offered: Waits::new(),
            offered_on_slow_disk: Waits::new(),
            offered_elsewhere: Waits::new(),
            confirmed: Waits::new(),
            caught_up: Waits::new(),
            reached: Waits::new(),
            triggered: Waits::new(),
            again_after_confirm: 0,
            again_before_confirm: 0,
            reconnects: 0,
            errors: BTreeMap::new(),
        }
    }

    /// Counts an error by its kind.
    pub fn error(&mut self, kind: impl Into<String>) {
        let kind = kind.into();
        let kind = if self.errors.len() < ERRORS_MAX || self.errors.contains_key(&kind) { kind } else { "others".to_owned() };
        *self.errors.entry(kind).or_default() += 1;
    }

    /// Returns the error counts by kind.
    #[must_use]
    pub fn errors(&self) -> &BTreeMap<String, u64> {
        &self.errors
    }

    /// Adds the results of another tally.
    pub fn merge(&mut self, other: Tally) {
        self.published.merge(&other.published);
        self.offered.merge(&other.offered);
        self.offered_on_slow_disk.merge(&other.offered_on_slow_disk);
        self.offered_elsewhere.merge(&other.offered_elsewhere);
        self.confirmed.merge(&other.confirmed);
        self.caught_up.merge(&other.caught_up);
        self.reached.merge(&other.reached);
        self.triggered.merge(&other.triggered);
        self.again_after_confirm += other.again_after_confirm;
        self.again_before_confirm += other.again_before_confirm;
        self.reconnects += other.reconnects;
        for (kind, count) in other.errors {
            *self.errors.entry(kind).or_default() += count;
        }
    }
}
