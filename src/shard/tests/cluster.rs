//! An in-process cluster with real Raft groups and links that can fail.
//!
//! The cluster runs on one thread in paused time, so a stalled machine cannot cause an election or a timeout.

use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use bytes::Bytes;
use tokio::sync::oneshot;

use super::net::{Net, Port};
use super::support::*;
use crate::interfaces::peers::NodeId;
use crate::interfaces::{EffectSink, Propose, ProposeError, Read};
use crate::ledger::model::effect::Effect;
use crate::ledger::model::ids::ShardId;
use crate::ledger::model::version::Version;
use crate::ledger::model::view::DeliveryView;
use crate::ledger::{Applied, Command};
use crate::runtime::Runtime;
use crate::shard::group::shard_group::Group;
use crate::shard::log::ram_disk::RamDisk;
use crate::shard::{ChangeError, Home, Members, Replicated, SavedStateError, ShardPorts, Shards, ShardsConfig};
use crate::util::clock::testing::SimulatedClocks;

/// A notification to a node's actors.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum OwnershipEvent {
    Owned(ShardId, u64),
    Disowned(ShardId),
    Effects,
}

/// Records the notifications.
#[derive(Default)]
pub struct EffectRecorder(pub Mutex<Vec<OwnershipEvent>>);

impl EffectSink for EffectRecorder {
    fn dispatch_effects(&self, _effects: Vec<Effect>) {
        self.0.lock().unwrap().push(OwnershipEvent::Effects);
    }
    fn owned(&self, shard: ShardId, term: u64) {
        self.0.lock().unwrap().push(OwnershipEvent::Owned(shard, term));
    }
    fn disowned(&self, shard: ShardId) {
        self.0.lock().unwrap().push(OwnershipEvent::Disowned(shard));
    }
}

/// A replicated list of words.
#[derive(Default)]
pub struct Strings(pub Mutex<Vec<u8>>);

impl Replicated for Strings {
    fn apply(&self, command: &[u8]) -> Bytes {
        let mut words = self.0.lock().unwrap();
        words.extend_from_slice(command);
        Bytes::from(words.len().to_string())
    }
    fn save(&self) -> Bytes {
        Bytes::from(self.0.lock().unwrap().clone())
    }
    fn restore(&self, saved: &[u8]) -> Result<(), SavedStateError> {
        *self.0.lock().unwrap() = saved.to_vec();
        Ok(())
    }
}

pub struct TestNode {
    pub id: NodeId,
    pub shards: Arc<Shards>,
    pub recorder: Arc<EffectRecorder>,
    pub words: Arc<Strings>,
    pub config: ShardsConfig,
}

impl TestNode {
    pub fn group(&self, shard: ShardId) -> Arc<Group> {
        self.shards.groups.shard(shard).unwrap()
    }

    /// The user's deliveries in this node's replica, whether or not it leads.
    pub fn held(&self, shard: ShardId, name: &str) -> Vec<DeliveryView> {
        self.group(shard).ledger.read(|ledger| ledger.deliveries(&user(name), 0, 10_000))
    }

    /// All outcomes in this node's replica. Equal outcomes show that two replicas made the same decisions.
    pub fn outcomes(&self, shard: ShardId) -> Vec<(u64, crate::ledger::outcomes::outcome::Outcome)> {
        self.group(shard).ledger.read(|ledger| ledger.outcomes().after(ledger.outcomes().before_oldest(), 10_000_000).unwrap())
    }

    pub fn members(&self, shard: ShardId) -> Members {
        self.shards.members(shard).unwrap()
    }
}

/// Nodes 1, 2, 3, … in this order.
pub struct Cluster {
    pub net: Arc<Net>,
    pub nodes: Vec<TestNode>,
    /// `None` for in-memory storage.
    folder: Option<PathBuf>,
    /// Simulated log disks for the first nodes. The remaining nodes keep their logs in `folder`.
    disks: Vec<RamDisk>,
    tune: fn(&mut ShardsConfig),
    /// `None` if the test simulates the clocks itself.
    _clocks: Option<SimulatedClocks>,
}

impl Cluster {
    fn empty(folder: Option<&Path>, disks: &[RamDisk], tune: fn(&mut ShardsConfig)) -> Cluster {
        crate::util::rng::simulate(1);
        let _clocks = (!crate::util::clock::is_simulated()).then(SimulatedClocks::start);
        Cluster { net: Arc::default(), nodes: Vec::new(), folder: folder.map(Path::to_owned), disks: disks.to_vec(), tune, _clocks }
    }

    /// Starts a bootstrap node and `count - 1` joined nodes that belong to no group yet.
    pub async fn start(count: u64, folder: Option<&Path>, tune: fn(&mut ShardsConfig)) -> Cluster {
        Cluster::empty(folder, &[], tune).with_nodes(count).await
    }

    /// Like `start`, with one node per disk.
    pub(crate) async fn start_on_disks(folder: &Path, disks: &[RamDisk]) -> Cluster {
        Cluster::empty(Some(folder), disks, |_| ()).with_nodes(disks.len() as u64).await
    }

    /// Starts one node per disk. All nodes are voters of all shards.
    pub(crate) async fn on_disks(folder: &Path, disks: &[RamDisk]) -> Cluster {
        Cluster::start_on_disks(folder, disks).await.widened().await
    }

    /// Starts in-memory nodes that support no newer rules than `version`. All nodes are voters of all shards.
    pub(crate) async fn with_rules(count: u64, version: Version) -> Cluster {
        let cluster = Cluster::empty(None, &[], |_| ());
        cluster.net.all_know(version);
        cluster.with_nodes(count).await.widened().await
    }

    async fn with_nodes(mut self, count: u64) -> Cluster {
        for id in 1..=count {
            self.start_node(NodeId(id)).await;
        }
        self.nodes[0].shards.wait_until_led(Duration::from_secs(30)).await.unwrap();
        self
    }

    /// Like `start`, but all nodes are voters of all shards.
    pub async fn full(count: u64, folder: Option<&Path>) -> Cluster {
        Cluster::start(count, folder, |_| ()).await.widened().await
    }

    async fn widened(self) -> Cluster {
        for shard in self.shards() {
            self.widen(shard).await;
        }
        self
    }

    pub fn shards(&self) -> Vec<ShardId> {
        (0..self.nodes[0].shards.shard_count()).map(ShardId).collect()
    }

    async fn start_node(&mut self, id: NodeId) {
        let folder = self.folder.as_ref().map(|folder| folder.join(id.to_string()));
        let mut config = config(folder.as_deref());
        config.node_name = format!("n{id}");
        (self.tune)(&mut config);
        let home = match (&folder, self.disks.get(self.nodes.len())) {
            (Some(folder), Some(disk)) => {
                std::fs::create_dir_all(folder).unwrap();
                Home::simulated(folder, disk.clone()).unwrap()
            }
            _ => Home::open(folder.as_deref()).unwrap(),
        };
        match self.nodes.first() {
            None => drop(home.found(config.shard_count).unwrap()),
            Some(first) if home.identity().is_none() => {
                home.prepare_join().unwrap();
                home.joined(first.shards.cluster_id(), id, config.shard_count).unwrap();
            }
            Some(_) => {}
        }
        let node = self.run_node(id, config, home).await;
        self.nodes.push(node);
    }

    async fn run_node(&self, id: NodeId, config: ShardsConfig, home: Home) -> TestNode {
        let (recorder, words) = (Arc::new(EffectRecorder::default()), Arc::new(Strings::default()));
        let peers = Arc::new(Port { net: self.net.clone(), me: id });
        let ports = ShardPorts { peers, effects: recorder.clone(), meta: words.clone() };
        let shards = Shards::start(config.clone(), home, ports, Runtime::current()).await.unwrap();
        self.net.plug(id, shards.raft_service());
        TestNode { id, shards, recorder, words, config }
    }

    /// Stops a node and starts it again, with its disk.
    pub async fn restart(&mut self, id: NodeId) {
        self.net.unplug(id);
        let index = self.nodes.iter().position(|node| node.id == id).unwrap();
        let config = self.nodes[index].config.clone();
        self.nodes[index].shards.clone().stop().await;
        let home = Home::open(config.data_dir.as_deref()).unwrap();
        self.nodes[index] = self.run_node(id, config, home).await;
    }

    pub fn node(&self, id: u64) -> &TestNode {
        self.nodes.iter().find(|node| node.id == NodeId(id)).unwrap()
    }

    /// Waits for an owner with a recent quorum acknowledgement and returns it.
    pub async fn owner(&self, shard: ShardId) -> &TestNode {
        let mut found = None;
        eventually("the shard has an owner", async || {
            let owned = |node: &&TestNode| node.shards.ownership().iter().any(|owned| owned.shard == shard && owned.quorum_age_ms < 200);
            found = self.nodes.iter().filter(owned).max_by_key(|node| node.shards.newest_term(shard)).map(|node| node.id);
            found.is_some()
        })
        .await;
        self.node(found.unwrap().0)
    }

    /// Adds all nodes as voters.
    pub(crate) async fn widen(&self, shard: ShardId) {
        let all: Vec<NodeId> = self.nodes.iter().map(|node| node.id).collect();
        for node in &self.nodes {
            let name = format!("n{}", node.id);
            self.change("the learner is added", shard, async |leader| leader.shards.add_learner(shard, node.id, &name).await).await;
        }
        self.change("all nodes are voters", shard, async |leader| leader.shards.set_voters(shard, &all).await).await;
    }

    /// Retries a change on the owner until it succeeds.
    pub async fn change(&self, what: &str, shard: ShardId, change: impl AsyncFn(&TestNode) -> Result<(), ChangeError>) {
        eventually(what, async || change(self.owner(shard).await).await.is_ok()).await;
    }

    /// Waits until all replicas have applied the whole log.
    pub async fn settle(&self, shard: ShardId) {
        eventually("all replicas have caught up", async || {
            let applied: Vec<u64> = self.nodes.iter().map(|node| node.group(shard).core.machine.applied_index()).collect();
            let last = self.owner(shard).await.members(shard).last_index;
            applied.iter().all(|index| *index == last)
        })
        .await;
    }

    /// Retries a command on the owner until it is applied.
    pub async fn propose(&self, command: Command) -> Applied {
        let shard = self.nodes[0].shards.shard_of(command.user().unwrap());
        let mut applied = None;
        eventually("the command is applied", async || {
            applied = try_propose(&self.owner(shard).await.shards, command.clone()).await.ok();
            applied.is_some()
        })
        .await;
        applied.unwrap()
    }

    pub async fn stop(self) {
        for node in self.nodes {
            self.net.unplug(node.id);
            node.shards.stop().await;
        }
    }
}

/// Proposes once. A timeout counts as an unknown result.
pub(crate) async fn try_propose(shards: &Shards, command: Command) -> Result<Applied, ProposeError> {
    let (sender, receiver) = oneshot::channel();
    shards.propose(
        command,
        Box::new(move |result| {
            sender.send(result).ok();
        }),
    );
    match tokio::time::timeout(Duration::from_secs(3), receiver).await {
        Ok(Ok(result)) => result,
        Ok(Err(_)) | Err(_) => Err(ProposeError::Unknown),
    }
}

/// Returns the name of a user in `shard`.
pub(crate) fn user_of(shards: &Shards, shard: ShardId) -> String {
    (0..).map(|number| format!("u{number}")).find(|name| shards.shard_of(&user(name)) == shard).unwrap()
}
