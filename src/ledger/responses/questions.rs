//! The questions of a built-in payload, and the rules that decide whether an answer fits its question.
//!
//! The ledger stores the results of [`Question::all_of`] and `valid_answers`, so changing them needs a new rule version.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use serde_json::Value;
use serde_json::value::RawValue;

use super::json::{self, Text};
use super::question_map::Answered;
use crate::ledger::model::Payload;
use crate::ledger::model::engagement::CHECKLIST_KIND;
use crate::ledger::targeting::attributes;

/// The size of the longest choice ID, with its quotes.
const CHOICE_MAX_BYTES: usize = 34;

/// One question of a survey, one item of a checklist, or the buttons of a message.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Question {
    /// The key of the answer in a response's data.
    pub id: String,
    pub kind: QuestionKind,
    branches: Vec<Branch>,
}

/// The answers that a question accepts.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum QuestionKind {
    /// A whole number in this inclusive range.
    Number {
        from: u8,
        to: u8,
        score: Option<Score>,
    },
    /// One of these choice IDs.
    One(Vec<String>),
    /// A list of these choice IDs.
    Some(Vec<String>),
    Text {
        accepts_numbers: bool,
    },
    /// A page without an answer, or an item of a checklist. Any value counts.
    Info,
}

/// How the answers to a rating are combined.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Score {
    /// The percentage of 9 and 10, minus the percentage of 0 to 6.
    Nps,
    /// The percentage of 4 and 5.
    Csat,
    Mean,
}

/// One of a question's `next` rules.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
struct Branch {
    is: Option<Vec<String>>,
    min: Option<u8>,
    max: Option<u8>,
    skipped: bool,
    to: String,
}

/// An answer, checked against its question.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Answer {
    Skipped,
    Invalid,
    /// A bit for each selected index of [`Question::labels`]. Text selects none.
    Valid(u64),
}

impl Question {
    /// Returns the questions of a payload. Payloads that the built-in views do not render have none.
    #[must_use]
    pub fn all_of(Payload(payload): &Payload) -> Vec<Question> {
        let payload: Value = serde_json::from_slice(payload).unwrap_or_default();
        match payload["kind"].as_str() {
            Some("survey") => list(&payload["questions"]).filter_map(Question::of).collect(),
            Some("banner" | "toast" | "modal") if list(&payload["buttons"]).next().is_some() => {
                let kind = QuestionKind::Number { from: 1, to: list(&payload["buttons"]).count() as u8, score: None };
                vec![Question { id: "button".to_owned(), kind, branches: Vec::new() }]
            }
            _ => Vec::new(),
        }
    }

    /// Returns one question for each item of a checklist.
    pub(super) fn items_of(payload: &Value) -> Vec<Question> {
        let items = list(&payload["items"]).filter(|_| payload["kind"] == CHECKLIST_KIND);
        let ids = items.filter_map(|item| item["id"].as_str());
        ids.map(|id| Question { id: id.to_owned(), kind: QuestionKind::Info, branches: Vec::new() }).collect()
    }

    fn of(question: &Value) -> Option<Question> {
        let choices = || {
            let other = (question["other"] == true).then_some("other");
            list(&question["choices"]).filter_map(|choice| choice["id"].as_str()).chain(other).map(str::to_owned).collect()
        };
        let end = |name: &str, default: u8| question[name].as_u64().map_or(default, |end| end.min(10) as u8);
        let kind = match (question["type"].as_str()?, question["score"].as_str()) {
            ("rating", Some("nps")) => QuestionKind::Number { from: 0, to: 10, score: Some(Score::Nps) },
            ("rating", Some("csat")) => QuestionKind::Number { from: 1, to: 5, score: Some(Score::Csat) },
            ("rating", Some("ces")) => QuestionKind::Number { from: 1, to: 7, score: Some(Score::Mean) },
            ("rating", _) => QuestionKind::Number { from: end("from", 1), to: end("to", 5), score: Some(Score::Mean) },
            ("one", _) => QuestionKind::One(choices()),
            ("some", _) => QuestionKind::Some(choices()),
            ("text", _) => QuestionKind::Text { accepts_numbers: question["input"] == "number" },
            _ => QuestionKind::Info,
        };
        let branches = list(&question["next"]).filter_map(|branch| Branch::deserialize(branch).ok()).collect();
        Some(Question { id: question["id"].as_str()?.to_owned(), kind, branches })
    }

    /// Returns whether this stands for the buttons of a message.
    #[must_use]
    pub(crate) fn is_buttons(&self) -> bool {
        matches!(self.kind, QuestionKind::Number { score: None, .. })
    }

    /// Returns whether a campaign's `remember` may name this question.
    #[must_use]
    pub(crate) fn can_be_remembered(&self) -> bool {
        matches!(self.kind, QuestionKind::Number { .. } | QuestionKind::One(_))
    }

    /// Returns whether the answer with this name holds text that the user typed for this question.
    pub(super) fn has_comment_in(&self, name: &str) -> bool {
        match self.kind {
            QuestionKind::Text { .. } => name == self.id,
            QuestionKind::One(_) | QuestionKind::Some(_) => name.strip_suffix(".other") == Some(&self.id),
            QuestionKind::Number { .. } | QuestionKind::Info => false,
        }
    }

    /// Returns the names under which answers are counted: ratings or choice IDs.
    #[must_use]
    pub fn labels(&self) -> Vec<String> {
        match &self.kind {
            QuestionKind::Number { from, to, .. } => (*from..=*to).map(|number| number.to_string()).collect(),
            QuestionKind::One(choices) | QuestionKind::Some(choices) => choices.clone(),
            QuestionKind::Text { .. } | QuestionKind::Info => Vec::new(),
        }
    }

    /// Computes the score from the count of each label. `None` without a score or without answers.
    #[must_use]
    pub fn score(&self, counts: &[u64]) -> Option<f64> {
        let QuestionKind::Number { from, score: Some(score), .. } = self.kind else { return None };
        let points = |rating: u8| match score {
            Score::Nps if rating >= 9 => 100.0,
            Score::Nps if rating <= 6 => -100.0,
            Score::Csat if rating >= 4 => 100.0,
            Score::Nps | Score::Csat => 0.0,
            Score::Mean => f64::from(rating),
        };
        let total: u64 = counts.iter().sum();
        let sum: f64 = (from..).zip(counts).map(|(rating, count)| points(rating) * *count as f64).sum();
        let scale = if score == Score::Mean { 100.0 } else { 10.0 };
        // Adding zero turns -0 into 0.
        (total > 0).then(|| (sum / total as f64 * scale).round() / scale + 0.0)
    }

    pub(super) fn check(&self, answer: &RawValue) -> Answer {
        let json = answer.get();
        let bit = |choices: &[String], Text(choice): Text<'_>| Some(1 << choices.iter().position(|known| *known == choice)?);
        let selected = match &self.kind {
            _ if json == "null" => return Answer::Skipped,
            QuestionKind::Number { from, to, .. } => {
                let fits = |number: &f64| number.fract() == 0.0 && (f64::from(*from)..=f64::from(*to)).contains(number);
                json.parse::<f64>().ok().filter(fits).map(|number| 1 << (number as u8 - from))
            }
            QuestionKind::One(choices) => serde_json::from_str(json).ok().and_then(|choice| bit(choices, choice)),
            QuestionKind::Some(choices) => match serde_json::from_str::<Vec<Text<'_>>>(json) {
                Ok(selected) if selected.is_empty() => return Answer::Skipped,
                Ok(selected) => selected.into_iter().try_fold(0, |bits, choice| Some(bits | bit(choices, choice)?)),
                Err(_) => None,
            },
            QuestionKind::Text { accepts_numbers } => {
                (json.starts_with('"') || *accepts_numbers && json.parse::<f64>().is_ok()).then_some(0)
            }
            QuestionKind::Info => Some(0),
        };
        selected.map_or(Answer::Invalid, Answer::Valid)
    }

    /// Returns the branch target of each possible answer. `None` stands for the next question.
    pub(crate) fn possible_targets(&self, can_be_skipped: bool) -> impl Iterator<Item = Option<&str>> {
        // Several choices lead where one of them would lead alone.
        let answers = (0..self.labels().len().max(1)).map(|index| Answer::Valid(1 << index));
        answers.chain(can_be_skipped.then_some(Answer::Skipped)).map(|answer| self.branch_for(answer))
    }

    /// Returns the target of the first branch that matches the answer.
    fn branch_for(&self, answer: Answer) -> Option<&str> {
        let bits = if let Answer::Valid(bits) = answer { bits } else { 0 };
        let (rating, choices) = match &self.kind {
            QuestionKind::Number { from, .. } if bits != 0 => (Some(from + bits.trailing_zeros() as u8), &[][..]),
            QuestionKind::One(choices) | QuestionKind::Some(choices) => (None, choices.as_slice()),
            _ => (None, &[][..]),
        };
        let is_selected = |id: &String| choices.iter().position(|known| known == id).is_some_and(|index| bits & 1 << index != 0);
        let matches = |branch: &&Branch| {
            (!branch.skipped || answer == Answer::Skipped)
                && branch.is.as_ref().is_none_or(|ids| ids.iter().any(is_selected))
                && branch.min.is_none_or(|min| rating.is_some_and(|rating| rating >= min))
                && branch.max.is_none_or(|max| rating.is_some_and(|rating| rating <= max))
        };
        self.branches.iter().find(matches).map(|branch| branch.to.as_str())
    }
}

/// Returns whether the text has the form of a language tag, such as `en` or `pt-BR`.
pub(crate) fn is_language(tag: &str) -> bool {
    let mut parts = tag.split('-');
    let is_first = parts.next().is_some_and(|first| matches!(first.len(), 2..=3) && first.bytes().all(|byte| byte.is_ascii_alphabetic()));
    is_first
        && tag.split('-').count() <= 5
        && parts.all(|part| matches!(part.len(), 1..=8) && part.bytes().all(|byte| byte.is_ascii_alphanumeric()))
}

/// Returns the answers in `data` that fit one of the questions, by question ID.
pub(crate) fn valid_answers(questions: &[Question], data: &Payload) -> Vec<(String, attributes::Value)> {
    let fields = json::fields(&data.0);
    let answer = |question: &Question| {
        let answer = json::field(&fields, &question.id).filter(|answer| matches!(question.check(answer), Answer::Valid(_)))?;
        Some((question.id.clone(), attributes::Value::from_json(&serde_json::from_str(answer.get()).ok()?)?))
    };
    questions.iter().filter_map(answer).collect::<BTreeMap<_, _>>().into_iter().collect()
}

/// Returns the answers to these questions that have a revision in their key, with that key.
pub(crate) fn earlier_answers(ids: &[String], data: &Payload) -> Vec<(String, attributes::Value)> {
    let is_selected = |key: &str| matches!(json::split_key(key), (id, Some(_)) if ids.iter().any(|known| known == id));
    let fields = json::fields(&data.0).into_iter().filter(|(Text(key), _)| is_selected(key)).take(ids.len());
    let small = fields.filter(|(_, answer)| answer.get().len() <= CHOICE_MAX_BYTES);
    small
        .filter_map(|(Text(key), answer)| {
            Some((key.into_owned(), attributes::Value::from_json(&serde_json::from_str(answer.get()).ok()?)?))
        })
        .collect()
}

/// Returns the index of the question that follows an answer, or the number of questions at the end. It never leads
/// back.
pub(super) fn following(questions: &[Question], index: usize, answer: Answer) -> usize {
    match questions[index].branch_for(answer) {
        Some("end") => questions.len(),
        Some(target) => questions.iter().position(|question| question.id == target).unwrap_or(0).max(index + 1),
        None => index + 1,
    }
}

/// Follows the branches to the first question without an answer. Returns `None` if the user reached the end.
pub(super) fn first_unanswered(answers: &[Answered<'_>]) -> Option<usize> {
    let mut index = 0;
    loop {
        let Answered { question, answer: Some(answer), .. } = answers.get(index)? else { return Some(index) };
        index = match question.branch_for(*answer) {
            Some("end") => return None,
            Some(target) => answers.iter().position(|other| other.question.id == target).unwrap_or(0).max(index + 1),
            None => index + 1,
        };
    }
}

/// Iterates over a JSON array. The limit is far above what validation allows. It keeps selections within the bits of
/// [`Answer::Valid`] for payloads that were stored before they were validated.
pub(super) fn list(value: &Value) -> impl Iterator<Item = &Value> {
    value.as_array().into_iter().flatten().take(63)
}
