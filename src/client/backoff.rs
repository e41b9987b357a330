//! Reconnect delays: exponential backoff with full jitter, from 250 ms to 30 s.

use std::time::Duration;

use rand::RngExt;

const FIRST_MS: u64 = 250;
const MAX_MS: u64 = 30_000;

/// Computes the delay before each reconnect attempt. The caller does the waiting.
#[derive(Clone, Copy, Debug, Default)]
pub struct Backoff {
    failed_count: u32,
}

impl Backoff {
    /// Returns a random delay up to a limit that doubles with each call, and at least the server's `after_ms`.
    pub fn next_wait(&mut self, after_ms: u64) -> Duration {
        let limit_ms = FIRST_MS.saturating_mul(1 << self.failed_count.min(16)).min(MAX_MS);
        self.failed_count = self.failed_count.saturating_add(1);
        Duration::from_millis(rand::rng().random_range(0..=limit_ms).max(after_ms))
    }

    /// Restores the initial limit. Call this after a successful connection.
    pub fn reset(&mut self) {
        self.failed_count = 0;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn delay_is_capped_at_30_seconds() {
        let mut backoff = Backoff::default();
        for attempt in 0..100 {
            let limit_ms = (FIRST_MS << attempt.min(20)).min(MAX_MS);
            assert!(backoff.next_wait(0) <= Duration::from_millis(limit_ms), "attempt {attempt}");
        }
    }

    #[test]
    fn delay_is_at_least_what_the_server_requests() {
        assert!(Backoff::default().next_wait(800) >= Duration::from_millis(800));
    }
}
