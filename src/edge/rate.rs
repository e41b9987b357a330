//! Token bucket rate limiting. The time is passed in, so the buckets also work with the simulation's clock.

use dashmap::DashMap;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::time::Duration;

use crate::ledger::model::ids::UserId;
use crate::protocol::frame::FRAME_MESSAGES_MAX;

/// The result of taking one token.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Verdict {
    Taken,
    /// Over the rate, so the request is rejected.
    Refused,
    /// The client kept sending after reaching the maximum debt, so the connection is closed.
    Ended,
}

/// A rate limit.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Rate {
    pub per_second: u32,
    /// The bucket's capacity.
    pub burst: u32,
    /// Each rejection adds one token of debt, up to this limit. With 0, rejections cost nothing.
    pub owed_max: u32,
}

impl Rate {
    /// The limit for client messages. The burst is two seconds' worth or one full frame, whichever is larger. The
    /// maximum debt is one second's worth.
    #[must_use]
    pub(crate) fn of_messages(per_second: u32) -> Rate {
        let frame = u32::try_from(FRAME_MESSAGES_MAX).unwrap_or(u32::MAX);
        Rate { per_second, burst: per_second.saturating_mul(2).max(frame), owed_max: per_second }
    }
}

/// A token bucket.
#[derive(Clone, Copy, Debug)]
pub struct Bucket {
    rate: Rate,
    /// In thousandths of a token.
    level: i64,
    filled_at_ms: u64,
}

const ONE_TOKEN: i64 = 1000;

impl Bucket {
    /// Creates a full bucket.
    #[must_use]
    pub fn new(rate: Rate, now_ms: u64) -> Bucket {
        Bucket { rate, level: ONE_TOKEN * i64::from(rate.burst), filled_at_ms: now_ms }
    }

    /// Takes one token.
    pub fn take(&mut self, now_ms: u64) -> Verdict {
        self.level = self.level_at(now_ms);
        self.filled_at_ms = now_ms;
        if self.level >= ONE_TOKEN {
            self.level -= ONE_TOKEN;
            return Verdict::Taken;
        }
        if self.rate.owed_max == 0 {
            return Verdict::Refused;
        }
        if self.level <= -ONE_TOKEN * i64::from(self.rate.owed_max) {
            return Verdict::Ended;
        }
        self.level -= ONE_TOKEN;
        Verdict::Refused
    }

    /// Returns whether a token is available that leaves half of the burst.
    pub(super) fn has_spare_token(&self, now_ms: u64) -> bool {
        self.level_at(now_ms) >= ONE_TOKEN * i64::from(self.rate.burst / 2 + 1)
    }

    /// Removes tokens without checking the level. Later calls to [`Bucket::take`] fail until the debt is repaid.
    pub(crate) fn charge(&mut self, count: u32) {
        self.level = self.level.saturating_sub(ONE_TOKEN * i64::from(count));
    }

    /// Returns the time from the last [`Bucket::take`] until a token is available.
    #[must_use]
    pub fn wait(&self) -> Duration {
        let missing = u64::try_from(ONE_TOKEN - self.level).unwrap_or(0);
        Duration::from_millis(missing.div_ceil(u64::from(self.rate.per_second.max(1))))
    }

    fn level_at(&self, now_ms: u64) -> i64 {
        let elapsed_ms = i64::try_from(now_ms.saturating_sub(self.filled_at_ms)).unwrap_or(i64::MAX);
        let filled = self.level.saturating_add(elapsed_ms.saturating_mul(i64::from(self.rate.per_second)));
        filled.min(ONE_TOKEN * i64::from(self.rate.burst))
    }

    fn is_full_at(&self, now_ms: u64) -> bool {
        self.level_at(now_ms) == ONE_TOKEN * i64::from(self.rate.burst)
    }
}

/// Number of buckets above which full ones are evicted.
const EVICTION_THRESHOLD: usize = 10_000;
/// Maximum number of buckets, and therefore of users who can post within one refill period. Visitors get half.
const BUCKETS_MAX: usize = 200_000;
/// Minimum interval between evictions.
const SWEEP_MS: u64 = 1_000;

/// Per-user buckets for messages posted outside a connection.
#[derive(Debug)]
pub(crate) struct Buckets {
    rate: Rate,
    buckets: DashMap<UserId, Bucket>,
    swept_at_ms: AtomicU64,
}

impl Buckets {
    #[must_use]
    pub fn new(per_second: u32) -> Buckets {
        Buckets { rate: Rate::of_messages(per_second), buckets: DashMap::new(), swept_at_ms: AtomicU64::new(0) }
    }

    /// Takes one token from a user's bucket.
    pub fn take(&self, user: &UserId, now_ms: u64) -> Verdict {
        if let Some(mut bucket) = self.buckets.get_mut(user) {
            return bucket.take(now_ms);
        }
        if self.buckets.len() >= EVICTION_THRESHOLD && self.is_sweep_due(now_ms) {
            self.buckets.retain(|_, bucket| !bucket.is_full_at(now_ms));
        }
        if self.buckets.len() >= if user.is_of_visitor() { BUCKETS_MAX / 2 } else { BUCKETS_MAX } {
            return Verdict::Refused;
        }
        self.buckets.entry(user.clone()).or_insert_with(|| Bucket::new(self.rate, now_ms)).take(now_ms)
    }

    /// A sweep scans all buckets, so only one caller runs it per interval.
    fn is_sweep_due(&self, now_ms: u64) -> bool {
        let swept_at_ms = self.swept_at_ms.load(Relaxed);
        now_ms.saturating_sub(swept_at_ms) >= SWEEP_MS && self.swept_at_ms.compare_exchange(swept_at_ms, now_ms, Relaxed, Relaxed).is_ok()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn burst_is_accepted_then_rejected_then_closed() {
        let mut bucket = Bucket::new(Rate::of_messages(200), 0);
        let verdicts: Vec<Verdict> = (0..700).map(|_| bucket.take(0)).collect();
        assert!(verdicts[..400].iter().all(|verdict| *verdict == Verdict::Taken));
        assert!(verdicts[400..600].iter().all(|verdict| *verdict == Verdict::Refused));
        assert!(verdicts[600..].iter().all(|verdict| *verdict == Verdict::Ended));
    }

    #[test]
    fn visitors_leave_half_of_the_buckets_to_users() {
        let buckets = Buckets::new(1);
        let taken = (0..BUCKETS_MAX as u128).filter(|number| buckets.take(&UserId::of_visitor(*number), 0) == Verdict::Taken);
        assert_eq!((taken.count(), buckets.take(&UserId::parse("ann").unwrap(), 0)), (BUCKETS_MAX / 2, Verdict::Taken));
    }

    #[test]
    fn full_frame_is_accepted_at_any_rate() {
        let mut bucket = Bucket::new(Rate::of_messages(1), 0);
        assert!((0..FRAME_MESSAGES_MAX).all(|_| bucket.take(0) == Verdict::Taken));
        assert_eq!(bucket.take(0), Verdict::Refused);
    }

    #[test]
    fn steady_rate_is_never_rejected() {
        let mut bucket = Bucket::new(Rate::of_messages(50), 0);
        assert!((0..1_000).all(|message| bucket.take(message * 20) == Verdict::Taken));
    }

    #[test]
    fn bucket_refills_over_time() {
        let mut bucket = Bucket::new(Rate::of_messages(10), 0);
        for _ in 0..FRAME_MESSAGES_MAX + 5 {
            bucket.take(0);
        }
        assert_eq!(bucket.take(300), Verdict::Refused);
        assert_eq!(bucket.take(1_000), Verdict::Taken);
    }

    #[test]
    fn bucket_without_debt_reports_exact_wait() {
        let mut bucket = Bucket::new(Rate { per_second: 4, burst: 2, owed_max: 0 }, 0);
        let verdicts: Vec<Verdict> = (0..9).map(|_| bucket.take(0)).collect();
        assert_eq!((verdicts[1], &verdicts[2..]), (Verdict::Taken, &[Verdict::Refused; 7][..]));
        assert_eq!(bucket.wait(), Duration::from_millis(250));
        assert_eq!((bucket.take(249), bucket.take(250)), (Verdict::Refused, Verdict::Taken));
    }
}
