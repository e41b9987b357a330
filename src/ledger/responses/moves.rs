//! Finds the answers that a merge has separated from their response, also after the redirect has ended.
//!
//! - A settled response stays under the old ID, while its remembered answers move. The target keeps that ID permanently,
//!   and `Ledger::kept_merges` indexes those entries.
//! - An open response moves, while its outcomes stay under the old ID. The target keeps a [`Move`] until the response is
//!   deleted or its campaign is removed.

use serde::{Deserialize, Serialize};

use super::ResponseKey;
use crate::ledger::ledger::Ledger;
use crate::ledger::merge::{Merge, Moved};
use crate::ledger::model::ids::{UserId, WindowId};
use crate::ledger::user::context::Context;
use crate::ledger::user::due::NEVER;
use crate::ledger::user::state::User;

/// A response's key within its campaign.
type Location = (UserId, WindowId);

/// The keys of a response before and after a merge.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Move {
    pub from: Location,
    pub to: Location,
}

impl Move {
    pub fn names(&self, id: &UserId) -> bool {
        self.from.0 == *id || self.to.0 == *id
    }
}

/// Removes the moves that lead to a location, directly or not, and returns where each began.
pub(super) fn take_moves_to(moves: &mut Vec<Move>, location: &Location) -> Vec<Location> {
    let mut former = Vec::new();
    while let Some(index) = moves.iter().position(|step| step.to == *location || former.contains(&step.to)) {
        former.push(moves.remove(index).from);
    }
    former
}

impl User {
    fn merges(&self) -> impl Iterator<Item = &Merge> {
        self.profile.iter().flat_map(|profile| &profile.merges)
    }

    /// Returns the merged IDs that have stored responses, including those that this user is passing on.
    pub(in crate::ledger) fn kept_ids(&self) -> impl Iterator<Item = &UserId> {
        let moving = self.profile.iter().flat_map(|profile| &profile.merged).flat_map(|merged| &merged.moving).flatten();
        let moving = moving.filter_map(|item| if let Moved::Merge(merge) = item { Some(merge) } else { None });
        self.merges().chain(moving).filter(|merge| merge.at == NEVER).map(|merge| &merge.from)
    }

    pub(super) fn add_move(&mut self, context: &Context<'_>, campaign: u64, from: Location, window: WindowId) {
        if context.settings.version.deletes_exactly() && !mutant!(MoveNotRecorded) {
            self.participations.update(campaign, |own| own.moves.push(Move { from, to: (context.user.clone(), window) }));
        }
    }

    /// Earlier rules recorded no moves. When one of their merges expires, any response that was open during it may have
    /// moved.
    pub(crate) fn infer_moves(&mut self, context: &Context<'_>) {
        let is_due = |merge: &&Merge| merge.at <= context.campaigns.collection.moves_since && merge.has_expired(context.at);
        for merge in Vec::from_iter(self.merges().filter(is_due).cloned()) {
            let open = self.replay.iter().filter(|open| open.data().is_some()).map(|open| (open.id(), open.window));
            let settled = self.settled.iter().filter(|record| record.has_response(context) && record.times.settled_at >= merge.at);
            for (id, window) in Vec::from_iter(open.chain(settled.map(|record| (record.id, record.window)))) {
                if let Some(campaign) = context.campaigns.get(&id).filter(|_| window.opened_at() <= merge.at) {
                    self.add_move(context, campaign.number, (merge.from.clone(), window), window);
                }
            }
        }
    }
}

impl Ledger {
    /// Adds a user's entries to `kept_merges`.
    pub(in crate::ledger) fn index_kept_ids(&mut self, id: &UserId, kept: impl IntoIterator<Item = UserId>) {
        self.kept_merges.extend(kept.into_iter().map(|from| (from, Some(id.clone()))));
    }

    /// Runs a merge step, which is the only way for a user's kept IDs to change, and updates their index.
    pub(in crate::ledger) fn reindexing_kept_ids<R>(&mut self, id: &UserId, step: impl FnOnce(&mut Ledger) -> R) -> R {
        let kept = |ledger: &Ledger| Vec::from_iter(ledger.users.hot(id).into_iter().flat_map(User::kept_ids).cloned());
        for from in kept(self) {
            self.kept_merges.remove(&(from, Some(id.clone())));
        }
        let result = step(self);
        self.index_kept_ids(id, kept(self));
        result
    }

    /// Returns this shard's users into whom an ID with stored responses was merged.
    pub(crate) fn merge_targets(&self, id: &UserId) -> Vec<UserId> {
        let entries = self.kept_merges.range((id.clone(), None)..).take_while(|(from, _)| from == id && !mutant!(MergeTargetNotFound));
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
