//! An in-memory ledger for tests, called and read directly without Raft.

use std::sync::{Arc, Mutex, MutexGuard};

use async_trait::async_trait;
use tokio::sync::watch;

use super::calls::{CallError, Users};
use super::{Read, ReadError, ShardStatus};
use crate::ledger::campaign::registry::{CampaignFilter, CampaignView};
use crate::ledger::model::engagement::{Engagement, Payload, Targets};
use crate::ledger::model::ids::{EngagementId, ShardId, UserId};
use crate::ledger::model::reply::PublishReply;
use crate::ledger::model::time::LedgerTime;
use crate::ledger::model::view::{DeliveryView, EngagementView, FeedState, MergeView, UserView};
use crate::ledger::outcomes::outcome::{CursorExpired, Outcome};
use crate::ledger::outcomes::past::PastView;
use crate::ledger::{Applied, Command, Ledger};

/// A single ledger that implements [`Users`] and [`Read`].
#[derive(Default)]
pub struct LoneLedger(Mutex<Ledger>);

impl LoneLedger {
    pub fn ledger(&self) -> MutexGuard<'_, Ledger> {
        self.0.lock().unwrap()
    }

    pub fn apply(&self, command: Command, at: LedgerTime) -> Applied {
        self.ledger().apply(command, at)
    }
}

#[async_trait]
impl Users for LoneLedger {
    async fn call(&self, command: Command) -> Result<Applied, CallError> {
        Ok(self.apply(command, LedgerTime(1)))
    }

    async fn call_shard(&self, _: ShardId, command: Command) -> Result<Applied, CallError> {
        self.call(command).await
    }

    async fn notice(&self, _: UserId, _: EngagementId, _: Payload, _: Targets) -> Result<u32, CallError> {
        Ok(0)
    }
}

/// Reads that no test needs return [`ReadError`].
#[async_trait]
impl Read for LoneLedger {
    fn shard_of(&self, _: &UserId) -> ShardId {
        ShardId(0)
    }

    fn shard_count(&self) -> u16 {
        1
    }

    async fn user(&self, user: &UserId) -> Result<Option<UserView>, ReadError> {
        Ok(self.ledger().user(user))
    }

    async fn deliveries(&self, user: &UserId, after: u64, limit: usize) -> Result<Vec<DeliveryView>, ReadError> {
        Ok(self.ledger().deliveries(user, after, limit))
    }

    async fn engagement(&self, _: &UserId, _: &EngagementId) -> Result<Option<EngagementView>, ReadError> {
        Err(ReadError)
    }

    async fn past(&self, _: &UserId, _: &EngagementId) -> Result<PastView, ReadError> {
        Err(ReadError)
    }

    async fn try_publish(&self, _: &UserId, _: &Arc<Engagement>) -> Result<PublishReply, ReadError> {
        Err(ReadError)
    }

    async fn outcomes(&self, _: ShardId, _: u64, _: usize) -> Result<Result<Vec<(u64, Outcome)>, CursorExpired>, ReadError> {
        Err(ReadError)
    }

    async fn outcomes_before_oldest(&self, _: ShardId) -> Result<u64, ReadError> {
        Err(ReadError)
    }

    async fn feed_state(&self, _: ShardId) -> Result<FeedState, ReadError> {
        Ok(self.ledger().feed_state())
    }

    async fn campaigns(&self, _: ShardId, which: &CampaignFilter) -> Result<Vec<CampaignView>, ReadError> {
        Ok(self.ledger().campaigns(which))
    }

    async fn merges(&self, _: ShardId) -> Result<Vec<MergeView>, ReadError> {
        Ok(self.ledger().merges())
    }

    async fn merged_into(&self, user: &UserId) -> Result<Option<UserId>, ReadError> {
        Ok(self.ledger().merged_into(user))
    }

    async fn users_with(&self, _: ShardId, _: &str, _: usize) -> Result<Vec<UserId>, ReadError> {
        Err(ReadError)
    }

    fn outcomes_changed(&self) -> watch::Receiver<u64> {
        watch::channel(0).1
    }

    fn status(&self) -> Vec<ShardStatus> {
        Vec::new()
    }
}
