//! Counts the outcomes that wait for a webhook.
//!
//! The feed after a webhook's cursor also has the outcomes that its filters exclude, so counting means reading. One
//! request reads a limited number, and counts the rest as waiting. The cursor of a failing webhook stands still, so the
//! next request to this node continues where the last one stopped.

use std::collections::BTreeMap;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use futures_util::future::try_join_all;
use tracing::debug;

use super::answers::AnswerReader;
use super::hook::{Hook, is_finished_response};
use super::partials::{ResponseHash, WAITING_MAX};
use crate::interfaces::{Read, ReadError};
use crate::ledger::model::ids::{NoteName, ShardId};
use crate::ledger::model::time::LedgerTime;
use crate::ledger::model::view::FeedState;
use crate::ledger::outcomes::outcome::{Outcome, OutcomeKind};
use crate::protocol::api::cursor::Cursor;
use crate::util::clock;

/// The number of outcomes that one request reads, for all its webhooks together.
pub(super) const READ_BUDGET: usize = 32_768;
/// The number of outcomes in one read of a shard.
const PAGE_SIZE: usize = 1_024;
/// A count starts again after this time, because an erasure changes which outcomes a webhook selects.
const TALLY_LIFETIME: Duration = Duration::from_secs(600);

/// The number of outcomes that a webhook still has to send.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Backlog {
    pub count: u64,
    /// If false, `count` includes unread outcomes, which the filters may exclude.
    pub is_exact: bool,
}

/// This node's latest count for each webhook.
#[derive(Default)]
pub(super) struct Backlogs(Mutex<BTreeMap<NoteName, Tally>>);

impl Backlogs {
    /// Counts a webhook's backlog, and reads about `budget` outcomes at most. `states` has one entry per shard.
    pub(super) async fn count(&self, read: &dyn Read, name: &NoteName, hook: &Hook, states: &[FeedState], budget: usize) -> Backlog {
        if hook.sends_only_deletions() {
            return Backlog { count: 0, is_exact: true };
        }
        let Some(start) = Start::of(hook, states) else { return Backlog { count: 0, is_exact: false } };
        if hook.filter().takes_all() && !hook.filters_by_answers() {
            return Backlog { count: unread(states, &start.outcomes), is_exact: true };
        }
        let earlier = self.tallies().get(name).filter(|tally| tally.continues(&start)).cloned();
        let mut tally = earlier.unwrap_or_else(|| Tally::new(start));
        // The webhook's state matters more than an exact count, and a PUT has already committed its secret.
        if let Err(error) = tally.advance(read, hook, states, budget).await {
            debug!(hook = name.as_str(), %error, "failed to count webhook backlog");
        }
        let backlog = tally.backlog(hook, states);
        let mut tallies = self.tallies();
        tallies.insert(name.clone(), tally);
        tallies.retain(|name, _| states.iter().flat_map(|state| &state.notes).any(|(stored, _)| stored == name));
        backlog
    }

    fn tallies(&self) -> MutexGuard<'_, BTreeMap<NoteName, Tally>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

fn unread(states: &[FeedState], positions: &[u64]) -> u64 {
    states.iter().zip(positions).map(|(state, position)| state.kept_after(*position)).sum()
}

/// The settings and the positions, per shard, for which a count is valid.
#[derive(Clone, PartialEq, Eq)]
struct Start {
    edition: u64,
    outcomes: Vec<u64>,
    /// Set only while delivery fails. Otherwise an unfinished response is posted as soon as it is due.
    unfinished: Option<Vec<u64>>,
}

impl Start {
    /// Returns `None` if the webhook's cursor is not from this cluster.
    fn of(hook: &Hook, states: &[FeedState]) -> Option<Start> {
        let retained = |text: &str| -> Option<Vec<u64>> {
            let cursor = Cursor::parse(text, u16::try_from(states.len()).ok()?).ok()?;
            Some(states.iter().zip(cursor.positions()).map(|(state, position)| state.before_oldest.max(*position)).collect())
        };
        let partial_cursor = hook.partial_cursor.as_deref().unwrap_or(&hook.cursor);
        let unfinished = retained(partial_cursor).filter(|_| hook.idle_time().is_some() && hook.failure.is_some());
        Some(Start { edition: hook.edition, outcomes: retained(&hook.cursor)?, unfinished })
    }
}

/// A count that can be continued.
#[derive(Clone)]
struct Tally {
    start: Start,
    started_at: Instant,
    /// The last outcome that was read, per shard.
    positions: Vec<u64>,
    selected_count: u64,
    /// The time of the last step of each unfinished response.
    unfinished: BTreeMap<ResponseHash, LedgerTime>,
}

impl Tally {
    fn new(start: Start) -> Tally {
        let unfinished = start.unfinished.as_ref().unwrap_or(&start.outcomes);
        let positions = start.outcomes.iter().zip(unfinished).map(|(one, other)| *one.min(other)).collect();
        Tally { start, started_at: clock::monotonic(), positions, selected_count: 0, unfinished: BTreeMap::new() }
    }

    fn continues(&self, start: &Start) -> bool {
        self.start == *start && clock::monotonic().saturating_duration_since(self.started_at) < TALLY_LIFETIME
    }

    /// Reads towards the end of the feed. The tally stays valid after an error.
    async fn advance(&mut self, read: &dyn Read, hook: &Hook, states: &[FeedState], mut budget: usize) -> Result<(), ReadError> {
        let filter = hook.filter();
        let mut reader = AnswerReader::default();
        while budget > 0 && self.unfinished.len() < WAITING_MAX {
            let shards: Vec<usize> = (0..states.len()).filter(|shard| self.positions[*shard] < states[*shard].last).collect();
            if shards.is_empty() {
                break;
            }
            let limit = (budget / shards.len()).clamp(1, PAGE_SIZE);
            let reads: Vec<_> = shards.iter().map(|shard| read.outcomes(ShardId(*shard as u16), self.positions[*shard], limit)).collect();
            for (shard, page) in shards.into_iter().zip(try_join_all(reads).await?) {
                // The outcomes have just been dropped. The next count starts after them.
                let Some(page) = page.ok().filter(|page| !page.is_empty()) else { return Ok(()) };
                budget = budget.saturating_sub(page.len());
                let candidates = page.iter().map(|(_, outcome)| outcome).filter(|outcome| filter.takes(outcome)).collect();
                reader.load_for_filter(read, hook, candidates).await?;
                for (sequence, outcome) in &page {
                    self.positions[shard] = *sequence;
                    if filter.takes(outcome) {
                        self.add(shard, outcome, hook, &reader);
                    }
                }
            }
        }
        Ok(())
    }

    /// Counts the outcome at the shard's current position.
    fn add(&mut self, shard: usize, outcome: &Outcome, hook: &Hook, reader: &AnswerReader) {
        let sequence = self.positions[shard];
        if sequence > self.start.outcomes[shard] && hook.selects(outcome, reader) {
            self.selected_count += 1;
        }
        if self.start.unfinished.as_ref().is_none_or(|start| sequence <= start[shard]) {
            return;
        }
        if hook.selects_unfinished(outcome, reader) {
            self.unfinished.insert(ResponseHash::of(outcome), outcome.at);
        } else if outcome.what == OutcomeKind::Step || is_finished_response(outcome) {
            self.unfinished.remove(&ResponseHash::of(outcome));
        }
    }

    fn backlog(&self, hook: &Hook, states: &[FeedState]) -> Backlog {
        let idle_since = LedgerTime(clock::cluster_ms()).before(hook.idle_time().unwrap_or_default());
        let due_count = self.unfinished.values().filter(|at| **at <= idle_since).count() as u64;
        let unread_count = unread(states, &self.positions);
        Backlog { count: self.selected_count + due_count + unread_count, is_exact: unread_count == 0 }
    }
}
