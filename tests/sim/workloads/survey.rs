//! Runs a survey whose respondents answer over HTTP, sometimes sign in, and are then erased. Some responses are deleted
//! while their user is answering.
//!
//! The responses are exported after each respondent, so G11 is checked during the faults too. Every respondent is
//! erased by the end, which exempts them from the rules that need the outcome feed. In some runs the survey is
//! archived, and its respondents continue to answer and sign in.

use std::collections::BTreeMap;

use engage::tools::history::key::Key;
use engage::tools::history::record::Event;
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};
use serde_json::json;
use tokio::task::JoinHandle;

use crate::context::{Context, sleep_ms};
use crate::coverage;
use crate::network::client_net::Request;
use crate::workloads::archives;
use crate::workloads::caller::{Caller, get, parse_json};
use crate::workloads::campaigns::campaign_path;
use crate::workloads::export;
use crate::workloads::posted_ack::PostedAck;

const ID: &str = "survey";
const STEPS: u64 = 3;
const MESSAGES_MAX: u64 = 5;
const RESPONDENTS_MAX: u32 = 8;
/// The length of a free-text answer.
const TEXT_BYTES: std::ops::Range<usize> = 0..1_500;
const BETWEEN_RESPONDENTS_MS: std::ops::Range<u64> = 500..5_000;
const BETWEEN_MESSAGES_MS: std::ops::Range<u64> = 50..1_000;

struct Survey {
    context: Context,
    caller: Caller,
    rng: StdRng,
    /// The delivery of each respondent, by final ID.
    keys: BTreeMap<String, Key>,
}

/// Starts the survey. The task ends after the faults, when all respondents are erased.
pub fn start(context: &Context, seed: u64) -> JoinHandle<()> {
    let mut rng = StdRng::seed_from_u64(seed);
    let caller = Caller::new(context.clone(), StdRng::seed_from_u64(rng.random()));
    tokio::task::spawn_local(Survey { context: context.clone(), caller, rng, keys: BTreeMap::new() }.run())
}

impl Survey {
    async fn run(mut self) {
        let body = json!({"audience": "listed", "engagement": {"payload": {"campaign": ID}, "steps": STEPS}});
        if !self.caller.retry_until_success(&Request { method: "PUT", path: campaign_path(ID), body: Some(body) }).await {
            return;
        }
        let mut users = Vec::new();
        let is_archived = self.context.archives().is_enabled;
        let respondents = if is_archived { self.rng.random_range(2..=RESPONDENTS_MAX / 2) } else { RESPONDENTS_MAX };
        for number in 1..=respondents {
            sleep_ms(self.rng.random_range(BETWEEN_RESPONDENTS_MS)).await;
            if !self.context.is_active() {
                break;
            }
            users.push(self.respond(format!("respondent-{number}")).await);
            if self.rng.random_bool(0.6) {
                let user = users.swap_remove(self.rng.random_range(0..users.len()));
                erase(&self.context, &mut self.caller, &user).await;
            }
            export::attempt(&self.context, &mut self.caller, ID).await;
        }
        if is_archived {
            archives::archive(&self.context, &mut self.caller, ID).await;
            self.answer_late(&mut users).await;
            archives::wait_for_cleanup(&self.context).await;
            self.answer_late(&mut users).await;
        }
        // The remaining responses must survive all faults.
        while self.context.is_active() {
            sleep_ms(100).await;
        }
        export::require(&self.context, &mut self.caller, ID).await;
        for user in users {
            erase(&self.context, &mut self.caller, &user).await;
        }
        export::require(&self.context, &mut self.caller, ID).await;
    }

    /// Answers the survey as a new user, and returns that user's final ID.
    async fn respond(&mut self, user: String) -> String {
        let Some(mut key) = self.invite(&user).await else { return user };
        let messages = self.rng.random_range(1..=MESSAGES_MAX);
        let signs_in_after = self.rng.random_bool(0.4).then(|| self.rng.random_range(1..=messages));
        let is_deleted_after = self.rng.random_bool(0.3).then(|| self.rng.random_range(1..=messages));
        let mut step = 0;
        for number in 1..=messages {
            sleep_ms(self.rng.random_range(BETWEEN_MESSAGES_MS)).await;
            // Otherwise the message corrects the previous answer.
            if step == 0 || step < STEPS && self.rng.random_bool(0.6) {
                step += 1;
            }
            let data = json!({"n": number, "text": "x".repeat(self.rng.random_range(TEXT_BYTES))});
            let ack = PostedAck { device: "browser", key: key.clone(), step: self.rng.random_bool(0.9).then_some(step), data };
            // A failed attempt is not retried, so that the history has acks with an unknown result.
            if ack.post(&self.context, &mut self.caller).await.is_err() {
                coverage::count("answer_unconfirmed");
            }
            if signs_in_after == Some(number) {
                key.user = self.sign_in(&user).await;
            }
            if is_deleted_after == Some(number) {
                self.delete_response(&user, &key).await;
            }
        }
        self.keys.insert(key.user.clone(), key.clone());
        key.user
    }

    /// Sends each user's last step to the archived survey, and merges some of the users.
    async fn answer_late(&mut self, users: &mut [String]) {
        for user in users {
            let Some(mut key) = self.keys.remove(user.as_str()) else { continue };
            let ack = PostedAck { device: "browser", key: key.clone(), step: Some(STEPS), data: json!({"late": self.context.now_us()}) };
            if let Ok(response) = ack.post(&self.context, &mut self.caller).await {
                let message = &parse_json(&response)[0];
                coverage::add("archived_ack_confirmed", u64::from(message["type"] == "confirm"));
                coverage::add("archived_ack_unknown", u64::from(message["code"] == "unknown_delivery"));
                if message["stored"] == true {
                    self.context.report_violation(format!("the archived survey stored an answer of {user}"));
                }
            }
            if self.rng.random_bool(0.3) {
                key.user = self.sign_in(user).await;
                user.clone_from(&key.user);
                coverage::count("archived_user_merged");
            }
            self.keys.insert(user.clone(), key);
        }
        export::attempt(&self.context, &mut self.caller, ID).await;
    }

    /// Lists a user and returns the delivery. Returns `None` if the request failed or the response store is full.
    async fn invite(&mut self, user: &str) -> Option<Key> {
        let path = format!("{}/users", campaign_path(ID));
        self.caller.retry_until_success(&Request { method: "POST", path, body: Some(json!({"users": [user]})) }).await;
        let delivery = self.caller.read(&get(&format!("/v1/users/{user}/engagements/{ID}"))).await?;
        Key::of(user, &parse_json(&delivery))
    }

    /// Merges an ID into a new one, and returns the new ID.
    async fn sign_in(&mut self, from: &str) -> String {
        let user = format!("signed-in-{from}");
        self.context.record(Event::Merge { user: user.clone(), from: from.to_owned() });
        let merge = Request { method: "POST", path: format!("/v1/users/{user}/merge"), body: Some(json!({"from": from})) };
        if self.caller.retry_until_success(&merge).await {
            coverage::count("respondent_merged");
        }
        user
    }

    /// Deletes a response, which may be stored under the user's first ID, the current one, or both.
    async fn delete_response(&mut self, first_id: &str, key: &Key) {
        self.context.record(Event::DeleteResponse { key: key.clone() });
        let mut statuses = Vec::new();
        for user in [first_id, &key.user] {
            let path = format!("{}/responses/{user}?window={}", campaign_path(ID), key.window);
            let Some(response) = self.caller.read(&Request { method: "DELETE", path, body: None }).await else { return };
            statuses.push(response.status);
        }
        if statuses.iter().any(|status| ![204, 404].contains(status)) {
            self.context.report_violation(format!("deleting the response of {key} returned {statuses:?}"));
        } else if statuses.contains(&204) {
            self.context.record(Event::ResponseDeleted { key: key.clone() });
        }
    }
}

pub async fn erase(context: &Context, caller: &mut Caller, user: &str) {
    context.record(Event::Erase { user: user.to_owned() });
    if caller.retry_until_success(&Request { method: "DELETE", path: format!("/v1/users/{user}"), body: None }).await {
        context.record(Event::Erased { user: user.to_owned() });
    }
}
