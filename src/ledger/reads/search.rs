//! Case-insensitive search for users by part of their ID. It scans all users, so commands must not call it.

use std::collections::BTreeSet;

use crate::ledger::model::{Millis, UserId};
use crate::ledger::storage::snapshot::View;

/// Ranks a match: 0 if the ID starts with `part`, 1 if it contains it, `None` otherwise. `part` must be lower case.
#[must_use]
pub(crate) fn rank(id: &UserId, part: &str) -> Option<usize> {
    id.as_str().to_lowercase().find(part).map(|position| position.min(1))
}

impl View {
    /// Returns the first `limit` users whose IDs contain `part`, ordered by [`rank`] and then by ID.
    #[must_use]
    pub(crate) fn users_with(&self, part: &str, limit: usize) -> Vec<UserId> {
        let part = part.to_lowercase();
        let mut first = BTreeSet::new();
        for stored in self.users.iter() {
            let Some(rank) = rank(stored.id(), &part) else { continue };
            let found = (rank, stored.id().clone());
            let fits = first.len() < limit || first.last().is_some_and(|last| found < *last);
            if fits && !stored.user(Millis(0)).is_forgotten() {
                first.insert(found);
            }
            if first.len() > limit {
                first.pop_last();
            }
        }
        first.into_iter().map(|(_, id)| id).collect()
    }
}

#[cfg(test)]
mod tests {
    use bytes::Bytes;

    use super::*;
    use crate::ledger::model::engagement::{Engagement, Payload};
    use crate::ledger::model::ids::EngagementId;
    use crate::ledger::model::time::LedgerTime;
    use crate::ledger::{Command, Ledger};

    #[test]
    fn search_ranks_prefixes_first_and_respects_limit() {
        let mut ledger = Ledger::default();
        for name in ["hannah", "Ann", "anna@example.com", "bob", "Jo-ANN", "ÉANNE"] {
            let user = UserId::parse(name).expect("a valid id");
            let id = EngagementId::parse("nps").expect("a valid id");
            let engagement = Engagement::new(id, Payload(Bytes::from_static(b"{}"))).into();
            ledger.apply(Command::Publish { user, engagement }, LedgerTime(1));
        }
        let found = |part, limit| ledger.view().users_with(part, limit).iter().map(UserId::to_string).collect::<Vec<_>>();
        assert_eq!(found("ann", 9), ["Ann", "anna@example.com", "Jo-ANN", "hannah", "ÉANNE"]);
        assert_eq!(found("éAn", 9), ["ÉANNE"]);
        assert_eq!(found("ann", 3), ["Ann", "anna@example.com", "Jo-ANN"]);
        assert_eq!(found("zoe", 9), [] as [&str; 0]);
        let ann = UserId::parse("Ann").expect("a valid id");
        ledger.apply(Command::SignOut { user: ann.clone(), before: 1 }, LedgerTime(1));
        ledger.apply(Command::Forget { user: ann.clone() }, LedgerTime(1));
        assert_eq!(ledger.view().users_with("ann", 1).iter().map(UserId::to_string).collect::<Vec<_>>(), ["anna@example.com"]);
        assert!(ledger.user(&ann).is_none(), "only the sign-out remains");
    }
}
