//! Describes every backup in a directory, including those whose name the operator chose.

use super::{BackupError, BackupName, Location};
use crate::config::BackupUrl;
use crate::shard::backup::file::BackupReader;
use crate::shard::backup::restore::RestoreError;

/// A stored backup. Its contents have not been verified.
pub struct StoredBackup {
    pub file: Location,
    pub cluster_id: String,
    pub made_at_ms: u64,
    pub bytes: u64,
}

/// The files in a directory whose name ends in `.backup`.
#[derive(Default)]
pub struct Inventory {
    /// Newest first.
    pub backups: Vec<StoredBackup>,
    /// One error for each file whose header is needed but unreadable.
    pub unreadable: Vec<BackupError>,
}

impl Inventory {
    /// Lists `directory`. Reads a backup's header only if its name is not a generated one.
    ///
    /// # Errors
    /// [`BackupError::Storage`].
    pub async fn of(directory: &Location) -> Result<Inventory, BackupError> {
        directory.require_directory().await?;
        let mut inventory = Inventory::default();
        for (name, bytes) in directory.list("").await?.into_iter().filter(|(name, _)| name.ends_with(BackupUrl::EXTENSION)) {
            let file = directory.join(&name);
            match identify(&file, &name).await {
                Ok((cluster_id, made_at_ms)) => inventory.backups.push(StoredBackup { file, cluster_id, made_at_ms, bytes }),
                Err(error) => inventory.unreadable.push(error),
            }
        }
        inventory.backups.sort_by_key(|backup| std::cmp::Reverse(backup.made_at_ms));
        Ok(inventory)
    }
}

/// Returns the cluster ID and the time of a backup.
async fn identify(file: &Location, name: &str) -> Result<(String, u64), BackupError> {
    if let Some(name) = BackupName::parse(name) {
        return Ok((name.cluster_id, name.made_at_ms));
    }
    file.read(|input| {
        let (_, header) = BackupReader::begin(input.bytes).map_err(|error| RestoreError::File { path: input.name, error })?;
        Ok((header.cluster_id, header.made_at_ms))
    })
    .await
}
