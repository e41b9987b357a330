//! How fast anybody may go on: a token bucket, checked by plain arithmetic on times that come in, so that the simulation's clock counts too.

use dashmap::DashMap;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::time::Duration;

use crate::ledger::model::ids::UserId;
use crate::protocol::frame::FRAME_MESSAGES_MAX;

/// What becomes of one more.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Verdict {
    Taken,
    /// Too fast: it is refused.
    Refused,
    /// Refused for as much as may be owed, and still at it: the connection ends.
    Ended,
}

/// How much there may be.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Rate {
    pub per_second: u32,
    /// At once, after a rest.
    pub burst: u32,
    /// What is refused is owed, up to so much; 0: who is refused may try again for nothing.
    pub owed_max: u32,
}

impl Rate {
    /// Of a client's messages: two seconds' worth at once, or what one full frame holds; and no more than a second's worth of refused ones.
    #[must_use]
    pub fn of_messages(per_second: u32) -> Rate {
        let frame = u32::try_from(FRAME_MESSAGES_MAX).unwrap_or(u32::MAX);
        Rate { per_second, burst: per_second.saturating_mul(2).max(frame), owed_max: per_second }
    }
}

/// What is left of a rate.
#[derive(Clone, Copy, Debug)]
pub struct Bucket {
    rate: Rate,
    /// In thousandths.
    level: i64,
    filled_at_ms: u64,
}

const ONE: i64 = 1000;

impl Bucket {
    /// A full one.
    #[must_use]
    pub fn new(rate: Rate, now_ms: u64) -> Bucket {
        Bucket { rate, level: ONE * i64::from(rate.burst), filled_at_ms: now_ms }
    }

    /// Takes one at this time.
    pub fn take(&mut self, now_ms: u64) -> Verdict {
        self.level = self.level_at(now_ms);
        self.filled_at_ms = now_ms;
        if self.level >= ONE {
            self.level -= ONE;
            return Verdict::Taken;
        }
        if self.rate.owed_max == 0 {
            return Verdict::Refused;
        }
        if self.level <= -ONE * i64::from(self.rate.owed_max) {
            return Verdict::Ended;
        }
        self.level -= ONE;
        Verdict::Refused
    }

    /// How long after the last look there is one again.
    #[must_use]
    pub fn wait(&self) -> Duration {
        let missing = u64::try_from(ONE - self.level).unwrap_or(0);
        Duration::from_millis(missing.div_ceil(u64::from(self.rate.per_second.max(1))))
    }

    fn level_at(&self, now_ms: u64) -> i64 {
        let passed_ms = i64::try_from(now_ms.saturating_sub(self.filled_at_ms)).unwrap_or(i64::MAX);
        let filled = self.level.saturating_add(passed_ms.saturating_mul(i64::from(self.rate.per_second)));
        filled.min(ONE * i64::from(self.rate.burst))
    }

    fn is_full_at(&self, now_ms: u64) -> bool {
        self.level_at(now_ms) == ONE * i64::from(self.rate.burst)
    }
}

/// Users whose bucket is remembered before those that are full again are forgotten.
const BUCKETS_KEPT: usize = 10_000;
/// Most users who may post within the time in which a bucket fills up.
const BUCKETS_MAX: usize = 200_000;
/// Between two looks for buckets that are full again.
const SWEEP_MS: u64 = 1_000;

/// A bucket for each user who posts messages without a connection.
#[derive(Debug)]
pub struct Buckets {
    rate: Rate,
    buckets: DashMap<UserId, Bucket>,
    swept_at_ms: AtomicU64,
}

impl Buckets {
    /// All full.
    #[must_use]
    pub fn new(per_second: u32) -> Buckets {
        Buckets { rate: Rate::of_messages(per_second), buckets: DashMap::new(), swept_at_ms: AtomicU64::new(0) }
    }

    /// Takes one message of a user.
    pub fn take(&self, user: &UserId, now_ms: u64) -> Verdict {
        if let Some(mut bucket) = self.buckets.get_mut(user) {
            return bucket.take(now_ms);
        }
        if self.buckets.len() >= BUCKETS_KEPT && self.is_sweep_due(now_ms) {
            self.buckets.retain(|_, bucket| !bucket.is_full_at(now_ms));
        }
        if self.buckets.len() >= BUCKETS_MAX {
            return Verdict::Refused;
        }
        self.buckets.entry(user.clone()).or_insert_with(|| Bucket::new(self.rate, now_ms)).take(now_ms)
    }

    /// A sweep looks at all of them: one caller does it, now and then.
    fn is_sweep_due(&self, now_ms: u64) -> bool {
        let swept_at_ms = self.swept_at_ms.load(Relaxed);
        now_ms.saturating_sub(swept_at_ms) >= SWEEP_MS && self.swept_at_ms.compare_exchange(swept_at_ms, now_ms, Relaxed, Relaxed).is_ok()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_burst_is_taken_then_refused_then_ends_the_connection() {
        let mut bucket = Bucket::new(Rate::of_messages(200), 0);
        let verdicts: Vec<Verdict> = (0..700).map(|_| bucket.take(0)).collect();
        assert!(verdicts[..400].iter().all(|verdict| *verdict == Verdict::Taken));
        assert!(verdicts[400..600].iter().all(|verdict| *verdict == Verdict::Refused));
        assert!(verdicts[600..].iter().all(|verdict| *verdict == Verdict::Ended));
    }

    #[test]
    fn a_frame_as_full_as_it_may_be_is_taken_at_any_rate() {
        let mut bucket = Bucket::new(Rate::of_messages(1), 0);
        assert!((0..FRAME_MESSAGES_MAX).all(|_| bucket.take(0) == Verdict::Taken));
        assert_eq!(bucket.take(0), Verdict::Refused);
    }

    #[test]
    fn who_keeps_to_the_rate_is_never_refused() {
        let mut bucket = Bucket::new(Rate::of_messages(50), 0);
        assert!((0..1_000).all(|message| bucket.take(message * 20) == Verdict::Taken));
    }

    #[test]
    fn who_waits_is_taken_again() {
        let mut bucket = Bucket::new(Rate::of_messages(10), 0);
        for _ in 0..FRAME_MESSAGES_MAX + 5 {
            bucket.take(0);
        }
        assert_eq!(bucket.take(300), Verdict::Refused);
        assert_eq!(bucket.take(1_000), Verdict::Taken);
    }

    #[test]
    fn who_owes_nothing_is_told_when_to_come_again_and_taken_then() {
        let mut bucket = Bucket::new(Rate { per_second: 4, burst: 2, owed_max: 0 }, 0);
        let verdicts: Vec<Verdict> = (0..9).map(|_| bucket.take(0)).collect();
        assert_eq!((verdicts[1], &verdicts[2..]), (Verdict::Taken, &[Verdict::Refused; 7][..]));
        assert_eq!(bucket.wait(), Duration::from_millis(250));
        assert_eq!((bucket.take(249), bucket.take(250)), (Verdict::Refused, Verdict::Taken));
    }
}
