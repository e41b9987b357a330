//! Keeps the recorded properties of the event that fired a trigger, for the delivery's response.
//!
//! The values pass from the trigger to the delivery. After it has settled, they stay while it takes late answers, but
//! not beyond the retention of responses. The response store gets them only with the user's first answer.
//!
//! A merge keeps the values of the delivery that stays. If both IDs began a delivery in the same millisecond, those
//! have the same window, and the target's values apply.

use serde::{Deserialize, Serialize};

use super::requests;
use crate::ledger::campaign::registry::Campaigns;
use crate::ledger::model::time::NEVER;
use crate::ledger::model::{EngagementId, LedgerTime, State, Version, WindowId};
use crate::ledger::targeting::attributes::Attributes;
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

    fn needed_until(&self, user: &User, campaigns: &Campaigns, version: Version) -> LedgerTime {
        if user.buffer.of(&self.campaign).any(|delivery| delivery.window == self.window) {
            return NEVER;
        }
        match user.settled.of(&self.campaign).find(|record| record.window == self.window) {
            Some(record) if record.takes_late_answers(campaigns, version) && !record.is_deleted() => {
                campaigns.team.retention.map_or(NEVER, |retention| record.times.settled_at.plus(retention.period))
            }
            _ => LedgerTime(0),
        }
    }
}

pub(crate) fn all(user: &User) -> &[EventValues] {
    user.targeting().map_or(&[], |targeting| &targeting.event_values)
}

pub(super) fn of<'a>(user: &'a User, id: &EngagementId, window: WindowId) -> Option<&'a Attributes> {
    all(user).iter().find(|own| own.is_of(id, window)).map(|own| &own.values)
}

/// Replaces the values of the campaign's open delivery, unless the user has seen it with values.
pub(super) fn assign(user: &mut User, id: &EngagementId, values: Option<Attributes>) {
    let open = user.buffer.of(id).find(|delivery| !delivery.is_seen() || of(user, id, delivery.window).is_none());
    let Some(window) = open.map(|delivery| delivery.window) else { return };
    let Some(targeting) = user.targeting_mut() else { return };
    targeting.event_values.retain(|own| !own.is_of(id, window));
    targeting.event_values.extend(values.map(|values| EventValues { campaign: id.clone(), window, values, expires_at: NEVER }));
}

/// Gives a requested delivery the values of a trigger that is still delayed, or of the dismissed delivery that it
/// replaces.
pub(super) fn assign_to_request(user: &mut User, context: &Context<'_>, id: &EngagementId) {
    let Some(targeting) = user.targeting() else { return };
    let progress = targeting.progress.iter().find(|own| context.campaigns.get(id).is_some_and(|campaign| own.is_of(campaign)));
    let dismissed = requests::records_in_force(&user.settled, context, id).find(|record| record.state == State::Dismissed);
    if let Some(values) = progress.and_then(|own| own.values.as_ref()).or_else(|| of(user, id, dismissed?.window)).cloned() {
        assign(user, id, Some(values));
    }
}

/// Returns whether [`free_unneeded`] has work because of a change that did not involve the user.
pub(crate) fn is_outdated(user: &User, campaigns: &Campaigns, version: Version) -> bool {
    all(user).iter().any(|own| own.expires_at != own.needed_until(user, campaigns, version))
}

/// Frees the values that no response can get anymore, and schedules the expiry of the others.
pub(crate) fn free_unneeded(user: &mut User, context: &Context<'_>) {
    if all(user).is_empty() {
        return;
    }
    let mut entries = std::mem::take(&mut user.ensure_targeting().event_values);
    entries.retain_mut(|own| {
        own.expires_at = own.needed_until(user, context.campaigns, context.settings.version);
        own.expires_at > context.at
    });
    user.ensure_targeting().event_values = entries;
}
