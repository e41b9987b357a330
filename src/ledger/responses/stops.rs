//! Counts the stops of a tour with `record_stops`, whose acks carry `{"$stops": ["seen", "missing", "skipped"]}`.
//!
//! The counts are further entries in the questions of a [`GroupTally`], after those of any earlier survey under the same
//! campaign. The first entry counts users, and each further entry counts one stop. An earlier release passes these
//! entries on, but does not count them.

use serde_json::value::RawValue;

use super::ResponseRecord;
use super::json;
use super::question_map::QuestionMap;
use super::summary::{GroupTally, slot};
use crate::ledger::model::{Payload, State};

/// The key of the stops in a response's data.
pub(crate) const STOPS_ANSWER: &str = "$stops";
/// The most stops that a tour can have.
pub(crate) const STOPS_MAX: usize = 20;

/// The value of a stop whose card has appeared, as JSON.
const SEEN: &str = "\"seen\"";

/// The indexes of the counts in the first entry.
const COMPLETED: usize = 0;
const DISMISSED: usize = 1;
/// The indexes of the counts in a stop's entry. The recorded values come first.
const VALUES: [&str; 3] = [SEEN, "\"missing\"", "\"skipped\""];
const LEFT: usize = 3;
const OPEN: usize = 4;

/// Returns whether a delivery's data has recorded stops and nothing else.
pub(crate) fn has_only_stops(data: &Payload) -> bool {
    matches!(json::fields(&data.0).as_slice(), [(name, _)] if name.0 == STOPS_ANSWER)
}

/// Returns whether a delivery's data records the stop at `index` as seen.
pub(crate) fn is_stop_seen(data: &Payload, index: usize) -> bool {
    RecordedStops::parse(data).is_some_and(|stops| stops.0.get(index).is_some_and(|value| value.get() == SEEN))
}

/// The counts of a tour's responses.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct TourCounts {
    pub users: u64,
    pub completed: u64,
    pub dismissed: u64,
    pub stops: Vec<StopCounts>,
}

/// The counts of one stop.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct StopCounts {
    pub seen: u64,
    pub missing: u64,
    pub skipped: u64,
    pub left: u64,
    pub open: u64,
}

/// The stops that one response has recorded, by position.
pub(super) struct RecordedStops<'a>(Vec<&'a RawValue>);

impl<'a> RecordedStops<'a> {
    pub fn read(record: &'a ResponseRecord, map: &QuestionMap) -> Option<RecordedStops<'a>> {
        // These tests spare the summaries of other views from parsing their answers.
        let data = record.data.as_ref().filter(|data| map.questions.iter().all(|known| known.is_removed) && data.0.contains(&b'$'))?;
        RecordedStops::parse(data)
    }

    fn parse(data: &'a Payload) -> Option<RecordedStops<'a>> {
        let fields = json::fields(&data.0);
        serde_json::from_str(json::field(&fields, STOPS_ANSWER)?.get()).ok().map(RecordedStops)
    }

    pub fn count(&self, record: &ResponseRecord, map: &QuestionMap, group: &mut GroupTally) {
        let first = map.questions.len();
        let mut add = |entry: usize, index: usize| *slot(&mut slot(&mut group.questions, first + entry).counts, index) += 1;
        for (stop, value) in self.0.iter().take(STOPS_MAX).enumerate() {
            if let Some(index) = VALUES.iter().position(|known| *known == value.get()) {
                add(1 + stop, index);
            }
        }
        // Optional stops that are skipped before the first showing finish no step.
        let current = (record.step as usize).max(self.0.len().saturating_sub(1)).min(STOPS_MAX - 1);
        match record.state {
            State::Completed => add(0, COMPLETED),
            state => add(1 + current, if state.is_settled() { LEFT } else { OPEN }),
        }
        if record.state == State::Dismissed {
            add(0, DISMISSED);
        }
        slot(&mut group.questions, first).count += 1;
    }
}

impl TourCounts {
    /// `question_count` is the number of questions in the campaign's [`QuestionMap`].
    pub fn of(group: &GroupTally, question_count: usize, stop_count: usize) -> TourCounts {
        let entries = group.questions.get(question_count..).unwrap_or_default();
        let count = |entry: usize, index: usize| entries.get(entry).and_then(|entry| entry.counts.get(index)).copied().unwrap_or(0);
        let stop = |entry: usize| StopCounts {
            seen: count(entry, 0),
            missing: count(entry, 1),
            skipped: count(entry, 2),
            left: count(entry, LEFT),
            open: count(entry, OPEN),
        };
        TourCounts {
            users: entries.first().map_or(0, |users| users.count),
            completed: count(0, COMPLETED),
            dismissed: count(0, DISMISSED),
            stops: (1..=stop_count).map(stop).collect(),
        }
    }
}
