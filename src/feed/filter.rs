//! Which outcomes somebody wants.

use crate::ledger::model::ids::{EngagementId, UserId};
use crate::ledger::outcomes::outcome::{Outcome, OutcomeKind};

/// What an outcome must be; an empty list asks for nothing.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Filter {
    pub ids: Vec<EngagementId>,
    /// Their deliveries bear their ids.
    pub campaigns: Vec<EngagementId>,
    pub users: Vec<UserId>,
    pub outcomes: Vec<OutcomeKind>,
}

impl Filter {
    /// Whether every outcome will do.
    #[must_use]
    pub fn takes_all(&self) -> bool {
        self.ids.is_empty() && self.campaigns.is_empty() && self.users.is_empty() && self.outcomes.is_empty()
    }

    /// Whether this one will.
    #[must_use]
    pub fn takes(&self, outcome: &Outcome) -> bool {
        let is_wanted = self.outcomes.is_empty() || self.outcomes.contains(&outcome.what);
        is_wanted
            && [&self.ids, &self.campaigns].into_iter().all(|ids| ids.is_empty() || ids.contains(&outcome.id))
            && (self.users.is_empty() || (!outcome.is_anonymous && self.users.contains(&outcome.user)))
    }
}
