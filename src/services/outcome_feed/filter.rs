//! Outcome filters.

use crate::ledger::model::ids::{EngagementId, UserId};
use crate::ledger::outcomes::outcome::{Outcome, OutcomeKind};

/// Conditions that an outcome must meet. An empty list matches everything.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Filter {
    pub ids: Vec<EngagementId>,
    /// Matched against the engagement ID, because a campaign's deliveries use the campaign's ID.
    pub campaigns: Vec<EngagementId>,
    pub users: Vec<UserId>,
    pub outcomes: Vec<OutcomeKind>,
}

impl Filter {
    /// Returns whether the filter matches every outcome.
    #[must_use]
    pub(crate) fn takes_all(&self) -> bool {
        self.ids.is_empty() && self.campaigns.is_empty() && self.users.is_empty() && self.outcomes.is_empty()
    }

    /// Returns whether `outcome` matches.
    #[must_use]
    pub fn takes(&self, outcome: &Outcome) -> bool {
        let is_kind_selected = self.outcomes.is_empty() || self.outcomes.contains(&outcome.what);
        is_kind_selected
            && [&self.ids, &self.campaigns].into_iter().all(|ids| ids.is_empty() || ids.contains(&outcome.id))
            && (self.users.is_empty() || (!outcome.is_anonymous && self.users.contains(&outcome.user)))
    }
}
