//! Serializes server messages into one buffer. One message is sent as an object, and several as an array.

use bytestring::ByteString;

use super::server_message::ServerMessage;

/// A sequence of serialized server messages.
#[derive(Clone, Debug, Default)]
pub struct Batch {
    /// `[` followed by the comma-separated messages. The bracket is always written, so that neither form needs a copy.
    text: String,
    count: usize,
}

impl Batch {
    /// Creates a batch with one message.
    #[must_use]
    pub fn of(message: &ServerMessage<'_>) -> Batch {
        let mut batch = Batch::default();
        batch.push(message);
        batch
    }

    /// Appends a message.
    pub fn push(&mut self, message: &ServerMessage<'_>) {
        // Reserve up front, or the few bytes after a large payload would double the buffer.
        self.text.reserve(message.room_bytes() + 2);
        self.text.push(if self.count == 0 { '[' } else { ',' });
        message.write(&mut self.text);
        self.count += 1;
    }

    /// Appends the messages of `later`.
    pub fn append(&mut self, later: &Batch) {
        if later.count == 0 {
            return;
        }
        self.text.push(if self.count == 0 { '[' } else { ',' });
        self.text.push_str(&later.text[1..]);
        self.count += later.count;
    }

    /// Returns the number of messages.
    #[must_use]
    pub fn count(&self) -> usize {
        self.count
    }

    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.count == 0
    }

    /// Returns the approximate frame size.
    #[must_use]
    pub(crate) fn len_bytes(&self) -> usize {
        self.text.len()
    }

    /// Releases excess capacity before the batch is queued.
    pub fn fit(&mut self) {
        // Leave one byte for the closing bracket.
        let needed = self.text.len() + 1;
        if self.text.capacity() > needed + needed / 8 {
            self.text.shrink_to(needed);
        }
    }

    /// Returns a JSON array, regardless of the number of messages.
    #[must_use]
    pub(crate) fn into_list(mut self) -> ByteString {
        self.text.push_str(if self.count == 0 { "[]" } else { "]" });
        ByteString::from(self.text)
    }

    /// Returns the frame text: an object for one message, otherwise an array.
    #[must_use]
    pub fn into_text(self) -> ByteString {
        if self.count == 1 {
            let text = ByteString::from(self.text);
            return text.slice_ref(&text[1..]);
        }
        self.into_list()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ledger::model::engagement::Payload;
    use crate::ledger::model::ids::EngagementId;
    use crate::ledger::model::time::LedgerTime;
    use bytes::Bytes;

    #[test]
    fn single_message_is_object_and_several_are_array() {
        let message = ServerMessage::CaughtUp;
        let mut batch = Batch::of(&message);
        assert_eq!(batch.clone().into_text(), r#"{"type":"caught_up"}"#);
        assert_eq!(batch.clone().into_list(), r#"[{"type":"caught_up"}]"#);
        let later = batch.clone();
        batch.append(&later);
        batch.append(&Batch::default());
        batch.push(&message);
        assert_eq!(batch.count(), 3);
        assert_eq!(batch.into_text(), r#"[{"type":"caught_up"},{"type":"caught_up"},{"type":"caught_up"}]"#);
        assert_eq!(Batch::default().into_text(), "[]");
    }
    /// Queue limits count length, not capacity, so an oversized buffer would let a slow client exceed them.
    #[test]
    fn queued_batch_has_little_excess_capacity() {
        let payload = Payload(Bytes::from(format!("\"{}\"", "x".repeat(8 * 1024))));
        let id = EngagementId::parse("noise").unwrap();
        let notice = ServerMessage::Notice { id: &id, payload: &payload, at: LedgerTime(1) };
        let many = |count: usize| {
            let mut batch = Batch::default();
            (0..count).for_each(|_| batch.push(&notice));
            batch.fit();
            batch
        };
        for count in [1, 2, 3, 16] {
            let batch = many(count);
            assert!(batch.text.capacity() <= batch.len_bytes() + batch.len_bytes() / 8 + 2, "{count}: {}", batch.text.capacity());
        }
        assert_eq!(many(2).into_list().len(), many(2).len_bytes() + 1);
    }
}
