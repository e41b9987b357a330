//! What people have answered to a campaign: one line a person, with the newest data. Each shard's outcomes are read twice, since a person's last word is not known before
//! the end: first to find it, then to tell it. So little is kept in memory, however many people there are.

use std::collections::HashMap;
use std::sync::Arc;

use xxhash_rust::xxh3::xxh3_128;

use crate::ledger::campaign::Campaign;
use crate::ledger::model::engagement::Payload;
use crate::ledger::model::ids::{ShardId, UserId, WindowId};
use crate::ledger::model::time::LedgerTime;
use crate::ledger::outcomes::outcome::{CursorExpired, Outcome, OutcomeKind, Reason};
use crate::ports::{Read, ReadError};

/// Outcomes that are read at a time: as many as are packed together.
const CHUNK: usize = 1_024;
/// Answers that are told at a time.
const PAGE: usize = 1_000;

/// What one person has answered.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Answer {
    pub user: UserId,
    pub step: u32,
    /// How it went on, or ended.
    pub what: OutcomeKind,
    pub data: Option<Payload>,
    pub at: LedgerTime,
}

/// All answers, some at a time, shard by shard.
pub struct Answers {
    read: Arc<dyn Read>,
    campaign: Arc<Campaign>,
    shard: u16,
    /// In this shard, behind which outcome it goes on; and which outcomes hold somebody's last word, by who it is.
    place: Option<(u64, LatestAnswers)>,
}

/// Of each person who has answered, by a hash.
type LatestAnswers = HashMap<u128, LatestAnswer>;

/// The outcome that holds somebody's last word.
struct LatestAnswer {
    sequence: u64,
    /// Who is asked again has another one then.
    window: Option<WindowId>,
    has_data: bool,
}

impl Answers {
    pub(super) fn new(read: Arc<dyn Read>, campaign: Arc<Campaign>) -> Answers {
        Answers { read, campaign, shard: 0, place: None }
    }

    /// The next ones; none when that were all.
    ///
    /// # Errors
    /// [`ReadError`]; it can be asked for again.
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

    /// Where each person's last word stands in this shard, and behind which outcome to begin.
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
                    // Somebody who is asked again, and gives no data, has still given some before.
                    Some(known) if known.window != word.window && has_answered && (word.has_data || !known.has_data) => *known = word,
                    None if has_answered => drop(last.insert(key(outcome), word)),
                    _ => {}
                }
            }
        }
        Ok((start, last))
    }

    fn is_of_it(&self, outcome: &Outcome) -> bool {
        // An earlier campaign, or a publish, may have had the id.
        let is_of_it = outcome.id == *self.campaign.id() && !outcome.is_anonymous && outcome.at >= self.campaign.created_at;
        // Of two copies one gave way when two ids became one person: what was said to the other one counts.
        is_of_it && outcome.reason != Some(Reason::Merged)
    }

    /// The next outcomes, behind `after`; none when there are no more.
    async fn chunk(&self, after: &mut u64) -> Result<Option<Vec<(u64, Outcome)>>, ReadError> {
        loop {
            match self.read.outcomes(ShardId(self.shard), *after, CHUNK - (*after % CHUNK as u64) as usize).await? {
                Ok(outcomes) => {
                    let Some((last, _)) = outcomes.last() else { return Ok(None) };
                    *after = *last;
                    return Ok(Some(outcomes));
                }
                // The oldest have just gone: it goes on behind them.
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
