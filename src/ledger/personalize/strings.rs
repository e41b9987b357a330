//! Finds the strings of a payload that may have placeholders, and decides how each one is displayed.
//!
//! This runs for every personalised offer. It scans the JSON instead of building a tree, which also keeps the rest of
//! the payload byte for byte.

use std::borrow::Cow;
use std::ops::Range;

use crate::ledger::model::engagement::BUILT_IN_KINDS;

const TEXT_FIELDS: [&str; 7] = ["title", "text", "thanks", "low", "high", "button", "alt"];
const LINK_SUFFIXES: [&str; 4] = ["href", "url", "link", "src"];

/// How a client uses a string.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Usage {
    Text,
    /// Text in a custom payload. The app may open any URL in it.
    CustomText,
    Markdown,
    Link,
    /// An ID, selector, theme value or other setting.
    Setting,
}

#[derive(Clone)]
enum Segment<'a> {
    /// `None` until the key has been read.
    Key(Option<Cow<'a, str>>),
    Index(usize),
}

/// A string value that contains `{{`.
pub(super) struct Template<'a> {
    pub text: Cow<'a, str>,
    /// The position in the JSON, including the quotes.
    pub range: Range<usize>,
    path: Vec<Segment<'a>>,
}

impl Template<'_> {
    /// Returns a path such as `payload.buttons[0].href`.
    pub fn field(&self) -> String {
        self.path.iter().fold("payload".to_owned(), |path, segment| match segment {
            Segment::Key(key) => format!("{path}.{}", key.as_deref().unwrap_or_default()),
            Segment::Index(index) => format!("{path}[{index}]"),
        })
    }
}

/// The templates of one payload, in order.
#[derive(Default)]
pub(super) struct Templates<'a> {
    pub all: Vec<Template<'a>>,
    is_built_in: bool,
    is_markdown: bool,
}

impl<'a> Templates<'a> {
    pub fn scan(json: &'a str) -> Templates<'a> {
        let (mut found, mut path, mut next) = (Templates::default(), Vec::new(), 0);
        while let Some(byte) = json.as_bytes().get(next) {
            let start = next;
            next += 1;
            match (byte, path.last_mut()) {
                (b'{', _) => path.push(Segment::Key(None)),
                (b'[', _) => path.push(Segment::Index(0)),
                (b'}' | b']', _) => _ = path.pop(),
                (b',', Some(Segment::Key(key))) => *key = None,
                (b',', Some(Segment::Index(index))) => *index += 1,
                (b'"', parent) => {
                    let Some((text, length)) = read_string(&json[start..]) else { break };
                    next = start + length;
                    match parent {
                        Some(Segment::Key(key @ None)) => *key = Some(text),
                        _ => found.add(text, start..next, &path),
                    }
                }
                _ => {}
            }
        }
        found
    }

    fn add(&mut self, text: Cow<'a, str>, range: Range<usize>, path: &[Segment<'a>]) {
        match path {
            [Segment::Key(Some(key))] if key == "kind" => self.is_built_in = BUILT_IN_KINDS.contains(&&*text),
            [Segment::Key(Some(key))] if key == "format" => self.is_markdown = text == "markdown",
            _ => {}
        }
        if text.contains("{{") {
            self.all.push(Template { text, range, path: path.to_vec() });
        }
    }

    pub fn usage(&self, template: &Template<'_>) -> Usage {
        let keys = || template.path.iter().filter_map(|segment| if let Segment::Key(key) = segment { key.as_deref() } else { None });
        let is_under = |names: &[&str]| keys().any(|key| names.contains(&key));
        let name = keys().next_back().unwrap_or_default().to_ascii_lowercase();
        let is_setting = self.is_built_in || ["kind", "format", "id", "target"].contains(&name.as_str());
        if is_under(&["theme"]) {
            Usage::Setting
        } else if LINK_SUFFIXES.iter().any(|suffix| name.ends_with(suffix)) {
            Usage::Link
        } else if self.is_built_in && is_under(&["items"]) && is_under(&["text", "done"]) {
            Usage::Text
        } else if is_setting && !is_under(&TEXT_FIELDS) {
            // Under a text field, `id` is the language tag of Indonesian.
            Usage::Setting
        } else if self.is_markdown && is_under(&["text", "thanks"]) && !is_under(&["buttons", "choices"]) {
            Usage::Markdown
        } else if self.is_built_in {
            Usage::Text
        } else {
            Usage::CustomText
        }
    }
}

/// Decodes the string at the start of `json`. Also returns its encoded length.
fn read_string(json: &str) -> Option<(Cow<'_, str>, usize)> {
    let (raw, _) = json[1..].split_once('"')?;
    if !raw.contains('\\') {
        return Some((Cow::Borrowed(raw), raw.len() + 2));
    }
    let mut strings = serde_json::Deserializer::from_str(json).into_iter::<String>();
    Some((Cow::Owned(strings.next()?.ok()?), strings.byte_offset()))
}
