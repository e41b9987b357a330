//! The interface that the jobs use for every server's protocol. Implementations only encode and decode bytes.

use std::io;

use crate::servers::Servers;

/// An event decoded from the server's messages.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Event {
    /// The handshake is complete.
    Ready,
    /// A delivery arrived, and its ack was queued.
    Offer(u64),
    /// A message to all users arrived. It is not acked.
    Broadcast,
    /// The server recorded the ack.
    Confirmed(u64),
    /// The server accepted a publish or a write.
    Accepted(MessageId),
    /// An error that does not end the connection.
    Warning(&'static str),
}

/// A message's recipient, and its sequence number for that recipient.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct MessageId {
    pub user: usize,
    pub number: u64,
}

/// How the protocol's bytes are transported.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Framing {
    /// Plain TCP.
    Stream,
    /// Binary WebSocket frames. Frame boundaries have no meaning.
    Bytes { path: &'static str, protocol: Option<&'static str> },
    /// One WebSocket text frame per line. In local buffers, a line feed marks the end of a frame.
    Lines { path: &'static str },
}

/// The kind of client on a connection.
#[derive(Clone, Copy, Debug)]
pub enum Role {
    User(usize),
    /// A publisher's or writer's connection, with its index in the pool.
    Publisher(usize),
}

/// The client state of one connection. A user's state survives reconnects, so that the next handshake can resume.
pub trait Protocol: Sized + 'static {
    /// The number of publisher connections with which the server performs best.
    const PUBLISHER_CONNECTIONS: usize;

    fn framing(role: Role) -> Framing;

    fn new(role: Role) -> Self;

    /// Writes the first messages of a connection to `out`.
    fn handshake(&mut self, out: &mut Vec<u8>);

    /// Decodes the complete messages at the start of `bytes`, and returns the number of bytes consumed. Writes an ack
    /// to `out` for each offer.
    fn decode(&mut self, bytes: &[u8], events: &mut Vec<Event>, out: &mut Vec<u8>) -> io::Result<usize>;

    /// Writes a publish to `out`.
    fn publish(&mut self, to: MessageId, body: &[u8], out: &mut Vec<u8>);

    /// Creates the server-side state that the users need before they connect.
    fn prepare(servers: &Servers, users: std::ops::Range<usize>) -> impl Future<Output = io::Result<()>> {
        let _ = (servers, users);
        std::future::ready(Ok(()))
    }
}

/// Returns a payload of `length` bytes that contains `number`.
pub fn body(number: u64, length: usize) -> Vec<u8> {
    let mut body = format!("b{number};").into_bytes();
    body.resize(length.max(body.len()), b'x');
    body
}

/// Extracts the number from a payload created by `body`.
pub fn number_in(body: &[u8]) -> Option<u64> {
    let digits = body.strip_prefix(b"b")?;
    let end = digits.iter().position(|byte| *byte == b';')?;
    number(&digits[..end])
}

/// Parses a decimal number.
pub fn number<N: std::str::FromStr>(digits: &[u8]) -> Option<N> {
    std::str::from_utf8(digits).ok()?.parse().ok()
}

/// Returns an error for a protocol violation or a rejection by the server.
pub fn protocol_error(what: impl AsRef<[u8]>) -> io::Error {
    io::Error::other(String::from_utf8_lossy(what.as_ref()).into_owned())
}
