//! Exports a shard's applied state as a snapshot, for backups.

use async_trait::async_trait;
use bytes::Bytes;
use serde::{Deserialize, Serialize};
use tokio::sync::mpsc;

use crate::ledger::model::ids::ShardId;

/// Limit on concurrent exports per node. Each export keeps a version of the ledger in memory until it has been read.
pub(crate) const EXPORTS_MAX: usize = 2;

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
    /// An empty chunk means that the export failed. Dropping the receiver cancels the export.
    ///
    /// # Errors
    /// [`BackupError`].
    async fn shard(&self, shard: ShardId) -> Result<mpsc::Receiver<Bytes>, BackupError>;

    /// Confirms that this node owns the shard and has a quorum.
    ///
    /// # Errors
    /// [`BackupError`].
    async fn check(&self, _shard: ShardId) -> Result<(), BackupError> {
        Err(BackupError::Unavailable)
    }

    /// Stops proposing a shard's commands, and waits until those in flight are applied.
    ///
    /// # Errors
    /// [`BackupError`].
    async fn pause(&self, _shard: ShardId) -> Result<Box<dyn PausedShard>, BackupError> {
        Err(BackupError::Unavailable)
    }
}

/// A shard that commits nothing. Dropping this resumes it.
#[async_trait]
pub trait PausedShard: Send {
    /// Takes a view of the shard and its responses, and resumes it.
    ///
    /// # Errors
    /// Fails if another node may have owned the shard since it was paused.
    async fn freeze(self: Box<Self>) -> Result<FrozenShard, BackupError>;
}

/// A view of a shard. Calling it starts an export like that of [`Backup::shard`].
pub type FrozenShard = Box<dyn FnOnce() -> mpsc::Receiver<Bytes> + Send>;

/// Identifies a cut: a copy of every shard at the same moment. The reader of the backup chooses it at random.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct CutId(pub u64);

/// Why a cut cannot be taken or read.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum CutError {
    #[error("another node owns the shard")]
    NotOwner,
    /// Safe to retry.
    #[error("cannot pause all shards for the backup: {0}")]
    Unavailable(String),
    #[error("the shard's owner does not have this cut; hint: start again with shard 0 and a new cut")]
    Lost,
}

/// Exports the shards of a cut.
#[async_trait]
pub(crate) trait Cuts: Send + Sync {
    /// Streams a shard's part of a cut, once. The request for shard 0 takes the cut.
    ///
    /// # Errors
    /// [`CutError`].
    async fn export(&self, id: CutId, shard: ShardId, shard_count: u16) -> Result<mpsc::Receiver<Bytes>, CutError>;
}
