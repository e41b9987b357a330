//! Runs two campaigns of one group that users request, from their devices and from links. The campaigns are edited and
//! paused meanwhile, and sometimes ended or archived. Other workloads let users request their campaigns too.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};

use engage::tools::history::record::{Event, OnRequest};
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};
use serde_json::{Value, json};
use tokio::task::JoinHandle;

use crate::clients::device::{Device, Link};
use crate::context::{Context, sleep_ms, user_name};
use crate::coverage;
use crate::network::client_net::Request;
use crate::plan::fault::{Fault, TimedFault};
use crate::plan::{Plan, stream};
use crate::workloads::archives;
use crate::workloads::caller::{Caller, parse_json};
use crate::workloads::campaigns::{campaign_path, end, pause};

const CHANGES_MAX: u32 = 3;
const BETWEEN_CHANGES_MS: std::ops::Range<u64> = 2_000..10_000;
/// The time that the last requests get to arrive, so that none begins a delivery after the final checks.
const LAST_REQUESTS_MS: u64 = 3_000;
/// A request lapses after 10 minutes of absence. Clock jumps of half that total may cause it, together with clock skew.
const LAPSING_JUMPS_MS: i64 = 5 * 60_000;

/// The campaigns that users can request.
pub struct Requests {
    pub is_enabled: bool,
    /// Whether each campaign is automatic, by ID.
    campaigns: RefCell<BTreeMap<String, bool>>,
    /// The users and campaigns whose requesting device will not return.
    abandoned: RefCell<BTreeSet<(String, String)>>,
    may_lapse: bool,
}

impl Requests {
    pub fn new(plan: &Plan) -> Requests {
        let jump_ms = |timed: &TimedFault| if let Fault::ClockJump { by_ms, .. } = timed.fault { by_ms.abs() } else { 0 };
        Requests {
            is_enabled: plan.has_requests,
            campaigns: RefCell::default(),
            abandoned: RefCell::default(),
            may_lapse: plan.faults.iter().map(jump_ms).sum::<i64>() >= LAPSING_JUMPS_MS,
        }
    }

    pub fn ids(&self) -> Vec<String> {
        self.campaigns.borrow().keys().cloned().collect()
    }

    /// Returns whether a campaign is offered only on request.
    pub fn is_manual(&self, id: &str) -> bool {
        self.campaigns.borrow().get(id) == Some(&false)
    }

    /// Records that a device which may have requested the campaign has left permanently.
    pub fn abandon(&self, user: &str, id: &str) {
        self.abandoned.borrow_mut().insert((user.to_owned(), id.to_owned()));
    }

    /// Returns whether a user's request may have lost its device or lapsed.
    pub fn may_be_abandoned(&self, user: &str, id: &str) -> bool {
        self.may_lapse && self.campaigns.borrow().contains_key(id) || self.abandoned.borrow().contains(&(user.to_owned(), id.to_owned()))
    }
}

/// Lets users request the campaign that `body` will create, in runs that have requests.
pub fn allow(context: &Context, id: &str, on_request: OnRequest, body: &mut Value) {
    if context.requests().is_enabled {
        let automatic = body["automatic"] != false;
        body["on_request"] = json!(on_request);
        context.record(Event::Requestable { campaign: id.to_owned(), on_request, automatic });
        context.requests().campaigns.borrow_mut().insert(id.to_owned(), automatic);
    }
}

/// Starts the campaigns. The task ends shortly after the active phase.
pub fn start(context: &Context, plan: &Plan) -> JoinHandle<()> {
    let (context, mut rng) = (context.clone(), stream(plan.seed, "requested campaigns"));
    // An automatic campaign would reach the experiment's participants too.
    let automatic_chance = if plan.has_experiment { 0.0 } else { 0.5 };
    tokio::task::spawn_local(async move {
        let tasks = [("campaign-once", OnRequest::Once), ("campaign-repeat", OnRequest::Repeat)].map(|(id, on_request)| {
            let engagement = json!({"steps": rng.random_range(1..=2), "group": "requested", "spacing": "1s"});
            let mut body = json!({"audience": "everyone", "automatic": rng.random_bool(automatic_chance), "engagement": engagement});
            allow(&context, id, on_request, &mut body);
            let caller = Caller::new(context.clone(), StdRng::seed_from_u64(rng.random()));
            tokio::task::spawn_local(
                Publisher { context: context.clone(), caller, rng: StdRng::seed_from_u64(rng.random()), id, body }.run(),
            )
        });
        while context.is_active() {
            sleep_ms(100).await;
        }
        sleep_ms(LAST_REQUESTS_MS).await;
        for task in tasks {
            task.await.expect("a campaign's publisher does not panic");
        }
    })
}

/// Manages one campaign. A method that returns `Option<()>` returns `None` once it has failed the run.
struct Publisher {
    context: Context,
    caller: Caller,
    rng: StdRng,
    id: &'static str,
    body: Value,
}

impl Publisher {
    async fn run(mut self) -> Option<()> {
        self.put(0).await?;
        self.open_link().await?;
        for edit in 1..=self.rng.random_range(1..=CHANGES_MAX) {
            self.wait().await;
            if self.rng.random_bool(0.3) {
                self.send(pause(self.id, true)).await?;
                sleep_ms(self.rng.random_range(0..BETWEEN_CHANGES_MS.start)).await;
                self.send(pause(self.id, false)).await?;
            } else {
                self.put(edit).await?;
            }
        }
        if self.rng.random_bool(0.3) {
            self.wait().await;
            self.context.record(Event::EndCampaign { id: self.id.to_owned() });
            self.send(end(self.id)).await?;
            if self.context.archives().is_enabled {
                archives::archive(&self.context, &mut self.caller, self.id).await;
            }
        }
        Some(())
    }

    async fn wait(&mut self) {
        let until_us = self.context.now_us() + self.rng.random_range(BETWEEN_CHANGES_MS) * 1_000;
        while self.context.is_active() && self.context.now_us() < until_us {
            sleep_ms(100).await;
        }
    }

    async fn send(&mut self, request: Request) -> Option<()> {
        self.caller.retry_until_success(&request).await.then_some(())
    }

    async fn put(&mut self, edit: u32) -> Option<()> {
        let payload = json!({"campaign": self.id, "edit": edit});
        self.context.record(Event::Campaign { id: self.id.to_owned(), payload: payload.clone() });
        self.body["engagement"]["payload"] = payload;
        self.send(Request { method: "PUT", path: campaign_path(self.id), body: Some(self.body.clone()) }).await
    }

    /// Creates a link for one user, and starts a device that uses it.
    async fn open_link(&mut self) -> Option<()> {
        let user = user_name(self.rng.random_range(0..self.context.population().users));
        let body = Some(json!({"users": [user], "expires": "30d"}));
        let request = Request { method: "POST", path: format!("{}/links", campaign_path(self.id)), body };
        // The faults may outlast all attempts.
        let Some(response) = self.caller.read(&request).await else { return Some(()) };
        let body = parse_json(&response);
        let Some(token) = body["links"][0]["token"].as_str() else {
            self.context.report_violation(format!("{} returned {} {body}", request.path, response.status));
            return None;
        };
        let mut device = Device::new(self.context.clone(), user, format!("link-{}", self.id), self.rng.random());
        device.link = Some(Link { campaign: self.id.to_owned(), token: token.to_owned() });
        tokio::task::spawn_local(device.run());
        coverage::count("link_opened");
        Some(())
    }
}
