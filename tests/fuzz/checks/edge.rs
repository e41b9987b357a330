//! Fuzz checks for WebSocket frames, and for the session messages between edges and owners. Decoding must never panic.

use bytes::BytesMut;

use super::assembler::{Assembler, Incoming};
use super::wire;
use crate::session::wire::SessionMessage;

/// The size limit for client messages in these checks.
const MESSAGE_MAX_BYTES: usize = 4 * 1024;

/// Checks that a WebSocket stream yields the same messages however it is chunked, and that none exceeds the limit.
pub fn websocket_frame(data: &[u8]) {
    let text_only = || Assembler::new(MESSAGE_MAX_BYTES);
    let unchunked = read(text_only(), data, data.len().max(1));
    for message in &unchunked {
        match message {
            Incoming::Text(text) => assert!(text.len() <= MESSAGE_MAX_BYTES),
            Incoming::Binary(_) => panic!("binary messages must be rejected"),
            Incoming::Ping(payload) => assert!(payload.len() <= 125),
            Incoming::Pong | Incoming::Close(_) | Incoming::Bad(_) => {}
        }
    }
    let chunk_bytes = usize::from(data.first().copied().unwrap_or(1)) % 13 + 1;
    assert_eq!(read(text_only(), data, chunk_bytes), unchunked);
    for message in read(text_only().taking_binary(), data, chunk_bytes) {
        assert!(!matches!(message, Incoming::Binary(bytes) if bytes.len() > MESSAGE_MAX_BYTES));
    }
}

fn read(mut assembler: Assembler, data: &[u8], chunk_bytes: usize) -> Vec<Incoming> {
    let mut buffer = BytesMut::new();
    let mut messages = Vec::new();
    for chunk in data.chunks(chunk_bytes) {
        buffer.extend_from_slice(chunk);
        loop {
            let next = match wire::take_frame(&mut buffer, MESSAGE_MAX_BYTES) {
                Ok(None) => break,
                Ok(Some(frame)) => assembler.take(frame),
                Err(violation) => Err(violation),
            };
            match next {
                Ok(None) => {}
                Ok(Some(message)) => {
                    let is_over = matches!(message, Incoming::Close(_));
                    messages.push(message);
                    if is_over {
                        return messages;
                    }
                }
                Err(violation) => {
                    messages.push(Incoming::Bad(violation));
                    return messages;
                }
            }
        }
        assert!(buffer.len() <= MESSAGE_MAX_BYTES + 14, "the buffer must stay bounded");
    }
    messages
}

/// Checks that a decoded session message survives a round trip.
pub fn session_letter(data: &[u8]) {
    if let Ok(message) = SessionMessage::decode(data) {
        assert_eq!(SessionMessage::decode(&message.encode()).as_ref(), Ok(&message));
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::edge::wire::tests::masked;
    use crate::fuzz_corpus::walk;
    use crate::ledger::model::command::{Departure, Key, Visibility};
    use crate::ledger::model::engagement::{Payload, Scope};
    use crate::ledger::model::ids::{DeviceId, EngagementId, ShardId};
    use crate::ledger::model::time::LedgerTime;
    use crate::session::messages::{AttachRefused, Attempt, DeviceMessage, Item, ToEdge, ToOwner};
    use crate::session::testing::fakes::{ack, attach, connection, offer, session, user};

    #[test]
    fn websocket_frame_corpus_passes() {
        let fragments =
            [masked(0x01, "\u{e4}".as_bytes()), masked(0x89, b"p"), masked(0x00, b"b"), masked(0x80, b"c"), masked(0x88, &[3, 232])];
        let samples = vec![
            ("fragments", fragments.concat()),
            ("text", masked(0x81, br#"{"type":"ping","ref":9}"#)),
            ("too_long", masked(0x81, &[b'a'; 5_000])[..14].to_vec()),
            ("longest_length", vec![0x81, 0xff, 255, 255, 255, 255, 255, 255, 255, 255, 1, 2, 3, 4]),
            ("half_a_letter", [masked(0x01, &[0xc3]), masked(0x80, &[0xa4])].concat()),
            ("bad_close_code", masked(0x88, &[3, 237])),
            ("binary", masked(0x82, b"a")),
        ];
        walk("websocket_frame", samples, websocket_frame);
    }

    #[test]
    fn session_message_corpus_passes() {
        let attempt = Attempt { connection: connection(1), number: 2 };
        let mut with_data = ack("a");
        with_data.data = Some(Payload("{\"a\":1}".into()));
        let messages = vec![
            DeviceMessage::Ack { ack: with_data, number: 7 },
            DeviceMessage::dismiss(Key { id: ack("b").id, window: ack("b").window }, None),
            DeviceMessage::Visible(Visibility::Hidden),
            DeviceMessage::Seen(EngagementId::parse("flash").unwrap()),
        ];
        let (user, device) = (user("u1"), DeviceId::parse("d").unwrap());
        let items = vec![
            Item::Welcome { window: session(), at: LedgerTime(9), acks: Vec::new() },
            Item::Do(offer("a", Scope::User, 2_000)),
            Item::Refused { why: AttachRefused::Full, acks: Vec::new() },
            Item::Notice { id: EngagementId::parse("flash").unwrap(), payload: Payload("[]".into()), at: LedgerTime(1) },
            Item::NotNow,
        ];
        let attached = ToOwner::Attach { user: user.clone(), attempt, attach: Box::new(attach("d", 1)), messages: messages.clone() };
        let samples = vec![
            ("attach", SessionMessage::ToOwner(attached).encode()),
            ("posted", SessionMessage::ToOwner(ToOwner::Posted { user: user.clone(), device: device.clone(), messages }).encode()),
            ("gone", SessionMessage::ToOwner(ToOwner::Gone { user, device, attempt, departure: Departure::Lost }).encode()),
            ("to_edge", SessionMessage::ToEdge(ToEdge { attempt, shard: ShardId(3), term: 4, items }).encode()),
        ];
        walk("session_letter", samples, session_letter);
    }
}
