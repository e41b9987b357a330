//! Reads each response against the revision that the user answered, in the terms of the campaign's current revision.

use std::borrow::Cow;
use std::sync::Arc;

use serde::{Deserialize, Serialize};
use serde_json::Value;
use serde_json::value::RawValue;

use super::ResponseRecord;
use super::json::{self, Text};
use super::layouts::{Layout, Span};
use super::questions::{Answer, Question, QuestionKind};
use crate::ledger::model::time::LedgerTime;

/// All questions that a campaign has had, and where the answers to each revision belong.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct QuestionMap {
    /// In the order in which they first appeared.
    pub questions: Vec<MappedQuestion>,
    layouts: Vec<Arc<Layout>>,
    /// Oldest first.
    spans: Vec<MappedSpan>,
}

/// A question across all revisions whose answers can be counted together.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct MappedQuestion {
    /// The question's ID, followed by `@` and its first revision if a later question has the same ID.
    pub key: String,
    pub is_removed: bool,
    /// Its last form.
    pub question: Question,
    /// Its ratings, choices or buttons.
    pub labels: Vec<Label>,
}

/// A name under which answers are counted.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Label {
    pub key: String,
    pub is_removed: bool,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct MappedSpan {
    first_revision: u64,
    saved_at: LedgerTime,
    layout: usize,
    /// One for each question of the layout.
    targets: Vec<Target>,
    /// Whether every question and label still has the key that its answers use.
    has_current_keys: bool,
}

/// Where the answers to one question of one layout are counted.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Target {
    /// An index into [`QuestionMap::questions`].
    pub question: usize,
    /// For each of [`Question::labels`], an index into [`MappedQuestion::labels`].
    pub labels: Vec<usize>,
}

/// The revisions that a response may have answered. The default is the oldest revision.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Origin {
    revision: u64,
    /// When the response began, if it has answers from more than one step.
    started_at: Option<LedgerTime>,
}

/// A question that a user saw, and the answer to it.
#[derive(Clone, Copy)]
pub(super) struct Answered<'a> {
    pub question: &'a Question,
    pub target: &'a Target,
    pub answer: Option<Answer>,
}

type Fields<'a> = [(Text<'a>, &'a RawValue)];

impl From<&ResponseRecord> for Origin {
    fn from(record: &ResponseRecord) -> Origin {
        Origin { revision: record.revision, started_at: Some(record.started_at).filter(|started_at| *started_at < record.at) }
    }
}

impl MappedSpan {
    pub fn new(span: &Span, targets: Vec<Target>) -> MappedSpan {
        MappedSpan { first_revision: span.first_revision, saved_at: span.saved_at, layout: span.layout, targets, has_current_keys: false }
    }
}

impl QuestionMap {
    pub(super) fn new(questions: Vec<MappedQuestion>, layouts: Vec<Arc<Layout>>, mut spans: Vec<MappedSpan>) -> QuestionMap {
        for span in &mut spans {
            span.has_current_keys = layouts[span.layout].questions.iter().zip(&span.targets).all(|(question, target)| {
                let mapped = &questions[target.question];
                mapped.key == question.id && target.labels.iter().map(|label| &mapped.labels[*label].key).eq(&question.labels())
            });
        }
        QuestionMap { questions, layouts, spans }
    }

    /// Returns the map of a campaign that has only ever had these questions.
    #[must_use]
    pub fn unedited(questions: Vec<Question>) -> QuestionMap {
        let mapped = |question: &Question| MappedQuestion {
            key: question.id.clone(),
            is_removed: false,
            labels: question.labels().into_iter().map(|key| Label { key, is_removed: false }).collect(),
            question: question.clone(),
        };
        let target = |(index, question): (usize, &Question)| Target { question: index, labels: (0..question.labels().len()).collect() };
        let targets = questions.iter().enumerate().map(target).collect();
        let span = MappedSpan { first_revision: 0, saved_at: LedgerTime(0), layout: 0, targets, has_current_keys: true };
        let mapped = questions.iter().map(mapped).collect();
        QuestionMap { questions: mapped, layouts: vec![Arc::new(Layout { questions, buttons: Vec::new() })], spans: vec![span] }
    }

    /// Returns whether the campaign has had more than one layout.
    #[must_use]
    pub fn is_edited(&self) -> bool {
        self.spans.len() > 1
    }

    /// Returns the approximate memory use.
    #[must_use]
    pub fn bytes(&self) -> usize {
        const QUESTION_BYTES: usize = 1_024;
        let targets = self.spans.iter().flat_map(|span| &span.targets).map(|target| size_of::<Target>() + size_of_val(&*target.labels));
        QUESTION_BYTES * (self.questions.len() + self.layouts.iter().map(|layout| layout.questions.len()).sum::<usize>())
            + targets.sum::<usize>()
    }

    /// Returns the spans that a response may have answered, with the span of its revision last. A revision from before the
    /// oldest span is read against that span.
    fn spans_of(&self, Origin { revision, started_at }: Origin) -> &[MappedSpan] {
        let end = self.spans.partition_point(|span| span.first_revision <= revision).max(1).min(self.spans.len());
        let begun = started_at.map_or(end, |started_at| self.spans[..end].partition_point(|span| span.saved_at < started_at));
        &self.spans[begun.saturating_sub(1)..end]
    }

    fn check<'a>(&'a self, span: &'a MappedSpan, data: &Fields<'_>) -> impl Iterator<Item = Answered<'a>> {
        self.layouts[span.layout].questions.iter().zip(&span.targets).map(|(question, target)| Answered {
            question,
            target,
            answer: json::field(data, &question.id).map(|answer| question.check(answer)),
        })
    }

    /// Checks the data against the questions of the response's revision, in order.
    pub(super) fn answers<'a>(&'a self, origin: Origin, data: &Fields<'_>) -> Vec<Answered<'a>> {
        self.spans_of(origin).last().map_or_else(Vec::new, |span| self.check(span, data).collect())
    }

    /// Adds the answers that were given before an edit and do not fit the revision in which the user continued.
    pub(super) fn add_earlier_answers<'a>(&'a self, origin: Origin, data: &Fields<'_>, answers: &mut Vec<Answered<'a>>) {
        let earlier = self.spans_of(origin).iter().rev().skip(1).flat_map(|span| self.check(span, data));
        for valid in earlier.filter(|earlier| matches!(earlier.answer, Some(Answer::Valid(_)))) {
            match answers.iter_mut().find(|known| known.question.id == valid.question.id) {
                Some(known) if known.answer == Some(Answer::Invalid) => *known = valid,
                Some(_) => {}
                None => answers.push(valid),
            }
        }
    }

    /// Returns a response's data with the keys that the summary uses for questions, choices and buttons.
    #[must_use]
    pub fn with_current_keys<'a>(&self, origin: Origin, data: &'a [u8]) -> Cow<'a, [u8]> {
        if self.spans_of(origin).iter().all(|span| span.has_current_keys) {
            return Cow::Borrowed(data);
        }
        let fields = json::fields(data);
        let mut answers = self.answers(origin, &fields);
        self.add_earlier_answers(origin, &fields, &mut answers);
        let field = |(Text(name), value): &(Text<'_>, &RawValue)| match answers.iter().find(|known| known.question.id == *name) {
            Some(answered) => {
                let key = Value::from(self.questions[answered.target.question].key.as_str());
                format!("{key}:{}", self.selected_keys(answered).map_or_else(|| value.to_string(), |keys| keys.to_string()))
            }
            None => format!("{}:{value}", Value::from(&**name)),
        };
        Cow::Owned(format!("{{{}}}", fields.iter().map(field).collect::<Vec<_>>().join(",")).into_bytes())
    }

    /// Returns a valid choice, list of choices or button as its keys.
    fn selected_keys(&self, &Answered { question, target, answer }: &Answered<'_>) -> Option<Value> {
        let Answer::Valid(bits) = answer? else { return None };
        let selected = target.labels.iter().enumerate().filter(|(bit, _)| bits & 1 << bit != 0);
        let mut keys = selected.map(|(_, label)| self.questions[target.question].labels[*label].key.as_str());
        match question.kind {
            QuestionKind::One(_) => keys.next().map(Value::from),
            QuestionKind::Some(_) => Some(keys.collect()),
            _ if question.is_buttons() => keys.next().map(|key| key.parse::<u8>().map_or_else(|_| key.into(), Value::from)),
            _ => None,
        }
    }
}
