//! A shard's ledger behind a lock. The state machine writes it; readers and the proposer read it.
//!
//! The lock is held for one entry or one read, never across I/O, an await or work that grows with the ledger.

use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, LazyLock, Mutex, MutexGuard};
use std::{io, mem};

use metrics::{Counter, counter};
use tokio::sync::watch;
use tracing::warn;

use super::content::{Content, DetachedState, Frozen, Proposed, Rebuild};
use super::spill::{self, OutcomeFiles};
use crate::ledger::model::time::LedgerTime;
use crate::ledger::model::version::Version;
use crate::ledger::outcomes::outcome::OutcomeKind;
use crate::ledger::responses::revocation::Revocation;
use crate::ledger::responses::{StorageEffects, StoreChange};
use crate::ledger::storage::snapshot::{Restore, View};
use crate::ledger::{Applied, Command, Ledger};
use crate::shard::snapshot::format::ReadError;
use crate::shard::types::{Data, Replies};
use crate::telemetry::names;
use crate::util::clock;
use crate::util::throttle::LogThrottle;

/// The value of `next_due` when no timer is pending.
const NEVER: u64 = u64::MAX;

pub struct LedgerCell {
    ledger: Mutex<Ledger>,
    /// Cached time of the ledger's next timer, readable without the lock.
    next_due: AtomicU64,
    /// Cached number of users, for the heartbeats of the node.
    user_count: AtomicU64,
    /// Monotonic time at which the ledger's time was last updated on this node.
    time_updated_ms: AtomicU64,
    /// Monotonic time at which a snapshot last replaced the ledger.
    restored_ms: AtomicU64,
    /// The last outcome signalled through `outcomes_changed`.
    last_signalled_outcome: AtomicU64,
    /// Changes whenever any shard has new outcomes.
    outcomes_changed: Arc<watch::Sender<u64>>,
    /// Outcomes of the commands that this process proposed, by [`OutcomeKind`]. Shared by all shards.
    outcome_counters: [Counter; OutcomeKind::ALL.len()],
    /// Numbered changes that the response store has not taken yet. The state machine drains them after a few entries.
    response_changes: Mutex<Vec<NumberedChange>>,
    /// Whether a user was erased since the last call to [`LedgerCell::take_erasure`].
    has_erased: AtomicBool,
    /// The revocations that the node has not stored yet.
    revocations: Mutex<Vec<Revocation>>,
    /// `None` keeps all outcomes on the heap.
    outcome_files: Option<Arc<OutcomeFiles>>,
}

/// A change for the response store, with the time and the rules under which the ledger emitted it.
pub(crate) struct NumberedChange {
    pub sequence: u64,
    pub change: StoreChange,
    pub at: LedgerTime,
    pub version: Version,
}

/// Shared by all shards, which tend to evict at the same time.
static EVICTION_WARNINGS: LazyLock<LogThrottle> = LazyLock::new(LogThrottle::default);

impl LedgerCell {
    /// Creates an empty ledger.
    pub fn new(outcomes_changed: Arc<watch::Sender<u64>>) -> LedgerCell {
        LedgerCell {
            ledger: Mutex::new(Ledger::default()),
            next_due: AtomicU64::new(NEVER),
            user_count: AtomicU64::new(0),
            time_updated_ms: AtomicU64::new(clock::monotonic_ms()),
            restored_ms: AtomicU64::new(0),
            last_signalled_outcome: AtomicU64::new(0),
            outcomes_changed,
            outcome_counters: OutcomeKind::ALL.map(|what| counter!(names::OUTCOMES_TOTAL, "outcome" => what.as_str())),
            response_changes: Mutex::default(),
            has_erased: AtomicBool::new(false),
            revocations: Mutex::default(),
            outcome_files: None,
        }
    }

    /// Makes the ledger spill its outcomes, including those of the snapshots that it loads.
    pub(crate) fn spilling_to(self, outcome_files: Option<Arc<OutcomeFiles>>) -> LedgerCell {
        LedgerCell { outcome_files, ..self }
    }

    /// Calls `read` with the ledger locked.
    pub fn read<T>(&self, read: impl FnOnce(&Ledger) -> T) -> T {
        read(&self.ledger())
    }

    /// Like [`LedgerCell::read`], but returns `None` instead of waiting for the lock.
    pub fn try_read<T>(&self, read: impl FnOnce(&Ledger) -> T) -> Option<T> {
        self.ledger.try_lock().ok().map(|ledger| read(&ledger))
    }

    /// The ledger's rule version, or `None` if an apply has panicked.
    pub fn version(&self) -> Option<Version> {
        self.ledger.lock().ok().map(|ledger| ledger.settings().version)
    }

    /// Moves outcomes from the heap to a file, if enough have accumulated. Blocks.
    pub(crate) fn spill(&self) {
        let Some(files) = &self.outcome_files else { return };
        let copies = files.copy_or_warn(self.read(spill::due_segments));
        self.ledger().outcomes_spilled(copies);
    }

    /// See [`OutcomeFiles::is_overdue`].
    pub(crate) fn is_spill_overdue(&self) -> bool {
        self.outcome_files.as_ref().is_some_and(|files| files.is_overdue(&self.ledger()))
    }

    /// Copies all spilled outcomes to a new file. This frees the old files, which may still hold outcomes that were
    /// replaced when a user was erased. Blocks.
    pub(crate) fn rewrite_outcome_files(&self) -> io::Result<()> {
        let in_files = self.read(|ledger| ledger.outcomes().in_files());
        let Some(files) = self.outcome_files.as_ref().filter(|_| !in_files.is_empty()) else { return Ok(()) };
        let copies = files.copy(in_files)?;
        self.ledger().outcomes_spilled(copies);
        Ok(())
    }

    /// Whether there are response changes, an erasure, revocations or overdue outcomes to write.
    pub(crate) fn has_storage_effects(&self) -> bool {
        let has_erased = self.has_erased.load(Ordering::Acquire);
        has_erased || !self.response_changes().is_empty() || !self.revocations().is_empty() || self.is_spill_overdue()
    }

    /// Returns the response changes since the last call.
    pub(crate) fn take_response_changes(&self) -> Vec<NumberedChange> {
        mem::take(&mut self.response_changes())
    }

    /// Returns whether a user was erased since the last call.
    pub(crate) fn take_erasure(&self) -> bool {
        self.has_erased.swap(false, Ordering::AcqRel)
    }

    /// Returns the revocations since the last call.
    pub(crate) fn take_revocations(&self) -> Vec<Revocation> {
        mem::take(&mut self.revocations())
    }

    fn revocations(&self) -> MutexGuard<'_, Vec<Revocation>> {
        self.revocations.lock().expect("lock poisoned")
    }

    fn response_changes(&self) -> MutexGuard<'_, Vec<NumberedChange>> {
        self.response_changes.lock().expect("lock poisoned")
    }

    /// Applies a command and queues its storage effects. Adds what the limits have evicted or reduced to `losses`.
    fn apply_command(&self, ledger: &mut Ledger, command: Command, at: LedgerTime, losses: &mut Losses) -> Applied {
        let first_sequence = ledger.response_sequence() + 1;
        let applied = ledger.apply(command, at);
        let StorageEffects { responses, has_erased, revocations, evicted_outcomes, reduced_outcomes, evicted_late_records } =
            ledger.take_storage_effects();
        if !responses.is_empty() {
            let version = ledger.settings().version;
            let numbered = (first_sequence..).zip(responses);
            self.response_changes().extend(numbered.map(|(sequence, change)| NumberedChange { sequence, change, at: applied.at, version }));
        }
        if !revocations.is_empty() {
            self.revocations().extend(revocations);
        }
        if has_erased {
            self.has_erased.store(true, Ordering::Release);
        }
        losses.evicted += evicted_outcomes;
        losses.reduced += reduced_outcomes;
        losses.late_records += evicted_late_records;
        applied
    }

    /// The time of the ledger's next timer.
    pub fn next_due(&self) -> Option<LedgerTime> {
        match self.next_due.load(Ordering::Acquire) {
            NEVER => None,
            due => Some(LedgerTime(due)),
        }
    }

    /// The number of users. Does not take the lock.
    pub(crate) fn user_count(&self) -> u64 {
        self.user_count.load(Ordering::Relaxed)
    }

    /// Returns the ledger's time, and the monotonic time in ms at which it was last updated on this node.
    pub fn time(&self) -> (LedgerTime, u64) {
        let ledger = self.ledger();
        (ledger.now(), self.time_updated_ms.load(Ordering::Acquire))
    }

    /// The monotonic time in ms at which a snapshot last replaced the ledger, or 0.
    pub(crate) fn restored_ms(&self) -> u64 {
        self.restored_ms.load(Ordering::Acquire)
    }

    fn ledger(&self) -> MutexGuard<'_, Ledger> {
        self.ledger.lock().expect("ledger lock poisoned by a panic during apply")
    }

    /// Updates the cached values. The caller holds the lock.
    fn update_cache(&self, ledger: &Ledger) {
        self.time_updated_ms.store(clock::monotonic_ms(), Ordering::Release);
        self.user_count.store(ledger.counts().users, Ordering::Relaxed);
        self.next_due.store(ledger.next_due().map_or(NEVER, |due| due.0), Ordering::Release);
    }
}

/// The ledger's lifetime outcome counts, by kind.
fn totals(ledger: &Ledger) -> [u64; OutcomeKind::ALL.len()] {
    OutcomeKind::ALL.map(|what| ledger.outcomes().total(what))
}

/// The numbers of outcomes and late records that limits affected in one entry.
#[derive(Default)]
struct Losses {
    evicted: u64,
    reduced: u64,
    late_records: u64,
}

fn report_late_records(count: u64) {
    static WARNINGS: LogThrottle = LogThrottle::new();
    if count == 0 {
        return;
    }
    counter!(names::LATE_RECORDS_EVICTED_TOTAL).increment(count);
    if WARNINGS.is_due() {
        warn!(count, "evicting the records for late answers early; hint: raise limits.ledger_bytes_per_shard or limits.records_per_user");
    }
}

fn report_reduction(count: u64) {
    static WARNINGS: LogThrottle = LogThrottle::new();
    if count == 0 {
        return;
    }
    counter!(names::VISITOR_OUTCOMES_REDUCED_TOTAL).increment(count);
    if WARNINGS.is_due() {
        warn!("visitors fill half of a shard's outcome feed, so their new outcomes have no data; hint: raise outcomes.max_bytes");
    }
}

fn report_eviction(count: u64) {
    if count == 0 {
        return;
    }
    counter!(names::OUTCOMES_EVICTED_TOTAL).increment(count);
    if EVICTION_WARNINGS.is_due() {
        warn!(
            count,
            "outcome feed is full and evicts outcomes before outcomes.keep; hint: raise outcomes.max_bytes or lower outcomes.keep"
        );
    }
}

impl Content for LedgerCell {
    fn apply(&self, data: Data, proposed: Proposed) -> io::Result<Replies> {
        let (at, commands) = data.into_commands()?;
        let at = if mutant!(OwnClockInApply) { LedgerTime(clock::wall_ms()) } else { at };
        let mut ledger = self.ledger();
        let before = totals(&ledger);
        let mut losses = Losses::default();
        let applied = commands.into_iter().map(|command| self.apply_command(&mut ledger, command, at, &mut losses)).collect();
        if proposed == Proposed::Here {
            for ((counter, after), before) in self.outcome_counters.iter().zip(totals(&ledger)).zip(before) {
                counter.increment(after - before);
            }
            report_eviction(losses.evicted);
            report_reduction(losses.reduced);
            report_late_records(losses.late_records);
        }
        self.update_cache(&ledger);
        #[cfg(test)]
        spill::testing::record_heap_peak(&ledger);
        Ok(Replies::Applied(applied))
    }

    fn applied(&self) {
        let last = self.ledger().outcomes().last();
        if self.last_signalled_outcome.swap(last, Ordering::AcqRel) != last {
            self.outcomes_changed.send_modify(|count| *count = count.wrapping_add(1));
        }
    }

    fn freeze(&self) -> Box<dyn Frozen> {
        Box::new(self.ledger().view())
    }

    fn rebuild(&self) -> Box<dyn Rebuild> {
        let outcomes = self.outcome_files.clone().map_or(LoadedOutcomes::Keep, LoadedOutcomes::Spill);
        Box::new(Rebuilding { restore: Restore::default(), outcomes })
    }

    fn replace(&self, state: DetachedState) -> io::Result<DetachedState> {
        let DetachedState::Ledger(new) = state else {
            return Err(io::Error::other("expected a shard snapshot, found a metadata group snapshot"));
        };
        let mut ledger = self.ledger();
        self.restored_ms.store(clock::monotonic_ms(), Ordering::Release);
        self.update_cache(&new);
        Ok(DetachedState::Ledger(Box::new(mem::replace(&mut ledger, *new))))
    }

    fn is_broken(&self) -> bool {
        self.ledger.is_poisoned()
    }
}

impl Frozen for View {
    fn chunks(&self) -> Box<dyn Iterator<Item = Vec<u8>> + '_> {
        Box::new(View::chunks(self))
    }
}

/// Returns a builder that validates a whole snapshot, but drops most of its outcomes. It needs no writable folder.
pub(crate) fn rebuild_for_verification() -> Box<dyn Rebuild> {
    Box::new(Rebuilding { restore: Restore::default(), outcomes: LoadedOutcomes::Discard })
}

struct Rebuilding {
    restore: Restore,
    outcomes: LoadedOutcomes,
}

/// The handling of outcomes after each chunk. A shard's outcomes may be larger than the node's memory.
enum LoadedOutcomes {
    Keep,
    Spill(Arc<OutcomeFiles>),
    Discard,
}

impl Rebuild for Rebuilding {
    fn push(&mut self, chunk: &[u8]) -> Result<(), ReadError> {
        self.restore.push(chunk)?;
        let ledger = self.restore.ledger_mut();
        #[cfg(test)]
        spill::testing::record_heap_peak(ledger);
        match &self.outcomes {
            LoadedOutcomes::Spill(files) if files.is_overdue(ledger) => {
                ledger.outcomes_spilled(files.copy_or_warn(spill::due_segments(ledger)));
            }
            LoadedOutcomes::Discard => self.restore.discard_outcomes(),
            LoadedOutcomes::Keep | LoadedOutcomes::Spill(_) => {}
        }
        Ok(())
    }

    fn finish(self: Box<Self>) -> Result<DetachedState, ReadError> {
        Ok(DetachedState::Ledger(Box::new(self.restore.finish()?)))
    }
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use super::*;
    use crate::ledger::model::ids::{EngagementId, UserId};
    use crate::ledger::model::limits::Settings;
    use crate::ledger::outcomes::outcome::{NoticeOutcome, Outcome};
    use crate::shard::types::Batch;

    fn user(number: u64) -> UserId {
        // Long, distinct IDs keep the outcomes from compressing too well.
        UserId::parse(&format!("{:016x}{:016x}", number.wrapping_mul(0x9e37_79b9_7f4a_7c15), !number.wrapping_mul(0xbf58_476d_1ce4_e5b9)))
            .unwrap()
    }

    fn apply(cell: &LedgerCell, commands: Vec<Command>) {
        cell.apply(Data::Commands(Batch { at: LedgerTime(1_000), commands: Arc::new(commands) }), Proposed::Elsewhere).unwrap();
    }

    fn outcomes(cell: &LedgerCell) -> Vec<(u64, Outcome)> {
        cell.read(|ledger| ledger.outcomes().after(0, usize::MAX)).unwrap()
    }

    fn notice(number: u64) -> Command {
        Command::Notice { user: user(number), id: EngagementId::parse("hello").unwrap(), device: None, outcome: NoticeOutcome::Sent }
    }

    fn spilling_cell(folder: &Path) -> LedgerCell {
        let cell = LedgerCell::new(Arc::new(watch::Sender::new(0))).spilling_to(Some(OutcomeFiles::in_folder(folder.to_owned())));
        apply(&cell, vec![Command::take_over(Settings { version: Version::NEWEST, ..Settings::default() })]);
        cell
    }

    fn heap_bytes(cell: &LedgerCell) -> u64 {
        cell.read(|ledger| ledger.outcomes().packed_bytes().0)
    }

    #[test]
    fn failed_spill_keeps_outcomes_until_the_next_pass() {
        let parent = tempfile::tempdir().unwrap();
        let folder = parent.path().join("missing");
        let cell = spilling_cell(&folder);
        apply(&cell, (0..50_000).map(notice).collect());
        assert!(cell.is_spill_overdue());
        let before = heap_bytes(&cell);
        let mut rebuild = cell.rebuild();
        cell.freeze().chunks().for_each(|chunk| rebuild.push(&chunk).unwrap());
        cell.replace(rebuild.finish().unwrap()).unwrap();
        assert_eq!(heap_bytes(&cell), before);
        assert!(!cell.is_spill_overdue(), "an apply must not retry");

        std::fs::create_dir(&folder).unwrap();
        cell.spill();
        assert_eq!(heap_bytes(&cell), 0);
    }

    #[test]
    fn spilled_outcomes_can_be_read_and_erased() {
        let folder = tempfile::tempdir().unwrap();
        let cell = spilling_cell(folder.path());
        apply(&cell, (0..2_000).map(notice).collect());
        cell.spill();
        assert!(heap_bytes(&cell) > 0, "too few outcomes to spill");
        apply(&cell, (2_000..20_000).map(notice).collect());
        let before = outcomes(&cell);
        let spillable_before = cell.read(|ledger| ledger.outcomes().spillable(u64::MAX));
        cell.spill();
        assert_eq!(heap_bytes(&cell), 0);
        assert_eq!(outcomes(&cell), before);
        assert_eq!(std::fs::read_dir(folder.path()).unwrap().count(), 0, "spill files must be unnamed");

        apply(&cell, vec![Command::Forget { user: user(7) }]);
        let is_known = |cell: &LedgerCell| outcomes(cell).iter().any(|(_, outcome)| outcome.user == user(7));
        assert!(!is_known(&cell));
        // Complete a spill that started before the user was erased.
        let copies = spillable_before.into_iter().map(|outcomes| (outcomes.clone(), outcomes.packed)).collect();
        cell.ledger().outcomes_spilled(copies);
        assert!(!is_known(&cell));
    }
}
