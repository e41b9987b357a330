//! What replicas do when the process that led them has ended: one of them runs for its place at once, where else they would wait until it has been silent for long enough.
//! The others vote as in a planned change of the leader, whoever they heard last. So a wrong word costs an election, and no promise.

use std::iter::once;
use std::sync::Arc;
use std::time::Duration;

use futures_util::future::join_all;
use openraft::async_runtime::watch::WatchReceiver;
use openraft::raft::TransferLeaderRequest;
use tracing::{debug, info};

use crate::ports::peers::NodeId;
use crate::shard::group::raft_group::RaftGroup;
use crate::shard::shards::Shards;
use crate::shard::types::{Vote, group_name};

impl Shards {
    /// The process of a member has ended: what it led gets another leader. Returns at once.
    pub fn process_ended(&self, node: NodeId) {
        if mutant!(EndNotHeeded) {
            return;
        }
        let groups = Arc::clone(&self.groups);
        self.runtime.spawn(async move {
            let shards: Vec<_> = groups.iter().collect();
            let cores = shards.iter().map(|group| &group.core).chain(once(&groups.meta.core));
            join_all(cores.map(|core| core.succeed(node))).await;
        });
    }
}

impl RaftGroup {
    /// Runs for the place of a leader whose process has ended, when it is this node's turn, until somebody leads.
    async fn succeed(&self, ended: NodeId) {
        let Some(place) = self.place_after(ended) else { return };
        // An election takes less, unless a disk is slow.
        let turn = Duration::from_millis(self.tuning.heartbeat_ms / 2);
        let mut now = 0;
        for at in turns(place) {
            tokio::time::sleep(turn * (at - now)).await;
            now = at;
            let (vote, leader) = self.look(|metrics| (metrics.vote, metrics.current_leader));
            let is_led = leader.is_some_and(|leader| leader != ended.0);
            if is_led {
                return;
            }
            // Else another one runs, and has this node's vote.
            if leader.is_some() || vote.leader_id.voted_for == self.me.0 {
                self.run_for_lead(vote, ended).await;
            }
        }
    }

    /// Which of the voters that are left this node is, and how many they are; none where it may not lead, or the ended one did not. Groups begin with different ones, so that not all go to one node.
    fn place_after(&self, ended: NodeId) -> Option<(u32, u32)> {
        if self.guard.far().is_some() {
            return None;
        }
        let mut left: Vec<u64> = self.look(|metrics| {
            let is_led_by_it = metrics.current_leader == Some(ended.0);
            let voters = metrics.membership_config.membership().voter_ids();
            if is_led_by_it { voters.filter(|voter| *voter != ended.0).collect() } else { Vec::new() }
        });
        left.sort_unstable();
        left.dedup();
        let place = left.iter().position(|voter| *voter == self.me.0)?;
        let first = usize::from(self.id.0) % left.len();
        let rank = (place + left.len() - first) % left.len();
        Some((u32::try_from(rank).ok()?, u32::try_from(left.len()).ok()?))
    }

    async fn run_for_lead(&self, vote: Vote, ended: NodeId) {
        let shard = group_name(self.id);
        info!(shard, ended = ended.0, "the process that led has ended: this node runs for its place");
        if !vote.committed {
            // It has run before, and who voted then doesn't heed the leader of before any more.
            if let Err(error) = self.raft.trigger().elect(false).await {
                debug!(shard, %error, "the group has stopped");
            }
            return;
        }
        let last_log = self.raft.data_metrics().borrow_watched().last_log;
        match self.raft.handle_transfer_leader(TransferLeaderRequest::new(vote, self.me.0, last_log)).await {
            Ok(Ok(())) => {}
            // Somebody was faster, or the disk is slow: the group elects a leader by itself.
            Ok(Err(error)) => debug!(shard, %error, "this node does not run"),
            Err(error) => debug!(shard, %error, "the group has stopped"),
        }
    }
}

/// In which turns a voter of that rank runs: one after the other, and all of them again. Who is not the first runs twice in a row, since the one before has used up a term, and may
/// have lost for having less.
fn turns((rank, count): (u32, u32)) -> Vec<u32> {
    let mut turns = vec![(2 * rank).saturating_sub(1), 2 * rank, 2 * (count + rank), 2 * (count + rank) + 1];
    turns.dedup();
    turns
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_two_voters_run_in_the_same_turn() {
        assert_eq!([turns((0, 2)), turns((1, 2))], [vec![0, 4, 5], vec![1, 2, 6, 7]]);
        let mut all: Vec<u32> = (0..4).flat_map(|rank| turns((rank, 4))).collect();
        all.sort_unstable();
        assert!(all.windows(2).all(|two| two[0] < two[1]), "{all:?}");
    }
}
