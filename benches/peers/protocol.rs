//! The events and messages that the jobs exchange with the Socket.IO client.

use std::io;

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
    /// The server accepted a publish.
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

/// The kind of client on a connection.
#[derive(Clone, Copy, Debug)]
pub enum Role {
    User(usize),
    /// A publisher's connection, with its index in the pool.
    Publisher(usize),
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
