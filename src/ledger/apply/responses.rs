//! The shard's side of the response store: its changes and its first import.

use crate::ledger::features::recording;
use crate::ledger::ledger::Ledger;
use crate::ledger::model::UserId;
use crate::ledger::responses::import::Import;
use crate::ledger::responses::{Cause, StoreChange};
use crate::ledger::user::{Delivery, User};

impl Ledger {
    /// Queues a change to stored responses, unless the store has never held anything.
    pub(crate) fn change_responses(&mut self, change: StoreChange) {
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
        self.storage_effects.responses.push(StoreChange::Import(Box::new(Import { outcomes: self.outcomes.clone(), campaigns, open })));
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
}
