//! Reads shards from the data directories of stopped nodes, for a backup after the cluster has lost its quorum.
//!
//! The log is applied to its end, because the lost nodes may have committed entries that this node does not know to be
//! committed. The directories are only read, because they may hold the last copy of the data. Opening a log or a
//! response store changes its files, so both are opened as temporary copies.

use std::fs::{File, Permissions, TryLockError};
use std::io::{self, Write};
use std::os::unix::fs::PermissionsExt as _;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use openraft::EntryPayload;
use tempfile::TempDir;

use super::restore::spilling_ledger;
use crate::ledger::Ledger;
use crate::ledger::model::ids::ShardId;
use crate::shard::data_dir::identity::{Identity, IdentityFile};
use crate::shard::erasure::Erasures;
use crate::shard::error::ShardError;
use crate::shard::log::disk::Disk;
use crate::shard::log::store::LogStore;
use crate::shard::log::swap::Swap;
use crate::shard::snapshot::format::{Header, write_shard};
use crate::shard::snapshot::store::SnapshotStore;
use crate::shard::state::content::{Content, Proposed};
use crate::shard::state::ledger_cell::LedgerCell;
use crate::shard::types::{LogId, SnapshotMeta};

/// The size of the log entries that are read at a time.
const READ_BYTES: u64 = 4 * 1024 * 1024;

/// Why the data directories cannot be backed up.
#[derive(Debug, thiserror::Error)]
pub(crate) enum DataDirError {
    #[error("{} holds no data of a cluster member; hint: name a node's node.data_dir, which contains node.json and log", .0.display())]
    NoData(PathBuf),
    #[error("{} and {} belong to different clusters; hint: name the directories of one cluster", .0.display(), .1.display())]
    OtherCluster(PathBuf, PathBuf),
    #[error("no directory has a replica of shard {0}; hint: add --from-data-dir for another node, or restore an earlier backup")]
    Missing(String),
    #[error("no directory has a readable replica of shard {shard}: {}", causes.join("; "))]
    Unreadable { shard: ShardId, causes: Vec<String> },
    #[error("cannot copy {} to a temporary directory; hint: check that it is readable, and that TMPDIR has enough space", path.display())]
    Copy { path: PathBuf, source: io::Error },
    #[error("{0}; hint: name the other directories without it")]
    Log(String),
    #[error(transparent)]
    Directory(#[from] ShardError),
}

/// The locked data directory of a stopped node.
struct DataDir {
    path: PathBuf,
    /// The log in `copy`.
    log: Disk,
    copy: TempDir,
    _lock: Option<File>,
}

/// A shard's log in one directory.
struct Replica {
    directory: usize,
    last: LogId,
    purged: Option<LogId>,
}

/// The data directories of stopped nodes of one cluster. All methods block.
pub(crate) struct DataDirs {
    pub cluster_id: String,
    directories: Vec<DataDir>,
    /// The replicas of each shard, the most advanced log first.
    replicas: Vec<Vec<Replica>>,
    /// The directories and logs that cannot be read, and why.
    pub skipped: Vec<String>,
}

/// A shard after its whole log was applied.
pub(crate) struct RecoveredShard {
    pub directory: PathBuf,
    /// The time of the last entry, in ms since the Unix epoch.
    pub last_entry_ms: u64,
    /// Why replicas with a log at least as advanced were not used.
    pub skipped: Vec<String>,
    header: Header,
    ledger: Arc<LedgerCell>,
    snapshots: SnapshotStore,
    _copy: TempDir,
}

impl DataDirs {
    /// Locks the directories, copies their logs to the temporary directory, and finds the replicas of every shard.
    /// `paths` must not be empty.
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
            directories.push(DataDir::open(path)?);
        }
        let (mut replicas, mut missing) = (Vec::new(), Vec::new());
        for shard in (0..first.shards).map(ShardId) {
            let (mut found, mut causes) = (Vec::new(), Vec::new());
            for (directory, DataDir { path, log, copy, .. }) in directories.iter().enumerate() {
                match log.load(shard, 0) {
                    Ok(loaded) => found.extend(loaded.tail.last().map(|last| Replica { directory, last, purged: loaded.tail.purged() })),
                    Err(error) => causes.push(cause_of(&error, copy.path(), path)),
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
                Err(error) => {
                    causes.push(format!("{}: {}", directory.path.display(), cause_of(&error, directory.copy.path(), &directory.path)))
                }
            }
        }
        Err(DataDirError::Unreadable { shard, causes })
    }
}

impl DataDir {
    fn open(path: &Path) -> Result<DataDir, DataDirError> {
        let lock = lock_for_reading(path)?;
        let original = Swap::of(&path.join("log")).current_path().to_owned();
        if !original.exists() {
            return Err(DataDirError::NoData(path.to_owned()));
        }
        let copy_log = || -> io::Result<TempDir> {
            let copy = tempfile::Builder::new().permissions(Permissions::from_mode(0o700)).tempdir()?;
            copy_tree(&original, &copy.path().join("log"))?;
            copy_tree(&path.join("log.witness"), &copy.path().join("log.witness"))?;
            Ok(copy)
        };
        let copy = copy_log().map_err(|source| DataDirError::Copy { path: original.clone(), source })?;
        let log = Disk::open(&copy.path().join("log")).map_err(|error| DataDirError::Log(cause_of(&error, copy.path(), path)))?;
        Ok(DataDir { path: path.to_owned(), log, copy, _lock: lock })
    }

    fn replay(&self, shard: ShardId, replica: &Replica, scratch: &Path) -> Result<RecoveredShard, ShardError> {
        let folder = self.path.join("snapshots").join(shard.0.to_string());
        let failed = |what| {
            let path = folder.clone();
            move |source| ShardError::Io { what, path, source }
        };
        let copy = tempfile::tempdir_in(scratch).and_then(|copy| copy_tree(&folder, copy.path()).map(|()| copy));
        let copy = copy.map_err(failed("making a temporary copy of"))?;
        let ledger = Arc::new(spilling_ledger(copy.path()));
        let (snapshots, meta) = SnapshotStore::open(shard, copy.path(), ledger.as_ref())?;
        let mut meta = meta.unwrap_or(SnapshotMeta { last_log_id: None, last_membership: Default::default() });
        if let Some(purged) = replica.purged.filter(|purged| Some(*purged) > meta.last_log_id) {
            return Err(ShardError::SnapshotMissing { path: folder.join("snapshot"), shard, purged: purged.index });
        }
        let snapshots = snapshots.with_responses(Arc::clone(&ledger), Arc::new(Erasures::none()))?;
        // A snapshot from a leader replaces a log that is behind it.
        while meta.last_log_id < Some(replica.last) {
            let next = meta.last_log_id.map_or(0, |last| last.index + 1);
            for entry in self.log.read(shard, next..replica.last.index + 1, READ_BYTES)? {
                if let EntryPayload::Normal(data) = entry.payload {
                    ledger.apply(data, Proposed::Elsewhere).map_err(failed("applying the log of"))?;
                }
                meta.last_log_id = Some(entry.log_id);
                snapshots.persist_storage_effects().map_err(failed("applying the log of"))?;
            }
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

/// Takes a shared lock, which keeps a node from starting and needs no write access. A directory without a lock file
/// is not in use.
fn lock_for_reading(folder: &Path) -> Result<Option<File>, ShardError> {
    let path = folder.join("lock");
    let locked = File::open(&path).map_err(TryLockError::Error).and_then(|file| file.try_lock_shared().map(|()| file));
    match locked {
        Ok(file) => Ok(Some(file)),
        Err(TryLockError::WouldBlock) => Err(ShardError::InUse { path: folder.to_owned() }),
        Err(TryLockError::Error(error)) if error.kind() == io::ErrorKind::NotFound => Ok(None),
        Err(TryLockError::Error(source)) => Err(ShardError::Io { what: "locking", path, source }),
    }
}

/// Names the original instead of its copy. Removes the hint, which is meant for a node that still has a cluster to
/// join.
fn cause_of(error: &ShardError, copy: &Path, original: &Path) -> String {
    let text = error.to_string().replace(&*copy.to_string_lossy(), &original.to_string_lossy());
    text.split_once("; hint:").map_or(text.as_str(), |(cause, _)| cause).to_owned()
}

/// Copies a file or a folder, if it exists. The copy is writable even if the original is not.
fn copy_tree(from: &Path, to: &Path) -> io::Result<()> {
    if from.is_dir() {
        std::fs::create_dir_all(to)?;
        for entry in std::fs::read_dir(from)? {
            let name = entry?.file_name();
            copy_tree(&from.join(&name), &to.join(&name))?;
        }
    } else if from.try_exists()? {
        io::copy(&mut File::open(from)?, &mut File::create(to)?)?;
    }
    Ok(())
}
