//! Tests of parsing valid and invalid client messages.

use super::*;
use crate::ledger::model::ids::DeviceId;
use crate::protocol::frame;

fn one(text: &str) -> Result<ClientMessage, Rejection> {
    let mut messages = frame::parse(text).expect("the frame is JSON");
    assert_eq!(messages.len(), 1);
    messages.remove(0)
}

fn code(text: &str) -> Code {
    one(text).expect_err("the message is rejected").code
}

fn key(id: &str, window: &str) -> Key {
    Key { id: EngagementId::parse(id).unwrap(), window: window.parse().unwrap() }
}

#[test]
fn defer_requires_its_state_and_request_number() {
    let text = |fields: &str| format!(r#"{{"type":"defer","id":"nps","window":"w1a",{fields}}}"#);
    let defer = Defer { is_deferred: false, ..Defer::new(key("nps", "w1a"), 7) };
    assert_eq!(one(&text(r#""deferred":false,"request":7"#)), Ok(ClientMessage::Defer(defer)));
    for fields in [r#""request":7"#, r#""deferred":1,"request":7"#, r#""deferred":true"#, r#""deferred":true,"request":-1"#] {
        assert_eq!(code(&text(fields)), Code::BadMessage, "{fields}");
    }
}

#[test]
fn all_message_types_parse() {
    let ack = Ack {
        id: EngagementId::parse("nps").unwrap(),
        window: "w1a".parse().unwrap(),
        step: 2,
        data: Some(Payload(Bytes::from_static(br#"{"q1":9}"#))),
        revision: 3,
        is_dismiss: false,
    };
    let text = r#"{"type":"ack","id":"nps","window":"w1a","step":2,"data":{"q1":9},"revision":3,"ref":7}"#;
    assert_eq!(one(text), Ok(ClientMessage::Ack { ack, reference: Some(7) }));
    let text = r#"{"type":"dismiss","id":"nps","window":"w1a","ref":8}"#;
    assert_eq!(one(text), Ok(ClientMessage::Ack { ack: Ack::dismiss(key("nps", "w1a"), None), reference: Some(8) }));
    assert_eq!(one(r#"{"type":"visible","visible":false}"#), Ok(ClientMessage::Visible(Visibility::Hidden)));
    assert_eq!(one(r#"{"type":"seen","id":"flash"}"#), Ok(ClientMessage::Seen(EngagementId::parse("flash").unwrap())));
    assert_eq!(one(r#"{"type":"token","token":"a.b.c"}"#), Ok(ClientMessage::Token(Token("a.b.c".into()))));
    assert_eq!(one(r#" {"type":"ping","ref":-9} "#), Ok(ClientMessage::Ping { reference: Some(-9) }));
}

#[test]
fn use_and_release_parse() {
    assert_eq!(one(r#"{"type":"used"}"#), Ok(ClientMessage::Used));
    assert_eq!(one(r#"{"type":"visible","visible":false,"release":true}"#), Ok(ClientMessage::Visible(Visibility::Released)));
    assert_eq!(one(r#"{"type":"visible","visible":true,"release":true}"#), Ok(ClientMessage::Visible(Visibility::Visible)));
    assert_eq!(code(r#"{"type":"visible","visible":false,"release":1}"#), Code::BadMessage);
    let hello = |idle_ms: &str| format!(r#"{{"type":"hello","device":"d","idle_ms":{idle_ms}}}"#);
    for (idle_ms, expected) in [("null", None), ("0", Some(0)), ("12.7", Some(12)), ("1e30", Some(30 * 24 * 3_600_000))] {
        assert_eq!(one(&hello(idle_ms)).unwrap().into_hello().unwrap().1, expected.map(Millis), "{idle_ms}");
    }
    for wrong in ["-1", "\"1\"", "true"] {
        assert_eq!(code(&hello(wrong)), Code::BadMessage, "{wrong}");
    }
}

#[test]
fn hello_has_defaults_and_limits() {
    let Ok(ClientMessage::Hello(hello)) = one(r#"{"type":"hello","device":"d1","token":"t","client":5,"more":[]}"#) else {
        panic!("expected a hello")
    };
    assert_eq!(hello.device, DeviceId::parse("d1").unwrap());
    assert_eq!((hello.visibility, hello.max_in_flight), (Visibility::Visible, 16));
    assert!(hello.acks.is_empty() && hello.open.is_empty());
    for wrong in ["0", "257", "1.5", "-1", "\"1\"", "true", "1e3"] {
        assert_eq!(code(&format!(r#"{{"type":"hello","device":"d","max_in_flight":{wrong}}}"#)), Code::BadMessage, "{wrong}");
    }
    for wrong in [
        "\"device\":5",
        "\"device\":\"\"",
        "\"x\":1",
        "\"device\":\"d\",\"visible\":1",
        "\"device\":\"d\",\"acks\":{}",
        "\"device\":\"d\",\"open\":[1]",
    ] {
        assert_eq!(code(&format!(r#"{{"type":"hello",{wrong}}}"#)), Code::BadMessage, "{wrong}");
    }
    for list in ["acks", "open"] {
        let hello = |count: usize| {
            let keys = vec![r#"{"id":"a","window":"w1","step":1}"#; count].join(",");
            format!(r#"{{"type":"hello","device":"d","{list}":[{keys}]}}"#)
        };
        assert!(one(&hello(256)).is_ok(), "{list}");
        assert_eq!(code(&hello(257)), Code::BadMessage, "{list}");
    }
}

#[test]
fn invalid_ack_does_not_fail_hello() {
    let text = r#"{"type":"hello","device":"d","acks":[{"id":"a","window":"w1","step":1},{"id":"b","window":"no","step":1},{"id":"","window":"w1","step":1},7],
        "open":[{"id":"tour","window":"w2"},{"id":"tour","window":"?"}]}"#;
    let Ok(ClientMessage::Hello(hello)) = one(text) else { panic!("expected a hello") };
    let codes: Vec<_> = hello.acks.iter().map(|ack| ack.ack.as_ref().err().map(|rejection| rejection.code)).collect();
    assert_eq!(codes, [None, Some(Code::UnknownDelivery), Some(Code::BadMessage), Some(Code::BadMessage)]);
    assert_eq!(hello.acks[1].ack.as_ref().unwrap_err().id.as_deref(), Some("b"));
    assert_eq!(hello.open, [key("tour", "w2")]);
}

#[test]
fn error_identifies_message() {
    let rejection = one(r#"{"type":"ack","id":"nps","window":"w1","step":"two","ref":7}"#).unwrap_err();
    assert_eq!(
        (rejection.code, rejection.reference, rejection.id.as_deref(), rejection.window.as_deref()),
        (Code::BadMessage, Some(7), Some("nps"), Some("w1"))
    );
    let rejection = one(r#"{"type":"dance","ref":1,"id":5}"#).unwrap_err();
    assert_eq!((rejection.code, rejection.reference, rejection.id), (Code::BadMessage, Some(1), None));
}

#[test]
fn invalid_acks_get_specific_codes() {
    let ack = |rest: &str| format!(r#"{{"type":"ack",{rest}}}"#);
    assert_eq!(code(&ack(r#""id":"a","window":"w1""#)), Code::BadMessage);
    assert_eq!(code(&ack(r#""id":"a","step":1"#)), Code::BadMessage);
    assert_eq!(code(&ack(r#""id":"a","window":"W1","step":1"#)), Code::UnknownDelivery);
    assert_eq!(code(&ack(r#""id":"a","window":"w1","step":-1"#)), Code::StepOutOfRange);
    assert_eq!(code(&ack(r#""id":"a","window":"w1","step":4294967296"#)), Code::StepOutOfRange);
    assert_eq!(code(&ack(r#""id":"a","window":"w1","step":1.5"#)), Code::BadMessage);
    assert_eq!(code(&ack(&format!(r#""id":"{}","window":"w1","step":1"#, "x".repeat(129)))), Code::BadMessage);
    assert_eq!(code(&ack(r#""id":"a\u0000","window":"w1","step":1"#)), Code::BadMessage);
    assert_eq!(code(&ack(&format!(r#""id":"a","window":"w1","step":1,"data":"{}""#, "x".repeat(4095)))), Code::TooLarge);
    assert!(one(&ack(&format!(r#""id":"a","window":"w1","step":1,"data":"{}""#, "x".repeat(4094)))).is_ok());
    let deep = format!("{}1{}", "[".repeat(500), "]".repeat(500));
    assert_eq!(code(&ack(&format!(r#""id":"a","window":"w1","step":1,"data":{deep}"#))), Code::BadMessage);
    assert_eq!(code(&ack(r#""id":"a","id":"b","window":"w1","step":1"#)), Code::BadMessage);
}

#[test]
fn unused_fields_are_ignored() {
    let deep = format!("{}{}", "[".repeat(5_000), "]".repeat(5_000));
    assert_eq!(one(&format!(r#"{{"type":"ping","id":5,"acks":7,"x":{deep}}}"#)), Ok(ClientMessage::Ping { reference: None }));
}

#[test]
fn invalid_json_rejects_whole_frame() {
    for text in [
        "",
        "{",
        "hello",
        r#"{"type":"ping"}{"type":"ping"}"#,
        r#"[{"type":"ping"},{]"#,
        r#"{"type":5,"x":}"#,
        "[1,2",
        r#"[{"type":"ping"}] 1"#,
    ] {
        assert_eq!(frame::parse(text).expect_err(text).code, Code::BadMessage, "{text}");
    }
    for text in ["1", "null", "\"x\"", "true", r#"[["ack"]]"#, "[null]"] {
        assert_eq!(code(text), Code::BadMessage, "{text}");
    }
}

#[test]
fn missing_hello_is_detected_by_type() {
    for text in [
        r#"{"type":"ack","id":"x","window":"w","step":0}"#,
        r#"{"type":"ack"}"#,
        r#" {"type":"ping","ref":"x"}"#,
        "\u{feff}{\"type\":\"seen\"}",
        r#"[{"type":"dismiss"},{"type":"hello"}]"#,
    ] {
        assert!(frame::begins_without_hello(text), "{text}");
    }
    for text in [r#"{"type":"hello"}"#, r#"[{"type":"hello"},{"type":"ack"}]"#, r#"{"type":"dance"}"#, "{}", "[]", "[[\"ack\"]]", "7", "{"]
    {
        assert!(!frame::begins_without_hello(text), "{text}");
    }
}

#[test]
fn frame_keeps_order_and_has_limit() {
    let messages = frame::parse(r#"[{"type":"ping","ref":1},5,{"type":"ping","ref":2}]"#).unwrap();
    assert_eq!(messages[0], Ok(ClientMessage::Ping { reference: Some(1) }));
    assert!(messages[1].is_err());
    assert_eq!(messages[2], Ok(ClientMessage::Ping { reference: Some(2) }));
    assert_eq!(frame::parse("[]").unwrap(), []);
    let list = |count: usize| format!("[{}]", vec![r#"{"type":"ping"}"#; count].join(","));
    assert_eq!(frame::parse(&list(256)).unwrap().len(), 256);
    assert_eq!(frame::parse(&list(257)).unwrap_err().code, Code::TooLarge);
}

#[test]
fn debug_output_hides_token() {
    let message = one(r#"{"type":"hello","device":"d1","token":"secret"}"#);
    assert!(!format!("{message:?}").contains("secret"));
}
