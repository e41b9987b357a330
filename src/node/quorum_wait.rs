//! Delays a shutdown while it would cost a Raft group its quorum; see `cluster.quorum_wait`.
//!
//! A Kubernetes rollout deletes a pod even while another one is down. The deletion cannot be rejected, but the node can
//! keep voting until its grace period ends.
//!
//! A voter that is behind, for example after a partition, cannot acknowledge new entries either. The stopping node waits
//! for that voter while its backlog shrinks. A voter that never catches up must not block the rollout.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use tracing::{info, warn};

use super::backlog_trend::BacklogTrend;
use crate::cluster::directory::Directory;
use crate::interfaces::members::NodeState;
use crate::interfaces::peers::NodeId;
use crate::ledger::model::ids::ShardId;
use crate::shard::{BacklogSize, Shards};

const POLL_INTERVAL: Duration = Duration::from_millis(250);

/// Waits until this stopping node is not needed for a quorum, or until `timeout`. Returns whether it had to wait.
pub(super) async fn wait(directory: &Directory, shards: &Shards, timeout: Duration) -> bool {
    let mut quorums = Quorums { directory, shards, trends: BTreeMap::new() };
    let group_count = quorums.dependent_group_count();
    if timeout.is_zero() || group_count == 0 {
        return false;
    }
    warn!(
        group_count,
        timeout_s = timeout.as_secs(),
        "shutdown delayed because it would break a quorum; hint: `engage status` shows the nodes that are down or behind; send a second signal to stop now"
    );
    let cleared = async {
        // Check twice, because a peer that has just reconnected briefly shows the state of its previous run.
        let mut clear_count = 0;
        while clear_count < 2 {
            tokio::time::sleep(POLL_INTERVAL).await;
            quorums.measure_backlogs();
            clear_count = if quorums.dependent_group_count() == 0 { clear_count + 1 } else { 0 };
        }
    };
    match tokio::time::timeout(timeout, cleared).await {
        Ok(()) if quorums.trends.values().all(BacklogTrend::is_shrinking) => info!("no quorum depends on this node; resuming shutdown"),
        Ok(()) => warn!("a lagging node is not catching up; resuming shutdown; hint: check that node's disk and network"),
        Err(_) => warn!("cluster.quorum_wait has expired; stopping although a quorum depends on this node"),
    }
    true
}

/// The stopping node's view of the groups that it votes in.
struct Quorums<'a> {
    directory: &'a Directory,
    shards: &'a Shards,
    /// The reachable nodes that are behind in at least one shard.
    trends: BTreeMap<NodeId, BacklogTrend>,
}

impl Quorums<'_> {
    fn measure_backlogs(&mut self) {
        let behind = self.directory.lags().into_values().flat_map(|lag| lag.behind);
        let behind: BTreeSet<NodeId> = behind.filter(|node| self.directory.neighbour(*node).is_some()).collect();
        self.trends.retain(|node, _| behind.contains(node));
        for node in behind {
            let size = self.backlog_of(node);
            self.trends.entry(node).or_default().record(size);
        }
    }

    /// Adds up a node's backlogs, because its shards share one link.
    fn backlog_of(&self, node: NodeId) -> BacklogSize {
        let mut total = BacklogSize::default();
        for shard in (0..self.directory.shard_count()).map(ShardId) {
            let Some((_, owned)) = self.directory.shard(shard) else { continue };
            let Some(lag) = owned.members.lags.get(&node) else { continue };
            let size = self.shards.backlog_after(shard, owned.applied_index.saturating_sub(*lag));
            total.purged_entries += size.purged_entries;
            total.bytes += size.bytes;
        }
        total
    }

    /// Counts the groups, including the metadata group, that need this node.
    fn dependent_group_count(&self) -> usize {
        let me = self.directory.node();
        // No quorum depends on a node that cannot write.
        if self.directory.is_stalled(me) {
            return 0;
        }
        let mut lags = self.directory.lags();
        let mut count = 0;
        for shard in (0..self.directory.shard_count()).map(ShardId) {
            let behind = lags.remove(&shard).unwrap_or_default().behind;
            count += usize::from(is_needed(me, &self.voters_of(shard), |node| self.state_of(node, behind.contains(&node))));
        }
        let meta_voters = self.shards.meta().members().map(|members| members.voters).unwrap_or_default();
        count + usize::from(is_needed(me, &meta_voters, |node| self.state_of(node, false)))
    }

    /// Prefers the owner's report, because a replica may not have learned of its own removal.
    fn voters_of(&self, shard: ShardId) -> Vec<NodeId> {
        match self.directory.members_of(shard) {
            Some((_, members)) => members.voters,
            None => self.shards.members(shard).map(|members| members.voters).unwrap_or_default(),
        }
    }

    /// Returns the state of a voter in one group. A voter that is catching up counts as joining.
    fn state_of(&self, node: NodeId, is_behind: bool) -> NodeState {
        let Some(neighbour) = self.directory.neighbour(node) else { return NodeState::Unreachable };
        if self.directory.is_stalled(node) {
            return NodeState::Unreachable;
        }
        let is_catching_up = is_behind && self.trends.get(&node).is_none_or(BacklogTrend::is_shrinking);
        match neighbour.about.state {
            NodeState::Ready | NodeState::NotReady if is_catching_up => NodeState::Joining,
            state => state,
        }
    }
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
