//! Records that this node's files still contain erased users.
//!
//! Applying an erasure changes only the current state. The user remains in old snapshots, log entries and store files
//! until those are rewritten. One rewrite covers all erasures since the last one.
//!
//! Data that a restore or a join has set aside is never rewritten or deleted, because it can be the only copy of recent
//! answers. An erasure therefore stays pending for each such folder until an operator deletes it.

use std::fs::File;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Instant;

use tracing::warn;

use super::data_dir::set_aside;
use super::error::ShardError;
use super::files;
use super::revocations::Journal;
use crate::ledger::responses::revocation::Revocation;
use crate::util::clock;

/// Tracks whether this node's files need a rewrite.
pub struct Erasures {
    /// A file that exists while a rewrite is needed. `None` with in-memory storage, which has no files.
    marker: Option<PathBuf>,
    /// Held while the marker changes.
    marking: Mutex<()>,
    /// Never held during I/O.
    pending: Mutex<Option<Pending>>,
    /// `None` with in-memory storage.
    pub journal: Option<Arc<Journal>>,
    /// Never held during I/O.
    set_aside: Mutex<Vec<SetAsideData>>,
}

/// A folder of data that was set aside.
#[derive(Clone)]
struct SetAsideData {
    folder: PathBuf,
    /// Since when this process knows that the folder may hold erased data.
    blocked_since: Option<Instant>,
}

fn marker_in(data_dir: &Path) -> PathBuf {
    data_dir.join("snapshots").join("erasure.pending")
}

#[derive(Clone, Copy)]
pub struct Pending {
    pub since: Instant,
    /// Counts the erasures, to detect those that arrive during a rewrite.
    pub count: u64,
    /// Whether an earlier run of this node left the marker. The erasure's real age is then unknown.
    pub is_inherited: bool,
}

/// Leaves the marker in data that was set aside.
fn mark(data_dir: &Path) -> io::Result<()> {
    let marker = marker_in(data_dir);
    std::fs::create_dir_all(data_dir.join("snapshots"))?;
    File::create(&marker)?;
    files::sync_folder(&marker)
}

impl Erasures {
    /// Tracks nothing, because there are no files to rewrite.
    pub fn none() -> Erasures {
        Erasures { marker: None, marking: Mutex::new(()), pending: Mutex::new(None), journal: None, set_aside: Mutex::default() }
    }

    /// Reads the markers in a data directory and in the data that was set aside there.
    pub fn open(data_dir: Option<&Path>) -> Result<Erasures, ShardError> {
        let Some(data_dir) = data_dir else { return Ok(Erasures::none()) };
        let marker = marker_in(data_dir);
        let pending = marker.exists().then(|| Pending { since: clock::monotonic(), count: 0, is_inherited: true });
        let unlisted = |source| ShardError::Io { what: "listing", path: data_dir.join(set_aside::FOLDER), source };
        let read_marker = |folder: PathBuf| SetAsideData { blocked_since: marker_in(&folder).exists().then(clock::monotonic), folder };
        let set_aside = set_aside::folders(data_dir).map_err(unlisted)?.into_iter().map(read_marker).collect();
        Ok(Erasures {
            marker: Some(marker),
            marking: Mutex::new(()),
            pending: Mutex::new(pending),
            journal: Some(Arc::new(Journal::in_data_dir(data_dir))),
            set_aside: Mutex::new(set_aside),
        })
    }

    /// Durably stores revocations, and marks the data that was set aside if they remove data. Blocks.
    pub fn record_revocations(&self, revocations: &[Revocation]) -> io::Result<()> {
        let Some(journal) = self.journal.as_ref().filter(|_| !revocations.is_empty()) else { return Ok(()) };
        journal.append(revocations)?;
        if !revocations.iter().any(Revocation::removes_data) {
            return Ok(());
        }
        let _marking = self.marking.lock().expect("lock poisoned");
        let mut folders = self.remaining_set_aside();
        for data in folders.iter_mut().filter(|data| data.blocked_since.is_none()) {
            data.blocked_since = Some(clock::monotonic());
            // An operator may be deleting the folder, or have made it read-only. That must not stop the node.
            if let Err(error) = mark(&data.folder) {
                warn!(folder = %data.folder.display(), %error, "cannot record that data which was set aside has erased users");
            }
        }
        *self.set_aside() = folders;
        Ok(())
    }

    /// Forgets the folders that an operator has deleted. Blocks.
    pub fn check_set_aside(&self) {
        let _marking = self.marking.lock().expect("lock poisoned");
        let folders = self.remaining_set_aside();
        *self.set_aside() = folders;
    }

    /// Returns each folder of data that was set aside before an erasure, and since when that is known.
    pub fn blocked(&self) -> Vec<(PathBuf, Instant)> {
        self.set_aside().iter().filter_map(|data| Some((data.folder.clone(), data.blocked_since?))).collect()
    }

    fn remaining_set_aside(&self) -> Vec<SetAsideData> {
        let mut folders = self.set_aside().clone();
        folders.retain(|data| data.folder.exists());
        folders
    }

    fn set_aside(&self) -> MutexGuard<'_, Vec<SetAsideData>> {
        self.set_aside.lock().expect("lock poisoned")
    }

    /// Durably records that a rewrite is needed. Call this before a snapshot covers the erasure, because a restart then
    /// no longer replays it. Blocks.
    pub fn record(&self) -> io::Result<()> {
        let Some(marker) = &self.marker else { return Ok(()) };
        let _marking = self.marking.lock().expect("lock poisoned");
        if self.pending().is_none() {
            File::create(marker)?;
            files::sync_folder(marker)?;
        }
        self.pending().get_or_insert(Pending { since: clock::monotonic(), count: 0, is_inherited: false }).count += 1;
        Ok(())
    }

    /// Records that a rewrite covered the erasures up to `count`. Blocks.
    pub fn finish(&self, count: u64, started: Instant) -> io::Result<()> {
        let _marking = self.marking.lock().expect("lock poisoned");
        let later = self.pending().filter(|pending| pending.count != count);
        if later.is_none() {
            self.marker.as_deref().map_or(Ok(()), files::remove)?;
        }
        *self.pending() = later.map(|later| Pending { since: started, is_inherited: false, ..later });
        Ok(())
    }

    pub fn pending(&self) -> MutexGuard<'_, Option<Pending>> {
        self.pending.lock().expect("lock poisoned")
    }
}
