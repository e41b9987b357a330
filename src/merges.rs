//! Makes two ids one person, from any node: the two ledgers take one step after the other, and whoever owns the person finishes what a node that died left half done. It decides nothing.

use std::sync::Arc;
use std::time::Duration;

use tracing::{info, warn};

use crate::ledger::Command;
use crate::ledger::merge::{MERGES_MAX, MergeStep};
use crate::ledger::model::ids::{ShardId, UserId};
use crate::ledger::model::reply::{MergeReply, Reply};
use crate::ledger::model::view::MergeView;
use crate::ports::calls::{CallError, Users};
use crate::ports::{Read, ReadError};

/// How often what was left half done is looked for.
const LOOK_EVERY: Duration = Duration::from_secs(1);
/// Most ids that a person has gone by one after the other.
const IDS_MAX: usize = 16;

/// Why two ids do not become one person.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum MergeError {
    #[error("these are the same person already")]
    Same,
    /// The old id was merged into this one before.
    #[error("that id was merged into {0:?}")]
    Elsewhere(UserId),
    #[error(
        "the person has had {MERGES_MAX} ids, as many as one may, or the ledger of a shard is full; hint: its bound is limits.ledger_bytes_per_shard"
    )]
    Full,
    #[error(transparent)]
    Call(#[from] CallError),
    #[error(transparent)]
    Read(#[from] ReadError),
}

/// The merges of the cluster.
pub struct Merges {
    users: Arc<dyn Users>,
    read: Arc<dyn Read>,
}

impl Merges {
    /// [`Merges::tend`] must run for what was left half done.
    #[must_use]
    pub fn new(users: Arc<dyn Users>, read: Arc<dyn Read>) -> Arc<Merges> {
        Arc::new(Merges { users, read })
    }

    /// Has a person take in another id; the id that the person goes by. Safe to repeat.
    ///
    /// # Errors
    /// [`MergeError`]. After [`MergeError::Call`] it may go on by itself.
    pub async fn merge(&self, into: UserId, from: UserId) -> Result<UserId, MergeError> {
        let mut into = into;
        for _ in 0..IDS_MAX {
            if into == from {
                return Err(MergeError::Same);
            }
            match self.step(&into, &from, MergeStep::Begin).await? {
                MergeReply::Taken(taken) => {
                    self.carry_on(&MergeView { into: into.clone(), from, taken, is_forgotten: false }).await.map_err(half_done)?;
                    return Ok(into);
                }
                MergeReply::Into(later) => into = later,
                MergeReply::Full => return Err(MergeError::Full),
                _ => return Err(CallError::Unavailable.into()),
            }
        }
        Err(MergeError::Same)
    }

    /// Forgets a person, with all other ids that the person had.
    ///
    /// # Errors
    /// [`MergeError::Call`], [`MergeError::Read`]; it goes on by itself.
    pub async fn forget(&self, user: &UserId) -> Result<(), MergeError> {
        let shard = self.read.shard_of(user);
        let before = self.read.merges(shard).await?;
        self.users.call(Command::Forget { user: user.clone() }).await?;
        let merges = self.read.merges(shard).await.map_err(|error| half_done(error.into()))?;
        for merge in merges.iter().filter(|merge| merge.into == *user) {
            self.carry_on(merge).await.map_err(half_done)?;
        }
        // Whoever carried one on may have ended it right behind that word, and with it all that was known of the old id.
        for merge in before.iter().filter(|merge| merge.into == *user) {
            self.forget_astray(&merge.from, user).await.map_err(half_done)?;
        }
        Ok(())
    }

    async fn carry_on(&self, merge: &MergeView) -> Result<(), MergeError> {
        let MergeView { into, from, taken, is_forgotten } = merge;
        if *is_forgotten {
            self.step(from, into, MergeStep::Forget { taken: *taken }).await?;
            return self.end(into, from).await;
        }
        let mut taken = *taken;
        loop {
            match self.step(from, into, MergeStep::Give { taken }).await? {
                MergeReply::Part(part) if part.is_empty() => break,
                MergeReply::Part(part) => match self.step(into, from, MergeStep::Take(part)).await? {
                    MergeReply::Taken(now) => taken = now,
                    _ => match self.begin_again(into, from).await? {
                        Some(now) => taken = now,
                        None => return Ok(()),
                    },
                },
                MergeReply::Into(other) => {
                    // By way of another id it may be the same person still.
                    let is_one = self.is_one(&other, into).await?;
                    self.step(into, from, if is_one { MergeStep::End } else { MergeStep::GiveUp }).await?;
                    return if is_one { Ok(()) } else { Err(MergeError::Elsewhere(other)) };
                }
                // It takes in others itself. Of two that wait for each other, one must give up.
                MergeReply::Busy if from < into => {
                    self.step(into, from, MergeStep::GiveUp).await?;
                    return Err(CallError::Unavailable.into());
                }
                // Whoever asked is told so, and it must not go on by itself once there is room.
                MergeReply::Full => {
                    self.step(into, from, MergeStep::GiveUp).await?;
                    return Err(MergeError::Full);
                }
                // It had given all, and was forgotten since.
                MergeReply::Unknown => return self.end(into, from).await,
                _ => return Err(CallError::Unavailable.into()),
            }
        }
        self.step(from, into, MergeStep::Given).await?;
        self.end(into, from).await
    }

    /// The person takes no more: somebody else has ended the merge, or the person was forgotten, and the old id too. Where that one leads here all the same, it may still have
    /// what nobody else comes for: the merge begins once more, at this place, and finds nothing if all was taken.
    async fn begin_again(&self, into: &UserId, from: &UserId) -> Result<Option<u32>, MergeError> {
        if self.read.merged_into(from).await?.as_ref() != Some(into) {
            return Ok(None);
        }
        match self.step(into, from, MergeStep::Begin).await? {
            MergeReply::Taken(taken) => Ok(Some(taken)),
            // The person is being forgotten, or goes by another id: who does that comes to the old id as well.
            _ => Ok(None),
        }
    }

    /// Ends a merge. Where the person knows nothing of it, both ids were forgotten meanwhile.
    async fn end(&self, into: &UserId, from: &UserId) -> Result<(), MergeError> {
        match self.step(into, from, MergeStep::End).await? {
            MergeReply::Unknown => self.forget_astray(from, into).await,
            _ => Ok(()),
        }
    }

    /// Forgets an id that was merged into somebody who was forgotten since, and knows nothing of it: it would lead to nobody for months.
    async fn forget_astray(&self, id: &UserId, into: &UserId) -> Result<(), MergeError> {
        // What a person knows of other ids goes along to the next one.
        if self.read.merged_into(id).await?.as_ref() != Some(into) || self.read.merged_into(into).await?.is_some() {
            return Ok(());
        }
        let open = self.read.merges(self.read.shard_of(into)).await?;
        if !open.iter().any(|merge| merge.into == *into && merge.from == *id) {
            self.step(id, into, MergeStep::Forget { taken: u32::MAX }).await?;
        }
        Ok(())
    }

    /// Whether an id was merged into a person, by way of others or not.
    async fn is_one(&self, id: &UserId, into: &UserId) -> Result<bool, ReadError> {
        let mut id = id.clone();
        for _ in 0..IDS_MAX {
            match self.read.merged_into(&id).await? {
                Some(later) if later == *into => return Ok(true),
                Some(later) => id = later,
                None => break,
            }
        }
        Ok(false)
    }

    async fn step(&self, user: &UserId, other: &UserId, step: MergeStep) -> Result<MergeReply, CallError> {
        match self.users.call(Command::Merge { user: user.clone(), other: other.clone(), step }).await?.reply {
            Reply::Merge(reply) => Ok(reply),
            _ => Err(CallError::Unknown),
        }
    }

    /// Finishes what was left half done of the people whom this node owns, for as long as it is polled.
    pub async fn tend(self: Arc<Self>) {
        let mut before = Vec::new();
        // In a row; told of ever more seldom.
        let mut failures: u64 = 0;
        loop {
            tokio::time::sleep(LOOK_EVERY).await;
            let owned = self.read.status().into_iter().filter(|shard| shard.is_owner && shard.merging > 0);
            let mut open = Vec::new();
            for shard in owned.map(|shard| shard.shard).collect::<Vec<ShardId>>() {
                // What can't be read or done now is at the next look.
                open.extend(self.read.merges(shard).await.unwrap_or_default());
            }
            // Whoever began it has had its time.
            for merge in open.iter().filter(|merge| before.contains(*merge)) {
                match self.carry_on(merge).await {
                    Ok(()) => {
                        failures = 0;
                        info!("a merge of two ids is finished that somebody left half done");
                    }
                    Err(error) => {
                        failures += 1;
                        if failures.is_power_of_two() {
                            warn!(%error, failures, "a merge of two ids can't be finished now; it is tried again each second");
                        }
                    }
                }
            }
            before = open;
        }
    }
}

/// What a caller is told of an error behind the first step: the rest is done later, so nothing may say that nothing was done.
fn half_done(error: MergeError) -> MergeError {
    match error {
        MergeError::Call(CallError::Unavailable | CallError::Overloaded) | MergeError::Read(_) => CallError::Unknown.into(),
        other => other,
    }
}

#[cfg(test)]
mod tests;
