//! Reads when each user of a list finished a campaign.
//!
//! If the list is ambiguous, a function returns a [`Question`] as the error [`ListError::Unclear`]. The list is then
//! read again with the user's answer, which arrives here as `choice` or `order`.

use std::collections::HashMap;

use super::date_order::{DateOrder, find_half_converted, find_month_first_with_points, find_other_order, with_slashes};
use super::past_time::past_time;
use crate::lists::columns::{self, Column};
use crate::lists::question::Choice;
use crate::lists::{ListError, Question, Rejection, Report, Table, Topic, UserRow, cells, headings, quoted};
use crate::util::clock;

const NO_DATES: &str = "none";

#[derive(Clone, Copy)]
enum DateFormat {
    /// Dates with slashes or dashes have this order. Dates with points start with the day.
    AsWritten(DateOrder),
    /// Dates with points start with the month too.
    AlwaysMonthFirst,
}

/// Returns the column of finish dates, or `None` if the list has no dates or the user chose none.
///
/// Without a `choice`, a column is accepted only if it is the only one with dates, and either:
///
/// - its header names the finish date, or
/// - it is the second column of a list that has no header and starts on line 1.
///
/// Any other dates, including damaged ones, result in a question.
pub(super) fn find_column<'a>(
    table: &Table,
    columns: &'a [Column<'a>],
    choice: Option<&str>,
    now_ms: u64,
    report: &mut Report,
) -> Result<Option<&'a Column<'a>>, ListError> {
    match choice {
        Some(choice) if headings::plain(choice) == NO_DATES => return Ok(None),
        Some(choice) => return columns::find(columns, choice).map(Some),
        None if columns.is_empty() => return Ok(None),
        None => {}
    }
    let candidates: Vec<&Column<'_>> = columns.iter().filter(|column| column.has_dates(now_ms)).collect();
    // If the users start further down, a skipped line may be a header that gives the dates another meaning.
    let first_user_is_on_line_1 = table.rows.first().is_some_and(|row| row.line == 1);
    let damaged = columns.iter().find_map(|column| Some((column, column.damaged_date()?)));
    let found = match (candidates.as_slice(), damaged) {
        ([], None) => None,
        ([], Some((column, cell))) => {
            let text = format!(
                "{column} may hold dates that a spreadsheet has made unreadable, such as {}; \
                 hint: to keep the dates, import the original export without saving it in a spreadsheet",
                quoted(cell)
            );
            return Err(column_question(&text, []).into());
        }
        ([column], _) if column.names_finish_date() => Some(*column),
        ([column], _) if column.is_unnamed_second() && first_user_is_on_line_1 => Some(*column),
        _ => return Err(column_question("cannot tell which column holds the finish dates", candidates).into()),
    };
    let answer = found.map_or_else(|| NO_DATES.to_owned(), |column| column.to_choice().value);
    report.assumptions.push(column_question("another column may hold the finish dates", columns).answered(answer));
    Ok(found)
}

fn column_question<'a>(text: &str, columns: impl IntoIterator<Item = &'a Column<'a>>) -> Question {
    let choices = columns.into_iter().map(Column::to_choice).chain([Choice::new(NO_DATES, "No dates")]);
    Question::new(Topic::DateColumn, text, choices.collect())
}

/// Returns each user who has a valid date, with their latest one, and the rows without a valid date.
pub(super) fn read_column(
    table: &Table,
    column: &Column<'_>,
    order: Option<DateOrder>,
    now_ms: u64,
    report: &mut Report,
) -> Result<(Vec<UserRow>, Vec<Rejection>), ListError> {
    let format = find_format(column, order)?;
    let (mut user_rows, mut rejected): (Vec<UserRow>, Vec<Rejection>) = (Vec::new(), Vec::new());
    let mut position_by_user: HashMap<&str, usize> = HashMap::new();
    for (index, row) in table.rows.iter().enumerate() {
        let (user, cell) = (table.id(row), row.cell(column.index));
        let time = match format {
            // Exports leave the cell empty or write `NULL` for users who have not finished.
            _ if cell.is_empty() || cells::is_placeholder(cell) => Err("no date, so this user may not have finished".to_owned()),
            DateFormat::AsWritten(order) => past_time(cell, order, now_ms),
            DateFormat::AlwaysMonthFirst => past_time(&with_slashes(cell), DateOrder::MonthFirst, now_ms),
        };
        let at = match time {
            Ok(at) => at,
            Err(cause) => {
                let value = if cell.is_empty() { String::new() } else { format!("{}: ", quoted(cell)) };
                rejected.push(Rejection { user: user.to_owned(), detail: format!("line {}: {value}{cause}", row.line) });
                continue;
            }
        };
        if user_rows.is_empty() {
            report.notes.push(format!("read dates from {column}: {} is {}", quoted(cell), clock::rfc3339(at)));
        }
        let position = *position_by_user.entry(user).or_insert(user_rows.len());
        match user_rows.get_mut(position) {
            Some(earlier) if earlier.at < Some(at) => *earlier = UserRow { row: index, at: Some(at) },
            Some(_) => {}
            None => user_rows.push(UserRow { row: index, at: Some(at) }),
        }
    }
    Ok((user_rows, rejected))
}

/// Returns how to read the column's dates. `order` is the user's answer, if there is one.
fn find_format(column: &Column<'_>, order: Option<DateOrder>) -> Result<DateFormat, ListError> {
    if let Some(cell) = find_month_first_with_points(&column.cells) {
        return match order {
            None => Err(order_question(format!("dates with points usually start with the day, but {} does not", quoted(cell)))),
            Some(DateOrder::DayFirst) => Err(wrong_order(cell)),
            Some(DateOrder::MonthFirst) => Ok(DateFormat::AlwaysMonthFirst),
        };
    }
    if let Some(cell) = find_half_converted(&column.cells) {
        return match order {
            None => Err(order_question(format!(
                "cannot tell whether the day or the month comes first in {}: the other dates start with the month, and a \
                 spreadsheet may have changed its slashes to points",
                quoted(cell)
            ))),
            // The answer is only about the dates with points, which `AsWritten` always reads with the day first. Its
            // argument is for the dates with slashes or dashes, and those have proved that they start with the month.
            Some(DateOrder::DayFirst) => Ok(DateFormat::AsWritten(DateOrder::MonthFirst)),
            Some(DateOrder::MonthFirst) => Ok(DateFormat::AlwaysMonthFirst),
        };
    }
    let Some(order) = order else {
        return DateOrder::detect(&column.cells).map(DateFormat::AsWritten).map_err(|cell| {
            order_question(format!("the dates are ambiguous: cannot tell whether the day or the month comes first, as in {}", quoted(cell)))
        });
    };
    match find_other_order(&column.cells, order) {
        Some(cell) => Err(wrong_order(cell)),
        None => Ok(DateFormat::AsWritten(order)),
    }
}

fn order_question(text: String) -> ListError {
    Question::new(Topic::DateOrder, text, vec![Choice::new("day-first", "Day first"), Choice::new("month-first", "Month first")]).into()
}

fn wrong_order(cell: &str) -> ListError {
    ListError::Invalid(format!(
        "the date {} cannot have the chosen order; hint: choose the other order, or correct that date",
        quoted(cell)
    ))
}
