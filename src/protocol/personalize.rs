//! Validates a campaign's `personalize` list and its placeholders.

use std::collections::BTreeSet;

use serde_json::Value;

use super::kinds::Fault;
use crate::ledger::campaign::CampaignSpec;
use crate::ledger::personalize::{Unlisted, first_error, unlisted};
use crate::ledger::targeting::attributes;

/// Maximum length of the `personalize` list.
pub(crate) const NAMES_MAX: usize = 16;

/// Whether a placeholder can name this attribute.
#[must_use]
pub(crate) fn is_name(name: &str) -> bool {
    attributes::is_name(name) && !name.contains(['{', '}', '|']) && name.trim() == name
}

/// Reports the first placeholder that is not allowed, if any.
#[must_use]
pub(crate) fn check(payload: &Value, names: &[String]) -> Vec<Fault> {
    first_error(&payload.to_string(), names).map(|(field, error)| Fault { field, must: error.to_string() }).into_iter().collect()
}

/// Warns once about each name that a placeholder has and `personalize` does not list, up to [`NAMES_MAX`] names.
#[must_use]
pub(crate) fn warnings(spec: &CampaignSpec) -> Vec<Fault> {
    let variants = spec.options.variants.iter().enumerate();
    let variants = variants.filter_map(|(index, variant)| Some((format!("variants[{index}]"), variant.payload.as_ref()?)));
    let with_fallback = spec.unlisted_names();
    let (mut faults, mut reported) = (Vec::new(), BTreeSet::new());
    for (path, payload) in std::iter::once(("engagement".to_owned(), &spec.engagement.payload)).chain(variants) {
        for Unlisted { field, name, .. } in unlisted(&String::from_utf8_lossy(&payload.0), &spec.options.personalize) {
            if faults.len() < NAMES_MAX && is_name(&name) && reported.insert(name.clone()) {
                let effect = if with_fallback.contains(&name) { "every user gets its fallback" } else { "it is sent with its braces" };
                let must = format!(
                    "has the placeholder `{name}`, which `personalize` does not list, so {effect}; hint: check the spelling, or list it"
                );
                faults.push(Fault { field: format!("{path}.{field}"), must });
            }
        }
    }
    faults
}
