//! Anonymous visitors who sign in: what they have done under the old id counts for the person, and what is open goes on, whatever breaks off in the middle. They answer by posts, as a page does that
//! holds no connection.

use engage::history::key::Key;
use engage::history::record::{Publish, Scope, Targets, What};
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};
use serde_json::{Value, json};
use tokio::task::JoinHandle;

use crate::calls::{Caller, is_for_now, json_of};
use crate::coverage;
use crate::crowd::{Crowd, pass_ms};
use crate::outside::{Answer, Lost, Request};
use crate::posted::PostedAck;

const VISITORS_MAX: u32 = 2;
const ENGAGEMENTS_MAX: u32 = 3;
const FOREVER_MS: u64 = 366 * 24 * 3_600_000;
/// Between two things that a visitor does.
const PAUSE_MS: std::ops::Range<u64> = 200..4_000;
/// After a merge that was not answered.
const ABANDONED_MS: std::ops::Range<u64> = 0..10_000;
/// Between two tries.
const AGAIN_MS: std::ops::Range<u64> = 50..1_000;

/// See the head of the file.
struct Visitor {
    crowd: Crowd,
    caller: Caller,
    random: StdRng,
    /// The id of before, and the one that the person signs in with.
    name: String,
    person: String,
}

/// Some visitors, one after the other. Ends when nothing new is to be published.
pub fn live(crowd: &Crowd, seed: u64) -> JoinHandle<()> {
    let (mut random, crowd) = (StdRng::seed_from_u64(seed), crowd.clone());
    tokio::task::spawn_local(async move {
        for number in 1..=random.random_range(0..=VISITORS_MAX) {
            let users = crowd.users();
            let person = users[random.random_range(0..users.len())].clone();
            let caller = Caller::new(crowd.clone(), StdRng::seed_from_u64(random.random()));
            let own = StdRng::seed_from_u64(random.random());
            Visitor { crowd: crowd.clone(), caller, random: own, name: format!("visitor-{number}"), person }.live().await;
        }
    })
}

impl Visitor {
    async fn live(&mut self) {
        self.crowd.note(What::Merge { user: self.person.clone(), from: self.name.clone() });
        let mut known = Vec::new();
        for number in 1..=self.random.random_range(1..=ENGAGEMENTS_MAX) {
            pass_ms(self.random.random_range(PAUSE_MS)).await;
            if !self.crowd.is_lively() {
                break;
            }
            let id = format!("{}-{number}", self.name);
            if let Some(key) = self.publish(&self.name.clone(), &id).await {
                if self.random.random_bool(0.5) {
                    self.finish(&key).await;
                }
                known.push(key);
            }
        }
        self.merge().await;
        for key in known {
            // A page that was open all the time still has the old id.
            if self.random.random_bool(0.3) {
                self.finish(&key).await;
                coverage::count("merged_ack_late");
            }
            // A duplicate: the person is not asked anew.
            self.publish(&self.person.clone(), &key.id).await;
        }
    }

    async fn publish(&mut self, user: &str, id: &str) -> Option<Key> {
        let call = self.crowd.history().next_call();
        let payload = json!({"visitor": id});
        self.crowd.note(What::Publish(Publish {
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
        let answer = self.caller.call(call, &request).await?;
        let (status, body) = (answer.status, json_of(&answer));
        if status == 507 {
            self.crowd.note(What::Refused { call, code: body["code"].as_str().unwrap_or_default().to_owned() });
            return None;
        }
        let Some(key) = Key::of(user, &body).filter(|_| matches!(status, 200 | 201)) else {
            self.crowd.trouble(format!("publish {call} to {user} was answered {status} {body}"));
            return None;
        };
        let (state, step, closes_at) = (body["state"].as_str().map(str::to_owned), body["step"].as_u64(), body["closes_at"].as_u64());
        self.crowd.note(What::Published { call, status, key: Some(key.clone()), state, step, closes_at });
        Some(key)
    }

    /// Does all of an engagement, under the old id.
    async fn finish(&mut self, key: &Key) {
        let ack = PostedAck { key: key.clone(), step: Some(1), data: Value::Null };
        let request = ack.request();
        loop {
            let response = ack.post(&self.crowd, &mut self.caller).await;
            let is_confirmed = response.as_ref().is_ok_and(|response| response.status == 200 && json_of(response)[0]["type"] == "confirm");
            if is_confirmed || !self.wait_to_retry(&request, &response).await {
                return;
            }
        }
    }

    async fn merge(&mut self) {
        let path = format!("/v1/users/{}/merge", self.person);
        let request = Request { method: "POST", path, body: Some(json!({"from": self.name})) };
        if !self.caller.once(&request).await.is_ok_and(|answer| answer.status == 200) {
            // Nobody asks again for a while: whoever owns the person finishes what was begun.
            pass_ms(self.random.random_range(ABANDONED_MS)).await;
        }
        loop {
            let response = self.caller.once(&request).await;
            if response.as_ref().is_ok_and(|response| response.status == 200 && json_of(response)["status"] == "merged") {
                return coverage::count("merged");
            }
            if !self.wait_to_retry(&request, &response).await {
                return;
            }
        }
    }

    /// Waits after a failed attempt. Returns false, and fails the run, if the error is permanent or time has run out.
    async fn wait_to_retry(&mut self, request: &Request, response: &Result<Answer, Lost>) -> bool {
        // A 200 response can contain a retryable error for a single message.
        if let Ok(response) = response
            && !is_for_now(response.status)
            && json_of(response)[0]["retry"] != true
        {
            self.crowd.trouble(refusal(request, response));
            return false;
        }
        if self.crowd.has_failed() {
            self.crowd.trouble(format!("{} {} was tried in vain", request.method, request.path));
            return false;
        }
        pass_ms(self.random.random_range(AGAIN_MS)).await;
        true
    }
}

fn refusal(request: &Request, answer: &Answer) -> String {
    format!("{} {} was answered {} {}", request.method, request.path, answer.status, json_of(answer))
}
