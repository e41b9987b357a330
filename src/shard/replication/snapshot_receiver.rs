//! Receives snapshots from other nodes, a few at a time and chunk by chunk. Each snapshot is fully verified before
//! openraft installs it. A stalled transfer is dropped.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use bytes::Bytes;
use openraft::Snapshot;
use tokio::sync::{OwnedSemaphorePermit, Semaphore, mpsc, oneshot};
use tracing::{info, warn};

use super::endpoint::GroupEndpoint;
use super::wire::{self, GroupRejection, Kind, SnapshotBegin, SnapshotChunk, SnapshotEnd};
use crate::interfaces::peers::{NodeId, PeerResponder};
use crate::ledger::model::ids::ShardId;
use crate::runtime::Runtime;
use crate::shard::files::blocking;
use crate::shard::snapshot::data::{LENGTH_MAX_BYTES, SnapshotData, Spool};
use crate::shard::snapshot::format::{self, ReadError};
use crate::shard::types::{SnapshotMeta, group_name};

/// Maximum number of concurrent transfers. Each needs as much space as a shard.
const INCOMING_MAX: usize = 2;
/// A transfer that is idle for this long is dropped.
const IDLE_TIMEOUT: Duration = Duration::from_secs(15);
/// The channel never fills, because a sender waits for each response.
const STEPS_MAX: usize = 2;

/// Tracks incoming snapshots. Clones share the state.
#[derive(Clone)]
pub(crate) struct SnapshotReceiver {
    runtime: Runtime,
    permits: Arc<Semaphore>,
    /// The most recently announced transfer of each group.
    incoming: Arc<Mutex<BTreeMap<ShardId, Incoming>>>,
    /// The copy that a repair is waiting for.
    expected: Arc<Mutex<Option<ExpectedCopy>>>,
}

struct ExpectedCopy {
    id: u64,
    receiver: oneshot::Sender<ReceivedCopy>,
}

/// A verified snapshot for a repair. openraft does not install it.
pub(crate) struct ReceivedCopy {
    pub meta: SnapshotMeta,
    pub data: SnapshotData,
}

/// A handle to the task that runs a [`Transfer`].
struct Incoming {
    id: u64,
    from: NodeId,
    steps: mpsc::Sender<Step>,
}

enum Step {
    Chunk(SnapshotChunk, PeerResponder),
    End(PeerResponder),
}

/// The state of one incoming snapshot.
struct Transfer {
    begin: SnapshotBegin,
    group: ShardId,
    endpoint: GroupEndpoint,
    spool: Spool,
    received_bytes: u64,
    /// `None` for a leader's snapshot.
    copy: Option<ExpectedCopy>,
    _permit: OwnedSemaphorePermit,
}

impl SnapshotReceiver {
    pub fn new(runtime: Runtime) -> SnapshotReceiver {
        SnapshotReceiver { runtime, permits: Arc::new(Semaphore::new(INCOMING_MAX)), incoming: Arc::default(), expected: Arc::default() }
    }

    /// Accepts one copy with this transfer ID, in place of any that was expected before.
    pub fn expect_copy(&self, id: u64) -> oneshot::Receiver<ReceivedCopy> {
        let (receiver, received) = oneshot::channel();
        *self.expected.lock().expect("lock poisoned") = Some(ExpectedCopy { id, receiver });
        received
    }

    /// Handles an announcement. Drops any earlier transfer for the group.
    pub async fn begin(
        &self,
        from: NodeId,
        group: ShardId,
        kind: Kind,
        message: &[u8],
        endpoint: GroupEndpoint,
    ) -> Result<Bytes, GroupRejection> {
        let begin: SnapshotBegin = wire::message(message)?;
        if begin.length_bytes > LENGTH_MAX_BYTES {
            return Err(GroupRejection::Damaged);
        }
        if kind == Kind::SnapshotBegin && has_damaged_responses(&endpoint) {
            return Err(GroupRejection::Busy);
        }
        self.incoming().remove(&group);
        let permit = self.permits.clone().try_acquire_owned().map_err(|_| GroupRejection::Busy)?;
        let copy = match kind {
            Kind::CopyBegin => {
                Some(self.expected.lock().expect("lock poisoned").take_if(|copy| copy.id == begin.id).ok_or(GroupRejection::Stopped)?)
            }
            _ => None,
        };
        let snapshots = endpoint.snapshots.clone();
        let spool = blocking(move || snapshots.spool()).await.map_err(|error| {
            warn!(shard = group_name(group), %error, "cannot create a buffer for an incoming snapshot");
            GroupRejection::Stopped
        })?;
        let (steps, receiver) = mpsc::channel(STEPS_MAX);
        let id = begin.id;
        let bytes = Some(begin.length_bytes).filter(|bytes| *bytes < LENGTH_MAX_BYTES);
        info!(shard = group_name(group), node = from.0, bytes, "receiving snapshot");
        let transfer = Transfer { begin, group, endpoint, spool, received_bytes: 0, copy, _permit: permit };
        self.incoming().insert(group, Incoming { id, from, steps });
        self.runtime.background.spawn(self.clone().receive(transfer, receiver));
        Ok(wire::encode_response(&()))
    }

    /// Handles a chunk of an announced snapshot.
    pub fn chunk(&self, from: NodeId, group: ShardId, message: &Bytes, responder: PeerResponder) {
        match SnapshotChunk::decode(message) {
            Ok(chunk) => self.step(from, group, chunk.id, responder, |responder| Step::Chunk(chunk, responder)),
            Err(rejection) => responder.send(wire::encode_rejection(rejection)),
        }
    }

    /// Handles the end of a transfer.
    pub fn end(&self, from: NodeId, group: ShardId, message: &[u8], responder: PeerResponder) {
        match wire::message(message) {
            Ok(SnapshotEnd { id }) => self.step(from, group, id, responder, Step::End),
            Err(rejection) => responder.send(wire::encode_rejection(rejection)),
        }
    }

    /// Handles an abort from the sender.
    pub fn abort(&self, from: NodeId, group: ShardId, message: &[u8]) {
        if let Ok(SnapshotEnd { id }) = wire::message(message) {
            self.forget(group, |incoming| incoming.id == id && incoming.from == from);
        }
    }

    fn step(&self, from: NodeId, group: ShardId, id: u64, responder: PeerResponder, step: impl FnOnce(PeerResponder) -> Step) {
        let steps = self.incoming().get(&group).filter(|incoming| incoming.id == id && incoming.from == from).map(|one| one.steps.clone());
        match steps.as_ref().map(mpsc::Sender::try_reserve) {
            Some(Ok(permit)) => permit.send(step(responder)),
            Some(Err(_)) | None => responder.send(wire::encode_rejection(GroupRejection::Damaged)),
        }
    }

    async fn receive(self, transfer: Transfer, steps: mpsc::Receiver<Step>) {
        let (id, group) = (transfer.begin.id, transfer.group);
        transfer.run(steps).await;
        self.forget(group, |incoming| incoming.id == id);
    }

    fn forget(&self, group: ShardId, which: impl FnOnce(&Incoming) -> bool) {
        let mut incoming = self.incoming();
        if incoming.get(&group).is_some_and(which) {
            incoming.remove(&group);
        }
    }

    fn incoming(&self) -> MutexGuard<'_, BTreeMap<ShardId, Incoming>> {
        self.incoming.lock().expect("lock poisoned")
    }
}

impl Transfer {
    async fn run(mut self, mut steps: mpsc::Receiver<Step>) {
        loop {
            match tokio::time::timeout(IDLE_TIMEOUT, steps.recv()).await {
                Ok(Some(Step::Chunk(chunk, responder))) => match self.take(chunk).await {
                    Ok(transfer) => {
                        self = transfer;
                        responder.send(wire::encode_response(&()));
                    }
                    Err(rejection) => return responder.send(wire::encode_rejection(rejection)),
                },
                Ok(Some(Step::End(responder))) => {
                    return responder.send(self.install().await.unwrap_or_else(wire::encode_rejection));
                }
                // Aborted, replaced by a later one, or stalled.
                Ok(None) | Err(_) => return info!(shard = group_name(self.group), "snapshot transfer ended before completion"),
            }
        }
    }

    async fn take(mut self, chunk: SnapshotChunk) -> Result<Transfer, GroupRejection> {
        let after = self.received_bytes + chunk.bytes.len() as u64;
        if chunk.offset_bytes != self.received_bytes || after > self.begin.length_bytes {
            return Err(GroupRejection::Damaged);
        }
        let group = self.group;
        let pushed = blocking(move || {
            self.spool.push(&chunk.bytes)?;
            self.received_bytes = after;
            Ok(self)
        });
        pushed.await.map_err(|error| {
            warn!(shard = group_name(group), %error, "cannot write an incoming snapshot");
            GroupRejection::Stopped
        })
    }

    /// Verifies the snapshot first, because an invalid one would be fatal to the group inside openraft.
    async fn install(self) -> Result<Bytes, GroupRejection> {
        let Transfer { begin, group, endpoint, spool, received_bytes, copy, _permit } = self;
        if received_bytes != begin.length_bytes && begin.length_bytes != LENGTH_MAX_BYTES {
            return Err(GroupRejection::Damaged);
        }
        let checked = blocking(move || spool.finish()?.read_ahead(|mut input| format::verify(&mut input, group))).await;
        let (data, meta): (SnapshotData, Result<_, ReadError>) = checked.map_err(|error| {
            warn!(shard = group_name(group), %error, "cannot read back a received snapshot");
            GroupRejection::Stopped
        })?;
        if let Some(reason) = meta.map_or_else(
            |error| Some(error.to_string()),
            |meta| (meta != begin.meta).then(|| "metadata does not match the announcement".to_owned()),
        ) {
            warn!(shard = group_name(group), reason, "received snapshot is damaged");
            return Err(GroupRejection::Damaged);
        }
        if let Some(copy) = copy {
            copy.receiver.send(ReceivedCopy { meta: begin.meta, data }).map_err(|_| GroupRejection::Stopped)?;
            return Ok(wire::encode_response(&begin.vote));
        }
        // The installation reads the whole response store, so damage there would be fatal too.
        if let Some(store) = endpoint.snapshots.responses().cloned() {
            let verify =
                move || store.files().into_iter().try_for_each(|file| store.verify(file).map(drop)).and_then(|()| store.check_intact());
            blocking(verify).await.map_err(|error| {
                warn!(shard = group_name(group), %error, "cannot install a snapshot in this response store");
                GroupRejection::Stopped
            })?;
        }
        let snapshot = Snapshot { meta: begin.meta, snapshot: data };
        let _installing = endpoint.snapshots.installing.read().await;
        let response = endpoint.raft.install_full_snapshot(begin.vote, snapshot).await.map_err(|_| GroupRejection::Stopped)?;
        Ok(wire::encode_response(&response.vote))
    }
}

fn has_damaged_responses(endpoint: &GroupEndpoint) -> bool {
    endpoint.snapshots.responses().is_some_and(|responses| responses.damage().is_some())
}
