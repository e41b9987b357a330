//! Value parsers for keys, tokens, IDs and payloads. These values may start with a hyphen, so the parsers must tell
//! them apart from options.

use serde_json::value::RawValue;
use serde_json::{Map, Value};

use super::escape;
use crate::config::Secret;
use crate::util::json_text::{RepeatedKey, minified};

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

/// Parses a condition or a setting. The node cannot report a repeated key, because the map has dropped it.
pub(super) fn object(text: &str) -> Result<Map<String, Value>, String> {
    const HINT: &str = r#"hint: keep only one, or give each test of a condition its own object, as in {"$and":[{…},{…}]}"#;
    let object = user_data(text)?;
    match RepeatedKey::find(text) {
        Some(repeated) => Err(format!("`{}` appears more than once; {HINT}", escape::line(&repeated.path()[1..]))),
        None => Ok(object),
    }
}

/// Parses a JSON object of attributes or event properties.
pub(super) fn user_data(text: &str) -> Result<Map<String, Value>, String> {
    const HINT: &str = r#"hint: write an object in single quotes, like '{"plan":"pro"}'"#;
    match serde_json::from_str(text) {
        Ok(Value::Object(object)) => Ok(object),
        Ok(_) => Err(format!("not a JSON object; {HINT}")),
        Err(error) => Err(format!("not JSON: {error}; {HINT}")),
    }
}

/// Validates and minifies JSON.
pub(super) fn as_written(text: &str) -> serde_json::Result<Box<RawValue>> {
    // Parsing into a `Value` catches errors that `RawValue` accepts.
    serde_json::from_str::<Value>(text)?;
    RawValue::from_string(minified(text))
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
