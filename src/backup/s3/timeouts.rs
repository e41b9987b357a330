//! The time limits and retries of S3 requests.
//!
//! The number of retries limits failures that come quickly, such as `503 SlowDown`, to about a minute. The timeouts
//! limit requests that hang. TCP reports a dead link after 30 seconds in any case.

use std::time::Duration;

use object_store::{BackoffConfig, RetryConfig};

pub(super) const RETRIES_MAX: usize = 30;
const BACKOFF: BackoffConfig = BackoffConfig { init_backoff: Duration::from_millis(500), max_backoff: Duration::from_secs(4), base: 2.0 };

/// The time limits for one kind of request.
#[derive(Clone, Copy)]
pub(super) struct Timeouts {
    /// The limit for one attempt, including both bodies.
    pub attempt: Duration,
    /// No retry begins later than this after the first attempt.
    retries: Duration,
}

impl Timeouts {
    /// Short, because a machine without a role gets no response from the instance metadata service.
    pub const CREDENTIALS: Timeouts = Timeouts { attempt: Duration::from_secs(10), retries: Duration::from_secs(10) };
    /// For requests without a large body, and for downloads, which resume after a timeout.
    pub const REQUESTS: Timeouts = Timeouts { attempt: Duration::from_secs(30), retries: Duration::from_secs(55) };
    /// A part cannot be resumed, so an attempt must last for a whole part on a slow link. A stalled part is retried
    /// once. Retries reuse their credentials, which may expire after five minutes.
    pub const UPLOADS: Timeouts = Timeouts { attempt: Duration::from_secs(240), retries: Duration::from_secs(270) };

    pub fn retry_config(self, max_retries: usize) -> RetryConfig {
        RetryConfig { backoff: BACKOFF, max_retries, retry_timeout: self.retries }
    }

    /// The longest time for a request with all its retries.
    pub const fn total(self) -> Duration {
        self.retries.saturating_add(BACKOFF.max_backoff).saturating_add(self.attempt)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::backup::s3::PART_BYTES;

    #[test]
    fn shortest_backoff_outlasts_15_seconds_of_errors() {
        for timeouts in [Timeouts::REQUESTS, Timeouts::UPLOADS] {
            let config = timeouts.retry_config(RETRIES_MAX);
            let shortest = config.backoff.init_backoff * u32::try_from(config.max_retries).unwrap();
            assert!(shortest.min(config.retry_timeout) >= Duration::from_secs(15));
            assert!(config.retry_timeout > timeouts.attempt, "a stalled request is retried");
        }
    }

    #[test]
    fn part_fits_its_timeout_at_300_kbit_per_second() {
        assert!(Timeouts::UPLOADS.attempt.as_secs() * 300_000 / 8 >= PART_BYTES as u64);
    }
}
