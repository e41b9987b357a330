//! Persists what is needed to detect a rolled-back disk: the last known disk state of the other members, and the runs
//! of this node.

use std::io::{self, Write as _};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use tracing::warn;
use xxhash_rust::xxh3::xxh3_64;

use crate::cluster::known_disks::{DiskState, KnownDisks, PeerDisks};
use crate::cluster::run_history::RunHistory;
use crate::config::Config;
use crate::ledger::model::ids::EdgeId;
use crate::shard::ShardError;
use crate::shard::files;
use crate::util::blocking;

const PEERS_FILE: &str = "disks.json";
const RUNS_FILE: &str = "runs.json";
const VERSION: u32 = 1;
/// The maximum age of the members' states after all nodes crash. A rollback by less than this goes undetected.
const WRITE_INTERVAL: Duration = Duration::from_secs(5);

/// The envelope of both files.
#[derive(Serialize, Deserialize)]
struct Stored {
    version: u32,
    /// A flipped bit could get a healthy node rejected permanently. Earlier versions write no checksum.
    checksum: Option<String>,
    #[serde(flatten)]
    content: serde_json::Value,
}

#[derive(Default, Serialize, Deserialize)]
struct OwnRuns {
    runs: RunHistory,
}

/// The folder of the files. `None` with in-memory storage, where every start creates a new node.
#[derive(Clone)]
pub(super) struct DiskStateFiles(Option<PathBuf>);

impl DiskStateFiles {
    pub(super) fn of(config: &Config) -> DiskStateFiles {
        DiskStateFiles(config.node.written_dir().map(Path::to_owned))
    }

    /// Loads the members' states for this run.
    pub(super) fn read_peers(&self, run: EdgeId) -> Arc<KnownDisks> {
        Arc::new(KnownDisks::from_stored(run, self.read(PEERS_FILE)))
    }

    /// Durably adds this run to the history and returns the history. Call before any peer learns of the run.
    pub(super) async fn add_run(&self, own: DiskState) -> Result<RunHistory, ShardError> {
        let mut stored: OwnRuns = self.read(RUNS_FILE);
        stored.runs.add(own.run, own.began_at);
        self.write(RUNS_FILE, &stored).await?;
        Ok(stored.runs)
    }

    /// Writes the members' states whenever they have changed. Runs until cancelled.
    pub(super) async fn persist_peers(self, disks: Arc<KnownDisks>) {
        let mut stored = PeerDisks::default();
        loop {
            // Write early when a duplicate process is rejected. Otherwise, if this node crashed, a record older than
            // the duplicate's disk copy could let the duplicate in.
            disks.until_second_run(WRITE_INTERVAL).await;
            let now = disks.to_stored();
            if now != stored {
                self.write_peers(&now).await;
                stored = now;
            }
        }
    }

    pub(super) async fn write_peers(&self, peers: &PeerDisks) {
        if let Err(error) = self.write(PEERS_FILE, peers).await {
            warn!(file = PEERS_FILE, %error, "cannot store the disk states of the other members");
        }
    }

    /// A missing or unreadable file counts as empty.
    fn read<T: DeserializeOwned + Default>(&self, file: &str) -> T {
        let Some(path) = self.0.as_ref().map(|folder| folder.join(file)).filter(|path| path.exists()) else { return T::default() };
        std::fs::read(path).and_then(|text| parse(&text)).unwrap_or_else(|error| {
            warn!(file, %error, "cannot read the stored disk states; an earlier rollback of a disk may go undetected");
            T::default()
        })
    }

    async fn write(&self, file: &str, content: &(impl Serialize + Sync)) -> Result<(), ShardError> {
        let Some(path) = self.0.as_ref().map(|folder| folder.join(file)) else { return Ok(()) };
        let content = serde_json::to_value(content).expect("disk states are serializable");
        let stored = Stored { version: VERSION, checksum: Some(checksum(&content)), content };
        let (text, target) = (serde_json::to_vec(&stored).expect("disk states are serializable"), path.clone());
        let written = blocking::run(move || files::replace(&target, |out| out.write_all(&text))).await;
        written.unwrap_or_else(|error| Err(io::Error::other(error))).map_err(|source| ShardError::Io { what: "writing", path, source })
    }
}

fn checksum(content: &serde_json::Value) -> String {
    format!("{:016x}", xxh3_64(content.to_string().as_bytes()))
}

fn parse<T: DeserializeOwned>(text: &[u8]) -> io::Result<T> {
    let stored: Stored = serde_json::from_slice(text)?;
    if stored.version != VERSION {
        return Err(io::Error::other("the file was written by another version of engage"));
    }
    if stored.checksum.is_some_and(|expected| expected != checksum(&stored.content)) {
        return Err(io::Error::other("checksum mismatch"));
    }
    Ok(serde_json::from_value(stored.content)?)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::interfaces::peers::NodeId;

    #[tokio::test(start_paused = true)]
    async fn rejected_disk_copy_is_detected_after_a_crash() {
        let folder = tempfile::tempdir().unwrap();
        let file = DiskStateFiles(Some(folder.path().to_owned()));
        let (member, disks) = (NodeId(3), file.read_peers(EdgeId(1)));
        let original = |sync_count| DiskState { run: EdgeId(30), began_at: 1, sync_count };
        let copy = DiskState { run: EdgeId(31), began_at: 41, sync_count: 0 };
        tokio::spawn(file.clone().persist_peers(Arc::clone(&disks)));
        disks.admit(member, original(40));
        // Reject the copy just before the periodic write, which would record too old a state.
        tokio::time::sleep(WRITE_INTERVAL - Duration::from_millis(50)).await;
        disks.refused_second_run();
        tokio::time::sleep(Duration::from_millis(100)).await;
        disks.admit(member, original(45));
        tokio::time::sleep(WRITE_INTERVAL / 5).await;
        let restarted = file.read_peers(EdgeId(2));
        assert!(restarted.check(member, copy).is_err());
        assert_eq!(restarted.last_seen(member), Some(original(45)));
    }

    #[test]
    fn file_of_an_earlier_version_is_read() {
        let text = br#"{"version": 1, "disks": {"2": {"run": 18446744073709551615, "began_at": 3, "sync_count": 9}}}"#;
        let peers: PeerDisks = parse(text).unwrap();
        assert_eq!(peers.disks[&NodeId(2)], DiskState { run: EdgeId(u64::MAX), began_at: 3, sync_count: 9 });
    }

    #[tokio::test]
    async fn damaged_history_is_not_used() {
        let folder = tempfile::tempdir().unwrap();
        let (files, path) = (DiskStateFiles(Some(folder.path().to_owned())), folder.path().join(RUNS_FILE));
        let started = |run, began_at| DiskState { run: EdgeId(run), began_at, sync_count: began_at };
        files.add_run(started(u64::MAX, 1)).await.unwrap();
        assert!(files.add_run(started(2, 50)).await.unwrap().contradicts(started(9, 5)));
        let damaged = std::fs::read_to_string(&path).unwrap().replace("18446744073709551615", "18446744073709551614");
        std::fs::write(&path, damaged).unwrap();
        assert!(!files.add_run(started(3, 60)).await.unwrap().contradicts(started(u64::MAX, 5)));
    }
}
