//! Counts responses by period, attribute and answer. Each shard counts its own, and the [`Tally`]s are then added.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};
use serde_json::Value;
use serde_json::value::RawValue;
use time::{Date, OffsetDateTime};
use xxhash_rust::xxh3::xxh3_64_with_seed;

use super::filter::{ANSWER_PREFIX, Matcher, ResponseFilter};
use super::json::{self, Text};
use super::query::TimeRange;
use super::question_map::{Answered, Origin, QuestionMap};
use super::questions::{Answer, QuestionKind, first_unanswered, is_language};
use super::stops::RecordedStops;
use super::topics::BY_TOPIC;
use super::{Response, ResponseRecord};
use crate::ledger::model::{LedgerTime, State};
use crate::ledger::targeting::recorded::EVENT_PREFIX;

/// Maximum number of attribute names that a summary lists.
pub(crate) const ATTRIBUTES_MAX: usize = 100;
/// The answer that holds the language of a survey.
pub(crate) const BY_LANGUAGE: &str = "$lang";
/// The name of a response's variant, for grouping and in filters.
pub const BY_VARIANT: &str = "$variant";
const DAY_MS: u64 = 86_400_000;

/// What to count.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct SummarySpec {
    /// The campaign's number.
    pub campaign: u64,
    pub map: QuestionMap,
    pub range: TimeRange,
    pub filter: Option<ResponseFilter>,
    pub interval: Option<Interval>,
    /// The attribute to group by, a question's key after [`ANSWER_PREFIX`], [`BY_LANGUAGE`], [`BY_VARIANT`] or
    /// `$topic`.
    pub by: Option<String>,
    /// If above 0, this many of the newest responses are returned and nothing is counted.
    pub newest: usize,
    /// Skips the responses that are not older than this.
    pub after: Option<PageCursor>,
    /// Skips the responses that last changed before this. Earlier releases lack the field, so the query carries it.
    #[serde(skip)]
    pub changed_since: Option<LedgerTime>,
}

impl SummarySpec {
    /// Returns whether `by` names something that the clients of a built-in view send, and that anyone can make up.
    pub(crate) fn is_by_client_data(&self) -> bool {
        self.by.as_deref() == Some(BY_LANGUAGE) && !self.map.questions.is_empty() || self.by_question().is_some()
    }

    /// Returns whether `by` names a property of the triggering event, which a client can make up too.
    pub(crate) fn is_by_event_value(&self) -> bool {
        self.by.as_deref().is_some_and(|name| name.starts_with(EVENT_PREFIX))
    }

    /// Returns whether a client can send any value of `by`.
    pub(crate) fn may_have_made_up_values(&self) -> bool {
        self.is_by_client_data() || self.is_by_event_value()
    }

    /// Returns the index in the map of the question that `by` names.
    pub(super) fn by_question(&self) -> Option<usize> {
        let key = self.by.as_deref()?.strip_prefix(ANSWER_PREFIX)?;
        self.map.questions.iter().position(|question| question.key == key)
    }

    /// Returns the groups in which a response counts, if [`SummarySpec::is_by_client_data`]. An invalid value has none.
    fn valid_values(&self, data: &[(Text<'_>, &RawValue)], answers: &[Answered<'_>]) -> Vec<String> {
        let text = |name: &str| serde_json::from_str::<String>(json::answer(data, name)?.get()).ok();
        let Some(index) = self.by_question() else { return text(BY_LANGUAGE).filter(|tag| is_language(tag)).into_iter().collect() };
        match answers.iter().find(|answered| answered.target.question == index) {
            Some(Answered { question, .. }) if matches!(question.kind, QuestionKind::Text { .. }) => {
                text(&question.id).into_iter().collect()
            }
            Some(Answered { target, answer: Some(Answer::Valid(bits)), .. }) => {
                let selected = target.labels.iter().enumerate().filter(|(bit, _)| bits & 1 << bit != 0);
                selected.map(|(_, label)| self.map.questions[index].labels[*label].key.clone()).collect()
            }
            _ => Vec::new(),
        }
    }
}

/// A response's position among a campaign's responses. A newer response has a higher one.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct PageCursor {
    pub at: LedgerTime,
    /// Orders responses with the same time. It is a hash, because cursors appear in URLs and user IDs must not.
    pub key_hash: u64,
}

impl From<&Response> for PageCursor {
    fn from(Response { key, record }: &Response) -> PageCursor {
        PageCursor { at: record.at, key_hash: xxh3_64_with_seed(key.user.as_bytes(), key.window.0) }
    }
}

/// The length of a period, in UTC.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Interval {
    Day,
    /// An ISO week, which starts on Monday.
    Week,
    Month,
    Quarter,
}

impl Interval {
    /// Returns the first day of the period that contains `at`, in days since the Unix epoch.
    fn start_of(self, at: LedgerTime) -> u64 {
        let day = at.0 / DAY_MS;
        let days_in = match self {
            Interval::Day => 0,
            Interval::Week => date_of(day).weekday().number_days_from_monday(),
            Interval::Month => date_of(day).day() - 1,
            Interval::Quarter => {
                let date = date_of(day);
                let earlier_months = (1..=(u8::from(date.month()) - 1) % 3).map(|count| date.month().nth_prev(count).length(date.year()));
                date.day() - 1 + earlier_months.sum::<u8>()
            }
        };
        day.saturating_sub(days_in.into())
    }

    /// Formats the period that starts on this day: `2027-01-15`, `2027-W03`, `2027-01` or `2027-Q1`.
    #[must_use]
    pub fn label(self, day: u64) -> String {
        let date = date_of(day);
        let (year, month) = (date.year(), u8::from(date.month()));
        match self {
            Interval::Day => format!("{year:04}-{month:02}-{:02}", date.day()),
            Interval::Week => format!("{:04}-W{:02}", date.to_iso_week_date().0, date.iso_week()),
            Interval::Month => format!("{year:04}-{month:02}"),
            Interval::Quarter => format!("{year:04}-Q{}", month.div_ceil(3)),
        }
    }
}

fn date_of(day: u64) -> Date {
    let seconds = i64::try_from(day * (DAY_MS / 1_000)).unwrap_or(i64::MAX);
    OffsetDateTime::from_unix_timestamp(seconds).map_or(Date::MAX, OffsetDateTime::date)
}

/// Identifies a group of responses.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct GroupKey {
    /// The first day of the period. See [`Interval::label`].
    pub period: Option<u64>,
    pub value: Option<String>,
}

/// The counts of one group.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct GroupTally {
    pub responses: u64,
    /// Indexed like [`QuestionMap::questions`]. May be shorter. The counts of a tour's stops follow.
    pub questions: Vec<QuestionTally>,
}

/// The answers to one question in one group.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct QuestionTally {
    /// The number of valid answers.
    pub count: u64,
    pub invalid: u64,
    /// Indexed like the question's labels. May be shorter.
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
    /// Indexed like [`QuestionMap::questions`]. May be shorter.
    pub progress: Vec<Progress>,
    /// The newest responses, newest first.
    pub newest: Vec<Response>,
}

/// One response, with the groups in which it counts.
pub(super) struct Reading<'a> {
    pub period: Option<u64>,
    pub values: Vec<Option<String>>,
    pub attributes: Vec<(Text<'a>, &'a RawValue)>,
    pub answers: CheckedAnswers<'a>,
}

/// The answers and recorded stops of one response.
pub(super) struct CheckedAnswers<'a> {
    record: &'a ResponseRecord,
    map: &'a QuestionMap,
    answers: Vec<Answered<'a>>,
    stops: Option<RecordedStops<'a>>,
}

impl CheckedAnswers<'_> {
    pub fn add_to(&self, group: &mut GroupTally) {
        group.count(&self.answers);
        if let Some(stops) = &self.stops {
            stops.count(self.record, self.map, group);
        }
    }
}

/// Counts responses into a [`Tally`].
pub struct Counter<'a> {
    spec: &'a SummarySpec,
    matcher: Option<Matcher<'a>>,
    pub tally: Tally,
}

impl<'a> Counter<'a> {
    /// Creates a counter with an empty tally.
    #[must_use]
    pub fn new(spec: &'a SummarySpec) -> Counter<'a> {
        Counter { spec, matcher: spec.filter.as_ref().map(|filter| Matcher::new(filter, &spec.map)), tally: Tally::default() }
    }

    /// Counts one record if the spec selects it.
    pub fn count(&mut self, response: &Response) {
        if self.spec.newest > 0 {
            if self.selects(response) {
                self.tally.keep_if_newest(self.spec, response);
            }
        } else if let Some(Reading { period, values, answers, .. }) = self.read(response) {
            for value in values {
                answers.add_to(self.tally.groups.entry(GroupKey { period, value }).or_default());
            }
        }
    }

    /// Like [`Counter::count`], but leaves the groups to the caller. Returns `None` if the record counts in none.
    pub(super) fn read<'r>(&mut self, response: &'r Response) -> Option<Reading<'r>>
    where
        'a: 'r,
    {
        if self.selects(response) { self.tally.read(self.spec, &response.record) } else { None }
    }

    fn selects(&mut self, response: &Response) -> bool {
        let (spec, record) = (self.spec, &response.record);
        let is_page = spec.newest > 0;
        // The filter is the most expensive test.
        let is_candidate =
            spec.range.contains(record.at) && record.is_changed_since(spec.changed_since) && (!is_page || self.fits_on_page(response));
        is_candidate && self.matcher.as_mut().is_none_or(|matcher| matcher.matches(record))
    }

    fn fits_on_page(&self, response: &Response) -> bool {
        let (at, oldest) = (response.record.at, self.tally.newest.get(self.spec.newest - 1));
        let is_after_cursor = self.spec.after.is_none_or(|after| at < after.at || at == after.at && PageCursor::from(response) < after);
        response.record.data.is_some() && is_after_cursor && oldest.is_none_or(|oldest| at >= oldest.record.at)
    }
}

impl Tally {
    /// Counts a record's attribute names and progress. Returns `None` if it counts in no group.
    fn read<'a>(&mut self, spec: &'a SummarySpec, record: &'a ResponseRecord) -> Option<Reading<'a>> {
        let attributes = record.attributes.as_ref().filter(|_| record.data.is_some());
        let attributes = attributes.map_or_else(Vec::new, |attributes| json::fields(&attributes.0));
        // An export has duplicates too, and takes its columns from these names.
        attributes.iter().for_each(|(Text(name), _)| self.record_attribute(name));
        if record.is_superseded {
            return None;
        }
        let is_by_language = spec.by.as_deref() == Some(BY_LANGUAGE);
        let needs_data = is_by_language || !spec.map.questions.is_empty();
        let data = record.data.as_ref().filter(|_| needs_data).map_or_else(Vec::new, |data| json::fields(&data.0));
        let origin = Origin::from(record);
        let mut answers = spec.map.answers(&origin, &data);
        self.count_progress(&answers, record.state);
        // A record without data has progress, but is not a response.
        record.data.as_ref()?;
        spec.map.add_earlier_answers(&origin, &data, &mut answers);
        let period = spec.interval.map(|interval| interval.start_of(record.at));
        let values = match spec.by.as_deref() {
            Some(BY_VARIANT) => vec![record.variant.as_ref().map(ToString::to_string)],
            Some(BY_TOPIC) => or_missing(spec.map.topics_of(record)),
            _ if spec.is_by_client_data() => or_missing(spec.valid_values(&data, &answers)),
            by => group_values(by.and_then(|name| json::field(if is_by_language { &data } else { &attributes }, name))),
        };
        let stops = RecordedStops::read(record, &spec.map);
        Some(Reading { period, values, attributes, answers: CheckedAnswers { record, map: &spec.map, answers, stops } })
    }

    fn count_progress(&mut self, answers: &[Answered<'_>], state: State) {
        for skipped in answers.iter().filter(|answered| answered.answer == Some(Answer::Skipped)) {
            slot(&mut self.progress, skipped.target.question).skipped += 1;
        }
        if state != State::Completed
            && let Some(index) = first_unanswered(answers)
        {
            let progress = slot(&mut self.progress, answers[index].target.question);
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
        let cursor = PageCursor::from(response);
        let index = self.newest.partition_point(|other| PageCursor::from(other) > cursor);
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

    /// Returns the values of `by` with their numbers of responses, largest first and then by value.
    pub(crate) fn ranked_values(&self) -> Vec<(&str, u64)> {
        let mut sizes: BTreeMap<&str, u64> = BTreeMap::new();
        for (value, group) in self.groups.iter().filter_map(|(key, group)| Some((key.value.as_deref()?, group))) {
            *sizes.entry(value).or_default() += group.responses;
        }
        let mut ranked = Vec::from_iter(sizes);
        ranked.sort_by_key(|(_, responses)| Reverse(*responses));
        ranked
    }

    /// Returns the number of responses that have no value of `by`.
    pub(crate) fn missing_count(&self) -> u64 {
        self.groups.iter().filter(|(key, _)| key.value.is_none()).map(|(_, group)| group.responses).sum()
    }

    /// Removes the groups of all other values of `by`. The group for a missing value stays.
    pub(crate) fn retain_values(&mut self, values: &BTreeSet<String>) {
        self.groups.retain(|key, _| key.value.as_ref().is_none_or(|value| values.contains(value)));
    }

    /// Keeps the most frequent values of `by` that fit in these limits, and counts the others as missing.
    pub(crate) fn keep_frequent_values(&mut self, values_max: usize, groups_max: usize) {
        let mut sizes: BTreeMap<&str, (u64, usize)> = BTreeMap::new();
        for (key, group) in &self.groups {
            if let Some((responses, groups)) = key.value.as_deref().map(|value| sizes.entry(value).or_default()) {
                *responses += group.responses;
                *groups += 1;
            }
        }
        let mut ranked = Vec::from_iter(sizes);
        // Among equally rare values, the short ones are more likely to be real.
        ranked.sort_by_key(|(value, (responses, _))| (Reverse(*responses), value.len()));
        // Each period may need a group for the missing value.
        let mut group_count = self.groups.keys().map(|key| key.period).collect::<BTreeSet<_>>().len();
        let fitting = ranked.into_iter().take(values_max).take_while(|(_, (_, groups))| {
            group_count += groups;
            group_count <= groups_max
        });
        let kept: BTreeSet<String> = fitting.map(|(value, _)| value.to_owned()).collect();
        for (GroupKey { period, value }, group) in std::mem::take(&mut self.groups) {
            self.groups.entry(GroupKey { period, value: value.filter(|value| kept.contains(value)) }).or_default().add(&group);
        }
    }

    /// Returns the approximate memory use.
    #[must_use]
    pub fn bytes(&self) -> usize {
        let question = |question: &QuestionTally| size_of::<QuestionTally>() + size_of_val(question.counts.as_slice());
        let group = |(key, group): (&GroupKey, &GroupTally)| {
            128 + key.value.as_ref().map_or(0, String::len) + group.questions.iter().map(question).sum::<usize>()
        };
        let names: usize = self.attributes.iter().map(String::len).sum();
        names + self.groups.iter().map(group).sum::<usize>() + self.newest.iter().map(Response::bytes).sum::<usize>()
    }
}

impl GroupTally {
    fn count(&mut self, answers: &[Answered<'_>]) {
        self.responses += 1;
        for Answered { target, answer, .. } in answers {
            match *answer {
                Some(Answer::Valid(mut bits)) => {
                    let question = slot(&mut self.questions, target.question);
                    question.count += 1;
                    while bits != 0 {
                        *slot(&mut question.counts, target.labels[bits.trailing_zeros() as usize]) += 1;
                        bits &= bits - 1;
                    }
                }
                Some(Answer::Invalid) => slot(&mut self.questions, target.question).invalid += 1,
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

/// Returns a group for each value, or the group for a missing value if there are none.
fn or_missing(values: Vec<impl Into<String>>) -> Vec<Option<String>> {
    if values.is_empty() { vec![None] } else { values.into_iter().map(|value| Some(value.into())).collect() }
}

/// Returns the groups in which an attribute value counts. A list counts once in each of its distinct values.
pub(super) fn group_values(value: Option<&RawValue>) -> Vec<Option<String>> {
    let text = |value: Value| Some(if let Value::String(text) = value { text } else { value.to_string() });
    match value.and_then(|value| serde_json::from_str(value.get()).ok()) {
        Some(Value::Array(values)) if !values.is_empty() => values.into_iter().map(text).collect::<BTreeSet<_>>().into_iter().collect(),
        None | Some(Value::Null | Value::Array(_)) => vec![None],
        Some(value) => vec![text(value)],
    }
}

/// Returns the element at `index`, growing the list if necessary.
pub(super) fn slot<T: Default>(list: &mut Vec<T>, index: usize) -> &mut T {
    if list.len() <= index {
        list.resize_with(index + 1, T::default);
    }
    &mut list[index]
}

#[cfg(test)]
mod tests;
