//! Tracks entries that are proposed but not yet applied. Each command's result is delivered exactly once, in order.
//!
//! openraft rejects entries while no quorum has recently acknowledged the leader. That is usually over in a moment, and
//! failing their commands would make every affected connection attach again. Such entries are *parked* and submitted
//! again instead.

use std::collections::VecDeque;
use std::time::Instant;

use metrics::{Counter, Histogram, counter, histogram};
use openraft::errors::{ClientWriteError, ForwardReason};
use tokio::sync::oneshot;

use crate::interfaces::{Done, ProposeError};
use crate::ledger::Applied;
use crate::ledger::model::effect::Effect;
use crate::ledger::model::ids::ShardId;
use crate::ledger::model::version::Version;
use crate::shard::types::{Data, Replies, WriteReceiver, WriteResult, group_name};
use crate::telemetry::names;
use crate::util::clock;

/// The recipient of a command's result. All variants except `Caller` are the proposer's own commands.
pub(crate) enum Waiter {
    /// An external caller, which receives the reply and the effects.
    Caller(Done),
    /// An `Advance` and the readers waiting for it. The proposer runs its effects.
    Advance(Vec<oneshot::Sender<()>>),
    /// A lease renewal that covers the clock jumps up to `jump`. The proposer runs its effects.
    RenewLeases { jump: u64 },
    /// An upgrade to this rule version.
    Upgrade { version: Version },
    /// The first command of a term.
    Takeover { term: u64 },
}

/// The result of one of the proposer's own commands.
pub(crate) enum OwnResult {
    /// An `Advance` was applied. The readers still have to be notified.
    Advanced { effects: Vec<Effect>, readers: Vec<oneshot::Sender<()>> },
    /// An `Advance` failed or its result is unknown. The readers' channels are dropped.
    NotAdvanced,
    /// Leases were renewed for the clock jumps up to `jump`.
    LeasesRenewed { jump: u64, effects: Vec<Effect> },
    /// The ledger now uses this rule version.
    Upgraded { version: Version },
    /// This node leads in `term`, and all earlier entries are applied.
    TakenOver { term: u64, effects: Vec<Effect> },
    /// The takeover of `term` failed. The leader may not be ready yet.
    NotTakenOver { term: u64 },
}

/// One shard's in-flight entries, oldest first.
pub(crate) struct InFlight {
    entries: VecDeque<Entry>,
    /// The number of parked entries, which are the oldest.
    parked_count: usize,
    commit_seconds: Histogram,
    entry_commands: Histogram,
    applied: Counter,
}

/// Why an entry was not, or may not have been, applied.
#[derive(Clone, Copy)]
pub(crate) enum EntryError {
    /// Not appended, because the leader's lease has expired.
    NoQuorum,
    Failed(ProposeError),
}

impl From<EntryError> for ProposeError {
    fn from(error: EntryError) -> ProposeError {
        match error {
            EntryError::NoQuorum => ProposeError::Unavailable,
            EntryError::Failed(error) => error,
        }
    }
}

struct Entry {
    data: Data,
    result: WriteReceiver,
    waiters: Vec<Waiter>,
    timing: Timing,
}

/// When an entry and its commands began to wait.
#[derive(Clone, Copy)]
pub(crate) struct Timing {
    pub proposed_at: Instant,
    /// The earliest time at which a user's command was due. `None` if the entry has no such command.
    pub waiting_since: Option<Instant>,
}

impl InFlight {
    pub fn new(shard: ShardId) -> InFlight {
        InFlight {
            entries: VecDeque::new(),
            parked_count: 0,
            commit_seconds: histogram!(names::COMMIT_SECONDS, "shard" => group_name(shard)),
            entry_commands: histogram!(names::ENTRY_COMMANDS),
            applied: proposals("applied"),
        }
    }

    pub fn push(&mut self, data: Data, result: WriteReceiver, waiters: Vec<Waiter>, due_at: Option<Instant>) {
        self.entry_commands.record(waiters.len() as f64);
        let proposed_at = clock::monotonic();
        let timing = Timing { proposed_at, waiting_since: due_at.map(|due_at| due_at.min(proposed_at)) };
        self.entries.push_back(Entry { data, result, waiters, timing });
    }

    pub fn oldest_timing(&self) -> Option<Timing> {
        self.entries.front().map(|entry| entry.timing)
    }

    pub fn len(&self) -> usize {
        self.entries.len()
    }

    /// Waits for the result of the oldest entry that is not parked, or forever if there is none. Cancel safe.
    pub async fn result(&mut self) -> Result<Replies, EntryError> {
        match self.entries.get_mut(self.parked_count) {
            Some(oldest) => classify((&mut oldest.result).await.ok()),
            None => std::future::pending().await,
        }
    }

    /// Parks the entry whose result has just arrived.
    pub fn park(&mut self) {
        self.parked_count += 1;
    }

    pub fn has_parked(&self) -> bool {
        self.parked_count > 0
    }

    /// Whether there are entries, and openraft has rejected all of them. Only then can they be submitted again in
    /// order.
    pub fn are_all_parked(&self) -> bool {
        self.has_parked() && self.parked_count == self.entries.len()
    }

    /// Returns the parked entries, each with the place for the result of its next submission.
    pub fn unpark(&mut self) -> impl Iterator<Item = (Data, &mut WriteReceiver)> {
        let count = std::mem::take(&mut self.parked_count);
        self.entries.iter_mut().take(count).map(|entry| (entry.data.clone(), &mut entry.result))
    }

    /// Delivers the oldest entry's results in command order as the iterator advances. Handle each item before taking
    /// the next.
    pub fn finish(&mut self, result: Result<Replies, ProposeError>) -> impl Iterator<Item = OwnResult> + use<> {
        self.parked_count = self.parked_count.saturating_sub(1);
        let waiters = self.entries.pop_front().map(|entry| self.record_metrics(entry, &result)).unwrap_or_default();
        let error = result.as_ref().err().copied();
        let mut applied = match result {
            Ok(Replies::Applied(applied)) => applied,
            Ok(_) => unreachable!("a batch of commands yields Replies::Applied"),
            Err(_) => Vec::new(),
        }
        .into_iter();
        waiters.into_iter().filter_map(move |waiter| match error {
            None => succeed(waiter, applied.next().expect("every command has one result")),
            Some(error) => fail(waiter, error),
        })
    }

    fn record_metrics(&mut self, entry: Entry, result: &Result<Replies, ProposeError>) -> Vec<Waiter> {
        let counter = match result {
            Ok(_) => &self.applied,
            Err(ProposeError::Unavailable | ProposeError::TooNew) => &proposals("unavailable"),
            Err(ProposeError::Unknown) => &proposals("unknown"),
        };
        // Count only callers' commands. The proposer retries its own, and rejections just after an election are
        // expected.
        let caller_count = entry.waiters.iter().filter(|waiter| matches!(waiter, Waiter::Caller(_))).count();
        counter.increment(caller_count as u64);
        if let Ok(Replies::Applied(applied)) = result {
            self.commit_seconds.record(clock::monotonic().saturating_duration_since(entry.timing.proposed_at));
            assert_eq!(applied.len(), entry.waiters.len(), "every command has one result");
        }
        entry.waiters
    }
}

fn proposals(result: &'static str) -> Counter {
    counter!(names::PROPOSALS_TOTAL, "result" => result)
}

/// Only `ForwardToLeader` proves that the entry was not appended. After any other error, it may still be applied.
fn classify(result: Option<WriteResult>) -> Result<Replies, EntryError> {
    match result {
        Some(Ok(response)) => Ok(response.data),
        Some(Err(ClientWriteError::ForwardToLeader(forward))) if forward.reason == ForwardReason::LeaseExpired => Err(EntryError::NoQuorum),
        Some(Err(ClientWriteError::ForwardToLeader(_))) => Err(EntryError::Failed(ProposeError::Unavailable)),
        Some(Err(_)) | None if mutant!(UnknownCountsAsRefused) => Err(EntryError::Failed(ProposeError::Unavailable)),
        Some(Err(_)) | None => Err(EntryError::Failed(ProposeError::Unknown)),
    }
}

fn succeed(waiter: Waiter, applied: Applied) -> Option<OwnResult> {
    match waiter {
        Waiter::Caller(done) => {
            done(Ok(applied));
            None
        }
        Waiter::Advance(readers) => Some(OwnResult::Advanced { effects: applied.effects, readers }),
        Waiter::RenewLeases { jump } => Some(OwnResult::LeasesRenewed { jump, effects: applied.effects }),
        Waiter::Upgrade { version } => Some(OwnResult::Upgraded { version }),
        Waiter::Takeover { term } => Some(OwnResult::TakenOver { term, effects: applied.effects }),
    }
}

fn fail(waiter: Waiter, error: ProposeError) -> Option<OwnResult> {
    match waiter {
        Waiter::Caller(done) => {
            done(Err(error));
            None
        }
        Waiter::Advance(_) => Some(OwnResult::NotAdvanced),
        // The next entry repeats the command.
        Waiter::RenewLeases { .. } | Waiter::Upgrade { .. } => None,
        Waiter::Takeover { term } => Some(OwnResult::NotTakenOver { term }),
    }
}
