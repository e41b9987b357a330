//! Deletes single responses, on request or for retention.
//!
//! The answers leave the store, the outcomes, the open delivery and the remembered result. The delivery's record stays
//! with a mark, which keeps later acks from storing the answers again. Totals and duplicates do not change.
//!
//! The ledger cannot read the store, so the caller describes each response in a [`Deletion`]. A response that settled
//! before a merge is stored under the old ID, while its record has moved. The caller then deletes the record first and
//! the response last, so that a retry still finds the response.

use std::ops::RangeInclusive;

use serde::{Deserialize, Serialize};

use super::moves::take_moves_to;
use super::{Response, ResponseChange, ResponseKey};
use crate::ledger::campaign::Campaign;
use crate::ledger::campaign::follow_up::CampaignResult;
use crate::ledger::ledger::Ledger;
use crate::ledger::model::effect::Effect;
use crate::ledger::model::ids::{UserId, WindowId};
use crate::ledger::model::reply::{Reply, State};
use crate::ledger::model::time::LedgerTime;
use crate::ledger::outcomes::outcome::Reason;
use crate::ledger::user::answers::{SettledData, hash_of};
use crate::ledger::user::context::Context;
use crate::ledger::user::delivery::Ending;
use crate::ledger::user::settled::Settled;
use crate::ledger::user::state::User;

/// Maximum number of deletions in one command.
pub const DELETIONS_MAX: usize = 64;

/// A stored response that is to be deleted. It has no answers, because it is written to the log.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Deletion {
    pub key: ResponseKey,
    /// Recognizes the answers that the caller has read. 0 if the record has none.
    hash: u32,
    /// When the delivery may have settled. This identifies a result that has no [`AnswerSource`].
    settled: RangeInclusive<LedgerTime>,
    /// The time of the response's last outcome is not after this.
    changed_at: LedgerTime,
    part: Part,
}

/// The part of a response that a deletion covers. After a merge, the parts may be on different shards.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
enum Part {
    /// Everything. The deletion has no effect if the user was merged into another.
    Whole,
    /// The delivery or its record, which a merge has moved to the user in the key.
    MovedByMerge,
    /// The stored response and its outcomes, which have stayed under a merged ID.
    LeftByMerge,
}

/// Identifies the response that a remembered result came from.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct AnswerSource {
    window: WindowId,
    /// Two merged IDs can each have a response with the same window.
    hash: u32,
    /// Whether a merge has moved the result away from the ID that the response is stored under.
    pub is_moved: bool,
}

impl AnswerSource {
    pub fn of(record: &Settled) -> Option<AnswerSource> {
        Some(AnswerSource { window: record.window, hash: record.data?.hash, is_moved: false })
    }

    fn is_deleted_by(self, deletion: &Deletion, answers: UserAnswers) -> bool {
        let is_same = match deletion.part {
            Part::Whole => self.hash == deletion.hash || !self.is_moved && answers != UserAnswers::Changed,
            Part::MovedByMerge | Part::LeftByMerge => self.hash == deletion.hash && self.is_moved,
        };
        is_same && self.window == deletion.key.window && !mutant!(DeletionKeepsResult) || mutant!(DeletionForgetsOthers)
    }
}

/// The result of deleting the answers that a user's state holds.
#[derive(Clone, Copy, PartialEq, Eq)]
enum UserAnswers {
    /// They differ from those that the caller has read, and are kept.
    Changed,
    DeletedFromOpenDelivery,
    /// The delivery was settled, or there were no answers.
    NoOpenDelivery,
}

impl From<&Response> for Deletion {
    fn from(Response { key, record }: &Response) -> Deletion {
        let first = if record.is_late { key.window.opened_at() } else { record.at };
        // A duplicate last changed when a later delivery got data, which may also have completed that one.
        let last = LedgerTime(record.changed_at.0.saturating_sub(record.is_superseded.into())).max(record.at);
        let (hash, changed_at) = (record.data.as_ref().map_or(0, hash_of), record.changed_at.max(record.at));
        Deletion { key: key.clone(), hash, settled: first..=last, changed_at, part: Part::Whole }
    }
}

impl Deletion {
    /// Returns the deletion for the user that the response's ID was merged into.
    #[must_use]
    pub fn moved_to(&self, user: UserId) -> Deletion {
        Deletion { key: ResponseKey { user, ..self.key.clone() }, part: Part::MovedByMerge, ..self.clone() }
    }

    /// Returns the deletion for what has stayed under a merged ID.
    #[must_use]
    pub fn left_with(&self, user: UserId) -> Deletion {
        Deletion { key: ResponseKey { user, ..self.key.clone() }, part: Part::LeftByMerge, ..self.clone() }
    }

    /// Returns whether retention has to search the outcomes for this response, which costs much more than the rest.
    pub(crate) fn has_outcomes_after(&self, cutoff: LedgerTime) -> bool {
        self.hash != 0 && self.changed_at >= cutoff
    }
}

/// Limits a deletion to the responses that retention has expired.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Expiry {
    /// Identifies the setting. See [`crate::ledger::campaign::team::Retention`].
    pub set_at: LedgerTime,
    /// Responses expire if their last answer is before this time.
    pub cutoff: LedgerTime,
}

/// The result of deleting responses.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct DeletionReply {
    /// The deletions that had no effect because their user was merged, each with the user that it was merged into.
    pub merged: Vec<(Deletion, UserId)>,
    /// Whether expired outcomes still have data, so that the caller must send another command.
    pub has_more: bool,
}

impl Ledger {
    pub(crate) fn delete_responses(&mut self, deletions: Vec<Deletion>, expiry: Option<Expiry>, effects: &mut Vec<Effect>) -> Reply {
        let mut reply = DeletionReply::default();
        let cutoff = match (expiry, self.campaigns.team.retention) {
            (None, _) => None,
            (Some(expiry), Some(retention)) if expiry.set_at == retention.set_at => Some(expiry.cutoff.min(retention.cutoff(self.now))),
            // An admin has changed the setting since.
            (Some(_), _) => return Reply::Deleted(reply),
        };
        if deletions.iter().any(|deletion| deletion.part == Part::MovedByMerge && self.merging.contains(&deletion.key.user)) {
            return Reply::NotYet;
        }
        for deletion in deletions {
            match self.merged_into(&deletion.key.user).filter(|_| deletion.part != Part::LeftByMerge) {
                Some(target) => reply.merged.push((deletion, target)),
                None => self.delete_response(deletion, cutoff, effects),
            }
        }
        if let Some((expiry, cutoff)) = expiry.zip(cutoff) {
            reply.has_more = self.clear_expired_outcomes(Expiry { cutoff, ..expiry });
        }
        Reply::Deleted(reply)
    }

    fn delete_response(&mut self, deletion: Deletion, cutoff: Option<LedgerTime>, effects: &mut Vec<Effect>) {
        let Some(campaign) = self.campaigns.by_number(deletion.key.campaign).cloned() else { return };
        let answers = self.delete_user_answers(&campaign, &deletion, cutoff.is_some(), effects);
        // Only an open delivery takes its response along in a merge.
        if deletion.part == Part::MovedByMerge && answers != UserAnswers::DeletedFromOpenDelivery {
            return;
        }
        // Earlier outcomes are cleared by their age.
        if answers != UserAnswers::Changed && cutoff.is_none_or(|cutoff| deletion.has_outcomes_after(cutoff)) {
            let ResponseKey { user, window, .. } = &deletion.key;
            let times = cutoff.map_or(LedgerTime(0)..=self.now, |cutoff| cutoff..=deletion.changed_at);
            self.outcomes.clear_data(times, Some(user), |outcome| outcome.id == *campaign.id() && outcome.window == Some(*window));
        }
        self.change_responses(ResponseChange::Delete(deletion.key, cutoff));
    }

    fn delete_user_answers(
        &mut self,
        campaign: &Campaign,
        deletion: &Deletion,
        is_retention: bool,
        effects: &mut Vec<Effect>,
    ) -> UserAnswers {
        if deletion.hash == 0 || deletion.part == Part::LeftByMerge {
            return UserAnswers::NoOpenDelivery;
        }
        // Retention must not take answers that arrived after its read. After a merge, the window may be another response's.
        let needs_same_answers = is_retention || deletion.part == Part::MovedByMerge;
        let id = &deletion.key.user;
        self.load(id);
        let answers = self.with_user(id, effects, |user, context| {
            let is_changed = user.hash_of_answers(campaign, deletion).is_some_and(|hash| hash != deletion.hash);
            let answers = if needs_same_answers && is_changed {
                UserAnswers::Changed
            } else {
                user.delete_delivery_data(context, campaign, deletion)
            };
            if context.settings.version.deletes_exactly() {
                user.delete_result(context, campaign, deletion, answers);
                user.delete_leftovers(context, campaign, deletion, answers);
            } else if answers != UserAnswers::Changed {
                user.delete_participation_by_time(context, campaign, deletion, answers);
            }
            answers
        });
        self.users.mark_packable(id);
        answers.unwrap_or(UserAnswers::NoOpenDelivery)
    }
}

impl User {
    fn record_of(&self, campaign: &Campaign, deletion: &Deletion) -> Option<Settled> {
        self.settled.of(campaign.id()).find(|record| record.window == deletion.key.window)
    }

    fn hash_of_answers(&self, campaign: &Campaign, deletion: &Deletion) -> Option<u32> {
        match self.replay.of(campaign.id()).find(|delivery| delivery.window == deletion.key.window) {
            Some(open) => Some(open.settled_data().hash),
            None => self.record_of(campaign, deletion).filter(|record| !record.is_deleted())?.data.map(|data| data.hash),
        }
    }

    fn delete_delivery_data(&mut self, context: &mut Context<'_>, campaign: &Campaign, deletion: &Deletion) -> UserAnswers {
        let window = deletion.key.window;
        let open = self.replay.position(|delivery| delivery.is_of(campaign.id()) && delivery.window == window);
        if let Some(index) = open {
            self.replay.get_mut(index).clear_data();
            self.settle(context, index, Ending::because(State::Withdrawn, Reason::ResponseDeleted));
        }
        if let Some(record) = self.record_of(campaign, deletion) {
            self.remove_record(context, &record);
            self.remember(&Settled { data: Some(SettledData::deleted(record.data)), ..record }, context);
        }
        self.remove_key_alias(campaign.id(), window);
        if open.is_some() { UserAnswers::DeletedFromOpenDelivery } else { UserAnswers::NoOpenDelivery }
    }

    /// Guesses whether a result without a source has the response's answers.
    fn may_be_result_of(&self, context: &Context<'_>, deletion: &Deletion, answers: UserAnswers, result: &CampaignResult) -> bool {
        let unfinished = self.participations.get(deletion.key.campaign).unfinished;
        unfinished.is_some_and(|own| own.has_response(deletion.key.window))
            || deletion.settled.contains(&result.at)
            || answers == UserAnswers::DeletedFromOpenDelivery && result.at == context.at
    }

    fn delete_result(&mut self, context: &Context<'_>, campaign: &Campaign, deletion: &Deletion, answers: UserAnswers) {
        let Some(result) = self.participations.get(campaign.number).result else { return };
        let is_other_source = |record: Settled| record.times.settled_at == result.at && record.has_response(context);
        let is_own = match result.source {
            Some(source) => source.is_deleted_by(deletion, answers),
            None => self.may_be_result_of(context, deletion, answers, &result) && !self.settled.of(campaign.id()).any(is_other_source),
        };
        if is_own {
            self.participations.update(campaign.number, |own| own.result.iter_mut().for_each(CampaignResult::delete_answers));
            self.reevaluate_follow_ups(context.campaigns, campaign.id());
        }
    }

    /// Removes the response from those that count, with its moves, and with the ticks unless a later one has them.
    fn delete_leftovers(&mut self, context: &Context<'_>, campaign: &Campaign, deletion: &Deletion, answers: UserAnswers) {
        // Retention keeps a response that has got new answers.
        if answers == UserAnswers::Changed && deletion.part == Part::Whole {
            return;
        }
        let window = deletion.key.window;
        let is_open = answers == UserAnswers::DeletedFromOpenDelivery;
        let is_merged = deletion.part == Part::MovedByMerge && !is_open;
        let is_successor = |record: Settled| record.window >= window && record.state != State::Completed && record.has_response(context);
        // A merge pools the ticks of both IDs and of a discarded copy, which has no record. No response has them all.
        let has_merged = self.kept_ids().next().is_some() || !self.participations.get(campaign.number).moves.is_empty();
        let is_discarded = has_merged && self.record_of(campaign, deletion).is_none();
        let has_successor = !has_merged && self.settled.of(campaign.id()).any(is_successor);
        self.participations.update(campaign.number, |own| {
            if let Some(unfinished) = &mut own.unfinished {
                let has_counted = unfinished.remove_response(window, is_merged);
                if has_counted || is_open || is_discarded || !unfinished.has_responses() && !has_successor {
                    unfinished.ticks.clear();
                }
            }
            let is_last = |to: &&(UserId, WindowId)| own.moves.iter().all(|step| step.from != **to);
            let mut ends = own.moves.iter().map(|step| &step.to).filter(is_last);
            if let Some(end) = ends.find(|(id, own_window)| *own_window == window && (id != context.user) == is_merged).cloned() {
                take_moves_to(&mut own.moves, &end);
            }
        });
    }

    /// Deletes the result and the ticks under rule version 10.
    fn delete_participation_by_time(&mut self, context: &Context<'_>, campaign: &Campaign, deletion: &Deletion, answers: UserAnswers) {
        let result = self.participations.get(campaign.number).result;
        let is_own = result.is_some_and(|result| self.may_be_result_of(context, deletion, answers, &result));
        self.participations.update(campaign.number, |own| {
            own.result.iter_mut().filter(|_| is_own).for_each(CampaignResult::delete_answers);
            if let Some(unfinished) = &mut own.unfinished
                && (unfinished.has_response(deletion.key.window) || answers == UserAnswers::DeletedFromOpenDelivery)
            {
                unfinished.ticks.clear();
            }
        });
        self.reevaluate_follow_ups(context.campaigns, campaign.id());
    }
}
