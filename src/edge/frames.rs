//! Decodes a WebSocket byte stream into messages, with a limit on message size.
//!
//! After a Close frame or a violation, the remaining input is read and discarded. Closing a socket with unread data
//! resets it, and the client would never see the reason.

use actix_web::error::PayloadError;
use bytes::{Bytes, BytesMut};
use futures_util::Stream;
use std::pin::Pin;
use std::task::{Context, Poll, ready};

pub use super::assembler::Incoming;

use super::assembler::Assembler;
use super::wire;

/// A client's incoming bytes.
pub type Received = Pin<Box<dyn Stream<Item = Result<Bytes, PayloadError>>>>;

/// A stream of [`Incoming`] that ends with the underlying bytes.
pub struct Frames<S> {
    bytes: S,
    assembler: Assembler,
    buffer: BytesMut,
    /// Set after a Close frame or a violation.
    is_finished: bool,
}

impl<S> Frames<S> {
    /// Accepts text messages of up to `message_max_bytes`. The first frame of a binary message is a violation.
    pub fn new(bytes: S, message_max_bytes: usize) -> Frames<S> {
        Frames { bytes, assembler: Assembler::new(message_max_bytes), buffer: BytesMut::new(), is_finished: false }
    }

    /// Also accepts binary messages.
    #[must_use]
    pub fn taking_binary(mut self) -> Frames<S> {
        self.assembler = self.assembler.taking_binary();
        self
    }

    fn next(&mut self) -> Option<Incoming> {
        let next = loop {
            match wire::take_frame(&mut self.buffer, self.assembler.message_max_bytes()) {
                Ok(None) => break None,
                Ok(Some(frame)) => match self.assembler.take(frame) {
                    Ok(None) => {}
                    Ok(Some(incoming)) => break Some(incoming),
                    Err(violation) => break Some(Incoming::Bad(violation)),
                },
                Err(violation) => break Some(Incoming::Bad(violation)),
            }
        };
        self.is_finished = matches!(next, Some(Incoming::Bad(_) | Incoming::Close(_)));
        if self.is_finished || self.buffer.is_empty() {
            // Free the buffer so that an idle connection holds no memory for it.
            self.buffer = BytesMut::new();
        }
        next
    }
}

impl<S: Stream<Item = Result<Bytes, PayloadError>> + Unpin> Stream for Frames<S> {
    type Item = Incoming;

    fn poll_next(mut self: Pin<&mut Self>, task: &mut Context<'_>) -> Poll<Option<Incoming>> {
        loop {
            if !self.is_finished
                && let Some(incoming) = self.next()
            {
                return Poll::Ready(Some(incoming));
            }
            match ready!(Pin::new(&mut self.bytes).poll_next(task)) {
                Some(Ok(_)) if self.is_finished => {}
                Some(Ok(chunk)) => self.buffer.extend_from_slice(&chunk),
                // Treat a read error like a disconnect without a Close frame.
                Some(Err(_)) | None => return Poll::Ready(None),
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::edge::wire::Violation;
    use crate::edge::wire::tests::masked;
    use futures_util::{FutureExt as _, StreamExt as _, stream};

    /// Decodes `bytes`, and checks that the result does not depend on the chunk size.
    fn read(bytes: &[u8]) -> Vec<Incoming> {
        let in_chunks = |size: usize| {
            let chunks: Vec<Result<Bytes, PayloadError>> = bytes.chunks(size).map(|chunk| Ok(Bytes::copy_from_slice(chunk))).collect();
            Frames::new(stream::iter(chunks), 1_000).collect::<Vec<_>>().now_or_never().expect("the stream is always ready")
        };
        let unsplit = in_chunks(bytes.len().max(1));
        for size in [1, 3, 7] {
            assert_eq!(in_chunks(size), unsplit);
        }
        unsplit
    }

    fn text(text: &str) -> Incoming {
        Incoming::Text(text.to_owned())
    }

    #[test]
    fn fragments_are_assembled_around_pings() {
        let bytes = [masked(0x01, "ä".as_bytes()), masked(0x89, b"p"), masked(0x00, b"b"), masked(0x80, b"c"), masked(0x81, b"d")].concat();
        assert_eq!(read(&bytes), [Incoming::Ping(Bytes::from_static(b"p")), text("äbc"), text("d")]);
        // A character may be split across fragments.
        assert_eq!(read(&[masked(0x01, &[0xc3]), masked(0x80, &[0xa4])].concat()), [text("ä")]);
        assert_eq!(read(&[masked(0x01, b""), masked(0x80, b"")].concat()), [text("")]);
    }

    #[test]
    fn limit_applies_to_total_of_fragments() {
        let bytes = [masked(0x01, &[b'a'; 600]), masked(0x00, &[b'a'; 400])].concat();
        assert_eq!(read(&bytes), []);
        assert_eq!(read(&[bytes, masked(0x80, b"a")].concat()), [Incoming::Bad(Violation::TooLarge)]);
        assert_eq!(read(&masked(0x81, &[b'a'; 1_001])), [Incoming::Bad(Violation::TooLarge)]);
    }

    #[test]
    fn binary_messages_are_assembled_if_enabled() {
        let bytes =
            [masked(0x02, &[0xff]), masked(0x89, b"p"), masked(0x80, &[0xfe]), masked(0x81, b"t"), masked(0x02, b"x"), masked(0x82, b"y")];
        let chunk: Result<Bytes, PayloadError> = Ok(Bytes::from(bytes.concat()));
        let read = Frames::new(stream::iter([chunk]), 1_000).taking_binary().collect::<Vec<_>>().now_or_never();
        let binary = Incoming::Binary(Bytes::from_static(&[0xff, 0xfe]));
        let expected = vec![Incoming::Ping(Bytes::from_static(b"p")), binary, text("t"), Incoming::Bad(Violation::Protocol)];
        assert_eq!(read, Some(expected));
    }

    #[test]
    fn input_after_close_or_violation_is_ignored() {
        let after = masked(0x81, b"more");
        let cases = [
            (masked(0x82, b"b"), Violation::Binary),
            (masked(0x81, &[0xff]), Violation::Utf8),
            (masked(0x80, b"x"), Violation::Protocol),
            ([masked(0x01, b"x"), masked(0x81, b"x")].concat(), Violation::Protocol),
            (masked(0x88, &[3]), Violation::Protocol),
            (masked(0x88, &[3, 0xed]), Violation::Protocol),
            (masked(0x88, &[3, 0xe8, 0xff]), Violation::Utf8),
        ];
        for (bytes, violation) in cases {
            assert_eq!(read(&[bytes, after.clone()].concat()), [Incoming::Bad(violation)]);
        }
        assert_eq!(read(&[masked(0x88, &[3, 0xe8]), after.clone()].concat()), [Incoming::Close(Some(1000))]);
        assert_eq!(read(&[masked(0x88, b""), after].concat()), [Incoming::Close(None)]);
    }
}
