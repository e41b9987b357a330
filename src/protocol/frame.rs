//! Parses a client's text frame, which holds one message or an array of messages.

use serde::de::{Deserializer as _, SeqAccess, Visitor};
use serde_json::value::RawValue;
use std::fmt;

use super::client_message::{self, ClientMessage};
use super::code::Code;
use super::rejection::Rejection;

/// Maximum number of messages per frame.
pub(crate) const FRAME_MESSAGES_MAX: usize = 256;

/// The parse result of each message in a frame.
pub type Messages = Vec<Result<ClientMessage, Rejection>>;

/// Parses a frame.
///
/// # Errors
/// A [`Rejection`] for the whole frame if it is not JSON or has too many messages. None of its messages is accepted.
pub fn parse(text: &str) -> Result<Messages, Rejection> {
    let broken = || Rejection::new(Code::BadMessage, "the frame is not JSON");
    // Some clients start their first message with a byte order mark.
    let text = text.strip_prefix('\u{feff}').unwrap_or(text);
    if !text.trim_ascii_start().starts_with('[') {
        return Ok(vec![client_message::parse(text).map_err(|_| broken())?]);
    }
    let mut deserializer = serde_json::Deserializer::from_str(text);
    let items = deserializer.deserialize_seq(Items).map_err(|_| broken())?;
    deserializer.end().map_err(|_| broken())?;
    if items.count > FRAME_MESSAGES_MAX {
        return Err(Rejection::new(Code::TooLarge, format!("a frame must not contain more than {FRAME_MESSAGES_MAX} messages")));
    }
    items.first.into_iter().map(|item| client_message::parse(item.get()).map_err(|_| broken())).collect()
}

/// Whether the type of the frame's first message is valid only after a hello. Other errors are ignored.
#[must_use]
pub(crate) fn begins_without_hello(text: &str) -> bool {
    let text = text.strip_prefix('\u{feff}').unwrap_or(text);
    match serde_json::from_str::<Vec<&RawValue>>(text) {
        Ok(list) => list.first().is_some_and(|first| client_message::comes_after_hello(first.get())),
        Err(_) => client_message::comes_after_hello(text),
    }
}

/// The first items of an array and its total length. Items over the limit are counted but not stored.
struct ListedItems<'a> {
    first: Vec<&'a RawValue>,
    count: usize,
}

struct Items;

impl<'de> Visitor<'de> for Items {
    type Value = ListedItems<'de>;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a list of messages")
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut items: A) -> Result<Self::Value, A::Error> {
        let mut listed = ListedItems { first: Vec::new(), count: 0 };
        while let Some(item) = items.next_element::<&'de RawValue>()? {
            listed.count += 1;
            if listed.count <= FRAME_MESSAGES_MAX {
                listed.first.push(item);
            }
        }
        Ok(listed)
    }
}
