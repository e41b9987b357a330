//! Reads when each user of a list finished a campaign. The console has the same rules in `targeting/list/dates.ts`.

use std::collections::HashMap;

use anyhow::{anyhow, bail};
use clap::{Args, ValueEnum as _};

use super::{Table, headings, is_interactive, prompt};
use crate::cli::input::{DateOrder, past_time};
use crate::cli::output;

/// How many filled cells are sampled to recognise a column of dates.
const SAMPLE_CELLS: usize = 100;
/// A header that consists of these words names the finish date. A list without a header has it in `Column 2`.
const FINISH_WORDS: &str = "completed completion finished finish submitted answered responded response tour survey last timestamp time date datum at on utc column2";

#[derive(Debug, Default, Args)]
pub(in crate::cli) struct DateOptions {
    /// Column of the finish dates, as a header or a number from 1, or `none` [default: the only column of dates, if it
    /// has a header such as `completed_at`]
    #[arg(long, value_name = "NAME|NUMBER", requires = "file")]
    date_column: Option<String>,
    /// How to read a date like 03/12/2026 [default: the order that the other dates prove]
    #[arg(long, value_enum, value_name = "ORDER", requires = "file")]
    date_order: Option<DateOrder>,
}

#[derive(Debug, Default)]
pub(in crate::cli) struct Dates {
    /// The latest valid time of each user.
    pub latest: HashMap<String, u64>,
    /// The user and the cause of each row without a valid time.
    pub rejected: Vec<(String, String)>,
}

impl DateOptions {
    /// Returns the dates if the table has a column for them, and reports what was read on stderr.
    pub(in crate::cli) fn read(&self, table: &Table, now_ms: u64) -> anyhow::Result<Option<Dates>> {
        self.read_or_ask(table, now_ms, is_interactive())
    }

    fn read_or_ask(&self, table: &Table, now_ms: u64, can_ask: bool) -> anyhow::Result<Option<Dates>> {
        let Some(column) = self.column(table, now_ms, can_ask)? else {
            output::note(format_args!("read no dates; users count as finished now, or at the time of an earlier import"));
            return Ok(None);
        };
        let order = match self.date_order.map_or_else(|| DateOrder::detect(filled(table, column)), Ok) {
            Ok(order) => order,
            Err(cell) => {
                let doubt = format!("the dates are ambiguous: cannot tell whether the day or the month comes first, as in {cell:?}");
                ask(&doubt, "--date-order", "day-first or month-first", can_ask, |answer| DateOrder::from_str(answer, true))?
            }
        };
        let mut dates = Dates::default();
        for (line, row) in table.all_rows() {
            let user = row[table.id_column].clone();
            let cell = row.get(column).map_or("", String::as_str);
            match past_time(cell, order, now_ms) {
                Ok(at) => {
                    if dates.latest.is_empty() {
                        let source = format!("column {} ({:?})", column + 1, table.names[column]);
                        output::note(format_args!("read dates from {source}: {cell:?} is {}", output::time(at)));
                    }
                    let latest = dates.latest.entry(user).or_default();
                    *latest = at.max(*latest);
                }
                // Exports leave the cell empty for users who have not finished.
                Err(_) if cell.is_empty() => {
                    dates.rejected.push((user, format!("line {line}: no date; hint: to mark it too, run again with --date-column none")));
                }
                Err(cause) => dates.rejected.push((user, format!("line {line}: {cell:?}: {cause}"))),
            }
        }
        Ok(Some(dates))
    }

    fn column(&self, table: &Table, now_ms: u64, can_ask: bool) -> anyhow::Result<Option<usize>> {
        if let Some(choice) = &self.date_column {
            return chosen_column(table, choice).map_err(|cause| anyhow!(cause));
        }
        let candidates: Vec<usize> = other_columns(table).filter(|column| has_dates(table, *column, now_ms)).collect();
        // A skipped first line may be a header that names another date.
        let has_skipped_header =
            |column: usize| headings::plain(&table.names[column]) == "column2" && table.all_rows().all(|(line, _)| line > 1);
        match candidates.as_slice() {
            [] => Ok(None),
            [column] if names_finish(&table.names[*column]) && !has_skipped_header(*column) => Ok(Some(*column)),
            _ => {
                let doubt = format!("cannot tell which column holds the finish dates:{}", describe(table, candidates.iter().copied()));
                ask(&doubt, "--date-column", "a header, a number or none", can_ask, |answer| chosen_column(table, answer))
            }
        }
    }
}

/// Asks for the value of `flag`, or fails with a hint if there is no terminal.
fn ask<T>(doubt: &str, flag: &str, values: &str, can_ask: bool, parse: impl Fn(&str) -> Result<T, String>) -> anyhow::Result<T> {
    if !can_ask {
        bail!("{doubt}\nnothing was done; hint: pass {flag} with {values}");
    }
    output::note(format_args!("{doubt}"));
    prompt(&format!("Enter {values}, or nothing to cancel:"), &mut std::io::stdin().lock(), parse)
}

fn chosen_column(table: &Table, choice: &str) -> Result<Option<usize>, String> {
    let plain = headings::plain(choice);
    if plain == "none" {
        return Ok(None);
    }
    let is_chosen = |column: &usize| choice.parse::<usize>() == Ok(column + 1) || headings::plain(&table.names[*column]) == plain;
    let columns: Vec<usize> = other_columns(table).filter(is_chosen).collect();
    match columns.as_slice() {
        [column] => Ok(Some(*column)),
        _ => Err(format!("{choice:?} must name exactly one column beside the IDs:{}", describe(table, other_columns(table)))),
    }
}

fn other_columns(table: &Table) -> impl Iterator<Item = usize> {
    (0..table.names.len()).filter(move |column| *column != table.id_column)
}

fn filled(table: &Table, column: usize) -> impl Iterator<Item = &str> {
    table.all_rows().filter_map(move |(_, row)| row.get(column)).map(String::as_str).filter(|cell| !cell.is_empty())
}

/// Whether a column seems to hold dates. Unreadable ones count, so that they are rejected and not ignored.
fn has_dates(table: &Table, column: usize, now_ms: u64) -> bool {
    let is_named = names_finish(&table.names[column]);
    if filled(table, column).next().is_none() {
        // Nobody in this export has finished.
        return is_named && ["complet", "finish"].iter().any(|stem| headings::plain(&table.names[column]).contains(stem));
    }
    let resembles_date = |cell: &str| {
        let numbers: Vec<&str> = cell.split(|c: char| !c.is_ascii_digit()).filter(|digits| !digits.is_empty()).collect();
        (is_named && (numbers.concat().len() >= 5 || cell.ends_with(" ago")))
            || (numbers.len() > 1 && numbers.iter().any(|digits| digits.len() == 4 && digits.starts_with("20")))
            || [DateOrder::DayFirst, DateOrder::MonthFirst].into_iter().any(|order| past_time(cell, order, now_ms).is_ok())
    };
    let with_digits = filled(table, column).filter(|cell| cell.contains(|c: char| c.is_ascii_digit()) && !cell.contains('@'));
    let sample: Vec<bool> = with_digits.take(SAMPLE_CELLS).map(resembles_date).collect();
    let date_count = sample.iter().filter(|is_date| **is_date).count();
    date_count > 0 && (is_named || date_count * 2 >= sample.len())
}

fn names_finish(header: &str) -> bool {
    let plain = headings::plain(header);
    let mut rest = plain.as_str();
    while let Some(word) = FINISH_WORDS.split(' ').find(|word| rest.starts_with(*word)) {
        rest = &rest[word.len()..];
    }
    rest.is_empty() && !plain.is_empty()
}

/// Lists columns with their first values, each on a new line.
fn describe(table: &Table, columns: impl Iterator<Item = usize>) -> String {
    let line = |column: usize| {
        let first: String = filled(table, column).next().unwrap_or_default().chars().take(40).collect();
        format!("\n  {}: {:?}, {first:?}", column + 1, table.names[column])
    };
    columns.map(line).collect::<Vec<_>>().concat()
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;
    use crate::cli::user_list::list;

    /// The `now` of the cases.
    const NOW_MS: u64 = 1_799_623_800_000;

    fn cases(name: &str) -> Vec<Value> {
        let all: Value = serde_json::from_str(include_str!("../../../tests/inputs/finish-dates.json")).unwrap();
        assert_eq!(all["now"], output::time(NOW_MS));
        all[name].as_array().unwrap().clone()
    }

    #[test]
    fn cells_match_the_shared_cases() {
        for case in cases("cells") {
            let cell = case[0].as_str().unwrap();
            let result = match DateOrder::detect(std::iter::once(cell)) {
                Ok(order) => past_time(cell, order, NOW_MS).map_or_else(|_| "error".to_owned(), output::time),
                Err(_) => "ambiguous".to_owned(),
            };
            assert_eq!(case[1], result, "{cell}");
        }
    }

    #[test]
    fn lists_match_the_shared_cases() {
        for case in cases("lists") {
            let table = list::read(case["text"].as_str().unwrap(), None, None).unwrap().table;
            let options = DateOptions {
                date_column: case["column"].as_str().map(str::to_owned),
                date_order: case["order"].as_str().map(|order| DateOrder::from_str(order, false).unwrap()),
            };
            let result = match options.read_or_ask(&table, NOW_MS, false) {
                Ok(Some(dates)) => {
                    let days: HashMap<&String, String> =
                        dates.latest.iter().map(|(user, at)| (user, output::time(*at)[..10].to_owned())).collect();
                    assert_eq!(dates.rejected.len() as u64, case["rejected"].as_u64().unwrap_or(0), "{case}");
                    json!(days)
                }
                Ok(None) => json!("no dates"),
                Err(error) if error.to_string().contains("--date-order") => json!("ask order"),
                Err(_) => json!("ask column"),
            };
            assert_eq!(result, case["expect"], "{case}");
        }
    }
}
