//! The timed work of `Command::Advance`: due users, the campaign sweep and packing.

use crate::ledger::features::deliveries;
use crate::ledger::ledger::Ledger;
use crate::ledger::model::{Effect, LedgerTime, Reply, UserId};
use crate::ledger::storage::store::{KnownUser, Store};

/// Maximum number of due users that one `Advance` processes.
pub(crate) const ADVANCE_USERS_MAX: usize = 256;
/// Maximum number of users that one step of the campaign sweep updates, with the owner's pace and with the fixed one.
pub const SWEPT_USERS_MAX: usize = 24;
const FIXED_PACE_USERS_MAX: usize = 16;
/// Maximum number of users that one step examines.
const EXAMINED_USERS_MAX: usize = 4_096;

impl Ledger {
    pub(super) fn advance(&mut self, effects: &mut Vec<Effect>) -> Reply {
        let due = self.load_due();
        for id in &due {
            self.with_user(id, effects, |_, _| ());
        }
        self.campaigns.pass_time(self.now);
        self.erased_sign_outs.pass_time(self.now);
        self.sweep(effects);
        self.clean_up(effects);
        self.outcomes.pass_time(&self.settings, self.now, self.campaigns.exist_since());
        self.clear_removed_campaigns();
        self.free_removed_campaigns();
        due.iter().for_each(|id| self.users.mark_packable(id));
        self.pack();
        Reply::Done
    }

    /// Loads and returns the next batch of due users, most overdue first.
    fn load_due(&mut self) -> Vec<UserId> {
        loop {
            let due = self.expiry.due_users(self.now, ADVANCE_USERS_MAX);
            // The index has only the earliest user of each cold chunk. Loading that user adds the chunk's next one.
            let cold: Vec<&UserId> = due.iter().filter(|id| self.users.hot(id).is_none()).collect();
            if cold.is_empty() {
                return due;
            }
            cold.into_iter().for_each(|id| self.load(id));
        }
    }

    /// Applies campaign changes to the next batch of users. Connected users come first, however many are offline.
    fn sweep(&mut self, effects: &mut Vec<Effect>) {
        let Some(sweep) = self.campaigns.sweep(self.now) else { return };
        let (mut affected, mut up_to) = (self.next_connected(), None);
        // Include at least one user from the full scan, so that it advances even if campaigns change constantly.
        let count_max = self.swept_users_max().max(affected.len() + 1);
        let mut examined = 0;
        for stored in self.users.iter_after(sweep.after.as_ref()) {
            examined += 1;
            if let KnownUser::Hot(_, user) = &stored {
                // Each listing costs a campaign lookup.
                examined += user.listings_count();
            }
            // Cold users have no open deliveries, devices or listings, so campaigns cannot affect them.
            if let KnownUser::Hot(id, user) = &stored
                && deliveries::is_behind_campaigns(user, &self.campaigns, &self.settings, self.now)
                && !affected.contains(id)
            {
                affected.push((*id).clone());
            }
            if affected.len() >= count_max || examined >= EXAMINED_USERS_MAX {
                up_to = Some(stored.id().clone());
                break;
            }
        }
        // A small shard is swept in one step. Sorting gives that step the same order under every rule version.
        Store::sort(&mut affected);
        for id in affected {
            self.with_user(&id, effects, |_, _| ());
        }
        self.campaigns.swept(up_to, self.moment());
    }

    fn swept_users_max(&self) -> usize {
        if self.settings.version.owner_paces_sweep() { SWEPT_USERS_MAX } else { FIXED_PACE_USERS_MAX }
    }

    /// Returns the next connected users not visited since the last campaign change. The result depends only on state
    /// that snapshots contain, so every replica gets the same list.
    fn next_connected(&self) -> Vec<UserId> {
        let changes = self.campaigns.changes();
        let behind = self.connected.iter().take_while(|(visited_change, _)| *visited_change < changes);
        behind.take(self.swept_users_max()).map(|(_, id)| id.clone()).collect()
    }

    /// Returns the time at which the owner should propose the next `Advance`.
    #[must_use]
    pub fn next_due(&self) -> Option<LedgerTime> {
        let immediate = (self.users.needs_packing() || self.is_clearing_removed_campaigns()).then_some(self.now);
        let outcomes = self.outcomes.next_due(&self.settings, self.now, self.campaigns.exist_since());
        let cleanup = self.cleanup.as_ref().map(|cleanup| cleanup.next_at);
        [self.expiry.next_due(), self.campaigns.next_due(self.now), cleanup, immediate, outcomes, self.erased_sign_outs.next_due()]
            .into_iter()
            .flatten()
            .min()
    }

    /// Returns whether campaign changes are still being applied to users.
    #[must_use]
    pub(crate) fn is_sweeping(&self) -> bool {
        self.campaigns.sweep(self.now).is_some()
    }
}
