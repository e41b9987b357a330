//! Reads shards from the data directories of stopped nodes, for a backup after the cluster has lost its quorum.
//!
//! The log is applied to its end, because the lost nodes may have committed entries that this node does not know to be
//! committed. Replaying changes the response store, so it works on a temporary copy.

use std::io::{self, Write};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use openraft::EntryPayload;

use super::export::write_shard;
use super::restore::empty_ledger;
use crate::ledger::Ledger;
use crate::ledger::model::ids::ShardId;
use crate::shard::data_dir::identity::{FolderLock, Identity, IdentityFile};
use crate::shard::erasure::Erasures;
use crate::shard::error::ShardError;
use crate::shard::log::disk::Disk;
use crate::shard::log::store::LogStore;
use crate::shard::log::swap::Swap;
use crate::shard::snapshot::format::Header;
use crate::shard::snapshot::store::SnapshotStore;
use crate::shard::state::content::{Content, Proposed};
use crate::shard::state::ledger_cell::LedgerCell;
use crate::shard::types::{LogId, SnapshotMeta};

/// The size of the log entries that are read at a time.
const READ_BYTES: u64 = 4 * 1024 * 1024;

/// Why the data directories cannot be backed up.
#[derive(Debug, thiserror::Error)]
pub enum DataDirError {
    #[error("{} holds no data of a cluster member; hint: name a node's node.data_dir, which contains node.json and log", .0.display())]
    NoData(PathBuf),
    #[error("{} and {} belong to different clusters; hint: name the directories of one cluster", .0.display(), .1.display())]
    OtherCluster(PathBuf, PathBuf),
    #[error("no directory has a replica of shard {0}; hint: add --from-data-dir for another node, or restore an earlier backup")]
    Missing(String),
    #[error("no directory has a readable replica of shard {shard}: {}", causes.join("; "))]
    Unreadable { shard: ShardId, causes: Vec<String> },
    #[error(transparent)]
    Directory(#[from] ShardError),
}

/// The locked data directory of a stopped node.
struct DataDir {
    path: PathBuf,
    log: Disk,
    _lock: FolderLock,
}

/// A shard's log in one directory.
struct Replica {
    directory: usize,
    last: LogId,
    purged: Option<LogId>,
}

/// The data directories of stopped nodes of one cluster. All methods block.
pub struct DataDirs {
    pub cluster_id: String,
    directories: Vec<DataDir>,
    /// The replicas of each shard, the most advanced log first.
    replicas: Vec<Vec<Replica>>,
    /// The directories and logs that cannot be read, and why.
    pub skipped: Vec<String>,
}

/// A shard after its whole log was applied.
pub struct RecoveredShard {
    pub directory: PathBuf,
    /// The time of the last entry, in ms since the Unix epoch.
    pub last_entry_ms: u64,
    /// Why replicas with a log at least as advanced were not used.
    pub skipped: Vec<String>,
    header: Header,
    ledger: Arc<LedgerCell>,
    snapshots: SnapshotStore,
    _copy: tempfile::TempDir,
}

impl DataDirs {
    /// Locks the directories and finds the replicas of every shard. `paths` must not be empty.
    ///
    /// # Errors
    /// [`DataDirError`].
    pub fn open(paths: &[PathBuf]) -> Result<DataDirs, DataDirError> {
        let first = identity_of(&paths[0])?;
        let (mut directories, mut skipped) = (Vec::new(), Vec::new());
        for path in paths {
            if identity_of(path)?.cluster_id != first.cluster_id {
                return Err(DataDirError::OtherCluster(paths[0].clone(), path.clone()));
            }
            let (lock, log) = (FolderLock::take(path)?, path.join("log"));
            Swap::of(&log).recover()?;
            if !log.exists() {
                return Err(DataDirError::NoData(path.clone()));
            }
            directories.push(DataDir { path: path.clone(), log: Disk::open(&log)?, _lock: lock });
        }
        let (mut replicas, mut missing) = (Vec::new(), Vec::new());
        for shard in (0..first.shards).map(ShardId) {
            let (mut found, mut causes) = (Vec::new(), Vec::new());
            for (directory, DataDir { log, .. }) in directories.iter().enumerate() {
                match log.load(shard, 0) {
                    Ok(loaded) => found.extend(loaded.tail.last().map(|last| Replica { directory, last, purged: loaded.tail.purged() })),
                    Err(error) => causes.push(cause_of(&error)),
                }
            }
            match (found.is_empty(), causes.is_empty()) {
                (true, true) => missing.push(shard.to_string()),
                (true, false) => return Err(DataDirError::Unreadable { shard, causes }),
                (false, _) => skipped.extend(causes),
            }
            found.sort_by_key(|replica| std::cmp::Reverse(replica.last));
            replicas.push(found);
        }
        if !missing.is_empty() {
            return Err(DataDirError::Missing(missing.join(", ")));
        }
        Ok(DataDirs { cluster_id: first.cluster_id, directories, replicas, skipped })
    }

    #[must_use]
    pub fn shard_count(&self) -> u16 {
        u16::try_from(self.replicas.len()).expect("the shard count fits in u16")
    }

    /// Replays the most advanced readable replica of a shard. Its files are copied into a folder under `scratch`.
    ///
    /// # Errors
    /// [`DataDirError::Unreadable`].
    pub fn recover(&self, shard: ShardId, scratch: &Path) -> Result<RecoveredShard, DataDirError> {
        let mut causes = Vec::new();
        for replica in &self.replicas[usize::from(shard.0)] {
            let directory = &self.directories[replica.directory];
            match directory.replay(shard, replica, scratch) {
                Ok(recovered) => return Ok(RecoveredShard { skipped: causes, ..recovered }),
                Err(error) => causes.push(format!("{}: {}", directory.path.display(), cause_of(&error))),
            }
        }
        Err(DataDirError::Unreadable { shard, causes })
    }
}

impl DataDir {
    fn replay(&self, shard: ShardId, replica: &Replica, scratch: &Path) -> Result<RecoveredShard, ShardError> {
        let folder = self.path.join("snapshots").join(shard.0.to_string());
        let failed = |what| {
            let path = folder.clone();
            move |source| ShardError::Io { what, path, source }
        };
        let copy = tempfile::tempdir_in(scratch).and_then(|copy| copy_folder(&folder, copy.path()).map(|()| copy));
        let copy = copy.map_err(failed("making a temporary copy of"))?;
        let ledger = Arc::new(empty_ledger());
        let (snapshots, meta) = SnapshotStore::open(shard, copy.path(), ledger.as_ref())?;
        let mut meta = meta.unwrap_or(SnapshotMeta { last_log_id: None, last_membership: Default::default() });
        if let Some(purged) = replica.purged.filter(|purged| Some(*purged) > meta.last_log_id) {
            return Err(ShardError::SnapshotMissing { path: folder.join("snapshot"), shard, purged: purged.index });
        }
        let snapshots = snapshots.with_responses(Arc::clone(&ledger), Arc::new(Erasures::open(None)))?;
        // A snapshot from a leader replaces a log that is behind it.
        while meta.last_log_id < Some(replica.last) {
            let next = meta.last_log_id.map_or(0, |last| last.index + 1);
            for entry in self.log.read(shard, next..replica.last.index + 1, READ_BYTES)? {
                if let EntryPayload::Normal(data) = entry.payload {
                    ledger.apply(data, Proposed::Elsewhere).map_err(failed("applying the log of"))?;
                }
                meta.last_log_id = Some(entry.log_id);
            }
            snapshots.persist_storage_effects().map_err(failed("applying the log of"))?;
        }
        let recovered = RecoveredShard {
            directory: self.path.clone(),
            last_entry_ms: ledger.read(Ledger::now).0,
            skipped: Vec::new(),
            header: Header { shard, meta },
            ledger,
            snapshots,
            _copy: copy,
        };
        // Find damaged responses now, while another replica can still be chosen.
        recovered.write(&mut io::sink()).map_err(failed("reading the responses in"))?;
        Ok(recovered)
    }
}

impl RecoveredShard {
    /// Writes the shard as it appears in a backup.
    ///
    /// # Errors
    /// Returns any error from `out` or from the response store.
    pub fn write(&self, out: &mut impl Write) -> io::Result<()> {
        let section = self.snapshots.responses().and_then(|responses| responses.section());
        write_shard(out, &self.header, self.ledger.freeze(), section).map(drop)
    }
}

fn identity_of(path: &Path) -> Result<Identity, DataDirError> {
    IdentityFile::read(path)?.and_then(|file| file.identity().cloned()).ok_or_else(|| DataDirError::NoData(path.to_owned()))
}

/// Removes the hint, which is meant for a node that still has a cluster to join.
fn cause_of(error: &ShardError) -> String {
    let text = error.to_string();
    text.split_once("; hint:").map_or(text.as_str(), |(cause, _)| cause).to_owned()
}

/// Copies the contents of `from`, if it exists, into the existing folder `to`.
fn copy_folder(from: &Path, to: &Path) -> io::Result<()> {
    if !from.exists() {
        return Ok(());
    }
    for entry in std::fs::read_dir(from)? {
        let entry = entry?;
        let target = to.join(entry.file_name());
        if entry.file_type()?.is_dir() {
            std::fs::create_dir(&target)?;
            copy_folder(&entry.path(), &target)?;
        } else {
            std::fs::copy(entry.path(), target)?;
        }
    }
    Ok(())
}
