//! What a command brings to a user: its time and the settings, and where effects and outcomes go.

use super::delivery::Delivery;
use crate::ledger::campaign::registry::Campaigns;
use crate::ledger::model::effect::{Action, Effect};
use crate::ledger::model::engagement::Payload;
use crate::ledger::model::ids::{ConnectionId, DeviceId, EngagementId, UserId, WindowId};
use crate::ledger::model::limits::Settings;
use crate::ledger::model::time::LedgerTime;
use crate::ledger::model::version::Version;
use crate::ledger::outcomes::log::OutcomeLog;
use crate::ledger::outcomes::outcome::{Outcome, OutcomeKind, Reason};
use crate::ledger::storage::content::RecentContents;

/// One command's surroundings, for one user.
pub(crate) struct Context<'a> {
    pub at: LedgerTime,
    pub user: &'a UserId,
    pub settings: &'a Settings,
    /// The last window id that this shard gave out.
    pub last_window: &'a mut WindowId,
    pub outcomes: &'a mut OutcomeLog,
    pub effects: &'a mut Vec<Effect>,
    /// What is kept once, though it is published to many.
    pub lately: &'a mut RecentContents,
    pub campaigns: &'a mut Campaigns,
    /// What the shard's ledger may still grow by, in bytes.
    pub bytes_left: u64,
}

/// What an outcome is about.
pub(crate) struct OutcomeSubject {
    pub id: EngagementId,
    pub window: Option<WindowId>,
    pub device: Option<DeviceId>,
    pub step: u32,
    pub reason: Option<Reason>,
    /// What the person answered so far.
    pub data: Option<Payload>,
}

impl OutcomeSubject {
    /// About an engagement of which there is no delivery.
    pub fn engagement(id: EngagementId, window: Option<WindowId>) -> OutcomeSubject {
        OutcomeSubject { id, window, device: None, step: 0, reason: None, data: None }
    }

    /// About a delivery, as it stands, on its own device or on `device`.
    pub fn delivery(delivery: &Delivery, device: Option<&DeviceId>) -> OutcomeSubject {
        OutcomeSubject {
            id: delivery.id(),
            window: Some(delivery.window),
            device: device.or(delivery.device()).cloned(),
            step: u32::from(delivery.step),
            reason: None,
            data: None,
        }
    }
}

impl Context<'_> {
    /// An effect for a connection.
    pub fn tell(&mut self, connection: ConnectionId, action: Action) {
        self.effects.push(Effect { user: self.user.clone(), connection, action });
    }

    /// An outcome for the publishers.
    pub fn report(&mut self, what: OutcomeKind, about: OutcomeSubject) {
        let OutcomeSubject { id, window, device, step, reason, data } = about;
        // The version before has no place for it.
        let data = data.filter(|_| self.settings.version > Version::RELEASED);
        let outcome = Outcome { at: self.at, what, user: self.user.clone(), device, id, window, step, reason, data, is_anonymous: false };
        self.outcomes.push(outcome, self.settings, self.campaigns.exist_since());
    }

    /// Now, where it is to be noted since when a device is hidden. The version before has no place for it.
    pub fn hidden_at(&self) -> Option<LedgerTime> {
        (self.settings.version > Version::RELEASED).then_some(self.at)
    }

    /// Another shard gave this window out: none of this one may have its id later.
    pub fn know_window(&mut self, window: WindowId) {
        *self.last_window = window.max(*self.last_window);
    }

    /// The next window id.
    pub fn next_window(&mut self) -> WindowId {
        *self.last_window = WindowId::next(*self.last_window, self.at);
        *self.last_window
    }
}
