//! Finds the users whose timed work is due, such as an expiry or the end of a lease, without visiting all users.
//!
//! Each hot user with timed work has one entry. Cold users are packed in chunks, and a chunk has an entry only for the
//! user who is due first, which saves memory. Packing or loading a user can therefore change the entries of other
//! users. The store returns those changes as [`DueChanges`], and the ledger applies them to the index.

use std::collections::BTreeSet;

use crate::ledger::model::time::NEVER;
use crate::ledger::model::{LedgerTime, UserId};

/// A user, and the time of their next timed work. The time comes first, so that entries sort by it.
pub(crate) type DueEntry = (LedgerTime, UserId);

/// Users in the order of their next timed work. Work that is due at [`NEVER`] has no entry.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct DueIndex {
    entries: BTreeSet<DueEntry>,
}

/// Changes to a [`DueIndex`] that result from packing or loading users.
#[derive(Debug, Default)]
pub(crate) struct DueChanges {
    /// Entries to remove. They may already be absent.
    pub removed: Vec<DueEntry>,
    /// Entries to add. They may already be present.
    pub added: Vec<DueEntry>,
}

impl DueIndex {
    /// Applies the removals, and then the additions. An entry that is in both lists therefore stays in the index.
    pub fn apply(&mut self, changes: DueChanges) {
        for entry in &changes.removed {
            self.entries.remove(entry);
        }
        for (at, user) in changes.added {
            if at < NEVER {
                self.entries.insert((at, user));
            }
        }
    }

    /// Moves a user's entry from `before` to `after`. `None` means that the user has no timed work.
    pub fn reschedule(&mut self, user: &UserId, before: Option<LedgerTime>, after: Option<LedgerTime>) {
        if before == after {
            return;
        }
        if let Some(before) = before {
            self.entries.remove(&(before, user.clone()));
        }
        if let Some(after) = after
            && after < NEVER
        {
            self.entries.insert((after, user.clone()));
        }
    }

    /// Returns the earliest time at which a user is due.
    pub fn next_due(&self) -> Option<LedgerTime> {
        self.entries.first().map(|(at, _)| *at)
    }

    /// Returns up to `limit` users that are due at `at`, most overdue first.
    pub fn due_users(&self, at: LedgerTime, limit: usize) -> Vec<UserId> {
        let due_entries = self.entries.iter().take_while(|(due_at, _)| *due_at <= at);
        due_entries.take(limit).map(|(_, user)| user.clone()).collect()
    }
}
