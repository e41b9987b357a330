//! Finds the responses that users left unfinished, for a chat webhook.
//!
//! A second read of the outcome feed tracks the last `step` of each response until the response finishes or is posted.
//! Only the position before the oldest tracked step is stored, and a new sender reads the rest again.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;
use std::time::Duration;

use tracing::warn;
use xxhash_rust::xxh3::{xxh3_64_with_seed, xxh3_128};

use super::answers::AnswerReader;
use super::chat::BLOCKS_MAX;
use super::hook::{Hook, is_finished_response};
use crate::interfaces::Read;
use crate::ledger::model::ids::NoteName;
use crate::ledger::model::time::{LedgerTime, Millis};
use crate::ledger::outcomes::outcome::{Outcome, OutcomeKind};
use crate::protocol::api::cursor::Cursor;
use crate::services::outcome_feed::filter::Filter;
use crate::services::outcome_feed::pages::{Feed, FeedError};
use crate::util::clock;

/// Reading pauses at this many tracked steps. A step can then be posted although its response has continued.
pub(super) const WAITING_MAX: usize = 10_000;
/// Number of posted responses that are remembered to recognize a repeat.
const POSTED_MAX: usize = 4_096;
/// Number of outcomes in one read.
const PAGE_SIZE: usize = 1_000;

/// The unfinished responses of one webhook.
pub(super) struct Partials {
    read: Arc<dyn Read>,
    name: NoteName,
    feed: Feed,
    filter: Filter,
    idle_time: Millis,
    /// The last step of each response, by its number in feed order.
    waiting: BTreeMap<u64, Waiting>,
    /// The key in `waiting` of each response.
    numbers: BTreeMap<ResponseHash, u64>,
    next_number: u64,
    /// Whether unread outcomes may replace a waiting step.
    is_behind: bool,
    /// The [`answers_hash`] of recently posted steps, oldest first.
    posted: VecDeque<u64>,
}

/// A tracked step. Its answers are read again when it is due, because the user may be erased before then.
struct Waiting {
    response: ResponseHash,
    cursor: Cursor,
    at: LedgerTime,
}

/// Identifies a response by its user, engagement and window.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct ResponseHash(u128);

impl ResponseHash {
    pub(super) fn of(outcome: &Outcome) -> ResponseHash {
        ResponseHash(xxh3_128(format!("{}\0{}\0{:?}", outcome.user.as_str(), outcome.id.as_str(), outcome.window).as_bytes()))
    }
}

fn answers_hash(outcome: &Outcome) -> Option<u64> {
    Some(xxh3_64_with_seed(&outcome.data.as_ref()?.0, ResponseHash::of(outcome).0 as u64))
}

impl Partials {
    /// Resumes at the stored position, or at `fallback` if there is no valid one. Returns `None` if `hook` does not
    /// post unfinished responses.
    pub(super) async fn open(read: &Arc<dyn Read>, name: &NoteName, hook: &Hook, fallback: Cursor) -> Result<Option<Partials>, FeedError> {
        let Some(idle_time) = hook.idle_time() else { return Ok(None) };
        let stored = hook.partial_cursor.as_ref().and_then(|text| Cursor::parse(text, read.shard_count()).ok());
        let feed = match Feed::after(Arc::clone(read), stored.as_ref().unwrap_or(&fallback)).await {
            Err(FeedError::Expired(expired)) => {
                warn!(hook = name.as_str(), "webhook may have missed unfinished responses that are no longer retained");
                Feed::after(Arc::clone(read), if expired.gone.is_some() { &expired.oldest } else { &fallback }).await?
            }
            other => other?,
        };
        let outcomes = vec![OutcomeKind::Step, OutcomeKind::Completed, OutcomeKind::Dismissed, OutcomeKind::Expired, OutcomeKind::Late];
        Ok(Some(Partials {
            read: Arc::clone(read),
            name: name.clone(),
            feed,
            filter: Filter { outcomes, ..hook.filter() },
            idle_time,
            waiting: BTreeMap::new(),
            numbers: BTreeMap::new(),
            next_number: 0,
            is_behind: true,
            posted: VecDeque::new(),
        }))
    }

    /// Returns the position from which a new sender finds every waiting step.
    pub(super) fn cursor(&self) -> Cursor {
        self.waiting.values().next().map_or_else(|| self.feed.cursor(), |oldest| oldest.cursor.before())
    }

    /// Returns whether [`Partials::due`] should be called again immediately.
    pub(super) fn is_behind(&self) -> bool {
        self.is_behind
    }

    /// Returns the time until the oldest waiting step is due.
    pub(super) fn next_due(&self) -> Option<Duration> {
        let oldest = self.waiting.values().next()?;
        Some(Duration::from_millis(oldest.at.plus(self.idle_time).0.saturating_sub(clock::cluster_ms())))
    }

    /// Reads new outcomes. Returns up to one message of the steps that are idle and not newer than `until`, oldest
    /// first.
    pub(super) async fn due(&mut self, hook: &Hook, until: Option<LedgerTime>) -> Result<Vec<Outcome>, FeedError> {
        let idle_since = LedgerTime(clock::cluster_ms()).before(self.idle_time);
        let until = until.map_or(idle_since, |until| until.min(idle_since));
        self.track(hook).await?;
        if self.is_behind {
            return Ok(Vec::new());
        }
        let oldest = self.waiting.values().take_while(|step| step.at <= until).take(BLOCKS_MAX);
        let candidates: Vec<(ResponseHash, Cursor)> = oldest.map(|step| (step.response, step.cursor.clone())).collect();
        let mut due = Vec::new();
        for (response, cursor) in candidates {
            let sequence = cursor.positions()[usize::from(cursor.shard().0)];
            match self.read.outcomes(cursor.shard(), sequence - 1, 1).await?.ok().and_then(|mut outcomes| outcomes.pop()) {
                Some((_, outcome)) if ResponseHash::of(&outcome) == response && outcome.data.is_some() && !outcome.is_anonymous => {
                    due.push(outcome)
                }
                // The user was erased.
                Some(_) => self.remove(response),
                None => {
                    warn!(hook = self.name.as_str(), "webhook missed an unfinished response that is no longer retained");
                    self.remove(response);
                }
            }
        }
        Ok(due)
    }

    async fn track(&mut self, hook: &Hook) -> Result<(), FeedError> {
        if self.waiting.len() >= WAITING_MAX {
            self.is_behind = false;
            return Ok(());
        }
        let start = self.feed.cursor();
        let page = self.feed.scan().await?.into_page(PAGE_SIZE, &self.filter).await?;
        let mut reader = AnswerReader::default();
        let outcomes = page.outcomes.iter().map(|(_, outcome)| outcome).collect();
        reader.load_for_filter(self.read.as_ref(), hook, outcomes).await.inspect_err(|_| self.feed.go_back_to(&start))?;
        self.is_behind = page.has_more;
        for (cursor, outcome) in page.outcomes {
            let response = ResponseHash::of(&outcome);
            if outcome.what == OutcomeKind::Step || is_finished_response(&outcome) {
                self.remove(response);
            }
            if hook.selects_unfinished(&outcome, &reader) {
                self.numbers.insert(response, self.next_number);
                self.waiting.insert(self.next_number, Waiting { response, cursor, at: outcome.at });
                self.next_number += 1;
            }
        }
        Ok(())
    }

    fn remove(&mut self, response: ResponseHash) {
        if let Some(number) = self.numbers.remove(&response) {
            self.waiting.remove(&number);
        }
    }

    /// Stops tracking steps that [`Partials::due`] returned.
    pub(super) fn mark_posted(&mut self, steps: &[Outcome]) {
        for step in steps {
            self.remove(ResponseHash::of(step));
            self.posted.extend(answers_hash(step));
        }
        self.posted.drain(..self.posted.len().saturating_sub(POSTED_MAX));
    }

    /// Returns whether `outcome` only closes a response whose answers this sender has posted.
    pub(super) fn is_repeat(&self, outcome: &Outcome) -> bool {
        matches!(outcome.what, OutcomeKind::Dismissed | OutcomeKind::Expired)
            && answers_hash(outcome).is_some_and(|hash| self.posted.contains(&hash))
    }
}
