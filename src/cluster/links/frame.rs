//! The wire format of a link. Each fragment is a fixed-size header followed by part of a message.
//!
//! Messages are split into fragments of at most 64 KiB, so that an urgent message can overtake a long one on another
//! lane. This also caps the length that a header can claim, so memory is only allocated for data that has arrived.

use xxhash_rust::xxh3::xxh3_64_with_seed;

use crate::interfaces::peers::{Lane, Service};

pub(crate) const HEADER_BYTES: usize = 24;
/// Maximum payload of one fragment.
pub(crate) const FRAGMENT_MAX_BYTES: usize = 64 * 1024;
/// All lanes, highest priority first. A lane's index is its number on the wire.
pub(crate) const LANES: [Lane; 3] = [Lane::Raft, Lane::Session, Lane::Snapshot];

const FLAG_MORE: u8 = 1;

/// Returns a lane's index in [`LANES`].
#[must_use]
pub(crate) const fn index_of(lane: Lane) -> usize {
    match lane {
        Lane::Raft => 0,
        Lane::Session => 1,
        Lane::Snapshot => 2,
    }
}

/// Returns a lane's metric label.
#[must_use]
pub(crate) const fn lane_label(lane: Lane) -> &'static str {
    match lane {
        Lane::Raft => "raft",
        Lane::Session => "session",
        Lane::Snapshot => "snapshot",
    }
}

/// Looks up a service by its wire number. Returns `None` for a service added in a later version.
#[must_use]
pub(crate) fn service_of(number: u8) -> Option<Service> {
    Service::ALL.into_iter().find(|service| *service as u8 == number)
}

/// The message type.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    /// A one-way message.
    Message = 1,
    /// A request. The response carries the same ID.
    Request = 2,
    /// The response to the request with this ID.
    Response = 3,
    /// The request with this ID will get no response.
    NoResponse = 4,
    /// Requests a pong with the same ID.
    Ping = 5,
    Pong = 6,
    /// Ends the link. The ID is a [`super::rejection::LinkRejection`] number, or 0 for a normal shutdown.
    Goodbye = 7,
    /// Requests a `MarkAck` with the same ID once everything earlier in the stream has been handled.
    Mark = 8,
    MarkAck = 9,
    /// A `Response` that other messages on its lane may interrupt. Needs protocol version 13.
    LargeResponse = 10,
}

impl Kind {
    const ALL: [Kind; 10] = [
        Kind::Message,
        Kind::Request,
        Kind::Response,
        Kind::NoResponse,
        Kind::Ping,
        Kind::Pong,
        Kind::Goodbye,
        Kind::Mark,
        Kind::MarkAck,
        Kind::LargeResponse,
    ];

    fn of(number: u8) -> Option<Kind> {
        Kind::ALL.into_iter().find(|kind| *kind as u8 == number)
    }
}

/// An invalid frame. It ends the link, because the rest of the stream cannot be trusted.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum FrameError {
    #[error("the frame is too long")]
    TooLong,
    #[error("the frame is corrupt")]
    Broken,
}

/// The header of one fragment.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Header {
    pub kind: Kind,
    pub lane: Lane,
    /// The destination service, or 0 if not applicable.
    pub service: u8,
    pub id: u64,
    /// Invariant: no more than [`FRAGMENT_MAX_BYTES`].
    pub len_bytes: usize,
    pub rest: Rest,
}

/// Whether more fragments of the same message follow.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Rest {
    Follows,
    None,
}

impl Header {
    /// Creates the header of a message without a body.
    #[must_use]
    pub const fn bare(kind: Kind, id: u64) -> Header {
        Header { kind, lane: Lane::Raft, service: 0, id, len_bytes: 0, rest: Rest::None }
    }

    /// Appends the header and its payload to `out`.
    pub fn write(&self, chunk: &[u8], out: &mut Vec<u8>) {
        debug_assert_eq!(self.len_bytes, chunk.len());
        debug_assert!(chunk.len() <= FRAGMENT_MAX_BYTES);
        let mut head = [0; HEADER_BYTES];
        head[..4].copy_from_slice(&u32::try_from(chunk.len()).unwrap_or(u32::MAX).to_le_bytes());
        head[4] = self.kind as u8;
        head[5] = u8::try_from(index_of(self.lane)).unwrap_or(u8::MAX);
        head[6] = self.service;
        head[7] = if self.rest == Rest::Follows { FLAG_MORE } else { 0 };
        head[8..16].copy_from_slice(&self.id.to_le_bytes());
        let sum = checksum(&head, chunk);
        head[16..].copy_from_slice(&sum.to_le_bytes());
        out.extend_from_slice(&head);
        out.extend_from_slice(chunk);
    }

    /// Parses a header. Call [`Header::check`] to verify the checksum once the payload has arrived.
    ///
    /// # Errors
    /// [`FrameError`].
    pub fn read(head: &[u8; HEADER_BYTES]) -> Result<Header, FrameError> {
        let len = u32::from_le_bytes([head[0], head[1], head[2], head[3]]);
        let len_bytes = usize::try_from(len).map_err(|_| FrameError::TooLong)?;
        let kind = Kind::of(head[4]).ok_or(FrameError::Broken)?;
        let lane = *LANES.get(usize::from(head[5])).ok_or(FrameError::Broken)?;
        let rest = match head[7] {
            0 => Rest::None,
            FLAG_MORE => Rest::Follows,
            _ => return Err(FrameError::Broken),
        };
        if len_bytes > FRAGMENT_MAX_BYTES {
            return Err(FrameError::TooLong);
        }
        Ok(Header { kind, lane, service: head[6], id: read_u64(&head[8..16]), len_bytes, rest })
    }

    /// Verifies the checksum of a header and its payload.
    ///
    /// # Errors
    /// [`FrameError::Broken`].
    pub fn check(head: &[u8; HEADER_BYTES], chunk: &[u8]) -> Result<(), FrameError> {
        if checksum(head, chunk) == read_u64(&head[16..]) { Ok(()) } else { Err(FrameError::Broken) }
    }
}

/// Hashes the payload and the header without its checksum field. TCP's checksum misses one corrupt segment in 65,536.
fn checksum(head: &[u8; HEADER_BYTES], chunk: &[u8]) -> u64 {
    xxh3_64_with_seed(chunk, read_u64(&head[..8]) ^ read_u64(&head[8..16]).rotate_left(32))
}

fn read_u64(bytes: &[u8]) -> u64 {
    bytes.iter().take(8).rev().fold(0, |number, byte| number << 8 | u64::from(*byte))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn written(header: Header, chunk: &[u8]) -> Vec<u8> {
        let mut out = Vec::new();
        header.write(chunk, &mut out);
        out
    }

    fn head_of(bytes: &[u8]) -> [u8; HEADER_BYTES] {
        bytes[..HEADER_BYTES].try_into().unwrap()
    }

    #[test]
    fn header_round_trips() {
        let header = Header { kind: Kind::Request, lane: Lane::Snapshot, service: 7, id: u64::MAX - 3, len_bytes: 5, rest: Rest::Follows };
        let bytes = written(header, b"hello");
        assert_eq!(Header::read(&head_of(&bytes)), Ok(header));
        assert_eq!(Header::check(&head_of(&bytes), &bytes[HEADER_BYTES..]), Ok(()));
    }

    #[test]
    fn checksum_detects_any_flipped_bit() {
        let header = Header { kind: Kind::Message, lane: Lane::Session, service: 3, id: 77, len_bytes: 5, rest: Rest::None };
        let good = written(header, b"hello");
        for bit in 0..good.len() * 8 {
            let mut bytes = good.clone();
            bytes[bit / 8] ^= 1 << (bit % 8);
            let head = head_of(&bytes);
            let is_taken =
                Header::read(&head).is_ok_and(|read| read.len_bytes == 5) && Header::check(&head, &bytes[HEADER_BYTES..]).is_ok();
            assert!(!is_taken, "bit {bit}");
        }
    }

    #[test]
    fn oversized_length_is_rejected() {
        let mut head = head_of(&written(Header::bare(Kind::Ping, 1), b""));
        head[..4].copy_from_slice(&(16 * 1024 * 1024_u32).to_le_bytes());
        assert_eq!(Header::read(&head), Err(FrameError::TooLong));
    }
}
