//! A minimal gRPC client for etcd puts, with only the parts of HTTP/2 and HPACK that it needs. The response to a failed
//! put has no message, so response headers are never decoded.

use std::collections::{HashMap, VecDeque};
use std::io;

use crate::protocol::{Event, Framing, MessageId, Protocol, Role, protocol_error};

const DATA: u8 = 0;
const HEADERS: u8 = 1;
const RST_STREAM: u8 = 3;
const SETTINGS: u8 = 4;
const PING: u8 = 6;
const GOAWAY: u8 = 7;
const WINDOW_UPDATE: u8 = 8;
const ACK: u8 = 1;
const END_STREAM: u8 = 1;
const END_HEADERS: u8 = 4;
const FRAME_HEAD_BYTES: usize = 9;
/// The initial flow-control window for sending.
const INITIAL_WINDOW: i64 = 65_535;
/// Raises the receive window to its maximum, which exceeds the total size of all responses.
const RECEIVE_WINDOW_INCREMENT: u32 = 0x7fff_ffff - 65_535;

/// HPACK headers, as literals or static table indexes: method, scheme, path, authority, content type and `te`.
const REQUEST_HEADERS: &[u8] = b"\x83\x86\x04\x14/etcdserverpb.KV/Put\x01\x04etcd\x0f\x10\x10application/grpc\x00\x02te\x08trailers";

pub struct Etcd {
    next_stream: u32,
    window: i64,
    /// Puts in flight by stream ID, and whether their response has a message.
    in_flight: HashMap<u32, (MessageId, bool)>,
    /// Puts that are blocked by flow control.
    waiting: VecDeque<(MessageId, Vec<u8>)>,
}

impl Protocol for Etcd {
    /// Spread over three servers.
    const PUBLISHER_CONNECTIONS: usize = 24;

    fn framing(_: Role) -> Framing {
        Framing::Stream
    }

    fn new(_: Role) -> Etcd {
        Etcd { next_stream: 1, window: INITIAL_WINDOW, in_flight: HashMap::new(), waiting: VecDeque::new() }
    }

    fn handshake(&mut self, out: &mut Vec<u8>) {
        out.extend_from_slice(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n");
        put_frame(out, (SETTINGS, 0, 0), &[]);
        put_frame(out, (WINDOW_UPDATE, 0, 0), &RECEIVE_WINDOW_INCREMENT.to_be_bytes());
    }

    fn decode(&mut self, bytes: &[u8], events: &mut Vec<Event>, out: &mut Vec<u8>) -> io::Result<usize> {
        let mut at = 0;
        while let Some(head) = bytes.get(at..at + FRAME_HEAD_BYTES) {
            let length = usize::from(head[0]) << 16 | usize::from(head[1]) << 8 | usize::from(head[2]);
            let Some(payload) = bytes.get(at + FRAME_HEAD_BYTES..at + FRAME_HEAD_BYTES + length) else { break };
            let stream = u32::from_be_bytes([head[5] & 0x7f, head[6], head[7], head[8]]);
            self.handle_frame((head[3], head[4], stream), payload, (events, out))?;
            at += FRAME_HEAD_BYTES + length;
        }
        Ok(at)
    }

    fn publish(&mut self, to: MessageId, body: &[u8], out: &mut Vec<u8>) {
        let key = format!("{}/{}", to.user, to.number);
        // An uncompressed gRPC message with two fields: the key and the value.
        let mut put = vec![0, 0, 0, 0, 0];
        for (tag, field) in [(0x0a, key.as_bytes()), (0x12, body)] {
            put.push(tag);
            put_varint(&mut put, field.len());
            put.extend_from_slice(field);
        }
        let length = u32::try_from(put.len() - 5).expect("the length fits in a u32");
        put[1..5].copy_from_slice(&length.to_be_bytes());
        self.waiting.push_back((to, put));
        self.send(out);
    }
}

impl Etcd {
    fn send(&mut self, out: &mut Vec<u8>) {
        while self.waiting.front().is_some_and(|(_, put)| put.len() as i64 <= self.window) {
            let Some((to, put)) = self.waiting.pop_front() else { break };
            self.window -= put.len() as i64;
            put_frame(out, (HEADERS, END_HEADERS, self.next_stream), REQUEST_HEADERS);
            put_frame(out, (DATA, END_STREAM, self.next_stream), &put);
            self.in_flight.insert(self.next_stream, (to, false));
            self.next_stream += 2;
        }
    }

    fn handle_frame(
        &mut self,
        (kind, flags, stream): (u8, u8, u32),
        payload: &[u8],
        (events, out): (&mut Vec<Event>, &mut Vec<u8>),
    ) -> io::Result<()> {
        match kind {
            SETTINGS if flags & ACK == 0 => {
                put_frame(out, (SETTINGS, ACK, 0), &[]);
                events.push(Event::Ready);
            }
            PING if flags & ACK == 0 => put_frame(out, (PING, ACK, 0), payload),
            WINDOW_UPDATE if stream == 0 => {
                let more = payload.try_into().map_err(|_| protocol_error("malformed WINDOW_UPDATE frame"))?;
                self.window += i64::from(u32::from_be_bytes(more) & 0x7fff_ffff);
                self.send(out);
            }
            DATA | HEADERS => {
                if let Some((_, has_message)) = self.in_flight.get_mut(&stream) {
                    *has_message |= kind == DATA && !payload.is_empty();
                }
                if flags & END_STREAM != 0 {
                    match self.in_flight.remove(&stream) {
                        Some((to, true)) => events.push(Event::Accepted(to)),
                        _ => return Err(protocol_error("a put failed")),
                    }
                }
            }
            RST_STREAM | GOAWAY => {
                return Err(protocol_error(format!("the server closed the stream: {}", String::from_utf8_lossy(payload))));
            }
            _ => {}
        }
        Ok(())
    }
}

fn put_frame(out: &mut Vec<u8>, (kind, flags, stream): (u8, u8, u32), payload: &[u8]) {
    out.extend_from_slice(&u32::try_from(payload.len()).expect("the length fits in a u32").to_be_bytes()[1..]);
    out.extend_from_slice(&[kind, flags]);
    out.extend_from_slice(&stream.to_be_bytes());
    out.extend_from_slice(payload);
}

/// Appends a protobuf varint.
fn put_varint(out: &mut Vec<u8>, mut length: usize) {
    while length > 0x7f {
        out.push((length & 0x7f) as u8 | 0x80);
        length >>= 7;
    }
    out.push(length as u8);
}
