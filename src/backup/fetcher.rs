//! Coordinates a cut, and copies its shards from their owners.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use bytes::Bytes;
use futures_util::future::join_all;
use rand::RngExt as _;
use tokio::sync::mpsc;

use super::cut::{PAUSE_MAX, Step};
use super::transfer::{Export, Exports, Request, Response, encode};
use super::{BackupError, Draft};
use crate::interfaces::backup::{CutError, CutId, Cuts};
use crate::interfaces::owners::Owners;
use crate::interfaces::peers::{Lane, NodeId, PeerError, Peers, Service};
use crate::ledger::model::ids::ShardId;
use crate::util::clock;
use crate::util::rng::rng;

/// The time limit for one request, and for retrying a cut or an export.
const TIMEOUT: Duration = Duration::from_secs(30);
const RETRY_DELAY: Duration = Duration::from_millis(300);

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

/// A cut, and the node that holds each shard's part of it. That node keeps the part if it loses the shard.
struct Cut {
    id: CutId,
    holders: Vec<NodeId>,
}

impl Cut {
    fn shards_by_node(&self) -> BTreeMap<NodeId, Vec<ShardId>> {
        let mut nodes: BTreeMap<NodeId, Vec<ShardId>> = BTreeMap::new();
        self.holders.iter().zip(0..).for_each(|(node, shard)| nodes.entry(*node).or_default().push(ShardId(shard)));
        nodes
    }
}

impl Fetcher {
    /// Appends every shard to `draft`.
    pub(super) async fn copy_all(&self, shard_count: u16, draft: &mut Draft) -> Result<(), BackupError> {
        let cut = retry(|| self.cut(CutId(rng().random()), shard_count)).await.map_err(BackupError::Cut)?;
        for shard in (0..shard_count).map(ShardId) {
            if let Err(error) = self.copy(shard, &cut, draft).await {
                self.release(&cut).await;
                return Err(error);
            }
        }
        Ok(())
    }

    /// Makes one attempt to take a cut.
    async fn cut(&self, id: CutId, shard_count: u16) -> Result<Cut, CutError> {
        let holders = (0..shard_count).map(|shard| self.owner_of(ShardId(shard))).collect::<Result<_, _>>();
        let cut = Cut { id, holders: holders.map_err(CutError::Unavailable)? };
        let steps: [fn(Vec<ShardId>) -> Step; 3] = [Step::Check, Step::Pause, |_| Step::Freeze];
        for step in steps {
            if let Err(cause) = self.run_everywhere(&cut, step).await {
                self.release(&cut).await;
                return Err(CutError::Unavailable(cause));
            }
        }
        Ok(cut)
    }

    async fn release(&self, cut: &Cut) {
        // A node that misses this frees its part at a timeout.
        self.run_everywhere(cut, |_| Step::Release).await.ok();
    }

    async fn run_everywhere(&self, cut: &Cut, step: fn(Vec<ShardId>) -> Step) -> Result<(), String> {
        let steps = cut.shards_by_node().into_iter().map(|(node, shards)| self.run(node, cut.id, step(shards)));
        join_all(steps).await.into_iter().collect()
    }

    async fn run(&self, node: NodeId, id: CutId, step: Step) -> Result<(), String> {
        if node == self.owners.me() {
            return self.exports.cuts.run(id, step).await.map_err(|error| format!("{}: {error}", self.name(node)));
        }
        // Commits wait for these requests, so they must not queue behind a snapshot transfer.
        let response = self.peers.ask(node, Lane::Session, Service::Backup, encode(&Request::Cut(id, step)), 2 * PAUSE_MAX).await;
        match response.map(|body| postcard::from_bytes(&body).ok()) {
            Ok(Some(Response::End)) => Ok(()),
            other => Err(format!("{}: {}", self.name(node), describe(other))),
        }
    }

    /// Appends a shard to `draft`.
    async fn copy(&self, shard: ShardId, cut: &Cut, draft: &mut Draft) -> Result<(), BackupError> {
        let source = retry(|| self.open(shard, cut)).await.map_err(|cause| BackupError::Shard { shard, cause })?;
        match source {
            ShardSource::Local(mut export) => {
                let failed = |rejection: super::transfer::Rejection| BackupError::Shard { shard, cause: rejection.to_string() };
                while let Some(chunk) = export.next_chunk().await.map_err(failed)? {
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
            let response = self.send_request(owner, Request::Next).await;
            match response {
                Ok(Some(Response::Chunk(chunk))) => draft.write(&chunk).await?,
                Ok(Some(Response::End)) => return Ok(()),
                other => break describe(other),
            }
        };
        Err(BackupError::Shard { shard, cause: format!("{}: {cause}", self.name(owner)) })
    }

    async fn open(&self, shard: ShardId, cut: &Cut) -> Result<ShardSource, String> {
        let node = cut.holders[usize::from(shard.0)];
        if node == self.owners.me() {
            return self.exports.export(shard, Some(cut.id)).await.map(ShardSource::Local).map_err(|rejection| rejection.to_string());
        }
        match self.send_request(node, Request::OpenCut(cut.id, shard)).await {
            Ok(Some(Response::Opened)) => Ok(ShardSource::Remote(node)),
            other => Err(format!("{}: {}", self.name(node), describe(other))),
        }
    }

    fn owner_of(&self, shard: ShardId) -> Result<NodeId, String> {
        let owner = self.owners.owner_of(shard).map(|owner| owner.node);
        owner.ok_or_else(|| format!("shard {shard} has no reachable owner; hint: run engage status"))
    }

    /// Returns `None` for a response that cannot be decoded.
    async fn send_request(&self, owner: NodeId, request: Request) -> Result<Option<Response>, PeerError> {
        let body = self.peers.ask(owner, Lane::Snapshot, Service::Backup, encode(&request), TIMEOUT).await?;
        Ok(postcard::from_bytes::<Response>(&body).ok())
    }

    fn name(&self, node: NodeId) -> String {
        format!("node {}", self.owners.name_of(node).unwrap_or_else(|| node.to_string()))
    }
}

#[async_trait]
impl Cuts for Fetcher {
    async fn export(&self, id: CutId, shard: ShardId, shard_count: u16) -> Result<mpsc::Receiver<Bytes>, CutError> {
        if let Some(frozen) = self.exports.cuts.take(id, shard) {
            return Ok(frozen());
        }
        if self.owner_of(shard) != Ok(self.owners.me()) {
            return Err(CutError::NotOwner);
        }
        if shard == ShardId(0) {
            self.cut(id, shard_count).await?;
        }
        self.exports.cuts.take(id, shard).map(|frozen| frozen()).ok_or(CutError::Lost)
    }
}

/// Repeats `attempt` until it succeeds or [`TIMEOUT`] has passed. Shards may be changing their owners, or owners may be
/// busy.
async fn retry<T, E, F: Future<Output = Result<T, E>>>(attempt: impl Fn() -> F) -> Result<T, E> {
    let deadline = clock::monotonic() + TIMEOUT;
    loop {
        let result = attempt().await;
        if result.is_ok() || clock::monotonic() >= deadline {
            return result;
        }
        tokio::time::sleep(RETRY_DELAY).await;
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
