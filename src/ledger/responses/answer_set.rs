//! Combines the answers that a device sends for a built-in survey with the stored ones.
//!
//! A response has one revision, but its answers can come from several. An answer that would mean something else in the
//! response's revision has its own revision in its key. If `q1` changes from five stars to an NPS while a user is on
//! the second question, the response is `{"q1@1": 5, "why": "…"}`. Devices get the plain keys, and send them back.
//!
//! The ledger stores the results, so changing these rules needs a new rule version.

use serde_json::Value;
use serde_json::value::RawValue;

use super::json::{self, Text, split_key};
use super::question_map::{Origin, QuestionMap};
use super::questions::{Answer, Question, QuestionKind, following};
use crate::ledger::model::engagement::DATA_MAX_BYTES;
use crate::ledger::model::{Payload, VariantId};

/// The quotes, the colon and the comma of a field.
const FIELD_OVERHEAD_BYTES: usize = 4;

/// A string of only this character stands for a text that a link may not read.
const MASK: char = '•';

/// The revisions of a campaign, as the users of one variant saw them.
pub(crate) struct Revisions<'a> {
    pub map: &'a QuestionMap,
    pub variant: Option<VariantId>,
}

impl Revisions<'_> {
    fn origin(&self, revision: u64) -> Origin {
        Origin::new(revision, self.variant.clone())
    }

    pub fn questions(&self, revision: u64) -> &[Question] {
        self.map.questions_seen(&self.origin(revision))
    }

    /// Returns whether the answer is valid, and would mean something else in this revision.
    fn changes_meaning(&self, answer: &Entry<'_>, revision: u64) -> bool {
        let meaning_in = |revision| self.map.meaning_of(&self.origin(revision), &answer.id, answer.value);
        answer.revision != revision && meaning_in(answer.revision).is_some_and(|given| Some(given) != meaning_in(revision))
    }
}

/// One field of a survey's data.
#[derive(Clone)]
struct Entry<'a> {
    /// The key without a revision.
    id: String,
    /// The revision in which it was answered.
    revision: u64,
    value: &'a RawValue,
}

impl Entry<'_> {
    /// Returns the ID of the question that the answer or write-in belongs to.
    fn question(&self) -> &str {
        self.id.strip_suffix(".other").unwrap_or(&self.id)
    }

    fn has_value_of(&self, other: &Entry<'_>) -> bool {
        let parse = |entry: &Entry<'_>| serde_json::from_str::<Value>(entry.value.get()).ok();
        self.value.get() == other.value.get() || parse(self) == parse(other)
    }

    /// Returns whether the value may be text that the user typed. After an edit, that includes any string which the
    /// current questions do not explain. `$page` counts too.
    fn may_be_typed(&self, questions: &[Question]) -> bool {
        let json = self.value.get();
        let question = questions.iter().find(|question| question.id == self.id);
        match question.map(|question| (&question.kind, question.check(self.value))) {
            Some((QuestionKind::Text { .. }, answer)) => answer != Answer::Skipped,
            Some((QuestionKind::One(_), Answer::Valid(_))) => false,
            Some((QuestionKind::Info, _)) if json == r#""clicked""# => false,
            _ => json.starts_with('"') && self.id != "$lang",
        }
    }

    /// A mask has about the size of its text, so that a device knows how much room is left for further answers.
    fn mask(&self) -> String {
        let text_bytes = self.value.get().trim_matches('"').len();
        Value::from(MASK.to_string().repeat(text_bytes.div_ceil(MASK.len_utf8()).max(1))).to_string()
    }

    fn is_mask(&self) -> bool {
        serde_json::from_str::<String>(self.value.get()).is_ok_and(|text| !text.is_empty() && text.chars().all(|letter| letter == MASK))
    }

    fn bytes(&self) -> usize {
        self.id.len() + self.value.get().len() + FIELD_OVERHEAD_BYTES
    }
}

/// The fields of a survey's data, in their order.
#[derive(Clone)]
pub(crate) struct AnswerSet<'a>(Vec<Entry<'a>>);

impl<'a> AnswerSet<'a> {
    /// Reads data that answers this revision. Returns `None` unless it is an object with fields.
    pub fn read(data: &'a Payload, revision: u64) -> Option<AnswerSet<'a>> {
        let entry = |(Text(key), value): (Text<'a>, &'a RawValue)| {
            let (id, own_revision) = split_key(&key);
            Entry { id: id.to_owned(), revision: own_revision.unwrap_or(revision), value }
        };
        let entries: Vec<Entry<'a>> = json::fields(&data.0).into_iter().map(entry).collect();
        (!entries.is_empty()).then_some(AnswerSet(entries))
    }

    pub fn len(&self) -> usize {
        self.0.len()
    }

    /// Returns whether both have the same answers, in any order.
    pub fn has_answers_of(&self, other: &AnswerSet<'_>) -> bool {
        self.len() == other.len() && self.0.iter().all(|own| other.get(&own.id).is_some_and(|same| same.has_value_of(own)))
    }

    /// Continues from the stored answers, which the device knows. An unchanged answer keeps its revision. A device
    /// leaves out the answers to questions that its revision lacks, so those are added again.
    pub fn continue_from(&mut self, stored: &AnswerSet<'a>, revisions: &Revisions<'_>, revision: u64) {
        for own in &mut self.0 {
            if let Some(same) = stored.get(&own.id).filter(|same| same.has_value_of(own)) {
                own.revision = same.revision;
            }
        }
        let questions = revisions.questions(revision);
        for earlier in &stored.0 {
            let is_removed = questions.iter().all(|question| question.id != earlier.question());
            if is_removed && revisions.map.has_had(earlier.question()) && self.get(&earlier.id).is_none() {
                self.add(vec![earlier.clone()]);
            }
        }
    }

    /// Follows the branch of these answers, and takes those that it lacks from `sent`. Returns the index of the first
    /// question that stays open, or `None` if the branch is answered to its end.
    pub fn fill_from(&mut self, sent: &AnswerSet<'a>, questions: &[Question]) -> Option<usize> {
        let mut index = 0;
        while let Some(question) = questions.get(index) {
            if self.get(&question.id).is_none() && sent.get(&question.id).is_some() {
                self.add(sent.0.iter().filter(|entry| entry.question() == question.id).cloned().collect());
            }
            let Some(answer) = self.get(&question.id) else { return Some(index) };
            index = following(questions, index, question.check(answer.value));
        }
        None
    }

    /// Returns whether a response of this revision needs a key with another revision.
    pub fn has_earlier_answers(&self, revisions: &Revisions<'_>, revision: u64) -> bool {
        self.0.iter().any(|entry| revisions.changes_meaning(entry, revision))
    }

    /// Writes the data of a response of this revision. Without `revisions`, all keys are plain.
    pub fn write(&self, revisions: Option<&Revisions<'_>>, revision: u64) -> Payload {
        let field = |entry: &Entry<'_>| {
            let is_earlier = revisions.is_some_and(|revisions| revisions.changes_meaning(entry, revision));
            let key = if is_earlier { format!("{}@{}", entry.id, entry.revision) } else { entry.id.clone() };
            format!("{}:{}", Value::from(key), entry.value.get())
        };
        object_of(self.0.iter().map(field))
    }

    /// Writes the data with plain keys, and with a mask in place of each typed text.
    pub fn write_masked(&self, questions: &[Question]) -> Payload {
        object_of(self.0.iter().map(|entry| {
            let value = if entry.may_be_typed(questions) { entry.mask() } else { entry.value.get().to_owned() };
            format!("{}:{value}", Value::from(entry.id.as_str()))
        }))
    }

    pub fn has_mask(&self) -> bool {
        self.0.iter().any(Entry::is_mask)
    }

    /// Writes the data with the stored answer in place of each mask, and omits a mask that has none. Returns `None` if
    /// the result is too large.
    pub fn write_unmasked(&self, stored: &AnswerSet<'a>) -> Option<Payload> {
        let unmask = |entry: &Entry<'a>| if entry.is_mask() { stored.get(&entry.id).cloned() } else { Some(entry.clone()) };
        let data = AnswerSet(self.0.iter().filter_map(unmask).collect()).write(None, 0);
        (data.0.len() <= DATA_MAX_BYTES).then_some(data)
    }

    /// If a key repeats, the last value wins, as in JavaScript.
    fn get(&self, id: &str) -> Option<&Entry<'a>> {
        self.0.iter().rfind(|entry| entry.id == id)
    }

    /// Adds fields, unless a device could then no longer send the data back.
    fn add(&mut self, entries: Vec<Entry<'a>>) {
        if self.0.iter().chain(&entries).map(Entry::bytes).sum::<usize>() < DATA_MAX_BYTES {
            self.0.extend(entries);
        }
    }
}

fn object_of(fields: impl Iterator<Item = String>) -> Payload {
    Payload(format!("{{{}}}", fields.collect::<Vec<_>>().join(",")).into())
}

/// Returns the data with plain keys, or `None` if it has no others.
pub(crate) fn with_plain_keys(data: &Payload) -> Option<Payload> {
    json::has_earlier_answers(&data.0).then(|| AnswerSet::read(data, 0)).flatten().map(|answers| answers.write(None, 0))
}
