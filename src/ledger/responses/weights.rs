//! Counts the rows of one group, and weights its answers so that each unit, such as an account, counts once.
//!
//! Each unit has a weight of one for each question that it has answered, which is divided equally among those answers.
//! If three users of Acme give a 10 and one gives a 0, Acme adds 0.75 to the rating 10, and 0.25 to the rating 0.
//! Weights are integers, so their sum does not depend on the order in which the shards reply.

use std::collections::BTreeMap;

use super::rows::{Row, TallyField};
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
    without_unit: FieldCounts,
    /// The other responses. Each is here once, even if it is in several of `units`.
    with_unit: FieldCounts,
    units: BTreeMap<u64, FieldCounts>,
}

/// How often each field occurred, sorted by field. Most units have few responses, so a [`GroupTally`] would be mostly zeros.
#[derive(Default)]
struct FieldCounts(Vec<(TallyField, u32)>);

impl GroupCounts {
    /// Counts a row. Returns the approximate growth in bytes.
    pub fn add(&mut self, row: &Row) -> usize {
        if row.units.is_empty() {
            return self.without_unit.add(&row.fields);
        }
        let units_before = self.units.len();
        let mut bytes = self.with_unit.add(&row.fields);
        for unit in &row.units {
            bytes += self.units.entry(*unit).or_default().add(&row.fields);
        }
        bytes + UNIT_BYTES * (self.units.len() - units_before)
    }

    pub fn responses(&self) -> u64 {
        self.without_unit.get(TallyField::Response) + self.with_unit.get(TallyField::Response)
    }

    /// Returns the counts without weights.
    pub fn tally(&self) -> GroupTally {
        let mut tally = GroupTally::default();
        for (field, count) in self.without_unit.iter().chain(self.with_unit.iter()) {
            match field {
                TallyField::Response => tally.responses += count,
                TallyField::Valid { question } => slot(&mut tally.questions, question.into()).count += count,
                TallyField::Invalid { question } => slot(&mut tally.questions, question.into()).invalid += count,
                TallyField::Label { question, label } => {
                    *slot(&mut slot(&mut tally.questions, question.into()).counts, label.into()) += count
                }
            }
        }
        tally
    }

    pub fn weights(&self) -> GroupWeights {
        let mut weights = GroupWeights::default();
        for (field, count) in self.without_unit.iter() {
            weights.add(field, count, UNIT_WEIGHT * count);
        }
        for unit in self.units.values() {
            for (field, count) in unit.iter() {
                // The stops of a tour have labels, but no valid answers and no weight.
                let answers = if let TallyField::Label { question, .. } = field { unit.get(TallyField::Valid { question }) } else { 0 };
                weights.add(field, 1, (UNIT_WEIGHT * count).checked_div(answers).unwrap_or(0));
            }
        }
        weights
    }
}

impl GroupWeights {
    /// Adds this many units that have the field. Only a label has a weight.
    fn add(&mut self, field: TallyField, units: u64, weight: u64) {
        match field {
            TallyField::Response => self.units += units,
            TallyField::Valid { question } => slot(&mut self.questions, question.into()).units += units,
            TallyField::Invalid { .. } => {}
            TallyField::Label { question, label } => *slot(&mut slot(&mut self.questions, question.into()).labels, label.into()) += weight,
        }
    }

    /// Returns the approximate memory use.
    pub fn bytes(&self) -> usize {
        let question = |question: &QuestionWeights| size_of::<QuestionWeights>() + size_of_val(question.labels.as_slice());
        size_of::<GroupWeights>() + self.questions.iter().map(question).sum::<usize>()
    }
}

impl FieldCounts {
    /// Returns the growth in bytes.
    fn add(&mut self, fields: &[TallyField]) -> usize {
        let capacity_before = self.0.capacity();
        for &field in fields {
            match self.position(field) {
                Ok(index) => self.0[index].1 += 1,
                Err(index) => self.0.insert(index, (field, 1)),
            }
        }
        size_of::<(TallyField, u32)>() * (self.0.capacity() - capacity_before)
    }

    fn get(&self, field: TallyField) -> u64 {
        self.position(field).map_or(0, |index| u64::from(self.0[index].1))
    }

    fn position(&self, field: TallyField) -> Result<usize, usize> {
        self.0.binary_search_by_key(&field, |(known, _)| *known)
    }

    fn iter(&self) -> impl Iterator<Item = (TallyField, u64)> {
        self.0.iter().map(|(field, count)| (*field, u64::from(*count)))
    }
}
