//! Finds the answers that a merge has separated from their response, also after the redirect has ended.
//!
//! - A settled response stays under the old ID, while its remembered answers move. The target keeps that ID
//!   permanently, and `Ledger::merge_targets` indexes those entries.
//! - An open response moves, while its outcomes stay under the old ID. The target keeps a [`Move`] until the response
//!   is deleted or its campaign is removed.

use serde::{Deserialize, Serialize};

use super::participation::Participations;
use crate::ledger::model::{UserId, WindowId};
use crate::ledger::user::{Context, User};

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
pub(crate) fn take_moves_to(moves: &mut Vec<Move>, location: &Location) -> Vec<Location> {
    let mut former = Vec::new();
    while let Some(index) = moves.iter().position(|step| step.to == *location || former.contains(&step.to)) {
        former.push(moves.remove(index).from);
    }
    former
}

pub(crate) fn add(participations: &mut Participations, context: &Context<'_>, campaign: u64, from: Location, window: WindowId) {
    if context.settings.version.deletes_exactly() && !mutant!(MoveNotRecorded) {
        participations.update(campaign, |own| own.moves.push(Move { from, to: (context.user.clone(), window) }));
    }
}

/// Earlier rules recorded no moves. When one of their merges expires, any response that was open during it may have
/// moved.
pub(crate) fn infer(user: &mut User, context: &Context<'_>) {
    let unrecorded = user.merges().filter(|merge| merge.at <= context.campaigns.collection.moves_since);
    for merge in Vec::from_iter(unrecorded.filter(|merge| merge.has_expired(context.at)).cloned()) {
        let open = user.buffer.iter().filter(|open| open.data().is_some()).map(|open| (open.id(), open.window));
        let settled = user.settled.iter().filter(|record| record.has_response(context) && record.times.settled_at >= merge.at);
        for (id, window) in Vec::from_iter(open.chain(settled.map(|record| (record.id, record.window)))) {
            if let Some(campaign) = context.campaigns.get(&id).filter(|_| window.opened_at() <= merge.at) {
                add(&mut user.participations, context, campaign.number, (merge.from.clone(), window), window);
            }
        }
    }
}

/// Removes the moves of the first response whose current location is selected.
pub(super) fn remove(moves: &mut Vec<Move>, is_selected: impl Fn(&Location) -> bool) {
    let mut current = moves.iter().map(|step| &step.to).filter(|to| moves.iter().all(|step| step.from != **to));
    if let Some(location) = current.find(|location| is_selected(location)).cloned() {
        take_moves_to(moves, &location);
    }
}
