//! Helpers for campaigns that users request, in the app or through a link.

use reqwest::Method;
use serde_json::{Value, json};

use super::api::{Api, ApiResponse};
use super::device::Device;
use super::hello::Hello;
use super::node::{Address, Node};

/// Creates a survey of two steps for everyone. `options` are further fields of the campaign.
pub async fn create_survey(api: &Api, id: &str, options: Value) {
    let questions = json!([
        {"id": "nps", "type": "rating", "score": "nps", "title": "Would you recommend us?"},
        {"id": "why", "type": "text", "title": "Why?", "optional": true},
    ]);
    let mut body = options;
    body["engagement"] = json!({"payload": {"kind": "survey", "questions": questions}});
    body["audience"] = json!("everyone");
    put_campaign(api, id, &body).await;
}

/// Creates a campaign and returns the response.
pub async fn put_campaign(api: &Api, id: &str, body: &Value) -> Value {
    api.send(api.request(Method::PUT, &format!("/v1/campaigns/{id}")).json(body)).await.ok(201)
}

/// Requests the survey page's first screen with a link's token.
pub async fn preview(address: &Address, token: &Value) -> ApiResponse {
    Api::at(address, token.as_str()).get("/s/api/preview").await
}

/// Returns the token of a user's link.
pub async fn link_token(api: &Api, campaign: &str, user: &str) -> Value {
    let response = api.post(&format!("/v1/campaigns/{campaign}/links"), &json!({"users": [user]})).await;
    response.ok(200)["links"][0]["token"].clone()
}

/// Returns a new visitor's ID and token.
pub async fn new_visitor(node: &Node) -> (String, Value) {
    let api = Api::with_key(node, None);
    let visitor = api.send(api.request(Method::POST, "/v1/visitors")).await.json();
    (visitor["user"].as_str().expect("an ID").to_owned(), visitor["token"].clone())
}

/// Returns the hello of a page with a link's or a visitor's token.
pub fn page_hello(token: &Value) -> Hello {
    Hello::new("ignored", "page").with("token", token.clone())
}

pub fn request(campaign: &str) -> Value {
    json!({"type": "request", "id": campaign})
}

/// Requests a campaign and returns the result.
pub async fn result_of_request(device: &mut Device, campaign: &str) -> Value {
    let response = device.request(request(campaign), "requested").await;
    assert_eq!(response["id"], campaign);
    response["result"].clone()
}

/// Requests a campaign and returns its offer, which may come before or after the response.
pub async fn requested_offer(device: &mut Device, campaign: &str) -> Value {
    device.send(&request(campaign)).await;
    let first = device.expect_any_of(&["requested", "offer"]).await;
    let (response, offer) =
        if first["type"] == "offer" { (device.expect("requested").await, first) } else { (first, device.expect("offer").await) };
    assert_eq!((&response["id"], &response["result"]), (&json!(campaign), &json!("offered")));
    assert_eq!((&offer["id"], &offer["requested"]), (&json!(campaign), &json!(true)));
    offer
}
