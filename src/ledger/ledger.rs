//! The [`Ledger`] type: applies commands to users and maintains the shard-wide indexes and totals.
//!
//! The rules for a single user are in [`super::user`].

use std::collections::BTreeSet;

use bytes::Bytes;

use super::apply::cleanup::Cleanup;
use super::audit::AuditLog;
use super::campaign::registry::{Campaigns, Moment};
use super::campaign::revisions::History;
use super::features::{deliveries, visitors};
use super::model::content::RecentContents;
use super::model::reply::Applied;
use super::model::view::Counts;
use super::model::{Command, Effect, LedgerTime, Reply, Settings, UserId, WindowId};
use super::outcomes::log::{OutcomeLog, Spillable};
use super::responses::takeovers::Takeovers;
use super::responses::{StorageEffects, StoreChange};
use super::storage::due_index::DueIndex;
use super::storage::notes::Notes;
use super::storage::sign_outs::ErasedSignOuts;
use super::storage::store::Store;
use super::user::{Context, User};

/// The state machine of one shard.
#[derive(Clone, Debug, Default)]
pub struct Ledger {
    pub(super) now: LedgerTime,
    pub(super) settings: Settings,
    pub(super) last_window: WindowId,
    pub(super) users: Store,
    pub(super) outcomes: OutcomeLog,
    pub(super) notes: Notes,
    pub(super) campaigns: Campaigns,
    pub(super) history: History,
    /// The pending scan for the leftovers of withdrawn campaigns.
    pub(super) cleanup: Option<Cleanup>,
    pub(super) erased_sign_outs: ErasedSignOuts,
    pub(super) audit: AuditLog,
    /// The number of changes emitted for the response store.
    pub(super) response_sequence: u64,
    pub(super) takeovers: Takeovers,
    /// The storage effects of the last command.
    pub(super) storage_effects: StorageEffects,
    /// Derived cache that deduplicates engagement contents.
    pub(super) recent: RecentContents,
    /// Derived index of each user's next due time.
    pub(super) expiry: DueIndex,
    /// Derived index of the users with devices, keyed by the campaign change count at their last visit. It lets a
    /// takeover skip offline users, and lets the sweep visit connected users first.
    pub(super) connected: BTreeSet<(u64, UserId)>,
    /// Derived index of the users with a merge in progress.
    pub(super) merging: BTreeSet<UserId>,
    /// Derived index of each merged ID that has responses, with its user. `None` occurs only as the start of a range.
    pub(super) merge_targets: BTreeSet<(UserId, Option<UserId>)>,
    /// Derived count of the users that were merged into another ID. Usually 0, which saves a lookup per command.
    pub(super) merged_count: u64,
    /// Derived sums over all users.
    pub(super) counts: Counts,
    /// Derived: the size of all late records, and of the users who have nothing else. `counts` leaves it out, so that
    /// late records never cause a rejection.
    pub(super) late_bytes: u64,
}

/// One user's contribution to the ledger's indexes and totals.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct UserTotals {
    due: Option<LedgerTime>,
    counts: Counts,
    late_bytes: u64,
    /// The campaign change count at the user's last visit. `None` if the user has no devices.
    visited_change: Option<u64>,
    is_merging: bool,
    is_merged: bool,
}

impl UserTotals {
    /// Computes the contribution. An empty user is not stored and contributes nothing.
    pub fn of(user: &User) -> UserTotals {
        if user.is_empty() {
            return UserTotals::default();
        }
        let (ledger_bytes, late_bytes) = match user.has_only_late_records() {
            true => (0, user.bytes() + user.late_records.bytes()),
            false => (user.bytes(), user.late_records.bytes()),
        };
        let counts = Counts {
            users: 1,
            devices: user.devices.len() as u64,
            buffered_deliveries: user.buffered_count(),
            buffered_bytes: user.buffered_bytes(),
            ledger_bytes,
        };
        let (is_merging, is_merged) = (user.open_merges().next().is_some(), user.merged_into().is_some());
        let visited_change = (!user.devices.is_empty()).then(|| user.visited_change());
        UserTotals { due: user.due, counts, late_bytes, visited_change, is_merging, is_merged }
    }
}

impl Ledger {
    /// Applies one command. Ledger time never decreases: an `at` in the past is treated as the last command's time.
    pub fn apply(&mut self, command: Command, at: LedgerTime) -> Applied {
        self.now = if mutant!(TimeRunsBack) { at } else { self.now.max(at) };
        if let Some(user) = command.user() {
            self.load(user);
        }
        let mut effects = Vec::new();
        self.storage_effects = StorageEffects::default();
        let reply = self.reject_revoked(&command).unwrap_or_else(|| match self.redirect(command) {
            Ok(command) => self.execute(command, &mut effects),
            Err(redirected) => Reply::Merged(redirected),
        });
        self.free_ended_campaigns();
        self.schedule_eviction();
        self.storage_effects.has_erased |= self.storage_effects.responses.iter().any(|change| matches!(change, StoreChange::Delete(..)));
        self.response_sequence += self.storage_effects.responses.len() as u64;
        self.storage_effects.evicted_outcomes = std::mem::take(&mut self.outcomes.evicted);
        self.storage_effects.reduced_outcomes = std::mem::take(&mut self.outcomes.reduced);
        Applied { at: self.now, reply, effects }
    }

    /// Returns the storage effects of the last command. The next command discards any that were not taken.
    pub fn take_storage_effects(&mut self) -> StorageEffects {
        std::mem::take(&mut self.storage_effects)
    }

    /// Unpacks the user if cold. Commands operate only on hot users.
    pub(super) fn load(&mut self, id: &UserId) {
        if let Some(due_changes) = self.users.load(id, self.settings.window_carry) {
            self.expiry.apply(due_changes);
        }
    }

    /// Packs a batch of idle users into cold storage.
    pub(super) fn pack(&mut self) {
        self.expiry.apply(self.users.pack());
    }

    /// Runs the user's timed work, calls `change`, makes all possible offers and updates the indexes. Returns `None` if
    /// the user is unknown.
    pub(super) fn with_user<R>(
        &mut self,
        id: &UserId,
        effects: &mut Vec<Effect>,
        change: impl FnOnce(&mut User, &mut Context<'_>) -> R,
    ) -> Option<R> {
        let has_room_for_late_records = self.has_room_for_late_records();
        let user = self.users.get_mut(id)?;
        let before = UserTotals::of(user);
        let expiring_sign_out = user.expiring_sign_out(self.now);
        self.campaigns.is_counting_sample = id.is_sample() && self.settings.version.separates_sample_user();
        let bytes_left = visitors::ledger_bytes_max(user, &self.settings).saturating_sub(self.counts.ledger_bytes);
        let mut context = Context {
            at: self.now,
            user: id,
            settings: &self.settings,
            last_window: &mut self.last_window,
            outcomes: &mut self.outcomes,
            recent: &mut self.recent,
            campaigns: &mut self.campaigns,
            effects,
            responses: &mut self.storage_effects.responses,
            bytes_left,
            sender_tags: None,
        };
        // Campaign changes come first, so that a withdrawn delivery ends as withdrawn rather than expired, and an end
        // time that moved earlier takes effect immediately.
        deliveries::apply_campaign_changes(user, &mut context);
        user.pass_time(&mut context);
        let result = change(user, &mut context);
        user.make_offers(&mut context);
        user.ask_for_use(&mut context);
        user.update_unseen_timers(&context);
        let evicted_count = match has_room_for_late_records {
            true => user.late_records.limit(self.settings.records_max as usize),
            false => user.late_records.evict(),
        };
        user.drop_unused_state(self.settings.version);
        deliveries::mark_visited(user, &context);
        self.campaigns.is_counting_sample = false;
        self.storage_effects.evicted_late_records += evicted_count as u64;
        user.due = user.next_due(self.now, &self.settings);
        let after = UserTotals::of(user);
        if user.is_empty() {
            self.users.remove(id);
        }
        self.update_indexes(id, before, after);
        self.keep_expiring_sign_out(id, expiring_sign_out);
        Some(result)
    }

    /// Like [`Ledger::with_user`], but starts with an empty user if necessary. `change` must check the memory limit.
    pub(super) fn with_any_user<R>(
        &mut self,
        id: &UserId,
        effects: &mut Vec<Effect>,
        change: impl FnOnce(&mut User, &mut Context<'_>) -> R,
    ) -> R {
        self.users.get_or_insert(id);
        let result = self.with_user(id, effects, change).expect("the user was just inserted");
        // Most users who have attributes or events are offline, and have no timer that would get them packed.
        self.users.mark_packable(id);
        result
    }

    pub(super) fn update_indexes(&mut self, id: &UserId, before: UserTotals, after: UserTotals) {
        self.expiry.reschedule(id, before.due, after.due);
        if before.visited_change != after.visited_change {
            if let Some(change) = before.visited_change {
                self.connected.remove(&(change, id.clone()));
            }
            if let Some(change) = after.visited_change {
                self.connected.insert((change, id.clone()));
            }
        }
        match (before.is_merging, after.is_merging) {
            (false, true) => drop(self.merging.insert(id.clone())),
            (true, false) => drop(self.merging.remove(id)),
            (true, true) | (false, false) => {}
        }
        self.merged_count = self.merged_count + u64::from(after.is_merged) - u64::from(before.is_merged);
        self.late_bytes = self.late_bytes + after.late_bytes - before.late_bytes;
        let (counts, before, after) = (&mut self.counts, before.counts, after.counts);
        counts.users = counts.users + after.users - before.users;
        counts.devices = counts.devices + after.devices - before.devices;
        counts.buffered_deliveries = counts.buffered_deliveries + after.buffered_deliveries - before.buffered_deliveries;
        counts.buffered_bytes = counts.buffered_bytes + after.buffered_bytes - before.buffered_bytes;
        counts.ledger_bytes = counts.ledger_bytes + after.ledger_bytes - before.ledger_bytes;
    }

    /// Calls `change` with a context but without loading the user, for commands that only append outcomes.
    pub(super) fn with_context(&mut self, user: &UserId, effects: &mut Vec<Effect>, change: impl FnOnce(&mut Context<'_>)) {
        change(&mut Context {
            at: self.now,
            user,
            settings: &self.settings,
            last_window: &mut self.last_window,
            outcomes: &mut self.outcomes,
            recent: &mut self.recent,
            campaigns: &mut self.campaigns,
            effects,
            responses: &mut self.storage_effects.responses,
            bytes_left: 0,
            sender_tags: None,
        });
    }

    pub(super) fn moment(&self) -> Moment {
        Moment { at: self.now, last_window: self.last_window, version: self.settings.version }
    }

    /// Replaces in-memory outcome segments with their file-backed copies. The logical state does not change.
    pub(crate) fn outcomes_spilled(&mut self, copies: Vec<(Spillable, Bytes)>) {
        self.outcomes.spilled(copies);
    }
}
