//! Compares the rules of a follow-up or filter with the answers that a campaign can have.

use super::filter::ANSWER_PREFIX;
use super::question_map::{Label, MappedQuestion, QuestionMap};
use crate::ledger::targeting::attributes::Value;
use crate::ledger::targeting::condition::Rules;

impl MappedQuestion {
    /// Returns one answer for each rating, choice or button that the question has had.
    pub(crate) fn possible_answers(&self) -> Vec<Value> {
        self.labels.iter().filter_map(|label| Value::from_json(&self.answer_with(label))).collect()
    }

    /// Returns the value that a rule on `key` reads from a new answer with this label.
    fn value_for(&self, key: &str, label: &Label) -> Option<Value> {
        // An empty list exists, but equals nothing.
        let value = if label.is_removed { Some(Value::List(Box::default())) } else { Value::from_json(&self.answer_with(label)) };
        value.filter(|_| self.key == key && !self.is_removed)
    }
}

impl QuestionMap {
    /// Returns the question that a condition tests with this name.
    pub(crate) fn tested_by(&self, name: &str) -> Option<&MappedQuestion> {
        self.questions.iter().find(|question| Some(question.key.as_str()) == name.strip_prefix(ANSWER_PREFIX))
    }

    /// Returns the first name whose rules select other answers after an edit. `edited` must have this map's layouts and
    /// one more, so that questions and labels keep their indexes.
    pub(crate) fn first_changed<'a>(&self, edited: &QuestionMap, rules: &Rules<'a>) -> Option<&'a str> {
        rules.names().into_iter().find(|name| {
            let Some(key) = name.strip_prefix(ANSWER_PREFIX) else { return false };
            self.questions.iter().zip(&edited.questions).any(|(before, after)| {
                let is_text_gone = before.labels.is_empty() && before.key == key && !before.is_removed && after.is_removed;
                let differs = |(old, new): (&Label, &Label)| rules.tell_apart(name, before.value_for(key, old), after.value_for(key, new));
                is_text_gone || before.labels.iter().zip(&after.labels).any(differs)
            })
        })
    }
}
