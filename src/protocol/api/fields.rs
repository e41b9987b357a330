//! A strict reader for one JSON object. Errors name the field that is unknown, invalid or missing.
//!
//! Values are kept as raw text, so a payload is never copied through a tree, and the reader never recurses into them.

use serde::de::{DeserializeSeed, Deserializer, IgnoredAny, MapAccess, SeqAccess, Visitor};
use serde_json::error::Category;
use serde_json::value::RawValue;
use std::borrow::Cow;
use std::fmt;
use std::ops::RangeInclusive;

use crate::ledger::model::ids::IdError;
use crate::ledger::model::time::Millis;
use crate::protocol::code::Code;
use crate::protocol::{duration, integers};

/// Maximum number of characters of an unknown field's name that an error repeats.
const NAME_SHOWN_MAX: usize = 64;

/// Why a body is rejected. Retrying it unchanged cannot succeed.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum BodyError {
    /// The body is not JSON, or has the wrong overall shape.
    #[error("{0}")]
    Malformed(String),
    /// The API does not define this field.
    #[error("unknown field `{field}`; hint: {known}")]
    UnknownField { field: String, known: String },
    /// A field is missing, of the wrong type, or outside its range.
    #[error("`{field}` {must}")]
    BadField { field: String, must: String },
    /// A field exceeds its size limit.
    #[error("`{field}` {must}")]
    TooLarge { field: String, must: String },
}

impl BodyError {
    /// Creates a [`BodyError::BadField`].
    #[must_use]
    pub fn bad(field: impl Into<String>, must: impl Into<String>) -> BodyError {
        BodyError::BadField { field: field.into(), must: must.into() }
    }

    /// Returns the error code for the response.
    #[must_use]
    pub fn code(&self) -> Code {
        match self {
            BodyError::Malformed(_) | BodyError::BadField { .. } => Code::BadRequest,
            BodyError::UnknownField { .. } => Code::UnknownField,
            BodyError::TooLarge { .. } => Code::TooLarge,
        }
    }

    /// Returns the field's path from the root of the body.
    #[must_use]
    pub fn field(&self) -> Option<&str> {
        match self {
            BodyError::Malformed(_) => None,
            BodyError::UnknownField { field, .. } | BodyError::BadField { field, .. } | BodyError::TooLarge { field, .. } => Some(field),
        }
    }

    /// Prefixes the field's path with `path`, for an object nested in a larger body.
    #[must_use]
    pub fn under(mut self, path: &str) -> BodyError {
        match &mut self {
            // The enclosing body has been parsed, so the nested text is JSON.
            BodyError::Malformed(_) => return BodyError::bad(path, "must be a JSON object"),
            BodyError::UnknownField { field, .. } | BodyError::BadField { field, .. } | BodyError::TooLarge { field, .. } => {
                field.insert(0, '.');
                field.insert_str(0, path);
            }
        }
        self
    }
}

/// The raw fields of one object. `null` counts as absent, except in [`Fields::raw`].
#[derive(Debug)]
pub(crate) struct Fields<'a> {
    /// Invariant: names are unique.
    values: Vec<(&'static str, &'a RawValue)>,
}

impl<'a> Fields<'a> {
    /// Parses an object whose fields are all in `known`.
    ///
    /// # Errors
    /// [`BodyError`] if the text is not a JSON object, or has a duplicate or unknown field.
    pub fn read(text: &'a [u8], known: &'static [&'static str]) -> Result<Fields<'a>, BodyError> {
        let mut json = serde_json::Deserializer::from_slice(text);
        let object = ObjectSeed { known }.deserialize(&mut json).and_then(|object| json.end().map(|()| object));
        let object = object.map_err(|error| match error.classify() {
            Category::Data => BodyError::Malformed("the body must be a JSON object".to_owned()),
            _ => BodyError::Malformed(format!("the body is not JSON: {error}")),
        })?;
        match object.rejected {
            Some(error) => Err(error),
            None => Ok(Fields { values: object.values }),
        }
    }

    /// Returns the names of the non-null fields.
    pub fn given(&self) -> impl Iterator<Item = &'static str> + '_ {
        self.values.iter().filter(|(_, value)| !is_null(value)).map(|(name, _)| *name)
    }

    /// Returns a field's raw value, including `null`.
    #[must_use]
    pub fn raw(&self, name: &str) -> Option<&'a RawValue> {
        self.values.iter().find(|(known, _)| *known == name).map(|(_, value)| *value)
    }

    /// Returns a field's raw value, unless it is `null`.
    pub(super) fn value(&self, name: &str) -> Option<&'a RawValue> {
        self.raw(name).filter(|value| !is_null(value))
    }

    /// Reads an optional string.
    ///
    /// # Errors
    /// [`BodyError::BadField`] for any other value.
    pub fn text(&self, name: &str) -> Result<Option<Cow<'a, str>>, BodyError> {
        self.value(name).map(|value| text_of(value).ok_or_else(|| BodyError::bad(name, "must be a string"))).transpose()
    }

    /// Reads a required ID.
    ///
    /// # Errors
    /// [`BodyError::BadField`] if the ID is missing or invalid.
    pub fn id<T>(&self, name: &str, parse: fn(&str) -> Result<T, IdError>) -> Result<T, BodyError> {
        let text = self.text(name)?.ok_or_else(|| BodyError::bad(name, "is required"))?;
        new_id(&text, parse).map_err(|must| BodyError::bad(name, must))
    }

    /// Reads an optional integer within `range`.
    ///
    /// # Errors
    /// [`BodyError::BadField`] for any other value.
    pub fn integer(&self, name: &str, range: RangeInclusive<i64>) -> Result<Option<i64>, BodyError> {
        let Some(value) = self.value(name) else { return Ok(None) };
        match integers::parse::<i64>(value.get()) {
            Some(number) if range.contains(&number) => Ok(Some(number)),
            _ => Err(BodyError::bad(name, format!("must be an integer from {} to {}", range.start(), range.end()))),
        }
    }

    /// Reads an optional duration within `range`.
    ///
    /// # Errors
    /// [`BodyError::BadField`] for any other value.
    pub fn duration(&self, name: &str, range: RangeInclusive<Millis>) -> Result<Option<Millis>, BodyError> {
        let Some(value) = self.value(name) else { return Ok(None) };
        match text_of(value).and_then(|text| duration::parse(&text).ok()) {
            Some(span) if range.contains(&span) => Ok(Some(span)),
            _ => {
                let (least, most) = (duration::format(*range.start()), duration::format(*range.end()));
                Err(BodyError::bad(
                    name,
                    format!(
                        "must be a duration from \"{least}\" to \"{most}\"; hint: \"90s\", \"15m\", \"24h\" or \"7d\"{}",
                        if name == "window" { ", or \"forever\"" } else { "" }
                    ),
                ))
            }
        }
    }

    /// Reads an optional string that must be one of `words`.
    ///
    /// # Errors
    /// [`BodyError::BadField`] for any other value.
    pub fn word<T: Copy>(&self, name: &str, words: &[(&str, T)]) -> Result<Option<T>, BodyError> {
        let Some(value) = self.value(name) else { return Ok(None) };
        let found = text_of(value).and_then(|text| words.iter().find(|(word, _)| *word == text));
        found.map(|(_, meaning)| Some(*meaning)).ok_or_else(|| {
            let allowed: Vec<String> = words.iter().map(|(word, _)| format!("\"{word}\"")).collect();
            BodyError::bad(name, format!("must be {}", allowed.join(" or ")))
        })
    }

    /// Reads a boolean that defaults to `false`.
    ///
    /// # Errors
    /// [`BodyError::BadField`] for any other value.
    pub fn flag(&self, name: &str) -> Result<bool, BodyError> {
        match self.value(name).map(RawValue::get) {
            None | Some("false") => Ok(false),
            Some("true") => Ok(true),
            Some(_) => Err(BodyError::bad(name, "must be true or false")),
        }
    }

    /// Reads an optional array of at most `max_count` raw values.
    ///
    /// # Errors
    /// [`BodyError::BadField`] if the value is not an array, or [`BodyError::TooLarge`] if it is too long.
    pub fn list(&self, name: &str, max_count: usize) -> Result<Option<Vec<&'a RawValue>>, BodyError> {
        let Some(value) = self.value(name) else { return Ok(None) };
        let mut json = serde_json::Deserializer::from_str(value.get());
        match (ListSeed { max_count }).deserialize(&mut json) {
            Ok(Some(list)) => Ok(Some(list)),
            Ok(None) => Err(BodyError::TooLarge { field: name.to_owned(), must: format!("must not have more than {max_count} entries") }),
            Err(_) => Err(BodyError::bad(name, "must be an array")),
        }
    }
}

/// Returns the value as a string, if it is one.
pub(super) fn text_of(value: &RawValue) -> Option<Cow<'_, str>> {
    /// Borrows the string if it has no escapes.
    struct Text;
    impl<'de> Visitor<'de> for Text {
        type Value = Cow<'de, str>;
        fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
            f.write_str("a string")
        }
        fn visit_borrowed_str<E>(self, text: &'de str) -> Result<Self::Value, E> {
            Ok(Cow::Borrowed(text))
        }
        fn visit_str<E>(self, text: &str) -> Result<Self::Value, E> {
            Ok(Cow::Owned(text.to_owned()))
        }
    }
    serde_json::Deserializer::from_str(value.get()).deserialize_str(Text).ok()
}

fn is_null(value: &RawValue) -> bool {
    value.get() == "null"
}

/// An object's fields and its first field error. The error is deferred so that syntax errors take precedence.
struct ParsedObject<'a> {
    values: Vec<(&'static str, &'a RawValue)>,
    rejected: Option<BodyError>,
}

struct ObjectSeed {
    known: &'static [&'static str],
}

impl<'de> DeserializeSeed<'de> for ObjectSeed {
    type Value = ParsedObject<'de>;
    fn deserialize<D: Deserializer<'de>>(self, json: D) -> Result<Self::Value, D::Error> {
        json.deserialize_map(self)
    }
}

impl<'de> Visitor<'de> for ObjectSeed {
    type Value = ParsedObject<'de>;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("an object")
    }

    fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<Self::Value, A::Error> {
        let mut object = ParsedObject { values: Vec::with_capacity(self.known.len()), rejected: None };
        while let Some(key) = map.next_key::<String>()? {
            let Some(name) = self.known.iter().find(|known| **known == key) else {
                map.next_value::<IgnoredAny>()?;
                object.rejected.get_or_insert_with(|| unknown(&key, self.known));
                continue;
            };
            let value = map.next_value::<&RawValue>()?;
            if object.values.iter().any(|(known, _)| known == name) {
                object.rejected.get_or_insert_with(|| BodyError::bad(*name, "appears more than once; hint: keep only one"));
            } else {
                object.values.push((name, value));
            }
        }
        Ok(object)
    }
}

fn unknown(key: &str, known: &[&str]) -> BodyError {
    let known = if known.is_empty() { "no fields are accepted".to_owned() } else { format!("expected one of {}", known.join(", ")) };
    BodyError::UnknownField { field: key.chars().take(NAME_SHOWN_MAX).collect(), known }
}

/// Reads an array. Yields `None` if it is too long, without storing the excess.
struct ListSeed {
    max_count: usize,
}

impl<'de> DeserializeSeed<'de> for ListSeed {
    type Value = Option<Vec<&'de RawValue>>;
    fn deserialize<D: Deserializer<'de>>(self, json: D) -> Result<Self::Value, D::Error> {
        json.deserialize_seq(self)
    }
}

impl<'de> Visitor<'de> for ListSeed {
    type Value = Option<Vec<&'de RawValue>>;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a list")
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut seq: A) -> Result<Self::Value, A::Error> {
        let mut list = Vec::new();
        while list.len() < self.max_count {
            match seq.next_element::<&RawValue>()? {
                Some(value) => list.push(value),
                None => return Ok(Some(list)),
            }
        }
        let mut is_too_long = false;
        while seq.next_element::<IgnoredAny>()?.is_some() {
            is_too_long = true;
        }
        Ok((!is_too_long).then_some(list))
    }
}

/// Parses an ID under which data will be stored. The error message is worded to follow the field name.
///
/// # Errors
/// The ID is invalid, or is `.` or `..`. URL parsers remove those path segments even when they are percent-encoded, so
/// the data could not be requested again.
pub(crate) fn new_id<T>(text: &str, parse: fn(&str) -> Result<T, IdError>) -> Result<T, String> {
    if matches!(text, "." | "..") {
        return Err(format!("cannot be `{text}`, which URLs treat as a relative path segment; hint: choose another ID"));
    }
    parse(text).map_err(|error| format!("is not a valid ID: {error}"))
}
