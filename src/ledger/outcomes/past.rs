//! What is left of an engagement that the ledger remembers no more, or that the person had under another id: its outcomes. Nothing here changes a ledger.

use serde::{Deserialize, Serialize};

use super::log::OutcomeLog;
use super::outcome::Outcome;
use crate::ledger::ledger::Ledger;
use crate::ledger::merge::Stage;
use crate::ledger::model::ids::{EngagementId, UserId};
use crate::ledger::model::time::LedgerTime;
use crate::ledger::model::version::Version;

/// What happened to an engagement of a user, whatever the ledger still remembers of it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct PastView {
    /// Oldest first, as far as it is kept.
    pub timeline: Vec<Outcome>,
    /// The ids that the person had before: what happened then stands under them.
    pub other_ids: Vec<UserId>,
    /// What has settled since then is remembered, unless it was reset.
    pub remembered_since: LedgerTime,
}

impl PastView {
    /// Looks the timeline up.
    #[must_use]
    pub fn with_timeline(self, outcomes: &OutcomeLog, user: &UserId, id: &EngagementId) -> PastView {
        PastView { timeline: outcomes.of(user, id), ..self }
    }
}

impl Ledger {
    /// The past of a user without a timeline, and a copy of the outcomes (it shares them) in which a reader looks for that by itself: there may be many.
    #[must_use]
    pub fn past(&self, user: &UserId) -> (PastView, OutcomeLog) {
        let carry = self.settings.window_carry;
        let known = self.users.get(user).map(|known| known.user(carry));
        let merges = known.iter().flat_map(|known| &known.person).flat_map(|person| &person.merges);
        let other_ids = merges.filter(|merge| merge.stage == Stage::Over).map(|merge| merge.from.clone()).collect();
        // The released version has no answers in its outcomes, and leaves those of people who were forgotten as they are.
        let outcomes = if self.settings.version == Version::RELEASED { OutcomeLog::default() } else { self.outcomes.clone() };
        // By the rules of today a reset leaves an outcome whatever it ends.
        let remembered_since = if self.settings.version < Version::FIFTH { self.now.before(carry) } else { LedgerTime(u64::MAX) };
        (PastView { timeline: Vec::new(), other_ids, remembered_since }, outcomes)
    }
}
