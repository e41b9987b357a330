//! Counts which attributes, types and values the users of a sample have.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use serde::{Deserialize, Serialize};
use serde_json::Value as Json;

use crate::ledger::features::device_tags;
use crate::ledger::model::Version;
use crate::ledger::targeting::attributes::Attributes;
use crate::ledger::user::User;

/// Limits that keep the counts of one shard within a message between nodes.
const NAMES_MAX: usize = 1_000;
const VALUES_MAX_BYTES: usize = 2 * 1024 * 1024;
/// The approximate size of a value's length and count.
const VALUE_OVERHEAD_BYTES: usize = 4;

/// The attributes and token tags of some users. `Debug` prints only the number of names.
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct AttributeUsage {
    pub by_name: BTreeMap<String, NameUsage>,
    /// Whether rare names or values were dropped.
    pub is_truncated: bool,
}

/// The use of one name.
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct NameUsage {
    pub user_count: u64,
    pub types: BTreeSet<ValueType>,
    /// The number of users with each value or list element, by its JSON text.
    pub values: BTreeMap<String, u64>,
}

/// The type of an attribute's value.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum ValueType {
    String,
    Number,
    Boolean,
    List,
}

impl AttributeUsage {
    /// Counts the values that a condition would see on the device that attached last: a tag overrides the stored attribute of the same name.
    pub(crate) fn add_user(&mut self, user: &User) {
        let mut values = user.targeting().map(|targeting| targeting.attributes.to_json()).unwrap_or_default();
        values.retain(|name, _| !device_tags::hides_attribute(user.shared_tags(), name, Version::NEWEST));
        values.extend(user.profile.iter().flat_map(|profile| &profile.tags).flat_map(|tags| Attributes::from_tags(tags).to_json()));
        for (name, value) in values {
            let (kind, items) = match value {
                Json::Array(items) => (ValueType::List, items),
                Json::Bool(_) => (ValueType::Boolean, vec![value]),
                Json::Number(_) => (ValueType::Number, vec![value]),
                _ => (ValueType::String, vec![value]),
            };
            let usage = self.by_name.entry(name).or_default();
            usage.user_count += 1;
            usage.types.insert(kind);
            // A list that repeats an element still has only one user.
            for text in items.iter().map(Json::to_string).collect::<BTreeSet<_>>() {
                *usage.values.entry(text).or_default() += 1;
            }
        }
    }

    /// Adds the counts of other users.
    pub fn merge(&mut self, other: AttributeUsage) {
        self.is_truncated |= other.is_truncated;
        for (name, NameUsage { user_count, types, values }) in other.by_name {
            let usage = self.by_name.entry(name).or_default();
            usage.user_count += user_count;
            usage.types.extend(types);
            for (text, count) in values {
                *usage.values.entry(text).or_default() += count;
            }
        }
    }

    /// Drops the rarest names and values beyond the limits.
    #[must_use]
    pub(crate) fn within_limits(self) -> AttributeUsage {
        let mut names = Vec::from_iter(self.by_name);
        let mut is_truncated = self.is_truncated || names.len() > NAMES_MAX;
        names.sort_by_key(|(_, usage)| Reverse(usage.user_count));
        names.truncate(NAMES_MAX);
        // Among equally rare values, those of a name with few distinct values most likely recur on other shards.
        names.sort_by_key(|(_, usage)| usage.values.len());
        let mut values = Vec::new();
        for (index, (_, usage)) in names.iter_mut().enumerate() {
            values.extend(std::mem::take(&mut usage.values).into_iter().map(|(text, count)| (index, text, count)));
        }
        values.sort_by_key(|(_, _, count)| Reverse(*count));
        let mut bytes = 0;
        for (index, text, count) in values {
            bytes += text.len() + VALUE_OVERHEAD_BYTES;
            if bytes > VALUES_MAX_BYTES {
                is_truncated = true;
                break;
            }
            names[index].1.values.insert(text, count);
        }
        AttributeUsage { by_name: names.into_iter().collect(), is_truncated }
    }
}

impl fmt::Debug for AttributeUsage {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "<usage of {} attributes>", self.by_name.len())
    }
}
