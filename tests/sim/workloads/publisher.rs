//! The publisher workload. It publishes new, duplicate and conflicting engagements, withdraws them, and reads their
//! status. Each operation runs in its own task, so that a slow one does not block the others.

use std::cell::{Cell, RefCell};
use std::rc::Rc;

use engage::tools::history::key::Key;
use engage::tools::history::record::{Event, is_settled};
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};
use serde_json::{Value, json};
use tokio::task::JoinHandle;

use crate::context::{Context, delivery_key, engagement_id, sleep_ms};
use crate::coverage;
use crate::network::client_net::Request;
use crate::population::random_duration_ms;
use crate::workloads::caller::{Caller, parse_json};
use crate::workloads::engagements::{self, Engagement};

/// The number of recent publishes that a publisher remembers.
const REMEMBERED_MAX: usize = 64;
/// The maximum number of concurrent operations per publisher.
const IN_FLIGHT_MAX: usize = 8;

/// An accepted engagement, with the window ID from the response.
#[derive(Clone)]
struct Accepted {
    engagement: Engagement,
    window: Option<String>,
}

#[derive(Clone)]
pub struct Publisher {
    context: Context,
    number: u32,
    in_flight: Rc<Cell<usize>>,
    accepted: Rc<RefCell<Vec<Accepted>>>,
}

/// Starts the publishers. Each task ends after the active phase, when its operations have finished.
pub fn start(context: &Context, seed: u64) -> Vec<JoinHandle<()>> {
    let mut rng = StdRng::seed_from_u64(seed);
    let publisher = |number| Publisher { context: context.clone(), number, in_flight: Rc::default(), accepted: Rc::default() };
    let publishers = 0..context.population().publishers;
    publishers.map(|number| tokio::task::spawn_local(publisher(number).run(StdRng::seed_from_u64(rng.random())))).collect()
}

impl Publisher {
    async fn run(self, mut rng: StdRng) {
        let every_ms = self.context.population().publish_every_ms;
        let mut count = 0;
        while self.context.is_active() {
            let pause_ms = random_duration_ms(&mut rng, every_ms);
            sleep_ms(pause_ms).await;
            if self.in_flight.get() < IN_FLIGHT_MAX && self.context.is_active() {
                count += 1;
                self.spawn_operation(count, &mut rng);
            }
        }
        while self.in_flight.get() > 0 {
            sleep_ms(20).await;
        }
    }

    /// Starts a random operation in a new task.
    fn spawn_operation(&self, count: u32, rng: &mut StdRng) {
        let mix = self.context.population().mix.clone();
        let caller_rng = StdRng::seed_from_u64(rng.random());
        let (publisher, mut caller) = (self.clone(), Caller::new(self.context.clone(), caller_rng));
        let in_flight = Rc::clone(&self.in_flight);
        let accepted = self.pick_accepted(rng);
        let choice: f64 = rng.random();
        let weights = [mix.duplicate, mix.conflict, mix.withdraw, mix.status, mix.notice, mix.many];
        let operation = weighted_index(choice, &weights);
        let generate = |rng: &mut StdRng| publisher.generate(count, rng);
        let (fresh, others) = (generate(rng), self.pick_users(rng));
        in_flight.set(in_flight.get() + 1);
        let task = async move {
            match (operation, accepted) {
                (Some(0), Some(accepted)) => publisher.publish(&mut caller, accepted.engagement).await,
                (Some(1), Some(accepted)) => publisher.publish(&mut caller, accepted.engagement.with_conflicting_payload()).await,
                (Some(2), Some(accepted)) => publisher.withdraw(&mut caller, &accepted.engagement).await,
                (Some(3), Some(accepted)) => publisher.read_status(&mut caller, accepted).await,
                (Some(4), _) => publisher.publish_notice(&mut caller, &fresh).await,
                (Some(5), _) => publisher.publish_many(&mut caller, &fresh, &others).await,
                _ => publisher.publish(&mut caller, fresh).await,
            }
            in_flight.set(in_flight.get() - 1);
        };
        drop(tokio::task::spawn_local(task));
    }

    fn generate(&self, count: u32, rng: &mut StdRng) -> Engagement {
        let mix = &self.context.population().mix;
        let id = engagement_id(self.number, count, rng.random_bool(mix.each_device));
        let users = self.context.users();
        let user = &users[rng.random_range(0..users.len())];
        engagements::draw(rng, mix, (user, &id), self.context.ledger_ms(user))
    }

    fn pick_users(&self, rng: &mut StdRng) -> Vec<String> {
        self.context.users().into_iter().filter(|_| rng.random_bool(0.5)).collect()
    }

    fn pick_accepted(&self, rng: &mut StdRng) -> Option<Accepted> {
        let accepted = self.accepted.borrow();
        (!accepted.is_empty()).then(|| accepted[rng.random_range(0..accepted.len())].clone())
    }

    fn remember(&self, accepted: Accepted) {
        let mut remembered = self.accepted.borrow_mut();
        remembered.retain(|other| (&other.engagement.user, &other.engagement.id) != (&accepted.engagement.user, &accepted.engagement.id));
        if remembered.len() == REMEMBERED_MAX {
            remembered.remove(0);
        }
        remembered.push(accepted);
    }

    async fn publish(&self, caller: &mut Caller, engagement: Engagement) {
        let call = self.context.history().next_call();
        self.context.record(Event::Publish(engagement.to_record(call)));
        let request = Request { method: "POST", path: engagement.publish_path(), body: Some(engagement.body.clone()) };
        let Some(response) = caller.call(call, &request).await else { return };
        self.record_response(call, &engagement, (response.status, &parse_json(&response)));
    }

    /// Records the response to a publish. Returns the delivery's window ID if it was accepted.
    fn record_response(&self, call: u64, engagement: &Engagement, (status, body): (u16, &Value)) -> Option<String> {
        match status {
            200 | 201 => {}
            409 => {
                coverage::count("different");
                self.context.record(Event::Published { call, status, key: None, state: None, step: None, closes_at: None });
                return None;
            }
            507 => {
                coverage::count("buffer_full");
                self.context.record(Event::Refused { call, code: body["code"].as_str().unwrap_or_default().to_owned() });
                return None;
            }
            // `not_before` is now too close to the end of the window. An earlier attempt may still have been accepted.
            400 if engagement.body["not_before"].is_u64() && body.to_string().contains("not_before") => {
                coverage::count("not_before_too_late");
                self.context.record(Event::Unanswered { call, why: "its not_before was refused".to_owned() });
                return None;
            }
            _ => {
                self.context.report_violation(format!("publish {call} of {engagement:?} returned {status} {body}"));
                return None;
            }
        }
        let key = Key::of(&engagement.user, body).unwrap_or_else(|| panic!("no key in {body}"));
        let window = key.window.clone();
        let (state, step, closes_at) = (body["state"].as_str().map(str::to_owned), body["step"].as_u64(), body["closes_at"].as_u64());
        self.context.record(Event::Published { call, status, key: Some(key), state, step, closes_at });
        coverage::count(if status == 201 { "created" } else { "duplicate" });
        if engagement.body["payload"]["named"] != "something else" {
            self.remember(Accepted { engagement: engagement.clone(), window: Some(window.clone()) });
        }
        Some(window)
    }

    /// Publishes to several users in one request, and retries the failed items individually.
    async fn publish_many(&self, caller: &mut Caller, engagement: &Engagement, users: &[String]) {
        if users.is_empty() {
            return;
        }
        let items: Vec<Engagement> = users.iter().map(|user| engagement.for_user(user)).collect();
        let calls: Vec<u64> = items.iter().map(|_| self.context.history().next_call()).collect();
        for (item, call) in items.iter().zip(&calls) {
            self.context.record(Event::Publish(item.to_record(*call)));
        }
        let with_user = |item: &Engagement| {
            let mut body = item.body.clone();
            body["user"] = json!(item.user);
            body
        };
        let body = json!({"items": items.iter().map(with_user).collect::<Vec<_>>()});
        coverage::count("many");
        let response = caller.attempt(&Request { method: "POST", path: "/v1/engagements".to_owned(), body: Some(body) }).await;
        let results = response.ok().filter(|response| response.status == 200).map(|response| parse_json(&response));
        for (index, (item, call)) in items.iter().zip(calls).enumerate() {
            let result = results.as_ref().map_or(&Value::Null, |results| &results["results"][index]);
            let status = match (result["status"].as_str(), result["code"].as_str()) {
                (Some("queued"), _) => 201,
                (Some("duplicate"), _) => 200,
                (_, Some("different_engagement")) => 409,
                (_, Some("buffer_full")) => 507,
                _ => 0,
            };
            if status > 0 {
                self.record_response(call, item, (status, result));
                continue;
            }
            self.context.record(Event::Unanswered { call, why: format!("in a call for many: {result}") });
            let request = Request { method: "POST", path: item.publish_path(), body: Some(item.body.clone()) };
            if let Some(response) = caller.call(call, &request).await {
                self.record_response(call, item, (response.status, &parse_json(&response)));
            }
        }
    }

    /// Withdraws an engagement. The publisher does not publish it again.
    async fn withdraw(&self, caller: &mut Caller, engagement: &Engagement) {
        self.accepted.borrow_mut().retain(|other| (&other.engagement.user, &other.engagement.id) != (&engagement.user, &engagement.id));
        let call = self.context.history().next_call();
        let (user, id) = (engagement.user.clone(), engagement.id.clone());
        self.context.record(Event::TakeBack { call, user: user.clone(), id: id.clone() });
        let request = Request { method: "DELETE", path: engagement.resource_path(), body: None };
        let Some(response) = caller.call(call, &request).await else { return };
        match response.status {
            200 => {
                let state = parse_json(&response)["state"].as_str().expect("the response has a state").to_owned();
                coverage::count("taken_back");
                self.context.record(Event::Withdrawn { call, user, id, state });
            }
            404 => coverage::count("take_back_unknown"),
            status => self.context.report_violation(format!("withdrawal {call} returned {status}")),
        }
    }

    /// Checks read-your-writes: an accepted engagement must be readable until its window closes. After a 404,
    /// publishing it again shows whether that window is still open.
    async fn read_status(&self, caller: &mut Caller, accepted: Accepted) {
        let request = Request { method: "GET", path: accepted.engagement.resource_path(), body: None };
        let Some(response) = caller.read(&request).await else { return };
        coverage::count("status");
        if response.status == 200 {
            let body = parse_json(&response);
            let key = delivery_key(&accepted.engagement.user, body["device"].as_str().unwrap_or_default(), &body);
            let state = body["state"].as_str().unwrap_or_default();
            if let Some(key) = key.filter(|key| is_settled(state) && key.device.is_none()) {
                self.context.record(Event::Last { key, state: state.to_owned() });
            }
            return;
        }
        if response.status != 404 {
            return self.context.report_violation(format!("{} returned {}", request.path, response.status));
        }
        let call = self.context.history().next_call();
        self.context.record(Event::Publish(accepted.engagement.to_record(call)));
        let publish = Request { method: "POST", path: accepted.engagement.publish_path(), body: Some(accepted.engagement.body.clone()) };
        let Some(response) = caller.call(call, &publish).await else { return };
        let window = self.record_response(call, &accepted.engagement, (response.status, &parse_json(&response)));
        if response.status == 200 && window == accepted.window {
            self.context
                .report_violation(format!("{} returned 404 between two publishes that both returned window {window:?}", request.path));
        }
    }

    /// Publishes a fire-and-forget notice, without retries.
    async fn publish_notice(&self, caller: &mut Caller, engagement: &Engagement) {
        let body = json!({"id": format!("{}-notice", engagement.id), "payload": {"flash": engagement.id}, "mode": "fire_and_forget", "targets": "all"});
        match caller.attempt(&Request { method: "POST", path: engagement.publish_path(), body: Some(body) }).await {
            Ok(response) if matches!(response.status, 202 | 429 | 503) => coverage::count("notice_published"),
            Ok(response) => self.context.report_violation(format!("a notice returned {} {}", response.status, parse_json(&response))),
            Err(_) => {}
        }
    }
}

/// Lays `weights` end to end from 0, and returns the index of the one that contains `number`.
fn weighted_index(number: f64, weights: &[f64]) -> Option<usize> {
    let mut end = 0.0;
    weights.iter().position(|weight| {
        end += weight;
        number < end
    })
}
