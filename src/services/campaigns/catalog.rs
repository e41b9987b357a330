//! Lists the stored campaigns. Definitions come from shard 0, in pages, and the other shards add only their totals.

use std::collections::BTreeMap;

use futures_util::future::{try_join, try_join_all};

use super::{Campaigns, HOME};
use crate::interfaces::ReadError;
use crate::ledger::campaign::registry::{CampaignView, CatalogScope};
use crate::ledger::model::ids::ShardId;
use crate::ledger::reads::catalog::CampaignCopy;
use crate::ledger::reads::query::{TargetingQuery, TargetingReply};

impl Campaigns {
    /// Returns all campaigns, newest first. Each payload is reduced to its `kind`.
    ///
    /// # Errors
    /// [`ReadError`].
    pub async fn all(&self) -> Result<Vec<CampaignView>, ReadError> {
        self.catalog(CatalogScope::All).await
    }

    /// Like [`Campaigns::all`], for a part of the campaigns.
    pub(crate) async fn catalog(&self, scope: CatalogScope) -> Result<Vec<CampaignView>, ReadError> {
        let others = try_join_all(self.other_shards().map(|shard| self.copies(shard, scope)));
        let (home, others) = try_join(self.definitions(scope), others).await?;
        Ok(add_totals(home, others.iter().flatten()))
    }

    /// Returns the campaigns with the totals of shard 0 only, in the order of their IDs.
    pub(crate) async fn definitions(&self, scope: CatalogScope) -> Result<Vec<CampaignView>, ReadError> {
        let mut views: Vec<CampaignView> = Vec::new();
        loop {
            let after = views.last().map(|view| view.campaign.id().clone());
            let reply = self.parts.read.targeting(HOME, &TargetingQuery::Definitions { scope, after }).await?;
            let TargetingReply::Definitions(page) = reply else { return Err(ReadError) };
            views.extend(page.views);
            if !page.has_more {
                return Ok(views);
            }
        }
    }

    /// Returns a shard's copies of the campaigns.
    pub(super) async fn copies(&self, shard: ShardId, scope: CatalogScope) -> Result<Vec<CampaignCopy>, ReadError> {
        match self.parts.read.targeting(shard, &TargetingQuery::Copies(scope)).await? {
            TargetingReply::Copies(copies) => Ok(copies),
            _ => Err(ReadError),
        }
    }
}

/// Adds the totals of the other shards to the campaigns of shard 0, and returns them newest first.
pub(super) fn add_totals<'a>(home: Vec<CampaignView>, others: impl Iterator<Item = &'a CampaignCopy>) -> Vec<CampaignView> {
    let mut all: BTreeMap<u64, CampaignView> = home.into_iter().map(|view| (view.campaign.number, view)).collect();
    for copy in others {
        if let Some(own) = all.get_mut(&copy.number) {
            own.totals = std::mem::take(&mut own.totals).plus(&copy.totals);
        }
    }
    all.into_values().rev().collect()
}
