//! Campaign totals. They count each delivery once and do not depend on outcome retention.

use serde::{Deserialize, Deserializer, Serialize, Serializer};

use super::Reached;
use crate::ledger::model::State;

/// A campaign's totals on one shard, or summed over shards. The counts are signed because a merge can move a delivery
/// to another shard.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(remote = "Self")]
pub struct Totals {
    /// Users added to the campaign's list.
    pub listed: i64,
    /// Users who have not been offered it yet.
    pub waiting: i64,
    /// Deliveries that were offered and are not settled.
    pub open: i64,
    /// Deliveries that were offered at least once.
    pub offered: i64,
    /// Deliveries that were shown at least once.
    pub shown: i64,
    pub completed: i64,
    pub dismissed: i64,
    pub expired: i64,
    pub withdrawn: i64,
    pub dropped: i64,
    /// The number of deliveries that finished each step.
    pub steps: Vec<i64>,
    /// The number of deliveries that never found each step's target. Steps beyond its length count as 0.
    #[serde(skip)]
    pub missing: Vec<i64>,
}

/// Separates `steps` from `missing`, which are encoded as one list. `missing` is empty before rule version 8, so older
/// nodes never receive it. `impl_extensible!` does not apply, because the first field can be 0.
const MISSING_MARKER: i64 = i64::MIN;

impl Serialize for Totals {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let mut encoded = self.clone();
        if !self.missing.is_empty() {
            encoded.steps.push(MISSING_MARKER);
            encoded.steps.extend(&self.missing);
        }
        Totals::serialize(&encoded, serializer)
    }
}

impl<'de> Deserialize<'de> for Totals {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Totals, D::Error> {
        let mut totals = Totals::deserialize(deserializer)?;
        if let Some(marker) = totals.steps.iter().position(|count| *count == MISSING_MARKER) {
            totals.missing = totals.steps.drain(marker..).skip(1).collect();
        }
        Ok(totals)
    }
}

impl Totals {
    /// Returns zero totals for a campaign with this many steps.
    #[must_use]
    pub fn of_steps(steps: u8) -> Totals {
        Totals { steps: vec![0; usize::from(steps)], ..Totals::default() }
    }

    /// Returns the counter for deliveries in `state`.
    pub(crate) fn counter_mut(&mut self, state: State) -> &mut i64 {
        match state {
            State::Queued => &mut self.waiting,
            State::Offered | State::Shown | State::InProgress => &mut self.open,
            State::Completed => &mut self.completed,
            State::Dismissed => &mut self.dismissed,
            State::Expired => &mut self.expired,
            State::Withdrawn => &mut self.withdrawn,
            State::Dropped => &mut self.dropped,
        }
    }

    /// Counts a delivery's change of state.
    pub(crate) fn moved(&mut self, from: State, to: State) {
        *self.counter_mut(from) -= 1;
        *self.counter_mut(to) += 1;
        // A device that knows the key can ack a delivery that was never offered. That also counts as offered.
        self.offered += i64::from(
            from == State::Queued && matches!(to, State::Offered | State::Shown | State::InProgress | State::Completed | State::Dismissed),
        );
    }

    /// Counts the steps after `from`, up to and including `to`, as finished.
    pub(crate) fn stepped(&mut self, from: u8, to: u8) {
        self.steps.iter_mut().take(usize::from(to)).skip(usize::from(from)).for_each(|count| *count += 1);
    }

    /// Changes the missing count of the step that follows `finished` steps.
    pub(crate) fn add_missing(&mut self, finished: u8, change: i64) {
        let index = usize::from(finished);
        self.missing.resize(self.missing.len().max(index + 1), 0);
        self.missing[index] += change;
    }

    /// Counts all unsettled deliveries as withdrawn.
    pub(crate) fn withdraw_all(&mut self) {
        self.withdrawn += self.waiting + self.open;
        (self.waiting, self.open) = (0, 0);
    }

    /// Adds the totals of another shard.
    #[must_use]
    pub fn plus(mut self, other: &Totals) -> Totals {
        let Totals { listed, waiting, open, offered, shown, completed, dismissed, expired, withdrawn, dropped, steps, missing } = other;
        self.listed += listed;
        self.waiting += waiting;
        self.open += open;
        self.offered += offered;
        self.shown += shown;
        self.completed += completed;
        self.dismissed += dismissed;
        self.expired += expired;
        self.withdrawn += withdrawn;
        self.dropped += dropped;
        for (own, added) in [(&mut self.steps, steps), (&mut self.missing, missing)] {
            own.resize(own.len().max(added.len()), 0);
            own.iter_mut().zip(added).for_each(|(count, more)| *count += more);
        }
        self
    }

    /// Returns the total that a `stop_after` limit refers to.
    #[must_use]
    pub fn reached(&self, what: Reached) -> i64 {
        match what {
            Reached::Offered => self.offered,
            Reached::Shown => self.shown,
            Reached::Completed => self.completed,
            Reached::Dismissed => self.dismissed,
        }
    }
}
