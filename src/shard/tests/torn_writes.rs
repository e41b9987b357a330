//! A power loss may store any subset of the blocks of an unsynced write. The log must open without that write. The same
//! damage to a synced write is an error, and leaves the files as they were.

use std::fs;
use std::ops::Range;
use std::path::{Path, PathBuf};

use openraft::EntryPayload;
use openraft::entry::RaftEntry;
use rand::rngs::StdRng;
use rand::{RngExt as _, SeedableRng as _};
use tempfile::TempDir;

use super::support::{journal, read_trimmed, write_sparse};
use crate::ledger::model::ids::ShardId;
use crate::shard::ShardError;
use crate::shard::log::disk::Disk;
use crate::shard::log::store::{Change, Durability, LogStore, Mark, Write};
use crate::shard::types::{CommittedLeader, Data, Entry, LogId, Vote};

const SHARD: ShardId = ShardId(3);
const SECTOR_BYTES: usize = 512;

/// Appends an entry that does not compress, so that a hole in it is found only by the batch's checksum.
fn append(disk: &Disk, index: u64) {
    let id = LogId::new(CommittedLeader::new(1), index);
    let mut rng = StdRng::seed_from_u64(index);
    let payload: Vec<u8> = (0..10 * SECTOR_BYTES).map(|_| rng.random()).collect();
    let mut entry = Entry::new_blank(id);
    entry.payload = EntryPayload::Normal(Data::Opaque(payload.into()));
    let write = Write {
        entries: vec![(SHARD, index, Change::Put(entry))],
        marks: vec![(SHARD, Mark::Vote(Vote::new_committed(1, 1)))],
        ends: vec![(SHARD, Some(id))],
        durability: Durability::Synced,
        sync_count: Some(index + 1),
    };
    disk.write(write).unwrap();
}

fn last_index(disk: &Disk) -> u64 {
    disk.load(SHARD, 0).unwrap().tail.last().unwrap().index
}

fn content(path: &Path) -> Vec<u8> {
    read_trimmed(path).unwrap().0
}

/// A closed log with the entries 0 and 1, whose high-water mark covers only entry 0.
struct Interrupted {
    folder: TempDir,
    log: PathBuf,
    journal: PathBuf,
    written: Vec<u8>,
    mark: Vec<u8>,
    /// The size of the write of entry 0.
    synced_bytes: usize,
}

impl Interrupted {
    fn new() -> Interrupted {
        let folder = tempfile::tempdir().unwrap();
        let log = folder.path().join("log");
        let disk = Disk::open(&log).unwrap();
        let journal = journal(&log);
        append(&disk, 0);
        let synced_bytes = content(&journal).len();
        let mark = fs::read(folder.path().join("log.witness")).unwrap();
        append(&disk, 1);
        drop(disk);
        Interrupted { written: content(&journal), folder, log, journal, mark, synced_bytes }
    }

    /// Resets the files, with zeros in `hole`. Returns the journal's content.
    fn tear(&self, hole: Range<usize>) -> Vec<u8> {
        let mut torn = self.written.clone();
        torn[hole].fill(0);
        write_sparse(&self.journal, &torn, 1024 * 1024);
        fs::write(self.folder.path().join("log.witness"), &self.mark).unwrap();
        content(&self.journal)
    }

    fn tear_last_write(&self) -> Vec<u8> {
        self.tear(self.synced_bytes + SECTOR_BYTES..self.synced_bytes + 2 * SECTOR_BYTES)
    }

    fn rejection(&self) -> ShardError {
        Disk::open(&self.log).err().expect("the log must be rejected")
    }
}

fn sectors(bytes: Range<usize>) -> impl Iterator<Item = Range<usize>> {
    let end = bytes.end;
    bytes.step_by(SECTOR_BYTES).map(move |start| start..end.min(start + SECTOR_BYTES))
}

#[test]
fn unsynced_write_with_any_hole_is_discarded() {
    let files = Interrupted::new();
    for hole in sectors(files.synced_bytes..files.written.len()) {
        files.tear(hole.clone());
        let disk = Disk::open(&files.log).unwrap_or_else(|error| panic!("{hole:?}: {error}"));
        assert_eq!((last_index(&disk), disk.sync_count().unwrap()), (0, 1), "{hole:?}");
        append(&disk, 1);
        drop(disk);
        assert_eq!(last_index(&Disk::open(&files.log).unwrap()), 1, "{hole:?}: a write after the repair is kept");
    }
}

#[test]
fn whole_write_after_the_mark_is_kept() {
    let files = Interrupted::new();
    files.tear(0..0);
    assert_eq!(last_index(&Disk::open(&files.log).unwrap()), 1);
}

#[test]
fn synced_write_with_any_hole_is_rejected_and_kept() {
    let files = Interrupted::new();
    for hole in sectors(0..files.synced_bytes) {
        let damaged = files.tear(hole.clone());
        let error = files.rejection().to_string();
        assert!(error.contains("synced data is missing") && error.contains("entry 0 of shard 3"), "{hole:?}: {error}");
        assert!(content(&files.journal) == damaged, "{hole:?}: the journal has changed");
        assert_eq!(fs::read(files.folder.path().join("log.witness")).unwrap(), files.mark);
    }
}

#[test]
fn checksum_mismatch_without_a_mark_is_rejected() {
    let files = Interrupted::new();
    let damaged = files.tear_last_write();
    fs::remove_file(files.folder.path().join("log.witness")).unwrap();
    assert!(matches!(files.rejection(), ShardError::Log { .. }));
    assert!(content(&files.journal) == damaged);
}

#[test]
fn damage_to_an_older_journal_is_rejected_and_kept() {
    let files = Interrupted::new();
    let damaged = files.tear_last_write();
    fs::write(files.log.join("1.jnl"), "").unwrap();
    let error = files.rejection().to_string();
    assert!(error.contains("0.jnl is damaged"), "{error}");
    assert!(content(&files.journal) == damaged);
}

#[test]
fn interrupted_repair_starts_again() {
    let files = Interrupted::new();
    files.tear_last_write();
    let original = files.journal.with_extension("torn");
    fs::rename(&files.journal, &original).unwrap();
    fs::write(&files.journal, &files.written[..SECTOR_BYTES]).unwrap();
    assert_eq!(last_index(&Disk::open(&files.log).unwrap()), 0);
    assert!(!original.exists());
}

#[test]
fn tables_without_their_manifest_are_kept() {
    let files = Interrupted::new();
    Disk::open(&files.log).unwrap().make_tables();
    let tables = files.log.join("keyspaces/1/tables");
    for name in ["version", "keyspaces/0/current", "keyspaces/1/current"] {
        let (path, moved) = (files.log.join(name), files.folder.path().join("moved"));
        fs::rename(&path, &moved).unwrap();
        let error = files.rejection().to_string();
        assert!(error.contains(&format!("{name} is missing")), "{error}");
        assert_ne!(fs::read_dir(&tables).unwrap().count(), 0, "{name}");
        fs::rename(&moved, &path).unwrap();
    }
    assert_eq!(last_index(&Disk::open(&files.log).unwrap()), 1);
}
