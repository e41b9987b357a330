//! Counts the rows of one group, and weights its answers so that each unit, such as an account, counts once.
//!
//! Each unit has a weight of one for each question that it has answered, which is divided equally among those answers.
//! If three users of Acme give a 10 and one gives a 0, Acme adds 0.75 to the rating 10, and 0.25 to the rating 0.
//! Weights are integers, so their sum does not depend on the order in which the shards reply.

use std::collections::BTreeMap;

use super::rows::{Mark, Row};
use super::summary::{GroupTally, slot};

/// The weight of one unit. Every number up to 22 divides it, so the weights of small units are exact.
pub(crate) const UNIT_WEIGHT: u64 = 232_792_560;
/// The memory that a unit takes without its counts.
const UNIT_BYTES: usize = 64;

/// The weights of one group.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct GroupWeights {
    /// The number of units that have a response.
    pub units: u64,
    /// Indexed like [`GroupTally::questions`]. May be shorter.
    pub questions: Vec<QuestionWeights>,
}

/// The weights of one question in one group.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct QuestionWeights {
    /// The number of units that have a valid answer.
    pub units: u64,
    /// Indexed like the question's labels. May be shorter.
    pub labels: Vec<u64>,
}

/// The rows of one group, counted by unit.
#[derive(Default)]
pub(crate) struct GroupCounts {
    /// The responses that are their own units.
    without_unit: MarkCounts,
    /// The other responses. Each is here once, even if it is in several of `units`.
    with_unit: MarkCounts,
    units: BTreeMap<u64, MarkCounts>,
}

/// How often each mark occurred, sorted by mark. Most units have few responses, so a [`GroupTally`] would be mostly zeros.
#[derive(Default)]
struct MarkCounts(Vec<(Mark, u32)>);

impl GroupCounts {
    /// Counts a row. Returns the approximate growth in bytes.
    pub fn add(&mut self, row: &Row) -> usize {
        if row.units.is_empty() {
            return self.without_unit.add(&row.marks);
        }
        let units_before = self.units.len();
        let mut bytes = self.with_unit.add(&row.marks);
        for unit in &row.units {
            bytes += self.units.entry(*unit).or_default().add(&row.marks);
        }
        bytes + UNIT_BYTES * (self.units.len() - units_before)
    }

    pub fn responses(&self) -> u64 {
        self.without_unit.get(Mark::Response) + self.with_unit.get(Mark::Response)
    }

    /// Returns the counts without weights.
    pub fn tally(&self) -> GroupTally {
        let mut tally = GroupTally::default();
        for (mark, count) in self.without_unit.iter().chain(self.with_unit.iter()) {
            match mark {
                Mark::Response => tally.responses += count,
                Mark::Valid { question } => slot(&mut tally.questions, question.into()).count += count,
                Mark::Invalid { question } => slot(&mut tally.questions, question.into()).invalid += count,
                Mark::Label { question, label } => *slot(&mut slot(&mut tally.questions, question.into()).counts, label.into()) += count,
            }
        }
        tally
    }

    pub fn weights(&self) -> GroupWeights {
        let mut weights = GroupWeights::default();
        for (mark, count) in self.without_unit.iter() {
            weights.add(mark, count, UNIT_WEIGHT * count);
        }
        for unit in self.units.values() {
            for (mark, count) in unit.iter() {
                // The stops of a tour have labels, but no valid answers and no weight.
                let answers = if let Mark::Label { question, .. } = mark { unit.get(Mark::Valid { question }) } else { 0 };
                weights.add(mark, 1, (UNIT_WEIGHT * count).checked_div(answers).unwrap_or(0));
            }
        }
        weights
    }
}

impl GroupWeights {
    /// Adds this many units that have the mark. Only a label has a weight.
    fn add(&mut self, mark: Mark, units: u64, weight: u64) {
        match mark {
            Mark::Response => self.units += units,
            Mark::Valid { question } => slot(&mut self.questions, question.into()).units += units,
            Mark::Invalid { .. } => {}
            Mark::Label { question, label } => *slot(&mut slot(&mut self.questions, question.into()).labels, label.into()) += weight,
        }
    }

    /// Returns the approximate memory use.
    pub fn bytes(&self) -> usize {
        let question = |question: &QuestionWeights| size_of::<QuestionWeights>() + size_of_val(question.labels.as_slice());
        size_of::<GroupWeights>() + self.questions.iter().map(question).sum::<usize>()
    }
}

impl MarkCounts {
    /// Returns the growth in bytes.
    fn add(&mut self, marks: &[Mark]) -> usize {
        let capacity_before = self.0.capacity();
        for &mark in marks {
            match self.position(mark) {
                Ok(index) => self.0[index].1 += 1,
                Err(index) => self.0.insert(index, (mark, 1)),
            }
        }
        size_of::<(Mark, u32)>() * (self.0.capacity() - capacity_before)
    }

    fn get(&self, mark: Mark) -> u64 {
        self.position(mark).map_or(0, |index| u64::from(self.0[index].1))
    }

    fn position(&self, mark: Mark) -> Result<usize, usize> {
        self.0.binary_search_by_key(&mark, |(known, _)| *known)
    }

    fn iter(&self) -> impl Iterator<Item = (Mark, u64)> {
        self.0.iter().map(|(mark, count)| (*mark, u64::from(*count)))
    }
}
