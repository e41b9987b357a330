//! Counts the stops of a tour with `record_stops`, whose acks carry `{"$stops": ["seen", "missing", "skipped"]}`.
//!
//! A summary travels between nodes as a [`GroupTally`], whose released format has counts only for survey questions. So
//! a tour's counts are further entries in its `questions`, after those of any earlier survey under the same campaign. An
//! earlier release passes these entries on, but does not count them. The layout must not change:
//!
//! | Entry | `count` | `counts` |
//! |---|---|---|
//! | The whole tour | Users | Completed, dismissed |
//! | Each stop, in order | Unused | Seen, missing, skipped, left, open |
//!
//! For example, Ann sees two stops and closes the tour. She counts as a user and as dismissed, as seen at both stops,
//! and as left at the second.

use serde_json::value::RawValue;

use super::ResponseRecord;
use super::json;
use super::question_map::QuestionMap;
use super::summary::{GroupTally, QuestionTally, slot};
use crate::ledger::model::{Payload, State};

/// The key of the stops in a response's data.
pub(crate) const STOPS_ANSWER: &str = "$stops";
/// The most stops that a tour can have.
pub(crate) const STOPS_MAX: usize = 20;

/// The counts of the whole tour. Each number is an index in `counts`.
#[derive(Clone, Copy)]
enum TourCount {
    Completed = 0,
    Dismissed = 1,
}

/// The counts of a stop. Each number is an index in `counts`.
#[derive(Clone, Copy, PartialEq, Eq)]
enum StopCount {
    Seen = 0,
    Missing = 1,
    Skipped = 2,
    /// The delivery ended at this stop, without a completion.
    Left = 3,
    /// The delivery is still open, at this stop.
    Open = 4,
}

impl StopCount {
    /// Reads the value that a client has recorded for a stop.
    fn from_recorded(value: &RawValue) -> Option<StopCount> {
        match value.get() {
            r#""seen""# => Some(StopCount::Seen),
            r#""missing""# => Some(StopCount::Missing),
            r#""skipped""# => Some(StopCount::Skipped),
            _ => None,
        }
    }
}

/// Returns whether a delivery's data has recorded stops and nothing else.
pub(crate) fn has_only_stops(data: &Payload) -> bool {
    matches!(json::fields(&data.0).as_slice(), [(name, _)] if name.0 == STOPS_ANSWER)
}

/// Returns whether a delivery's data records the stop at `index` as seen.
pub(crate) fn is_stop_seen(data: &Payload, index: usize) -> bool {
    let Some(stops) = RecordedStops::parse(data) else { return false };
    stops.0.get(index).is_some_and(|value| StopCount::from_recorded(value) == Some(StopCount::Seen))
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

    /// Adds one response to the group's counts.
    pub fn count(&self, record: &ResponseRecord, map: &QuestionMap, group: &mut GroupTally) {
        let tour_entry = map.questions.len();
        let tour = slot(&mut group.questions, tour_entry);
        tour.count += 1;
        match record.state {
            State::Completed => *slot(&mut tour.counts, TourCount::Completed as usize) += 1,
            State::Dismissed => *slot(&mut tour.counts, TourCount::Dismissed as usize) += 1,
            _ => {}
        }

        let mut add_to_stop = |stop: usize, count: StopCount| {
            let entry = slot(&mut group.questions, tour_entry + 1 + stop);
            *slot(&mut entry.counts, count as usize) += 1;
        };
        for (stop, value) in self.0.iter().take(STOPS_MAX).enumerate() {
            if let Some(count) = StopCount::from_recorded(value) {
                add_to_stop(stop, count);
            }
        }
        if record.state != State::Completed {
            let count = if record.state.is_settled() { StopCount::Left } else { StopCount::Open };
            add_to_stop(self.current_stop(record), count);
        }
    }

    /// Returns the index of the stop that the user has reached.
    fn current_stop(&self, record: &ResponseRecord) -> usize {
        // Optional stops that are skipped before the first showing finish no step, so the step can be too low.
        let last_recorded = self.0.len().saturating_sub(1);
        (record.step as usize).max(last_recorded).min(STOPS_MAX - 1)
    }
}

impl TourCounts {
    /// `question_count` is the number of questions in the campaign's [`QuestionMap`].
    pub fn of(group: &GroupTally, question_count: usize, stop_count: usize) -> TourCounts {
        let tour = group.questions.get(question_count);
        let stops = (0..stop_count).map(|stop| StopCounts::of(group.questions.get(question_count + 1 + stop)));
        TourCounts {
            users: tour.map_or(0, |tour| tour.count),
            completed: count_in(tour, TourCount::Completed as usize),
            dismissed: count_in(tour, TourCount::Dismissed as usize),
            stops: stops.collect(),
        }
    }
}

impl StopCounts {
    fn of(entry: Option<&QuestionTally>) -> StopCounts {
        StopCounts {
            seen: count_in(entry, StopCount::Seen as usize),
            missing: count_in(entry, StopCount::Missing as usize),
            skipped: count_in(entry, StopCount::Skipped as usize),
            left: count_in(entry, StopCount::Left as usize),
            open: count_in(entry, StopCount::Open as usize),
        }
    }
}

/// Entries and counts are created on first use, so a missing one is 0.
fn count_in(entry: Option<&QuestionTally>, index: usize) -> u64 {
    entry.and_then(|entry| entry.counts.get(index)).copied().unwrap_or(0)
}
