//! A shard's ledger behind a lock: applied by the group's machine, read by readers and by the proposer.
//!
//! The lock is held for one entry, or for one read: no IO, no await, and nothing that grows with the ledger.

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

/// [`LedgerCell::next_due`] when nothing is due.
const NEVER: u64 = u64::MAX;

/// What the machine, the readers and the proposer of a shard share.
pub struct LedgerCell {
    ledger: Mutex<Ledger>,
    /// When something is due next; kept beside the ledger so that looking at it takes no lock.
    next_due: AtomicU64,
    /// Since when the ledger's time is known here, in monotonic ms.
    known_ms: AtomicU64,
    /// The last outcome that `outcomes_changed` has told of.
    told_outcome: AtomicU64,
    /// Changes whenever some shard has new outcomes.
    outcomes_changed: Arc<watch::Sender<u64>>,
    /// What came of the commands that this process proposed, by [`OutcomeKind`]; of all shards together.
    outcomes_made: [Counter; OutcomeKind::ALL.len()],
}

impl LedgerCell {
    /// An empty ledger.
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

    /// Reads the ledger.
    pub fn read<T>(&self, read: impl FnOnce(&Ledger) -> T) -> T {
        read(&self.ledger())
    }

    /// The rules that the ledger goes by; none where an apply has panicked.
    pub fn version(&self) -> Option<Version> {
        self.ledger.lock().ok().map(|ledger| ledger.settings().version)
    }

    /// See [`Ledger::outcomes_spilled`].
    pub fn outcomes_spilled(&self, copies: Vec<(Spillable, Bytes)>) {
        self.ledger().outcomes_spilled(copies);
    }

    /// When something is due next.
    pub fn next_due(&self) -> Option<LedgerTime> {
        match self.next_due.load(Ordering::Acquire) {
            NEVER => None,
            due => Some(LedgerTime(due)),
        }
    }

    /// The ledger's time, and since when it is known here, in monotonic ms.
    pub fn time(&self) -> (LedgerTime, u64) {
        let ledger = self.ledger();
        (ledger.now(), self.known_ms.load(Ordering::Acquire))
    }

    fn ledger(&self) -> MutexGuard<'_, Ledger> {
        self.ledger.lock().expect("an apply that panics ends the process")
    }

    /// Notes what is read without the lock, which is held.
    fn note(&self, ledger: &Ledger) {
        self.known_ms.store(clock::monotonic_ms(), Ordering::Release);
        self.next_due.store(ledger.next_due().map_or(NEVER, |due| due.0), Ordering::Release);
    }
}

/// The outcomes that a ledger ever had.
fn totals(ledger: &Ledger) -> [u64; OutcomeKind::ALL.len()] {
    OutcomeKind::ALL.map(|what| ledger.outcomes().total(what))
}

impl Content for LedgerCell {
    fn apply(&self, data: Data, proposed: Proposed) -> io::Result<Replies> {
        let Data::Commands(Batch { at, commands }) = data else {
            return Err(io::Error::other("an entry of the meta group is in a shard's log"));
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

    fn replace(&self, whole: DetachedState) -> io::Result<DetachedState> {
        let DetachedState::Ledger(new) = whole else { return Err(io::Error::other("a snapshot of the meta group is in a shard's place")) };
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
