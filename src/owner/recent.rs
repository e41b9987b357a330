//! Short memories of a user's actor: what was confirmed as settled, to catch the ledger breaking the promise, and which notices wait for their `seen`, so that each is counted once.
//! They decide nothing.

use std::collections::VecDeque;

use crate::ledger::model::effect::Offer;
use crate::ledger::model::engagement::Scope;
use crate::ledger::model::ids::{DeviceId, EngagementId, WindowId};
use crate::ledger::model::reply::Confirm;

/// Keys, and notices.
const REMEMBERED_MAX: usize = 64;

/// The last keys that were confirmed as settled, and the device whose ack was answered.
#[derive(Debug, Default)]
pub struct RecentlySettled {
    keys: VecDeque<(WindowId, EngagementId, DeviceId)>,
}

impl RecentlySettled {
    /// Notes a confirm that was sent to a device.
    pub fn confirmed(&mut self, confirm: &Confirm, device: &DeviceId) {
        if !confirm.state.is_settled() {
            return;
        }
        if self.keys.len() >= REMEMBERED_MAX {
            self.keys.pop_front();
        }
        self.keys.push_back((confirm.window, confirm.id.clone(), device.clone()));
    }

    /// Whether an offer to a device is of a key that was confirmed as settled.
    pub fn forbids(&self, offer: &Offer, device: &DeviceId) -> bool {
        let is_same = |settled_on: &DeviceId| offer.scope == Scope::User || settled_on == device;
        self.keys.iter().any(|(window, id, settled_on)| *window == offer.window && *id == offer.id && is_same(settled_on))
    }
}

/// The last notices that wait for their `seen`.
#[derive(Debug, Default)]
pub struct UnseenNotices {
    unseen: VecDeque<(EngagementId, DeviceId)>,
}

impl UnseenNotices {
    /// Notes that one was sent. The same id sent again is one more to be seen.
    pub fn sent(&mut self, id: EngagementId, device: DeviceId) {
        if self.unseen.len() >= REMEMBERED_MAX {
            self.unseen.pop_front();
        }
        self.unseen.push_back((id, device));
    }

    /// Whether this is the first word of it.
    pub fn seen(&mut self, id: &EngagementId, device: &DeviceId) -> bool {
        match self.unseen.iter().position(|(unseen, sent_to)| unseen == id && sent_to == device) {
            Some(at) => self.unseen.remove(at).is_some(),
            None => false,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_notice_is_seen_once_per_device() {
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
