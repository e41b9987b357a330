//! `POST /v1/batch`: authentication, compression, times, invalid items and durability. The SDKs run in `tests/browser`.

use std::io::Write as _;
use std::time::Duration;

use flate2::Compression;
use flate2::write::GzEncoder;
use jiff::Timestamp;
use reqwest::Method;
use serde_json::{Value, json};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::TcpStream;

use crate::nodes::{common, dedicated};
use crate::support::api::{Api, ApiResponse};
use crate::support::device::Device;
use crate::support::fresh;
use crate::support::node::{Node, PUBLISH_KEY, READ_KEY};
use crate::support::requests::put_campaign;
use crate::support::wait;

const BODY_MAX_BYTES: usize = 4608 * 1024;

fn gzip(bytes: &[u8]) -> Vec<u8> {
    let mut encoder = GzEncoder::new(Vec::new(), Compression::fast());
    encoder.write_all(bytes).expect("writing to memory succeeds");
    encoder.finish().expect("writing to memory succeeds")
}

/// Sends a body as an SDK does, with the key as the Basic user name.
async fn post(node: &Node, encoding: &str, body: Vec<u8>) -> ApiResponse {
    let api = Api::with_key(node, None);
    let request = api.request(Method::POST, "/v1/batch").basic_auth(PUBLISH_KEY, Some(""));
    api.send(request.header("content-encoding", encoding).body(body)).await
}

async fn send(node: &Node, messages: &[Value]) -> ApiResponse {
    post(node, "gzip", gzip(json!({"batch": messages}).to_string().as_bytes())).await
}

async fn attributes(node: &Node, user: &str) -> Value {
    Api::reader(node).get(&format!("/v1/users/{user}/attributes")).await.ok(200)["attributes"].clone()
}

fn identify(user: &str, traits: &Value) -> Value {
    json!({"type": "identify", "userId": user, "traits": traits})
}

/// Returns the time that many seconds ago.
fn ago(seconds: u64) -> String {
    (Timestamp::now() - Duration::from_secs(seconds)).to_string()
}

fn with(mut message: Value, field: &str, value: impl Into<Value>) -> Value {
    message[field] = value.into();
    message
}

/// Sends a compressed body without an `Authorization` header.
async fn post_without_header(node: &Node, path: &str, body: &str) -> ApiResponse {
    let api = Api::with_key(node, None);
    api.send(api.request(Method::POST, path).header("content-encoding", "gzip").body(gzip(body.as_bytes()))).await
}

#[tokio::test]
async fn key_may_be_in_the_body_on_every_path() {
    for path in ["/v1/batch", "/v1/import", "/v1/import/", "/v1/b"] {
        let user = fresh("user");
        let messages = json!([identify(&user, &json!({"plan": "pro"}))]);
        let body = |key: &str| format!(r#"{{"batch":{messages},"padding":[NaN,"{}"],"writeKey":"{key}"}}"#, "x".repeat(1 << 20));
        post_without_header(common(), path, &body(READ_KEY)).await.problem(403, "forbidden");
        for rejected in [&body("wrong"), &body(""), r#"{"batch":[],"writeKey":7}"#, r#"{"batch":[]}"#, "{"] {
            assert!(post_without_header(common(), path, rejected).await.problem(401, "unauthorized")["message"].is_string());
        }
        post_without_header(common(), path, &" ".repeat(BODY_MAX_BYTES + 1)).await.problem(413, "too_large");
        let with_key = json!({"batch": messages, "writeKey": PUBLISH_KEY});
        Api::with_key(common(), Some("wrong")).post(path, &with_key).await.problem(401, "unauthorized");
        assert_eq!(attributes(common(), &user).await, json!({}));
        post_without_header(common(), path, &body(PUBLISH_KEY)).await.ok(200);
        assert_eq!(attributes(common(), &user).await, json!({"plan": "pro"}));
    }
    let event = json!({"event": "checkout", "writeKey": PUBLISH_KEY});
    Api::with_key(common(), None).post("/v1/users/ann/events", &event).await.problem(401, "unauthorized");
}

#[tokio::test]
async fn single_message_has_the_type_of_its_path() {
    let node = dedicated(&[]);
    let api = Api::publisher(&node);
    let trigger = json!({"event": "checkout", "match": {"total": 80}});
    put_campaign(&api, "thanks", &json!({"engagement": {"payload": 1}, "audience": "everyone", "trigger": trigger})).await;
    let mut device = Device::connect_idle(&node, "ann", "d1").await;

    let traits = format!(r#"{{"anonymousId":"guest","traits":{{"plan":"pro","score":NaN}},"writeKey":"{PUBLISH_KEY}"}}"#);
    assert_eq!(post_without_header(&node, "/v1/identify", &traits).await.ok(200)["accepted"], 1);
    api.post("/v1/alias", &json!({"userId": "ann", "previousId": "guest"})).await.ok(200);
    for path in ["/v1/page", "/v1/screen"] {
        assert_eq!(api.post(path, &identify("ann", &json!({"plan": "free"}))).await.ok(200)["ignored"], 1);
    }
    assert_eq!(attributes(&node, "ann").await, json!({"plan": "pro"}));

    let event = json!({"userId": "ann", "event": "checkout", "properties": {"total": 80}});
    let anyone = Api::with_key(&node, None);
    let track = |key: &str| anyone.request(Method::POST, "/v1/track").basic_auth(key, Some("")).json(&event);
    anyone.post("/v1/track", &event).await.problem(401, "unauthorized");
    anyone.send(track(READ_KEY)).await.problem(403, "forbidden");
    anyone.send(track(PUBLISH_KEY)).await.ok(200);
    assert_eq!(device.expect("offer").await["id"], "thanks");

    assert_eq!(api.post("/v1/track", &json!({"userId": "ann"})).await.ok(200)["errors"][0]["detail"], "`event` is required");
    api.post("/v1/track", &json!([event])).await.problem(400, "bad_request");
    api.post("/v1/track", &json!({"padding": "x".repeat(128 * 1024)})).await.problem(413, "too_large");
}

#[tokio::test]
async fn identify_inherits_the_traits_of_its_batch() {
    let api = Api::publisher(common());
    let user = fresh("user");
    let message = with(identify(&user, &json!({"a": "own"})), "context", json!({"traits": {"a": "context", "b": "context"}}));
    for context in [json!([]), json!({"traits": []}), json!({"traits": {"a": "batch", "b": "batch", "c": "batch"}})] {
        assert_eq!(api.post("/v1/batch", &json!({"batch": [message], "context": context})).await.ok(200)["accepted"], 1);
    }
    assert_eq!(attributes(common(), &user).await, json!({"a": "own", "b": "context", "c": "batch"}));
}

#[tokio::test]
async fn group_stores_one_account() {
    let api = Api::publisher(common());
    let user = fresh("user");
    let group = |id: Value, traits: Value| json!({"type": "group", "userId": user, "groupId": id, "traits": traits});
    let first = group(json!(42), json!({"id": "other", "plan": "pro", "address": {"city": "Oslo"}}));
    let context = json!({"traits": {"email": "ann@example.com"}});
    let messages = [identify(&user, &json!({"role": "owner"})), with(first, "context", context), group(json!("42"), Value::Null)];
    assert_eq!(send(common(), &messages).await.ok(200)["accepted"], 3);
    let expected = json!({"role": "owner", "account.id": "42", "account.plan": "pro", "account.address.city": "Oslo"});
    assert_eq!(attributes(common(), &user).await, expected);

    let single = json!({"userId": user, "groupId": "acme", "traits": {"id": null, "seats": 3}});
    assert_eq!(api.post("/v1/group", &single).await.ok(200)["accepted"], 1);
    send(common(), &[with(group(json!(42), json!({"plan": "pro"})), "timestamp", ago(600))]).await.ok(200);
    assert_eq!(attributes(common(), &user).await, json!({"role": "owner", "account.id": "acme", "account.seats": 3}));
}

#[tokio::test]
async fn group_reaches_a_connected_user() {
    let node = dedicated(&[]);
    let audience = json!({"match": {"account.plan": "pro"}});
    put_campaign(&Api::publisher(&node), "news", &json!({"engagement": {"payload": 1}, "audience": audience})).await;
    let mut device = Device::connect_idle(&node, "guest", "d1").await;
    send(&node, &[json!({"type": "group", "anonymousId": "guest", "groupId": "acme", "traits": {"plan": "pro"}})]).await.ok(200);
    assert_eq!(device.expect("offer").await["id"], "news");
}

/// Starts a batch without a key, and sends all but the last byte of its body.
async fn stalled_batch(node: &Node, body_bytes: usize) -> TcpStream {
    let mut stream = TcpStream::connect(node.address()).await.expect("the node accepts connections");
    let request = format!("POST /v1/batch HTTP/1.1\r\nHost: x\r\nContent-Length: {body_bytes}\r\n\r\n{}", " ".repeat(body_bytes - 1));
    // The node may reject the request before it is written.
    let _ = stream.write_all(request.as_bytes()).await;
    stream
}

#[tokio::test]
async fn unauthenticated_bodies_take_no_slots_and_limited_memory() {
    let node = dedicated(&[("limits.requests", "2"), ("limits.bulk_requests", "1"), ("http.header_timeout", "30s")]);
    let mut stalled = Vec::new();
    for _ in 0..20 {
        stalled.push(stalled_batch(&node, 100).await);
    }
    post_without_header(&node, "/v1/batch", &json!({"batch": [], "writeKey": PUBLISH_KEY}).to_string()).await.ok(200);
    for _ in 0..9 {
        stalled.push(stalled_batch(&node, BODY_MAX_BYTES).await);
    }
    let api = Api::admin(&node);
    let is_limited = async || (!api.get("/metrics").await.text.contains(r#"{limit="unauthenticated_batches"} 0"#)).then_some(());
    wait::until("a body is rejected", is_limited).await;
    send(&node, &[]).await.ok(200);
}

#[tokio::test]
async fn unauthenticated_body_has_the_header_timeout() {
    let node = dedicated(&[("http.header_timeout", "1s")]);
    let (mut stream, mut response) = (stalled_batch(&node, 100).await, String::new());
    wait::within("the connection closes", stream.read_to_string(&mut response)).await.expect("a response");
    assert!(response.starts_with("HTTP/1.1 401") && response.contains("not received within 1s"), "{response}");
}

#[tokio::test]
async fn message_time_is_corrected_by_sent_at() {
    const DAY_S: u64 = 86_400;
    let unix_s = Timestamp::now().as_second();
    // The fields of the message, the batch's `sentAt`, and whether the message is newer than an hour.
    let cases = [
        (json!({"timestamp": ago(DAY_S)}), json!(ago(0)), false),
        (json!({"timestamp": ago(DAY_S)}), Value::Null, false),
        (json!({"timestamp": ago(DAY_S + 5)}), json!(ago(DAY_S)), true),
        (json!({"timestamp": "2999-01-01T00:00:00Z"}), json!("2999-01-02T00:00:00Z"), false),
        (json!({"timestamp": "2020-01-01T02:00:00+02:00"}), json!("2020-01-01T00:00:05Z"), true),
        (json!({"timestamp": ago(DAY_S), "sentAt": ago(DAY_S)}), Value::Null, true),
        (json!({"originalTimestamp": ago(DAY_S), "sentAt": ago(DAY_S)}), json!(ago(0)), false),
        (json!({"timestamp": "2020-01-01 00:00:00 UTC"}), Value::Null, false),
        (json!({"timestamp": "2020-01-01 00:00:00 -0500"}), Value::Null, false),
        (json!({"timestamp": "1920-01-01"}), Value::Null, false),
        (json!({"timestamp": (unix_s - 86_400) * 1_000}), Value::Null, false),
        (json!({"timestamp": unix_s}), Value::Null, true),
        (json!({"timestamp": "yesterday"}), json!([]), true),
    ];
    let node = dedicated(&[]);
    let api = Api::admin(&node);
    let campaign = json!({"engagement": {"payload": 1}, "audience": "everyone", "trigger": {"event": "checkout"}});
    api.send(api.request(Method::PUT, "/v1/campaigns/csat").json(&campaign)).await.ok(201);
    for (fields, sent_at, is_recent) in cases {
        let user = fresh("user");
        send(&node, &[with(identify(&user, &json!({"plan": "earlier"})), "timestamp", ago(3_600))]).await.ok(200);
        let message = with(fields.clone(), "userId", user.as_str());
        let track = with(with(message.clone(), "type", "track"), "event", "checkout");
        let traits = with(with(message, "type", "identify"), "traits", json!({"plan": "later"}));
        assert_eq!(api.post("/v1/batch", &json!({"batch": [track, traits], "sentAt": sent_at})).await.ok(200)["accepted"], 2);
        let reason = api.get(&format!("/v1/users/{user}/campaigns")).await.ok(200)["campaigns"][0]["reason"].clone();
        let expected = if is_recent { ["offline", "later"] } else { ["trigger", "earlier"] };
        assert_eq!(json!([reason, attributes(&node, &user).await["plan"]]), json!(expected), "{fields} {sent_at}");
    }
}

#[tokio::test]
async fn traits_over_the_limits_are_dropped_and_counted() {
    let node = dedicated(&[]);
    let many = |count: usize| Value::Object((0..count).map(|index| (format!("k{index}"), json!(1))).collect());
    let messages = [
        identify("ann", &json!({"plan": "pro"})),
        identify("ann", &with(many(1_000), "plan", "free")),
        identify("bob", &json!({"x".repeat(100): many(2_000)})),
    ];
    let result = send(&node, &messages).await.ok(200);
    assert_eq!(json!([result["accepted"], result["rejected"], result["dropped_attributes"]]), json!([2, 1, 937]), "{result}");
    assert_eq!(attributes(&node, "ann").await["plan"], "free");
    assert!(Api::admin(&node).get("/metrics").await.text.lines().any(|line| line == "engage_attributes_dropped_total 937"));
}

#[tokio::test]
async fn identify_merges_both_ids_only_if_configured() {
    let node = dedicated(&[("analytics.merge_anonymous", "true")]);
    let [visitor, ann, bob] = ["visitor", "ann", "bob"].map(fresh);
    let messages = [
        json!({"type": "identify", "anonymousId": visitor, "traits": {"plan": "none", "source": "ad"}}),
        json!({"type": "identify", "anonymousId": visitor, "userId": ann}),
        json!({"type": "identify", "anonymousId": visitor, "userId": ann, "traits": {"plan": "pro"}}),
        json!({"type": "identify", "anonymousId": visitor, "userId": bob, "traits": {"plan": "team"}}),
    ];
    for (node, expected) in [(&node, json!({"plan": "pro", "source": "ad"})), (common(), json!({"plan": "pro"}))] {
        for sent in [&messages[..], &messages[..2]] {
            assert_eq!(send(node, sent).await.ok(200)["accepted"], sent.len());
            assert_eq!((&attributes(node, &ann).await, attributes(node, &bob).await), (&expected, json!({"plan": "team"})));
        }
    }
}

#[tokio::test]
#[ignore = "slow"]
async fn automatic_merges_cannot_stop_deliveries() {
    let node = dedicated(&[("analytics.merge_anonymous", "true"), ("cluster.shards", "1"), ("limits.ledger_bytes_per_shard", "1MiB")]);
    let sign_in = |number| with(identify(&format!("user-{number}"), &json!({"plan": "pro"})), "anonymousId", format!("visitor-{number}"));
    let result = send(&node, &(0..1_500).map(sign_in).collect::<Vec<_>>()).await.ok(200);
    assert!(result["errors"][0]["detail"].as_str().expect("an error").contains("limits.ledger_bytes_per_shard"), "{result}");
    Api::admin(&node).queue_plain("bob", "receipt").await;
}

#[tokio::test]
async fn basic_credentials_work_only_for_batches() {
    let api = Api::with_key(common(), None);
    let empty = json!({"batch": []});
    let batch = |key: &str| api.request(Method::POST, "/v1/batch").basic_auth(key, Some("")).json(&empty);
    let expected = json!({"success": true, "accepted": 0, "ignored": 0, "rejected": 0, "errors": []});
    assert_eq!(api.send(batch(PUBLISH_KEY)).await.ok(200), expected);
    assert_eq!(Api::publisher(common()).post("/v1/batch", &empty).await.ok(200), expected);
    api.send(batch(READ_KEY)).await.problem(403, "forbidden");
    api.send(batch("wrong")).await.problem(401, "unauthorized");
    api.send(api.request(Method::GET, "/v1/key").basic_auth(PUBLISH_KEY, Some(""))).await.problem(401, "unauthorized");
}

#[tokio::test]
async fn unreadable_body_changes_nothing() {
    let user = fresh("user");
    let body = json!({"batch": [identify(&user, &json!({"plan": "pro"}))]}).to_string().into_bytes();
    // Each gzip member is a few kilobytes. Together they expand to 256 MiB of whitespace after the JSON.
    let bomb = [gzip(&body), gzip(&vec![b' '; 1 << 20]).repeat(256)].concat();
    assert!(bomb.len() < BODY_MAX_BYTES);
    let problem = post(common(), "gzip", bomb).await.problem(413, "too_large");
    assert!(problem["detail"].as_str().expect("a detail").contains("after decompression"), "{problem}");
    post(common(), "gzip", body.clone()).await.problem(400, "bad_request");
    post(common(), "br", body.clone()).await.problem(415, "unsupported_media_type");
    post(common(), "identity", body[..body.len() - 1].to_vec()).await.problem(400, "bad_request");
    assert_eq!(attributes(common(), &user).await, json!({}));

    let mut largest = body;
    largest.resize(BODY_MAX_BYTES, b' ');
    post(common(), "gzip", gzip(&largest)).await.ok(200);
    assert_eq!(attributes(common(), &user).await, json!({"plan": "pro"}));
}

#[tokio::test]
async fn invalid_items_do_not_affect_the_others() {
    let node = dedicated(&[]);
    let messages = [
        json!({"type": "identify", "anonymousId": "visitor-7", "context": {"traits": {"plan": "free", "source": "ad"}}}),
        json!({"type": "track", "event": "checkout"}),
        json!({"type": "alias", "userId": "private-ann", "previousId": "visitor-7"}),
        json!({"type": "alias", "userId": "private-bob", "previousId": "visitor-7"}),
        json!({"type": "alias", "userId": "visitor-7", "previousId": "private-ann"}),
        identify("private-ann", &json!({"plan": "pro", "address": {"city": "Oslo"}})),
        identify("private-ann", &json!({"plan": "team", "notes": "x".repeat(40_000)})),
        json!({"type": "screen", "userId": "private-ann", "name": "Home"}),
    ];
    let result = send(&node, &messages).await.ok(200);
    assert_eq!(json!([result["accepted"], result["ignored"], result["rejected"]]), json!([4, 1, 3]), "{result}");
    let indexes: Vec<&Value> = result["errors"].as_array().expect("a list").iter().map(|error| &error["index"]).collect();
    assert_eq!(json!(indexes), json!([1, 3, 6]));
    assert_eq!(attributes(&node, "private-ann").await, json!({"plan": "pro", "source": "ad", "address.city": "Oslo"}));

    let metrics = Api::admin(&node).get("/metrics").await.text;
    assert!(metrics.lines().any(|line| line == r#"engage_events_total{result="invalid"} 3"#), "{metrics}");
    let is_logged = || std::future::ready(node.log().lines().find(|line| line.contains("batch has rejected items")).map(str::to_owned));
    let line = wait::until("the rejections are logged", is_logged).await;
    assert!(!line.contains("private-") && !line.contains("visitor-7"), "{line}");
}

#[tokio::test]
async fn batch_resent_after_a_crash_counts_once() {
    let mut node = dedicated(&[]);
    let api = Api::admin(&node);
    let campaign =
        json!({"engagement": {"payload": 1}, "audience": {"match": {"plan": "pro"}}, "trigger": {"event": "checkout", "count": 2}});
    api.send(api.request(Method::PUT, "/v1/campaigns/csat").json(&campaign)).await.ok(201);
    // The IDs exceed the limit of 128 bytes and differ only after it.
    let checkout = |id: &str| json!({"type": "track", "userId": 42, "event": "checkout", "messageId": format!("{}{id}", "x".repeat(128))});
    send(&node, &[identify("42", &json!({"plan": "pro"})), checkout("first")]).await.ok(200);

    node.kill();
    node.start_again();
    let counted = async || Api::admin(&node).get("/v1/users/42/export").await.ok(200)["triggers"].clone();
    assert_eq!(counted().await, json!([{"campaign": "csat", "count": 1}]));
    send(&node, &[checkout("first")]).await.ok(200);
    assert_eq!(counted().await, json!([{"campaign": "csat", "count": 1}]));
    let mut device = Device::connect_idle(&node, "42", "d1").await;
    send(&node, &[checkout("second")]).await.ok(200);
    assert_eq!(device.expect("offer").await["id"], "csat");
}

#[tokio::test]
async fn rate_limit_rejects_whole_batches_and_skips_unnamed_events() {
    let node = dedicated(&[("limits.publishes_per_second", "1")]);
    let messages: Vec<Value> = (0..200).map(|number| identify(&format!("user-{number}"), &json!({"plan": "pro"}))).collect();
    assert_eq!(send(&node, &messages).await.ok(200)["accepted"], 200);
    let limited = send(&node, &[identify("ann", &json!({"plan": "pro"}))]).await;
    limited.problem(429, "rate_limited");
    assert_ne!(limited.header("retry-after"), "");
    assert_eq!(attributes(&node, "ann").await, json!({}));
    assert_eq!(send(&node, &[json!({"type": "track", "userId": "ann", "event": "scroll"})]).await.ok(200)["accepted"], 1);
}

#[tokio::test]
async fn anonymous_visitors_cannot_stop_deliveries() {
    let node = dedicated(&[("cluster.shards", "1"), ("limits.ledger_bytes_per_shard", "1MiB")]);
    let api = Api::admin(&node);
    let fill = async |note_bytes: usize| {
        let visitor = |number| json!({"type": "identify", "anonymousId": format!("v{number}"), "traits": {"note": "x".repeat(note_bytes)}});
        let result = send(&node, &(0..300).map(visitor).collect::<Vec<_>>()).await.ok(200);
        assert!(result["errors"][0]["detail"].as_str().expect("an error").contains("limits.ledger_bytes_per_shard"), "{result}");
    };
    let put = async |id: &str, campaign: Value| {
        api.send(api.request(Method::PUT, &format!("/v1/campaigns/{id}")).json(&campaign)).await.ok(201)["blocked_by"].clone()
    };
    fill(2_500).await;
    api.send(api.request(Method::PATCH, "/v1/users/ann/attributes").json(&json!({"plan": "pro"}))).await.problem(507, "buffer_full");
    fill(4_000).await;
    assert_eq!(
        put("csat", json!({"engagement": {"payload": 1}, "audience": "everyone", "trigger": {"event": "checkout"}})).await,
        "ledger"
    );
    api.post("/v1/users/ann/events", &json!({"event": "checkout"})).await.problem(507, "buffer_full");

    let mut device = Device::connect_idle(&node, "ann", "d1").await;
    assert_eq!(put("news", json!({"engagement": {"payload": 1}, "audience": "everyone"})).await, Value::Null);
    assert_eq!(device.expect("offer").await["id"], "news");
    api.queue_plain("bob", "receipt").await;
}

#[tokio::test]
async fn half_an_emoji_spoils_only_itself() {
    let user = fresh("user");
    let batch = format!(r#"{{"batch": [{{"type": "identify", "userId": "{user}", "traits": {{"plan": "pro", "name": "Ann \ud83d"}}}}]}}"#);
    post(common(), "gzip", gzip(batch.as_bytes())).await.ok(200);
    assert_eq!(attributes(common(), &user).await, json!({"plan": "pro", "name": "Ann \u{fffd}"}));
}

#[tokio::test]
async fn retried_batch_from_before_an_erasure_is_skipped() {
    let (api, user, anonymous) = (Api::admin(common()), fresh("user"), fresh("anonymous"));
    let old_identify = with(identify(&user, &json!({"email": "ann@example.com"})), "timestamp", ago(30));
    let old_alias = json!({"type": "alias", "userId": user, "previousId": anonymous, "timestamp": ago(30)});
    assert_eq!(send(common(), std::slice::from_ref(&old_identify)).await.ok(200)["accepted"], 1);
    assert_eq!(api.delete(&format!("/v1/users/{user}")).await.status, 204);

    let retries = [
        json!({"batch": [old_identify]}),
        json!({"batch": [old_identify], "sentAt": ago(0)}),
        json!({"batch": [old_identify], "sentAt": ago(30)}),
        json!({"batch": [old_alias]}),
    ];
    for retry in retries {
        let result = api.post("/v1/batch", &retry).await.ok(200);
        assert_eq!([&result["accepted"], &result["rejected"]], [0, 1], "{retry}");
        assert!(result["errors"][0]["detail"].as_str().unwrap().contains("erased"), "{result}");
        assert_eq!(api.get(&format!("/v1/users/{user}/export")).await.status, 404, "{retry}");
    }

    let new_identify = with(identify(&user, &json!({"plan": "pro"})), "timestamp", (Timestamp::now() + Duration::from_secs(1)).to_string());
    assert_eq!(send(common(), &[old_identify, new_identify]).await.ok(200)["accepted"], 1);
    assert_eq!(attributes(common(), &user).await, json!({"plan": "pro"}));
}
