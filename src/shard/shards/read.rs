//! Linearizable ledger reads. A read sees every command committed before the call. A read of a user also sees the
//! effects of that user's due timers.

use std::sync::Arc;

use async_trait::async_trait;
use openraft::ReadPolicy;
use tokio::sync::watch;
use tracing::error;

use super::Shards;
use crate::interfaces::read::{Answer, Lookup, Query, Scope};
use crate::interfaces::{Read, ReadError, ShardStatus};
use crate::ledger::Ledger;
use crate::ledger::model::ids::{ShardId, UserId};
use crate::ledger::model::time::LedgerTime;
use crate::ledger::reads::query::{TargetingQuery, TargetingReply};
use crate::ledger::reads::sample::Population;
use crate::ledger::responses::query::{ResponseQuery, ResponseReply};
use crate::shard::group::shard_group::Group;
use crate::shard::hash;
use crate::util::blocking;
use crate::util::clock;

/// Callers retry a failed read. This gives a damaged replica time to hand over its leadership.
const FAILED_READ_PAUSE: std::time::Duration = std::time::Duration::from_secs(1);

impl Shards {
    async fn query_ledger(&self, query: &Query) -> Result<Answer, ReadError> {
        let now = || LedgerTime(clock::cluster_ms());
        // Deliveries are listed as of the call. Timers that become due during the read may not have fired.
        let called_at = matches!(query, Query::Deliveries { .. }).then(now);
        let read = |ledger: &Ledger| query.look_up(ledger, || called_at.unwrap_or_else(now));
        let lookup = match query.scope() {
            Scope::Shard(shard) => self.read_shard(shard, read).await?,
            Scope::User(user) => self.read_user(user, read).await?,
            Scope::UserWithDevices(user) => {
                self.apply_quiet_commands(self.shard_of(user)).await?;
                self.read_user(user, read).await?
            }
        };
        match lookup? {
            Lookup::Ready(answer) => Ok(answer),
            Lookup::Unlocked(finish) => Ok(finish()),
            Lookup::Blocking(finish) => blocking::run(finish).await.map_err(|_| ReadError),
        }
    }

    async fn query_store(&self, shard: ShardId, query: &ResponseQuery) -> Result<ResponseReply, ReadError> {
        let (group, query, started) = (self.served(shard)?, query.clone(), clock::monotonic());
        let is_scan = !matches!(
            query,
            ResponseQuery::Usage
                | ResponseQuery::UnarchivedUsage
                | ResponseQuery::User { .. }
                | ResponseQuery::Deletions { .. }
                | ResponseQuery::FeedKeys(_)
        );
        let reading = async {
            confirm_ownership(&group).await?;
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
        let reply = tokio::time::timeout(self.read_timeout, reading).await.unwrap_or(Err(ReadError))?;
        if is_scan {
            self.overload().slow_down(started).await;
        }
        Ok(reply)
    }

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

    /// Reads the shard's users on the blocking pool, without the ledger's lock.
    async fn scan(&self, shard: ShardId, read: impl FnOnce(Population) -> TargetingReply + Send + 'static) -> Result<Answer, ReadError> {
        let (group, started) = (self.served(shard)?, clock::monotonic());
        let sampling = async {
            self.apply_quiet_commands(shard).await?;
            confirm_ownership(&group).await?;
            let _turn = self.searches.acquire().await.map_err(|_| ReadError)?;
            let population = group.ledger.read(|ledger| ledger.population(LedgerTime(clock::cluster_ms())));
            blocking::run(move || Answer::Targeting(read(population))).await.map_err(|_| ReadError)
        };
        let answer = tokio::time::timeout(self.read_timeout, sampling).await.unwrap_or(Err(ReadError))?;
        self.overload().slow_down(started).await;
        Ok(answer)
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

    async fn query(&self, query: &Query) -> Result<Answer, ReadError> {
        match query {
            Query::Responses(shard, query) => self.query_store(*shard, query).await.map(Answer::Responses),
            Query::Targeting(shard, TargetingQuery::Sample(query)) => {
                let query = query.clone();
                self.scan(*shard, move |population| TargetingReply::Sample(population.sample(&query))).await
            }
            Query::Targeting(shard, TargetingQuery::Members(query)) => {
                let query = query.clone();
                self.scan(*shard, move |population| TargetingReply::Members(population.members(&query))).await
            }
            Query::Targeting(shard, TargetingQuery::Lookup(query)) => {
                let query = query.clone();
                self.scan(*shard, move |population| TargetingReply::Lookup(population.look_up(&query))).await
            }
            Query::Targeting(shard, TargetingQuery::Contacts(ids)) => {
                let ids = ids.clone();
                self.scan(*shard, move |population| TargetingReply::Contacts(population.contacts(&ids))).await
            }
            Query::Targeting(shard, TargetingQuery::ListedUsers(query)) => {
                let query = query.clone();
                self.scan(*shard, move |population| TargetingReply::ListedUsers(population.listed_users(&query))).await
            }
            Query::Targeting(shard, TargetingQuery::WriteChecks(commands)) => {
                let commands = commands.clone();
                self.scan(*shard, move |population| TargetingReply::WriteChecks(population.check_writes(&commands))).await
            }
            Query::UsersWith { .. } => {
                let searching = async {
                    let _permit = self.searches.acquire().await.map_err(|_| ReadError)?;
                    self.query_ledger(query).await
                };
                tokio::time::timeout(self.read_timeout, searching).await.unwrap_or(Err(ReadError))
            }
            _ => self.query_ledger(query).await,
        }
    }

    fn outcomes_changed(&self) -> watch::Receiver<u64> {
        self.outcomes_changed.clone()
    }

    fn status(&self) -> Vec<ShardStatus> {
        self.groups.iter().map(|group| group.status()).collect()
    }
}
