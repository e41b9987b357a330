//! Reads answers against the revision and variant that the user saw, in the terms of the campaign's current payload.
//!
//! Summaries, exports, filters, follow-ups and chat messages all read answers through the [`QuestionMap`].

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::sync::Arc;

use serde::{Deserialize, Serialize};
use serde_json::value::RawValue;
use serde_json::{Map, Value};

use super::ResponseRecord;
use super::json::{self, Text};
use super::layouts::{Layout, Span};
use super::questions::{Answer, Question, QuestionKind};
use super::topics::Topics;
use crate::ledger::model::{LedgerTime, VariantId, impl_extensible};

/// All questions that a campaign has had, and where the answers to each revision belong.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct QuestionMap {
    /// In the order in which they first appeared.
    pub questions: Vec<MappedQuestion>,
    layouts: Vec<Arc<Layout>>,
    /// Oldest first.
    spans: Vec<MappedSpan>,
    /// Set only for a read that names `$topic`. Earlier releases lack the field, so the query carries it.
    #[serde(skip)]
    pub(crate) topics: Option<Topics>,
}

/// A question across all revisions whose answers can be counted together.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct MappedQuestion {
    /// The question's ID, followed by `@` and its first revision if a later question has the same ID, or if only variants
    /// have it in this form.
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
#[serde(remote = "Self")]
pub(super) struct MappedSpan {
    first_revision: u64,
    saved_at: LedgerTime,
    pub main: MappedLayout,
    /// The variants that have another layout. Shard 0 reports these only under rule version 9, which every owner then
    /// decodes.
    #[serde(default)]
    pub variants: Vec<(VariantId, MappedLayout)>,
}
impl_extensible!(MappedSpan, released: 3, first: u64, as_released: |span| span.variants.is_empty());

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct MappedLayout {
    pub layout: usize,
    /// One for each question of the layout.
    pub targets: Vec<Target>,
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

/// The variant and the revisions that a response may have answered. The default is the oldest revision.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Origin {
    revision: u64,
    /// When the response began, if it has answers from more than one step.
    started_at: Option<LedgerTime>,
    variant: Option<VariantId>,
}

/// A question that a user saw, and the answer to it.
#[derive(Clone, Copy)]
pub(super) struct Answered<'a> {
    pub question: &'a Question,
    pub target: &'a Target,
    pub answer: Option<Answer>,
}

/// The question and the labels under which a valid answer is counted.
#[derive(PartialEq, Eq)]
pub(super) struct Meaning {
    question: usize,
    labels: Vec<usize>,
}

impl Answered<'_> {
    /// Returns the indexes of the selected labels, or `None` unless the answer is valid.
    fn labels(&self) -> Option<impl Iterator<Item = usize>> {
        let Answer::Valid(bits) = self.answer? else { return None };
        Some(self.target.labels.iter().enumerate().filter(move |(bit, _)| bits & 1 << bit != 0).map(|(_, label)| *label))
    }
}

/// The keys under which the answers to one question of one layout are counted.
pub(crate) struct Keys<'a> {
    pub question: &'a MappedQuestion,
    /// The key of each of [`Question::labels`].
    pub labels: BTreeMap<String, &'a str>,
}

type Fields<'a> = [(Text<'a>, &'a RawValue)];

impl Origin {
    /// Describes answers that were all given in one revision.
    #[must_use]
    pub fn new(revision: u64, variant: Option<VariantId>) -> Origin {
        Origin { revision, started_at: None, variant }
    }
}

impl From<&ResponseRecord> for Origin {
    fn from(record: &ResponseRecord) -> Origin {
        let started_at = Some(record.started_at).filter(|started_at| *started_at < record.at);
        Origin { revision: record.revision, started_at, variant: record.variant.clone() }
    }
}

impl MappedSpan {
    pub fn new(span: &Span, targets: Vec<Target>) -> MappedSpan {
        let main = MappedLayout::new(span.layout, targets);
        MappedSpan { first_revision: span.first_revision, saved_at: span.saved_at, main, variants: Vec::new() }
    }

    pub(crate) fn layout_of(&self, variant: Option<&VariantId>) -> &MappedLayout {
        self.variants.iter().find(|(id, _)| Some(id) == variant).map_or(&self.main, |(_, layout)| layout)
    }
}

impl MappedLayout {
    pub fn new(layout: usize, targets: Vec<Target>) -> MappedLayout {
        MappedLayout { layout, targets, has_current_keys: false }
    }
}

impl MappedQuestion {
    /// Returns a rating, choice or button as the answer that selects only it.
    pub(super) fn answer_with(&self, label: &Label) -> Value {
        match self.question.kind {
            QuestionKind::Some(_) => Value::from(vec![label.key.as_str()]),
            QuestionKind::Number { .. } => number_or_text(&label.key),
            _ => Value::from(label.key.as_str()),
        }
    }
}

fn number_or_text(key: &str) -> Value {
    key.parse::<u8>().map_or_else(|_| key.into(), Value::from)
}

impl QuestionMap {
    pub(super) fn new(questions: Vec<MappedQuestion>, layouts: Vec<Arc<Layout>>, mut spans: Vec<MappedSpan>) -> QuestionMap {
        for MappedSpan { main, variants, .. } in &mut spans {
            for own in variants.iter_mut().map(|(_, own)| own).chain([main]) {
                own.has_current_keys = layouts[own.layout].questions.iter().zip(&own.targets).all(|(question, target)| {
                    let mapped = &questions[target.question];
                    mapped.key == question.id && target.labels.iter().map(|label| &mapped.labels[*label].key).eq(&question.labels())
                });
            }
        }
        QuestionMap { questions, layouts, spans, topics: None }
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
        let main = MappedLayout { layout: 0, targets, has_current_keys: true };
        let span = MappedSpan { first_revision: 1, saved_at: LedgerTime(0), main, variants: Vec::new() };
        let mapped = questions.iter().map(mapped).collect();
        QuestionMap {
            questions: mapped,
            layouts: vec![Arc::new(Layout { questions, buttons: Vec::new() })],
            spans: vec![span],
            topics: None,
        }
    }

    /// Returns the approximate memory use.
    #[must_use]
    pub fn bytes(&self) -> usize {
        const QUESTION_BYTES: usize = 1_024;
        let mapped = self.spans.iter().flat_map(|span| span.variants.iter().map(|(_, own)| own).chain([&span.main]));
        let targets = mapped.flat_map(|own| &own.targets).map(|target| size_of::<Target>() + size_of_val(&*target.labels));
        QUESTION_BYTES * (self.questions.len() + self.layouts.iter().map(|layout| layout.questions.len()).sum::<usize>())
            + targets.sum::<usize>()
            + self.topics.as_ref().map_or(0, Topics::bytes)
    }

    /// Returns the layouts that a user may have answered, with that of the answer's revision first. A revision from before
    /// the oldest span is read against that span.
    fn seen<'a>(&'a self, origin: &Origin) -> impl Iterator<Item = &'a MappedLayout> {
        let end = self.spans.partition_point(|span| span.first_revision <= origin.revision).max(1).min(self.spans.len());
        let begun = origin.started_at.map_or(end, |started_at| self.spans[..end].partition_point(|span| span.saved_at < started_at));
        self.spans[begun.saturating_sub(1)..end].iter().rev().map(move |span| span.layout_of(origin.variant.as_ref()))
    }

    /// Returns the questions that a user saw.
    pub(crate) fn questions_seen(&self, origin: &Origin) -> &[Question] {
        self.seen(origin).next().map_or(&[][..], |own| self.layouts[own.layout].questions.as_slice())
    }

    /// Returns the keys of the question that a user saw with this ID.
    pub(crate) fn keys_of(&self, origin: &Origin, id: &str) -> Option<Keys<'_>> {
        let seen = self.answers(origin, &[]).into_iter().find(|seen| seen.question.id == id)?;
        let question = &self.questions[seen.target.question];
        let keys = seen.target.labels.iter().map(|label| question.labels[*label].key.as_str());
        Some(Keys { question, labels: seen.question.labels().into_iter().zip(keys).collect() })
    }

    /// Returns the names of a response's topics. A custom view has no questions, so each of its strings is a comment.
    pub(crate) fn topics_of(&self, record: &ResponseRecord) -> Vec<&str> {
        let (Some(topics), Some(data)) = (&self.topics, &record.data) else { return Vec::new() };
        let origin = Origin::from(record);
        let is_comment = |name: &str| match self.questions_seen(&origin) {
            [] => !name.starts_with('$'),
            _ => self
                .seen(&origin)
                .flat_map(|own| &self.layouts[own.layout].questions)
                .any(|question| question.has_comment_in(json::split_key(name).0)),
        };
        let answers = json::fields(&data.0).into_iter().filter(|(Text(name), _)| is_comment(name));
        topics.find_in(&answers.filter_map(|(_, answer)| serde_json::from_str(answer.get()).ok()).collect::<Vec<_>>())
    }

    /// Returns the text that a user saw on the button with this position, which starts at 1.
    pub(crate) fn button_seen(&self, origin: &Origin, position: u64) -> Option<&str> {
        let buttons = &self.layouts[self.seen(origin).next()?.layout].buttons;
        buttons.get(usize::try_from(position).ok()?.checked_sub(1)?)?.texts.first().map(String::as_str)
    }

    fn check<'a>(&'a self, own: &'a MappedLayout, data: &Fields<'_>) -> impl Iterator<Item = Answered<'a>> {
        self.layouts[own.layout].questions.iter().zip(&own.targets).map(|(question, target)| Answered {
            question,
            target,
            answer: json::field(data, &question.id).map(|answer| question.check(answer)),
        })
    }

    /// Returns whether an edit has changed the questions, choices or buttons.
    pub(crate) fn is_edited(&self) -> bool {
        self.spans.len() > 1
    }

    /// Returns the index of the first question in the current payload that has a score.
    pub(crate) fn first_scored(&self) -> Option<usize> {
        let mut current = self.spans.last()?.main.targets.iter().map(|target| target.question);
        current.find(|index| matches!(self.questions[*index].question.kind, QuestionKind::Number { score: Some(_), .. }))
    }

    /// Returns whether any revision has had a question with this ID.
    pub(super) fn has_had(&self, id: &str) -> bool {
        self.questions.iter().any(|mapped| mapped.question.id == id)
    }

    /// Checks an answer against the last form that its question had up to the origin's revision.
    fn check_earlier(&self, origin: &Origin, id: &str, value: &RawValue) -> Option<Answered<'_>> {
        let since_launch = Origin { started_at: Some(LedgerTime(0)), ..origin.clone() };
        let mut questions = self.seen(&since_launch).flat_map(|own| self.layouts[own.layout].questions.iter().zip(&own.targets));
        let (question, target) = questions.find(|(question, _)| question.id == id)?;
        Some(Answered { question, target, answer: Some(question.check(value)) })
    }

    /// Returns what an answer means in the origin's revision, or `None` if it is not valid there.
    pub(super) fn meaning_of(&self, origin: &Origin, id: &str, value: &RawValue) -> Option<Meaning> {
        let answered = self.check_earlier(origin, id, value)?;
        Some(Meaning { question: answered.target.question, labels: answered.labels()?.collect() })
    }

    /// Checks the answers that have a revision in their key, each against that revision.
    fn with_own_revision<'a>(&'a self, origin: &Origin, data: &Fields<'_>) -> impl Iterator<Item = Answered<'a>> {
        data.iter().filter(|_| self.is_edited()).filter_map(|(Text(key), value)| {
            let (id, revision) = json::split_key(key);
            self.check_earlier(&Origin::new(revision?, origin.variant.clone()), id, value)
        })
    }

    /// Checks the data against the questions that the user saw, in order.
    pub(super) fn answers<'a>(&'a self, origin: &Origin, data: &Fields<'_>) -> Vec<Answered<'a>> {
        let mut answers: Vec<Answered<'a>> = self.seen(origin).next().map_or_else(Vec::new, |own| self.check(own, data).collect());
        for earlier in self.with_own_revision(origin, data) {
            if let Some(open) = answers.iter_mut().find(|known| known.question.id == earlier.question.id && known.answer.is_none()) {
                *open = earlier;
            }
        }
        answers
    }

    /// Adds the answers that were given before an edit and do not fit the revision in which the user continued.
    pub(super) fn add_earlier_answers<'a>(&'a self, origin: &Origin, data: &Fields<'_>, answers: &mut Vec<Answered<'a>>) {
        let earlier = self.with_own_revision(origin, data).chain(self.seen(origin).skip(1).flat_map(|own| self.check(own, data)));
        for valid in earlier.filter(|earlier| matches!(earlier.answer, Some(Answer::Valid(_)))) {
            match answers.iter_mut().find(|known| known.question.id == valid.question.id) {
                Some(known) if known.answer == Some(Answer::Invalid) => *known = valid,
                Some(_) => {}
                None => answers.push(valid),
            }
        }
    }

    /// Returns whether [`QuestionMap::with_current_keys`] leaves the answers with plain keys as they are.
    pub(crate) fn has_current_keys(&self, origin: &Origin) -> bool {
        self.seen(origin).all(|own| own.has_current_keys)
    }

    /// Returns a user's answers with the keys that the summary uses for questions, choices and buttons.
    #[must_use]
    pub fn with_current_keys<'a>(&self, origin: &Origin, data: &'a [u8]) -> Cow<'a, [u8]> {
        if self.has_current_keys(origin) && !(self.is_edited() && json::has_earlier_answers(data)) {
            return Cow::Borrowed(data);
        }
        let fields = json::fields(data);
        let mut answers = self.answers(origin, &fields);
        self.add_earlier_answers(origin, &fields, &mut answers);
        let field =
            |(Text(name), value): &(Text<'_>, &RawValue)| match answers.iter().find(|known| known.question.id == json::split_key(name).0) {
                Some(answered) => {
                    let key = Value::from(self.questions[answered.target.question].key.as_str());
                    format!("{key}:{}", self.selected_keys(answered).map_or_else(|| value.to_string(), |keys| keys.to_string()))
                }
                None => format!("{}:{value}", Value::from(&**name)),
            };
        Cow::Owned(format!("{{{}}}", fields.iter().map(field).collect::<Vec<_>>().join(",")).into_bytes())
    }

    /// Returns only the valid answers, with the keys that the summary uses.
    pub(crate) fn valid_answers(&self, origin: &Origin, data: &[u8]) -> Map<String, Value> {
        let fields = json::fields(data);
        let mut answers = self.answers(origin, &fields);
        self.add_earlier_answers(origin, &fields, &mut answers);
        let entry = |answered: &Answered<'_>| {
            let Answer::Valid(_) = answered.answer? else { return None };
            let given = || serde_json::from_str(json::answer(&fields, &answered.question.id)?.get()).ok();
            // Any value fits a question without an answer, so its value must not be shown.
            let value =
                if answered.question.kind == QuestionKind::Info { Value::Null } else { self.selected_keys(answered).or_else(given)? };
            Some((self.questions[answered.target.question].key.clone(), value))
        };
        answers.iter().filter_map(entry).collect()
    }

    /// Returns a valid choice, list of choices or button as its keys.
    fn selected_keys(&self, answered: &Answered<'_>) -> Option<Value> {
        let Answered { question, target, .. } = answered;
        let mut keys = answered.labels()?.map(|label| self.questions[target.question].labels[label].key.as_str());
        match question.kind {
            QuestionKind::One(_) => keys.next().map(Value::from),
            QuestionKind::Some(_) => Some(keys.collect()),
            _ if question.is_buttons() => keys.next().map(number_or_text),
            _ => None,
        }
    }
}
