//! The receiving side of a link: reads fragments, verifies them and reassembles messages.
//!
//! The read buffer has a fixed size and a message grows only as its fragments arrive, so a claimed length never causes
//! an allocation.

use std::sync::atomic::{AtomicU64, Ordering};

use bytes::{Bytes, BytesMut};
use tokio::io::{AsyncRead, AsyncReadExt};

use super::frame::{FRAGMENT_MAX_BYTES, FrameError, HEADER_BYTES, Header, Kind, Rest, index_of};
use crate::interfaces::peers::Lane;
use crate::util::clock;

const BUFFER_BYTES: usize = 2 * (FRAGMENT_MAX_BYTES + HEADER_BYTES);

/// A complete message.
pub struct Incoming {
    pub kind: Kind,
    pub lane: Lane,
    pub service: u8,
    pub id: u64,
    pub body: Bytes,
}

/// Why reading stopped.
#[derive(Debug, thiserror::Error)]
pub enum InboxError {
    #[error("peer closed the connection")]
    Closed,
    #[error("connection failed: {0}")]
    Io(#[from] std::io::Error),
    #[error(transparent)]
    Frame(#[from] FrameError),
}

/// A message whose last fragment has not arrived yet.
struct Partial {
    kind: Kind,
    service: u8,
    id: u64,
    body: BytesMut,
}

/// Reads messages from a stream.
pub(crate) struct Inbox<R> {
    reader: R,
    buffer: Box<[u8]>,
    /// `start..end` is the unconsumed part of the buffer.
    start: usize,
    end: usize,
    /// The incomplete message of each lane.
    partials: [Option<Partial>; 3],
    partial_large_response: Option<Partial>,
    message_max_bytes: usize,
}

impl<R: AsyncRead + Unpin> Inbox<R> {
    pub fn new(reader: R, message_max_bytes: usize) -> Inbox<R> {
        let buffer = vec![0; BUFFER_BYTES].into_boxed_slice();
        Inbox { reader, buffer, start: 0, end: 0, partials: [None, None, None], partial_large_response: None, message_max_bytes }
    }

    /// Returns the next message. Updates `last_received_ms` whenever any bytes arrive.
    ///
    /// # Errors
    /// Every [`InboxError`] is final.
    pub async fn next(&mut self, last_received_ms: &AtomicU64) -> Result<Incoming, InboxError> {
        loop {
            while let Some((header, body_at)) = self.fragment()? {
                if let Some(message) = self.assemble(header, body_at)? {
                    return Ok(message);
                }
            }
            self.compact();
            let count = match self.reader.read(&mut self.buffer[self.end..]).await {
                // A process that is killed does not end its TLS session.
                Err(error) if error.kind() == std::io::ErrorKind::UnexpectedEof => 0,
                read => read?,
            };
            if count == 0 {
                return Err(InboxError::Closed);
            }
            last_received_ms.store(clock::monotonic_ms(), Ordering::Relaxed);
            self.end += count;
        }
    }

    /// Verifies and consumes the first buffered fragment. Returns its header and body offset, or `None` if it is
    /// incomplete.
    fn fragment(&mut self) -> Result<Option<(Header, usize)>, FrameError> {
        let waiting = &self.buffer[self.start..self.end];
        let Some((head, rest)) = waiting.split_first_chunk::<HEADER_BYTES>() else { return Ok(None) };
        // Validate the header before waiting for the body, to reject bad input early.
        let header = Header::read(head)?;
        let Some(body) = rest.get(..header.len_bytes) else { return Ok(None) };
        Header::check(head, body)?;
        let body_at = self.start + HEADER_BYTES;
        self.start = body_at + header.len_bytes;
        Ok(Some((header, body_at)))
    }

    fn assemble(&mut self, header: Header, body_at: usize) -> Result<Option<Incoming>, FrameError> {
        let chunk = &self.buffer[body_at..body_at + header.len_bytes];
        // Control frames name the Raft lane but bypass its queue, so they can arrive between two fragments of a
        // message.
        let is_control = matches!(header.kind, Kind::Ping | Kind::Pong | Kind::Goodbye | Kind::Mark | Kind::MarkAck);
        if is_control && header == Header::bare(header.kind, header.id) {
            return Ok(Some(incoming(header, Bytes::new())));
        }
        let slot = match header.kind {
            Kind::LargeResponse => &mut self.partial_large_response,
            _ => &mut self.partials[index_of(header.lane)],
        };
        let arrived_bytes = slot.as_ref().map_or(0, |partial| partial.body.len());
        if arrived_bytes + chunk.len() > self.message_max_bytes {
            return Err(FrameError::TooLong);
        }
        if let (None, Rest::None) = (&slot, header.rest) {
            // Copy, so that a small, long-lived message does not pin the buffer.
            return Ok(Some(incoming(header, Bytes::copy_from_slice(chunk))));
        }
        let partial =
            slot.get_or_insert_with(|| Partial { kind: header.kind, service: header.service, id: header.id, body: BytesMut::new() });
        if (partial.kind, partial.service, partial.id) != (header.kind, header.service, header.id) {
            return Err(FrameError::Broken);
        }
        partial.body.extend_from_slice(chunk);
        if header.rest == Rest::Follows {
            return Ok(None);
        }
        Ok(slot.take().map(|partial| incoming(header, partial.body.freeze())))
    }

    /// Moves unconsumed bytes to the front if a full fragment would not fit otherwise.
    fn compact(&mut self) {
        if self.start == self.end {
            (self.start, self.end) = (0, 0);
        } else if self.buffer.len() - self.start < FRAGMENT_MAX_BYTES + HEADER_BYTES {
            self.buffer.copy_within(self.start..self.end, 0);
            (self.start, self.end) = (0, self.end - self.start);
        }
    }
}

fn incoming(header: Header, body: Bytes) -> Incoming {
    Incoming { kind: header.kind, lane: header.lane, service: header.service, id: header.id, body }
}

#[cfg(test)]
mod tests {
    use super::*;
    use tokio::io::AsyncWriteExt as _;

    fn fragment(id: u64, rest: Rest, chunk: &[u8]) -> Vec<u8> {
        let mut out = Vec::new();
        let header = Header { kind: Kind::Message, lane: Lane::Session, service: 3, id, len_bytes: chunk.len(), rest };
        header.write(chunk, &mut out);
        out
    }

    async fn all_of(wire: &[u8], message_max_bytes: usize) -> (Vec<Bytes>, InboxError, usize) {
        let mut inbox = Inbox::new(wire, message_max_bytes);
        let last_received_ms = AtomicU64::new(0);
        let mut bodies = Vec::new();
        loop {
            match inbox.next(&last_received_ms).await {
                Ok(message) => bodies.push(message.body),
                Err(error) => {
                    let held = inbox.partials.iter().flatten().map(|partial| partial.body.capacity()).sum();
                    return (bodies, error, held);
                }
            }
        }
    }

    #[tokio::test]
    async fn messages_are_reassembled_from_partial_reads() {
        let (mut near, far) = tokio::io::duplex(7);
        let long = vec![5; FRAGMENT_MAX_BYTES];
        let mut wire = fragment(0, Rest::None, b"short");
        wire.extend(fragment(1, Rest::Follows, &long));
        wire.extend(fragment(1, Rest::None, b"tail"));
        wire.extend(fragment(2, Rest::None, b""));
        let writer = tokio::spawn(async move { near.write_all(&wire).await });
        let mut inbox = Inbox::new(far, 1024 * 1024);
        let last_received_ms = AtomicU64::new(0);
        assert_eq!(inbox.next(&last_received_ms).await.unwrap().body, "short");
        assert_eq!(inbox.next(&last_received_ms).await.unwrap().body.len(), FRAGMENT_MAX_BYTES + 4);
        assert_eq!(inbox.next(&last_received_ms).await.unwrap().body, "");
        writer.await.unwrap().unwrap();
        assert!(matches!(inbox.next(&last_received_ms).await, Err(InboxError::Closed)));
    }

    #[tokio::test]
    async fn oversized_message_is_rejected_early() {
        let mut wire = Vec::new();
        for _ in 0..10 {
            wire.extend(fragment(1, Rest::Follows, &[0; 1_000]));
        }
        let (bodies, error, held_bytes) = all_of(&wire, 4_500).await;
        assert!(bodies.is_empty());
        assert!(matches!(error, InboxError::Frame(FrameError::TooLong)), "{error}");
        assert!(held_bytes < 16_384, "{held_bytes}");
    }

    #[tokio::test]
    async fn claimed_length_allocates_nothing() {
        let mut wire = fragment(1, Rest::None, b"x");
        wire[..4].copy_from_slice(&(16 * 1024 * 1024_u32).to_le_bytes());
        let (_, error, held_bytes) = all_of(&wire, 16 * 1024 * 1024).await;
        assert!(matches!(error, InboxError::Frame(FrameError::TooLong)), "{error}");
        assert_eq!(held_bytes, 0);
    }

    #[tokio::test]
    async fn control_frames_may_interrupt_a_raft_message() {
        for kind in [Kind::Ping, Kind::Pong, Kind::Goodbye, Kind::Mark, Kind::MarkAck] {
            let first = Header { kind: Kind::Request, lane: Lane::Raft, service: 1, id: 1, len_bytes: 1, rest: Rest::Follows };
            let mut wire = Vec::new();
            first.write(b"a", &mut wire);
            Header::bare(kind, 7).write(b"", &mut wire);
            Header { rest: Rest::None, ..first }.write(b"b", &mut wire);
            let (bodies, error, _) = all_of(&wire, 1_000).await;
            assert_eq!(bodies, ["", "ab"], "{kind:?}");
            assert!(matches!(error, InboxError::Closed), "{kind:?}: {error}");
        }
    }

    #[tokio::test]
    async fn large_response_interleaves_with_its_lane() {
        let page = Header { kind: Kind::LargeResponse, lane: Lane::Snapshot, service: 0, id: 1, len_bytes: 1, rest: Rest::Follows };
        let backlog = Header { kind: Kind::Request, service: 1, ..page };
        let mut wire = Vec::new();
        page.write(b"a", &mut wire);
        backlog.write(b"x", &mut wire);
        page.write(b"b", &mut wire);
        Header { rest: Rest::None, ..backlog }.write(b"y", &mut wire);
        Header { rest: Rest::None, ..page }.write(b"c", &mut wire);
        let (bodies, error, _) = all_of(&wire, 1_000).await;
        assert_eq!(bodies, ["xy", "abc"]);
        assert!(matches!(error, InboxError::Closed), "{error}");
    }

    #[tokio::test]
    async fn interleaved_messages_in_one_lane_are_rejected() {
        let wire = [fragment(1, Rest::Follows, b"a"), fragment(2, Rest::None, b"b")].concat();
        let (_, error, _) = all_of(&wire, 1_000).await;
        assert!(matches!(error, InboxError::Frame(FrameError::Broken)), "{error}");
    }
}
