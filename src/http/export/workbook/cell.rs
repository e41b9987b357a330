//! The typed cells of a workbook, and the type that each JSON value gets.

use serde_json::value::RawValue;

/// Excel keeps 15 digits. A number with more digits before its point is probably an ID, so it stays text.
const NUMBER_LIMIT: f64 = 1e15;

/// The content of one cell. No cell is a formula.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) enum Cell {
    #[default]
    Empty,
    Text(String),
    Number(f64),
    Flag(bool),
    /// Milliseconds since the Unix epoch. The cell has the time in UTC, in whole seconds.
    Time(u64),
}

impl Cell {
    pub(crate) fn text(text: &str) -> Cell {
        Cell::Text(text.to_owned())
    }

    /// Returns a number if the text is a JSON number that Excel does not round. `00123` and `+49` are not JSON numbers.
    pub(crate) fn number_or_text(text: String) -> Cell {
        match serde_json::from_str::<f64>(&text) {
            Ok(number) if number.abs() < NUMBER_LIMIT => Cell::Number(number),
            _ => Cell::Text(text),
        }
    }

    /// Converts an answer or an attribute. A string is always text, and an object is JSON text.
    pub(crate) fn json(value: &RawValue) -> Cell {
        Cell::labelled(value, |_| None)
    }

    /// Like [`Cell::json`], but a value or a list's item that has a label is replaced by it.
    ///
    /// A list has one item per line, because an item can contain any punctuation.
    pub(crate) fn labelled<'a>(value: &RawValue, label_of: impl Fn(&str) -> Option<&'a str>) -> Cell {
        if let Ok(items) = serde_json::from_str::<Vec<&RawValue>>(value.get()) {
            let line = |text: String| label_of(&text).unwrap_or(&text).replace(['\r', '\n'], " ");
            return Cell::Text(items.into_iter().map(unquoted).map(line).collect::<Vec<_>>().join("\n"));
        }
        let text = unquoted(value);
        if let Some(label) = label_of(&text) {
            return Cell::text(label);
        }
        match value.get() {
            "null" => Cell::Empty,
            "true" => Cell::Flag(true),
            "false" => Cell::Flag(false),
            json if json.starts_with('"') => Cell::Text(text),
            _ => Cell::number_or_text(text),
        }
    }
}

/// Returns the content of a string, and any other value as it was sent.
fn unquoted(value: &RawValue) -> String {
    serde_json::from_str(value.get()).unwrap_or_else(|_| value.get().to_owned())
}
