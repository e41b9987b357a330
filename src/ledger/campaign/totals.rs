//! Campaign totals. They count each delivery once and do not depend on outcome retention.

use serde::{Deserialize, Deserializer, Serialize, Serializer};

use super::Reached;
use crate::ledger::model::State;

/// A campaign's totals on one shard, or summed over shards. The counts are signed because a merge can move a delivery
/// to another shard.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(remote = "Self")]
pub struct Totals {
    /// Users added to the campaign's list, minus those who were removed, erased or merged into a listed user.
    pub listed: i64,
    /// Users who have not been offered it yet.
    pub waiting: i64,
    /// Deliveries that were offered and are not settled.
    pub open: i64,
    /// Deliveries that were offered at least once.
    pub offered: i64,
    /// Deliveries that were shown at least once.
    pub shown: i64,
    pub completed: i64,
    pub dismissed: i64,
    pub expired: i64,
    pub withdrawn: i64,
    pub dropped: i64,
    /// The number of deliveries that finished each step.
    pub steps: Vec<i64>,
    /// The number of deliveries that never found each step's target. Steps beyond its length count as 0.
    #[serde(skip)]
    pub missing: Vec<i64>,
    /// The sample user's share of the other counts, from rule version 14.
    #[serde(skip)]
    pub sample: Option<Box<Totals>>,
}

/// `steps`, `missing` and `sample` are encoded as one list, with these markers before the last two. Each is empty under
/// the rule versions that lack it, so older nodes never receive it. `impl_extensible!` does not apply, because the
/// first field can be 0.
const MISSING_MARKER: i64 = i64::MIN;
const SAMPLE_MARKER: i64 = i64::MIN + 1;

impl Serialize for Totals {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        Totals::serialize(&Totals { steps: self.encode_lists(), ..self.clone() }, serializer)
    }
}

impl<'de> Deserialize<'de> for Totals {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Totals, D::Error> {
        let mut totals = Totals::deserialize(deserializer)?;
        if let Some(encoded) = split_after(&mut totals.steps, SAMPLE_MARKER) {
            let mut sample = Totals::default();
            let mut counts = encoded.into_iter();
            sample.counters_mut().into_iter().zip(&mut counts).for_each(|(counter, count)| *counter = count);
            sample.steps = counts.collect();
            sample.missing = split_after(&mut sample.steps, MISSING_MARKER).unwrap_or_default();
            totals.sample = Some(Box::new(sample));
        }
        totals.missing = split_after(&mut totals.steps, MISSING_MARKER).unwrap_or_default();
        Ok(totals)
    }
}

/// Removes a marker and what follows it from a list, and returns the latter.
fn split_after(list: &mut Vec<i64>, marker: i64) -> Option<Vec<i64>> {
    let position = list.iter().position(|count| *count == marker)?;
    Some(list.drain(position..).skip(1).collect())
}

impl Totals {
    fn encode_lists(&self) -> Vec<i64> {
        let mut list = self.steps.clone();
        if !self.missing.is_empty() {
            list.push(MISSING_MARKER);
            list.extend(&self.missing);
        }
        if let Some(sample) = &self.sample {
            list.push(SAMPLE_MARKER);
            list.extend(sample.counters());
            list.extend(sample.encode_lists());
        }
        list
    }

    fn counters(&self) -> [i64; 10] {
        let Totals { listed, waiting, open, offered, shown, completed, dismissed, expired, withdrawn, dropped, .. } = *self;
        [listed, waiting, open, offered, shown, completed, dismissed, expired, withdrawn, dropped]
    }

    fn counters_mut(&mut self) -> [&mut i64; 10] {
        let Totals { listed, waiting, open, offered, shown, completed, dismissed, expired, withdrawn, dropped, .. } = self;
        [listed, waiting, open, offered, shown, completed, dismissed, expired, withdrawn, dropped]
    }

    /// Returns zero totals for a campaign with this many steps.
    #[must_use]
    pub fn of_steps(steps: u8) -> Totals {
        Totals { steps: vec![0; usize::from(steps)], ..Totals::default() }
    }

    /// Returns the counter for deliveries in `state`.
    pub(crate) fn counter_mut(&mut self, state: State) -> &mut i64 {
        match state {
            State::Queued => &mut self.waiting,
            State::Offered | State::Shown | State::InProgress => &mut self.open,
            State::Completed => &mut self.completed,
            State::Dismissed => &mut self.dismissed,
            State::Expired => &mut self.expired,
            State::Withdrawn => &mut self.withdrawn,
            State::Dropped => &mut self.dropped,
        }
    }

    /// Counts a delivery's change of state.
    pub(crate) fn moved(&mut self, from: State, to: State) {
        *self.counter_mut(from) -= 1;
        *self.counter_mut(to) += 1;
        // A device that knows the key can ack a delivery that was never offered. That also counts as offered.
        self.offered += i64::from(
            from == State::Queued && matches!(to, State::Offered | State::Shown | State::InProgress | State::Completed | State::Dismissed),
        );
    }

    /// Counts the steps after `from`, up to and including `to`, as finished.
    pub(crate) fn stepped(&mut self, from: u8, to: u8) {
        self.steps.iter_mut().take(usize::from(to)).skip(usize::from(from)).for_each(|count| *count += 1);
    }

    /// Changes the missing count of the step that follows `finished` steps.
    pub(crate) fn add_missing(&mut self, finished: u8, change: i64) {
        let index = usize::from(finished);
        self.missing.resize(self.missing.len().max(index + 1), 0);
        self.missing[index] += change;
    }

    /// Counts all unsettled deliveries as withdrawn.
    pub(crate) fn withdraw_all(&mut self) {
        self.withdrawn += self.waiting + self.open;
        (self.waiting, self.open) = (0, 0);
        if let Some(sample) = &mut self.sample {
            sample.withdraw_all();
        }
    }

    /// Adds the totals of another shard.
    #[must_use]
    pub fn plus(mut self, other: &Totals) -> Totals {
        self.add(other, 1);
        // Only one shard has the sample user.
        self.sample = self.sample.or_else(|| other.sample.clone());
        self
    }

    /// Adds the counts of `other` if `sign` is 1, or subtracts them if it is -1.
    fn add(&mut self, other: &Totals, sign: i64) {
        self.counters_mut().into_iter().zip(other.counters()).for_each(|(count, more)| *count += sign * more);
        for (own, added) in [(&mut self.steps, &other.steps), (&mut self.missing, &other.missing)] {
            own.resize(own.len().max(added.len()), 0);
            own.iter_mut().zip(added).for_each(|(count, more)| *count += sign * more);
        }
    }

    pub(crate) fn sample_mut(&mut self) -> &mut Totals {
        let steps = self.steps.len();
        let sample = self.sample.get_or_insert_default();
        sample.steps.resize(steps, 0);
        sample
    }

    /// Subtracts the share of the sample user, who has no open delivery any more.
    pub(crate) fn remove_sample(&mut self) {
        if let Some(sample) = self.sample.take() {
            // A delivery from before rule version 14 has left the share without having entered it.
            self.add(&Totals { waiting: 0, open: 0, ..*sample }, -1);
        }
    }

    /// Returns the totals of the real users.
    #[must_use]
    pub fn without_sample(&self) -> Totals {
        let mut real = Totals { sample: None, ..self.clone() };
        if let Some(sample) = &self.sample {
            real.add(sample, -1);
        }
        real
    }

    /// Returns the totals to report. The sample user counts only until a real user has responded.
    #[must_use]
    pub fn reported(self) -> Totals {
        let real = self.without_sample();
        let has_responses = real.completed > 0 || real.dismissed > 0 || real.steps.iter().any(|count| *count > 0);
        if has_responses { real } else { self }
    }

    /// Returns the total that a `stop_after` limit refers to. The sample user never counts for it.
    #[must_use]
    pub fn reached(&self, what: Reached) -> i64 {
        let count = match what {
            Reached::Offered => self.offered,
            Reached::Shown => self.shown,
            Reached::Completed => self.completed,
            Reached::Dismissed => self.dismissed,
        };
        count - self.sample.as_ref().map_or(0, |sample| sample.reached(what))
    }
}
