//! Keeps the leaders that an election has moved where they are, until the cluster is calm.
//!
//! Each change of leader makes the shard's connections attach again. Moving a leader straight back would double that
//! work, and would return the shard to a node that has just stalled.

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use crate::cluster::meta::ShardPlacement;
use crate::interfaces::peers::NodeId;
use crate::ledger::model::ids::ShardId;

/// The cluster is calm after this time without an election or a lagging lane.
const CALM_AFTER: Duration = Duration::from_secs(15);

/// The shards that wait for calm. Every node tracks them, because any node may become the balancer.
#[derive(Default)]
pub(super) struct Calm {
    last_leaders: BTreeMap<ShardId, NodeId>,
    waiting: BTreeSet<ShardId>,
    disturbed_at: Option<Instant>,
}

impl Calm {
    /// Records a shard's current leader. The balancer moves a shard only to its placed leader, or away from a node
    /// that may not lead or is losing its replica, so any other change was an election.
    pub fn observe_leader(&mut self, shard: ShardId, leader: NodeId, placed: &ShardPlacement, may_lead: &BTreeSet<NodeId>, now: Instant) {
        let Some(previous) = self.last_leaders.insert(shard, leader) else { return };
        let could_have_stayed = may_lead.contains(&previous) && placed.voters.contains(&previous);
        if leader != previous && Some(leader) != placed.leader && could_have_stayed {
            self.waiting.insert(shard);
            self.disturbed_at = Some(now);
        }
    }

    /// Releases the waiting shards if the cluster is calm.
    pub fn observe_load(&mut self, has_lagging_lane: bool, now: Instant) {
        if has_lagging_lane {
            self.disturbed_at = Some(now);
        }
        if self.disturbed_at.take_if(|at| now >= *at + CALM_AFTER).is_some() {
            self.waiting.clear();
        }
    }

    pub fn is_waiting(&self, shard: ShardId) -> bool {
        self.waiting.contains(&shard)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::util::clock;

    const SHARD: ShardId = ShardId(0);

    /// Moves the shard from node 1 to node 2.
    fn after_move(preferred: u64, voters: [u64; 3], may_lead: &[u64], now: Instant) -> Calm {
        let placed = ShardPlacement { voters: voters.map(NodeId).to_vec(), leader: Some(NodeId(preferred)) };
        let (mut calm, may_lead) = (Calm::default(), may_lead.iter().copied().map(NodeId).collect());
        for leader in [1, 2] {
            calm.observe_leader(SHARD, NodeId(leader), &placed, &may_lead, now);
        }
        calm
    }

    #[test]
    fn elected_leader_waits_until_no_lane_has_lagged_for_a_while() {
        let start = clock::monotonic();
        let mut calm = after_move(1, [1, 2, 3], &[1, 2], start);
        calm.observe_load(true, start + CALM_AFTER / 2);
        calm.observe_load(false, start + CALM_AFTER);
        assert!(calm.is_waiting(SHARD) && !calm.is_waiting(ShardId(1)));
        calm.observe_load(false, start + 2 * CALM_AFTER);
        assert!(!calm.is_waiting(SHARD));
    }

    #[test]
    fn transfers_drains_and_moved_replicas_cause_no_wait() {
        assert!(!after_move(2, [1, 2, 3], &[1, 2], clock::monotonic()).is_waiting(SHARD));
        assert!(!after_move(1, [1, 2, 3], &[2], clock::monotonic()).is_waiting(SHARD));
        assert!(!after_move(3, [2, 3, 4], &[1, 2], clock::monotonic()).is_waiting(SHARD));
    }
}
