//! Selects responses by a condition on their answers and attributes.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use serde_json::value::RawValue;

use super::question_map::QuestionMap;
use super::summary::BY_VARIANT;
use super::topics::BY_TOPIC;
use super::{ResponseRecord, json};
use crate::ledger::model::LedgerTime;
use crate::ledger::targeting::attributes::{Scalar, Value};
use crate::ledger::targeting::condition::{Condition, Inputs};

/// The prefix of the names that refer to answers. All other names refer to attributes.
pub(crate) const ANSWER_PREFIX: &str = "answer.";
/// The name of a response's state.
pub(crate) const STATE: &str = "$state";
/// Limits on the results that a [`Matcher`] remembers, and on the size of the values for each.
const CACHED_MAX: usize = 1_024;
const CACHED_MAX_BYTES: usize = 64;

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
    names: Vec<&'a str>,
    /// The named values of the current response, each followed by a zero byte.
    key: String,
    results: BTreeMap<String, bool>,
}

impl<'a> Matcher<'a> {
    pub fn new(filter: &'a ResponseFilter, map: &'a QuestionMap) -> Matcher<'a> {
        Matcher { filter, map, names: filter.condition.names().into_iter().collect(), key: String::new(), results: BTreeMap::new() }
    }

    pub fn matches(&mut self, record: &ResponseRecord) -> bool {
        let is_answer = |name: &&str| name.starts_with(ANSWER_PREFIX);
        let data = record.data.as_ref().filter(|_| self.names.iter().any(is_answer));
        let data = data.map(|data| self.map.with_current_keys(&record.into(), &data.0));
        let answers = data.as_deref().map(json::fields).unwrap_or_default();
        let attributes = record.attributes.as_ref().filter(|_| !self.names.iter().all(is_answer));
        let attributes = attributes.map(|attributes| json::fields(&attributes.0)).unwrap_or_default();
        let variant = record.variant.as_ref().filter(|_| self.names.contains(&BY_VARIANT));
        let variant = variant.and_then(|variant| serde_json::value::to_raw_value(variant).ok());
        let topics = self.names.contains(&BY_TOPIC).then(|| self.map.topics_of(record)).filter(|topics| !topics.is_empty());
        let topics = topics.and_then(|topics| serde_json::value::to_raw_value(&topics).ok());
        let state = self.names.contains(&STATE).then(|| serde_json::value::to_raw_value(&record.state).ok()).flatten();
        let field = |name: &str| match name.strip_prefix(ANSWER_PREFIX) {
            Some(question) => json::field(&answers, question),
            None if name == BY_VARIANT => variant.as_deref(),
            None if name == BY_TOPIC => topics.as_deref(),
            None if name == STATE => state.as_deref(),
            None => json::field(&attributes, name),
        };

        self.key.clear();
        self.key.extend(self.names.iter().flat_map(|name| [field(name).map_or("", RawValue::get), "\0"]));
        let is_short = self.key.len() <= CACHED_MAX_BYTES;
        if let Some(is_match) = is_short.then(|| self.results.get(&self.key)).flatten() {
            return *is_match;
        }
        let values = self.names.iter().filter_map(|name| Some((*name, parse(field(name)?)?)));
        let is_match = self.filter.condition.matches(&Inputs::of_response(values, self.filter.now));
        if is_short && self.results.len() < CACHED_MAX {
            self.results.insert(self.key.clone(), is_match);
        }
        is_match
    }
}

/// Returns `None` for a skipped question, and for a value that conditions cannot test.
fn parse(json: &RawValue) -> Option<Value> {
    let json = json.get();
    // The JSON is valid, so text without escapes needs no parsing.
    match json.strip_prefix('"').and_then(|rest| rest.strip_suffix('"')).filter(|text| !text.contains('\\')) {
        Some(text) => Some(Value::One(Scalar::Text(text.into()))),
        None => {
            let mut value: serde_json::Value = serde_json::from_str(json).ok()?;
            // A tour's `$stops` has `null` for a stop that was not recorded.
            if let Some(items) = value.as_array_mut() {
                items.retain(|item| !item.is_null());
            }
            Value::from_json(&value)
        }
    }
}
