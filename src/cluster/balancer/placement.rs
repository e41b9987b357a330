//! Computes the target placement of replicas and leaders. It is a pure function of the nodes and the current placement,
//! and moves as little as possible.
//!
//! - A draining node keeps its replicas, gets no new ones and leads nothing.
//! - A leaving node gets nothing.
//! - Replica and leader counts differ by at most one across ready nodes.

use std::collections::{BTreeMap, BTreeSet};

use super::leaders;
use crate::cluster::meta::{MemberStatus, MetaState, Placed};
use crate::ledger::model::ids::ShardId;
use crate::ports::peers::NodeId;

/// Maximum number of voters in the metadata group.
const META_VOTERS_MAX: usize = 5;

/// The nodes available for placement.
#[derive(Clone, Debug, Default)]
pub struct Nodes {
    /// Nodes that may hold replicas and lead.
    pub ready: BTreeSet<NodeId>,
    /// Nodes that only keep their existing replicas.
    pub draining: BTreeSet<NodeId>,
}

/// The number of shards and replicas to place.
#[derive(Clone, Copy, Debug)]
pub struct Size {
    pub shards: u16,
    /// Replicas per shard, if there are enough nodes.
    pub replication: u16,
}

/// The target replicas of each shard.
pub type Placement = BTreeMap<ShardId, Placed>;

impl Nodes {
    /// Collects the ready and draining members.
    #[must_use]
    pub fn of(state: &MetaState) -> Nodes {
        let with = |standing| state.members().filter(|(_, member)| member.standing == standing).map(|(id, _)| id).collect();
        Nodes { ready: with(MemberStatus::Ready), draining: with(MemberStatus::Draining) }
    }

    fn may_hold(&self, node: NodeId) -> bool {
        self.ready.contains(&node) || self.draining.contains(&node)
    }
}

/// Computes the placement of all shards. Returns `current` unchanged if no node is ready.
#[must_use]
pub fn place(nodes: &Nodes, size: Size, current: &Placement) -> Placement {
    if nodes.ready.is_empty() {
        return current.clone();
    }
    let mut builder = PlacementBuilder::keep(nodes, size, current);
    builder.fill(usize::from(size.replication.max(1)));
    builder.even();
    let voters: BTreeMap<ShardId, Vec<NodeId>> = builder.voters;
    let leaders = leaders::choose(&nodes.ready, &voters, |shard| current.get(&shard).and_then(|placed| placed.leader));
    voters.into_iter().map(|(shard, voters)| (shard, Placed { leader: leaders.get(&shard).copied(), voters })).collect()
}

/// Chooses 1, 3 or 5 voters for the metadata group, depending on the node count. Current voters are preferred.
#[must_use]
pub fn meta_voters(nodes: &Nodes, current: &[NodeId]) -> Vec<NodeId> {
    let mut desired: Vec<NodeId> = current.iter().copied().filter(|node| nodes.ready.contains(node)).collect();
    let draining = current.iter().copied().filter(|node| nodes.draining.contains(node));
    let fresh = nodes.ready.iter().copied().filter(|node| !current.contains(node));
    let draining: Vec<NodeId> = draining.collect();
    // Draining nodes come last because they may soon be removed.
    desired.extend(fresh.chain(draining));
    let count = desired.len().min(META_VOTERS_MAX);
    let odd = if count.is_multiple_of(2) { count.saturating_sub(1) } else { count };
    if odd == 0 {
        return current.to_vec();
    }
    desired.truncate(odd);
    desired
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
                let Some(node) = self.emptiest_without(shard) else { break };
                self.put(shard, node);
            }
            if !self.voters[&shard].iter().any(|node| self.nodes.ready.contains(node)) {
                self.drop_one(shard);
                let node = self.emptiest_without(shard).expect("a ready node exists and does not hold this shard");
                self.put(shard, node);
            }
        }
    }

    /// Moves replicas from the most to the least loaded node until the loads differ by at most one.
    fn even(&mut self) {
        loop {
            let ready = || self.nodes.ready.iter().map(|node| (self.loads[node], *node));
            let (Some((most, fullest)), Some((least, emptiest))) =
                (ready().max_by_key(|(load, node)| (*load, std::cmp::Reverse(*node))), ready().min())
            else {
                return;
            };
            if most <= least + 1 {
                return;
            }
            let shard = self.movable(fullest, emptiest).expect("the fuller of two nodes holds a shard that the other does not");
            self.take(shard, fullest);
            self.put(shard, emptiest);
        }
    }

    /// Finds a shard that `from` holds and `to` does not, preferably one that `from` does not lead.
    fn movable(&self, from: NodeId, to: NodeId) -> Option<ShardId> {
        let shards = self.voters.iter().filter(|(_, voters)| voters.contains(&from) && !voters.contains(&to)).map(|(shard, _)| *shard);
        shards.min_by_key(|shard| self.leaders.get(shard) == Some(&from))
    }

    /// Returns the least loaded ready node that does not hold this shard.
    fn emptiest_without(&self, shard: ShardId) -> Option<NodeId> {
        let voters = &self.voters[&shard];
        let without = self.nodes.ready.iter().filter(|node| !voters.contains(node));
        // Break ties by hash so that nodes do not hold identical sets of shards. A failed node's load then spreads over
        // all others.
        without.min_by_key(|node| (self.loads[*node], mix(shard, **node))).copied()
    }

    /// Removes one replica of a shard, preferring draining nodes, then non-leaders, then the most loaded node.
    fn drop_one(&mut self, shard: ShardId) {
        let leader = self.leaders.get(&shard);
        let rank = |node: &&NodeId| (self.nodes.draining.contains(*node), Some(*node) != leader, self.loads[*node]);
        if let Some(node) = self.voters[&shard].iter().max_by_key(rank).copied() {
            self.take(shard, node);
        }
    }

    fn put(&mut self, shard: ShardId, node: NodeId) {
        self.voters.entry(shard).or_default().push(node);
        self.add_load(node);
    }

    fn take(&mut self, shard: ShardId, node: NodeId) {
        self.voters.entry(shard).or_default().retain(|voter| *voter != node);
        *self.loads.get_mut(&node).expect("every replica holder has a load entry") -= 1;
    }

    fn add_load(&mut self, node: NodeId) {
        *self.loads.get_mut(&node).expect("every replica holder has a load entry") += 1;
    }
}

/// A deterministic, uniform hash of a shard and a node.
fn mix(shard: ShardId, node: NodeId) -> u64 {
    let mut bytes = [0; 10];
    bytes[..2].copy_from_slice(&shard.0.to_le_bytes());
    bytes[2..].copy_from_slice(&node.0.to_le_bytes());
    xxhash_rust::xxh3::xxh3_64(&bytes)
}

#[cfg(test)]
mod tests;
