//! Tags: key-value pairs from a user's token, which a campaign's audience can select on.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use serde::{Deserialize, Serialize};

use crate::ledger::model::Payload;

/// Maximum combined size of all keys and values.
pub(crate) const TAGS_MAX_BYTES: usize = 1024;
/// Separates a key from its value. Neither can contain it, because it is a control character.
const KEY_SEPARATOR: char = '\u{1f}';
/// Terminates a value.
const PAIR_TERMINATOR: char = '\u{1e}';

/// A token's tags, stored as one string to save memory. `Debug` prints only the length.
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(transparent)]
pub struct Tags(Box<str>);

/// Why a set of tags is invalid.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TagsError {
    /// The tags exceed [`TAGS_MAX_BYTES`].
    Length,
    /// A key or value contains a control character.
    Control,
}

impl Tags {
    /// Builds tags from key-value pairs. A key may repeat with different values.
    ///
    /// # Errors
    /// Returns [`TagsError`] if the tags are too long or contain a control character.
    pub fn new<'a>(pairs: impl IntoIterator<Item = (&'a str, &'a str)>) -> Result<Tags, TagsError> {
        let (mut text, mut bytes) = (String::new(), 0);
        for (key, value) in pairs {
            if key.chars().chain(value.chars()).any(char::is_control) {
                return Err(TagsError::Control);
            }
            bytes += key.len() + value.len();
            if bytes > TAGS_MAX_BYTES {
                return Err(TagsError::Length);
            }
            text.extend([key, KEY_SEPARATOR.encode_utf8(&mut [0; 4]), value, PAIR_TERMINATOR.encode_utf8(&mut [0; 4])]);
        }
        Ok(Tags(text.into()))
    }

    /// Returns whether there are no tags.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Returns the approximate memory use.
    pub(crate) fn bytes(&self) -> u64 {
        self.0.len() as u64
    }

    pub(crate) fn pairs(&self) -> impl Iterator<Item = (&str, &str)> {
        self.0.split_terminator(PAIR_TERMINATOR).filter_map(|pair| pair.split_once(KEY_SEPARATOR))
    }

    /// Returns the values of a key.
    pub fn values<'a>(&'a self, key: &'a str) -> impl Iterator<Item = &'a str> {
        self.pairs().filter(move |(known, _)| *known == key).map(|(_, value)| value)
    }

    /// Returns whether a key has one of these values.
    pub(crate) fn has_any(&self, key: &str, values: &BTreeSet<String>) -> bool {
        self.values(key).any(|value| values.contains(value))
    }

    /// Encodes the tags as a JSON object. A key with several values becomes a list.
    pub(crate) fn to_json(&self) -> Payload {
        #[derive(Serialize)]
        #[serde(untagged)]
        enum Values<'a> {
            One(&'a str),
            Many(Vec<&'a str>),
        }
        let mut lists: BTreeMap<&str, Vec<&str>> = BTreeMap::new();
        self.pairs().for_each(|(key, value)| lists.entry(key).or_default().push(value));
        let fields = lists.into_iter().map(|(key, list)| (key, if let [one] = list[..] { Values::One(one) } else { Values::Many(list) }));
        Payload(serde_json::to_vec(&fields.collect::<BTreeMap<_, _>>()).expect("strings always serialize").into())
    }
}

impl fmt::Debug for Tags {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "<{} bytes of tags>", self.0.len())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn key_returns_all_its_values() {
        let tags = Tags::new([("plan", "pro"), ("role", "admin"), ("role", "editor"), ("", "")]).expect("the tags are valid");
        assert_eq!(tags.values("role").collect::<Vec<_>>(), ["admin", "editor"]);
        assert_eq!(tags.values("").collect::<Vec<_>>(), [""]);
        assert_eq!(tags.values("pro").count(), 0);
        assert_eq!(tags.to_json().0, r#"{"":"","plan":"pro","role":["admin","editor"]}"#);
    }

    #[test]
    fn tags_reject_excess_length_and_control_characters() {
        let long = "x".repeat(TAGS_MAX_BYTES - 1);
        assert!(Tags::new([("k", long.as_str())]).is_ok());
        assert_eq!(Tags::new([("kk", long.as_str())]), Err(TagsError::Length));
        assert_eq!(Tags::new([("k", "a\u{1e}b")]), Err(TagsError::Control));
    }
}
