//! Reads a campaign's list from all shards.

use std::sync::Arc;

use futures_util::{Stream, stream};

use super::Campaigns;
use crate::interfaces::{Read, ReadError};
use crate::ledger::campaign::Campaign;
use crate::ledger::model::ids::ShardId;
use crate::ledger::reads::listed_users::{ListQuery, ListedUser};
use crate::ledger::reads::query::{TargetingQuery, TargetingReply};

/// The position of the next page.
struct Scan {
    read: Arc<dyn Read>,
    shard: ShardId,
    query: ListQuery,
}

impl Campaigns {
    /// Streams the list in pages, which may be empty. The stream fails if the campaign is withdrawn meanwhile.
    pub(crate) fn listed_users(&self, campaign: &Campaign) -> impl Stream<Item = Result<Vec<ListedUser>, ReadError>> + use<> {
        let query = ListQuery { campaign: campaign.id().clone(), campaign_number: campaign.number, after: None };
        stream::try_unfold(Scan { read: Arc::clone(&self.parts.read), shard: ShardId(0), query }, Scan::next_page)
    }
}

impl Scan {
    async fn next_page(mut self) -> Result<Option<(Vec<ListedUser>, Scan)>, ReadError> {
        if self.shard.0 == self.read.shard_count() {
            return Ok(None);
        }
        let reply = self.read.targeting(self.shard, &TargetingQuery::ListedUsers(self.query.clone())).await?;
        let TargetingReply::ListedUsers(Some(page)) = reply else { return Err(ReadError) };
        self.shard.0 += u16::from(page.next.is_none());
        self.query.after = page.next;
        Ok(Some((page.users, self)))
    }
}
