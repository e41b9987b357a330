//! Campaigns that are triggered by events from servers and clients.

use engage::util::clock;
use serde_json::{Value, json};

use super::targeting::Campaign;
use crate::nodes::{common, dedicated, strict};
use crate::support::api::{Api, ApiResponse};
use crate::support::device::{Device, Event};
use crate::support::survey::columns;
use crate::support::token::token;
use crate::support::{fresh, wait};

/// Creates a campaign whose trigger event is named after it.
async fn start(mut trigger: Value) -> Campaign {
    let campaign = Campaign::new(common());
    trigger["event"] = json!(campaign.id);
    campaign.put(json!({"trigger": trigger})).await.ok(201);
    campaign
}

async fn send_event(api: &Api, user: &str, event: Value) -> ApiResponse {
    api.post(&format!("/v1/users/{user}/events"), &event).await
}

/// Sends the campaign's event with an ID.
async fn send(campaign: &Campaign, user: &str, id: &str) {
    send_event(&campaign.api, user, json!({"event": campaign.id, "id": id})).await.ok(200);
}

/// Returns the client message for the campaign's event with an ID.
fn track(campaign: &Campaign, id: &str) -> Value {
    json!({"type": "track", "event": campaign.id, "id": id, "properties": {"total": 80}, "ref": 7})
}

async fn post_messages(token: &str, messages: &[Value]) -> ApiResponse {
    Api::with_key(common(), None).post("/v1/messages", &json!({"token": token, "device": "phone", "messages": messages})).await
}

/// Returns the user's count for the campaign.
async fn count(campaign: &Campaign, user: &str) -> u64 {
    let export = campaign.api.get(&format!("/v1/users/{user}/export")).await.ok(200);
    let entry = export["triggers"].as_array().expect("a list").iter().find(|entry| entry["campaign"] == campaign.id);
    entry.map_or(0, |entry| entry["count"].as_u64().expect("a count"))
}

#[tokio::test]
async fn third_matching_event_triggers_one_offer() {
    let condition = json!({"total": {"$gt": 50}, "address.city": "Oslo"});
    let campaign = start(json!({"match": condition, "count": 3})).await;
    let expected = json!({"event": campaign.id, "match": condition, "count": 3, "delay": "0s", "expires": "1h"});
    assert_eq!(campaign.get().await["trigger"], expected);
    let (api, ann) = (Api::publisher(common()), campaign.user().await);
    let mut device = Device::connect_idle(common(), &ann, "phone").await;
    let checkout = async |id: &str, total: u32| {
        let event = json!({"event": campaign.id, "id": id, "properties": {"total": total, "address": {"city": "Oslo"}}});
        assert_eq!(send_event(&api, &ann, event).await.ok(200), json!({"user": ann, "event": campaign.id}));
    };
    for (id, total) in [("a", 80), ("small", 50), ("b", 80), ("a", 80), ("b", 80)] {
        checkout(id, total).await;
    }
    device.assert_silent().await;
    assert_eq!((count(&campaign, &ann).await, campaign.reason(&ann).await), (2, json!("trigger")));

    checkout("c", 51).await;
    let offer = device.expect("offer").await;
    assert_eq!(device.ack(&offer, 2).await["state"], "completed");
    for id in ["d", "e", "f"] {
        checkout(id, 80).await;
    }
    device.assert_silent().await;
    assert_eq!(campaign.get().await["totals"]["offered"], 1);
}

#[tokio::test]
async fn offer_waits_for_the_delay() {
    let campaign = start(json!({"delay": "1s"})).await;
    let ann = campaign.user().await;
    let mut device = Device::connect_idle(common(), &ann, "phone").await;
    let sent_at = clock::wall_ms();
    send(&campaign, &ann, "a").await;
    let offer = device.expect("offer").await;
    assert!(offer["at"].as_u64() >= Some(sent_at + 1_000), "sent at {sent_at}: {offer}");
}

#[tokio::test]
async fn offline_user_is_offered_on_the_next_connection() {
    let campaign = start(json!({})).await;
    let (ann, outsider) = (campaign.user().await, fresh("outsider"));
    for user in [&ann, &outsider] {
        send(&campaign, user, "a").await;
    }
    assert_eq!(Device::connect(common(), &ann, "phone").await.expect("offer").await["id"], campaign.id);
    Device::connect_idle(common(), &outsider, "phone").await;
}

#[tokio::test]
async fn expired_trigger_waits_for_the_next_event() {
    let campaign = start(json!({"count": 2, "expires": "1s"})).await;
    let ann = campaign.user().await;
    send(&campaign, &ann, "a").await;
    send(&campaign, &ann, "b").await;
    wait::until_wall_clock(clock::wall_ms() + 1_001).await;
    campaign.until_reason(&ann, "trigger").await;
    let mut device = Device::connect_idle(common(), &ann, "phone").await;
    send(&campaign, &ann, "b").await;
    device.assert_silent().await;
    send(&campaign, &ann, "c").await;
    assert_eq!(device.expect("offer").await["id"], campaign.id);
}

#[tokio::test]
async fn paused_campaign_counts_no_events() {
    let campaign = start(json!({"count": 3})).await;
    let ann = campaign.user().await;
    send(&campaign, &ann, "a").await;
    campaign.patch(json!({"paused": true})).await;
    send(&campaign, &ann, "b").await;
    campaign.patch(json!({"paused": false})).await;
    send(&campaign, &ann, "c").await;
    assert_eq!(count(&campaign, &ann).await, 2);
}

#[tokio::test]
async fn client_event_counts_once_across_transports() {
    let campaign = start(json!({"match": {"total": {"$gt": 50}}, "count": 3})).await;
    let ann = campaign.user().await;
    let mut device = Device::connect_idle(common(), &ann, "phone").await;
    device.request(track(&campaign, "a"), "tracked").await;
    device.request(json!({"type": "track", "event": "unnamed"}), "tracked").await;
    let responses = post_messages(&token(&ann), &[track(&campaign, "a"), track(&campaign, "b")]).await.ok(200);
    assert_eq!(columns(responses.as_array().expect("a list"), &["type", "ref"]), json!([["tracked", 7], ["tracked", 7]]));
    device.request(track(&campaign, "b"), "tracked").await;
    send_event(&campaign.api, &ann, json!({"event": campaign.id, "id": "a", "properties": {"total": 80}})).await.ok(200);
    assert_eq!(count(&campaign, &ann).await, 2);

    device.send(&track(&campaign, "c")).await;
    let first = device.expect_any_of(&["offer", "tracked"]).await;
    device.expect(if first["type"] == "offer" { "tracked" } else { "offer" }).await;
}

#[tokio::test]
async fn invalid_events_are_rejected_and_do_not_count() {
    let campaign = start(json!({"count": 2})).await;
    let (api, ann) = (&campaign.api, campaign.user().await);
    let mut device = Device::connect_idle(common(), &ann, "phone").await;
    let with = |field: &str, value: Value| {
        let mut event = json!({"event": campaign.id});
        event[field] = value;
        event
    };
    let as_track = |mut event: Value| {
        event["type"] = json!("track");
        event
    };
    for (field, value) in [("event", json!("")), ("event", json!(7)), ("id", json!("x".repeat(129))), ("properties", json!([1]))] {
        let event = with(field, value);
        assert_eq!(send_event(api, &ann, event.clone()).await.problem(400, "bad_request")["field"], field);
        assert_eq!(device.request(as_track(event), "error").await["code"], "bad_message", "{field}");
    }
    let padded = |bytes: usize| with("properties", json!({"text": "x".repeat(bytes)}));
    send_event(api, &ann, padded(33_000)).await.problem(413, "too_large");
    assert_eq!(device.request(as_track(padded(4_200)), "error").await["code"], "too_large");
    assert_eq!(send_event(&Api::reader(common()), &ann, padded(1)).await.status, 403);
    assert_eq!(count(&campaign, &ann).await, 0);
}

#[tokio::test]
async fn signed_out_token_cannot_track() {
    let campaign = start(json!({"count": 2})).await;
    let ann = campaign.user().await;
    let old_token = token(&ann);
    campaign.api.post(&format!("/v1/users/{ann}/sign-out"), &json!({})).await.ok(200);
    assert_eq!(post_messages(&old_token, &[track(&campaign, "a")]).await.ok(200)[0]["code"], "unauthorized");
    assert_eq!(count(&campaign, &ann).await, 0);
}

#[tokio::test]
async fn flood_of_tracks_is_limited_and_spares_other_users() {
    const FLOOD: u64 = 500;
    let campaign = Campaign::new(strict());
    campaign.put(json!({"trigger": {"event": campaign.id, "count": 1_000}})).await.ok(201);
    let (ann, bob) = (campaign.user().await, campaign.user().await);
    let mut bystander = Device::connect_idle(strict(), &bob, "phone").await;
    let mut device = Device::connect_idle(strict(), &ann, "phone").await;
    for number in 0..FLOOD {
        if device.try_send(&track(&campaign, &number.to_string())).await.is_err() {
            break;
        }
    }
    bystander.request(track(&campaign, "a"), "tracked").await;
    loop {
        match device.next().await {
            Event::Message(message) if message["type"] == "tracked" => {}
            Event::Message(message) => break assert_eq!(message["code"], "rate_limited", "{message}"),
            other => break assert_eq!(other, Event::Closed(4429)),
        }
    }
    assert!(count(&campaign, &ann).await < FLOOD);
    assert_eq!(count(&campaign, &bob).await, 1);
}

#[tokio::test]
async fn unnamed_events_cause_no_commit() {
    const EVENTS: u32 = 50;
    let node = dedicated(&[]);
    let campaign = Campaign::new(&node);
    campaign.put(json!({"trigger": {"event": campaign.id, "count": 2}})).await.ok(201);
    let api = &campaign.api;
    let events = async |result: &str| api.metric(&format!("engage_events_total{{result=\"{result}\"}}")).await;
    let before = api.metric("engage_proposals_total").await;
    for _ in 0..EVENTS {
        send_event(api, "ann", json!({"event": "page_view"})).await.ok(200);
    }
    // Reconciliation may copy the new campaign once more to each of the 16 shards.
    assert!(api.metric("engage_proposals_total").await - before < f64::from(EVENTS / 2));
    api.get("/v1/users/ann").await.problem(404, "not_found");
    send(&campaign, "ann", "a").await;
    assert_eq!((events("unmatched").await, events("committed").await), (f64::from(EVENTS), 1.0));
}
