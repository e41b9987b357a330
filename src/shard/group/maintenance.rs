//! Looks after one group from time to time: has it snapshot and its log purged, so that neither the disk nor a restart grows without bound; and notices when
//! the group has failed.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use openraft::async_runtime::watch::WatchReceiver;
use tokio::sync::Semaphore;
use tokio::task::JoinHandle;
use tracing::{error, info, warn};

use crate::ports::peers::NodeId;
use crate::shard::config::Tuning;
use crate::shard::log::raft_log::LogShared;
use crate::shard::replication::rejoin_guard::RejoinGuard;
use crate::shard::runtime;
use crate::shard::snapshot::in_transit::Sending;
use crate::shard::state::machine::MachineShared;
use crate::shard::types::{Raft, group_name};
use crate::{blocking, clock};

/// The log does not wait longer for snapshots that are on their way to other nodes.
const SENDING_MAX: Duration = Duration::from_secs(600);
/// A snapshot that takes longer is no longer waited for, so that the other groups get theirs.
const SNAPSHOT_WAIT: Duration = Duration::from_secs(300);

/// What the maintenance of a group works on.
pub struct Maintenance {
    pub raft: Raft,
    pub machine: Arc<MachineShared>,
    pub log: Arc<LogShared>,
    /// Lets one group of the node snapshot at a time.
    pub turns: Arc<Semaphore>,
    /// While a snapshot is on its way to another node, the log behind it stays.
    pub sending: Sending,
    pub tuning: Tuning,
    pub guard: Arc<RejoinGuard>,
    /// What works with the group, and must not end before it.
    pub part: JoinHandle<()>,
    pub is_failed: Arc<AtomicBool>,
}

impl Maintenance {
    /// Runs until the group has failed; to be aborted when it is stopped.
    pub async fn run(self) {
        // Groups that start together don't come round together.
        let stagger = Duration::from_millis(self.tuning.snapshot_interval_ms / 64) * u32::from(self.machine.shard().0 % 64);
        let mut last_snapshot = clock::monotonic() + stagger;
        loop {
            runtime::pause(Duration::from_millis(self.tuning.maintenance_interval_ms)).await;
            if self.has_failed() || self.is_log_stuck().await {
                self.is_failed.store(true, Ordering::Release);
                return;
            }
            self.come_back().await;
            if self.is_snapshot_due(last_snapshot) && !self.must_wait(last_snapshot) {
                self.snapshot().await;
                last_snapshot = clock::monotonic();
            }
            self.give_up_on_laggards();
        }
    }

    /// A node that left the group and has applied how it became a member again may lead and vote as any other.
    async fn come_back(&self) {
        let Some(left_index) = self.guard.far().map(|far| far.index) else { return };
        if self.machine.members_index().is_none_or(|index| index <= left_index) {
            return;
        }
        let guard = self.guard.clone();
        match blocking::run(move || guard.forget()).await {
            Ok(Ok(())) => {
                self.raft.runtime_config().elect(true);
                info!(shard = group_name(self.machine.shard()), left_index, "the node is a member of the group again");
            }
            // The next round tries again.
            Ok(Err(error)) => warn!(shard = group_name(self.machine.shard()), %error, "that the node is a member again can't be noted"),
            Err(error) => warn!(shard = group_name(self.machine.shard()), %error, "that the node is a member again can't be noted"),
        }
    }

    fn has_failed(&self) -> bool {
        let state = self.raft.metrics().borrow_watched().running_state.clone();
        let shard = group_name(self.machine.shard());
        if let Err(fatal) = &state {
            error!(shard, %fatal, "the group has failed; this node can't go on");
        } else if self.machine.is_broken() || self.part.is_finished() {
            error!(shard, "a part of the group has panicked; this node can't go on");
        } else {
            return false;
        }
        true
    }

    /// Nobody else would notice: who waits for the log goes on waiting.
    async fn is_log_stuck(&self) -> bool {
        let is_stuck = self.log.is_stuck().await;
        if is_stuck {
            error!(shard = group_name(self.machine.shard()), "the log's database has failed amid a write; this node can't go on");
        }
        is_stuck
    }

    /// A receiver that is done with its snapshot needs the entries behind it.
    fn must_wait(&self, last_snapshot: Instant) -> bool {
        self.sending.is_any() && clock::monotonic().saturating_duration_since(last_snapshot) < SENDING_MAX
    }

    fn snapshot_index(&self) -> Option<u64> {
        self.raft.metrics().borrow_watched().snapshot.map(|snapshot| snapshot.index)
    }

    fn is_snapshot_due(&self, last_snapshot: Instant) -> bool {
        let snapshot_index = self.snapshot_index();
        let has_grown = self.machine.applied_index() > snapshot_index.unwrap_or(0);
        let age = clock::monotonic().saturating_duration_since(last_snapshot);
        let is_old = age >= Duration::from_millis(self.tuning.snapshot_interval_ms);
        has_grown && (is_old || self.log.bytes_after(snapshot_index) >= self.tuning.snapshot_log_bytes)
    }

    /// Has a snapshot built, waits for it, and has the log behind it purged.
    async fn snapshot(&self) {
        let Ok(_turn) = self.turns.acquire().await else { return };
        let applied_index = self.machine.applied_index();
        if self.raft.trigger().snapshot().await.is_err() {
            return;
        }
        let is_built = |metrics: &openraft::RaftMetrics<crate::shard::types::TypeConfig>| {
            metrics.snapshot.is_some_and(|snapshot| snapshot.index >= applied_index)
        };
        // Where it fails or takes too long, the next round tries again.
        if self.raft.wait(Some(SNAPSHOT_WAIT)).metrics(is_built, "snapshot").await.is_ok() {
            self.purge().await;
        }
    }

    /// openraft keeps a number of entries; entries can be large, so bytes bound them too.
    async fn purge(&self) {
        if let Some(upto) = self.last_to_purge(self.tuning.keep_log_bytes) {
            // It fails only where the group has, which the next round finds out.
            self.raft.trigger().purge_log(upto).await.ok();
        }
    }

    /// The last entry that a snapshot holds too, and that is not among the newest `keep_bytes`; none where all up to it are purged.
    fn last_to_purge(&self, keep_bytes: u64) -> Option<u64> {
        let upto = self.log.last_beyond(keep_bytes)?.min(self.snapshot_index()?);
        self.log.purged().is_none_or(|purged| purged.index < upto).then_some(upto)
    }

    /// openraft purges nothing that a replica is being sent. One that answers, and takes entries in more slowly than they are made, would keep all of the log: beyond a
    /// bound it gets a snapshot instead.
    fn give_up_on_laggards(&self) {
        // While a snapshot is on its way, the log waits for its receiver.
        let Some(upto) = self.last_to_purge(self.tuning.lag_log_bytes()).filter(|_| !self.sending.is_any()) else { return };
        let metrics = self.raft.metrics().borrow_watched().clone();
        let replicas = metrics.replication.iter().flatten().filter(|(node, _)| **node != metrics.id);
        for (node, _) in replicas.filter(|(_, matched)| matched.is_none_or(|matched| matched.index < upto)) {
            if self.sending.give_up_on(NodeId(*node)) {
                let (shard, log_bytes) = (group_name(self.machine.shard()), self.log.kept_bytes());
                info!(shard, node, log_bytes, "a replica lags too far for the log, and gets a snapshot");
            }
        }
    }
}
