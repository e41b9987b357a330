//! Keeps how far the disks of the other members were when they were last heard, over a restart: where all nodes were down, nobody else remembers.

use std::collections::BTreeMap;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use tracing::warn;

use super::roster;
use crate::blocking;
use crate::cluster::known_disks::{DiskState, KnownDisks};
use crate::config::Config;
use crate::ledger::model::ids::EdgeId;
use crate::ports::peers::NodeId;

const FILE_NAME: &str = "disks.json";
const VERSION: u32 = 1;
/// So old may the note be after a crash of all nodes: a disk that has gone back by less is then not found out.
const KEEP_EVERY: Duration = Duration::from_secs(5);

#[derive(Serialize, Deserialize)]
struct KeptNotes {
    version: u32,
    disks: BTreeMap<NodeId, DiskState>,
}

/// The note of a node. With `storage = "memory"` there is none, and need not be: there, every start is a new node.
#[derive(Clone)]
pub(super) struct DiskNotes(Option<PathBuf>);

impl DiskNotes {
    pub(super) fn of(config: &Config) -> DiskNotes {
        DiskNotes(config.node.written_dir().map(|dir| dir.join(FILE_NAME)))
    }

    /// What was noted, for this run. A note that can't be read tells nothing.
    pub(super) fn read(&self, run: EdgeId) -> Arc<KnownDisks> {
        let read = self.0.as_deref().map(read);
        let disks = read.unwrap_or_else(|| Ok(BTreeMap::new())).unwrap_or_else(|error| {
            warn!(file = FILE_NAME, %error, "how far the disks of the others were can't be read");
            BTreeMap::new()
        });
        Arc::new(KnownDisks::new(run, disks))
    }

    /// Notes it again and again, for as long as it is polled.
    pub(super) async fn keep(self, disks: Arc<KnownDisks>) {
        let mut kept = BTreeMap::new();
        loop {
            // A copy that waits for its turn must not get it from this node's crash, by a note that is older than the copy.
            disks.until_second_run(KEEP_EVERY).await;
            let now = disks.all();
            if now != kept {
                self.write(now.clone()).await;
                kept = now;
            }
        }
    }

    /// Notes how it is now.
    pub(super) async fn write(&self, disks: BTreeMap<NodeId, DiskState>) {
        let Some(path) = self.0.clone() else { return };
        let text = serde_json::to_vec_pretty(&KeptNotes { version: VERSION, disks }).expect("a note is plain data");
        let written = blocking::run(move || roster::write(&path, &text)).await;
        if let Err(error) = written.unwrap_or_else(|error| Err(io::Error::other(error))) {
            warn!(file = FILE_NAME, %error, "how far the disks of the others are can't be noted");
        }
    }
}

fn read(path: &Path) -> io::Result<BTreeMap<NodeId, DiskState>> {
    let text = match std::fs::read(path) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(BTreeMap::new()),
        read => read?,
    };
    let kept: KeptNotes = serde_json::from_slice(&text)?;
    if kept.version == VERSION { Ok(kept.disks) } else { Err(io::Error::other("another version of this program wrote it")) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn a_copy_that_was_refused_beside_its_original_is_known_after_a_crash() {
        let folder = tempfile::tempdir().unwrap();
        let notes = DiskNotes(Some(folder.path().join(FILE_NAME)));
        let (member, disks) = (NodeId(3), notes.read(EdgeId(1)));
        let original = |sync_count| DiskState { run: EdgeId(30), began_at: 1, sync_count };
        let copy = DiskState { run: EdgeId(31), began_at: 41, sync_count: 0 };
        tokio::spawn(notes.clone().keep(Arc::clone(&disks)));
        disks.judge(member, original(40)).unwrap();
        // Just before a note is due anyway, which would be too early.
        tokio::time::sleep(KEEP_EVERY - Duration::from_millis(50)).await;
        disks.refused_second_run();
        tokio::time::sleep(Duration::from_millis(100)).await;
        disks.judge(member, original(45)).unwrap();
        tokio::time::sleep(KEEP_EVERY / 5).await;
        assert!(notes.read(EdgeId(2)).judge(member, copy).is_err());
    }
}
