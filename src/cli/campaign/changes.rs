//! Lists the fields in which two versions of a campaign differ.

use std::collections::BTreeSet;
use std::fmt;

use serde::Serialize;
use serde_json::Value;

/// A field that differs. A missing value is `null`.
#[derive(Debug, Serialize)]
pub(super) struct FieldChange {
    pub field: String,
    before: Value,
    after: Value,
}

impl fmt::Display for FieldChange {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {} -> {}", self.field, self.before, self.after)
    }
}

/// Returns the innermost fields that differ. A list whose length differs is one change.
pub(super) fn changes(before: &Value, after: &Value) -> Vec<FieldChange> {
    changes_under("", before, after)
}

/// Returns the fields that were edited between `base` and `current`, and in which `next` differs from `current`.
pub(super) fn overwritten_fields(base: &Value, current: &Value, next: &Value) -> Vec<String> {
    let planned = changes(current, next);
    let is_overwritten =
        |edited: &String| planned.iter().any(|change| is_within(edited, &change.field) || is_within(&change.field, edited));
    changes(base, current).into_iter().map(|edit| edit.field).filter(is_overwritten).collect()
}

/// Returns whether a field is `outer` or a part of it.
fn is_within(field: &str, outer: &str) -> bool {
    field.strip_prefix(outer).is_some_and(|rest| rest.is_empty() || rest.starts_with(['.', '[']))
}

fn changes_under(path: &str, before: &Value, after: &Value) -> Vec<FieldChange> {
    match (before, after) {
        _ if before == after => Vec::new(),
        (Value::Object(old), Value::Object(new)) => {
            let names: BTreeSet<&String> = old.keys().chain(new.keys()).collect();
            names.into_iter().flat_map(|name| changes_under(&format!("{path}.{name}"), &before[name], &after[name])).collect()
        }
        (Value::Array(old), Value::Array(new)) if old.len() == new.len() => {
            (0..old.len()).flat_map(|index| changes_under(&format!("{path}[{index}]"), &old[index], &new[index])).collect()
        }
        _ => vec![FieldChange { field: path.trim_start_matches('.').to_owned(), before: before.clone(), after: after.clone() }],
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::overwritten_fields;

    #[test]
    fn only_a_change_of_an_edited_field_overwrites_it() {
        let base = json!({"title": "A", "titles": 1, "list": [1, 2]});
        for (current, next, expected) in [
            (json!({"title": "B", "titles": 1, "list": [1, 2]}), json!({"title": "B", "titles": 2, "list": [1]}), vec![]),
            (json!({"title": "B", "titles": 1, "list": [1, 2]}), json!({"title": "C", "titles": 1, "list": [1, 2]}), vec!["title"]),
            (json!({"title": "A", "titles": 1, "list": [1, 2], "percent": 10}), base.clone(), vec!["percent"]),
            (json!({"title": "A", "titles": 1, "list": [1, 3]}), json!({"title": "A", "titles": 1, "list": [1, 2, 4]}), vec!["list[1]"]),
            (json!({"title": "A", "titles": 1, "list": [1]}), json!({"title": "A", "titles": 1, "list": [2]}), vec!["list"]),
        ] {
            assert_eq!(overwritten_fields(&base, &current, &next), expected, "{current} -> {next}");
        }
    }
}
