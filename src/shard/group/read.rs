//! Linearizable ledger reads. A read sees every command committed before the call. A read of a user also sees the
//! effects of that user's due timers.

use std::sync::Arc;

use async_trait::async_trait;
use openraft::ReadPolicy;
use tokio::sync::watch;
use tracing::error;

use super::shard_group::Group;
use crate::interfaces::{Read, ReadError, ShardStatus};
use crate::ledger::Ledger;
use crate::ledger::campaign::registry::{CampaignFilter, CampaignView};
use crate::ledger::campaign::sample::{Sample, SampleQuery};
use crate::ledger::model::engagement::Engagement;
use crate::ledger::model::ids::{EngagementId, ShardId, UserId};
use crate::ledger::model::reply::PublishReply;
use crate::ledger::model::time::LedgerTime;
use crate::ledger::model::view::{DeliveryView, EngagementView, FeedState, MergeView, UserView};
use crate::ledger::outcomes::log::OutcomePart;
use crate::ledger::outcomes::outcome::{CursorExpired, Outcome};
use crate::ledger::outcomes::past::PastView;
use crate::ledger::privacy::export::ExportPage;
use crate::ledger::responses::query::{ResponseQuery, ResponseReply};
use crate::ledger::targeting::query::{TargetingQuery, TargetingReply};
use crate::shard::hash;
use crate::shard::shards::Shards;
use crate::util::blocking;
use crate::util::clock;

/// Callers retry a failed read. This gives a damaged replica time to hand over its leadership.
const FAILED_READ_PAUSE: std::time::Duration = std::time::Duration::from_secs(1);

impl Shards {
    async fn read_user<T>(&self, user: &UserId, read: impl FnOnce(&Ledger) -> T) -> Result<T, ReadError> {
        let group = self.served(self.shard_of(user))?;
        let reading = async {
            confirm_ownership(&group).await?;
            fire_due_timers(&group, user).await?;
            Ok(group.ledger.read(read))
        };
        tokio::time::timeout(self.read_timeout, reading).await.unwrap_or(Err(ReadError))
    }

    /// Commits the shard's quiet commands, so that a read of devices or tags includes every welcomed connection.
    async fn apply_quiet_commands(&self, shard: ShardId) -> Result<(), ReadError> {
        let group = self.served(shard)?;
        if !group.queue.has_quiet() {
            return Ok(());
        }
        tokio::time::timeout(self.read_timeout, group.queue.request_advance()).await.map_err(|_| ReadError)?.map_err(|_| ReadError)
    }

    async fn read_shard<T>(&self, shard: ShardId, read: impl FnOnce(&Ledger) -> T) -> Result<T, ReadError> {
        let group = self.served(shard)?;
        tokio::time::timeout(self.read_timeout, confirm_ownership(&group)).await.unwrap_or(Err(ReadError))?;
        Ok(group.ledger.read(read))
    }

    /// Samples the shard's users on the blocking pool, without the ledger's lock.
    async fn sample(&self, shard: ShardId, query: SampleQuery) -> Result<Sample, ReadError> {
        let group = self.served(shard)?;
        let sampling = async {
            self.apply_quiet_commands(shard).await?;
            confirm_ownership(&group).await?;
            let _turn = self.searches.acquire().await.map_err(|_| ReadError)?;
            let population = group.ledger.read(|ledger| ledger.population(LedgerTime(clock::cluster_ms())));
            blocking::run(move || population.sample(&query)).await.map_err(|_| ReadError)
        };
        tokio::time::timeout(self.read_timeout, sampling).await.unwrap_or(Err(ReadError))
    }

    /// Returns the shard's group if this node owns it. Only the owner serves reads.
    fn served(&self, shard: ShardId) -> Result<Arc<Group>, ReadError> {
        self.groups.shard(shard).filter(|group| group.is_served() && !group.core.is_failed()).ok_or(ReadError)
    }
}

/// Confirms leadership with a quorum, and waits until all entries committed so far are applied.
pub(crate) async fn confirm_ownership(group: &Group) -> Result<(), ReadError> {
    if mutant!(ReadWithoutMajority) {
        return Ok(());
    }
    group.core.raft.ensure_linearizable(ReadPolicy::ReadIndex).await.map(drop).map_err(|_| ReadError)
}

/// Fires the user's due timers. One `Advance` handles a limited number of users, so several may be needed.
async fn fire_due_timers(group: &Group, user: &UserId) -> Result<(), ReadError> {
    let now = clock::cluster_ms();
    let is_due = |ledger: &Ledger| ledger.user_next_due(user).is_some_and(|due| due.0 <= now.max(ledger.now().0));
    // The caller's timeout limits this loop.
    while group.ledger.read(is_due) {
        group.queue.request_advance().await.map_err(|_| ReadError)?;
    }
    Ok(())
}

#[async_trait]
impl Read for Shards {
    fn shard_of(&self, user: &UserId) -> ShardId {
        hash::shard_of(user, self.count())
    }

    fn shard_count(&self) -> u16 {
        self.count()
    }

    async fn user(&self, user: &UserId) -> Result<Option<UserView>, ReadError> {
        self.apply_quiet_commands(self.shard_of(user)).await?;
        self.read_user(user, |ledger| ledger.user(user)).await
    }

    async fn deliveries(&self, user: &UserId, after: u64, limit: usize) -> Result<Vec<DeliveryView>, ReadError> {
        let at = LedgerTime(clock::cluster_ms());
        self.read_user(user, |ledger| ledger.deliveries_at(at, user, (after, limit))).await
    }

    async fn engagement(&self, user: &UserId, id: &EngagementId) -> Result<Option<EngagementView>, ReadError> {
        let parts = self.read_user(user, |ledger| ledger.engagement_parts(user, id)).await?;
        // The outcomes are searched without the ledger's lock.
        Ok(parts.map(|(deliveries, outcomes)| EngagementView::new(deliveries, &outcomes, user, id)))
    }

    async fn past(&self, user: &UserId, id: &EngagementId) -> Result<PastView, ReadError> {
        let (past, outcomes) = self.read_user(user, |ledger| ledger.past(user)).await?;
        Ok(past.with_timeline(&outcomes, user, id))
    }

    async fn try_publish(&self, user: &UserId, engagement: &Arc<Engagement>) -> Result<PublishReply, ReadError> {
        self.read_user(user, |ledger| ledger.try_publish(user, engagement, LedgerTime(clock::cluster_ms()))).await?.ok_or(ReadError)
    }

    async fn outcomes(&self, shard: ShardId, after: u64, limit: usize) -> Result<Result<Vec<(u64, Outcome)>, CursorExpired>, ReadError> {
        // Unpacked without the ledger's lock.
        let part = self.read_shard(shard, |ledger| ledger.outcomes().part(after, limit)).await?;
        Ok(part.map(OutcomePart::read))
    }

    async fn outcomes_before_oldest(&self, shard: ShardId) -> Result<u64, ReadError> {
        self.read_shard(shard, |ledger| ledger.outcomes().before_oldest()).await
    }

    async fn feed_state(&self, shard: ShardId) -> Result<FeedState, ReadError> {
        self.read_shard(shard, Ledger::feed_state).await
    }

    async fn campaigns(&self, shard: ShardId, which: &CampaignFilter) -> Result<Vec<CampaignView>, ReadError> {
        self.read_shard(shard, |ledger| ledger.campaigns(which)).await
    }

    async fn merges(&self, shard: ShardId) -> Result<Vec<MergeView>, ReadError> {
        self.read_shard(shard, Ledger::merges).await
    }

    async fn merged_into(&self, user: &UserId) -> Result<Option<UserId>, ReadError> {
        self.read_user(user, |ledger| ledger.merged_into(user)).await
    }

    async fn users_with(&self, shard: ShardId, part: &str, limit: usize) -> Result<Vec<UserId>, ReadError> {
        let part = part.to_owned();
        let searching = async {
            let _turn = self.searches.acquire().await.map_err(|_| ReadError)?;
            let view = self.read_shard(shard, Ledger::view).await?;
            blocking::run(move || view.users_with(&part, limit)).await.map_err(|_| ReadError)
        };
        tokio::time::timeout(self.read_timeout, searching).await.unwrap_or(Err(ReadError))
    }

    async fn responses(&self, shard: ShardId, query: &ResponseQuery) -> Result<ResponseReply, ReadError> {
        let (group, query) = (self.served(shard)?, query.clone());
        let reading = async {
            confirm_ownership(&group).await?;
            if !group.ledger.read(|ledger| ledger.settings().version.stores_responses()) {
                return Ok(ResponseReply::NoStore);
            }
            let is_scan = !matches!(query, ResponseQuery::Usage | ResponseQuery::User { .. });
            let turn = if is_scan { Some(self.scans.acquire().await.map_err(|_| ReadError)?) } else { None };
            let store = group.responses.clone();
            let reply = blocking::run(move || store.query(&query)).await.map_err(|_| ReadError)?;
            drop(turn);
            if let Err(error) = &reply {
                error!(shard = shard.0, %error, "cannot read the response store");
                tokio::time::sleep(FAILED_READ_PAUSE).await;
            }
            reply.map_err(|_| ReadError)
        };
        tokio::time::timeout(self.read_timeout, reading).await.unwrap_or(Err(ReadError))
    }

    async fn export(&self, user: &UserId, after: u64) -> Result<Option<ExportPage>, ReadError> {
        self.apply_quiet_commands(self.shard_of(user)).await?;
        let read = |ledger: &Ledger| (if after == 0 { ledger.user_state(user) } else { None }, ledger.outcomes().clone());
        let ((state, outcomes), user) = (self.read_user(user, read).await?, user.clone());
        blocking::run(move || Some(ExportPage::new(state, &outcomes, &user, after))).await.map_err(|_| ReadError)
    }

    async fn targeting(&self, shard: ShardId, query: &TargetingQuery) -> Result<TargetingReply, ReadError> {
        if let TargetingQuery::Sample(query) = query {
            return self.sample(shard, query.clone()).await.map(TargetingReply::Sample);
        }
        let read = |ledger: &Ledger| ledger.query_targeting(query, LedgerTime(clock::cluster_ms()));
        let Some(user) = query.user() else { return self.read_shard(shard, read).await };
        self.apply_quiet_commands(self.shard_of(user)).await?;
        self.read_user(user, read).await
    }

    fn outcomes_changed(&self) -> watch::Receiver<u64> {
        self.outcomes_changed.clone()
    }

    fn status(&self) -> Vec<ShardStatus> {
        self.groups.iter().map(|group| group.status()).collect()
    }
}
