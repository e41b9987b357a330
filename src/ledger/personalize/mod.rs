//! Replaces placeholders such as `{{first_name|there}}` with a user's attributes, or with properties of their event.
//!
//! An effect carries the shared payload and the user's values. The edge calls [`resolve`], so replicas do not repeat
//! the work, and a link between nodes still carries the payload once.

mod strings;

use std::borrow::Cow;
use std::ops::Range;

use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use serde_json::Value as Json;
use strings::{Templates, Usage};

use super::model::effect::PersonalValues;
use super::model::{Action, Payload};
use super::targeting::attributes::{Scalar, Value};

/// Maximum number of placeholders in a payload, which limits the work per offer.
const PLACEHOLDERS_MAX: usize = 200;
/// Maximum encoded size of the values in one payload. Further placeholders get their fallback.
const VALUES_MAX_BYTES: usize = 8 * 1024;
/// Everything except the unreserved characters of RFC 3986.
const ENCODED_IN_LINKS: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'.').remove(b'_').remove(b'~');

/// Why a placeholder is not allowed. The message follows a field name.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum PlaceholderError {
    #[error("cannot have a placeholder; hint: only texts and links can be personalised")]
    InSetting,
    #[error("can have a placeholder in a link only after the host; hint: \"https://example.com/{{{{name}}}}\"")]
    InHost,
    #[error("needs a fallback for the placeholder after the first slash, because a link that starts with // names a host")]
    EmptyRoot,
    #[error("exceeds the limit of {PLACEHOLDERS_MAX} placeholders per payload")]
    TooMany,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Encoding {
    Plain,
    Markdown,
    Percent,
}

struct Placeholder<'a> {
    range: Range<usize>,
    name: &'a str,
    fallback: &'a str,
    encoding: Result<Encoding, PlaceholderError>,
}

/// Returns the path and the problem of the first placeholder that is not allowed.
#[must_use]
pub fn first_error(json: &str, names: &[String]) -> Option<(String, PlaceholderError)> {
    let (templates, mut count) = (Templates::scan(json), 0);
    templates.all.iter().find_map(|template| {
        let found = placeholders(&template.text, templates.usage(template), |name| names.iter().any(|listed| listed == name));
        count += found.len();
        let error = found.iter().find_map(|placeholder| placeholder.encoding.err());
        error.or((count > PLACEHOLDERS_MAX).then_some(PlaceholderError::TooMany)).map(|error| (template.field(), error))
    })
}

/// A placeholder whose name `personalize` does not list.
pub(crate) struct Unlisted {
    /// The path of its text or link.
    pub field: String,
    pub name: String,
    pub has_fallback: bool,
}

/// Returns each placeholder in a text or link that `names` does not list.
#[must_use]
pub(crate) fn unlisted(json: &str, names: &[String]) -> Vec<Unlisted> {
    let (templates, mut found) = (Templates::scan(json), Vec::new());
    for template in templates.all.iter().filter(|template| templates.usage(template) != Usage::Setting) {
        for Placeholder { name, fallback, .. } in
            placeholders(&template.text, Usage::Text, |name| !names.iter().any(|listed| listed == name))
        {
            found.push(Unlisted { field: template.field(), name: name.to_owned(), has_fallback: !fallback.is_empty() });
        }
    }
    found
}

/// Turns a personalised offer or update into a plain one.
#[must_use]
pub(crate) fn resolve(action: Action) -> Action {
    match action {
        Action::Offer(mut offer) => {
            if let Some(values) = offer.values.take() {
                offer.payload = fill(&offer.payload, &values);
            }
            Action::Offer(offer)
        }
        Action::PersonalUpdate { id, window, payload, revision, values } => {
            Action::Update { id, window, payload: fill(&payload, &values), revision }
        }
        action => action,
    }
}

/// Returns the payload for one user. A placeholder that is not allowed stays literal.
#[must_use]
pub fn fill(payload: &Payload, values: &PersonalValues) -> Payload {
    let Ok(json) = std::str::from_utf8(&payload.0) else { return payload.clone() };
    let templates = Templates::scan(json);
    let (mut filled, mut copied, mut bytes_left) = (String::with_capacity(json.len()), 0, VALUES_MAX_BYTES);
    for template in &templates.all {
        let text = fill_text(&template.text, templates.usage(template), values, &mut bytes_left);
        filled.extend([&json[copied..template.range.start], Json::String(text).to_string().as_str()]);
        copied = template.range.end;
    }
    filled.push_str(&json[copied..]);
    Payload(filled.into())
}

/// Returns whether the `done` of a checklist's item is true for one user.
pub(crate) fn yields_true(done: &str, values: &PersonalValues) -> bool {
    let mut bytes_left = VALUES_MAX_BYTES;
    fill_text(done, Usage::Text, values, &mut bytes_left) == "true"
}

fn fill_text(text: &str, usage: Usage, values: &PersonalValues, bytes_left: &mut usize) -> String {
    let entry = |name: &str| values.0.iter().find(|(listed, _)| listed == name);
    let (mut filled, mut copied) = (String::with_capacity(text.len()), 0);
    for Placeholder { range, name, fallback, encoding } in placeholders(text, usage, |name| entry(name).is_some()) {
        let Ok(encoding) = encoding else { continue };
        filled.push_str(&text[copied..range.start]);
        copied = range.end;
        // An unpaired backslash would cancel the value's first escape.
        if encoding == Encoding::Markdown && filled.bytes().rev().take_while(|byte| *byte == b'\\').count() % 2 == 1 {
            filled.push('\\');
        }
        let value = entry(name).filter(|_| *bytes_left > 0).and_then(|(_, value)| display(value.as_ref()?));
        // Browsers resolve these path segments even if they are percent-encoded.
        let value = value.filter(|value| encoding != Encoding::Percent || !matches!(&**value, "." | ".."));
        let value = value.map(|value| encode(&value, encoding));
        *bytes_left = bytes_left.saturating_sub(value.as_deref().map_or(0, |value| Json::from(value).to_string().len()));
        filled.push_str(&value.filter(|_| *bytes_left > 0).unwrap_or_else(|| encode(fallback, encoding)));
    }
    filled + &text[copied..]
}

/// Returns `None` if the value selects the fallback.
fn display(value: &Value) -> Option<Cow<'_, str>> {
    match value {
        Value::One(Scalar::Text(text)) => (!text.trim().is_empty()).then_some(Cow::Borrowed(&**text)),
        Value::One(_) => Some(Cow::Owned(value.to_json().to_string())),
        Value::List(_) => None,
    }
}

fn encode(value: &str, encoding: Encoding) -> String {
    match encoding {
        Encoding::Plain => value.to_owned(),
        Encoding::Percent => utf8_percent_encode(value, ENCODED_IN_LINKS).to_string(),
        Encoding::Markdown => {
            // A line break, or a space at either end, would break the emphasis or link around the value.
            let chars = value.trim().chars().map(|char| if char.is_whitespace() { ' ' } else { char });
            chars.flat_map(|char| char.is_ascii_punctuation().then_some('\\').into_iter().chain([char])).collect()
        }
    }
}

/// Returns the placeholders with a listed name, up to one more than the limit.
fn placeholders(text: &str, usage: Usage, is_listed: impl Fn(&str) -> bool) -> Vec<Placeholder<'_>> {
    let mut found: Vec<Placeholder<'_>> = Vec::new();
    // The text so far. A placeholder that can be empty is left out, because the text around it may then join up.
    let mut before = String::new();
    for (start, _) in text.match_indices('{') {
        let Some(rest) = text[start..].strip_prefix("{{") else { continue };
        let Some(length) = rest.find(['{', '}']).filter(|end| rest[*end..].starts_with("}}")) else { continue };
        let (name, fallback) = rest[..length].split_once('|').unwrap_or((&rest[..length], ""));
        let (name, fallback) = (name.trim(), fallback.trim());
        if found.len() > PLACEHOLDERS_MAX || !is_listed(name) {
            continue;
        }
        before.push_str(&text[found.last().map_or(0, |last| last.range.end)..start]);
        let encoding = encoding_after(&before, usage, fallback);
        found.push(Placeholder { range: start..start + length + "{{}}".len(), name, fallback, encoding });
        before.extend((!fallback.is_empty()).then_some('x'));
    }
    found
}

fn encoding_after(before: &str, usage: Usage, fallback: &str) -> Result<Encoding, PlaceholderError> {
    let word = before.rsplit([' ', '\t', '\n', '\r']).next().unwrap_or_default();
    let link = match usage {
        Usage::Setting => return Err(PlaceholderError::InSetting),
        Usage::Text => None,
        Usage::CustomText => word.find("://").map(|colon| &word[colon..]),
        Usage::Markdown => open_link_target(word),
        Usage::Link => Some(word),
    };
    match link {
        Some("/") if fallback.is_empty() => Err(PlaceholderError::EmptyRoot),
        Some(link) if is_past_host(link) => Ok(Encoding::Percent),
        Some(_) => Err(PlaceholderError::InHost),
        None if usage == Usage::Markdown => Ok(Encoding::Markdown),
        None => Ok(Encoding::Plain),
    }
}

/// Returns the start of the target, if `word` ends inside the parentheses of `[label](target)`.
fn open_link_target(word: &str) -> Option<&str> {
    let (mut start, mut depth) = (0, 0_usize);
    for (index, byte) in word.bytes().enumerate() {
        match byte {
            b'(' if word[..index].ends_with(']') => (start, depth) = (index + 1, 1),
            b'(' if depth > 0 => depth += 1,
            b')' => depth = depth.saturating_sub(1),
            _ => {}
        }
    }
    (depth > 0).then(|| &word[start..])
}

/// Whether the scheme and host of a link that starts with `prefix` are already decided.
fn is_past_host(prefix: &str) -> bool {
    // Browsers treat a backslash as a slash, and skip any number of slashes before a host.
    const SLASHES: [char; 2] = ['/', '\\'];
    const HOST_ENDS: [char; 3] = ['/', '?', '#'];
    let after_scheme = prefix.split_once(':').filter(|(scheme, _)| !scheme.contains(HOST_ENDS)).map(|(_, rest)| rest);
    let authority = after_scheme.or_else(|| prefix.strip_prefix(SLASHES)?.strip_prefix(SLASHES));
    authority.map_or(prefix, |authority| authority.trim_start_matches(SLASHES)).contains(HOST_ENDS)
}
