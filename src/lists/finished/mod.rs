//! Reads who finished a campaign in another tool, and when.

mod status;
mod date_order;
mod export_zone;
mod past_time;
mod date_column;
mod dates;
#[cfg(test)]
mod tests;

pub(crate) use self::date_order::DateOrder;
use super::text::Text;
use super::{Answers, ListError, Rejection, Report, Table, UserRow};

/// Returns the users with their dates, and the rows without a valid date.
pub(super) fn read(
    table: &Table,
    text: &Text<'_>,
    answers: &Answers,
    now_ms: u64,
    report: &mut Report,
) -> Result<(Vec<UserRow>, Vec<Rejection>), ListError> {
    let columns = table.other_columns();
    if !answers.uses_all_rows {
        status::check(table, &columns, text, &answers.filters, now_ms)?;
    }
    let date_column = dates::find_column(table, &columns, answers.date_column.as_deref(), now_ms, report)?;
    report.notes.extend(status::describe_unused(table, &columns, date_column));
    let Some(column) = date_column else {
        report.notes.push("read no dates; users count as finished now, or at the time of an earlier import".to_owned());
        return Ok((table.distinct_users(), Vec::new()));
    };
    table.rows.iter().try_for_each(|row| text.check(row.line, row.cell(column.index)))?;
    dates::read_column(table, column, answers.date_order, now_ms, report)
}
