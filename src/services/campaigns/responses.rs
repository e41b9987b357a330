//! Lists the responses to a campaign.

use std::sync::Arc;

use super::{CampaignError, Campaigns, Selection};
use crate::interfaces::{Read, ReadError};
use crate::ledger::model::ids::ShardId;
use crate::ledger::responses::filter::Matcher;
use crate::ledger::responses::query::{ResponseQuery, ResponseReply};
use crate::ledger::responses::{Response, ResponseKey};

/// Pages through a campaign's responses, shard by shard.
pub struct Responses {
    read: Arc<dyn Read>,
    selection: Selection,
    shard: u16,
    after: Option<ResponseKey>,
}

impl Campaigns {
    /// Starts to read the selected responses.
    ///
    /// # Errors
    /// [`CampaignError`] if a shard is unavailable or cannot be upgraded yet.
    pub async fn responses(&self, selection: Selection) -> Result<Responses, CampaignError> {
        self.upgraded_usage().await?;
        Ok(Responses { read: Arc::clone(&self.parts.read), selection, shard: 0, after: None })
    }
}

impl Responses {
    /// Returns the next page, or `None` at the end. Every response has data.
    ///
    /// # Errors
    /// [`ReadError`]. The call can be retried.
    pub async fn next(&mut self) -> Result<Option<Vec<Response>>, ReadError> {
        while self.shard < self.read.shard_count() {
            let Selection { campaign, map, range, filter, changed_since } = &self.selection;
            let query = match *changed_since {
                Some(since) => ResponseQuery::Changed { campaign: *campaign, range: *range, since, after: self.after.clone() },
                None => ResponseQuery::Campaign { campaign: *campaign, range: *range, after: self.after.clone() },
            };
            let ResponseReply::Page { mut responses, next } = self.read.responses(ShardId(self.shard), &query).await? else {
                return Err(ReadError);
            };
            self.shard += u16::from(next.is_none());
            self.after = next;
            let mut matcher = filter.as_ref().map(|filter| Matcher::new(filter, map));
            // An owner of an earlier release also returns unchanged records.
            responses.retain(|Response { record, .. }| record.data.is_some() && record.is_changed_since(*changed_since));
            responses.retain(|Response { record, .. }| matcher.as_mut().is_none_or(|matcher| matcher.matches(record)));
            if !responses.is_empty() {
                return Ok(Some(responses));
            }
        }
        Ok(None)
    }
}
