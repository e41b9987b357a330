//! Runs a triggered campaign, and sends each user's events through the faults.
//!
//! Every event is retried until it succeeds. Some are sent again deliberately, and some do not match the trigger.

use engage::tools::history::record::{Event, OnRequest};
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};
use serde_json::{Value, json};
use tokio::task::JoinHandle;

use crate::context::{Context, sleep_ms};
use crate::coverage;
use crate::network::client_net::Request;
use crate::plan::triggers::TriggerPlan;
use crate::workloads::caller::Caller;
use crate::workloads::campaigns::campaign_path;
use crate::workloads::requests;

const ID: &str = "campaign-triggered";
const EVENT: &str = "checkout";
/// An event matches if its total is higher.
const THRESHOLD: u64 = 50;
const BETWEEN_EVENTS_MS: std::ops::Range<u64> = 0..5_000;

/// Starts the campaign. The task ends when all planned events are confirmed.
pub fn start(context: &Context, plan: TriggerPlan, seed: u64) -> JoinHandle<()> {
    let (context, mut rng) = (context.clone(), StdRng::seed_from_u64(seed));
    tokio::task::spawn_local(async move {
        if !create(&context, &plan, &mut rng).await {
            return;
        }
        let mut tasks = Vec::new();
        for (user, events) in context.users().into_iter().zip(plan.events) {
            coverage::count(if events < plan.count { "trigger_one_short" } else { "trigger_reached" });
            let caller = Caller::new(context.clone(), StdRng::seed_from_u64(rng.random()));
            let sender = Sender { context: context.clone(), caller, rng: StdRng::seed_from_u64(rng.random()), user };
            tasks.push(tokio::task::spawn_local(sender.run(events)));
        }
        for task in tasks {
            task.await.expect("an event sender does not panic");
        }
    })
}

/// Creates the campaign. Returns false if the request failed.
async fn create(context: &Context, plan: &TriggerPlan, rng: &mut StdRng) -> bool {
    let payload = json!({"campaign": ID});
    context.record(Event::Campaign { id: ID.to_owned(), payload: payload.clone() });
    // Clock jumps cannot add up to this expiry.
    let trigger = json!({
        "event": EVENT, "match": {"total": {"$gt": THRESHOLD}}, "count": plan.count, "delay": format!("{}s", plan.delay_s), "expires": "30d",
    });
    let mut body =
        json!({"audience": "everyone", "trigger": trigger, "engagement": {"payload": payload, "steps": rng.random_range(1..=3)}});
    requests::allow(context, ID, OnRequest::Once, &mut body);
    let mut caller = Caller::new(context.clone(), StdRng::seed_from_u64(rng.random()));
    let is_created = caller.retry_until_success(&Request { method: "PUT", path: campaign_path(ID), body: Some(body) }).await;
    if is_created {
        context.record(Event::Trigger { campaign: ID.to_owned(), count: plan.count });
    }
    is_created
}

struct TrackedEvent {
    name: &'static str,
    id: String,
    total: u64,
}

impl TrackedEvent {
    /// All users have the same event IDs, because an ID is unique only per user.
    fn matching(number: usize) -> TrackedEvent {
        TrackedEvent { name: EVENT, id: format!("order-{number}"), total: THRESHOLD + 1 }
    }

    fn body(&self) -> Value {
        json!({"event": self.name, "id": self.id, "properties": {"total": self.total}})
    }
}

/// Sends the events of one user.
struct Sender {
    context: Context,
    caller: Caller,
    rng: StdRng,
    user: String,
}

impl Sender {
    async fn run(mut self, events: usize) {
        for number in 1..=events {
            if self.rng.random_bool(0.4) {
                let (name, total) = if self.rng.random_bool(0.7) { (EVENT, THRESHOLD) } else { ("refund", THRESHOLD + 1) };
                self.send(TrackedEvent { name, id: format!("other-{number}"), total }).await;
                coverage::count("event_unmatched");
            }
            self.send(TrackedEvent::matching(number)).await;
            if number == events || self.rng.random_bool(0.4) {
                let earlier = self.rng.random_range(1..=number);
                self.send(TrackedEvent::matching(earlier)).await;
                coverage::count("event_resent");
            }
        }
    }

    async fn send(&mut self, event: TrackedEvent) {
        if self.context.is_active() {
            sleep_ms(self.rng.random_range(BETWEEN_EVENTS_MS)).await;
        }
        let (campaign, user, matches) = (ID.to_owned(), self.user.clone(), event.name == EVENT && event.total > THRESHOLD);
        self.context.record(Event::Track { campaign: campaign.clone(), user: user.clone(), id: event.id.clone(), matches });
        let request = Request { method: "POST", path: format!("/v1/users/{user}/events"), body: Some(event.body()) };
        if !self.caller.attempt(&request).await.is_ok_and(|response| response.status == 200) {
            coverage::count("event_retried");
            if !self.caller.retry_until_success(&request).await {
                return;
            }
        }
        self.context.record(Event::Tracked { campaign, user, id: event.id });
    }
}
