//! Starts and stops a node's Raft groups and routes each command to its shard.
//!
//! Every node runs a group for every shard. Each group's membership determines which nodes hold a replica.
//!
//! The other files hold the work that spans groups:
//!
//! - Requests: `service` dispatches Raft messages, `read` serves linearizable reads, `export` streams backups, and
//!   `state_hash` hashes replicas for comparison.
//! - Placement: `ownership` reports and changes it, `hand_over` moves all leaders away, and `wipe` deletes a replica.
//! - Background tasks: `upkeep` frees memory, `rewrite` removes erased users from files, and `healing` repairs damage.

mod service;
mod read;
mod export;
mod state_hash;
mod ownership;
mod hand_over;
pub(super) mod wipe;
mod upkeep;
mod rewrite;
mod healing;

use std::iter::once;
use std::path::PathBuf;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use futures_util::future::join_all;
use tokio::sync::{Semaphore, watch};
use tokio::task::AbortHandle;
use tracing::{error, info};

use self::healing::scrub;
use self::service::RaftService;
use super::backup::restore::OUTCOMES_MOVED_BY;
use super::config::ShardsConfig;
use super::data_dir::home::Home;
use super::data_dir::identity::Identity;
use super::erasure::Erasures;
use super::error::ShardError;
use super::group::advance_pace::NodeAdvances;
use super::group::commit_clock::CommitClock;
use super::group::groups::{Groups, Slot};
use super::group::meta_group::MetaGroup;
use super::group::queue::Queue;
use super::group::raft_group::{Common, raft_config};
use super::group::shard_group::{Group, StartState};
use super::hash;
use super::revocations::Journal;
use super::state::replicated::Replicated;
use super::state::spill::OutcomeFiles;
use super::types::group_name;
use crate::interfaces::peers::{NodeId, Peers, Serve};
use crate::interfaces::{Done, EffectSink, Propose, ProposeError};
use crate::ledger::model::ids::{ShardId, UserId};
use crate::ledger::model::time::LedgerTime;
use crate::ledger::model::version::Version;
use crate::ledger::model::window::Window;
use crate::ledger::{Command, Ledger};
use crate::runtime::Runtime;
use crate::runtime::admission::overload::Overload;
use crate::util::blocking;
use crate::util::clock;

/// The number of groups that load their state concurrently. Each needs up to about 16 MiB of buffers.
const LOADS_MAX: usize = 8;

/// The dependencies of [`Shards`].
pub struct ShardPorts {
    /// Transport to the other nodes.
    pub peers: Arc<dyn Peers>,
    /// Runs the ledger effects of the shards that this node owns.
    pub effects: Arc<dyn EffectSink>,
    /// The state of the metadata group.
    pub meta: Arc<dyn Replicated>,
}

/// The shards of this node. Implements [`Propose`] and [`crate::interfaces::Read`].
pub struct Shards {
    pub(super) groups: Arc<Groups>,
    pub(super) common: Arc<Common>,
    pub(super) outcomes_changed: watch::Receiver<u64>,
    pub(super) ownership_changed: watch::Receiver<u64>,
    pub(super) read_timeout: Duration,
    /// Allows one search or sample of a shard's users at a time, because both are CPU-heavy.
    pub(super) searches: Semaphore,
    /// Limits concurrent scans of the response stores to half of the cores, but allows at least two.
    pub(super) scans: Semaphore,
    pub(super) service: Arc<RaftService>,
    /// The tasks that scrub and repair. They must not outlive the lock on the data directory.
    healing: OnceLock<Vec<AbortHandle>>,
    identity: Identity,
    pub(super) runtime: Runtime,
    home: Home,
}

impl Shards {
    /// Starts all groups and returns once they run.
    ///
    /// A bootstrap node initializes each group with itself as the only member. Any other node resumes from its stored
    /// state or waits to be added.
    ///
    /// # Errors
    /// Returns [`ShardError`] if the stored data is unusable. No group is left running.
    pub async fn start(config: ShardsConfig, home: Home, ports: ShardPorts, runtime: Runtime) -> Result<Arc<Shards>, ShardError> {
        let starting = runtime.clone();
        let started = runtime.consensus.spawn(async move { start(config, home, ports, starting).await }).await;
        started.map_err(|error| ShardError::Raft { shard: ShardId(0), reason: error.to_string() })?
    }

    /// This node's identity.
    #[must_use]
    pub fn identity(&self) -> &Identity {
        &self.identity
    }

    /// The ID of this node's cluster.
    #[must_use]
    pub fn cluster_id(&self) -> &str {
        &self.identity.cluster_id
    }

    /// This node's globally unique ID.
    #[must_use]
    pub fn node_uuid(&self) -> &str {
        &self.identity.node_uuid
    }

    /// This node's Raft ID.
    #[must_use]
    pub fn node_id(&self) -> NodeId {
        self.identity.node_id
    }

    /// The number of syncs over the lifetime of this node's log. `None` with in-memory storage.
    #[must_use]
    pub fn sync_count(&self) -> Option<Arc<AtomicU64>> {
        self.home.sync_count()
    }

    /// How long the log has been waiting for the disk. Zero while nothing is being written.
    #[must_use]
    pub(crate) fn disk_wait(&self) -> Duration {
        self.common.disk.as_ref().map_or(Duration::ZERO, |disk| disk.committer.busy_for())
    }

    /// Reads this node's replica of a shard's ledger. Returns `None` instead of waiting for the ledger's lock.
    pub(crate) fn try_read_ledger<T>(&self, shard: ShardId, read: impl FnOnce(&Ledger) -> T) -> Option<T> {
        self.groups.peek(shard)?.ledger.try_read(read)
    }

    /// The handler for [`crate::interfaces::peers::Service::Raft`] messages from other nodes.
    #[must_use]
    pub fn raft_service(&self) -> Arc<dyn Serve> {
        self.service.clone()
    }

    /// The metadata group.
    #[must_use]
    pub fn meta(&self) -> &Arc<MetaGroup> {
        &self.groups.meta
    }

    /// Waits until this node leads all groups. Use only when it is their only member.
    ///
    /// # Errors
    /// Returns [`ShardError::NotReady`] on timeout, or the error of a failed group.
    pub async fn wait_until_led(&self, timeout: Duration) -> Result<(), ShardError> {
        self.groups.meta.wait_until_led(timeout).await?;
        let groups: Vec<_> = self.groups.iter().collect();
        for ready in join_all(groups.iter().map(|group| group.wait_until_served(timeout))).await {
            ready?;
        }
        Ok(())
    }

    /// The highest rule version among this node's ledgers, ignoring any that panicked.
    #[must_use]
    pub fn version(&self) -> Version {
        self.groups.iter().filter_map(|group| group.ledger.version()).max().unwrap_or_default()
    }

    /// Whether this node has data, and none of its ledgers has reached the oldest rules under which a shard serves.
    #[must_use]
    pub(crate) fn is_unswitched(&self) -> bool {
        // Every command sets the ledger time.
        let has_data = self.groups.iter().any(|group| group.ledger.read(|ledger| ledger.now().0 > 0));
        has_data && self.version() < Version::OLDEST_SERVED
    }

    /// Returns `false` if any group has failed permanently, in which case the process must exit.
    #[must_use]
    pub fn is_sound(&self) -> bool {
        !self.groups.meta.is_failed() && !self.groups.iter().any(|group| group.core.is_failed())
    }

    /// Whether this cluster was created by a restore, which shows in its outcome numbers. Returns `None` if shard 0
    /// cannot be read without waiting.
    #[must_use]
    pub(crate) fn is_restored(&self) -> Option<bool> {
        self.groups.peek(ShardId(0))?.ledger.try_read(|ledger| ledger.outcomes().last() >= OUTCOMES_MOVED_BY.start)
    }

    /// Describes this node's damaged files, with their shards. Does not block.
    #[must_use]
    pub fn damage(&self) -> Vec<String> {
        let shards: Vec<_> = self.groups.iter().collect();
        let cores = shards.iter().map(|group| &group.core).chain(once(&self.groups.meta.core));
        cores.filter_map(|core| Some(format!("shard {}: {}", group_name(core.id), core.snapshots.damage()?))).collect()
    }

    /// Returns the folders of data that was set aside and may hold erased users. Does not block.
    pub(crate) fn folders_blocking_erasure(&self) -> Vec<PathBuf> {
        self.common.erasures.blocked().into_iter().map(|(folder, _)| folder).collect()
    }

    /// Returns the revocations that this node has stored. `None` with in-memory storage.
    pub(crate) fn revocations(&self) -> Option<Arc<Journal>> {
        self.common.erasures.journal.clone()
    }

    /// Rejects new commands, completes those in flight, stops all groups, syncs the log and unlocks the data directory.
    /// Each step has a timeout.
    pub async fn stop(self: Arc<Self>) {
        let runtime = self.runtime.clone();
        if let Err(error) = runtime.consensus.spawn(async move { self.stop_all().await }).await {
            error!(%error, "failed to stop shards");
        }
    }

    async fn stop_all(&self) {
        let timeout = stop_timeout(&self.common.config);
        self.healing.get().into_iter().flatten().for_each(AbortHandle::abort);
        let groups: Vec<_> = self.groups.iter().collect();
        join_all(groups.iter().map(|group| group.stop(timeout))).await;
        self.groups.meta.stop(timeout).await;
        self.home.close(timeout).await;
        info!("shards stopped");
    }

    /// Returns the node's overload state, to which the shards report their delays.
    pub(crate) fn overload(&self) -> &Arc<Overload> {
        &self.common.advances.overload
    }

    pub(super) fn count(&self) -> u16 {
        u16::try_from(self.groups.shards.len()).expect("shard count fits in u16")
    }

    /// Adds a command to the queue of its user's shard. A command without a user is rejected.
    fn enqueue(&self, command: Command, done: Done, push: fn(&Queue, Command, Done)) {
        match command.user().and_then(|user| self.groups.peek(hash::shard_of(user, self.count()))) {
            Some(group) => push(&group.queue, command, done),
            None => done(Err(ProposeError::Unavailable)),
        }
    }
}

impl Propose for Shards {
    fn propose(&self, command: Command, done: Done) {
        self.enqueue(command, done, Queue::push);
    }

    fn propose_page_view(&self, command: Command, done: Done) {
        self.enqueue(command, done, Queue::push_page_view);
    }

    fn preview_quiet(&self, command: &Command) -> Option<(Window, LedgerTime)> {
        let group = self.groups.peek(hash::shard_of(command.user()?, self.count()))?;
        // The ledger is current unless another leader was elected without a timeout. This owner knows of a transfer. It
        // cannot know of a mistaken succession, so a new owner accepts no sign-out until this period has passed.
        let owned =
            group.owned().filter(|owned| Duration::from_millis(owned.quorum_age_ms) < group.core.network.timeouts.early_welcome())?;
        if owned.term <= group.core.network.transferred_term.load(Ordering::Acquire) {
            return None;
        }
        group.ledger.try_read(|ledger| {
            // An estimate of the next entry's timestamp.
            let at = ledger.now().max(LedgerTime(clock::cluster_ms()));
            Some((ledger.quiet_window(command, at)?, at))
        })?
    }

    fn propose_quiet(&self, command: Command, done: Done) {
        self.enqueue(command, done, Queue::push_quiet);
    }

    fn flush_quiet(&self, user: &UserId) {
        if let Some(group) = self.groups.peek(hash::shard_of(user, self.count())) {
            group.queue.release();
        }
    }

    fn propose_to(&self, shard: ShardId, command: Command, done: Done) {
        match self.groups.peek(shard) {
            Some(group) if command.user().is_none() => group.queue.push(command, done),
            _ => done(Err(ProposeError::Unavailable)),
        }
    }
}

fn scans_max() -> usize {
    // The simulation must not depend on the machine.
    let cores = if clock::is_simulated() { 1 } else { std::thread::available_parallelism().map_or(1, usize::from) };
    (cores / 2).max(2)
}

fn stop_timeout(config: &ShardsConfig) -> Duration {
    Duration::from_millis(config.tuning.stop_timeout_ms)
}

async fn start(config: ShardsConfig, home: Home, ports: ShardPorts, runtime: Runtime) -> Result<Arc<Shards>, ShardError> {
    config.validate()?;
    let identity = home.identity().ok_or(ShardError::NoCluster)?;
    let timeout = stop_timeout(&config);
    match open(config, &home, ports, &identity, runtime.clone()).await {
        Ok(opened) => Ok(assemble(opened, home, identity, runtime)),
        Err(error) => {
            home.close(timeout).await;
            Err(error)
        }
    }
}

/// The running groups, before they are assembled into [`Shards`].
struct OpenedGroups {
    common: Arc<Common>,
    groups: Groups,
    outcomes_changed: watch::Receiver<u64>,
    ownership_changed: watch::Receiver<u64>,
}

async fn open(
    config: ShardsConfig,
    home: &Home,
    ports: ShardPorts,
    identity: &Identity,
    runtime: Runtime,
) -> Result<OpenedGroups, ShardError> {
    let started_at = clock::monotonic();
    if identity.shards != config.shard_count {
        let path = config.data_dir.clone().unwrap_or_default();
        return Err(ShardError::ShardCount { path, stored: identity.shards, configured: config.shard_count });
    }
    let (outcomes_sender, outcomes_changed) = watch::channel(0);
    let (ownership_sender, ownership_changed) = watch::channel(0);
    let ShardPorts { peers, effects, meta } = ports;
    let common = Arc::new(Common {
        runtime,
        advances: NodeAdvances::default(),
        commit_clock: Arc::new(CommitClock::new(&config.tuning)),
        raft: raft_config(&config.tuning)?,
        me: identity.node_id,
        is_founding: home.is_founding(),
        disk: home.open_log().await?,
        peers,
        effects,
        outcomes_changed: Arc::new(outcomes_sender),
        ownership_changed: Arc::new(ownership_sender),
        outcome_files: home.spill_folder().map(OutcomeFiles::in_folder),
        load_turns: Semaphore::new(LOADS_MAX),
        snapshot_turns: Arc::new(Semaphore::new(1)),
        version_mismatch_log: Arc::default(),
        erasures: Arc::new(Erasures::open(config.data_dir.as_deref())?),
        config,
    });
    let groups = start_groups(meta, &common).await?;
    let took_ms = clock::monotonic().saturating_duration_since(started_at).as_millis() as u64;
    let (shards, node_id, cluster_id) = (groups.shards.len(), identity.node_id.0, &identity.cluster_id);
    info!(shards, node_id, cluster_id, took_ms, "shards started");
    Ok(OpenedGroups { common, groups, outcomes_changed, ownership_changed })
}

async fn start_groups(meta: Arc<dyn Replicated>, common: &Arc<Common>) -> Result<Groups, ShardError> {
    let timeout = stop_timeout(&common.config);
    let meta = MetaGroup::start(meta, common).await?;
    // A single node has no peer to repair from. It fails here, so that the operator restores a backup.
    let has_peers = meta.core.other_nodes().await.is_ok_and(|nodes| !nodes.is_empty());
    let start_state = if has_peers { StartState::MayBeDamaged } else { StartState::First };
    let starts = (0..common.config.shard_count).map(|shard| Group::start(ShardId(shard), start_state, common.clone()));
    let (mut started, mut first_error) = (Vec::new(), None);
    for result in join_all(starts).await {
        match result {
            Ok(group) => started.push(group),
            Err(error) => first_error = first_error.or(Some(error)),
        }
    }
    match first_error {
        None => Ok(Groups { shards: started.into_iter().map(Slot::new).collect(), meta: Arc::new(meta) }),
        Some(error) => {
            join_all(started.iter().map(|group| group.stop(timeout))).await;
            meta.stop(timeout).await;
            Err(error)
        }
    }
}

fn assemble(opened: OpenedGroups, home: Home, identity: Identity, runtime: Runtime) -> Arc<Shards> {
    let OpenedGroups { common, groups, outcomes_changed, ownership_changed } = opened;
    let groups = Arc::new(groups);
    let service = Arc::new(RaftService::new(groups.clone(), runtime.clone()));
    let read_timeout = Duration::from_millis(common.config.tuning.read_timeout_ms);
    let shards = Shards {
        groups,
        common,
        outcomes_changed,
        ownership_changed,
        read_timeout,
        searches: Semaphore::new(1),
        scans: Semaphore::new(scans_max()),
        service,
        healing: OnceLock::new(),
        identity,
        runtime,
        home,
    };
    let shards = Arc::new(shards);
    let background = &shards.runtime.background;
    if shards.common.outcome_files.is_some() {
        background.spawn(upkeep::spill_all(Arc::downgrade(&shards.groups)));
    }
    background.spawn(upkeep::tidy_all(Arc::downgrade(&shards.groups)));
    let erase_within = Duration::from_millis(shards.common.config.tuning.erase_within_ms);
    background.spawn(rewrite::report_age(Arc::downgrade(&shards.common.erasures), erase_within));
    background.spawn(rewrite::rewrite_when_due(Arc::downgrade(&shards.groups), Arc::downgrade(&shards.common), erase_within));
    if shards.common.config.data_dir.is_some() {
        let every = Some(shards.common.config.tuning.scrub_every_ms).filter(|ms| *ms > 0).map(Duration::from_millis);
        let scrubbing = every.map(|every| background.spawn(scrub::scrub_all(Arc::downgrade(&shards.groups), every)));
        let tasks = scrubbing.into_iter().chain([background.spawn(healing::heal_all(Arc::downgrade(&shards)))]);
        shards.healing.get_or_init(|| tasks.map(|task| task.abort_handle()).collect());
    }
    if shards.common.is_founding {
        background.spawn(record_bootstrap(Arc::downgrade(&shards)));
    }
    shards
}

/// Records that bootstrap is complete once all groups are on disk, retrying until the write succeeds. From then on, a
/// missing log counts as data loss.
async fn record_bootstrap(shards: std::sync::Weak<Shards>) {
    const POLL_INTERVAL: Duration = Duration::from_millis(100);
    let (mut was_led, mut has_failed) = (false, false);
    while let Some(shards) = shards.upgrade() {
        // Leading once is enough. Leadership may have moved by the time the write succeeds.
        was_led = was_led || shards.wait_until_led(POLL_INTERVAL).await.is_ok();
        if was_led {
            match blocking::run(move || shards.home.founded()).await {
                Ok(Err(error)) if !has_failed => {
                    error!(%error, "failed to record that bootstrap is complete; retrying");
                    has_failed = true;
                }
                Ok(Err(_)) => {}
                Ok(Ok(())) | Err(_) => return,
            }
        } else if !shards.is_sound() {
            return;
        } else {
            drop(shards);
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}
