//! Stores a group's current snapshot, in an atomically replaced file or in memory, and keeps a shard's response store
//! in step with it. File operations block and must run outside the Raft runtime's threads.

use std::fs::File;
use std::io::{self, BufReader, Read, Write};
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard};

use bytes::Bytes;
use metrics::counter;
use tracing::error;

use super::data::{SnapshotData, Spool};
use super::format::{self, Header, ReadError};
use crate::ledger::model::ids::ShardId;
use crate::shard::erasure::Erasures;
use crate::shard::error::{ShardError, is_damage, is_unreadable};
use crate::shard::files;
use crate::shard::responses::ResponseStore;
use crate::shard::state::content::{Content, DetachedState, Rebuild};
use crate::shard::state::ledger_cell::LedgerCell;
use crate::shard::types::{SnapshotMeta, group_name};
use crate::telemetry::names;

/// The folder of a shard's response store, next to its snapshot.
pub(crate) const RESPONSES_FOLDER: &str = "responses";

pub struct SnapshotStore {
    shard: ShardId,
    /// `None` with `storage = "memory"`.
    path: Option<PathBuf>,
    /// Never held during disk I/O, because the Raft runtime's threads also read it.
    current: Mutex<Option<Current>>,
    /// Held while the file is opened, replaced or removed, so that an opened file always matches `current`.
    file: Mutex<()>,
    /// Serializes writers. Set to `true` when the group stops, after which writes fail.
    writing: Mutex<bool>,
    /// See [`SnapshotStore::transfer_bytes`].
    transfer_bytes: AtomicU64,
    /// `None` for the metadata group.
    user_data: Option<UserData>,
    /// Held for reading while openraft installs a received snapshot, and for writing during a repair.
    pub(in crate::shard) installing: tokio::sync::RwLock<()>,
}

/// The parts of a shard's storage that the metadata group does not have.
struct UserData {
    responses: Arc<ResponseStore>,
    erasures: Arc<Erasures>,
}

#[derive(Clone)]
struct Current {
    meta: SnapshotMeta,
    /// `None` if the snapshot is in the file.
    bytes: Option<Bytes>,
    /// Names the file and the cause, if the file failed verification.
    damage: Option<String>,
}

impl SnapshotStore {
    pub fn in_memory(shard: ShardId) -> SnapshotStore {
        SnapshotStore {
            shard,
            path: None,
            current: Mutex::new(None),
            file: Mutex::new(()),
            writing: Mutex::new(false),
            transfer_bytes: AtomicU64::new(u64::MAX),
            user_data: None,
            installing: Default::default(),
        }
    }

    /// Opens or creates a group's snapshot folder, and loads any snapshot in it into `content`.
    pub fn open(shard: ShardId, folder: &Path, content: &dyn Content) -> Result<(SnapshotStore, Option<SnapshotMeta>), ShardError> {
        let path = folder.join("snapshot");
        let io = |what| {
            let path = path.clone();
            move |source| ShardError::Io { what, path, source }
        };
        std::fs::create_dir_all(folder).map_err(io("creating the folder of"))?;
        files::remove_unfinished(&path).map_err(io("removing the temporary file of"))?;
        let restored = match File::open(&path) {
            Ok(file) => {
                let read = format::read(&mut BufReader::with_capacity(256 * 1024, file), shard, content.rebuild());
                let replaced = read.and_then(|(meta, state)| content.replace(state).map(|_| meta).map_err(ReadError::Io));
                Some(replaced.map_err(|error| unreadable(&path, shard, &error))?)
            }
            Err(error) if error.kind() == io::ErrorKind::NotFound => None,
            Err(source) => return Err(io("opening")(source)),
        };
        let current = restored.clone().map(|meta| Current { meta, bytes: None, damage: None });
        Ok((SnapshotStore { path: Some(path), current: Mutex::new(current), ..SnapshotStore::in_memory(shard) }, restored))
    }

    /// Opens a shard's response store, which must match the snapshot that `ledger` was loaded from.
    pub(crate) fn with_responses(self, ledger: Arc<LedgerCell>, erasures: Arc<Erasures>) -> Result<SnapshotStore, ShardError> {
        let folder = self.path.as_ref().map(|path| path.with_file_name(RESPONSES_FOLDER));
        let path = folder.clone().unwrap_or_default();
        let responses = ResponseStore::open(ledger, folder).map_err(|source| {
            if is_damage(&source) || is_unreadable(&source) {
                ShardError::ResponsesDamaged { path, shard: self.shard, reason: source.to_string() }
            } else {
                ShardError::Io { what: "opening", path, source }
            }
        })?;
        Ok(SnapshotStore { user_data: Some(UserData { responses: Arc::new(responses), erasures }), ..self })
    }

    /// The shard's response store. `None` for the metadata group.
    pub fn responses(&self) -> Option<&Arc<ResponseStore>> {
        self.user_data.as_ref().map(|data| &data.responses)
    }

    /// Whether [`SnapshotStore::persist_storage_effects`] has work to do. Does not block.
    pub(crate) fn has_storage_effects(&self) -> bool {
        self.responses().is_some_and(|responses| responses.ledger.has_storage_effects())
    }

    /// Applies the ledger's response changes, spills its overdue outcomes, stores its revocations, and schedules a
    /// rewrite of the files if it has erased a user.
    pub(crate) fn persist_storage_effects(&self) -> io::Result<()> {
        let Some(UserData { responses, erasures }) = &self.user_data else { return Ok(()) };
        responses.catch_up().map_err(|source| self.write_failed(source))?;
        while responses.ledger.is_spill_overdue() {
            responses.ledger.spill();
        }
        erasures.record_revocations(&responses.ledger.take_revocations())?;
        if responses.ledger.take_erasure() { erasures.record() } else { Ok(()) }
    }

    /// Schedules a rewrite of the node's files.
    pub(crate) fn record_erasure(&self) -> io::Result<()> {
        self.user_data.as_ref().map_or(Ok(()), |data| data.erasures.record())
    }

    fn write_failed(&self, source: io::Error) -> io::Error {
        ShardError::Io { what: "writing", path: self.path().with_file_name(RESPONSES_FOLDER), source }.into()
    }

    /// The snapshot's path. Empty with in-memory storage.
    pub fn path(&self) -> PathBuf {
        self.path.clone().unwrap_or_default()
    }

    pub(crate) fn current_meta(&self) -> Option<SnapshotMeta> {
        self.current().as_ref().map(|current| current.meta.clone())
    }

    /// Opens the current snapshot for a transfer, if there is one.
    pub(crate) fn read_current(&self) -> io::Result<Option<(SnapshotMeta, SnapshotData)>> {
        let _file = self.file.lock().expect("lock poisoned");
        let Some(Current { meta, bytes, .. }) = self.current().clone() else { return Ok(None) };
        let data = match (bytes, &self.path) {
            (Some(bytes), _) => SnapshotData::Memory(bytes),
            (None, Some(path)) => SnapshotData::File(File::open(path)?),
            (None, None) => return Err(io::Error::other("in-memory snapshot is missing")),
        };
        Ok(Some(match self.responses().and_then(ResponseStore::section) {
            Some(section) => (meta, SnapshotData::Stream(Box::new(data.into_reader().chain(section)))),
            None => (meta, data),
        }))
    }

    /// Reads the snapshot file, records any damage, and returns the file's size.
    pub fn verify(&self) -> io::Result<u64> {
        let (path, opened) = {
            let _file = self.file.lock().expect("lock poisoned");
            let is_stored = self.current().as_ref().is_some_and(|current| current.damage.is_none());
            let Some(path) = self.path.as_deref().filter(|_| is_stored) else { return Ok(0) };
            (path, files::open_uncached(path))
        };
        let verified = opened.map_err(ReadError::Io).and_then(|file| {
            format::verify(&mut BufReader::with_capacity(256 * 1024, &file), self.shard)?;
            Ok(file.metadata()?.len())
        });
        let damage = match verified {
            Ok(bytes) => return Ok(bytes),
            Err(ReadError::Io(error)) if !is_damage(&error) && !is_unreadable(&error) => return Err(error),
            Err(error) => format!("{} is damaged: {error}", path.display()),
        };
        counter!(names::STORAGE_DAMAGE_TOTAL).increment(1);
        error!(shard = group_name(self.shard), damage, "snapshot is damaged; writing it again from memory");
        if let Some(current) = &mut *self.current() {
            current.damage = Some(damage);
        }
        Ok(0)
    }

    /// Whether the snapshot file failed verification.
    pub(crate) fn is_file_damaged(&self) -> bool {
        self.current().as_ref().is_some_and(|current| current.damage.is_some())
    }

    /// Describes the damage to the response store or the snapshot. Does not block.
    pub fn damage(&self) -> Option<String> {
        let of_responses = self.responses().and_then(|responses| responses.damage());
        of_responses.map(str::to_owned).or_else(|| self.current().as_ref()?.damage.clone())
    }

    /// Saves a snapshot, unless the current one is newer.
    pub fn save(&self, meta: &SnapshotMeta, chunks: impl Iterator<Item = Vec<u8>>) -> io::Result<u64> {
        let header = Header { shard: self.shard, meta: meta.clone() };
        if let Some(responses) = self.responses().filter(|_| !mutant!(ResponsesNotFlushed)) {
            responses.flush().map_err(|source| self.write_failed(source))?;
        }
        let bytes = self.replace(meta, |out| format::write(out, &header, chunks))?;
        if bytes > 0 {
            self.transfer_bytes.store(bytes + self.responses().map_or(0, |responses| responses.stored_bytes()), Ordering::Relaxed);
        }
        Ok(bytes)
    }

    /// Estimates the size of the last saved snapshot with its responses. `u64::MAX` until this process saves one.
    pub(crate) fn transfer_bytes(&self) -> u64 {
        self.transfer_bytes.load(Ordering::Relaxed)
    }

    /// Creates a buffer for an incoming snapshot.
    pub(crate) fn spool(&self) -> io::Result<Spool> {
        match &self.path {
            Some(path) => Spool::beside(path),
            None => Ok(Spool::Memory(Vec::new())),
        }
    }

    /// Decodes, verifies and stores a snapshot received from another node.
    pub fn install(&self, meta: &SnapshotMeta, data: SnapshotData, rebuild: Box<dyn Rebuild>) -> Result<DetachedState, ReadError> {
        let mut input = data.into_reader();
        let mut read = Err(ReadError::Stale);
        let written = self.replace(meta, |out| {
            read = format::read_before_section(&mut Copying { input: &mut input, out }, self.shard, rebuild)
                .and_then(|(found, state)| if found == *meta { Ok(state) } else { Err(ReadError::OtherEntry) })
                .and_then(|state| self.install_responses(&state, &mut input).map(|()| state));
            match &read {
                Ok(_) => Ok(0),
                Err(_) => Err(io::Error::other("invalid snapshot")),
            }
        });
        let state = read?;
        written?;
        Ok(state)
    }

    fn install_responses(&self, state: &DetachedState, input: &mut impl Read) -> Result<(), ReadError> {
        let (Some(responses), DetachedState::Ledger(ledger)) = (self.responses(), state) else { return format::expect_end(input) };
        // The entries that the snapshot skips may include erasures.
        self.record_erasure()?;
        responses.install(ledger, input)
    }

    /// Waits for a write in progress and rejects later ones.
    pub fn close(&self) {
        *self.writing.lock().expect("lock poisoned") = true;
        self.responses().into_iter().for_each(|responses| responses.close());
    }

    /// Deletes the snapshot and the responses when the replica is wiped.
    pub fn remove(&self) -> io::Result<()> {
        self.close();
        self.change_file(None, || self.path.as_deref().map_or(Ok(()), files::remove))?;
        self.responses().map_or(Ok(()), |responses| responses.remove_files())
    }

    /// Runs `change` on the file and records `holds` as its new metadata. `None` means that the file was removed.
    pub(crate) fn change_file(&self, holds: Option<SnapshotMeta>, change: impl FnOnce() -> io::Result<()>) -> io::Result<()> {
        let _file = self.file.lock().expect("lock poisoned");
        change()?;
        *self.current() = holds.map(|meta| Current { meta, bytes: None, damage: None });
        Ok(())
    }

    fn replace(&self, meta: &SnapshotMeta, write: impl FnOnce(&mut dyn Write) -> io::Result<u64>) -> io::Result<u64> {
        let is_closed = self.writing.lock().expect("lock poisoned");
        if *is_closed {
            return Err(io::Error::other("the group has stopped"));
        }
        if self.current_meta().is_some_and(|current| current.last_log_id > meta.last_log_id) {
            return Ok(0);
        }
        let Some(path) = &self.path else {
            let mut bytes = Vec::new();
            let length = write(&mut bytes)?;
            *self.current() = Some(Current { meta: meta.clone(), bytes: Some(Bytes::from(bytes)), damage: None });
            return Ok(length);
        };
        let (unfinished, length) = files::Unfinished::write(path, |out| write(out))?;
        self.change_file(Some(meta.clone()), || unfinished.publish())?;
        Ok(length)
    }

    fn current(&self) -> MutexGuard<'_, Option<Current>> {
        self.current.lock().expect("lock poisoned")
    }
}

fn unreadable(path: &Path, shard: ShardId, error: &ReadError) -> ShardError {
    match error {
        ReadError::Version(found) => ShardError::OtherVersion { path: path.to_owned(), found: u32::from(*found) },
        _ => ShardError::SnapshotDamaged { path: path.to_owned(), shard, reason: error.to_string() },
    }
}

/// A reader that copies everything it reads to `out`.
struct Copying<'a> {
    input: &'a mut dyn Read,
    out: &'a mut dyn Write,
}

impl Read for Copying<'_> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let count = self.input.read(buffer)?;
        self.out.write_all(&buffer[..count])?;
        Ok(count)
    }
}
