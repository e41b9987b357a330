//! Writes CSV (RFC 4180) in which no cell is a formula, whether a spreadsheet splits it at commas, semicolons or tabs.
//!
//! A spreadsheet that does not split at commas sees our quotes in the middle of a field, where they have no effect.
//! Every semicolon, tab and line break in a cell then starts a new field, and quotes that follow it are removed. Tabs
//! are escaped like other control characters. The text after a semicolon or a line break is checked like the start of a
//! cell.

use std::collections::BTreeMap;

use bytes::Bytes;
use serde_json::value::RawValue;

use super::json::{is_unprintable, printable, push_escape};

/// Content type of CSV responses.
pub(crate) const CONTENT_TYPE: &str = "text/csv; charset=utf-8; header=present";
/// The characters that start a formula, with their full-width and small variants.
const FORMULA_SIGNS: [char; 12] =
    ['=', '+', '-', '@', '\u{ff1d}', '\u{ff0b}', '\u{ff0d}', '\u{ff20}', '\u{fe66}', '\u{fe62}', '\u{fe63}', '\u{fe6b}'];
/// The characters in a cell after which a spreadsheet may start a new field.
const FIELD_BREAKS: [char; 2] = [';', '\n'];

/// The content of one cell, safe to open in a spreadsheet and to print. The default is empty.
///
/// The first column must not hold negative numbers: without a split at commas, the whole row would start with a minus.
#[derive(Clone, Debug, Default)]
pub(crate) struct Cell(String);

impl Cell {
    /// Encodes a count or a time.
    pub(crate) fn number(number: impl Into<u64>) -> Cell {
        Cell(number.into().to_string())
    }

    /// Encodes text. Control characters become escapes such as `\u001b`, and an apostrophe precedes anything that could be a formula.
    pub(crate) fn text(text: &str) -> Cell {
        let escaped = escape_controls(text);
        let mut out = String::with_capacity(escaped.len());
        for field in escaped.split_inclusive(FIELD_BREAKS) {
            // Some spreadsheets also treat a leading carriage return as the start of a formula.
            if split_formula(field).is_some() || (out.is_empty() && field.starts_with('\r')) {
                out.push('\'');
            }
            out.push_str(field);
        }
        Cell(out)
    }

    /// Encodes JSON text. The cell is valid JSON with the same value and the same number literals.
    pub(crate) fn json(json: &[u8]) -> Cell {
        let Ok(value) = serde_json::from_slice::<&RawValue>(json) else { return Cell::text(&String::from_utf8_lossy(json)) };
        let json = printable(value.get().to_owned());
        if json.starts_with('-') {
            // The whole value is a number.
            return Cell(json);
        }
        let mut out = String::with_capacity(json.len());
        for field in json.split_inclusive(FIELD_BREAKS) {
            match split_formula(field) {
                // The sign is in a string, because only `,`, `:`, `]` or `}` can follow the end of one.
                Some((padding, sign, rest)) => {
                    out.push_str(padding);
                    push_escape(&mut out, sign);
                    out.push_str(rest);
                }
                None => out.push_str(field),
            }
        }
        Cell(out)
    }

    /// Encodes the named fields of a JSON object, one cell each. A missing field is empty.
    pub(crate) fn fields(object: &[u8], names: &[String]) -> Vec<Cell> {
        // Data can be any JSON value. Only an object has fields.
        let fields: BTreeMap<String, &RawValue> = serde_json::from_slice(object).unwrap_or_default();
        names.iter().map(|name| fields.get(name).map_or_else(Cell::default, |value| Cell::value(value))).collect()
    }

    /// Encodes an answer or an attribute. The items of a list are joined with commas, and `null` is empty.
    fn value(value: &RawValue) -> Cell {
        let json = value.get();
        let plain = |value: &RawValue| serde_json::from_str::<String>(value.get()).unwrap_or_else(|_| value.get().to_owned());
        let text = match serde_json::from_str::<Vec<&RawValue>>(json) {
            Ok(items) => items.into_iter().map(plain).collect::<Vec<_>>().join(", "),
            Err(_) if json == "null" => return Cell::default(),
            Err(_) if json.starts_with('"') => plain(value),
            Err(_) => return Cell::json(json.as_bytes()),
        };
        Cell::text_or_number(text)
    }

    /// Encodes text like [`Cell::text`], except that a negative number stays a number.
    pub(crate) fn text_or_number(text: String) -> Cell {
        if is_negative_number(&text) { Cell(text) } else { Cell::text(&text) }
    }

    /// Encodes text like [`Cell::text`], except for a sign with digits and punctuation, which cannot call a function.
    pub(crate) fn text_or_phone_number(text: &str) -> Cell {
        let rest = text.strip_prefix(['+', '-']).filter(|rest| rest.contains(|c: char| c.is_ascii_digit()));
        let is_number = rest.is_some_and(|rest| {
            rest.chars().all(|c| c.is_ascii_digit() || " \u{a0}().,/-".contains(c))
                && rest.split(',').skip(1).all(|decimals| decimals.starts_with(|c: char| c.is_ascii_digit()))
        });
        if is_number { Cell(text.to_owned()) } else { Cell::text(text) }
    }

    /// Adds the protection for a file with semicolons, in which every comma may start a field.
    pub(crate) fn protected_after_commas(self) -> Cell {
        let protect = |(index, field)| if index > 0 && split_formula(field).is_some() { ["'", field] } else { ["", field] };
        Cell(self.0.split_inclusive(',').enumerate().flat_map(protect).collect())
    }
}

/// Encodes rows of cells.
pub(crate) fn encode<R: IntoIterator<Item = Cell>>(rows: impl IntoIterator<Item = R>) -> Bytes {
    encode_with(',', rows)
}

/// Encodes rows of cells with commas or semicolons between them.
pub(crate) fn encode_with<R: IntoIterator<Item = Cell>>(delimiter: char, rows: impl IntoIterator<Item = R>) -> Bytes {
    let mut out = String::new();
    for row in rows {
        for (index, Cell(cell)) in row.into_iter().enumerate() {
            if index > 0 {
                out.push(delimiter);
            }
            // Quoting semicolons keeps the columns aligned in spreadsheets that split at both characters.
            if cell.contains([',', ';', '"', '\r', '\n']) {
                out.extend(["\"", cell.replace('"', "\"\"").as_str(), "\""]);
            } else {
                out.push_str(&cell);
            }
        }
        out.push_str("\r\n");
    }
    out.into()
}

/// Escapes all unprintable characters except line breaks. A lone carriage return would overwrite a terminal's line.
fn escape_controls(text: &str) -> String {
    let mut out = String::with_capacity(text.len());
    for (index, c) in text.char_indices() {
        if !is_unprintable(c) || c == '\n' || text[index..].starts_with("\r\n") {
            out.push(c);
        } else {
            push_escape(&mut out, c);
        }
    }
    out
}

/// Returns whether a spreadsheet could read the field as a formula.
pub(crate) fn may_be_formula(field: &str) -> bool {
    split_formula(field).is_some()
}

/// If a field could be a formula, returns the text before its sign, the sign, and the text after it.
fn split_formula(field: &str) -> Option<(&str, char, &str)> {
    let is_padding = |c: char| c.is_whitespace() || matches!(c, '"' | '\u{200b}'..='\u{200f}' | '\u{2060}' | '\u{feff}');
    let (index, sign) = field.char_indices().find(|(_, c)| !is_padding(*c))?;
    FORMULA_SIGNS.contains(&sign).then(|| (&field[..index], sign, &field[index + sign.len_utf8()..]))
}

/// Returns whether a spreadsheet reads the text as a negative number. Text with a leading plus is usually a phone
/// number, which must stay text.
fn is_negative_number(text: &str) -> bool {
    text.starts_with('-') && text.parse::<f64>().is_ok_and(f64::is_finite)
}

#[cfg(test)]
mod tests;
