//! A shard's ledger behind a lock. The state machine writes it; readers and the proposer read it.
//!
//! The lock is held for one entry or one read, never across I/O, an await or work that grows with the ledger.

use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard};
use std::{io, mem};

use bytes::Bytes;
use metrics::{Counter, counter};
use tokio::sync::watch;

use super::content::{Content, DetachedState, Frozen, Proposed, Rebuild};
use crate::clock;
use crate::ledger::Ledger;
use crate::ledger::model::time::LedgerTime;
use crate::ledger::model::version::Version;
use crate::ledger::outcomes::log::Spillable;
use crate::ledger::outcomes::outcome::OutcomeKind;
use crate::ledger::storage::snapshot::{Restore, View};
use crate::shard::snapshot::format::ReadError;
use crate::shard::types::{Batch, Data, Replies};
use crate::telemetry::names;

/// The value of `next_due` when no timer is pending.
const NEVER: u64 = u64::MAX;

pub struct LedgerCell {
    ledger: Mutex<Ledger>,
    /// Cached time of the ledger's next timer, readable without the lock.
    next_due: AtomicU64,
    /// Monotonic time at which the ledger's time was last updated on this node.
    known_ms: AtomicU64,
    /// The last outcome signalled through `outcomes_changed`.
    told_outcome: AtomicU64,
    /// Changes whenever any shard has new outcomes.
    outcomes_changed: Arc<watch::Sender<u64>>,
    /// Outcomes of the commands that this process proposed, by [`OutcomeKind`]. Shared by all shards.
    outcomes_made: [Counter; OutcomeKind::ALL.len()],
}

impl LedgerCell {
    /// Creates an empty ledger.
    pub fn new(outcomes_changed: Arc<watch::Sender<u64>>) -> LedgerCell {
        LedgerCell {
            ledger: Mutex::new(Ledger::default()),
            next_due: AtomicU64::new(NEVER),
            known_ms: AtomicU64::new(clock::monotonic_ms()),
            told_outcome: AtomicU64::new(0),
            outcomes_changed,
            outcomes_made: OutcomeKind::ALL.map(|what| counter!(names::OUTCOMES_TOTAL, "outcome" => what.as_str())),
        }
    }

    /// Calls `read` with the ledger locked.
    pub fn read<T>(&self, read: impl FnOnce(&Ledger) -> T) -> T {
        read(&self.ledger())
    }

    /// The ledger's rule version, or `None` if an apply has panicked.
    pub fn version(&self) -> Option<Version> {
        self.ledger.lock().ok().map(|ledger| ledger.settings().version)
    }

    /// See [`Ledger::outcomes_spilled`].
    pub fn outcomes_spilled(&self, copies: Vec<(Spillable, Bytes)>) {
        self.ledger().outcomes_spilled(copies);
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
        (ledger.now(), self.known_ms.load(Ordering::Acquire))
    }

    fn ledger(&self) -> MutexGuard<'_, Ledger> {
        self.ledger.lock().expect("ledger lock poisoned by a panic during apply")
    }

    /// Updates the cached values. The caller holds the lock.
    fn note(&self, ledger: &Ledger) {
        self.known_ms.store(clock::monotonic_ms(), Ordering::Release);
        self.next_due.store(ledger.next_due().map_or(NEVER, |due| due.0), Ordering::Release);
    }
}

/// The ledger's lifetime outcome counts, by kind.
fn totals(ledger: &Ledger) -> [u64; OutcomeKind::ALL.len()] {
    OutcomeKind::ALL.map(|what| ledger.outcomes().total(what))
}

impl Content for LedgerCell {
    fn apply(&self, data: Data, proposed: Proposed) -> io::Result<Replies> {
        let Data::Commands(Batch { at, commands }) = data else {
            return Err(io::Error::other("shard log contains a metadata group entry"));
        };
        let at = if mutant!(OwnClockInApply) { LedgerTime(clock::wall_ms()) } else { at };
        let mut ledger = self.ledger();
        let before = totals(&ledger);
        let applied = commands.iter().map(|command| ledger.apply(command.clone(), at)).collect();
        if proposed == Proposed::Here {
            for ((counter, after), before) in self.outcomes_made.iter().zip(totals(&ledger)).zip(before) {
                counter.increment(after - before);
            }
        }
        self.note(&ledger);
        Ok(Replies::Applied(applied))
    }

    fn applied(&self) {
        let last = self.ledger().outcomes().last();
        if self.told_outcome.swap(last, Ordering::AcqRel) != last {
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
        self.note(&new);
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
