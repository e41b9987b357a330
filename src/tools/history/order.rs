//! The happens-before order of entries.
//!
//! Entries from one process are ordered by index. Entries from different processes are ordered by timestamp, but only
//! if they are further apart than the clock error. Otherwise they are concurrent, and no rule may assume an order.

use super::record::{Entry, Event};

/// A file's start time has millisecond precision.
const ROUNDING_US: u64 = 1_000;

/// The order of a history's entries.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Order {
    /// The clock uncertainty. `None` if all entries come from one process.
    slack_us: Option<u64>,
}

/// A position in the order. Only comparable within one history.
pub type Moment = u64;

impl Order {
    #[must_use]
    pub fn of(entries: &[Entry]) -> Order {
        let several = entries.iter().any(|entry| entry.process != 0);
        let errors = entries.iter().filter_map(|entry| match &entry.what {
            Event::Run(run) => Some(run.clock_error_us),
            _ => None,
        });
        let worst = errors.max().unwrap_or(0).saturating_add(ROUNDING_US);
        Order { slack_us: several.then_some(worst.saturating_mul(2)) }
    }

    /// Returns whether the entries come from several processes.
    #[must_use]
    pub(crate) fn is_loose(self) -> bool {
        self.slack_us.is_some()
    }

    /// Returns the moment of the entry at index `position`. Moments never decrease with the index.
    #[must_use]
    pub(crate) fn moment(self, entries: &[Entry], position: usize) -> Moment {
        if self.is_loose() { entries[position].t } else { position as Moment }
    }

    /// Returns whether `first` definitely happened before `second`.
    #[must_use]
    pub(crate) fn is_before(self, first: Moment, second: Moment) -> bool {
        first.saturating_add(self.slack_us.unwrap_or(0)) < second
    }
}

/// A running maximum that can be queried for any moment by binary search.
#[derive(Clone, Debug, Default)]
pub(crate) struct Highest {
    /// Invariant: moments and values never decrease.
    steps: Vec<(Moment, u64)>,
}

impl Highest {
    /// Adds a value. `moment` must not be earlier than the previous one.
    pub fn push(&mut self, moment: Moment, value: u64) {
        if self.steps.last().is_none_or(|(_, highest)| value > *highest) {
            self.steps.push((moment, value));
        }
    }

    /// Returns the highest value that was definitely added before `moment`.
    #[must_use]
    pub fn before(&self, order: Order, moment: Moment) -> Option<u64> {
        let count = self.steps.partition_point(|(earlier, _)| order.is_before(*earlier, moment));
        Some(self.steps[count.checked_sub(1)?].1)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn highest_returns_the_earlier_maximum() {
        let mut highest = Highest::default();
        for (moment, value) in [(1, 5), (2, 3), (4, 8)] {
            highest.push(moment, value);
        }
        let order = Order::of(&[]);
        let found: Vec<Option<u64>> = (0..6).map(|moment| highest.before(order, moment)).collect();
        assert_eq!(found, [None, None, Some(5), Some(5), Some(5), Some(8)]);
    }
}
