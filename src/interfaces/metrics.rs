//! Point-in-time node metrics for display: counters, latencies, links and memory. They contain no user IDs.

use std::collections::BTreeMap;

use async_trait::async_trait;
use serde::{Deserialize, Serialize};

use super::peers::NodeId;
use crate::ledger::model::ids::ShardId;

/// The metrics of one node. Counters start at zero when the process starts.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct NodeMetrics {
    /// The node's wall clock, in ms since the epoch.
    pub at: u64,
    /// Monotonic uptime, used to compute rates. Resets when the process restarts.
    pub up_ms: u64,
    pub version: String,
    pub counts: Counts,
    pub times: Latencies,
    /// Open client connections, by kind.
    pub connections: BTreeMap<String, u64>,
    pub links: Vec<LinkMetrics>,
    /// The shards that this node owns.
    pub shards: Vec<OwnedShardMetrics>,
    /// Raft groups that have failed permanently on this node.
    pub failed: Vec<ShardId>,
    pub memory_bytes: Option<u64>,
    pub open_files: Option<u64>,
    /// Space on the data directory's disk. `None` with in-memory storage.
    pub disk: Option<DiskMetrics>,
    pub bounds: ConfiguredLimits,
}

/// Event counters.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Counts {
    /// Publishes, by response status.
    pub publishes: BTreeMap<String, u64>,
    /// Acks and dismisses, by result.
    pub acks: BTreeMap<String, u64>,
    pub offers: u64,
    /// Rejections by a rate or size limit, by the name of the limit.
    pub limited: BTreeMap<String, u64>,
    /// Rejected credentials, by kind.
    pub refused: BTreeMap<String, u64>,
    /// Rejected peers, by reason.
    pub refused_peers: BTreeMap<String, u64>,
    /// Closed connections, by code.
    pub closed: BTreeMap<String, u64>,
    /// Connections whose deliveries were withdrawn because their lease expired without an owner.
    pub leases_run_out: u64,
    /// Offers of deliveries already confirmed as settled. Each is a violation of the delivery guarantee.
    pub redelivered: u64,
}

/// Non-cumulative counts for the latency buckets defined in `telemetry`, followed by an overflow bucket. Empty if there
/// are no samples.
pub type Histogram = Vec<u64>;

/// Latency histograms.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Latencies {
    /// From receiving a publish to its commit.
    pub publish: Histogram,
    /// From receiving an ack to its confirm.
    pub confirm: Histogram,
    /// From proposing an entry to its result, across all shards.
    pub commit: Histogram,
    /// One sync of the log.
    pub log_sync: Histogram,
}

/// The link to one other node.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct LinkMetrics {
    /// The name of the other node.
    pub node: String,
    pub is_up: bool,
    /// Number of links established. All but the first are reconnects.
    pub opened: u64,
    /// From a ping to its pong.
    pub round_trip: Histogram,
    pub queued_bytes: u64,
    pub in_bytes: u64,
    pub out_bytes: u64,
    /// Messages dropped because their lane was full.
    pub not_sent: u64,
}

/// A shard's metrics, as measured by its owner.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct OwnedShardMetrics {
    pub shard: ShardId,
    pub quorum_age_ms: u64,
    /// Commands waiting to be proposed.
    pub queued: u64,
    /// The number of entries by which each other replica lags.
    pub lags: Vec<(NodeId, u64)>,
    pub buffered_deliveries: u64,
    pub buffered_bytes: u64,
    pub ledger_bytes: u64,
    /// The sequence number of the newest outcome.
    pub outcomes: u64,
}

/// Space on the data directory's disk.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct DiskMetrics {
    pub free_bytes: u64,
    pub all_bytes: u64,
}

/// The configured limits that some metrics are compared with.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ConfiguredLimits {
    pub replication: u16,
    pub connections: u64,
    pub open_files: Option<u64>,
    pub ledger_bytes_per_shard: u64,
    pub shard_queue_commands: u64,
}

/// A member and its metrics.
#[derive(Clone, Debug, PartialEq)]
pub struct MemberMetrics {
    pub name: String,
    pub id: NodeId,
    /// `None` if the node did not respond in time.
    pub figures: Option<NodeMetrics>,
    /// How far its wall clock is ahead of this node's. Accurate to half the round-trip time.
    pub clock_ahead_ms: Option<i64>,
}

/// Collects this node's metrics.
#[async_trait]
pub(crate) trait LocalMetrics: Send + Sync {
    /// Returns the current metrics. Takes about a millisecond, on a thread other than the caller's.
    async fn measure(&self) -> NodeMetrics;
}

/// Collects the metrics of all nodes.
#[async_trait]
pub trait ClusterMetricsSource: Send + Sync {
    /// Returns this node's name.
    fn me(&self) -> String;
    /// Returns all members, including this node, in ID order. Each gets the same short timeout.
    async fn of_all(&self) -> Vec<MemberMetrics>;
}
