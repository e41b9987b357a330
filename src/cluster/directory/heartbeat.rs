//! Node heartbeats, which carry a node's state and the shards that it owns. They are sent about once a second and
//! immediately after a change. Their echoed timestamps provide leases without synchronized clocks.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use serde::{Deserialize, Serialize};
use tokio::sync::watch;
use tracing::debug;

use super::Directory;
use crate::cluster::balancer::ops::GroupMembers;
use crate::cluster::format;
use crate::interfaces::members::NodeState;
use crate::interfaces::peers::{Lane, NodeId, PeerResponder, Peers, Serve, Service};
use crate::ledger::model::ids::{EdgeId, ShardId};
use crate::util::clock;

/// Minimum interval between heartbeats.
const MIN_INTERVAL: Duration = Duration::from_millis(5);
/// Heartbeat interval for a short period after a change such as a new link. Leases start at the echoed time, and the
/// first echo on a link is stale or missing.
const FAST_INTERVAL: Duration = Duration::from_millis(25);
const FAST_PERIOD: Duration = Duration::from_millis(250);
/// Maximum interval between heartbeats.
const LONGEST_INTERVAL_MS: u64 = 1_000;

/// The message that a node sends to each peer.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Heartbeat {
    /// The sender's monotonic time.
    pub sent_at_ms: u64,
    /// The latest timestamp from the receiver, read before the sender checked which shards it owns.
    pub echo: Option<Echo>,
    /// The part that is the same for all receivers.
    pub about: NodeReport,
}

/// A timestamp returned to the node that sent it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Echo {
    /// The run whose clock produced the timestamp.
    pub run: EdgeId,
    pub sent_at_ms: u64,
}

/// A node's state and the shards that it owns.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct NodeReport {
    pub run: EdgeId,
    pub http: String,
    pub cluster: String,
    /// The state as the node itself sees it.
    pub state: NodeState,
    /// Client connections.
    pub connection_count: u64,
    pub owned: BTreeMap<ShardId, Owned>,
}

impl Default for NodeReport {
    fn default() -> Self {
        let (run, state) = (EdgeId(0), NodeState::NotReady);
        NodeReport { run, http: String::new(), cluster: String::new(), state, connection_count: 0, owned: BTreeMap::new() }
    }
}

/// An owner's report on one shard.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Owned {
    /// The term in which the owner took over.
    pub term: u64,
    /// Time since a quorum last acknowledged the owner.
    pub quorum_age_ms: u64,
    pub members: GroupMembers,
    pub applied_index: u64,
    pub user_count: u64,
}

/// Supplies the local data for heartbeats.
pub(crate) trait LocalReport: Send + Sync {
    /// Returns the shards that this node currently owns.
    fn owned(&self) -> BTreeMap<ShardId, Owned>;
    /// Changes when this node gains or loses a shard.
    fn owned_changed(&self) -> watch::Receiver<u64>;
    /// Returns the number of client connections.
    fn connection_count(&self) -> u64;
}

/// Returns the heartbeat interval when nothing changes.
#[must_use]
pub fn interval(lease_ms: u64) -> Duration {
    Duration::from_millis((lease_ms / 10).clamp(10, LONGEST_INTERVAL_MS))
}

/// Sends and receives heartbeats.
pub(crate) struct Heartbeats {
    directory: Arc<Directory>,
    local: Arc<dyn LocalReport>,
    peers: Arc<dyn Peers>,
}

impl Heartbeats {
    /// Creates the service. Start it with [`Heartbeats::run`].
    #[must_use]
    pub fn new(directory: Arc<Directory>, local: Arc<dyn LocalReport>, peers: Arc<dyn Peers>) -> Heartbeats {
        Heartbeats { directory, local, peers }
    }

    /// Sends heartbeats until dropped.
    pub async fn run(self: Arc<Self>) {
        let mut owned = self.local.owned_changed();
        let mut state = self.directory.meta().watch();
        let mut news = self.directory.news();
        let interval = interval(self.directory.lease_ms());
        let mut fast_until = clock::monotonic() + FAST_PERIOD;
        let mut has_news = false;
        loop {
            // Send faster after a change: followers wait for a new owner to report their lag.
            if has_news || news.has_changed().unwrap_or(false) || owned.has_changed().unwrap_or(false) {
                fast_until = clock::monotonic() + FAST_PERIOD;
            }
            news.mark_unchanged();
            owned.mark_unchanged();
            state.mark_unchanged();
            self.send();
            tokio::time::sleep(MIN_INTERVAL).await;
            has_news = tokio::select! {
                Ok(()) = owned.changed() => true,
                Ok(()) = state.changed() => false,
                Ok(()) = news.changed() => true,
                () = tokio::time::sleep(if clock::monotonic() < fast_until { FAST_INTERVAL } else { interval }) => false,
            };
        }
    }

    /// Sends the current report to every linked node.
    fn send(&self) {
        let directory = &self.directory;
        // Read the timestamps before the quorum ages. Lease safety depends on this order; see `session::lease`.
        let now_ms = clock::monotonic_ms();
        let echoes = directory.echoes();
        let owned = self.local.owned();
        let about = directory.record_own_report(owned, self.local.connection_count(), now_ms);
        for (node, echo) in echoes {
            let heartbeat = Heartbeat { sent_at_ms: clock::monotonic_ms(), echo, about: about.clone() };
            // If sending fails, a later heartbeat or the next link catches the peer up.
            let _ = self.peers.tell(node, Lane::Raft, Service::Pulse, format::encode(&heartbeat));
        }
    }
}

impl Serve for Heartbeats {
    fn told(&self, from: NodeId, body: Bytes) {
        match format::decode::<Heartbeat>(&body) {
            Ok(heartbeat) => self.directory.record_heartbeat(from, heartbeat, clock::monotonic_ms()),
            Err(error) => debug!(node = from.0, %error, "failed to decode heartbeat"),
        }
    }

    fn asked(&self, from: NodeId, _body: Bytes, _responder: PeerResponder) {
        debug!(node = from.0, "dropped request to the heartbeat service");
    }
}
