//! Serves cuts and shard exports to the node that takes a backup, over [`crate::interfaces::peers::Service::Backup`].
//!
//! The receiver requests one chunk at a time, so neither side buffers more than that. A node copies one shard at a
//! time, so the owner keeps at most one export per node, and a new export replaces the previous one.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use bytes::Bytes;
use serde::{Deserialize, Serialize};
use tokio::sync::{OwnedSemaphorePermit, Semaphore, mpsc};
use tracing::{debug, warn};

use super::cut::{LocalCuts, Step};
use super::s3;
use crate::interfaces::backup::{Backup, BackupError as ExportError, CutId};
use crate::interfaces::peers::{NodeId, PeerResponder, Serve};
use crate::ledger::model::ids::ShardId;
use crate::runtime::Runtime;

const CHUNK_BYTES_MAX: usize = 512 * 1024;
/// The owner ends an export that is not read for this long. The reader pauses while it uploads a part.
const IDLE_TIMEOUT: Duration = s3::WRITE_TIME_MAX.saturating_add(Duration::from_secs(30));

/// The order of the variants is part of the wire format.
#[derive(Serialize, Deserialize)]
pub(super) enum Request {
    Open(ShardId),
    Next,
    /// One-way. Ends the export early.
    Close,
    /// The response is `End` on success.
    Cut(CutId, Step),
    /// Like `Open`, but exports the shard as it was at the cut.
    OpenCut(CutId, ShardId),
}

/// The order of the variants is part of the wire format.
#[derive(Serialize, Deserialize)]
pub(super) enum Response {
    Opened,
    Chunk(Bytes),
    End,
    Rejected(Rejection),
}

/// The order of the variants is part of the wire format.
#[derive(Clone, Copy, Debug, Serialize, Deserialize, thiserror::Error)]
pub(super) enum Rejection {
    #[error("the node no longer owns the shard")]
    NotOwner,
    #[error("the shard is unavailable for reads")]
    Unavailable,
    #[error("too many shard backups are in progress on the owner")]
    Busy,
    #[error("the owner restarted or ended the export")]
    NotOpen,
}

impl From<ExportError> for Rejection {
    fn from(error: ExportError) -> Rejection {
        match error {
            ExportError::NotOwner => Rejection::NotOwner,
            ExportError::Unavailable => Rejection::Unavailable,
        }
    }
}

pub(super) fn encode(message: &impl Serialize) -> Bytes {
    Bytes::from(postcard::to_vec(message).expect("encoding plain data into a vector cannot fail"))
}

/// A running export of a local shard.
pub(super) struct Export {
    chunks: mpsc::Receiver<Bytes>,
    /// The unread part of the last chunk.
    rest: Bytes,
    _permit: OwnedSemaphorePermit,
}

impl Export {
    pub(crate) async fn next_chunk(&mut self) -> Result<Option<Bytes>, Rejection> {
        if self.rest.is_empty() {
            let Some(chunk) = self.chunks.recv().await else { return Ok(None) };
            self.rest = Some(chunk).filter(|chunk| !chunk.is_empty()).ok_or(Rejection::Unavailable)?;
        }
        let count = self.rest.len().min(CHUNK_BYTES_MAX);
        Ok(Some(self.rest.split_to(count)))
    }

    /// Answers requests for chunks until the shard ends, or the reader closes the export or stays idle.
    async fn serve(mut self, reader: NodeId, mut requests: mpsc::Receiver<PeerResponder>) {
        loop {
            let Ok(request) = tokio::time::timeout(IDLE_TIMEOUT, requests.recv()).await else {
                warn!(node = reader.0, "shard export ended because the node stopped reading it");
                return;
            };
            let Some(responder) = request else { return };
            match self.next_chunk().await {
                Ok(Some(chunk)) => responder.send(encode(&Response::Chunk(chunk))),
                ended => {
                    // Free the permit before the reader opens its next shard.
                    drop(self);
                    return responder.send(encode(&ended.map_or_else(Response::Rejected, |_| Response::End)));
                }
            }
        }
    }
}

/// Serves this node's shards to other nodes.
pub struct Exports {
    pub(super) cuts: Arc<LocalCuts>,
    shards: Arc<dyn Backup>,
    permits: Arc<Semaphore>,
    runtime: Runtime,
    /// Passes each node's requests to the task of its export. Dropping a sender ends that task.
    readers: Mutex<BTreeMap<NodeId, mpsc::Sender<PeerResponder>>>,
}

impl Exports {
    /// Each running export holds one of `permits`.
    #[must_use]
    pub fn new(shards: Arc<dyn Backup>, permits: Arc<Semaphore>, runtime: Runtime) -> Exports {
        Exports { cuts: LocalCuts::new(Arc::clone(&shards), runtime.clone()), shards, permits, runtime, readers: Mutex::default() }
    }

    /// Starts an export of a shard's part of a cut, or of its current state.
    pub(super) fn export(&self, shard: ShardId, cut: Option<CutId>) -> impl Future<Output = Result<Export, Rejection>> + use<> {
        let (shards, cuts, permits) = (Arc::clone(&self.shards), Arc::clone(&self.cuts), Arc::clone(&self.permits));
        async move {
            let permit = permits.try_acquire_owned().map_err(|_| Rejection::Busy)?;
            let chunks = match cut {
                Some(cut) => cuts.take(cut, shard).ok_or(Rejection::NotOpen)?(),
                None => shards.shard(shard).await?,
            };
            Ok(Export { chunks, rest: Bytes::new(), _permit: permit })
        }
    }

    fn run_step(&self, cut: CutId, step: Step, responder: PeerResponder) {
        let cuts = Arc::clone(&self.cuts);
        self.runtime.background.spawn(async move {
            let result = cuts.run(cut, step).await;
            responder.send(encode(&result.map_or_else(|error| Response::Rejected(error.into()), |()| Response::End)));
        });
    }

    fn open(&self, reader: NodeId, shard: ShardId, cut: Option<CutId>, responder: PeerResponder) {
        let (sender, requests) = mpsc::channel(1);
        let mut readers = self.readers();
        readers.retain(|_, sender| !sender.is_closed());
        readers.insert(reader, sender);
        let opening = self.export(shard, cut);
        self.runtime.background.spawn(async move {
            match opening.await {
                Ok(export) => {
                    responder.send(encode(&Response::Opened));
                    export.serve(reader, requests).await;
                }
                Err(rejection) => responder.send(encode(&Response::Rejected(rejection))),
            }
        });
    }

    fn request_chunk(&self, reader: NodeId, responder: PeerResponder) {
        let unsent = match self.readers().get(&reader) {
            Some(sender) => sender.try_send(responder).err().map(mpsc::error::TrySendError::into_inner),
            None => Some(responder),
        };
        if let Some(responder) = unsent {
            responder.send(encode(&Response::Rejected(Rejection::NotOpen)));
        }
    }

    fn readers(&self) -> MutexGuard<'_, BTreeMap<NodeId, mpsc::Sender<PeerResponder>>> {
        self.readers.lock().expect("lock is not poisoned")
    }
}

impl Serve for Exports {
    fn told(&self, from: NodeId, body: Bytes) {
        if matches!(postcard::from_bytes::<Request>(&body), Ok(Request::Close)) {
            self.readers().remove(&from);
        } else {
            debug!(node = from.0, "dropped unknown message to the backup service");
        }
    }

    fn asked(&self, from: NodeId, body: Bytes, responder: PeerResponder) {
        match postcard::from_bytes::<Request>(&body) {
            Ok(Request::Open(shard)) => self.open(from, shard, None, responder),
            Ok(Request::OpenCut(cut, shard)) => self.open(from, shard, Some(cut), responder),
            Ok(Request::Cut(cut, step)) => self.run_step(cut, step, responder),
            Ok(Request::Next) => self.request_chunk(from, responder),
            Ok(Request::Close) | Err(_) => debug!(node = from.0, "dropped unknown request to the backup service"),
        }
    }
}

#[cfg(test)]
mod tests {
    use async_trait::async_trait;
    use tokio::sync::oneshot;

    use super::*;

    /// Exports every shard as one chunk that is too long for one response.
    struct LongShards;

    #[async_trait]
    impl Backup for LongShards {
        async fn shard(&self, _: ShardId) -> Result<mpsc::Receiver<Bytes>, ExportError> {
            let (sender, chunks) = mpsc::channel(1);
            sender.try_send(Bytes::from(vec![7; CHUNK_BYTES_MAX + 1])).unwrap();
            Ok(chunks)
        }
    }

    fn exports_with_one_permit() -> Exports {
        Exports::new(Arc::new(LongShards), Arc::new(Semaphore::new(1)), Runtime::current())
    }

    async fn ask(exports: &Exports, node: u64, request: Request) -> Response {
        let (sender, response) = oneshot::channel::<Bytes>();
        exports.asked(NodeId(node), encode(&request), PeerResponder::new(move |body| sender.send(body).unwrap()));
        postcard::from_bytes(&response.await.unwrap()).unwrap()
    }

    #[tokio::test]
    async fn export_is_chunked_and_holds_a_permit_until_its_end() {
        let exports = exports_with_one_permit();
        assert!(matches!(ask(&exports, 1, Request::Open(ShardId(0))).await, Response::Opened));
        assert!(matches!(ask(&exports, 2, Request::Open(ShardId(0))).await, Response::Rejected(Rejection::Busy)));
        for length in [CHUNK_BYTES_MAX, 1] {
            assert!(matches!(ask(&exports, 1, Request::Next).await, Response::Chunk(chunk) if chunk.len() == length));
        }
        assert!(matches!(ask(&exports, 1, Request::Next).await, Response::End));
        assert!(matches!(ask(&exports, 2, Request::Open(ShardId(0))).await, Response::Opened));
    }

    #[tokio::test(start_paused = true)]
    async fn export_outlasts_the_slowest_upload_of_a_part() {
        let exports = exports_with_one_permit();
        assert!(matches!(ask(&exports, 1, Request::Open(ShardId(0))).await, Response::Opened));
        tokio::time::sleep(s3::WRITE_TIME_MAX).await;
        assert!(matches!(ask(&exports, 1, Request::Next).await, Response::Chunk(_)));
    }

    #[tokio::test(start_paused = true)]
    async fn abandoned_export_frees_its_permit() {
        let exports = exports_with_one_permit();
        assert!(matches!(ask(&exports, 1, Request::Open(ShardId(0))).await, Response::Opened));
        let permit = tokio::time::timeout(2 * IDLE_TIMEOUT, exports.permits.acquire()).await;
        assert!(permit.is_ok());
        assert!(matches!(ask(&exports, 1, Request::Next).await, Response::Rejected(Rejection::NotOpen)));
    }
}
