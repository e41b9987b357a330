//! Keeps properties of the event that fired a trigger, for the delivery's placeholders and its response.
//!
//! For example, the event `ticket_closed` has the property `agent`, and triggers a survey that records `$event.agent`.
//! Ann answers a day later, when the event is long gone, so the ledger has to keep the agent's name until then.
//!
//! The values pass from the trigger to the delivery. After it has settled, the recorded ones stay while it takes late
//! answers, but not beyond the retention of responses. The response store gets them only with the user's first answer.
//!
//! A merge keeps the values of the delivery that stays. If both IDs began a delivery in the same millisecond, those
//! have the same window, and the target's values apply.

use serde::{Deserialize, Serialize};

use super::requests;
use crate::ledger::campaign::registry::Campaigns;
use crate::ledger::model::time::NEVER;
use crate::ledger::model::{EngagementId, LedgerTime, State, Version, WindowId};
use crate::ledger::targeting::attributes::Attributes;
use crate::ledger::targeting::recorded::EVENT_PREFIX;
use crate::ledger::user::{Context, User};

/// The size of an [`EventValues`]. It is a constant because replicas of different releases must count the same bytes.
const ENTRY_BYTES: usize = 56;

/// The values of one delivery.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct EventValues {
    pub campaign: EngagementId,
    window: WindowId,
    pub values: Attributes,
    /// The result of [`EventValues::needed_until`] after the user's last command.
    expires_at: LedgerTime,
}

impl EventValues {
    pub fn bytes(&self) -> usize {
        ENTRY_BYTES + self.values.bytes()
    }

    pub fn due(&self) -> Option<LedgerTime> {
        (self.expires_at < NEVER).then_some(self.expires_at)
    }

    fn is_of(&self, id: &EngagementId, window: WindowId) -> bool {
        self.window == window && self.campaign == *id
    }

    fn is_open(&self, user: &User) -> bool {
        user.buffer.of(&self.campaign).any(|delivery| delivery.window == self.window)
    }

    /// Drops the values that only placeholders need.
    fn keep_recorded(&mut self, campaigns: &Campaigns) {
        let Some(campaign) = campaigns.get(&self.campaign) else { return };
        let is_recorded =
            |property: &str| campaign.spec().options.record.iter().any(|name| name.strip_prefix(EVENT_PREFIX) == Some(property));
        if !self.values.iter().all(|(property, _)| is_recorded(property)) {
            self.values = Attributes::from_sorted(self.values.iter().filter(|(property, _)| is_recorded(property)));
        }
    }

    /// Returns until when a response can still get the values. That is time 0 if none can.
    fn needed_until(&self, user: &User, campaigns: &Campaigns, version: Version) -> LedgerTime {
        if self.is_open(user) {
            return NEVER;
        }
        let mut records = user.settled.of(&self.campaign).chain(user.late_records.of(&self.campaign));
        match records.find(|record| record.window == self.window) {
            Some(record) if record.takes_late_answers(campaigns, version) && !record.is_deleted() => {
                campaigns.team.retention.map_or(NEVER, |retention| record.times.settled_at.plus(retention.period))
            }
            _ => LedgerTime(0),
        }
    }
}

/// Returns the values of all the user's deliveries.
pub(crate) fn entries_of(user: &User) -> &[EventValues] {
    user.targeting().map_or(&[], |targeting| &targeting.event_values)
}

/// Returns the values of one delivery.
pub(super) fn find<'a>(user: &'a User, id: &EngagementId, window: WindowId) -> Option<&'a Attributes> {
    entries_of(user).iter().find(|entry| entry.is_of(id, window)).map(|entry| &entry.values)
}

/// Replaces the values of the campaign's open delivery, unless the user has seen it with values.
pub(super) fn assign_to_open_delivery(user: &mut User, id: &EngagementId, values: Option<Attributes>) {
    let open = user.buffer.of(id).find(|delivery| !delivery.is_seen() || find(user, id, delivery.window).is_none());
    let Some(window) = open.map(|delivery| delivery.window) else { return };
    let Some(targeting) = user.targeting_mut() else { return };
    targeting.event_values.retain(|entry| !entry.is_of(id, window));
    targeting.event_values.extend(values.map(|values| EventValues { campaign: id.clone(), window, values, expires_at: NEVER }));
}

/// Gives a requested delivery the values of a trigger that is still delayed, or of the dismissed delivery that it
/// replaces.
pub(super) fn assign_to_request(user: &mut User, context: &Context<'_>, id: &EngagementId) {
    let Some(targeting) = user.targeting() else { return };
    let progress = context.campaigns.get(id).and_then(|campaign| targeting.progress.iter().find(|progress| progress.is_of(campaign)));
    let dismissed = requests::records_in_force(&user.settled, context, id).find(|record| record.state == State::Dismissed);
    let trigger_values = progress.and_then(|progress| progress.values.as_ref());
    let dismissed_values = dismissed.and_then(|record| find(user, id, record.window));
    if let Some(values) = trigger_values.or(dismissed_values).cloned() {
        assign_to_open_delivery(user, id, Some(values));
    }
}

/// Returns whether [`free_unneeded`] has work because of a change that did not involve the user.
pub(crate) fn is_outdated(user: &User, campaigns: &Campaigns, version: Version) -> bool {
    entries_of(user).iter().any(|entry| entry.expires_at != entry.needed_until(user, campaigns, version))
}

/// Frees the values that no placeholder or response can get anymore, and schedules the expiry of the others.
pub(crate) fn free_unneeded(user: &mut User, context: &Context<'_>) {
    if entries_of(user).is_empty() {
        return;
    }
    let mut entries = std::mem::take(&mut user.ensure_targeting().event_values);
    entries.retain_mut(|entry| {
        if context.settings.version.fills_event_placeholders() && !entry.is_open(user) {
            entry.keep_recorded(context.campaigns);
        }
        entry.expires_at = entry.needed_until(user, context.campaigns, context.settings.version);
        entry.expires_at > context.at && !entry.values.is_empty()
    });
    user.ensure_targeting().event_values = entries;
}
