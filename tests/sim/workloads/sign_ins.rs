//! Simulates anonymous users who sign in. Their completed engagements must count for the signed-in user, and their
//! open ones must continue, even if a fault interrupts the merge. They ack over HTTP, like a page without a
//! connection.

use engage::tools::history::key::Key;
use engage::tools::history::record::{Event, Publish, Scope, Targets};
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};
use serde_json::{Value, json};
use tokio::task::JoinHandle;

use crate::context::{Context, sleep_ms};
use crate::coverage;
use crate::network::client_net::{Lost, Request, Response};
use crate::workloads::caller::{Caller, is_retryable, parse_json};
use crate::workloads::posted_ack::PostedAck;

const SIGN_INS_MAX: u32 = 2;
const ENGAGEMENTS_MAX: u32 = 3;
const FOREVER_MS: u64 = 366 * 24 * 3_600_000;
/// The delay between two actions of a user.
const BETWEEN_ACTIONS_MS: std::ops::Range<u64> = 200..4_000;
/// The delay before a failed merge is first retried.
const MERGE_RETRY_DELAY_MS: std::ops::Range<u64> = 0..10_000;
/// The delay between two attempts.
const RETRY_DELAY_MS: std::ops::Range<u64> = 50..1_000;

/// A user who starts as `anonymous_id` and signs in as `user_id`.
struct AnonymousUser {
    context: Context,
    caller: Caller,
    rng: StdRng,
    anonymous_id: String,
    user_id: String,
}

/// Starts a task that runs a few anonymous users in sequence. It ends after the active phase.
pub fn start(context: &Context, seed: u64) -> JoinHandle<()> {
    let (mut rng, context) = (StdRng::seed_from_u64(seed), context.clone());
    tokio::task::spawn_local(async move {
        for number in 1..=rng.random_range(0..=SIGN_INS_MAX) {
            let users = context.users();
            let user_id = users[rng.random_range(0..users.len())].clone();
            let caller = Caller::new(context.clone(), StdRng::seed_from_u64(rng.random()));
            let user_rng = StdRng::seed_from_u64(rng.random());
            AnonymousUser { context: context.clone(), caller, rng: user_rng, anonymous_id: format!("visitor-{number}"), user_id }
                .run()
                .await;
        }
    })
}

impl AnonymousUser {
    async fn run(&mut self) {
        self.context.record(Event::Merge { user: self.user_id.clone(), from: self.anonymous_id.clone() });
        let mut published = Vec::new();
        for number in 1..=self.rng.random_range(1..=ENGAGEMENTS_MAX) {
            sleep_ms(self.rng.random_range(BETWEEN_ACTIONS_MS)).await;
            if !self.context.is_active() {
                break;
            }
            let id = format!("{}-{number}", self.anonymous_id);
            if let Some(key) = self.publish(&self.anonymous_id.clone(), &id).await {
                if self.rng.random_bool(0.5) {
                    self.complete(&key).await;
                }
                published.push(key);
            }
        }
        self.merge().await;
        for key in published {
            // A page that stayed open still uses the anonymous ID.
            if self.rng.random_bool(0.3) {
                self.complete(&key).await;
                coverage::count("merged_ack_late");
            }
            // This must be a duplicate, so that the user is not asked again.
            self.publish(&self.user_id.clone(), &key.id).await;
        }
    }

    async fn publish(&mut self, user: &str, id: &str) -> Option<Key> {
        let call = self.context.history().next_call();
        let payload = json!({"visitor": id});
        self.context.record(Event::Publish(Publish {
            call,
            user: user.to_owned(),
            id: id.to_owned(),
            targets: Targets::Active,
            scope: Scope::User,
            payload: payload.clone(),
            window_ms: Some(FOREVER_MS),
            max_offers: 0,
            snooze_ms: None,
        }));
        let body = json!({"id": id, "payload": payload, "window": "forever"});
        let request = Request { method: "POST", path: format!("/v1/users/{user}/engagements"), body: Some(body) };
        let response = self.caller.call(call, &request).await?;
        let (status, body) = (response.status, parse_json(&response));
        if status == 507 {
            self.context.record(Event::Refused { call, code: body["code"].as_str().unwrap_or_default().to_owned() });
            return None;
        }
        let Some(key) = Key::of(user, &body).filter(|_| matches!(status, 200 | 201)) else {
            self.context.report_violation(format!("publish {call} to {user} returned {status} {body}"));
            return None;
        };
        let (state, step, closes_at) = (body["state"].as_str().map(str::to_owned), body["step"].as_u64(), body["closes_at"].as_u64());
        self.context.record(Event::Published { call, status, key: Some(key.clone()), state, step, closes_at });
        Some(key)
    }

    /// Completes an engagement under the anonymous ID.
    async fn complete(&mut self, key: &Key) {
        let ack = PostedAck { device: "browser", key: key.clone(), step: Some(1), data: Value::Null };
        let request = ack.request();
        loop {
            let response = ack.post(&self.context, &mut self.caller).await;
            let is_confirmed =
                response.as_ref().is_ok_and(|response| response.status == 200 && parse_json(response)[0]["type"] == "confirm");
            if is_confirmed || !self.wait_to_retry(&request, &response).await {
                return;
            }
        }
    }

    async fn merge(&mut self) {
        let path = format!("/v1/users/{}/merge", self.user_id);
        let request = Request { method: "POST", path, body: Some(json!({"from": self.anonymous_id})) };
        if !self.caller.attempt(&request).await.is_ok_and(|response| response.status == 200) {
            // Do not retry for a while, so that the user's owner has to complete the interrupted merge.
            sleep_ms(self.rng.random_range(MERGE_RETRY_DELAY_MS)).await;
        }
        loop {
            let response = self.caller.attempt(&request).await;
            if response.as_ref().is_ok_and(|response| response.status == 200 && parse_json(response)["status"] == "merged") {
                return coverage::count("merged");
            }
            if !self.wait_to_retry(&request, &response).await {
                return;
            }
        }
    }

    /// Waits after a failed attempt. Returns false, and fails the run, if the error is permanent or time has run out.
    async fn wait_to_retry(&mut self, request: &Request, response: &Result<Response, Lost>) -> bool {
        // A 200 response can contain a retryable error for a single message.
        if let Ok(response) = response
            && !is_retryable(response.status)
            && parse_json(response)[0]["retry"] != true
        {
            self.context.report_violation(describe_rejection(request, response));
            return false;
        }
        if self.context.is_past_deadline() {
            self.context.report_violation(format!("{} {} did not succeed in time", request.method, request.path));
            return false;
        }
        sleep_ms(self.rng.random_range(RETRY_DELAY_MS)).await;
        true
    }
}

fn describe_rejection(request: &Request, response: &Response) -> String {
    format!("{} {} returned {} {}", request.method, request.path, response.status, parse_json(response))
}
