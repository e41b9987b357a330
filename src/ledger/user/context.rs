//! The shard-level inputs and outputs that a command needs while it changes one user.

use super::{Delivery, Spread};
use crate::ledger::campaign::experiment::Arm;
use crate::ledger::campaign::registry::Campaigns;
use crate::ledger::model::content::RecentContents;
use crate::ledger::model::{
    Action, ConnectionId, DeviceId, Effect, EngagementId, LedgerTime, Payload, Settings, UserId, WindowId, WithdrawReason,
};
use crate::ledger::outcomes::log::OutcomeLog;
use crate::ledger::outcomes::outcome::{Outcome, OutcomeKind, Reason};
use crate::ledger::responses::StoreChange;
use crate::ledger::targeting::tags::Tags;

/// The time, settings and shared state for one command on one user.
pub(crate) struct Context<'a> {
    pub at: LedgerTime,
    pub user: &'a UserId,
    pub settings: &'a Settings,
    /// The last window ID that this shard issued.
    pub last_window: &'a mut WindowId,
    pub outcomes: &'a mut OutcomeLog,
    pub effects: &'a mut Vec<Effect>,
    /// Changes for the response store.
    pub responses: &'a mut Vec<StoreChange>,
    /// Deduplicates content that is published to many users.
    pub recent: &'a mut RecentContents,
    pub campaigns: &'a mut Campaigns,
    /// Remaining capacity under the shard's memory limit.
    pub bytes_left: u64,
    /// While an ack is applied, the tags that a first answer records. See `features::device_tags::of_sender`.
    pub sender_tags: Option<Tags>,
}

/// The fields of an outcome that identify and describe the delivery.
#[derive(Clone)]
pub(crate) struct OutcomeSubject {
    pub id: EngagementId,
    pub window: Option<WindowId>,
    pub device: Option<DeviceId>,
    pub step: u32,
    pub reason: Option<Reason>,
    /// The user's answers so far.
    pub data: Option<Payload>,
    /// The revision that `data` answers.
    pub revision: u64,
    /// A test reports no outcomes.
    pub is_test: bool,
    pub arm: Option<Arm>,
}

impl OutcomeSubject {
    /// Describes an engagement without referring to a particular delivery.
    pub fn engagement(id: EngagementId, window: Option<WindowId>) -> OutcomeSubject {
        OutcomeSubject { id, window, device: None, step: 0, reason: None, data: None, revision: 0, is_test: false, arm: None }
    }

    /// Describes a spread that ends before any device has a delivery of it.
    pub fn spread(spread: &Spread, reason: Reason) -> OutcomeSubject {
        OutcomeSubject { reason: Some(reason), ..OutcomeSubject::engagement(spread.id(), Some(spread.window)) }
    }

    /// Describes a delivery at its current step, on `device` or else on the delivery's own device.
    pub fn delivery(delivery: &Delivery, device: Option<&DeviceId>) -> OutcomeSubject {
        OutcomeSubject {
            id: delivery.id(),
            window: Some(delivery.window),
            device: device.or(delivery.device()).cloned(),
            step: u32::from(delivery.step),
            reason: None,
            data: None,
            revision: delivery.data_revision(),
            is_test: delivery.is_test,
            arm: delivery.arm,
        }
    }
}

impl Context<'_> {
    /// Queues an effect for a connection.
    pub fn send(&mut self, connection: ConnectionId, action: Action) {
        self.effects.push(Effect { user: self.user.clone(), connection, action });
    }

    /// Tells a connection to take a delivery off its screen.
    pub(crate) fn send_withdraw(&mut self, connection: ConnectionId, delivery: &Delivery, reason: WithdrawReason) {
        self.send(connection, Action::Withdraw { id: delivery.id(), window: delivery.window, reason, at: self.at });
    }

    /// Appends an outcome to the log.
    pub fn report(&mut self, what: OutcomeKind, about: OutcomeSubject) {
        let OutcomeSubject { id, window, device, step, reason, data, revision, is_test, arm } = about;
        if is_test {
            return;
        }
        let data = data.filter(|_| self.settings.version.outcomes_carry_data() && !self.outcomes.reduces(self.user, self.settings));
        let revision = if data.is_some() && self.settings.version.reads_answers_as_seen() { revision } else { 0 };
        let (at, user, variant) = (self.at, self.user.clone(), self.campaigns.variant_id(&id, arm));
        let outcome = Outcome { at, what, user, device, id, window, step, reason, data, is_anonymous: false, variant, revision };
        self.outcomes.push(outcome, self.settings, self.campaigns.exist_since());
    }

    /// Returns the time to record for a device that becomes hidden. `None` under rule version 1, which cannot store it.
    pub fn hidden_at(&self) -> Option<LedgerTime> {
        (self.settings.version.shown_delivery_outlives_window()).then_some(self.at)
    }

    /// Returns the number of the only campaign that `device` has access to, if it is a link's.
    pub(crate) fn link_campaign(&self, device: &DeviceId) -> Option<u64> {
        device.link_campaign().filter(|_| self.settings.version.has_links())
    }

    /// Registers a window ID issued by another shard, so that this shard never issues the same ID.
    pub(crate) fn reserve_window_id(&mut self, window: WindowId) {
        *self.last_window = window.max(*self.last_window);
    }

    /// Issues a new window ID.
    pub(crate) fn next_window(&mut self) -> WindowId {
        *self.last_window = WindowId::next(*self.last_window, self.at);
        *self.last_window
    }
}
