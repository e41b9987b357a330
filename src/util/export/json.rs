//! Writes JSON on one line and without raw control characters. The value is unchanged.

use std::fmt::Write as _;

use bytes::Bytes;
use serde::Serialize;

/// Returns whether a character can control a terminal, end a line, or reorder the text around it.
pub(super) fn is_unprintable(c: char) -> bool {
    c.is_control() || matches!(c, '\u{2028}'..='\u{202e}' | '\u{2066}'..='\u{2069}')
}

/// Appends the JSON escape of a character in the Basic Multilingual Plane.
pub(super) fn push_escape(out: &mut String, c: char) {
    write!(out, "\\u{:04x}", u32::from(c)).expect("writing to a string cannot fail");
}

/// Removes the unprintable characters from valid JSON. User data is embedded verbatim and can contain them.
pub(super) fn printable(json: String) -> String {
    if !json.contains(is_unprintable) {
        return json;
    }
    let mut out = String::with_capacity(json.len() + 16);
    for c in json.chars() {
        match c {
            // Valid JSON has these three only between tokens, and the other unprintable characters only in strings.
            '\t' | '\n' | '\r' => out.push(' '),
            c if is_unprintable(c) => push_escape(&mut out, c),
            c => out.push(c),
        }
    }
    out
}

/// Serializes a value on one line, without a line break at the end.
pub(crate) fn line(value: &impl Serialize) -> String {
    printable(serde_json::to_string(value).expect("strings and numbers always serialize"))
}

/// Serializes values as NDJSON.
pub(crate) fn lines<T: Serialize>(values: impl IntoIterator<Item = T>) -> Bytes {
    values.into_iter().map(|value| line(&value) + "\n").collect::<String>().into()
}

#[cfg(test)]
mod tests {
    use serde_json::value::RawValue;
    use serde_json::{Value, json};

    use super::*;

    #[test]
    fn control_characters_are_escaped_losslessly() {
        let text: String = ('\0'..='\u{a0}').chain('\u{2020}'..='\u{2070}').flat_map(|c| ['\\', c]).collect();
        let value = json!({text.clone(): [text]});
        let line = line(&value);
        assert!(!line.contains(is_unprintable), "{line:?}");
        assert_eq!(serde_json::from_str::<Value>(&line).unwrap(), value);
    }

    #[test]
    fn embedded_json_keeps_its_literals_on_one_line() {
        let raw = RawValue::from_string("{\r\n\t\"n\": -1.50E+3,\n\"s\": \"ü\u{9b}2J\u{202e}\u{7f}\"}".to_owned()).unwrap();
        assert_eq!(lines([raw]), "{   \"n\": -1.50E+3, \"s\": \"ü\\u009b2J\\u202e\\u007f\"}\n");
    }
}
