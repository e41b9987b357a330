//! Runs real nodes inside the benchmark process and sends them commands directly, without client socket overhead.

use std::fmt::Write as _;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use tempfile::TempDir;
use tokio::sync::oneshot;

use super::BenchError;
use super::jobs::answers::folder_bytes;
use super::options::{LoadTarget, Own};
use crate::client::Api;
use crate::config::Config;
use crate::interfaces::{Done, Propose, Read, ShardStatus};
use crate::ledger::model::ids::{ShardId, UserId};
use crate::ledger::{Command, Ledger, Reply};
use crate::node::Node;
use crate::shard::Shards;
use crate::util::clock;

const TIMEOUT: Duration = Duration::from_secs(60);
const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// Nodes that run in this process, and the owner of each shard.
pub(crate) struct InProcessCluster {
    nodes: Vec<Node>,
    owners: Vec<Arc<Shards>>,
    /// Kept until the nodes have stopped.
    folder: TempDir,
}

impl InProcessCluster {
    /// Starts the nodes and waits until the shards are balanced. `more` is appended to the `[cluster]` section.
    pub(crate) async fn start(own: Own, more: &str) -> Result<InProcessCluster, BenchError> {
        let folder = tempfile::Builder::new().prefix("engage-bench-").tempdir().map_err(BenchError::Folder)?;
        let mut nodes: Vec<Node> = Vec::new();
        for number in 1..=own.node_count {
            let config = configure(own, number, folder.path(), more)?;
            nodes.push(match nodes.first() {
                None => Node::start(config).await?,
                Some(first) => Node::join(config, &[first.cluster_address().to_string()], |_| ()).await?,
            });
            nodes[nodes.len() - 1].until_caught_up().await?;
        }
        let owners = owners(&nodes, own).await?;
        Ok(InProcessCluster { nodes, owners, folder })
    }

    /// Returns the owner of a user.
    pub(crate) fn owner_of(&self, user: &UserId) -> &Arc<Shards> {
        &self.owners[usize::from(self.nodes[0].shards().shard_of(user).0)]
    }

    /// Returns the owner of a shard.
    pub(crate) fn owner(&self, shard: ShardId) -> &Arc<Shards> {
        &self.owners[usize::from(shard.0)]
    }

    /// Like [`propose`], for a command that has no user.
    pub(crate) fn propose_to(&self, shard: ShardId, command: Command) -> oneshot::Receiver<Option<Reply>> {
        reply_to(|done| self.owner(shard).propose_to(shard, command, done))
    }

    /// Returns the approximate size of the nodes' data directories.
    pub(crate) fn disk_bytes(&self) -> u64 {
        folder_bytes(self.folder.path())
    }

    /// Returns the size of the files of all nodes' response stores.
    pub(crate) fn response_store_bytes(&self) -> u64 {
        let shards =
            self.nodes.iter().flat_map(|node| std::fs::read_dir(node.config().node.data_dir.join("snapshots")).into_iter().flatten());
        shards.flatten().map(|shard| folder_bytes(&shard.path().join("responses"))).sum()
    }

    /// Returns the number of replicas of each shard.
    pub(crate) fn replica_count(&self) -> usize {
        self.nodes.len().min(REPLICATION)
    }

    /// Returns an HTTP client for the first node, with the admin key that the node generated.
    pub(crate) fn api(&self) -> Result<Api, BenchError> {
        let node = &self.nodes[0];
        Ok(Api::new(&node.url(), node.config().auth.api_keys.first().map(|key| key.key.expose()))?)
    }

    /// Returns the addresses and credentials for load that uses sockets.
    pub(crate) fn target(&self) -> LoadTarget {
        let auth = &self.nodes[0].config().auth;
        LoadTarget::Given {
            addresses: self.nodes.iter().map(Node::address).collect(),
            key: auth.api_keys.first().expect("the node has generated a key").key.clone(),
            jwt_secret: auth.jwt_secret.clone().expect("the configuration has a secret"),
        }
    }

    /// Returns whether a shard has yet to free what withdrawn campaigns left behind, or is too busy to be read.
    pub(crate) fn may_be_cleaning_up(&self) -> bool {
        (0_u16..).zip(&self.owners).any(|(shard, owner)| owner.try_read_ledger(ShardId(shard), Ledger::is_cleaning_up) != Some(false))
    }

    /// Waits until every replica has a snapshot of its current state and can purge the log that it covers.
    pub(crate) async fn snapshots(&self) -> Result<(), BenchError> {
        let give_up = clock::monotonic() + TIMEOUT;
        let since: Vec<u64> = self.statuses().map(|status| status.applied_index).collect();
        while self.statuses().zip(&since).any(|(status, applied_index)| status.snapshot_index < *applied_index) {
            if clock::monotonic() >= give_up {
                return Err(BenchError::TooSlow { what: "a snapshot of all shards", seconds: TIMEOUT.as_secs() });
            }
            tokio::time::sleep(POLL_INTERVAL).await;
        }
        Ok(())
    }

    /// Returns the ledgers' own size estimate, summed over all nodes.
    pub(crate) fn ledger_bytes(&self) -> u64 {
        self.statuses().map(|status| status.counts.ledger_bytes).sum()
    }

    /// Returns the status of all replicas in a stable order.
    fn statuses(&self) -> impl Iterator<Item = ShardStatus> {
        self.nodes.iter().flat_map(|node| {
            let mut statuses = node.shards().status();
            statuses.sort_by_key(|status| status.shard);
            statuses
        })
    }

    pub(crate) async fn stop(self) {
        for node in self.nodes {
            node.stop().await;
        }
    }
}

fn configure(own: Own, number: usize, folder: &Path, more: &str) -> Result<Config, BenchError> {
    let secret = "a secret of nodes that live as long as a bench does";
    let storage = if own.is_durable { "disk" } else { "memory" };
    let mut text = String::new();
    let _ = write!(
        text,
        "[node]\nname = \"n{number}\"\ndata_dir = {}\nstorage = \"{storage}\"\n[http]\nlisten = \"127.0.0.1:0\"\n\
         [auth]\njwt_secret = \"{secret}\"\n[cluster]\nlisten = \"127.0.0.1:0\"\nsecret = \"{secret}\"\nshards = {}\ncommit_delay = \"{}ms\"\n{more}",
        serde_json::json!(folder.join(format!("n{number}")).to_string_lossy()),
        own.shard_count,
        own.commit_delay.as_millis(),
    );
    let path = folder.join(format!("n{number}.toml"));
    std::fs::write(&path, text).map_err(|error| BenchError::Write { path: path.clone(), error })?;
    let nothing: [(&str, &str); 0] = [];
    Ok(Config::load_from(Some(&path), nothing)?)
}

/// Waits until all shards are fully replicated and leaders are balanced, then returns the owner of each shard.
async fn owners(nodes: &[Node], own: Own) -> Result<Vec<Arc<Shards>>, BenchError> {
    let give_up = clock::monotonic() + TIMEOUT;
    let shard_count = usize::from(own.shard_count);
    let (least, replica_count) = (shard_count / nodes.len(), nodes.len().min(REPLICATION));
    loop {
        let mut owners = vec![None; shard_count];
        let mut is_even = true;
        for node in nodes {
            let owned = node.shards().status().into_iter().filter(|status| status.is_owner && status.voters.len() == replica_count);
            let owned: Vec<usize> = owned.map(|status| usize::from(status.shard.0)).collect();
            is_even &= owned.len() >= least;
            owned.into_iter().for_each(|shard| owners[shard] = Some(Arc::clone(node.shards())));
        }
        if is_even && let Some(owners) = owners.into_iter().collect() {
            return Ok(owners);
        }
        if clock::monotonic() >= give_up {
            return Err(BenchError::TooSlow { what: "shard balancing", seconds: TIMEOUT.as_secs() });
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}

/// The default of `cluster.replication`.
const REPLICATION: usize = 3;

/// Proposes a command. The receiver yields `None` if the command was not applied.
pub(crate) fn propose(owner: &Arc<Shards>, command: Command) -> oneshot::Receiver<Option<Reply>> {
    reply_to(|done| owner.propose(command, done))
}

fn reply_to(propose: impl FnOnce(Done)) -> oneshot::Receiver<Option<Reply>> {
    let (sender, receiver) = oneshot::channel();
    propose(Box::new(move |result| drop(sender.send(result.ok().map(|applied| applied.reply)))));
    receiver
}
