//! Describes every backup in a directory, including those whose name the operator chose.

use super::catalog::UNFINISHED;
use super::{BackupError, BackupName, Location};
use crate::config::BackupUrl;
use crate::shard::backup::file::BackupReader;
use crate::shard::backup::restore::RestoreError;

/// A stored backup. Its contents have not been verified.
pub(crate) struct StoredBackup {
    pub file: Location,
    pub cluster_id: String,
    pub made_at_ms: u64,
    pub bytes: u64,
}

impl StoredBackup {
    /// Whether Engage chose the file's name.
    pub(crate) fn has_generated_name(&self) -> bool {
        self.file.to_string().rsplit('/').next().and_then(BackupName::parse).is_some()
    }
}

/// The backups in a directory: the files whose name ends in `.backup`, and other local files that begin like a backup.
#[derive(Default)]
pub(crate) struct Inventory {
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
        Inventory::or_empty(directory).await
    }

    /// Like [`Inventory::of`], but a missing directory is empty.
    pub(crate) async fn or_empty(directory: &Location) -> Result<Inventory, BackupError> {
        let mut inventory = Inventory::default();
        for (name, bytes) in directory.list("").await? {
            let file = directory.join(&name);
            let has_extension = name.ends_with(BackupUrl::EXTENSION);
            if !has_extension && !may_be_backup(&file, &name).await {
                continue;
            }
            match identify(&file, &name).await {
                Ok((cluster_id, made_at_ms)) => inventory.backups.push(StoredBackup { file, cluster_id, made_at_ms, bytes }),
                Err(error) if has_extension => inventory.unreadable.push(error),
                // The directory may hold other files.
                Err(_) => {}
            }
        }
        // A generated name comes before its copies.
        inventory.backups.sort_by_cached_key(|backup| std::cmp::Reverse((backup.made_at_ms, backup.has_generated_name())));
        Ok(inventory)
    }
}

/// Whether a file without the extension may be a backup. `engage backup` accepts any name for a local file.
async fn may_be_backup(file: &Location, name: &str) -> bool {
    let Location::File(path) = file else { return false };
    !name.ends_with(UNFINISHED) && tokio::fs::metadata(path).await.is_ok_and(|metadata| metadata.is_file())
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
