//! Fuzz checks for input from clients and publishers: protocol frames, API bodies, paths, queries and headers. Parsing
//! must never panic, and every parsed value must be within the documented limits.

use serde_json::Value;

use super::api::bulk::{BulkPublish, ITEMS_MAX};
use super::api::cursor::Cursor;
use super::api::fields::BodyError;
use super::api::publish::{PRIORITY, Publish, STEPS, WAIT, WINDOW};
use super::client_message::ClientMessage;
use super::frame::{self, FRAME_MESSAGES_MAX, Messages};
use super::hello::{HELLO_KEYS_MAX, MAX_IN_FLIGHT_MAX};
use super::rejection::Rejection;
use super::token::Verifier;
use super::{duration, percent, post};
use crate::ledger::model::command::Ack;
use crate::ledger::model::engagement::{DATA_MAX_BYTES, Engagement, PAYLOAD_MAX_BYTES};
use crate::ledger::model::ids::{EngagementId, UserId};
use crate::ledger::model::time::Millis;

/// The default window for a publish that specifies none.
const WINDOW_LENGTH: Millis = Millis(duration::DAY);

/// Checks the input as a WebSocket frame and as the body of `POST /v1/messages`.
pub fn client_message(data: &[u8]) {
    if let Ok(text) = std::str::from_utf8(data) {
        match frame::parse(text) {
            Ok(messages) => check_messages(&messages),
            Err(rejection) => check_rejection(&rejection),
        }
    }
    match post::parse(data) {
        Ok(post) => check_messages(&post.messages),
        Err(rejection) => check_rejection(&rejection),
    }
}

fn check_messages(messages: &Messages) {
    assert!(messages.len() <= FRAME_MESSAGES_MAX);
    for message in messages {
        match message {
            Ok(message) => check_message(message),
            Err(rejection) => check_rejection(rejection),
        }
    }
}

fn check_message(message: &ClientMessage) {
    match message {
        ClientMessage::Ack { ack, .. } => check_ack(ack),
        ClientMessage::Hello(hello) => {
            assert!((1..=MAX_IN_FLIGHT_MAX).contains(&hello.max_in_flight));
            assert!(hello.acks.len() <= HELLO_KEYS_MAX && hello.open.len() <= HELLO_KEYS_MAX);
            hello.acks.iter().filter_map(|ack| ack.ack.as_ref().ok()).for_each(check_ack);
            hello.acks.iter().filter_map(|ack| ack.ack.as_ref().err()).for_each(check_rejection);
        }
        _ => {}
    }
}

/// Ack data is forwarded verbatim, so it must be a complete JSON value.
fn check_ack(ack: &Ack) {
    if let Some(data) = &ack.data {
        assert!(data.0.len() <= DATA_MAX_BYTES);
        serde_json::from_slice::<Value>(&data.0).expect("data is JSON");
    }
}

fn check_rejection(rejection: &Rejection) {
    let meaning = rejection.code.meaning();
    assert!((400..500).contains(&meaning.status), "invalid input must give a 4xx status");
    assert!(!rejection.message.is_empty());
}

/// Checks the input as the body of a single publish and of a bulk publish.
pub fn publish_body(data: &[u8]) {
    match Publish::read(data, WINDOW_LENGTH, &[]) {
        Ok(publish) => {
            check_publish(&publish);
            check_normalized(data, &publish);
        }
        Err(error) => check_error(&error),
    }
    match BulkPublish::read(data, WINDOW_LENGTH, &[]) {
        Ok(many) => check_many(many),
        Err(error) => check_error(&error),
    }
}

fn check_many(many: BulkPublish) {
    let items = many.items();
    assert!(items.len() <= ITEMS_MAX);
    for item in items {
        match item.publish {
            Ok((user, publish)) => {
                assert_eq!((item.user, item.id.as_ref()), (Some(user), Some(publish.id())));
                check_publish(&publish);
            }
            Err(error) => check_error(&error),
        }
    }
}

fn check_publish(publish: &Publish) {
    let payload = match publish {
        Publish::Standard(engagement, ..) => {
            check_limits(engagement);
            &engagement.payload
        }
        Publish::FireAndForget(notice) => &notice.payload,
    };
    assert!(payload.0.len() <= PAYLOAD_MAX_BYTES);
    serde_json::from_slice::<Value>(&payload.0).expect("a payload is JSON");
}

fn check_limits(engagement: &Engagement) {
    assert!(STEPS.contains(&i64::from(engagement.steps)));
    assert!(PRIORITY.contains(&i64::from(engagement.priority)));
    assert!(engagement.window.is_none_or(|span| WINDOW.contains(&span)));
    assert!(engagement.ttl.is_none_or(|span| WAIT.contains(&span)));
    assert!(engagement.snooze.is_none_or(|span| WAIT.contains(&span)));
}

/// Checks that sorting the keys and removing whitespace gives the same publish, apart from the payload's text.
fn check_normalized(data: &[u8], publish: &Publish) {
    let value: Value = serde_json::from_slice(data).expect("an accepted body is JSON");
    let other = Publish::read(value.to_string().as_bytes(), WINDOW_LENGTH, &[]);
    match (publish, other) {
        (Publish::Standard(one, ..), Ok(Publish::Standard(other, ..))) => assert_eq!(one.fingerprint, other.fingerprint),
        (Publish::FireAndForget(one), Ok(Publish::FireAndForget(other))) => assert_eq!((&one.id, one.targets), (&other.id, other.targets)),
        // Normalizing can lengthen the payload beyond its limit (`\u0001` for a byte, `1.0e0` for `1e0`).
        (_, Err(BodyError::TooLarge { .. })) => {}
        (one, other) => panic!("{one:?} became {other:?}"),
    }
}

fn check_error(error: &BodyError) {
    let meaning = error.code().meaning();
    assert!(meaning.status == 400 || meaning.status == 413);
    assert!(!error.to_string().is_empty());
}

/// Checks the input as a value in a path, query or header: an escaped ID, a duration, a cursor or a token.
pub fn request_text(data: &[u8]) {
    let Ok(text) = std::str::from_utf8(data) else { return };
    if let Some(bytes) = percent::decoded(text) {
        assert!(bytes.len() <= text.len());
        if let Ok(decoded) = std::str::from_utf8(&bytes) {
            let ids = (UserId::parse(decoded), EngagementId::parse(decoded));
            assert!(ids.0.is_ok() == ids.1.is_ok() && ids.0.is_ok_and(|user| user.as_str() == decoded) != ids.1.is_err());
        }
    }
    if let Ok(span) = duration::parse(text) {
        assert_eq!(duration::parse(&duration::format(span)), Ok(span));
    }
    for shard_count in [1, 16, 1_024] {
        if let Ok(cursor) = Cursor::parse(text, shard_count) {
            assert_eq!(cursor.to_string(), text);
            assert!(cursor.shard().0 < shard_count && cursor.positions().len() == usize::from(shard_count));
        }
    }
    let verifier = Verifier::from_secret(&[7; 32]).expect("the secret is long enough");
    // No input is signed with this secret, so every token must be rejected.
    assert!(verifier.verify(text, 0).is_err());
    Verifier::from_jwks(text).ok();
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::fuzz_corpus::walk;
    use crate::ledger::model::ids::ShardId;

    #[test]
    fn client_message_corpus_passes() {
        walk("client_message", Vec::new(), client_message);
    }

    #[test]
    fn publish_body_corpus_passes() {
        walk("publish_body", Vec::new(), publish_body);
    }

    #[test]
    fn request_text_corpus_passes() {
        let samples = vec![
            ("path", b"a%2Fb%C3%A4%20c".to_vec()),
            ("half_an_escape", b"a%2".to_vec()),
            ("duration", b"90s".to_vec()),
            ("cursor_of_one_shard", Cursor::new(ShardId(0), vec![300]).to_string().into_bytes()),
            ("cursor_of_16_shards", Cursor::new(ShardId(15), (0..16).map(|index| 1 << (4 * index)).collect()).to_string().into_bytes()),
            ("cursor_at_the_end_of_numbers", Cursor::new(ShardId(0), vec![u64::MAX]).to_string().into_bytes()),
            ("token", crate::protocol::token::mint_hs256(&[8; 32], &UserId::parse("u").unwrap(), None, 4_000_000_000).into_bytes()),
            ("jwks", br#"{"keys":[{"kty":"EC","crv":"P-256","kid":"k","x":"AA","y":"AA","alg":"ES256"}]}"#.to_vec()),
        ];
        walk("request_text", samples, request_text);
    }
}
