//! Every kind of token, with every message and transport, before and after a merge, a sign-out and an erasure. The
//! console's sample token is a user's token.

use futures_util::future::join_all;
use serde_json::{Value, json};

use self::Kind::{Link, User, Visitor};
use self::Phase::{Erased, Merged, SignedOut, TargetSignedOut, Unmerged};
use crate::expected::expected_result;
use crate::nodes::dedicated;
use crate::scoped_tokens::{MESSAGE_RESULTS, request_offer};
use crate::support::api::Api;
use crate::support::device::Device;
use crate::support::fresh;
use crate::support::hello::Hello;
use crate::support::node::Node;
use crate::support::requests::{link_token, new_visitor, page_hello, put_campaign};
use crate::support::token::{seconds_from_now, token};

#[derive(Clone, Copy, Debug, PartialEq)]
enum Kind {
    User,
    Link,
    Visitor,
}

/// What has happened to the token's ID. The *target* is the user that the last three phases merge it into.
#[derive(Clone, Copy, Debug, PartialEq)]
enum Phase {
    Unmerged,
    SignedOut,
    Merged,
    TargetSignedOut,
    Erased,
}

#[derive(Clone, Copy, Debug, PartialEq)]
enum Transport {
    Post,
    Socket,
    SocketHello,
    StreamHello,
}

const UNKNOWN: &str = "unknown_delivery";
const REVOKED: &str = "unauthorized";

/// The responses to a hello, to an ack or dismiss of the token's own delivery and of the target's, and to an event.
const RESULTS: &[(Kind, Phase, [&str; 4])] = &[
    (User, Unmerged, ["welcome", "confirm", UNKNOWN, "tracked"]),
    (User, SignedOut, [REVOKED, REVOKED, REVOKED, REVOKED]),
    (User, Merged, ["merged", "confirm", "confirm", "tracked"]),
    (User, TargetSignedOut, ["merged", "confirm", "confirm", "tracked"]),
    (User, Erased, ["welcome", UNKNOWN, UNKNOWN, "tracked"]),
    (Link, Unmerged, ["welcome", "confirm", UNKNOWN, "forbidden"]),
    (Link, SignedOut, [REVOKED, REVOKED, REVOKED, "forbidden"]),
    (Link, Merged, ["welcome", "confirm", UNKNOWN, "forbidden"]),
    (Link, TargetSignedOut, [REVOKED, REVOKED, REVOKED, "forbidden"]),
    (Link, Erased, [REVOKED, REVOKED, REVOKED, "forbidden"]),
    (Visitor, Unmerged, ["welcome", "confirm", UNKNOWN, "tracked"]),
    (Visitor, SignedOut, [REVOKED, REVOKED, REVOKED, REVOKED]),
    (Visitor, Merged, ["merged", "confirm", UNKNOWN, REVOKED]),
    (Visitor, TargetSignedOut, ["merged", REVOKED, UNKNOWN, REVOKED]),
    (Visitor, Erased, ["welcome", UNKNOWN, UNKNOWN, "tracked"]),
];

/// A token whose ID has been offered `public`, and a target who has been offered `private`.
struct Scene<'a> {
    node: &'a Node,
    token: Value,
    target: String,
    own: Value,
    private: Value,
}

impl Scene<'_> {
    async fn new(node: &Node, kind: Kind, phase: Phase) -> Scene<'_> {
        let (api, target, user) = (Api::admin(node), fresh("target"), fresh("source"));
        let (source, token) = match kind {
            User => (user.clone(), json!(token(&user))),
            Link => (user.clone(), link_token(&api, "public", &user).await),
            Visitor => new_visitor(node).await,
        };
        let offer_to = async |hello: Hello, id: &str| {
            let mut device = hello.connect(node).await;
            device.expect("caught_up").await;
            let offer = request_offer(&mut device, id).await;
            device.close().await;
            offer
        };
        let (own, private) = (offer_to(page_hello(&token), "public").await, offer_to(Hello::new(&target, "phone"), "private").await);
        api.until_disconnected(&target).await;
        if matches!(phase, Merged | TargetSignedOut | Erased) {
            api.post(&format!("/v1/users/{target}/merge"), &json!({"from": source})).await.ok(200);
        }
        // This time is rounded up, so it covers the tokens of the current second.
        let now = json!({"before": seconds_from_now(0) * 1_000 + 1});
        match phase {
            SignedOut => drop(api.post(&format!("/v1/users/{source}/sign-out"), &now).await.ok(200)),
            TargetSignedOut => drop(api.post(&format!("/v1/users/{target}/sign-out"), &now).await.ok(200)),
            Erased => assert_eq!(api.delete(&format!("/v1/users/{target}")).await.status, 204),
            Unmerged | Merged => {}
        }
        Scene { node, token, target, own, private }
    }

    /// Returns a message of this type about an offer, with the fields of all types.
    fn message(&self, kind: &str, offer: &Value) -> Value {
        json!({
            "type": kind, "id": offer["id"], "window": offer["window"], "step": 1, "deferred": true, "request": 1,
            "event": "checkout", "visible": false, "token": self.token,
        })
    }

    async fn post(&self, message: Value) -> Value {
        let body = json!({"token": self.token, "device": "page", "messages": [message]});
        Api::with_key(self.node, None).post("/v1/messages", &body).await.ok(200)[0].clone()
    }

    /// Sends a hello with acks and dismissals. Returns the first message that is no response to them, and the responses.
    async fn greet(&self, transport: Transport) -> (Value, Vec<Value>) {
        let entries = json!([self.message("ack", &self.own), self.message("ack", &self.private)]);
        let dismissals = json!([self.message("dismiss", &self.own), self.message("dismiss", &self.private)]);
        let hello = page_hello(&self.token).with("acks", entries).with("dismissals", dismissals);
        let is_response = |message: &Value| message["window"].is_string() && message["type"] != "welcome";
        let mut messages = Vec::new();
        if transport == Transport::StreamHello {
            let mut stream = crate::support::stream::Stream::connect(self.node, &hello).await;
            while messages.last().is_none_or(is_response) {
                messages.push(stream.next().await.expect("a message"));
            }
        } else {
            let mut device = Device::open(self.node).await;
            device.send(hello.message()).await;
            while messages.last().is_none_or(is_response) {
                messages.push(device.expect_any_of(&["welcome", "bye", "confirm", "error"]).await);
            }
        }
        let last = messages.pop().expect("a message");
        messages.extend(["acks", "dismissals"].into_iter().filter_map(|list| last[list].as_array()).flatten().cloned());
        (last, messages)
    }

    async fn private_delivery(&self) -> Value {
        let response = Api::admin(self.node).get(&format!("/v1/users/{}/engagements/private", self.target)).await.json();
        json!([response["state"], response["step"], response["holders"]])
    }
}

fn describe(response: &Value) -> &str {
    response["code"].as_str().or(response["type"].as_str()).unwrap_or_default()
}

async fn check(node: &Node, (kind, phase, [hello, own, other, event]): (Kind, Phase, [&str; 4]), transport: Transport) {
    let (scene, case) = (Scene::new(node, kind, phase).await, format!("{kind:?}, {phase:?}, {transport:?}"));
    let before = scene.private_delivery().await;
    match transport {
        Transport::SocketHello | Transport::StreamHello => {
            let (last, responses) = scene.greet(transport).await;
            let expected = if hello == REVOKED { Vec::new() } else { vec![own, other, own, other] };
            assert_eq!((describe(&last), responses.iter().map(describe).collect()), (hello, expected), "{case}");
        }
        // Without a welcome, the connection takes no messages.
        Transport::Socket if hello != "welcome" => {}
        Transport::Socket | Transport::Post => {
            let mut socket = if transport == Transport::Socket { Some(page_hello(&scene.token).connect(node).await) } else { None };
            if let Some(socket) = &mut socket {
                socket.offers_until_caught_up().await;
            }
            let mut send = async |message: Value, has_response: bool| {
                let Some(socket) = &mut socket else { return scene.post(message).await };
                socket.send(&message).await;
                if has_response { socket.expect_any_of(&["error", "confirm", "requested", "tracked", "pong"]).await } else { Value::Null }
            };
            for (message, ..) in MESSAGE_RESULTS {
                let about_private = scene.message(message, &scene.private);
                match *message {
                    "ack" | "dismiss" => {
                        assert_eq!(describe(&send(scene.message(message, &scene.own), true).await), own, "own {message}: {case}");
                        assert_eq!(describe(&send(about_private, true).await), other, "{message}: {case}");
                    }
                    "track" => assert_eq!(describe(&send(about_private, true).await), event, "{case}"),
                    "request" => assert!(kind == User || send(about_private, true).await["result"] != "offered", "{case}"),
                    "hello" | "ping" => drop(send(about_private, true).await),
                    "seen" | "token" => drop(send(about_private, kind == Link).await),
                    _ => drop(send(about_private, false).await),
                }
            }
            // This response passes through the ledger, after the messages that have none.
            assert_eq!(describe(&send(scene.message("ack", &scene.private), true).await), other, "{case}");
        }
    }
    assert!(other == "confirm" || scene.private_delivery().await == before, "the target's delivery has changed: {case}");
}

#[tokio::test]
async fn token_keeps_its_limits_through_a_merge_sign_out_and_erasure() {
    expected_result("as in the table of the test");
    let node = dedicated(&[("visitors.enabled", "true"), ("cluster.shards", "3")]);
    let api = Api::admin(&node);
    for (id, mut campaign) in [
        ("public", json!({"on_request": "once", "automatic": false, "visitors": true})),
        ("private", json!({"on_request": "once", "automatic": false})),
        // Only an event that a campaign names reaches the ledger.
        ("triggered", json!({"trigger": {"event": "checkout", "count": 9}})),
    ] {
        (campaign["engagement"], campaign["audience"]) = (json!({"payload": "text", "steps": 2}), json!("everyone"));
        put_campaign(&api, id, &campaign).await;
    }
    for row in RESULTS {
        let transports = [Transport::Post, Transport::Socket, Transport::SocketHello, Transport::StreamHello];
        join_all(transports.map(|transport| check(&node, *row, transport))).await;
    }
}
