//! A survey campaign with two questions, and users who answer it.

use jsonwebtoken::Algorithm;
use reqwest::Method;
use serde_json::{Value, json};

use super::api::{Api, ApiResponse};
use super::device::Device;
use super::hello::Hello;
use super::node::{ADMIN_KEY, Address};
use super::token::{SECRET, seconds_from_now, signed};

/// A campaign that asks `nps` (a rating) and `why` (text). Only users whose `survey` tag is its ID receive it, so tests
/// can share a node.
pub struct Survey {
    pub id: String,
    address: Address,
}

/// A user and the tags in that user's token.
#[derive(Clone)]
pub struct Respondent {
    pub id: String,
    tags: Value,
}

impl Respondent {
    /// Adds a tag.
    pub fn with(mut self, tag: &str, value: Value) -> Respondent {
        self.tags[tag] = value;
        self
    }

    /// Returns a token with the user's tags.
    pub fn token(&self) -> String {
        let claims = json!({"sub": self.id, "iat": seconds_from_now(-60), "exp": seconds_from_now(3_600), "tags": self.tags});
        signed(&claims, Algorithm::HS256, SECRET)
    }

    /// Returns the hello of the user's phone.
    pub fn hello(&self) -> Hello {
        Hello::new(&self.id, "phone").with("token", json!(self.token()))
    }
}

impl Survey {
    /// Creates the campaign.
    pub async fn start(address: Address, id: &str) -> Survey {
        let survey = Survey { id: id.to_owned(), address };
        survey.put(&survey.spec(1)).await.ok(201);
        survey
    }

    /// Returns the same campaign, accessed through another node.
    pub fn at(&self, address: Address) -> Survey {
        Survey { id: self.id.clone(), address }
    }

    /// Returns the PUT body for a round, starting at 1. Each later round asks everyone again.
    pub fn spec(&self, round: u32) -> Value {
        let questions = json!([
            {"id": "nps", "type": "rating", "score": "nps", "title": format!("Would you recommend version {round}?")},
            {"id": "why", "type": "text", "title": "Why?", "optional": true},
        ]);
        let engagement = json!({"payload": {"kind": "survey", "questions": questions}});
        json!({"engagement": engagement, "audience": {"tags": {"survey": [self.id]}}, "again": round > 1})
    }

    /// Returns a user in the audience.
    pub fn user(&self, id: &str) -> Respondent {
        Respondent { id: id.to_owned(), tags: json!({"survey": self.id}) }
    }

    /// Connects a user, and returns the device and its offer of this survey.
    pub async fn offer_to(&self, user: &Respondent) -> (Device, Value) {
        let mut device = user.hello().connect_to(&self.address).await;
        let offers = device.offers_until_caught_up().await;
        let offer = offers.iter().find(|offer| offer["id"] == self.id);
        (device, offer.unwrap_or_else(|| panic!("{} was not offered {}: {offers:?}", user.id, self.id)).clone())
    }

    /// Connects a user, acks one step and disconnects. Step 2 completes the survey. Returns the confirm.
    pub async fn respond(&self, user: &Respondent, step: u32, data: &Value) -> Value {
        let (mut device, offer) = self.offer_to(user).await;
        let confirm = device.ack_with_data(&offer, step, data).await;
        device.close().await;
        confirm
    }

    /// Returns the responses, sorted by user and time.
    pub async fn responses(&self) -> Vec<Value> {
        let mut responses = self.get("/responses").await.lines();
        responses.sort_by_key(|response| (response["user"].to_string(), response["at"].as_u64()));
        responses
    }

    /// Gets the campaign's path followed by `suffix`.
    pub async fn get(&self, suffix: &str) -> ApiResponse {
        self.api().get(&self.path(suffix)).await
    }

    pub async fn put(&self, body: &Value) -> ApiResponse {
        let api = self.api();
        api.send(api.request(Method::PUT, &self.path("")).json(body)).await
    }

    /// Replaces the payload, and returns the response body.
    pub async fn put_payload(&self, payload: &Value) -> Value {
        let mut spec = self.spec(1);
        spec["engagement"]["payload"] = payload.clone();
        self.put(&spec).await.ok(200)
    }

    /// Like [`Survey::get`], and returns the body as CSV.
    pub async fn csv(&self, suffix: &str) -> String {
        let api = self.api();
        api.send(api.request(Method::GET, &self.path(suffix)).header("accept", "text/csv")).await.text
    }

    pub async fn patch(&self, body: &Value) -> ApiResponse {
        let api = self.api();
        api.send(api.request(Method::PATCH, &self.path("")).json(body)).await
    }

    pub async fn delete(&self) -> ApiResponse {
        self.api().delete(&self.path("")).await
    }

    /// Deletes a response, and returns the status. `target` is the user ID, optionally with a query.
    pub async fn delete_response(&self, target: &str) -> u16 {
        self.api().delete(&self.path(&format!("/responses/{target}"))).await.status
    }

    fn path(&self, suffix: &str) -> String {
        format!("/v1/campaigns/{}{suffix}", self.id)
    }

    /// Creates a client for each request, because a pooled connection would not survive a restart of the node.
    fn api(&self) -> Api {
        Api::at(&self.address, Some(ADMIN_KEY))
    }
}

/// Returns the named fields of each object, as an array of arrays.
pub fn columns(objects: &[Value], names: &[&str]) -> Value {
    objects.iter().map(|object| names.iter().map(|name| object[*name].clone()).collect::<Value>()).collect()
}
