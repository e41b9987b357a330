//! Reads the fields of a JSON object without building a tree, because a summary parses millions of small objects.

use std::borrow::Cow;
use std::fmt;

use serde::Deserialize;
use serde::de::{Deserializer as _, MapAccess, Visitor};
use serde_json::value::RawValue;

/// A JSON string that is borrowed unless it contains escapes.
#[derive(Deserialize)]
pub(crate) struct Text<'a>(#[serde(borrow)] pub Cow<'a, str>);

/// Returns the fields of a JSON object in order. Any other value has no fields.
pub(crate) fn fields(json: &[u8]) -> Vec<(Text<'_>, &RawValue)> {
    serde_json::Deserializer::from_slice(json).deserialize_map(Fields).unwrap_or_default()
}

/// Returns the value of a field. If the name repeats, the last value wins, as in JavaScript.
pub(crate) fn field<'a>(fields: &[(Text<'a>, &'a RawValue)], name: &str) -> Option<&'a RawValue> {
    fields.iter().rev().find(|(Text(known), _)| known == name).map(|(_, value)| *value)
}

/// Splits a key such as `q1@3` into the question's ID and the revision in which it was answered. See `answer_set`.
pub(super) fn split_key(key: &str) -> (&str, Option<u64>) {
    let earlier = key.split_once('@').and_then(|(id, revision)| Some((id, Some(revision.parse().ok()?))));
    earlier.unwrap_or((key, None))
}

/// Like [`field`], but also finds an answer that has a revision in its key.
pub(super) fn answer<'a>(fields: &[(Text<'a>, &'a RawValue)], id: &str) -> Option<&'a RawValue> {
    field(fields, id).or_else(|| fields.iter().find(|(Text(key), _)| split_key(key).0 == id).map(|(_, value)| *value))
}

/// Returns whether a key of the object has a revision.
pub(super) fn has_earlier_answers(json: &[u8]) -> bool {
    json.contains(&b'@') && fields(json).iter().any(|(Text(key), _)| split_key(key).1.is_some())
}

struct Fields;

impl<'a> Visitor<'a> for Fields {
    type Value = Vec<(Text<'a>, &'a RawValue)>;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("an object")
    }

    fn visit_map<A: MapAccess<'a>>(self, mut map: A) -> Result<Self::Value, A::Error> {
        let mut fields = Vec::with_capacity(8);
        while let Some(field) = map.next_entry()? {
            fields.push(field);
        }
        Ok(fields)
    }
}
