//! The reads of a ledger: each [`Query`], its [`Answer`], and its typed method of [`Read`].

use std::sync::Arc;

use async_trait::async_trait;
use tokio::sync::watch;

use super::ShardStatus;
use crate::ledger::Ledger;
use crate::ledger::campaign::registry::{CampaignFilter, CampaignView};
use crate::ledger::model::engagement::Engagement;
use crate::ledger::model::ids::{EngagementId, ShardId, UserId};
use crate::ledger::model::reply::PublishReply;
use crate::ledger::model::time::LedgerTime;
use crate::ledger::model::view::{DeliveryView, EngagementView, FeedState, MergeView, UserView};
use crate::ledger::outcomes::log::OutcomePart;
use crate::ledger::outcomes::outcome::{CursorExpired, Outcome};
use crate::ledger::reads::assignment_list::AssignmentPage;
use crate::ledger::reads::export::ExportPage;
use crate::ledger::reads::past::PastView;
use crate::ledger::reads::query::{TargetingQuery, TargetingReply};
use crate::ledger::responses::query::{ResponseQuery, ResponseReply};

/// A linearizable read failed because the shard has no leader or no quorum. Safe to retry.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("the shard is unavailable for reads; hint: try again in a second")]
pub struct ReadError;

/// A read of one shard. The method of [`Read`] with the same name describes each variant.
#[derive(Clone, Debug)]
#[allow(clippy::large_enum_variant, reason = "queries are not stored")]
pub enum Query {
    User(UserId),
    Deliveries { user: UserId, after: u64, limit: usize },
    Engagement { user: UserId, id: EngagementId },
    Outcomes { shard: ShardId, after: u64, limit: usize },
    OutcomesBeforeOldest(ShardId),
    TryPublish { user: UserId, engagement: Arc<Engagement> },
    FeedState(ShardId),
    Campaigns(ShardId, CampaignFilter),
    Merges(ShardId),
    MergedInto(UserId),
    UsersWith { shard: ShardId, part: String, limit: usize },
    Past { user: UserId, id: EngagementId },
    Responses(ShardId, ResponseQuery),
    Export { user: UserId, after: u64 },
    Targeting(ShardId, TargetingQuery),
    Assignments { shard: ShardId, campaign: u64, after: Option<UserId> },
}

/// The result of a [`Query`].
#[derive(Debug)]
#[allow(clippy::large_enum_variant, reason = "answers are not stored")]
pub enum Answer {
    User(Option<UserView>),
    Deliveries(Vec<DeliveryView>),
    Engagement(Option<EngagementView>),
    Outcomes(Result<Vec<(u64, Outcome)>, CursorExpired>),
    OutcomesBeforeOldest(u64),
    TryPublish(PublishReply),
    FeedState(FeedState),
    Campaigns(Vec<CampaignView>),
    Merges(Vec<MergeView>),
    MergedInto(Option<UserId>),
    Users(Vec<UserId>),
    Past(PastView),
    Responses(ResponseReply),
    Export(Option<Box<ExportPage>>),
    Targeting(TargetingReply),
    Assignments(Option<AssignmentPage>),
}

/// The subject of a query. It determines the shard, and the commands that the owner applies first.
#[derive(Clone, Copy)]
pub(crate) enum Scope<'a> {
    Shard(ShardId),
    /// The user's due timers fire first.
    User(&'a UserId),
    /// Like `User`, but quiet commands are also committed, so that the answer includes every welcomed connection.
    UserWithDevices(&'a UserId),
}

/// An answer, or the work that remains after the ledger's lock is released.
#[allow(clippy::large_enum_variant, reason = "lookups are not stored")]
pub(crate) enum Lookup {
    Ready(Answer),
    /// Short work, which runs on the caller's task.
    Unlocked(Box<dyn FnOnce() -> Answer + Send>),
    /// Long work, which runs on the blocking pool.
    Blocking(Box<dyn FnOnce() -> Answer + Send>),
}

impl Query {
    pub(crate) fn scope(&self) -> Scope<'_> {
        match self {
            Query::User(user) | Query::Export { user, .. } => Scope::UserWithDevices(user),
            Query::Deliveries { user, .. }
            | Query::Engagement { user, .. }
            | Query::TryPublish { user, .. }
            | Query::MergedInto(user)
            | Query::Past { user, .. } => Scope::User(user),
            Query::Outcomes { shard, .. }
            | Query::OutcomesBeforeOldest(shard)
            | Query::FeedState(shard)
            | Query::Campaigns(shard, _)
            | Query::Merges(shard)
            | Query::UsersWith { shard, .. }
            | Query::Assignments { shard, .. }
            | Query::Responses(shard, _) => Scope::Shard(*shard),
            Query::Targeting(shard, query) => query.user().map_or(Scope::Shard(*shard), Scope::UserWithDevices),
        }
    }

    /// Does the part of the query that needs the ledger's lock.
    pub(crate) fn look_up(&self, ledger: &Ledger, now: impl FnOnce() -> LedgerTime) -> Result<Lookup, ReadError> {
        Ok(match self {
            Query::User(user) => Lookup::Ready(Answer::User(ledger.user(user))),
            Query::Deliveries { user, after, limit } => {
                Lookup::Ready(Answer::Deliveries(ledger.deliveries_at(now(), user, (*after, *limit))))
            }
            Query::Engagement { user, id } => {
                let (parts, user, id) = (ledger.engagement_parts(user, id), user.clone(), id.clone());
                Lookup::Unlocked(Box::new(move || {
                    Answer::Engagement(parts.map(|(deliveries, outcomes)| EngagementView::new(deliveries, &outcomes, &user, &id)))
                }))
            }
            Query::Outcomes { after, limit, .. } => {
                let part = ledger.outcomes().part(*after, *limit);
                Lookup::Unlocked(Box::new(move || Answer::Outcomes(part.map(OutcomePart::read))))
            }
            Query::OutcomesBeforeOldest(_) => Lookup::Ready(Answer::OutcomesBeforeOldest(ledger.outcomes().before_oldest())),
            Query::TryPublish { user, engagement } => {
                Lookup::Ready(Answer::TryPublish(ledger.try_publish(user, engagement, now()).ok_or(ReadError)?))
            }
            Query::FeedState(_) => Lookup::Ready(Answer::FeedState(ledger.feed_state())),
            Query::Campaigns(_, which) => Lookup::Ready(Answer::Campaigns(ledger.campaigns(which))),
            Query::Merges(_) => Lookup::Ready(Answer::Merges(ledger.merges())),
            Query::MergedInto(user) => Lookup::Ready(Answer::MergedInto(ledger.merged_into(user))),
            Query::UsersWith { part, limit, .. } => {
                let (view, part, limit) = (ledger.view(), part.clone(), *limit);
                Lookup::Blocking(Box::new(move || Answer::Users(view.users_with(&part, limit))))
            }
            Query::Past { user, id } => {
                let ((past, outcomes), user, id) = (ledger.past(user), user.clone(), id.clone());
                Lookup::Unlocked(Box::new(move || Answer::Past(past.with_timeline(&outcomes, &user, &id))))
            }
            // The response store is outside the ledger, so a shard answers this query itself.
            Query::Responses(..) => return Err(ReadError),
            Query::Export { user, after } => {
                let state = if *after == 0 { ledger.user_state(user) } else { None };
                let (outcomes, user, after) = (ledger.outcomes().clone(), user.clone(), *after);
                Lookup::Blocking(Box::new(move || Answer::Export(Some(Box::new(ExportPage::new(state, &outcomes, &user, after))))))
            }
            Query::Assignments { campaign, after, .. } => {
                let (view, campaign, after) = (ledger.view(), *campaign, after.clone());
                Lookup::Blocking(Box::new(move || Answer::Assignments(view.assignments(campaign, after.as_ref()))))
            }
            Query::Targeting(_, query) => Lookup::Ready(Answer::Targeting(ledger.query_targeting(query, now()))),
        })
    }
}

/// Runs a query and returns the content of the expected variant of its answer.
macro_rules! ask {
    ($read:expr, $query:expr, $variant:path) => {{
        let query = $query;
        match $read.query(&query).await? {
            $variant(content) => Ok(content),
            _ => Err(ReadError),
        }
    }};
}

/// Linearizable reads. A result reflects everything that was confirmed or due before the call.
#[async_trait]
pub trait Read: Send + Sync {
    fn shard_of(&self, user: &UserId) -> ShardId;
    /// Returns the number of shards. Shards are numbered from 0.
    fn shard_count(&self) -> u16;
    /// Returns a receiver that changes whenever any shard has new outcomes.
    fn outcomes_changed(&self) -> watch::Receiver<u64>;
    /// Returns the status of the shards on this node.
    fn status(&self) -> Vec<ShardStatus>;

    /// Answers one query. Callers use the typed methods below, because another node may lower a query's `limit`.
    async fn query(&self, query: &Query) -> Result<Answer, ReadError>;

    /// See [`crate::ledger::Ledger::user`].
    async fn user(&self, user: &UserId) -> Result<Option<UserView>, ReadError> {
        ask!(self, Query::User(user.clone()), Answer::User)
    }

    /// See [`crate::ledger::Ledger::deliveries`].
    async fn deliveries(&self, user: &UserId, after: u64, limit: usize) -> Result<Vec<DeliveryView>, ReadError> {
        ask!(self, Query::Deliveries { user: user.clone(), after, limit }, Answer::Deliveries)
    }

    /// Returns the deliveries of one engagement and their retained history.
    async fn engagement(&self, user: &UserId, id: &EngagementId) -> Result<Option<EngagementView>, ReadError> {
        ask!(self, Query::Engagement { user: user.clone(), id: id.clone() }, Answer::Engagement)
    }

    /// Returns the history of an engagement, even if the ledger no longer has its deliveries.
    async fn past(&self, user: &UserId, id: &EngagementId) -> Result<PastView, ReadError> {
        ask!(self, Query::Past { user: user.clone(), id: id.clone() }, Answer::Past)
    }

    /// Returns the reply that a publish would get now. See [`crate::ledger::Ledger::try_publish`].
    async fn try_publish(&self, user: &UserId, engagement: &Arc<Engagement>) -> Result<PublishReply, ReadError> {
        ask!(self, Query::TryPublish { user: user.clone(), engagement: Arc::clone(engagement) }, Answer::TryPublish)
    }

    /// Returns the outcomes after a sequence number. See [`crate::ledger::outcomes::log::OutcomeLog::after`].
    async fn outcomes(&self, shard: ShardId, after: u64, limit: usize) -> Result<Result<Vec<(u64, Outcome)>, CursorExpired>, ReadError> {
        ask!(self, Query::Outcomes { shard, after, limit }, Answer::Outcomes)
    }

    /// Returns the sequence number that precedes the shard's oldest retained outcome.
    async fn outcomes_before_oldest(&self, shard: ShardId) -> Result<u64, ReadError> {
        ask!(self, Query::OutcomesBeforeOldest(shard), Answer::OutcomesBeforeOldest)
    }

    /// See [`crate::ledger::Ledger::feed_state`].
    async fn feed_state(&self, shard: ShardId) -> Result<FeedState, ReadError> {
        ask!(self, Query::FeedState(shard), Answer::FeedState)
    }

    /// See [`crate::ledger::Ledger::campaigns`].
    async fn campaigns(&self, shard: ShardId, which: &CampaignFilter) -> Result<Vec<CampaignView>, ReadError> {
        ask!(self, Query::Campaigns(shard, which.clone()), Answer::Campaigns)
    }

    /// Returns the shard's unfinished merges.
    async fn merges(&self, shard: ShardId) -> Result<Vec<MergeView>, ReadError> {
        ask!(self, Query::Merges(shard), Answer::Merges)
    }

    /// Returns the ID that `user` was merged into, if any.
    async fn merged_into(&self, user: &UserId) -> Result<Option<UserId>, ReadError> {
        ask!(self, Query::MergedInto(user.clone()), Answer::MergedInto)
    }

    /// Searches a shard's user IDs by substring. See [`crate::ledger::storage::snapshot::View::users_with`].
    async fn users_with(&self, shard: ShardId, part: &str, limit: usize) -> Result<Vec<UserId>, ReadError> {
        ask!(self, Query::UsersWith { shard, part: part.to_owned(), limit }, Answer::Users)
    }

    /// Queries a shard's response store.
    async fn responses(&self, shard: ShardId, query: &ResponseQuery) -> Result<ResponseReply, ReadError> {
        ask!(self, Query::Responses(shard, query.clone()), Answer::Responses)
    }

    /// Returns a page of what the ledger holds about a user, starting after the outcome `after`. The first page starts
    /// after 0.
    async fn export(&self, user: &UserId, after: u64) -> Result<ExportPage, ReadError> {
        ask!(self, Query::Export { user: user.clone(), after }, Answer::Export)?.map(|page| *page).ok_or(ReadError)
    }

    /// See [`crate::ledger::storage::snapshot::View::assignments`].
    async fn assignments(&self, shard: ShardId, campaign: u64, after: Option<UserId>) -> Result<Option<AssignmentPage>, ReadError> {
        ask!(self, Query::Assignments { shard, campaign, after }, Answer::Assignments)
    }

    /// See [`crate::ledger::Ledger::query_targeting`]. A query about a user must go to that user's shard.
    async fn targeting(&self, shard: ShardId, query: &TargetingQuery) -> Result<TargetingReply, ReadError> {
        ask!(self, Query::Targeting(shard, query.clone()), Answer::Targeting)
    }
}
