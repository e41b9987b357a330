//! A minimal Socket.IO client over WebSocket. Packets are text, and their leading digits give the type. For connection
//! state recovery, each user keeps the private session ID and the last offset.
//!
//! An offer is a server event, its ack is a client event, and its confirm is the server's response to that event. The
//! server in `benches/peers/socketio` keeps acks in memory, and uses only the client's offset to decide what to resend.

use std::io;

use crate::protocol::{Event, MessageId, Role, number, number_in, protocol_error};

pub const PATH: &str = "/socket.io/?EIO=4&transport=websocket";
/// The number of publisher connections with which the server performs best.
pub const PUBLISHER_CONNECTIONS: usize = 4;
const OFFER: &[u8] = br#"42["offer",""#;
/// The ID of a publish holds the user's index, followed by the message number in this many bits.
const NUMBER_BITS: u32 = 24;

/// The client state of one connection. A user's state survives reconnects, so that the next handshake can resume.
pub struct SocketIo {
    role: Role,
    pid: Option<String>,
    offset: Option<String>,
}

impl SocketIo {
    pub fn new(role: Role) -> SocketIo {
        SocketIo { role, pid: None, offset: None }
    }

    /// An Engine.IO server normally sends the first packet, but it also accepts this one early.
    pub fn handshake(&mut self, out: &mut Vec<u8>) {
        let identity = match self.role {
            Role::User(number) => format!(r#""user":"u{number}""#),
            Role::Publisher(_) => r#""publisher":true"#.to_owned(),
        };
        let recovery = match (&self.pid, &self.offset) {
            (Some(pid), Some(offset)) => format!(r#","pid":"{pid}","offset":"{offset}""#),
            _ => String::new(),
        };
        out.extend_from_slice(format!("40{{{identity}{recovery}}}\n").as_bytes());
    }

    /// Decodes the complete packets at the start of `bytes`, and returns the number of bytes consumed. Writes an ack to
    /// `out` for each offer.
    pub fn decode(&mut self, bytes: &[u8], events: &mut Vec<Event>, out: &mut Vec<u8>) -> io::Result<usize> {
        let mut at = 0;
        while let Some(end) = bytes[at..].iter().position(|byte| *byte == b'\n') {
            self.handle_packet(&bytes[at..at + end], events, out)?;
            at += end + 1;
        }
        Ok(at)
    }

    pub fn publish(&mut self, to: MessageId, body: &[u8], out: &mut Vec<u8>) {
        let id = (to.user as u64) << NUMBER_BITS | to.number;
        out.extend_from_slice(format!(r#"42{id}["publish","u{}",""#, to.user).as_bytes());
        out.extend_from_slice(body);
        out.extend_from_slice(b"\"]\n");
    }

    /// Asks the server to send `body` to all users.
    pub fn broadcast(body: &[u8], out: &mut Vec<u8>) {
        out.extend_from_slice(br#"42["broadcast",""#);
        out.extend_from_slice(body);
        out.extend_from_slice(b"\"]\n");
    }

    fn handle_packet(&mut self, packet: &[u8], events: &mut Vec<Event>, out: &mut Vec<u8>) -> io::Result<()> {
        match packet {
            [b'0', ..] => {}
            [b'2'] => out.extend_from_slice(b"3\n"),
            [b'4', b'0', ..] => {
                let pid = text_after(packet, b"\"pid\":\"").map(str::to_owned);
                if self.offset.is_some() && pid != self.pid {
                    events.push(Event::Warning("the session was not recovered"));
                }
                self.pid = pid;
                events.push(Event::Ready);
            }
            _ if packet.starts_with(br#"42["campaign","#) => events.push(Event::Broadcast),
            [b'4', b'2', ..] => {
                let body = packet.strip_prefix(OFFER).ok_or_else(|| protocol_error(packet))?;
                let number = number_in(body).ok_or_else(|| protocol_error(packet))?;
                // With connection state recovery the last argument is the offset.
                let last = packet.strip_suffix(b"\"]").and_then(|rest| Some(&rest[rest.iter().rposition(|byte| *byte == b'"')? + 1..]));
                self.offset = last.and_then(|last| Some(std::str::from_utf8(last).ok()?.to_owned()));
                out.extend_from_slice(format!("42{number}[\"ack\",{number}]\n").as_bytes());
                events.push(Event::Offer(number));
            }
            [b'4', b'3', ..] => {
                let id: u64 = packet[2..].split(|byte| *byte == b'[').next().and_then(number).ok_or_else(|| protocol_error(packet))?;
                events.push(match self.role {
                    Role::User(_) => Event::Confirmed(id),
                    Role::Publisher(_) => {
                        let user = usize::try_from(id >> NUMBER_BITS).map_err(io::Error::other)?;
                        Event::Accepted(MessageId { user, number: id & ((1 << NUMBER_BITS) - 1) })
                    }
                });
            }
            other => return Err(protocol_error(other)),
        }
        Ok(())
    }
}

/// Returns the text between `key` and the next quote.
fn text_after<'a>(packet: &'a [u8], key: &[u8]) -> Option<&'a str> {
    let start = packet.windows(key.len()).position(|window| window == key)? + key.len();
    let rest = &packet[start..];
    std::str::from_utf8(&rest[..rest.iter().position(|byte| *byte == b'"')?]).ok()
}
