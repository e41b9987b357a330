//! A shard's ledger behind a lock. The state machine writes it; readers and the proposer read it.
//!
//! The lock is held for one entry or one read, never across I/O, an await or work that grows with the ledger.

use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, LazyLock, Mutex, MutexGuard};
use std::{io, mem};

use bytes::Bytes;
use metrics::{Counter, counter};
use tokio::sync::watch;
use tracing::warn;

use super::content::{Content, DetachedState, Frozen, Proposed, Rebuild};
use crate::ledger::model::time::LedgerTime;
use crate::ledger::model::version::Version;
use crate::ledger::outcomes::log::Spillable;
use crate::ledger::outcomes::outcome::OutcomeKind;
use crate::ledger::responses::{ResponseChange, StorageEffects};
use crate::ledger::storage::snapshot::{Restore, View};
use crate::ledger::{Applied, Command, Ledger};
use crate::shard::snapshot::format::ReadError;
use crate::shard::types::{Batch, Data, Replies};
use crate::telemetry::names;
use crate::util::clock;
use crate::util::throttle::LogThrottle;

/// The value of `next_due` when no timer is pending.
const NEVER: u64 = u64::MAX;

pub struct LedgerCell {
    ledger: Mutex<Ledger>,
    /// Cached time of the ledger's next timer, readable without the lock.
    next_due: AtomicU64,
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
    response_changes: Mutex<Vec<(u64, ResponseChange)>>,
    /// Whether a user was erased since the last call to [`LedgerCell::take_erasure`].
    has_erased: AtomicBool,
}

/// Shared by all shards, which tend to evict at the same time.
static EVICTION_WARNINGS: LazyLock<LogThrottle> = LazyLock::new(LogThrottle::default);

impl LedgerCell {
    /// Creates an empty ledger.
    pub fn new(outcomes_changed: Arc<watch::Sender<u64>>) -> LedgerCell {
        LedgerCell {
            ledger: Mutex::new(Ledger::default()),
            next_due: AtomicU64::new(NEVER),
            time_updated_ms: AtomicU64::new(clock::monotonic_ms()),
            restored_ms: AtomicU64::new(0),
            last_signalled_outcome: AtomicU64::new(0),
            outcomes_changed,
            outcome_counters: OutcomeKind::ALL.map(|what| counter!(names::OUTCOMES_TOTAL, "outcome" => what.as_str())),
            response_changes: Mutex::default(),
            has_erased: AtomicBool::new(false),
        }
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

    /// See [`Ledger::outcomes_spilled`].
    pub fn outcomes_spilled(&self, copies: Vec<(Spillable, Bytes)>) {
        self.ledger().outcomes_spilled(copies);
    }

    /// Whether there are response changes or an erasure to persist.
    pub fn has_storage_effects(&self) -> bool {
        self.has_erased.load(Ordering::Acquire) || !self.response_changes().is_empty()
    }

    /// Returns the response changes since the last call, each with its number.
    pub fn take_response_changes(&self) -> Vec<(u64, ResponseChange)> {
        mem::take(&mut self.response_changes())
    }

    /// Returns whether a user was erased since the last call.
    pub fn take_erasure(&self) -> bool {
        self.has_erased.swap(false, Ordering::AcqRel)
    }

    fn response_changes(&self) -> MutexGuard<'_, Vec<(u64, ResponseChange)>> {
        self.response_changes.lock().expect("lock poisoned")
    }

    /// Applies a command and queues its storage effects. Adds what the outcome feed has lost to `losses`.
    fn apply_command(&self, ledger: &mut Ledger, command: Command, at: LedgerTime, losses: &mut FeedLosses) -> Applied {
        let first_sequence = ledger.response_sequence() + 1;
        let applied = ledger.apply(command, at);
        let StorageEffects { responses, has_erased, evicted_outcomes, reduced_outcomes } = ledger.take_storage_effects();
        if !responses.is_empty() {
            self.response_changes().extend((first_sequence..).zip(responses));
        }
        if has_erased {
            self.has_erased.store(true, Ordering::Release);
        }
        losses.evicted += evicted_outcomes;
        losses.reduced += reduced_outcomes;
        applied
    }

    /// The time of the ledger's next timer.
    pub fn next_due(&self) -> Option<LedgerTime> {
        match self.next_due.load(Ordering::Acquire) {
            NEVER => None,
            due => Some(LedgerTime(due)),
        }
    }

    /// Returns the ledger's time, and the monotonic time in ms at which it was last updated on this node.
    pub fn time(&self) -> (LedgerTime, u64) {
        let ledger = self.ledger();
        (ledger.now(), self.time_updated_ms.load(Ordering::Acquire))
    }

    /// The monotonic time in ms at which a snapshot last replaced the ledger, or 0.
    pub fn restored_ms(&self) -> u64 {
        self.restored_ms.load(Ordering::Acquire)
    }

    fn ledger(&self) -> MutexGuard<'_, Ledger> {
        self.ledger.lock().expect("ledger lock poisoned by a panic during apply")
    }

    /// Updates the cached values. The caller holds the lock.
    fn update_cache(&self, ledger: &Ledger) {
        self.time_updated_ms.store(clock::monotonic_ms(), Ordering::Release);
        self.next_due.store(ledger.next_due().map_or(NEVER, |due| due.0), Ordering::Release);
    }
}

/// The ledger's lifetime outcome counts, by kind.
fn totals(ledger: &Ledger) -> [u64; OutcomeKind::ALL.len()] {
    OutcomeKind::ALL.map(|what| ledger.outcomes().total(what))
}

/// The numbers of outcomes that the feed's limits affected in one entry.
#[derive(Default)]
struct FeedLosses {
    evicted: u64,
    reduced: u64,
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
        let Data::Commands(Batch { at, commands }) = data else {
            return Err(io::Error::other("shard log contains a metadata group entry"));
        };
        let at = if mutant!(OwnClockInApply) { LedgerTime(clock::wall_ms()) } else { at };
        let mut ledger = self.ledger();
        let before = totals(&ledger);
        let mut losses = FeedLosses::default();
        let applied = commands.iter().map(|command| self.apply_command(&mut ledger, command.clone(), at, &mut losses)).collect();
        if proposed == Proposed::Here {
            for ((counter, after), before) in self.outcome_counters.iter().zip(totals(&ledger)).zip(before) {
                counter.increment(after - before);
            }
            report_eviction(losses.evicted);
            report_reduction(losses.reduced);
        }
        self.update_cache(&ledger);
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
        Box::new(Rebuilding(Restore::default()))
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

struct Rebuilding(Restore);

impl Rebuild for Rebuilding {
    fn push(&mut self, chunk: &[u8]) -> Result<(), ReadError> {
        Ok(self.0.push(chunk)?)
    }

    fn finish(self: Box<Self>) -> Result<DetachedState, ReadError> {
        Ok(DetachedState::Ledger(Box::new(self.0.finish()?)))
    }
}
