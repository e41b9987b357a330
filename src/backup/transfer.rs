//! Copies a shard from its owner to the node that takes a scheduled backup, over [`Service::Backup`].
//!
//! The receiver requests one chunk at a time, so neither side buffers more than that. A node copies one shard at a
//! time, so the owner keeps at most one export per node, and a new export replaces the previous one.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use bytes::Bytes;
use serde::{Deserialize, Serialize};
use tokio::runtime::Handle;
use tokio::sync::{OwnedSemaphorePermit, Semaphore, mpsc};
use tracing::{debug, warn};

use super::{BackupError, Draft};
use crate::clock;
use crate::ledger::model::ids::ShardId;
use crate::ports::backup::{Backup, BackupError as ExportError};
use crate::ports::owners::Owners;
use crate::ports::peers::{Lane, NodeId, PeerAnswer, PeerError, Peers, Serve, Service};

const CHUNK_BYTES_MAX: usize = 512 * 1024;
/// The time limit for one request, and for finding an owner that exports a shard.
const TIMEOUT: Duration = Duration::from_secs(30);
const RETRY_DELAY: Duration = Duration::from_millis(300);
/// The owner ends an export that is not read for this long. An upload with retries takes less.
const IDLE_TIMEOUT: Duration = Duration::from_secs(120);

/// The order of the variants is part of the wire format.
#[derive(Serialize, Deserialize)]
enum Request {
    Open(ShardId),
    Next,
    /// One-way. Ends the export early.
    Close,
}

/// The order of the variants is part of the wire format.
#[derive(Serialize, Deserialize)]
enum Response {
    Opened,
    Chunk(Bytes),
    End,
    Rejected(Rejection),
}

/// The order of the variants is part of the wire format.
#[derive(Clone, Copy, Debug, Serialize, Deserialize, thiserror::Error)]
enum Rejection {
    #[error("the node no longer owns the shard")]
    NotOwner,
    #[error("the shard is unavailable for reads")]
    Unavailable,
    #[error("too many shard backups are in progress on the owner")]
    Busy,
    #[error("the owner restarted or ended the export")]
    NotOpen,
}

fn encode(message: &impl Serialize) -> Bytes {
    Bytes::from(postcard::to_stdvec(message).expect("encoding plain data into a vector cannot fail"))
}

/// A running export of a local shard.
struct Export {
    chunks: mpsc::Receiver<Bytes>,
    /// The unread part of the last chunk.
    rest: Bytes,
    _permit: OwnedSemaphorePermit,
}

impl Export {
    async fn open(shards: Arc<dyn Backup>, permits: Arc<Semaphore>, shard: ShardId) -> Result<Export, Rejection> {
        let permit = permits.try_acquire_owned().map_err(|_| Rejection::Busy)?;
        match shards.shard(shard).await {
            Ok(chunks) => Ok(Export { chunks, rest: Bytes::new(), _permit: permit }),
            Err(ExportError::NotOwner) => Err(Rejection::NotOwner),
            Err(ExportError::Unavailable) => Err(Rejection::Unavailable),
        }
    }

    async fn next_chunk(&mut self) -> Option<Bytes> {
        if self.rest.is_empty() {
            self.rest = self.chunks.recv().await?;
        }
        let count = self.rest.len().min(CHUNK_BYTES_MAX);
        Some(self.rest.split_to(count))
    }

    /// Answers requests for chunks until the shard ends, or the reader closes the export or stays idle.
    async fn serve(mut self, reader: NodeId, mut requests: mpsc::Receiver<PeerAnswer>) {
        loop {
            let Ok(request) = tokio::time::timeout(IDLE_TIMEOUT, requests.recv()).await else {
                warn!(node = reader.0, "shard export ended because the node stopped reading it");
                return;
            };
            let Some(answer) = request else { return };
            let Some(chunk) = self.next_chunk().await else {
                // Free the permit before the reader opens its next shard.
                drop(self);
                answer.send(encode(&Response::End));
                return;
            };
            answer.send(encode(&Response::Chunk(chunk)));
        }
    }
}

/// Serves this node's shards to other nodes.
pub struct Exports {
    shards: Arc<dyn Backup>,
    permits: Arc<Semaphore>,
    runtime: Handle,
    /// Passes each node's requests to the task of its export. Dropping a sender ends that task.
    readers: Mutex<BTreeMap<NodeId, mpsc::Sender<PeerAnswer>>>,
}

impl Exports {
    /// Each running export holds one of `permits`.
    #[must_use]
    pub fn new(shards: Arc<dyn Backup>, permits: Arc<Semaphore>, runtime: Handle) -> Exports {
        Exports { shards, permits, runtime, readers: Mutex::default() }
    }

    fn open(&self, reader: NodeId, shard: ShardId, answer: PeerAnswer) {
        let (sender, requests) = mpsc::channel(1);
        let mut readers = self.readers();
        readers.retain(|_, sender| !sender.is_closed());
        readers.insert(reader, sender);
        let opening = Export::open(Arc::clone(&self.shards), Arc::clone(&self.permits), shard);
        self.runtime.spawn(async move {
            match opening.await {
                Ok(export) => {
                    answer.send(encode(&Response::Opened));
                    export.serve(reader, requests).await;
                }
                Err(rejection) => answer.send(encode(&Response::Rejected(rejection))),
            }
        });
    }

    fn request_chunk(&self, reader: NodeId, answer: PeerAnswer) {
        let unanswered = match self.readers().get(&reader) {
            Some(sender) => sender.try_send(answer).err().map(mpsc::error::TrySendError::into_inner),
            None => Some(answer),
        };
        if let Some(answer) = unanswered {
            answer.send(encode(&Response::Rejected(Rejection::NotOpen)));
        }
    }

    fn readers(&self) -> MutexGuard<'_, BTreeMap<NodeId, mpsc::Sender<PeerAnswer>>> {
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

    fn asked(&self, from: NodeId, body: Bytes, answer: PeerAnswer) {
        match postcard::from_bytes::<Request>(&body) {
            Ok(Request::Open(shard)) => self.open(from, shard, answer),
            Ok(Request::Next) => self.request_chunk(from, answer),
            Ok(Request::Close) | Err(_) => debug!(node = from.0, "dropped unknown request to the backup service"),
        }
    }
}

/// Reads shards from their owners, including this node.
pub struct Fetcher {
    pub exports: Arc<Exports>,
    pub owners: Arc<dyn Owners>,
    pub peers: Arc<dyn Peers>,
}

enum ShardSource {
    Local(Export),
    Remote(NodeId),
}

impl Fetcher {
    /// Appends every shard to `draft`.
    pub(super) async fn copy_all(&self, shard_count: u16, draft: &mut Draft) -> Result<(), BackupError> {
        for shard in 0..shard_count {
            self.copy(ShardId(shard), draft).await?;
        }
        Ok(())
    }

    /// Appends a shard to `draft`.
    async fn copy(&self, shard: ShardId, draft: &mut Draft) -> Result<(), BackupError> {
        let source = self.open(shard).await.map_err(|cause| BackupError::Shard { shard, cause })?;
        match source {
            ShardSource::Local(mut export) => {
                while let Some(chunk) = export.next_chunk().await {
                    draft.write(&chunk).await?;
                }
            }
            ShardSource::Remote(owner) => {
                if let Err(error) = self.copy_from(owner, shard, draft).await {
                    // If this is not sent, the export ends at its idle timeout.
                    self.peers.tell(owner, Lane::Snapshot, Service::Backup, encode(&Request::Close)).ok();
                    return Err(error);
                }
            }
        }
        draft.end_shard();
        Ok(())
    }

    async fn copy_from(&self, owner: NodeId, shard: ShardId, draft: &mut Draft) -> Result<(), BackupError> {
        let cause = loop {
            let response = self.ask(owner, Request::Next).await;
            match response {
                Ok(Some(Response::Chunk(chunk))) => draft.write(&chunk).await?,
                Ok(Some(Response::End)) => return Ok(()),
                other => break describe(other),
            }
        };
        Err(BackupError::Shard { shard, cause: format!("{}: {cause}", self.name(owner)) })
    }

    /// Starts an export. Retries while the shard changes its owner or the owner is busy.
    async fn open(&self, shard: ShardId) -> Result<ShardSource, String> {
        let deadline = clock::monotonic() + TIMEOUT;
        loop {
            let opened = self.try_open(shard).await;
            if opened.is_ok() || clock::monotonic() >= deadline {
                return opened;
            }
            tokio::time::sleep(RETRY_DELAY).await;
        }
    }

    async fn try_open(&self, shard: ShardId) -> Result<ShardSource, String> {
        let Some(owner) = self.owners.owner_of(shard).map(|owner| owner.node) else {
            return Err("the shard has no reachable owner; hint: run engage status".to_owned());
        };
        if owner == self.owners.me() {
            let opened = Export::open(Arc::clone(&self.exports.shards), Arc::clone(&self.exports.permits), shard).await;
            return opened.map(ShardSource::Local).map_err(|rejection| rejection.to_string());
        }
        match self.ask(owner, Request::Open(shard)).await {
            Ok(Some(Response::Opened)) => Ok(ShardSource::Remote(owner)),
            Err(PeerError::NoAnswer) => Err(format!(
                "{} did not respond; hint: nodes of older releases do not serve scheduled backups; finish the upgrade, and use engage backup until then",
                self.name(owner)
            )),
            other => Err(format!("{}: {}", self.name(owner), describe(other))),
        }
    }

    /// Returns `None` for a response that cannot be decoded.
    async fn ask(&self, owner: NodeId, request: Request) -> Result<Option<Response>, PeerError> {
        let body = self.peers.ask(owner, Lane::Snapshot, Service::Backup, encode(&request), TIMEOUT).await?;
        Ok(postcard::from_bytes::<Response>(&body).ok())
    }

    fn name(&self, node: NodeId) -> String {
        format!("node {}", self.owners.name_of(node).unwrap_or_else(|| node.to_string()))
    }
}

/// Describes a result other than the expected one.
fn describe(result: Result<Option<Response>, PeerError>) -> String {
    match result {
        Ok(Some(Response::Rejected(rejection))) => rejection.to_string(),
        Ok(_) => "unexpected response; hint: run the same release on all nodes".to_owned(),
        Err(error) => error.to_string(),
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
        Exports::new(Arc::new(LongShards), Arc::new(Semaphore::new(1)), Handle::current())
    }

    async fn ask(exports: &Exports, node: u64, request: Request) -> Response {
        let (sender, response) = oneshot::channel::<Bytes>();
        exports.asked(NodeId(node), encode(&request), PeerAnswer::new(move |body| sender.send(body).unwrap()));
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
    async fn abandoned_export_frees_its_permit() {
        let exports = exports_with_one_permit();
        assert!(matches!(ask(&exports, 1, Request::Open(ShardId(0))).await, Response::Opened));
        let permit = tokio::time::timeout(2 * IDLE_TIMEOUT, exports.permits.acquire()).await;
        assert!(permit.is_ok());
        assert!(matches!(ask(&exports, 1, Request::Next).await, Response::Rejected(Rejection::NotOpen)));
    }
}
