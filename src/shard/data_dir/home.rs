//! A node's locked data directory and identity. It is opened before the shards start, so that the links to other nodes
//! can be set up in between.

use std::path::{Path, PathBuf};
use std::sync::atomic::AtomicU64;
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use tracing::error;

use super::identity::{FolderLock, Identity, IdentityFile};
use super::set_aside;
use crate::interfaces::peers::NodeId;
use crate::shard::error::ShardError;
use crate::shard::log::committer::{Committer, CommitterThread, Request};
use crate::shard::log::disk::Disk;
use crate::shard::log::high_water;
use crate::shard::log::raft_log::LogDisk;
use crate::shard::log::ram_disk::RamDisk;
use crate::shard::log::store::LogStore;
use crate::shard::log::swap::Swap;
use crate::util::blocking;

/// A node's data directory and identity. With `storage = "memory"` there is no directory, and every start creates a new
/// node.
pub struct Home {
    /// `None` with `storage = "memory"`.
    folder: Option<PathBuf>,
    /// The simulated disk for the log. All other files stay in `folder`.
    ram: Option<RamDisk>,
    /// `None` until the node bootstraps a cluster or starts to join one.
    stored: Mutex<Option<IdentityFile>>,
    lock: Mutex<Option<FolderLock>>,
    /// Opened when the shards start, so that a directory without an identity stays empty. `None` with in-memory
    /// storage.
    log: Mutex<Option<OpenLog>>,
}

struct OpenLog {
    disk: LogDisk,
    thread: CommitterThread,
}

impl Home {
    /// Locks the data directory and reads the node's identity. Blocks briefly.
    ///
    /// # Errors
    /// Returns [`ShardError`] if another process uses the directory or its contents are unusable.
    pub fn open(data_dir: Option<&Path>) -> Result<Home, ShardError> {
        Home::open_with(data_dir, None)
    }

    /// Opens the data directory of a simulated node, whose log is stored in `log`.
    ///
    /// # Errors
    /// As [`Home::open`].
    pub fn simulated(data_dir: &Path, log: RamDisk) -> Result<Home, ShardError> {
        Home::open_with(Some(data_dir), Some(log))
    }

    fn open_with(data_dir: Option<&Path>, ram: Option<RamDisk>) -> Result<Home, ShardError> {
        let (lock, stored) = match data_dir {
            Some(folder) => open(folder, ram.as_ref())?,
            None => (None, None),
        };
        let folder = data_dir.map(Path::to_owned);
        Ok(Home { folder, ram, stored: Mutex::new(stored), lock: Mutex::new(lock), log: Mutex::new(None) })
    }

    /// This node's identity, or `None` if it belongs to no cluster yet.
    #[must_use]
    pub fn identity(&self) -> Option<Identity> {
        self.stored().as_ref().and_then(IdentityFile::identity).cloned()
    }

    /// Whether a join has started and not yet completed.
    #[cfg(test)]
    pub(crate) fn is_joining(&self) -> bool {
        matches!(*self.stored(), Some(IdentityFile::Joining { .. }))
    }

    /// Bootstraps a single-node cluster, or returns the existing identity if the node already belongs to a cluster.
    /// Blocks for a sync.
    ///
    /// # Errors
    /// [`ShardError::Joining`], [`ShardError::ShardCount`] or an I/O error.
    pub fn found(&self, shard_count: u16) -> Result<Identity, ShardError> {
        let mut stored = self.stored();
        match &*stored {
            None => *stored = Some(self.persist(IdentityFile::found(shard_count))?),
            Some(IdentityFile::Joining { .. }) => return Err(ShardError::Joining { path: self.folder.clone().unwrap_or_default() }),
            Some(IdentityFile::Founding(_) | IdentityFile::Joined(_) | IdentityFile::Member(_)) => {}
        }
        let identity = stored.as_ref().and_then(IdentityFile::identity).cloned().ok_or(ShardError::NoCluster)?;
        if identity.shards != shard_count {
            let path = self.folder.clone().unwrap_or_default();
            return Err(ShardError::ShardCount { path, stored: identity.shards, configured: shard_count });
        }
        Ok(identity)
    }

    /// Abandons a join that no cluster has accepted, leaving the node without an identity.
    ///
    /// # Errors
    /// Returns an I/O error if `node.json` cannot be removed.
    pub(crate) fn give_up_join(&self) -> Result<(), ShardError> {
        let mut stored = self.stored();
        if matches!(*stored, Some(IdentityFile::Joining { .. })) {
            if let Some(folder) = &self.folder {
                IdentityFile::remove(folder)?;
            }
            *stored = None;
        }
        Ok(())
    }

    /// Returns the UUID for join requests. It is generated once and stored, so that an interrupted join resumes with
    /// the same UUID. Blocks for a sync.
    ///
    /// # Errors
    /// Returns an I/O error if `node.json` cannot be written.
    pub fn prepare_join(&self) -> Result<String, ShardError> {
        let mut stored = self.stored();
        if stored.is_none() {
            *stored = Some(self.persist(IdentityFile::join())?);
        }
        stored.as_ref().map(|stored| stored.node_uuid().to_owned()).ok_or(ShardError::NoCluster)
    }

    /// Records that a cluster has accepted this node. Idempotent. Blocks for a sync.
    ///
    /// # Errors
    /// [`ShardError::NoCluster`] if [`Home::prepare_join`] was not called, [`ShardError::OtherCluster`] or an I/O
    /// error.
    pub fn joined(&self, cluster_id: &str, node_id: NodeId, shard_count: u16) -> Result<Identity, ShardError> {
        let mut stored = self.stored();
        let node_uuid = stored.as_ref().ok_or(ShardError::NoCluster)?.node_uuid().to_owned();
        let identity = Identity { cluster_id: cluster_id.to_owned(), node_uuid, node_id, shards: shard_count };
        match stored.as_ref().and_then(IdentityFile::identity) {
            Some(known) if *known == identity => {}
            Some(known) => return Err(ShardError::OtherCluster { cluster_id: known.cluster_id.clone() }),
            None => *stored = Some(self.persist(IdentityFile::Joined(identity.clone()))?),
        }
        Ok(identity)
    }

    /// Whether this node was bootstrapped or restored and has not yet recorded that all groups are on disk.
    #[must_use]
    pub(crate) fn is_founding(&self) -> bool {
        matches!(*self.stored(), Some(IdentityFile::Founding(_)))
    }

    /// Records that all groups are on disk. From then on, a missing log counts as data loss and is never recreated.
    /// Blocks for a sync.
    pub(crate) fn founded(&self) -> Result<(), ShardError> {
        // Keep the directory locked during the write. Once unlocked, it may belong to another node.
        let lock = self.lock.lock().expect("lock poisoned");
        let is_closed = lock.is_none() && self.folder.is_some() && self.ram.is_none();
        let mut stored = self.stored();
        if let Some(IdentityFile::Founding(identity)) = &*stored
            && !is_closed
        {
            *stored = Some(self.persist(IdentityFile::Member(identity.clone()))?);
        }
        Ok(())
    }

    /// Opens the log. Returns `None` with in-memory storage.
    pub(crate) async fn open_log(&self) -> Result<Option<LogDisk>, ShardError> {
        let Some(path) = self.folder.as_ref().map(|folder| folder.join("log")) else { return Ok(None) };
        let (opening, ram) = (path.clone(), self.ram.clone());
        // A log is new only if nothing was ever acknowledged from it. A bootstrap node serves while it is still
        // `Founding`, so its high-water mark decides.
        let is_new = match &*self.stored() {
            Some(IdentityFile::Joined(_)) => true,
            Some(IdentityFile::Founding(_)) => high_water::is_blank(&path),
            _ => false,
        };
        let opened = blocking::run(move || {
            let store: Arc<dyn LogStore> = match ram {
                None => Arc::new(match Disk::open(&opening) {
                    Err(_) if is_new => recreate_disk(&opening)?,
                    opened => opened?,
                }),
                Some(ram) => {
                    ram.open();
                    Arc::new(ram)
                }
            };
            let (committer, thread) = Committer::start(store.clone())?;
            Ok(OpenLog { disk: LogDisk { store, committer }, thread })
        });
        // The database panics on some kinds of damage.
        let panicked = || Err(ShardError::Log { path, reason: "the database panicked while reading it".to_owned() });
        let log = opened.await.unwrap_or_else(|_| panicked())?;
        self.log_is_open()?;
        let disk = log.disk.clone();
        *self.log.lock().expect("lock poisoned") = Some(log);
        Ok(Some(disk))
    }

    /// The folder for temporary files. `None` with in-memory storage or a simulated disk.
    pub(crate) fn spill_folder(&self) -> Option<PathBuf> {
        self.folder.clone().filter(|_| self.ram.is_none())
    }

    /// The sync counter of the open log. `None` with in-memory storage.
    pub(crate) fn sync_count(&self) -> Option<Arc<AtomicU64>> {
        self.log.lock().expect("lock poisoned").as_ref().map(|log| log.disk.committer.sync_count())
    }

    /// Records that a joined node has a log. From then on, a missing log counts as data loss and is never recreated.
    fn log_is_open(&self) -> Result<(), ShardError> {
        let mut stored = self.stored();
        if let Some(IdentityFile::Joined(identity)) = &*stored {
            *stored = Some(self.persist(IdentityFile::Member(identity.clone()))?);
        }
        Ok(())
    }

    /// Syncs the log and unlocks the directory. Idempotent.
    pub(crate) async fn close(&self, timeout: Duration) {
        let log = self.log.lock().expect("lock poisoned").take();
        if let Some(log) = log {
            log.close(timeout).await;
        }
        self.lock.lock().expect("lock poisoned").take();
    }

    fn stored(&self) -> MutexGuard<'_, Option<IdentityFile>> {
        self.stored.lock().expect("lock poisoned")
    }

    fn persist(&self, stored: IdentityFile) -> Result<IdentityFile, ShardError> {
        if let Some(folder) = &self.folder {
            stored.write(folder)?;
        }
        Ok(stored)
    }
}

/// Replaces a database that cannot be opened because the process was killed while creating it.
fn recreate_disk(path: &Path) -> Result<Disk, ShardError> {
    std::fs::remove_dir_all(path).map_err(|source| ShardError::Io { what: "removing", path: path.to_owned(), source })?;
    Disk::open(path)
}

fn open(data_dir: &Path, ram: Option<&RamDisk>) -> Result<(Option<FolderLock>, Option<IdentityFile>), ShardError> {
    // Simulated nodes take no lock, because a crashed one would still hold it.
    let lock = if ram.is_some() { None } else { Some(FolderLock::take(data_dir)?) };
    let stored = IdentityFile::read(data_dir)?;
    let restoring = data_dir.join(set_aside::RESTORING);
    if stored.is_none() && restoring.exists() {
        return Err(ShardError::RestoreCutShort { path: restoring });
    }
    let log = data_dir.join("log");
    Swap::of(&log).recover()?;
    match (&stored, ram.map_or_else(|| log.exists(), RamDisk::is_used)) {
        // A log without an identity file belongs to some other node.
        (None, true) => {
            let reason = format!("file is missing, but {} exists", log.display());
            Err(ShardError::Identity { path: data_dir.join("node.json"), reason })
        }
        (Some(IdentityFile::Member(_)), false) => Err(ShardError::LogMissing { path: log }),
        _ => Ok((lock, stored)),
    }
}

impl OpenLog {
    async fn close(self, timeout: Duration) {
        let OpenLog { disk, thread } = self;
        disk.committer.send(Request::Stop).await.ok();
        let closed = async move {
            thread.join().await;
            let store = disk.store;
            blocking::run(move || store.close()).await
        };
        if tokio::time::timeout(timeout, closed).await.is_err() {
            error!("timed out closing the Raft log");
        }
    }
}
