//! Creates campaigns for everyone, edits and pauses them, and ends, archives or deletes some. Users leave the audience
//! for a while. A campaign that is still running must have reached every user by the end of the run.

use engage::tools::history::record::Event;
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};
use serde_json::{Value, json};
use tokio::task::JoinHandle;

use crate::context::{Context, sleep_ms};
use crate::coverage;
use crate::network::client_net::{Request, Response};
use crate::workloads::archives;
use crate::workloads::caller::{Caller, is_retryable, parse_json};

const ID_PREFIX: &str = "campaign-";
const CAMPAIGNS_MAX: u32 = 2;
const CHANGES_MAX: u32 = 4;
/// The delay between two changes to a campaign.
const BETWEEN_CHANGES_MS: std::ops::Range<u64> = 500..6_000;
/// The delay between two attempts.
const RETRY_DELAY_MS: std::ops::Range<u64> = 50..1_000;

struct Workload {
    context: Context,
    caller: Caller,
    rng: StdRng,
    /// Whether an attempt had an unknown result. It may still take effect, even after later requests.
    has_unknown_result: bool,
}

/// Starts a task that runs a few campaigns in sequence. It ends after the active phase.
pub fn start(context: &Context, seed: u64) -> JoinHandle<()> {
    let mut rng = StdRng::seed_from_u64(seed);
    let caller = Caller::new(context.clone(), StdRng::seed_from_u64(rng.random()));
    let mut workload = Workload { context: context.clone(), caller, rng, has_unknown_result: false };
    tokio::task::spawn_local(async move {
        for number in 1..=workload.rng.random_range(0..=CAMPAIGNS_MAX) {
            workload.run(&format!("{ID_PREFIX}{number}")).await;
        }
    })
}

/// Returns the API path of a campaign.
pub fn campaign_path(id: &str) -> String {
    format!("/v1/campaigns/{id}")
}

/// Builds a request that pauses or resumes a campaign.
pub fn pause(id: &str, is_paused: bool) -> Request {
    Request { method: "PATCH", path: campaign_path(id), body: Some(json!({"paused": is_paused})) }
}

/// Builds a request that ends a campaign and keeps its results.
pub fn end(id: &str) -> Request {
    Request { method: "PATCH", path: campaign_path(id), body: Some(json!({"ended": true})) }
}

/// Returns whether an engagement ID belongs to one of these campaigns.
pub fn is_campaign(id: &str) -> bool {
    id.starts_with(ID_PREFIX)
}

/// Returns an audience of all users, except those who have left and not yet returned. Each attribute is written only
/// once, so a delayed request cannot exclude a user again.
fn audience(id: &str) -> Value {
    json!({"match": {"$or": [{format!("left-{id}"): null}, {format!("returned-{id}"): true}]}})
}

impl Workload {
    /// Takes some users out of a new campaign's audience, while their offers are probably not yet acked.
    async fn exclude_temporarily(&mut self, id: &str) {
        let users: Vec<String> = self.context.users().into_iter().filter(|_| self.rng.random_bool(0.5)).collect();
        for (change, counter) in [("left", "audience_left"), ("returned", "audience_returned")] {
            for user in &users {
                let body = Some(json!({format!("{change}-{id}"): true}));
                self.send(Request { method: "PATCH", path: format!("/v1/users/{user}/attributes"), body }, counter).await;
            }
            sleep_ms(self.rng.random_range(RETRY_DELAY_MS)).await;
        }
    }

    async fn run(&mut self, id: &str) {
        self.has_unknown_result = false;
        let steps = self.rng.random_range(1..=3);
        for edit in 0..=self.rng.random_range(0..=CHANGES_MAX) {
            sleep_ms(self.rng.random_range(BETWEEN_CHANGES_MS)).await;
            if !self.context.is_active() {
                return;
            }
            if edit > 0 && self.rng.random_bool(0.3) {
                self.send(pause(id, true), "campaign_paused").await;
                sleep_ms(self.rng.random_range(BETWEEN_CHANGES_MS)).await;
                self.send(pause(id, false), "campaign_resumed").await;
                continue;
            }
            let payload = json!({"campaign": id, "edit": edit});
            self.context.record(Event::Campaign { id: id.to_owned(), payload: payload.clone() });
            let body = json!({"audience": audience(id), "engagement": {"payload": payload, "steps": steps}});
            let put = Request { method: "PUT", path: campaign_path(id), body: Some(body) };
            self.send(put, if edit == 0 { "campaign_made" } else { "campaign_edited" }).await;
            if edit == 0 {
                self.exclude_temporarily(id).await;
            }
        }
        if self.rng.random_bool(0.3) {
            sleep_ms(self.rng.random_range(BETWEEN_CHANGES_MS)).await;
            self.context.record(Event::EndCampaign { id: id.to_owned() });
            self.send(end(id), "campaign_ended").await;
        }
        if self.context.archives().is_enabled && self.rng.random_bool(0.7) {
            sleep_ms(self.rng.random_range(BETWEEN_CHANGES_MS)).await;
            archives::archive(&self.context, &mut self.caller, id).await;
        }
        // A delayed PUT that arrives after the DELETE would create a new campaign with the same ID.
        if !self.has_unknown_result && self.rng.random_bool(0.3) {
            self.context.archives().remove(id);
            self.context.record(Event::DeleteCampaign { id: id.to_owned() });
            self.send(Request { method: "DELETE", path: campaign_path(id), body: None }, "campaign_taken_back").await;
        }
    }

    /// Retries a request until it gets a final response. Increments `counter` on success.
    async fn send(&mut self, request: Request, counter: &str) {
        loop {
            match self.caller.attempt(&request).await {
                Ok(response) if matches!(response.status, 200 | 201) => return coverage::count(counter),
                Ok(response) if response.status == 404 && self.may_be_removed(&request) => return coverage::count(counter),
                Ok(response) if !is_retryable(response.status) => {
                    return self.context.report_violation(describe_rejection(&request, &response));
                }
                _ => self.has_unknown_result = true,
            }
            if self.context.is_past_deadline() {
                return self.context.report_violation(format!("{} {} did not succeed in time", request.method, request.path));
            }
            sleep_ms(self.rng.random_range(RETRY_DELAY_MS)).await;
        }
    }

    /// An earlier attempt may have deleted the campaign, and a full response store then removes it immediately.
    fn may_be_removed(&self, request: &Request) -> bool {
        request.method == "DELETE" && self.has_unknown_result && self.context.has_small_response_store()
    }
}

fn describe_rejection(request: &Request, response: &Response) -> String {
    let body: Value = parse_json(response);
    format!("{} {} returned {} {body}", request.method, request.path, response.status)
}
