//! Exports a shard's applied state as a snapshot, for backups.

use async_trait::async_trait;
use bytes::Bytes;
use tokio::sync::mpsc;

use crate::ledger::model::ids::ShardId;

/// Limit on concurrent exports per node. Each export keeps a version of the ledger in memory until it has been read.
pub const EXPORTS_MAX: usize = 2;

/// Why this node cannot export a shard.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum BackupError {
    /// Only the owner exports a shard, so that the snapshot includes everything that was confirmed.
    #[error("another node owns the shard")]
    NotOwner,
    /// The shard has no leader or no quorum. Safe to retry.
    #[error("the shard is unavailable for reads; hint: try again in a second")]
    Unavailable,
}

/// Exports shards.
#[async_trait]
pub trait Backup: Send + Sync {
    /// Streams the snapshot of a shard that this node owns, in chunks.
    ///
    /// The snapshot includes everything confirmed before the call. It has an end marker, so truncation is detectable.
    /// Dropping the receiver cancels the export.
    ///
    /// # Errors
    /// [`BackupError`].
    async fn shard(&self, shard: ShardId) -> Result<mpsc::Receiver<Bytes>, BackupError>;
}
