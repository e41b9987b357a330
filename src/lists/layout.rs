//! Finds the header of a list and the column that holds the user IDs.

use std::collections::HashSet;

use super::columns::{self, EXAMINED_COLUMNS_MAX};
use super::question::Choice;
use super::rows::{Row, filled_cells_by_column};
use super::{ListError, Question, Topic, cells, headings, ids, quoted};

/// The answer that makes every cell an ID.
pub(super) const EVERY_COLUMN: &str = "all";
/// How many rows at the top are searched for the header.
const HEADER_ROWS_MAX: usize = 30;

#[derive(Clone, Copy, Debug)]
pub(super) struct Layout {
    /// The index of the header row. The rows above it are titles.
    pub(super) header: Option<usize>,
    pub(super) column: usize,
}

/// Finds the layout. `choice` is a header, or a column number from 1.
pub(super) fn find(rows: &[Row], choice: Option<&str>) -> Result<Layout, ListError> {
    let header = known_header(rows);
    let Some(choice) = choice.map(str::trim) else {
        return match (header, filled_columns(rows, header).as_slice()) {
            (Some(index), _) => only_column(rows, index, &likely_columns(&rows[index], &rows[index + 1..])),
            (None, [column]) => Ok(Layout { header, column: *column }),
            (None, [0, ..]) if starts_with_ids(rows) && !has_ids_side_by_side(rows) => Ok(Layout { header, column: 0 }),
            (None, columns) => Err(question(rows, None, columns).into()),
        };
    };
    let columns = filled_columns(rows, header);
    let missing = || {
        let listed = columns::describe(choices(rows, header, &columns));
        ListError::Invalid(format!("there is no column {}; the columns are:{listed}", quoted(choice)))
    };
    if let Ok(number) = choice.parse::<usize>() {
        let column = number.checked_sub(1).filter(|column| columns.contains(column));
        return column.map(|column| Layout { header, column }).ok_or_else(missing);
    }
    let plain = headings::plain(choice);
    let is_exact = |cell: &str| !cell.is_empty() && cell == choice;
    let is_similar = |cell: &str| !plain.is_empty() && headings::plain(cell) == plain;
    // A title may repeat the name, so the widest row wins.
    let named = (0..rows.len().min(HEADER_ROWS_MAX)).filter(|index| rows[*index].trimmed().any(|cell| is_exact(cell) || is_similar(cell)));
    let index =
        named.min_by_key(|index| (Some(*index) != header, rows[*index].filled().count() < typical_width(rows))).ok_or_else(missing)?;
    let exact = columns_where(&rows[index], is_exact);
    only_column(rows, index, &if exact.is_empty() { columns_where(&rows[index], is_similar) } else { exact })
}

/// Returns the question with which the user can choose another column, if there is one.
pub(super) fn other_columns_question(rows: &[Row], layout: Layout) -> Option<Question> {
    let columns = filled_columns(rows, layout.header);
    (columns.len() > 1).then(|| question(rows, layout.header, &columns))
}

/// Returns the columns below a known header that may hold the IDs.
fn likely_columns(header: &Row, body: &[Row]) -> Vec<usize> {
    if is_own_export(header) {
        // The user comes before the questions, which can have any name.
        return columns_where(header, |cell| cell == "user").into_iter().take(1).collect();
    }
    if header.trimmed().any(headings::is_user_id) {
        return columns_where(header, headings::is_user_id);
    }
    let best = header.trimmed().filter_map(headings::rank).min();
    let is_best = |cell: &str| headings::rank(cell) == best;
    let is_weak = header.trimmed().any(|cell| is_best(cell) && headings::is_weak(cell));
    let mut columns = columns_where(header, |cell| is_best(cell) || (is_weak && headings::has_id_suffix(cell)));
    if header.trimmed().any(|cell| is_best(cell) && headings::plain(cell) == "user") {
        return columns;
    }
    // In `username,id`, either column could be the app's ID.
    let first_competes = values(body, 0).next().is_some() && (is_known(header.cell(0)) || starts_with_ids(body));
    if first_competes && !columns.contains(&0) {
        columns.insert(0, 0);
    }
    columns
}

/// Whether each line has several IDs, as in `u1, u2` above `u3, u4`.
fn has_ids_side_by_side(rows: &[Row]) -> bool {
    let is_like_first = |row: &Row, cell: &str| cells::are_alike(ids::extract(row.cell(0)), ids::extract(cell));
    rows.iter().all(|row| row.filled().all(|cell| is_like_first(row, cell)))
}

/// Whether the first column has distinct IDs or logins. IDs may repeat, unless another column has distinct IDs.
fn starts_with_ids(rows: &[Row]) -> bool {
    let mut seen = HashSet::new();
    values(rows, 0).all(|cell| (cells::looks_like_id(cell) || cells::looks_like_login(cell)) && seen.insert(cell))
        || (values(rows, 0).all(cells::looks_like_id) && other_id_column(rows).is_none())
}

fn other_id_column(rows: &[Row]) -> Option<usize> {
    let columns = values_by_column(rows);
    (1..columns.len()).find(|column| are_distinct_ids(&columns[*column]))
}

fn are_distinct_ids(values: &[&str]) -> bool {
    let mut seen = HashSet::new();
    !values.is_empty() && values.iter().all(|cell| cells::looks_like_id(cell) && seen.insert(cell))
}

fn values_by_column(rows: &[Row]) -> Vec<Vec<&str>> {
    filled_cells_by_column(rows, usize::MAX)
}

fn values(rows: &[Row], column: usize) -> impl Iterator<Item = &str> {
    rows.iter().map(move |row| ids::extract(row.cell(column))).filter(|cell| !cell.is_empty())
}

/// Returns the number of filled cells in the middle row, which is unlikely to be a title or a total.
pub(super) fn typical_width(rows: &[Row]) -> usize {
    rows.get(rows.len() / 2).map_or(0, |row| row.filled().count())
}

/// Returns the index of the row that is most likely a header with a known name.
pub(super) fn known_header(rows: &[Row]) -> Option<usize> {
    let candidates = (0..rows.len().min(HEADER_ROWS_MAX)).filter(|index| may_be_header(rows, *index));
    candidates.min_by_key(|index| {
        let row = &rows[*index];
        (!is_own_export(row), row.filled().count() < typical_width(rows), !row.trimmed().any(headings::is_unmistakable))
    })
}

/// Whether the row is the header of one of our own CSV exports, which may have a column for any question.
pub(super) fn is_own_export(row: &Row) -> bool {
    ["user", "step", "at", "data"].iter().all(|name| row.trimmed().any(|cell| cell == *name))
}

fn may_be_header(rows: &[Row], index: usize) -> bool {
    let row = &rows[index];
    // A single word may be a user's ID, and a single row that starts with an ID is data.
    let is_single_word = row.filled().count() == 1 && !row.filled().any(headings::is_unmistakable);
    if (rows.len() == 1 && (is_single_word || cells::looks_like_id(row.cell(0)))) || !row.trimmed().any(is_known) {
        return false;
    }
    if is_own_export(row) || row.trimmed().any(headings::is_unmistakable) {
        return !(0..index).any(|above| resembles_next(rows, above) && !rows[above].filled().any(cells::is_phrase));
    }
    // A word like `member` may also be a value or a title.
    differs_from_data(rows, index) && follows_only_titles(rows, index)
}

fn differs_from_data(rows: &[Row], index: usize) -> bool {
    let (row, next) = (&rows[index], rows.get(index + 1));
    if row.filled().count() == 1 {
        return !next.is_some_and(|next| next.filled().any(|cell| is_known(cell) && cell.starts_with(char::is_uppercase)));
    }
    let heads_ids = |column: usize| column == 0 || next.is_none_or(|next| cells::is_coded(next.cell(column)));
    let label_count = row.filled().filter(|cell| is_known(cell) || cells::has_label_word(cell)).count();
    let is_labelled = label_count > 1 || columns_where(row, is_known).into_iter().any(heads_ids);
    is_labelled && !resembles_next(rows, index) && !row.trimmed().any(|cell| cell.contains('@'))
}

fn follows_only_titles(rows: &[Row], index: usize) -> bool {
    let (row, above) = (&rows[index], &rows[..index]);
    let width = row.filled().count();
    let is_label = |cell: &str| cells::is_phrase(cell) || (cell.starts_with(char::is_uppercase) && cells::has_label_word(cell));
    let is_set_off = above.last().is_some_and(|last| last.line + 1 < row.line && (width > 1 || last.filled().any(is_label)));
    is_set_off || above.iter().all(|title| title.filled().count() < width || (width == 1 && title.filled().any(is_label)))
}

fn resembles_next(rows: &[Row], index: usize) -> bool {
    rows.get(index + 1).is_some_and(|next| rows[index].trimmed().zip(next.trimmed()).any(|(one, other)| cells::are_alike(one, other)))
}

fn is_known(cell: &str) -> bool {
    headings::rank(cell).is_some()
}

fn only_column(rows: &[Row], header: usize, columns: &[usize]) -> Result<Layout, ListError> {
    match columns {
        [column] => Ok(Layout { header: Some(header), column: *column }),
        _ => Err(question(rows, Some(header), columns).into()),
    }
}

fn columns_where(row: &Row, predicate: impl Fn(&str) -> bool) -> Vec<usize> {
    (0..row.cells.len()).filter(|column| predicate(row.cell(*column))).collect()
}

/// Returns the columns that have a value in or below the header.
fn filled_columns(rows: &[Row], header: Option<usize>) -> Vec<usize> {
    let mut is_filled: Vec<bool> = Vec::new();
    for row in &rows[header.unwrap_or(0)..] {
        is_filled.resize(is_filled.len().max(row.cells.len()), false);
        for (is_filled, cell) in is_filled.iter_mut().zip(row.trimmed()) {
            *is_filled |= !cell.is_empty();
        }
    }
    (0..is_filled.len()).filter(|column| is_filled[*column]).collect()
}

fn question(rows: &[Row], header: Option<usize>, columns: &[usize]) -> Question {
    let mut choices = choices(rows, header, columns);
    if header.is_none() {
        choices.push(Choice::new(EVERY_COLUMN, "Every column"));
    }
    Question::new(Topic::Column, "cannot tell which column holds the user IDs", choices)
}

/// Offers each column by its number, with its first values.
fn choices(rows: &[Row], header: Option<usize>, columns: &[usize]) -> Vec<Choice> {
    let width = typical_width(rows);
    let start = header.or_else(|| rows.iter().position(|row| row.filled().count() >= width)).unwrap_or(0);
    let first_rows = &rows[start..rows.len().min(start + HEADER_ROWS_MAX)];
    let choice = |column: &usize| {
        let values: Vec<String> = values(first_rows, *column).take(3).map(quoted).collect();
        Choice::new((column + 1).to_string(), values.join(", "))
    };
    columns.iter().take(EXAMINED_COLUMNS_MAX).map(choice).collect()
}
