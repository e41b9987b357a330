//! Exporting a campaign's list, and removing users from it.

use reqwest::Method;
use serde_json::{Value, json};

use crate::nodes::common;
use crate::support::api::Api;
use crate::support::device::Device;
use crate::support::fresh;
use crate::support::requests::put_campaign;

/// Creates a listed campaign, and returns its path.
async fn listed_campaign(api: &Api) -> String {
    let id = fresh("campaign");
    put_campaign(api, &id, &json!({"engagement": {"payload": 1, "steps": 2}, "audience": "listed"})).await;
    format!("/v1/campaigns/{id}")
}

/// Returns the status of each user.
async fn change(api: &Api, campaign: &str, body: Value) -> Vec<Value> {
    let response = api.post(&format!("{campaign}/users"), &body).await.ok(200);
    response["results"].as_array().unwrap().iter().map(|result| result["status"].clone()).collect()
}

async fn list(api: &Api, campaign: &str) -> Vec<Value> {
    api.get(&format!("{campaign}/users")).await.lines()
}

#[tokio::test]
async fn removed_user_loses_an_unseen_offer_and_can_be_added_again() {
    let (api, ann, bob) = (Api::publisher(common()), fresh("ann"), fresh("bob"));
    let campaign = listed_campaign(&api).await;
    change(&api, &campaign, json!({"users": [ann, bob]})).await;
    let mut device = Device::connect(common(), &ann, "phone").await;
    device.expect("offer").await;
    device.expect("caught_up").await;

    let removal = json!({"users": [ann, ann, 7, fresh("stranger")], "undo": true});
    assert_eq!(change(&api, &campaign, removal).await, ["removed", "unchanged", "error", "unchanged"]);
    assert_eq!(device.expect("withdraw").await["reason"], "withdrawn");
    assert_eq!(list(&api, &campaign).await, [json!({"user": bob})]);
    assert_eq!(api.get(&campaign).await.ok(200)["totals"]["listed"], 1);

    assert_eq!(change(&api, &campaign, json!({"users": [ann, bob], "undo": false})).await, ["listed", "duplicate"]);
    device.expect("offer").await;
}

#[tokio::test]
async fn list_names_merged_ids_and_omits_erased_users() {
    let (api, [ann, bob, visitor]) = (Api::admin(common()), ["ann", "bob", "visitor"].map(fresh));
    let campaign = listed_campaign(&api).await;
    change(&api, &campaign, json!({"users": [visitor, bob]})).await;
    api.post(&format!("/v1/users/{ann}/merge"), &json!({"from": visitor})).await.ok(200);
    assert!(api.delete(&format!("/v1/users/{bob}")).await.status < 300);
    assert_eq!(list(&api, &campaign).await, [json!({"user": ann, "merged": [visitor]})]);

    assert_eq!(change(&api, &campaign, json!({"users": [visitor], "undo": true})).await, ["removed"]);
    assert!(list(&api, &campaign).await.is_empty());
}

#[tokio::test]
async fn csv_has_a_header_and_no_formulas() {
    let (api, user) = (Api::publisher(common()), fresh("user"));
    let campaign = listed_campaign(&api).await;
    let csv = async || api.send(api.request(Method::GET, &format!("{campaign}/users")).header("Accept", "text/csv")).await.text;
    assert_eq!(csv().await, "user\r\n");
    change(&api, &campaign, json!({"users": [format!("={user}")]})).await;
    assert_eq!(csv().await, format!("user\r\n'={user}\r\n"));
}

#[tokio::test]
async fn missing_or_freed_list_is_an_error_instead_of_empty() {
    let api = Api::publisher(common());
    api.get(&format!("/v1/campaigns/{}/users", fresh("unknown"))).await.problem(404, "not_found");
    let campaign = listed_campaign(&api).await;
    let path = format!("{campaign}/users");
    api.post(&path, &json!({"users": ["ann"], "undo": "yes"})).await.problem(400, "bad_request");
    api.send(api.request(Method::PATCH, &campaign).json(&json!({"ended": true}))).await.ok(200);
    api.get(&path).await.problem(409, "campaign_ended");
    api.post(&path, &json!({"users": ["ann"], "undo": true})).await.problem(409, "campaign_ended");
}
