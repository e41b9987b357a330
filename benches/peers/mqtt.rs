//! A minimal MQTT 3.1.1 client for Mosquitto, with QoS 2. Each user has a persistent session and subscribes once to
//! their own topic.
//!
//! An offer is a PUBLISH, its ack is the PUBREC, and its confirm is the PUBREL, after which the broker does not resend
//! the message. The single-node broker keeps this state in memory and saves it periodically, so a crash can lose or
//! repeat messages.

use std::collections::HashMap;
use std::io;

use crate::protocol::{Event, Framing, MessageId, Protocol, Role, number_in, protocol_error};

const CONNECT: u8 = 0x10;
const CONNACK: u8 = 0x20;
const PUBLISH: u8 = 0x30;
const PUBREC: u8 = 0x50;
const PUBREL: u8 = 0x62;
const PUBCOMP: u8 = 0x70;
const SUBSCRIBE: u8 = 0x82;
const SUBACK: u8 = 0x90;
const QOS_2: u8 = 2;
/// Longer than any run, so that clients never have to ping.
const KEEP_ALIVE_S: u16 = 1_800;
/// A packet length is a varint of at most four bytes.
const LENGTH_BYTES_MAX: usize = 4;

/// The client state of one connection. Users connect over WebSocket or plain TCP.
pub struct Mqtt<const USES_WEBSOCKET: bool> {
    role: Role,
    next_packet: u16,
    /// Publishes that are not accepted yet.
    sent: HashMap<u16, MessageId>,
    /// Deliveries that are not confirmed yet.
    unconfirmed: HashMap<u16, u64>,
}

impl<const USES_WEBSOCKET: bool> Protocol for Mqtt<USES_WEBSOCKET> {
    const PUBLISHER_CONNECTIONS: usize = 8;

    /// MQTT devices use plain TCP. Browsers need a WebSocket, which Mosquitto serves through a separate library.
    fn framing(role: Role) -> Framing {
        match role {
            Role::User(_) if USES_WEBSOCKET => Framing::Bytes { path: "/mqtt", protocol: Some("mqtt") },
            _ => Framing::Stream,
        }
    }

    fn new(role: Role) -> Self {
        Mqtt { role, next_packet: 0, sent: HashMap::new(), unconfirmed: HashMap::new() }
    }

    fn handshake(&mut self, out: &mut Vec<u8>) {
        let (id, clean) = match self.role {
            Role::User(number) => (format!("u{number}"), 0),
            Role::Publisher(number) => (format!("p{number}"), 2),
        };
        let mut packet = vec![0, 4, b'M', b'Q', b'T', b'T', 4, clean];
        packet.extend_from_slice(&KEEP_ALIVE_S.to_be_bytes());
        put_text(&mut packet, id.as_bytes());
        put_packet(out, CONNECT, &packet);
    }

    fn decode(&mut self, bytes: &[u8], events: &mut Vec<Event>, out: &mut Vec<u8>) -> io::Result<usize> {
        let mut at = 0;
        while let Some((kind, packet, length)) = first_packet(&bytes[at..])? {
            self.handle_packet(kind, packet, (events, out))?;
            at += length;
        }
        Ok(at)
    }

    fn publish(&mut self, to: MessageId, body: &[u8], out: &mut Vec<u8>) {
        loop {
            self.next_packet = self.next_packet.checked_add(1).unwrap_or(1);
            if !self.sent.contains_key(&self.next_packet) {
                break;
            }
        }
        self.sent.insert(self.next_packet, to);
        let mut packet = Vec::with_capacity(body.len() + 16);
        put_text(&mut packet, format!("u/{}", to.user).as_bytes());
        packet.extend_from_slice(&self.next_packet.to_be_bytes());
        packet.extend_from_slice(body);
        put_packet(out, PUBLISH | QOS_2 << 1, &packet);
    }
}

impl<const USES_WEBSOCKET: bool> Mqtt<USES_WEBSOCKET> {
    fn handle_packet(&mut self, kind: u8, packet: &[u8], (events, out): (&mut Vec<Event>, &mut Vec<u8>)) -> io::Result<()> {
        match kind & 0xf0 {
            CONNACK => match (packet, self.role) {
                // A resumed session already has its subscription.
                ([1, 0], _) | ([_, 0], Role::Publisher(_)) => events.push(Event::Ready),
                ([_, 0], Role::User(number)) => {
                    let mut subscribe = vec![0, 1];
                    put_text(&mut subscribe, format!("u/{number}").as_bytes());
                    subscribe.push(QOS_2);
                    put_packet(out, SUBSCRIBE, &subscribe);
                }
                _ => return Err(protocol_error(format!("the broker rejected the connection: {packet:?}"))),
            },
            SUBACK if packet.get(2) == Some(&QOS_2) => events.push(Event::Ready),
            PUBLISH => {
                let (number, id) = delivery(packet).ok_or_else(|| protocol_error("malformed delivery"))?;
                // In QoS 2, a packet that is repeated before its release is the same delivery.
                if self.unconfirmed.insert(id, number) != Some(number) {
                    events.push(Event::Offer(number));
                }
                put_packet(out, PUBREC, &id.to_be_bytes());
            }
            0x60 => {
                let id = packet_id(packet)?;
                put_packet(out, PUBCOMP, &id.to_be_bytes());
                events.extend(self.unconfirmed.remove(&id).map(Event::Confirmed));
            }
            PUBREC => put_packet(out, PUBREL, &packet_id(packet)?.to_be_bytes()),
            PUBCOMP => events.extend(self.sent.remove(&packet_id(packet)?).map(Event::Accepted)),
            other => return Err(protocol_error(format!("unexpected packet type {other:#x}"))),
        }
        Ok(())
    }
}

/// Returns the delivery number and the packet ID of a PUBLISH.
fn delivery(packet: &[u8]) -> Option<(u64, u16)> {
    let topic = usize::from(u16::from_be_bytes(packet.get(..2)?.try_into().ok()?));
    let id = u16::from_be_bytes(packet.get(2 + topic..4 + topic)?.try_into().ok()?);
    Some((number_in(packet.get(4 + topic..)?)?, id))
}

fn packet_id(packet: &[u8]) -> io::Result<u16> {
    let id = packet.get(..2).and_then(|id| id.try_into().ok()).ok_or_else(|| protocol_error("packet has no ID"))?;
    Ok(u16::from_be_bytes(id))
}

/// Returns the type, body and total length of the first packet, or `None` if it is incomplete.
fn first_packet(bytes: &[u8]) -> io::Result<Option<(u8, &[u8], usize)>> {
    let Some(kind) = bytes.first() else { return Ok(None) };
    let mut length = 0;
    for index in 0..LENGTH_BYTES_MAX {
        let Some(byte) = bytes.get(1 + index) else { return Ok(None) };
        length |= usize::from(byte & 0x7f) << (7 * index);
        if byte & 0x80 == 0 {
            let head = 2 + index;
            return Ok(bytes.get(head..head + length).map(|packet| (*kind, packet, head + length)));
        }
    }
    Err(protocol_error("invalid packet length"))
}

fn put_packet(out: &mut Vec<u8>, kind: u8, packet: &[u8]) {
    out.push(kind);
    let mut rest = packet.len();
    while rest > 0x7f {
        out.push((rest & 0x7f) as u8 | 0x80);
        rest >>= 7;
    }
    out.push(rest as u8);
    out.extend_from_slice(packet);
}

fn put_text(out: &mut Vec<u8>, text: &[u8]) {
    out.extend_from_slice(&u16::try_from(text.len()).expect("the length fits in a u16").to_be_bytes());
    out.extend_from_slice(text);
}
