//! IDs in a URL path: percent-encoded UTF-8 of limited length, without control characters.

use std::io::{Read, Write};
use std::net::TcpStream;

use reqwest::Method;
use serde_json::json;

use crate::nodes::common;
use crate::support::api::{Api, encode, engagement, engagements};
use crate::support::device::Device;
use crate::support::fresh;
use crate::support::node::ADMIN_KEY;

#[tokio::test]
async fn percent_encoded_id_may_contain_special_characters() {
    let api = Api::admin(common());
    for id in ["a/b", "../..", "a b", "a+b", "a%2Fb", "?q=1#top", "日本語", "👩‍💻", "a\"'<>&", "Ünïcödé", "a:b@c;d,e", "\u{e000}"]
    {
        let user = format!("{id}{}", fresh("-"));
        let queued = api.queue(&user, &json!({"id": id, "payload": {}})).await;
        assert_eq!((&queued["user"], &queued["id"]), (&json!(user), &json!(id)));
        assert_eq!(api.get(&engagement(&user, id)).await.ok(200)["id"], id);
        let mut device = Device::connect(common(), &user, id).await;
        assert_eq!((&device.welcome["user"], &device.welcome["device"]), (&json!(user), &json!(id)));
        assert_eq!(device.expect("offer").await["id"], id);
        assert_eq!(api.delete(&engagement(&user, id)).await.ok(200)["state"], "withdrawn");
    }
}

#[tokio::test]
async fn id_length_is_limited() {
    let api = Api::admin(common());
    let longest = format!("{:x<128}", fresh("user"));
    assert_eq!(longest.len(), 128);
    api.queue_plain(&longest, "x").await;
    let longest = "ü".repeat(64);
    api.queue_plain(&longest, &fresh("x")).await;
    for user in ["u".repeat(129), "ü".repeat(65)] {
        api.publish(&user, &json!({"id": "x", "payload": {}})).await.problem(400, "bad_request");
        api.get(&format!("/v1/users/{}", encode(&user))).await.problem(400, "bad_request");
    }
    api.delete(&engagement("u", &"i".repeat(129))).await.problem(400, "bad_request");
}

#[tokio::test]
async fn id_with_invalid_utf8_or_control_characters_is_rejected() {
    let api = Api::admin(common());
    let body = json!({"id": "x", "payload": {}}).to_string();
    for user in ["%FF", "a%C3%28", "%ED%A0%80", "%00", "a%0Ab", "%7F", "%C2%85"] {
        let response = api.post_text(&format!("/v1/users/{user}/engagements"), &body).await;
        assert_eq!(response.status, 400, "{user}: {response:?}");
        response.problem(400, "bad_request");
    }
    let empty_user = api.post_text("/v1/users//engagements", &body).await;
    assert!(matches!(empty_user.status, 400 | 404), "an empty user: {empty_user:?}");
}

/// Browsers normalize `.` and `..` in a path, even when percent-encoded, so such an ID could not be addressed.
#[tokio::test]
async fn dot_segment_id_is_rejected() {
    let api = Api::admin(common());
    let user = fresh("user");
    for id in [".", ".."] {
        let body = json!({"id": id, "payload": 1});
        assert_eq!(api.publish(&user, &body).await.problem(400, "bad_request")["field"], "id");
        let items = json!({"items": [{"user": id, "id": "x", "payload": 1}, {"user": user, "id": id, "payload": 1}]});
        let users = json!({"users": [id], "engagement": {"id": "x", "payload": 1}});
        for bulk in [items, users] {
            for result in api.post("/v1/engagements", &bulk).await.ok(200)["results"].as_array().expect("a list") {
                assert_eq!(result["code"], "bad_request", "{result}");
            }
        }
        // A URL parser would remove the segment, so send a raw request.
        assert_eq!(raw_publish_to(id), "HTTP/1.1 400");
    }
    assert_eq!(raw_publish_to("..."), "HTTP/1.1 201");
}

/// Publishes with `user` unencoded in the path, and returns the start of the status line.
fn raw_publish_to(user: &str) -> String {
    let body = r#"{"id":"x","payload":1}"#;
    let head = format!("POST /v1/users/{user}/engagements HTTP/1.1\r\nHost: x\r\nConnection: close\r\nAuthorization: Bearer {ADMIN_KEY}");
    let mut socket = TcpStream::connect(common().address()).expect("the node accepts the connection");
    write!(socket, "{head}\r\nContent-Length: {}\r\n\r\n{body}", body.len()).expect("the request can be sent");
    let mut response = String::new();
    socket.read_to_string(&mut response).expect("the node responds");
    response.chars().take("HTTP/1.1 400".len()).collect()
}

#[tokio::test]
async fn ids_are_compared_byte_by_byte() {
    let (api, user) = (Api::publisher(common()), fresh("user"));
    for id in ["é", "e\u{301}", "E", "e", "e "] {
        api.queue_plain(&user, id).await;
    }
    assert_eq!(
        api.send(api.request(Method::POST, &engagements(&user)).json(&json!({"id": "e", "payload": {"name": "e"}}))).await.status,
        200
    );
}
