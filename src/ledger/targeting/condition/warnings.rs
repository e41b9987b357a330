//! Finds likely mistakes in a valid condition.

use serde_json::Value as Json;

use super::{Condition, ConditionError, formats};

/// Returns a warning, worded to follow a field name, if the text starts or ends with whitespace.
#[must_use]
pub(crate) fn stray_space_warning(text: &str) -> Option<String> {
    (text.trim() != text).then(|| {
        let text = super::describe::shorten(&Json::from(text).to_string());
        format!("has a space at the start or end of {text}, which must match too; hint: remove the space")
    })
}

impl Condition {
    /// Returns the parts that are valid but probably do not match what their author means. Each name and each operator
    /// has at most one warning.
    #[must_use]
    pub fn warnings(&self) -> Vec<ConditionError> {
        let mut warnings = Vec::new();
        collect(&serde_json::from_str(self.text()).unwrap_or_default(), "", &mut warnings);
        warnings
    }
}

fn collect(json: &Json, path: &str, warnings: &mut Vec<ConditionError>) {
    for (key, json) in json.as_object().into_iter().flatten() {
        let path = format!("{path}.{key}");
        let found = stray_space_warning(key).into_iter().chain(operand_warning(key, json));
        warnings.extend(found.map(|must| ConditionError { path: path.clone(), must }));
        match (key.as_str(), json) {
            ("$and" | "$or", Json::Array(items)) => {
                items.iter().enumerate().for_each(|(index, item)| collect(item, &format!("{path}[{index}]"), warnings));
            }
            _ => collect(json, &path, warnings),
        }
    }
}

fn operand_warning(key: &str, operand: &Json) -> Option<String> {
    match (key, operand) {
        ("$gt" | "$gte" | "$lt" | "$lte", Json::String(text)) if formats::looks_like_version(text) => Some(format!(
            r#"has what looks like a version, but would put "1.10" before "1.9"; hint: use {} for a version, and no quotes for a number"#,
            key.replacen('$', "$v", 1)
        )),
        ("$contains" | "$startsWith" | "$endsWith", Json::String(text)) if text.is_empty() => {
            Some("is empty, so it matches every value; hint: add the text to look for".to_owned())
        }
        (_, Json::Array(items)) => items.iter().filter_map(Json::as_str).find_map(stray_space_warning),
        _ => stray_space_warning(operand.as_str()?),
    }
}
