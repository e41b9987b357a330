//! Deletes the log and snapshot of a group that this node has left. The vote is kept, so that the node cannot vote
//! twice in one term.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use openraft::ServerState;
use tokio::sync::oneshot;
use tracing::{error, info};

use super::Shards;
use crate::ledger::model::ids::ShardId;
use crate::shard::error::ShardError;
use crate::shard::files::blocking;
use crate::shard::group::changes::ChangeError;
use crate::shard::group::raft_group::{Common, Emptied};
use crate::shard::group::shard_group::{Group, StartState};
use crate::shard::log::committer::{Committer, Request};
use crate::shard::log::raft_log::LogShared;
use crate::shard::replication::rejoin_guard::LeftAt;

/// Number of entries deleted per request, so that other groups' appends are not delayed.
const DELETIONS_AT_A_TIME: u64 = 1024;

/// The leader's confirmation that this node is no longer a member of a group.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Leave {
    /// The value of [`Shards::last_change`] before the leader was queried.
    pub last_change: u64,
    /// The leader's applied index when it reported that this node is not a member.
    pub owner_index: u64,
}

impl Shards {
    /// A value that changes whenever a leader contacts this node's replica, or `None` if the replica holds nothing but
    /// a vote.
    #[must_use]
    pub(crate) fn last_change(&self, shard: ShardId) -> Option<u64> {
        self.groups.peek(shard).filter(|group| has_data(group)).map(|group| last_change(&group))
    }

    /// Deletes this node's replica of a shard. Does nothing if the replica is already empty.
    ///
    /// Call this only after the shard's leader has confirmed that the node's removal is committed, so that the deleted
    /// entries count toward no quorum. If a leader has contacted the replica since, the node may be a member again, and
    /// nothing is deleted.
    ///
    /// # Errors
    /// [`ChangeError::Leads`], [`ChangeError::Busy`] or [`ChangeError::Failed`]. After `Failed`, the process must exit.
    pub async fn wipe(&self, shard: ShardId, leave: Leave) -> Result<(), ChangeError> {
        let slot = self.groups.slot(shard).ok_or(ChangeError::NoGroup)?;
        let _one = slot.replacing.try_lock().map_err(|_| ChangeError::Busy)?;
        let old = slot.current.load_full();
        if old.core.with_metrics(|metrics| metrics.state == ServerState::Leader) {
            return Err(ChangeError::Leads);
        }
        if !has_data(&old) {
            return Ok(());
        }
        if last_change(&old) != leave.last_change {
            return Err(ChangeError::Busy);
        }
        match replace(&old, &self.common, leave).await {
            Ok((new, was_emptied)) => {
                slot.current.store(Arc::new(new));
                if !was_emptied {
                    return Err(ChangeError::Busy);
                }
                info!(shard = shard.0, "replica wiped");
                Ok(())
            }
            Err(error) => {
                // The old group is stopped and has no replacement.
                old.core.fail();
                error!(shard = shard.0, %error, "cannot wipe the replica; this node must stop");
                Err(ChangeError::Failed(error.to_string()))
            }
        }
    }
}

/// The membership in the log would not do: a new member acknowledges its old entries before it receives the change that
/// added it, and the leader never sends acknowledged entries again.
pub(crate) fn last_change(group: &Group) -> u64 {
    group.core.leader_messages.load(Ordering::Acquire)
}

fn has_data(group: &Group) -> bool {
    !group.core.log.kept().is_empty() || group.core.log.purged().is_some() || group.core.snapshots.current_meta().is_some()
}

/// Stops the group and starts a new one. Also returns whether the replica was wiped.
pub(crate) async fn replace(old: &Group, common: &Arc<Common>, leave: Leave) -> Result<(Group, bool), ShardError> {
    let shard = old.shard();
    // Never delete the data of a running group, which could acknowledge deleted entries.
    old.stop_completely().await?;
    // The group acknowledges nothing more, so this check is final.
    if last_change(old) != leave.last_change {
        if common.disk.is_none() {
            // The in-memory log was lost with the group. This node may have acknowledged those entries, so it must not
            // rejoin without them.
            let reason = "the node rejoined the group while its replica was being wiped".to_owned();
            return Err(ShardError::Raft { shard, reason });
        }
        return Group::start(shard, StartState::MayBeDamaged, common.clone()).await.map(|group| (group, false));
    }
    let failed = |error: std::io::Error| ShardError::Raft { shard, reason: error.to_string() };
    let (guard, left_at) = (old.core.guard.clone(), LeftAt { index: leave.owner_index, held: old.core.log.last() });
    // Persist the guard before deleting anything.
    blocking(move || guard.activate(left_at)).await.map_err(failed)?;
    if let Some(disk) = &common.disk {
        // This node will not learn of later erasures, so the deleted entries must leave the log's files. The first call
        // covers a crash, and the second a rewrite that began in between.
        let record_erasure = || {
            let erasures = common.erasures.clone();
            blocking(move || erasures.record())
        };
        record_erasure().await.map_err(failed)?;
        empty_log(&disk.committer, &old.core.log).await.map_err(failed)?;
        record_erasure().await.map_err(failed)?;
    }
    let snapshots = old.core.snapshots.clone();
    blocking(move || snapshots.remove()).await.map_err(failed)?;
    Group::start(shard, StartState::Emptied(Emptied { vote: old.core.log.vote(), left_at }), common.clone())
        .await
        .map(|group| (group, true))
}

/// Deletes the newest entries first, so that a crash leaves a shorter but valid log.
async fn empty_log(committer: &Committer, log: &Arc<LogShared>) -> std::io::Result<()> {
    let shard = log.shard();
    let (done, is_done) = oneshot::channel();
    committer.send(Request::ForgetCommitted { shard, done }).await?;
    is_done.await.map_err(|_| ShardError::Stopped)??;
    let mut left = log.kept();
    while !left.is_empty() {
        let first = left.end.saturating_sub(DELETIONS_AT_A_TIME).max(left.start);
        committer.send(Request::Truncate { log: log.clone(), removed: first..left.end, last: None }).await?;
        left.end = first;
    }
    let (done, is_done) = oneshot::channel();
    committer.send(Request::ForgetPurged { shard, done }).await?;
    is_done.await.map_err(|_| ShardError::Stopped)?
}
