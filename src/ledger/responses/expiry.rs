//! Removes expired answers from the outcome log, whether or not their campaign still exists.

use std::ops::RangeInclusive;

use serde::{Deserialize, Serialize};

use super::deletion::Expiry;
use crate::ledger::campaign::Campaign;
use crate::ledger::ledger::Ledger;
use crate::ledger::model::ids::EngagementId;
use crate::ledger::model::time::LedgerTime;
use crate::ledger::outcomes::outcome::Outcome;

/// The progress of retention on one shard.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct ExpiryProgress {
    /// The highest cutoff of the latest setting.
    pub latest: Expiry,
    /// The campaigns' outcomes before this time have no data.
    cleared_until: LedgerTime,
}

/// Distinguishes the outcomes of a removed campaign from those of direct publishes.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct RemovedCampaign {
    id: EngagementId,
    lifetime: RangeInclusive<LedgerTime>,
}

impl Ledger {
    /// Clears the data of about one segment of the campaigns' expired outcomes. Returns whether more remain.
    pub(super) fn clear_expired_outcomes(&mut self, expiry: Expiry) -> bool {
        let ExpiryProgress { latest, cleared_until: from } = self.campaigns.collection.expiry;
        let until = self.outcomes.end_of_segment_after(from).map_or(expiry.cutoff, |end| end.min(expiry.cutoff));
        if from < until {
            let removed = Vec::from_iter(self.campaigns.collection.removed.iter().filter(|campaign| *campaign.lifetime.start() < until));
            let is_response = |outcome: &Outcome| {
                self.campaigns.get(&outcome.id).is_some_and(|campaign| campaign.created_at <= outcome.at)
                    || removed.iter().any(|campaign| campaign.id == outcome.id && campaign.lifetime.contains(&outcome.at))
            };
            self.storage_effects.has_erased |= self.outcomes.clear_data(from..=LedgerTime(until.0 - 1), None, is_response);
        }
        if expiry.set_at != latest.set_at && self.settings.version.keeps_highest_cutoff() {
            self.campaigns.collection.earlier_cutoff = self.campaigns.collection.expired_before();
        }
        let has_fallen = expiry.set_at == latest.set_at && expiry.cutoff < latest.cutoff;
        self.campaigns.collection.expiry = if has_fallen && self.settings.version.keeps_highest_cutoff() && !mutant!(RetentionCutoffFalls) {
            ExpiryProgress { latest, cleared_until: until.max(from) }
        } else {
            ExpiryProgress { latest: expiry, cleared_until: until }
        };
        self.free_removed_campaigns();
        until < expiry.cutoff
    }

    /// Keeps what retention needs of a campaign that was just removed.
    pub(in crate::ledger) fn keep_removed_campaign(&mut self, campaign: &Campaign) {
        if !mutant!(RetentionSkipsRemoved) {
            let removed = RemovedCampaign { id: campaign.id().clone(), lifetime: campaign.created_at..=self.now };
            self.campaigns.collection.removed.push_back(removed);
        }
    }

    /// Frees the removed campaigns whose outcomes are gone or have no data.
    pub(in crate::ledger) fn free_removed_campaigns(&mut self) {
        let collection = &mut self.campaigns.collection;
        let data_since = self.outcomes.oldest_at().map(|oldest| oldest.max(collection.expiry.cleared_until));
        let count = collection.removed.partition_point(|campaign| data_since.is_none_or(|since| *campaign.lifetime.end() < since));
        collection.removed.drain(..count);
    }
}
