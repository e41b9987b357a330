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
