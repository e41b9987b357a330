//! Decides whether a lagging node is catching up, from repeated measurements of its backlog.
//!
//! The backlog is measured in bytes, because a node that is catching up can still fall behind in entries: it receives
//! ten large ones while a hundred small ones are added. Single measurements are unreliable while shards change their
//! owners, so each round of measurements counts with its median.

use crate::shard::BacklogSize;

/// With four measurements per second, a round takes five seconds.
const ROUND_SAMPLES: usize = 20;
/// A node has stopped catching up after this many rounds without a new smallest backlog.
const IDLE_ROUNDS_MAX: u32 = 3;
/// The limit while the node may be receiving a snapshot, which shows no progress until it is complete.
const SNAPSHOT_IDLE_ROUNDS_MAX: u32 = 120;

#[derive(Debug, Default)]
pub(super) struct BacklogTrend {
    samples: Vec<BacklogSize>,
    /// The medians of the last round, and of the round with the smallest backlog.
    last: BacklogSize,
    smallest: Option<BacklogSize>,
    /// The number of rounds since the smallest backlog.
    idle_rounds: u32,
}

impl BacklogTrend {
    pub(super) fn record(&mut self, size: BacklogSize) {
        self.samples.push(size);
        if self.samples.len() < ROUND_SAMPLES {
            return;
        }
        self.samples.sort_unstable();
        self.last = self.samples[ROUND_SAMPLES / 2];
        self.samples.clear();
        if self.smallest.is_none_or(|smallest| self.last < smallest) {
            self.smallest = Some(self.last);
            self.idle_rounds = 0;
        } else {
            self.idle_rounds += 1;
        }
    }

    /// Whether the backlog shrinks. That is assumed until enough rounds show otherwise.
    pub(super) fn is_shrinking(&self) -> bool {
        let idle_rounds_max = if self.last.purged_entries > 0 { SNAPSHOT_IDLE_ROUNDS_MAX } else { IDLE_ROUNDS_MAX };
        self.idle_rounds < idle_rounds_max
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the second at which the backlog no longer counts as shrinking, if that happens within 20 minutes.
    fn gives_up_at(size_at_sample: impl Fn(u64) -> BacklogSize) -> Option<u64> {
        let mut trend = BacklogTrend::default();
        let last_sample = (1..=4_800).find(|sample| {
            trend.record(size_at_sample(*sample));
            !trend.is_shrinking()
        });
        last_sample.map(|sample| sample / 4)
    }

    fn in_log(bytes: u64) -> BacklogSize {
        BacklogSize { purged_entries: 0, bytes }
    }

    #[test]
    fn shrinking_backlog_survives_wrong_measurements() {
        let size = |sample| match sample % 50 {
            1 | 2 => in_log(0),
            30 => in_log(u64::MAX),
            _ => in_log(1_000_000 - 100 * sample),
        };
        assert_eq!(gives_up_at(size), None);
    }

    #[test]
    fn constant_or_growing_backlog_ends_the_wait() {
        assert_eq!(gives_up_at(|_| in_log(1_000_000)), Some(20));
        assert_eq!(gives_up_at(|sample| in_log(1_000_000 + 100 * sample - sample % 3 * 500)), Some(20));
    }

    #[test]
    fn snapshot_gets_ten_minutes() {
        assert_eq!(gives_up_at(|sample| BacklogSize { purged_entries: 5_000, bytes: sample }), Some(605));
    }
}
