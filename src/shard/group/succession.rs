//! Fast failover when the leader's process is known to have exited.
//!
//! The remaining voters compare their logs, and the one that can win starts an election immediately instead of waiting
//! for the election timeout. The others vote as in a leadership transfer, ignoring the old leader's lease. The group
//! thus needs one term, however slow the machines are. A false report costs an election but never safety.

use futures_util::future::join_all;
use openraft::async_runtime::watch::WatchReceiver;
use openraft::raft::{TransferLeaderRequest, VoteRequest, VoteResponse};
use tracing::{debug, info};

use super::raft_group::RaftGroup;
use crate::interfaces::peers::{Lane, NodeId};
use crate::ledger::model::ids::ShardId;
use crate::shard::replication::wire::{self, Kind, WireVoteRequest};
use crate::shard::types::{LogId, TypeConfig, Vote, group_name};

/// A remaining voter and the end of its log.
#[derive(Clone, Copy)]
struct Survivor {
    rank: usize,
    last_log: Option<LogId>,
}

impl RaftGroup {
    /// Starts an election if `ended` was the leader and no better voter does. If that election has no winner, the
    /// ordinary timeout follows.
    pub(crate) async fn run_succession(&self, ended: NodeId) {
        let (vote, leader) = self.with_metrics(|metrics| (metrics.vote, metrics.current_leader));
        if leader != Some(ended.0) || self.guard.left_at().is_some() {
            return;
        }
        let voters = self.with_metrics(|metrics| metrics.membership_config.membership().voter_ids().map(NodeId).collect());
        let ranked = ranked_voters(voters, ended, self.id);
        let Some(own_rank) = ranked.iter().position(|voter| *voter == self.me) else { return };

        let others = ranked.iter().enumerate().filter(|(rank, _)| *rank != own_rank);
        let responses = join_all(others.map(|(rank, voter)| self.survivor(*voter, rank, vote))).await;
        let others: Vec<Survivor> = responses.into_iter().flatten().collect();
        let Some(turn) = turn_of(Survivor { rank: own_rank, last_log: self.last_log() }, &others) else { return };

        // A better voter may not have noticed the exit.
        tokio::time::sleep(self.tuning.timeouts().succession_turn() * turn).await;
        if self.with_metrics(|metrics| metrics.vote) == vote {
            self.start_election(vote, ended).await;
        }
    }

    /// Asks a voter for the end of its log, which the response to a pre-vote contains. A pre-vote changes no state.
    async fn survivor(&self, voter: NodeId, rank: usize, vote: Vote) -> Option<Survivor> {
        let request = VoteRequest::<TypeConfig>::new(Vote::new(vote.leader_id.term + 1, self.me.0), self.last_log());
        let body = wire::encode_request(self.id, Kind::PreVote, &WireVoteRequest::from(request));
        let timeout = self.tuning.timeouts().succession_turn();
        let response: VoteResponse<TypeConfig> = self.network.ask(voter, Lane::Raft, body, timeout).await.ok()?;
        Some(Survivor { rank, last_log: response.last_log_id })
    }

    fn last_log(&self) -> Option<LogId> {
        self.raft.data_metrics().borrow_watched().last_log
    }

    async fn start_election(&self, vote: Vote, ended: NodeId) {
        let shard = group_name(self.id);
        info!(shard, ended = ended.0, "leader process exited; starting an election");
        match self.raft.handle_transfer_leader(TransferLeaderRequest::new(vote, self.me.0, self.last_log())).await {
            Ok(Ok(())) => {}
            // Another candidate was faster, or the disk is slow. A normal election follows.
            Ok(Err(error)) => debug!(shard, %error, "early election not started"),
            Err(error) => debug!(shard, %error, "the group has stopped"),
        }
    }
}

/// Orders the remaining voters. The order rotates by group, to spread the leaders across nodes.
fn ranked_voters(mut voters: Vec<NodeId>, ended: NodeId, group: ShardId) -> Vec<NodeId> {
    voters.retain(|voter| *voter != ended);
    voters.sort_unstable();
    voters.dedup();
    let first = usize::from(group.0).checked_rem(voters.len()).unwrap_or(0);
    voters.rotate_left(first);
    voters
}

/// Returns how many voters go before this one, or `None` if another has a longer log and would not vote for it.
fn turn_of(own: Survivor, others: &[Survivor]) -> Option<u32> {
    if others.iter().any(|other| other.last_log > own.last_log) {
        return None;
    }
    let before = others.iter().filter(|other| other.last_log == own.last_log && other.rank < own.rank);
    u32::try_from(before.count()).ok()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::shard::types::CommittedLeader;

    fn survivor(rank: usize, index: u64) -> Survivor {
        Survivor { rank, last_log: Some(LogId::new(CommittedLeader::new(1), index)) }
    }

    #[test]
    fn longest_log_goes_first_and_rank_breaks_ties() {
        assert_eq!(turn_of(survivor(1, 8), &[survivor(0, 7)]), Some(0));
        assert_eq!(turn_of(survivor(0, 7), &[survivor(1, 8)]), None);
        assert_eq!(turn_of(survivor(0, 7), &[survivor(1, 7)]), Some(0));
        assert_eq!(turn_of(survivor(3, 7), &[survivor(0, 6), survivor(1, 7), survivor(2, 7)]), Some(2));
        assert_eq!(turn_of(survivor(2, 7), &[]), Some(0), "a voter that does not respond is skipped");
    }

    #[test]
    fn ranks_rotate_by_group() {
        let ranked = |group| ranked_voters([3, 1, 2].map(NodeId).to_vec(), NodeId(2), ShardId(group));
        assert_eq!([ranked(0), ranked(1)], [[NodeId(1), NodeId(3)], [NodeId(3), NodeId(1)]]);
    }
}
