//! Validates a campaign's `personalize` list and its placeholders.

use serde_json::Value;

use super::kinds::Fault;
use crate::ledger::personalize::first_error;
use crate::ledger::targeting::attributes;

/// Maximum length of the `personalize` list.
pub const NAMES_MAX: usize = 16;

/// Whether a placeholder can name this attribute.
#[must_use]
pub fn is_name(name: &str) -> bool {
    attributes::is_name(name) && !name.contains(['{', '}', '|']) && name.trim() == name
}

/// Reports the first placeholder that is not allowed, if any.
#[must_use]
pub fn check(payload: &Value, names: &[String]) -> Vec<Fault> {
    first_error(&payload.to_string(), names).map(|(field, error)| Fault { field, must: error.to_string() }).into_iter().collect()
}
