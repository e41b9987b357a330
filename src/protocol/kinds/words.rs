//! Puts a built-in view's questions and answers into words. The payload comes from
//! [`super::languages::in_original_language`], so its texts are plain strings.

use serde_json::Value;

/// Returns a text of the payload, or `None` if it is absent.
pub(crate) fn string(text: &Value) -> Option<String> {
    text.as_str().map(str::to_owned)
}

/// Returns the label of a question's choice, or else the value itself.
pub(crate) fn choice_label(question: &Value, value: &Value) -> String {
    let choice = items(&question["choices"]).iter().find(|choice| choice["id"] == *value);
    choice.and_then(|choice| string(&choice["text"])).unwrap_or_else(|| plain(value))
}

/// Returns the elements of a list, or the single value.
pub(crate) fn items(value: &Value) -> &[Value] {
    value.as_array().map_or(std::slice::from_ref(value), Vec::as_slice)
}

/// Returns a string without quotes, nothing for null, and any other value as JSON.
pub(crate) fn plain(value: &Value) -> String {
    match value {
        Value::Null => String::new(),
        Value::String(text) => text.clone(),
        other => other.to_string(),
    }
}
