//! Applies a change of the leader, the settings or the rule version.

use crate::ledger::ledger::Ledger;
use crate::ledger::model::limits::HashKey;
use crate::ledger::model::{Command, Effect, Millis, Reply, Settings, UserId};
use crate::ledger::storage::due_index::DueIndex;
use crate::ledger::targeting::condition::Comparison;

impl Ledger {
    /// Returns the users with devices, sorted by ID.
    fn connected_by_id(&self) -> Vec<UserId> {
        let mut ids: Vec<UserId> = self.connected.iter().map(|(_, id)| id.clone()).collect();
        ids.sort_unstable();
        ids
    }

    pub(super) fn take_over(&mut self, settings: Settings, effects: &mut Vec<Effect>) -> Reply {
        if settings.window_carry != self.settings.window_carry {
            self.change_carry(&settings);
        }
        if self.is_new() && settings.version.offsets_outcome_numbers() {
            self.outcomes.renumber(settings.outcomes_behind);
        }
        self.apply_settings(Settings { outcomes_behind: 0, ..settings });
        for id in self.connected_by_id() {
            // Restart leases before expiring any: a lease granted by another clock must not expire by this one (G6).
            let user = self.users.get_mut(&id).expect("connected users are in the store");
            let lease = if mutant!(LeaseSkippedAtTakeover) { Millis(0) } else { self.settings.lease };
            user.start_leases(self.now, lease);
            self.with_user(&id, effects, |_, _| ());
        }
        Reply::Done
    }

    /// Switches to the rule version in `settings`, including the settings that this version adds.
    pub(super) fn upgrade(&mut self, settings: Settings) -> Reply {
        self.apply_settings(settings);
        Reply::Done
    }

    /// Returns whether a command should not wait for the upgrade delay. The copy of an edit does not wait either.
    pub(crate) fn needs_newest_rules(&self, command: &Command) -> bool {
        let Command::CopyCampaign(campaign) = command else { return command.needs_newest_rules() };
        self.campaigns.by_number(campaign.number).is_none_or(|known| known.revision < campaign.revision)
    }

    /// Installs new settings without lowering the rule version.
    ///
    /// An older rule version does not encode the newer fields. They are ignored even if the command was never
    /// serialized, so that the proposing replica does not diverge from the others.
    fn apply_settings(&mut self, settings: Settings) {
        let own = &self.settings;
        let known = if settings.version.uses_original_format() {
            Settings { outcomes_keep: own.outcomes_keep, outcomes_bytes_max: own.outcomes_bytes_max, ..settings }
        } else {
            settings
        };
        let (version_before, version) = (own.version, known.version.max(own.version));
        let is_new_key = own.hash_key == HashKey::default() && known.version.hashes_erased_sign_outs();
        let hash_key = if is_new_key { known.hash_key } else { own.hash_key };
        let omits_repeated_offers = known.omits_repeated_offers && known.version.may_omit_repeated_offers();
        self.settings = Settings { version, hash_key, omits_repeated_offers, ..known };
        if version.tracks_response_changes() {
            // Each proposal has a new key, although the ledger keeps only the first.
            let id = known.hash_key.short_hash(&[&self.now.0.to_be_bytes()]);
            self.takeovers.record(id, self.response_sequence);
        }
        if version.keeps_past_outcomes_hidden() && version_before.hides_past_outcomes() {
            self.outcomes.history_since = self.now;
        }
        if version.deletes_exactly() && !version_before.deletes_exactly() && self.counts.users > 0 {
            self.campaigns.collection.moves_since = self.now;
        }
        let frees_more =
            !version_before.limits_targeting_data() || version.frees_campaign_records() && !version_before.frees_campaign_records();
        if frees_more && self.campaigns.changes() > 0 {
            self.schedule_cleanup();
        }
        // The new rules may select other users, withdraw offers, convert requests and tick items.
        let affects_users = Comparison::of(version) != Comparison::of(version_before)
            || version.requests_lapse() != version_before.requests_lapse()
            || version.tags_belong_to_devices() != version_before.tags_belong_to_devices();
        if affects_users && self.campaigns.changes() > 0 {
            self.campaigns.start_sweep();
        }
        if version.stores_responses() && !version_before.stores_responses() {
            self.import_responses();
        }
    }

    pub(super) fn renew_leases(&mut self, effects: &mut Vec<Effect>) -> Reply {
        for id in self.connected_by_id() {
            let user = self.users.get_mut(&id).expect("connected users are in the store");
            // As in a takeover, restart leases before expiring any.
            if user.renew_leases(self.now.plus(self.settings.lease)) {
                self.with_user(&id, effects, |_, _| ());
            }
        }
        Reply::Done
    }

    /// Recomputes every user's due time, because the carry determines when records expire.
    fn change_carry(&mut self, settings: &Settings) {
        let now = self.now;
        self.users.change_all(self.settings.window_carry, |user| {
            user.settled.recompute_due(settings.window_carry);
            // An overdue user stays due.
            user.due = user.due.filter(|due| *due <= now).or_else(|| user.next_due(now, settings));
        });
        self.expiry = DueIndex::default();
        self.expiry.apply(self.users.all_due_entries());
    }
}
