//! Records that this node's files still contain erased users.
//!
//! Applying an erasure changes only the current state. The user remains in old snapshots, log entries and store files
//! until those are rewritten. One rewrite covers all erasures since the last one.

use std::fs::File;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::{Mutex, MutexGuard};
use std::time::Instant;

use super::files;
use crate::util::clock;

/// Tracks whether this node's files need a rewrite.
pub struct Erasures {
    /// A file that exists while a rewrite is needed. `None` with in-memory storage, which has no files.
    marker: Option<PathBuf>,
    /// Held while the marker changes.
    marking: Mutex<()>,
    /// Never held during I/O.
    pending: Mutex<Option<Pending>>,
}

#[derive(Clone, Copy)]
pub struct Pending {
    pub since: Instant,
    /// Counts the erasures, to detect those that arrive during a rewrite.
    pub count: u64,
    /// Whether an earlier run of this node left the marker. The erasure's real age is then unknown.
    pub is_inherited: bool,
}

impl Erasures {
    /// Reads the marker in a data directory.
    pub fn open(data_dir: Option<&Path>) -> Erasures {
        let marker = data_dir.map(|data_dir| data_dir.join("snapshots").join("erasure.pending"));
        let pending =
            marker.as_deref().filter(|marker| marker.exists()).map(|_| Pending { since: clock::monotonic(), count: 0, is_inherited: true });
        Erasures { marker, marking: Mutex::new(()), pending: Mutex::new(pending) }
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
