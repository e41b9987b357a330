//! Tests of the balancer on a small cluster whose groups apply steps immediately.

use std::time::Duration;

use tokio::task::JoinHandle;

use super::*;
use crate::cluster::balancer::ops::{ServeSteps, Step};
use crate::cluster::directory::heartbeat::{Heartbeats, LocalReport, Owned};
use crate::cluster::meta::command::Reach;
use crate::cluster::meta::group::Meta;
use crate::cluster::testing::{
    FakeGroups, FakeLocalReport, FakeMetaLog, FakeOps, Logged, Net, SHARDS, apply_to, directory, meta_with_shards, until,
};
use crate::interfaces::peers::Service;
use crate::ledger::model::ids::ShardId;
use crate::runtime::Runtime;

const REPLACE_AFTER: Duration = Duration::from_secs(16);

/// Reports the fake groups that one node leads.
struct Owns {
    node: u64,
    groups: Arc<FakeGroups>,
    changed: Arc<FakeLocalReport>,
}

impl LocalReport for Owns {
    fn owned(&self) -> BTreeMap<ShardId, Owned> {
        self.groups.owned_by(self.node)
    }

    fn owned_changed(&self) -> tokio::sync::watch::Receiver<u64> {
        self.changed.owned_changed()
    }

    fn connection_count(&self) -> u64 {
        0
    }
}

struct Cluster {
    meta: Arc<Meta>,
    log: Arc<FakeMetaLog>,
    groups: Arc<FakeGroups>,
    directories: Vec<Arc<Directory>>,
    net: Arc<Net>,
    tasks: Vec<JoinHandle<()>>,
}

impl Drop for Cluster {
    fn drop(&mut self) {
        self.tasks.iter().for_each(JoinHandle::abort);
    }
}

impl Cluster {
    /// Creates fully connected nodes that send heartbeats every few milliseconds.
    fn of(count: u64) -> Cluster {
        Cluster::with_shards(count, SHARDS)
    }

    fn with_shards(count: u64, shards: u16) -> Cluster {
        let (meta, groups, net) = (meta_with_shards(count, shards), FakeGroups::founded(shards), Arc::new(Net::default()));
        let log = FakeMetaLog::led_by(1, &meta);
        let directories: Vec<_> = (1..=count).map(|node| directory(node, &meta)).collect();
        let mut cluster = Cluster { meta, log, groups, directories, net, tasks: Vec::new() };
        for node in 1..=count {
            let directory = Arc::clone(cluster.directory(node));
            for other in (1..=count).filter(|other| *other != node) {
                directory.link_up(NodeId(other), 1);
            }
            let ops = Arc::new(FakeOps { me: NodeId(node), groups: cluster.groups.clone() });
            cluster.net.serve(node, Service::Shard, Arc::new(ServeSteps::new(ops, Runtime::current())));
            let changed = FakeLocalReport::owning([]);
            let owns = Owns { node, groups: cluster.groups.clone(), changed: changed.clone() };
            let heartbeats = Arc::new(Heartbeats::new(directory, Arc::new(owns), cluster.net.peers_of(node)));
            cluster.net.serve(node, Service::Pulse, heartbeats.clone());
            cluster.tasks.push(tokio::spawn(heartbeats.run()));
            cluster.tasks.push(tokio::spawn(async move {
                loop {
                    changed.now_owns([]);
                    tokio::time::sleep(Duration::from_millis(10)).await;
                }
            }));
        }
        cluster
    }

    fn directory(&self, node: u64) -> &Arc<Directory> {
        &self.directories[node as usize - 1]
    }

    fn balance_on(&mut self, node: u64) -> usize {
        let ops = Arc::new(FakeOps { me: NodeId(node), groups: self.groups.clone() });
        let leaders = Leaders { me: NodeId(node), ops, peers: self.net.peers_of(node) };
        let balancer = Balancer::new(self.directory(node).clone(), self.log.clone(), leaders).replacing_after(REPLACE_AFTER);
        self.tasks.push(tokio::spawn(balancer.run()));
        self.tasks.len() - 1
    }

    fn disappear(&self, node: u64) {
        for other in &self.directories {
            self.net.cut(node, other.node().0);
            other.link_down(NodeId(node), 1);
        }
    }

    /// Whether every group matches the placement.
    fn is_settled(&self) -> bool {
        let state = self.meta.state();
        let groups = self.groups.groups.lock().unwrap();
        let is_placed = state.placement.len() == usize::from(SHARDS) && state.placement_revision == state.nodes_revision;
        is_placed
            && groups.iter().all(|(group, (leader, members))| {
                let desired = desired(*group, &state).expect("all groups are placed");
                let set = |nodes: &[NodeId]| nodes.iter().copied().collect::<BTreeSet<_>>();
                set(&members.voters) == set(&desired.voters)
                    && set(&members.learners) == desired.learners
                    && desired.leader.is_none_or(|desired| desired == *leader)
            })
    }

    fn holds(&self, node: u64) -> usize {
        let groups = self.groups.groups.lock().unwrap();
        groups.values().filter(|(_, members)| members.voters.contains(&NodeId(node)) || members.learners.contains(&NodeId(node))).count()
    }

    fn leads(&self, node: u64) -> usize {
        self.groups.groups.lock().unwrap().iter().filter(|(group, (leader, _))| **group != Group::Meta && leader.0 == node).count()
    }
}

#[tokio::test(start_paused = true)]
async fn replicas_and_leaders_spread_over_the_nodes() {
    let mut cluster = Cluster::of(3);
    cluster.balance_on(1);
    until("the cluster is balanced", || cluster.is_settled()).await;
    let mut leads: Vec<_> = (1..=3).map(|node| cluster.leads(node)).collect();
    leads.sort_unstable();
    assert_eq!(leads, [1, 1, 2]);
    assert!((1..=3).all(|node| cluster.holds(node) == usize::from(SHARDS) + 1));
}

#[tokio::test(start_paused = true)]
async fn balance_is_logged_but_steps_are_not() {
    let log = Logged::from_now_on();
    let mut cluster = Cluster::of(3);
    cluster.balance_on(1);
    until("the balance is logged", || log.count("replicas and leaders are balanced") > 0).await;
    assert_eq!(log.count("balancing"), 0);
}

#[tokio::test(start_paused = true)]
async fn drain_moves_leaders_and_removal_moves_replicas() {
    let mut cluster = Cluster::of(4);
    cluster.balance_on(1);
    until("the cluster is balanced", || cluster.is_settled()).await;
    let _ = apply_to(&cluster.meta, Command::Drain { node: NodeId(2) });
    until("it leads nothing", || cluster.leads(2) == 0 && cluster.is_settled()).await;
    assert!(cluster.holds(2) > 0);
    let _ = apply_to(&cluster.meta, Command::Remove { node: NodeId(2), reach: Reach::Reachable });
    until("it is removed", || cluster.meta.state().standing(NodeId(2)) == Some(MemberStatus::Removed)).await;
    assert_eq!(cluster.holds(2), 0);
    assert!(cluster.is_settled());
    let groups = cluster.groups.groups.lock().unwrap();
    assert!(groups.iter().filter(|(group, _)| **group != Group::Meta).all(|(_, (_, members))| members.voters.len() == 3));
}

#[tokio::test(start_paused = true)]
async fn dead_node_keeps_replicas_until_removed() {
    let mut cluster = Cluster::of(4);
    cluster.balance_on(1);
    until("the cluster is balanced", || cluster.is_settled()).await;
    // Simulate elections for the groups that node 4 led.
    for (leader, members) in cluster.groups.groups.lock().unwrap().values_mut() {
        if leader.0 == 4 {
            *leader = *members.voters.iter().find(|node| node.0 != 4).unwrap();
            members.term += 1;
            members.lags = members.voters.iter().map(|node| (*node, 0)).collect();
        }
    }
    cluster.disappear(4);
    let held = cluster.holds(4);
    cluster.groups.steps.lock().unwrap().clear();
    // Trigger an unrelated rebalance.
    let _ = apply_to(&cluster.meta, Command::Drain { node: NodeId(3) });
    until("another node is drained", || cluster.leads(3) == 0).await;
    assert_eq!(cluster.holds(4), held);
    let _ = apply_to(&cluster.meta, Command::Remove { node: NodeId(4), reach: Reach::Unreachable });
    until("it is removed", || cluster.meta.state().standing(NodeId(4)) == Some(MemberStatus::Removed)).await;
    assert_eq!(cluster.holds(4), 0);
}

#[tokio::test(start_paused = true)]
async fn new_leader_resumes_interrupted_work() {
    let mut cluster = Cluster::of(3);
    let first = cluster.balance_on(1);
    until("balancing has started", || cluster.groups.steps.lock().unwrap().len() > 2).await;
    cluster.tasks[first].abort();
    cluster.log.leader.send_replace(Some(NodeId(2)));
    // Make the fake metadata group match its new leader.
    {
        let mut groups = cluster.groups.groups.lock().unwrap();
        let (leader, members) = groups.get_mut(&Group::Meta).unwrap();
        *leader = NodeId(2);
        members.voters = vec![NodeId(1), NodeId(2), NodeId(3)];
        members.learners.clear();
        members.lags = [(NodeId(1), 0), (NodeId(3), 0)].into();
    }
    cluster.balance_on(2);
    until("the cluster is balanced", || cluster.is_settled()).await;
    let steps = cluster.groups.steps.lock().unwrap();
    for group in (0..SHARDS).map(|shard| Group::Shard(ShardId(shard))) {
        let swaps = steps.iter().filter(|(of, step)| *of == group && matches!(step, Step::SetVoters { .. })).count();
        assert!(swaps <= 2, "{group} was changed {swaps} times");
    }
}

#[tokio::test(start_paused = true)]
async fn balancer_is_idle_on_followers() {
    let mut cluster = Cluster::of(2);
    cluster.balance_on(2);
    until("owners are known", || cluster.directory(2).owner_of(ShardId(0)).is_some()).await;
    assert!(cluster.groups.steps.lock().unwrap().is_empty() && cluster.meta.state().placement.is_empty());
}

#[tokio::test(start_paused = true)]
async fn missing_voter_ignores_leader_cooldown() {
    let mut cluster = Cluster::of(3);
    // Node 3 is unreachable at first, so each group lacks one replica.
    for other in [1, 2] {
        cluster.directory(other).link_down(NodeId(3), 1);
    }
    cluster.balance_on(1);
    let moved = |cluster: &Cluster| {
        let steps = cluster.groups.steps.lock().unwrap();
        steps.iter().find_map(|(group, step)| matches!((group, step), (Group::Shard(_), Step::Transfer { .. })).then_some(*group))
    };
    until("a leader is moved", || moved(&cluster).is_some()).await;
    let (moved, since) = (moved(&cluster).unwrap(), clock::monotonic());
    for other in [1, 2] {
        cluster.directory(other).link_up(NodeId(3), 2);
    }
    until("all three vote", || cluster.groups.groups.lock().unwrap()[&moved].1.voters.len() == 3).await;
    let waited = clock::monotonic() - since;
    assert!(waited < LEADER_COOLDOWN / 2, "the group could not tolerate a failure for {waited:?}");
}

#[tokio::test(start_paused = true)]
async fn node_gets_replicas_as_soon_as_it_links() {
    let mut cluster = Cluster::of(3);
    for other in [1, 2] {
        cluster.directory(other).link_down(NodeId(3), 1);
    }
    cluster.balance_on(1);
    // Let the other nodes settle and the balancer go idle.
    tokio::time::sleep(Duration::from_secs(30)).await;
    assert_eq!(cluster.holds(3), 0);
    let since = clock::monotonic();
    for other in [1, 2] {
        cluster.directory(other).link_up(NodeId(3), 2);
    }
    until("it holds something", || cluster.holds(3) > 0).await;
    let waited = clock::monotonic() - since;
    assert!(waited < BUSY_TICK / 2, "{waited:?}");
}

/// Starts four balanced nodes, and drains node 4 so that no group needs an election when it disappears.
async fn with_drained_fourth_node() -> Cluster {
    let mut cluster = Cluster::of(4);
    cluster.balance_on(1);
    until("the cluster is balanced", || cluster.is_settled()).await;
    let _ = apply_to(&cluster.meta, Command::Drain { node: NodeId(4) });
    until("node 4 leads nothing", || cluster.leads(4) == 0 && cluster.is_settled()).await;
    cluster.groups.steps.lock().unwrap().clear();
    cluster
}

#[tokio::test(start_paused = true)]
#[ignore = "slow"]
async fn only_a_lasting_absence_causes_copies() {
    let cluster = with_drained_fourth_node().await;
    for link in 1..=3 {
        cluster.directory(1).link_down(NodeId(4), link);
        tokio::time::sleep(REPLACE_AFTER * 3 / 4).await;
        cluster.directory(1).link_up(NodeId(4), link + 1);
        tokio::time::sleep(BUSY_TICK).await;
    }
    assert_eq!(*cluster.groups.steps.lock().unwrap(), [], "the node only flapped");

    cluster.directory(1).link_down(NodeId(4), 4);
    cluster.directory(1).record_links_of(NodeId(2), BTreeSet::from([NodeId(4)]));
    tokio::time::sleep(REPLACE_AFTER * 2).await;
    assert_eq!(*cluster.groups.steps.lock().unwrap(), [], "node 2 still reaches it");

    cluster.directory(1).record_links_of(NodeId(2), BTreeSet::new());
    tokio::time::sleep(REPLACE_AFTER * 2).await;
    // It remains a learner of the metadata group.
    assert_eq!((cluster.holds(4), cluster.meta.state().standing(NodeId(4))), (1, Some(MemberStatus::Draining)));
}

#[tokio::test(start_paused = true)]
#[ignore = "slow"]
async fn slow_copies_are_limited() {
    const SHARDS: u16 = 10;
    let mut cluster = Cluster::with_shards(2, SHARDS);
    *cluster.groups.learner_lag.lock().unwrap() = 1_000_000;
    cluster.balance_on(1);
    tokio::time::sleep(PASS_MAX * 10).await;
    assert_eq!(cluster.holds(2), COPIES_MAX + 1, "four shards and the metadata");

    *cluster.groups.learner_lag.lock().unwrap() = 0;
    cluster.groups.groups.lock().unwrap().values_mut().for_each(|(_, members)| members.lags.values_mut().for_each(|lag| *lag = 0));
    until("all shards are copied", || cluster.holds(2) == usize::from(SHARDS) + 1).await;
}
