//! Stores the logs of all groups in one fjall database. Entries are keyed by (shard, index) and marks by (shard, kind).
//! Every read is verified.

use std::ops::{Deref, Range};
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Mutex, RwLock, RwLockReadGuard};

use fjall::{Database, Keyspace, KeyspaceCreateOptions, PersistMode, Readable, Slice};
use tracing::info;

use super::high_water::{self, Ends, HighWaterMark};
use super::journal::{self, TornJournal};
use super::presence::{self, Presence};
use super::record;
use super::recovery::{MarkKind, Records, Recovery, encode_mark, entry_key, index_of};
use super::slow_disk;
use super::store::{Change, Durability, Loaded, LogStore, Write};
use super::swap::Swap;
use crate::ledger::model::ids::ShardId;
use crate::shard::error::{LogLocation, ShardError};
use crate::shard::types::Entry;
use crate::util::clock;

/// Stored among the marks. It cannot collide with a group's keys, which are three bytes long.
const SYNC_COUNT_KEY: &[u8] = b"sync_count";
const CACHE_BYTES: u64 = 32 * 1024 * 1024;
const JOURNAL_MAX_BYTES: u64 = 256 * 1024 * 1024;
/// Memtable sizes for a new database. An existing database keeps the sizes it was created with. The marks need less,
/// because they are few and constantly overwritten.
const ENTRIES_MAX_BYTES: u64 = 16 * 1024 * 1024;
const MARKS_MAX_BYTES: u64 = 4 * 1024 * 1024;

/// Number of fjall worker threads, on any number of cores. A single worker can deadlock. With two, the first one spins
/// during every compaction, because it keeps requeuing a request that only the busy worker may take.
const WORKERS: usize = 4;
/// A write that takes this long is checked for being stuck.
const SLOW_MS: u64 = 1_000;

/// A [`LogStore`] backed by a fjall database.
pub struct Disk {
    path: PathBuf,
    /// `None` after closing.
    open: RwLock<Option<Open>>,
    high_water: HighWaterMark,
    /// Monotonic start time of the current write, or 0 if idle.
    writing_since_ms: AtomicU64,
}

struct Open {
    database: Database,
    entries: Keyspace,
    marks: Keyspace,
    presence: Mutex<Presence>,
}

/// Shared access to the open database. A rewrite waits until all guards are dropped.
struct OpenGuard<'d>(RwLockReadGuard<'d, Option<Open>>);

impl Deref for OpenGuard<'_> {
    type Target = Open;

    fn deref(&self) -> &Open {
        self.0.as_ref().expect("a guard is created only for an open database")
    }
}

impl Open {
    fn new(path: &Path) -> fjall::Result<Open> {
        let database = Database::builder(path)
            .cache_size(CACHE_BYTES)
            .max_journaling_size(JOURNAL_MAX_BYTES)
            .worker_threads(WORKERS)
            // The committer decides when to flush the journal.
            .manual_journal_persist(true)
            .open()?;
        let keyspace = |name: &str, max_bytes: u64| {
            database.keyspace(name, || KeyspaceCreateOptions::default().manual_journal_persist(true).max_memtable_size(max_bytes))
        };
        let presence = Mutex::new(Presence::of(path)?);
        Ok(Open { entries: keyspace("entries", ENTRIES_MAX_BYTES)?, marks: keyspace("marks", MARKS_MAX_BYTES)?, database, presence })
    }

    /// Copies the current records into a new database, and syncs and closes it.
    fn copy_to(&self, path: &Path) -> fjall::Result<()> {
        let copy = Open::new(path)?;
        for (from, to) in [(&self.entries, &copy.entries), (&self.marks, &copy.marks)] {
            for pair in from.iter() {
                let (key, value) = pair.into_inner()?;
                to.insert(key, value)?;
            }
        }
        copy.database.persist(PersistMode::SyncAll)
    }
}

impl Disk {
    /// Opens or creates the database in `path`. Damage to the journal is discarded as a torn write if the log still
    /// reaches its high-water mark without it. Otherwise this fails, and the journal stays as it was.
    pub fn open(path: &Path) -> Result<Disk, ShardError> {
        if !path.is_dir() {
            return Disk::open_unchecked(path);
        }
        journal::undo_cut(path)?;
        // Without a mark, nothing shows that a damaged batch was not synced, so fjall's own rules apply.
        let Some(groups) = high_water::marked_groups(path) else { return Disk::open_unchecked(path) };
        presence::check_complete(path)?;
        Disk::open_without_torn_write(path, &groups).or_else(|error| journal::undo_cut(path).and(Err(error)))
    }

    fn open_without_torn_write(path: &Path, groups: &[ShardId]) -> Result<Disk, ShardError> {
        let torn = TornJournal::cut(path)?;
        let disk = Disk::open_unchecked(path)?;
        if let Some(torn) = torn {
            groups.iter().try_for_each(|shard| disk.load(*shard, 0).map(drop))?;
            info!(path = %path.display(), offset = torn.intact_bytes, "discarding an incomplete write at the end of the log");
            torn.discard()?;
        }
        Ok(disk)
    }

    fn open_unchecked(path: &Path) -> Result<Disk, ShardError> {
        Ok(Disk {
            path: path.to_owned(),
            open: RwLock::new(Some(Open::new(path).map_err(|error| ShardError::of_log(path, &error))?)),
            high_water: HighWaterMark::open(path),
            writing_since_ms: AtomicU64::new(0),
        })
    }

    fn opened(&self) -> Result<OpenGuard<'_>, ShardError> {
        Some(self.open.read().expect("lock poisoned")).filter(|open| open.is_some()).map(OpenGuard).ok_or(ShardError::Stopped)
    }

    fn failed(&self, error: fjall::Error) -> ShardError {
        ShardError::of_log(&self.path, &error)
    }

    fn recovery(&self) -> Recovery<'_> {
        Recovery { path: &self.path }
    }
}

/// Read access to the database for recovery.
struct DiskRecords<'d> {
    disk: &'d Disk,
    open: OpenGuard<'d>,
}

impl Records for DiskRecords<'_> {
    type Bytes = Slice;

    fn mark(&self, kind: MarkKind, shard: ShardId) -> Result<Option<Slice>, ShardError> {
        self.open.marks.get(kind.key(shard)).map_err(|error| self.disk.failed(error))
    }

    fn first_index(&self, shard: ShardId) -> Result<Option<u64>, ShardError> {
        let Some(first) = self.open.entries.prefix(shard.0.to_be_bytes()).next() else { return Ok(None) };
        Ok(index_of(&first.key().map_err(|error| self.disk.failed(error))?))
    }

    fn entries(&self, shard: ShardId, first: u64) -> impl Iterator<Item = Result<(Slice, Slice), ShardError>> {
        let found = self.open.entries.range(entry_key(shard, first)..=entry_key(shard, u64::MAX));
        found.map(|pair| pair.into_inner().map_err(|error| self.disk.failed(error)))
    }
}

#[cfg(test)]
impl Disk {
    /// Flushes the memtables to tables, as the database does when they are full.
    pub(crate) fn make_tables(&self) {
        let open = self.opened().unwrap();
        for keyspace in [&open.entries, &open.marks] {
            keyspace.rotate_memtable_and_wait().unwrap();
        }
    }

    /// Flips a bit of an entry.
    pub(crate) fn corrupt_entry(&self, shard: ShardId, index: u64) {
        let open = self.opened().unwrap();
        let mut record = open.entries.get(entry_key(shard, index)).unwrap().unwrap().to_vec();
        *record.last_mut().unwrap() ^= 1;
        open.entries.insert(entry_key(shard, index), record).unwrap();
        open.database.persist(PersistMode::SyncAll).unwrap();
    }
}

impl LogStore for Disk {
    fn load(&self, shard: ShardId, keep_bytes: u64) -> Result<Loaded, ShardError> {
        let records = DiskRecords { disk: self, open: self.opened()? };
        let loaded = self.recovery().load(shard, &records, keep_bytes)?;
        self.high_water.check(shard, loaded.tail.vote(), loaded.tail.last())?;
        Ok(loaded)
    }

    fn sync_count(&self) -> Result<u64, ShardError> {
        let Some(record) = self.opened()?.marks.get(SYNC_COUNT_KEY).map_err(|error| self.failed(error))? else { return Ok(0) };
        let damaged = |error| ShardError::Log { path: self.path.clone(), reason: format!("sync counter is damaged: {error}") };
        record::decode(SYNC_COUNT_KEY, &record).map_err(damaged)
    }

    fn write(&self, write: Write) -> Result<(), ShardError> {
        let open = self.opened()?;
        open.presence.lock().expect("lock poisoned").check(&self.path)?;
        self.high_water.about_to_write(&write);
        let ends = Ends::of(&write);
        let mut batch = open.database.batch().durability(match write.durability {
            Durability::Synced => Some(PersistMode::SyncData),
            Durability::Later => None,
        });
        for (shard, index, change) in write.entries {
            let key = entry_key(shard, index);
            match change {
                Change::Put(entry) => batch.insert(&open.entries, key, record::encode_entry(&key, &entry)),
                Change::Delete => batch.remove(&open.entries, key),
            }
        }
        for (shard, mark) in &write.marks {
            let key = MarkKind::of(mark).key(*shard);
            match encode_mark(&key, mark) {
                Some(record) => batch.insert(&open.marks, key, record),
                None => batch.remove(&open.marks, key),
            }
        }
        if let Some(count) = write.sync_count {
            batch.insert(&open.marks, SYNC_COUNT_KEY, record::encode(SYNC_COUNT_KEY, &count));
        }
        self.writing_since_ms.store(clock::monotonic_ms().max(1), Ordering::Release);
        let committed = batch.commit();
        if write.durability == Durability::Synced {
            slow_disk::delay_sync();
        }
        self.writing_since_ms.store(0, Ordering::Release);
        committed.map_err(|error| self.failed(error))?;
        if write.durability == Durability::Synced {
            self.high_water.synced(ends);
        }
        Ok(())
    }

    fn read(&self, shard: ShardId, range: Range<u64>, bytes_max: u64) -> Result<Vec<Entry>, ShardError> {
        let open = self.opened()?;
        let snapshot = open.database.snapshot();
        let mut entries = Vec::new();
        let mut bytes = 0;
        for (pair, expected) in snapshot.range(&open.entries, entry_key(shard, range.start)..entry_key(shard, range.end)).zip(range.clone())
        {
            let (key, value) = pair.into_inner().map_err(|error| self.failed(error))?;
            bytes += value.len() as u64;
            if bytes > bytes_max && !entries.is_empty() {
                return Ok(entries);
            }
            if index_of(&key) != Some(expected) {
                return Err(self.recovery().damaged(LogLocation::Entry { shard, index: expected }, "entry is missing"));
            }
            entries.push(self.recovery().entry(shard, expected, &value)?);
        }
        match u64::try_from(entries.len()).expect("usize fits in u64") + range.start {
            next if next < range.end => Err(self.recovery().damaged(LogLocation::Entry { shard, index: next }, "entry is missing")),
            _ => Ok(entries),
        }
    }

    /// fjall cannot be told to drop its journal, so this copies the records into a new database.
    fn rewrite(&self) -> Result<(), ShardError> {
        let swap = Swap::of(&self.path);
        swap.recover()?;
        let copied = self.opened()?.copy_to(swap.new_path());
        if let Err(error) = copied {
            swap.recover()?;
            return Err(ShardError::of_log(swap.new_path(), &error));
        }
        let mut open = self.open.write().expect("lock poisoned");
        drop(open.take().ok_or(ShardError::Stopped)?);
        let swapped = swap.swap();
        swap.recover()?;
        *open = Some(Open::new(&self.path).map_err(|error| self.failed(error))?);
        swapped
    }

    fn is_slow(&self) -> bool {
        let since_ms = self.writing_since_ms.load(Ordering::Acquire);
        since_ms != 0 && clock::monotonic_ms().saturating_sub(since_ms) >= SLOW_MS
    }

    /// fjall stalls writes while table flushes lag. If a flush then fails, the stalled write never returns, and only
    /// other calls report the error.
    fn is_stuck(&self) -> bool {
        let has_failed = |open: OpenGuard<'_>| matches!(open.database.persist(PersistMode::Buffer), Err(fjall::Error::Poisoned));
        self.is_slow() && self.opened().is_ok_and(has_failed)
    }

    fn close(&self) {
        self.high_water.close();
        self.open.write().expect("lock poisoned").take();
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;
    use std::time::Duration;

    use fjall::AbstractTree as _;

    use super::*;

    fn until(what: &str, condition: impl Fn() -> bool) {
        let deadline = clock::monotonic() + Duration::from_secs(30);
        while !condition() {
            assert!(clock::monotonic() < deadline, "timed out waiting until {what}");
            std::thread::sleep(Duration::from_millis(10));
        }
    }

    #[test]
    fn failed_flush_during_write_stall_is_detected() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("log");
        let disk = Arc::new(Disk::open(&path).unwrap());
        let entries = disk.opened().unwrap().entries.clone();
        // Holding this lock blocks flushes, and four pending flushes stall writes.
        let tables_wait = entries.tree.get_flush_lock();
        for number in 0..4_u8 {
            entries.insert([number], "x").unwrap();
            entries.rotate_memtable().unwrap();
        }
        let writer = disk.clone();
        let writing = std::thread::spawn(move || {
            let entries = vec![(ShardId(0), 1, Change::Delete)];
            writer.write(Write { entries, durability: Durability::Synced, ..Write::default() }).is_ok()
        });
        until("the write is slow", || disk.is_slow());
        assert!(!disk.is_stuck(), "a slow write may still finish");
        std::fs::remove_dir_all(path.join("keyspaces")).unwrap();
        drop(tables_wait);
        until("the write is reported as stuck", || disk.is_stuck());
        assert!(!writing.is_finished());
    }
}
