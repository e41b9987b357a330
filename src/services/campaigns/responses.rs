//! Lists every response to a campaign.

use std::sync::Arc;

use super::{CampaignError, Campaigns};
use crate::interfaces::{Read, ReadError};
use crate::ledger::campaign::Campaign;
use crate::ledger::model::ids::ShardId;
use crate::ledger::responses::query::{ResponseQuery, ResponseReply, TimeRange};
use crate::ledger::responses::{Response, ResponseKey};

/// Pages through a campaign's responses, shard by shard.
pub struct Responses {
    read: Arc<dyn Read>,
    campaign: u64,
    range: TimeRange,
    shard: u16,
    after: Option<ResponseKey>,
}

impl Campaigns {
    /// Starts to read the responses whose last answer is in `range`.
    ///
    /// # Errors
    /// [`CampaignError`] if a shard is unavailable or cannot be upgraded yet.
    pub async fn responses(&self, campaign: &Campaign, range: TimeRange) -> Result<Responses, CampaignError> {
        self.upgraded_usage().await?;
        Ok(Responses { read: Arc::clone(&self.parts.read), campaign: campaign.number, range, shard: 0, after: None })
    }
}

impl Responses {
    /// Returns the next page, or `None` at the end. Every response has data.
    ///
    /// # Errors
    /// [`ReadError`]. The call can be retried.
    pub async fn next(&mut self) -> Result<Option<Vec<Response>>, ReadError> {
        while self.shard < self.read.shard_count() {
            let query = ResponseQuery::Campaign { campaign: self.campaign, range: self.range, after: self.after.clone() };
            let ResponseReply::Page { mut responses, next } = self.read.responses(ShardId(self.shard), &query).await? else {
                return Err(ReadError);
            };
            self.shard += u16::from(next.is_none());
            self.after = next;
            responses.retain(|response| response.record.data.is_some());
            if !responses.is_empty() {
                return Ok(Some(responses));
            }
        }
        Ok(None)
    }
}
