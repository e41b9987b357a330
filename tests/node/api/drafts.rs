//! Draft campaigns, and tests of a campaign on one user.

use reqwest::Method;
use serde_json::{Value, json};

use super::targeting::Campaign;
use crate::nodes::common;
use crate::support::api::Api;
use crate::support::device::Device;
use crate::support::fresh;
use crate::support::survey::columns;

async fn send_test(campaign: &Campaign, user: &str) -> Value {
    campaign.api.post(&campaign.path("/test"), &json!({"user": user})).await.ok(200)
}

#[tokio::test]
async fn draft_can_change_until_its_first_offer() {
    let with_steps = |steps: u32| json!({"engagement": {"payload": 1, "steps": steps}});
    let campaign = Campaign::start(json!({"name": "Checkout", "draft": true})).await;
    assert_eq!(columns(&[campaign.get().await], &["state", "draft", "name"]), json!([["draft", true, "Checkout"]]));
    let ann = campaign.user().await;
    Device::connect_idle(common(), &ann, "phone").await.close().await;
    campaign.api.until_disconnected(&ann).await;

    // No user is online, so the launch makes no offer.
    assert_eq!(campaign.put(with_steps(3)).await.ok(200)["state"], "running");
    assert_eq!(campaign.put(json!({"draft": true})).await.ok(200)["state"], "draft");
    let mut device = Device::connect_idle(common(), &ann, "phone").await;
    campaign.put(with_steps(4)).await.ok(200);
    assert_eq!(device.expect("offer").await["steps"], 4);

    assert_eq!(campaign.put(with_steps(5)).await.problem(409, "different_engagement")["field"], "engagement.steps");
    let mut draft = with_steps(4);
    draft["draft"] = json!(true);
    assert_eq!(campaign.put(draft).await.problem(409, "different_engagement")["field"], "draft");
    assert_eq!(campaign.get().await["state"], "running");
}

/// Returns the settings of a draft that has every field which was added after 0.2.0.
fn experiment() -> Value {
    let payload = json!({"kind": "modal", "title": "Hi {{name}}", "buttons": [{"text": "OK"}]});
    json!({
        "draft": true, "engagement": {"payload": payload, "show_on": {"platform": "ios"}}, "goal": {"event": "export"},
        "variants": [{"id": "a", "weight": 1}, {"id": "b", "weight": 1}], "remember": ["button"], "personalize": ["name"],
    })
}

async fn definition(campaign: &Campaign) -> Value {
    campaign.api.get(&campaign.path("/definition")).await.ok(200)
}

#[tokio::test]
async fn launch_changes_only_the_draft_flag() {
    let campaign = Campaign::start(experiment()).await;
    let api = &campaign.api;
    let launch = async |etag: &str| api.send(api.request(Method::POST, &campaign.path("/launch")).header("if-match", etag)).await;
    let draft = api.get(&campaign.path("/definition")).await;
    launch("\"0-0\"").await.problem(412, "precondition_failed");
    assert_eq!(launch(draft.header("etag")).await.ok(200)["state"], "running");
    assert_eq!(launch("*").await.ok(200)["revision"], 2);
    let mut launched = definition(&campaign).await;
    assert_eq!(launched.as_object_mut().unwrap().insert("draft".to_owned(), json!(true)), None);
    assert_eq!(launched, draft.ok(200));
    campaign.patch(json!({"ended": true})).await;
    launch("*").await.problem(409, "campaign_ended");
}

#[tokio::test]
async fn test_is_repeatable_and_leaves_no_results() {
    let campaign = Campaign::start(json!({"draft": true, "percent": 0, "trigger": {"event": "never"}})).await;
    let (api, ann) = (&campaign.api, campaign.user().await);
    let before = campaign.get().await;
    let mut device = Device::connect_idle(common(), &ann, "phone").await;
    for _ in 0..2 {
        assert_eq!(send_test(&campaign, &ann).await, json!({"user": ann, "id": campaign.id, "state": "offered"}));
        let offer = device.expect("offer").await;
        assert_eq!(offer["id"], campaign.id);
        assert_eq!(api.get(&format!("/v1/users/{ann}/engagements")).await.ok(200)["deliveries"], json!([]));
        assert_eq!(device.ack_with_data(&offer, 2, &json!({"nps": 0})).await["state"], "completed");
    }
    assert_eq!(campaign.get().await, before);
    assert_eq!(api.get(&campaign.path("/responses")).await.lines(), Vec::<Value>::new());
    assert_eq!(api.outcomes_of(&ann).await, Vec::<Value>::new());

    // The tests neither fix the number of steps nor settle the campaign for the user.
    campaign.put(json!({"engagement": {"payload": 1, "steps": 3}})).await.ok(200);
    assert_eq!(device.expect("offer").await["steps"], 3);
}

#[tokio::test]
async fn test_waits_for_a_device_and_replaces_an_open_test() {
    let (campaign, ann) = (Campaign::start(json!({"draft": true})).await, fresh("ann"));
    assert_eq!(send_test(&campaign, &ann).await["state"], "queued");
    campaign.put(json!({"draft": true, "engagement": {"payload": "edited"}})).await.ok(200);
    assert_eq!(send_test(&campaign, &ann).await["state"], "queued");
    let offers = Device::connect(common(), &ann, "phone").await.offers_until_caught_up().await;
    assert_eq!(columns(&offers, &["id", "payload"]), json!([[campaign.id, "edited"]]));
}

#[tokio::test]
async fn test_requires_a_campaign_a_user_and_a_role() {
    let campaign = Campaign::new(common());
    let (api, path, body) = (&campaign.api, campaign.path("/test"), json!({"user": fresh("ann")}));
    api.post(&path, &body).await.problem(404, "not_found");
    campaign.put(json!({"draft": true})).await.ok(201);
    assert_eq!(api.post(&path, &json!({})).await.problem(400, "bad_request")["field"], "user");
    assert_eq!(Api::reader(common()).post(&path, &body).await.status, 403);
    api.delete(&campaign.path("")).await.ok(200);
    api.post(&path, &body).await.problem(404, "not_found");
}
