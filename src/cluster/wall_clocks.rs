//! Compares the wall clocks of all members, so that one that is wrong bends no ledger time: each node asks the others what theirs shows, when a link comes up and every few
//! seconds, and says when its own is off. Sets no clock.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use bytes::Bytes;
use futures_util::future::join_all;
use metrics::gauge;
use tokio::runtime::Handle;
use tracing::{debug, info, warn};

use super::directory::Directory;
use super::format;
use crate::clock::{self, Band, Reading};
use crate::ports::peers::{Lane, NodeId, PeerAnswer, Peers, Serve, Service};
use crate::telemetry::names;

/// The others are asked that often.
const INTERVAL: Duration = Duration::from_secs(5);
/// What comes later says little: half of the way there and back is unknown. Nor does a leader that has just started wait longer before it stamps time.
const PATIENCE: Duration = Duration::from_millis(500);
/// A clock that is further from what all agree on is off, and the operator is told.
const OFF_MS: u64 = 1_000;

/// See the head of this file. Serves [`Service::Clock`].
pub struct WallClocks {
    directory: Arc<Directory>,
    peers: Arc<dyn Peers>,
    runtime: Handle,
    /// The last word of each node. It counts until the node is no member any more, whether it is reached or not.
    readings: Mutex<BTreeMap<NodeId, Reading>>,
    is_off: AtomicBool,
}

impl WallClocks {
    /// Asks nobody before a link comes up.
    #[must_use]
    pub fn new(directory: Arc<Directory>, peers: Arc<dyn Peers>, runtime: Handle) -> Arc<WallClocks> {
        Arc::new(WallClocks { directory, peers, runtime, readings: Mutex::default(), is_off: AtomicBool::new(false) })
    }

    /// A link to a node came up. Until one that has never told its time has answered, no leader here begins to stamp any.
    pub fn met(self: &Arc<Self>, node: NodeId) {
        let first = (!self.readings().contains_key(&node)).then(clock::asking);
        let clocks = Arc::clone(self);
        self.runtime.spawn(async move {
            clocks.ask(node).await;
            drop(first);
        });
    }

    /// Goes on comparing, for as long as it is polled.
    pub async fn run(self: Arc<Self>) {
        loop {
            tokio::time::sleep(INTERVAL).await;
            join_all(self.directory.linked().into_iter().map(|node| self.ask(node))).await;
            self.judge();
        }
    }

    /// By how many ms the clock of a member is ahead of what all agree on; none of a node that has not told.
    #[must_use]
    pub fn offset_ms(&self, node: NodeId) -> Option<i64> {
        let own = clock::reading();
        let reading = if node == self.directory.node() { own } else { self.readings().get(&node).copied()? };
        Some(reading.saturating_sub(self.band().middle(own)))
    }

    async fn ask(&self, node: NodeId) {
        let asked_ms = clock::monotonic_ms();
        let answer = self.peers.ask(node, Lane::Raft, Service::Clock, Bytes::new(), PATIENCE).await;
        let took_ms = clock::monotonic_ms().saturating_sub(asked_ms);
        // A node of an earlier version has no answer, and is not counted.
        let Some(wall_ms) = answer.ok().and_then(|body| format::decode::<u64>(&body).ok()) else { return };
        if u128::from(took_ms) <= PATIENCE.as_millis() {
            self.readings().insert(node, clock::reading_of(wall_ms, asked_ms + took_ms / 2));
            clock::agree_on(self.band());
        }
    }

    fn band(&self) -> Band {
        let state = self.directory.meta().state();
        let mut readings = self.readings();
        // Before the cluster's state is known here, links say who is a member.
        readings.retain(|node, _| self.directory.is_reachable(*node) || state.members().any(|(member, _)| member == *node));
        Band::of(readings.values().copied())
    }

    fn judge(&self) {
        let offset_ms = self.offset_ms(self.directory.node()).unwrap_or_default();
        gauge!(names::CLOCK_OFFSET_SECONDS).set(offset_ms as f64 / 1_000.0);
        let is_off = offset_ms.unsigned_abs() >= OFF_MS;
        if is_off == self.is_off.swap(is_off, Ordering::Relaxed) {
            return;
        }
        if is_off {
            warn!(
                offset_ms,
                "this node's clock is off from the others', which ledger time goes by; hint: see that ntp or chrony runs here"
            );
        } else {
            info!(offset_ms, "this node's clock agrees with the others' again");
        }
    }

    fn readings(&self) -> MutexGuard<'_, BTreeMap<NodeId, Reading>> {
        self.readings.lock().expect("no holder panics")
    }
}

impl Serve for WallClocks {
    fn told(&self, from: NodeId, _body: Bytes) {
        debug!(node = from.0, "a question for the time that wants no answer is dropped");
    }

    fn asked(&self, _from: NodeId, _body: Bytes, answer: PeerAnswer) {
        answer.send(format::encode(&clock::wall_ms()));
    }
}

#[cfg(test)]
mod tests;
