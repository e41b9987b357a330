//! Tracks which campaigns collect responses, and blocks them while the response store is full.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use serde::{Deserialize, Serialize};

use super::experiment::Restart;
use super::registry::{Campaigns, CatalogScope, StoredCampaign};
use crate::ledger::model::{Content, EngagementId, LedgerTime, UserId, Version, impl_extensible};
use crate::ledger::responses::PendingDuplicate;
use crate::ledger::responses::deletion::{ExpiryProgress, RemovedCampaign};
use crate::ledger::responses::import::Collector;

/// The part of a shard's campaign state that concerns responses.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(remote = "Self")]
pub(crate) struct Collection {
    pub is_full: bool,
    /// The numbers of the campaigns that have stored a response, and of the tours that record their stops. An app may
    /// send data for any engagement.
    answered: BTreeSet<u64>,
    /// Whether the store is too full for the responses of visitors.
    #[serde(default)]
    pub blocks_visitors: bool,
    /// Each entry replaces one of a user's unfinished responses, so their number is limited.
    #[serde(default)]
    pub pending_duplicates: BTreeSet<PendingDuplicate>,
    #[serde(default)]
    pub expiry: ExpiryProgress,
    /// The removed campaigns whose outcomes may still have answers, in the order of their removal.
    #[serde(default)]
    pub removed: VecDeque<RemovedCampaign>,
    /// When an upgrade enabled the recording of moves, or 0 if every merge has recorded them.
    #[serde(default)]
    pub moves_since: LedgerTime,
    /// The highest cutoff of retention under the settings before the one in `expiry`.
    #[serde(default)]
    pub earlier_cutoff: LedgerTime,
    /// The experiments whose comparison an edit has restarted, by campaign number.
    #[serde(default)]
    pub restarts: BTreeMap<u64, Restart>,
}
impl_extensible!(
    Collection,
    released: 0,
    first: u64,
    as_released: |_| false,
    until 2: |collection| !collection.blocks_visitors && collection.fits_3_fields(),
    until 3: Collection::fits_3_fields,
    until 5: Collection::fits_5_fields,
    until 8: |collection| collection.restarts.is_empty()
);

impl Collection {
    fn fits_3_fields(&self) -> bool {
        self.pending_duplicates.is_empty() && self.expiry == ExpiryProgress::default() && self.fits_5_fields()
    }

    fn fits_5_fields(&self) -> bool {
        self.removed.is_empty() && self.moves_since == LedgerTime(0) && self.earlier_cutoff == LedgerTime(0) && self.restarts.is_empty()
    }

    /// Returns the time before which retention has deleted responses under any setting, or 0.
    pub(crate) fn expired_before(&self) -> LedgerTime {
        self.earlier_cutoff.max(self.expiry.latest.cutoff)
    }

    /// Returns whether the campaign had stored a response.
    pub(super) fn forget(&mut self, campaign: u64) -> bool {
        self.restarts.remove(&campaign);
        self.answered.remove(&campaign)
    }

    /// Removes the entries that name an erased user.
    pub(crate) fn forget_user(&mut self, id: &UserId) {
        self.pending_duplicates.retain(|pending| pending.user != *id && pending.key.user != *id);
    }
}

impl Campaigns {
    /// Returns the campaign that a delivery's answers belong to. A direct publish under a campaign's ID counts for that
    /// campaign.
    pub(crate) fn collector_of(&self, content: &Content, version: Version) -> Option<Collector> {
        if self.by_id.is_empty() || content.campaign().is_none() && self.rejects_direct_responses(&content.id(), version) {
            return None;
        }
        let collector = self.by_id.get(&content.id())?.collector();
        content.campaign().is_none_or(|own| own == collector.campaign_number).then_some(collector)
    }

    /// Returns whether the campaign's responses are final, so that a direct publish of its ID must not add to them.
    pub(crate) fn rejects_direct_responses(&self, id: &EngagementId, version: Version) -> bool {
        version.archive_rejects_direct_responses() && self.get(id).is_some_and(|campaign| !campaign.keeps_user_state())
    }

    /// Records that a campaign has stored a response.
    pub fn record_response(&mut self, campaign: u64) {
        self.collection.answered.insert(campaign);
    }

    /// Lets the campaigns that collect responses reach more users again.
    pub(crate) fn unblock(&mut self) {
        if std::mem::take(&mut self.collection.is_full) {
            self.start_sweep();
        }
    }

    /// Returns whether a full store keeps the campaign from reaching more users.
    pub(crate) fn is_blocked(&self, stored: &StoredCampaign) -> bool {
        self.collection.is_full && self.collects(stored)
    }

    /// Lets the campaigns that collect responses reach more visitors again.
    pub(crate) fn unblock_visitors(&mut self) {
        if std::mem::take(&mut self.collection.blocks_visitors) {
            self.start_sweep();
        }
    }

    pub(crate) fn collects(&self, stored: &StoredCampaign) -> bool {
        stored.asks_for_responses || self.collection.answered.contains(&stored.snapshot.campaign.number)
    }

    /// Returns each campaign's number, and whether it collects responses.
    pub(crate) fn collecting(&self, scope: CatalogScope) -> impl Iterator<Item = (u64, bool)> {
        self.stored_in(scope).map(|stored| (stored.snapshot.campaign.number, self.collects(stored)))
    }

    /// Describes all campaigns for an import.
    pub(crate) fn collectors(&self) -> BTreeMap<EngagementId, Collector> {
        self.by_id.iter().map(|(id, stored)| (id.clone(), stored.collector())).collect()
    }
}

impl StoredCampaign {
    fn collector(&self) -> Collector {
        let campaign = &self.snapshot.campaign;
        Collector {
            campaign_number: campaign.number,
            created_at: campaign.created_at,
            asks_for_responses: self.asks_for_responses,
            only_revision: u64::from(campaign.content_revision == 1),
        }
    }
}
