//! The publisher of the `storm` job. It publishes 1,000 deliveries per second, rotating through all nodes, including
//! the one that is killed. A failed publish is retried on another node until `request_timeout` has passed.

use std::collections::HashMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use engage::tools::history::record::{Event, Key, Publish, Targets};
use engage::tools::history::recorder::Recorder;
use engage::util::clock;
use reqwest::Method;
use serde_json::{Value, json};

use crate::load::REQUEST_TIMEOUT_MS;
use crate::support::api::Api;

const TOUR_STEPS: u64 = 100;
/// The number of users in one bulk publish.
const BATCH_SIZE: usize = 100;
const INTERVAL: Duration = Duration::from_millis(100);
const RETRY_DELAY: Duration = Duration::from_millis(100);
/// An attempt without a response after this time is retried on another node.
const ATTEMPT_TIMEOUT: Duration = Duration::from_secs(2);

/// Publishes to all users in turn, and records each call in the history.
pub struct Publisher {
    pub apis: Vec<Api>,
    pub users: Vec<String>,
    pub history: Recorder,
}

impl Publisher {
    /// Publishes the tour, which every user displays for the whole run.
    pub async fn publish_tour(&self) {
        for users in self.users.chunks(1_000) {
            self.publish(users.to_vec(), "tour", TOUR_STEPS, 0).await;
        }
    }

    /// Publishes until `stop` is set.
    pub async fn run(self, stop: Arc<AtomicBool>) {
        let mut ticks = tokio::time::interval(INTERVAL);
        for batch in (0_usize..).take_while(|_| !stop.load(Ordering::Relaxed)) {
            ticks.tick().await;
            let users = self.users.iter().cycle().skip(batch * BATCH_SIZE % self.users.len()).take(BATCH_SIZE).cloned().collect();
            self.publish(users, &format!("d{batch}"), 1, batch).await;
        }
    }

    async fn publish(&self, users: Vec<String>, id: &str, steps: u64, first: usize) {
        let payload = json!({"named": id});
        let mut calls: HashMap<String, u64> = HashMap::new();
        for user in users {
            let call = self.history.next_call();
            let (targets, payload) = (Targets::Active, payload.clone());
            self.history.note(Event::Publish(Publish {
                call,
                user: user.clone(),
                id: id.to_owned(),
                targets,
                payload,
                ..Publish::default()
            }));
            calls.insert(user, call);
        }
        let started = clock::monotonic();
        for attempt in 0.. {
            let api = &self.apis[(first + attempt) % self.apis.len()];
            let users: Vec<&String> = calls.keys().collect();
            let body = json!({"users": users, "engagement": {"id": id, "payload": payload, "steps": steps}});
            match api.try_send(api.request(Method::POST, "/v1/engagements").json(&body).timeout(ATTEMPT_TIMEOUT)).await {
                Ok(response) => self.record_response(&response.json(), &mut calls),
                Err(error) => self.record_failure(&calls, &error.to_string()),
            }
            if calls.is_empty() {
                return;
            }
            if started.elapsed() > Duration::from_millis(REQUEST_TIMEOUT_MS) {
                break;
            }
            tokio::time::sleep(RETRY_DELAY).await;
        }
        calls.values().for_each(|call| self.history.note(Event::GaveUp { call: *call, why: "refused for too long".to_owned() }));
    }

    /// Records the response, and removes the accepted publishes from `calls`.
    fn record_response(&self, response: &Value, calls: &mut HashMap<String, u64>) {
        let Some(results) = response["results"].as_array() else { return self.record_failure(calls, &response.to_string()) };
        for result in results {
            let user = result["user"].as_str().expect("a result names its user");
            let status = match result["status"].as_str() {
                Some("queued") => 201,
                Some("duplicate") => 200,
                _ => {
                    self.history.note(Event::Unanswered { call: calls[user], why: result.to_string() });
                    continue;
                }
            };
            let call = calls.remove(user).expect("each result belongs to a call");
            let state = result["state"].as_str().map(str::to_owned);
            let key = Key::of(user, result);
            self.history.note(Event::Published { call, status, key, state, step: result["step"].as_u64(), closes_at: None });
        }
    }

    fn record_failure(&self, calls: &HashMap<String, u64>, why: &str) {
        calls.values().for_each(|call| self.history.note(Event::Unanswered { call: *call, why: why.to_owned() }));
    }
}
