//! Periodic maintenance of one group: triggers snapshots and purges the log to limit disk use and restart time, and
//! detects group failure.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use openraft::async_runtime::watch::WatchReceiver;
use tokio::sync::Semaphore;
use tokio::task::JoinHandle;
use tracing::{error, info, warn};

use crate::interfaces::peers::NodeId;
use crate::shard::config::Tuning;
use crate::shard::log::raft_log::LogShared;
use crate::shard::machine::{MachineShared, Raft};
use crate::shard::raft_runtime;
use crate::shard::replication::in_transit::Sending;
use crate::shard::replication::rejoin_guard::RejoinGuard;
use crate::shard::snapshot::store::SnapshotStore;
use crate::shard::types::group_name;
use crate::util::blocking;
use crate::util::clock;

/// Maximum time for which outgoing snapshots may delay the next snapshot and purge.
const SENDING_MAX: Duration = Duration::from_secs(600);
/// Maximum wait for a snapshot to be built, so that other groups get their turn.
const SNAPSHOT_WAIT: Duration = Duration::from_secs(300);
/// Estimated replay time of the log that triggers a snapshot. Small commands can be expensive, so bytes do not limit it.
const REPLAY_MAX: Duration = Duration::from_millis(400);
/// A replay may also take this many times as long as the last snapshot, so that a large shard does not snapshot constantly.
const REPLAY_PER_SNAPSHOT: u32 = 3;
/// Log size that is kept however small the snapshot is. It covers the entries in flight when the leader changes.
const KEEP_BYTES_MIN: u64 = 512 * 1024;

/// A group's maintenance task.
pub(crate) struct Maintenance {
    pub raft: Raft,
    pub machine: Arc<MachineShared>,
    pub log: Arc<LogShared>,
    /// Lets one group of the node snapshot at a time.
    pub turns: Arc<Semaphore>,
    /// Outgoing snapshots. The entries after them must be kept.
    pub sending: Sending,
    pub snapshots: Arc<SnapshotStore>,
    pub tuning: Tuning,
    pub guard: Arc<RejoinGuard>,
    /// The group's companion task. The group has failed if it exits.
    pub companion: JoinHandle<()>,
    pub is_failed: Arc<AtomicBool>,
}

impl Maintenance {
    /// Runs until the group fails. Abort the task to stop it.
    pub async fn run(self) {
        // Stagger the snapshots of groups that start together.
        let stagger = Duration::from_millis(self.tuning.snapshot_interval_ms / 64) * u32::from(self.machine.shard().0 % 64);
        let mut last_snapshot = clock::monotonic() + stagger;
        let mut replay_max = REPLAY_MAX;
        loop {
            raft_runtime::pause(Duration::from_millis(self.tuning.maintenance_interval_ms)).await;
            if self.has_failed() || self.is_log_stuck().await {
                self.is_failed.store(true, Ordering::Release);
                return;
            }
            self.finish_rejoin().await;
            if self.is_snapshot_due(last_snapshot, replay_max) && !self.must_wait(last_snapshot) {
                let Ok(_turn) = self.turns.acquire().await else { return };
                let started = clock::monotonic();
                self.snapshot().await;
                last_snapshot = clock::monotonic();
                replay_max = REPLAY_MAX.max((last_snapshot - started) * REPLAY_PER_SNAPSHOT);
            }
            self.give_up_on_laggards();
        }
    }

    /// Clears the rejoin guard once this node has applied a membership change made after it left.
    async fn finish_rejoin(&self) {
        let Some(left_index) = self.guard.left_at().map(|left_at| left_at.index) else { return };
        if self.machine.members_index().is_none_or(|index| index <= left_index) {
            return;
        }
        let guard = self.guard.clone();
        match blocking::run(move || guard.clear()).await {
            Ok(Ok(())) => {
                self.raft.runtime_config().elect(true);
                info!(shard = group_name(self.machine.shard()), left_index, "node rejoined the group");
            }
            // The next pass tries again.
            Ok(Err(error)) => warn!(shard = group_name(self.machine.shard()), %error, "cannot clear the rejoin guard"),
            Err(error) => warn!(shard = group_name(self.machine.shard()), %error, "cannot clear the rejoin guard"),
        }
    }

    fn has_failed(&self) -> bool {
        let state = self.raft.metrics().borrow_watched().running_state.clone();
        let shard = group_name(self.machine.shard());
        if let Err(fatal) = &state {
            error!(shard, %fatal, "Raft group failed; this node must stop");
        } else if self.machine.is_broken() || self.companion.is_finished() {
            error!(shard, "a task of the Raft group panicked; this node must stop");
        } else {
            return false;
        }
        true
    }

    /// Nothing else detects a stuck write, because its callers wait forever.
    async fn is_log_stuck(&self) -> bool {
        let is_stuck = self.log.is_stuck().await;
        if is_stuck {
            error!(shard = group_name(self.machine.shard()), "log database failed during a write; this node must stop");
        }
        is_stuck
    }

    /// After installing a snapshot, its receiver needs the entries that follow it. So does a repair of this replica.
    fn must_wait(&self, last_snapshot: Instant) -> bool {
        let is_receiving = self.snapshots.installing.try_write().is_err();
        is_receiving || self.sending.is_any() && clock::monotonic().saturating_duration_since(last_snapshot) < SENDING_MAX
    }

    fn snapshot_index(&self) -> Option<u64> {
        self.raft.metrics().borrow_watched().snapshot.map(|snapshot| snapshot.index)
    }

    fn is_snapshot_due(&self, last_snapshot: Instant, replay_max: Duration) -> bool {
        let snapshot_index = self.snapshot_index();
        let has_grown = self.machine.applied_index() > snapshot_index.unwrap_or(0);
        let age = clock::monotonic().saturating_duration_since(last_snapshot);
        let is_old = age >= Duration::from_millis(self.tuning.snapshot_interval_ms);
        let is_slow_to_replay = self.machine.replay_time() >= replay_max;
        has_grown && (is_old || is_slow_to_replay || self.log.bytes_after(snapshot_index) >= self.tuning.snapshot_log_bytes)
    }

    /// Builds a snapshot, then purges the log that it covers.
    async fn snapshot(&self) {
        let applied_index = self.machine.applied_index();
        if self.raft.trigger().snapshot().await.is_err() {
            return;
        }
        let is_built = |metrics: &openraft::RaftMetrics<crate::shard::types::TypeConfig>| {
            metrics.snapshot.is_some_and(|snapshot| snapshot.index >= applied_index)
        };
        // After a failure or timeout, a later pass retries.
        if self.raft.wait(Some(SNAPSHOT_WAIT)).metrics(is_built, "snapshot").await.is_ok() {
            self.purge().await;
        }
    }

    /// openraft limits the retained log by entry count. Entries can be large, so also limit it by size.
    async fn purge(&self) {
        if let Some(upto) = self.last_to_purge(self.keep_bytes()) {
            // Fails only if the group has failed, which the next pass detects.
            self.raft.trigger().purge_log(upto).await.ok();
        }
    }

    /// Returns how much log to keep, because a restart reads all of it. The leader keeps the entries that a replica
    /// lacks. Otherwise the log is useful only while it is cheaper to send than the snapshot.
    fn keep_bytes(&self) -> u64 {
        let metrics = self.raft.metrics().borrow_watched().clone();
        let replicas = metrics.replication.iter().flatten().filter(|(node, _)| **node != metrics.id);
        let lacking_bytes = replicas.map(|(_, matched)| self.log.bytes_after(matched.map(|matched| matched.index))).max().unwrap_or(0);
        (lacking_bytes + KEEP_BYTES_MIN).max(self.snapshots.transfer_bytes()).min(self.tuning.keep_log_bytes)
    }

    /// The last entry that is covered by the snapshot and not among the newest `keep_bytes`. `None` if it is already
    /// purged.
    fn last_to_purge(&self, keep_bytes: u64) -> Option<u64> {
        let upto = self.log.last_beyond(keep_bytes)?.min(self.snapshot_index()?);
        self.log.purged().is_none_or(|purged| purged.index < upto).then_some(upto)
    }

    /// Switches replicas that lag too far to a snapshot. openraft does not purge entries that it is sending, so a
    /// responsive but slow replica would otherwise retain the whole log.
    fn give_up_on_laggards(&self) {
        // While a snapshot is in transit, the log is kept for its receiver.
        let Some(upto) = self.last_to_purge(self.tuning.lag_log_bytes()).filter(|_| !self.sending.is_any()) else { return };
        let metrics = self.raft.metrics().borrow_watched().clone();
        let replicas = metrics.replication.iter().flatten().filter(|(node, _)| **node != metrics.id);
        for (node, _) in replicas.filter(|(_, matched)| matched.is_none_or(|matched| matched.index < upto)) {
            if self.sending.give_up_on(NodeId(*node)) {
                let (shard, log_bytes) = (group_name(self.machine.shard()), self.log.kept_bytes());
                info!(shard, node, log_bytes, "replica lags too far behind; sending a snapshot");
            }
        }
    }
}
