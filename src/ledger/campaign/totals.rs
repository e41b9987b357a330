//! Campaign totals. They count each delivery once and do not depend on outcome retention.

use serde::{Deserialize, Serialize};

use super::Reached;
use crate::ledger::model::reply::State;

/// A campaign's totals on one shard, or summed over shards. The counts are signed because a merge can move a delivery
/// to another shard.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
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
}

impl Totals {
    /// Returns zero totals for a campaign with this many steps.
    #[must_use]
    pub fn of_steps(steps: u8) -> Totals {
        Totals { steps: vec![0; usize::from(steps)], ..Totals::default() }
    }

    /// Returns the counter for deliveries in `state`.
    fn counter_mut(&mut self, state: State) -> &mut i64 {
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

    /// Counts all unsettled deliveries as withdrawn.
    pub(crate) fn withdraw_all(&mut self) {
        self.withdrawn += self.waiting + self.open;
        (self.waiting, self.open) = (0, 0);
    }

    /// Adds the totals of another shard.
    #[must_use]
    pub fn plus(mut self, other: &Totals) -> Totals {
        let Totals { listed, waiting, open, offered, shown, completed, dismissed, expired, withdrawn, dropped, steps } = other;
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
        self.steps.resize(self.steps.len().max(steps.len()), 0);
        self.steps.iter_mut().zip(steps).for_each(|(count, more)| *count += more);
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
