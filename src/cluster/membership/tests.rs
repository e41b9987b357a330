//! Tests of membership requests in a cluster whose metadata group is led by node 1.

use std::collections::BTreeMap;
use std::sync::Mutex;

use super::*;
use crate::cluster::balancer::ops::GroupMembers;
use crate::cluster::directory::heartbeat::{Heartbeat, Heartbeats, NodeReport, Owned};
use crate::cluster::membership::addresses::announce_moved_members;
use crate::cluster::membership::wire::{JoinError, decode_join_response};
use crate::cluster::meta::command::Command;
use crate::cluster::meta::group::Meta;
use crate::cluster::meta::{Difference, NodeProfile, ShardPlacement};
use crate::cluster::testing::{FakeLocalReport, FakeMetaLog, Net, SHARDS, apply_to, directory, introduction, meta_of, settings, until};
use crate::ledger::model::ids::{EdgeId, ShardId};

struct Cluster {
    net: Arc<Net>,
    meta: Arc<Meta>,
    log: Arc<FakeMetaLog>,
    nodes: Vec<Arc<Membership>>,
}

fn cluster(count: u64) -> Cluster {
    let (net, meta) = (Arc::new(Net::default()), meta_of(count));
    let log = FakeMetaLog::led_by(1, &meta);
    let node = |node: u64| {
        let directory = directory(node, &meta);
        for other in (1..=count).filter(|other| *other != node) {
            directory.link_up(NodeId(other), 1);
        }
        let parts = MembershipParts {
            cluster_id: "c1".to_owned(),
            directory,
            log: log.clone(),
            peers: net.peers_of(node),
            runtime: Runtime::current(),
        };
        let membership = Membership::new(parts);
        net.serve(node, Service::Join, Arc::new(ServeMembership::join(membership.clone())));
        net.serve(node, Service::Meta, Arc::new(ServeMembership::meta(membership.clone())));
        membership
    };
    let nodes = (1..=count).map(node).collect();
    Cluster { net, meta, log, nodes }
}

impl Cluster {
    async fn join_at(&self, member: u64, request: &JoinRequest) -> Result<Welcome, JoinError> {
        let joiner = self.net.peers_of(0);
        let body = joiner.ask(NodeId(member), Lane::Raft, Service::Join, request.body(), Duration::from_secs(20)).await;
        decode_join_response(&body.expect("the member responds"))
    }

    /// Places all shards on `voters`, with node 1 as the owner.
    fn place(&self, voters: &[u64]) {
        let voters: Vec<NodeId> = voters.iter().copied().map(NodeId).collect();
        let placed = ShardPlacement { voters: voters.clone(), leader: Some(NodeId(1)) };
        let placement = (0..SHARDS).map(|shard| (ShardId(shard), placed.clone())).collect();
        let nodes_revision = self.meta.state().nodes_revision;
        assert_eq!(apply_to(&self.meta, Command::SetPlacement { nodes_revision, placement, meta_voters: voters.clone() }), Reply::Done);
        let members = GroupMembers { term: 1, voters, ..GroupMembers::default() };
        let owned = (0..SHARDS).map(|shard| (ShardId(shard), Owned { term: 1, members: members.clone(), ..Owned::default() }));
        let owned: BTreeMap<_, _> = owned.collect();
        let _ = self.nodes[0].parts.directory.record_own_report(owned, 0, clock::monotonic_ms());
    }

    fn lose(&self, node: u64) {
        self.nodes.iter().for_each(|other| other.parts.directory.link_down(NodeId(node), 1));
    }
}

fn request(name: &str) -> JoinRequest {
    JoinRequest { introduction: introduction(name, 1), settings: settings() }
}

#[tokio::test(start_paused = true)]
async fn join_is_idempotent_on_any_member() {
    let cluster = cluster(3);
    for member in [3, 1, 2] {
        let welcome = cluster.join_at(member, &request("n4")).await.unwrap();
        assert_eq!((welcome.cluster_id.as_str(), welcome.node, welcome.settings), ("c1", NodeId(4), settings()));
        let expected = (1..=3).map(|node| (NodeId(node), format!("n{node}:7401"))).collect::<Vec<_>>();
        assert_eq!(welcome.members, expected);
    }
}

#[tokio::test(start_paused = true)]
async fn rejected_join_names_the_cause() {
    let cluster = cluster(2);
    let mut other = request("n9");
    other.settings.replication = 1;
    let rejected = cluster.join_at(2, &other).await.unwrap_err();
    assert!(
        matches!(&rejected, JoinError::Refused(MetaRejection::Setting(Difference { key, .. })) if key == "cluster.replication"),
        "{rejected}"
    );
    let mut same_name = request("n2");
    same_name.introduction.uuid = "another".to_owned();
    let rejected = cluster.join_at(1, &same_name).await.unwrap_err();
    assert_eq!(rejected, JoinError::Refused(MetaRejection::NameTaken { name: "n2".to_owned() }));
    // A new node may take over the name of an unreachable one.
    cluster.lose(2);
    assert_eq!(cluster.join_at(1, &same_name).await.unwrap().node, NodeId(3));
    assert_eq!(cluster.meta.state().standing(NodeId(2)), Some(MemberStatus::Leaving));
    let mut huge = request("n5");
    huge.introduction.name = "n".repeat(100_000);
    assert_eq!(cluster.join_at(1, &huge).await.unwrap_err(), JoinError::Refused(MetaRejection::NotUnderstood));
}

#[tokio::test(start_paused = true)]
async fn new_node_finds_the_leader_through_any_member() {
    let cluster = cluster(3);
    let node = cluster.join_at(2, &request("n4")).await.unwrap().node;
    let directory = directory(node.0, &Arc::new(Meta::default()));
    // The new node has links but does not know the leader.
    directory.link_up(NodeId(3), 1);
    directory.link_up(NodeId(1), 1);
    let log = FakeMetaLog::led_by(0, &cluster.meta);
    log.leader.send_replace(None);
    let peers = cluster.net.peers_of(node.0);
    let parts = MembershipParts { cluster_id: "c1".to_owned(), directory, log, peers, runtime: Runtime::current() };
    Membership::new(parts).announce(introduction("n4", 1), settings()).await.unwrap();
    assert_eq!(cluster.meta.state().standing(node), Some(MemberStatus::Ready));
}

#[tokio::test(start_paused = true)]
async fn announcement_is_sent_as_soon_as_a_link_is_up() {
    let cluster = cluster(2);
    let node = cluster.join_at(2, &request("n3")).await.unwrap().node;
    let directory = directory(node.0, &Arc::new(Meta::default()));
    let log = FakeMetaLog::led_by(0, &cluster.meta);
    log.leader.send_replace(None);
    let peers = cluster.net.peers_of(node.0);
    let parts = MembershipParts { cluster_id: "c1".to_owned(), directory: directory.clone(), log, peers, runtime: Runtime::current() };
    let membership = Membership::new(parts);
    let announcing = tokio::spawn(async move { membership.announce(introduction("n3", 1), settings()).await });
    tokio::time::sleep(Duration::from_millis(20)).await;
    directory.link_up(NodeId(1), 1);
    let announced = tokio::time::timeout(Duration::from_secs(1), announcing).await;
    announced.expect("the announcement does not wait for the request timeout").unwrap().unwrap();
}

#[tokio::test(start_paused = true)]
async fn removed_node_cannot_announce() {
    let cluster = cluster(3);
    cluster.lose(3);
    cluster.place(&[1, 2]);
    cluster.nodes[1].remove_named("n3").await.unwrap();
    let _ = apply_to(&cluster.meta, Command::Gone { node: NodeId(3) });
    assert_eq!(cluster.nodes[2].announce(introduction("n3", 9), settings()).await, Err(MetaRejection::Removed));
}

#[tokio::test(start_paused = true)]
async fn drain_and_remove_work_on_any_node() {
    let cluster = cluster(4);
    cluster.place(&[1, 2, 3]);
    let at = |node: usize| cluster.nodes[node - 1].clone();
    assert_eq!(at(2).drain_named("nobody").await, Err(MembershipError::Unknown));
    assert_eq!(at(2).remove_named("nobody").await, Err(MembershipError::Unknown));
    assert_eq!(at(2).remove_named("n3").await, Err(MembershipError::NotDrained));
    at(4).drain_named("n3").await.unwrap();
    at(4).drain_named("n3").await.unwrap();
    at(3).remove_named("n3").await.unwrap();
    at(1).remove_named("n3").await.unwrap();
    assert_eq!(cluster.meta.state().standing(NodeId(3)), Some(MemberStatus::Leaving));
    cluster.place(&[1, 2, 4]);
    let _ = apply_to(&cluster.meta, Command::Gone { node: NodeId(3) });
    at(2).remove_named("n3").await.unwrap();
}

#[tokio::test(start_paused = true)]
async fn removal_that_loses_a_quorum_is_rejected() {
    let cluster = cluster(3);
    cluster.place(&[1, 2, 3]);
    cluster.nodes[0].drain_named("n2").await.unwrap();
    cluster.lose(3);
    // That would leave n1 and n3, of which only n1 is alive.
    let rejected = cluster.nodes[1].remove_named("n2").await;
    assert_eq!(rejected, Err(MembershipError::WouldLoseMajority { shard: ShardId(0) }));
    cluster.nodes[1].remove_named("n3").await.unwrap();
}

#[tokio::test(start_paused = true)]
async fn dead_node_stays_if_its_vote_is_needed_to_remove_it() {
    let cluster = cluster(2);
    cluster.place(&[1, 2]);
    cluster.nodes[0].drain_named("n2").await.unwrap();
    cluster.lose(2);
    let rejected = cluster.nodes[0].remove_named("n2").await;
    assert_eq!(rejected, Err(MembershipError::WouldLoseMajority { shard: ShardId(0) }));
    assert_eq!(cluster.meta.state().standing(NodeId(2)), Some(MemberStatus::Draining));
    cluster.nodes.iter().for_each(|node| node.parts.directory.link_up(NodeId(2), 2));
    cluster.nodes[0].remove_named("n2").await.unwrap();
    assert_eq!(cluster.meta.state().standing(NodeId(2)), Some(MemberStatus::Leaving));
}

#[tokio::test(start_paused = true)]
async fn last_node_is_kept() {
    let cluster = cluster(1);
    cluster.place(&[1]);
    assert_eq!(cluster.nodes[0].drain_named("n1").await, Err(MembershipError::LastNode));
    assert_eq!(cluster.nodes[0].remove_named("n1").await, Err(MembershipError::LastNode));
}

#[tokio::test(start_paused = true)]
async fn request_waits_for_a_meta_leader() {
    let cluster = cluster(2);
    cluster.log.leader.send_replace(None);
    let node = cluster.nodes[1].clone();
    let draining = tokio::spawn(async move { node.drain_named("n1").await });
    tokio::task::yield_now().await;
    cluster.log.leader.send_replace(Some(NodeId(2)));
    draining.await.unwrap().unwrap();
}

#[tokio::test(start_paused = true)]
async fn peer_announces_address_of_a_moved_member() {
    let cluster = cluster(3);
    let neighbour = cluster.nodes[1].clone();
    let moved = NodeReport { run: EdgeId(3), http: "n3:7400".to_owned(), cluster: "moved:1".to_owned(), ..NodeReport::default() };
    neighbour.parts.directory.record_heartbeat(NodeId(3), Heartbeat { sent_at_ms: 1, echo: None, about: moved }, clock::monotonic_ms());
    let announcing = tokio::spawn(announce_moved_members(neighbour));
    until("the cluster has its address", || cluster.meta.state().nodes[&NodeId(3)].cluster == "moved:1").await;
    assert_eq!(cluster.meta.state().standing(NodeId(3)), Some(MemberStatus::Ready), "its status is unchanged");
    announcing.abort();
}

/// Records the latest address of each node.
#[derive(Default)]
struct FakeRoster(Mutex<BTreeMap<NodeId, Option<String>>>);

impl Roster for FakeRoster {
    fn know(&self, node: NodeId, address: String) {
        self.0.lock().unwrap().insert(node, Some(address));
    }

    fn saw(&self, _node: NodeId, _address: &str) {}

    fn forget(&self, node: NodeId) {
        self.0.lock().unwrap().insert(node, None);
    }
}

#[tokio::test(start_paused = true)]
async fn roster_and_status_follow_the_metadata() {
    let cluster = cluster(3);
    let roster = Arc::new(FakeRoster::default());
    let node = cluster.nodes[1].clone();
    let following = tokio::spawn(node.clone().follow(roster.clone()));
    let known = |node: u64| roster.0.lock().unwrap().get(&NodeId(node)).cloned();
    until("n3 is known", || known(3) == Some(Some("n3:7401".to_owned()))).await;
    assert_eq!(known(2), None, "a node has no link to itself");
    until("it is ready", || *node.standing().borrow() == Some(MemberStatus::Ready)).await;
    cluster.lose(3);
    cluster.place(&[1, 2]);
    node.remove_named("n3").await.unwrap();
    let _ = apply_to(&cluster.meta, Command::Gone { node: NodeId(3) });
    until("n3 is removed from the roster", || known(3) == Some(None)).await;
    let _ = apply_to(&cluster.meta, Command::Drain { node: NodeId(2) });
    until("it drains", || *node.standing().borrow() == Some(MemberStatus::Draining)).await;
    following.abort();
}

#[tokio::test(start_paused = true)]
async fn restart_ends_a_drain() {
    let cluster = cluster(3);
    let restarted = directory(2, &cluster.meta);
    let drained_run = || Command::Announce { node: NodeId(2), introduction: introduction("n2", 9), settings: settings() };
    for command in [drained_run(), Command::Drain { node: NodeId(2) }] {
        let _ = apply_to(&cluster.meta, command);
    }
    assert_eq!(cluster.meta.state().standing(NodeId(2)), Some(MemberStatus::Draining));
    assert_eq!(restarted.own_standing(), Some(MemberStatus::Ready), "the new run is ready before it is announced");
    cluster.nodes[1].announce(introduction("n2", 2), settings()).await.unwrap();
    let _ = apply_to(&cluster.meta, Command::Drain { node: NodeId(2) });
    assert_eq!(restarted.own_standing(), Some(MemberStatus::Draining));
}

#[tokio::test(start_paused = true)]
async fn drain_right_after_a_restart_is_kept() {
    let cluster = cluster(3);
    let before = Command::Announce { node: NodeId(2), introduction: introduction("n2", 9), settings: settings() };
    let _ = apply_to(&cluster.meta, before);
    let node = cluster.nodes[1].clone();
    let draining = tokio::spawn(async move { node.drain_named("n2").await });
    tokio::time::sleep(Duration::from_millis(20)).await;
    cluster.nodes[1].announce(introduction("n2", 2), settings()).await.unwrap();
    draining.await.unwrap().unwrap();
    assert_eq!(cluster.meta.state().standing(NodeId(2)), Some(MemberStatus::Draining));
}

#[tokio::test(start_paused = true)]
async fn drain_of_a_joining_edge_node_waits_for_its_role() {
    let cluster = cluster(3);
    let node = cluster.join_at(2, &request("n4")).await.unwrap().node;
    let member = cluster.nodes[1].clone();
    let draining = tokio::spawn(async move { member.drain_named("n4").await });
    tokio::time::sleep(Duration::from_millis(20)).await;
    let profile = NodeProfile { zone: None, is_edge: true };
    assert_eq!(cluster.nodes[0].request(Request::SetProfile { node, profile }).await, Ok(Reply::Done));
    let _ = apply_to(&cluster.meta, Command::Announce { node, introduction: introduction("n4", 1), settings: settings() });
    draining.await.unwrap().unwrap();
    assert_eq!(cluster.meta.state().standing(node), Some(MemberStatus::Draining));
    assert!(cluster.meta.state().profile(node).is_edge);
}

#[tokio::test(start_paused = true)]
async fn node_that_never_finishes_joining_is_removed_without_a_drain() {
    let cluster = cluster(3);
    let node = cluster.join_at(2, &request("n4")).await.unwrap().node;
    assert_eq!(cluster.nodes[1].drain_named("n4").await, Err(MembershipError::StillJoining));
    cluster.nodes[1].remove_named("n4").await.unwrap();
    assert_eq!(cluster.meta.state().standing(node), Some(MemberStatus::Removed));
}

#[tokio::test(start_paused = true)]
async fn node_is_not_ready_until_it_votes_in_all_its_shards() {
    let cluster = cluster(2);
    let directory = cluster.nodes[1].parts.directory.clone();
    assert!(!directory.catching_up().is_planned);
    cluster.place(&[1, 2]);
    let heartbeats = |node: u64, owning: Arc<FakeLocalReport>| {
        let heartbeats = Heartbeats::new(cluster.nodes[node as usize - 1].parts.directory.clone(), owning, cluster.net.peers_of(node));
        let heartbeats = Arc::new(heartbeats);
        cluster.net.serve(node, Service::Pulse, heartbeats.clone());
        tokio::spawn(heartbeats.run())
    };
    let owning = FakeLocalReport::owning((0..SHARDS).map(|shard| (shard, 1)));
    let tasks = [heartbeats(1, owning.clone()), heartbeats(2, FakeLocalReport::owning([]))];
    until("the owner is known", || directory.members_of(ShardId(0)).is_some()).await;
    let before = directory.catching_up();
    assert_eq!((before.is_planned, before.done, before.all), (true, 0, u32::from(SHARDS)));
    let lacks = || directory.not_ready_reasons().iter().any(|reason| reason.contains("have not caught up yet"));
    assert!(lacks(), "the node must not be ready while stopping its peer would lose the quorum");
    owning.owned.lock().unwrap().values_mut().for_each(|owned| owned.members.voters = vec![NodeId(1), NodeId(2)]);
    owning.notify_changed();
    until("it votes everywhere", || directory.catching_up().is_complete()).await;
    assert!(!lacks());
    tasks.iter().for_each(tokio::task::JoinHandle::abort);
}
