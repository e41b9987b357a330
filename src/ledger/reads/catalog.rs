//! Lists a shard's campaigns in replies that fit into one message between nodes, however many have ended.

use std::cmp::Reverse;
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use crate::ledger::campaign::registry::CatalogScope;
use crate::ledger::campaign::registry::{CampaignView, StoredCampaign};
use crate::ledger::campaign::totals::Totals;
use crate::ledger::campaign::{Campaign, CampaignState};
use crate::ledger::ledger::Ledger;
use crate::ledger::model::{EngagementId, LedgerTime};
use crate::ledger::user::state::SETTLED_BYTES;

/// A page ends with the definition that takes it past this size.
const PAGE_BYTES: usize = 1024 * 1024;

/// Definitions in the order of their IDs. Each payload is reduced to its `kind`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct DefinitionPage {
    pub views: Vec<CampaignView>,
    pub has_more: bool,
}

/// A shard's copy of a campaign, without its definition.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct CampaignCopy {
    pub id: EngagementId,
    pub number: u64,
    pub edition: u64,
    pub totals: Totals,
}

impl CampaignCopy {
    /// Describes a shard's copy of a campaign.
    #[must_use]
    pub fn of(campaign: &Campaign, totals: &Totals) -> CampaignCopy {
        CampaignCopy { id: campaign.id().clone(), number: campaign.number, edition: campaign.edition, totals: totals.clone() }
    }
}

impl Ledger {
    /// Returns the page of definitions that follows the ID `after`.
    #[must_use]
    pub fn campaign_definitions(&self, scope: CatalogScope, after: Option<&EngagementId>) -> DefinitionPage {
        let mut included = self.campaigns.stored_in(scope).skip_while(|stored| Some(stored.snapshot.campaign.id()) <= after);
        let (mut views, mut bytes) = (Vec::new(), 0);
        while bytes < PAGE_BYTES
            && let Some(view) = included.next().map(StoredCampaign::brief_view)
        {
            bytes += postcard::serialized_size(&view).unwrap_or(PAGE_BYTES);
            views.push(view);
        }
        DefinitionPage { views, has_more: included.next().is_some() }
    }

    /// Returns the launched campaigns for visitors that have not ended. Each payload is reduced to its `kind`.
    pub(crate) fn campaigns_for_visitors(&self, at: LedgerTime) -> Vec<Campaign> {
        let is_listed = |campaign: &Campaign| {
            campaign.spec().options.is_for_visitors && !matches!(campaign.state(at), CampaignState::Draft | CampaignState::Ended)
        };
        let listed = self.campaigns.stored_in(CatalogScope::Unarchived).filter(|stored| is_listed(&stored.snapshot.campaign));
        listed.map(|stored| Arc::unwrap_or_clone(stored.brief_view().campaign)).collect()
    }

    /// Returns the edition and the totals of each campaign.
    #[must_use]
    pub(crate) fn campaign_copies(&self, scope: CatalogScope) -> Vec<CampaignCopy> {
        self.campaigns.stored_in(scope).map(|stored| CampaignCopy::of(&stored.snapshot.campaign, stored.totals())).collect()
    }

    /// Returns the ended campaigns that hold user state, largest first, with the bytes that archiving would free on this
    /// shard. The sizes are estimated from the totals.
    #[must_use]
    pub fn ended_campaign_sizes(&self) -> Vec<(EngagementId, u64)> {
        let size = |stored: &StoredCampaign| {
            let campaign = &stored.snapshot.campaign;
            let ended_at = campaign.ended_at(self.now).filter(|_| campaign.keeps_user_state())?;
            let engagement = &campaign.spec().engagement;
            let window = engagement.window.unwrap_or(self.settings.window_length);
            let has_records = engagement.is_forever || ended_at.plus(window.max(self.settings.window_carry)) > self.now;
            let record_count = u64::try_from(stored.totals().offered).ok().filter(|count| has_records && *count > 0)?;
            Some((campaign.id().clone(), record_count * SETTLED_BYTES))
        };
        let mut sizes: Vec<_> = self.campaigns.stored_in(CatalogScope::Unarchived).filter_map(size).collect();
        sizes.sort_by_key(|(_, bytes)| Reverse(*bytes));
        sizes
    }
}
