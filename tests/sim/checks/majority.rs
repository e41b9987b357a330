//! Tracks whether every shard has a healthy majority of voters. The checker tolerates errors while one does not.

use std::collections::BTreeMap;

use engage::interfaces::peers::NodeId;
use engage::ledger::model::ids::ShardId;
use engage::shard::Members;

/// The voters of each shard. They are read from running nodes, and remembered for when those nodes are down.
#[derive(Default)]
pub struct Majorities(BTreeMap<ShardId, Voters>);

/// The voters of a shard, according to the leader with the highest term.
struct Voters {
    term: u64,
    nodes: Vec<NodeId>,
    /// Whether no membership change is in progress.
    is_settled: bool,
}

impl Majorities {
    /// Updates a shard's voters from a node's view. Ignores followers, whose view may be stale.
    pub fn observe(&mut self, shard: ShardId, members: &Members) {
        let is_newer = self.0.get(&shard).is_none_or(|known| known.term <= members.term);
        if members.is_leader && is_newer {
            let voters = Voters { term: members.term, nodes: members.voters.clone(), is_settled: members.is_settled };
            self.0.insert(shard, voters);
        }
    }

    /// Returns the voters of a shard, unless they are unknown or changing.
    pub fn settled_voters(&self, shard: ShardId) -> Option<&[NodeId]> {
        self.0.get(&shard).filter(|voters| voters.is_settled).map(|voters| voters.nodes.as_slice())
    }

    /// Returns whether every shard has a healthy majority. A membership change needs a majority of both the old and the
    /// new voters, so during a change this requires all voters to be healthy.
    pub fn all_have_majority(&self, is_healthy: impl Fn(NodeId) -> bool) -> bool {
        let has_majority = |voters: &Voters| {
            let healthy_count = voters.nodes.iter().filter(|node| is_healthy(**node)).count();
            if voters.is_settled { 2 * healthy_count > voters.nodes.len() } else { healthy_count == voters.nodes.len() }
        };
        self.0.values().all(has_majority)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn leader_view(term: u64, voters: &[u64], is_settled: bool) -> Members {
        Members {
            leader: None,
            is_leader: true,
            term,
            voters: voters.iter().copied().map(NodeId).collect(),
            learners: Vec::new(),
            applied_index: 0,
            last_index: 0,
            followers: Vec::new(),
            is_joint: false,
            is_settled,
            users: 0,
        }
    }

    #[test]
    fn majority_counts_voters_not_nodes() {
        let mut majorities = Majorities::default();
        majorities.observe(ShardId(0), &leader_view(2, &[1, 2, 3], true));
        majorities.observe(ShardId(1), &leader_view(2, &[1, 2], true));
        assert!(majorities.all_have_majority(|node| node != NodeId(3)));
        assert!(!majorities.all_have_majority(|node| node != NodeId(2)), "one of two voters is not a majority");
        majorities.observe(ShardId(1), &leader_view(1, &[1], true));
        assert!(!majorities.all_have_majority(|node| node != NodeId(2)), "a stale leader must be ignored");
        majorities.observe(ShardId(1), &leader_view(2, &[1, 2, 3], false));
        assert!(!majorities.all_have_majority(|node| node != NodeId(2)), "a membership change needs all voters");
        assert_eq!((majorities.settled_voters(ShardId(0)).map(<[_]>::len), majorities.settled_voters(ShardId(1))), (Some(3), None));
        majorities.observe(ShardId(1), &leader_view(3, &[1, 2, 3], true));
        assert!(majorities.all_have_majority(|node| node != NodeId(2)));
    }
}
