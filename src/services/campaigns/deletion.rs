//! Deletes responses. The ledger's `responses::deletion` describes the steps.

use std::collections::BTreeSet;
use std::time::Duration;

use futures_util::future::try_join_all;

use super::Campaigns;
use crate::interfaces::ReadError;
use crate::interfaces::calls::CallError;
use crate::ledger::Command;
use crate::ledger::merge::REDIRECT_RETENTION;
use crate::ledger::model::ids::{ShardId, UserId, WindowId};
use crate::ledger::model::reply::Reply;
use crate::ledger::model::time::{LedgerTime, Millis};
use crate::ledger::reads::query::{TargetingQuery, TargetingReply};
use crate::ledger::responses::deletion::{Deletion, DeletionReply, Expiry};
use crate::ledger::responses::query::{ResponseQuery, ResponseReply};
use crate::ledger::responses::{Response, ResponseKey};
use crate::util::clock;

/// Maximum number of commands that follow merges or wait for one, per response.
const MERGE_STEPS_MAX: usize = 50;
const MERGE_WAIT: Duration = Duration::from_millis(100);
/// How far a shard's time may be ahead of this node's.
const CLOCK_MARGIN: Millis = Millis(24 * 3_600_000);

impl Campaigns {
    /// Returns a user's responses to the campaign with this number, or only that of one window.
    /// Stops after the page that has a second one.
    pub(crate) async fn responses_of(&self, campaign: u64, user: &UserId, window: Option<WindowId>) -> Result<Vec<Response>, ReadError> {
        let before = WindowId(window.map_or(0, |window| window.0.saturating_sub(1)));
        let mut after = Some(ResponseKey { campaign, user: user.clone(), window: before });
        let mut found = Vec::new();
        while after.as_ref().is_some_and(|after| after.campaign == campaign) && found.len() < 2 {
            let query = ResponseQuery::User { user: user.clone(), after };
            let ResponseReply::Page { responses, next } = self.parts.read.responses(self.parts.read.shard_of(user), &query).await? else {
                return Err(ReadError);
            };
            let is_selected = |Response { key, record }: &Response| {
                key.campaign == campaign && window.is_none_or(|window| key.window == window) && record.data.is_some()
            };
            found.extend(responses.into_iter().filter(is_selected));
            after = next;
        }
        Ok(found)
    }

    /// Deletes the responses of an ID that was merged into another user, who remembers their answers.
    pub(crate) async fn delete_merged_answers(&self, user: &UserId) -> Result<(), CallError> {
        for response in self.merged_responses(user).await.map_err(|ReadError| CallError::Unavailable)? {
            self.delete_response(&response).await?;
        }
        Ok(())
    }

    /// Returns the responses to all campaigns that are stored under an ID.
    pub(super) async fn all_responses_of(&self, user: &UserId) -> Result<Vec<Response>, ReadError> {
        let read = &self.parts.read;
        let mut found = Vec::new();
        let mut after = None;
        loop {
            let query = ResponseQuery::User { user: user.clone(), after };
            let ResponseReply::Page { responses, next } = read.responses(read.shard_of(user), &query).await? else { return Err(ReadError) };
            found.extend(responses.into_iter().filter(|response| response.record.data.is_some()));
            after = next;
            if after.is_none() {
                return Ok(found);
            }
        }
    }

    /// Returns the responses that are stored under an ID, or none if it was not merged.
    async fn merged_responses(&self, user: &UserId) -> Result<Vec<Response>, ReadError> {
        let read = &self.parts.read;
        let found = self.all_responses_of(user).await?;
        let Some(oldest) = found.iter().min_by_key(|response| response.key.window) else { return Ok(found) };
        let is_merged = read.merged_into(user).await?.is_some() || !self.merge_targets(&[Deletion::from(oldest)]).await?.is_empty();
        Ok(if is_merged { found } else { Vec::new() })
    }

    pub(crate) async fn delete_response(&self, response: &Response) -> Result<(), CallError> {
        let deletion = Deletion::from(response);
        // A delivery that was open in a merge has left its first outcomes under the old ID.
        for key in self.former_keys(&deletion).await.map_err(|ReadError| CallError::Unavailable)? {
            let stored = self.responses_of(key.campaign, &key.user, Some(key.window)).await.map_err(|ReadError| CallError::Unavailable)?;
            if stored.is_empty() {
                let mut former = deletion.left_with(key.user.clone());
                former.key.window = key.window;
                self.send_deletions(self.parts.read.shard_of(&key.user), vec![former], None).await?;
            }
        }
        self.delete_responses(self.parts.read.shard_of(&response.key.user), vec![deletion], None).await.map(drop)
    }

    /// Returns the keys that a response may have had before a merge.
    async fn former_keys(&self, deletion: &Deletion) -> Result<BTreeSet<ResponseKey>, ReadError> {
        let key = &deletion.key;
        let targets = self.merge_targets(std::slice::from_ref(deletion)).await?.into_iter().map(|(_, target)| target);
        let mut former = BTreeSet::new();
        for user in Vec::from_iter(targets.chain([key.user.clone()])) {
            let user = self.follow_redirects(user).await?;
            let shard = self.parts.read.shard_of(&user);
            let reply = self.parts.read.targeting(shard, &TargetingQuery::FormerKeys { user, key: key.clone() }).await?;
            let TargetingReply::FormerKeys(keys) = reply else { return Err(ReadError) };
            former.extend(keys);
        }
        Ok(former)
    }

    /// Returns the user's current ID.
    async fn follow_redirects(&self, mut user: UserId) -> Result<UserId, ReadError> {
        for _ in 0..MERGE_STEPS_MAX {
            let state = self.parts.read.export(&user, 0).await?.state.unwrap_or_default();
            let Some(target) = state.merged_into else { return Ok(user) };
            user = target;
        }
        Err(ReadError)
    }

    /// Asks all shards for the users that the responses' IDs were merged into, if the redirects may have ended.
    async fn merge_targets<'a>(&self, deletions: &'a [Deletion]) -> Result<Vec<(&'a Deletion, UserId)>, ReadError> {
        let now = LedgerTime(clock::cluster_ms()).plus(CLOCK_MARGIN);
        let old = Vec::from_iter(deletions.iter().filter(|deletion| deletion.key.window.opened_at().plus(REDIRECT_RETENTION) <= now));
        let mut found = Vec::new();
        if old.is_empty() {
            return Ok(found);
        }
        let query = TargetingQuery::MergeTargets(old.iter().map(|deletion| deletion.key.user.clone()).collect());
        for reply in try_join_all(self.shards().map(|shard| self.parts.read.targeting(shard, &query))).await? {
            let TargetingReply::MergeTargets(targets) = reply else { return Err(ReadError) };
            for (deletion, targets) in old.iter().zip(targets) {
                found.extend(targets.into_iter().map(|target| (*deletion, target)));
            }
        }
        Ok(found)
    }

    /// Deletes responses of one shard. Returns whether its expired outcomes need another command.
    pub(super) async fn delete_responses(
        &self,
        shard: ShardId,
        deletions: Vec<Deletion>,
        expiry: Option<Expiry>,
    ) -> Result<bool, CallError> {
        let targets = self.merge_targets(&deletions).await.map_err(|ReadError| CallError::Unavailable)?;
        try_join_all(targets.into_iter().map(|(deletion, target)| self.delete_moved(deletion, target, expiry))).await?;
        let DeletionReply { merged, has_more } = self.send_deletions(shard, deletions, expiry).await?.ok_or(CallError::Unavailable)?;
        let mut rest = Vec::new();
        for (deletion, target) in merged {
            self.delete_moved(&deletion, target, expiry).await?;
            rest.push(deletion.left_with(deletion.key.user.clone()));
        }
        if !rest.is_empty() {
            self.send_deletions(shard, rest, expiry).await?;
        }
        Ok(has_more)
    }

    async fn delete_moved(&self, deletion: &Deletion, mut user: UserId, expiry: Option<Expiry>) -> Result<(), CallError> {
        for _ in 0..MERGE_STEPS_MAX {
            let reply = self.send_deletions(self.parts.read.shard_of(&user), vec![deletion.moved_to(user.clone())], expiry).await?;
            match reply.map(|mut reply| reply.merged.pop()) {
                Some(None) => return Ok(()),
                Some(Some((_, target))) => user = target,
                None => tokio::time::sleep(MERGE_WAIT).await,
            }
        }
        Err(CallError::Unavailable)
    }

    /// Returns `None` if a merge is in progress.
    async fn send_deletions(
        &self,
        shard: ShardId,
        deletions: Vec<Deletion>,
        expiry: Option<Expiry>,
    ) -> Result<Option<DeletionReply>, CallError> {
        match self.parts.users.call_shard(shard, Command::DeleteResponses { deletions, expiry }).await?.reply {
            Reply::Deleted(reply) => Ok(Some(reply)),
            Reply::NotYet => Ok(None),
            _ => Err(CallError::Unknown),
        }
    }
}
