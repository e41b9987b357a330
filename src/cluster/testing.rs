//! Test doubles for this module, including an in-memory network.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, OnceLock, Weak};
use std::time::Duration;

use async_trait::async_trait;
use bytes::Bytes;
use tokio::sync::{oneshot, watch};

use super::balancer::ops::{Group, GroupMembers, OpError, ShardOps, Step};
use super::directory::heartbeat::{LocalReport, Owned};
use super::directory::{Directory, DirectoryParts};
use super::format;
use super::meta::Settings;
use super::meta::command::{Command, Introduction, Reply};
use super::meta::group::{Meta, MetaLog};
use crate::interfaces::ProposeError;
use crate::interfaces::peers::{Lane, NodeId, PeerError, PeerResponder, Peers, Serve, Service};
pub(crate) use crate::interfaces::testing::shard_of;
use crate::ledger::model::ids::{EdgeId, ShardId};
use crate::ledger::model::version::Version;
use crate::shard::Replicated as _;

pub(crate) const LEASE_MS: u64 = 10_000;
pub(crate) const SHARDS: u16 = 4;

/// Captures logs at info level and above until dropped. All tasks of the test must run on the test's thread.
pub struct Logged {
    file: tempfile::NamedTempFile,
    _guard: tracing::subscriber::DefaultGuard,
}

impl Logged {
    pub(crate) fn from_now_on() -> Logged {
        // While only one dispatcher exists, tracing asks the current thread's subscriber whether a call site is enabled
        // and caches the result. Another test's thread could then disable the lines that this test counts.
        static SECOND_DISPATCHER: OnceLock<tracing::Dispatch> = OnceLock::new();
        SECOND_DISPATCHER.get_or_init(|| tracing::Dispatch::new(tracing::subscriber::NoSubscriber::default()));
        let file = tempfile::NamedTempFile::new().unwrap();
        let log = tracing_subscriber::fmt().with_max_level(tracing::Level::INFO).with_ansi(false);
        let log = log.with_writer(Arc::new(file.reopen().unwrap())).finish();
        Logged { file, _guard: tracing::subscriber::set_default(log) }
    }

    /// Counts the lines that contain `part`.
    pub fn count(&self, part: &str) -> usize {
        std::fs::read_to_string(self.file.path()).unwrap().lines().filter(|line| line.contains(part)).count()
    }
}

/// The cluster's settings in tests.
pub(crate) fn settings() -> Settings {
    Settings { shards: SHARDS, replication: 3, lease_ms: LEASE_MS, ledger: BTreeMap::new() }
}

/// Builds the introduction of a test node.
pub(crate) fn introduction(name: &str, run: u64) -> Introduction {
    let (http, cluster) = (format!("{name}:7400"), format!("{name}:7401"));
    Introduction { uuid: format!("uuid of {name}"), name: name.to_owned(), http, cluster, run: EdgeId(run) }
}

/// Builds metadata with ready nodes 1 to `count`. Node 1 is named n1 and runs as edge 1, and so on.
pub(crate) fn meta_of(count: u64) -> Arc<Meta> {
    meta_with_shards(count, SHARDS)
}

pub(crate) fn meta_with_shards(count: u64, shards: u16) -> Arc<Meta> {
    let settings = || Settings { shards, ..settings() };
    let meta = Arc::new(Meta::default());
    assert_eq!(apply_to(&meta, Command::Found { node: NodeId(1), introduction: introduction("n1", 1), settings: settings() }), Reply::Done);
    for node in 2..=count {
        let introduction = introduction(&format!("n{node}"), node);
        let add = Command::AddNode { introduction: introduction.clone(), settings: settings(), replaces: None };
        assert_eq!(apply_to(&meta, add), Reply::Added { node: NodeId(node) });
        let announce = Command::Announce { node: NodeId(node), introduction, settings: settings() };
        assert_eq!(apply_to(&meta, announce), Reply::Announced { changed: None });
    }
    meta
}

/// Applies a command.
pub(crate) fn apply_to(meta: &Meta, command: Command) -> Reply {
    format::decode(&meta.apply(&format::encode(&command))).unwrap()
}

/// Creates the directory of a node in the cluster described by `meta`.
pub(crate) fn directory(node: u64, meta: &Arc<Meta>) -> Arc<Directory> {
    Arc::new(Directory::new(DirectoryParts {
        me: NodeId(node),
        run: EdgeId(node),
        http: format!("n{node}:7400"),
        cluster: format!("n{node}:7401"),
        shard_count: meta.state().settings.as_ref().map_or(SHARDS, |settings| settings.shards),
        lease_ms: LEASE_MS,
        shard_of,
        meta: Arc::clone(meta),
    }))
}

type Services = BTreeMap<(NodeId, u8), Arc<dyn Serve>>;

/// An in-memory network.
#[derive(Default)]
pub struct Net {
    services: Mutex<Services>,
    cut: Mutex<BTreeSet<(NodeId, NodeId)>>,
    pub message_count: AtomicUsize,
    /// The nodes that run the previous release.
    pub older_nodes: Mutex<BTreeSet<NodeId>>,
}

impl Net {
    pub fn serve(&self, node: u64, service: Service, with: Arc<dyn Serve>) {
        self.services.lock().unwrap().insert((NodeId(node), service as u8), with);
    }

    /// Blocks all traffic between two nodes.
    pub fn cut(&self, one: u64, other: u64) {
        self.cut.lock().unwrap().extend([(NodeId(one), NodeId(other)), (NodeId(other), NodeId(one))]);
    }

    /// Returns a node's handle to the network.
    pub(crate) fn peers_of(self: &Arc<Self>, node: u64) -> Arc<dyn Peers> {
        Arc::new(FakePeers { me: NodeId(node), net: Arc::downgrade(self) })
    }
}

struct FakePeers {
    me: NodeId,
    net: Weak<Net>,
}

impl FakePeers {
    fn find(&self, to: NodeId, service: Service) -> Result<Arc<dyn Serve>, PeerError> {
        let net = self.net.upgrade().ok_or(PeerError::NotSent)?;
        if net.cut.lock().unwrap().contains(&(self.me, to)) {
            return Err(PeerError::NotSent);
        }
        net.message_count.fetch_add(1, Ordering::Relaxed);
        let served = net.services.lock().unwrap().get(&(to, service as u8)).cloned();
        served.ok_or(PeerError::NotSent)
    }
}

#[async_trait]
impl Peers for FakePeers {
    fn version_of(&self, node: NodeId) -> Version {
        let is_older = self.net.upgrade().is_some_and(|net| net.older_nodes.lock().unwrap().contains(&node));
        if is_older { Version::OLDEST_SERVED } else { Version::NEWEST }
    }

    fn tell(&self, to: NodeId, _lane: Lane, service: Service, body: Bytes) -> Result<(), PeerError> {
        self.find(to, service)?.told(self.me, body);
        Ok(())
    }

    async fn ask(&self, to: NodeId, _lane: Lane, service: Service, body: Bytes, timeout: Duration) -> Result<Bytes, PeerError> {
        let (sender, receiver) = oneshot::channel();
        let responder = PeerResponder::new(move |body| {
            let _ = sender.send(body);
        });
        self.find(to, service)?.asked(self.me, body, responder);
        tokio::time::timeout(timeout, receiver).await.map_err(|_| PeerError::NoAnswer)?.map_err(|_| PeerError::NoAnswer)
    }
}

/// A local report that the test controls.
pub(crate) struct FakeLocalReport {
    pub owned: Mutex<BTreeMap<ShardId, Owned>>,
    changed: watch::Sender<u64>,
}

impl FakeLocalReport {
    pub fn owning(shards: impl IntoIterator<Item = (u16, u64)>) -> Arc<FakeLocalReport> {
        let local = FakeLocalReport { owned: Mutex::default(), changed: watch::Sender::new(0) };
        local.now_owns(shards);
        Arc::new(local)
    }

    /// Replaces the owned shards, given as pairs of shard and term.
    pub fn now_owns(&self, shards: impl IntoIterator<Item = (u16, u64)>) {
        let owned = |(shard, term)| (ShardId(shard), Owned { term, ..Owned::default() });
        *self.owned.lock().unwrap() = shards.into_iter().map(owned).collect();
        self.notify_changed();
    }

    /// Signals a change.
    pub fn notify_changed(&self) {
        self.changed.send_modify(|count| *count += 1);
    }
}

impl LocalReport for FakeLocalReport {
    fn owned(&self) -> BTreeMap<ShardId, Owned> {
        self.owned.lock().unwrap().clone()
    }

    fn owned_changed(&self) -> watch::Receiver<u64> {
        self.changed.subscribe()
    }

    fn connection_count(&self) -> u64 {
        7
    }
}

/// A single-replica metadata group whose leader the test sets.
pub(crate) struct FakeMetaLog {
    pub meta: Arc<Meta>,
    pub leader: watch::Sender<Option<NodeId>>,
    leading: watch::Sender<Option<u64>>,
}

impl FakeMetaLog {
    pub fn led_by(leader: u64, meta: &Arc<Meta>) -> Arc<FakeMetaLog> {
        let leader = watch::Sender::new(Some(NodeId(leader)));
        Arc::new(FakeMetaLog { meta: Arc::clone(meta), leader, leading: watch::Sender::new(None) })
    }
}

#[async_trait]
impl MetaLog for FakeMetaLog {
    fn leader(&self) -> Option<NodeId> {
        *self.leader.borrow()
    }

    fn leading(&self) -> watch::Receiver<Option<u64>> {
        self.leading.subscribe()
    }

    async fn propose(&self, command: Bytes) -> Result<Bytes, ProposeError> {
        Ok(self.meta.apply(&command))
    }
}

/// Groups that apply steps immediately, shared by all nodes of a test.
#[derive(Default)]
pub(crate) struct FakeGroups {
    pub groups: Mutex<BTreeMap<Group, (NodeId, GroupMembers)>>,
    pub steps: Mutex<Vec<(Group, Step)>>,
    /// The lag with which a new learner starts.
    pub learner_lag: Mutex<u64>,
}

impl FakeGroups {
    /// Creates all groups with node 1 as their only voter.
    pub fn founded(shards: u16) -> Arc<FakeGroups> {
        let groups = FakeGroups::default();
        let all = (0..shards).map(|shard| Group::Shard(ShardId(shard))).chain([Group::Meta]);
        let alone = GroupMembers { term: 1, voters: vec![NodeId(1)], ..GroupMembers::default() };
        *groups.groups.lock().unwrap() = all.map(|group| (group, (NodeId(1), alone.clone()))).collect();
        Arc::new(groups)
    }

    /// Returns the shards that a node leads.
    pub fn owned_by(&self, node: u64) -> BTreeMap<ShardId, Owned> {
        let groups = self.groups.lock().unwrap();
        let owned = groups.iter().filter_map(|(group, (leader, members))| match group {
            Group::Shard(shard) if *leader == NodeId(node) => {
                Some((*shard, Owned { term: members.term, members: members.clone(), ..Owned::default() }))
            }
            _ => None,
        });
        owned.collect()
    }
}

/// The groups as one node sees them.
pub(crate) struct FakeOps {
    pub me: NodeId,
    pub groups: Arc<FakeGroups>,
}

#[async_trait]
impl ShardOps for FakeOps {
    async fn members(&self, group: Group) -> Result<GroupMembers, OpError> {
        let groups = self.groups.groups.lock().unwrap();
        groups.get(&group).filter(|(leader, _)| *leader == self.me).map(|(_, members)| members.clone()).ok_or(OpError::NotLeader)
    }

    async fn perform(&self, group: Group, step: Step) -> Result<(), OpError> {
        let mut groups = self.groups.groups.lock().unwrap();
        let (leader, members) = groups.get_mut(&group).filter(|(leader, _)| *leader == self.me).ok_or(OpError::NotLeader)?;
        self.groups.steps.lock().unwrap().push((group, step.clone()));
        match step {
            Step::AddLearner { node, .. } => {
                members.learners.push(node);
                members.lags.insert(node, *self.groups.learner_lag.lock().unwrap());
            }
            Step::SetVoters { voters } => {
                members.voters = voters;
                members.learners.retain(|node| !members.voters.contains(node));
            }
            Step::RemoveLearner { node } => members.learners.retain(|learner| *learner != node),
            Step::Transfer { to } => {
                members.lags = members.voters.iter().chain(&members.learners).map(|node| (*node, 0)).collect();
                members.term += 1;
                *leader = to;
            }
        }
        Ok(())
    }
}

/// Waits until a condition holds.
pub(crate) async fn until(what: &str, mut condition: impl FnMut() -> bool) {
    let deadline = crate::util::clock::monotonic() + Duration::from_secs(10);
    while !condition() {
        assert!(crate::util::clock::monotonic() < deadline, "timed out waiting until {what}");
        tokio::time::sleep(Duration::from_millis(2)).await;
    }
}
