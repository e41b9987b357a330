//! Decides whether a nearly full ledger still accepts a user, a visitor, or attributes and events.

use crate::ledger::capacity::Capacity;
use crate::ledger::features::visitors::visitor_bytes_max;
use crate::ledger::ledger::Ledger;
use crate::ledger::model::{DeviceId, UserId};
use crate::ledger::user::User;
use crate::ledger::user::state::{DELIVERY_BYTES, USER_BYTES};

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

    pub(crate) fn has_room_for_visitor(&self) -> bool {
        self.counts.ledger_bytes + USER_BYTES <= visitor_bytes_max(&self.settings)
    }

    /// Returns whether a new visitor would be rejected or get no delivery.
    pub(crate) fn blocks_visitors(&self) -> bool {
        self.counts.ledger_bytes + USER_BYTES + DELIVERY_BYTES > visitor_bytes_max(&self.settings)
    }

    /// Returns whether a visitor's hello from `device`, or an event without one, is accepted. A known visitor can
    /// always use one device, to finish a delivery.
    pub(crate) fn admits_visitor(&self, id: &UserId, device: Option<&DeviceId>) -> bool {
        let has_slot = |user: &User| user.devices.is_empty() || device.is_none_or(|device| user.devices.get(device).is_some());
        self.has_room_for_visitor() || self.users.hot(id).is_some_and(|user| user.is_visitor() && has_slot(user))
    }

    pub(super) fn has_room_for_user(&self) -> bool {
        self.counts.ledger_bytes + self.erased_sign_outs.bytes() + USER_BYTES <= self.settings.ledger_bytes_max
    }
}

/// The percentage of the limit from which attributes and event counts cannot grow.
const DELIVERIES_PERCENT: u128 = 90;

/// The percentage of the limit from which attributes and events cannot create a user.
const KNOWN_USERS_PERCENT: u128 = 75;
