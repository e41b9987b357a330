//! Tests of request body parsing and its limits.

use serde_json::{Value, json};

use super::bulk::{BulkPublish, ITEMS_MAX, Item};
use super::campaign;
use super::fields::{BodyError, Fields};
use super::publish::{Publish, equivalent_forms};
use crate::ledger::model::engagement::{Engagement, PAYLOAD_MAX_BYTES, Scope, SettleOn, Targets};
use crate::ledger::model::ids::EngagementId;
use crate::ledger::model::time::{LedgerTime, Millis};
use crate::protocol::code::Code;
use crate::protocol::duration::DAY;

const WINDOW_LENGTH: Millis = Millis(DAY);

fn read(body: &Value) -> Result<Publish, BodyError> {
    Publish::read(body.to_string().as_bytes(), WINDOW_LENGTH, &[])
}

/// Builds a publish with `id`, `payload` and the given fields.
fn with(fields: &Value) -> Value {
    let mut body = json!({"id": "nps", "payload": {"text": "hi"}});
    let fields = fields.as_object().expect("fields are an object");
    body.as_object_mut().expect("the body is an object").extend(fields.clone());
    body
}

fn standard(publish: Result<Publish, BodyError>) -> Engagement {
    match publish.expect("the body is valid") {
        Publish::Standard(engagement, ..) => (*engagement).clone(),
        Publish::FireAndForget(_) => panic!("expected a standard publish"),
    }
}

fn accepted(fields: &Value) -> Engagement {
    standard(read(&with(fields)))
}

/// Asserts that a body is rejected with this code and field.
fn assert_rejected(body: &[u8], code: Code, field: Option<&str>) {
    let shown = String::from_utf8_lossy(&body[..body.len().min(200)]).into_owned();
    let error = Publish::read(body, WINDOW_LENGTH, &[]).expect_err(&shown);
    assert_eq!((error.code(), error.field()), (code, field), "{shown}: {error}");
    if let Some(field) = field {
        assert!(error.to_string().contains(field), "{error}");
    }
}

fn assert_rejected_field(name: &str, value: &Value) {
    assert_rejected(with(&json!({ name: value })).to_string().as_bytes(), Code::BadRequest, Some(name));
}

#[test]
fn optional_fields_have_defaults() {
    let engagement = accepted(&json!({}));
    assert_eq!(engagement.id.as_str(), "nps");
    assert_eq!(&engagement.payload.0[..], br#"{"text":"hi"}"#);
    assert_eq!((engagement.steps, engagement.settle_on), (1, SettleOn::Shown));
    assert_eq!((engagement.scope, engagement.targets), (Scope::User, Targets::Active));
    assert_eq!((engagement.window, engagement.ttl, engagement.snooze, engagement.not_before), (None, None, None, None));
    assert_eq!((engagement.priority, engagement.max_offers), (0, 0));
}

#[test]
fn all_fields_parse() {
    let engagement = accepted(&json!({
        "steps": 5, "settle_on": "shown", "scope": "device", "targets": "all", "mode": "standard", "window": "2m", "ttl": "90s",
        "not_before": 1_700_000_000_000u64, "priority": -100, "max_offers": 3, "snooze": "4h",
    }));
    assert_eq!((engagement.steps, engagement.settle_on), (5, SettleOn::Shown));
    assert_eq!((engagement.scope, engagement.targets), (Scope::Device, Targets::All));
    assert_eq!((engagement.window, engagement.ttl), (Some(Millis(120_000)), Some(Millis(90_000))));
    assert_eq!((engagement.snooze, engagement.not_before), (Some(Millis(14_400_000)), Some(LedgerTime(1_700_000_000_000))));
    assert_eq!((engagement.priority, engagement.max_offers), (-100, 3));
}

#[test]
fn multi_step_engagement_settles_on_completion() {
    assert_eq!(accepted(&json!({"steps": 2})).settle_on, SettleOn::Completed);
    assert_eq!(accepted(&json!({"steps": 1, "settle_on": "completed"})).settle_on, SettleOn::Completed);
}

#[test]
fn ranges_are_inclusive_and_enforced() {
    let bounds = [
        ("steps", [json!(1), json!(100)], [json!(0), json!(101)]),
        ("priority", [json!(-100), json!(100)], [json!(-101), json!(101)]),
        ("max_offers", [json!(0), json!(4_294_967_295u64)], [json!(-1), json!(4_294_967_296u64)]),
        ("not_before", [json!(0), json!(253_402_300_799_999u64)], [json!(-1), json!(u64::MAX)]),
        ("not_before", [json!(0), json!(978_307_200_000u64)], [json!(1), json!(1_790_000_000)]),
        ("expires_at", [json!(978_307_200_000u64), json!(253_402_300_799_999u64)], [json!(0), json!(1_790_000_000)]),
        ("window", [json!("1s"), json!("366d")], [json!("999ms"), json!("367d")]),
        ("ttl", [json!("1ms"), json!("366d")], [json!("0s"), json!("367d")]),
        ("snooze", [json!("1ms"), json!("366d")], [json!("0ms"), json!("8785h")]),
    ];
    for (name, within, beyond) in bounds {
        for value in within {
            accepted(&json!({ name: value }));
        }
        for value in beyond {
            assert_rejected_field(name, &value);
        }
    }
    assert_eq!(accepted(&json!({"window": "366d"})).window, Some(Millis(366 * DAY)));
}

#[test]
fn nested_value_that_is_no_object_names_only_its_field() {
    let error = Fields::read(b"1000", &[]).unwrap_err().under("stop_after");
    assert_eq!(error.to_string(), BodyError::bad("stop_after", "must be a JSON object").to_string());
}

#[test]
fn invalid_values_name_their_field() {
    for name in ["steps", "priority", "max_offers", "not_before", "expires_at"] {
        for value in [json!("1"), json!(1.5), json!(true), json!([1]), json!({}), json!(1e300)] {
            assert_rejected_field(name, &value);
        }
    }
    for name in ["window", "ttl", "snooze"] {
        for value in [json!("2"), json!(""), json!("1h30m"), json!("-1s"), json!(60), json!(["1s"])] {
            assert_rejected_field(name, &value);
        }
    }
    for name in ["settle_on", "scope", "targets", "mode"] {
        for value in [json!("Shown"), json!("users"), json!(""), json!(1), json!(false)] {
            assert_rejected_field(name, &value);
        }
    }
    let range = read(&with(&json!({"steps": 101}))).unwrap_err().to_string();
    assert!(range.contains("from 1 to 100"), "{range}");
}

#[test]
fn durations_past_end_produce_warnings() {
    let warned = |times: Value| {
        let warnings = read(&with(&times)).expect("the body is valid").take_warnings();
        warnings.into_iter().map(|fault| fault.field).collect::<Vec<_>>()
    };
    for times in [
        json!({"unseen_after": "1d"}),
        json!({"unseen_after": "2h", "ttl": "1h"}),
        json!({"unseen_after": "2s", "window": "2s"}),
        json!({"unseen_after": "2d", "window": "1h", "ttl": "7d"}),
    ] {
        assert_eq!(warned(times.clone()), ["unseen_after"], "{times}");
    }
    assert_eq!(warned(json!({"ttl": "2d"})), ["ttl"]);
    for times in [
        json!({"unseen_after": "23h", "ttl": "1d"}),
        json!({"unseen_after": "2d", "window": "7d"}),
        json!({"unseen_after": "30d", "window": "forever"}),
        // The delivery may stay on screen that long.
        json!({"ttl": "2d", "window": "1h"}),
    ] {
        assert_eq!(warned(times.clone()), [""; 0], "{times}");
    }
}

#[test]
fn campaign_duration_warning_does_not_suggest_deleting() {
    let id = EngagementId::parse("nps").expect("the ID is valid");
    let warned = |engagement: Value| {
        let body = json!({"audience": "everyone", "engagement": engagement}).to_string();
        campaign::read(body.as_bytes(), &id, &[]).expect("the body is valid").1
    };
    for engagement in
        [json!({"payload": 1, "unseen_after": "7d", "window": "7d"}), json!({"payload": 1, "unseen_after": "2h", "ttl": "1h"})]
    {
        let faults = warned(engagement);
        let [fault] = &faults[..] else { panic!("expected one warning: {faults:?}") };
        assert!(fault.field == "engagement.unseen_after" && !fault.must.contains("delete the campaign"), "{fault}");
    }
    assert_eq!(warned(json!({"payload": 1, "unseen_after": "7d", "ttl": "30d"})), []);
}

#[test]
fn campaign_accepts_zero_start_but_not_zero_end() {
    let id = EngagementId::parse("nps").expect("the ID is valid");
    let read = |name: &str| {
        let body = json!({"audience": "everyone", "engagement": {"payload": 1}, name: 0}).to_string();
        campaign::read(body.as_bytes(), &id, &[]).map(|(spec, _)| spec)
    };
    assert_eq!(read("starts_at").expect("the body is valid").starts_at, None);
    assert_eq!(read("ends_at").expect_err("the campaign would have ended").field(), Some("ends_at"));
}

#[test]
fn zero_and_absent_not_before_convert_both_ways() {
    let (zero, none) = (accepted(&json!({"not_before": 0})), accepted(&json!({})));
    assert_eq!(other_fingerprints(&zero), [none.fingerprint]);
    assert_eq!(other_fingerprints(&none), [zero.fingerprint]);
    assert_eq!(other_fingerprints(&accepted(&json!({"not_before": 1_700_000_000_000_u64}))), [0; 0]);
}

fn other_fingerprints(engagement: &Engagement) -> Vec<u64> {
    equivalent_forms(engagement, &[]).iter().map(|form| form.fingerprint).collect()
}

#[test]
fn direct_publish_derives_its_flow_from_a_built_in_view() {
    let modal = |buttons: Value| json!({"kind": "modal", "title": "Approve?", "buttons": buttons});
    let question = |id: &str| json!({"id": id, "type": "text", "title": "Why?"});
    let survey = json!({"kind": "survey", "questions": [question("a"), question("b")]});
    let cases = [
        (json!({"payload": modal(json!([{"text": "Yes"}, {"text": "Docs", "href": "/docs"}]))}), (1, SettleOn::Completed)),
        (json!({"payload": modal(json!([{"text": "No", "does": "dismiss"}, {"text": "Docs", "href": "/docs"}]))}), (1, SettleOn::Shown)),
        (json!({"payload": modal(json!([]))}), (1, SettleOn::Shown)),
        (json!({"payload": modal(json!([])), "revision": 1}), (1, SettleOn::Completed)),
        (json!({"payload": modal(json!([{"text": "Yes"}])), "settle_on": "shown"}), (1, SettleOn::Shown)),
        (json!({"payload": survey}), (2, SettleOn::Completed)),
        (json!({"payload": survey, "steps": 1}), (1, SettleOn::Completed)),
        (json!({"payload": {"kind": "survey", "questions": "ours"}, "revision": 1}), (1, SettleOn::Shown)),
    ];
    for (fields, expected) in cases {
        let engagement = accepted(&fields);
        assert_eq!((engagement.steps, engagement.settle_on), expected, "{fields}");
    }
    // Rule version 13 stored the first of these for a publish without either field.
    let derived = accepted(&json!({"payload": survey}));
    assert_eq!(derived.fingerprint, accepted(&json!({"payload": survey, "steps": 1, "settle_on": "shown"})).fingerprint);
    let explicit = accepted(&json!({"payload": survey, "steps": 2}));
    assert!(other_fingerprints(&derived).contains(&explicit.fingerprint));
    assert!(other_fingerprints(&explicit).contains(&derived.fingerprint));
}

#[test]
fn null_counts_as_absent() {
    let nulls =
        json!({"steps": null, "settle_on": null, "window": null, "mode": null, "priority": null, "not_before": null, "scope": null});
    assert_eq!(accepted(&nulls), accepted(&json!({})));
    let notice = read(&with(&json!({"mode": "fire_and_forget", "ttl": null})));
    assert!(matches!(notice, Ok(Publish::FireAndForget(_))));
}

#[test]
fn id_is_required_and_validated() {
    assert_rejected(br#"{"payload":1}"#, Code::BadRequest, Some("id"));
    assert_rejected(br#"{"id":null,"payload":1}"#, Code::BadRequest, Some("id"));
    for id in ["".to_owned(), "x".repeat(129), "a\u{0}b".to_owned(), "tab\t".to_owned(), "ä".repeat(65)] {
        assert_rejected(json!({"id": id, "payload": 1}).to_string().as_bytes(), Code::BadRequest, Some("id"));
    }
    assert_rejected(br#"{"id":7,"payload":1}"#, Code::BadRequest, Some("id"));
    assert_rejected(br#"{"id":"\ud800","payload":1}"#, Code::BadRequest, Some("id"));
    for id in ["x".repeat(128), "ä".repeat(64), "a/b c?d%2F".to_owned()] {
        assert_eq!(standard(read(&json!({"id": id, "payload": 1}))).id.as_str(), id);
    }
}

#[test]
fn payload_is_required_and_may_be_any_json() {
    assert_rejected(br#"{"id":"a"}"#, Code::BadRequest, Some("payload"));
    for payload in ["null", "false", "0", "\"\"", "[]", "{}", "[ 1 , {\"b\" : 2,\n\"a\":1} ]"] {
        let engagement = standard(Publish::read(format!("{{\"id\":\"a\",\"payload\":{payload}}}").as_bytes(), WINDOW_LENGTH, &[]));
        assert_eq!(&engagement.payload.0[..], payload.as_bytes(), "the payload is kept verbatim");
    }
}

#[test]
fn payload_is_limited_to_16_kib() {
    let body = |bytes: usize| format!("{{\"id\":\"a\",\"payload\":\"{}\"}}", "x".repeat(bytes - 2));
    assert_eq!(standard(Publish::read(body(PAYLOAD_MAX_BYTES).as_bytes(), WINDOW_LENGTH, &[])).payload.0.len(), 16 * 1024);
    assert_rejected(body(PAYLOAD_MAX_BYTES + 1).as_bytes(), Code::TooLarge, Some("payload"));
}

#[test]
fn non_portable_payload_is_rejected() {
    for payload in [r#""\ud800""#, "1e999", r#"{"a":"\udc00x"}"#] {
        assert_rejected(format!("{{\"id\":\"a\",\"payload\":{payload}}}").as_bytes(), Code::BadRequest, Some("payload"));
    }
}

#[test]
fn deep_json_is_rejected_in_any_field() {
    for depth in [200, 8_000] {
        let deep = format!("{}{}", "[".repeat(depth), "]".repeat(depth));
        assert_rejected(format!("{{\"id\":\"a\",\"payload\":{deep}}}").as_bytes(), Code::BadRequest, Some("payload"));
    }
    let endless = "[".repeat(2_000_000);
    for body in [
        endless.clone(),
        format!("{{\"id\":{endless}"),
        format!("{{\"payload\":{endless}"),
        format!("{{\"other\":{}", "{\"a\":".repeat(500_000)),
    ] {
        assert_rejected(body.as_bytes(), Code::BadRequest, None);
    }
    let closed = format!("{{\"id\":\"a\",\"steps\":{}{},\"payload\":1}}", "[".repeat(500_000), "]".repeat(500_000));
    assert_rejected(closed.as_bytes(), Code::BadRequest, Some("steps"));
}

#[test]
fn unknown_fields_are_rejected_by_name() {
    assert_rejected(with(&json!({"stepz": 1})).to_string().as_bytes(), Code::UnknownField, Some("stepz"));
    assert_rejected(with(&json!({"user": "u1"})).to_string().as_bytes(), Code::UnknownField, Some("user"));
    assert_rejected(with(&json!({"": 1})).to_string().as_bytes(), Code::UnknownField, Some(""));
    let long = "x".repeat(1_000);
    let error = read(&with(&json!({ long: 1 }))).unwrap_err();
    assert!(error.field().is_some_and(|field| field.len() == 64), "the echoed name is truncated");
}

#[test]
fn duplicate_field_is_rejected() {
    assert_rejected(br#"{"id":"a","payload":1,"id":"a"}"#, Code::BadRequest, Some("id"));
    assert_rejected(br#"{"id":"a","payload":1,"payload":1}"#, Code::BadRequest, Some("payload"));
}

#[test]
fn non_object_body_is_rejected() {
    let bodies: [&[u8]; 14] = [
        b"",
        b" ",
        b"{",
        b"[]",
        b"null",
        b"7",
        b"\"x\"",
        b"{\"id\":\"a\",\"payload\":1",
        b"{\"id\":\"a\",\"payload\":1}}",
        b"{\"id\":\"a\",\"payload\":1} x",
        b"{\"id\":\"a\",\"payload\":}",
        b"{'id':'a'}",
        b"{\"id\":\"a\",\"payload\":\"\xff\"}",
        b"\xef\xbb\xbf{\"id\":\"a\",\"payload\":1}",
    ];
    for body in bodies {
        assert_rejected(body, Code::BadRequest, None);
    }
}

#[test]
fn fire_and_forget_rejects_other_options() {
    let Ok(Publish::FireAndForget(notice)) = read(&with(&json!({"mode": "fire_and_forget", "targets": "all"}))) else {
        panic!("expected a notice")
    };
    assert_eq!((notice.id.as_str(), notice.targets), ("nps", Targets::All));
    assert_eq!(&notice.payload.0[..], br#"{"text":"hi"}"#);
    let others = json!({
        "steps": 1, "settle_on": "shown", "scope": "user", "window": "2m", "ttl": "1s", "not_before": 0, "priority": 0, "max_offers": 0, "snooze": "1h",
        "expires_at": 1_790_000_000_000u64,
    });
    for (name, value) in others.as_object().unwrap() {
        assert_rejected(with(&json!({"mode": "fire_and_forget", name: value})).to_string().as_bytes(), Code::BadRequest, Some(name));
    }
}

#[test]
fn fingerprint_ignores_formatting() {
    let one = br#"{"id":"a","payload":{"x":1,"y":{"b":[1,2],"a":"\u00e4"}},"steps":1,"targets":"active"}"#;
    let other = "{ \"payload\" : {\"y\":{\"a\":\"ä\",\n\"b\":[1, 2]},\"x\":1}, \"settle_on\":\"shown\", \"id\":\"a\", \"priority\":0 }";
    let fingerprint = |text: &[u8]| standard(Publish::read(text, WINDOW_LENGTH, &[])).fingerprint;
    assert_eq!(fingerprint(one), fingerprint(other.as_bytes()));
}

/// `9012345678901234567890` and the shortest form of its nearest float are the same number. A parser that rounds
/// imprecisely would treat them as different.
#[test]
fn fingerprint_ignores_number_spelling() {
    let spelled = |number: &str| {
        let text = format!("{{\"id\":\"a\",\"payload\":[{number}]}}");
        standard(Publish::read(text.as_bytes(), WINDOW_LENGTH, &[])).fingerprint
    };
    assert_eq!(spelled("9012345678901234567890"), spelled("9.012345678901235e21"));
    assert_eq!(spelled("0.1"), spelled("0.1000000000000000055"));
    assert_ne!(spelled("0.1"), spelled("0.10000000000000002"));
}

#[test]
fn fingerprint_differs_for_different_content() {
    let variants = [
        json!({}),
        json!({"payload": {"text": "ho"}}),
        json!({"payload": {"text": "hi", "more": null}}),
        json!({"payload": [{"text": "hi"}]}),
        json!({"payload": [["a"], []]}),
        json!({"payload": [["a", []]]}),
        json!({"payload": "1"}),
        json!({"payload": 1}),
        json!({"payload": true}),
        json!({"payload": null}),
        json!({"steps": 2}),
        json!({"steps": 2, "settle_on": "shown"}),
        json!({"settle_on": "completed"}),
        json!({"scope": "device"}),
        json!({"targets": "all"}),
        json!({"window": "2m"}),
        json!({"ttl": "2m"}),
        json!({"snooze": "2m"}),
        json!({"not_before": 1_790_000_000_000u64}),
        json!({"expires_at": 1_790_000_000_000u64}),
        json!({"expires_at": 1_790_000_000_001u64}),
        json!({"priority": 1}),
        json!({"priority": -1}),
        json!({"max_offers": 1}),
    ];
    let mut fingerprints: Vec<u64> = variants.iter().map(|fields| accepted(fields).fingerprint).collect();
    fingerprints.sort_unstable();
    fingerprints.dedup();
    assert_eq!(fingerprints.len(), variants.len());
}

/// Fingerprints are stored in the log. If the hash changed, a repeated publish would look like different content.
#[test]
fn fingerprint_is_stable_across_versions() {
    let engagement =
        accepted(&json!({"payload": {"b": [1, -2.5, "x", null, true, false], "a": {}}, "steps": 3, "window": "2m", "priority": -7}));
    assert_eq!(engagement.fingerprint, 744_798_038_897_784_242);
}

/// An item as `<user> <id>`, or the code and the field of its error.
type Read = Result<String, (Code, String)>;

fn many(body: &Value) -> Result<Vec<Read>, (Code, Option<String>)> {
    let text = body.to_string();
    let many = BulkPublish::read(text.as_bytes(), WINDOW_LENGTH, &[]).map_err(|error| (error.code(), error.field().map(str::to_owned)))?;
    Ok(many
        .items()
        .map(|item| match item.publish {
            Ok((user, publish)) => Ok(format!("{user} {}", publish.id())),
            Err(error) => Err((error.code(), error.field().unwrap_or_default().to_owned())),
        })
        .collect())
}

#[test]
fn invalid_user_fails_alone() {
    let body = json!({"users": ["u1", "", 7, null, "ü/2"], "engagement": {"id": "a", "payload": 1}});
    let bad = |index: usize| Err((Code::BadRequest, format!("users[{index}]")));
    assert_eq!(many(&body).unwrap(), [Ok("u1 a".to_owned()), bad(1), bad(2), bad(3), Ok("ü/2 a".to_owned())]);
}

#[test]
fn item_errors_have_field_paths() {
    let body = json!({"items": [
        {"user": "u1", "id": "a", "payload": 1},
        {"user": "u1", "id": "b", "payload": 1, "steps": 0},
        {"user": "u1", "id": "b", "payload": 1, "stepz": 1},
        {"id": "c", "payload": 1},
        {"user": "u2", "payload": 1},
        {"user": "u2", "id": "c", "payload": "x".repeat(PAYLOAD_MAX_BYTES)},
        7,
        {"user": "u3", "id": "d", "payload": 1, "mode": "fire_and_forget"},
    ]});
    let fails = |code: Code, field: &str| Err((code, field.to_owned()));
    let results = [
        Ok("u1 a".to_owned()),
        fails(Code::BadRequest, "items[1].steps"),
        fails(Code::UnknownField, "items[2].stepz"),
        fails(Code::BadRequest, "items[3].user"),
        fails(Code::BadRequest, "items[4].id"),
        fails(Code::TooLarge, "items[5].payload"),
        fails(Code::BadRequest, "items[6]"),
        Ok("u3 d".to_owned()),
    ];
    assert_eq!(many(&body).unwrap(), results);
}

#[test]
fn invalid_item_keeps_user_and_id() {
    let text = json!({"items": [{"user": "u1", "id": "b", "payload": 1, "steps": 0}, {"user": 1, "id": "b", "payload": 1}]}).to_string();
    let many = BulkPublish::read(text.as_bytes(), WINDOW_LENGTH, &[]).unwrap();
    let named: Vec<_> = many.items().map(|item| (item.user.map(|user| user.to_string()), item.id.map(|id| id.to_string()))).collect();
    assert_eq!(named, [(Some("u1".to_owned()), Some("b".to_owned())), (None, Some("b".to_owned()))]);
}

#[test]
fn invalid_batch_is_rejected_entirely() {
    let engagement = json!({"id": "a", "payload": 1});
    let whole =
        |body: Value, code: Code, field: Option<&str>| assert_eq!(many(&body).unwrap_err(), (code, field.map(str::to_owned)), "{body}");
    whole(json!({}), Code::BadRequest, None);
    whole(json!([]), Code::BadRequest, None);
    whole(json!({"users": ["u1"]}), Code::BadRequest, Some("engagement"));
    whole(json!({"engagement": engagement}), Code::BadRequest, Some("users"));
    whole(json!({"users": ["u1"], "engagement": engagement, "items": []}), Code::BadRequest, Some("items"));
    whole(json!({"users": "u1", "engagement": engagement}), Code::BadRequest, Some("users"));
    whole(json!({"items": {}}), Code::BadRequest, Some("items"));
    whole(json!({"itemz": []}), Code::UnknownField, Some("itemz"));
    whole(json!({"users": ["u1"], "engagement": {"id": "a", "payload": 1, "user": "u1"}}), Code::UnknownField, Some("engagement.user"));
    whole(json!({"users": ["u1"], "engagement": {"id": "a", "payload": 1, "steps": 0}}), Code::BadRequest, Some("engagement.steps"));
    whole(json!({"users": ["u1"], "engagement": 7}), Code::BadRequest, Some("engagement"));
}

#[test]
fn batch_is_limited_to_10000_items() {
    let body = |count: usize| json!({"users": vec!["u"; count], "engagement": {"id": "a", "payload": 1}});
    assert_eq!(many(&body(ITEMS_MAX)).unwrap().len(), 10_000);
    assert_eq!(many(&body(ITEMS_MAX + 1)).unwrap_err(), (Code::TooLarge, Some("users".to_owned())));
    assert_eq!(many(&json!({"items": vec![1; ITEMS_MAX + 1]})).unwrap_err(), (Code::TooLarge, Some("items".to_owned())));
    assert_eq!(many(&json!({"items": []})).unwrap(), []);
}

#[test]
fn item_with_unknown_field_keeps_user_and_id() {
    let body = br#"{"items":[{"user":"u1","id":"nps","payload":1,"stepz":2},{"user":7,"id":"a","payload":1,"x":1}]}"#;
    let many = BulkPublish::read(body, WINDOW_LENGTH, &[]).unwrap();
    let items: Vec<_> = many.items().collect();
    let named = |item: &Item| (item.user.as_ref().map(ToString::to_string), item.id.as_ref().map(ToString::to_string));
    assert_eq!(named(&items[0]), (Some("u1".to_owned()), Some("nps".to_owned())));
    assert_eq!(named(&items[1]), (None, Some("a".to_owned())));
    assert!(items.iter().all(|item| item.publish.is_err()));
}
