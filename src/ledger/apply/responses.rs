//! The shard's side of the response store: its changes, its first import and whether it is full.

use crate::ledger::campaign::registry::CatalogScope;
use crate::ledger::features::recording;
use crate::ledger::ledger::Ledger;
use crate::ledger::model::UserId;
use crate::ledger::responses::import::Import;
use crate::ledger::responses::{Cause, PendingDuplicate, ResponseChange};
use crate::ledger::user::{Delivery, User};

/// Maximum number of pending duplicates that one read returns.
const PENDING_PER_READ: usize = 256;

impl Ledger {
    /// Queues a change to stored responses, unless the store has never held anything.
    pub(crate) fn change_responses(&mut self, change: ResponseChange) {
        if self.response_sequence > 0 || !self.storage_effects.responses.is_empty() {
            self.storage_effects.responses.push(change);
        }
    }

    /// Fills the store at the upgrade to rule version 7, from the retained outcomes and the open deliveries.
    pub(crate) fn import_responses(&mut self) {
        let campaigns = self.campaigns.collectors();
        if campaigns.is_empty() {
            return;
        }
        let is_answering = |user: &User| user.buffer.iter().any(Delivery::has_answers);
        let answering: Vec<(UserId, User)> =
            self.users.iter_hot().filter(|(_, user)| is_answering(user)).map(|(id, user)| (id.clone(), user.clone())).collect();
        let open = answering.iter().flat_map(|(id, user)| user.buffer.iter().map(|delivery| (id.clone(), delivery.window))).collect();
        self.storage_effects.responses.push(ResponseChange::Import(Box::new(Import { outcomes: self.outcomes.clone(), campaigns, open })));
        // The outcomes of an open delivery may have been evicted, and a snooze has none.
        for (id, user) in answering {
            self.with_context(&id, &mut Vec::new(), |context| {
                for delivery in user.buffer.iter() {
                    if context.settings.version.import_dates_from_publish() {
                        context.at = delivery.published_at;
                    }
                    recording::record_progress(&user, context, delivery, Cause::Server);
                }
            });
        }
    }

    /// Returns whether answers exist only in an outcome log that is about to evict them. The shard should then upgrade
    /// its rules without waiting.
    #[must_use]
    pub fn may_evict_answers(&self) -> bool {
        let is_filling = self.outcomes.is_half_full(&self.settings);
        !self.settings.version.stores_responses()
            && is_filling
            && self.campaigns.collecting(CatalogScope::All).any(|(_, collects)| collects)
    }

    /// Returns the number of [`ResponseChange`]s that this ledger has emitted.
    #[must_use]
    pub fn response_sequence(&self) -> u64 {
        self.response_sequence
    }

    /// Returns whether the response store was reported as full.
    #[must_use]
    pub fn is_response_store_full(&self) -> bool {
        self.campaigns.collection.is_full
    }

    /// Returns whether the response store was reported as too full for visitors.
    #[must_use]
    pub fn blocks_visitor_responses(&self) -> bool {
        self.campaigns.collection.blocks_visitors
    }

    /// Returns the number of each stored campaign, and whether it collects responses.
    #[must_use]
    pub fn collecting_campaigns(&self, scope: CatalogScope) -> Vec<(u64, bool)> {
        self.campaigns.collecting(scope).collect()
    }

    /// Returns some of the responses of merged IDs that have yet to be marked as duplicates.
    #[must_use]
    pub fn pending_duplicates(&self) -> Vec<PendingDuplicate> {
        self.campaigns.collection.pending_duplicates.iter().take(PENDING_PER_READ).cloned().collect()
    }
}
