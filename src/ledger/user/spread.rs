//! Engagements of `scope: "device"`: what every device that connects while the window is open gets a delivery of its own of.

use serde::{Deserialize, Serialize};

use super::delivery::{Delivery, DeviceLinks, buffered_bytes};
use crate::ledger::model::ids::{DeviceId, EngagementId, WindowId};
use crate::ledger::model::reply::State;
use crate::ledger::model::time::LedgerTime;
use crate::ledger::outcomes::outcome::Reason;
use crate::ledger::storage::content::Content;

/// One published engagement of scope device. It stays until its window closes, so that the key is known.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Spread {
    pub sequence: u64,
    pub content: Content,
    pub window: WindowId,
    pub published_at: LedgerTime,
    pub closes_at: LedgerTime,
    pub expires_at: LedgerTime,
    /// Whether some device got a delivery of it; then these end, each by itself.
    pub has_deliveries: bool,
    /// No further device gets it.
    pub ended: Option<(State, Reason)>,
}

impl Spread {
    pub fn id(&self) -> EngagementId {
        self.content.id()
    }

    pub fn is_of(&self, id: &EngagementId) -> bool {
        self.content.is_of(id)
    }

    /// Whether it waits for a first device, and so counts as a delivery itself.
    pub fn is_waiting(&self) -> bool {
        self.ended.is_none() && !self.has_deliveries
    }

    /// What it counts in the replay buffer, in bytes: its payload, once for all devices, while further devices may get it.
    pub fn bytes(&self) -> u64 {
        if self.ended.is_some() { 0 } else { buffered_bytes(&self.content) }
    }

    /// The delivery for a device. It keeps the place of its publish.
    pub fn delivery(&self, device: &DeviceId) -> Delivery {
        let touched = Some(Box::new(DeviceLinks::of(device)));
        // That nobody was shown it is said of the person, not of each device.
        Delivery { touched, unseen_at: LedgerTime(0), ..self.clone().into_delivery() }
    }

    /// The one delivery for the person.
    pub fn into_delivery(self) -> Delivery {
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
            touched: None,
            unseen_at: unseen_at.unwrap_or_default(),
            was_put_off: false,
            brought_on_by: 0,
        }
    }

    /// Why it ends when its time is up.
    pub fn expiry_reason(&self) -> Reason {
        if self.expires_at < self.closes_at { Reason::Ttl } else { Reason::WindowClosed }
    }
}
