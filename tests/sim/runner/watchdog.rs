//! Detects a hung run. A run is hung when its virtual time stops advancing. Its total duration does not matter, because
//! that depends on the build and on the load of the machine.

/// Tracks when a run last made progress.
pub struct Watchdog {
    limit_ms: u64,
    progress: usize,
    progressed_at_ms: u64,
}

impl Watchdog {
    pub fn new(limit_ms: u64) -> Watchdog {
        Watchdog { limit_ms, progress: 0, progressed_at_ms: 0 }
    }

    /// Returns whether the counter `progress` has been unchanged for longer than the limit. `now_ms` is the real time
    /// since the start of the run.
    pub fn is_stalled(&mut self, progress: usize, now_ms: u64) -> bool {
        if progress != self.progress {
            (self.progress, self.progressed_at_ms) = (progress, now_ms);
        }
        now_ms - self.progressed_at_ms > self.limit_ms
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn slow_run_is_stalled_only_after_progress_stops() {
        let mut watchdog = Watchdog::new(100);
        assert!(!watchdog.is_stalled(0, 100));
        assert!(!watchdog.is_stalled(1, 5_000));
        assert!(!watchdog.is_stalled(1, 5_100));
        assert!(watchdog.is_stalled(1, 5_101));
    }
}
