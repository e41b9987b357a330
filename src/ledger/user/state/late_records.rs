//! What a user keeps only for late answers (G12).
//!
//! A device can stay offline for much longer than a record blocks redelivery. The record of a delivery that was offered
//! and not completed therefore moves here when it expires. It blocks nothing here, and only an ack finds it.

use serde::{Deserialize, Serialize};

use super::settled_records::SettledRecords;
use crate::ledger::model::time::NEVER;
use crate::ledger::model::{DeviceId, EngagementId, Key, LedgerTime, Millis, Payload, WindowId};
use crate::ledger::responses::questions::Question;
use crate::ledger::user::Settled;
use crate::ledger::user::answers::DataSource;

/// How long after a delivery's end a late answer is stored: the promised 30 days, and one for differences of clocks.
pub const LATE_ANSWERS_RETENTION: Millis = Millis(31 * 24 * 3_600_000);
/// Maximum number of unfinished surveys per user.
const SURVEYS_MAX: usize = 64;
/// The sizes that count towards the ledger's limit, without a survey's answers.
const RECORD_BYTES: usize = 64;
const SURVEY_BYTES: usize = 160;
const QUESTION_BYTES: usize = 128;

/// The late records and unfinished surveys of one user. Most users have none, and the box keeps `User` small.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct LateRecords(Option<Box<Contents>>);

/// Invariant: not empty.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
struct Contents {
    /// Their carry is [`LATE_ANSWERS_RETENTION`].
    records: SettledRecords,
    /// At most one per key.
    surveys: Vec<UnfinishedSurvey>,
}

/// The answers of a built-in survey that has ended unfinished. A late answer is combined with them.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct UnfinishedSurvey {
    pub key: Key,
    pub campaign_number: Option<u64>,
    pub ended_at: LedgerTime,
    pub data: Payload,
    pub source: DataSource,
    /// Empty for a campaign, whose layouts have the questions.
    pub questions: Vec<Question>,
}

impl UnfinishedSurvey {
    pub fn bytes(&self) -> usize {
        SURVEY_BYTES + self.data.0.len() + self.questions.len() * QUESTION_BYTES
    }

    fn expires_at(&self) -> LedgerTime {
        self.ended_at.plus(LATE_ANSWERS_RETENTION)
    }
}

impl LateRecords {
    pub fn is_empty(&self) -> bool {
        self.0.is_none()
    }

    /// Returns the number of records and surveys.
    pub fn len(&self) -> usize {
        self.0.as_ref().map_or(0, |contents| contents.records.len() + contents.surveys.len())
    }

    /// Returns the approximate memory use.
    pub fn bytes(&self) -> u64 {
        let record_count = self.0.as_ref().map_or(0, |contents| contents.records.len());
        (record_count * RECORD_BYTES + self.surveys().map(UnfinishedSurvey::bytes).sum::<usize>()) as u64
    }

    pub fn records(&self) -> impl Iterator<Item = Settled> {
        self.0.iter().flat_map(|contents| contents.records.iter())
    }

    pub fn of(&self, id: &EngagementId) -> impl Iterator<Item = Settled> {
        self.0.iter().flat_map(|contents| contents.records.of(id))
    }

    pub fn surveys(&self) -> impl Iterator<Item = &UnfinishedSurvey> {
        self.0.iter().flat_map(|contents| &contents.surveys)
    }

    pub fn find(&self, key: &Key, device: &DeviceId) -> Option<Settled> {
        self.0.as_ref()?.records.find(key, device)
    }

    /// Stores a record, in place of any with its key.
    pub fn put(&mut self, record: &Settled) {
        self.update(|Contents { records, .. }| {
            records.remove_of(&record.id, LATE_ANSWERS_RETENTION, |other| other.has_key_of(record));
            records.insert(record, LATE_ANSWERS_RETENTION);
        });
    }

    /// Stores a survey, in place of any with its key.
    pub fn put_survey(&mut self, survey: UnfinishedSurvey) {
        self.update(|Contents { surveys, .. }| {
            surveys.retain(|other| other.key != survey.key);
            surveys.push(survey);
        });
    }

    /// Removes what belongs to one delivery of an engagement, or without a window to all of them.
    pub fn remove(&mut self, id: &EngagementId, window: Option<WindowId>) {
        if self.is_empty() {
            return;
        }
        let is_selected = |own: WindowId| window.is_none_or(|window| window == own);
        self.update(|Contents { records, surveys }| {
            records.remove_of(id, LATE_ANSWERS_RETENTION, |record| is_selected(record.window));
            surveys.retain(|survey| survey.key.id != *id || !is_selected(survey.key.window));
        });
    }

    /// Returns the key and the campaign number of everything that belongs to a campaign.
    pub fn of_campaigns(&self) -> impl Iterator<Item = (Key, u64)> {
        let records = self.records().filter_map(|record| Some((record.key(), record.campaign_delivery?.campaign_number)));
        records.chain(self.surveys().filter_map(|survey| Some((survey.key.clone(), survey.campaign_number?))))
    }

    /// Returns when the next record or survey expires.
    pub fn next_due(&self) -> Option<LedgerTime> {
        self.surveys().map(UnfinishedSurvey::expires_at).chain(self.0.as_ref()?.records.forget_due()).min()
    }

    /// Removes what has expired by `at`.
    pub fn pass_time(&mut self, at: LedgerTime) {
        if self.next_due().is_some_and(|due| due <= at) {
            self.update(|Contents { records, surveys }| {
                records.forget(at, LATE_ANSWERS_RETENTION);
                surveys.retain(|survey| survey.expires_at() > at);
            });
        }
    }

    /// Evicts the oldest records and surveys if they exceed their limits, and returns their number.
    pub fn limit(&mut self, records_max: usize) -> usize {
        let count_before = self.len();
        if count_before <= records_max.min(SURVEYS_MAX) {
            return 0;
        }
        self.update(|Contents { records, surveys }| {
            if records.len() > records_max {
                // Finding the oldest takes a scan, so evict an eighth at a time.
                records.make_room(records_max - records_max / 8, NEVER, LATE_ANSWERS_RETENTION);
            }
            surveys.drain(..surveys.len().saturating_sub(SURVEYS_MAX));
        });
        count_before - self.len()
    }

    /// Evicts all records and surveys, and returns their number.
    pub fn evict(&mut self) -> usize {
        std::mem::take(self).len()
    }

    /// Recomputes expiry times after deserialization.
    pub fn recompute_due(&mut self) {
        if let Some(contents) = &mut self.0 {
            contents.records.recompute_due(LATE_ANSWERS_RETENTION);
        }
    }

    fn update(&mut self, change: impl FnOnce(&mut Contents)) {
        change(self.0.get_or_insert_default());
        self.0.take_if(|contents| contents.records.is_empty() && contents.surveys.is_empty());
    }
}
