//! Value parsers for keys, tokens, IDs and payloads. These values may start with a hyphen, so the parsers must tell
//! them apart from options.

use serde_json::value::RawValue;
use serde_json::{Map, Value};

use crate::config::Secret;

/// Parses a key or token and trims whitespace. An empty value is allowed, because a variable may be empty.
pub(super) fn secret(text: &str) -> Result<Secret, String> {
    let text = text.trim();
    if is_option(text) { Err(missing()) } else { Ok(Secret::new(text)) }
}

/// Parses an ID or another non-empty string.
pub(super) fn text(text: &str) -> Result<String, String> {
    match text {
        "" => Err("a value is required".to_owned()),
        _ if is_option(text) => Err(missing()),
        _ => Ok(text.to_owned()),
    }
}

/// Parses a JSON payload.
pub(super) fn payload(text: &str) -> Result<Box<RawValue>, String> {
    as_written(text).map_err(|error| format!("not JSON: {error}; hint: quote it, like '{{\"title\":\"Hello\"}}'"))
}

/// Parses a JSON object.
pub(super) fn object(text: &str) -> Result<Map<String, Value>, String> {
    const HINT: &str = r#"hint: write an object in single quotes, like '{"plan":"pro"}'"#;
    match serde_json::from_str(text) {
        Ok(Value::Object(object)) => Ok(object),
        Ok(_) => Err(format!("not a JSON object; {HINT}")),
        Err(error) => Err(format!("not JSON: {error}; {HINT}")),
    }
}

/// Minifies JSON while keeping field order and the digits of numbers. Order matters because a payload's first language
/// may be its default. Whitespace and `\u` escapes are removed because they would count against the payload size limit.
pub(super) fn as_written(text: &str) -> serde_json::Result<Box<RawValue>> {
    // Parsing into a `Value` catches errors that `RawValue` accepts.
    serde_json::from_str::<Value>(text)?;
    let (mut written, mut rest) = (String::with_capacity(text.len()), text);
    let is_kept = |sign: &char| !sign.is_ascii_whitespace();
    while let Some(begin) = rest.find('"') {
        written.extend(rest[..begin].chars().filter(is_kept));
        let mut strings = serde_json::Deserializer::from_str(&rest[begin..]).into_iter::<String>();
        written += &serde_json::to_string(&strings.next().expect("a string starts at the quote")?)?;
        rest = &rest[begin + strings.byte_offset()..];
    }
    written.extend(rest.chars().filter(is_kept));
    RawValue::from_string(written)
}

fn missing() -> String {
    "expected a value, found an option; hint: check for an empty shell variable".to_owned()
}

/// Whether the text looks like `--some-option`. Generated keys never do.
fn is_option(text: &str) -> bool {
    text.strip_prefix("--").is_some_and(|name| !name.is_empty() && name.bytes().all(|byte| byte.is_ascii_lowercase() || byte == b'-'))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn minified_json_keeps_order_and_digits() {
        let text = "{ \"b\" : \"a \\\" \\\\\" ,\n\t\"a\": [ 123456789012345678901, 1.0 ] }\r\n";
        assert_eq!(as_written(text).unwrap().get(), r#"{"b":"a \" \\","a":[123456789012345678901,1.0]}"#);
        assert_eq!(as_written(r#"{"b":"\u0436\n","a":1.0}"#).unwrap().get(), r#"{"b":"ж\n","a":1.0}"#);
        assert!(as_written("1 2").is_err() && as_written("").is_err());
    }
}
