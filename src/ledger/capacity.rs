//! How full a ledger is. Attributes and event counts are rejected early, which reserves the rest for deliveries.

use serde::{Deserialize, Serialize};

use super::campaign::Campaign;
use super::user::User;

/// The data that a ledger still accepts, from most to least.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Capacity {
    #[default]
    Available,
    /// Attributes and events are accepted only for users who are already in the ledger.
    KnownUsersOnly,
    /// Attributes and event counts cannot grow.
    DeliveriesOnly,
    /// No further delivery fits.
    Full,
}

impl Capacity {
    /// Returns whether the campaign cannot reach more of the shard's users.
    #[must_use]
    pub fn blocks(self, campaign: &Campaign) -> bool {
        self == Capacity::Full || self == Capacity::DeliveriesOnly && campaign.trigger().is_some()
    }

    /// Returns whether the user's attributes and event counts may grow. An unknown user is empty.
    pub(super) fn accepts_targeting(self, user: &User) -> bool {
        self == Capacity::Available || self == Capacity::KnownUsersOnly && !user.is_empty()
    }
}
