//! A user's history with a campaign, which the `$campaign` condition of a follow-up tests.
//!
//! The history comes from deliveries and records. A result is stored separately only if the campaign remembers answers,
//! or if a follow-up names the campaign when the record expires.

use serde::{Deserialize, Serialize};
use serde_json::json;
use time::OffsetDateTime;

use super::deletion::AnswerSource;
use super::participation::Participation;
use super::selection::Subject;
use super::{eligibility, experiments, requests, unfinished};
use crate::ledger::campaign::experiment::Arm;
use crate::ledger::campaign::registry::Campaigns;
use crate::ledger::campaign::{Audience, Campaign, CampaignState};
use crate::ledger::model::{EngagementId, LedgerTime, Payload, State, Version, impl_extensible};
use crate::ledger::responses::filter::ANSWER_PREFIX;
use crate::ledger::responses::question_map::{Origin, QuestionMap};
use crate::ledger::responses::questions::{Question, earlier_answers, valid_answers};
use crate::ledger::targeting::attributes::Value;
use crate::ledger::targeting::condition::{Condition, Inputs};
use crate::ledger::user::state::settled::Standing;
use crate::ledger::user::{Context, Settled, User};

/// Maximum number of questions whose answers a campaign remembers.
pub(crate) const REMEMBER_MAX: usize = 4;

/// How a delivery ended.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(remote = "Self")]
pub(crate) struct CampaignResult {
    pub state: State,
    pub at: LedgerTime,
    /// Ratings, button positions and choice IDs, by question ID, as the user sent them.
    pub answers: Vec<(String, Value)>,
    /// The revision and the arm that the user answered. `None` without answers, or under rule version 8.
    #[serde(default)]
    pub seen: Option<(u64, Option<Arm>)>,
    /// Whether the answers were deleted.
    #[serde(default)]
    is_deleted: bool,
    /// The response that the answers came from. `None` without one, and before rule version 11.
    #[serde(default)]
    pub source: Option<AnswerSource>,
    /// The furthest state in which a delivery that the user had seen ended unfinished. From rule version 14.
    #[serde(default)]
    reached: Option<State>,
}
impl_extensible!(
    CampaignResult,
    released: 3,
    first: u32,
    as_released: |result| result.seen.is_none() && !result.is_deleted && result.source.is_none() && result.reached.is_none(),
    until 4: |result| !result.is_deleted && result.source.is_none() && result.reached.is_none(),
    until 5: |result| result.source.is_none() && result.reached.is_none(),
    until 6: |result| result.reached.is_none()
);

impl CampaignResult {
    /// Returns `None` if the delivery was never offered, was reset, or belongs to an earlier campaign with the same ID.
    fn of(record: &Settled, campaign: &Campaign) -> Option<CampaignResult> {
        let is_received =
            record.campaign_delivery.is_none_or(|past| past.campaign_number == campaign.number && (past.was_offered || past.was_seen));
        (is_received && record.standing() != Standing::Reset).then(|| CampaignResult {
            state: record.state,
            at: record.times.settled_at,
            answers: Vec::new(),
            seen: None,
            is_deleted: false,
            source: None,
            reached: None,
        })
    }

    pub(super) fn has_user_input(&self) -> bool {
        self.state.is_done() || self.had_answers()
    }

    fn had_answers(&self) -> bool {
        !self.answers.is_empty() || self.is_deleted
    }

    pub(crate) fn delete_answers(&mut self) {
        *self = CampaignResult { answers: Vec::new(), seen: None, is_deleted: true, source: None, ..*self };
    }
}

/// Returns `shown` or `in_progress` for a delivery that the user saw, and neither completed nor dismissed.
fn reached_state(record: &Settled, campaign: &Campaign, version: Version) -> Option<State> {
    let was_seen = record.campaign_delivery.is_some_and(|past| past.campaign_number == campaign.number && past.was_seen);
    let is_unfinished = !record.state.is_done() && record.standing() != Standing::Reset;
    let applies = was_seen && is_unfinished && version.seen_stays_seen() && !mutant!(EndLiftsExclusion);
    applies.then_some(if record.step > 0 { State::InProgress } else { State::Shown })
}

/// Returns remembered answers with the keys that summaries and filters use.
fn with_current_keys(map: &QuestionMap, origin: &Origin, answers: Vec<(String, Value)>) -> Vec<(String, Value)> {
    if map.has_current_keys(origin) && answers.iter().all(|(key, _)| !key.contains('@')) {
        return answers;
    }
    let data = serde_json::Value::Object(answers.into_iter().map(|(id, value)| (id, value.to_json())).collect()).to_string();
    let current: serde_json::Map<String, serde_json::Value> =
        serde_json::from_slice(&map.with_current_keys(origin, data.as_bytes())).unwrap_or_default();
    current.into_iter().filter_map(|(key, json)| Some((key, Value::from_json(&json)?))).collect()
}

impl Participation {
    /// Keeps the later result, except that a round which the user ignored does not replace one with input.
    pub(super) fn add_result(&mut self, result: Option<CampaignResult>) {
        let reached = self.result.iter().chain(&result).filter_map(|result| result.reached).max();
        let both = self.result.take().into_iter().chain(result);
        let latest = both.max_by_key(|result| (result.has_user_input(), result.at, result.had_answers()));
        self.result = latest.map(|result| CampaignResult { reached, ..result });
    }

    pub(crate) fn has_deleted_answers(&self) -> bool {
        self.result.as_ref().is_some_and(|result| result.is_deleted)
    }

    /// Keeps one of the results of two merged IDs. A completion outranks any other state.
    pub(crate) fn merge_results(&mut self, results: impl Iterator<Item = CampaignResult>, context: &Context<'_>) {
        let outranks = |result: &CampaignResult| result.state == State::Completed && context.settings.version.completion_survives_merge();
        let (completions, others): (Vec<_>, Vec<_>) = results.partition(outranks);
        for result in if completions.is_empty() { others } else { completions } {
            self.add_result(Some(result));
        }
    }
}

impl Audience {
    /// Returns the campaigns whose history the audience tests.
    pub(crate) fn followed(&self) -> &[EngagementId] {
        if let Audience::Match(condition) = self { condition.followed_ids() } else { &[] }
    }
}

impl Campaign {
    /// Returns whether this campaign has not ended by `at`, and its audience tests the history of another campaign.
    #[must_use]
    pub(crate) fn depends_on(&self, other: &EngagementId, at: LedgerTime) -> bool {
        self.id() != other && self.state(at) != CampaignState::Ended && self.spec().audience.followed().contains(other)
    }

    fn origin(&self, revision: u64, arm: Option<Arm>) -> Origin {
        Origin::new(revision, self.variant(arm).map(|variant| variant.id.clone()))
    }

    /// Returns the questions that `remember` names, once for each payload.
    pub(crate) fn remembered_questions(&self) -> Vec<Question> {
        let ids = &self.spec().options.remember;
        let questions = self.spec().payloads().filter(|_| !ids.is_empty()).flat_map(Question::all_of);
        questions.filter(|question| question.can_be_remembered() && ids.contains(&question.id)).collect()
    }
}

/// Stores the result of a settled delivery if its campaign remembers answers. `data` answers this revision.
pub(crate) fn remember_answers(user: &mut User, context: &Context<'_>, record: &Settled, data: Option<&Payload>, revision: u64) {
    let campaigns: &Campaigns = context.campaigns;
    reevaluate(user, campaigns, &record.id);
    let Some(stored) = campaigns.by_id.get(&record.id).filter(|stored| !stored.remembered.is_empty()) else { return };
    let Some(data) = data else { return store_result(user, context, record, Vec::new(), None) };
    let Some(map) = campaigns.question_map(&record.id, context.settings.version) else {
        return store_result(user, context, record, valid_answers(&stored.remembered, data), None);
    };
    let campaign = &stored.snapshot.campaign;
    let is_remembered = |question: &&Question| question.can_be_remembered() && campaign.spec().options.remember.contains(&question.id);
    let questions: Vec<Question> =
        map.questions_seen(&campaign.origin(revision, record.arm)).iter().filter(is_remembered).cloned().collect();
    let mut answers = valid_answers(&questions, data);
    if context.settings.version.protects_survey_answers() && map.is_edited() {
        answers.extend(earlier_answers(&campaign.spec().options.remember, data));
    }
    store_result(user, context, record, answers, Some(revision));
}

/// Stores the results that follow-ups and checklists need from the records that expire now.
pub(crate) fn keep_followed_results(user: &mut User, context: &Context<'_>) {
    let in_checklists = context.campaigns.in_checklists.iter().filter(|_| context.settings.version.keeps_ticks());
    let records = context.campaigns.followed.iter().chain(in_checklists).flat_map(|id| user.settled.of(id));
    let expiring: Vec<Settled> = records.filter(|record| record.times.forget_at(context.settings.window_carry) <= context.at).collect();
    expiring.iter().for_each(|record| store_result(user, context, record, Vec::new(), None));
}

fn store_result(user: &mut User, context: &Context<'_>, record: &Settled, answers: Vec<(String, Value)>, revision: Option<u64>) {
    let Some(campaign) = context.campaigns.get(&record.id).filter(|campaign| campaign.keeps_user_state()) else { return };
    if is_abandoned_repeat(user, campaign, record, context.settings.version) {
        return;
    }
    let seen = revision.filter(|_| !answers.is_empty()).map(|revision| (revision, record.arm));
    let version = context.settings.version;
    let source = AnswerSource::of(record).filter(|_| revision.is_some() && version.deletes_exactly());
    let reached = reached_state(record, campaign, version);
    let mut result = CampaignResult::of(record, campaign).map(|result| CampaignResult { answers, seen, source, reached, ..result });
    // The answers of an earlier delivery stay while its response is the one that counts, and so does their deletion.
    let is_deleted_attempt = |other: Settled| other.is_deleted() && other.state != State::Completed && other.is_of_round(context, campaign);
    let keeps_deletion = || {
        version.deletes_exactly()
            && user.participations.get(campaign.number).has_deleted_answers()
            && requests::records_of(&user.settled, campaign).any(is_deleted_attempt)
    };
    let keeps_answers = version.counts_person_once()
        && !record.has_answers()
        && (unfinished::current(user, context, campaign).has_responses() || keeps_deletion());
    user.participations.update(campaign.number, |own| {
        if let Some((result, earlier)) = result.as_mut().zip(own.result.clone()).filter(|_| keeps_answers) {
            *result = CampaignResult { state: result.state, at: result.at, reached, ..earlier };
        }
        own.add_result(result);
    });
}

/// Returns whether the user has completed the campaign, in any round that the ledger remembers.
pub(super) fn has_completed(user: &User, campaign: &Campaign) -> bool {
    let recorded = user.settled.of(campaign.id()).filter_map(|record| CampaignResult::of(&record, campaign));
    let Participation { result, import, .. } = user.participations.get(campaign.number);
    campaign.keeps_user_state() && (import.is_some() || recorded.chain(result).any(|result| result.state == State::Completed))
}

/// Returns whether the record must leave an earlier completion as the user's result.
fn is_abandoned_repeat(user: &User, campaign: &Campaign, record: &Settled, version: Version) -> bool {
    let yields = record.state == State::Withdrawn || record.is_superseded() && record.state != State::Completed;
    version.requests_lapse() && yields && has_completed(user, campaign)
}

/// Forces a new evaluation of the campaigns if a follow-up tests this one. Returns whether one does.
pub(crate) fn reevaluate(user: &mut User, campaigns: &Campaigns, id: &EngagementId) -> bool {
    let is_followed = campaigns.followed.contains(id);
    if is_followed {
        user.evaluated_change.invalidate();
    }
    is_followed
}

/// Schedules an evaluation for the time at which a follow-up's delay, such as `"$olderThan": "2d"`, passes.
pub(super) fn schedule(user: &mut User, context: &Context<'_>) {
    if context.campaigns.followed.is_empty() {
        return;
    }
    let subject = eligibility::subject_of(user, context);
    let follow_ups = context.campaigns.active().filter(|campaign| !campaign.spec().audience.followed().is_empty());
    let running = follow_ups.filter(|campaign| campaign.state(context.at) == CampaignState::Running);
    if let Some(at) = running.filter_map(|campaign| subject.next_audience_change(campaign)).min() {
        user.evaluate_campaigns_at(at);
    }
}

/// Returns whether a condition tests an answer that was deleted, or given in another tool. A negation would otherwise
/// select the user.
pub(super) fn lacks_tested_answer(user: &User, condition: &Condition, subject: &Subject<'_>) -> bool {
    let lacks_answers = |campaign: &Campaign| match user.participations.get(campaign.number) {
        Participation { import: Some(_), .. } => with_latest_result(user, campaign, subject).has_deleted_answers(),
        own => own.has_deleted_answers(),
    };
    let mut followed = condition.followed_ids().iter().filter_map(|id| subject.campaigns.get(id));
    followed.any(|campaign| lacks_answers(campaign) && tests_answers(condition, campaign.id()))
}

/// Returns whether an audience may select users because they have an imported completion of the campaign, at
/// `latest` or earlier.
pub(crate) fn may_select_imported(condition: &Condition, id: &EngagementId, latest: LedgerTime, now: LedgerTime) -> bool {
    let fields = [("state", json!(State::Completed)), ("at", json!(timestamp(latest)))];
    let history = Inputs::of_values(fields.iter().filter_map(|(name, json)| Some((*name, Value::from_json(json)?))), now);
    !tests_answers(condition, id) && condition.may_select_imported(id, &history)
}

/// Returns whether an audience tests an answer to the campaign.
fn tests_answers(condition: &Condition, id: &EngagementId) -> bool {
    condition.rules(Some(id)).names().iter().any(|name| name.starts_with(ANSWER_PREFIX))
}

/// Returns the user's participation, with the result that follow-ups test.
fn with_latest_result(user: &User, campaign: &Campaign, subject: &Subject<'_>) -> Participation {
    let mut own = user.participations.get(campaign.number);
    let records = user.settled.of(campaign.id()).filter(|record| !is_abandoned_repeat(user, campaign, record, subject.version));
    let is_ranked = subject.version.history_ignores_outranked_results();
    let is_completion =
        |record: Settled| record.state == State::Completed && record.blocks_campaign(subject.campaigns, subject.at, subject.version);
    own.result.take_if(|result| {
        is_ranked && result.state != State::Completed && requests::records_of(&user.settled, campaign).any(is_completion)
    });
    let skips_superseded = is_ranked && own.result.as_ref().is_some_and(CampaignResult::had_answers);
    records
        .filter(|record| !(skips_superseded && record.is_superseded()))
        .for_each(|record| own.add_result(CampaignResult::of(&record, campaign)));
    if let Some(import) = own.import {
        let is_over = import.blocks_until(campaign, subject.at).is_none();
        let outranks = |real: &CampaignResult| real.state == State::Completed || is_over && real.has_user_input() && real.at > import.at;
        // Its answers are unknown, like deleted ones.
        let imported = CampaignResult {
            state: State::Completed,
            at: import.at,
            answers: Vec::new(),
            seen: None,
            is_deleted: true,
            source: None,
            reached: None,
        };
        own.result = own.result.filter(outranks).or(Some(imported));
    }
    own
}

/// Returns the fields that `$campaign` can test.
pub(super) fn history_of(user: &User, campaign: &Campaign, subject: &Subject<'_>) -> Inputs {
    let own = with_latest_result(user, campaign, subject);
    let open = user.buffer.of(campaign.id()).map(|delivery| delivery.state).find(|state| *state > State::Queued);
    let recorded = user.settled.of(campaign.id()).filter_map(|record| reached_state(&record, campaign, subject.version));
    let reached = recorded.chain(own.result.as_ref().and_then(|result| result.reached)).max();
    let result = own.result.filter(|result| result.has_user_input() || open.is_none());
    let state = match (result.as_ref().map(|result| result.state).or(open), reached) {
        // A rule that excludes the users who saw the campaign must still do so after their delivery has ended.
        (Some(state), Some(reached)) if !state.is_done() && state != reached => json!([state, reached]),
        (state, _) => json!(state),
    };
    let winner = experiments::arm_after_winner(&user.participations, campaign).filter(|_| result.is_some() || open.is_some());
    let arm = winner.or(own.assignment.and_then(|assignment| assignment.delivered_arm()));
    let fields = [
        ("state", state),
        ("at", json!(result.as_ref().and_then(|result| timestamp(result.at)))),
        ("variant", json!(campaign.variant(arm).map(|variant| &variant.id))),
    ];
    let answers = result.filter(|result| !result.answers.is_empty()).into_iter().flat_map(|result| {
        // An answer from rule version 8 is read against the oldest layout.
        let (revision, arm) = result.seen.unwrap_or((0, arm));
        match subject.campaigns.question_map(campaign.id(), subject.version) {
            Some(map) => with_current_keys(map, &campaign.origin(revision, arm), result.answers),
            None => result.answers,
        }
    });
    let (names, values): (Vec<String>, Vec<Value>) = answers.map(|(id, value)| (format!("{ANSWER_PREFIX}{id}"), value)).unzip();
    let fields = fields.iter().filter_map(|(name, json)| Some((*name, Value::from_json(json)?)));
    Inputs::of_values(fields.chain(names.iter().map(String::as_str).zip(values)), subject.at)
}

/// Formats a time as RFC 3339, which explanations can quote.
fn timestamp(at: LedgerTime) -> Option<String> {
    let time = OffsetDateTime::from_unix_timestamp(i64::try_from(at.0 / 1_000).ok()?).ok()?;
    Some(format!("{}T{:02}:{:02}:{:02}.{:03}Z", time.date(), time.hour(), time.minute(), time.second(), at.0 % 1_000))
}
