//! Splits delimited text into rows.

use csv::{ReaderBuilder, StringRecord};
use smol_str::SmolStr;

use super::{ListError, cells, headings, quoted};

/// How many lines are sampled to detect the delimiter.
const SAMPLE_LINES: usize = 1_000;

/// Limits on a list, which bound the memory that reading it takes.
#[derive(Clone, Copy, Debug)]
pub(crate) struct SizeLimits {
    pub rows_max: usize,
    pub cells_max: usize,
}

impl SizeLimits {
    pub(crate) const NONE: SizeLimits = SizeLimits { rows_max: usize::MAX, cells_max: usize::MAX };

    pub(super) fn check(self, row_count: usize, cell_count: usize) -> Result<(), ListError> {
        if row_count <= self.rows_max && cell_count <= self.cells_max {
            return Ok(());
        }
        let SizeLimits { rows_max, cells_max } = self;
        Err(ListError::Invalid(format!(
            "the list has more than {rows_max} rows or {cells_max} cells; hint: split it, or use the command line"
        )))
    }
}

/// A row with at least one cell that is not blank.
#[derive(Debug)]
pub(super) struct Row {
    /// The line on which the row starts, counted from 1.
    pub line: usize,
    /// The unquoted cells, without blank ones at the end.
    pub cells: Box<[SmolStr]>,
    /// The number of cells in the file, including blank ones at the end.
    pub written_count: usize,
}

impl Row {
    /// Returns a trimmed cell, which is empty if the row is shorter.
    pub(super) fn cell(&self, column: usize) -> &str {
        self.cells.get(column).map_or("", |cell| cells::trim(cell))
    }

    pub(super) fn trimmed(&self) -> impl Iterator<Item = &str> {
        self.cells.iter().map(|cell| cells::trim(cell))
    }

    pub(super) fn filled(&self) -> impl Iterator<Item = &str> {
        self.trimmed().filter(|cell| !cell.is_empty())
    }

    /// Formats the start of the row for a message.
    pub(super) fn excerpt(&self) -> String {
        format!("line {}: {}", self.line, quoted(&self.filled().collect::<Vec<_>>().join(", ")))
    }
}

/// Returns the cells of each column that are not empty. It visits each cell once, whereas a search of all rows for each
/// column would take minutes if one row is very wide.
pub(super) fn filled_cells_by_column(rows: &[Row], columns_max: usize) -> Vec<Vec<&str>> {
    let mut columns: Vec<Vec<&str>> = Vec::new();
    for row in rows {
        for (index, cell) in row.trimmed().take(columns_max).enumerate().filter(|(_, cell)| !cell.is_empty()) {
            if index >= columns.len() {
                columns.resize_with(index + 1, Vec::new);
            }
            columns[index].push(cell);
        }
    }
    columns
}

/// Returns the rows and their delimiter.
pub(super) fn parse(text: &str, limits: SizeLimits) -> Result<(Vec<Row>, u8), ListError> {
    if let Some(hint) = hint_for_other_format(text) {
        return Err(ListError::Invalid(hint.to_owned()));
    }
    let first_line = text.lines().next().unwrap_or_default();
    let (delimiter, table) = match declared_delimiter(first_line) {
        Some(delimiter) => (delimiter, &text[first_line.len()..]),
        None => (detected_delimiter(text), text),
    };
    let mut table = without_spaces_before_quotes(table, delimiter);
    // `has_unclosed_quote` needs a line break after the last line too.
    if !table.ends_with('\n') {
        table.push('\n');
    }
    let mut reader = ReaderBuilder::new().delimiter(delimiter).has_headers(false).flexible(true).from_reader(table.as_bytes());
    let (mut rows, mut record) = (Vec::new(), StringRecord::new());
    let (mut start, mut line, mut cell_count) = (0, 1, 0);
    while reader.read_record(&mut record).map_err(|error| ListError::Invalid(format!("the file is not CSV: {error}")))? {
        let end = reader.position().byte() as usize;
        let source = &table[start..end];
        let first_line = line + source.bytes().take_while(|byte| *byte == b'\n').count();
        if has_unclosed_quote(&record, source) {
            let hint = "check that the file is complete, and write a quote inside a cell as \"\"";
            return Err(ListError::Invalid(format!("line {first_line} has an unclosed quote; hint: {hint}")));
        }
        let width = record.len() - record.iter().rev().take_while(|cell| cells::trim(cell).is_empty()).count();
        if width > 0 {
            cell_count += width;
            limits.check(rows.len() + 1, cell_count)?;
            let cells = record.iter().take(width).map(|cell| SmolStr::new(cells::without_text_formula(cell))).collect();
            rows.push(Row { line: first_line, cells, written_count: record.len() });
        }
        line += source.matches('\n').count();
        start = end;
    }
    Ok((rows, delimiter))
}

fn hint_for_other_format(text: &str) -> Option<&'static str> {
    let start: String = text.chars().filter(|c| !c.is_whitespace()).take(8).collect::<String>().to_lowercase();
    let starts_with = |prefixes: &[&str]| prefixes.iter().any(|prefix| start.starts_with(prefix));
    if starts_with(&["{\"", "[\"", "[{"]) {
        Some("the file is JSON; hint: use CSV, or one ID per line, as `jq -r .user` prints them")
    } else if starts_with(&["<?xml", "<!doc", "<html", "<table", "{\\rtf", "%pdf-"]) {
        Some("the file is a document and not a list; hint: save it as CSV or plain text")
    } else {
        None
    }
}

/// The `csv` crate accepts an unclosed quote, and then reads the following rows as one cell. Unlike a real cell with a
/// line break, that one is not quoted correctly in the source.
fn has_unclosed_quote(record: &StringRecord, mut source: &str) -> bool {
    for cell in record.iter().filter(|cell| cell.contains('\n')) {
        match source.split_once(&format!("\"{}\"", cell.replace('"', "\"\""))) {
            Some((_, rest)) => source = rest,
            None => return true,
        }
    }
    false
}

/// Changes `Ann, "Lee, Inc."` to `Ann,"Lee, Inc."`, because a quote only counts at the very start of a cell.
fn without_spaces_before_quotes(text: &str, delimiter: u8) -> String {
    let mut result = String::with_capacity(text.len());
    for (index, part) in text.split('"').enumerate() {
        if index > 0 {
            result.push('"');
        }
        let is_outside_quotes = index % 2 == 0;
        let trimmed = part.trim_end_matches(' ');
        let starts_cell = trimmed.ends_with([char::from(delimiter), '\n']) || (index == 0 && trimmed.is_empty());
        result.push_str(if is_outside_quotes && starts_cell { trimmed } else { part });
    }
    result
}

/// Reads the `sep=;` line with which some programs start a file.
fn declared_delimiter(line: &str) -> Option<u8> {
    match line.trim_matches('"').to_ascii_lowercase().strip_prefix("sep=")?.as_bytes() {
        // A spreadsheet that saves the file again pads the line with delimiters.
        [delimiter, padding @ ..] if delimiter.is_ascii() && padding.iter().all(|byte| b",;\t ".contains(byte)) => Some(*delimiter),
        _ => None,
    }
}

/// Picks the delimiter that splits the most lines, because a cell may contain the others.
fn detected_delimiter(text: &str) -> u8 {
    let sample: String = text.split_inclusive('\n').take(SAMPLE_LINES).collect();
    let unquoted: String = sample.split('"').step_by(2).collect();
    // IDs such as `auth0|17` contain bars, so a bar only counts if it sets off a header.
    let has_bars = unquoted.lines().any(|line| line.contains('|') && line.split('|').any(headings::is_unmistakable));
    let candidates = b",;\t".iter().copied().chain(has_bars.then_some(b'|'));
    candidates.max_by_key(|delimiter| unquoted.lines().filter(|line| line.as_bytes().contains(delimiter)).count()).unwrap_or(b',')
}
