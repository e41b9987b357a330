//! Delays a shutdown while it would cost a Raft group its quorum; see `cluster.quorum_wait`.
//!
//! A Kubernetes rollout deletes a pod even while another one is down. The deletion cannot be rejected, but the node can
//! keep voting until its grace period ends.

use std::time::Duration;

use tracing::{info, warn};

use crate::cluster::directory::Directory;
use crate::interfaces::members::NodeState;
use crate::interfaces::peers::NodeId;
use crate::ledger::model::ids::ShardId;
use crate::shard::Shards;

const POLL_INTERVAL: Duration = Duration::from_millis(250);

/// Waits until this stopping node is not needed for a quorum, or until `timeout`. Returns whether it had to wait.
pub(super) async fn wait(directory: &Directory, shards: &Shards, timeout: Duration) -> bool {
    let is_clear = || dependent_group_count(directory, shards) == 0;
    if timeout.is_zero() || is_clear() {
        return false;
    }
    warn!(
        group_count = dependent_group_count(directory, shards),
        timeout_s = timeout.as_secs(),
        "shutdown delayed because it would break a quorum; hint: bring back the nodes that `engage status` lists as not ready, or send a second signal to stop now"
    );
    let cleared = async {
        // Check twice, because a peer that has just reconnected briefly shows the state of its previous run.
        let mut clear_count = 0;
        while clear_count < 2 {
            tokio::time::sleep(POLL_INTERVAL).await;
            clear_count = if is_clear() { clear_count + 1 } else { 0 };
        }
    };
    match tokio::time::timeout(timeout, cleared).await {
        Ok(()) => info!("no quorum depends on this node; resuming shutdown"),
        Err(_) => warn!("cluster.quorum_wait has expired; stopping although a quorum depends on this node"),
    }
    true
}

/// Counts the groups, including the metadata group, that need this node.
fn dependent_group_count(directory: &Directory, shards: &Shards) -> usize {
    // No quorum depends on a node that cannot write.
    if directory.is_stalled(directory.node()) {
        return 0;
    }
    // Prefer the owner's report, because a replica may not have learned of its own removal.
    let voters_of = |shard: ShardId| match directory.members_of(shard) {
        Some((_, members)) => Some(members.voters),
        None => shards.members(shard).map(|members| members.voters),
    };
    let meta_voters = shards.meta().members().map(|members| members.voters);
    let groups = (0..directory.shard_count()).map(ShardId).filter_map(voters_of).chain(meta_voters);
    let state_of = |node: NodeId| match directory.neighbour(node) {
        Some(neighbour) if !directory.is_stalled(node) => neighbour.about.state,
        _ => NodeState::Unreachable,
    };
    groups.filter(|voters| is_needed(directory.node(), voters, state_of)).count()
}

/// Whether a group has a quorum that it would lose without `me`.
fn is_needed(me: NodeId, voters: &[NodeId], state_of: impl Fn(NodeId) -> NodeState) -> bool {
    let quorum = voters.len() / 2 + 1;
    // A group of one or two voters can never spare one, so waiting would not help.
    if !voters.contains(&me) || voters.len() == quorum {
        return false;
    }
    let (mut reachable, mut staying, mut is_in_use) = (1, 0, false);
    for node in voters.iter().copied().filter(|node| *node != me) {
        match state_of(node) {
            NodeState::Unreachable => continue,
            // A node that is still catching up cannot acknowledge new entries.
            NodeState::Joining => is_in_use = true,
            NodeState::Ready | NodeState::NotReady => {
                is_in_use = true;
                staying += 1;
            }
            // Nodes that stop together leave in the order of their IDs, so that they do not wait for each other.
            NodeState::Draining | NodeState::Leaving => staying += usize::from(node > me),
        }
        reachable += 1;
    }
    // If every reachable voter is stopping, the whole cluster is shutting down.
    is_in_use && reachable >= quorum && staying < quorum
}

#[cfg(test)]
mod tests {
    use super::*;
    use NodeState::{Draining, Joining, NotReady, Ready, Unreachable};

    /// Whether the voter at index `me` is needed by a group whose voters have these states.
    fn needs(me: u64, states: &[NodeState]) -> bool {
        let voters: Vec<NodeId> = (0..states.len() as u64).map(NodeId).collect();
        is_needed(NodeId(me), &voters, |node| states[node.0 as usize])
    }

    #[test]
    fn node_waits_until_another_voter_has_caught_up() {
        assert!(needs(2, &[Unreachable, Ready, Draining]));
        assert!(needs(2, &[Joining, Ready, Draining]));
        assert!(!needs(2, &[NotReady, Ready, Draining]));
        assert!(!needs(2, &[Ready, Ready, Draining]));
    }

    #[test]
    fn five_voters_can_spare_two() {
        assert!(!needs(4, &[Unreachable, Ready, Ready, Ready, Draining]));
        assert!(needs(4, &[Unreachable, Unreachable, Ready, Ready, Draining]));
    }

    #[test]
    fn one_of_two_stopping_nodes_waits() {
        let states = [Ready, Draining, Draining];
        assert_eq!((needs(1, &states), needs(2, &states)), (false, true));
    }

    #[test]
    fn full_shutdown_does_not_wait() {
        for first in [Draining, Unreachable] {
            assert!(!needs(1, &[first, Draining, Draining]) && !needs(2, &[first, Draining, Draining]), "{first:?}");
        }
    }

    #[test]
    fn node_does_not_wait_if_that_saves_no_quorum() {
        assert!(!needs(0, &[Draining]));
        assert!(!needs(1, &[Ready, Draining]));
        assert!(!needs(4, &[Unreachable, Unreachable, Unreachable, Ready, Draining]), "the quorum is already lost");
        assert!(!needs(9, &[Unreachable, Ready, Ready]), "the node is not a voter");
    }
}
