//! Exponential backoff.

use std::time::Duration;

use rand::RngExt;

use crate::util::rng::rng;

/// Returns `first`, doubled for each earlier failure, but at most `longest`.
#[must_use]
pub(crate) fn exponential(first: Duration, longest: Duration, failed_count: u32) -> Duration {
    first.saturating_mul(2_u32.saturating_pow(failed_count)).min(longest)
}

/// Computes retry delays from the number of failed attempts. The caller does the waiting.
#[derive(Clone, Copy, Debug)]
pub struct Backoff {
    first: Duration,
    longest: Duration,
    failed_count: u32,
}

impl Backoff {
    /// Creates a backoff whose delay limit starts at `first` and doubles up to `longest`.
    #[must_use]
    pub const fn new(first: Duration, longest: Duration) -> Backoff {
        Backoff { first, longest, failed_count: 0 }
    }

    /// Records a failure and returns the upper limit of the next delay.
    pub(crate) fn next_bound(&mut self) -> Duration {
        let limit = exponential(self.first, self.longest, self.failed_count);
        self.failed_count = self.failed_count.saturating_add(1);
        limit
    }

    /// Records a failure and returns a random delay up to the current limit, so that callers that fail together do not
    /// retry together.
    pub fn next_wait(&mut self) -> Duration {
        self.next_bound().mul_f64(rng().random_range(0.0..=1.0))
    }

    /// Resets the backoff after a successful attempt.
    pub const fn reset(&mut self) {
        self.failed_count = 0;
    }

    /// Returns the number of failures since the last reset.
    #[must_use]
    pub(crate) const fn failed_count(&self) -> u32 {
        self.failed_count
    }

    /// Returns whether to log this failure. True when the failure count is zero or a power of two.
    #[must_use]
    pub(crate) const fn is_notable(&self) -> bool {
        self.failed_count.is_power_of_two() || self.failed_count == 0
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn delay_doubles_up_to_the_limit() {
        let delay_ms = |failed_count| exponential(Duration::from_millis(50), Duration::from_secs(1), failed_count).as_millis();
        assert_eq!([0, 1, 4, 5, u32::MAX].map(delay_ms), [50, 100, 800, 1_000, 1_000]);
    }

    #[test]
    fn delays_stay_within_limit() {
        let (first, longest) = (Duration::from_millis(50), Duration::from_secs(1));
        let mut backoff = Backoff::new(first, longest);
        for attempt in 0..100_u32 {
            assert!(backoff.next_wait() <= (first * (1 << attempt.min(10))).min(longest), "attempt {attempt}");
        }
        backoff.reset();
        assert!(backoff.next_wait() <= first);
    }
}
