//! Tests of owners, links and names in the directory, using explicit timestamps.

use std::collections::BTreeMap;

use super::*;
use crate::cluster::balancer::ops::GroupMembers;
use crate::cluster::directory::heartbeat::Heartbeats;
use crate::cluster::meta::ShardPlacement;
use crate::cluster::meta::command::Command;
use crate::cluster::testing::{FakeLocalReport, LEASE_MS, Net, SHARDS, apply_to, directory, introduction, meta_of, settings, until};
use crate::interfaces::members::NodeState;
use crate::interfaces::peers::Service;

const S: ShardId = ShardId(0);
const N2: NodeId = NodeId(2);

/// Builds a heartbeat in which node 2 owns shard 0 in `term`.
fn heartbeat(sent_at_ms: u64, echo: Option<u64>, term: u64) -> Heartbeat {
    let owned = BTreeMap::from([(S, Owned { term, ..Owned::default() })]);
    let echo = echo.map(|sent_at_ms| Echo { run: EdgeId(1), sent_at_ms });
    Heartbeat { sent_at_ms, echo, about: NodeReport { run: EdgeId(2), owned, ..NodeReport::default() } }
}

fn owner(term: u64, link: u64) -> Option<Owner> {
    Some(Owner { node: N2, term, link })
}

#[test]
fn lease_starts_at_the_echoed_time() {
    let directory = directory(1, &meta_of(2));
    directory.link_up(N2, 5);
    directory.record_heartbeat(N2, heartbeat(1, None, 3), 20_000);
    assert_eq!(directory.owner_at(S, 20_000), None, "no echo yet");
    directory.record_heartbeat(N2, heartbeat(2, Some(19_000), 3), 20_000);
    assert_eq!(directory.owner_at(S, 20_000), owner(3, 5));
    assert_eq!(directory.owner_at(S, 19_000 + LEASE_MS), None);
}

#[test]
fn stale_or_future_echo_grants_no_lease() {
    let directory = directory(1, &meta_of(2));
    directory.link_up(N2, 5);
    let mut old = heartbeat(1, Some(19_000), 3);
    old.echo = Some(Echo { run: EdgeId(99), sent_at_ms: 19_000 });
    directory.record_heartbeat(N2, old, 20_000);
    assert_eq!(directory.owner_at(S, 20_000), None);
    directory.record_heartbeat(N2, heartbeat(2, Some(20_001), 3), 20_000);
    assert_eq!(directory.owner_at(S, 20_000), None);
}

#[test]
fn claim_must_be_repeated_on_a_new_link() {
    let directory = directory(1, &meta_of(2));
    let mut changed = directory.changed();
    directory.link_up(N2, 5);
    let now = clock::monotonic_ms();
    directory.record_heartbeat(N2, heartbeat(1, Some(now), 3), now);
    assert_eq!(directory.owner_of(S), owner(3, 5));
    assert!(directory.is_valid(S, 3) && !directory.is_valid(S, 2));
    changed.mark_unchanged();
    directory.link_down(N2, 5);
    assert_eq!(directory.owner_of(S), None);
    assert!(changed.has_changed().unwrap());
    directory.link_up(N2, 6);
    assert_eq!(directory.owner_of(S), None);
    directory.record_heartbeat(N2, heartbeat(2, Some(now), 3), now);
    assert_eq!(directory.owner_of(S), owner(3, 6));
}

#[tokio::test(start_paused = true)]
async fn delay_is_measured_despite_clock_offset() {
    let directory = directory(1, &meta_of(2));
    directory.link_up(N2, 5);
    directory.record_heartbeat(N2, heartbeat(7_000_000, None, 3), clock::monotonic_ms());
    let delay = |run, sent_at_ms| directory.delay_of(N2, EdgeId(run), sent_at_ms).0;
    assert!((5_000..6_000).contains(&delay(2, 6_995_000)));
    assert_eq!(delay(3, 6_995_000), 0, "the clock of another run");
}

#[test]
fn newer_term_without_a_lease_supersedes_older() {
    let meta = meta_of(3);
    let directory = directory(1, &meta);
    directory.link_up(N2, 5);
    directory.link_up(NodeId(3), 1);
    let now = clock::monotonic_ms();
    directory.record_heartbeat(N2, heartbeat(1, Some(now), 3), now);
    assert!(directory.is_valid(S, 3));
    directory.record_heartbeat(NodeId(3), heartbeat(1, None, 4), now);
    assert!(!directory.is_valid(S, 3));
    assert_eq!(directory.owner_of(S), None);
}

#[test]
fn unlisted_shard_is_disowned() {
    let directory = directory(1, &meta_of(2));
    directory.link_up(N2, 5);
    let now = clock::monotonic_ms();
    directory.record_heartbeat(N2, heartbeat(1, Some(now), 3), now);
    let mut without = heartbeat(2, Some(now), 3);
    without.about.owned.clear();
    directory.record_heartbeat(N2, without.clone(), now);
    assert!(!directory.is_valid(S, 3));
    // An older heartbeat arrives late.
    directory.record_heartbeat(N2, heartbeat(1, Some(now), 3), now);
    assert!(!directory.is_valid(S, 3));
}

#[test]
fn heartbeat_without_a_link_is_ignored() {
    let directory = directory(1, &meta_of(2));
    let now = clock::monotonic_ms();
    directory.record_heartbeat(N2, heartbeat(1, Some(now), 3), now);
    assert!(!directory.is_valid(S, 3) && directory.neighbour(N2).is_none());
}

#[test]
fn local_ownership_needs_a_recent_quorum() {
    let directory = directory(1, &meta_of(1));
    let owned = |quorum_age_ms| BTreeMap::from([(S, Owned { term: 2, quorum_age_ms, ..Owned::default() })]);
    let about = directory.record_own_report(owned(100), 3, 50_000);
    assert_eq!((about.connection_count, about.owned.len()), (3, 1));
    assert_eq!(directory.owner_at(S, 50_000), Some(Owner { node: NodeId(1), term: 2, link: 0 }));
    let _ = directory.record_own_report(owned(LEASE_MS), 3, 60_000);
    assert_eq!(directory.owner_at(S, 60_000), None);
    let _ = directory.record_own_report(BTreeMap::new(), 3, 50_000);
    assert_eq!(directory.owner_at(S, 50_000), None);
}

#[test]
fn handover_does_not_affect_readiness() {
    let meta = meta_of(2);
    let (nodes_revision, placement) = (meta.state().nodes_revision, BTreeMap::new());
    let _ = apply_to(&meta, Command::SetPlacement { nodes_revision, placement, meta_voters: Vec::new() });
    let directory = directory(1, &meta);
    let owned = |from: u16| (from..SHARDS).map(|shard| (ShardId(shard), Owned { term: 1, ..Owned::default() })).collect::<BTreeMap<_, _>>();
    assert_eq!(directory.record_own_report(owned(1), 0, clock::monotonic_ms()).state, NodeState::NotReady, "one shard has no owner yet");
    for from in [0, 1] {
        assert_eq!(directory.record_own_report(owned(from), 0, clock::monotonic_ms()).state, NodeState::Ready);
    }
    assert_eq!(directory.own().state, NodeState::Ready);
}

#[tokio::test(start_paused = true)]
async fn owner_without_quorum_is_unready_before_lease_ends() {
    clock::simulate(Some(clock::Clocks { start: clock::monotonic(), wall_at_start_ms: 0, agreement: Box::leak(Box::default()) }));
    let meta = meta_of(2);
    let (nodes_revision, placement) = (meta.state().nodes_revision, BTreeMap::new());
    let _ = apply_to(&meta, Command::SetPlacement { nodes_revision, placement, meta_voters: Vec::new() });
    let directory = directory(1, &meta);
    directory.link_up(N2, 1);
    let members = GroupMembers { voters: vec![NodeId(1), N2], ..GroupMembers::default() };
    // The quorum age does not matter, because Raft heartbeats may be infrequent.
    let owned = Owned { term: 1, quorum_age_ms: 3_000, members, ..Owned::default() };
    let all = (0..SHARDS).map(|shard| (ShardId(shard), owned.clone())).collect();
    assert_eq!(directory.record_own_report(all, 0, clock::monotonic_ms()).state, NodeState::Ready);
    directory.link_down(N2, 1);
    tokio::time::sleep(Duration::from_millis(1_900)).await;
    assert_eq!(directory.not_ready_reasons(), Vec::<String>::new(), "a short outage does not affect readiness");
    tokio::time::sleep(Duration::from_millis(200)).await;
    assert!(directory.owner_of(S).is_some(), "the lease must still be valid for this test");
    assert_eq!(directory.own().state, NodeState::NotReady);
    assert_eq!(directory.cut_off_reasons().len(), usize::from(SHARDS), "the load balancer check fails too");
    directory.link_up(N2, 2);
    assert_eq!(directory.own().state, NodeState::Ready);
    clock::simulate(None);
}

#[tokio::test(start_paused = true)]
async fn becoming_ready_triggers_a_heartbeat() {
    let meta = meta_of(1);
    let directory = directory(1, &meta);
    let (mut news, watching) = (directory.news(), tokio::spawn(directory.clone().watch_over()));
    let all = (0..SHARDS).map(|shard| (ShardId(shard), Owned { term: 1, ..Owned::default() })).collect();
    assert_eq!(directory.record_own_report(all, 0, clock::monotonic_ms()).state, NodeState::Joining);
    news.mark_unchanged();
    let (nodes_revision, placement) = (meta.state().nodes_revision, BTreeMap::new());
    let _ = apply_to(&meta, Command::SetPlacement { nodes_revision, placement, meta_voters: Vec::new() });
    until("a heartbeat is triggered", || news.has_changed().unwrap()).await;
    assert_eq!(directory.own().state, NodeState::Ready);
    watching.abort();
}

#[test]
fn returning_node_is_ready_after_catching_up() {
    let meta = meta_of(2);
    let voters = vec![NodeId(1), N2];
    let placed = |shard| (ShardId(shard), ShardPlacement { voters: voters.clone(), leader: None });
    let (nodes_revision, placement) = (meta.state().nodes_revision, (0..SHARDS).map(placed).collect());
    let _ = apply_to(&meta, Command::SetPlacement { nodes_revision, placement, meta_voters: Vec::new() });
    // Node 2 owns all shards and reports node 1's lag on shard 0.
    let receive = |directory: &Directory, sent_at_ms, lags: BTreeMap<NodeId, u64>| {
        let members = |shard| GroupMembers {
            voters: voters.clone(),
            lags: if shard == 0 { lags.clone() } else { BTreeMap::new() },
            ..GroupMembers::default()
        };
        let owned = |shard| (ShardId(shard), Owned { term: 3, applied_index: 1_000_000, members: members(shard), ..Owned::default() });
        let mut reported = heartbeat(sent_at_ms, Some(clock::monotonic_ms()), 3);
        reported.about.owned = (0..SHARDS).map(owned).collect();
        directory.record_heartbeat(N2, reported, clock::monotonic_ms());
    };
    let back = directory(1, &meta);
    back.link_up(N2, 1);
    receive(&back, 1, BTreeMap::from([(NodeId(1), 70_000)]));
    assert_eq!((back.own().state, back.catching_up().done), (NodeState::Joining, u32::from(SHARDS) - 1));
    assert_eq!(back.not_ready_reasons(), ["1 of the node's replicas have not caught up yet"]);
    receive(&back, 2, BTreeMap::from([(NodeId(1), 10)]));
    assert_eq!(back.own().state, NodeState::Joining, "few entries can be a large backlog");
    receive(&back, 2, BTreeMap::from([(NodeId(1), 0)]));
    assert_eq!((back.own().state, back.not_ready_reasons()), (NodeState::Ready, Vec::new()));
    receive(&back, 3, BTreeMap::from([(NodeId(1), 70_000)]));
    assert_eq!(back.own().state, NodeState::Ready, "later lag does not affect readiness");
    // An earlier version may not report lag.
    let other = directory(1, &meta);
    other.link_up(N2, 1);
    receive(&other, 1, BTreeMap::new());
    assert_eq!(other.own().state, NodeState::Ready);
}

#[test]
fn meta_voter_is_ready_once_it_votes() {
    let meta = meta_of(1);
    let (nodes_revision, placement) = (meta.state().nodes_revision, BTreeMap::new());
    let _ = apply_to(&meta, Command::SetPlacement { nodes_revision, placement, meta_voters: vec![NodeId(1)] });
    let (directory, has_vote) = (directory(1, &meta), Arc::new(AtomicBool::new(false)));
    let asked = Arc::clone(&has_vote);
    directory.ask_for_own_vote(move || asked.load(Ordering::Relaxed));
    let all = (0..SHARDS).map(|shard| (ShardId(shard), Owned { term: 1, ..Owned::default() })).collect();
    assert_eq!(directory.record_own_report(all, 0, clock::monotonic_ms()).state, NodeState::Joining);
    assert_eq!(directory.not_ready_reasons(), ["the node is not a voter in the metadata group yet"]);
    has_vote.store(true, Ordering::Relaxed);
    assert_eq!((directory.own().state, directory.not_ready_reasons()), (NodeState::Ready, Vec::new()));
}

#[tokio::test(start_paused = true)]
async fn names_of_ended_runs_are_kept() {
    let meta = meta_of(2);
    let directory = directory(1, &meta);
    let watching = tokio::spawn(directory.clone().watch_over());
    until("n2 is known", || directory.name_of_edge(EdgeId(2)).as_deref() == Some("n2")).await;
    let introduction = introduction("n2", 44);
    let _ = apply_to(&meta, Command::Announce { node: N2, introduction, settings: settings() });
    until("its new run is known", || directory.name_of_edge(EdgeId(44)).as_deref() == Some("n2")).await;
    assert_eq!(directory.name_of_edge(EdgeId(2)).as_deref(), Some("n2"));
    assert_eq!((directory.name_of(N2).as_deref(), directory.name_of(NodeId(9))), (Some("n2"), None));
    watching.abort();
}

#[tokio::test(start_paused = true)]
async fn ownership_changes_propagate_immediately() {
    let (net, meta) = (Arc::new(Net::default()), meta_of(2));
    let (nodes_revision, placement) = (meta.state().nodes_revision, BTreeMap::new());
    let _ = apply_to(&meta, Command::SetPlacement { nodes_revision, placement, meta_voters: Vec::new() });
    let directories = [directory(1, &meta), directory(2, &meta)];
    let owning = [FakeLocalReport::owning([(0, 1), (1, 1), (2, 1), (3, 1)]), FakeLocalReport::owning([])];
    let mut tasks = Vec::new();
    for (directory, local) in directories.iter().zip(&owning) {
        let node = directory.node().0;
        let heartbeats = Arc::new(Heartbeats::new(directory.clone(), local.clone(), net.peers_of(node)));
        net.serve(node, Service::Pulse, heartbeats.clone());
        tasks.push(tokio::spawn(heartbeats.run()));
    }
    directories[0].link_up(N2, 1);
    directories[1].link_up(NodeId(1), 1);
    let owner = |node: usize, shard| directories[node].owner_of(ShardId(shard)).map(|owner| (owner.node.0, owner.term));
    until("node 2 knows the owners", || (0..4).all(|shard| owner(1, shard) == Some((1, 1)))).await;
    let started = clock::monotonic();
    owning[0].now_owns([(0, 1), (2, 1), (3, 1)]);
    owning[1].now_owns([(1, 2)]);
    until("both know the new owner", || (0..2).all(|node| owner(node, 1) == Some((2, 2)))).await;
    assert!(
        clock::monotonic().saturating_duration_since(started) < std::time::Duration::from_millis(900),
        "the change waited for a periodic heartbeat"
    );
    until("node 1 reports that it is ready", || {
        directories[1].neighbour(NodeId(1)).is_some_and(|node| node.about.state == NodeState::Ready)
    })
    .await;
    assert_eq!(directories[1].reachable().len(), 2);
    directories[0].stop();
    until("node 1 reports that it is shutting down", || {
        directories[1].neighbour(NodeId(1)).is_some_and(|node| node.about.state == NodeState::Draining)
    })
    .await;
    directories[1].link_down(NodeId(1), 1);
    assert_eq!(directories[1].reachable().len(), 1);
    tasks.iter().for_each(tokio::task::JoinHandle::abort);
}

#[test]
fn heartbeat_of_a_removed_node_is_dropped() {
    let meta = meta_of(2);
    let directory = directory(1, &meta);
    let mut state = MetaState::clone(&meta.state());
    directory.link_up(N2, 5);
    directory.record_heartbeat(N2, heartbeat(1, None, 3), 20_000);
    directory.link_down(N2, 5);
    directory.follow_members(&state);
    assert!(directory.reports().nodes.contains_key(&N2));
    state.nodes.remove(&N2);
    directory.follow_members(&state);
    assert!(directory.reports().nodes.is_empty());
}
