//! What one person has done with one campaign, and what G15 therefore allows.

use std::collections::BTreeSet;
use std::mem::take;
use std::ops::RangeInclusive;

use engage::ledger::model::reply::State;
use engage::ledger::responses::ResponseRecord;
use serde_json::Value;

use super::answers::serial_in;
use super::story::{Kind, Plan};

/// The answers that the person has begun and not finished.
#[derive(Clone, Debug, Default, PartialEq)]
pub enum Draft {
    #[default]
    None,
    Is(Value),
    /// A merge has kept one of two attempts, or the server has ticked items.
    Unknown,
}

/// The current round.
#[derive(Clone, Debug, Default)]
pub struct Round {
    pub is_completed: bool,
    pub is_imported: bool,
    pub is_dismissed: bool,
    pub is_expired: bool,
    /// The answer of the latest completion, if it is certain.
    pub completed_answer: Option<u64>,
    pub ticks: BTreeSet<String>,
    has_answers: bool,
    answered_completions: u64,
    /// Whether two merged IDs each had settled answers, and whether they may have had.
    counts_twice: bool,
    may_count_twice: bool,
}

#[derive(Clone, Debug, Default)]
pub struct History {
    pub round: Round,
    pub draft: Draft,
    /// Also set by an import.
    pub has_ever_completed: bool,
    pub has_ever_seen: bool,
    /// Whether the campaign has ever been meant to reach the person unasked.
    pub was_due: bool,
    pub has_opened_checklist: bool,
    pub has_deletion: bool,
    /// The deleted responses that were not duplicates.
    deleted_count: u64,
    /// The least and the most responses that count from earlier rounds.
    earlier_responses: (u64, u64),
}

impl Round {
    pub fn is_finished(&self) -> bool {
        self.is_completed || self.is_imported
    }
}

impl History {
    pub fn answer(&mut self, data: &Value) {
        self.draft = Draft::Is(data.clone());
        self.tick(data);
        self.round = Round { has_answers: true, counts_twice: false, may_count_twice: false, ..take(&mut self.round) };
    }

    /// Records data for an attempt that is over.
    pub fn answer_late(&mut self) {
        self.round = Round { has_answers: true, counts_twice: false, ..take(&mut self.round) };
    }

    pub fn tick(&mut self, data: &Value) {
        self.round.ticks.extend(ticks_in(data));
    }

    /// Records that a checklist has opened with ticks, which are then its data.
    pub fn see_ticks(&mut self) {
        if self.draft == Draft::None {
            (self.draft, self.round.counts_twice) = (Draft::Unknown, false);
        }
    }

    pub fn finish(&mut self) {
        self.round.completed_answer = match take(&mut self.draft) {
            Draft::Is(data) => {
                self.round.answered_completions += 1;
                serial_in(&data)
            }
            Draft::None | Draft::Unknown => None,
        };
        self.round.ticks.clear();
        self.round.is_completed = true;
        self.has_ever_completed = true;
    }

    pub fn dismiss(&mut self) {
        self.draft = Draft::None;
        self.round.is_dismissed = true;
        self.has_opened_checklist = false;
    }

    pub fn expire(&mut self) {
        self.draft = Draft::None;
        self.round.is_expired = true;
    }

    /// Deleting an open attempt ends it like a dismissal.
    pub fn delete(&mut self, answer: Option<u64>, record: &ResponseRecord) {
        if !record.state.is_settled() {
            self.dismiss();
        }
        // A documented limit: undoing an import does not reopen an attempt whose response was deleted.
        if self.round.is_imported && record.state == State::Withdrawn {
            self.round.is_expired = true;
        }
        self.has_deletion = true;
        self.deleted_count += u64::from(!record.is_superseded);
        self.round.completed_answer.take_if(|completed| Some(*completed) == answer);
        self.round.ticks.clear();
    }

    /// Begins a new round. An open attempt continues in it.
    pub fn begin_round(&mut self, plan: &Plan) {
        let (least, most) = self.responses_before_deletions(plan);
        let round = take(&mut self.round);
        self.earlier_responses = match &self.draft {
            Draft::None => (least, most),
            Draft::Is(_) => (self.earlier_responses.0 + round.answered_completions, most - 1),
            Draft::Unknown => (self.earlier_responses.0 + round.answered_completions, most),
        };
        self.round.has_answers = matches!(self.draft, Draft::Is(_));
    }

    /// Adds what the person did under another ID.
    pub fn merge(&mut self, other: History, plan: &Plan) {
        let has_settled_answers = |one: &History| one.round.has_answers && one.draft == Draft::None;
        let may_have_settled = |one: &History| plan.kind == Kind::Checklist || has_settled_answers(one);
        let is_settled = |one: &History| one.round.is_finished() || one.round.is_dismissed;
        let (own, theirs) = (&self.round, &other.round);
        let is_completed = own.is_completed || theirs.is_completed;
        let is_imported = own.is_imported || theirs.is_imported;
        self.has_ever_seen |= other.has_ever_seen;
        let round = Round {
            is_completed,
            is_imported,
            is_dismissed: own.is_dismissed || theirs.is_dismissed,
            is_expired: own.is_expired || theirs.is_expired,
            completed_answer: own.completed_answer.or(theirs.completed_answer).filter(|_| own.is_completed != theirs.is_completed),
            ticks: own.ticks.union(&theirs.ticks).filter(|_| !is_completed).cloned().collect(),
            has_answers: own.has_answers || theirs.has_answers,
            answered_completions: own.answered_completions + theirs.answered_completions,
            counts_twice: has_settled_answers(self) && has_settled_answers(&other),
            may_count_twice: may_have_settled(self) && may_have_settled(&other),
        };
        self.draft = match (take(&mut self.draft), other.draft.clone()) {
            // An open checklist gets the ticks of the other ID.
            (Draft::None, Draft::None) if self.has_opened_checklist || other.has_opened_checklist => Draft::Unknown,
            (Draft::None, Draft::None) => Draft::None,
            (draft, Draft::None) if !is_settled(&other) => draft,
            (Draft::None, draft) if !is_settled(self) => draft,
            _ => Draft::Unknown,
        };
        self.round = round;
        self.has_ever_completed |= other.has_ever_completed;
        self.has_deletion |= other.has_deletion;
        self.deleted_count += other.deleted_count;
        self.was_due |= other.was_due;
        self.has_opened_checklist |= other.has_opened_checklist;
        self.earlier_responses.0 += other.earlier_responses.0;
        self.earlier_responses.1 += other.earlier_responses.1;
    }

    /// Returns how many responses a summary may count for the person. With `repeat`, every attempt may count, so
    /// `answers` sets the upper limit instead.
    pub fn responses(&self, plan: &Plan) -> RangeInclusive<u64> {
        let (least, most) = self.responses_before_deletions(plan);
        least.saturating_sub(self.deleted_count)..=most
    }

    fn responses_before_deletions(&self, plan: &Plan) -> (u64, u64) {
        let round = &self.round;
        let least = round.answered_completions.max(u64::from(round.has_answers) + u64::from(round.counts_twice));
        // The server ticks items too.
        let may_have_answers = round.has_answers || plan.kind == Kind::Checklist || self.draft == Draft::Unknown;
        let most = u64::from(may_have_answers) + u64::from(round.may_count_twice);
        (self.earlier_responses.0 + least, self.earlier_responses.1 + most)
    }

    /// Returns why the campaign must not appear unasked, if it must not.
    pub fn objection_to_offer(&self) -> Option<&'static str> {
        match () {
            () if self.round.is_finished() => Some("what a person has completed returns unasked"),
            () if self.has_opened_checklist => None,
            () if self.round.is_dismissed => Some("what a person has dismissed returns unasked"),
            () if !self.was_due => Some("a campaign that only a request has opened returns unasked"),
            () => None,
        }
    }
}

pub fn ticks_in(data: &Value) -> BTreeSet<String> {
    data.as_object().into_iter().flatten().filter(|(_, value)| **value == true).map(|(id, _)| id.clone()).collect()
}
