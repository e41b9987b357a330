//! Deletes responses. The ledger's `responses::deletion` describes the steps.

use std::time::Duration;

use super::Campaigns;
use crate::interfaces::ReadError;
use crate::interfaces::calls::CallError;
use crate::ledger::Command;
use crate::ledger::campaign::Campaign;
use crate::ledger::model::ids::{ShardId, UserId, WindowId};
use crate::ledger::model::reply::Reply;
use crate::ledger::responses::deletion::{Deletion, DeletionReply, Expiry};
use crate::ledger::responses::query::{ResponseQuery, ResponseReply};
use crate::ledger::responses::{Response, ResponseKey};

/// Maximum number of commands that follow merges or wait for one, per response.
const MERGE_STEPS_MAX: usize = 50;
const MERGE_WAIT: Duration = Duration::from_millis(100);

impl Campaigns {
    /// Returns a user's responses to a campaign, or only that of one window. Stops after the page that has a second one.
    pub(crate) async fn responses_of(
        &self,
        campaign: &Campaign,
        user: &UserId,
        window: Option<WindowId>,
    ) -> Result<Vec<Response>, ReadError> {
        let before = WindowId(window.map_or(0, |window| window.0.saturating_sub(1)));
        let mut after = Some(ResponseKey { campaign: campaign.number, user: user.clone(), window: before });
        let mut found = Vec::new();
        while after.as_ref().is_some_and(|after| after.campaign == campaign.number) && found.len() < 2 {
            let query = ResponseQuery::User { user: user.clone(), after };
            let ResponseReply::Page { responses, next } = self.parts.read.responses(self.parts.read.shard_of(user), &query).await? else {
                return Err(ReadError);
            };
            let is_selected = |Response { key, record }: &Response| {
                key.campaign == campaign.number && window.is_none_or(|window| key.window == window) && record.data.is_some()
            };
            found.extend(responses.into_iter().filter(is_selected));
            after = next;
        }
        Ok(found)
    }

    pub(crate) async fn delete_response(&self, campaign: &Campaign, response: &Response) -> Result<(), CallError> {
        let (ResponseKey { user, window, .. }, deletion) = (&response.key, Deletion::from(response));
        // A delivery that was open in a merge has left its first outcomes under the old ID.
        for old_id in self.merged_ids(user).await.map_err(|ReadError| CallError::Unavailable)? {
            let stored = self.responses_of(campaign, &old_id, Some(*window)).await.map_err(|ReadError| CallError::Unavailable)?;
            if stored.is_empty() {
                self.send_deletions(self.parts.read.shard_of(&old_id), vec![deletion.left_with(old_id)], None).await?;
            }
        }
        self.delete_responses(self.parts.read.shard_of(user), vec![deletion], None).await.map(drop)
    }

    /// Returns the IDs that were merged into the same user as this one.
    async fn merged_ids(&self, user: &UserId) -> Result<Vec<UserId>, ReadError> {
        let mut user = user.clone();
        for _ in 0..MERGE_STEPS_MAX {
            let state = self.parts.read.export(&user, 0).await?.and_then(|page| page.state).unwrap_or_default();
            let Some(target) = state.merged_into else { return Ok(state.merged_ids) };
            user = target;
        }
        Err(ReadError)
    }

    /// Deletes responses of one shard. Returns whether its expired outcomes need another command.
    pub(super) async fn delete_responses(
        &self,
        shard: ShardId,
        deletions: Vec<Deletion>,
        expiry: Option<Expiry>,
    ) -> Result<bool, CallError> {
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
