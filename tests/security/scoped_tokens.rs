//! Link and visitor tokens, on every route and with every client message.

use std::collections::BTreeSet;

use reqwest::Method;
use serde_json::{Value, json};

use crate::expected::expected_result;
use crate::issuer::forged;
use crate::keys::{call, routes};
use crate::nodes::{ORIGIN, PUBLIC_ORIGIN, dedicated, with_visitors};
use crate::support::api::Api;
use crate::support::device::{Device, SUBPROTOCOL};
use crate::support::fresh;
use crate::support::hello::Hello;
use crate::support::token::{SECRET, seconds_from_now, token};

const NO_RESPONSE: &str = "";

/// Every client message, with the response to a link and to a visitor. Each message names something that the token
/// does not cover, or tries to widen its access.
pub const MESSAGE_RESULTS: &[(&str, &str, &str)] = &[
    ("hello", "error bad_message", "error bad_message"),
    ("ack", "error unknown_delivery", "error unknown_delivery"),
    ("dismiss", "error unknown_delivery", "error unknown_delivery"),
    ("defer", NO_RESPONSE, NO_RESPONSE),
    ("request", "requested unavailable", "requested unavailable"),
    ("seen", "error forbidden", NO_RESPONSE),
    ("track", "error forbidden", "tracked"),
    ("token", "error forbidden", "error forbidden"),
    ("visible", NO_RESPONSE, NO_RESPONSE),
    ("used", NO_RESPONSE, NO_RESPONSE),
    ("ping", "pong", "pong"),
];

/// A token, and the user that it names.
struct Holder {
    user: String,
    token: String,
}

impl Holder {
    fn of(body: &Value) -> Holder {
        let text = |field: &str| body[field].as_str().expect("a string").to_owned();
        Holder { user: text("user"), token: text("token") }
    }

    fn hello(&self) -> Hello {
        Hello::new(&self.user, "browser").with("token", json!(self.token))
    }

    async fn post(&self, message: &Value) -> Value {
        let body = json!({"token": self.token, "device": "browser", "messages": [message]});
        anyone().post("/v1/messages", &body).await.ok(200)
    }
}

/// A signed-in user whose phone shows a campaign that is neither the link's nor for visitors.
struct Scene {
    phone: Device,
    private: Value,
    /// The same user's link to another campaign.
    link: Holder,
    visitor: Holder,
    /// The link's campaign, which visitors can request too.
    survey: String,
}

impl Scene {
    async fn new() -> Scene {
        let (api, user, survey, private) = (Api::publisher(with_visitors()), fresh("user"), fresh("survey"), fresh("private"));
        for id in [&survey, &private] {
            let campaign = json!({
                "engagement": {"payload": "text", "steps": 2},
                "audience": "everyone", "on_request": "once", "automatic": false, "visitors": *id == survey,
            });
            api.send(api.request(Method::PUT, &format!("/v1/campaigns/{id}")).json(&campaign)).await.ok(201);
        }
        let links = api.post(&format!("/v1/campaigns/{survey}/links"), &json!({"users": [user]})).await.ok(200);
        let visitor = anyone().post("/v1/visitors", &json!({})).await.ok(200);
        let mut phone = Device::connect_idle(with_visitors(), &user, "phone").await;
        let private = request_offer(&mut phone, &private).await;
        Scene { phone, private, link: Holder::of(&links["links"][0]), visitor: Holder::of(&visitor), survey }
    }

    /// Returns a message of this type that concerns the private campaign, or renews with a user's full token.
    fn message(&self, kind: &str, holder: &Holder) -> Value {
        json!({
            "type": kind, "id": self.private["id"], "window": self.private["window"], "step": 2, "deferred": true, "request": 1,
            "event": "checkout", "visible": false, "device": "phone", "token": token(&holder.user),
        })
    }

    async fn assert_private_is_unchanged(mut self) {
        let id = self.private["id"].as_str().expect("an ID");
        assert_eq!(Api::reader(with_visitors()).delivery(&self.link.user, id).await["state"], "offered");
        assert_eq!(self.phone.ack(&self.private, 2).await["yours"], true);
    }
}

fn anyone() -> Api {
    Api::with_key(with_visitors(), None)
}

/// Requests a campaign and returns its offer, which may arrive before or after the response.
pub async fn request_offer(device: &mut Device, id: &str) -> Value {
    device.send(&json!({"type": "request", "id": id})).await;
    let mut messages = [device.expect_any_of(&["offer", "requested"]).await, device.expect_any_of(&["offer", "requested"]).await];
    messages.sort_by_key(|message| message["type"] != "offer");
    let [offer, requested] = messages;
    assert_eq!((&offer["id"], &requested["result"]), (&json!(id), &json!("offered")));
    offer
}

/// Describes a response as in [`MESSAGE_RESULTS`].
fn describe(response: &Value) -> String {
    ["type", "code", "result"].iter().filter_map(|field| response[*field].as_str()).collect::<Vec<_>>().join(" ")
}

#[tokio::test]
async fn link_or_visitor_token_is_rejected_on_every_api_route() {
    let expected = expected_result("401 unauthorized");
    let scene = Scene::new().await;
    for holder in [&scene.link, &scene.visitor] {
        let api = Api::with_key(with_visitors(), Some(&holder.token));
        for (method, path) in routes().await.into_iter().chain([(Method::POST, "/session".to_owned())]) {
            expected.assert_problem(&call(&api, &method, &path).await);
        }
        let batch = anyone().request(Method::POST, "/v1/batch").basic_auth(&holder.token, Some("")).json(&json!({"batch": []}));
        expected.assert_problem(&anyone().send(batch).await);
        expected.assert_problem(&anyone().post("/v1/batch", &json!({"writeKey": holder.token, "batch": []})).await);
    }
}

#[tokio::test]
async fn no_message_reaches_beyond_a_link_or_visitor_token() {
    let expected = expected_result("rejected or without effect");
    let document = anyone().get("/asyncapi.json").await.ok(200);
    let name_of = |message: &Value| {
        let key = message["$ref"].as_str().and_then(|path| path.rsplit('/').next()).expect("a reference");
        document["components"]["messages"][key]["name"].as_str().expect("a type")
    };
    let described: BTreeSet<&str> = document["operations"]["hear"]["messages"].as_array().expect("a list").iter().map(name_of).collect();
    assert_eq!(described, MESSAGE_RESULTS.iter().map(|(kind, ..)| *kind).collect::<BTreeSet<_>>(), "every message must be listed");

    let scene = Scene::new().await;
    for (kind, of_link, of_visitor) in MESSAGE_RESULTS {
        for (holder, result) in [(&scene.link, of_link), (&scene.visitor, of_visitor)] {
            let (message, case) = (scene.message(kind, holder), format!("{kind} of {} must be {}", holder.user, expected.text()));
            let mut device = holder.hello().connect(with_visitors()).await;
            device.expect("caught_up").await;
            assert_eq!(describe(&holder.post(&message).await[0]), *result, "posted {case}");
            device.send(&message).await;
            if *result == NO_RESPONSE {
                // This error passes through the ledger, so any effect of the message would arrive first.
                device.request(scene.message("ack", holder), "error").await;
            } else {
                assert_eq!(describe(&device.expect_any_of(&["error", "requested", "tracked", "pong"]).await), *result, "{case}");
            }
        }
    }
    for holder in [&scene.link, &scene.visitor] {
        let mut device = holder.hello().connect(with_visitors()).await;
        device.expect("caught_up").await;
        let offer = request_offer(&mut device, &scene.survey).await;
        assert_eq!(device.ack(&offer, 2).await["yours"], true);
    }
    scene.assert_private_is_unchanged().await;
}

#[tokio::test]
async fn hello_of_a_link_or_visitor_cannot_settle_another_campaign() {
    let expected = expected_result("error unknown_delivery");
    let scene = Scene::new().await;
    let entries = json!([{"id": scene.private["id"], "window": scene.private["window"], "step": 2}]);
    for holder in [&scene.link, &scene.visitor] {
        // The hello names the device that holds the delivery.
        let hello = holder.hello().with("device", json!("phone")).with("acks", entries.clone()).with("dismissals", entries.clone());
        let welcome = hello.open(&[&scene.private]).connect(with_visitors()).await.welcome.clone();
        expected.assert_error_message(&welcome["acks"][0]);
        expected.assert_error_message(&welcome["dismissals"][0]);
    }
    scene.assert_private_is_unchanged().await;
}

#[tokio::test]
async fn link_or_visitor_token_cannot_renew_a_users_connection() {
    let expected = expected_result("4403 forbidden");
    let scene = Scene::new().await;
    for holder in [&scene.link, &scene.visitor] {
        let mut device = Hello::new(&holder.user, "laptop").hidden().connect(with_visitors()).await;
        device.send(&json!({"type": "token", "token": holder.token})).await;
        expected.assert_closes_eventually(&mut device).await;
    }
}

#[tokio::test]
async fn only_a_visitors_token_merges_in_a_hello() {
    let expected = expected_result("no merge");
    let scene = Scene::new().await;
    let api = Api::publisher(with_visitors());
    let (other_user, merging_user) = (fresh("other"), fresh("user"));
    let cases = [
        (&scene.link.user, scene.link.token.clone(), 0),
        (&other_user, token(&other_user), 0),
        (&scene.visitor.user, scene.visitor.token.clone(), 1),
    ];
    for (user, visitor_token, offer_count) in cases {
        api.queue_plain(user, "waiting").await;
        let mut device = Hello::new(&merging_user, "d1").with("visitor_token", json!(visitor_token)).connect(with_visitors()).await;
        assert_eq!(device.offers_until_caught_up().await.len(), offer_count, "{user}: {}", expected.text());
    }
}

#[tokio::test]
async fn link_cannot_merge_and_its_device_is_reserved() {
    let expected = expected_result("4403 forbidden");
    let scene = Scene::new().await;
    let reserved = |hello: Hello| hello.with("device", json!("engage.link:1"));
    let merging = scene.link.hello().with("visitor_token", json!(scene.visitor.token));
    for hello in [merging, reserved(scene.visitor.hello()), reserved(Hello::new(&scene.link.user, "d1"))] {
        let mut device = Device::open(with_visitors()).await;
        device.send(hello.message()).await;
        expected.assert_closes(&mut device).await;
    }
}

#[tokio::test]
async fn application_secret_cannot_sign_a_link_or_visitor_token() {
    let expected = expected_result("4401 unauthorized");
    let scene = Scene::new().await;
    let user = fresh("user");
    let claims = json!({"sub": user, "iat": seconds_from_now(-1), "exp": seconds_from_now(3600), "campaign": scene.survey, "number": 1});
    let hello = |token_type: &str| {
        let token = forged(&json!({"alg": "HS256", "typ": token_type}), &claims, SECRET.as_bytes());
        Hello::new(&user, "d1").with("token", json!(token))
    };
    for token_type in ["engage-link+jwt", "engage-visitor+jwt"] {
        let mut device = Device::open(with_visitors()).await;
        device.send(hello(token_type).message()).await;
        expected.assert_closes(&mut device).await;
    }
    // Without that header, it is an ordinary token of its user, and the link's claims mean nothing.
    let mut device = hello("JWT").connect(with_visitors()).await;
    device.expect("caught_up").await;
    request_offer(&mut device, scene.private["id"].as_str().expect("an ID")).await;
}

#[tokio::test]
async fn visitor_routes_and_links_check_the_origin() {
    let expected = expected_result("403 forbidden");
    for method in [Method::GET, Method::POST] {
        let from = async |origin: &str| anyone().send(anyone().request(method.clone(), "/v1/visitors").header("origin", origin)).await;
        expected.assert_problem(&from("https://evil.example").await);
        let allowed = from(ORIGIN).await;
        assert_eq!((allowed.status, allowed.header("access-control-allow-origin"), allowed.header("vary")), (200, ORIGIN, "Origin"));
    }
    // The survey page is at `http.public_url`, whichever `Host` its proxy sends.
    assert!(Device::open_with(with_visitors(), &[("Sec-WebSocket-Protocol", SUBPROTOCOL), ("Origin", PUBLIC_ORIGIN)]).await.is_ok());
}

#[tokio::test]
async fn visitors_are_limited_per_address() {
    let expected = expected_result("429 rate_limited");
    let node = dedicated(&[("visitors.enabled", "true"), ("visitors.per_address", "1"), ("http.trusted_proxies", "127.0.0.1")]);
    let api = Api::with_key(&node, None);
    let from = async |address: &str| api.send(api.request(Method::POST, "/v1/visitors").header("x-forwarded-for", address)).await;
    for (first, same) in [("192.0.2.1", "192.0.2.9, 192.0.2.1"), ("2001:db8::1", "2001:db8::2")] {
        from(first).await.ok(200);
        let rejected = from(same).await;
        expected.assert_problem(&rejected);
        assert!(rejected.header("retry-after").parse::<u32>().is_ok_and(|seconds| (3_000..=3_600).contains(&seconds)), "{rejected:?}");
    }
}
