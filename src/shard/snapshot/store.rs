//! Keeps one snapshot of a group: a file that is replaced as a whole, or bytes in memory. All of it blocks, and is called off the Raft runtime's threads.

use std::fs::File;
use std::io::{self, BufReader, Read, Write};
use std::path::{Path, PathBuf};
use std::sync::{Mutex, MutexGuard};

use bytes::Bytes;

use super::data::{SnapshotData, Spool};
use super::format::{self, Header, ReadError};
use crate::ledger::model::ids::ShardId;
use crate::shard::data_dir::files;
use crate::shard::error::ShardError;
use crate::shard::state::content::{Content, DetachedState, Rebuild};
use crate::shard::types::SnapshotMeta;

/// Where a group's snapshot is kept.
pub struct SnapshotStore {
    shard: ShardId,
    /// None with `storage = "memory"`.
    path: Option<PathBuf>,
    /// Held for moments, and never while the disk is waited for: what it tells is asked on the threads of the Raft runtime, too.
    current: Mutex<Option<Current>>,
    /// Held while the file is opened, replaced or removed, so that the one that is opened is the one that `current` tells of.
    file: Mutex<()>,
    /// Held while a snapshot is written, so that two don't write one file. True: the group has stopped, and nothing is written any more.
    writing: Mutex<bool>,
}

#[derive(Clone)]
struct Current {
    meta: SnapshotMeta,
    /// None: it is in the file.
    bytes: Option<Bytes>,
}

impl SnapshotStore {
    /// One that keeps its snapshot in memory.
    pub fn in_memory(shard: ShardId) -> SnapshotStore {
        SnapshotStore { shard, path: None, current: Mutex::new(None), file: Mutex::new(()), writing: Mutex::new(false) }
    }

    /// Opens the folder of a group, makes it where it is missing, and puts the snapshot in it into `content`.
    pub fn open(shard: ShardId, folder: &Path, content: &dyn Content) -> Result<(SnapshotStore, Option<SnapshotMeta>), ShardError> {
        let path = folder.join("snapshot");
        let io = |what| {
            let path = path.clone();
            move |source| ShardError::Io { what, path, source }
        };
        std::fs::create_dir_all(folder).map_err(io("creating the folder of"))?;
        files::remove_unfinished(&path).map_err(io("tidying up beside"))?;
        let restored = match File::open(&path) {
            Ok(file) => {
                let read = format::read(&mut BufReader::with_capacity(256 * 1024, file), shard, content.rebuild());
                let replaced = read.and_then(|(meta, whole)| content.replace(whole).map(|_| meta).map_err(ReadError::Io));
                Some(replaced.map_err(|error| unreadable(&path, shard, &error))?)
            }
            Err(error) if error.kind() == io::ErrorKind::NotFound => None,
            Err(source) => return Err(io("opening")(source)),
        };
        let current = restored.clone().map(|meta| Current { meta, bytes: None });
        let (current, file, writing) = (Mutex::new(current), Mutex::new(()), Mutex::new(false));
        Ok((SnapshotStore { shard, path: Some(path), current, file, writing }, restored))
    }

    /// Where it lies; empty in memory.
    pub fn path(&self) -> PathBuf {
        self.path.clone().unwrap_or_default()
    }

    /// What the current snapshot is of.
    pub fn current_meta(&self) -> Option<SnapshotMeta> {
        self.current().as_ref().map(|current| current.meta.clone())
    }

    /// The current snapshot.
    pub fn read_current(&self) -> io::Result<Option<(SnapshotMeta, SnapshotData)>> {
        let _file = self.file.lock().expect("no holder panics");
        let Some(Current { meta, bytes }) = self.current().clone() else { return Ok(None) };
        let data = match (bytes, &self.path) {
            (Some(bytes), _) => SnapshotData::Memory(bytes),
            (None, Some(path)) => SnapshotData::File(File::open(path)?),
            (None, None) => return Err(io::Error::other("a snapshot in memory is lost")),
        };
        Ok(Some((meta, data)))
    }

    /// Keeps a new snapshot, unless the current one is as new.
    pub fn save(&self, meta: &SnapshotMeta, chunks: impl Iterator<Item = Vec<u8>>) -> io::Result<u64> {
        let header = Header { shard: self.shard, meta: meta.clone() };
        self.replace(meta, |out| format::write(out, &header, chunks))
    }

    /// Where a snapshot gathers that comes from another node.
    pub fn spool(&self) -> io::Result<Spool> {
        match &self.path {
            Some(path) => Spool::beside(path),
            None => Ok(Spool::Memory(Vec::new())),
        }
    }

    /// Reads and checks a snapshot that came from elsewhere, and keeps it.
    pub fn install(&self, meta: &SnapshotMeta, data: SnapshotData, rebuild: Box<dyn Rebuild>) -> Result<DetachedState, ReadError> {
        let mut input = data.into_reader();
        let mut read = Err(ReadError::Stale);
        let written = self.replace(meta, |out| {
            read = format::read(&mut Copying { input: &mut input, out }, self.shard, rebuild)
                .and_then(|(found, whole)| if found == *meta { Ok(whole) } else { Err(ReadError::OtherEntry) });
            match &read {
                Ok(_) => Ok(0),
                Err(_) => Err(io::Error::other("it can't be read")),
            }
        });
        let whole = read?;
        written?;
        Ok(whole)
    }

    /// Waits for a snapshot that is being written; none is begun any more.
    pub fn close(&self) {
        *self.writing.lock().expect("no holder panics") = true;
    }

    /// Forgets the snapshot: the group leaves this node.
    pub fn remove(&self) -> io::Result<()> {
        let _writing = self.writing.lock().expect("no holder panics");
        self.change_file(None, || self.path.as_deref().map_or(Ok(()), files::remove))
    }

    /// Has the file changed, and tells of what it holds from then on; none: it is gone.
    pub fn change_file(&self, holds: Option<SnapshotMeta>, change: impl FnOnce() -> io::Result<()>) -> io::Result<()> {
        let _file = self.file.lock().expect("no holder panics");
        change()?;
        *self.current() = holds.map(|meta| Current { meta, bytes: None });
        Ok(())
    }

    fn replace(&self, meta: &SnapshotMeta, write: impl FnOnce(&mut dyn Write) -> io::Result<u64>) -> io::Result<u64> {
        let is_closed = self.writing.lock().expect("no holder panics");
        if *is_closed {
            return Err(io::Error::other("the group has stopped"));
        }
        if self.current_meta().is_some_and(|current| current.last_log_id > meta.last_log_id) {
            return Ok(0);
        }
        let Some(path) = &self.path else {
            let mut bytes = Vec::new();
            let length = write(&mut bytes)?;
            *self.current() = Some(Current { meta: meta.clone(), bytes: Some(Bytes::from(bytes)) });
            return Ok(length);
        };
        let (unfinished, length) = files::Unfinished::write(path, |out| write(out))?;
        self.change_file(Some(meta.clone()), || unfinished.publish())?;
        Ok(length)
    }

    fn current(&self) -> MutexGuard<'_, Option<Current>> {
        self.current.lock().expect("no holder panics")
    }
}

fn unreadable(path: &Path, shard: ShardId, error: &ReadError) -> ShardError {
    match error {
        ReadError::Version(found) => ShardError::OtherVersion { path: path.to_owned(), found: u32::from(*found) },
        _ => ShardError::SnapshotDamaged { path: path.to_owned(), shard, reason: error.to_string() },
    }
}

/// Writes along what is read.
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
