//! Ownership queries and membership changes for shards.

use std::iter::once;
use std::sync::Arc;

use futures_util::future::join_all;
use tokio::sync::watch;

use super::Shards;
use crate::interfaces::peers::NodeId;
use crate::ledger::model::ids::ShardId;
use crate::shard::error::ShardError;
use crate::shard::group::changes::ChangeError;
use crate::shard::group::shard_group::Owned;
use crate::shard::replication::backlog::BacklogSize;
use crate::shard::replication::members::Members;

impl Shards {
    /// The shards that this node owns, with the age of each one's last quorum acknowledgement. Cheap.
    #[must_use]
    pub fn ownership(&self) -> Vec<Owned> {
        self.groups.iter().filter_map(|group| group.owned()).collect()
    }

    /// Changes whenever this node gains or loses ownership of a shard.
    #[must_use]
    pub(crate) fn ownership_changed(&self) -> watch::Receiver<u64> {
        self.ownership_changed.clone()
    }

    /// The last leader known to this node's replica, and its term. May be stale.
    #[cfg(test)]
    pub(crate) fn leader_hint(&self, shard: ShardId) -> Option<(NodeId, u64)> {
        let group = self.groups.peek(shard)?;
        group.core.with_metrics(|metrics| metrics.current_leader.map(|leader| (NodeId(leader), metrics.current_term)))
    }

    /// The highest term known to this node's replica, or 0 if there is none.
    #[cfg(test)]
    pub(crate) fn newest_term(&self, shard: ShardId) -> u64 {
        self.groups.peek(shard).map_or(0, |group| group.core.with_metrics(|metrics| metrics.current_term))
    }

    /// Whether this node is the only voter of every group.
    ///
    /// # Errors
    /// Returns [`ShardError::Raft`] if a group has failed.
    pub(crate) async fn is_alone(&self) -> Result<bool, ShardError> {
        for group in self.groups.iter() {
            // A group that waits for its repair is stopped, which happens only on a node with peers.
            if group.responses.damage().is_some() && !self.groups.meta.core.other_nodes().await?.is_empty()
                || !group.core.is_alone().await?
            {
                return Ok(false);
            }
        }
        self.groups.meta.core.is_alone().await
    }

    /// A shard's members as seen by this node's replica, or `None` if it knows of none.
    #[must_use]
    pub fn members(&self, shard: ShardId) -> Option<Members> {
        let group = self.groups.peek(shard)?;
        group.core.members().map(|members| Members { users: group.ledger.user_count(), ..members })
    }

    /// Measures the part of this node's log that a replica lacks if its last entry is `index`.
    pub(crate) fn backlog_after(&self, shard: ShardId, index: u64) -> BacklogSize {
        let Some(group) = self.groups.peek(shard) else { return BacklogSize::default() };
        let log = &group.core.log;
        let purged_index = log.purged().map_or(0, |purged| purged.index);
        BacklogSize { purged_entries: purged_index.saturating_sub(index), bytes: log.bytes_after(Some(index)) }
    }

    /// Adds a non-voting replica. Does nothing if the node is already a member.
    ///
    /// # Errors
    /// [`ChangeError`].
    pub async fn add_learner(&self, shard: ShardId, node: NodeId, name: &str) -> Result<(), ChangeError> {
        self.groups.shard(shard).ok_or(ChangeError::NoGroup)?.core.add_learner(node, name).await
    }

    /// Replaces a shard's voters. Each must be a current voter or a caught-up learner, and the leader must be included.
    /// Other voters leave the group.
    ///
    /// # Errors
    /// [`ChangeError`].
    pub async fn set_voters(&self, shard: ShardId, voters: &[NodeId]) -> Result<(), ChangeError> {
        self.groups.shard(shard).ok_or(ChangeError::NoGroup)?.core.set_voters(voters).await
    }

    /// Removes a learner. Does nothing if the node is not a member.
    ///
    /// # Errors
    /// [`ChangeError`].
    pub(crate) async fn remove_learner(&self, shard: ShardId, node: NodeId) -> Result<(), ChangeError> {
        self.groups.shard(shard).ok_or(ChangeError::NoGroup)?.core.remove_learner(node).await
    }

    /// Transfers a shard's leadership and waits for the result, normally a few ms. The target must be a responsive
    /// voter that is nearly caught up. If it does not take over in time, this node starts an election.
    ///
    /// # Errors
    /// [`ChangeError`].
    pub async fn transfer(&self, shard: ShardId, to: NodeId) -> Result<(), ChangeError> {
        self.groups.shard(shard).ok_or(ChangeError::NoGroup)?.transfer(to).await
    }

    /// Starts elections in the groups led by `node`, whose process has exited. Returns immediately.
    pub fn process_ended(&self, node: NodeId) {
        if mutant!(LeaderExitIgnored) {
            return;
        }
        let groups = Arc::clone(&self.groups);
        self.runtime.consensus.spawn(async move {
            let shards: Vec<_> = groups.iter().collect();
            let cores = shards.iter().map(|group| &group.core).chain(once(&groups.meta.core));
            join_all(cores.map(|core| core.run_succession(node))).await;
        });
    }
}
