//! Checks a list against the users that the cluster knows.
//!
//! An export of another tool often has that tool's own IDs beside the app's, under headers that do not tell them apart.
//! So a sample of every column is looked up. A list without any known user is no error, because a first import comes
//! before the users connect.

use std::collections::{BTreeSet, HashSet};
use std::fmt;

use serde::Serialize;
use utoipa::ToSchema;

use super::question::Choice;
use super::{List, Question, Topic, User, ids, quoted};

/// The most IDs in one lookup.
pub(crate) const LOOKUP_IDS_MAX: usize = 10_000;
const SAMPLE_ROWS: usize = 100;
const SHOWN_UNKNOWN_MAX: usize = 5;

/// How many users of a list the cluster knows from more than imports and lists.
#[derive(Debug, Default, Serialize, ToSchema)]
pub(crate) struct KnownUsers {
    pub known: usize,
    pub total: usize,
    /// The first unknown IDs, up to five.
    pub unknown: Vec<String>,
}

impl fmt::Display for KnownUsers {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "{} of {} users are known", self.known, self.total)?;
        if self.unknown.is_empty() {
            return Ok(());
        }
        let examples: Vec<String> = self.unknown.iter().map(|id| quoted(id)).collect();
        write!(formatter, "; the others, such as {}, have not connected yet or have other IDs", examples.join(", "))
    }
}

/// Counts the known IDs. `look_up` returns those of its argument that are known.
pub(crate) async fn count<Error, Lookup>(ids: &[&str], look_up: &impl Fn(BTreeSet<String>) -> Lookup) -> Result<KnownUsers, Error>
where
    Lookup: Future<Output = Result<HashSet<String>, Error>>,
{
    let mut users = KnownUsers { total: ids.len(), ..KnownUsers::default() };
    for batch in ids.chunks(LOOKUP_IDS_MAX) {
        let asked = batch.iter().copied().map(str::to_owned).collect();
        let known = look_up(asked).await?;
        for id in batch {
            if known.contains(*id) {
                users.known += 1;
            } else if users.unknown.len() < SHOWN_UNKNOWN_MAX {
                users.unknown.push((*id).to_owned());
            }
        }
    }
    Ok(users)
}

/// Returns a question if another column has over twice as many known users as the one that was read.
pub(crate) async fn doubt_column<Error, Lookup>(
    list: &List,
    look_up: &impl Fn(BTreeSet<String>) -> Lookup,
) -> Result<Option<Question>, Error>
where
    Lookup: Future<Output = Result<HashSet<String>, Error>>,
{
    let samples = sample_columns(list);
    if samples.len() < 2 {
        return Ok(None);
    }
    let values = samples.iter().flat_map(|sample| &sample.values).cloned().collect();
    let known = look_up(values).await?;
    Ok(question(list, &samples, &known))
}

/// The distinct values that some rows have in a column.
struct Sample {
    column: usize,
    values: BTreeSet<String>,
}

/// Samples the column of the IDs, and then those that may also hold IDs. Numbers such as seats repeat, unlike IDs.
fn sample_columns(list: &List) -> Vec<Sample> {
    let users: Vec<User<'_>> = list.users().step_by(list.user_rows.len().div_ceil(SAMPLE_ROWS).max(1)).collect();
    let sample = |column: usize| {
        let values = users.iter().map(|user| ids::extract(user.row.cell(column))).filter(|value| ids::doubt(value).is_none());
        Sample { column, values: values.map(str::to_owned).collect() }
    };
    let id_column = list.table.id_column;
    let others = (0..list.table.names.len()).filter(|column| *column != id_column).map(sample);
    let candidates = others.filter(|sample| sample.values.len() * 2 > users.len());
    std::iter::once(sample(id_column)).chain(candidates).take(LOOKUP_IDS_MAX / SAMPLE_ROWS).collect()
}

fn question(list: &List, samples: &[Sample], known: &HashSet<String>) -> Option<Question> {
    let known_count = |sample: &Sample| sample.values.iter().filter(|value| known.contains(*value)).count();
    let (chosen, others) = samples.split_first()?;
    let better: Vec<&Sample> = others.iter().filter(|sample| known_count(sample) > 2 * known_count(chosen)).collect();
    if better.is_empty() {
        return None;
    }
    let choice = |sample: &Sample| {
        let name = quoted(&list.table.names[sample.column]);
        let label = format!("{name}, {} of {} sampled values are known users", known_count(sample), sample.values.len());
        Choice::new((sample.column + 1).to_string(), label)
    };
    let text = format!("another column has more known users than {}", list.table.source);
    Some(Question::new(Topic::Column, text, better.into_iter().chain([chosen]).map(choice).collect()))
}
