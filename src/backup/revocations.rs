//! Copies each node's revocations beside the backups, and reads them for a restore.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use futures_util::{StreamExt as _, TryStreamExt as _, stream};
use tokio::sync::watch;
use tracing::error;

use super::{BackupError, Location};
use crate::config::BackupUrl;
use crate::ledger::model::time::LedgerTime;
use crate::ledger::responses::revocation::Revocation;
use crate::shard::revocations::{self, FOLDER, Journal, NAME_START, RETENTION, end_of_segment};
use crate::util::backoff::Backoff;

/// The shortest time between two copies, which limits the requests during a burst of sign-outs.
const COPY_INTERVAL: Duration = Duration::from_secs(1);
const RETRY_DELAY_MAX: Duration = Duration::from_secs(60);
const DOWNLOADS_MAX: usize = 16;

/// Keeps the copy of one node's journal current.
pub(crate) struct Copier {
    pub url: String,
    pub journal: Arc<Journal>,
    pub node_uuid: String,
}

/// The directory of the backups, and the size of each segment that it has.
struct Destination {
    directory: Location,
    sizes: BTreeMap<String, u64>,
}

impl Copier {
    /// Runs until dropped. `failure` receives the error of the last attempt.
    pub(super) async fn run(self, failure: watch::Sender<Option<String>>) {
        let mut changes = self.journal.changes();
        let mut backoff = Backoff::new(COPY_INTERVAL, RETRY_DELAY_MAX);
        let mut destination = None;
        loop {
            changes.mark_unchanged();
            match self.copy(&mut destination).await {
                Ok(()) => {
                    failure.send_replace(None);
                    backoff.reset();
                    tokio::time::sleep(COPY_INTERVAL).await;
                    changes.changed().await.expect("the journal outlives its copier");
                }
                Err(error) => {
                    error!(%error, "cannot copy erasures and sign-outs beside the backups; retrying");
                    failure.send_replace(Some(error.to_string()));
                    tokio::time::sleep(backoff.next_bound()).await;
                }
            }
        }
    }

    /// Copies the segments that are new or have grown. The destination is listed only once.
    async fn copy(&self, destination: &mut Option<Destination>) -> Result<(), BackupError> {
        let source = Location::File(self.journal.folder().to_owned());
        for (name, size) in segments(&source).await? {
            let Destination { directory, sizes } = match destination {
                Some(destination) => destination,
                None => destination.insert(self.open_destination().await?),
            };
            let shared_name = revocations::shared_name(&name, &self.node_uuid);
            if sizes.get(&shared_name) != Some(&size) {
                let bytes = read_whole(&source.join(&name)).await?;
                write_segment(directory, &shared_name, &bytes).await?;
                sizes.insert(shared_name, bytes.len() as u64);
            }
        }
        Ok(())
    }

    async fn open_destination(&self) -> Result<Destination, BackupError> {
        let directory = Location::new(self.url.parse::<BackupUrl>().map_err(BackupError::Url)?)?;
        Ok(Destination { sizes: segments(&directory.join(FOLDER)).await?, directory })
    }
}

/// Replaces a segment atomically.
async fn write_segment(directory: &Location, name: &str, bytes: &[u8]) -> Result<(), BackupError> {
    let folder = directory.join(FOLDER);
    let file = folder.join(name);
    if let Location::S3(_) = directory {
        return write_whole(&file, bytes).await;
    }
    directory.require_directory().await?;
    folder.prepare_directory().await?;
    write_whole(&file.unfinished(), bytes).await?;
    file.unfinished().promote(&file, bytes.len() as u64).await.map(drop)
}

async fn write_whole(file: &Location, bytes: &[u8]) -> Result<(), BackupError> {
    let mut upload = file.upload().await?;
    upload.write(bytes).await?;
    upload.complete().await
}

async fn read_whole(file: &Location) -> Result<Vec<u8>, BackupError> {
    let mut download = file.download().await?;
    let mut bytes = Vec::new();
    while let Some(chunk) = download.next_chunk().await? {
        bytes.extend(chunk);
    }
    Ok(bytes)
}

/// Returns the name and size of each segment in a folder.
async fn segments(folder: &Location) -> Result<BTreeMap<String, u64>, BackupError> {
    let mut files = folder.list(NAME_START).await?;
    files.retain(|name, _| end_of_segment(name).is_some());
    Ok(files)
}

/// Reads all revocations in a data directory or beside backups.
///
/// # Errors
/// [`BackupError::Storage`], also for a damaged segment.
pub(crate) async fn read(directory: &Location) -> Result<BTreeSet<Revocation>, BackupError> {
    let folder = directory.join(FOLDER);
    let files = segments(&folder).await?.into_keys().map(|name| folder.join(&name));
    let read_segment = async |file: Location| {
        revocations::decode(&read_whole(&file).await?).ok_or_else(|| file.failed("read", "it is damaged, or from a later release"))
    };
    let mut found = BTreeSet::new();
    let mut reading = stream::iter(files).map(read_segment).buffer_unordered(DOWNLOADS_MAX);
    while let Some(revocations) = reading.try_next().await? {
        found.extend(revocations);
    }
    Ok(found)
}

/// Returns the segments that are past their retention and older than every backup, as paths below `directory`.
pub(super) async fn expired(directory: &Location, oldest_backup_ms: u64, now_ms: u64) -> Result<Vec<String>, BackupError> {
    let needed_since = LedgerTime(now_ms).before(RETENTION).min(LedgerTime(oldest_backup_ms));
    let names = segments(&directory.join(FOLDER)).await?.into_keys();
    let expired = names.filter(|name| end_of_segment(name).is_some_and(|ends_at| ends_at < needed_since));
    Ok(expired.map(|name| format!("{FOLDER}/{name}")).collect())
}
