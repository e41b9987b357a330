//! Persists the last known disk state of the other members. After a restart of the whole cluster, this file is the only
//! way to detect a rolled-back disk.

use std::collections::BTreeMap;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use tracing::warn;

use super::member_addresses;
use crate::cluster::known_disks::{DiskState, KnownDisks};
use crate::config::Config;
use crate::interfaces::peers::NodeId;
use crate::ledger::model::ids::EdgeId;
use crate::util::blocking;

const FILE_NAME: &str = "disks.json";
const VERSION: u32 = 1;
/// The maximum age of the file after all nodes crash. A rollback by less than this goes undetected.
const WRITE_INTERVAL: Duration = Duration::from_secs(5);

#[derive(Serialize, Deserialize)]
struct StoredDiskStates {
    version: u32,
    disks: BTreeMap<NodeId, DiskState>,
}

/// The path of the file. `None` with in-memory storage, where every start creates a new node.
#[derive(Clone)]
pub(super) struct DiskStateFile(Option<PathBuf>);

impl DiskStateFile {
    pub(super) fn of(config: &Config) -> DiskStateFile {
        DiskStateFile(config.node.written_dir().map(|dir| dir.join(FILE_NAME)))
    }

    /// Loads the stored states for this run. An unreadable file counts as empty.
    pub(super) fn read(&self, run: EdgeId) -> Arc<KnownDisks> {
        let read = self.0.as_deref().map(read);
        let disks = read.unwrap_or_else(|| Ok(BTreeMap::new())).unwrap_or_else(|error| {
            warn!(file = FILE_NAME, %error, "cannot read the stored disk states of the other members");
            BTreeMap::new()
        });
        Arc::new(KnownDisks::new(run, disks))
    }

    /// Writes the states whenever they have changed. Runs until cancelled.
    pub(super) async fn persist(self, disks: Arc<KnownDisks>) {
        let mut stored = BTreeMap::new();
        loop {
            // Write early when a duplicate process is rejected. Otherwise, if this node crashed, a record older than
            // the duplicate's disk copy could let the duplicate in.
            disks.until_second_run(WRITE_INTERVAL).await;
            let now = disks.all();
            if now != stored {
                self.write(now.clone()).await;
                stored = now;
            }
        }
    }

    /// Writes the given states to the file.
    pub(super) async fn write(&self, disks: BTreeMap<NodeId, DiskState>) {
        let Some(path) = self.0.clone() else { return };
        let text = serde_json::to_vec_pretty(&StoredDiskStates { version: VERSION, disks }).expect("disk states are serializable");
        let written = blocking::run(move || member_addresses::write(&path, &text)).await;
        if let Err(error) = written.unwrap_or_else(|error| Err(io::Error::other(error))) {
            warn!(file = FILE_NAME, %error, "cannot store the disk states of the other members");
        }
    }
}

fn read(path: &Path) -> io::Result<BTreeMap<NodeId, DiskState>> {
    let text = match std::fs::read(path) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(BTreeMap::new()),
        read => read?,
    };
    let stored: StoredDiskStates = serde_json::from_slice(&text)?;
    if stored.version == VERSION { Ok(stored.disks) } else { Err(io::Error::other("the file was written by another version of engage")) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn rejected_disk_copy_is_detected_after_a_crash() {
        let folder = tempfile::tempdir().unwrap();
        let file = DiskStateFile(Some(folder.path().join(FILE_NAME)));
        let (member, disks) = (NodeId(3), file.read(EdgeId(1)));
        let original = |sync_count| DiskState { run: EdgeId(30), began_at: 1, sync_count };
        let copy = DiskState { run: EdgeId(31), began_at: 41, sync_count: 0 };
        tokio::spawn(file.clone().persist(Arc::clone(&disks)));
        disks.check(member, original(40)).unwrap();
        // Reject the copy just before the periodic write, which would record too old a state.
        tokio::time::sleep(WRITE_INTERVAL - Duration::from_millis(50)).await;
        disks.refused_second_run();
        tokio::time::sleep(Duration::from_millis(100)).await;
        disks.check(member, original(45)).unwrap();
        tokio::time::sleep(WRITE_INTERVAL / 5).await;
        assert!(file.read(EdgeId(2)).check(member, copy).is_err());
    }
}
