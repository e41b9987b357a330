//! Compares the wall clocks of all members, so that one wrong clock cannot distort ledger time.
//!
//! Each node queries a peer's clock when their link comes up and every few seconds afterwards. It logs a warning if its
//! own clock is off, but never sets a clock.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use bytes::Bytes;
use futures_util::future::join_all;
use metrics::gauge;
use tracing::{debug, info, warn};

use super::directory::Directory;
use super::format;
use crate::interfaces::peers::{Lane, NodeId, PeerResponder, Peers, Serve, Service};
use crate::runtime::Runtime;
use crate::telemetry::names;
use crate::util::clock::{self, Band, Reading};

/// How often peers are queried.
const INTERVAL: Duration = Duration::from_secs(5);
/// Slower responses are too imprecise, because the error is up to half the round trip. This also limits how long a new
/// leader waits before it assigns timestamps.
const REQUEST_TIMEOUT: Duration = Duration::from_millis(500);
/// The offset from the agreed time at which a warning is logged.
const OFF_MS: u64 = 1_000;

/// Compares clocks with peers and serves [`Service::Clock`].
pub struct WallClocks {
    directory: Arc<Directory>,
    peers: Arc<dyn Peers>,
    runtime: Runtime,
    /// The latest reading of each node, kept for as long as it is a member, even while it is unreachable.
    readings: Mutex<BTreeMap<NodeId, Reading>>,
    is_off: AtomicBool,
}

impl WallClocks {
    #[must_use]
    pub fn new(directory: Arc<Directory>, peers: Arc<dyn Peers>, runtime: Runtime) -> Arc<WallClocks> {
        Arc::new(WallClocks { directory, peers, runtime, readings: Mutex::default(), is_off: AtomicBool::new(false) })
    }

    /// Queries a node whose link came up. If it has no reading yet, local leaders do not start assigning timestamps
    /// until the query ends.
    pub(crate) fn met(self: &Arc<Self>, node: NodeId) {
        let first = (!self.readings().contains_key(&node)).then(clock::begin_query);
        let clocks = Arc::clone(self);
        self.runtime.consensus.spawn(async move {
            clocks.query(node).await;
            drop(first);
        });
    }

    /// Compares clocks periodically until dropped.
    pub async fn run(self: Arc<Self>) {
        loop {
            tokio::time::sleep(INTERVAL).await;
            join_all(self.directory.linked().into_iter().map(|node| self.query(node))).await;
            self.check_own_offset();
        }
    }

    /// Returns how far a member's clock is ahead of the agreed time, or `None` if there is no reading.
    #[must_use]
    pub fn offset_ms(&self, node: NodeId) -> Option<i64> {
        let own = clock::reading();
        let reading = if node == self.directory.node() { own } else { self.readings().get(&node).copied()? };
        Some(reading.saturating_sub(self.band().middle(own)))
    }

    async fn query(&self, node: NodeId) {
        let sent_ms = clock::monotonic_ms();
        let response = self.peers.ask(node, Lane::Raft, Service::Clock, Bytes::new(), REQUEST_TIMEOUT).await;
        let took_ms = clock::monotonic_ms().saturating_sub(sent_ms);
        // Earlier versions do not respond and are not counted.
        let Some(wall_ms) = response.ok().and_then(|body| format::decode::<u64>(&body).ok()) else { return };
        if u128::from(took_ms) <= REQUEST_TIMEOUT.as_millis() {
            self.readings().insert(node, clock::reading_of(wall_ms, sent_ms + took_ms / 2));
            clock::agree_on(self.band());
        }
    }

    fn band(&self) -> Band {
        let state = self.directory.meta().state();
        let mut readings = self.readings();
        // Until the metadata has arrived, every linked node counts as a member.
        readings.retain(|node, _| self.directory.is_reachable(*node) || state.members().any(|(member, _)| member == *node));
        Band::of(readings.values().copied())
    }

    fn check_own_offset(&self) {
        let offset_ms = self.offset_ms(self.directory.node()).unwrap_or_default();
        gauge!(names::CLOCK_OFFSET_SECONDS).set(offset_ms as f64 / 1_000.0);
        let is_off = offset_ms.unsigned_abs() >= OFF_MS;
        if is_off == self.is_off.swap(is_off, Ordering::Relaxed) {
            return;
        }
        if is_off {
            warn!(
                offset_ms,
                "this node's clock is off from the cluster clock used for ledger time; hint: check that ntp or chrony is running on this node"
            );
        } else {
            info!(offset_ms, "this node's clock agrees with the cluster again");
        }
    }

    fn readings(&self) -> MutexGuard<'_, BTreeMap<NodeId, Reading>> {
        self.readings.lock().expect("lock is not poisoned")
    }
}

impl Serve for WallClocks {
    fn told(&self, from: NodeId, _body: Bytes) {
        debug!(node = from.0, "dropped one-way message to the clock service");
    }

    fn asked(&self, _from: NodeId, _body: Bytes, responder: PeerResponder) {
        responder.send(format::encode(&clock::wall_ms()));
    }
}

#[cfg(test)]
mod tests;
