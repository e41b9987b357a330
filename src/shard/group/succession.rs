//! Fast failover when the leader's process is known to have exited.
//!
//! One replica starts an election immediately instead of waiting for the election timeout. The others vote as in a
//! leadership transfer, ignoring the old leader's lease. A false report costs an election but never safety.

use std::time::Duration;

use openraft::async_runtime::watch::WatchReceiver;
use openraft::raft::TransferLeaderRequest;
use tracing::{debug, info};

use super::raft_group::RaftGroup;
use crate::interfaces::peers::NodeId;
use crate::shard::types::{Vote, group_name};

impl RaftGroup {
    /// Starts an election in each of this node's turns until the group has a new leader.
    pub(crate) async fn run_succession(&self, ended: NodeId) {
        let Some((rank, count)) = self.succession_rank(ended) else { return };
        // An election takes less than one turn, unless a disk is slow.
        let turn = Duration::from_millis(self.tuning.heartbeat_ms / 2);
        let mut now = 0;
        for at in turns(rank, count) {
            tokio::time::sleep(turn * (at - now)).await;
            now = at;
            let (vote, leader) = self.with_metrics(|metrics| (metrics.vote, metrics.current_leader));
            let is_led = leader.is_some_and(|leader| leader != ended.0);
            if is_led {
                return;
            }
            // Otherwise this node has voted for another candidate.
            if leader.is_some() || vote.leader_id.voted_for == self.me.0 {
                self.start_election(vote, ended).await;
                // An election needs two syncs in a row. If they outlast the election timeout, further turns would only
                // interrupt the ordinary election.
                let wait = self.raft.wait(Some(Duration::from_millis(self.tuning.election_min_ms / 2)));
                if wait.metrics(|metrics| metrics.vote != vote, "vote synced").await.is_err() {
                    return;
                }
            }
        }
    }

    /// Returns this node's rank among the remaining voters, and their count. Returns `None` if this node may not lead
    /// or `ended` was not the leader. Ranks rotate by group, to spread the leaders across nodes.
    fn succession_rank(&self, ended: NodeId) -> Option<(u32, u32)> {
        if self.guard.left_at().is_some() {
            return None;
        }
        let mut left: Vec<u64> = self.with_metrics(|metrics| {
            let is_led_by_it = metrics.current_leader == Some(ended.0);
            let voters = metrics.membership_config.membership().voter_ids();
            if is_led_by_it { voters.filter(|voter| *voter != ended.0).collect() } else { Vec::new() }
        });
        left.sort_unstable();
        left.dedup();
        let index = left.iter().position(|voter| *voter == self.me.0)?;
        let first = usize::from(self.id.0) % left.len();
        let rank = (index + left.len() - first) % left.len();
        Some((u32::try_from(rank).ok()?, u32::try_from(left.len()).ok()?))
    }

    async fn start_election(&self, vote: Vote, ended: NodeId) {
        let shard = group_name(self.id);
        info!(shard, ended = ended.0, "leader process exited; starting an election");
        if !vote.committed {
            // This node was already a candidate, and its voters no longer honour the old leader's lease.
            if let Err(error) = self.raft.trigger().elect(false).await {
                debug!(shard, %error, "the group has stopped");
            }
            return;
        }
        let last_log = self.raft.data_metrics().borrow_watched().last_log;
        match self.raft.handle_transfer_leader(TransferLeaderRequest::new(vote, self.me.0, last_log)).await {
            Ok(Ok(())) => {}
            // Another candidate was faster, or the disk is slow. A normal election follows.
            Ok(Err(error)) => debug!(shard, %error, "early election not started"),
            Err(error) => debug!(shard, %error, "the group has stopped"),
        }
    }
}

/// Returns the turns in which a voter starts an election. Voters go in rank order, for two passes. All but the very
/// first get two consecutive turns, because the previous candidate has used up a term and may have lost with a shorter
/// log.
fn turns(rank: u32, count: u32) -> Vec<u32> {
    let mut turns = vec![(2 * rank).saturating_sub(1), 2 * rank, 2 * (count + rank), 2 * (count + rank) + 1];
    turns.dedup();
    turns
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn voters_never_share_a_turn() {
        assert_eq!([turns(0, 2), turns(1, 2)], [vec![0, 4, 5], vec![1, 2, 6, 7]]);
        let mut all: Vec<u32> = (0..4).flat_map(|rank| turns(rank, 4)).collect();
        all.sort_unstable();
        assert!(all.windows(2).all(|two| two[0] < two[1]), "{all:?}");
    }
}
