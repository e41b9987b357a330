//! Sends a snapshot to another node.
//!
//! The sender announces the snapshot, sends chunks that are acknowledged one at a time, and waits for the installation.
//! A timeout aborts the transfer, and openraft later starts a new one.

use rand::RngExt as _;
use std::future::Future;
use std::io::{self, Read};
use std::pin::pin;
use std::time::Duration;

use bytes::Bytes;
use metrics::counter;
use openraft::errors::{RPCError, ReplicationClosed, StreamingError, Unreachable};
use openraft::raft::SnapshotResponse;
use serde::de::DeserializeOwned;
use tracing::info;

use super::chunk_size::{CHUNK_DURATION, ChunkSize};
use super::network::{AskError, Network};
use super::wire::{self, GroupRejection, Kind, SnapshotBegin, SnapshotChunk, SnapshotEnd};
use crate::interfaces::peers::{Lane, NodeId, Service};
use crate::shard::files::blocking;
use crate::shard::snapshot::data::SnapshotData;
use crate::shard::types::{SnapshotMeta, TypeConfig, Vote, group_name};
use crate::telemetry::names;
use crate::util::backoff::Backoff;
use crate::util::clock;
use crate::util::rng::rng;

/// Timeout for the announcement and for each chunk, which may be queued behind other bulk traffic. The receiver gives
/// up after the same time.
const CHUNK_TIMEOUT: Duration = Duration::from_secs(15);

/// Maximum time to wait for a busy receiver. Retries back off between the two pauses below.
const BUSY_TIMEOUT: Duration = Duration::from_secs(60);
const BUSY_PAUSE_FIRST: Duration = Duration::from_millis(50);
const BUSY_PAUSE_MAX: Duration = Duration::from_secs(1);
/// Pause after a failure that may be due to damage. The replica is repaired meanwhile.
const DAMAGE_PAUSE: Duration = Duration::from_secs(3);

/// One snapshot transfer to one node.
pub(crate) struct SnapshotSender {
    network: Network,
    target: NodeId,
    /// Random, to distinguish this attempt's messages from those of earlier attempts.
    id: u64,
    install_timeout: Duration,
    /// The type of the announcement.
    kind: Kind,
    is_complete: bool,
}

type Sent = Result<SnapshotResponse<TypeConfig>, StreamingError<TypeConfig>>;

impl SnapshotSender {
    pub fn new(network: Network, target: NodeId, install_timeout: Duration) -> SnapshotSender {
        SnapshotSender { network, target, id: rng().random(), install_timeout, kind: Kind::SnapshotBegin, is_complete: false }
    }

    /// Creates the sender of a copy that `target` has requested for a repair.
    pub fn of_copy(network: Network, target: NodeId, install_timeout: Duration, id: u64) -> SnapshotSender {
        SnapshotSender { network, target, id, install_timeout, kind: Kind::CopyBegin, is_complete: false }
    }

    /// Sends the whole snapshot, unless `cancel` completes first.
    pub async fn send(
        mut self,
        vote: Vote,
        snapshot: openraft::alias::SnapshotOf<TypeConfig, SnapshotData>,
        cancel: impl Future<Output = ReplicationClosed>,
    ) -> Sent {
        let _transfer = self.network.sending.begin(self.target);
        let cancel = pin!(cancel);
        let sent = tokio::select! {
            biased;
            closed = cancel => Err(StreamingError::Closed(closed)),
            sent = self.send_all(vote, snapshot.meta, snapshot.snapshot) => sent,
        };
        let shard = group_name(self.network.group);
        self.is_complete = sent.is_ok();
        match &sent {
            Ok(_) => counter!(names::SNAPSHOTS_SENT_TOTAL).increment(1),
            // Throttled, because openraft retries immediately and indefinitely.
            Err(error) if self.network.sending.should_log_failure() => {
                info!(shard, node = self.target.0, %error, "snapshot transfer failed; retrying");
            }
            Err(_) => {}
        }
        sent
    }

    async fn send_all(&self, vote: Vote, meta: SnapshotMeta, data: SnapshotData) -> Sent {
        let started = clock::monotonic();
        let length_bytes = data.length().map_err(unreadable)?;
        let begin = SnapshotBegin { id: self.id, vote, meta, length_bytes };
        self.announce(wire::encode_request(self.network.group, self.kind, &begin)).await?;
        let bytes = self.send_chunks(data.into_reader()).await?;
        let end = wire::encode_request(self.network.group, Kind::SnapshotEnd, &SnapshotEnd { id: self.id });
        let vote = match self.network.ask(self.target, Lane::Snapshot, end, self.install_timeout).await {
            Err(AskError::Rejected(rejection @ GroupRejection::Damaged)) => {
                return Err(self.pause_for_repair(io::Error::other(rejection)).await);
            }
            response => response.map_err(RPCError::from)?,
        };
        let took_ms = clock::monotonic().saturating_duration_since(started).as_millis() as u64;
        info!(shard = group_name(self.network.group), node = self.target.0, bytes, took_ms, "snapshot sent");
        Ok(SnapshotResponse::new(vote))
    }

    /// Announces the snapshot, retrying while the receiver is at its limit of concurrent transfers.
    async fn announce(&self, begin: Bytes) -> Result<(), StreamingError<TypeConfig>> {
        let give_up_at = clock::monotonic() + BUSY_TIMEOUT;
        let mut backoff = Backoff::new(BUSY_PAUSE_FIRST, BUSY_PAUSE_MAX);
        loop {
            let response = self.network.ask::<()>(self.target, Lane::Snapshot, begin.clone(), CHUNK_TIMEOUT).await;
            if response != Err(AskError::Rejected(GroupRejection::Busy)) || clock::monotonic() >= give_up_at {
                return response.map_err(|error| RPCError::from(error).into());
            }
            tokio::time::sleep(backoff.next_bound().mul_f64(rng().random_range(0.5..1.0))).await;
        }
    }

    /// Returns the number of bytes sent.
    async fn send_chunks(&self, mut input: Box<dyn Read + Send>) -> Result<u64, StreamingError<TypeConfig>> {
        let mut offset_bytes = 0;
        let mut size = ChunkSize::default();
        loop {
            let read = blocking(move || {
                let mut chunk = Vec::with_capacity(size.bytes as usize);
                input.by_ref().take(size.bytes).read_to_end(&mut chunk)?;
                Ok((input, chunk))
            })
            .await;
            let (rest, chunk) = match read {
                Ok(read) => read,
                Err(error) => return Err(self.pause_for_repair(error).await),
            };
            if chunk.is_empty() {
                return Ok(offset_bytes);
            }
            input = rest;
            let body = SnapshotChunk::encode(self.network.group, self.id, offset_bytes, &chunk);
            let started = clock::monotonic();
            self.ask::<()>(body, CHUNK_TIMEOUT).await?;
            size.record(chunk.len() as u64, clock::monotonic().saturating_duration_since(started), CHUNK_DURATION);
            offset_bytes += chunk.len() as u64;
        }
    }

    async fn pause_for_repair(&self, error: io::Error) -> StreamingError<TypeConfig> {
        self.network.sending.suspect_damage();
        // The node that requested a copy has other nodes to ask, and its own pauses.
        if self.kind == Kind::SnapshotBegin {
            tokio::time::sleep(DAMAGE_PAUSE).await;
        }
        unreadable(error)
    }

    async fn ask<R: DeserializeOwned>(&self, body: Bytes, timeout: Duration) -> Result<R, StreamingError<TypeConfig>> {
        let response = self.network.ask(self.target, Lane::Snapshot, body, timeout).await;
        response.map_err(|error| RPCError::from(error).into())
    }
}

/// openraft drops a transfer when the leader loses its quorum. The abort frees the receiver's slot for other groups.
impl Drop for SnapshotSender {
    fn drop(&mut self) {
        if !self.is_complete {
            let body = wire::encode_request(self.network.group, Kind::SnapshotAbort, &SnapshotEnd { id: self.id });
            // If the abort is lost, the receiver times out.
            self.network.peers.tell(self.target, Lane::Snapshot, Service::Raft, body).ok();
        }
    }
}

/// Not reported as a storage error, because openraft would stop the group.
fn unreadable(error: io::Error) -> StreamingError<TypeConfig> {
    RPCError::Unreachable(Unreachable::new(&error)).into()
}
