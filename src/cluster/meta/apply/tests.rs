//! Tests of nodes, names, settings and IDs in the cluster metadata.

use std::collections::BTreeMap;

use crate::cluster::meta::command::{Command, Introduction, MetaRejection, Reach, Reply};
use crate::cluster::meta::{Difference, MemberStatus, MetaState, NODES_MAX, NodeProfile, Settings, ShardPlacement, TOMBSTONES_MAX};
use crate::interfaces::peers::NodeId;
use crate::ledger::model::ids::{EdgeId, ShardId};

const N1: NodeId = NodeId(1);
const N2: NodeId = NodeId(2);

fn settings() -> Settings {
    let ledger = [("window.length", "24h"), ("buffer.max_bytes", "256KiB")];
    let ledger = ledger.into_iter().map(|(key, value)| (key.to_owned(), value.to_owned())).collect();
    Settings { shards: 4, replication: 3, lease_ms: 10_000, ledger }
}

fn introduction(name: &str, uuid: &str, run: u64) -> Introduction {
    let (http, cluster) = (format!("{name}:7400"), format!("{name}:7401"));
    Introduction { uuid: uuid.to_owned(), name: name.to_owned(), http, cluster, run: EdgeId(run) }
}

fn founded() -> MetaState {
    let mut state = MetaState::default();
    let found = Command::Found { node: N1, introduction: introduction("n1", "u1", 1), settings: settings() };
    assert_eq!(state.apply(found), Reply::Done);
    state
}

fn add(state: &mut MetaState, name: &str, uuid: &str) -> Reply {
    let replaces = state.named(name).map(|(node, _)| node);
    state.apply(Command::AddNode { introduction: introduction(name, uuid, 1), settings: settings(), replaces })
}

fn announce(state: &mut MetaState, node: NodeId, name: &str, run: u64) -> Reply {
    let uuid = format!("u{node}");
    state.apply(Command::Announce { node, introduction: introduction(name, &uuid, run), settings: settings() })
}

/// Returns a state in which n1 and n2 are ready.
fn of_two() -> MetaState {
    let mut state = founded();
    assert_eq!(add(&mut state, "n2", "u2"), Reply::Added { node: N2 });
    assert_eq!(announce(&mut state, N2, "n2", 1), Reply::Announced { changed: None });
    state
}

#[test]
fn bootstrap_happens_once() {
    let mut state = founded();
    let again = Command::Found { node: NodeId(7), introduction: introduction("x", "ux", 1), settings: settings() };
    let before = state.clone();
    assert_eq!(state.apply(again), Reply::Done);
    assert_eq!(state, before);
    assert_eq!(MetaState::default().apply(Command::Drain { node: N1 }), Reply::Refused(MetaRejection::Unknown { node: N1 }));
    assert_eq!(add(&mut MetaState::default(), "n2", "u2"), Reply::Refused(MetaRejection::NotFounded));
}

#[test]
fn ids_are_stable_per_uuid_and_never_reused() {
    let mut state = founded();
    assert_eq!(add(&mut state, "n2", "u2"), Reply::Added { node: N2 });
    assert_eq!(add(&mut state, "n2", "u2"), Reply::Added { node: N2 });
    assert_eq!(state.apply(Command::Remove { node: N2, reach: Reach::Unreachable }), Reply::Done);
    assert_eq!(add(&mut state, "n2", "u2"), Reply::Refused(MetaRejection::Removed));
    assert_eq!(add(&mut state, "n2", "u3"), Reply::Added { node: NodeId(3) });
}

#[test]
fn joining_node_is_ready_after_announcing() {
    let mut state = founded();
    let _ = add(&mut state, "n2", "u2");
    assert_eq!(state.standing(N2), Some(MemberStatus::Joining));
    assert_eq!(announce(&mut state, N2, "n2", 4), Reply::Announced { changed: None });
    assert_eq!((state.standing(N2), state.nodes[&N2].run), (Some(MemberStatus::Ready), EdgeId(4)));
    let revision = state.nodes_revision;
    let _ = announce(&mut state, N2, "n2", 4);
    assert_eq!(state.nodes_revision, revision);
}

#[test]
fn settings_mismatch_names_the_key() {
    let mut state = founded();
    let mut other = settings();
    other.ledger.insert("window.length".to_owned(), "1h".to_owned());
    let join = |settings| Command::AddNode { introduction: introduction("n2", "u2", 1), settings, replaces: None };
    let Reply::Refused(rejection) = state.apply(join(other)) else { panic!("the join was accepted") };
    assert!(rejection.to_string().starts_with("window.length is 1h here and 24h in the cluster"), "{rejection}");
    for (key, settings) in [
        ("cluster.shards", Settings { shards: 8, ..settings() }),
        ("cluster.replication", Settings { replication: 1, ..settings() }),
        ("cluster.lease", Settings { lease_ms: 1, ..settings() }),
        ("buffer.max_bytes", Settings { ledger: [("window.length".to_owned(), "24h".to_owned())].into(), ..settings() }),
    ] {
        let reply = state.apply(join(settings));
        assert!(matches!(&reply, Reply::Refused(MetaRejection::Setting(Difference { key: found, .. })) if found == key), "{reply:?}");
    }
}

#[test]
fn restart_may_change_settings_except_the_lease() {
    let mut state = of_two();
    let with = |settings| Command::Announce { node: N2, introduction: introduction("n2", "u2", 2), settings };
    let lease = state.apply(with(Settings { lease_ms: 1, ..settings() }));
    assert!(matches!(lease, Reply::Refused(MetaRejection::Setting(_))));
    let changed = state.apply(with(Settings { replication: 5, ..settings() }));
    assert!(matches!(changed, Reply::Announced { changed: Some(Difference { ref key, .. }) } if key == "cluster.replication"));
    assert_eq!(state.settings.map(|settings| settings.replication), Some(5));
}

#[test]
fn name_is_only_taken_from_an_unreachable_node() {
    let mut state = of_two();
    for replaces in [None, Some(N1)] {
        let taken = state.apply(Command::AddNode { introduction: introduction("n2", "u3", 1), settings: settings(), replaces });
        assert_eq!(taken, Reply::Refused(MetaRejection::NameTaken { name: "n2".to_owned() }));
    }
    assert_eq!(add(&mut state, "n2", "u3"), Reply::Added { node: NodeId(3) });
    assert_eq!(state.standing(N2), Some(MemberStatus::Leaving));
    // The name now refers to the new node.
    assert_eq!(state.named("n2").map(|(node, _)| node), Some(NodeId(3)));
    assert_eq!(announce(&mut state, NodeId(3), "n2", 1), Reply::Announced { changed: None });
}

#[test]
fn repeated_join_removes_the_abandoned_entry() {
    let mut state = founded();
    let _ = add(&mut state, "n2", "u2");
    assert_eq!(add(&mut state, "n2", "u3"), Reply::Added { node: NodeId(3) });
    assert_eq!(state.standing(N2), Some(MemberStatus::Removed));
    assert_eq!(announce(&mut state, N2, "n2", 1), Reply::Refused(MetaRejection::Removed));
}

#[test]
fn member_cannot_take_another_members_name() {
    let mut state = of_two();
    assert_eq!(announce(&mut state, N2, "n1", 2), Reply::Refused(MetaRejection::NameTaken { name: "n1".to_owned() }));
    assert_eq!(announce(&mut state, N2, "n9", 2), Reply::Announced { changed: None });
    assert_eq!(state.named("n9").map(|(node, _)| node), Some(N2));
}

#[test]
fn drain_lasts_until_restart() {
    let mut state = of_two();
    assert_eq!(state.apply(Command::Drain { node: N2 }), Reply::Done);
    assert_eq!(state.apply(Command::Drain { node: N2 }), Reply::Done);
    let _ = announce(&mut state, N2, "n2", 1);
    assert_eq!(state.standing(N2), Some(MemberStatus::Draining));
    let _ = announce(&mut state, N2, "n2", 2);
    assert_eq!(state.standing(N2), Some(MemberStatus::Ready));
}

#[test]
fn last_ready_node_cannot_be_drained_or_removed() {
    let mut state = of_two();
    assert_eq!(state.apply(Command::Drain { node: N1 }), Reply::Done);
    let last = Reply::Refused(MetaRejection::LastNode { name: "n2".to_owned() });
    assert_eq!(state.apply(Command::Drain { node: N2 }), last);
    assert_eq!(state.apply(Command::Remove { node: N2, reach: Reach::Unreachable }), last);
}

#[test]
fn removal_needs_a_drained_or_dead_node_and_is_final() {
    let mut state = of_two();
    let alive = Command::Remove { node: N2, reach: Reach::Reachable };
    assert_eq!(state.apply(alive.clone()), Reply::Refused(MetaRejection::NotDrained { name: "n2".to_owned() }));
    let _ = state.apply(Command::Drain { node: N2 });
    assert_eq!(state.apply(alive.clone()), Reply::Done);
    assert_eq!(state.standing(N2), Some(MemberStatus::Leaving));
    // The node must be out of the placement first.
    state.placement.insert(ShardId(0), ShardPlacement { voters: vec![N1, N2], leader: Some(N1) });
    assert_eq!(state.apply(Command::Gone { node: N2 }), Reply::Refused(MetaRejection::Stale));
    state.placement.clear();
    assert_eq!(state.apply(Command::Gone { node: N2 }), Reply::Done);
    assert_eq!(state.apply(alive), Reply::Done);
    assert!(state.is_removed(N2) && state.named("n2").is_none());
    assert_eq!(announce(&mut state, N2, "n2", 3), Reply::Refused(MetaRejection::Removed));
}

#[test]
fn stale_placement_is_rejected() {
    let mut state = of_two();
    let placement: BTreeMap<_, _> = [(ShardId(0), ShardPlacement { voters: vec![N1], leader: Some(N1) })].into();
    let place = |nodes_revision| Command::SetPlacement { nodes_revision, placement: placement.clone(), meta_voters: vec![N1] };
    let revision = state.nodes_revision;
    assert_eq!(state.apply(place(revision - 1)), Reply::Refused(MetaRejection::Stale));
    assert_eq!(state.apply(place(revision)), Reply::Done);
    assert_eq!(state.placement, placement);
}

#[test]
fn members_and_tombstones_are_limited() {
    let mut state = founded();
    for number in 2..=NODES_MAX {
        let _ = add(&mut state, &format!("m{number}"), &format!("v{number}"));
    }
    assert_eq!(add(&mut state, "x", "ux"), Reply::Refused(MetaRejection::TooManyNodes { max: NODES_MAX }));
    let mut state = founded();
    for number in 0..TOMBSTONES_MAX + 10 {
        let Reply::Added { node } = add(&mut state, "m", &format!("w{number}")) else { panic!("refused") };
        let _ = state.apply(Command::Remove { node, reach: Reach::Unreachable });
    }
    assert_eq!(state.nodes.len(), TOMBSTONES_MAX + 1);
    // A node whose tombstone was evicted is still rejected by its ID.
    assert!(state.is_removed(N2) && !state.is_removed(NodeId(state.last_node + 1)));
    assert_eq!(announce(&mut state, N2, "m", 1), Reply::Refused(MetaRejection::Removed));
}

#[test]
fn edge_role_is_fixed_when_the_node_joins() {
    let mut state = founded();
    let profile = |zone: &str, is_edge| NodeProfile { zone: Some(zone.to_owned()), is_edge };
    let _ = add(&mut state, "n2", "u2");
    assert_eq!(state.apply(Command::SetProfile { node: N2, profile: profile("a", true) }), Reply::Done);
    let _ = announce(&mut state, N2, "n2", 1);
    let _ = state.apply(Command::SetProfile { node: N1, profile: profile("b", true) });
    let _ = state.apply(Command::SetProfile { node: N2, profile: profile("b", false) });
    assert_eq!((state.profile(N1), state.profile(N2)), (&profile("b", false), &profile("b", true)));
    assert_eq!(state.apply(Command::Drain { node: N1 }), Reply::Refused(MetaRejection::LastNode { name: "n1".to_owned() }));
    let _ = state.apply(Command::Remove { node: N2, reach: Reach::Unreachable });
    let _ = state.apply(Command::Gone { node: N2 });
    assert_eq!(state.profiles.len(), 1);
}
