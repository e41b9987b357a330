//! Selects responses by a condition on their answers and attributes.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::question_map::QuestionMap;
use super::{ResponseRecord, json};
use crate::ledger::model::time::LedgerTime;
use crate::ledger::targeting::attributes::Attributes;
use crate::ledger::targeting::condition::{Condition, Inputs};

/// The prefix of the names that refer to answers. All other names refer to attributes.
pub const ANSWER_PREFIX: &str = "answer.";
/// Limits on the results that a [`Matcher`] remembers, and on the size of the values for each.
const CACHED_MAX: usize = 1_024;
const CACHED_MAX_BYTES: usize = 96;

/// A condition on responses.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ResponseFilter {
    condition: Condition,
    /// 0 unless the condition depends on the time, so that its summaries can be cached.
    now: LedgerTime,
}

impl ResponseFilter {
    /// Creates a filter that measures ages at `now`.
    #[must_use]
    pub fn new(condition: Condition, now: LedgerTime) -> ResponseFilter {
        ResponseFilter { now: if condition.depends_on_time() { now } else { LedgerTime(0) }, condition }
    }

    /// Returns the condition.
    #[must_use]
    pub fn condition(&self) -> &Condition {
        &self.condition
    }
}

/// Tests many responses against one filter. It reads only the values that the condition names, and evaluates each
/// combination of short values once.
pub(crate) struct Matcher<'a> {
    filter: &'a ResponseFilter,
    map: &'a QuestionMap,
    /// The fields to read from each source, with the condition's name for each as a JSON string.
    answers: Vec<(&'a str, String)>,
    attributes: Vec<(&'a str, String)>,
    /// The named values of the current response, as a JSON object.
    values: String,
    results: BTreeMap<String, bool>,
}

impl<'a> Matcher<'a> {
    pub fn new(filter: &'a ResponseFilter, map: &'a QuestionMap) -> Matcher<'a> {
        let (mut answers, mut attributes) = (Vec::new(), Vec::new());
        for name in filter.condition.names() {
            let quoted = Value::from(name).to_string();
            match name.strip_prefix(ANSWER_PREFIX) {
                Some(question) => answers.push((question, quoted)),
                None => attributes.push((name, quoted)),
            }
        }
        Matcher { filter, map, answers, attributes, values: String::new(), results: BTreeMap::new() }
    }

    pub fn matches(&mut self, record: &ResponseRecord) -> bool {
        self.values.clear();
        self.values.push('{');
        if let Some(data) = record.data.as_ref().filter(|_| !self.answers.is_empty()) {
            push_fields(&mut self.values, &self.map.with_current_keys(record.into(), &data.0), &self.answers);
        }
        if let Some(attributes) = record.attributes.as_ref().filter(|_| !self.attributes.is_empty()) {
            push_fields(&mut self.values, &attributes.0, &self.attributes);
        }
        self.values.push('}');
        let is_short = self.values.len() <= CACHED_MAX_BYTES;
        if let Some(is_match) = is_short.then(|| self.results.get(&self.values)).flatten() {
            return *is_match;
        }
        let values = Attributes::from_properties(&serde_json::from_str(&self.values).unwrap_or_default());
        let is_match = self.filter.condition.matches(&Inputs::new(None, Some(&values), self.filter.now));
        if is_short && self.results.len() < CACHED_MAX {
            self.results.insert(self.values.clone(), is_match);
        }
        is_match
    }
}

/// Appends the named fields of `object` to an unfinished JSON object.
fn push_fields(values: &mut String, object: &[u8], names: &[(&str, String)]) {
    let fields = json::fields(object);
    for (name, quoted) in names {
        if let Some(value) = json::field(&fields, name) {
            values.extend([if values.len() > 1 { "," } else { "" }, quoted, ":", value.get()]);
        }
    }
}
