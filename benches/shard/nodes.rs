//! Nodes in one process, linked by direct function calls.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use async_trait::async_trait;
use bytes::Bytes;
use engage::interfaces::peers::{Lane, NodeId, PeerError, PeerResponder, Peers, Serve, Service};
use engage::ledger::model::limits::Settings;
use engage::runtime::Runtime;
use engage::shard::alone::Nothing;
use engage::shard::shards::ShardPorts;
use engage::shard::{Home, Shards, ShardsConfig};
use tokio::sync::oneshot;

/// The Raft service of each node.
#[derive(Clone, Default)]
pub struct InProcessLinks(Arc<Mutex<BTreeMap<NodeId, Arc<dyn Serve>>>>);

struct Endpoint(InProcessLinks, NodeId);

impl InProcessLinks {
    fn service(&self, to: NodeId) -> Result<Arc<dyn Serve>, PeerError> {
        self.0.lock().expect("the lock is not poisoned").get(&to).cloned().ok_or(PeerError::NotSent)
    }
}

#[async_trait]
impl Peers for Endpoint {
    fn tell(&self, to: NodeId, _: Lane, _: Service, body: Bytes) -> Result<(), PeerError> {
        self.0.service(to)?.told(self.1, body);
        Ok(())
    }

    async fn ask(&self, to: NodeId, _: Lane, _: Service, body: Bytes, timeout: Duration) -> Result<Bytes, PeerError> {
        let (sender, receiver) = oneshot::channel();
        let send = move |body| {
            sender.send(body).ok();
        };
        self.0.service(to)?.asked(self.1, body, PeerResponder::new(send));
        tokio::time::timeout(timeout, receiver).await.ok().and_then(Result::ok).ok_or(PeerError::NoAnswer)
    }
}

/// Starts a node. It creates a new cluster, or joins the cluster of `first` without becoming a member of any group.
pub async fn start(
    id: NodeId,
    (data_dir, tune): (Option<&Path>, fn(&mut ShardsConfig)),
    links: &InProcessLinks,
    first: Option<&Shards>,
) -> Arc<Shards> {
    let data_dir = data_dir.map(|folder| folder.join(id.to_string()));
    let settings = Settings { ledger_bytes_max: u64::MAX, ..Settings::default() };
    let mut config = ShardsConfig::new(data_dir.clone(), "bench", settings);
    tune(&mut config);
    let home = Home::open(data_dir.as_deref()).expect("the data directory opens");
    match first {
        None => drop(home.found(config.shard_count).expect("the cluster is created")),
        Some(first) => {
            home.prepare_join().expect("the data directory is empty");
            home.joined(first.cluster_id(), id, config.shard_count).expect("the join is recorded");
        }
    }
    let seams =
        ShardPorts { peers: Arc::new(Endpoint(links.clone(), id)), effects: Arc::new(super::DiscardEffects), meta: Arc::new(Nothing) };
    let shards = Shards::start(config, home, seams, Runtime::current()).await.expect("the shards start");
    links.0.lock().expect("the lock is not poisoned").insert(id, shards.raft_service());
    shards
}
