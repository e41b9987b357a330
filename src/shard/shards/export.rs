//! Streams a snapshot of a shard and its responses from the owner for a backup. The group's stored snapshot is not used
//! or changed.

use std::io::{self, Write};
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use bytes::Bytes;
use tokio::sync::mpsc::error::TrySendError;
use tokio::sync::mpsc::{self, Receiver, Sender};
use tokio::sync::oneshot;
use tracing::{error, info, warn};

use super::Shards;
use super::read::confirm_ownership;
use crate::interfaces::backup::{Backup, BackupError, FrozenShard, PausedShard};
use crate::ledger::model::ids::ShardId;
use crate::runtime::Runtime;
use crate::shard::files::blocking;
use crate::shard::group::shard_group::Group;
use crate::shard::snapshot::format::{Header, Section, write_shard};
use crate::shard::state::content::Frozen;
use crate::util::blocking;
use crate::util::clock;

/// Maximum number of buffered chunks. A slow reader costs only these, the chunk being filled and the frozen ledger
/// view.
const CHUNKS_MAX: usize = 4;
const CHUNK_BYTES: usize = 256 * 1024;
/// The simulation runs blocking work inline, so it must buffer a whole shard.
const SIMULATED_CHUNKS_MAX: usize = 4096;

impl Shards {
    fn served_group(&self, shard: ShardId) -> Result<Arc<Group>, BackupError> {
        self.groups.shard(shard).filter(|group| group.is_served()).ok_or(BackupError::NotOwner)
    }
}

#[async_trait]
impl Backup for Shards {
    async fn shard(&self, shard: ShardId) -> Result<Receiver<Bytes>, BackupError> {
        let group = self.served_group(shard)?;
        confirm(&group, self.read_timeout).await?;
        let (meta, view) = group.core.machine.freeze();
        Ok(stream(&self.runtime, Header { shard, meta }, view, group.responses.section()))
    }

    async fn check(&self, shard: ShardId) -> Result<(), BackupError> {
        let group = self.served_group(shard)?;
        group.responses.check_intact().map_err(|_| BackupError::Unavailable)?;
        confirm(&group, self.read_timeout).await
    }

    async fn pause(&self, shard: ShardId) -> Result<Box<dyn PausedShard>, BackupError> {
        let group = self.served_group(shard)?;
        let term = group.owned().ok_or(BackupError::NotOwner)?.term;
        let resume = group.hold().await.ok_or(BackupError::Unavailable)?;
        Ok(Box::new(Paused { group, term, resume, runtime: self.runtime.clone(), read_timeout: self.read_timeout }))
    }
}

struct Paused {
    group: Arc<Group>,
    term: u64,
    /// Dropping this resumes the proposer.
    resume: oneshot::Sender<()>,
    runtime: Runtime,
    read_timeout: Duration,
}

#[async_trait]
impl PausedShard for Paused {
    async fn freeze(self: Box<Self>) -> Result<FrozenShard, BackupError> {
        let Paused { group, term, resume, runtime, read_timeout } = *self;
        let (shard, responses) = (group.shard(), Arc::clone(&group.responses));
        let (meta, view) = group.core.machine.freeze();
        let section = blocking(move || responses.frozen_section()).await.map_err(|error| {
            error!(shard = shard.0, %error, "cannot read the response store");
            BackupError::Unavailable
        })?;
        drop(resume);
        // If this node still leads in the same term, no other node has committed anything since the pause.
        confirm(&group, read_timeout).await?;
        group.owned().filter(|owned| owned.term == term).ok_or(BackupError::NotOwner)?;
        Ok(Box::new(move || stream(&runtime, Header { shard, meta }, view, section)))
    }
}

async fn confirm(group: &Group, timeout: Duration) -> Result<(), BackupError> {
    tokio::time::timeout(timeout, confirm_ownership(group)).await.ok().and_then(Result::ok).ok_or(BackupError::Unavailable)
}

fn stream(runtime: &Runtime, header: Header, view: Box<dyn Frozen>, section: Section) -> Receiver<Bytes> {
    let (chunks, receiver) = mpsc::channel(if clock::is_simulated() { SIMULATED_CHUNKS_MAX } else { CHUNKS_MAX });
    runtime.background.spawn(blocking::run(move || {
        let (shard, started) = (header.shard.0, clock::monotonic());
        let mut out = ChunkWriter { chunks, next: Vec::with_capacity(CHUNK_BYTES) };
        let written = write_shard(&mut out, &header, view, section).and_then(|bytes| out.flush().map(|()| bytes));
        let took_ms = clock::monotonic().saturating_duration_since(started).as_millis() as u64;
        match written {
            Ok(bytes) => info!(shard, bytes, took_ms, "shard exported for a backup"),
            Err(error) => {
                warn!(shard, %error, took_ms, "shard export failed");
                // This fails only if the reader is gone.
                out.send(Bytes::new()).ok();
            }
        }
    }));
    receiver
}

/// Splits the written bytes into chunks. Blocks while the reader is behind and fails if the reader is gone.
struct ChunkWriter {
    chunks: Sender<Bytes>,
    next: Vec<u8>,
}

impl ChunkWriter {
    fn send(&self, chunk: Bytes) -> io::Result<()> {
        let is_sent = match self.chunks.try_send(chunk) {
            Err(TrySendError::Full(chunk)) => self.chunks.blocking_send(chunk).is_ok(),
            sent => sent.is_ok(),
        };
        if is_sent { Ok(()) } else { Err(io::Error::new(io::ErrorKind::BrokenPipe, "the backup reader disconnected")) }
    }
}

impl Write for ChunkWriter {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.next.extend_from_slice(bytes);
        if self.next.len() >= CHUNK_BYTES {
            self.flush()?;
        }
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        if self.next.is_empty() {
            return Ok(());
        }
        let chunk = std::mem::replace(&mut self.next, Vec::with_capacity(CHUNK_BYTES));
        self.send(Bytes::from(chunk))
    }
}
