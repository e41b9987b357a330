//! A fake three-node cluster with configurable members, shard owners and backups.

use std::sync::Mutex;
use std::time::Duration;

use async_trait::async_trait;
use bytes::Bytes;
use tokio::sync::{mpsc, watch};

use super::fakes::SHARD_COUNT;
use crate::interfaces::backup::{Backup, BackupError};
use crate::interfaces::health::ClusterHealth;
use crate::interfaces::members::{ClusterView, Members, MembershipError, NodeState, NodeView, ShardView};
use crate::interfaces::metrics::{ClusterMetricsSource, ConfiguredLimits, LinkMetrics, MemberMetrics, NodeMetrics, OwnedShardMetrics};
use crate::interfaces::owners::{Owner, Owners};
use crate::interfaces::peers::NodeId;
use crate::interfaces::replicas::{ReplicaBusy, ReplicaState, ReplicaStates, Replicas};
use crate::ledger::model::ids::{EdgeId, ShardId, UserId};

/// Nodes n1, n2 and n3, which own shards 0, 1 and 2. The local node is n1.
pub struct FakeMembers {
    pub view: Mutex<ClusterView>,
    /// The error returned when `n2` is drained or removed. Other node names are unknown.
    pub rejection: Mutex<Option<MembershipError>>,
    pub received: Mutex<Vec<String>>,
}

pub(crate) fn node_of(id: u64) -> NodeView {
    NodeView {
        name: format!("n{id}"),
        id: NodeId(id),
        http: format!("127.0.0.1:74{}0", id - 1),
        cluster: format!("127.0.0.1:74{}1", id - 1),
        state: NodeState::Ready,
        leaders: 1,
        replicas: 3,
        connections: Some(id),
        clock_offset_ms: Some(-3),
        zone: None,
        is_edge: false,
        is_replaced: false,
    }
}

impl Default for FakeMembers {
    fn default() -> Self {
        let shards = (0..SHARD_COUNT).map(|shard| ShardView {
            shard: ShardId(shard),
            leader: Some(NodeId(u64::from(shard) + 1)),
            term: 4,
            voters: vec![NodeId(1), NodeId(2), NodeId(3)],
            learners: Vec::new(),
            applied_index: 90,
            users: 7,
            lag: Some(2),
        });
        let view = ClusterView {
            cluster_id: "c1".to_owned(),
            nodes: (1..=3).map(node_of).collect(),
            shards: shards.collect(),
            zones: Vec::new(),
            health: ClusterHealth::of(Vec::new()),
        };
        FakeMembers { view: Mutex::new(view), rejection: Mutex::new(None), received: Mutex::new(Vec::new()) }
    }
}

impl FakeMembers {
    fn respond(&self, verb: &str, name: &str) -> Result<(), MembershipError> {
        self.received.lock().unwrap().push(format!("{verb} {name}"));
        if name != "n2" {
            return Err(MembershipError::Unknown);
        }
        self.rejection.lock().unwrap().map_or(Ok(()), Err)
    }
}

#[async_trait]
impl Members for FakeMembers {
    fn view(&self) -> ClusterView {
        self.view.lock().unwrap().clone()
    }

    fn not_ready(&self) -> Vec<String> {
        Vec::new()
    }

    fn cut_off(&self) -> Vec<String> {
        Vec::new()
    }

    async fn drain(&self, name: &str) -> Result<(), MembershipError> {
        self.respond("drain", name)
    }

    async fn remove(&self, name: &str) -> Result<(), MembershipError> {
        self.respond("remove", name)
    }
}

impl Owners for FakeMembers {
    fn me(&self) -> NodeId {
        NodeId(1)
    }

    fn shard_of(&self, _: &UserId) -> ShardId {
        ShardId(0)
    }

    fn owner_of(&self, shard: ShardId) -> Option<Owner> {
        let leader = self.view.lock().unwrap().shards[usize::from(shard.0)].leader;
        leader.map(|node| Owner { node, term: 4, link: 1 })
    }

    fn is_valid(&self, _: ShardId, _: u64) -> bool {
        true
    }

    fn lease_left(&self, _: ShardId, _: u64) -> Duration {
        Duration::from_secs(10)
    }

    fn changed(&self) -> watch::Receiver<u64> {
        watch::channel(0).1
    }

    /// A node's edge ID equals its node ID.
    fn name_of_edge(&self, edge: EdgeId) -> Option<String> {
        self.name_of(NodeId(edge.0))
    }

    fn name_of(&self, node: NodeId) -> Option<String> {
        self.view.lock().unwrap().nodes.iter().find(|known| known.id == node).map(|known| known.name.clone())
    }
}

/// Node `n` owns shard `n - 1`, which has `10 * n` outcomes. Every node reports a link to n1 and a lag for n3.
/// Unreachable nodes report no metrics.
#[async_trait]
impl ClusterMetricsSource for FakeMembers {
    fn me(&self) -> String {
        "n1".to_owned()
    }

    async fn of_all(&self) -> Vec<MemberMetrics> {
        let view = self.view.lock().unwrap().clone();
        let figures = |id: NodeId| NodeMetrics {
            at: 1_000 + id.0,
            up_ms: 500,
            version: "1.2.3".to_owned(),
            links: vec![LinkMetrics { node: "n1".to_owned(), is_up: true, out_bytes: 9, ..LinkMetrics::default() }],
            shards: vec![OwnedShardMetrics {
                shard: ShardId(u16::try_from(id.0 - 1).unwrap()),
                quorum_age_ms: 12,
                queued: 1,
                lags: vec![(NodeId(3), 40), (NodeId(77), 2)],
                buffered_deliveries: 3,
                buffered_bytes: 4,
                ledger_bytes: 5,
                outcomes: 10 * id.0,
            }],
            bounds: ConfiguredLimits { replication: 3, ..ConfiguredLimits::default() },
            ..NodeMetrics::default()
        };
        let member = |node: NodeView| MemberMetrics {
            name: node.name,
            id: node.id,
            figures: (node.state != NodeState::Unreachable).then(|| figures(node.id)),
            clock_ahead_ms: (node.state != NodeState::Unreachable).then_some(-4),
        };
        view.nodes.into_iter().map(member).collect()
    }
}

#[async_trait]
impl Replicas for FakeMembers {
    async fn states(&self) -> Result<ReplicaStates, ReplicaBusy> {
        if self.view.lock().unwrap().shards.is_empty() {
            return Err(ReplicaBusy(ShardId(3)));
        }
        let replicas = vec![ReplicaState { shard: ShardId(2), applied_index: 90, state_hash: 0xab }];
        Ok(ReplicaStates { node: "n1".to_owned(), replicas })
    }
}

#[async_trait]
impl Backup for FakeMembers {
    async fn shard(&self, shard: ShardId) -> Result<mpsc::Receiver<Bytes>, BackupError> {
        if shard != ShardId(0) {
            return Err(BackupError::NotOwner);
        }
        let (sender, receiver) = mpsc::channel(2);
        for chunk in ["all of ", "shard 0"] {
            sender.try_send(Bytes::from_static(chunk.as_bytes())).unwrap();
        }
        Ok(receiver)
    }
}
