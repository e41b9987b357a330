//! Spreads: engagements with `scope: "device"`. Each device that connects while the window is open gets its own
//! delivery.

use serde::{Deserialize, Serialize};

use super::delivery::{DeviceState, buffered_bytes};
use super::request::Origin;
use crate::ledger::model::{Content, DeviceId, EngagementId, LedgerTime, State, WindowId};
use crate::ledger::outcomes::outcome::Reason;
use crate::ledger::user::Delivery;

/// A published device-scoped engagement. It is kept until [`Spread::kept_until`], so that duplicates are detected.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Spread {
    pub sequence: u64,
    pub content: Content,
    pub window: WindowId,
    pub published_at: LedgerTime,
    pub closes_at: LedgerTime,
    pub expires_at: LedgerTime,
    /// Whether any device has a delivery of it. Those deliveries settle independently.
    pub has_deliveries: bool,
    /// Once set, no more devices receive it.
    pub ended: Option<(State, Reason)>,
}

impl Spread {
    pub fn id(&self) -> EngagementId {
        self.content.id()
    }

    pub(crate) fn is_of(&self, id: &EngagementId) -> bool {
        self.content.is_of(id)
    }

    /// Returns when its window closes, or its `expires_at` if that is later.
    pub(crate) fn kept_until(&self) -> LedgerTime {
        self.content.blocks_until(self.closes_at)
    }

    /// Returns whether the spread waits for its first device. Until then it counts as one delivery.
    pub fn is_waiting(&self) -> bool {
        self.ended.is_none() && !self.has_deliveries
    }

    /// Returns the size that counts toward the replay buffer's limit: one payload for all devices, until it ends.
    pub fn bytes(&self) -> u64 {
        if self.ended.is_some() { 0 } else { buffered_bytes(&self.content) }
    }

    /// Creates the delivery for a device, with the spread's position in the publish order.
    pub fn delivery(&self, device: &DeviceId) -> Delivery {
        let devices = Some(Box::new(DeviceState::of(device)));
        // `unseen` is reported per user, not per device.
        Delivery { devices, unseen_at: LedgerTime(0), ..self.clone().into_delivery() }
    }

    /// Converts the spread into a single user-scoped delivery.
    pub(crate) fn into_delivery(self) -> Delivery {
        let waits_until = self.content.not_before().unwrap_or_default();
        let unseen_at = self.content.unseen_after().map(|span| self.published_at.max(waits_until).plus(span));
        Delivery {
            sequence: self.sequence,
            window: self.window,
            published_at: self.published_at,
            closes_at: self.closes_at,
            expires_at: self.expires_at,
            waits_until,
            content: self.content,
            state: State::Queued,
            step: 0,
            offers: 0,
            devices: None,
            unseen_at: unseen_at.unwrap_or_default(),
            was_snoozed: false,
            advanced_by: 0,
            corrections: 0,
            is_test: false,
            outdated_revision: 0,
            source: None,
            is_target_missing: false,
            arm: None,
            is_requested: false,
            origin: Origin::Ordinary,
            request: None,
            last_holder: 0,
            is_unattended: false,
            offered_tags: None,
        }
    }

    pub(crate) fn expiry_reason(&self) -> Reason {
        let is_at_deadline = self.content.expires_at() == Some(self.expires_at);
        if self.expires_at < self.closes_at || is_at_deadline { Reason::Ttl } else { Reason::WindowClosed }
    }
}
