//! How far a campaign is: each delivery counted once, whatever the outcome feed still has.

use serde::{Deserialize, Serialize};

use super::Reached;
use crate::ledger::model::reply::State;

/// Counts of people, on one shard or on all. Signed: a delivery may begin on one shard and end on another.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Totals {
    /// Named one by one.
    pub listed: i64,
    /// It is on its way to them, and was not offered yet.
    pub waiting: i64,
    /// They were offered it, and it is not settled.
    pub open: i64,
    /// They were ever offered it.
    pub offered: i64,
    /// They were ever shown it.
    pub shown: i64,
    pub completed: i64,
    pub dismissed: i64,
    pub expired: i64,
    pub withdrawn: i64,
    pub dropped: i64,
    /// How many have done each step.
    pub steps: Vec<i64>,
}

impl Totals {
    /// Nobody, in a campaign of so many steps.
    #[must_use]
    pub fn of_steps(steps: u8) -> Totals {
        Totals { steps: vec![0; usize::from(steps)], ..Totals::default() }
    }

    /// The people whose delivery is in a state.
    fn place(&mut self, state: State) -> &mut i64 {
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

    /// A delivery has come from one state to another.
    pub(crate) fn moved(&mut self, from: State, to: State) {
        *self.place(from) -= 1;
        *self.place(to) += 1;
        // A device may tell of it that was never offered it, by what it knows of its key.
        self.offered += i64::from(
            from == State::Queued && matches!(to, State::Offered | State::Shown | State::InProgress | State::Completed | State::Dismissed),
        );
    }

    /// Somebody has done the steps behind `from` up to `to`.
    pub(crate) fn stepped(&mut self, from: u8, to: u8) {
        self.steps.iter_mut().take(usize::from(to)).skip(usize::from(from)).for_each(|count| *count += 1);
    }

    /// The campaign was taken back: so is each delivery that is not settled.
    pub(crate) fn take_back(&mut self) {
        self.withdrawn += self.waiting + self.open;
        (self.waiting, self.open) = (0, 0);
    }

    /// These together with those of another shard.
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

    /// A count that can end a campaign.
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
