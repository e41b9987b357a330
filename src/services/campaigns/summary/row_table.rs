//! Counts the rows of one scan by group, and ranks the groups.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::mem::take;

use super::{Order, RANKED_VALUES_MAX, Summary, Top, check_group_limits};
use crate::ledger::responses::rows::Row;
use crate::ledger::responses::summary::{GroupKey, SummarySpec, Tally};
use crate::ledger::responses::weights::GroupCounts;
use crate::services::campaigns::CampaignError;

/// Maximum size of a table. With two questions, that is about two million units, counted once in each of their groups.
pub(in crate::services::campaigns) const TABLE_MIB_MAX: usize = 256;
/// The memory that a group takes without its value and its counts.
const GROUP_BYTES: usize = 512;

/// Selects the groups that a table returns.
pub(super) enum Kept {
    All,
    /// The first values in an order. The rows must have no periods.
    Top(Top),
    Only(BTreeSet<Option<String>>),
}

pub(super) struct RowTable {
    spec: SummarySpec,
    kept: Kept,
    groups: HashMap<GroupKey, GroupCounts>,
    /// The attribute names and the progress.
    tally: Tally,
    bytes: usize,
}

/// A value of `by`, with the figures that decide its rank.
struct Candidate<'a> {
    /// Infinite if the group has no score, or if the order ignores scores.
    score: f64,
    responses: u64,
    value: &'a str,
}

impl RowTable {
    pub fn new(spec: SummarySpec, kept: Kept) -> RowTable {
        RowTable { spec, kept, groups: HashMap::new(), tally: Tally::default(), bytes: 0 }
    }

    /// Counts one reply. After an error, the table is incomplete.
    pub fn add(&mut self, rows: Vec<Row>, tally: &Tally) -> Result<(), CampaignError> {
        self.tally.add(&self.spec, tally);
        let result = rows.into_iter().try_for_each(|row| self.add_row(row)).and_then(|()| self.check_group_count());
        if result.is_err() {
            // Freeing the groups takes too long for the thread that drops the table.
            self.groups.clear();
        }
        result
    }

    fn add_row(&mut self, mut row: Row) -> Result<(), CampaignError> {
        for value in take(&mut row.values) {
            if matches!(&self.kept, Kept::Only(values) if !values.contains(&value)) {
                continue;
            }
            let group_bytes = GROUP_BYTES + value.as_ref().map_or(0, String::len);
            let groups_before = self.groups.len();
            self.bytes += self.groups.entry(GroupKey { period: row.period, value }).or_default().add(&row);
            if self.groups.len() > groups_before {
                self.bytes += group_bytes;
            }
            if self.bytes > TABLE_MIB_MAX * 1024 * 1024 {
                return Err(CampaignError::SummaryTooLarge);
            }
        }
        Ok(())
    }

    fn check_group_count(&self) -> Result<(), CampaignError> {
        let Kept::Top(_) = self.kept else { return check_group_limits(self.groups.keys()) };
        let value_count = self.groups.len() - usize::from(self.groups.contains_key(&GroupKey::default()));
        if value_count > RANKED_VALUES_MAX { Err(CampaignError::TooManyToRank) } else { Ok(()) }
    }

    /// Returns the summary of all rows, and empties the table.
    pub fn finish(&mut self) -> Summary {
        let mut summary = Summary { tally: take(&mut self.tally), ..Summary::default() };
        if let Kept::Top(top) = self.kept {
            let ranks = self.rank(top);
            let is_by_score = top.order != Order::Largest;
            // The responses without a value are not one account, so their score has no rank.
            let left_out = self.groups.extract_if(|key, _| key.value.as_ref().map_or(is_by_score, |value| !ranks.contains_key(value)));
            summary.omitted = Some(left_out.map(|(_, group)| group.responses()).sum());
            if is_by_score {
                summary.ranks = ranks;
            }
        }
        for (key, group) in take(&mut self.groups) {
            summary.weights.insert(key.clone(), group.weights());
            summary.tally.groups.insert(key, group.tally());
        }
        summary
    }

    /// Returns the first values with their positions. A tie goes to the larger group, and then to the value that sorts first.
    fn rank(&self, Top { count, order }: Top) -> BTreeMap<String, usize> {
        let mut candidates = Vec::with_capacity(self.groups.len());
        for (key, group) in &self.groups {
            let Some(value) = &key.value else { continue };
            let score = match order {
                Order::Largest => None,
                // As for a unit, an empty text means that the user has no account.
                Order::LowestScore { .. } if value.is_empty() => continue,
                Order::LowestScore { question } => self.score_of(group, question),
            };
            candidates.push(Candidate { score: score.unwrap_or(f64::INFINITY), responses: group.responses(), value });
        }
        candidates
            .sort_unstable_by(|a, b| a.score.total_cmp(&b.score).then(b.responses.cmp(&a.responses)).then_with(|| a.value.cmp(b.value)));
        candidates.iter().map(|candidate| candidate.value.to_owned()).zip(0..count).collect()
    }

    /// Without a unit, each response is its own, so the weights give the plain score.
    fn score_of(&self, group: &GroupCounts, question: usize) -> Option<f64> {
        let weights = group.weights();
        self.spec.map.questions[question].question.score(&weights.questions.get(question)?.labels)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ledger::responses::rows::TallyField;

    fn row(value: Option<String>) -> Row {
        Row { period: None, values: vec![value], units: Vec::new(), fields: vec![TallyField::Response] }
    }

    fn ranking() -> RowTable {
        RowTable::new(SummarySpec::default(), Kept::Top(Top { count: 1, order: Order::Largest }))
    }

    #[test]
    fn ranking_rejects_the_first_value_beyond_the_limit() {
        let mut table = ranking();
        let values = (0..RANKED_VALUES_MAX).map(|number| Some(number.to_string())).chain([None]);
        assert_eq!(table.add(values.map(row).collect(), &Tally::default()), Ok(()));
        assert_eq!(table.add(vec![row(Some("one more".to_owned()))], &Tally::default()), Err(CampaignError::TooManyToRank));
    }

    #[test]
    fn table_rejects_rows_beyond_its_size() {
        let mut table = ranking();
        table.bytes = TABLE_MIB_MAX * 1024 * 1024 - 2 * GROUP_BYTES;
        assert_eq!(table.add(vec![row(None); 100], &Tally::default()), Ok(()), "a known group does not grow");
        let with_units = Row { units: (0..100).collect(), ..row(None) };
        assert_eq!(table.add(vec![with_units], &Tally::default()), Err(CampaignError::SummaryTooLarge));
    }
}
