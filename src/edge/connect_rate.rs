//! Enforces `limits.connects_per_second`, and schedules the return of the clients that it turns away.

use rand::RngExt as _;

use super::rate::{Bucket, Rate, Verdict};
use crate::util::rng::rng;

/// The longest delay that a client is asked to wait.
const DELAY_MAX_MS: u64 = 60_000;

/// Admits new connections at a steady rate, with a burst of one second's worth.
#[derive(Debug)]
pub(super) struct ConnectRate {
    bucket: Bucket,
    interval_us: u64,
    /// The monotonic time at which the last rejected client was asked to return.
    last_slot_us: u64,
}

impl ConnectRate {
    /// Returns `None` for a rate of 0, which means no limit.
    pub(super) fn new(per_second: u32, now_ms: u64) -> Option<ConnectRate> {
        let interval_us = 1_000_000_u64.checked_div(per_second.into())?;
        Some(ConnectRate { bucket: Bucket::new(Rate { per_second, burst: per_second, owed_max: 0 }, now_ms), interval_us, last_slot_us: 0 })
    }

    /// Returns whether a visitor is admitted. Half of the burst and all retry slots are reserved for users.
    pub(super) fn admits_visitor(&mut self, now_ms: u64) -> bool {
        self.bucket.has_spare_token(now_ms) && self.bucket.take(now_ms) == Verdict::Taken
    }

    /// Returns `None` if a connection is admitted, or else the client's retry delay in ms. Each rejected client gets the
    /// next free slot, so that together they return at the permitted rate.
    pub(super) fn delay_ms(&mut self, now_ms: u64) -> Option<u64> {
        if self.bucket.take(now_ms) == Verdict::Taken {
            return None;
        }
        let slot_us = self.last_slot_us.max(now_ms * 1_000) + self.interval_us;
        let delay_ms = slot_us.div_ceil(1_000) - now_ms;
        if delay_ms > DELAY_MAX_MS {
            return Some(rng().random_range(DELAY_MAX_MS / 2..=DELAY_MAX_MS));
        }
        self.last_slot_us = slot_us;
        Some(delay_ms)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rejected_clients_are_admitted_at_their_slot() {
        let mut rate = ConnectRate::new(100, 0).unwrap();
        let delays: Vec<u64> = (0..1_000).filter_map(|_| rate.delay_ms(0)).collect();
        assert_eq!((delays.len(), delays[0], delays[899]), (900, 10, 9_000));
        assert!(delays.into_iter().all(|at_ms| rate.delay_ms(at_ms).is_none()));
    }

    #[test]
    fn visitors_leave_half_of_the_burst_and_all_slots() {
        let mut rate = ConnectRate::new(100, 0).unwrap();
        assert_eq!((0..1_000).filter(|_| rate.admits_visitor(0)).count(), 50);
        assert_eq!((0..51).filter_map(|_| rate.delay_ms(0)).collect::<Vec<_>>(), [10]);
    }

    #[test]
    fn delay_is_limited() {
        let mut rate = ConnectRate::new(1, 0).unwrap();
        assert_eq!((0..1_000).filter_map(|_| rate.delay_ms(0)).max(), Some(DELAY_MAX_MS));
        assert!(ConnectRate::new(0, 0).is_none());
    }
}
