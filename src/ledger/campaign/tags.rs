//! What a token says of a person, so that a campaign can be meant for some: keys with values.

use serde::{Deserialize, Serialize};
use std::fmt;

/// The longest tags, in bytes of all keys and values together.
pub const TAGS_MAX_BYTES: usize = 1024;
/// Stands between a key and its value, and in neither.
const BETWEEN: char = '\u{1f}';
/// Stands behind a value.
const BEHIND: char = '\u{1e}';

/// The tags of a person: one text, since many people have some. Its `Debug` shows nothing of them.
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(transparent)]
pub struct Tags(Box<str>);

/// Why words can't be tags.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TagsError {
    /// They have more than [`TAGS_MAX_BYTES`].
    Length,
    /// One holds a control character.
    Control,
}

impl Tags {
    /// Of keys and values; a key may stand there again with another value.
    ///
    /// # Errors
    /// [`TagsError`].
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
            text.extend([key, BETWEEN.encode_utf8(&mut [0; 4]), value, BEHIND.encode_utf8(&mut [0; 4])]);
        }
        Ok(Tags(text.into()))
    }

    /// Whether there are none.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// About what they take in memory, in bytes.
    pub(crate) fn bytes(&self) -> u64 {
        self.0.len() as u64
    }

    /// The values of a key.
    pub fn values<'a>(&'a self, key: &'a str) -> impl Iterator<Item = &'a str> {
        let pairs = self.0.split_terminator(BEHIND).filter_map(|pair| pair.split_once(BETWEEN));
        pairs.filter(move |(known, _)| *known == key).map(|(_, value)| value)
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
    fn a_key_has_the_values_that_it_was_given() {
        let tags = Tags::new([("plan", "pro"), ("role", "admin"), ("role", "editor"), ("", "")]).expect("they are small");
        assert_eq!(tags.values("role").collect::<Vec<_>>(), ["admin", "editor"]);
        assert_eq!(tags.values("").collect::<Vec<_>>(), [""]);
        assert_eq!(tags.values("pro").count(), 0);
    }

    #[test]
    fn tags_are_bounded_and_have_no_control_characters() {
        let long = "x".repeat(TAGS_MAX_BYTES - 1);
        assert!(Tags::new([("k", long.as_str())]).is_ok());
        assert_eq!(Tags::new([("kk", long.as_str())]), Err(TagsError::Length));
        assert_eq!(Tags::new([("k", "a\u{1e}b")]), Err(TagsError::Control));
    }
}
