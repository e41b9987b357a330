//! Rate limiting for repeated log messages.

use std::sync::atomic::{AtomicU64, Ordering};

use crate::util::clock;

const INTERVAL_MS: u64 = 10_000;

/// Allows one message every ten seconds.
#[derive(Debug, Default)]
pub struct LogThrottle {
    /// Earliest monotonic time of the next message. 0 before the first.
    next_ms: AtomicU64,
}

impl LogThrottle {
    pub const fn new() -> LogThrottle {
        LogThrottle { next_ms: AtomicU64::new(0) }
    }

    /// Returns whether to log now. Returning `true` starts the next interval.
    pub fn is_due(&self) -> bool {
        let now_ms = clock::monotonic_ms();
        let next_ms = self.next_ms.load(Ordering::Relaxed);
        now_ms >= next_ms && self.next_ms.compare_exchange(next_ms, now_ms + INTERVAL_MS, Ordering::Relaxed, Ordering::Relaxed).is_ok()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn throttle_allows_only_the_first_call() {
        let throttle = LogThrottle::default();
        assert!(throttle.is_due());
        assert!(!throttle.is_due());
    }
}
