//! Tells a shard's changes from those of another history with the same numbers.
//!
//! After a rollback to copies of all disks, a shard numbers its changes from an earlier point again, and nothing tells
//! it so. Every start of a shard is a takeover, though, and each takeover has an ID of its own. Two histories therefore
//! agree up to a change exactly if the same takeover preceded that change in both.

use std::collections::VecDeque;

use serde::{Deserialize, Serialize};

/// The number of takeovers that a shard keeps. One that no change has followed does not count.
const TAKEOVERS_MAX: usize = 10_000;

#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
struct Takeover {
    id: u32,
    /// The number of the last change before this takeover.
    after: u64,
}

/// The newest takeovers, oldest first.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Takeovers(VecDeque<Takeover>);

impl Takeovers {
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Records a takeover that follows the change with the number `last`.
    pub fn record(&mut self, id: u32, last: u64) {
        // The first one also stands for the changes under earlier rules.
        let after = if self.0.is_empty() { 0 } else { last };
        if self.0.back().is_some_and(|previous| previous.after == after) {
            self.0.pop_back();
        }
        if self.0.len() == TAKEOVERS_MAX {
            self.0.pop_front();
        }
        self.0.push_back(Takeover { id, after });
    }

    /// Returns the ID of the last takeover before a change, or `None` if that is not known.
    pub fn id_before(&self, sequence: u64) -> Option<u32> {
        self.0.iter().rev().find(|takeover| takeover.after < sequence).map(|takeover| takeover.id)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_takeovers_with_changes_count_towards_the_limit() {
        let mut takeovers = Takeovers::default();
        takeovers.record(1, 5);
        for _ in 0..=TAKEOVERS_MAX {
            takeovers.record(2, 7);
        }
        assert_eq!([0, 1, 7, 8].map(|sequence| takeovers.id_before(sequence)), [None, Some(1), Some(1), Some(2)]);

        for last in (8..).take(TAKEOVERS_MAX - 1) {
            takeovers.record(3, last);
        }
        assert_eq!([7, 8, 9].map(|sequence| takeovers.id_before(sequence)), [None, Some(2), Some(3)]);
    }
}
