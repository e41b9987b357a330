//! Runs a campaign for visitors. Each visitor settles it, replays it for a while, and then signs in as a user.
//! None of that user's devices may be offered the campaign (G15), and the visitor's token may not ack for the user.
//!
//! The checker orders a campaign's offers by ledger time, which differs between shards. All offers must therefore
//! precede the merge: the campaign lists only visitors, users do not request it, and a sign-in uses a new device ID.

use std::rc::Rc;

use engage::tools::history::record::{Event, OnRequest, is_settled};
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};
use serde_json::{Value, json};
use tokio::task::JoinHandle;

use crate::clients::device::Device;
use crate::clients::record::text;
use crate::context::{Context, sleep_ms};
use crate::coverage;
use crate::network::client_net::Request;
use crate::plan::stream;
use crate::workloads::caller::{Caller, get, parse_json};
use crate::workloads::campaigns::campaign_path;

pub const ID: &str = "campaign-visitors";
const VISITORS_MAX: usize = 2;
const POLL_INTERVAL_MS: u64 = 1_000;
/// How long a visitor stays after settling the campaign.
const STAY_MS: std::ops::Range<u64> = 0..8_000;
/// How many polls a sign-in gets to merge the visitor, before the API does it.
const SIGN_IN_POLLS_MAX: usize = 6;

/// Starts the visitors in sequence, each for a different user. The task ends when they are merged.
pub fn start(context: &Context, seed: u64) -> JoinHandle<()> {
    let mut rng = stream(seed, "visitors");
    let caller = Caller::new(context.clone(), StdRng::seed_from_u64(rng.random()));
    let mut workload = Workload { context: context.clone(), caller, rng };
    tokio::task::spawn_local(async move {
        workload.run().await;
    })
}

/// A method that returns `Option` returns `None` to end the workload, after it has reported any violation.
struct Workload {
    context: Context,
    caller: Caller,
    rng: StdRng,
}

impl Workload {
    async fn run(&mut self) -> Option<()> {
        let payload = json!({"campaign": ID});
        self.context.record(Event::Requestable { campaign: ID.to_owned(), on_request: OnRequest::Repeat, automatic: true });
        self.context.record(Event::Campaign { id: ID.to_owned(), payload: payload.clone() });
        let engagement = json!({"payload": payload, "steps": self.rng.random_range(1..=2)});
        let body = json!({"audience": "listed", "visitors": true, "on_request": "repeat", "engagement": engagement});
        self.send("PUT", campaign_path(ID), body).await?;
        // The first user requests the most, and a merge would relax G11 for that user.
        for user in self.context.users().into_iter().skip(1).take(VISITORS_MAX) {
            let (visitor, token) = self.create_visitor().await?;
            self.context.record(Event::Merge { user: user.clone(), from: visitor.clone() });
            self.visit(&visitor, &token).await?;
            self.sign_in(&user, &visitor, token.clone()).await?;
            self.ack_for_user(&user, &token).await;
        }
        Some(())
    }

    async fn send(&mut self, method: &'static str, path: String, body: Value) -> Option<()> {
        self.caller.retry_until_success(&Request { method, path, body: Some(body) }).await.then_some(())
    }

    /// Returns a new visitor's ID and token, or `None` after the active phase.
    async fn create_visitor(&mut self) -> Option<(String, String)> {
        let request = Request { method: "POST", path: "/v1/visitors".to_owned(), body: None };
        while self.context.is_active() {
            let Some(response) = self.caller.read(&request).await else { continue };
            let body = parse_json(&response);
            if response.status != 200 {
                self.context.report_violation(format!("{} returned {} {body}", request.path, response.status));
                break;
            }
            coverage::count("visitor_created");
            return Some((text(&body, "user").to_owned(), text(&body, "token").to_owned()));
        }
        None
    }

    /// Runs the visitor's device until some time after the first delivery has settled. A replay may still be open.
    async fn visit(&mut self, visitor: &str, token: &str) -> Option<()> {
        self.send("POST", format!("{}/users", campaign_path(ID)), json!({"users": [visitor]})).await?;
        let mut device = Device::new(self.context.clone(), visitor.to_owned(), "anonymous".to_owned(), self.rng.random());
        device.visitor_token = Some(token.to_owned());
        let has_left = Rc::clone(&device.has_left);
        let task = tokio::task::spawn_local(device.run());
        let has_settled = |body: Value| is_settled(text(&body, "state")) || body["deliveries"].is_array();
        while !self.poll_delivery(visitor).await.is_some_and(has_settled) {
            if self.context.is_past_deadline() {
                self.context.report_violation(format!("{visitor} did not settle campaign {ID} in time"));
                return None;
            }
        }
        if self.context.is_active() {
            sleep_ms(self.rng.random_range(STAY_MS)).await;
        }
        has_left.set(true);
        task.await.expect("a device does not panic");
        Some(())
    }

    /// Starts a device whose hello merges the visitor. A hello gives up during faults, so the API repeats the merge.
    async fn sign_in(&mut self, user: &str, visitor: &str, token: String) -> Option<()> {
        self.context.requests().abandon(user, ID);
        let mut device = Device::new(self.context.clone(), user.to_owned(), "signed-in".to_owned(), self.rng.random());
        device.merged_token = Some(token);
        tokio::task::spawn_local(device.run());
        for _ in 0..SIGN_IN_POLLS_MAX {
            if self.poll_delivery(user).await.is_some() {
                coverage::count("visitor_signed_in");
                break;
            }
        }
        self.send("POST", format!("/v1/users/{user}/merge"), json!({"from": visitor})).await
    }

    /// Posts an ack for another of the user's deliveries with the merged visitor's token. It must not be confirmed.
    async fn ack_for_user(&mut self, user: &str, token: &str) -> Option<()> {
        let list = parse_json(&self.caller.read(&get(&format!("/v1/users/{user}/engagements"))).await?);
        let delivery = list["deliveries"].as_array()?.iter().find(|delivery| delivery["id"] != ID)?;
        let ack = json!({"type": "ack", "id": delivery["id"], "window": delivery["window"], "step": 0});
        let body = json!({"token": token, "device": "anonymous", "messages": [ack]});
        let response = self.caller.read(&Request { method: "POST", path: "/v1/messages".to_owned(), body: Some(body) }).await?;
        let reply = &parse_json(&response)[0];
        coverage::add("merged_visitor_rejected", u64::from(reply["code"] == "unknown_delivery"));
        if reply["type"] == "confirm" {
            self.context.report_violation(format!("a merged visitor's token acked {} for {user}", delivery["id"]));
        }
        Some(())
    }

    /// Waits, and then returns a user's deliveries of the campaign, if there are any and they can be read.
    async fn poll_delivery(&mut self, user: &str) -> Option<Value> {
        sleep_ms(POLL_INTERVAL_MS).await;
        let response = self.caller.attempt(&get(&format!("/v1/users/{user}/engagements/{ID}"))).await.ok()?;
        (response.status == 200).then(|| parse_json(&response))
    }
}
