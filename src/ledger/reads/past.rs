//! Read-only history of an engagement, built from its outcomes. Used when its record has expired or when the user
//! received it under a merged ID.

use serde::{Deserialize, Serialize};

use crate::ledger::ledger::Ledger;
use crate::ledger::merge::Stage;
use crate::ledger::model::{EngagementId, LedgerTime, UserId};
use crate::ledger::outcomes::log::OutcomeLog;
use crate::ledger::outcomes::outcome::Outcome;

/// The history of one engagement of one user, independent of the ledger's records.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct PastView {
    /// The retained outcomes, oldest first.
    pub timeline: Vec<Outcome>,
    /// The IDs merged into this user. Outcomes from before a merge remain under those IDs.
    pub other_ids: Vec<UserId>,
    /// Always the highest time. A node of 0.8.0 ignores the outcomes after it.
    pub(crate) remembered_since: LedgerTime,
}

impl PastView {
    /// Fills in the timeline from the outcome log.
    #[must_use]
    pub fn with_timeline(self, outcomes: &OutcomeLog, user: &UserId, id: &EngagementId) -> PastView {
        let mut timeline = outcomes.of(user, id);
        timeline.retain(|outcome| outcome.at >= outcomes.history_since);
        PastView { timeline, ..self }
    }
}

impl Ledger {
    /// Returns a user's history without the timeline, and a cheap clone of the outcome log. Searching the log can be
    /// slow, so it is left to the caller.
    #[must_use]
    pub fn past(&self, user: &UserId) -> (PastView, OutcomeLog) {
        let carry = self.settings.window_carry;
        let known = self.users.get(user).map(|known| known.user(carry));
        let merges = known.iter().flat_map(|known| &known.profile).flat_map(|profile| &profile.merges);
        let other_ids = merges.filter(|merge| merge.stage == Stage::Over).map(|merge| merge.from.clone()).collect();
        (PastView { timeline: Vec::new(), other_ids, remembered_since: LedgerTime(u64::MAX) }, self.outcomes.clone())
    }
}
