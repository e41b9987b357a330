//! The metadata group: a Raft group that shares the log database with the shards and replicates a [`Replicated`] state.
//! Only its leader proposes.

use std::sync::{Arc, Mutex};
use std::time::Duration;

use bytes::Bytes;
use openraft::errors::{ClientWriteError, RaftError};
use tokio::sync::{Semaphore, watch};
use tokio::task::AbortHandle;

use super::changes::ChangeError;
use super::raft_group::{Common, GroupState, RaftGroup, Source};
use crate::interfaces::ProposeError;
use crate::interfaces::peers::NodeId;
use crate::shard::error::ShardError;
use crate::shard::machine::Applied;
use crate::shard::replication::members::Members;
use crate::shard::state::replicated::{Opaque, Replicated};
use crate::shard::types::{Data, META_GROUP, Replies};

/// Maximum number of commands in flight.
const PROPOSALS_MAX: usize = 256;

/// The Raft group that replicates the cluster's metadata.
pub struct MetaGroup {
    pub(crate) core: RaftGroup,
    leading: watch::Receiver<Option<u64>>,
    applied: watch::Receiver<u64>,
    permits: Semaphore,
    follower: Mutex<Option<AbortHandle>>,
}

impl MetaGroup {
    pub(crate) async fn start(replicated: Arc<dyn Replicated>, common: &Arc<Common>) -> Result<MetaGroup, ShardError> {
        let (core, elected) = RaftGroup::open(META_GROUP, GroupState::Meta(Arc::new(Opaque(replicated))), Source::Stored, common).await?;
        let (leading_sender, leading) = watch::channel(None);
        let (applied_sender, applied) = watch::channel(core.machine.applied_index());
        let progress = core.machine.watch_applied();
        let follower = common.runtime.apply.spawn(follow(elected, progress, leading_sender, applied_sender));
        let abort = follower.abort_handle();
        core.run(follower);
        let permits = Semaphore::new(PROPOSALS_MAX);
        let meta = MetaGroup { core, leading, applied, permits, follower: Mutex::new(Some(abort)) };
        match meta.core.begin(common).await {
            Ok(()) => Ok(meta),
            Err(error) => {
                meta.stop(Duration::from_millis(common.config.tuning.stop_timeout_ms)).await;
                Err(error)
            }
        }
    }

    /// Replicates a command and returns this node's reply. Only the leader accepts commands.
    ///
    /// # Errors
    /// [`ProposeError`].
    pub async fn propose(&self, command: Bytes, timeout: Duration) -> Result<Bytes, ProposeError> {
        let _permit = self.permits.try_acquire().map_err(|_| ProposeError::Unavailable)?;
        let write = self.core.raft.client_write(Data::Opaque(command));
        match tokio::time::timeout(timeout, write).await {
            Ok(Ok(response)) => match response.data {
                Replies::Opaque(reply) => Ok(reply),
                Replies::None | Replies::Applied(_) => unreachable!("an opaque entry yields Replies::Opaque"),
            },
            Ok(Err(RaftError::APIError(ClientWriteError::ForwardToLeader(_)))) => Err(ProposeError::Unavailable),
            Ok(Err(_)) | Err(_) => Err(ProposeError::Unknown),
        }
    }

    /// The last known leader. May be stale.
    #[must_use]
    pub fn leader(&self) -> Option<NodeId> {
        self.core.with_metrics(|metrics| metrics.current_leader).map(NodeId)
    }

    /// Whether this node leads and has applied all entries of earlier terms.
    #[must_use]
    pub fn is_leader(&self) -> bool {
        self.leading.borrow().is_some()
    }

    /// Whether this node is the leader, and a quorum confirms that within `timeout`.
    #[cfg(test)]
    pub(crate) async fn is_confirmed_leader(&self, timeout: Duration) -> bool {
        let confirmed = self.core.raft.ensure_linearizable(openraft::ReadPolicy::ReadIndex);
        matches!(tokio::time::timeout(timeout, confirmed).await, Ok(Ok(_)))
    }

    /// The term in which this node leads, set once it has applied an entry of that term.
    #[must_use]
    pub(crate) fn leading(&self) -> watch::Receiver<Option<u64>> {
        self.leading.clone()
    }

    /// The last entry that this node has applied.
    #[must_use]
    pub fn applied(&self) -> watch::Receiver<u64> {
        self.applied.clone()
    }

    /// The members, or `None` if this node knows of none.
    #[must_use]
    pub fn members(&self) -> Option<Members> {
        self.core.members()
    }

    /// See [`crate::shard::Shards::add_learner`].
    ///
    /// # Errors
    /// [`ChangeError`].
    pub async fn add_learner(&self, node: NodeId, name: &str) -> Result<(), ChangeError> {
        self.core.add_learner(node, name).await
    }

    /// See [`crate::shard::Shards::set_voters`].
    ///
    /// # Errors
    /// [`ChangeError`].
    pub async fn set_voters(&self, voters: &[NodeId]) -> Result<(), ChangeError> {
        self.core.set_voters(voters).await
    }

    /// See [`crate::shard::Shards::remove_learner`].
    ///
    /// # Errors
    /// [`ChangeError`].
    pub(crate) async fn remove_learner(&self, node: NodeId) -> Result<(), ChangeError> {
        self.core.remove_learner(node).await
    }

    /// See [`crate::shard::Shards::transfer`]. An in-flight command may end with an unknown result.
    ///
    /// # Errors
    /// [`ChangeError`].
    pub async fn transfer(&self, to: NodeId) -> Result<(), ChangeError> {
        self.core.transfer(to, std::future::ready(None)).await
    }

    /// Whether the group has failed permanently, in which case the process must exit.
    #[must_use]
    pub(crate) fn is_failed(&self) -> bool {
        self.core.is_failed()
    }

    pub(crate) async fn wait_until_led(&self, timeout: Duration) -> Result<(), ShardError> {
        let waited_ms = u64::try_from(timeout.as_millis()).unwrap_or(u64::MAX);
        let mut leading = self.leading();
        let led = tokio::time::timeout(timeout, leading.wait_for(Option::is_some)).await;
        match (led, self.core.failure()) {
            (_, Some(reason)) => Err(ShardError::Raft { shard: META_GROUP, reason }),
            (Ok(Ok(_)), None) => Ok(()),
            (Ok(Err(_)) | Err(_), None) => Err(ShardError::NotReady { shard: META_GROUP, waited_ms }),
        }
    }

    pub(crate) async fn stop(&self, timeout: Duration) {
        let follower = self.follower.lock().expect("lock poisoned").take();
        if let Some(follower) = follower {
            self.core.stop(timeout).await;
            follower.abort();
        }
    }
}

/// Publishes the applied index, and publishes leadership once an entry of the leader's term is applied.
async fn follow(
    mut elected: watch::Receiver<Option<u64>>,
    mut progress: watch::Receiver<Applied>,
    leading: watch::Sender<Option<u64>>,
    applied: watch::Sender<u64>,
) {
    loop {
        let Applied { index, term } = *progress.borrow_and_update();
        let led = elected.borrow_and_update().filter(|elected| *elected == term);
        applied.send_if_modified(|known| std::mem::replace(known, index) != index);
        leading.send_if_modified(|known| std::mem::replace(known, led) != led);
        let changed = tokio::select! {
            changed = elected.changed() => changed,
            changed = progress.changed() => changed,
        };
        // The group has stopped.
        if changed.is_err() {
            return;
        }
    }
}
