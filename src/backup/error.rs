//! The errors of creating, listing and reading backups.

use crate::config::BackupUrlError;
use crate::ledger::model::ids::ShardId;
use crate::shard::backup::restore::RestoreError;

/// A failed backup operation. No message contains a credential.
#[derive(Debug, thiserror::Error)]
pub enum BackupError {
    #[error("the backup URL {0}")]
    Url(BackupUrlError),
    #[error("cannot {action} {location}: {cause}")]
    Storage { action: &'static str, location: String, cause: String },
    #[error("cannot copy shard {shard}: {cause}")]
    Shard { shard: ShardId, cause: String },
    /// The backup is damaged, or cannot be restored on this node.
    #[error(transparent)]
    Restore(RestoreError),
}
