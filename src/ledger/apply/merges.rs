//! Applies a merge step, and indexes the merged IDs that have responses.

use super::cleanup;
use crate::ledger::features::targeting;
use crate::ledger::ledger::Ledger;
use crate::ledger::merge::{self, MergeStep, Stage};
use crate::ledger::model::reply::MergeReply;
use crate::ledger::model::{Effect, UserId};
use crate::ledger::responses::revocation::RevocationKind;
use crate::ledger::responses::{PendingDuplicate, ResponseKey, StoreChange};
use crate::ledger::user::User;

impl Ledger {
    /// Applies one merge step. Only `Begin` and `Give` may create the user.
    pub(crate) fn merge(&mut self, id: &UserId, other: &UserId, step: &MergeStep, effects: &mut Vec<Effect>) -> MergeReply {
        match *step {
            MergeStep::MarkDuplicate { campaign, window } => {
                self.change_responses(StoreChange::MarkDuplicate(ResponseKey { campaign, user: id.clone(), window }, self.now));
                return MergeReply::Done;
            }
            MergeStep::DuplicateMarked { campaign, window } => {
                let marked = PendingDuplicate { key: ResponseKey { campaign, user: other.clone(), window }, user: id.clone() };
                self.campaigns.collection.pending_duplicates.remove(&marked);
                return MergeReply::Done;
            }
            MergeStep::Unlink => {
                self.campaigns.collection.forget_user(other);
                self.record_revocation(other, RevocationKind::Erasure);
            }
            _ => {}
        }
        if matches!(step, MergeStep::Begin | MergeStep::Give { .. }) {
            if !self.has_room_for_user() && self.users.hot(id).is_none() {
                return MergeReply::Full;
            }
            self.users.get_or_insert(id);
        }
        // These steps name an erased ID on a shard that does not apply its erasure, or that applied it long before.
        let is_erasing = |user: &User| user.open_merges().any(|(_, stage)| matches!(stage, Stage::Forgotten(_)));
        self.storage_effects.has_erased |= *step == MergeStep::Unlink || self.users.hot(id).is_some_and(is_erasing);
        let reply = self.with_user(id, effects, |user, context| {
            targeting::mark_identified(user);
            let reply = merge::apply_step(user, context, other, step);
            // The scan for leftovers may have passed this user already.
            if matches!(step, MergeStep::Take(_) | MergeStep::TakeWithResponses(..)) && context.settings.version.limits_targeting_data() {
                cleanup::free_leftovers(user, context);
            }
            reply
        });
        if matches!(step, MergeStep::Forget { .. }) {
            self.finish_erasure(id);
        }
        reply.unwrap_or(MergeReply::Unknown)
    }

    /// Adds a user's entries to `merge_targets`.
    pub(in crate::ledger) fn index_merge_target(&mut self, id: &UserId, kept: impl IntoIterator<Item = UserId>) {
        self.merge_targets.extend(kept.into_iter().map(|from| (from, Some(id.clone()))));
    }

    /// Runs a merge step, which is the only way for a user's kept IDs to change, and updates their index.
    pub(in crate::ledger) fn reindexing_kept_ids<R>(&mut self, id: &UserId, step: impl FnOnce(&mut Ledger) -> R) -> R {
        let kept = |ledger: &Ledger| Vec::from_iter(ledger.users.hot(id).into_iter().flat_map(User::kept_ids).cloned());
        for from in kept(self) {
            self.merge_targets.remove(&(from, Some(id.clone())));
        }
        let result = step(self);
        self.index_merge_target(id, kept(self));
        result
    }
}
