//! Removes the answers of a deleted response from a user's delivery, record and remembered result.
//!
//! No later ack stores the answers again, with one exception: two merged IDs whose deliveries began in the same
//! millisecond have the same window. A device that has missed its confirm then repeats its ack to the delivery that
//! remains.
//!
//! Retention does not end a tour whose data only records its stops. That tour records them again if the user returns.

use serde::{Deserialize, Serialize};

use super::follow_up::{self, CampaignResult};
use super::moves;
use super::participation::Participations;
use crate::ledger::campaign::Campaign;
use crate::ledger::model::{State, WindowId};
use crate::ledger::outcomes::outcome::Reason;
use crate::ledger::responses::deletion::{Deletion, Part};
use crate::ledger::user::answers::SettledData;
use crate::ledger::user::state::settled_records::SettledRecords;
use crate::ledger::user::{Context, Ending, Settled, User};

/// Identifies the response that a remembered result came from.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct AnswerSource {
    window: WindowId,
    /// Two merged IDs can each have a response with the same window.
    hash: u32,
    /// Whether a merge has moved the result away from the ID that the response is stored under.
    pub is_from_merged_id: bool,
}

impl AnswerSource {
    pub fn of(record: &Settled) -> Option<AnswerSource> {
        Some(AnswerSource { window: record.window, hash: record.data?.hash, is_from_merged_id: false })
    }

    fn is_deleted_by(self, deletion: &Deletion, answers: AnswerDeletion) -> bool {
        let is_same = match deletion.part {
            Part::Whole => self.hash == deletion.hash || !self.is_from_merged_id && answers != AnswerDeletion::Changed,
            Part::MovedByMerge | Part::LeftByMerge => self.hash == deletion.hash && self.is_from_merged_id,
        };
        is_same && self.window == deletion.key.window && !mutant!(DeletionKeepsResult) || mutant!(DeletionForgetsOthers)
    }
}

/// The result of deleting the answers that a user's state holds.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum AnswerDeletion {
    /// They differ from those that the caller has read, and are kept.
    Changed,
    DeletedFromOpenDelivery,
    /// The delivery was settled, or there were no answers.
    NoOpenDelivery,
}

fn record_of(settled: &SettledRecords, campaign: &Campaign, deletion: &Deletion) -> Option<Settled> {
    settled.of(campaign.id()).find(|record| record.window == deletion.key.window)
}

pub(crate) fn hash_of_answers(user: &User, campaign: &Campaign, deletion: &Deletion) -> Option<u32> {
    match user.buffer.of(campaign.id()).find(|delivery| delivery.window == deletion.key.window) {
        Some(open) => Some(open.settled_data().hash),
        None => record_of(&user.settled, campaign, deletion).filter(|record| !record.is_deleted())?.data.map(|data| data.hash),
    }
}

/// Like [`hash_of_answers`], but also finds the answers that only a remembered result still has.
pub(crate) fn hash_of_any_answers(user: &User, campaign: &Campaign, deletion: &Deletion) -> Option<u32> {
    let source = user.participations.get(campaign.number).result.and_then(|result| result.source);
    let remembered = source.filter(|source| source.window == deletion.key.window).map(|source| source.hash);
    hash_of_answers(user, campaign, deletion).or(remembered)
}

/// Removes the recorded stops of an open tour, which stays open. Returns whether the response was such a tour's.
pub(crate) fn expire_recorded_stops(user: &mut User, context: &Context<'_>, campaign: &Campaign, deletion: &Deletion) -> bool {
    let open = user.buffer.position(|delivery| delivery.is_of(campaign.id()) && delivery.window == deletion.key.window);
    let Some(index) = open.filter(|index| user.buffer.get(*index).has_only_stops(context.settings.version)) else { return false };
    user.buffer.get_mut(index).clear_data();
    true
}

pub(crate) fn delete_delivery_data(user: &mut User, context: &mut Context<'_>, campaign: &Campaign, deletion: &Deletion) -> AnswerDeletion {
    let window = deletion.key.window;
    let open = user.buffer.position(|delivery| delivery.is_of(campaign.id()) && delivery.window == window);
    if let Some(index) = open {
        user.buffer.get_mut(index).clear_data();
        user.settle(context, index, Ending::because(State::Withdrawn, Reason::ResponseDeleted));
    }
    if let Some(record) = record_of(&user.settled, campaign, deletion) {
        user.remove_record(context, &record);
        user.store_record(&Settled { data: Some(SettledData::deleted(record.data)), ..record }, context);
    }
    user.remove_key_alias(campaign.id(), window);
    if open.is_some() { AnswerDeletion::DeletedFromOpenDelivery } else { AnswerDeletion::NoOpenDelivery }
}

/// Guesses whether a result without a source has the response's answers.
fn may_be_result_of(
    participations: &Participations,
    context: &Context<'_>,
    deletion: &Deletion,
    answers: AnswerDeletion,
    result: &CampaignResult,
) -> bool {
    let unfinished = participations.get(deletion.key.campaign).unfinished;
    unfinished.is_some_and(|own| own.has_response(deletion.key.window))
        || deletion.settled.contains(&result.at)
        || answers == AnswerDeletion::DeletedFromOpenDelivery && result.at == context.at
}

pub(crate) fn delete_result(user: &mut User, context: &Context<'_>, campaign: &Campaign, deletion: &Deletion, answers: AnswerDeletion) {
    let Some(result) = user.participations.get(campaign.number).result else { return };
    let is_other_source = |record: Settled| record.times.settled_at == result.at && record.has_response(context);
    let is_own = match result.source {
        Some(source) => source.is_deleted_by(deletion, answers),
        None => {
            may_be_result_of(&user.participations, context, deletion, answers, &result)
                && !user.settled.of(campaign.id()).any(is_other_source)
        }
    };
    if is_own {
        user.participations.update(campaign.number, |own| own.result.iter_mut().for_each(CampaignResult::delete_answers));
        follow_up::reevaluate(user, context.campaigns, campaign.id());
    }
}

/// Removes the response from those that count, with its moves, and with the ticks unless a later one has them.
pub(crate) fn delete_ticks_and_moves(
    user: &mut User,
    context: &Context<'_>,
    campaign: &Campaign,
    deletion: &Deletion,
    answers: AnswerDeletion,
) {
    // Retention keeps a response that has got new answers.
    if answers == AnswerDeletion::Changed && deletion.part == Part::Whole {
        return;
    }
    let window = deletion.key.window;
    let is_open = answers == AnswerDeletion::DeletedFromOpenDelivery;
    let is_merged = deletion.part == Part::MovedByMerge && !is_open;
    let is_successor = |record: Settled| record.window >= window && record.state != State::Completed && record.has_response(context);
    // A merge pools the ticks of both IDs and of a discarded copy, which has no record. No response has them all.
    let has_merged = user.kept_ids().next().is_some() || !user.participations.get(campaign.number).moves.is_empty();
    let is_discarded = has_merged && record_of(&user.settled, campaign, deletion).is_none();
    let has_successor = !has_merged && user.settled.of(campaign.id()).any(is_successor);
    user.participations.update(campaign.number, |own| {
        if let Some(unfinished) = &mut own.unfinished {
            let has_counted = unfinished.remove_response(window, is_merged);
            if has_counted || is_open || is_discarded || !unfinished.has_responses() && !has_successor {
                unfinished.ticks.clear();
            }
        }
        moves::remove(&mut own.moves, |(id, own_window)| *own_window == window && (id != context.user) == is_merged);
    });
}

/// Deletes the result and the ticks under rule version 10.
pub(crate) fn delete_participation_by_time(
    user: &mut User,
    context: &Context<'_>,
    campaign: &Campaign,
    deletion: &Deletion,
    answers: AnswerDeletion,
) {
    let result = user.participations.get(campaign.number).result;
    let is_own = result.is_some_and(|result| may_be_result_of(&user.participations, context, deletion, answers, &result));
    user.participations.update(campaign.number, |own| {
        own.result.iter_mut().filter(|_| is_own).for_each(CampaignResult::delete_answers);
        if let Some(unfinished) = &mut own.unfinished
            && (unfinished.has_response(deletion.key.window) || answers == AnswerDeletion::DeletedFromOpenDelivery)
        {
            unfinished.ticks.clear();
        }
    });
    follow_up::reevaluate(user, context.campaigns, campaign.id());
}
