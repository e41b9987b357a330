//! A read-only view of a group's members and their progress, derived from openraft's metrics.

use std::collections::BTreeSet;

use openraft::{Instant, ServerState};
use serde::{Deserialize, Serialize};

use crate::interfaces::ShardStatus;
use crate::interfaces::peers::NodeId;
use crate::shard::types::Metrics;

/// A group's members as seen by one node. Only the leader knows the progress of the others.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Members {
    /// The last known leader. May be stale.
    pub leader: Option<NodeId>,
    /// Whether the reporting node is the leader.
    pub is_leader: bool,
    pub term: u64,
    /// During a joint configuration, includes both the old and the new voters.
    pub voters: Vec<NodeId>,
    pub learners: Vec<NodeId>,
    /// The last entry that this node has applied. `last_index` is the last entry in its log.
    pub applied_index: u64,
    pub last_index: u64,
    /// All members except the leader. Empty unless this node leads.
    pub followers: Vec<Follower>,
    /// A voter change is half complete. Setting the voters again finishes it.
    pub is_joint: bool,
    /// No membership change is in progress.
    pub is_settled: bool,
    /// Number of users in this node's ledger. 0 for the metadata group.
    pub users: u64,
}

/// How far a member is behind its leader.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Follower {
    pub node: NodeId,
    /// Number of entries that the follower has not acknowledged.
    pub lag: u64,
    /// Time since the leader sent the last message that the follower responded to, or the time for which it has left
    /// entries unsynced if that is longer. `None` if it never responded.
    pub answered_ms_ago: Option<u64>,
}

impl Members {
    /// Returns `None` if this node knows of no voters.
    pub(crate) fn of(metrics: &Metrics) -> Option<Members> {
        let stored = &metrics.membership_config;
        let membership = stored.membership();
        let voters: Vec<NodeId> = membership.voter_ids().map(NodeId).collect();
        if voters.is_empty() {
            return None;
        }
        let is_joint = membership.get_joint_config().len() > 1;
        Some(Members {
            leader: metrics.current_leader.map(NodeId),
            is_leader: metrics.state == ServerState::Leader,
            term: metrics.current_term,
            voters,
            learners: membership.non_write_voter_ids().map(NodeId).collect(),
            applied_index: metrics.last_applied.map_or(0, |last| last.index),
            last_index: metrics.last_log_index.unwrap_or(0),
            followers: followers(metrics),
            is_joint,
            is_settled: !is_joint && metrics.committed_membership_config.log_id() == stored.log_id(),
            users: 0,
        })
    }

    /// Looks up a member other than the leader.
    #[must_use]
    pub fn follower(&self, node: NodeId) -> Option<&Follower> {
        self.followers.iter().find(|follower| follower.node == node)
    }

    /// Whether a node is a voter or a learner.
    #[must_use]
    pub fn has(&self, node: NodeId) -> bool {
        self.voters.contains(&node) || self.learners.contains(&node)
    }
}

fn followers(metrics: &Metrics) -> Vec<Follower> {
    let (Some(replication), Some(heartbeat)) = (&metrics.replication, &metrics.heartbeat) else { return Vec::new() };
    let next_index = metrics.last_log_index.map_or(0, |last| last + 1);
    let others = replication.iter().filter(|(node, _)| **node != metrics.id);
    others
        .map(|(node, matched)| Follower {
            node: NodeId(*node),
            lag: next_index.saturating_sub(matched.map_or(0, |matched| matched.index + 1)),
            answered_ms_ago: heartbeat.get(node).and_then(|at| *at).map(|at| rounded_up_ms(at.elapsed())),
        })
        .collect()
}

/// Time since a quorum last acknowledged this leader, or `None` if unknown.
pub(crate) fn quorum_age_ms(metrics: &Metrics) -> Option<u64> {
    let me = BTreeSet::from([metrics.id]);
    // openraft records no acknowledgement for a single voter.
    if *metrics.membership_config.membership().get_joint_config() == [me] {
        return Some(0);
    }
    metrics.last_quorum_acked.map(|at| rounded_up_ms(at.elapsed()))
}

/// Rounds up, so that an age is never underestimated.
pub(super) fn rounded_up_ms(age: std::time::Duration) -> u64 {
    u64::try_from(age.as_millis()).unwrap_or(u64::MAX).saturating_add(1)
}

/// Fills in the Raft fields of a shard's status.
pub(crate) fn fill(status: &mut ShardStatus, metrics: &Metrics) {
    status.leader = metrics.current_leader;
    status.term = metrics.current_term;
    status.snapshot_index = metrics.snapshot.map_or(0, |snapshot| snapshot.index);
    if let Some(members) = Members::of(metrics) {
        status.is_leader = members.is_leader;
        status.lag = members.followers.iter().map(|follower| (follower.node, follower.lag)).collect();
        status.voters = members.voters;
        status.learners = members.learners;
    }
}
