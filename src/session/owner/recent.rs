//! A user actor's record of recent events, used only for monitoring.
//!
//! Settled keys reveal a redelivery by the ledger. Pending notices ensure that each `seen` is counted once.

use std::collections::VecDeque;

use crate::ledger::model::effect::Offer;
use crate::ledger::model::engagement::Scope;
use crate::ledger::model::ids::{DeviceId, EngagementId, WindowId};
use crate::ledger::model::reply::Confirm;

/// Maximum length of each list.
const ENTRIES_MAX: usize = 64;

/// The keys most recently confirmed as settled, each with the device that got the confirm.
#[derive(Debug, Default)]
pub(crate) struct RecentlySettled {
    keys: VecDeque<(WindowId, EngagementId, DeviceId)>,
}

impl RecentlySettled {
    /// Records a confirm that was sent to a device.
    pub fn confirmed(&mut self, confirm: &Confirm, device: &DeviceId) {
        if !confirm.state.is_settled() {
            return;
        }
        if self.keys.len() >= ENTRIES_MAX {
            self.keys.pop_front();
        }
        self.keys.push_back((confirm.window, confirm.id.clone(), device.clone()));
    }

    /// Whether `offer` would redeliver a key that was confirmed as settled.
    pub fn forbids(&self, offer: &Offer, device: &DeviceId) -> bool {
        let is_same = |settled_on: &DeviceId| offer.scope == Scope::User || settled_on == device;
        self.keys.iter().any(|(window, id, settled_on)| *window == offer.window && *id == offer.id && is_same(settled_on))
    }
}

/// The most recent notices that await a `seen`.
#[derive(Debug, Default)]
pub(crate) struct UnseenNotices {
    unseen: VecDeque<(EngagementId, DeviceId)>,
}

impl UnseenNotices {
    /// Records a sent notice. Sending the same ID again adds another entry.
    pub fn sent(&mut self, id: EngagementId, device: DeviceId) {
        if self.unseen.len() >= ENTRIES_MAX {
            self.unseen.pop_front();
        }
        self.unseen.push_back((id, device));
    }

    /// Removes a pending notice. Returns `false` if there was none.
    pub fn seen(&mut self, id: &EngagementId, device: &DeviceId) -> bool {
        match self.unseen.iter().position(|(unseen, sent_to)| unseen == id && sent_to == device) {
            Some(index) => self.unseen.remove(index).is_some(),
            None => false,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn notice_is_seen_once_per_device() {
        let (id, phone, laptop) =
            (EngagementId::parse("flash").unwrap(), DeviceId::parse("phone").unwrap(), DeviceId::parse("laptop").unwrap());
        let mut notices = UnseenNotices::default();
        notices.sent(id.clone(), phone.clone());
        notices.sent(id.clone(), laptop.clone());
        assert!(notices.seen(&id, &phone));
        assert!(!notices.seen(&id, &phone));
        assert!(notices.seen(&id, &laptop));
    }
}
