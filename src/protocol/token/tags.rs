//! Reads a token's tags.
//!
//! An app writes the claim `tags` for Engage, so a mistake in it rejects the token. Any other claim belongs to an
//! identity provider and holds unrelated data too, which must not lock the user out.

use std::borrow::Cow;
use std::sync::Once;

use serde_json::{Map, Value};
use tracing::warn;

use super::claims::one_or_several;
use super::{TAGS_CLAIM, TokenError};
use crate::ledger::targeting::tags::{TAGS_MAX_BYTES, Tags, TagsError};

const TOO_LONG: &str = "exceed 1 KiB in total";

/// A name with any number of values.
struct Tag<'a> {
    name: String,
    values: Vec<Cow<'a, str>>,
}

impl<'a> Tag<'a> {
    /// Converts numbers and booleans to strings. The error is worded for [`TokenError::Tags`].
    fn new(name: &str, value: &'a Value) -> Result<Tag<'a>, &'static str> {
        let texts = one_or_several(value).iter().filter(|value| !value.is_null()).map(|value| match value {
            Value::Array(_) => Err("contain a nested list instead of a string, number or boolean"),
            Value::Object(_) => Err("contain an object instead of a string, number or boolean"),
            Value::String(text) => Ok(Cow::Borrowed(text.as_str())),
            scalar => Ok(Cow::Owned(scalar.to_string())),
        });
        Ok(Tag { name: name.to_owned(), values: texts.collect::<Result<_, _>>()? })
    }

    fn pairs(&self) -> impl Iterator<Item = (&str, &str)> {
        self.values.iter().map(|value| (self.name.as_str(), value.as_ref()))
    }

    fn bytes(&self) -> usize {
        self.pairs().map(|(name, value)| name.len() + value.len()).sum()
    }
}

/// Reads the tags from the claim with the name `claim`.
pub(super) fn read(claims: &Value, claim: &str) -> Result<Tags, TokenError> {
    let tags = match &claims[claim] {
        Value::Null => return Ok(Tags::default()),
        Value::Object(fields) if claim == TAGS_CLAIM => fields.iter().map(|(name, value)| Tag::new(name, value)).collect(),
        Value::Object(fields) => Ok(usable_tags(fields)),
        // PHP encodes an empty map as a list.
        Value::Array(items) if items.is_empty() && claim != TAGS_CLAIM => Ok(Vec::new()),
        _ => Err("are not an object"),
    };
    let tags = tags.map_err(TokenError::Tags)?;
    let mut pairs: Vec<_> = tags.iter().flat_map(Tag::pairs).collect();
    // Sort, so that the order in the token does not matter.
    pairs.sort_unstable();
    Tags::new(pairs).map_err(|error| TokenError::Tags(describe(error)))
}

fn describe(error: TagsError) -> &'static str {
    match error {
        TagsError::Length => TOO_LONG,
        TagsError::Control => "contain a control character",
    }
}

/// Returns the valid tags that fit the limit. Top-level tags come first, and then shorter ones.
fn usable_tags(fields: &Map<String, Value>) -> Vec<Tag<'_>> {
    let mut tags = Vec::new();
    flatten("", fields, &mut tags);
    tags.sort_by_cached_key(|tag| (!fields.contains_key(&tag.name), tag.bytes(), tag.name.clone()));
    let mut free_bytes = TAGS_MAX_BYTES;
    tags.retain(|tag| {
        let fits = tag.bytes() <= free_bytes;
        if fits {
            free_bytes -= tag.bytes();
        } else {
            report_skipped(&tag.name, TOO_LONG);
        }
        fits
    });
    tags
}

/// Collects the valid tags, with dotted names for the fields of nested objects.
fn flatten<'a>(prefix: &str, fields: &'a Map<String, Value>, tags: &mut Vec<Tag<'a>>) {
    for (key, value) in fields {
        let name = format!("{prefix}{key}");
        if let Some(nested) = value.as_object().filter(|_| name.len() < TAGS_MAX_BYTES) {
            flatten(&format!("{name}."), nested, tags);
            continue;
        }
        match Tag::new(&name, value).and_then(|tag| Tags::new(tag.pairs()).map_err(describe).and(Ok(tag))) {
            Ok(tag) => tags.push(tag),
            Err(cause) => report_skipped(&name, cause),
        }
    }
}

/// Logs only once, because every connection of the user would repeat the line.
fn report_skipped(tag: &str, cause: &str) {
    static REPORTED: Once = Once::new();
    REPORTED.call_once(|| warn!(?tag, cause, "skipped an unusable tag in auth.tags_claim; further ones are not logged"));
}
