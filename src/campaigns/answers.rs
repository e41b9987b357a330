//! Lists each user's latest answer to a campaign.
//!
//! Each shard's outcomes are read twice: first to find the latest answers, then to return them. This keeps only a small
//! index of one shard in memory.

use std::collections::HashMap;
use std::sync::Arc;

use xxhash_rust::xxh3::xxh3_128;

use crate::ledger::campaign::Campaign;
use crate::ledger::model::engagement::Payload;
use crate::ledger::model::ids::{ShardId, UserId, WindowId};
use crate::ledger::model::time::LedgerTime;
use crate::ledger::outcomes::outcome::{CursorExpired, Outcome, OutcomeKind, Reason};
use crate::ports::{Read, ReadError};

/// Outcomes per read. Equals the segment size.
const CHUNK: usize = 1_024;
/// A page ends once it has at least this many answers.
const PAGE: usize = 1_000;

/// A user's latest answer.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Answer {
    pub user: UserId,
    pub step: u32,
    /// The kind of the outcome that holds the answer.
    pub what: OutcomeKind,
    pub data: Option<Payload>,
    pub at: LedgerTime,
}

/// Pages through a campaign's answers, shard by shard.
pub struct Answers {
    read: Arc<dyn Read>,
    campaign: Arc<Campaign>,
    shard: u16,
    /// The sequence number to resume after in the current shard, and that shard's latest answers.
    place: Option<(u64, LatestAnswers)>,
}

/// Latest answers, keyed by a hash of the user ID.
type LatestAnswers = HashMap<u128, LatestAnswer>;

/// Identifies the outcome that holds a user's latest answer.
struct LatestAnswer {
    sequence: u64,
    /// Changes when the user is asked again.
    window: Option<WindowId>,
    has_data: bool,
}

impl Answers {
    pub(super) fn new(read: Arc<dyn Read>, campaign: Arc<Campaign>) -> Answers {
        Answers { read, campaign, shard: 0, place: None }
    }

    /// Returns the next page, or `None` at the end.
    ///
    /// # Errors
    /// [`ReadError`]. The call can be retried.
    pub async fn next(&mut self) -> Result<Option<Vec<Answer>>, ReadError> {
        while self.shard < self.read.shard_count() {
            let (mut after, last) = match self.place.take() {
                Some(place) => place,
                None => self.find_last().await?,
            };
            let mut answers = Vec::new();
            while !last.is_empty() && answers.len() < PAGE {
                let Some(outcomes) = self.chunk(&mut after).await? else { break };
                let told = outcomes
                    .into_iter()
                    .filter(|(sequence, outcome)| last.get(&key(outcome)).is_some_and(|last| last.sequence == *sequence));
                answers.extend(told.map(|(_, outcome)| answer(outcome)));
            }
            let is_over = answers.len() < PAGE;
            self.place = (!is_over).then_some((after, last));
            self.shard += u16::from(is_over);
            if !answers.is_empty() {
                return Ok(Some(answers));
            }
        }
        Ok(None)
    }

    /// Scans the current shard. Returns its start position and each user's latest answer.
    async fn find_last(&self) -> Result<(u64, LatestAnswers), ReadError> {
        let start = self.read.outcomes_before_oldest(ShardId(self.shard)).await?;
        let (mut after, mut last) = (start, LatestAnswers::new());
        while let Some(outcomes) = self.chunk(&mut after).await? {
            for (sequence, outcome) in outcomes.iter().filter(|(_, outcome)| self.is_of_it(outcome)) {
                let has_answered =
                    matches!(outcome.what, OutcomeKind::Step | OutcomeKind::Completed | OutcomeKind::Dismissed) || outcome.data.is_some();
                let is_end = matches!(outcome.what, OutcomeKind::Expired | OutcomeKind::Withdrawn | OutcomeKind::Dropped);
                let word = LatestAnswer { sequence: *sequence, window: outcome.window, has_data: outcome.data.is_some() };
                match last.get_mut(&key(outcome)) {
                    Some(known) if known.window == word.window && (has_answered || is_end) => *known = word,
                    // An answer without data does not replace data from an earlier window.
                    Some(known) if known.window != word.window && has_answered && (word.has_data || !known.has_data) => *known = word,
                    None if has_answered => drop(last.insert(key(outcome), word)),
                    _ => {}
                }
            }
        }
        Ok((start, last))
    }

    fn is_of_it(&self, outcome: &Outcome) -> bool {
        // An earlier campaign or a direct publish may have used the same ID.
        let is_of_it = outcome.id == *self.campaign.id() && !outcome.is_anonymous && outcome.at >= self.campaign.created_at;
        // When a merge discards one of two copies, only the answer to the surviving copy counts.
        is_of_it && outcome.reason != Some(Reason::Merged)
    }

    /// Reads the outcomes after `after` and advances it. Returns `None` at the end.
    async fn chunk(&self, after: &mut u64) -> Result<Option<Vec<(u64, Outcome)>>, ReadError> {
        loop {
            match self.read.outcomes(ShardId(self.shard), *after, CHUNK - (*after % CHUNK as u64) as usize).await? {
                Ok(outcomes) => {
                    let Some((last, _)) = outcomes.last() else { return Ok(None) };
                    *after = *last;
                    return Ok(Some(outcomes));
                }
                // The oldest outcomes were just dropped, so skip them.
                Err(CursorExpired { oldest }) => *after = oldest,
            }
        }
    }
}

fn key(outcome: &Outcome) -> u128 {
    xxh3_128(outcome.user.as_bytes())
}

fn answer(outcome: Outcome) -> Answer {
    let Outcome { user, step, what, data, at, .. } = outcome;
    Answer { user, step, what, data, at }
}
