//! How long to wait before the next attempt: anything up to a bound that doubles with each failure, so that those who failed together don't come back together. Does not wait
//! itself.

use std::time::Duration;

use rand::RngExt;

use crate::rng::rng;

/// Counts failed attempts.
#[derive(Clone, Copy, Debug)]
pub struct Backoff {
    first: Duration,
    longest: Duration,
    failed_count: u32,
}

impl Backoff {
    /// None has failed yet.
    #[must_use]
    pub const fn new(first: Duration, longest: Duration) -> Backoff {
        Backoff { first, longest, failed_count: 0 }
    }

    /// The bound of the next wait.
    pub fn next_bound(&mut self) -> Duration {
        let bound = self.first.saturating_mul(1 << self.failed_count.min(16)).min(self.longest);
        self.failed_count = self.failed_count.saturating_add(1);
        bound
    }

    /// The next wait.
    pub fn next_wait(&mut self) -> Duration {
        self.next_bound().mul_f64(rng().random_range(0.0..=1.0))
    }

    /// An attempt went well: start over.
    pub const fn reset(&mut self) {
        self.failed_count = 0;
    }

    /// How many have failed since.
    #[must_use]
    pub const fn failed_count(&self) -> u32 {
        self.failed_count
    }

    /// Whether this failure is worth a log line: the first, the second, the fourth and so on.
    #[must_use]
    pub const fn is_notable(&self) -> bool {
        self.failed_count.is_power_of_two() || self.failed_count == 0
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn waits_grow_to_their_bound_and_no_further() {
        let (first, longest) = (Duration::from_millis(50), Duration::from_secs(1));
        let mut backoff = Backoff::new(first, longest);
        for attempt in 0..100_u32 {
            assert!(backoff.next_wait() <= (first * (1 << attempt.min(10))).min(longest), "attempt {attempt}");
        }
        backoff.reset();
        assert!(backoff.next_wait() <= first);
    }
}
