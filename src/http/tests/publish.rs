//! Tests of publish, bulk publish, withdraw, erase and sign-out.

use actix_web::http::Method;
use actix_web::http::header::TRANSFER_ENCODING;
use serde_json::{Value, json};

use super::fakes::{FakeNode, node, node_with};
use super::{TestResponse, admin, send};
use crate::http::middleware::limits::Bounds;
use crate::http::middleware::warnings;
use crate::http::state::CallError;
use crate::ledger::Command;
use crate::ledger::model::engagement::Targets;
use crate::ledger::model::ids::{UserId, WindowId};
use crate::ledger::model::reply::{EndState, ExceededLimit, PublishReply, Reply, State};
use crate::ledger::model::time::LedgerTime;
use crate::ledger::outcomes::outcome::Reason;

fn window() -> WindowId {
    "w1a".parse().unwrap()
}

fn queued() -> Reply {
    Reply::Publish(PublishReply::Queued { window: window(), state: State::Queued, closes_at: LedgerTime(99) })
}

async fn publish(node: &FakeNode, body: Value) -> TestResponse {
    send(node, admin(Method::POST, "/v1/users/u1/engagements").set_json(body)).await
}

fn survey() -> Value {
    json!({"id": "nps", "payload": {"q": 1}})
}

#[actix_web::test]
async fn committed_publish_returns_201() {
    let node = node();
    node.users.will_reply(Ok(queued()));
    let response = publish(&node, survey()).await;
    assert_eq!(response.status, 201);
    let expected = json!({"status": "queued", "user": "u1", "id": "nps", "window": "w1a", "state": "queued", "closes_at": 99});
    assert_eq!(response.json(), expected);
    let received = node.users.received.lock().unwrap();
    let [Command::Publish { user, engagement }] = &received[..] else { panic!("{received:?}") };
    assert_eq!((user.as_str(), engagement.id.as_str(), &engagement.payload.0[..]), ("u1", "nps", &br#"{"q":1}"#[..]));
}

#[actix_web::test]
async fn committed_revision_succeeds_if_its_start_cannot_be_read() {
    let node = node();
    node.read.change(|facts| facts.is_down = true);
    let updated = PublishReply::Updated { window: window(), state: State::Queued, step: 0, closes_at: LedgerTime(99) };
    node.users.will_reply(Ok(Reply::Publish(updated)));
    let request = admin(Method::POST, "/v1/engagements");
    let body = json!({"items": [{"user": "u1", "id": "nps", "payload": 2, "revision": 2, "not_before": 0}]});
    let result = send(&node, request.set_json(body)).await.json()["results"][0].take();
    assert_eq!(result["status"], "updated");
    assert!(result["warnings"].to_string().contains("could not be checked"), "{result}");
}

#[actix_web::test]
async fn duplicate_publish_returns_200_with_existing_state() {
    let node = node();
    node.users.will_reply(Ok(Reply::Publish(PublishReply::Duplicate {
        window: window(),
        state: State::InProgress,
        step: 2,
        closes_at: LedgerTime(99),
    })));
    let response = publish(&node, survey()).await;
    assert_eq!(response.status, 200);
    let expected =
        json!({"status": "duplicate", "user": "u1", "id": "nps", "window": "w1a", "state": "in_progress", "step": 2, "closes_at": 99});
    assert_eq!(response.json(), expected);
}

#[actix_web::test]
async fn conflicting_publish_returns_409() {
    let node = node();
    node.users.will_reply(Ok(Reply::Publish(PublishReply::Different { window: window(), state: State::Shown })));
    let problem = publish(&node, survey()).await.problem(409, "different_engagement");
    assert_eq!((&problem["window"], &problem["state"]), (&json!("w1a"), &json!("shown")));
    let detail = problem["detail"].as_str().unwrap();
    assert!(detail.contains("`revision`") && detail.contains("/reset"), "the detail has a hint: {detail}");
}

#[actix_web::test]
async fn publish_over_limit_returns_507_with_key() {
    let bounds = [
        (ExceededLimit::BufferDeliveries, "buffer.max_deliveries"),
        (ExceededLimit::BufferBytes, "buffer.max_bytes"),
        (ExceededLimit::Records, "limits.records_per_user"),
        (ExceededLimit::Ledger, "limits.ledger_bytes_per_shard"),
    ];
    for (bound, key) in bounds {
        let node = node();
        node.users.will_reply(Ok(Reply::Publish(PublishReply::Full(bound))));
        let problem = publish(&node, survey()).await.problem(507, "buffer_full");
        assert!(problem["detail"].as_str().unwrap().contains(key), "{problem}");
        assert_eq!(problem["detail"].as_str().unwrap().contains("use a campaign"), bound == ExceededLimit::Ledger, "{problem}");
    }
}

#[actix_web::test]
async fn publish_timeout_returns_503() {
    let node = node();
    let response = publish(&node, survey()).await;
    response.problem(503, "unavailable");
    assert_eq!(response.header("retry-after"), "1");
}

#[actix_web::test]
async fn fire_and_forget_returns_202_and_is_not_retried() {
    let node = node();
    node.users.will_reply(Ok(Reply::Done));
    let flash = json!({"id": "flash", "payload": [1], "mode": "fire_and_forget", "targets": "all"});
    let response = publish(&node, flash.clone()).await;
    assert_eq!((response.status.as_u16(), response.json()), (202, json!({"status": "sent", "devices": 2})));
    let notices = node.users.notices.lock().unwrap().clone();
    assert_eq!(notices.len(), 1);
    assert_eq!((notices[0].0.as_str(), notices[0].1.as_str(), notices[0].3), ("u1", "flash", Targets::All));

    node.users.will_reply(Err(CallError::Unknown));
    node.users.will_reply(Ok(Reply::Done));
    publish(&node, flash).await.problem(503, "unavailable");
    assert_eq!(node.users.notices.lock().unwrap().len(), 1, "a notice with an unknown result is not retried");
}

#[actix_web::test]
async fn invalid_publish_returns_400_with_field() {
    let node = node();
    let problem = publish(&node, json!({"id": "nps", "payload": 1, "steps": 0})).await.problem(400, "bad_request");
    assert_eq!(problem["field"], "steps");
    let problem = publish(&node, json!({"id": "nps", "payload": 1, "stepz": 1})).await.problem(400, "unknown_field");
    assert_eq!(problem["field"], "stepz");
    let problem = publish(&node, json!({"id": "nps"})).await.problem(400, "bad_request");
    assert_eq!(problem["field"], "payload");
    assert!(node.users.received.lock().unwrap().is_empty());
}

#[actix_web::test]
async fn path_ids_are_percent_decoded() {
    for (path, id) in
        [("a%2Fb", "a/b"), ("%C3%BC%20%E2%82%AC", "ü €"), ("a%252Fb", "a%2Fb"), ("a+b", "a+b"), ("a%2Bb", "a+b"), ("...", "...")]
    {
        let node = node();
        node.users.will_reply(Ok(queued()));
        let response = send(&node, admin(Method::POST, &format!("/v1/users/{path}/engagements")).set_json(survey())).await;
        assert_eq!((response.status.as_u16(), response.json()["user"].as_str()), (201, Some(id)));
        let received = node.users.received.lock().unwrap();
        assert_eq!(received[0].user(), Some(&UserId::parse(id).unwrap()));
    }
}

#[actix_web::test]
async fn invalid_path_id_returns_400() {
    let node = node();
    let long = "u".repeat(129);
    for path in [".", "%2E%2e"] {
        let response = send(&node, admin(Method::POST, &format!("/v1/users/{path}/engagements")).set_json(survey())).await;
        assert_eq!(response.problem(400, "bad_request")["field"], "user", "{path}");
    }
    for path in ["%FF", "%C3", "a%00b", "%0A", &long] {
        let response = send(&node, admin(Method::POST, &format!("/v1/users/{path}/engagements")).set_json(survey())).await;
        assert_eq!(response.problem(400, "bad_request")["field"], "user", "{path}");
        let response = send(&node, admin(Method::DELETE, &format!("/v1/users/u1/engagements/{path}"))).await;
        assert_eq!(response.problem(400, "bad_request")["field"], "id", "{path}");
    }
}

#[actix_web::test]
async fn bulk_results_are_ordered_and_independent() {
    let node = node();
    node.users.will_reply_with(|user| match user.as_str() {
        "full" => Ok(Reply::Publish(PublishReply::Full(ExceededLimit::BufferBytes))),
        "down" => Err(CallError::Unavailable),
        _ => Ok(queued()),
    });
    let items = json!({"items": [
        {"user": "u1", "id": "a", "payload": 1},
        {"user": "full", "id": "a", "payload": 1},
        {"user": "u2", "id": "a", "payload": 1, "steps": 0},
        {"user": "down", "id": "a", "payload": 1},
        {"user": "u3", "id": "f", "payload": 1, "mode": "fire_and_forget"},
        {"id": "a", "payload": 1},
    ]});
    let response = send(&node, admin(Method::POST, "/v1/engagements").set_json(items)).await;
    assert_eq!(response.status, 200);
    let response = response.json();
    let results = response["results"].as_array().unwrap();
    let short: Vec<_> =
        results.iter().map(|result| (result["user"].as_str(), result["status"].as_str().unwrap(), result["code"].as_str())).collect();
    let expected = [
        (Some("u1"), "queued", None),
        (Some("full"), "error", Some("buffer_full")),
        (Some("u2"), "error", Some("bad_request")),
        (Some("down"), "error", Some("unavailable")),
        (Some("u3"), "sent", None),
        (None, "error", Some("bad_request")),
    ];
    assert_eq!(short, expected);
    assert_eq!(results[0], json!({"user": "u1", "id": "a", "status": "queued", "window": "w1a", "state": "queued", "closes_at": 99}));
    assert_eq!(results[2]["field"], "items[2].steps");
    assert_eq!(results[4], json!({"user": "u3", "id": "f", "status": "sent", "devices": 2}));
}

#[actix_web::test]
async fn bulk_publish_accepts_up_to_ten_thousand_users() {
    let node = node();
    node.users.will_reply_with(|_| Ok(queued()));
    let users: Vec<String> = (0..10_000).map(|number| format!("u{number}")).collect();
    let response =
        send(&node, admin(Method::POST, "/v1/engagements").set_json(json!({"users": users, "engagement": survey()}))).await.json();
    let results = response["results"].as_array().unwrap();
    assert!(results.iter().zip(&users).all(|(result, user)| result["user"] == **user && result["status"] == "queued"));
    assert_eq!(results.len(), 10_000);
    let users: Vec<String> = (0..=10_000).map(|number| format!("u{number}")).collect();
    let response = send(&node, admin(Method::POST, "/v1/engagements").set_json(json!({"users": users, "engagement": survey()}))).await;
    response.problem(413, "too_large");
}

#[actix_web::test]
async fn bulk_publish_of_a_repeated_payload_recommends_a_campaign() {
    let node = node();
    node.users.will_reply_with(|_| Ok(queued()));
    let users: Vec<String> = (0..300).map(|number| format!("u{number}")).collect();
    let payload = "x".repeat(4_096);
    let equal: Vec<_> = users.iter().map(|user| json!({"user": user, "id": "tour", "payload": payload})).collect();
    let personal: Vec<_> = users.iter().map(|user| json!({"user": user, "id": "tour", "payload": [user, &payload]})).collect();
    let cases = [
        ("many users", json!({"users": users, "engagement": {"id": "tour", "payload": payload}}), true),
        ("equal items", json!({"items": equal}), true),
        ("personal items", json!({"items": personal}), false),
        ("few users", json!({"users": users[..200], "engagement": {"id": "tour", "payload": payload}}), false),
        ("not stored", json!({"users": users, "engagement": {"id": "tour", "payload": payload, "mode": "fire_and_forget"}}), false),
    ];
    for (case, body, has_warning) in cases {
        let response = warnings::named(super::start(&node, admin(Method::POST, "/v1/engagements").set_json(body)).await);
        let response: serde_json::Value = actix_web::test::read_body_json(response).await;
        assert!(response["results"].as_array().unwrap().iter().all(|result| result["status"] != "error"), "{case}");
        assert_eq!(response["warnings"].to_string().contains("use a campaign"), has_warning, "{case}");
    }
}

#[actix_web::test]
async fn rate_limit_counts_each_bulk_item() {
    let node = node_with(Bounds { publishes_per_second: 2, ..Bounds::default() });
    node.users.will_reply_with(|_| Ok(queued()));
    let body = json!({"users": ["u1", "u2", "u3"], "engagement": survey()});
    let response = send(&node, admin(Method::POST, "/v1/engagements").set_json(body)).await.json();
    let codes: Vec<_> = response["results"].as_array().unwrap().iter().map(|result| result["code"].as_str()).collect();
    assert_eq!(codes, [None, None, Some("rate_limited")]);
    assert_eq!((&response["results"][2]["retry_after"], response["results"][0].get("retry_after")), (&json!(1), None));
    let response = publish(&node, survey()).await;
    response.problem(429, "rate_limited");
    assert_eq!(response.header("retry-after"), "1");
}

#[actix_web::test]
async fn withdraw_returns_final_state() {
    let node = node();
    node.users.will_reply(Ok(Reply::Withdraw(Some(EndState { state: State::Withdrawn, reason: Some(Reason::Publisher), step: 1 }))));
    let response = send(&node, admin(Method::DELETE, "/v1/users/u1/engagements/nps%2F1")).await;
    assert_eq!((response.status.as_u16(), response.json()), (200, json!({"state": "withdrawn", "reason": "publisher", "step": 1})));

    node.users.will_reply(Ok(Reply::Withdraw(Some(EndState { state: State::Completed, reason: None, step: 3 }))));
    let response = send(&node, admin(Method::DELETE, "/v1/users/u1/engagements/nps")).await;
    assert_eq!(response.json(), json!({"state": "completed", "reason": null, "step": 3}));

    node.users.will_reply(Ok(Reply::Withdraw(None)));
    send(&node, admin(Method::DELETE, "/v1/users/u1/engagements/nps")).await.problem(404, "not_found");
    let received = node.users.received.lock().unwrap();
    assert!(matches!(&received[0], Command::Withdraw { user, id } if user.as_str() == "u1" && id.as_str() == "nps/1"));
}

#[actix_web::test]
async fn erase_returns_204() {
    let node = node();
    node.users.will_reply(Ok(Reply::Done));
    let response = send(&node, admin(Method::DELETE, "/v1/users/u1")).await;
    assert_eq!((response.status.as_u16(), response.body.len()), (204, 0));
    assert!(matches!(&node.users.received.lock().unwrap()[0], Command::Forget { user } if user.as_str() == "u1"));
}

/// A token's `iat` has a precision of one second.
#[actix_web::test]
async fn sign_out_rounds_up_to_whole_second() {
    let node = node();
    for (before_ms, counts) in [(1_700_000_000_000_u64, 1_700_000_000_u64), (1_700_000_000_001, 1_700_000_001)] {
        node.users.will_reply(Ok(Reply::Done));
        let response = send(&node, admin(Method::POST, "/v1/users/u1/sign-out").set_json(json!({"before": before_ms}))).await;
        assert_eq!(response.json()["before"], counts * 1_000);
        let received = node.users.received.lock().unwrap().pop();
        assert!(matches!(received, Some(Command::SignOut { before, .. }) if before == counts), "{received:?}");
    }
}

#[actix_web::test]
async fn empty_chunked_body_counts_as_no_body() {
    for path in ["/v1/users/u1/sign-out", "/v1/users/u1/engagements/nps/reset"] {
        let node = node();
        node.users.will_reply(Ok(Reply::Done));
        let response = send(&node, admin(Method::POST, path).insert_header((TRANSFER_ENCODING, "chunked"))).await;
        assert_eq!(response.status, 200, "{path}: {:?}", response.body);
    }
}
