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
    /// A protected destination rejects deletes on purpose, so this alone is not a failed backup.
    #[error("cannot delete {location}: permission denied; hint: allow deletes, or expire old files with a lifecycle rule")]
    DeleteDenied { location: String },
    #[error("cannot copy shard {shard}: {cause}")]
    Shard { shard: ShardId, cause: String },
    /// The backup is damaged, or cannot be restored on this node.
    #[error(transparent)]
    Cut(crate::interfaces::backup::CutError),
    #[error(transparent)]
    Restore(RestoreError),
}
