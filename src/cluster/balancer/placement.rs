//! Computes the target placement of replicas and leaders. It is a pure function of the nodes and the current placement,
//! and moves as little as possible.
//!
//! - The replicas of a shard are spread over as many zones as possible. This comes before an even load.
//! - Replica and leader counts differ by at most one across ready nodes, as far as the zones allow.
//! - A draining node keeps its replicas, gets no new ones and leads nothing.
//! - A failed node's replicas move if another node can take them without weakening the spread.
//! - A leaving node gets nothing, and neither does an edge node.

use std::cmp::{Ordering, Reverse};
use std::collections::{BTreeMap, BTreeSet};

use super::leaders;
pub(crate) use super::meta_voters::meta_voters;
use super::zones::Zones;
use crate::cluster::meta::{MemberStatus, MetaState, ShardPlacement};
use crate::interfaces::peers::NodeId;
use crate::ledger::model::ids::ShardId;

/// The nodes available for placement.
#[derive(Clone, Debug, Default)]
pub struct Nodes {
    /// Nodes that may hold replicas and lead.
    pub ready: BTreeSet<NodeId>,
    /// Nodes that only keep their existing replicas.
    pub draining: BTreeSet<NodeId>,
    pub zones: Zones,
    /// Nodes that are unreachable now.
    pub unreachable: BTreeSet<NodeId>,
    /// Nodes that have been unreachable for `cluster.replace_after`.
    pub failed: BTreeSet<NodeId>,
    /// Failed nodes that have returned only recently.
    pub on_probation: BTreeSet<NodeId>,
}

/// The number of shards and replicas to place.
#[derive(Clone, Copy, Debug)]
pub struct Size {
    pub shards: u16,
    /// Replicas per shard, if there are enough nodes.
    pub replication: u16,
}

/// The target replicas of each shard.
pub(crate) type Placement = BTreeMap<ShardId, ShardPlacement>;

impl Nodes {
    /// Collects the ready and draining members, except edge nodes. All count as reachable.
    #[must_use]
    pub fn of(state: &MetaState) -> Nodes {
        let with = |standing| state.storage_nodes().filter(|(_, member)| member.standing == standing).map(|(id, _)| id).collect();
        Nodes { ready: with(MemberStatus::Ready), draining: with(MemberStatus::Draining), zones: Zones::of(state), ..Nodes::default() }
    }

    pub(super) fn may_hold(&self, node: NodeId) -> bool {
        self.ready.contains(&node) || self.draining.contains(&node)
    }

    /// Whether replicas may be moved to a node. Other ready nodes only get the replicas that a shard lacks.
    pub(super) fn is_available(&self, node: NodeId) -> bool {
        self.ready.contains(&node) && ![&self.unreachable, &self.failed, &self.on_probation].iter().any(|nodes| nodes.contains(&node))
    }

    fn available(&self) -> impl Iterator<Item = NodeId> {
        self.ready.iter().copied().filter(|node| self.is_available(*node))
    }
}

/// Computes the placement of all shards. Returns `current` unchanged if no node is ready.
#[must_use]
pub(crate) fn place(nodes: &Nodes, size: Size, current: &Placement) -> Placement {
    if nodes.ready.is_empty() {
        return current.clone();
    }
    let mut builder = PlacementBuilder::keep(nodes, size, current);
    builder.fill(usize::from(size.replication.max(1)));
    // One kind of move can make another possible. This ends, because each move improves the spread, or else leaves a
    // failed node, or else brings two loads closer together.
    while builder.repair() | builder.balance_loads() {}
    let voters: BTreeMap<ShardId, Vec<NodeId>> = builder.voters;
    let may_lead = nodes.ready.difference(&nodes.failed).copied().collect();
    let leaders = leaders::choose(&may_lead, &nodes.zones, &voters, |shard| current.get(&shard).and_then(|placed| placed.leader));
    voters.into_iter().map(|(shard, voters)| (shard, ShardPlacement { leader: leaders.get(&shard).copied(), voters })).collect()
}

struct PlacementBuilder<'a> {
    nodes: &'a Nodes,
    voters: BTreeMap<ShardId, Vec<NodeId>>,
    /// The current leaders. Their replicas are moved last.
    leaders: BTreeMap<ShardId, NodeId>,
    /// How many replicas each node holds.
    loads: BTreeMap<NodeId, usize>,
}

impl<'a> PlacementBuilder<'a> {
    /// Starts from the replicas of the current placement that can stay.
    fn keep(nodes: &'a Nodes, size: Size, current: &Placement) -> PlacementBuilder<'a> {
        let loads = nodes.ready.iter().chain(&nodes.draining).map(|node| (*node, 0)).collect();
        let mut builder = PlacementBuilder { nodes, voters: BTreeMap::new(), leaders: BTreeMap::new(), loads };
        for shard in (0..size.shards).map(ShardId) {
            let placed = current.get(&shard);
            let mut kept: Vec<NodeId> = Vec::new();
            for node in placed.into_iter().flat_map(|placed| &placed.voters) {
                if nodes.may_hold(*node) && !kept.contains(node) {
                    kept.push(*node);
                    builder.add_load(*node);
                }
            }
            builder.leaders.extend(placed.and_then(|placed| placed.leader).map(|leader| (shard, leader)));
            builder.voters.insert(shard, kept);
        }
        builder
    }

    /// Brings each shard to the replication factor, with at least one replica on a ready node.
    fn fill(&mut self, replication: usize) {
        let shards: Vec<ShardId> = self.voters.keys().copied().collect();
        for &shard in &shards {
            while self.voters[&shard].len() > replication {
                self.drop_one(shard);
            }
        }
        for &shard in &shards {
            while self.voters[&shard].len() < replication {
                let Some(node) = self.least_loaded_without(shard) else { break };
                self.add_replica(shard, node);
            }
            if !self.voters[&shard].iter().any(|node| self.nodes.ready.contains(node)) {
                self.drop_one(shard);
                let node = self.least_loaded_without(shard).expect("a ready node exists and does not hold this shard");
                self.add_replica(shard, node);
            }
        }
    }

    /// Moves replicas out of crowded zones and off failed nodes. Returns whether any moved.
    fn repair(&mut self) -> bool {
        let mut has_moved = false;
        for shard in self.voters.keys().copied().collect::<Vec<_>>() {
            while let Some((from, to)) = self.find_repair_move(shard) {
                self.remove_replica(shard, from);
                self.add_replica(shard, to);
                has_moved = true;
            }
        }
        has_moved
    }

    /// Finds a move that improves the spread of a shard, or that leaves a failed node and keeps the spread.
    fn find_repair_move(&self, shard: ShardId) -> Option<(NodeId, NodeId)> {
        let (nodes, mut voters) = (self.nodes, self.voters[&shard].clone());
        // A shard without a quorum cannot change. It recovers only when its own nodes return, and then needs no copy.
        if 2 * voters.iter().filter(|node| nodes.unreachable.contains(node)).count() >= voters.len() {
            return None;
        }
        voters.sort_by_key(|node| Reverse(self.removal_rank(shard, *node)));
        voters.iter().find_map(|&from| {
            let is_failed = nodes.failed.contains(&from);
            if !is_failed && nodes.zones.count_with(from, &voters) == 1 {
                return None;
            }
            let targets = nodes.available().filter(|to| !voters.contains(to));
            let to = targets.min_by_key(|to| (self.zone_replica_count(shard, from, *to), self.loads[to], tie_breaker(shard, *to)))?;
            let change = self.spread_change(shard, from, to);
            (change.is_gt() || (change.is_eq() && is_failed)).then_some((from, to))
        })
    }

    /// Moves replicas from more to less loaded nodes until the loads differ by at most one, or the zones allow no more
    /// moves. Returns whether any moved.
    fn balance_loads(&mut self) -> bool {
        let (mut sources, mut has_moved): (BTreeSet<NodeId>, _) = (self.nodes.available().collect(), false);
        while let Some(from) = sources.iter().copied().max_by_key(|node| (self.loads[node], Reverse(*node))) {
            let mut targets: Vec<NodeId> = self.nodes.available().filter(|to| self.loads[to] + 1 < self.loads[&from]).collect();
            targets.sort_by_key(|to| self.loads[to]);
            if let Some((shard, to)) = targets.into_iter().find_map(|to| Some((self.movable(from, to)?, to))) {
                self.remove_replica(shard, from);
                self.add_replica(shard, to);
                has_moved = true;
            } else {
                sources.remove(&from);
            }
        }
        has_moved
    }

    /// Finds a shard that can move without weakening its spread, preferably one that `from` does not lead.
    fn movable(&self, from: NodeId, to: NodeId) -> Option<ShardId> {
        let shards = self.voters.iter().filter(|(_, voters)| voters.contains(&from) && !voters.contains(&to)).map(|(shard, _)| *shard);
        shards.filter(|shard| self.spread_change(*shard, from, to).is_ge()).min_by_key(|shard| self.leaders.get(shard) == Some(&from))
    }

    /// Returns `Greater` if moving a replica improves the spread of a shard, and `Less` if it weakens the spread.
    fn spread_change(&self, shard: ShardId, from: NodeId, to: NodeId) -> Ordering {
        self.zone_replica_count(shard, from, from).cmp(&self.zone_replica_count(shard, from, to))
    }

    /// Counts the replicas of a shard in the zone of `node`, except the one on `from`.
    fn zone_replica_count(&self, shard: ShardId, from: NodeId, node: NodeId) -> usize {
        let zones = &self.nodes.zones;
        zones.count_with(node, &self.voters[&shard]) - usize::from(zones.are_together(node, from))
    }

    /// Returns the best ready node for a replica that a shard lacks.
    fn least_loaded_without(&self, shard: ShardId) -> Option<NodeId> {
        let (nodes, voters) = (self.nodes, &self.voters[&shard]);
        let without = nodes.ready.iter().copied().filter(|node| !voters.contains(node));
        // Break ties by hash so that nodes do not hold identical sets of shards. A failed node's load then spreads over
        // all others.
        without.min_by_key(|&node| {
            let zone_replica_count = nodes.zones.count_with(node, voters);
            (nodes.failed.contains(&node), zone_replica_count, !nodes.is_available(node), self.loads[&node], tie_breaker(shard, node))
        })
    }

    fn drop_one(&mut self, shard: ShardId) {
        if let Some(node) = self.voters[&shard].iter().copied().max_by_key(|node| self.removal_rank(shard, *node)) {
            self.remove_replica(shard, node);
        }
    }

    /// Orders the replicas of a shard. The greatest is moved or dropped first.
    fn removal_rank(&self, shard: ShardId, node: NodeId) -> impl Ord + use<> {
        let Nodes { zones, failed, draining, .. } = self.nodes;
        let is_follower = self.leaders.get(&shard) != Some(&node);
        (zones.count_with(node, &self.voters[&shard]), failed.contains(&node), draining.contains(&node), is_follower, self.loads[&node])
    }

    fn add_replica(&mut self, shard: ShardId, node: NodeId) {
        self.voters.entry(shard).or_default().push(node);
        self.add_load(node);
    }

    fn remove_replica(&mut self, shard: ShardId, node: NodeId) {
        self.voters.entry(shard).or_default().retain(|voter| *voter != node);
        *self.loads.get_mut(&node).expect("every replica holder has a load entry") -= 1;
    }

    fn add_load(&mut self, node: NodeId) {
        *self.loads.get_mut(&node).expect("every replica holder has a load entry") += 1;
    }
}

/// A deterministic, uniform hash of a shard and a node.
fn tie_breaker(shard: ShardId, node: NodeId) -> u64 {
    let mut bytes = [0; 10];
    bytes[..2].copy_from_slice(&shard.0.to_le_bytes());
    bytes[2..].copy_from_slice(&node.0.to_le_bytes());
    xxhash_rust::xxh3::xxh3_64(&bytes)
}

#[cfg(test)]
mod tests;
