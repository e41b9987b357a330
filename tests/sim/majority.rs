//! Whether every shard has a majority of its voters: what a history excuses errors by. Who votes is asked of the nodes that run, and remembered for when those who knew are gone.

use std::collections::BTreeMap;

use engage::ledger::ids::ShardId;
use engage::ports::peers::NodeId;
use engage::shard::Members;

/// See the head of the file.
#[derive(Default)]
pub struct Majorities(BTreeMap<ShardId, Voters>);

/// The voters of a shard, by the word of the newest leader.
struct Voters {
    term: u64,
    nodes: Vec<NodeId>,
    /// They are not being changed.
    is_settled: bool,
}

impl Majorities {
    /// What a node that runs knows of a shard. Only leaders are heard: others may be far behind.
    pub fn hear(&mut self, shard: ShardId, members: &Members) {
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

    /// Whether more than half of the voters of each shard are well. While voters are being changed, those of before and those of after must agree: then all of them have to be.
    pub fn are_well(&self, is_well: impl Fn(NodeId) -> bool) -> bool {
        let has_majority = |voters: &Voters| {
            let well_count = voters.nodes.iter().filter(|node| is_well(**node)).count();
            if voters.is_settled { 2 * well_count > voters.nodes.len() } else { well_count == voters.nodes.len() }
        };
        self.0.values().all(has_majority)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn led(term: u64, voters: &[u64], is_settled: bool) -> Members {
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
    fn a_majority_is_one_of_voters_and_not_of_nodes() {
        let mut majorities = Majorities::default();
        majorities.hear(ShardId(0), &led(2, &[1, 2, 3], true));
        majorities.hear(ShardId(1), &led(2, &[1, 2], true));
        assert!(majorities.are_well(|node| node != NodeId(3)));
        assert!(!majorities.are_well(|node| node != NodeId(2)), "one of two is none");
        majorities.hear(ShardId(1), &led(1, &[1], true));
        assert!(!majorities.are_well(|node| node != NodeId(2)), "an old leader is not heard");
        majorities.hear(ShardId(1), &led(2, &[1, 2, 3], false));
        assert!(!majorities.are_well(|node| node != NodeId(2)), "two memberships have to agree");
        assert_eq!((majorities.settled_voters(ShardId(0)).map(<[_]>::len), majorities.settled_voters(ShardId(1))), (Some(3), None));
        majorities.hear(ShardId(1), &led(3, &[1, 2, 3], true));
        assert!(majorities.are_well(|node| node != NodeId(2)));
    }
}
