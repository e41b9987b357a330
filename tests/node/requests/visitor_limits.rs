//! Visitors cannot crowd out users or break their results, and every limit on visitors is reported.

use futures_util::{StreamExt as _, stream};
use serde_json::{Value, json};

use super::connect_idle;
use crate::nodes::dedicated;
use crate::support::api::Api;
use crate::support::device::Device;
use crate::support::node::{ADMIN_KEY, Node};
use crate::support::requests::{create_survey, new_visitor, page_hello, put_campaign, request, requested_offer};
use crate::support::runner::run;
use crate::support::stream::Stream;
use crate::support::wait;

fn start_node(settings: &[(&str, &str)]) -> Node {
    let common = [("cluster.shards", "1"), ("visitors.enabled", "true"), ("visitors.per_address", "10000")];
    dedicated(&[&common, settings].concat())
}

/// Connects a new visitor. Returns `None` if the visitor is turned away with a time to retry.
async fn try_visit(node: &Node) -> Option<Device> {
    let mut page = Device::open(node).await;
    page.send(page_hello(&new_visitor(node).await.1).message()).await;
    let first = page.expect_any_of(&["welcome", "bye"]).await;
    if first["type"] == "welcome" {
        page.offers_until_caught_up().await;
        return Some(page);
    }
    assert!(first["code"] == "rate_limited" && first["reconnect"] == true && first["after_ms"].as_u64() > Some(0), "{first}");
    page.expect_closed(4429).await;
    None
}

/// Connects visitors until one is turned away, and returns the others.
async fn fill_with_visitors(node: &Node) -> Vec<Device> {
    let mut pages = Vec::new();
    while let Some(page) = wait::within("a visitor", try_visit(node)).await {
        pages.push(page);
        assert!(pages.len() < 1_000, "no visitor was turned away");
    }
    pages
}

async fn until_logged(node: &Node, setting: &str) {
    let is_logged = || node.log().lines().any(|line| line.contains("visitors") && line.contains(setting));
    wait::until(&format!("the log names {setting}"), || async { is_logged().then_some(()) }).await;
}

async fn until_blocked_by(api: &Api, cause: Value) {
    let is_blocked = async || api.get("/v1/campaigns/public").await.ok(200)["blocked_by"] == cause;
    wait::until(&format!("the campaign is blocked by {cause}"), || async { is_blocked().await.then_some(()) }).await;
}

#[tokio::test]
async fn last_fifth_of_the_connections_is_for_users() {
    let node = start_node(&[("limits.connections", "10")]);
    let api = Api::admin(&node);
    let pages = fill_with_visitors(&node).await;
    assert_eq!(pages.len(), 8);
    let bye = Stream::connect(&node, &page_hello(&new_visitor(&node).await.1)).await.expect("bye").await;
    assert_eq!(bye["code"], "rate_limited");
    wait::until("the rejected connections are gone", || async { (api.metric("engage_connections").await == 8.0).then_some(()) }).await;
    let _users = [Device::connect_idle(&node, "ann", "phone").await, Device::connect_idle(&node, "bob", "phone").await];
    until_logged(&node, "limits.connections").await;
    assert_eq!(api.metric("engage_limited_total").await, 2.0);
}

#[tokio::test]
async fn half_of_the_connect_burst_is_for_users() {
    let node = start_node(&[("limits.connects_per_second", "4")]);
    let crowd = async || stream::iter(0..20).map(|_| try_visit(&node)).buffer_unordered(20).any(|page| async move { page.is_none() }).await;
    wait::until("a visitor is turned away", || async { crowd().await.then_some(()) }).await;
    Device::connect_idle(&node, "ann", "phone").await;
    until_logged(&node, "limits.connects_per_second").await;
}

#[tokio::test]
async fn address_limit_is_logged() {
    let node = start_node(&[("visitors.per_address", "1")]);
    new_visitor(&node).await;
    Api::with_key(&node, None).post("/v1/visitors", &json!({})).await.problem(429, "rate_limited");
    until_logged(&node, "visitors.per_address").await;
}

#[tokio::test]
async fn half_full_ledger_shows_on_campaigns_for_visitors() {
    let node = start_node(&[("limits.ledger_bytes_per_shard", "1MiB")]);
    let api = Api::admin(&node);
    create_survey(&api, "public", json!({"visitors": true})).await;
    create_survey(&api, "members", json!({"on_request": "once", "automatic": false})).await;
    for number in 0..55 {
        api.queue(&format!("user-{number}"), &json!({"id": "padding", "payload": format!("{number:010000}")})).await;
    }
    assert!(try_visit(&node).await.is_none());
    until_blocked_by(&api, json!("visitor_ledger")).await;
    until_logged(&node, "limits.ledger_bytes_per_shard").await;
    assert_eq!(api.get("/v1/campaigns/members").await.ok(200)["blocked_by"], Value::Null);
    assert_eq!(api.get("/v1/cluster").await.ok(200)["health"]["problems"], json!([]));
}

#[tokio::test]
async fn half_full_response_store_is_reported_as_busy() {
    let node = start_node(&[("responses.max_bytes", "64KiB")]);
    let api = Api::admin(&node);
    for id in ["public", "old"] {
        create_survey(&api, id, json!({"visitors": true, "on_request": "repeat", "automatic": false})).await;
    }
    let mut phone = Device::connect_idle(&node, "ann", "phone").await;
    for _ in 0..10 {
        let offer = requested_offer(&mut phone, "old").await;
        phone.ack_with_data(&offer, 2, &json!({"nps": 5, "why": "x".repeat(3_500)})).await;
    }
    until_blocked_by(&api, json!("visitor_storage")).await;
    until_logged(&node, "responses.max_bytes").await;
    let mut page = connect_idle(&node, &page_hello(&new_visitor(&node).await.1)).await;
    let response = page.request(request("public"), "requested").await;
    assert_eq!((&response["result"], &response["busy"]), (&json!("unavailable"), &json!(true)));
    requested_offer(&mut phone, "public").await;
    assert_eq!(api.get("/v1/cluster").await.ok(200)["health"]["problems"], json!([]));
    api.delete("/v1/campaigns/old").await.ok(200);
    until_blocked_by(&api, Value::Null).await;
    requested_offer(&mut page, "public").await;
}

#[tokio::test]
async fn reduced_outcomes_are_counted() {
    let node = start_node(&[("outcomes.max_bytes", "1MiB")]);
    let api = Api::admin(&node);
    create_survey(&api, "public", json!({"visitors": true})).await;
    for _ in 0..10 {
        let mut page = page_hello(&new_visitor(&node).await.1).connect(&node).await;
        let offer = page.expect("offer").await;
        page.expect("caught_up").await;
        for number in 0..20 {
            page.ack_with_data(&offer, 1, &json!({"nps": 5, "why": format!("{number:03500}")})).await;
        }
    }
    assert!(api.metric("engage_visitor_outcomes_reduced_total").await > 0.0);
}

#[tokio::test]
async fn made_up_languages_do_not_break_the_split() {
    let node = start_node(&[]);
    let api = Api::admin(&node);
    create_survey(&api, "public", json!({"visitors": true})).await;
    // Users send them, because a slow machine would turn visitors away.
    let respond = async |number: u32| {
        let mut phone = Device::connect(&node, &format!("user-{number}"), "phone").await;
        let offer = phone.offers_until_caught_up().await.remove(0);
        let language = if number < 2 { "de".to_owned() } else { format!("aa-x{number}") };
        phone.ack_with_data(&offer, 2, &json!({"nps": 5, "$lang": language})).await;
    };
    stream::iter(0..520).for_each_concurrent(16, respond).await;
    let summary = api.get("/v1/campaigns/public/summary?by=$lang").await.ok(200);
    let count_of = |value: Value| summary["groups"].as_array()?.iter().find(|group| group["value"] == value)?["responses"].as_u64();
    assert_eq!((count_of(json!("de")), count_of(Value::Null)), (Some(2), Some(19)));
    let misspelt = api.get("/v1/campaigns/public/summary?by=answer.score").await.ok(200);
    assert_eq!(misspelt["warnings"], json!(["`by` names `answer.score`, but the campaign has no such question"]));
}

#[tokio::test]
async fn quota_for_visitors_and_sign_out_of_a_key_warn() {
    let node = start_node(&[]);
    let api = Api::admin(&node);
    for is_for_visitors in [false, true] {
        let body =
            json!({"engagement": {"payload": "text"}, "audience": "everyone", "visitors": is_for_visitors, "stop_after": {"completed": 5}});
        let saved = put_campaign(&api, &format!("quota-{is_for_visitors}"), &body).await;
        assert_eq!(saved["warnings"].to_string().contains("`stop_after` also counts visitors"), is_for_visitors, "{saved}");
    }
    let key_name = api.get("/v1/key").await.ok(200)["name"].clone();
    for (name, warns) in [(key_name.as_str().expect("a name"), true), ("maria@example.com", false)] {
        let output = run(&["sso", "sign-out", name, "--json", "--url", &node.url()], &[("ENGAGE_API_KEY", ADMIN_KEY)]);
        output.succeeds();
        assert_eq!([&output.stdout, &output.stderr].map(|text| text.contains("API key")), [warns; 2], "{}", output.stderr);
    }
}
