//! Extracts the rows that are users from the text of a list.

use std::collections::HashSet;

use smol_str::SmolStr;

use super::classify::{RowKind, TITLE_OR_HEADER, classify};
use super::file_end::FileEnd;
use super::layout::{self, EVERY_COLUMN, Layout, is_own_export};
use super::question::Choice;
use super::rows::{self, Row, SizeLimits};
use super::text::Text;
use super::{Answers, ListError, Question, Report, Topic, UserRow, cells, count, footer, headings, ids, quoted};

/// How many skipped or unclear rows a message shows.
const SHOWN_ROWS_MAX: usize = 10;
/// As many as a spreadsheet has.
const COLUMNS_MAX: usize = 16_384;
/// The name of the ID column in a list without a header.
const ID_COLUMN_NAME: &str = "user";

/// The rows of a list that are users.
#[derive(Debug)]
pub(crate) struct Table {
    /// The name of each column, from the header if it has one.
    pub names: Vec<String>,
    pub id_column: usize,
    pub delimiter: char,
    /// An ID can have several rows.
    pub(super) rows: Vec<Row>,
    /// The cells of the header, without blank ones at its end. Empty if there is no header.
    pub(super) header: Vec<String>,
    /// The line of the first row below the header that was left out, although it may stand for a user.
    pub doubtful_line: Option<usize>,
    /// The line of the header.
    pub(super) header_line: Option<usize>,
    /// Describes where the IDs are, such as `column 2 ("user_id")`.
    pub(super) source: String,
    pub(super) end: FileEnd,
}

impl Table {
    /// Returns a table of IDs that has no rows.
    pub(crate) fn empty() -> Table {
        let names = vec![ID_COLUMN_NAME.to_owned()];
        Table {
            names,
            id_column: 0,
            delimiter: ',',
            rows: Vec::new(),
            header: Vec::new(),
            doubtful_line: None,
            header_line: None,
            source: "the list".to_owned(),
            end: FileEnd::LineBreak,
        }
    }

    pub(crate) fn has_header(&self) -> bool {
        self.header_line.is_some()
    }

    /// Returns the only ID if it is a word like `user`, which may also be the header of a list without rows.
    pub(crate) fn possible_lone_header(&self) -> Option<&str> {
        let [row] = self.rows.as_slice() else { return None };
        let id = self.id(row);
        (!self.has_header() && headings::rank(id).is_some()).then_some(id)
    }

    pub(super) fn id<'a>(&self, row: &'a Row) -> &'a str {
        // In our own exports, the spaces around an ID are part of it.
        row.cells.get(self.id_column).map_or("", SmolStr::as_str)
    }

    /// Returns the first row of each ID.
    pub(super) fn distinct_users(&self) -> Vec<UserRow> {
        let mut seen = HashSet::new();
        let first_rows = self.rows.iter().enumerate().filter(|(_, row)| seen.insert(self.id(row)));
        first_rows.map(|(row, _)| UserRow { row, at: None }).collect()
    }

    /// Asks for the encoding if any cell or header could not be decoded.
    pub(super) fn check_all_cells(&self, text: &Text<'_>) -> Result<(), ListError> {
        for row in &self.rows {
            row.trimmed().try_for_each(|cell| text.check(row.line, cell))?;
        }
        match self.header_line {
            Some(line) => self.names.iter().try_for_each(|name| text.check(line, name)),
            None => Ok(()),
        }
    }
}

pub(super) fn read(text: &Text<'_>, answers: &Answers, limits: SizeLimits, report: &mut Report) -> Result<Table, ListError> {
    let (mut rows, delimiter) = rows::parse(&text.content, limits)?;
    rows.retain(|row| !cells::is_fence(row.cell(0)));
    if rows.is_empty() {
        return Ok(Table::empty());
    }
    let is_every_cell = match answers.column.as_deref() {
        Some(choice) => choice.eq_ignore_ascii_case(EVERY_COLUMN),
        None => is_line_of_ids(&rows),
    };
    if is_every_cell {
        rows = one_row_per_cell(&rows, limits)?;
    }
    if let Some(row) = rows.iter().find(|row| row.cells.len() > COLUMNS_MAX) {
        return Err(ListError::Invalid(format!("line {} has more than {COLUMNS_MAX} cells; hint: put one ID on each line", row.line)));
    }
    let layout = find_layout(&rows, answers.column.as_deref().filter(|_| !is_every_cell), text, report)?;
    check_later_headers(&rows, layout)?;
    clean_cells(&mut rows, layout);

    let kinds = classify(&rows, layout);
    let is_user = |kind: RowKind| kind.is_user(answers.unclear_rows);
    for (row, _) in rows.iter().zip(&kinds).filter(|(_, kind)| is_user(**kind)) {
        check_id(row, layout.column, text)?;
    }
    if answers.unclear_rows.is_none() && kinds.iter().any(|kind| matches!(kind, RowKind::Unclear(_))) {
        let (_, unclear) = list_rows(&rows, &kinds, |kind| matches!(kind, RowKind::Unclear(_)));
        let choices = vec![Choice::new("skip", "Leave them out"), Choice::new("keep", "Use them as they are written")];
        return Err(Question::new(Topic::UnclearRows, format!("cannot tell whether these rows are users:{unclear}"), choices).into());
    }
    footer::check_row_counts(&rows, &kinds, answers.unclear_rows)?;
    let (skipped_count, skipped) = list_rows(&rows, &kinds, |kind| !is_user(kind));
    // A header alone needs no mention.
    if skipped_count > usize::from(layout.header.is_some()) {
        report.notes.push(format!("skipped {}:{skipped}", count(skipped_count as u64, "row")));
    }

    // The last title that the user has skipped is the header, although none of its names is known.
    let unknown_header = kinds.iter().rposition(|kind| *kind == RowKind::Unclear(TITLE_OR_HEADER) && !is_user(*kind));
    let unknown_header = unknown_header.filter(|index| rows[*index].filled().count() >= layout::typical_width(&rows).max(2));
    let header = layout.header.or(unknown_header).map(|index| &rows[index]);
    let width = rows.iter().zip(&kinds).filter(|(_, kind)| is_user(**kind)).map(|(row, _)| row.cells.len()).max().unwrap_or(0);
    let mut table = Table {
        names: column_names(header, layout.column, width),
        id_column: layout.column,
        delimiter: char::from(delimiter),
        rows: Vec::new(),
        header: header.into_iter().flat_map(Row::trimmed).map(str::to_owned).collect(),
        doubtful_line: rows.iter().zip(&kinds).find(|(_, kind)| kind.is_doubtful(answers.unclear_rows)).map(|(row, _)| row.line),
        header_line: header.map(|row| row.line),
        source: if is_every_cell { "every cell".to_owned() } else { describe_column(header, layout.column) },
        end: FileEnd::of(text, &rows, &kinds, header, answers.unclear_rows),
    };
    table.rows = rows.into_iter().zip(kinds).filter(|(_, kind)| is_user(*kind)).map(|(row, _)| row).collect();
    report.notes.extend(note_on_first_id(&table));
    Ok(table)
}

/// Whether the list is one line of cells that have the same shape, as in `u1, u2` but not in `u1,Ann Lee,pro`.
fn is_line_of_ids(rows: &[Row]) -> bool {
    let [row] = rows else { return false };
    let mut shapes = row.filled().map(|cell| cells::shape(ids::extract(cell)));
    let first = shapes.next();
    row.cells.len() > 1 && shapes.all(|shape| Some(shape) == first) && layout::known_header(rows).is_none()
}

fn one_row_per_cell(rows: &[Row], limits: SizeLimits) -> Result<Vec<Row>, ListError> {
    let cell_count = rows.iter().flat_map(Row::filled).count();
    limits.check(cell_count, cell_count)?;
    let new_row = |line: usize, cell: &str| Row { line, cells: Box::new([SmolStr::new(cell)]), written_count: 1 };
    Ok(rows.iter().flat_map(|row| row.filled().map(move |cell| new_row(row.line, cell))).collect())
}

fn find_layout(rows: &[Row], choice: Option<&str>, text: &Text<'_>, report: &mut Report) -> Result<Layout, ListError> {
    let layout = layout::find(rows, choice).or_else(|error| {
        // The header may be a known one in its real encoding.
        let header = &rows[layout::known_header(rows).unwrap_or(0)];
        if !header.filled().any(cells::looks_like_id) {
            header.filled().try_for_each(|cell| text.check(header.line, cell))?;
        }
        Err(error)
    })?;
    if choice.is_none()
        && let Some(question) = layout::other_columns_question(rows, layout)
    {
        if layout.header.is_none() {
            report.notes.push("the table has no header, so column 1 is used".to_owned());
        }
        report.assumptions.push(question.answered((layout.column + 1).to_string()));
    }
    Ok(layout)
}

/// Rejects exports that were joined although their columns are in different orders.
fn check_later_headers(rows: &[Row], layout: Layout) -> Result<(), ListError> {
    let Some(index) = layout.header else { return Ok(()) };
    let header = &rows[index];
    let id_name = header.cell(layout.column);
    let names: HashSet<&str> = header.filled().collect();
    let is_reordered_header = |row: &&Row| {
        let has_moved_name = || row.trimmed().enumerate().any(|(column, cell)| names.contains(cell) && cell != header.cell(column));
        names.contains(row.cell(layout.column)) && row.trimmed().any(|cell| cell == id_name) && has_moved_name()
    };
    match rows[index + 1..].iter().find(is_reordered_header) {
        Some(row) => Err(ListError::Invalid(format!(
            "line {} is a header with another order of the columns; hint: put each export in its own file",
            row.line
        ))),
        None => Ok(()),
    }
}

/// Removes the protection against formulas from every cell, and whatever surrounds an ID.
fn clean_cells(rows: &mut [Row], layout: Layout) {
    let is_own = layout.header.is_some_and(|index| is_own_export(&rows[index]));
    for (index, row) in rows.iter_mut().enumerate() {
        let is_data = layout.header.is_none_or(|header| index > header);
        for (column, cell) in row.cells.iter_mut().enumerate() {
            if is_data && column == layout.column && !is_own {
                *cell = SmolStr::new(ids::extract(cell));
            }
            if cell.contains('\'') {
                *cell = SmolStr::new(cells::without_formula_guard(if is_own { cell.as_str() } else { cells::trim(cell) }));
            }
        }
    }
}

fn check_id(row: &Row, column: usize, text: &Text<'_>) -> Result<(), ListError> {
    let id = row.cell(column);
    if id.contains('\n') {
        return Err(ListError::Invalid(format!("the ID on line {} contains a line break; hint: check for a missing quote", row.line)));
    }
    text.check(row.line, id)
}

/// Counts the rows of some kinds, and lists the first ones with their reasons, each on a new line.
fn list_rows(rows: &[Row], kinds: &[RowKind], is_listed: impl Fn(RowKind) -> bool) -> (usize, String) {
    let (mut row_count, mut lines) = (0, String::new());
    for (row, kind) in rows.iter().zip(kinds).filter(|(_, kind)| is_listed(**kind)) {
        row_count += 1;
        if let RowKind::Skipped(reason) | RowKind::Unclear(reason) = kind
            && row_count <= SHOWN_ROWS_MAX
        {
            lines += &format!("\n  {} ({reason})", row.excerpt());
        }
    }
    if row_count > SHOWN_ROWS_MAX {
        lines += &format!("\n  and {} more", row_count - SHOWN_ROWS_MAX);
    }
    (row_count, lines)
}

fn column_names(header: Option<&Row>, id_column: usize, width: usize) -> Vec<String> {
    let width = width.max(id_column + 1).max(header.map_or(0, |row| row.cells.len()));
    let name = |column: usize| match header.map(|header| header.cell(column)) {
        None if column == id_column => ID_COLUMN_NAME.to_owned(),
        None | Some("") => format!("Column {}", column + 1),
        Some(name) => name.to_owned(),
    };
    (0..width).map(name).collect()
}

fn describe_column(header: Option<&Row>, column: usize) -> String {
    match header {
        Some(header) => format!("column {} ({})", column + 1, quoted(header.cell(column))),
        None => format!("column {}", column + 1),
    }
}

/// A user such as `admin` often precedes numeric IDs, so this is no question. An unknown header looks the same.
fn note_on_first_id(table: &Table) -> Option<String> {
    let (first, rest) = table.rows.split_first()?;
    let first = table.id(first);
    let stands_out = !rest.is_empty() && !cells::is_coded(first) && rest.iter().all(|row| cells::is_coded(table.id(row)));
    (table.header_line.is_none() && stands_out)
        .then(|| format!("{} does not look like the other IDs, but is read as a user", quoted(first)))
}
