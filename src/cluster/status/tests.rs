//! Tests of the status of live and dead nodes and their shards.

use std::collections::BTreeMap;

use super::*;
use crate::cluster::balancer::ops::GroupMembers;
use crate::cluster::directory::heartbeat::{Echo, Heartbeat, NodeReport};
use crate::cluster::membership::MembershipParts;
use crate::cluster::meta::ShardPlacement;
use crate::cluster::meta::command::Command;
use crate::cluster::meta::group::Meta;
use crate::cluster::testing::{FakeMetaLog, Net, SHARDS, apply_to, directory, meta_of};
use crate::interfaces::testing::LoneLedger;
use crate::ledger::model::ids::EdgeId;
use crate::ledger::model::view::Counts;
use crate::runtime::Runtime;
use crate::util::clock;

fn status_of(node: u64, meta: &Arc<Meta>) -> ClusterStatus {
    let (directory, peers) = (directory(node, meta), Arc::new(Net::default()).peers_of(node));
    let parts = MembershipParts {
        cluster_id: "c1".to_owned(),
        directory: directory.clone(),
        log: FakeMetaLog::led_by(1, meta),
        peers: peers.clone(),
        runtime: Runtime::current(),
    };
    let clocks = WallClocks::new(directory.clone(), peers, Runtime::current());
    let counts = Counts { users: 5, ..Counts::default() };
    let replica = ShardStatus { shard: ShardId(3), term: 9, applied_index: 77, counts, ..ShardStatus::default() };
    let replicas = LoneLedger { shard_count: SHARDS, status: vec![replica], ..LoneLedger::default() };
    ClusterStatus::new(directory, Membership::new(parts), Arc::new(replicas), clocks)
}

fn owned(term: u64, voters: &[u64], lags: &[(u64, u64)]) -> Owned {
    let members = GroupMembers {
        voters: voters.iter().copied().map(NodeId).collect(),
        lags: lags.iter().map(|(node, lag)| (NodeId(*node), *lag)).collect(),
        ..GroupMembers::default()
    };
    Owned { term, members, applied_index: 40 + term, user_count: term, ..Owned::default() }
}

#[tokio::test]
async fn view_reflects_heartbeats() {
    let meta = meta_of(3);
    let status = status_of(1, &meta);
    let directory = &status.directory;
    let now = clock::monotonic_ms();
    directory.link_up(NodeId(2), 1);
    let _ = directory.record_own_report(BTreeMap::from([(ShardId(0), owned(4, &[1, 2, 3], &[(2, 1), (3, 8)]))]), 11, now);
    let about = NodeReport {
        run: EdgeId(2),
        state: NodeState::Ready,
        connection_count: 22,
        owned: BTreeMap::from([(ShardId(1), owned(5, &[2, 1], &[])), (ShardId(2), owned(6, &[2], &[]))]),
        ..NodeReport::default()
    };
    directory.record_heartbeat(NodeId(2), Heartbeat { sent_at_ms: 1, echo: Some(Echo { run: EdgeId(1), sent_at_ms: now }), about }, now);
    let placed = ShardPlacement { voters: vec![NodeId(3)], leader: Some(NodeId(3)) };
    let nodes_revision = meta.state().nodes_revision;
    let placement = BTreeMap::from([(ShardId(3), placed)]);
    let _ = apply_to(&meta, Command::SetPlacement { nodes_revision, placement, meta_voters: vec![NodeId(1)] });

    let view = status.view();
    assert_eq!(view.cluster_id, "c1");
    let nodes: Vec<_> =
        view.nodes.iter().map(|node| (node.name.as_str(), node.state, node.leaders, node.replicas, node.connections)).collect();
    // Shard 3 has no owner.
    let not_ready = NodeState::NotReady;
    assert_eq!(
        nodes,
        [("n1", not_ready, 1, 2, Some(11)), ("n2", NodeState::Ready, 2, 3, Some(22)), ("n3", NodeState::Unreachable, 0, 2, None)]
    );
    assert_eq!((view.nodes[0].clock_offset_ms, view.nodes[1].clock_offset_ms), (Some(0), None), "n2 has not reported its time");
    assert_eq!((view.nodes[2].http.as_str(), view.nodes[2].cluster.as_str()), ("n3:7400", "n3:7401"));
    let shards: Vec<_> = view.shards.iter().map(|shard| (shard.leader, shard.term, shard.applied_index, shard.users, shard.lag)).collect();
    let (n1, n2) = (Some(NodeId(1)), Some(NodeId(2)));
    assert_eq!(shards, [(n1, 4, 44, 4, Some(8)), (n2, 5, 45, 5, None), (n2, 6, 46, 6, Some(0)), (None, 9, 77, 5, None)]);
    assert_eq!(view.shards[3].voters, [NodeId(3)]);
}

#[tokio::test]
async fn view_shows_draining_and_unreachable_nodes() {
    let meta = meta_of(3);
    let status = status_of(1, &meta);
    let state = |name: &str| status.view().nodes.iter().find(|node| node.name == name).map(|node| node.state);
    status.directory.link_up(NodeId(2), 1);
    let heartbeat =
        Heartbeat { sent_at_ms: 1, echo: None, about: NodeReport { run: EdgeId(2), state: NodeState::Ready, ..NodeReport::default() } };
    status.directory.record_heartbeat(NodeId(2), heartbeat, clock::monotonic_ms());
    assert_eq!((state("n2"), state("n3")), (Some(NodeState::Ready), Some(NodeState::Unreachable)));
    let _ = apply_to(&meta, Command::Drain { node: NodeId(2) });
    assert_eq!(state("n2"), Some(NodeState::Draining));
    status.directory.link_down(NodeId(2), 1);
    assert_eq!(state("n2"), Some(NodeState::Unreachable));
    status.drain("n3").await.unwrap();
}

#[tokio::test]
async fn node_is_replaced_only_when_every_shard_confirms_it() {
    let meta = meta_of(3);
    let status = status_of(1, &meta);
    let nodes_revision = meta.state().nodes_revision;
    let _ = apply_to(&meta, Command::SetPlacement { nodes_revision, placement: BTreeMap::new(), meta_voters: vec![NodeId(1)] });
    let mut changing = owned(1, &[1], &[]);
    changing.members.is_changing = true;
    for (first, expected) in
        [(None, false), (Some(owned(1, &[1, 3], &[])), false), (Some(changing), false), (Some(owned(1, &[1], &[])), true)]
    {
        let others = (1..SHARDS).map(|shard| (ShardId(shard), owned(1, &[1], &[])));
        let all = others.chain(first.map(|first| (ShardId(0), first))).collect();
        let _ = status.directory.record_own_report(all, 0, clock::monotonic_ms());
        assert_eq!(status.view().nodes[2].is_replaced, expected);
    }
}

#[tokio::test]
async fn readiness_names_every_reason() {
    let status = status_of(1, &Arc::new(Meta::default()));
    assert!(status.not_ready().contains(&"the node has not joined yet".to_owned()));
    assert_eq!(status.view(), ClusterView::default());
    let meta = meta_of(2);
    let status = status_of(1, &meta);
    let all: BTreeMap<_, _> = (0..SHARDS).map(|shard| (ShardId(shard), owned(1, &[1], &[]))).collect();
    let mut some = all.clone();
    some.remove(&ShardId(2));
    let _ = status.directory.record_own_report(some, 0, clock::monotonic_ms());
    assert_eq!(status.not_ready(), ["shard 2 has no leader"]);
    assert!(status.cut_off().is_empty(), "no other node could serve it either");
    let _ = status.directory.record_own_report(all, 0, clock::monotonic_ms());
    assert!(status.not_ready().is_empty());
    let _ = apply_to(&meta, Command::Drain { node: NodeId(1) });
    assert_eq!(status.not_ready(), ["the node is draining"]);
    status.directory.stop();
    assert_eq!(status.not_ready(), ["the node is going away", "the node is draining"]);
    assert_eq!(status.cut_off(), status.not_ready());
}

#[tokio::test]
async fn node_without_most_owners_is_cut_off() {
    let status = status_of(1, &meta_of(2));
    let one = BTreeMap::from([(ShardId(0), owned(1, &[1], &[]))]);
    let _ = status.directory.record_own_report(one, 0, clock::monotonic_ms());
    assert_eq!(status.cut_off().len(), usize::from(SHARDS) - 1);
}

#[tokio::test]
async fn lasting_lag_of_few_entries_is_a_problem() {
    let status = status_of(1, &meta_of(3));
    status.directory.link_up(NodeId(2), 1);
    status.directory.link_up(NodeId(3), 1);
    let start_ms = clock::monotonic_ms();
    for (after_ms, lag, expected) in [(0, 20, false), (3_000, 10, true), (4_000, 0, false)] {
        let shards = BTreeMap::from([(ShardId(0), owned(4, &[1, 2, 3], &[(2, 0), (3, lag)]))]);
        status.directory.record_own_report(shards, 0, start_ms + after_ms);
        let problems = status.view().health.problems;
        assert_eq!(problems.iter().any(|problem| problem.code == "replicas_behind"), expected, "{problems:?}");
    }
}
