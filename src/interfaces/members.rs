//! Cluster status and membership changes (drain and remove).
//!
//! `cluster` implements [`Members`], and the HTTP routes expose it. The data about a node is as old as its last report.

use async_trait::async_trait;
use serde::{Deserialize, Serialize};

use super::health::ClusterHealth;
use super::peers::NodeId;
use crate::ledger::model::ids::ShardId;

/// The nodes and shards of the cluster, as this node sees them.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ClusterView {
    /// Empty until the node has joined.
    pub cluster_id: String,
    /// Sorted by ID.
    pub nodes: Vec<NodeView>,
    /// All shards, sorted by number.
    pub shards: Vec<ShardView>,
    /// Sorted by name. Empty if no node has a zone.
    pub zones: Vec<ZoneView>,
    pub health: ClusterHealth,
}

/// A zone, and the groups that would lose their quorum with it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ZoneView {
    pub name: String,
    pub nodes: Vec<NodeId>,
    pub shards_at_risk: Vec<ShardId>,
    pub is_metadata_at_risk: bool,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NodeView {
    pub name: String,
    pub id: NodeId,
    /// Address for publishers and clients, as `host:port`.
    pub http: String,
    /// Address for other nodes, as `host:port`.
    pub cluster: String,
    pub state: NodeState,
    /// Number of shards that it leads.
    pub leaders: u32,
    /// Number of shards for which it is a voter or learner.
    pub replicas: u32,
    /// Number of client connections. `None` while the node is not reporting.
    pub connections: Option<u64>,
    /// How far its wall clock is ahead of cluster time. `None` if not reported.
    pub clock_offset_ms: Option<i64>,
    pub zone: Option<String>,
    /// Whether it serves clients and holds no replicas.
    pub is_edge: bool,
    /// Whether it is unreachable, and other nodes have taken over all its replicas and its metadata vote.
    pub is_replaced: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum NodeState {
    /// Accepted, but does not have all its assigned replicas yet.
    Joining,
    /// Serving.
    Ready,
    /// Reachable, but reports that it cannot serve.
    NotReady,
    /// Giving up its leaderships and connections, or about to stop. It may still have some.
    Draining,
    /// Being removed permanently.
    Leaving,
    /// Not sending heartbeats.
    Unreachable,
}

impl NodeState {
    pub const ALL: [NodeState; 6] =
        [NodeState::Joining, NodeState::Ready, NodeState::NotReady, NodeState::Draining, NodeState::Leaving, NodeState::Unreachable];
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ShardView {
    pub shard: ShardId,
    /// The owner, if known.
    pub leader: Option<NodeId>,
    pub term: u64,
    pub voters: Vec<NodeId>,
    pub learners: Vec<NodeId>,
    /// The last known applied index of the owner's ledger.
    pub applied_index: u64,
    pub users: u64,
    /// The number of entries by which the slowest replica lags. `None` while the leader is not reporting.
    pub lag: Option<u64>,
}

/// Why a membership change was not started.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error, Serialize, Deserialize)]
pub enum MembershipError {
    #[error("the cluster has no node with this name")]
    Unknown,
    /// A live node must be drained before it is removed.
    #[error("the node is alive and not drained; hint: drain it first")]
    NotDrained,
    /// Only a node that has joined can be drained. Safe to retry.
    #[error("the node has not finished joining; hint: try again in a second, or remove the node, which needs no drain yet")]
    StillJoining,
    /// No other node could store the shards.
    #[error("this is the last node that can store the shards; hint: join another node first")]
    LastNode,
    /// Too few of the shard's live voters would remain.
    #[error("shard {shard} would lose its quorum; hint: first restart its nodes that are down, including this one if it is down")]
    WouldLoseMajority { shard: ShardId },
    /// There is no quorum, or the result is unknown. Safe to retry, because changes are idempotent.
    #[error("the cluster cannot change its membership right now; hint: try again in a second")]
    Unavailable,
}

/// Reads and changes the cluster's membership. Works on any node.
#[async_trait]
pub trait Members: Send + Sync {
    /// Returns the current view. Cheap enough for many callers to poll every second.
    fn view(&self) -> ClusterView;

    /// Returns human-readable reasons why this node cannot serve: it has not joined, some shard has no known owner,
    /// its disk is stalled, or it is being drained or removed. Empty if the node is ready.
    fn not_ready(&self) -> Vec<String>;

    /// Like [`Members::not_ready`], but tolerates unknown owners as long as most shards have a known owner.
    fn cut_off(&self) -> Vec<String>;

    /// Returns human-readable warnings that affect neither this node's readiness nor the health verdict.
    fn warnings(&self) -> Vec<String> {
        Vec::new()
    }

    /// Returns human-readable warnings about the cluster without the named node.
    fn warnings_without(&self, _name: &str) -> Vec<String> {
        Vec::new()
    }

    /// Returns whether a drain or removal of the named node would fail with [`MembershipError::LastNode`].
    fn is_last_node(&self, _name: &str) -> bool {
        false
    }

    /// Starts moving leaderships and connections off a node. Its replicas stay until it is removed or restarted.
    ///
    /// Returns once the change is committed. The drain then continues independently of the caller. Idempotent.
    ///
    /// # Errors
    /// [`MembershipError`].
    async fn drain(&self, name: &str) -> Result<(), MembershipError>;

    /// Permanently removes a dead or drained node. Returns once the change is committed. The ID is never reused.
    ///
    /// # Errors
    /// [`MembershipError`].
    async fn remove(&self, name: &str) -> Result<(), MembershipError>;
}
