//! The index that schedules the timed work of all users.

use std::collections::BTreeSet;

use crate::ledger::model::time::NEVER;
use crate::ledger::model::{LedgerTime, UserId};

/// An index of users by next due time. It contains hot users, and the earliest user of each cold chunk.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct DueIndex {
    due: BTreeSet<(LedgerTime, UserId)>,
}

/// Changes to the [`DueIndex`] index caused by packing or loading cold users.
#[derive(Debug, Default)]
pub(crate) struct Dues {
    pub over: Vec<(LedgerTime, UserId)>,
    /// Entries to add. They may already be present.
    pub new: Vec<(LedgerTime, UserId)>,
}

impl DueIndex {
    pub fn follow(&mut self, dues: Option<Dues>) {
        let Some(Dues { over, new }) = dues else { return };
        for due in &over {
            self.due.remove(due);
        }
        self.due.extend(new.into_iter().filter(|(at, _)| *at < NEVER));
    }

    /// Moves a user's entry from `before` to `after`.
    pub fn change(&mut self, user: &UserId, before: Option<LedgerTime>, after: Option<LedgerTime>) {
        if before == after {
            return;
        }
        if let Some(before) = before {
            self.due.remove(&(before, user.clone()));
        }
        if let Some(after) = after.filter(|after| *after < NEVER) {
            self.due.insert((after, user.clone()));
        }
    }

    pub fn next(&self) -> Option<LedgerTime> {
        self.due.first().map(|(at, _)| *at)
    }

    /// Returns up to `limit` users that are due at `at`, most overdue first.
    pub fn due(&self, at: LedgerTime, limit: usize) -> Vec<UserId> {
        self.due.iter().take_while(|(due, _)| *due <= at).take(limit).map(|(_, user)| user.clone()).collect()
    }
}
