//! A publisher that retries as a real one would. A call that times out or gets a 503 is retried at the next node.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use engage::util::clock;
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};
use reqwest::{Method, RequestBuilder};
use serde_json::{Value, json};

use super::{REQUEST_TIMEOUT_MS, Shared, is_set, key_of};
use crate::support::api::{Api, ApiResponse, engagement, engagements};
use crate::support::node::PUBLISH_KEY;
use crate::support::wait::pass;
use engage::tools::history::record::{Event, Publish, Targets};

/// An attempt that takes longer is retried at another node.
const TRY_TIMEOUT: Duration = Duration::from_secs(2);
const BETWEEN_TRIES: Duration = Duration::from_millis(50);

/// The number of earlier publishes that a publisher remembers in order to repeat or withdraw them.
const REMEMBERED_MAX: usize = 64;

const STEPS_MAX: u64 = 5;

/// A publish that can be repeated.
#[derive(Clone)]
struct PastPublish {
    user: String,
    id: String,
    body: Value,
    targets: Targets,
}

pub(super) struct Publisher {
    number: usize,
    count: u64,
    shared: Shared,
    rng: StdRng,
    /// One HTTP client per node, created on first use.
    apis: BTreeMap<String, Api>,
    past: Vec<PastPublish>,
}

impl Publisher {
    pub(super) fn new(number: usize, shared: Shared, seed: u64) -> Publisher {
        Publisher { number, count: 0, shared, rng: StdRng::seed_from_u64(seed), apis: BTreeMap::new(), past: Vec::new() }
    }

    /// Publishes until the load tells publishers to stop.
    pub(super) async fn run(mut self) {
        while !is_set(&self.shared.signals.stop_publishing) {
            let earlier = (!self.past.is_empty()).then(|| self.rng.random_range(0..self.past.len()));
            match (self.rng.random_range(0..100), earlier) {
                (0..5, Some(earlier)) => self.publish(self.past[earlier].clone()).await,
                (5..8, Some(earlier)) => self.publish_conflicting(self.past[earlier].clone()).await,
                (8..10, Some(earlier)) => {
                    let past = self.past.swap_remove(earlier);
                    self.withdraw(past).await;
                }
                _ => self.publish_new().await,
            }
            pass(Duration::from_millis(self.shared.size.pause_ms)).await;
        }
    }

    async fn publish_new(&mut self) {
        self.count += 1;
        let user = format!("user-{}", self.rng.random_range(0..self.shared.size.users));
        let id = format!("p{}-{}", self.number, self.count);
        let targets = if self.rng.random_bool(0.3) { Targets::All } else { Targets::Active };
        let body = json!({
            "id": id,
            "payload": {"for": user, "named": id},
            "steps": self.rng.random_range(1..=STEPS_MAX),
            "priority": self.rng.random_range(-1..=1),
            "targets": targets,
        });
        let past = PastPublish { user, id, body, targets };
        if self.past.len() == REMEMBERED_MAX {
            self.past.remove(0);
        }
        self.past.push(past.clone());
        self.publish(past).await;
    }

    /// Publishes different content under the same key. It must not replace the original.
    async fn publish_conflicting(&mut self, mut past: PastPublish) {
        past.body["payload"]["named"] = json!("something else");
        self.publish(past).await;
    }

    async fn publish(&mut self, past: PastPublish) {
        let call = self.shared.history.next_call();
        let PastPublish { user, id, body, targets } = past;
        let payload = body["payload"].clone();
        let user_of_call = user.clone();
        self.shared.history.note(Event::Publish(Publish { call, user: user_of_call, id, targets, payload, ..Publish::default() }));
        let path = engagements(&user);
        let response = self.call(call, |api| api.request(Method::POST, &path).json(&body)).await;
        let Some(response) = response else { return };
        let (status, body) = (response.status, response.json());
        assert!(matches!(status, 200 | 201 | 409), "unexpected response to a publish: {response:?}");
        let key = (status != 409).then(|| key_of(&user, &body));
        let state = body["state"].as_str().map(str::to_owned);
        let (step, closes_at) = (body["step"].as_u64(), body["closes_at"].as_u64());
        self.shared.history.note(Event::Published { call, status, key, state, step, closes_at });
    }

    async fn withdraw(&mut self, past: PastPublish) {
        let call = self.shared.history.next_call();
        let PastPublish { user, id, .. } = past;
        self.shared.history.note(Event::TakeBack { call, user: user.clone(), id: id.clone() });
        let path = engagement(&user, &id);
        let response = self.call(call, |api| api.request(Method::DELETE, &path)).await;
        if let Some(response) = response.filter(|response| response.status == 200) {
            let state = response.json()["state"].as_str().expect("a state").to_owned();
            self.shared.history.note(Event::Withdrawn { call, user, id, state });
        }
    }

    /// Tries the nodes in turn until one gives a final response. The call fails once `request_timeout` has passed and
    /// every node has failed it since, so a node that is down or cut off cannot use up the time of the healthy ones.
    async fn call(&mut self, call: u64, request: impl Fn(&Api) -> RequestBuilder) -> Option<ApiResponse> {
        let deadline = clock::monotonic() + Duration::from_millis(REQUEST_TIMEOUT_MS);
        let mut failed_late = BTreeSet::new();
        let mut turn = self.rng.random_range(0..1_000);
        loop {
            let nodes = self.shared.roster.all();
            let (node, address) = &nodes[turn % nodes.len()];
            let api = self.apis.entry(node.clone()).or_insert_with(|| Api::at(address, Some(PUBLISH_KEY)));
            let why = match api.try_send(request(api).timeout(TRY_TIMEOUT)).await {
                Ok(response) if matches!(response.status, 408 | 429 | 503 | 507) => {
                    format!("{node}: {} {}", response.status, response.text)
                }
                Ok(response) => return Some(response),
                Err(error) => format!("{node}: {error}"),
            };
            if clock::monotonic() > deadline {
                failed_late.insert(node.clone());
            }
            if nodes.iter().all(|(name, _)| failed_late.contains(name)) {
                self.shared.history.note(Event::GaveUp { call, why });
                return None;
            }
            self.shared.history.note(Event::Unanswered { call, why });
            turn += 1;
            pass(BETWEEN_TRIES).await;
        }
    }
}
