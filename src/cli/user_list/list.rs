//! Extracts the user IDs from the text of a list, and describes what was read.

use std::collections::HashSet;

use super::classify::{RowKind, classify};
use super::layout::{self, Layout, is_own_export};
use super::rows::{self, Row};
use super::{ListError, UnclearRows, cells};

/// How many IDs a report shows.
const SHOWN_IDS_MAX: usize = 5;
/// How many skipped or unclear rows a message shows.
const SHOWN_ROWS_MAX: usize = 10;
/// The name of the ID column in a list without a header.
const ID_COLUMN_NAME: &str = "user";

#[derive(Debug)]
pub(super) struct UserList {
    pub(super) table: Table,
    /// The lines that describe what was read.
    pub(super) report: Vec<String>,
}

/// The rows of a list that are users.
#[derive(Debug)]
pub(in crate::cli) struct Table {
    /// The name of each column, from the header if it has one.
    pub names: Vec<String>,
    pub id_column: usize,
    /// The first row of each ID, in the order of the file. A row may lack cells after its ID.
    pub rows: Vec<Vec<String>>,
    pub delimiter: char,
    /// The line of each of `rows`.
    lines: Vec<usize>,
    /// The later rows of IDs that occur several times.
    repeats: Vec<Row>,
}

impl Table {
    /// Returns a table of IDs that has no rows.
    pub fn empty() -> Table {
        Table {
            names: vec![ID_COLUMN_NAME.to_owned()],
            id_column: 0,
            rows: Vec::new(),
            delimiter: ',',
            lines: Vec::new(),
            repeats: Vec::new(),
        }
    }

    /// Returns the line and the cells of every row, including those that repeat an ID.
    pub(super) fn all_rows(&self) -> impl Iterator<Item = (usize, &Vec<String>)> {
        self.lines.iter().copied().zip(&self.rows).chain(self.repeats.iter().map(|row| (row.line, &row.cells)))
    }

    pub fn ids(&self) -> Vec<String> {
        self.rows.iter().map(|row| row[self.id_column].clone()).collect()
    }
}

/// Reads a list. `column` and `unclear` are the user's answers to [`ListError::Column`] and [`ListError::Rows`].
pub(super) fn read(text: &str, column: Option<&str>, unclear: Option<UnclearRows>) -> Result<UserList, ListError> {
    let (rows, delimiter) = rows::parse(text)?;
    let (fences, mut rows): (Vec<Row>, Vec<Row>) = rows.into_iter().partition(|row| cells::is_fence(row.cell(0)));
    let is_one_line = rows.len() == 1 && column.is_none() && layout::known_header(&rows).is_none() && is_uniform(&rows[0]);
    if is_one_line {
        rows = rows[0].filled().map(|cell| Row { line: rows[0].line, cells: vec![cell.to_owned()] }).collect();
    }
    if rows.is_empty() {
        return Ok(UserList { table: Table::empty(), report: Vec::new() });
    }
    let layout = layout::find(&rows, column)?;
    let (mut users, mut skipped, mut questions) = (Vec::new(), Vec::new(), Vec::new());
    for (row, kind) in rows.iter().zip(classify(&rows, layout)) {
        match (kind, unclear) {
            (RowKind::User, _) | (RowKind::Unclear(_), Some(UnclearRows::Keep)) => users.push(row),
            (RowKind::Skipped(reason), _) | (RowKind::Unclear(reason), Some(UnclearRows::Skip)) => skipped.push((row, reason)),
            (RowKind::Unclear(reason), None) => questions.push((row, reason)),
        }
    }
    let is_own = layout.header.is_some_and(|index| is_own_export(&rows[index]));
    let mut table = Table { names: column_names(&rows, layout, &users), id_column: layout.column, delimiter, ..Table::empty() };
    let mut seen = HashSet::new();
    for row in &users {
        // In our own exports, the spaces around an ID are part of it.
        let id = cells::bare(row.cells.get(layout.column).filter(|_| is_own).map_or(row.cell(layout.column), String::as_str));
        check(&id, row)?;
        let mut cells: Vec<String> = (0..row.cells.len().max(layout.column + 1)).map(|column| cells::bare(row.cell(column))).collect();
        cells[layout.column] = id.clone();
        if seen.insert(id) {
            table.rows.push(cells);
            table.lines.push(row.line);
        } else {
            table.repeats.push(Row { line: row.line, cells });
        }
    }
    let ids = table.ids();
    if !questions.is_empty() {
        return Err(ListError::Rows(listed(&questions)));
    }
    let source = if is_one_line { "a single line".to_owned() } else { describe_column(&rows, layout) };
    let mut report = vec![summary(&ids, &source)];
    if column.is_none() {
        report.extend(layout::column_note(&rows, layout));
    }
    if users.len() > ids.len() {
        report.push(format!("ignored {}", count(users.len() - ids.len(), "duplicate")));
    }
    skipped.extend(fences.iter().map(|row| (row, "Markdown fence")));
    if !skipped.is_empty() {
        report.push(format!("skipped {}:\n{}", count(skipped.len(), "row"), listed(&skipped)));
    }
    report.extend(warnings(&ids, layout));
    Ok(UserList { table, report })
}

/// Whether all cells have the same shape, as in `u1, u2` but not in `u1,Ann Lee,pro`.
fn is_uniform(row: &Row) -> bool {
    let first = row.filled().next().map(cells::shape);
    row.filled().all(|cell| Some(cells::shape(cell)) == first)
}

fn check(id: &str, row: &Row) -> Result<(), ListError> {
    let cause = match id {
        _ if id.contains('\n') => "contains a line break; hint: check for a missing quote",
        _ if id.contains(char::REPLACEMENT_CHARACTER) => "is not UTF-8; hint: save the file as UTF-8",
        _ => return Ok(()),
    };
    Err(ListError::Invalid(format!("the ID on line {} {cause}", row.line)))
}

fn column_names(rows: &[Row], layout: Layout, users: &[&Row]) -> Vec<String> {
    let header = layout.header.map(|index| &rows[index]);
    let width = users.iter().copied().chain(header).map(|row| row.cells.len()).fold(layout.column + 1, usize::max);
    let name = |column: usize| match header.map(|header| header.cell(column)) {
        None if column == layout.column => ID_COLUMN_NAME.to_owned(),
        None | Some("") => format!("Column {}", column + 1),
        Some(name) => cells::bare(name),
    };
    (0..width).map(name).collect()
}

fn describe_column(rows: &[Row], layout: Layout) -> String {
    let name = layout.header.map(|index| format!(" ({:?})", rows[index].cell(layout.column)));
    format!("column {}{}", layout.column + 1, name.unwrap_or_default())
}

fn summary(ids: &[String], source: &str) -> String {
    let first: Vec<String> = ids.iter().take(SHOWN_IDS_MAX).map(|id| format!("{id:?}")).collect();
    let more = if ids.len() > SHOWN_IDS_MAX { ", …" } else { "" };
    let colon = if ids.is_empty() { "" } else { ": " };
    format!("read {} from {source}{colon}{}{more}", count(ids.len(), "user ID"), first.join(", "))
}

fn warnings(ids: &[String], layout: Layout) -> Vec<String> {
    let mut warnings = Vec::new();
    if let [first, rest @ ..] = ids
        && layout.header.is_none()
        && !rest.is_empty()
        && !cells::is_coded(first)
        && rest.iter().all(|id| cells::is_coded(id))
    {
        warnings.push(format!(
            "warning: {first:?} does not look like the other IDs, but is read as a user; hint: if it is a header, pass --column {first:?}"
        ));
    }
    if let Some(id) = ids.iter().find(|id| cells::is_shortened(id)) {
        warnings.push(format!(
            "warning: a spreadsheet has rounded some IDs, such as {id}; hint: format the column as text and export the original IDs again"
        ));
    }
    if let Some(id) = ids.iter().find(|id| cells::is_formatted_number(id)) {
        warnings.push(format!(
            "warning: some IDs look like formatted numbers, such as {id:?}, and are added as written; hint: export the column as text"
        ));
    }
    warnings
}

/// Lists rows with their reasons, one per line.
fn listed(rows: &[(&Row, &str)]) -> String {
    let mut lines: Vec<String> = rows.iter().take(SHOWN_ROWS_MAX).map(|(row, reason)| format!("  {} ({reason})", row.excerpt())).collect();
    if rows.len() > SHOWN_ROWS_MAX {
        lines.push(format!("  and {} more", rows.len() - SHOWN_ROWS_MAX));
    }
    lines.join("\n")
}

fn count(count: usize, noun: &str) -> String {
    crate::cli::output::count(count as u64, noun)
}
