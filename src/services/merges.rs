//! Merges two user IDs into one user, from any node.
//!
//! [`Merges`] passes each step between the two users' ledgers, which make the decisions. If a node fails partway, the
//! owner of the target user finishes the merge. Start with [`Merges::merge`].

use std::sync::Arc;
use std::time::Duration;

use tracing::{info, warn};

use crate::interfaces::calls::{CallError, Users};
use crate::interfaces::{Read, ReadError, ShardStatus};
use crate::ledger::Command;
use crate::ledger::merge::{MERGES_MAX, MergeStep, Part};
use crate::ledger::model::command::{Ack, By};
use crate::ledger::model::ids::{EngagementId, ShardId, UserId, WindowId};
use crate::ledger::model::reply::{AckReply, MergeReply, Reply};
use crate::ledger::model::view::MergeView;
use crate::ledger::responses::query::{ResponseQuery, ResponseReply};
use crate::ledger::responses::{PendingDuplicate, Response, ResponseRecord};

/// Interval between checks for unfinished merges.
const POLL_INTERVAL: Duration = Duration::from_secs(1);
/// Maximum length of a chain of merged IDs to follow.
const CHAIN_LENGTH_MAX: usize = 16;

/// An error from merging or erasing users.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum MergeError {
    #[error("both IDs already belong to the same user")]
    Same,
    /// The old ID was already merged into the given user.
    #[error("the ID was already merged into {0:?}")]
    Elsewhere(UserId),
    #[error(
        "the user has reached the limit of {MERGES_MAX} IDs, or a shard's ledger is full; hint: if it is full, archive ended campaigns, or raise limits.ledger_bytes_per_shard"
    )]
    Full,
    #[error(transparent)]
    Call(#[from] CallError),
    #[error(transparent)]
    Read(#[from] ReadError),
}

/// An ID that a client has a token for.
#[derive(Debug)]
pub(crate) struct TokenHolder {
    pub user: UserId,
    /// The client's device and the token's issue time.
    pub by: By,
}

/// Coordinates user merges across shards.
pub struct Merges {
    users: Arc<dyn Users>,
    read: Arc<dyn Read>,
}

impl Merges {
    /// Creates the service. [`Merges::run_maintenance`] must run to finish interrupted merges.
    #[must_use]
    pub fn new(users: Arc<dyn Users>, read: Arc<dyn Read>) -> Arc<Merges> {
        Arc::new(Merges { users, read })
    }

    /// Merges `from` into `into` and returns the user's current ID. Idempotent.
    ///
    /// # Errors
    /// [`MergeError`]. After [`MergeError::Call`], the merge may still complete in the background.
    pub async fn merge(&self, into: UserId, from: UserId) -> Result<UserId, MergeError> {
        let mut into = into;
        for _ in 0..CHAIN_LENGTH_MAX {
            if into == from {
                return Err(MergeError::Same);
            }
            match self.step(&into, &from, MergeStep::Begin).await? {
                MergeReply::Taken(taken) => {
                    self.resume(&MergeView { into: into.clone(), from, taken, is_forgotten: false }).await.map_err(as_unknown)?;
                    return Ok(into);
                }
                MergeReply::Into(next) => into = next,
                MergeReply::Full => return Err(MergeError::Full),
                _ => return Err(CallError::Unavailable.into()),
            }
        }
        Err(MergeError::Same)
    }

    /// Merges a visitor into the user who signed in. Does nothing if the visitor is already merged, or if either token
    /// was revoked.
    ///
    /// # Errors
    /// See [`Merges::merge`].
    pub(crate) async fn merge_visitor(&self, user: &TokenHolder, visitor: &TokenHolder) -> Result<(), MergeError> {
        if let Some(into) = self.read.merged_into(&visitor.user).await? {
            // Another tab may have begun the merge. This hello's acks need it to be complete.
            let open = self.read.merges(self.read.shard_of(&into)).await?;
            return match open.iter().find(|merge| merge.into == user.user && merge.from == visitor.user) {
                Some(merge) => self.resume(merge).await,
                None => Ok(()),
            };
        }
        let (is_user_revoked, is_visitor_revoked) = tokio::try_join!(self.is_revoked(user), self.is_revoked(visitor))?;
        if !is_user_revoked && !is_visitor_revoked {
            self.merge(user.user.clone(), visitor.user.clone()).await?;
        }
        Ok(())
    }

    /// Whether a sign-out has revoked the token. No query can tell, because an erased user's sign-out is stored as a
    /// hash. An ack can: the ledger checks its token first, and no delivery has the default window.
    async fn is_revoked(&self, holder: &TokenHolder) -> Result<bool, CallError> {
        let id = EngagementId::parse("engage.token-check").expect("the ID is valid");
        let ack = Ack::new(id, WindowId::default(), 0, None);
        let applied = self.users.call(Command::Ack { user: holder.user.clone(), by: holder.by.clone(), ack }).await?;
        Ok(matches!(applied.reply, Reply::Ack(AckReply::SignedOut { .. })))
    }

    /// Applies acks to an ID, or to the user that it was merged into, and discards the replies.
    ///
    /// # Errors
    /// The first [`CallError`]. The remaining acks are not applied.
    pub(crate) async fn forward_acks(&self, holder: &TokenHolder, acks: Vec<Ack>) -> Result<(), CallError> {
        for ack in acks {
            self.users.call(Command::Ack { user: holder.user.clone(), by: holder.by.clone(), ack }).await?;
        }
        Ok(())
    }

    /// Follows merges to the user's current ID.
    ///
    /// # Errors
    /// [`ReadError`].
    pub(crate) async fn current_id(&self, user: &UserId) -> Result<UserId, ReadError> {
        let mut current = user.clone();
        for _ in 0..CHAIN_LENGTH_MAX {
            let Some(next) = self.read.merged_into(&current).await? else { break };
            current = next;
        }
        Ok(current)
    }

    /// Erases a user and all IDs merged into that user.
    ///
    /// # Errors
    /// [`MergeError::Call`] or [`MergeError::Read`]. Once committed, the erasure continues in the background.
    pub async fn forget(&self, user: &UserId) -> Result<(), MergeError> {
        let shard = self.read.shard_of(user);
        let before = self.read.merges(shard).await?;
        // This comes first, because the erasure removes the only pointer to the target.
        self.unlink(user).await?;
        self.users.call(Command::Forget { user: user.clone() }).await?;
        let merges = self.read.merges(shard).await.map_err(|error| as_unknown(error.into()))?;
        for merge in merges.iter().filter(|merge| merge.into == *user) {
            self.resume(merge).await.map_err(as_unknown)?;
        }
        // A concurrent task may have ended a merge just after the erasure, removing the last record of the old ID.
        for merge in before.iter().filter(|merge| merge.into == *user) {
            self.erase_dangling(&merge.from, user).await.map_err(as_unknown)?;
        }
        Ok(())
    }

    /// Removes a merged ID from the user that it was merged into.
    async fn unlink(&self, user: &UserId) -> Result<(), MergeError> {
        let target = self.current_id(user).await?;
        if target == *user {
            return Ok(());
        }
        self.step(&target, user, MergeStep::Unlink).await?;
        Ok(())
    }

    async fn resume(&self, merge: &MergeView) -> Result<(), MergeError> {
        let MergeView { into, from, taken, is_forgotten } = merge;
        if *is_forgotten {
            self.step(from, into, MergeStep::Forget { taken: *taken }).await?;
            return self.end(into, from).await;
        }
        let mut taken = *taken;
        loop {
            match self.step(from, into, MergeStep::Give { taken }).await? {
                MergeReply::Part(part) if part.is_empty() => break,
                MergeReply::Part(part) => match self.step(into, from, self.take_step(from, part).await?).await? {
                    MergeReply::Taken(now) => taken = now,
                    _ => match self.restart(into, from).await? {
                        Some(now) => taken = now,
                        None => return Ok(()),
                    },
                },
                MergeReply::Into(other) => {
                    // The old ID may still resolve to the same user through another ID.
                    if self.resolves_to(&other, into).await? {
                        return self.end_step(into, from).await.map(drop);
                    }
                    self.step(into, from, MergeStep::GiveUp).await?;
                    return Err(MergeError::Elsewhere(other));
                }
                // The old ID is itself a merge target. If two merges wait for each other, one must abort.
                MergeReply::Busy if from < into => {
                    self.step(into, from, MergeStep::GiveUp).await?;
                    return Err(CallError::Unavailable.into());
                }
                // Abort: the caller gets an error, so the merge must not resume when capacity frees up.
                MergeReply::Full => {
                    self.step(into, from, MergeStep::GiveUp).await?;
                    return Err(MergeError::Full);
                }
                // The old ID handed over everything and was then erased.
                MergeReply::Unknown => return self.end(into, from).await,
                _ => return Err(CallError::Unavailable.into()),
            }
        }
        self.step(from, into, MergeStep::Given).await?;
        self.end(into, from).await
    }

    /// Returns the step that applies a part. The source's responses cannot change until the target has taken it.
    async fn take_step(&self, from: &UserId, part: Arc<Part>) -> Result<MergeStep, ReadError> {
        let (mut moved, mut after) = (Vec::new(), None);
        let mut has_more = part.has_answers();
        while has_more {
            let query = ResponseQuery::User { user: from.clone(), after };
            let ResponseReply::Page { responses, next } = self.read.responses(self.read.shard_of(from), &query).await? else { break };
            for Response { key, record } in responses.into_iter().filter(|response| part.moves(&response.key)) {
                // The target numbers the record itself, and its rules may be too old to encode a number.
                moved.push(Response { key, record: ResponseRecord { data: None, sequence: 0, ..record } });
            }
            has_more = next.is_some();
            after = next;
        }
        Ok(if moved.is_empty() { MergeStep::Take(part) } else { MergeStep::TakeWithResponses(part, moved) })
    }

    /// Restarts a merge whose target rejected a part, because another task ended the merge or both IDs were erased.
    ///
    /// If the old ID still points to the target, it may hold data that nothing else will collect. Returns the position
    /// to resume from, where nothing is left if everything was transferred.
    async fn restart(&self, into: &UserId, from: &UserId) -> Result<Option<u32>, MergeError> {
        if self.read.merged_into(from).await?.as_ref() != Some(into) {
            return Ok(None);
        }
        match self.step(into, from, MergeStep::Begin).await? {
            MergeReply::Taken(taken) => Ok(Some(taken)),
            // The target is being erased or was merged into another ID. That operation also handles the old ID.
            _ => Ok(None),
        }
    }

    /// Ends a merge. If the target has no record of it, both IDs were erased in the meantime.
    async fn end(&self, into: &UserId, from: &UserId) -> Result<(), MergeError> {
        match self.end_step(into, from).await? {
            MergeReply::Unknown => self.erase_dangling(from, into).await,
            _ => Ok(()),
        }
    }

    /// Applies the last step of a merge. Finished responses stay under the old ID, so the target must remember it.
    async fn end_step(&self, into: &UserId, from: &UserId) -> Result<MergeReply, MergeError> {
        let stored = self.read.responses(self.read.shard_of(from), &ResponseQuery::User { user: from.clone(), after: None }).await?;
        let has_responses = matches!(stored, ResponseReply::Page { responses, .. } if !responses.is_empty());
        Ok(self.step(into, from, if has_responses { MergeStep::EndAndKeep } else { MergeStep::End }).await?)
    }

    /// Erases an ID whose target was erased and has no record of it. The ID would otherwise dangle for months.
    async fn erase_dangling(&self, id: &UserId, into: &UserId) -> Result<(), MergeError> {
        // A target that was itself merged has passed its merged IDs to the next user.
        if self.read.merged_into(id).await?.as_ref() != Some(into) || self.read.merged_into(into).await?.is_some() {
            return Ok(());
        }
        let open = self.read.merges(self.read.shard_of(into)).await?;
        if !open.iter().any(|merge| merge.into == *into && merge.from == *id) {
            self.step(id, into, MergeStep::Forget { taken: u32::MAX }).await?;
        }
        Ok(())
    }

    /// Returns whether `id` was merged into `into`, directly or through other IDs.
    async fn resolves_to(&self, id: &UserId, into: &UserId) -> Result<bool, ReadError> {
        let mut id = id.clone();
        for _ in 0..CHAIN_LENGTH_MAX {
            match self.read.merged_into(&id).await? {
                Some(next) if next == *into => return Ok(true),
                Some(next) => id = next,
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

    /// Marks the responses of merged IDs that a later response has made duplicates (G15). Covers the shards that this
    /// node replicates and that `is_selected` accepts. After a failure, the shard's owner tries again.
    pub(crate) async fn mark_duplicates(&self, is_selected: impl Fn(&ShardStatus) -> bool) {
        for shard in self.read.status().into_iter().filter(|shard| shard.merging > 0 && is_selected(shard)) {
            if let Err(error) = self.mark_duplicates_of(shard.shard).await {
                warn!(shard = shard.shard.0, %error, "failed to mark duplicate responses; retrying");
            }
        }
    }

    async fn mark_duplicates_of(&self, shard: ShardId) -> Result<(), MergeError> {
        let ResponseReply::PendingDuplicates(pending) = self.read.responses(shard, &ResponseQuery::PendingDuplicates).await? else {
            return Ok(());
        };
        for PendingDuplicate { key, user } in pending {
            self.step(&key.user, &user, MergeStep::MarkDuplicate { campaign: key.campaign, window: key.window }).await?;
            self.step(&user, &key.user, MergeStep::DuplicateMarked { campaign: key.campaign, window: key.window }).await?;
        }
        Ok(())
    }

    /// Finishes interrupted merges and marks pending duplicates for the users that this node owns. Never returns.
    pub(crate) async fn run_maintenance(self: Arc<Self>) {
        let mut before = Vec::new();
        // Consecutive failures, logged at powers of two.
        let mut failures: u64 = 0;
        loop {
            tokio::time::sleep(POLL_INTERVAL).await;
            let owned = self.read.status().into_iter().filter(|shard| shard.is_owner && shard.merging > 0);
            let mut open = Vec::new();
            for shard in owned.map(|shard| shard.shard).collect::<Vec<ShardId>>() {
                // Failures are retried at the next check.
                open.extend(self.read.merges(shard).await.unwrap_or_default());
            }
            // Resume only merges unchanged since the last check, to give the initiator time to finish.
            for merge in open.iter().filter(|merge| before.contains(*merge)) {
                match self.resume(merge).await {
                    Ok(()) => {
                        failures = 0;
                        info!("interrupted merge completed");
                    }
                    Err(error) => {
                        failures += 1;
                        if failures.is_power_of_two() {
                            warn!(%error, failures, "failed to complete merge; retrying every second");
                        }
                    }
                }
            }
            before = open;
            self.mark_duplicates(|shard| shard.is_owner).await;
        }
    }
}

/// Maps an error after the first step to `Unknown`. The merge completes later, so the error must not imply that nothing
/// changed.
fn as_unknown(error: MergeError) -> MergeError {
    match error {
        MergeError::Call(CallError::Unavailable | CallError::Overloaded) | MergeError::Read(_) => CallError::Unknown.into(),
        other => other,
    }
}

#[cfg(test)]
mod tests;
