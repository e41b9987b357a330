//! Membership changes, made by a group's leader one at a time. Each can be interrupted at any point and retried.

use openraft::ChangeMembers;
use openraft::errors::{ChangeMembershipError, ClientWriteError, RaftError};
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;
use std::future::Future;
use std::time::Duration;
use tracing::debug;

use super::raft_group::RaftGroup;
use crate::interfaces::peers::NodeId;
use crate::shard::replication::members::{Follower, Members};
use crate::shard::types::{Node, TypeConfig, group_name};

/// Maximum lag, in entries, of a learner being promoted. Commits might otherwise have to wait for it.
const LAG_MAX: u64 = 256;
/// The size of an entry that the limits on lag assume. Real entries can be 16 times as large.
const LAG_ENTRY_BYTES: u64 = 4 * 1024;
/// A member that has not responded for this many heartbeats counts as down.
const HEARTBEATS_MAX: u64 = 10;

impl RaftGroup {
    /// The members as seen by this node, or `None` if it knows of none.
    pub fn members(&self) -> Option<Members> {
        let mut members = self.with_metrics(Members::of)?;
        self.network.unsynced.apply_to(&mut members);
        Some(members)
    }

    /// Adds a non-voting replica. Does nothing if the node is already a member.
    pub async fn add_learner(&self, node: NodeId, name: &str) -> Result<(), ChangeError> {
        let _lock = self.changing.try_lock().map_err(|_| ChangeError::Busy)?;
        if self.led_members()?.has(node) {
            return Ok(());
        }
        let learner = Node { name: name.to_owned() };
        self.change(self.raft.add_learner(node.0, learner, false)).await?;
        debug!(shard = group_name(self.id), node = node.0, "learner added");
        Ok(())
    }

    /// Replaces the voters with the given members. Other voters leave the group. Uses joint consensus, so it needs a
    /// quorum of both the old and the new voters.
    pub async fn set_voters(&self, voters: &[NodeId]) -> Result<(), ChangeError> {
        let _lock = self.changing.try_lock().map_err(|_| ChangeError::Busy)?;
        let members = self.led_members()?;
        let target: BTreeSet<NodeId> = voters.iter().copied().collect();
        self.check_voters(&members, &target)?;
        if members.is_settled && members.voters.iter().copied().eq(target.iter().copied()) {
            return Ok(());
        }
        let ids: BTreeSet<u64> = target.iter().map(|node| node.0).collect();
        self.change(self.raft.change_membership(ChangeMembers::ReplaceAllVoters(ids.clone()), false)).await?;
        debug!(shard = group_name(self.id), voters = ?ids, "voters changed");
        Ok(())
    }

    /// Removes a learner. Does nothing if the node is not a member.
    pub(crate) async fn remove_learner(&self, node: NodeId) -> Result<(), ChangeError> {
        let _lock = self.changing.try_lock().map_err(|_| ChangeError::Busy)?;
        let members = self.led_members()?;
        if members.voters.contains(&node) {
            return Err(ChangeError::Voter { node });
        }
        if !members.has(node) {
            return Ok(());
        }
        self.change(self.raft.change_membership(ChangeMembers::RemoveNodes(BTreeSet::from([node.0])), false)).await?;
        debug!(shard = group_name(self.id), node = node.0, "learner removed");
        Ok(())
    }

    /// The members, if this node leads.
    pub(crate) fn led_members(&self) -> Result<Members, ChangeError> {
        if let Some(reason) = self.failure() {
            return Err(ChangeError::Failed(reason));
        }
        let members = self.members().ok_or(ChangeError::NotLeader { leader: None })?;
        if members.is_leader { Ok(members) } else { Err(ChangeError::NotLeader { leader: members.leader }) }
    }

    /// Whether a member has responded recently and lags by at most `lag_max` entries of ordinary size.
    pub fn is_caught_up(&self, members: &Members, node: NodeId, lag_max: u64) -> bool {
        let response_age_max_ms = HEARTBEATS_MAX * self.tuning.heartbeat_ms;
        let is_caught_up = |follower: &Follower| {
            let lag_bytes = self.log.bytes_after(members.last_index.checked_sub(follower.lag));
            let backlog_bytes = lag_bytes.saturating_sub(self.log.bytes_after(Some(members.applied_index)));
            follower.lag.max(backlog_bytes / LAG_ENTRY_BYTES) <= lag_max
                && follower.answered_ms_ago.is_some_and(|age_ms| age_ms <= response_age_max_ms)
        };
        node == self.me || members.follower(node).is_some_and(is_caught_up)
    }

    fn check_voters(&self, members: &Members, target: &BTreeSet<NodeId>) -> Result<(), ChangeError> {
        if target.is_empty() {
            return Err(ChangeError::NoVoters);
        }
        if !target.contains(&self.me) {
            return Err(ChangeError::Leads);
        }
        for &node in target {
            if !members.has(node) {
                return Err(ChangeError::NotMember { node });
            }
            if !members.voters.contains(&node) && !self.is_caught_up(members, node, LAG_MAX) {
                return Err(ChangeError::Lagging { node });
            }
        }
        // A joint configuration without a quorum could be neither completed nor undone.
        let away: Vec<NodeId> = target.iter().copied().filter(|node| !self.is_caught_up(members, *node, u64::MAX)).collect();
        match away.first() {
            Some(&node) if 2 * (target.len() - away.len()) <= target.len() => Err(ChangeError::Lagging { node }),
            _ => Ok(()),
        }
    }

    async fn change<T>(
        &self,
        change: impl Future<Output = Result<T, RaftError<TypeConfig, ClientWriteError<TypeConfig>>>>,
    ) -> Result<(), ChangeError> {
        let timeout = Duration::from_millis(self.tuning.change_timeout_ms);
        let result = tokio::time::timeout(timeout, change).await.map_err(|_| ChangeError::TimedOut)?;
        result.map(drop).map_err(classify)
    }
}

fn classify(error: RaftError<TypeConfig, ClientWriteError<TypeConfig>>) -> ChangeError {
    let error = match error {
        RaftError::APIError(error) => error,
        RaftError::Fatal(fatal) => return ChangeError::Failed(fatal.to_string()),
    };
    match error {
        ClientWriteError::ForwardToLeader(forward) => ChangeError::NotLeader { leader: forward.leader_id.map(NodeId) },
        ClientWriteError::LogEntryDiscarded(_) => ChangeError::TimedOut,
        ClientWriteError::PreconditionFailed(_) => ChangeError::Busy,
        ClientWriteError::ChangeMembershipError(error) => match error {
            ChangeMembershipError::InProgress(_) | ChangeMembershipError::UncommittedLeaderLog(_) => ChangeError::Busy,
            ChangeMembershipError::LearnerNotFound(error) => ChangeError::NotMember { node: NodeId(error.node_id) },
            ChangeMembershipError::EmptyMembership(_) => ChangeError::NoVoters,
            error => ChangeError::Failed(error.to_string()),
        },
    }
}

/// A failed membership change or leadership transfer. Both are idempotent and safe to retry.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error, Serialize, Deserialize)]
pub enum ChangeError {
    /// Only the leader makes changes.
    #[error("this node is not the group's leader")]
    NotLeader { leader: Option<NodeId> },
    #[error("the group is busy with another change")]
    Busy,
    #[error("node {node} is too far behind or has not responded recently")]
    Lagging { node: NodeId },
    #[error("node {node} does not belong to the group")]
    NotMember { node: NodeId },
    #[error("node {node} is a voter of the group")]
    Voter { node: NodeId },
    #[error("the group needs at least one voter")]
    NoVoters,
    /// Transfer the leadership first.
    #[error("this node leads the group")]
    Leads,
    #[error("node {to} did not become leader in time")]
    NotTaken { to: NodeId, leader: Option<NodeId> },
    /// The change may still take effect.
    #[error("the change timed out")]
    TimedOut,
    #[error("there is no such group on this node")]
    NoGroup,
    #[error("the group has failed: {0}")]
    Failed(String),
}

impl ChangeError {
    /// Whether to retry the same request on the same node after a pause.
    #[must_use]
    pub fn is_retryable(&self) -> bool {
        match self {
            ChangeError::Busy | ChangeError::Lagging { .. } | ChangeError::NotTaken { .. } | ChangeError::TimedOut => true,
            ChangeError::NotLeader { .. }
            | ChangeError::NotMember { .. }
            | ChangeError::Voter { .. }
            | ChangeError::NoVoters
            | ChangeError::Leads
            | ChangeError::NoGroup
            | ChangeError::Failed(_) => false,
        }
    }
}
