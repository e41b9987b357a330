//! Lists each user's latest answer to a campaign.
//!
//! Answers come from the response store. The outcome feed supplies what the store does not hold: users who finished a
//! banner or tour without data.

use std::collections::HashSet;
use std::sync::Arc;

use futures_util::future::try_join_all;

use super::feed_answers::{FeedAnswers, user_hash};
use crate::interfaces::{Read, ReadError};
use crate::ledger::campaign::Campaign;
use crate::ledger::model::engagement::Payload;
use crate::ledger::model::ids::{ShardId, UserId};
use crate::ledger::model::reply::State;
use crate::ledger::model::time::LedgerTime;
use crate::ledger::outcomes::outcome::OutcomeKind;
use crate::ledger::responses::query::{ResponseQuery, ResponseReply, TimeRange};
use crate::ledger::responses::question_map::Origin;
use crate::ledger::responses::{Response, ResponseKey};

/// A user's latest answer.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Answer {
    pub user: UserId,
    pub step: u32,
    /// The kind of the delivery's latest outcome.
    pub what: OutcomeKind,
    pub data: Option<Payload>,
    pub at: LedgerTime,
}

/// Pages through a campaign's answers, shard by shard.
pub struct Answers {
    read: Arc<dyn Read>,
    campaign: Arc<Campaign>,
    /// Whether the store also holds the users who sent no data.
    is_store_complete: bool,
    /// Indexed by shard: whether it is known to have no answers. The first read fills this.
    is_empty: Vec<bool>,
    shard: u16,
    source: Source,
}

/// The position in the current shard.
enum Source {
    Store(StoreScan),
    Feed(FeedAnswers),
}

#[derive(Default)]
struct StoreScan {
    after: Option<ResponseKey>,
    /// The best record so far of the last user, whose records may continue on the next page.
    pending: Option<Response>,
    /// Hashes of the users found, if the feed must be read too.
    listed: HashSet<u128>,
}

impl Answers {
    pub(super) fn new(read: Arc<dyn Read>, campaign: Arc<Campaign>) -> Answers {
        Answers {
            read,
            is_store_complete: campaign.asks_for_responses(),
            campaign,
            is_empty: Vec::new(),
            shard: 0,
            source: Source::Store(StoreScan::default()),
        }
    }

    /// Returns the next page, or `None` at the end.
    ///
    /// # Errors
    /// [`ReadError`]. The call can be retried.
    pub async fn next(&mut self) -> Result<Option<Vec<Answer>>, ReadError> {
        Ok(self.next_with_origins().await?.map(|page| page.into_iter().map(|(answer, _)| answer).collect()))
    }

    /// Like [`Answers::next`], with the revision of each answer.
    pub(crate) async fn next_with_origins(&mut self) -> Result<Option<Vec<(Answer, Origin)>>, ReadError> {
        if self.is_empty.is_empty() {
            self.is_empty = try_join_all((0..self.read.shard_count()).map(|shard| self.has_no_answers(ShardId(shard)))).await?;
        }
        while let Some(&is_empty) = self.is_empty.get(usize::from(self.shard)) {
            if is_empty {
                self.next_shard();
                continue;
            }
            let answers = self.read_some().await?;
            if !answers.is_empty() {
                return Ok(Some(answers));
            }
        }
        Ok(None)
    }

    async fn has_no_answers(&self, shard: ShardId) -> Result<bool, ReadError> {
        if !self.is_store_complete {
            return Ok(false);
        }
        Ok(match self.read.responses(shard, &ResponseQuery::Usage).await? {
            ResponseReply::Usage(usage) | ResponseReply::UsageWithoutVisitors(usage) => usage.digest_of(self.campaign.number).is_none(),
            _ => false,
        })
    }

    async fn read_some(&mut self) -> Result<Vec<(Answer, Origin)>, ReadError> {
        let scan = match &mut self.source {
            Source::Store(scan) => scan,
            Source::Feed(feed) => {
                let answers = feed.next().await?;
                if answers.is_none() {
                    self.next_shard();
                }
                return Ok(answers.into_iter().flatten().map(|answer| (answer, Origin::default())).collect());
            }
        };
        let shard = ShardId(self.shard);
        let query = ResponseQuery::Campaign { campaign: self.campaign.number, range: TimeRange::default(), after: scan.after.clone() };
        let ResponseReply::Page { responses, next } = self.read.responses(shard, &query).await? else { return Err(ReadError) };
        let answers = scan.take(responses, next);
        let needs_feed = !self.is_store_complete;
        if needs_feed {
            scan.listed.extend(answers.iter().map(|(answer, _)| user_hash(&answer.user)));
        }
        if scan.after.is_none() && needs_feed {
            let listed = std::mem::take(&mut scan.listed);
            self.source = Source::Feed(FeedAnswers::new(Arc::clone(&self.read), Arc::clone(&self.campaign), shard, listed));
        } else if scan.after.is_none() {
            self.next_shard();
        }
        Ok(answers)
    }

    fn next_shard(&mut self) {
        (self.shard, self.source) = (self.shard + 1, Source::Store(StoreScan::default()));
    }
}

impl StoreScan {
    /// Takes a page of records, and returns the answers of the users whose records are complete.
    fn take(&mut self, responses: Vec<Response>, next: Option<ResponseKey>) -> Vec<(Answer, Origin)> {
        // A record without data does not replace data from an earlier round.
        let rank = |Response { record, .. }: &Response| (record.data.is_some(), !record.is_superseded, record.at);
        let mut complete = Vec::new();
        for response in responses {
            match self.pending.as_ref().filter(|pending| pending.key.user == response.key.user) {
                Some(pending) if rank(pending) > rank(&response) => {}
                Some(_) => self.pending = Some(response),
                None => complete.extend(self.pending.replace(response)),
            }
        }
        complete.extend(self.pending.take_if(|_| next.is_none()));
        self.after = next;
        // The person's later answer is listed under another ID. A copy that a merge withdrew may have the only answer.
        complete.retain(|Response { record, .. }| !record.is_superseded || record.state == State::Withdrawn);
        complete.into_iter().map(answer).collect()
    }
}

fn answer(Response { key, record }: Response) -> (Answer, Origin) {
    let what = match record.state {
        State::Completed => OutcomeKind::Completed,
        State::Dismissed => OutcomeKind::Dismissed,
        State::Expired => OutcomeKind::Expired,
        State::Withdrawn => OutcomeKind::Withdrawn,
        State::Dropped => OutcomeKind::Dropped,
        State::Queued | State::Offered | State::Shown | State::InProgress => OutcomeKind::Step,
    };
    let at = if record.state.is_settled() { record.changed_at } else { record.at };
    let origin = Origin::from(&record);
    (Answer { user: key.user, step: record.step, what, data: record.data, at }, origin)
}
