//! The openraft state machine. Every replica applies every entry, but only the proposing node returns the replies.
//!
//! openraft calls it on the consensus lane, so everything that needs the ledger's lock moves to the apply lane.

use std::io;
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use futures_util::{Stream, TryStreamExt as _};
use metrics::{Histogram, counter, histogram};
use openraft::storage::{EntryResponder, RaftStateMachine};
use openraft::{EntryPayload, OptionalSend, RaftSnapshotBuilder, Snapshot};
use tokio::sync::watch;
use tracing::info;

use super::files::blocking;
use super::snapshot::data::SnapshotData;
use super::snapshot::store::SnapshotStore;
use super::state::content::{Content, DetachedState, Frozen, Proposed};
use super::types::{Entry, LogId, Membership, Replies, SnapshotMeta, TypeConfig, group_name};
use crate::ledger::model::ids::ShardId;
use crate::runtime::Runtime;
use crate::telemetry::names;
use crate::util::clock;

pub type Raft = openraft::Raft<TypeConfig, Machine>;

/// Number of entries applied between yields, so that a long replay does not starve other tasks.
const ENTRIES_PER_YIELD: usize = 16;

pub struct Machine {
    shared: Arc<MachineShared>,
    snapshots: Arc<SnapshotStore>,
    runtime: Runtime,
    apply_seconds: Histogram,
}

/// State shared between the state machine and the rest of the group.
pub struct MachineShared {
    shard: ShardId,
    content: Arc<dyn Content>,
    /// Held only briefly.
    marks: Mutex<Marks>,
    applied: watch::Sender<Applied>,
}

/// The last entry that was applied.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Applied {
    pub index: u64,
    /// The term in which the entry was proposed.
    pub term: u64,
}

#[derive(Default)]
struct Marks {
    last_applied: Option<LogId>,
    membership: Membership,
    /// The content is being changed and may be ahead of `last_applied`.
    is_applying: bool,
    /// The time spent on applying the entries after the last snapshot. A restart has to repeat that work.
    replay_time: Duration,
}

impl Machine {
    /// Creates a state machine. `content` must be empty or hold the snapshot described by `restored`.
    pub fn new(
        shard: ShardId,
        snapshots: Arc<SnapshotStore>,
        restored: Option<SnapshotMeta>,
        content: Arc<dyn Content>,
        runtime: Runtime,
    ) -> (Machine, Arc<MachineShared>) {
        let marks = restored.map_or_else(Marks::default, Marks::of);
        let applied = watch::Sender::new(marks.applied());
        let shared = Arc::new(MachineShared { shard, content, marks: Mutex::new(marks), applied });
        let apply_seconds = histogram!(names::APPLY_SECONDS, "shard" => group_name(shard));
        (Machine { shared: shared.clone(), snapshots, runtime, apply_seconds }, shared)
    }

    /// Runs a task that needs the ledger's lock.
    async fn on_apply_lane<T: Send + 'static>(&self, task: impl Future<Output = T> + Send + 'static) -> T {
        match self.runtime.apply.run(task).await {
            Ok(result) => result,
            Err(error) if error.is_panic() => std::panic::resume_unwind(error.into_panic()),
            // The lanes are stopping, so this task is about to be dropped too.
            Err(_) => std::future::pending().await,
        }
    }
}

async fn apply_entries(
    shared: Arc<MachineShared>,
    snapshots: Arc<SnapshotStore>,
    entries: Vec<EntryResponder<TypeConfig>>,
) -> io::Result<()> {
    for (applied_count, (entry, responder)) in entries.into_iter().enumerate() {
        if applied_count > 0 && applied_count.is_multiple_of(ENTRIES_PER_YIELD) {
            finish_batch(&shared, &snapshots).await?;
            tokio::task::yield_now().await;
        }
        // Only the proposing process has a responder, even if it has since lost leadership.
        let proposed = if responder.is_some() { Proposed::Here } else { Proposed::Elsewhere };
        let replies = shared.apply(entry, proposed)?;
        if let Some(responder) = responder {
            responder.send(replies);
        }
    }
    finish_batch(&shared, &snapshots).await
}

/// Publishes the applied index, and persists the storage effects of the entries so far. openraft reports entries as
/// applied only afterwards, so linearizable reads and snapshots see those effects.
async fn finish_batch(shared: &MachineShared, snapshots: &Arc<SnapshotStore>) -> io::Result<()> {
    shared.publish_applied();
    if !snapshots.has_storage_effects() {
        return Ok(());
    }
    let snapshots = Arc::clone(snapshots);
    blocking(move || snapshots.persist_storage_effects()).await
}

impl Marks {
    fn of(meta: SnapshotMeta) -> Marks {
        Marks { last_applied: meta.last_log_id, membership: meta.last_membership, ..Marks::default() }
    }

    fn applied(&self) -> Applied {
        self.last_applied.map_or_else(Applied::default, |last| Applied { index: last.index, term: *last.leader_id })
    }
}

impl MachineShared {
    pub fn shard(&self) -> ShardId {
        self.shard
    }

    /// The last applied entry.
    pub fn applied_index(&self) -> u64 {
        self.applied.borrow().index
    }

    /// The index of the last applied membership entry.
    pub(crate) fn members_index(&self) -> Option<u64> {
        self.marks().membership.log_id().map(|id| id.index)
    }

    /// Estimates how long a restart would take to replay the log.
    pub(crate) fn replay_time(&self) -> Duration {
        self.marks().replay_time
    }

    pub(crate) fn watch_applied(&self) -> watch::Receiver<Applied> {
        self.applied.subscribe()
    }

    /// Whether an apply has panicked.
    pub(crate) fn is_broken(&self) -> bool {
        self.content.is_broken()
    }

    fn marks(&self) -> MutexGuard<'_, Marks> {
        self.marks.lock().expect("lock poisoned")
    }

    fn apply(&self, entry: Entry, proposed: Proposed) -> io::Result<Replies> {
        let started = clock::monotonic();
        let replies = match entry.payload {
            EntryPayload::Blank => Replies::None,
            EntryPayload::Normal(data) => {
                self.marks().is_applying = true;
                self.content.apply(data, proposed)?
            }
            EntryPayload::Membership(membership) => {
                self.marks().membership = Membership::new(Some(entry.log_id), membership);
                Replies::None
            }
        };
        let mut marks = self.marks();
        (marks.last_applied, marks.is_applying) = (Some(entry.log_id), false);
        marks.replay_time += clock::monotonic().saturating_duration_since(started);
        Ok(replies)
    }

    /// Returns a view for a snapshot. It matches the metadata exactly when openraft calls this, because openraft does
    /// not apply concurrently. For other callers, the view may be one entry ahead.
    pub(crate) fn freeze(&self) -> (SnapshotMeta, Box<dyn Frozen>) {
        let marks = self.marks();
        let meta = SnapshotMeta { last_log_id: marks.last_applied, last_membership: marks.membership.clone() };
        (meta, self.content.freeze())
    }

    /// Returns the last applied index and a view at exactly that entry, or `None` during an apply. Cheap, and safe to
    /// call concurrently with openraft.
    pub(crate) fn freeze_at_entry(&self) -> Option<(u64, Box<dyn Frozen>)> {
        let marks = self.marks();
        // No apply can start while `marks` is locked.
        (!marks.is_applying && !self.is_broken()).then(|| (marks.applied().index, self.content.freeze()))
    }

    /// Replaces the content with that of a snapshot, and returns the old one.
    fn replace(&self, meta: SnapshotMeta, new: DetachedState) -> io::Result<DetachedState> {
        self.marks().is_applying = true;
        let old = self.content.replace(new)?;
        *self.marks() = Marks::of(meta);
        self.publish_applied();
        Ok(old)
    }

    fn publish_applied(&self) {
        self.content.applied();
        let applied = self.marks().applied();
        self.applied.send_replace(applied);
    }
}

impl RaftStateMachine<TypeConfig> for Machine {
    type SnapshotData = SnapshotData;
    type SnapshotBuilder = SnapshotBuilder;

    async fn applied_state(&mut self) -> Result<(Option<LogId>, Membership), io::Error> {
        let marks = self.shared.marks();
        Ok((marks.last_applied, marks.membership.clone()))
    }

    async fn apply<Strm>(&mut self, entries: Strm) -> Result<(), io::Error>
    where
        Strm: Stream<Item = Result<EntryResponder<TypeConfig>, io::Error>> + Unpin + OptionalSend,
    {
        let started = clock::monotonic();
        // openraft has already read these entries into memory.
        let entries = entries.try_collect().await?;
        self.on_apply_lane(apply_entries(self.shared.clone(), self.snapshots.clone(), entries)).await?;
        self.apply_seconds.record(clock::monotonic().saturating_duration_since(started));
        Ok(())
    }

    async fn get_snapshot_builder(&mut self) -> SnapshotBuilder {
        let shared = self.shared.clone();
        let (meta, view) = self.on_apply_lane(async move { shared.freeze() }).await;
        self.shared.marks().replay_time = Duration::ZERO;
        SnapshotBuilder { shard: self.shared.shard, meta, view: Some(view), snapshots: self.snapshots.clone() }
    }

    async fn install_snapshot(&mut self, meta: &SnapshotMeta, snapshot: SnapshotData) -> Result<(), io::Error> {
        let started = clock::monotonic();
        let (snapshots, expected, rebuild) = (self.snapshots.clone(), meta.clone(), self.shared.content.rebuild());
        let new = blocking(move || snapshots.install(&expected, snapshot, rebuild).map_err(io::Error::other)).await?;
        let (shared, installed) = (self.shared.clone(), meta.clone());
        let old = self.on_apply_lane(async move { shared.replace(installed, new) }).await?;
        // Noted again, because a rewrite that began during the installation does not cover the new snapshot's index.
        let snapshots = self.snapshots.clone();
        let responses = blocking(move || snapshots.record_erasure().map(|()| snapshots.responses().map(|store| store.count()))).await?;
        counter!(names::SNAPSHOTS_INSTALLED_TOTAL).increment(1);
        let took_ms = clock::monotonic().saturating_duration_since(started).as_millis() as u64;
        let index = self.shared.applied_index();
        info!(shard = group_name(self.shared.shard), index, responses, took_ms, "snapshot installed");
        // Dropping a whole ledger is slow.
        self.runtime.background.spawn(crate::util::blocking::run(move || drop(old)));
        Ok(())
    }

    async fn get_current_snapshot(&mut self) -> Result<Option<openraft::alias::SnapshotOf<TypeConfig, SnapshotData>>, io::Error> {
        let snapshots = self.snapshots.clone();
        let current = blocking(move || snapshots.read_current()).await?;
        Ok(current.map(|(meta, snapshot)| Snapshot { meta, snapshot }))
    }
}

/// Writes a snapshot from a frozen view while the group continues to apply entries.
pub struct SnapshotBuilder {
    shard: ShardId,
    meta: SnapshotMeta,
    view: Option<Box<dyn Frozen>>,
    snapshots: Arc<SnapshotStore>,
}

impl RaftSnapshotBuilder<TypeConfig> for SnapshotBuilder {
    type SnapshotData = SnapshotData;

    async fn build_snapshot(&mut self) -> Result<openraft::alias::SnapshotOf<TypeConfig, SnapshotData>, io::Error> {
        let started = clock::monotonic();
        let view = self.view.take().ok_or_else(|| io::Error::other("snapshot builder was already used"))?;
        let (snapshots, meta) = (self.snapshots.clone(), self.meta.clone());
        let (bytes, current) = blocking(move || Ok((snapshots.save(&meta, view.chunks())?, snapshots.read_current()?))).await?;
        let (meta, snapshot) = current.ok_or_else(|| io::Error::other("snapshot is missing after it was written"))?;
        let took = clock::monotonic().saturating_duration_since(started);
        counter!(names::SNAPSHOTS_TOTAL).increment(1);
        histogram!(names::SNAPSHOT_SECONDS).record(took);
        info!(
            shard = group_name(self.shard),
            index = meta.last_log_id.map_or(0, |last| last.index),
            bytes,
            took_ms = took.as_millis() as u64,
            "snapshot written"
        );
        Ok(Snapshot { meta, snapshot })
    }
}
