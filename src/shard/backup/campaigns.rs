//! Makes the restored shards agree on every campaign.
//!
//! A running cluster copies changes only from shard 0 to the other shards. Another shard can be ahead of shard 0 in a
//! backup without a cut. It would then ignore later changes that reuse its edition number.

use std::collections::BTreeMap;
use std::sync::Arc;

use crate::ledger::Ledger;
use crate::ledger::campaign::Campaign;
use crate::ledger::campaign::registry::CampaignFilter;
use crate::ledger::model::ids::EngagementId;

/// A campaign's number and edition. The higher rank is the newer copy.
type Rank = (u64, u64);

/// The campaigns of the shards seen so far.
#[derive(Default)]
pub(super) struct NewestCampaigns {
    newest: BTreeMap<EngagementId, Arc<Campaign>>,
    /// The ranks of each shard's campaigns, by shard.
    ranks: Vec<BTreeMap<EngagementId, Rank>>,
}

impl NewestCampaigns {
    /// Adds the next shard.
    pub fn add(&mut self, ledger: &Ledger) {
        let views = ledger.campaigns(&CampaignFilter::All);
        let ranks: BTreeMap<EngagementId, Rank> = views.iter().map(|view| (view.campaign.id().clone(), rank(&view.campaign))).collect();
        for (id, own) in &ranks {
            if self.newest.get(id).is_none_or(|newest| rank(newest) < *own) {
                self.newest
                    .extend(ledger.campaigns(&CampaignFilter::Whole(id.clone())).into_iter().map(|view| (id.clone(), view.campaign)));
            }
        }
        self.ranks.push(ranks);
    }

    /// Returns, for each shard in order, the commands that bring it up to date.
    pub fn missing(&self) -> impl Iterator<Item = Vec<Arc<Campaign>>> {
        // Shard 0 has removed a campaign if it lacks it but has a later one. The cluster removes the other copies.
        let first = self.ranks.first();
        let last_number = first.into_iter().flat_map(BTreeMap::values).map(|(number, _)| *number).max().unwrap_or(0);
        let is_current =
            move |campaign: &Campaign| campaign.number > last_number || first.is_some_and(|first| first.contains_key(campaign.id()));
        self.ranks.iter().map(move |ranks| {
            let newer = self.newest.values().filter(|campaign| is_current(campaign) && ranks.get(campaign.id()) != Some(&rank(campaign)));
            newer.cloned().collect()
        })
    }
}

fn rank(campaign: &Campaign) -> Rank {
    (campaign.number, campaign.edition)
}
