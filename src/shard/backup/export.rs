//! Streams a snapshot of a shard and its responses from the owner for a backup. The group's stored snapshot is not used
//! or changed.

use std::io::{self, Write};

use async_trait::async_trait;
use bytes::Bytes;
use tokio::sync::mpsc::{self, Receiver, Sender};
use tracing::{info, warn};

use crate::clock;
use crate::ledger::model::ids::ShardId;
use crate::ports::backup::{Backup, BackupError};
use crate::shard::group::read::confirm_ownership;
use crate::shard::shards::Shards;
use crate::shard::snapshot::format::{self, Header};

/// Maximum number of buffered chunks. A slow reader costs only these, the chunk being filled and the frozen ledger
/// view.
const CHUNKS_MAX: usize = 4;
const CHUNK_BYTES: usize = 256 * 1024;

#[async_trait]
impl Backup for Shards {
    async fn shard(&self, shard: ShardId) -> Result<Receiver<Bytes>, BackupError> {
        let group = self.groups.shard(shard).filter(|group| group.is_served()).ok_or(BackupError::NotOwner)?;
        let confirmed = tokio::time::timeout(self.read_timeout, confirm_ownership(&group)).await;
        confirmed.ok().and_then(Result::ok).ok_or(BackupError::Unavailable)?;
        let (meta, view) = group.core.machine.freeze();
        let section = group.responses.section();
        let (chunks, receiver) = mpsc::channel(CHUNKS_MAX);
        self.runtime.spawn_blocking(move || {
            let started = clock::monotonic();
            let mut out = ChunkWriter { chunks, next: Vec::with_capacity(CHUNK_BYTES) };
            let written = format::write(&mut out, &Header { shard, meta }, view.chunks());
            drop(view);
            let written = written.and_then(|bytes| Ok(bytes + section.map_or(Ok(0), |mut section| io::copy(&mut section, &mut out))?));
            let took_ms = clock::monotonic().saturating_duration_since(started).as_millis() as u64;
            match written.and_then(|bytes| out.flush().map(|()| bytes)) {
                Ok(bytes) => info!(shard = shard.0, bytes, took_ms, "shard exported for a backup"),
                Err(error) => warn!(shard = shard.0, %error, took_ms, "shard export failed"),
            }
        });
        Ok(receiver)
    }
}

/// Splits the written bytes into chunks. Blocks while the reader is behind and fails if the reader is gone.
struct ChunkWriter {
    chunks: Sender<Bytes>,
    next: Vec<u8>,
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
        self.chunks
            .blocking_send(Bytes::from(chunk))
            .map_err(|_| io::Error::new(io::ErrorKind::BrokenPipe, "the backup reader disconnected"))
    }
}
