//! Predicts what a link would open, without attaching its device.

use std::sync::Arc;

use serde::{Deserialize, Serialize};

use crate::ledger::campaign::{Campaign, CampaignState};
use crate::ledger::ledger::Ledger;
use crate::ledger::model::{LedgerTime, UserId};

/// The claims of a link, with the ID that it has reached by following merges.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct LinkQuery {
    pub user: UserId,
    /// In seconds since the epoch.
    pub issued_at: u64,
    pub campaign_number: u64,
}

/// The result of a [`LinkQuery`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum LinkState {
    /// The user was signed out or erased after the link was issued.
    Revoked,
    /// The ledger of this ID decides.
    Merged(UserId),
    /// The campaign is not running.
    Unavailable,
    Open(Arc<Campaign>),
}

impl Ledger {
    pub(crate) fn link_state(&self, LinkQuery { user: id, issued_at, campaign_number }: &LinkQuery, at: LedgerTime) -> LinkState {
        if self.is_revoked_by_erasure(id, *issued_at, true) || self.known(id).is_some_and(|user| user.is_signed_out(*issued_at)) {
            return LinkState::Revoked;
        }
        if let Some(target) = self.merged_into(id) {
            return LinkState::Merged(target);
        }
        let running = self.campaigns.by_number(*campaign_number).filter(|campaign| campaign.state(at) == CampaignState::Running);
        running.map_or(LinkState::Unavailable, |campaign| LinkState::Open(Arc::clone(campaign)))
    }
}
