//! Records what a cluster must know so that a campaign's file undoes nothing that was done by hand.
//!
//! A file that differs from its campaign does not show which of the two has changed, so the ledger records the revision
//! that a file last saved or matched. A missing campaign may be new or deleted, so the ledger also keeps the IDs of
//! removed campaigns.

use std::collections::{BTreeMap, VecDeque};

use serde::{Deserialize, Serialize};

use super::Campaign;
use crate::ledger::model::EngagementId;

/// Maximum number of stored IDs of removed campaigns.
const REMOVED_IDS_MAX: usize = 10_000;

/// The applied revisions and the removed IDs. Only those of shard 0 are read.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct AppliedFiles {
    /// By campaign number.
    revisions: BTreeMap<u64, u64>,
    /// Oldest first.
    removed_ids: VecDeque<EngagementId>,
}

/// The record of one campaign ID.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct AppliedState {
    /// The revision of the existing campaign that a file last saved or matched.
    pub revision: Option<u64>,
    /// Whether a campaign with this ID was deleted or evicted, even if another one has replaced it.
    pub was_deleted: bool,
}

impl AppliedFiles {
    pub(crate) fn is_empty(&self) -> bool {
        self.revisions.is_empty() && self.removed_ids.is_empty()
    }

    /// Records that the campaign's current revision equals its file.
    pub(crate) fn record(&mut self, campaign: &Campaign) {
        self.revisions.insert(campaign.number, campaign.revision);
    }

    /// Keeps only the ID of a campaign that is no longer stored, and drops the oldest ID beyond the limit.
    pub(crate) fn record_removal(&mut self, campaign: &Campaign) {
        self.revisions.remove(&campaign.number);
        self.removed_ids.retain(|id| id != campaign.id());
        self.removed_ids.push_back(campaign.id().clone());
        if self.removed_ids.len() > REMOVED_IDS_MAX {
            self.removed_ids.pop_front();
        }
    }

    /// Returns the record of an ID. `stored` is the campaign that has it now.
    pub(crate) fn state(&self, id: &EngagementId, stored: Option<&Campaign>) -> AppliedState {
        if stored.is_some_and(Campaign::is_deleted) {
            return AppliedState { revision: None, was_deleted: true };
        }
        let revision = stored.and_then(|campaign| self.revisions.get(&campaign.number)).copied();
        AppliedState { revision, was_deleted: self.removed_ids.contains(id) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ledger::campaign::registry::{Campaigns, Moment};
    use crate::ledger::campaign::{Audience, CampaignSpec, Change};
    use crate::ledger::model::{Engagement, LedgerTime, Payload, Version, WindowId};

    fn campaign(id: &EngagementId) -> Campaign {
        let spec = CampaignSpec::new(Engagement::new(id.clone(), Payload(bytes::Bytes::from_static(b"1"))), Audience::Everyone);
        let moment = Moment { at: LedgerTime(1), last_window: WindowId(0), version: Version::NEWEST };
        let mut campaigns = Campaigns::default();
        campaigns.change(id, Change::Put(Box::new(spec)), moment);
        Campaign::clone(campaigns.get(id).unwrap())
    }

    #[test]
    fn least_recently_removed_id_is_dropped() {
        let id = |number: usize| EngagementId::parse(&number.to_string()).unwrap();
        let mut files = AppliedFiles { removed_ids: (0..REMOVED_IDS_MAX).map(id).collect(), ..AppliedFiles::default() };
        files.record_removal(&campaign(&id(0)));
        files.record_removal(&campaign(&id(REMOVED_IDS_MAX)));
        assert_eq!([0, 1, 2, REMOVED_IDS_MAX].map(|number| files.state(&id(number), None).was_deleted), [true, false, true, true]);
    }
}
