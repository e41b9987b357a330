//! An in-memory ledger for tests, called and read directly without Raft.

use std::sync::{Mutex, MutexGuard};

use async_trait::async_trait;
use tokio::sync::watch;

use super::calls::{CallError, Users};
use super::read::{Answer, Lookup, Query};
use super::{Read, ReadError, ShardStatus};
use crate::ledger::model::engagement::{Payload, Targets};
use crate::ledger::model::ids::{EngagementId, ShardId, UserId};
use crate::ledger::model::time::LedgerTime;
use crate::ledger::responses::query::{ResponseQuery, ResponseReply, StoreUsage};
use crate::ledger::{Applied, Command, Ledger};

/// The data behind [`FakeShards`].
pub trait Source: Send + Sync {
    fn answer(&self, query: &Query) -> Result<Answer, ReadError>;
}

impl Source for Mutex<Ledger> {
    fn answer(&self, query: &Query) -> Result<Answer, ReadError> {
        answer_from(&self.lock().unwrap(), query)
    }
}

/// Answers a query as of the ledger's last command.
pub(crate) fn answer_from(ledger: &Ledger, query: &Query) -> Result<Answer, ReadError> {
    Ok(match query.look_up(ledger, || ledger.now().max(LedgerTime(1)))? {
        Lookup::Ready(answer) => answer,
        Lookup::Unlocked(finish) | Lookup::Blocking(finish) => finish(),
    })
}

/// Returns a user's shard in tests: the length of the ID modulo the shard count.
pub fn shard_of(user: &UserId, shard_count: u16) -> ShardId {
    ShardId(u16::try_from(user.as_str().len()).unwrap() % shard_count)
}

/// Implements [`Read`] over a [`Source`]. Its response store is always empty.
pub struct FakeShards<S> {
    pub source: S,
    pub shard_count: u16,
    pub status: Vec<ShardStatus>,
    pub outcomes_changed: watch::Sender<u64>,
}

impl<S> FakeShards<S> {
    pub fn new(source: S, shard_count: u16) -> FakeShards<S> {
        FakeShards { source, shard_count, status: Vec::new(), outcomes_changed: watch::Sender::new(0) }
    }
}

/// A single ledger that serves all shards, and also implements [`Users`].
pub type LoneLedger = FakeShards<Mutex<Ledger>>;

impl Default for LoneLedger {
    fn default() -> LoneLedger {
        FakeShards::new(Mutex::default(), 1)
    }
}

impl LoneLedger {
    pub fn ledger(&self) -> MutexGuard<'_, Ledger> {
        self.source.lock().unwrap()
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

#[async_trait]
impl<S: Source> Read for FakeShards<S> {
    fn shard_of(&self, user: &UserId) -> ShardId {
        shard_of(user, self.shard_count)
    }

    fn shard_count(&self) -> u16 {
        self.shard_count
    }

    fn outcomes_changed(&self) -> watch::Receiver<u64> {
        self.outcomes_changed.subscribe()
    }

    fn status(&self) -> Vec<ShardStatus> {
        self.status.clone()
    }

    async fn query(&self, query: &Query) -> Result<Answer, ReadError> {
        match query {
            Query::Responses(_, ResponseQuery::Usage | ResponseQuery::UnarchivedUsage) => {
                Ok(Answer::Responses(ResponseReply::Usage(StoreUsage::default())))
            }
            Query::Responses(..) => Ok(Answer::Responses(ResponseReply::Page { responses: Vec::new(), next: None })),
            _ => self.source.answer(query),
        }
    }
}
