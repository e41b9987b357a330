//! Reads of the shard's side of the response store: its progress, its limits, and the responses of merged IDs.

use crate::ledger::campaign::registry::CatalogScope;
use crate::ledger::features::moves::take_moves_to;
use crate::ledger::ledger::Ledger;
use crate::ledger::model::limits::HashKey;
use crate::ledger::model::{EngagementId, UserId};
use crate::ledger::responses::feed::HistoryMark;
use crate::ledger::responses::{PendingDuplicate, ResponseKey};

/// Maximum number of pending duplicates that one read returns.
const PENDING_PER_READ: usize = 256;

impl Ledger {
    /// Returns the number of [`StoreChange`]s that this ledger has emitted.
    #[must_use]
    pub fn response_sequence(&self) -> u64 {
        self.response_sequence
    }

    /// Returns the key for the feed of changed responses, or `None` if the rules are too old for that feed.
    pub(crate) fn feed_hash_key(&self) -> Option<HashKey> {
        self.settings.version.tracks_response_changes().then_some(self.settings.hash_key)
    }

    /// Identifies the changes to responses up to now.
    pub(crate) fn history_mark(&self) -> HistoryMark {
        self.history_mark_at(self.response_sequence)
    }

    /// Returns whether this ledger has made the changes that a mark identifies. It has not if the mark is from another
    /// cluster, from before a restore, or from after the copies to which the cluster was rolled back.
    pub(crate) fn has_history(&self, mark: HistoryMark) -> bool {
        mark.sequence <= self.response_sequence && mark == self.history_mark_at(mark.sequence)
    }

    fn history_mark_at(&self, sequence: u64) -> HistoryMark {
        // A restore keeps the hash key and the takeovers, but moves the number at which the outcomes start.
        let start = self.outcomes.last().wrapping_sub(self.outcomes.appended_count());
        let takeover = self.takeovers.id_before(sequence).unwrap_or_default();
        // No ID and no response's key starts with this byte.
        let id = self.settings.hash_key.short_hash(&[&[0xff], &start.to_be_bytes(), &takeover.to_be_bytes()]);
        HistoryMark { sequence, id }
    }

    /// Returns the ID of the stored campaign with this number.
    pub(crate) fn campaign_id(&self, number: u64) -> Option<EngagementId> {
        self.campaigns.by_number(number).map(|campaign| campaign.id().clone())
    }

    /// Returns the number of the stored campaign with this ID.
    pub(crate) fn campaign_number(&self, id: &EngagementId) -> Option<u64> {
        self.campaigns.get(id).map(|campaign| campaign.number)
    }

    /// Returns whether the response store was reported as full.
    #[must_use]
    pub(crate) fn is_response_store_full(&self) -> bool {
        self.campaigns.collection.is_full
    }

    /// Returns whether the response store was reported as too full for visitors.
    #[must_use]
    pub(crate) fn blocks_visitor_responses(&self) -> bool {
        self.campaigns.collection.blocks_visitors
    }

    /// Returns the number of each stored campaign, and whether it collects responses.
    #[must_use]
    pub(crate) fn collecting_campaigns(&self, scope: CatalogScope) -> Vec<(u64, bool)> {
        self.campaigns.collecting(scope).collect()
    }

    /// Returns some of the responses of merged IDs that have yet to be marked as duplicates.
    #[must_use]
    pub fn pending_duplicates(&self) -> Vec<PendingDuplicate> {
        self.campaigns.collection.pending_duplicates.iter().take(PENDING_PER_READ).cloned().collect()
    }

    /// Returns this shard's users into whom an ID with stored responses was merged.
    pub(crate) fn merge_targets(&self, id: &UserId) -> Vec<UserId> {
        let entries = self.merge_targets.range((id.clone(), None)..).take_while(|(from, _)| from == id && !mutant!(MergeTargetNotFound));
        entries.filter_map(|(_, target)| target.clone()).collect()
    }

    /// Returns the keys that a response may have had before, as far as the user `id` has recorded them.
    pub(crate) fn former_keys(&self, id: &UserId, key: &ResponseKey) -> Vec<ResponseKey> {
        let Some(user) = self.known(id) else { return Vec::new() };
        let mut moves = user.participations.get(key.campaign).moves;
        // A merge under earlier rules has no `Move`, but nearly always keeps the window.
        let merged = user.merges().map(|merge| (merge.from.clone(), key.window));
        let mut former = Vec::from_iter(merged.filter(|location| moves.iter().all(|step| step.from != *location)));
        former.extend(take_moves_to(&mut moves, &(key.user.clone(), key.window)));
        former.into_iter().map(|(user, window)| ResponseKey { campaign: key.campaign, user, window }).collect()
    }
}
