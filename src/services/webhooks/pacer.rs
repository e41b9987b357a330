//! Limits the rate of this node's chat messages per URL, because several webhooks and their tests can share a channel.

use std::collections::BTreeMap;
use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant};

use xxhash_rust::xxh3::xxh3_64;

use crate::util::clock;

/// Slack accepts one message per second. The margin allows for varying latency.
pub(super) const CHAT_INTERVAL: Duration = Duration::from_millis(1_100);

/// The next free time of each recently used URL, by hash.
#[derive(Default)]
pub(super) struct Pacer(Mutex<BTreeMap<u64, Instant>>);

impl Pacer {
    /// Waits until a message may be sent to `url`. Returns `false` immediately if that would take longer than `limit`.
    pub(super) async fn wait(&self, url: &str, limit: Duration) -> bool {
        let delay = {
            let now = clock::monotonic();
            let mut by_url = self.0.lock().unwrap_or_else(PoisonError::into_inner);
            by_url.retain(|_, free_at| *free_at > now);
            let free_at = by_url.entry(xxh3_64(url.as_bytes())).or_insert(now);
            let delay = free_at.saturating_duration_since(now);
            if delay > limit {
                return false;
            }
            *free_at += CHAT_INTERVAL;
            delay
        };
        tokio::time::sleep(delay).await;
        true
    }
}
