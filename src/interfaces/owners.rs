//! Which node owns each shard, and whether that owner's lease is still valid.

use std::time::Duration;

use tokio::sync::watch;

use super::peers::NodeId;
use crate::ledger::model::ids::{EdgeId, ShardId, UserId};
use crate::ledger::model::time::Millis;

/// A shard's owner. Equal values mean the same term over the same unbroken link, so no message between them was lost or
/// reordered.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Owner {
    pub node: NodeId,
    /// The Raft term in which it took over.
    pub term: u64,
    /// Sequence number of the link to that node, or 0 for the local node.
    pub link: u64,
}

/// A node's view of the owners of all shards.
pub trait Owners: Send + Sync {
    /// Returns this node's ID.
    fn me(&self) -> NodeId;
    fn shard_of(&self, user: &UserId) -> ShardId;
    /// Returns the owner with the newest term, or `None` if it is unknown, unreachable or its lease has expired.
    fn owner_of(&self, shard: ShardId) -> Option<Owner>;
    /// Whether a message from the owner in `term` may be acted on now: no newer term is known, and a quorum
    /// acknowledged the owner less than `cluster.lease` ago by this node's monotonic clock. Called for every message,
    /// so it must be cheap.
    fn is_valid(&self, shard: ShardId, term: u64) -> bool;
    /// Returns the remaining lease of connections attached in `term`, even if that owner is gone. The ledger does not
    /// reassign their deliveries until the lease expires. Zero for terms that ended long ago.
    fn lease_left(&self, shard: ShardId, term: u64) -> Duration;
    /// Estimates how much longer than usual a message was in transit, from the sender's process and monotonic send
    /// time. Zero if unknown.
    fn delay_of(&self, _node: NodeId, _run: EdgeId, _sent_at_ms: u64) -> Millis {
        Millis(0)
    }
    /// Returns a receiver that changes whenever an owner changes.
    fn changed(&self) -> watch::Receiver<u64>;
    /// Returns the name of the node that runs, or ran, as this edge.
    fn name_of_edge(&self, edge: EdgeId) -> Option<String>;
    fn name_of(&self, node: NodeId) -> Option<String>;
}
