//! How full a ledger is. Attributes and event counts are rejected early, which reserves the rest for deliveries.

use serde::{Deserialize, Serialize};

use super::campaign::Campaign;
use super::ledger::Ledger;
use super::user::state::{DELIVERY_BYTES, User};

/// The percentage of the limit from which attributes and events cannot create a user.
const KNOWN_USERS_PERCENT: u128 = 75;
/// The percentage of the limit from which attributes and event counts cannot grow.
const DELIVERIES_PERCENT: u128 = 90;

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

impl Ledger {
    /// Returns which data still fits under `limits.ledger_bytes_per_shard`.
    #[must_use]
    pub fn capacity(&self) -> Capacity {
        let (bytes, bytes_max) = (self.counts.ledger_bytes + self.erased_sign_outs.bytes(), self.settings.ledger_bytes_max);
        let has_reached =
            |percent: u128| self.settings.version.limits_targeting_data() && u128::from(bytes) * 100 >= u128::from(bytes_max) * percent;
        if bytes + DELIVERY_BYTES > bytes_max {
            Capacity::Full
        } else if has_reached(DELIVERIES_PERCENT) {
            Capacity::DeliveriesOnly
        } else if has_reached(KNOWN_USERS_PERCENT) {
            Capacity::KnownUsersOnly
        } else {
            Capacity::Available
        }
    }

    /// Returns the capacity that commands for attributes and events must respect.
    pub(super) fn targeting_capacity(&self) -> Capacity {
        if self.settings.version.limits_targeting_data() { self.capacity() } else { Capacity::Available }
    }
}
