//! Connections with a link's token.

use serde_json::{Value, json};

use super::{ack, connect_idle, post, rejection_of, start_node};
use crate::support::api::Api;
use crate::support::device::Device;
use crate::support::hello::Hello;
use crate::support::node::Node;
use crate::support::requests::{create_survey, link_token, page_hello, request, requested_offer, result_of_request};
use crate::support::stream::Stream;
use crate::support::token::{seconds_from_now, token};

/// Starts a node with the survey `nps`, which is offered only on request.
async fn start_with_survey() -> (Node, Api) {
    let node = start_node();
    let api = Api::admin(&node);
    create_survey(&api, "nps", json!({"on_request": "once", "automatic": false})).await;
    (node, api)
}

async fn merge(api: &Api, into: &str, from: &str) {
    api.post(&format!("/v1/users/{into}/merge"), &json!({"from": from})).await.ok(200);
}

/// Revokes every token so far. Without `before`, one that was issued in the same second would stay valid.
async fn sign_out(api: &Api, user: &str) {
    let before = seconds_from_now(5);
    api.post(&format!("/v1/users/{user}/sign-out"), &json!({"before": before})).await.ok(200);
}

fn progress_of(offer: &Value) -> (&Value, &Value) {
    (&offer["step"], &offer["data"])
}

#[tokio::test]
async fn link_and_app_share_one_delivery() {
    let (node, api) = start_with_survey().await;
    let answer = json!({"nps": 9});
    for (user, is_begun_in_app) in [("ann", true), ("bob", false)] {
        let app = Device::connect_idle(&node, user, "phone").await;
        let page = connect_idle(&node, &page_hello(&link_token(&api, "nps", user).await)).await;
        let (mut first, mut second) = if is_begun_in_app { (app, page) } else { (page, app) };
        let begun = requested_offer(&mut first, "nps").await;
        first.ack_with_data(&begun, 1, &answer).await;
        let resumed = requested_offer(&mut second, "nps").await;
        assert_eq!(progress_of(&resumed), (&json!(2), &answer));
        assert_eq!(first.expect("withdraw").await["reason"], "moved");
        assert_eq!(second.ack(&resumed, 2).await["state"], "completed");
        assert_eq!(result_of_request(&mut first, "nps").await, "completed");
    }
}

#[tokio::test]
async fn link_is_not_presence_and_cannot_act_as_the_user() {
    let (node, api) = start_with_survey().await;
    let link = link_token(&api, "nps", "ann").await;
    let mut page = connect_idle(&node, &page_hello(&link)).await;
    let notice = api.publish("ann", &json!({"id": "flash", "payload": 1, "mode": "fire_and_forget", "targets": "all"})).await;
    assert_eq!(notice.json()["devices"], 0, "{notice:?}");
    api.queue_plain("ann", "private").await;
    assert_eq!(api.get("/v1/users/ann").await.ok(200)["devices"], json!([]));
    for message in
        [json!({"type": "track", "event": "paid"}), json!({"type": "seen", "id": "flash"}), json!({"type": "token", "token": token("ann")})]
    {
        page.send(&message).await;
        page.expect_error("forbidden").await;
        assert_eq!(post(&node, &link, message).await["code"], "forbidden");
    }
    page.assert_silent().await;

    let reserved = page.welcome["device"].as_str().expect("a device");
    assert_eq!(rejection_of(&node, &Hello::new("ann", reserved)).await, "forbidden");
    assert_eq!(rejection_of(&node, &page_hello(&link).with("visitor_token", json!("any"))).await, "forbidden");
    assert_eq!(post(&node, &json!(token("ann")), json!({"type": "token", "token": link})).await["code"], "forbidden");
}

#[tokio::test]
async fn link_follows_a_chain_of_merges_on_a_stream() {
    let (node, api) = start_with_survey().await;
    let link = link_token(&api, "nps", "anon").await;
    merge(&api, "ann", "anon").await;
    merge(&api, "bob", "ann").await;
    let mut stream = Stream::connect(&node, &page_hello(&link)).await;
    assert_eq!(stream.expect("welcome").await["user"], "bob");
    stream.expect("caught_up").await;
    assert_eq!(post(&node, &link, request("nps")).await["result"], "offered");
    let offer = stream.expect("offer").await;
    assert_eq!(post(&node, &link, ack(&offer, 2)).await["state"], "completed");
    let mut app = Device::connect_idle(&node, "bob", "phone").await;
    assert_eq!(result_of_request(&mut app, "nps").await, "completed");
}

#[tokio::test]
async fn connected_link_keeps_its_delivery_through_a_merge() {
    let (node, api) = start_with_survey().await;
    let mut page = connect_idle(&node, &page_hello(&link_token(&api, "nps", "anon").await)).await;
    let offer = requested_offer(&mut page, "nps").await;
    merge(&api, "ann", "anon").await;
    page.send(&ack(&offer, 2)).await;
    // The target has another session window, which may be announced first.
    let mut response = page.expect_any_of(&["confirm", "window"]).await;
    if response["type"] == "window" {
        response = page.expect("confirm").await;
    }
    assert_eq!((&response["state"], &response["yours"]), (&json!("completed"), &json!(true)));
    assert_eq!(api.delivery("ann", "nps").await["state"], "completed");
}

#[tokio::test]
async fn sign_out_of_either_id_revokes_a_link() {
    let (node, api) = start_with_survey().await;
    for (from, into, signed_out) in [("anon-1", "ann", "anon-1"), ("anon-2", "bob", "bob")] {
        let link = link_token(&api, "nps", from).await;
        merge(&api, into, from).await;
        let mut page = connect_idle(&node, &page_hello(&link)).await;
        let offer = requested_offer(&mut page, "nps").await;
        sign_out(&api, signed_out).await;
        assert_eq!(page.expect("bye").await["code"], "unauthorized");
        assert_eq!(rejection_of(&node, &page_hello(&link)).await, "unauthorized");
        assert_eq!(post(&node, &link, ack(&offer, 2)).await["code"], "unauthorized");
    }
}

#[tokio::test]
async fn erasure_of_either_id_revokes_a_link() {
    let (node, api) = start_with_survey().await;
    for (from, into, erased) in [("anon-1", "ann", "anon-1"), ("anon-2", "bob", "bob")] {
        let link = link_token(&api, "nps", from).await;
        merge(&api, into, from).await;
        let mut page = connect_idle(&node, &page_hello(&link)).await;
        assert_eq!(api.delete(&format!("/v1/users/{erased}")).await.status, 204);
        page.expect("bye").await;
        assert_eq!(rejection_of(&node, &page_hello(&link)).await, "unauthorized");
    }
}

#[tokio::test]
async fn reminder_makes_the_responses_of_merged_ids_duplicates() {
    let node = start_node();
    let api = Api::admin(&node);
    create_survey(&api, "nps", json!({})).await;
    // Several IDs, so that some are on another shard than the user.
    for id in ["anon-1", "anon-2", "anon-3"] {
        let mut device = Hello::new(id, "phone").connect(&node).await;
        let offer = device.offers_until_caught_up().await.remove(0);
        device.ack_with_data(&offer, 1, &json!({"nps": 2})).await;
        device.dismiss(&offer).await;
        merge(&api, "ann", id).await;
    }
    let counts = async || api.get("/v1/campaigns/nps/summary").await.ok(200)["groups"][0]["questions"]["nps"]["counts"].clone();
    assert_eq!(counts().await, json!({"2": 3}));

    let mut page = connect_idle(&node, &page_hello(&link_token(&api, "nps", "ann").await)).await;
    let offer = requested_offer(&mut page, "nps").await;
    page.ack_with_data(&offer, 1, &json!({"nps": 9})).await;
    assert_eq!(counts().await, json!({"9": 1}));
    let responses = api.get("/v1/campaigns/nps/responses").await.lines();
    assert!(responses.iter().all(|row| (row["duplicate"] == true) == (row["user"] != "ann")), "{responses:?}");
    assert_eq!((responses.len(), api.get("/v1/campaigns/nps/answers").await.lines().len()), (4, 1));
}
