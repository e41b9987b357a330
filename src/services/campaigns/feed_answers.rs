//! Finds each user's latest answer to a campaign in one shard's outcomes.
//!
//! The outcomes are read twice: first to find the latest answers, then to return them. This keeps only a small index in
//! memory.

use std::collections::{HashMap, HashSet};
use std::sync::Arc;

use xxhash_rust::xxh3::xxh3_128;

use super::answers::Answer;
use crate::interfaces::{Read, ReadError};
use crate::ledger::campaign::Campaign;
use crate::ledger::model::ids::{ShardId, UserId, WindowId};
use crate::ledger::outcomes::outcome::{CursorExpired, Outcome, OutcomeKind, Reason};

/// Outcomes per read. Equals the segment size.
const CHUNK: usize = 1_024;

/// Pages through the answers in one shard's outcomes.
pub(super) struct FeedAnswers {
    read: Arc<dyn Read>,
    campaign: Arc<Campaign>,
    shard: ShardId,
    /// Hashes of the users to leave out.
    skipped: HashSet<u128>,
    /// The result of the first pass.
    latest: Option<LatestAnswers>,
    /// The position of the second pass.
    after: u64,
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

impl FeedAnswers {
    pub fn new(read: Arc<dyn Read>, campaign: Arc<Campaign>, shard: ShardId, skipped: HashSet<u128>) -> FeedAnswers {
        FeedAnswers { read, campaign, shard, skipped, latest: None, after: 0 }
    }

    /// Returns the answers in the next chunk of outcomes, or `None` at the end. The call can be retried.
    pub async fn next(&mut self) -> Result<Option<Vec<Answer>>, ReadError> {
        if self.latest.is_none() {
            self.latest = Some(self.find_latest().await?);
        }
        let Some(latest) = self.latest.as_ref().filter(|latest| !latest.is_empty()) else { return Ok(None) };
        let outcomes = self.chunk(self.after).await?;
        let Some((last, _)) = outcomes.last() else { return Ok(None) };
        self.after = *last;
        let is_latest =
            |(sequence, outcome): &(u64, Outcome)| latest.get(&user_hash(&outcome.user)).is_some_and(|known| known.sequence == *sequence);
        let answer = |(_, Outcome { user, step, what, data, at, .. })| Answer { user, step, what, data, at };
        Ok(Some(outcomes.into_iter().filter(is_latest).map(answer).collect()))
    }

    async fn find_latest(&self) -> Result<LatestAnswers, ReadError> {
        let (mut after, mut latest) = (0, LatestAnswers::new());
        loop {
            let outcomes = self.chunk(after).await?;
            let Some((last, _)) = outcomes.last() else { return Ok(latest) };
            after = *last;
            for (sequence, outcome) in outcomes.iter().filter(|(_, outcome)| self.is_relevant(outcome)) {
                let has_answered =
                    matches!(outcome.what, OutcomeKind::Step | OutcomeKind::Completed | OutcomeKind::Dismissed) || outcome.data.is_some();
                let is_end = matches!(outcome.what, OutcomeKind::Expired | OutcomeKind::Withdrawn | OutcomeKind::Dropped);
                let new = LatestAnswer { sequence: *sequence, window: outcome.window, has_data: outcome.data.is_some() };
                match latest.get_mut(&user_hash(&outcome.user)) {
                    Some(known) if known.window == new.window && (has_answered || is_end) => *known = new,
                    // An answer without data does not replace data from an earlier window.
                    Some(known) if known.window != new.window && has_answered && (new.has_data || !known.has_data) => *known = new,
                    None if has_answered => drop(latest.insert(user_hash(&outcome.user), new)),
                    _ => {}
                }
            }
        }
    }

    fn is_relevant(&self, outcome: &Outcome) -> bool {
        // An earlier campaign or a direct publish may have used the same ID.
        let is_of_campaign = outcome.id == *self.campaign.id() && !outcome.is_anonymous && outcome.at >= self.campaign.created_at;
        // When a merge discards one of two copies, only the answer to the surviving copy counts.
        is_of_campaign && outcome.reason != Some(Reason::Merged) && !self.skipped.contains(&user_hash(&outcome.user))
    }

    /// Reads the retained outcomes after `after`. The result is empty at the end.
    async fn chunk(&self, mut after: u64) -> Result<Vec<(u64, Outcome)>, ReadError> {
        loop {
            match self.read.outcomes(self.shard, after, CHUNK).await? {
                Ok(outcomes) => return Ok(outcomes),
                Err(CursorExpired { oldest }) => after = oldest,
            }
        }
    }
}

pub(super) fn user_hash(user: &UserId) -> u128 {
    xxh3_128(user.as_bytes())
}
