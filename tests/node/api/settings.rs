//! The team's settings, and the global cap on a running node.

use reqwest::Method;
use serde_json::{Value, json};

use super::targeting::Campaign;
use crate::nodes::dedicated;
use crate::support::api::{Api, ApiResponse};
use crate::support::device::Device;
use crate::support::hello::Hello;
use crate::support::node::ADMIN_KEY;
use crate::support::runner::run;
use crate::support::wait;

const EDITOR_KEY: &str = "key-of-the-editor-0123456789abcdef012";

async fn put(api: &Api, etag: &str, body: Value) -> ApiResponse {
    api.send(api.request(Method::PUT, "/v1/settings").header("if-match", etag).json(&body)).await
}

#[tokio::test]
async fn settings_are_validated_and_keep_a_colleagues_change() {
    let node = dedicated(&[]);
    let api = Api::admin(&node);
    let first = api.get("/v1/settings").await;
    assert_eq!(first.ok(200), json!({"theme": null, "cap": null}));
    for (body, field) in [
        (json!({"cap": {"max": 21, "per": "1d"}}), "cap.max"),
        (json!({"cap": {"max": 2}}), "cap.per"),
        (json!({"theme": {"accent": "green"}}), "theme.accent"),
    ] {
        assert_eq!(put(&api, "*", body).await.problem(400, "bad_request")["field"], field);
    }
    let settings = json!({"theme": {"accent": "#0a7d55"}, "cap": {"max": 2, "per": "1d"}});
    assert_eq!(put(&api, first.header("etag"), settings.clone()).await.ok(200), settings);
    put(&api, first.header("etag"), json!({})).await.problem(412, "precondition_failed");

    run(&["settings", "--no-cap", "--url", &node.url()], &[("ENGAGE_API_KEY", ADMIN_KEY)]).succeeds();
    assert_eq!(api.get("/v1/settings").await.ok(200), json!({"theme": settings["theme"], "cap": null}));
}

#[tokio::test]
async fn cap_holds_back_the_lower_priority_and_explains_it() {
    let node = dedicated(&[]);
    let api = Api::admin(&node);
    put(&api, "*", json!({"cap": {"max": 1, "per": "1d"}})).await.ok(200);
    for (id, priority, ignores_cap) in [("low", 0, false), ("high", 1, false), ("outage", 2, true)] {
        let body = json!({"audience": "everyone", "ignore_cap": ignores_cap, "engagement": {"payload": 1, "priority": priority}});
        api.send(api.request(Method::PUT, &format!("/v1/campaigns/{id}")).json(&body)).await.ok(201);
    }
    let mut device = Hello::new("ann", "phone").with("defer", json!(true)).connect(&node).await;
    let offers = device.offers_until_caught_up().await;
    let resumes: Vec<Value> = offers.iter().map(|offer| json!([offer["id"], offer["resume"]])).collect();
    assert_eq!(json!(resumes), json!([["outage", "immediately"], ["high", "after_grant"]]));
    device.ack(&offers[1], 0).await;
    let explained = api.get("/v1/users/ann/campaigns").await.ok(200);
    assert!(explained["campaigns"].as_array().unwrap().iter().any(|one| one["id"] == "low" && one["reason"] == "cap"), "{explained}");
    wait::until("the campaign is held", || async { (api.get("/v1/campaigns/low").await.ok(200)["held_by_cap"] == 1).then_some(()) }).await;

    put(&api, "*", json!({})).await.ok(200);
    assert_eq!(device.expect("offer").await["id"], "low");
}

#[tokio::test]
async fn ttl_that_the_cap_can_outlast_warns() {
    let node = dedicated(&[]);
    let (api, short) = (Api::admin(&node), Campaign::new(&node));
    let engagement = json!({"payload": 1, "ttl": "1d"});
    assert!(short.put(json!({"engagement": engagement})).await.ok(201)["warnings"].is_null(), "there is no cap");
    assert!(put(&api, "*", json!({"cap": {"max": 1, "per": "23h"}})).await.ok(200)["warnings"].is_null());
    let saved = run(&["settings", "--cap", "1", "--per", "1d", "--url", &node.url()], &[("ENGAGE_API_KEY", ADMIN_KEY)]);
    assert!(saved.stderr.contains(&format!("warning: the cap can outlast the `ttl` of `{}`", short.id)), "{}", saved.stderr);
    let body = json!({"audience": "everyone", "engagement": engagement});
    let dry_run = api.send(api.request(Method::PUT, &short.path("?dry_run=true")).json(&body)).await.ok(200);
    assert!(dry_run["warnings"].to_string().contains("`engagement.ttl` can expire"), "{dry_run}");

    let checklist = json!({"kind": "engage.checklist", "title": "Get started", "items": [{"id": "a", "text": "A"}]});
    let variants = json!([{"id": "a", "weight": 1}, {"id": "none", "weight": 1, "control": true}]);
    let with_control = json!({"engagement": engagement, "variants": variants});
    for settings in [
        json!({"engagement": {"payload": 1, "ttl": "25h"}}),
        json!({"engagement": {"payload": checklist, "ttl": "1d"}}),
        json!({"engagement": engagement, "ignore_cap": true}),
        json!({"engagement": engagement, "automatic": false}),
        with_control.clone(),
    ] {
        let created = Campaign::new(&node).put(settings).await.ok(201);
        assert!(created["warnings"].is_null(), "{created}");
    }
    short.patch(json!({"ended": true})).await;
    assert!(put(&api, "*", json!({"cap": {"max": 2, "per": "1d"}})).await.ok(200)["warnings"].is_null());

    let shipped = Campaign::new(&node);
    shipped.put(with_control.clone()).await.ok(201);
    shipped.patch(json!({"winner": "a"})).await;
    assert!(shipped.put(with_control).await.ok(200)["warnings"].to_string().contains("`engagement.ttl` can expire"));
}

#[tokio::test]
async fn filled_quota_withdraws_the_other_offers() {
    let node = dedicated(&[]);
    let (api, body) = (Api::admin(&node), json!({"audience": "everyone", "stop_after": {"completed": 1}, "engagement": {"payload": 1}}));
    api.send(api.request(Method::PUT, "/v1/campaigns/ask").json(&body)).await.ok(201);
    let (mut ann, mut bob) = (Device::connect(&node, "ann", "phone").await, Device::connect(&node, "bob", "phone").await);
    let (first, second) = (ann.offers_until_caught_up().await.remove(0), bob.offers_until_caught_up().await.remove(0));
    ann.ack(&first, 1).await;
    assert_eq!(bob.expect("withdraw").await["may_finish"], true);
    assert_eq!(bob.ack(&second, 1).await["state"], "completed");
}

#[tokio::test]
async fn only_an_admin_changes_retention_and_a_put_without_it_keeps_it() {
    let keys = format!("admin:{ADMIN_KEY}:admin,maria:{EDITOR_KEY}:editor");
    let node = dedicated(&[("auth.api_keys", &keys)]);
    let (admin, editor) = (Api::admin(&node), Api::with_key(&node, Some(EDITOR_KEY)));
    let keep = |period: Value| json!({"keep_responses": period});
    assert_eq!(put(&admin, "*", keep(json!("29d"))).await.problem(400, "bad_request")["field"], "keep_responses");
    put(&editor, "*", keep(json!("30d"))).await.problem(403, "forbidden");
    put(&editor, "*", keep(Value::Null)).await.ok(200);

    // The command must pick the admin's key from the configuration.
    let listen = node.address();
    let environment = [("ENGAGE_AUTH__API_KEYS", keys.as_str()), ("ENGAGE_HTTP__LISTEN", &listen)];
    let settings = |option: &[&str]| run(&[&["settings", "--url", &node.url()], option].concat(), &environment).stdout;
    assert!(settings(&["--keep-responses", "52 weeks"]).contains("364d"));
    for body in [json!({}), keep(json!("364d"))] {
        assert_eq!(put(&editor, "*", body).await.ok(200)["keep_responses"], "364d");
    }
    for period in [json!("30d"), Value::Null] {
        put(&editor, "*", keep(period)).await.problem(403, "forbidden");
    }
    let client = engage::client::Api::new(&node.url(), Some(ADMIN_KEY)).expect("a client");
    assert_eq!(client.expiring_responses("30d").await.expect("a count"), 0);
    settings(&["--keep-all-responses"]);
    assert_eq!(admin.get("/v1/settings").await.ok(200), json!({"theme": null, "cap": null}));
    let audit = admin.get("/v1/audit").await.text;
    assert_eq!(["=364d", "=off"].map(|value| audit.matches(&format!("keep_responses{value}")).count()), [1, 1], "{audit}");
}
