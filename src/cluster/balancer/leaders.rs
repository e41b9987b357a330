//! Chooses a leader for each shard. Leaders are balanced across nodes, then across zones, with few moves.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use super::zones::Zones;
use crate::interfaces::peers::NodeId;
use crate::ledger::model::ids::ShardId;

/// The leader of each shard. Shards without an eligible voter are omitted.
pub(crate) type Leaders = BTreeMap<ShardId, NodeId>;

/// Chooses leaders among the eligible voters, keeping the `current` leader where possible.
pub(crate) fn choose(
    may_lead: &BTreeSet<NodeId>,
    zones: &Zones,
    voters: &BTreeMap<ShardId, Vec<NodeId>>,
    current: impl Fn(ShardId) -> Option<NodeId>,
) -> Leaders {
    let mut choice = Choice::new(may_lead, voters);
    for shard in choice.candidates.keys().copied().collect::<Vec<_>>() {
        if let Some(leader) = current(shard).filter(|leader| choice.candidates[&shard].contains(leader)) {
            choice.set(shard, leader);
        }
    }
    for shard in choice.candidates.keys().copied().collect::<Vec<_>>() {
        if !choice.leaders.contains_key(&shard) {
            let leader = choice.candidates[&shard].iter().min_by_key(|node| (choice.loads[*node], **node)).copied();
            choice.set(shard, leader.expect("a shard without candidates is left out"));
        }
    }
    // Terminates because each pass brings the loads of two nodes closer together, or else those of two zones.
    while choice.balance_once(zones) {}
    choice.leaders
}

struct Choice {
    /// The eligible voters of each shard. Invariant: no list is empty.
    candidates: BTreeMap<ShardId, Vec<NodeId>>,
    leaders: Leaders,
    loads: BTreeMap<NodeId, usize>,
}

impl Choice {
    fn new(may_lead: &BTreeSet<NodeId>, voters: &BTreeMap<ShardId, Vec<NodeId>>) -> Choice {
        let eligible = |voters: &Vec<NodeId>| voters.iter().copied().filter(|node| may_lead.contains(node)).collect::<Vec<_>>();
        let candidates =
            voters.iter().map(|(shard, voters)| (*shard, eligible(voters))).filter(|(_, eligible)| !eligible.is_empty()).collect();
        Choice { candidates, leaders: BTreeMap::new(), loads: may_lead.iter().map(|node| (*node, 0)).collect() }
    }

    fn set(&mut self, shard: ShardId, leader: NodeId) {
        if let Some(before) = self.leaders.insert(shard, leader) {
            *self.loads.get_mut(&before).expect("every leader has a load entry") -= 1;
        }
        *self.loads.get_mut(&leader).expect("every leader has a load entry") += 1;
    }

    /// Shifts one leadership to a less loaded node, along the shortest chain of transfers. Returns `false` if the loads
    /// are already as even as possible.
    fn balance_once(&mut self, zones: &Zones) -> bool {
        let mut nodes: Vec<NodeId> = self.loads.keys().copied().collect();
        nodes.sort_by_key(|node| (std::cmp::Reverse(self.loads[node]), *node));
        for from in nodes {
            if let Some(path) = self.find_transfer_chain(from, zones) {
                for (shard, to) in path {
                    self.set(shard, to);
                }
                return true;
            }
        }
        false
    }

    /// Finds the shortest chain of transfers from `from` to a node that leads at least two fewer shards, or that
    /// leads one fewer in a zone that leads at least two fewer.
    fn find_transfer_chain(&self, from: NodeId, zones: &Zones) -> Option<Vec<(ShardId, NodeId)>> {
        let zone_load = |node: NodeId| -> usize {
            self.loads.iter().filter(|(other, _)| zones.are_together(node, **other)).map(|(_, load)| load).sum()
        };
        let is_lighter = |node: NodeId| match self.loads[&from].saturating_sub(self.loads[&node]) {
            0 => false,
            1 => zone_load(node) + 2 <= zone_load(from),
            _ => true,
        };
        let mut predecessors: BTreeMap<NodeId, (NodeId, ShardId)> = BTreeMap::new();
        let mut waiting = VecDeque::from([from]);
        while let Some(node) = waiting.pop_front() {
            if is_lighter(node) {
                return Some(trace_path(&predecessors, node, from));
            }
            for (shard, _) in self.leaders.iter().filter(|(_, leader)| **leader == node) {
                for next in &self.candidates[shard] {
                    if *next != from && !predecessors.contains_key(next) && *next != node {
                        predecessors.insert(*next, (node, *shard));
                        waiting.push_back(*next);
                    }
                }
            }
        }
        None
    }
}

fn trace_path(predecessors: &BTreeMap<NodeId, (NodeId, ShardId)>, to: NodeId, from: NodeId) -> Vec<(ShardId, NodeId)> {
    let mut path = Vec::new();
    let mut node = to;
    while node != from {
        let (before, shard) = predecessors[&node];
        path.push((shard, node));
        node = before;
    }
    path
}
