//! Splits delimited text into rows. Unlike the `csv` crate, it reports an unclosed quote, which would swallow rows.

use super::ListError;
use super::headings;

/// How many lines are sampled to detect the delimiter.
const SAMPLE_LINES: usize = 1_000;

/// A row with at least one cell that is not blank.
#[derive(Debug)]
pub(super) struct Row {
    /// The line on which the row starts, counted from 1.
    pub(super) line: usize,
    /// The unquoted cells, without blank ones at the end.
    pub(super) cells: Vec<String>,
}

impl Row {
    /// Returns a trimmed cell, which is empty if the row is shorter.
    pub(super) fn cell(&self, column: usize) -> &str {
        self.cells.get(column).map_or("", |cell| cell.trim())
    }

    pub(super) fn trimmed(&self) -> impl Iterator<Item = &str> {
        self.cells.iter().map(|cell| cell.trim())
    }

    pub(super) fn filled(&self) -> impl Iterator<Item = &str> {
        self.trimmed().filter(|cell| !cell.is_empty())
    }

    /// Formats the start of the row for a message.
    pub(super) fn excerpt(&self) -> String {
        let text: String = self.filled().collect::<Vec<_>>().join(", ").chars().take(60).collect();
        format!("line {}: {text:?}", self.line)
    }
}

/// Returns the cells of each column that are not empty. It visits each cell once, whereas a search of all rows for each
/// column would take minutes if one row is very wide.
pub(super) fn filled_cells_by_column<'a>(rows: impl Iterator<Item = impl Iterator<Item = &'a str>>) -> Vec<Vec<&'a str>> {
    let mut columns: Vec<Vec<&str>> = Vec::new();
    for row in rows {
        for (index, cell) in row.enumerate().filter(|(_, cell)| !cell.is_empty()) {
            if index >= columns.len() {
                columns.resize_with(index + 1, Vec::new);
            }
            columns[index].push(cell);
        }
    }
    columns
}

/// Returns the rows and their delimiter.
pub(super) fn parse(text: &str) -> Result<(Vec<Row>, char), ListError> {
    let text = with_decimal_points(&text.trim_start_matches('\u{feff}').replace("\r\n", "\n").replace('\r', "\n"));
    let (first, after_first) = text.split_once('\n').unwrap_or((&text, ""));
    let (delimiter, mut rest, mut line) = match declared_delimiter(first) {
        Some(delimiter) => (delimiter, after_first, 2),
        None => (detected_delimiter(&text), text.as_str(), 1),
    };
    let mut rows = Vec::new();
    while !rest.is_empty() {
        let mut row = Row { line, cells: Vec::new() };
        loop {
            let (cell, after) = split_cell(rest, delimiter).ok_or_else(|| {
                ListError::Invalid(format!("line {line} has an unclosed quote; hint: close it, and write a quote inside a cell as \"\""))
            })?;
            line += cell.matches('\n').count();
            // Concatenated files have a byte order mark in the middle.
            row.cells.push(cell.trim_start_matches('\u{feff}').to_owned());
            rest = after.get(1..).unwrap_or("");
            if !after.starts_with(delimiter) {
                break;
            }
        }
        line += 1;
        if let Some(last) = row.cells.iter().rposition(|cell| !cell.trim().is_empty()) {
            row.cells.truncate(last + 1);
            rows.push(row);
        }
    }
    Ok((rows, delimiter))
}

/// Returns the first cell, and the text from the delimiter or line break that ends it.
fn split_cell(text: &str, delimiter: char) -> Option<(String, &str)> {
    let is_padding = |c: char| c == ' ' && c != delimiter;
    let Some(quoted) = text.trim_start_matches(is_padding).strip_prefix('"') else {
        let (cell, rest) = text.split_at(text.find([delimiter, '\n']).unwrap_or(text.len()));
        return Some((cell.to_owned(), rest));
    };
    let mut end = quoted.find('"')?;
    while quoted[end + 1..].starts_with('"') {
        end += 2 + quoted[end + 2..].find('"')?;
    }
    let rest = quoted[end + 1..].trim_start_matches(is_padding);
    (rest.is_empty() || rest.starts_with([delimiter, '\n'])).then(|| (quoted[..end].replace("\"\"", "\""), rest))
}

/// Reads the `sep=;` line with which some programs start a file.
fn declared_delimiter(line: &str) -> Option<char> {
    match line.trim_matches('"').to_ascii_lowercase().strip_prefix("sep=")?.as_bytes() {
        // A spreadsheet that saves the file again pads the line with delimiters.
        [delimiter, padding @ ..] if padding.iter().all(|byte| b",;\t ".contains(byte)) => Some(char::from(*delimiter)),
        _ => None,
    }
}

/// Picks the delimiter that splits the most lines, because a cell may contain the others.
fn detected_delimiter(text: &str) -> char {
    let sample: String = text.split_inclusive('\n').take(SAMPLE_LINES).collect();
    let unquoted: String = sample.split('"').step_by(2).collect();
    // IDs such as `auth0|17` contain bars, so a bar only counts if it sets off a header.
    let has_bars = unquoted.lines().any(|line| line.contains('|') && line.split('|').any(headings::is_unmistakable));
    let candidates = [',', ';', '\t'].into_iter().chain(has_bars.then_some('|'));
    let counted = candidates.map(|delimiter| (unquoted.lines().filter(|line| line.contains(delimiter)).count(), delimiter));
    counted.max_by_key(|(count, _)| *count).map_or(',', |(_, delimiter)| delimiter)
}

/// Replaces the decimal comma in numbers like `1,23457E+12` with a point, so that it is not read as a delimiter.
fn with_decimal_points(text: &str) -> String {
    let bytes = text.as_bytes();
    let is_decimal = |at: usize| {
        let (before, behind) = (&bytes[..at], &bytes[at + 1..]);
        let is_one_digit = match before {
            [.., other, digit] => digit.is_ascii_digit() && !other.is_ascii_alphanumeric() && *other != b'_',
            [digit] => digit.is_ascii_digit(),
            [] => false,
        };
        let digit_count = behind.iter().take_while(|byte| byte.is_ascii_digit()).count();
        is_one_digit && digit_count > 0 && matches!(&behind[digit_count..], [b'E', b'+', power, ..] if power.is_ascii_digit())
    };
    text.char_indices().map(|(at, sign)| if sign == ',' && is_decimal(at) { '.' } else { sign }).collect()
}
