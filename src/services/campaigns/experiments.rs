//! Reads an experiment's counters and assignments from all shards.

use std::sync::Arc;

use futures_util::future::try_join_all;
use futures_util::{Stream, stream};

use super::{CampaignError, Campaigns};
use crate::interfaces::ReadError;
use crate::ledger::campaign::Campaign;
use crate::ledger::campaign::experiment::ArmCounts;
use crate::ledger::model::ids::ShardId;
use crate::ledger::reads::assignment_list::AssignmentRow;
use crate::ledger::reads::query::{TargetingQuery, TargetingReply};

impl Campaigns {
    /// Sums an experiment's counters. There is one arm per variant, or one if there are no variants.
    pub(crate) async fn arms(&self, campaign: &Campaign) -> Result<Vec<ArmCounts>, ReadError> {
        let mut sums = vec![ArmCounts::default(); campaign.spec().options.variants.len().max(1)];
        for reply in self.ask_all(TargetingQuery::Experiment(campaign.number)).await? {
            let TargetingReply::Experiment(arms) = reply else { return Err(ReadError) };
            sums.iter_mut().zip(&arms).for_each(|(sum, arm)| *sum = sum.plus(arm));
        }
        Ok(sums)
    }

    pub(super) async fn has_assignments(&self, campaign: &Campaign) -> Result<bool, ReadError> {
        Ok(campaign.is_experiment() && self.arms(campaign).await?.iter().any(|arm| arm.assigned > 0))
    }

    /// Counts the merged users who had two different variants.
    pub(crate) async fn crossed(&self, campaign: &Campaign) -> Result<i64, ReadError> {
        let replies = self.ask_all(TargetingQuery::Crossed(campaign.number)).await?;
        replies.into_iter().map(|reply| if let TargetingReply::Crossed(count) = reply { Ok(count) } else { Err(ReadError) }).sum()
    }

    /// Streams the assignments in pages. The stream fails if the campaign is archived or deleted meanwhile.
    pub(crate) async fn assignments(
        &self,
        campaign: &Campaign,
    ) -> Result<impl Stream<Item = Result<Vec<AssignmentRow>, ReadError>> + use<>, CampaignError> {
        // The caller should learn of an unavailable shard before the first page.
        self.crossed(campaign).await?;
        let number = campaign.number;
        Ok(stream::try_unfold((Arc::clone(&self.parts.read), 0, None), move |(read, shard, after)| async move {
            if shard == read.shard_count() {
                return Ok(None);
            }
            let page = read.assignments(ShardId(shard), number, after).await?.ok_or(ReadError)?;
            Ok(Some((page.rows, (read, shard + u16::from(page.next.is_none()), page.next))))
        }))
    }

    pub(super) async fn ask_all(&self, query: TargetingQuery) -> Result<Vec<TargetingReply>, ReadError> {
        try_join_all(self.shards().map(|shard| self.parts.read.targeting(shard, &query))).await
    }
}
