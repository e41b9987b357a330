//! Protects the stored answers of a built-in survey from edits and from devices that were offline (G16).
//!
//! - An answer keeps the meaning that it had on the user's screen, also if the user continues after an edit.
//! - A device never replaces an answer that it has not seen. It only fills the open questions of the stored branch.
//! - Such a device cannot dismiss the survey, and completes it only if that branch is then answered to its end.
//!
//! The same holds for a late answer, so the answers of a survey that ends unfinished stay among the late records.

use super::link_privacy;
use crate::ledger::campaign::experiment::Arm;
use crate::ledger::model::{Ack, DeviceId, EngagementId, Payload, Scope};
use crate::ledger::responses::answer_set::{AnswerSet, Revisions, with_plain_keys};
use crate::ledger::responses::questions::Question;
use crate::ledger::user::ack::Contact;
use crate::ledger::user::answers::{DataSource, answered_revision};
use crate::ledger::user::state::late_records::UnfinishedSurvey;
use crate::ledger::user::{Context, Delivery, Settled, User};

/// An ack whose data was combined with the stored answers.
pub(crate) enum Combined {
    /// The device knows the stored answers. The data differs only in its keys, or in the answers to removed questions.
    Continued(Ack),
    /// The device has not seen them. This is never a dismiss, and has no data if the device has added nothing.
    Filled { ack: Ack, is_sent_data: bool },
}

/// The questions of a built-in survey.
enum Survey<'a> {
    Campaign(Revisions<'a>),
    Published(Vec<Question>),
}

/// The stored answers after a device that has not seen them has added its own.
struct Filled {
    data: Payload,
    revision: u64,
    has_added: bool,
    /// Whether the result has exactly the device's answers.
    is_sent_data: bool,
    /// `None` if the stored branch is answered to its end.
    first_open: Option<usize>,
}

impl<'a> Survey<'a> {
    fn of_campaign(context: &'a Context<'_>, id: &EngagementId, arm: Option<Arm>) -> Option<Survey<'a>> {
        context.campaigns.by_id.get(id).filter(|stored| stored.has_kind(&["survey"]))?;
        let map = context.campaigns.question_map(id, context.settings.version)?;
        Some(Survey::Campaign(Revisions { map, variant: context.campaigns.variant_id(id, arm) }))
    }

    /// Returns `None` for any other payload, and under older rules. A direct publish costs a parse of its payload.
    fn of(context: &'a Context<'_>, delivery: &Delivery) -> Option<Survey<'a>> {
        if !context.settings.version.protects_survey_answers() {
            return None;
        }
        if delivery.is_of_campaign() {
            return Survey::of_campaign(context, &delivery.id(), delivery.arm);
        }
        let questions = Question::all_of(&delivery.content.payload());
        questions.iter().any(|question| !question.is_buttons()).then_some(Survey::Published(questions))
    }

    fn revisions(&self) -> Option<&Revisions<'a>> {
        if let Survey::Campaign(revisions) = self { Some(revisions) } else { None }
    }

    fn questions(&self, revision: u64) -> &[Question] {
        match self {
            Survey::Campaign(revisions) => revisions.questions(revision),
            Survey::Published(questions) => questions,
        }
    }

    /// Returns the data to store for a device that knows the stored answers, or `None` to store the ack's own.
    fn continued(&self, stored: &Payload, stored_revision: u64, ack: &Ack) -> Option<Payload> {
        let revisions = self.revisions().filter(|revisions| revisions.map.is_edited() && !mutant!(EditMovesAnswer))?;
        let stored = AnswerSet::read(stored, stored_revision)?;
        let mut answers = AnswerSet::read(ack.data.as_ref()?, ack.revision)?;
        let sent_count = answers.len();
        answers.continue_from(&stored, revisions, ack.revision);
        let is_changed = answers.len() > sent_count || answers.has_earlier_answers(revisions, ack.revision);
        is_changed.then(|| answers.write(Some(revisions), ack.revision))
    }

    /// Returns `None` if the stored data is not that of the built-in view.
    fn filled(&self, stored: &Payload, stored_revision: u64, ack: &Ack) -> Option<Filled> {
        let mut answers = AnswerSet::read(stored, stored_revision)?;
        let stored_count = answers.len();
        let sent = ack.data.as_ref().and_then(|data| AnswerSet::read(data, ack.revision));
        let revision = stored_revision.max(ack.revision);
        let first_open = answers.fill_from(sent.as_ref().unwrap_or(&answers.clone()), self.questions(revision));
        let is_sent_data = sent.is_some_and(|sent| sent.has_answers_of(&answers));
        let has_plain_keys = self.revisions().is_none_or(|revisions| !answers.has_earlier_answers(revisions, revision));
        // The device recognizes its own text in the confirm.
        let own_text = ack.data.clone().filter(|_| is_sent_data && has_plain_keys);
        let data = own_text.unwrap_or_else(|| answers.write(self.revisions(), revision));
        Some(Filled { data, revision, has_added: answers.len() > stored_count, is_sent_data, first_open })
    }
}

impl Filled {
    /// Returns the number of finished questions, but no more than either device has reported.
    fn step(&self, reported: u32) -> u32 {
        self.first_open.map_or(reported, |index| reported.min(index as u32))
    }
}

/// Returns whether the delivery is a built-in survey, and the device was offered its current answers.
pub(crate) fn was_offered_answers(context: &Context<'_>, delivery: &Delivery, device: &DeviceId) -> bool {
    delivery.source.as_ref().is_some_and(|source| source.was_offered_to(device)) && Survey::of(context, delivery).is_some()
}

/// Combines an ack or dismiss with the answers of an open delivery. Returns `None` if it applies as it is.
pub(crate) fn combine(context: &Context<'_>, delivery: &Delivery, device: &DeviceId, contact: Contact, ack: &Ack) -> Option<Combined> {
    let (stored, source) = (delivery.data()?, delivery.source.as_deref()?);
    let has_seen = source.is_known_to(device) || contact == Contact::Holder || mutant!(UnseenAnswerReplaced);
    let may_be_edited = delivery.is_of_campaign() && delivery.content.revision() > 1;
    let has_nothing_to_check = if has_seen { !may_be_edited } else { ack.data.is_none() && !ack.is_dismiss };
    if has_nothing_to_check {
        return None;
    }
    let survey = Survey::of(context, delivery)?;
    let ack = Ack { revision: answered_revision(ack, delivery.sent_revision(), delivery.content.revision()), ..ack.clone() };
    if has_seen {
        let data = survey.continued(stored, source.revision, &ack)?;
        return Some(Combined::Continued(Ack { data: Some(data), ..ack }));
    }
    let filled = survey.filled(stored, source.revision, &ack)?;
    let last_step = u32::from(delivery.content.steps());
    let completes = !ack.is_dismiss && ack.step == last_step && filled.first_open.is_none();
    let step = if completes { last_step } else { filled.step(ack.step).min(last_step - 1).max(u32::from(delivery.step)) };
    let Filled { data, revision, has_added, is_sent_data, .. } = filled;
    Some(Combined::Filled { ack: Ack { step, data: has_added.then_some(data), revision, is_dismiss: false, ..ack }, is_sent_data })
}

/// Returns the questions that a device shows now, or `None` if the delivery is not a built-in survey.
pub(super) fn current_questions(context: &Context<'_>, delivery: &Delivery) -> Option<Vec<Question>> {
    Survey::of(context, delivery).map(|survey| survey.questions(delivery.content.revision()).to_vec())
}

/// Returns the delivery's data as a device gets it.
pub(crate) fn data_for_device(context: &Context<'_>, delivery: &Delivery, device: &DeviceId) -> Option<Payload> {
    let data = delivery.data()?;
    if let Some(masked) = link_privacy::masked(context, delivery, device, data) {
        return Some(masked);
    }
    let plain = with_plain_keys(data).filter(|_| delivery.is_of_campaign() && Survey::of(context, delivery).is_some());
    Some(plain.unwrap_or_else(|| data.clone()))
}

/// Keeps the answers of a survey that has ended unfinished.
pub(crate) fn keep_unfinished(user: &mut User, context: &Context<'_>, delivery: &Delivery, record: &Settled) {
    let (Some(data), Some(source)) = (delivery.data(), delivery.source.as_deref()) else { return };
    if record.scope == Scope::Device || !record.awaits_late_answer(context) {
        return;
    }
    let questions = match Survey::of(context, delivery) {
        Some(Survey::Campaign(_)) => Vec::new(),
        Some(Survey::Published(questions)) => questions,
        None => return,
    };
    keep(user, record, data.clone(), source.clone(), questions);
}

fn keep(user: &mut User, record: &Settled, data: Payload, source: DataSource, questions: Vec<Question>) {
    let campaign_number = record.campaign_delivery.map(|past| past.campaign_number);
    let ended_at = record.times.settled_at;
    user.late_records.put_survey(UnfinishedSurvey { key: record.key(), campaign_number, ended_at, data, source, questions });
}

/// Returns the late answer to store, or `None` if it adds nothing. `ack` has data and the revision that it answers.
pub(crate) fn late_answer_to_store(user: &mut User, context: &Context<'_>, record: &Settled, device: &DeviceId, ack: Ack) -> Option<Ack> {
    let is_further = Some(ack.step) > record.data_step().map(u32::from);
    let kept = user.late_records.surveys().find(|survey| survey.key == record.key()).cloned();
    let survey = match &kept {
        _ if !record.awaits_late_answer(context) => None,
        _ if record.is_of_campaign => Survey::of_campaign(context, &record.id, record.arm),
        kept => kept.as_ref().map(|kept| Survey::Published(kept.questions.clone())),
    };
    let Some(survey) = survey else { return is_further.then_some(ack) };
    let mut is_merged = false;
    let ack = match &kept {
        Some(kept) if is_further && kept.source.is_known_to(device) => {
            Ack { data: survey.continued(&kept.data, kept.source.revision, &ack).or(ack.data.clone()), ..ack }
        }
        // Several questions share a step after an edit has added some, so an answer to the same step can add to it.
        Some(kept) if let Some(filled) = survey.filled(&kept.data, kept.source.revision, &ack) => {
            is_merged = !filled.is_sent_data;
            let step = filled.step(ack.step).max(record.data_step().map_or(0, u32::from));
            filled.has_added.then_some(Ack { step, data: Some(filled.data), revision: filled.revision, ..ack })?
        }
        _ => is_further.then_some(ack)?,
    };
    let source = DataSource { is_merged, ..DataSource::new(device, u8::try_from(ack.step).ok()?, ack.revision) };
    keep(user, record, ack.data.clone()?, source, kept.map(|kept| kept.questions).unwrap_or_default());
    Some(ack)
}
