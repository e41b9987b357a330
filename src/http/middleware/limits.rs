//! API limits on concurrency, body size and publish rate per key. A request over a limit is rejected immediately, never
//! queued.

use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use metrics::counter;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

use crate::edge::rate::{Bucket, Rate, Verdict};
use crate::protocol::code::Code;
use crate::telemetry::names::LIMITED_TOTAL;
use crate::util::clock;

use super::auth::Caller;
use crate::http::problem::Problem;
use crate::http::request::body::BodyLimits;

/// The configured limits.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Bounds {
    /// Publishes per second per key, counting each bulk item. 0 disables the limit.
    pub publishes_per_second: u32,
    /// Maximum concurrent requests.
    pub requests_max: usize,
    /// Maximum concurrent bulk requests.
    pub batches_max: usize,
    /// Maximum concurrent outcome streams and long polls.
    pub feeds_max: usize,
    /// Maximum body size of a single publish.
    pub body_max_bytes: usize,
    /// Maximum body size of a bulk request.
    pub batch_max_bytes: usize,
    /// Deadline for receiving a request body.
    pub body_timeout: Duration,
}

impl Default for Bounds {
    fn default() -> Self {
        Bounds {
            publishes_per_second: 50_000,
            requests_max: 10_000,
            batches_max: 8,
            feeds_max: 64,
            body_max_bytes: 64 * 1024,
            batch_max_bytes: 64 * 1024 * 1024,
            body_timeout: Duration::from_secs(30),
        }
    }
}

impl Bounds {
    /// Returns the limits of a body that is not a bulk request.
    pub(crate) fn body(&self) -> BodyLimits {
        BodyLimits { max_bytes: self.body_max_bytes, timeout: self.body_timeout }
    }
}

/// Runtime state that enforces [`Bounds`].
pub struct Limits {
    pub bounds: Bounds,
    pub requests: Gate,
    pub batches: Gate,
    pub(crate) event_batches: Gate,
    pub feeds: Gate,
    pub(crate) lookups: Gate,
    pub(crate) lists: Gate,
    /// Anyone with a link can request a preview, so previews take none of the slots of `requests`.
    pub(crate) previews: Gate,
    /// One token bucket per key, by configuration index. Empty if there is no rate limit.
    publishers: Vec<Mutex<Bucket>>,
}

/// Minimum number of buckets, because keys can be added at runtime. Keys beyond the bucket count share buckets.
const BUCKETS_MIN: usize = 256;
/// Analytics batches allowed per bulk request slot. They are much smaller, and every application server sends them.
const EVENT_BATCHES_FACTOR: usize = 4;
const LOOKUPS_MAX: usize = 16;
/// Reading the largest list takes a core and a few hundred megabytes.
const LISTS_MAX: usize = 2;

impl Limits {
    /// Creates the state with all permits free and all buckets full.
    #[must_use]
    pub fn new(bounds: Bounds, key_count: usize) -> Limits {
        let per_second = bounds.publishes_per_second;
        let full = Bucket::new(Rate { per_second, burst: per_second, owed_max: 0 }, clock::monotonic_ms());
        Limits {
            requests: Gate::new("requests", bounds.requests_max),
            batches: Gate::new("batches", bounds.batches_max),
            event_batches: Gate::new("event_batches", bounds.batches_max.saturating_mul(EVENT_BATCHES_FACTOR)),
            feeds: Gate::new("feeds", bounds.feeds_max),
            lookups: Gate::new("lookups", LOOKUPS_MAX),
            lists: Gate::new("lists", LISTS_MAX),
            previews: Gate::new("previews", bounds.requests_max),
            publishers: (0..if per_second == 0 { 0 } else { key_count.max(BUCKETS_MIN) }).map(|_| Mutex::new(full)).collect(),
            bounds,
        }
    }

    /// Charges one publish to the caller's rate limit.
    ///
    /// # Errors
    /// [`Code::RateLimited`], with the time to wait before retrying.
    pub fn publish(&self, caller: &Caller) -> Result<(), Problem> {
        self.publish_batch(caller, 1)
    }

    /// Charges `count` publishes together. The batch is admitted if one token is available, and the rest becomes debt.
    /// Otherwise a batch larger than the bucket would fail at the same item on every retry.
    pub(crate) fn publish_batch(&self, caller: &Caller, count: usize) -> Result<(), Problem> {
        if self.publishers.is_empty() || count == 0 {
            return Ok(());
        }
        let bucket = &self.publishers[caller.key_index % self.publishers.len()];
        let wait = {
            let mut bucket = bucket.lock().unwrap_or_else(PoisonError::into_inner);
            if bucket.take(clock::monotonic_ms()) == Verdict::Taken {
                bucket.charge(u32::try_from(count - 1).unwrap_or(u32::MAX));
                return Ok(());
            }
            bucket.wait()
        };
        counter!(LIMITED_TOTAL, "limit" => "publishes").increment(1);
        let rate = self.bounds.publishes_per_second;
        Err(Problem::new(Code::RateLimited, format!("the key {:?} is limited to {rate} publishes per second", caller.name))
            .retry_after(wait))
    }
}

/// A concurrency limit that rejects instead of queueing.
pub struct Gate {
    name: &'static str,
    max: usize,
    free: Arc<Semaphore>,
}

/// A slot in a [`Gate`], released on drop.
pub struct Permit(#[expect(dead_code, reason = "only held for its `Drop`")] OwnedSemaphorePermit);

impl Gate {
    pub(crate) fn new(name: &'static str, max: usize) -> Gate {
        Gate { name, max, free: Arc::new(Semaphore::new(max.min(Semaphore::MAX_PERMITS))) }
    }

    /// Acquires a slot.
    ///
    /// # Errors
    /// [`Code::RateLimited`] if all slots are in use.
    pub fn enter(&self) -> Result<Permit, Problem> {
        Arc::clone(&self.free).try_acquire_owned().map(Permit).map_err(|_| {
            counter!(LIMITED_TOTAL, "limit" => self.name).increment(1);
            Problem::new(
                Code::RateLimited,
                format!("the limit of {} concurrent {} is reached; hint: try again in a second", self.max, self.name),
            )
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::config::Role;

    fn caller(key_index: usize) -> Caller {
        Caller { name: "shop".to_owned(), role: Role::Publish, key_index }
    }

    #[test]
    fn publish_rate_is_limited_per_key() {
        let limits = Limits::new(Bounds { publishes_per_second: 1, ..Bounds::default() }, 2);
        assert!(limits.publish(&caller(0)).is_ok());
        assert_eq!(limits.publish(&caller(0)).unwrap_err().code(), Code::RateLimited);
        assert!(limits.publish(&caller(1)).is_ok());
    }

    #[test]
    fn batch_larger_than_bucket_is_admitted_once() {
        let limits = Limits::new(Bounds { publishes_per_second: 1, ..Bounds::default() }, 1);
        assert!(limits.publish_batch(&caller(0), 10_000).is_ok());
        assert!(limits.publish_batch(&caller(0), 1).unwrap_err().retry_after_seconds().unwrap() > 9_000);
        assert!(limits.publish_batch(&caller(0), 0).is_ok());
    }

    #[test]
    fn zero_rate_disables_limit() {
        let limits = Limits::new(Bounds { publishes_per_second: 0, ..Bounds::default() }, 1);
        assert!((0..10_000).all(|_| limits.publish(&caller(0)).is_ok()));
    }

    #[test]
    fn gate_admits_up_to_its_limit() {
        let gate = Gate::new("feeds", 2);
        let first = gate.enter();
        let _second = gate.enter();
        assert!(gate.enter().is_err());
        drop(first);
        assert!(gate.enter().is_ok());
    }
}
