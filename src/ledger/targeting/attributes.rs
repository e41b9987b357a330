//! Named values: a user's stored attributes, token tags or an event's properties.

use std::collections::BTreeMap;
use std::fmt;
use std::sync::Arc;

use serde::{Deserialize, Serialize};
use serde_json::{Map, Value as Json};
use smol_str::SmolStr;

use super::number::Number;
use super::tags::Tags;

/// Maximum number of attributes of one user.
pub(crate) const ATTRIBUTES_MAX: usize = 64;
/// Maximum size of one user's attributes, as compact JSON.
pub(crate) const ATTRIBUTES_MAX_BYTES: usize = 4 * 1024;
/// Maximum length of an attribute's name.
pub(crate) const NAME_MAX_BYTES: usize = 128;
/// The sizes of an attribute and of a list item, without their texts. They are constants because replicas of different
/// releases must count the same bytes.
const ATTRIBUTE_BYTES: usize = 40;
const ITEM_BYTES: usize = 24;

/// A single value.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Scalar {
    Bool(bool),
    Number(Number),
    Text(SmolStr),
}

/// The value of an attribute.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Value {
    One(Scalar),
    List(Box<[Scalar]>),
}

impl Scalar {
    pub(super) fn from_json(json: &Json) -> Option<Scalar> {
        match json {
            Json::Bool(value) => Some(Scalar::Bool(*value)),
            Json::Number(number) => Number::parse(&number.to_string()).map(Scalar::Number),
            Json::String(text) => Some(Scalar::Text(text.as_str().into())),
            Json::Null | Json::Array(_) | Json::Object(_) => None,
        }
    }

    pub(super) fn to_json(&self) -> Json {
        match self {
            Scalar::Bool(value) => Json::Bool(*value),
            Scalar::Number(number) => number.to_integer().map_or_else(|| number.to_string().parse().unwrap_or_default(), Json::from),
            Scalar::Text(text) => Json::from(&**text),
        }
    }
}

impl Value {
    pub(crate) fn from_json(json: &Json) -> Option<Value> {
        match json {
            Json::Array(items) => items.iter().map(Scalar::from_json).collect::<Option<_>>().map(Value::List),
            json => Scalar::from_json(json).map(Value::One),
        }
    }

    /// Converts the value to JSON.
    #[must_use]
    pub fn to_json(&self) -> Json {
        match self {
            Value::One(scalar) => scalar.to_json(),
            Value::List(items) => items.iter().map(Scalar::to_json).collect(),
        }
    }

    /// Returns the elements of a list, or the single value.
    pub(crate) fn items(&self) -> &[Scalar] {
        match self {
            Value::One(scalar) => std::slice::from_ref(scalar),
            Value::List(items) => items,
        }
    }

    fn heap_bytes(&self) -> usize {
        let texts: usize = self.items().iter().map(|item| if let Scalar::Text(text) = item { text.len() } else { 0 }).sum();
        texts + if let Value::List(items) = self { items.len() * ITEM_BYTES } else { 0 }
    }
}

/// Values by name. Clones share memory, and `Debug` prints only the count. Invariant: sorted by name.
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Attributes(Arc<[(SmolStr, Value)]>);

/// Changes to a user's attributes. A name without a value is removed. `Debug` prints only the count.
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct AttributePatch(Arc<[(SmolStr, Option<Value>)]>);

/// Why a JSON object is not a valid patch.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum AttributesError {
    #[error("attributes {}", self.requirement())]
    Name,
    /// The attribute with this name has an unsupported value.
    #[error("`{name}` {}", self.requirement(), name = .0)]
    Value(String),
    #[error("attributes {}", self.requirement())]
    TooLarge,
}

impl AttributesError {
    /// Returns the broken rule, worded to follow a field name.
    #[must_use]
    pub(crate) fn requirement(&self) -> String {
        match self {
            AttributesError::Name => format!("must have names of 1 to {NAME_MAX_BYTES} bytes without control characters"),
            AttributesError::Value(_) => {
                r#"must be a string, a number, a boolean, a list of those, or null; hint: flatten objects, as in "address.city""#.to_owned()
            }
            AttributesError::TooLarge => {
                format!("are limited to {ATTRIBUTES_MAX} keys and {ATTRIBUTES_MAX_BYTES} bytes per user; hint: null removes a key")
            }
        }
    }
}

/// Returns whether `name` can name an attribute.
#[must_use]
pub(crate) fn is_name(name: &str) -> bool {
    (1..=NAME_MAX_BYTES).contains(&name.len()) && !name.chars().any(char::is_control)
}

/// Returns whether removing `path` removes the attribute `name`, as `company` removes `company.plan`.
pub(crate) fn is_at_or_below(name: &str, path: &str) -> bool {
    name.strip_prefix(path).is_some_and(|rest| rest.is_empty() || rest.starts_with('.'))
}

/// Returns whether one user can hold `count` attributes whose [`json_bytes`] add up to `bytes`.
pub(crate) fn is_within_limits(count: usize, bytes: usize) -> bool {
    count <= ATTRIBUTES_MAX && bytes < ATTRIBUTES_MAX_BYTES
}

/// Returns the size of one attribute in compact JSON, including its separator.
pub(crate) fn json_bytes(name: &str, value: &Value) -> usize {
    let needs_escape = |byte: u8| byte < b' ' || byte == b'"' || byte == b'\\';
    let value_bytes = match value {
        Value::One(Scalar::Text(text)) if !text.bytes().any(needs_escape) => text.len() + 2,
        _ => value.to_json().to_string().len(),
    };
    name.len() + value_bytes + r#""":,"#.len()
}

/// Flattens nested objects to dotted names. Skips invalid names, and lists that contain more than scalars.
fn flatten(prefix: &str, object: &Map<String, Json>, into: &mut BTreeMap<SmolStr, Option<Value>>) {
    for (key, json) in object {
        let name = if prefix.is_empty() { SmolStr::new(key) } else { [prefix, key].concat().into() };
        match (json, Value::from_json(json)) {
            _ if !is_name(&name) => {}
            (Json::Object(inner), _) => flatten(&format!("{name}."), inner, into),
            (Json::Null, value) | (_, value @ Some(_)) => drop(into.insert(name, value)),
            (_, None) => {}
        }
    }
}

impl AttributePatch {
    /// Reads a flat JSON object.
    ///
    /// # Errors
    /// [`AttributesError`] for an invalid name or value, or if no user could hold the result.
    pub fn from_json(object: &Map<String, Json>) -> Result<AttributePatch, AttributesError> {
        let change = |(name, json): (&String, &Json)| match Value::from_json(json) {
            _ if !is_name(name) => Err(AttributesError::Name),
            None if !json.is_null() => Err(AttributesError::Value(name.clone())),
            value => Ok((name.as_str().into(), value)),
        };
        let patch = AttributePatch(object.iter().map(change).collect::<Result<BTreeMap<_, _>, _>>()?.into_iter().collect());
        let values = || patch.iter().filter_map(|(name, value)| Some((name, value?)));
        let bytes = values().map(|(name, value)| json_bytes(name, value)).sum();
        // A patch may replace all names with others.
        let fits = patch.0.len() <= 2 * ATTRIBUTES_MAX && is_within_limits(values().count(), bytes);
        if fits { Ok(patch) } else { Err(AttributesError::TooLarge) }
    }

    /// Reads the traits of an analytics SDK. Nested objects are flattened, and unsupported values are skipped. The
    /// patch may exceed the limits, because only the ledger can tell which names the user already has.
    #[must_use]
    pub fn from_traits(traits: &Map<String, Json>) -> AttributePatch {
        let mut changes = BTreeMap::new();
        flatten("", traits, &mut changes);
        AttributePatch(changes.into_iter().collect())
    }

    pub(crate) fn iter(&self) -> impl Iterator<Item = (&str, Option<&Value>)> {
        self.0.iter().map(|(name, value)| (&**name, value.as_ref()))
    }

    /// Returns whether the patch changes nothing.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Returns the approximate encoded size.
    #[must_use]
    pub fn bytes(&self) -> usize {
        self.0.iter().map(|(name, value)| name.len() + 8 + value.as_ref().map_or(0, Value::heap_bytes)).sum()
    }

    /// Returns the approximate memory use in addition to [`AttributePatch::bytes`].
    #[must_use]
    pub(crate) fn overhead_bytes(&self) -> usize {
        // A long name or text has its own allocation.
        const PADDING_BYTES: usize = 24;
        size_of_val(&*self.0) + self.0.len() * PADDING_BYTES
    }
}

impl Attributes {
    /// Reads an event's properties, in the same way as [`AttributePatch::from_traits`].
    #[must_use]
    pub fn from_properties(properties: &Map<String, Json>) -> Attributes {
        let mut values = BTreeMap::new();
        flatten("", properties, &mut values);
        Attributes(values.into_iter().filter_map(|(name, value)| Some((name, value?))).collect())
    }

    pub(crate) fn from_sorted<'a>(values: impl Iterator<Item = (&'a str, &'a Value)>) -> Attributes {
        Attributes(values.map(|(name, value)| (name.into(), value.clone())).collect())
    }

    /// Converts token tags. A key with several values becomes a list.
    pub(crate) fn from_tags(tags: &Tags) -> Attributes {
        let mut lists: BTreeMap<&str, Vec<Scalar>> = BTreeMap::new();
        tags.pairs().for_each(|(key, value)| lists.entry(key).or_default().push(Scalar::Text(value.into())));
        let value = |mut list: Vec<Scalar>| if list.len() == 1 { Value::One(list.remove(0)) } else { Value::List(list.into()) };
        Attributes(lists.into_iter().map(|(key, list)| (key.into(), value(list))).collect())
    }

    /// Returns whether there are no attributes.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Looks up a value.
    #[must_use]
    pub fn get(&self, name: &str) -> Option<&Value> {
        self.0.binary_search_by(|(known, _)| (**known).cmp(name)).ok().map(|index| &self.0[index].1)
    }

    pub(crate) fn iter(&self) -> impl Iterator<Item = (&str, &Value)> {
        self.0.iter().map(|(name, value)| (&**name, value))
    }

    /// Converts the attributes to a JSON object.
    #[must_use]
    pub fn to_json(&self) -> Map<String, Json> {
        self.0.iter().map(|(name, value)| (name.to_string(), value.to_json())).collect()
    }

    /// Returns the approximate memory use.
    pub(crate) fn bytes(&self) -> usize {
        self.0.iter().map(|(name, value)| ATTRIBUTE_BYTES + name.len() + value.heap_bytes()).sum()
    }

    /// Returns whether the patch sets a new value, or removes an attribute that exists.
    pub(crate) fn is_changed_by(&self, patch: &AttributePatch) -> bool {
        patch.iter().any(|(name, value)| match value {
            Some(value) => self.get(name) != Some(value),
            None => self.iter().any(|(known, _)| is_at_or_below(known, name)),
        })
    }

    /// Returns the result of a patch under rule version 7, or `None` if it exceeds a limit.
    pub(crate) fn patched(&self, patch: &AttributePatch) -> Option<Attributes> {
        let mut values: BTreeMap<&str, Option<&Value>> = self.0.iter().map(|(name, value)| (&**name, Some(value))).collect();
        values.extend(patch.iter());
        let kept: Vec<(&str, &Value)> = values.into_iter().filter_map(|(name, value)| Some((name, value?))).collect();
        let fits = is_within_limits(kept.len(), kept.iter().map(|(name, value)| json_bytes(name, value)).sum());
        fits.then(|| Attributes::from_sorted(kept.into_iter()))
    }

    /// Adds the attributes of `other` that are missing here, as far as the limits allow.
    pub(crate) fn with_defaults(&self, other: &Attributes) -> Attributes {
        let mut values = self.0.to_vec();
        let mut bytes: usize = values.iter().map(|(name, value)| json_bytes(name, value)).sum();
        for (name, value) in other.0.iter().filter(|(name, _)| self.get(name).is_none()) {
            let longer = bytes + json_bytes(name, value);
            if is_within_limits(values.len() + 1, longer) {
                values.push((name.clone(), value.clone()));
                bytes = longer;
            }
        }
        values.sort_by(|one, other| one.0.cmp(&other.0));
        Attributes(values.into())
    }
}

impl fmt::Debug for Attributes {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "<{} attributes>", self.0.len())
    }
}

impl fmt::Debug for AttributePatch {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "<{} changes>", self.0.len())
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn counted_bytes_are_those_of_released_versions() {
        let attributes = Attributes::from_properties(json!({"plan": "pro", "teams": ["a", 2]}).as_object().unwrap());
        assert_eq!(attributes.bytes(), 141);
    }
}
