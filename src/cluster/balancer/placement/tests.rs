//! Property tests of placement under random cluster changes.

use std::collections::{BTreeMap, BTreeSet};

use crate::seeded::seeded;
use proptest::prelude::*;

use super::*;

/// A change to the cluster.
#[derive(Clone, Debug)]
enum Change {
    Add,
    /// Selects a node by index.
    Remove(usize),
    Drain(usize),
    Return(usize),
    Replicate(u16),
}

fn change() -> impl Strategy<Value = Change> {
    prop_oneof![
        3 => Just(Change::Add),
        2 => (0_usize..8).prop_map(Change::Remove),
        1 => (0_usize..8).prop_map(Change::Drain),
        1 => (0_usize..8).prop_map(Change::Return),
        1 => (1_u16..6).prop_map(Change::Replicate),
    ]
}

struct World {
    nodes: Nodes,
    size: Size,
    placement: Placement,
    next: u64,
}

impl World {
    fn of(node_count: u64, size: Size) -> World {
        let nodes = Nodes { ready: (1..=node_count).map(NodeId).collect(), ..Nodes::default() };
        let placement = place(&nodes, size, &Placement::new());
        World { nodes, size, placement, next: node_count + 1 }
    }

    fn change(&mut self, change: &Change) {
        let nth = |nodes: &BTreeSet<NodeId>, nth: usize| nodes.iter().nth(nth % nodes.len().max(1)).copied();
        match change {
            Change::Add => {
                self.nodes.ready.insert(NodeId(self.next));
                self.next += 1;
            }
            Change::Remove(place) => {
                let all: BTreeSet<_> = self.nodes.ready.union(&self.nodes.draining).copied().collect();
                let node = nth(&all, *place).expect("there is a node");
                if !self.nodes.draining.remove(&node) && self.nodes.ready.len() > 1 {
                    self.nodes.ready.remove(&node);
                }
            }
            Change::Drain(place) if self.nodes.ready.len() > 1 => {
                let node = nth(&self.nodes.ready, *place).expect("there is a node");
                self.nodes.ready.remove(&node);
                self.nodes.draining.insert(node);
            }
            Change::Drain(_) => {}
            Change::Return(place) => {
                if let Some(node) = nth(&self.nodes.draining, *place) {
                    self.nodes.draining.remove(&node);
                    self.nodes.ready.insert(node);
                }
            }
            Change::Replicate(count) => self.size.replication = *count,
        }
        self.placement = place(&self.nodes, self.size, &self.placement);
    }

    fn check(&self) {
        let Nodes { ready, draining, .. } = &self.nodes;
        assert_eq!(self.placement.len(), usize::from(self.size.shards));
        for (shard, ShardPlacement { voters, leader }) in &self.placement {
            let distinct: BTreeSet<_> = voters.iter().collect();
            assert_eq!(distinct.len(), voters.len(), "shard {shard} has two replicas on one node");
            assert!(voters.iter().all(|node| ready.contains(node) || draining.contains(node)), "shard {shard} is placed on a removed node");
            let held_by_draining = voters.iter().filter(|node| draining.contains(node)).count();
            let possible = usize::from(self.size.replication).min(ready.len() + held_by_draining);
            assert_eq!(voters.len(), possible, "shard {shard} could have more replicas");
            assert!(leader.is_some_and(|leader| ready.contains(&leader) && voters.contains(&leader)), "shard {shard} has no leader");
        }
        assert!(spread(&self.loads()) <= 1, "replicas: {:?}", self.loads());
        if draining.is_empty() {
            assert!(spread(&self.leaders()) <= 1, "leaders: {:?}", self.leaders());
        }
        assert_eq!(place(&self.nodes, self.size, &self.placement), self.placement, "placement is not idempotent");
    }

    fn count(&self, nodes: impl Iterator<Item = NodeId>) -> BTreeMap<NodeId, usize> {
        let mut counts: BTreeMap<NodeId, usize> = self.nodes.ready.iter().map(|node| (*node, 0)).collect();
        for node in nodes {
            if let Some(count) = counts.get_mut(&node) {
                *count += 1;
            }
        }
        counts
    }

    fn loads(&self) -> BTreeMap<NodeId, usize> {
        self.count(self.placement.values().flat_map(|placed| placed.voters.iter().copied()))
    }

    fn leaders(&self) -> BTreeMap<NodeId, usize> {
        self.count(self.placement.values().filter_map(|placed| placed.leader))
    }

    fn replicas(&self) -> BTreeSet<(ShardId, NodeId)> {
        self.placement.iter().flat_map(|(shard, placed)| placed.voters.iter().map(|node| (*shard, *node))).collect()
    }
}

fn spread(counts: &BTreeMap<NodeId, usize>) -> usize {
    counts.values().max().unwrap_or(&0) - counts.values().min().unwrap_or(&0)
}

proptest! {
    #![proptest_config(seeded())]

    #[test]
    fn placement_stays_balanced(
        node_count in 1_u64..7,
        shards in 1_u16..40,
        replication in 1_u16..6,
        changes in prop::collection::vec(change(), 0..12),
    ) {
        let mut world = World::of(node_count, Size { shards, replication });
        world.check();
        for change in &changes {
            world.change(change);
            world.check();
        }
    }

    #[test]
    fn new_node_gets_at_most_its_fair_share(node_count in 3_u64..9, shards in 1_u16..64, replication in 1_u16..4) {
        let mut world = World::of(node_count, Size { shards, replication });
        let before = world.replicas();
        world.change(&Change::Add);
        let moved: Vec<_> = world.replicas().difference(&before).copied().collect();
        let fair_share = (usize::from(shards) * usize::from(replication)).div_ceil(node_count as usize + 1);
        prop_assert!(moved.len() <= fair_share, "{} moved, {fair_share} is fair", moved.len());
        prop_assert!(moved.iter().all(|(_, node)| node.0 == node_count + 1), "something moved between old nodes");
    }

    #[test]
    fn removal_moves_few_extra_replicas(node_count in 4_u64..9, shards in 1_u16..64, replication in 1_u16..4, gone in 0_usize..4) {
        let mut world = World::of(node_count, Size { shards, replication });
        let before = world.replicas();
        world.change(&Change::Remove(gone));
        let after = world.replicas();
        let lost = before.iter().filter(|(_, node)| !world.nodes.ready.contains(node)).count();
        let moved = after.difference(&before).count();
        prop_assert!(moved <= lost + lost / 4 + node_count as usize, "{moved} moved, {lost} were lost");
    }

    #[test]
    fn meta_voters_are_odd_and_stable(ready in 1_u64..9, draining in 0_u64..3, current in prop::collection::btree_set(1_u64..12, 0..6)) {
        let nodes = Nodes { ready: (1..=ready).map(NodeId).collect(), draining: (ready + 1..=ready + draining).map(NodeId).collect(), ..Nodes::default() };
        let current: Vec<NodeId> = current.into_iter().map(NodeId).collect();
        let voters = meta_voters(&nodes, &current);
        prop_assert!([1, 3, 5].contains(&voters.len()));
        prop_assert!(voters.iter().all(|node| nodes.may_hold(*node)));
        prop_assert_eq!(&meta_voters(&nodes, &voters), &voters);
        let kept = current.iter().filter(|node| nodes.ready.contains(node) && voters.contains(node)).count();
        prop_assert_eq!(kept, current.iter().filter(|node| nodes.ready.contains(node)).count().min(voters.len()));
    }
}

#[test]
fn sole_replica_moves_off_a_draining_node() {
    let mut world = World::of(2, Size { shards: 6, replication: 1 });
    world.change(&Change::Drain(0));
    world.check();
    assert_eq!(world.leaders(), BTreeMap::from([(NodeId(2), 6)]));
}

#[test]
fn draining_node_keeps_replicas_and_leads_nothing() {
    let mut world = World::of(3, Size { shards: 16, replication: 3 });
    let before = world.replicas();
    world.change(&Change::Drain(1));
    world.check();
    assert_eq!(world.replicas(), before);
    assert!(world.placement.values().all(|placed| placed.leader != Some(NodeId(2))));
    assert_eq!(world.leaders(), BTreeMap::from([(NodeId(1), 8), (NodeId(3), 8)]));
}

#[test]
fn placement_is_unchanged_without_ready_nodes() {
    let world = World::of(3, Size { shards: 4, replication: 3 });
    let nodes = Nodes { draining: world.nodes.ready.clone(), ..Nodes::default() };
    assert_eq!(place(&nodes, world.size, &world.placement), world.placement);
}

/// Builds a world with one node per letter, in the zone of that name.
fn in_zones(zones: &str, shards: u16) -> World {
    let mut world = World::of(zones.len() as u64, Size { shards, replication: 3 });
    world.nodes.zones = (1..).map(NodeId).zip(zones.chars().map(String::from)).collect();
    world.place();
    world
}

impl World {
    fn place(&mut self) {
        self.placement = place(&self.nodes, self.size, &self.placement);
    }

    fn fail(&mut self, nodes: &[u64]) {
        self.nodes.failed = nodes.iter().copied().map(NodeId).collect();
        self.nodes.unreachable = self.nodes.failed.clone();
        self.place();
    }

    fn spans(&self) -> Vec<usize> {
        self.placement.values().map(|placed| self.nodes.zones.span(&placed.voters)).collect()
    }
}

proptest! {
    #![proptest_config(seeded())]

    #[test]
    fn replicas_span_all_zones_through_failures(zones in "[a-d]{3,10}", shards in 1_u16..40, failed in prop::collection::vec(1_u64..11, 0..4)) {
        let mut world = in_zones(&zones, shards);
        let (zone_count, spans) = (world.nodes.zones.names().len(), world.spans());
        prop_assert_eq!(&spans, &vec![zone_count.min(3); usize::from(shards)]);
        for node in &world.nodes.ready {
            let in_its_zone = world.loads().into_iter().filter(|(other, _)| world.nodes.zones.are_together(*node, *other)).collect();
            prop_assert!(spread(&in_its_zone) <= 1, "{:?}", in_its_zone);
        }
        let before = meta_voters(&world.nodes, &[]);
        world.fail(&failed);
        prop_assert_eq!(world.spans(), spans);
        prop_assert!(world.placement.values().all(|placed| placed.voters.len() == 3));
        prop_assert_eq!(&place(&world.nodes, world.size, &world.placement), &world.placement);
        let voters = meta_voters(&world.nodes, &before);
        prop_assert!(zone_count < 3 || world.nodes.zones.survive_any_loss(&voters), "{:?}", voters);
        prop_assert_eq!(meta_voters(&world.nodes, &voters), voters);
    }
}

#[test]
fn leaders_are_even_across_zones() {
    let world = in_zones("aaabbbccc", 6);
    let led_in = |zone| {
        world.leaders().iter().filter(|(node, _)| world.nodes.zones.name_of(**node) == Some(zone)).map(|(_, count)| count).sum::<usize>()
    };
    assert_eq!(["a", "b", "c"].map(led_in), [2, 2, 2]);
}

#[test]
fn failed_node_is_replaced_within_its_zone() {
    let mut world = in_zones("abcabcabc", 16);
    let (before, lost) = (world.replicas(), world.loads()[&NodeId(1)]);
    world.fail(&[1]);
    let added: Vec<_> = world.replicas().difference(&before).map(|(_, node)| node.0).collect();
    assert_eq!((world.loads()[&NodeId(1)], added.len()), (0, lost));
    assert!(added.iter().all(|node| [4, 7].contains(node)), "{added:?}");
}

#[test]
fn lost_zone_keeps_its_replicas_while_it_returns() {
    let mut world = in_zones("abcabcabc", 16);
    let before = world.replicas();
    world.fail(&[1, 4, 7]);
    assert_eq!(world.replicas(), before);
    assert!([1, 4, 7].iter().all(|node| world.leaders()[&NodeId(*node)] == 0));
    world.nodes.on_probation.insert(NodeId(1));
    world.fail(&[4, 7]);
    assert_eq!(world.replicas(), before);
}

#[test]
fn shard_without_a_quorum_is_not_moved() {
    let mut world = World::of(5, Size { shards: 16, replication: 3 });
    let is_stopped = |placed: &ShardPlacement| placed.voters.contains(&NodeId(1)) && placed.voters.contains(&NodeId(2));
    let stopped = |world: &World| world.placement.values().filter(|placed| is_stopped(placed)).count();
    let before = stopped(&world);
    world.fail(&[1, 2]);
    assert!(before > 0);
    assert_eq!((stopped(&world), world.loads()[&NodeId(1)]), (before, before));
}

#[test]
fn unreachable_node_gets_no_replicas() {
    let mut world = World::of(4, Size { shards: 16, replication: 3 });
    world.fail(&[4]);
    let replaced = world.replicas();
    // A new leader has not seen the node fail yet.
    world.nodes.failed.clear();
    world.place();
    assert_eq!(world.replicas(), replaced);
    world.fail(&[]);
    assert_eq!(world.loads()[&NodeId(4)], 12);
}

#[test]
fn metadata_group_shrinks_to_survive_a_zone() {
    assert_eq!(meta_voters(&in_zones("aaabc", 1).nodes, &[]).len(), 3);
    assert_eq!(meta_voters(&in_zones("aabbc", 1).nodes, &[]).len(), 5);
}
