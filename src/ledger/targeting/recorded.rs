//! Selects the properties of an event that a campaign records or shows.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use xxhash_rust::xxh3::xxh3_64_with_seed;

use super::attributes::Attributes;

/// The prefix of the names in a campaign's `record` and `personalize` that refer to the triggering event.
pub(crate) const EVENT_PREFIX: &str = "$event.";
/// Maximum size of the values that a campaign keeps of one event, as JSON.
const VALUES_MAX_BYTES: usize = 1024;

/// The properties that a campaign keeps of the events that match its trigger.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RecordedProperties {
    /// The trigger's fingerprint.
    pub(crate) trigger: u64,
    /// Without the prefix, in the campaign's order.
    names: Vec<String>,
}

/// An event's values for each [`RecordedProperties`] of its triggers, by their fingerprint.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct RecordedValues(BTreeMap<u64, Attributes>);

impl RecordedProperties {
    /// Returns `None` if no name is that of a property.
    pub(crate) fn new<'a>(trigger: u64, names: impl Iterator<Item = &'a String>) -> Option<RecordedProperties> {
        let names: Vec<String> = names.filter_map(|name| name.strip_prefix(EVENT_PREFIX)).map(str::to_owned).collect();
        (!names.is_empty()).then_some(RecordedProperties { trigger, names })
    }

    pub(crate) fn fingerprint(&self) -> u64 {
        self.names.iter().fold(self.trigger, |hash, name| xxh3_64_with_seed(name.as_bytes(), hash))
    }

    /// Omits each value that does not fit beside the earlier ones.
    fn select(&self, properties: &Attributes) -> Attributes {
        let mut selected = BTreeMap::new();
        let mut bytes_left = VALUES_MAX_BYTES;
        for name in &self.names {
            if let Some(value) = properties.get(name)
                && let Some(rest) = bytes_left.checked_sub(value.to_json().to_string().len())
                && selected.insert(name.as_str(), value).is_none()
            {
                bytes_left = rest;
            }
        }
        Attributes::from_sorted(selected.into_iter())
    }
}

impl RecordedValues {
    /// Selects the values from an event's properties.
    #[must_use]
    pub fn select<'a>(recorded: impl IntoIterator<Item = &'a RecordedProperties>, properties: &Attributes) -> RecordedValues {
        RecordedValues(recorded.into_iter().map(|own| (own.fingerprint(), own.select(properties))).collect())
    }

    /// Returns `None` if the sender did not know of these properties.
    pub(crate) fn get(&self, recorded: &RecordedProperties) -> Option<&Attributes> {
        self.0.get(&recorded.fingerprint())
    }

    /// Returns the approximate size.
    pub(crate) fn bytes(&self) -> usize {
        self.0.values().map(|values| 16 + values.bytes()).sum()
    }
}
