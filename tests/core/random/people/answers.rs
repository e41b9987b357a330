//! Where each answer must be, and where it must not. Every ack has its own serial number, which its ratings spell too.

use std::collections::{BTreeMap, BTreeSet};

use engage::ledger::model::engagement::Payload;
use engage::ledger::model::ids::WindowId;
use engage::ledger::model::time::LedgerTime;
use engage::ledger::outcomes::outcome::Outcome;
use engage::ledger::responses::Response;
use serde_json::{Value, json};

use super::{Verdict, ensure, parse};

pub fn data_of(serial: u64) -> Value {
    json!({"nps": serial % 11, "elevens": serial / 11})
}

pub fn serial_in(data: &Value) -> Option<u64> {
    Some(data["nps"].as_f64()? as u64 + 11 * data["elevens"].as_f64()? as u64)
}

pub fn serial_of(data: &Option<Payload>) -> Option<u64> {
    serial_in(&parse(data.as_ref()))
}

/// One response, as its person would describe it.
#[derive(Default)]
pub struct Attempt {
    pub person: usize,
    pub campaign: usize,
    /// Identifies the offer that was answered.
    pub window: WindowId,
    pub latest: u64,
    pub earlier: Vec<u64>,
    pub is_completed: bool,
    pub is_duplicate: bool,
}

#[derive(Default)]
pub struct Answers {
    pub attempts: Vec<Attempt>,
    pub deleted: BTreeSet<u64>,
    /// The outcomes that must still have their answers.
    pub outcomes: BTreeSet<(LedgerTime, u64)>,
}

impl Answers {
    /// Records a stored answer. After a merge, it may replace that of any unfinished attempt, so `store` decides.
    pub fn add(&mut self, mut new: Attempt, store: Option<&[Response]>) {
        let is_continued = |known: &Attempt| match store {
            _ if (known.person, known.campaign) != (new.person, new.campaign) || known.is_completed => false,
            Some(store) => store.iter().all(|response| serial_of(&response.record.data) != Some(known.latest)),
            None => known.window == new.window,
        };
        if let Some(index) = self.attempts.iter().position(is_continued) {
            let known = self.attempts.remove(index);
            new.earlier = [known.earlier, vec![known.latest]].concat();
        }
        self.attempts.push(new);
    }

    pub fn complete(&mut self, answer: Option<u64>) {
        self.attempts.iter_mut().filter(|attempt| Some(attempt.latest) == answer).for_each(|attempt| attempt.is_completed = true);
    }

    pub fn delete(&mut self, is_selected: impl Fn(&Attempt) -> bool) {
        for attempt in self.attempts.extract_if(.., |attempt| is_selected(attempt)) {
            self.deleted.extend(attempt.earlier.into_iter().chain([attempt.latest]));
        }
        self.outcomes.retain(|(_, serial)| !self.deleted.contains(serial));
    }

    pub fn is_deleted(&self, data: &Option<Payload>) -> bool {
        serial_of(data).is_some_and(|serial| self.deleted.contains(&serial))
    }

    /// `counts(person, campaign)` returns whether the person has a response that is not a duplicate.
    pub fn check_store(&mut self, store: &[Response], counts: impl Fn(usize, usize) -> bool) -> Verdict {
        let mut stored = Vec::from_iter(store.iter().filter_map(|one| Some((serial_of(&one.record.data)?, one.record.is_superseded))));
        for attempt in &mut self.attempts {
            let index = stored.iter().position(|(serial, _)| *serial == attempt.latest).ok_or("the store lacks a confirmed answer")?;
            let (_, is_duplicate) = stored.remove(index);
            ensure(is_duplicate || !attempt.is_duplicate, "a duplicate counts again")?;
            let has_cause = is_duplicate == attempt.is_duplicate || counts(attempt.person, attempt.campaign);
            ensure(has_cause, "a response becomes a duplicate although no other counts")?;
            attempt.is_duplicate = is_duplicate;
        }
        ensure(stored.is_empty(), "the store has a deleted, replaced or unconfirmed answer")
    }

    pub fn check_outcomes(&mut self, outcomes: &[Outcome]) -> Verdict {
        let found = BTreeSet::from_iter(outcomes.iter().filter_map(|outcome| Some((outcome.at, serial_of(&outcome.data)?))));
        ensure(found.is_superset(&self.outcomes), "an outcome loses an answer that was not deleted")?;
        ensure(found.iter().all(|(_, serial)| !self.deleted.contains(serial)), "an outcome keeps a deleted answer")?;
        self.outcomes = found;
        Ok(())
    }

    /// Returns how often the campaign's summary must count each rating.
    pub fn ratings(&self, campaign: usize) -> BTreeMap<u64, u64> {
        let mut counts = BTreeMap::new();
        for attempt in self.attempts.iter().filter(|attempt| attempt.campaign == campaign && !attempt.is_duplicate) {
            *counts.entry(attempt.latest % 11).or_default() += 1;
        }
        counts
    }
}
