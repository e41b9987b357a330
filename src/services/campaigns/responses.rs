//! Lists the responses to a campaign.

use std::collections::VecDeque;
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
    /// The shards that have unread records.
    shards: VecDeque<ShardId>,
    after: Option<ResponseKey>,
}

impl Campaigns {
    /// Starts to read the selected responses.
    ///
    /// # Errors
    /// [`CampaignError`] if a shard is unavailable.
    pub async fn responses(&self, selection: Selection) -> Result<Responses, CampaignError> {
        let shards = self.shards_to_scan(selection.campaign).await?.into_iter().map(|(shard, _)| shard).collect();
        Ok(Responses { read: Arc::clone(&self.parts.read), selection, shards, after: None })
    }
}

impl Responses {
    /// Returns the next page, or `None` at the end. Every response has data.
    ///
    /// # Errors
    /// [`ReadError`]. The call can be retried.
    pub async fn next(&mut self) -> Result<Option<Vec<Response>>, ReadError> {
        while let Some(&shard) = self.shards.front() {
            let Selection { campaign, map, range, filter, changed_since } = &self.selection;
            let query = match *changed_since {
                Some(since) => ResponseQuery::Changed { campaign: *campaign, range: *range, since, after: self.after.clone() },
                None => ResponseQuery::Campaign { campaign: *campaign, range: *range, after: self.after.clone() },
            };
            let ResponseReply::Page { mut responses, next } = self.read.responses(shard, &query).await? else {
                return Err(ReadError);
            };
            if next.is_none() {
                self.shards.pop_front();
            }
            self.after = next;
            let mut matcher = filter.as_ref().map(|filter| Matcher::new(filter, map));
            responses.retain(|Response { record, .. }| record.data.is_some());
            responses.retain(|Response { record, .. }| matcher.as_mut().is_none_or(|matcher| matcher.matches(record)));
            if !responses.is_empty() {
                return Ok(Some(responses));
            }
        }
        Ok(None)
    }
}
