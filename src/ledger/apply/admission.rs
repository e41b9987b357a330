//! Decides whether a nearly full ledger still accepts a user, a visitor, attributes and events, or a bulk write.

use crate::ledger::capacity::{BulkRoom, Capacity};
use crate::ledger::features::visitors::visitor_bytes_max;
use crate::ledger::ledger::Ledger;
use crate::ledger::model::{DeviceId, UserId};
use crate::ledger::user::User;
use crate::ledger::user::state::{DELIVERY_BYTES, USER_BYTES};

impl Ledger {
    /// Returns which data still fits under `limits.ledger_bytes_per_shard`.
    #[must_use]
    pub fn capacity(&self) -> Capacity {
        let has_reached = |percent: u128| self.settings.version.limits_targeting_data() && self.has_reached(percent);
        if self.used_bytes() + DELIVERY_BYTES > self.settings.ledger_bytes_max {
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

    /// Returns whether an import or a list may store more for this user, who must be loaded.
    pub(super) fn bulk_room_for(&self, id: &UserId) -> BulkRoom {
        let percent = if self.users.hot(id).is_some() { KNOWN_USERS_BULK_PERCENT } else { DELIVERIES_PERCENT };
        if self.settings.version.limits_bulk_writes() && self.has_reached(percent) { BulkRoom::Reserved } else { BulkRoom::Available }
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
        self.used_bytes() + USER_BYTES <= self.settings.ledger_bytes_max
    }

    /// Returns whether the user of a command may keep late records. Usually the eviction has made room long before.
    pub(in crate::ledger) fn has_room_for_late_records(&self) -> bool {
        !self.has_reached_with_late_records(100)
    }

    /// Starts the scan that evicts late records, if they leave too little room.
    pub(in crate::ledger) fn schedule_eviction(&mut self) {
        if self.late_bytes > 0 && self.cleanup.is_none() && self.has_reached_with_late_records(EVICTION_START_PERCENT) {
            self.schedule_cleanup();
        }
    }

    pub(super) fn evicts_late_records(&self) -> bool {
        self.has_reached_with_late_records(EVICTION_END_PERCENT)
    }

    fn has_reached_with_late_records(&self, percent: u128) -> bool {
        u128::from(self.used_bytes() + self.late_bytes) * 100 >= u128::from(self.settings.ledger_bytes_max) * percent
    }

    fn used_bytes(&self) -> u64 {
        self.counts.ledger_bytes + self.erased_sign_outs.bytes()
    }

    fn has_reached(&self, percent: u128) -> bool {
        u128::from(self.used_bytes()) * 100 >= u128::from(self.settings.ledger_bytes_max) * percent
    }
}

/// The percentages of the limit at which the eviction of late records starts and ends.
const EVICTION_START_PERCENT: u128 = 90;
const EVICTION_END_PERCENT: u128 = 80;

/// The percentage of the limit from which imports and lists also reject known users. Otherwise a list of the users whom
/// an import has created could still fill the ledger.
const KNOWN_USERS_BULK_PERCENT: u128 = 98;

/// The percentage of the limit from which attributes and event counts cannot grow, and imports and lists cannot create a
/// user.
const DELIVERIES_PERCENT: u128 = 90;

/// The percentage of the limit from which attributes and events cannot create a user.
const KNOWN_USERS_PERCENT: u128 = 75;
