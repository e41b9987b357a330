//! The lifecycle of one Raft group, independent of the state that it replicates: open, run, detect failure, stop.

use std::collections::BTreeMap;
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use metrics::counter;
use openraft::async_runtime::watch::WatchReceiver;
use openraft::{Config, SnapshotPolicy};
use tokio::sync::{Semaphore, watch};
use tokio::task::JoinHandle;
use tracing::warn;

use super::advance_pace::NodeAdvances;
use super::commit_clock::CommitClock;
use super::maintenance::Maintenance;
use crate::interfaces::EffectSink;
use crate::interfaces::peers::{NodeId, Peers};
use crate::ledger::model::ids::ShardId;
use crate::runtime::Runtime;
use crate::shard::config::{ShardsConfig, Tuning};
use crate::shard::erasure::Erasures;
use crate::shard::error::ShardError;
use crate::shard::files;
use crate::shard::log::committer::Request;
use crate::shard::log::raft_log::{GroupLog, LogDisk, LogShared};
use crate::shard::log::recovery::{Recovery, is_behind};
use crate::shard::machine::{Machine, MachineShared, Raft};
use crate::shard::raft_runtime;
use crate::shard::replication::endpoint::GroupEndpoint;
use crate::shard::replication::in_transit::Sending;
use crate::shard::replication::network::Network;
use crate::shard::replication::rejoin_guard::{LeftAt, RejoinGuard};
use crate::shard::replication::silence::Silence;
use crate::shard::snapshot::store::SnapshotStore;
use crate::shard::state::content::Content;
use crate::shard::state::ledger_cell::LedgerCell;
use crate::shard::state::spill::OutcomeFiles;
use crate::shard::types::{Metrics, Node, SnapshotMeta, Vote, group_name};
use crate::telemetry::names;
use crate::util::blocking;
use crate::util::throttle::LogThrottle;

/// Configuration and resources shared by all groups of a node.
pub struct Common {
    pub config: ShardsConfig,
    pub runtime: Runtime,
    pub raft: Arc<Config>,
    pub me: NodeId,
    /// Initialize empty groups with this node as their only member.
    pub is_founding: bool,
    pub disk: Option<LogDisk>,
    pub peers: Arc<dyn Peers>,
    pub effects: Arc<dyn EffectSink>,
    pub outcomes_changed: Arc<watch::Sender<u64>>,
    pub ownership_changed: Arc<watch::Sender<u64>>,
    pub advances: NodeAdvances,
    pub commit_clock: Arc<CommitClock>,
    /// `None` with in-memory storage or a simulated disk.
    pub outcome_files: Option<Arc<OutcomeFiles>>,
    /// A group holds a permit while it loads its snapshot and replays its log.
    pub load_turns: Semaphore,
    pub snapshot_turns: Arc<Semaphore>,
    pub version_mismatch_log: Arc<LogThrottle>,
    pub erasures: Arc<Erasures>,
}

/// Added to the name of a group's folder, for the staging folder of a repair.
pub(crate) const STAGING_EXTENSION: &str = "repair";

/// The folder of a group's snapshot and response store.
pub(crate) fn snapshot_folder(data_dir: &Path, group: ShardId) -> PathBuf {
    data_dir.join("snapshots").join(group_name(group))
}

/// The state that a group replicates.
#[derive(Clone)]
pub enum GroupState {
    Shard(Arc<LedgerCell>),
    Meta(Arc<dyn Content>),
}

impl GroupState {
    fn content(&self) -> Arc<dyn Content> {
        match self {
            GroupState::Shard(ledger) => ledger.clone(),
            GroupState::Meta(content) => content.clone(),
        }
    }

    /// Adds the response store to a shard's snapshots. Blocks.
    fn complete(&self, snapshots: SnapshotStore, common: &Common) -> Result<Arc<SnapshotStore>, ShardError> {
        match self {
            GroupState::Shard(ledger) => snapshots.with_responses(ledger.clone(), common.erasures.clone()).map(Arc::new),
            GroupState::Meta(_) => Ok(Arc::new(snapshots)),
        }
    }
}

/// One openraft instance with its log, state machine and snapshots.
pub struct RaftGroup {
    pub id: ShardId,
    pub me: NodeId,
    pub raft: Raft,
    pub machine: Arc<MachineShared>,
    pub log: Arc<LogShared>,
    pub snapshots: Arc<SnapshotStore>,
    pub guard: Arc<RejoinGuard>,
    pub tuning: Tuning,
    /// Serializes membership changes and leadership transfers.
    pub changing: tokio::sync::Mutex<()>,
    pub sending: Sending,
    pub network: Network,
    /// The number of appends and snapshots that leaders have sent to this replica, including heartbeats.
    pub leader_messages: Arc<AtomicU64>,
    pub(super) snapshot_turns: Arc<Semaphore>,
    runtime: Runtime,
    is_failed: Arc<AtomicBool>,
    running: Mutex<Option<Running>>,
}

/// Background tasks to stop with the group.
struct Running {
    maintenance: Option<JoinHandle<()>>,
    leader_watch: JoinHandle<()>,
}

/// Builds the openraft configuration.
pub(crate) fn raft_config(tuning: &Tuning) -> Result<Arc<Config>, ShardError> {
    let config = Config {
        cluster_name: "engage".to_owned(),
        heartbeat_interval: tuning.heartbeat_ms,
        heartbeat_min_interval: Some(tuning.heartbeat_ms / 2),
        election_timeout_min: tuning.election_min_ms,
        election_timeout_max: tuning.election_max_ms,
        enable_pre_vote: Some(true),
        // `replication::silence` does this instead, because openraft's rule would force an election after a short
        // stall.
        quorum_loss_probe_interval: None,
        enable_leader_restore: Some(false),
        // A replica gets one append per round trip, so this limits how fast it catches up on small entries. The log
        // reader limits an append's size.
        max_payload_entries: 1024,
        max_append_entries: Some(4096),
        snapshot_policy: SnapshotPolicy::Never,
        max_in_snapshot_log_to_keep: tuning.keep_log_entries,
        purge_batch_size: 256,
        replication_lag_threshold: 256,
        // Covers the final step, in which the receiver reads the whole snapshot. Chunks have their own timeout.
        install_snapshot_timeout: tuning.install_timeout_ms,
        api_channel_size: Some(4096),
        ..Config::default()
    };
    // The interval delays an election by less than half a heartbeat. Heartbeats go out every third tick.
    raft_runtime::align_ticks(Duration::from_millis(tuning.heartbeat_ms * 13 / 32));
    config.validate().map(Arc::new).map_err(|error| ShardError::Config(error.to_string()))
}

impl RaftGroup {
    /// Opens a group and loads its snapshot into the empty `state`. Nothing runs until [`RaftGroup::run`]. The
    /// returned receiver holds the term in which this node leads, if any.
    pub async fn open(
        id: ShardId,
        state: GroupState,
        source: Source,
        common: &Arc<Common>,
    ) -> Result<(RaftGroup, watch::Receiver<Option<u64>>), ShardError> {
        let failed = |reason: String| ShardError::Raft { shard: id, reason };
        let _turn = common.load_turns.acquire().await.map_err(|_| ShardError::Stopped)?;
        let opening = common.clone();
        let content = state.content();
        let opened = blocking::run(move || Opened::open(id, &state, source, &opening)).await;
        let Opened { log, leftover, snapshots, restored, guard } = opened.map_err(|error| failed(error.to_string()))??;
        if let Some(disk) = common.disk.as_ref().filter(|_| !leftover.is_empty()) {
            let request = Request::Leftover { shard: id, indexes: leftover };
            disk.committer.send(request).await.map_err(|_| ShardError::Stopped)?;
        }
        let log_shared = log.shared();
        let (machine, shared) = Machine::new(id, snapshots.clone(), restored, content, common.runtime.clone());
        let sending = Sending::default();
        let timeouts = common.config.tuning.timeouts();
        let network = Network {
            group: id,
            peers: common.peers.clone(),
            log: log_shared.clone(),
            timeouts,
            silence: Arc::new(Silence::new(timeouts, common.runtime.consensus.lag().clone())),
            sending: sending.clone(),
            unsynced: Arc::default(),
            metrics: Arc::default(),
            transferred_term: Arc::default(),
            version_mismatch_log: common.version_mismatch_log.clone(),
        };
        let raft = Raft::build(common.me.0, common.raft.clone(), network.clone(), log, machine).await;
        let raft = raft.map_err(|error| failed(error.to_string()))?;
        network.metrics.get_or_init(|| raft.metrics());
        let guard = Arc::new(guard);
        // A wiped replica must not lead until it has applied the change that added it again.
        raft.runtime_config().elect(guard.left_at().is_none());
        // Subscribe before the group runs, so that no election is missed.
        let (leader_watch, leading) = watch_leadership(id, &raft, &common.runtime);
        let group = RaftGroup {
            id,
            me: common.me,
            raft,
            machine: shared,
            log: log_shared,
            snapshots,
            guard,
            tuning: common.config.tuning.clone(),
            changing: tokio::sync::Mutex::new(()),
            sending,
            network,
            leader_messages: Arc::default(),
            snapshot_turns: common.snapshot_turns.clone(),
            runtime: common.runtime.clone(),
            is_failed: Arc::default(),
            running: Mutex::new(Some(Running { maintenance: None, leader_watch })),
        };
        Ok((group, leading))
    }

    /// Starts the group. It counts as failed if its companion task `companion` exits.
    pub fn run(&self, companion: JoinHandle<()>) {
        let consensus = self.runtime.consensus.enter();
        self.raft.run();
        drop(consensus);
        let maintenance = Maintenance {
            raft: self.raft.clone(),
            machine: self.machine.clone(),
            log: self.log.clone(),
            turns: self.snapshot_turns.clone(),
            sending: self.sending.clone(),
            snapshots: self.snapshots.clone(),
            tuning: self.tuning.clone(),
            guard: self.guard.clone(),
            companion,
            is_failed: self.is_failed.clone(),
        };
        if let Some(running) = &mut *self.running.lock().expect("lock poisoned") {
            running.maintenance = Some(self.runtime.background.spawn(maintenance.run()));
        }
    }

    /// Initializes an empty group on a bootstrap node. If this node is the only voter, starts an election without
    /// waiting for the timeout.
    pub async fn begin(&self, common: &Common) -> Result<(), ShardError> {
        let failed = |reason: String| ShardError::Raft { shard: self.id, reason };
        let is_empty = !self.raft.is_initialized().await.map_err(|error| failed(error.to_string()))?;
        if is_empty && common.is_founding {
            let members = BTreeMap::from([(self.me.0, Node { name: common.config.node_name.clone() })]);
            return self.raft.initialize(members).await.map_err(|error| failed(error.to_string()));
        }
        if self.guard.left_at().is_none() && self.is_alone().await? {
            self.raft.trigger().elect(false).await.map_err(|error| failed(error.to_string()))?;
        }
        Ok(())
    }

    /// Whether this node is the only voter.
    pub(crate) async fn is_alone(&self) -> Result<bool, ShardError> {
        let me = self.me.0;
        let is_alone = self.raft.with_raft_state(move |state| state.membership_state.effective().voter_ids().eq([me]));
        is_alone.await.map_err(|error| ShardError::Raft { shard: self.id, reason: error.to_string() })
    }

    /// The group's other voters and learners.
    pub(crate) async fn other_nodes(&self) -> Result<Vec<NodeId>, ShardError> {
        let me = self.me;
        let nodes = self.raft.with_raft_state(move |state| {
            state.membership_state.effective().nodes().map(|(node, _)| NodeId(*node)).filter(|node| *node != me).collect()
        });
        nodes.await.map_err(|error| ShardError::Raft { shard: self.id, reason: error.to_string() })
    }

    /// Reads openraft's metrics. `read` must be quick, because it blocks openraft.
    pub(crate) fn with_metrics<T>(&self, read: impl FnOnce(&Metrics) -> T) -> T {
        read(&self.raft.metrics().borrow_watched())
    }

    /// The endpoint for incoming Raft messages.
    pub fn endpoint(&self) -> GroupEndpoint {
        let leader_messages = self.leader_messages.clone();
        GroupEndpoint {
            raft: self.raft.clone(),
            snapshots: self.snapshots.clone(),
            guard: self.guard.clone(),
            network: self.network.clone(),
            leader_messages,
        }
    }

    /// Whether the group has failed permanently.
    pub(crate) fn is_failed(&self) -> bool {
        self.is_failed.load(Ordering::Acquire) || self.machine.is_broken()
    }

    /// Marks the group as failed for a reason outside openraft.
    pub fn fail(&self) {
        self.is_failed.store(true, Ordering::Release);
    }

    /// The cause of the failure, if the group has failed.
    pub fn failure(&self) -> Option<String> {
        if !self.is_failed() {
            return None;
        }
        let state = self.with_metrics(|metrics| metrics.running_state.clone());
        Some(state.err().map_or_else(|| "a task of the group panicked".to_owned(), |fatal| fatal.to_string()))
    }

    /// Stops openraft and the maintenance task. Idempotent. After a timeout, the shutdown continues in the background
    /// (see [`RaftGroup::has_ended`]).
    pub async fn stop(&self, timeout: Duration) {
        let Some(Running { maintenance, leader_watch }) = self.running.lock().expect("lock poisoned").take() else { return };
        if let Some(maintenance) = maintenance {
            maintenance.abort();
        }
        if !self.has_ended(timeout).await {
            warn!(shard = group_name(self.id), "the group did not stop in time");
        }
        leader_watch.abort();
        // A snapshot build may outlive the group.
        let snapshots = self.snapshots.clone();
        let closing = blocking::run(move || snapshots.close());
        if tokio::time::timeout(timeout, closing).await.is_err() {
            warn!(shard = group_name(self.id), "a snapshot was still being written when the group stopped");
        }
    }

    /// Shuts openraft down and returns whether it finished within `timeout`. A slow disk delays the shutdown.
    pub async fn has_ended(&self, timeout: Duration) -> bool {
        matches!(tokio::time::timeout(timeout, self.raft.shutdown()).await, Ok(Ok(())))
    }
}

/// Watches the term in which this node leads, if any. `Raft::on_leader_change` would wake a task several times per
/// entry, because it watches all metrics.
fn watch_leadership(id: ShardId, raft: &Raft, runtime: &Runtime) -> (JoinHandle<()>, watch::Receiver<Option<u64>>) {
    let (sender, leading) = watch::channel(None);
    let elections = counter!(names::SHARD_ELECTIONS_TOTAL, "shard" => group_name(id));
    let mut metrics = raft.server_metrics();
    let handle = runtime.consensus.spawn(async move {
        loop {
            let term = {
                let server = metrics.borrow_and_update();
                let leader = server.vote.leader_id;
                (server.state.is_leader() && server.vote.committed && leader.voted_for == server.id).then_some(leader.term)
            };
            if sender.send_if_modified(|current| std::mem::replace(current, term) != term) && term.is_some() {
                elections.increment(1);
            }
            if metrics.changed().await.is_err() {
                break;
            }
        }
        // openraft reports no last state if it panics.
        sender.send_replace(None);
    });
    (handle, leading)
}

/// A group's stored state, as loaded at startup.
struct Opened {
    log: GroupLog,
    leftover: Range<u64>,
    snapshots: Arc<SnapshotStore>,
    restored: Option<SnapshotMeta>,
    guard: RejoinGuard,
}

/// Where a group's initial state comes from.
#[derive(Clone, Copy)]
pub enum Source {
    /// The data directory. An in-memory group starts empty.
    Stored,
    /// Like `Stored`, for a replica that was wiped in this process.
    Emptied(Emptied),
    /// The group only stands in for a damaged replica. It never reads the disk and must not receive messages.
    Nothing,
}

/// The state that a replica keeps when it is wiped.
#[derive(Clone, Copy)]
pub struct Emptied {
    pub vote: Option<Vote>,
    /// The group's log position when this node left.
    pub left_at: LeftAt,
}

impl Opened {
    /// Reads and verifies the log and the snapshot. Blocks.
    fn open(id: ShardId, state: &GroupState, source: Source, common: &Common) -> Result<Opened, ShardError> {
        let (Some(disk), Some(data_dir), Source::Stored | Source::Emptied(_)) = (&common.disk, &common.config.data_dir, source) else {
            let emptied = if let Source::Emptied(emptied) = source { Some(emptied) } else { None };
            let vote = emptied.and_then(|emptied| emptied.vote);
            let (log, snapshots) = (GroupLog::in_memory(id, vote), state.complete(SnapshotStore::in_memory(id), common)?);
            let guard = RejoinGuard::in_memory(emptied.map(|emptied| emptied.left_at));
            return Ok(Opened { log, leftover: 0..0, snapshots, restored: None, guard });
        };
        let folder = snapshot_folder(data_dir, id);
        let staging = folder.with_extension(STAGING_EXTENSION);
        files::remove_folder(&staging).map_err(|source| ShardError::Io { what: "removing", path: staging, source })?;
        let (snapshots, restored) = SnapshotStore::open(id, &folder, state.content().as_ref())?;
        let (log, leftover) = GroupLog::load(id, disk.clone(), common.config.tuning.tail_bytes_max)?;
        let restored_to = restored.as_ref().and_then(|meta| meta.last_log_id);
        if is_behind(log.shared().vote(), restored_to) {
            return Err(Recovery { path: &data_dir.join("log") }.vote_is_behind(id));
        }
        let (purged, first_kept) = (log.shared().purged(), log.shared().kept().start);
        match first_kept.checked_sub(1) {
            // After a restore, even a log that was never purged starts after a snapshot.
            Some(before) if restored_to < purged || restored_to.is_none_or(|restored| restored.index < before) => {
                Err(ShardError::SnapshotMissing { path: snapshots.path(), shard: id, purged: before })
            }
            _ => {
                let (snapshots, guard) = (state.complete(snapshots, common)?, RejoinGuard::open(id, Some(data_dir))?);
                Ok(Opened { log, leftover, snapshots, restored, guard })
            }
        }
    }
}
