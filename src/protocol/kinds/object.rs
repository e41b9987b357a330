//! Validates the fields of one payload object. Each problem is recorded with its path, and validation continues.

use std::ops::RangeInclusive;

use serde_json::{Map, Value};

use crate::ledger::responses::questions::is_language;

use super::Fault;
use crate::ledger::model::ids::{EngagementId, EventName};
use crate::protocol::{integers, links};

/// Maximum number of problems reported per payload.
const FAULTS_MAX: usize = 10;
/// Maximum number of characters of an unknown field's name that an error repeats.
const NAME_SHOWN_MAX: usize = 64;
const LANGUAGES_MAX: usize = 50;
const TARGET_MAX: usize = 500;
const DELAY_MAX_S: i64 = 3_600;
const EXCEPTIONS_MAX: usize = 20;
pub(super) const HREF_RULE: &str = "must be a relative link or start with https:, http:, mailto: or tel:, without spaces; hint: an operator can allow an app's own scheme in `views.link_schemes`";

/// The problems found so far.
#[derive(Debug, Default)]
pub(super) struct Faults(Vec<Fault>);

impl Faults {
    pub(super) fn add(&mut self, field: impl Into<String>, must: impl Into<String>) {
        if self.0.len() < FAULTS_MAX {
            self.0.push(Fault { field: field.into(), must: must.into() });
        }
    }
}

impl From<Faults> for Vec<Fault> {
    fn from(faults: Faults) -> Vec<Fault> {
        faults.0
    }
}

/// An object and its path in the payload.
pub(super) struct PayloadObject<'a> {
    path: String,
    fields: &'a Map<String, Value>,
}

/// Maximum string lengths, in characters.
#[derive(Clone, Copy)]
pub(super) enum Length {
    /// A button label.
    Label = 60,
    /// A heading.
    Title = 200,
    /// A paragraph.
    Text = 1_000,
}

impl<'a> PayloadObject<'a> {
    /// Reads an object and reports fields that are not in `known`. Returns `None` if the value is not an object.
    pub(super) fn read(value: &'a Value, path: &str, known: &[&str], faults: &mut Faults) -> Option<PayloadObject<'a>> {
        let Some(fields) = value.as_object() else {
            faults.add(path, "must be an object");
            return None;
        };
        for name in fields.keys().filter(|name| !known.contains(&name.as_str())) {
            let shown: String = name.chars().take(NAME_SHOWN_MAX).collect();
            faults.add(format!("{path}.{shown}"), format!("is not a known field; hint: expected one of {}", known.join(", ")));
        }
        Some(PayloadObject { path: path.to_owned(), fields })
    }

    /// Returns the path of a field.
    pub(super) fn path_of(&self, name: &str) -> String {
        format!("{}.{name}", self.path)
    }

    pub(super) fn has(&self, name: &str) -> bool {
        self.fields.contains_key(name)
    }

    pub(super) fn get(&self, name: &str) -> Option<&'a Value> {
        self.fields.get(name)
    }

    /// Reads an optional object whose fields must be in `known`.
    pub(super) fn object(&self, name: &str, known: &[&str], faults: &mut Faults) -> Option<PayloadObject<'a>> {
        PayloadObject::read(self.get(name)?, &self.path_of(name), known, faults)
    }

    /// Records a problem with a field.
    pub(super) fn reject(&self, name: &str, must: impl Into<String>, faults: &mut Faults) {
        faults.add(self.path_of(name), must);
    }

    /// Reads an optional string.
    pub(super) fn string(&self, name: &str, faults: &mut Faults) -> Option<&'a str> {
        let value = self.fields.get(name)?;
        if value.as_str().is_none() {
            self.reject(name, "must be a string", faults);
        }
        value.as_str()
    }

    /// Validates an optional string or map of translations. Use [`PayloadObject::require`] to require the field.
    pub(super) fn texts(&self, name: &str, length: Length, faults: &mut Faults) {
        match self.fields.get(name) {
            None => {}
            Some(Value::String(text)) => check_length(text, &self.path_of(name), length, faults),
            Some(Value::Object(texts)) if !texts.is_empty() && texts.len() <= LANGUAGES_MAX => {
                for (lang, text) in texts {
                    let path = format!("{}.{}", self.path_of(name), lang.chars().take(NAME_SHOWN_MAX).collect::<String>());
                    match text.as_str() {
                        _ if !is_language(lang) => faults.add(path, "is not a language tag; hint: \"en\" or \"pt-BR\""),
                        Some(text) => check_length(text, &path, length, faults),
                        None => faults.add(path, "must be a string"),
                    }
                }
            }
            Some(_) => {
                self.reject(name, "must be a string, or an object with one string per language: {\"en\":\"…\",\"de\":\"…\"}", faults)
            }
        }
    }

    /// Reports each of these fields that is missing.
    pub(super) fn require(&self, names: &[&str], faults: &mut Faults) {
        for name in names.iter().filter(|name| !self.has(name)) {
            self.reject(name, "is required", faults);
        }
    }

    /// Reads an optional string that must be one of `words`.
    pub(super) fn word(&self, name: &str, words: &[&str], faults: &mut Faults) -> Option<&'a str> {
        let found = self.fields.get(name)?.as_str().filter(|word| words.contains(word));
        if found.is_none() {
            self.reject(name, format!("must be one of {}", words.join(", ")), faults);
        }
        found
    }

    /// Reads a boolean that defaults to `unsaid`.
    pub(super) fn is(&self, name: &str, default: Flag, faults: &mut Faults) -> bool {
        match self.fields.get(name) {
            None => default == Flag::On,
            Some(Value::Bool(flag)) => *flag,
            Some(_) => {
                self.reject(name, "must be true or false", faults);
                false
            }
        }
    }

    /// Reads an optional integer within `range`.
    pub(super) fn integer(&self, name: &str, range: RangeInclusive<i64>, faults: &mut Faults) -> Option<i64> {
        let found = integers::from_value(self.fields.get(name)?).filter(|number| range.contains(number));
        if found.is_none() {
            self.reject(name, format!("must be an integer from {} to {}", range.start(), range.end()), faults);
        }
        found
    }

    /// Returns the entries of an array with their paths. Empty if the field is absent or invalid.
    pub(super) fn list(&self, name: &str, lengths: RangeInclusive<usize>, faults: &mut Faults) -> Vec<(String, &'a Value)> {
        let Some(value) = self.fields.get(name) else { return Vec::new() };
        let Some(list) = value.as_array().filter(|list| lengths.contains(&list.len())) else {
            self.reject(name, format!("must be an array of {} to {} entries", lengths.start(), lengths.end()), faults);
            return Vec::new();
        };
        list.iter().enumerate().map(|(index, value)| (format!("{}[{index}]", self.path_of(name)), value)).collect()
    }

    /// Reads `id`, the key under which answers are stored.
    pub(super) fn id(&self, faults: &mut Faults) -> Option<&'a str> {
        let id = self.string("id", faults)?;
        if is_name(id) {
            return Some(id);
        }
        self.reject(
            "id",
            "must start with a lower-case letter and have at most 32 characters from a-z, 0-9 and _, because it is the key for answers",
            faults,
        );
        None
    }

    /// Validates the fields common to all kinds.
    pub(super) fn check_common(&self, faults: &mut Faults) {
        self.texts("title", Length::Title, faults);
        self.texts("text", Length::Text, faults);
        if self.string("lang", faults).is_some_and(|lang| !is_language(lang)) {
            self.reject("lang", "is not a language tag; hint: \"en\" or \"pt-BR\"", faults);
        }
        self.word("slot", &["top", "bottom", "corner", "center"], faults);
        self.page(faults);
        self.integer("delay", 0..=DELAY_MAX_S, faults);
        for (path, pattern) in self.list("except", 0..=EXCEPTIONS_MAX, faults) {
            check_pattern(pattern.as_str().unwrap_or_default(), path, faults);
        }
    }

    /// Validates `where`. [`super::unmatchable`] warns about valid patterns that cannot match.
    pub(super) fn page(&self, faults: &mut Faults) {
        if let Some(pattern) = self.string("where", faults) {
            check_pattern(pattern, self.path_of("where"), faults);
        }
    }

    /// Validates `target`.
    pub(super) fn target(&self, faults: &mut Faults) {
        let Some(target) = self.string("target", faults) else { return };
        if target.is_empty() || target.chars().count() > TARGET_MAX {
            self.reject("target", format!("must be a CSS selector of up to {TARGET_MAX} characters"), faults);
        }
    }

    /// Validates `request`, the campaign to open.
    pub(super) fn request(&self, faults: &mut Faults) {
        if let Some(Err(error)) = self.string("request", faults).map(EngagementId::parse) {
            self.reject("request", format!("is not a valid campaign ID: {error}"), faults);
        }
    }

    /// Validates `event`, the event to wait for.
    pub(super) fn event(&self, faults: &mut Faults) {
        if let Some(Err(error)) = self.string("event", faults).map(EventName::parse) {
            self.reject("event", format!("is not a valid event name: {error}"), faults);
        }
    }

    /// Validates `href`.
    pub(super) fn href(&self, link_schemes: &[String], faults: &mut Faults) {
        if self.string("href", faults).is_some_and(|href| !links::is_allowed(href, link_schemes)) {
            self.reject("href", HREF_RULE, faults);
        }
    }
}

/// The default of a boolean field.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Flag {
    On,
    Off,
}

/// Whether `text` is valid as a key for answers.
pub(super) fn is_name(text: &str) -> bool {
    text.len() <= 32
        && text.starts_with(|first: char| first.is_ascii_lowercase())
        && text.bytes().all(|byte| byte.is_ascii_lowercase() || byte.is_ascii_digit() || byte == b'_')
}

fn check_pattern(pattern: &str, path: String, faults: &mut Faults) {
    if !pattern.starts_with(['/', '*']) || pattern.chars().count() > TARGET_MAX {
        faults.add(
            path,
            format!("must be a path of up to {TARGET_MAX} characters, with * as a wildcard; hint: \"/reports/*\", without a host"),
        );
    }
}

fn check_length(text: &str, path: &str, length: Length, faults: &mut Faults) {
    let (count, most) = (text.chars().count(), length as usize);
    if count == 0 {
        faults.add(path, "must not be empty; hint: omit it");
    } else if count > most {
        faults.add(path, format!("has {count} characters, but the limit is {most}"));
    }
}
