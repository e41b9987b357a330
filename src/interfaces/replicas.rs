//! State hashes of this node's replicas. Replicas that have applied the same entries have identical state.

use async_trait::async_trait;

use crate::ledger::model::ids::ShardId;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ReplicaState {
    pub shard: ShardId,
    /// Index of the last applied log entry.
    pub applied_index: u64,
    /// Hash of the ledger's snapshot at that index.
    pub state_hash: u64,
}

/// All replicas of this node.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ReplicaStates {
    /// This node's name.
    pub node: String,
    /// One per shard that this node is a member of, in shard order.
    pub replicas: Vec<ReplicaState>,
}

/// A replica is busy applying entries. Safe to retry.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("shard {0} is busy; hint: try again in a second")]
pub struct ReplicaBusy(pub ShardId);

/// Reports the state of this node's replicas.
#[async_trait]
pub trait Replicas: Send + Sync {
    /// Hashes every replica, off the apply path. Costs as much as a snapshot of every shard.
    ///
    /// # Errors
    /// [`ReplicaBusy`].
    async fn states(&self) -> Result<ReplicaStates, ReplicaBusy>;
}
