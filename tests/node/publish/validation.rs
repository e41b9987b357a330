//! Invalid publishes are rejected with their documented error and leave no state.

use engage::util::clock;
use reqwest::Method;
use serde_json::{Value, json};

use crate::nodes::common;
use crate::support::api::{Api, engagements};
use crate::support::fresh;

/// Returns a minimal valid engagement with one field overridden.
fn with(field: &str, value: Value) -> Value {
    let mut engagement = json!({"id": "x", "payload": {}});
    engagement[field] = value;
    engagement
}

#[tokio::test]
async fn invalid_field_is_rejected_by_name() {
    let (api, user) = (Api::admin(common()), fresh("user"));
    let invalid = [
        (
            "id",
            vec![
                json!(""),
                json!("i".repeat(129)),
                json!("ä".repeat(65)),
                json!("a\u{0}b"),
                json!("a\nb"),
                json!("a\u{7f}"),
                json!(7),
                json!(null),
            ],
        ),
        ("steps", vec![json!(0), json!(101), json!(-1), json!(1.5), json!("2"), json!(1e30), json!([1])]),
        ("settle_on", vec![json!("later"), json!("Shown"), json!(1)]),
        ("scope", vec![json!("team"), json!(true)]),
        ("targets", vec![json!("none"), json!(["d1"])]),
        ("mode", vec![json!("fast"), json!(0)]),
        (
            "window",
            vec![
                json!("999ms"),
                json!("0s"),
                json!("367d"),
                json!("2"),
                json!("2 minutes"),
                json!(""),
                json!("-5s"),
                json!(120),
                json!("99999999999999999999d"),
            ],
        ),
        ("ttl", vec![json!("soon"), json!("-1s"), json!(10), json!("1.5h")]),
        ("not_before", vec![json!(-1), json!("tomorrow"), json!(1.5), json!(1), json!(clock::wall_ms() / 1_000)]),
        ("priority", vec![json!(-101), json!(101), json!("high"), json!(0.5)]),
        ("max_offers", vec![json!(-1), json!(1.5), json!("two")]),
        ("snooze", vec![json!("x"), json!(4), json!("-4h")]),
    ];
    for (field, values) in invalid {
        for value in values {
            let response = api.publish(&user, &with(field, value.clone())).await;
            assert_eq!(response.status, 400, "{field} = {value}: {response:?}");
            response.problem(400, "bad_request");
            assert!(response.text.contains(field), "the error for {field} = {value} names the field: {}", response.text);
        }
    }
    api.get(&format!("/v1/users/{user}")).await.problem(404, "not_found");
}

#[tokio::test]
async fn boundary_values_are_accepted() {
    let (api, user) = (Api::publisher(common()), fresh("user"));
    let valid = [
        ("id", vec![json!("i"), json!("i".repeat(128)), json!("ä".repeat(64)), json!(" "), json!("a/b?c#d%20\"\\")]),
        ("steps", vec![json!(1), json!(100)]),
        ("settle_on", vec![json!("shown"), json!("completed")]),
        ("scope", vec![json!("user"), json!("device")]),
        ("targets", vec![json!("active"), json!("all")]),
        ("mode", vec![json!("standard")]),
        ("window", vec![json!("1s"), json!("1000ms"), json!("366d"), json!("90m")]),
        ("ttl", vec![json!("1ms"), json!("7d")]),
        ("not_before", vec![json!(0), json!(1_000_000_000_000_u64), json!(clock::wall_ms() + 3_600_000)]),
        ("priority", vec![json!(-100), json!(100)]),
        ("max_offers", vec![json!(0), json!(1), json!(1_000)]),
        ("snooze", vec![json!("4h")]),
    ];
    for (field, values) in valid {
        for value in values {
            let mut engagement = with(field, value.clone());
            if field != "id" {
                engagement["id"] = json!(fresh("e"));
            }
            let response = api.publish(&user, &engagement).await;
            assert_eq!(response.status, 201, "{field} = {value}: {response:?}");
        }
    }
}

#[tokio::test]
async fn missing_field_is_rejected_by_name() {
    let (api, user) = (Api::publisher(common()), fresh("user"));
    for (field, body) in [("id", json!({"payload": {}})), ("payload", json!({"id": "x"}))] {
        let problem = api.publish(&user, &body).await.problem(400, "bad_request");
        assert!(problem.to_string().contains(field), "{problem}");
    }
}

#[tokio::test]
async fn unknown_field_is_rejected_by_name() {
    let (api, user) = (Api::admin(common()), fresh("user"));
    for field in ["stepz", "ID", "user", "payload2", ""] {
        let problem = api.publish(&user, &with(field, json!(1))).await.problem(400, "unknown_field");
        assert!(problem.to_string().contains(field), "{problem}");
    }
    api.get(&format!("/v1/users/{user}")).await.problem(404, "not_found");
}

#[tokio::test]
async fn body_must_be_a_json_object() {
    let (api, user) = (Api::publisher(common()), fresh("user"));
    let bodies: [&[u8]; 12] = [
        b"",
        b"{",
        b"nope",
        b"[]",
        b"null",
        b"1",
        b"\"x\"",
        b"{\"id\":\"x\",\"payload\":{}",
        b"{\"id\":\"x\",\"payload\":{}} trailing",
        b"{\"id\":\"x\",\"payload\":{},}",
        b"{\"id\":\"\xff\",\"payload\":{}}",
        b"{\"id\":\"x\",\"payload\":\"\xc3\x28\"}",
    ];
    for body in bodies {
        let response = api.post_text(&engagements(&user), body).await;
        assert_eq!(response.status, 400, "{}: {response:?}", String::from_utf8_lossy(body));
        response.problem(400, "bad_request");
    }
}

#[tokio::test]
async fn lone_surrogate_in_an_id_is_rejected() {
    let (api, user) = (Api::publisher(common()), fresh("user"));
    api.post_text(&engagements(&user), r#"{"id":"\ud800","payload":{}}"#).await.problem(400, "bad_request");
}

#[tokio::test]
async fn deeply_nested_json_is_rejected() {
    let (api, user) = (Api::publisher(common()), fresh("user"));
    for depth in [1_000, 8_000] {
        let body = format!("{{\"id\":\"deep\",\"payload\":{}{}}}", "[".repeat(depth), "]".repeat(depth));
        let response = api.post_text(&engagements(&user), &body).await;
        assert_eq!(response.status, 400, "{depth} levels: {response:?}");
        response.problem(400, "bad_request");
    }
    let body = format!("{{\"id\":\"flat\",\"payload\":{}{}}}", "[".repeat(20), "]".repeat(20));
    api.post_text(&engagements(&user), &body).await.ok(201);
}

#[tokio::test]
async fn oversized_body_is_rejected() {
    let (api, user) = (Api::publisher(common()), fresh("user"));
    let body = json!({"id": "x", "payload": "x".repeat(4 * 1024 * 1024)});
    api.publish(&user, &body).await.problem(413, "too_large");
    api.queue_plain(&user, "x").await;
}

#[tokio::test]
async fn non_json_content_type_is_rejected() {
    let (api, user) = (Api::publisher(common()), fresh("user"));
    let body = json!({"id": "x", "payload": {}}).to_string();
    for kind in ["text/plain", "application/xml"] {
        let request = api.request(Method::POST, &engagements(&user)).header("content-type", kind).body(body.clone());
        api.send(request).await.problem(415, "unsupported_media_type");
    }
    let request = api.request(Method::POST, &engagements(&user)).header("content-type", "application/json; charset=utf-8").body(body);
    api.send(request).await.ok(201);
}

#[tokio::test]
async fn unreachable_not_before_is_rejected_with_a_hint() {
    const HOUR_MS: u64 = 3_600_000;
    let (api, user) = (Api::publisher(common()), fresh("user"));
    let in_hours = |hours: u64| clock::wall_ms() + hours * HOUR_MS;
    let unreachable = [
        (json!({"not_before": in_hours(48), "window": "24h"}), "window"),
        (json!({"not_before": in_hours(2), "window": "90m"}), "window"),
        (json!({"not_before": in_hours(2), "ttl": "1h"}), "ttl"),
        (json!({"not_before": in_hours(2), "ttl": "1h", "window": "7d"}), "ttl"),
    ];
    for (fields, hinted_field) in &unreachable {
        let mut engagement = with("id", json!("late"));
        engagement.as_object_mut().expect("an object").extend(fields.as_object().expect("an object").clone());
        let single = api.publish(&user, &engagement).await.problem(400, "bad_request");
        let mut item = engagement.clone();
        item["user"] = json!(user);
        let bulk = api.post("/v1/engagements", &json!({"items": [item]})).await.ok(200);
        for detail in [&single["detail"], &bulk["results"][0]["detail"]] {
            let detail = detail.as_str().unwrap_or_default();
            assert!(detail.contains("not_before") && detail.contains("hint: ") && detail.contains(hinted_field), "{fields}: {detail}");
        }
    }
    // A publish that follows the hint is accepted.
    for days in [2, 45, 365] {
        let mut engagement = with("id", json!(fresh("late")));
        engagement["not_before"] = json!(in_hours(days * 24) + HOUR_MS / 2);
        engagement["window"] = json!("24h");
        let detail = api.publish(&user, &engagement).await.problem(400, "bad_request")["detail"].to_string();
        let window = detail.split_once("like \\\"").and_then(|(_, rest)| rest.split_once('\\')).expect("the hint suggests a window").0;
        engagement["window"] = json!(window);
        api.queue(&user, &engagement).await;
    }
    for window in ["24h", "366d", "forever"] {
        let mut unreachable = with("not_before", json!(in_hours(400 * 24)));
        unreachable["window"] = json!(window);
        let detail = api.publish(&user, &unreachable).await.problem(400, "bad_request")["detail"].to_string();
        assert!(detail.contains("more than 366d") && detail.contains("publish it later"), "{detail}");
    }
}
