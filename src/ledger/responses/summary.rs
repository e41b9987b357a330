//! Counts responses by period, attribute and answer. Each shard counts its own, and the [`Tally`]s are then added.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};
use serde_json::Value;
use serde_json::value::RawValue;
use time::{Date, OffsetDateTime};

use super::Response;
use super::json::{self, Text};
use super::query::TimeRange;
use super::questions::{Answer, Question, first_unanswered};
use crate::ledger::model::reply::State;
use crate::ledger::model::time::LedgerTime;

/// Maximum number of attribute names that a summary lists.
pub const ATTRIBUTES_MAX: usize = 100;
const DAY_MS: u64 = 86_400_000;

/// What to count.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct SummarySpec {
    /// The campaign's number.
    pub campaign: u64,
    pub questions: Vec<Question>,
    pub range: TimeRange,
    pub interval: Option<Interval>,
    /// The attribute to group by.
    pub by: Option<String>,
    /// The number of newest responses to return in full.
    pub newest: usize,
}

/// The length of a period, in UTC.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Interval {
    Day,
    /// An ISO week, which starts on Monday.
    Week,
    Month,
}

impl Interval {
    /// Returns the first day of the period that contains `at`, in days since the Unix epoch.
    fn start_of(self, at: LedgerTime) -> u64 {
        let day = at.0 / DAY_MS;
        let days_in = match self {
            Interval::Day => 0,
            Interval::Week => date_of(day).weekday().number_days_from_monday(),
            Interval::Month => date_of(day).day() - 1,
        };
        day.saturating_sub(days_in.into())
    }

    /// Formats the period that starts on this day: `2027-01-15`, `2027-W03` or `2027-01`.
    #[must_use]
    pub fn label(self, day: u64) -> String {
        let date = date_of(day);
        let (year, month) = (date.year(), u8::from(date.month()));
        match self {
            Interval::Day => format!("{year:04}-{month:02}-{:02}", date.day()),
            Interval::Week => format!("{:04}-W{:02}", date.to_iso_week_date().0, date.iso_week()),
            Interval::Month => format!("{year:04}-{month:02}"),
        }
    }
}

fn date_of(day: u64) -> Date {
    let seconds = i64::try_from(day * (DAY_MS / 1_000)).unwrap_or(i64::MAX);
    OffsetDateTime::from_unix_timestamp(seconds).map_or(Date::MAX, OffsetDateTime::date)
}

/// Identifies a group of responses.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct GroupKey {
    /// The first day of the period. See [`Interval::label`].
    pub period: Option<u64>,
    pub value: Option<String>,
}

/// The counts of one group.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct GroupTally {
    pub responses: u64,
    /// Indexed like [`SummarySpec::questions`]. May be shorter.
    pub questions: Vec<QuestionTally>,
}

/// The answers to one question in one group.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct QuestionTally {
    /// The number of valid answers.
    pub count: u64,
    pub invalid: u64,
    /// Indexed like [`Question::labels`]. May be shorter.
    pub counts: Vec<u64>,
}

/// How many users skipped one question or stopped at it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Progress {
    pub skipped: u64,
    /// Deliveries that settled unfinished at this question.
    pub left: u64,
    /// Open deliveries at this question.
    pub open: u64,
}

/// The counts for a set of responses.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Tally {
    pub groups: BTreeMap<GroupKey, GroupTally>,
    /// The first [`ATTRIBUTES_MAX`] attribute names, in sort order.
    pub attributes: BTreeSet<String>,
    /// Indexed like [`SummarySpec::questions`]. May be shorter.
    pub progress: Vec<Progress>,
    /// The newest responses, newest first.
    pub newest: Vec<Response>,
}

impl Tally {
    /// Counts one record if it is in the spec's range.
    pub fn count(&mut self, spec: &SummarySpec, response: &Response) {
        let record = &response.record;
        if !spec.range.contains(record.at) {
            return;
        }
        let data = record.data.as_ref().filter(|_| !spec.questions.is_empty()).map_or_else(Vec::new, |data| json::fields(&data.0));
        let check = |question: &Question| json::field(&data, &question.id).map(|answer| question.check(answer));
        let answers: Vec<Option<Answer>> = spec.questions.iter().map(check).collect();
        self.count_progress(spec, &answers, record.state);
        if record.data.is_none() {
            return;
        }
        let attributes = record.attributes.as_ref().map_or_else(Vec::new, |attributes| json::fields(&attributes.0));
        attributes.iter().for_each(|(Text(name), _)| self.record_attribute(name));
        let period = spec.interval.map(|interval| interval.start_of(record.at));
        for value in group_values(spec.by.as_ref().and_then(|name| json::field(&attributes, name))) {
            self.groups.entry(GroupKey { period, value }).or_default().count(&answers);
        }
        self.keep_if_newest(spec, response);
    }

    fn count_progress(&mut self, spec: &SummarySpec, answers: &[Option<Answer>], state: State) {
        for (index, _) in answers.iter().enumerate().filter(|(_, answer)| **answer == Some(Answer::Skipped)) {
            slot(&mut self.progress, index).skipped += 1;
        }
        if state != State::Completed
            && let Some(index) = first_unanswered(&spec.questions, answers)
        {
            let progress = slot(&mut self.progress, index);
            *if state.is_settled() { &mut progress.left } else { &mut progress.open } += 1;
        }
    }

    fn record_attribute(&mut self, name: &str) {
        if !self.attributes.contains(name) {
            self.attributes.insert(name.to_owned());
            if self.attributes.len() > ATTRIBUTES_MAX {
                self.attributes.pop_last();
            }
        }
    }

    fn keep_if_newest(&mut self, spec: &SummarySpec, response: &Response) {
        let index =
            self.newest.partition_point(|other| (Reverse(other.record.at), &other.key) < (Reverse(response.record.at), &response.key));
        if index < spec.newest {
            self.newest.insert(index, response.clone());
            self.newest.truncate(spec.newest);
        }
    }

    /// Adds the counts of other responses.
    pub fn add(&mut self, spec: &SummarySpec, other: &Tally) {
        for (key, group) in &other.groups {
            self.groups.entry(key.clone()).or_default().add(group);
        }
        other.attributes.iter().for_each(|name| self.record_attribute(name));
        for (index, other) in other.progress.iter().enumerate() {
            let own = slot(&mut self.progress, index);
            *own = Progress { skipped: own.skipped + other.skipped, left: own.left + other.left, open: own.open + other.open };
        }
        other.newest.iter().for_each(|response| self.keep_if_newest(spec, response));
    }

    /// Returns the approximate memory use.
    #[must_use]
    pub fn bytes(&self) -> usize {
        let question = |question: &QuestionTally| size_of::<QuestionTally>() + size_of_val(question.counts.as_slice());
        let group = |(key, group): (&GroupKey, &GroupTally)| {
            128 + key.value.as_ref().map_or(0, String::len) + group.questions.iter().map(question).sum::<usize>()
        };
        let response =
            |Response { record, .. }: &Response| 320 + record.data.iter().chain(&record.attributes).map(|json| json.0.len()).sum::<usize>();
        let names: usize = self.attributes.iter().map(String::len).sum();
        names + self.groups.iter().map(group).sum::<usize>() + self.newest.iter().map(response).sum::<usize>()
    }
}

impl GroupTally {
    fn count(&mut self, answers: &[Option<Answer>]) {
        self.responses += 1;
        for (index, answer) in answers.iter().enumerate() {
            match *answer {
                Some(Answer::Valid(mut bits)) => {
                    let question = slot(&mut self.questions, index);
                    question.count += 1;
                    while bits != 0 {
                        *slot(&mut question.counts, bits.trailing_zeros() as usize) += 1;
                        bits &= bits - 1;
                    }
                }
                Some(Answer::Invalid) => slot(&mut self.questions, index).invalid += 1,
                Some(Answer::Skipped) | None => {}
            }
        }
    }

    fn add(&mut self, other: &GroupTally) {
        self.responses += other.responses;
        for (index, other) in other.questions.iter().enumerate() {
            let own = slot(&mut self.questions, index);
            own.count += other.count;
            own.invalid += other.invalid;
            other.counts.iter().enumerate().for_each(|(label, count)| *slot(&mut own.counts, label) += count);
        }
    }
}

/// Returns the groups in which an attribute value counts. A list counts once in each of its distinct values.
fn group_values(value: Option<&RawValue>) -> Vec<Option<String>> {
    let text = |value: Value| Some(if let Value::String(text) = value { text } else { value.to_string() });
    match value.and_then(|value| serde_json::from_str(value.get()).ok()) {
        Some(Value::Array(values)) if !values.is_empty() => values.into_iter().map(text).collect::<BTreeSet<_>>().into_iter().collect(),
        None | Some(Value::Null | Value::Array(_)) => vec![None],
        Some(value) => vec![text(value)],
    }
}

/// Returns the element at `index`, growing the list if necessary.
fn slot<T: Default>(list: &mut Vec<T>, index: usize) -> &mut T {
    if list.len() <= index {
        list.resize_with(index + 1, T::default);
    }
    &mut list[index]
}

#[cfg(test)]
mod tests;
