//! Compares an actual value with a recorded one. Every recorded field must have the same value. Extra fields are
//! allowed.

use std::collections::BTreeMap;

use serde_json::{Value, json};

/// The values captured for a recording's placeholders, such as `<window 1>`.
#[derive(Default)]
pub struct Placeholders(BTreeMap<String, Value>);

impl Placeholders {
    /// Replaces the known placeholders in a line with their values.
    pub fn substitute(&self, line: &str) -> String {
        let known = self.0.iter().filter_map(|(name, value)| Some((name, value.as_str()?)));
        known.fold(line.to_owned(), |line, (name, value)| line.replace(name, value))
    }

    /// Returns the first difference and its path, if any. A new placeholder captures the actual value.
    pub fn difference(&mut self, actual: &Value, recorded: &Value) -> Option<String> {
        let is_same = match recorded {
            Value::Object(fields) => return fields.iter().find_map(|(name, recorded)| self.difference_in(actual, name, recorded)),
            Value::Array(items) => {
                let actual_items = actual.as_array().filter(|actual| actual.len() == items.len());
                let Some(actual_items) = actual_items else {
                    return Some(format!(": {actual} does not have the {} items of {recorded}", items.len()));
                };
                let mut pairs = actual_items.iter().zip(items).enumerate();
                return pairs.find_map(|(index, (actual, recorded))| Some(format!("[{index}]{}", self.difference(actual, recorded)?)));
            }
            Value::String(text) => match text.as_str() {
                "<any text>" => actual.is_string(),
                "<any number>" => actual.is_number(),
                "<any list>" => actual.is_array(),
                name if name.starts_with("<window ") || name.starts_with("<cursor ") => {
                    actual.is_string() && self.0.entry(name.to_owned()).or_insert_with(|| actual.clone()) == actual
                }
                _ => actual == recorded,
            },
            _ => actual == recorded,
        };
        (!is_same).then(|| format!(": {actual} is not {recorded}"))
    }

    fn difference_in(&mut self, actual: &Value, name: &str, recorded: &Value) -> Option<String> {
        match actual.get(name) {
            // A welcome's features are a set, which each version may extend.
            Some(Value::Array(features)) if name == "features" => {
                let missing = recorded.as_array()?.iter().find(|feature| !features.contains(feature))?;
                Some(format!(".features lacks {missing}"))
            }
            Some(actual) => Some(format!(".{name}{}", self.difference(actual, recorded)?)),
            None => Some(format!(".{name} is missing in {actual}")),
        }
    }
}

#[test]
fn missing_and_changed_fields_differ_but_new_fields_do_not() {
    let actual = json!({"a": [{"b": 1, "new": 2}], "window": "w7", "again": "w7", "features": ["old", "new"]});
    assert_eq!(Placeholders::default().difference(&actual, &json!({"features": ["old"]})), None);
    let difference = |recorded: Value| Placeholders::default().difference(&actual, &recorded);
    assert_eq!(difference(json!({"a": [{"b": "<any number>"}], "window": "<window 1>", "again": "<window 1>"})), None);
    for other in [
        json!({"a": [{"b": 2}]}),
        json!({"a": [{"b": "<any text>"}]}),
        json!({"a": []}),
        json!({"features": ["old", "removed"]}),
        json!({"c": null}),
        json!({"a": "<window 1>"}),
        json!({"window": "w8"}),
    ] {
        assert!(difference(other.clone()).is_some(), "{other}");
    }
    let mut names = Placeholders::default();
    assert_eq!(names.difference(&actual, &json!({"window": "<window 1>"})), None);
    assert_eq!(names.substitute("\"<window 1>\" \"<window 10>\""), "\"w7\" \"<window 10>\"");
}
