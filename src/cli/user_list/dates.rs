//! Reads when each user of a list finished a campaign. The console has the same rules in `targeting/list/dates.ts`.

use std::collections::HashMap;

use anyhow::{anyhow, bail};
use clap::{Args, ValueEnum as _};

use super::columns::{Column, shorten};
use super::{Table, headings, is_interactive, prompt};
use crate::cli::input::{DateOrder, find_half_converted, past_time, with_slashes};
use crate::cli::output;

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
    /// The index of their column.
    pub column: usize,
    /// The latest valid time of each user.
    pub latest: HashMap<String, u64>,
    /// The user and the cause of each row without a valid time.
    pub rejected: Vec<(String, String)>,
}

impl DateOptions {
    /// Returns the dates if the table has a column for them, and reports what was read on stderr.
    pub(in crate::cli) fn read(&self, table: &Table, now_ms: u64) -> anyhow::Result<Option<Dates>> {
        let mut warnings = Vec::new();
        let dates = self.read_or_ask(table, now_ms, is_interactive(), &mut warnings)?;
        output::warnings(&warnings);
        Ok(dates)
    }

    fn read_or_ask(&self, table: &Table, now_ms: u64, can_ask: bool, warnings: &mut Vec<String>) -> anyhow::Result<Option<Dates>> {
        let columns = table.other_columns();
        let column = match &self.date_column {
            Some(choice) => chosen_column(&columns, choice).map_err(|cause| anyhow!(cause))?,
            None => find_column(table, &columns, now_ms, can_ask)?,
        };
        let Some(column) = column else {
            output::note(format_args!("read no dates; users count as finished now, or at the time of an earlier import"));
            if self.date_column.is_none() {
                warnings.extend(columns.iter().find_map(damaged_dates_warning));
            }
            return Ok(None);
        };
        let format = self.format(column, can_ask, warnings)?;
        Ok(Some(read_column(table, column, format, now_ms)))
    }

    fn format(&self, column: &Column<'_>, can_ask: bool, warnings: &mut Vec<String>) -> anyhow::Result<DateFormat> {
        if let Some(cell) = find_half_converted(&column.cells) {
            if self.date_order.is_none() {
                warnings.push(format!(
                    "dates like {cell:?} are read with the month first, like the other dates, because a spreadsheet seems to have changed \
                     their slashes to points; hint: if their day comes first, run again with --date-order day-first"
                ));
            }
            let is_day_first = self.date_order == Some(DateOrder::DayFirst);
            return Ok(if is_day_first { DateFormat::AsWritten(DateOrder::MonthFirst) } else { DateFormat::HalfConverted });
        }
        let order = match (self.date_order, DateOrder::detect(&column.cells)) {
            (Some(order), _) | (None, Ok(order)) => order,
            (None, Err(cell)) => {
                let doubt = format!("the dates are ambiguous: cannot tell whether the day or the month comes first, as in {cell:?}");
                ask(&doubt, "--date-order", "day-first or month-first", can_ask, |answer| DateOrder::from_str(answer, true))?
            }
        };
        Ok(DateFormat::AsWritten(order))
    }
}

#[derive(Clone, Copy)]
enum DateFormat {
    /// Dates with slashes or dashes have this order. Dates with points start with the day.
    AsWritten(DateOrder),
    /// Dates with points start with the month too.
    HalfConverted,
}

fn read_column(table: &Table, column: &Column<'_>, format: DateFormat, now_ms: u64) -> Dates {
    let mut dates = Dates { column: column.index, ..Dates::default() };
    for (line, row) in table.all_rows() {
        let user = row[table.id_column].clone();
        let cell = row.get(column.index).map_or("", String::as_str);
        let time = match format {
            DateFormat::AsWritten(order) => past_time(cell, order, now_ms),
            DateFormat::HalfConverted => past_time(&with_slashes(cell), DateOrder::MonthFirst, now_ms),
        };
        match time {
            Ok(at) => {
                if dates.latest.is_empty() {
                    output::note(format_args!("read dates from {column}: {cell:?} is {}", output::time(at)));
                }
                let latest = dates.latest.entry(user).or_default();
                *latest = at.max(*latest);
            }
            // Exports leave the cell empty for users who have not finished.
            Err(_) if cell.is_empty() => {
                let hint = "this user may not have finished; to mark every row, run again with --date-column none";
                dates.rejected.push((user, format!("line {line}: no date; hint: {hint}")));
            }
            Err(cause) => dates.rejected.push((user, format!("line {line}: {cell:?}: {cause}"))),
        }
    }
    dates
}

/// Returns the only column of dates if its header names the finish date. Asks if there are other dates.
fn find_column<'a>(table: &Table, columns: &'a [Column<'a>], now_ms: u64, can_ask: bool) -> anyhow::Result<Option<&'a Column<'a>>> {
    let candidates: Vec<&Column<'_>> = columns.iter().filter(|column| column.has_dates(now_ms)).collect();
    // A skipped first line may be a header that names another date.
    let starts_with_user = table.all_rows().any(|(line, _)| line == 1);
    match candidates.as_slice() {
        [] => Ok(None),
        [column] if column.names_finish_date() || (column.is_unnamed_second() && starts_with_user) => Ok(Some(column)),
        _ => {
            let doubt = format!("cannot tell which column holds the finish dates:{}", describe(candidates.into_iter()));
            ask(&doubt, "--date-column", "a header, a number or none", can_ask, |answer| chosen_column(columns, answer))
        }
    }
}

fn damaged_dates_warning(column: &Column<'_>) -> Option<String> {
    let cell = column.damaged_date()?;
    Some(format!(
        "{column} may hold dates that a spreadsheet has made unreadable, such as {cell:?}; \
         hint: to keep the dates, import the original export without saving it in a spreadsheet"
    ))
}

/// Asks for the value of `flag`, or fails with a hint if there is no terminal.
fn ask<T>(doubt: &str, flag: &str, values: &str, can_ask: bool, parse: impl Fn(&str) -> Result<T, String>) -> anyhow::Result<T> {
    if !can_ask {
        bail!("{doubt}\nnothing was done; hint: pass {flag} with {values}");
    }
    output::note(format_args!("{doubt}"));
    prompt(&format!("Enter {values}, or nothing to cancel:"), &mut std::io::stdin().lock(), parse)
}

fn chosen_column<'a>(columns: &'a [Column<'a>], choice: &str) -> Result<Option<&'a Column<'a>>, String> {
    let plain = headings::plain(choice);
    if plain == "none" {
        return Ok(None);
    }
    let is_chosen = |column: &&Column<'_>| choice.parse::<usize>() == Ok(column.index + 1) || headings::plain(column.name) == plain;
    let chosen: Vec<&Column<'_>> = columns.iter().filter(is_chosen).collect();
    match chosen.as_slice() {
        [column] => Ok(Some(column)),
        _ => Err(format!("{choice:?} must name exactly one column beside the IDs:{}", describe(columns.iter()))),
    }
}

/// Lists columns with their first values, each on a new line.
fn describe<'a>(columns: impl Iterator<Item = &'a Column<'a>>) -> String {
    let line = |column: &Column<'_>| {
        let first = shorten(column.cells.first().copied().unwrap_or_default());
        format!("\n  {}: {:?}, {first:?}", column.index + 1, column.name)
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
            let result = match DateOrder::detect(&[cell]) {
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
            let mut warnings = Vec::new();
            let result = match options.read_or_ask(&table, NOW_MS, false, &mut warnings) {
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
            match case["warns about"].as_str() {
                Some(cell) => assert!(warnings.len() == 1 && warnings[0].contains(cell), "{case}: {warnings:?}"),
                None => assert!(warnings.is_empty(), "{case}: {warnings:?}"),
            }
        }
    }

    #[test]
    fn zones_match_the_shared_cases() {
        let noon = past_time("2026-07-01 12:00", DateOrder::DayFirst, NOW_MS).unwrap();
        for case in cases("zones") {
            for name in case[1].as_str().unwrap().split(' ') {
                let local = past_time(&format!("2026-07-01 12:00 {name}"), DateOrder::DayFirst, NOW_MS).unwrap();
                assert_eq!(case[0], (noon.cast_signed() - local.cast_signed()) / 60_000, "{name}");
            }
        }
    }

    #[test]
    fn few_values_match_the_shared_cases() {
        for case in cases("values") {
            let table = list::read(case["text"].as_str().unwrap(), None, None).unwrap().table;
            let found: Vec<Value> = table.columns_with_few_values(None).iter().map(|few| json!([few.column.name, few.counts])).collect();
            assert_eq!(json!(found), case["expect"], "{case}");
        }
    }

    #[test]
    fn very_wide_row_adds_a_limited_number_of_columns() {
        let text = format!("user_id,date\nu1,2026-12-03\nu2,2026-12-03{}", ",x".repeat(5_000));
        let table = list::read(&text, None, None).unwrap().table;
        assert_eq!(table.other_columns().len(), 999);
        assert_eq!(DateOptions::default().read_or_ask(&table, NOW_MS, false, &mut Vec::new()).unwrap().unwrap().latest.len(), 2);
    }
}
