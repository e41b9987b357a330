//! Reduces responses to small rows, for the summaries that cannot be added up from the shards' counts.
//!
//! An account's users are spread over the shards, so no shard knows an account's score, or the weight of one answer.
//! With many accounts, counting them per shard saves nothing either: a reply rarely has two responses of one account.
//! A shard therefore returns one [`Row`] per response, and the requesting node counts the rows.

use serde::{Deserialize, Serialize};
use xxhash_rust::xxh3::xxh3_64;

use super::summary::{Counter, GroupTally, Reading, SummarySpec, Tally, group_values};
use super::topics::Topics;
use super::{Response, ResponseKey, json};
use crate::ledger::model::LedgerTime;

/// The size counted for a row without the items of its lists.
const ROW_BYTES: usize = 16;
/// The size counted for a value without its text.
const VALUE_BYTES: usize = 4;

/// A read of the rows of a campaign's responses.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RowQuery {
    spec: SummarySpec,
    /// This and `changed_since` are the parts of `spec` that its encoding skips.
    topics: Option<Topics>,
    changed_since: Option<LedgerTime>,
    /// The attribute whose values are the units.
    pub unit: Option<String>,
    pub after: Option<ResponseKey>,
}

impl RowQuery {
    pub(crate) fn new(spec: SummarySpec, unit: Option<String>, after: Option<ResponseKey>) -> RowQuery {
        RowQuery { topics: spec.map.topics.clone(), changed_since: spec.changed_since, spec, unit, after }
    }

    /// Returns the spec with all of its parts.
    pub(crate) fn spec(&self) -> SummarySpec {
        let mut spec = SummarySpec { changed_since: self.changed_since, ..self.spec.clone() };
        spec.map.topics.clone_from(&self.topics);
        spec
    }
}

/// The part of one response that a summary counts.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Row {
    pub period: Option<u64>,
    /// The values of `by`. The response counts in the group of each.
    pub values: Vec<Option<String>>,
    /// The hash of each of its units. If there is none, the response is its own unit.
    pub units: Vec<u64>,
    pub fields: Vec<TallyField>,
}

/// One number of a [`GroupTally`], to which a response adds 1. Questions and labels are indexes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum TallyField {
    Response,
    Valid { question: u16 },
    Invalid { question: u16 },
    Label { question: u16, label: u16 },
}

impl Row {
    fn bytes(&self) -> usize {
        let values: usize = self.values.iter().map(|value| VALUE_BYTES + value.as_ref().map_or(0, String::len)).sum();
        ROW_BYTES + values + size_of_val(self.units.as_slice()) + size_of_val(self.fields.as_slice())
    }
}

/// Collects the rows of one reply.
pub(crate) struct RowWriter<'a> {
    counter: Counter<'a>,
    unit: Option<&'a str>,
    is_by_unit: bool,
    /// Holds the counts of one response at a time, and keeps its lists for the next.
    counts: GroupTally,
    rows: Vec<Row>,
    bytes: usize,
}

impl<'a> RowWriter<'a> {
    pub fn new(spec: &'a SummarySpec, unit: Option<&'a str>) -> RowWriter<'a> {
        let is_by_unit = spec.by.as_deref() == unit;
        RowWriter { counter: Counter::new(spec), unit, is_by_unit, counts: GroupTally::default(), rows: Vec::new(), bytes: 0 }
    }

    /// Adds a row for the record if the spec selects it.
    pub fn add(&mut self, response: &Response) {
        let Some(reading) = self.counter.read(response) else { return };
        reading.answers.add_to(&mut self.counts);
        let units = self.units_of(&reading);
        let row = Row { period: reading.period, values: reading.values, units, fields: take_fields(&mut self.counts) };
        self.bytes += row.bytes();
        self.rows.push(row);
    }

    /// Returns the approximate size of the rows in a reply.
    pub fn bytes(&self) -> usize {
        self.bytes
    }

    /// Returns the rows, and a tally that has only the attribute names and the progress.
    pub fn finish(self) -> (Vec<Row>, Tally) {
        (self.rows, self.counter.tally)
    }

    fn units_of(&self, reading: &Reading<'_>) -> Vec<u64> {
        let Some(unit) = self.unit else { return Vec::new() };
        // An empty text is how many apps write that a user has no account.
        let values = group_values(json::field(&reading.attributes, unit)).into_iter().flatten().filter(|value| !value.is_empty());
        if self.is_by_unit {
            // Each group is one unit. The other values of a list must not become further units in it.
            return values.take(1).map(|_| 0).collect();
        }
        values.map(|value| xxh3_64(value.as_bytes())).collect()
    }
}

/// Returns the fields of the one response that `counts` holds, and resets its numbers.
fn take_fields(counts: &mut GroupTally) -> Vec<TallyField> {
    let mut fields = Vec::new();
    let mut take = |count: &mut u64, field: TallyField| {
        if std::mem::take(count) > 0 {
            fields.push(field);
        }
    };
    take(&mut counts.responses, TallyField::Response);
    for (counted, question) in counts.questions.iter_mut().zip(0..=u16::MAX) {
        take(&mut counted.count, TallyField::Valid { question });
        take(&mut counted.invalid, TallyField::Invalid { question });
        for (count, label) in counted.counts.iter_mut().zip(0..=u16::MAX) {
            take(count, TallyField::Label { question, label });
        }
    }
    fields
}
