//! The liveness checks at the end of a run. All faults are healed, and users stay connected and complete every offer.
//! Every accepted delivery must settle within a time limit, unless it exists only through an abandoned request. The
//! ledgers must free the user state of deleted and archived campaigns. Then the outcome feed, the campaign totals and
//! the responses are read into the history for the checker.

use std::collections::{BTreeMap, BTreeSet};

use engage::tools::history::key::Key;
use engage::tools::history::record::{Event, is_settled};
use rand::SeedableRng;
use rand::rngs::StdRng;
use serde_json::Value;

use crate::clients::record::{number, text};
use crate::context::{Context, Phase, is_for_each_device, sleep_ms};
use crate::coverage;
use crate::workloads::archives;
use crate::workloads::caller::{Caller, get, parse_json, parse_json_lines};
use crate::workloads::campaigns;
use crate::workloads::experiment;
use crate::workloads::export;
use crate::workloads::visitors;
use crate::workloads::webhook;

/// Every request must get a response within this virtual time after the faults end.
const RESPONSE_TIMEOUT_MS: u64 = 60_000;
/// The time limit for all deliveries to settle. It is well above the longest custom window.
const SETTLE_TIMEOUT_MS: u64 = 120_000;
const POLL_INTERVAL_MS: u64 = 250;
/// The number of deliveries that are queried per poll. Most are seen to settle without a query.
const QUERIES_PER_POLL: usize = 8;
/// The page size for the outcome feed.
const PAGE_SIZE: usize = 500;

/// The failures that the history does not show.
#[derive(Debug, Default)]
pub struct Findings {
    /// Accepted deliveries that did not settle.
    pub unsettled: Vec<String>,
    /// The violations that the workloads reported.
    pub violations: Vec<String>,
}

/// The optional checks at the end of a run.
#[derive(Clone, Copy, Debug)]
pub struct Checks {
    /// Read the outcome feed. The checker needs all of it, so this is off if the feed may have evicted outcomes.
    pub feed: bool,
    pub webhook: bool,
    /// Require deleted campaigns to stay readable. This is off if the response store may be full, which removes them.
    pub deleted_campaigns: bool,
}

/// Waits for the workloads to finish, and then runs the checks. Must be called after all faults are healed.
pub async fn run(context: &Context, workloads: Vec<tokio::task::JoinHandle<()>>, seed: u64, checks: Checks) -> Findings {
    context.enter(Phase::Settling);
    context.set_deadline(context.now_us() + RESPONSE_TIMEOUT_MS * 1_000);
    for workload in workloads {
        workload.await.expect("a workload panicked");
    }
    let caller = Caller::new(context.clone(), StdRng::seed_from_u64(seed));
    let mut inspector = Inspector {
        context: context.clone(),
        caller,
        open: BTreeSet::new(),
        settled: BTreeSet::new(),
        abandoned: BTreeSet::new(),
        campaigns: BTreeSet::new(),
        unlisted: BTreeSet::new(),
        keeps_deleted: checks.deleted_campaigns,
        triggers: Triggers::default(),
        history_position: 0,
    };
    let unsettled = inspector.wait_until_settled().await;
    // Stop the users first. A device that connected later could complete deliveries that the reads below have missed.
    context.enter(Phase::Finished);
    wait_until_freed(context).await;
    inspector.record_abandoned().await;
    archives::check_results(context, &mut inspector.caller).await;
    if checks.feed {
        inspector.read_feed().await;
    }
    inspector.record_campaign_totals().await;
    for id in &inspector.campaigns {
        export::require(context, &mut inspector.caller, id).await;
    }
    if checks.webhook {
        inspector.wait_for_webhook().await;
    }
    Findings { unsettled, violations: context.violations() }
}

/// Waits until no replica holds user state of a deleted or archived campaign.
async fn wait_until_freed(context: &Context) {
    let deadline_us = context.now_us() + SETTLE_TIMEOUT_MS * 1_000;
    loop {
        match context.unfreed().take() {
            Some(unfreed) if unfreed.is_empty() || context.now_us() > deadline_us => {
                return unfreed.into_iter().for_each(|text| context.report_violation(text));
            }
            _ => sleep_ms(POLL_INTERVAL_MS).await,
        }
    }
}

/// The triggers in the history, and the events that were sent for them.
#[derive(Default)]
struct Triggers {
    /// By campaign ID.
    counts: BTreeMap<String, usize>,
    /// The IDs of the matching events, by campaign and user.
    events: BTreeMap<(String, String), BTreeSet<String>>,
}

impl Triggers {
    fn observe(&mut self, what: &Event) {
        match what {
            Event::Trigger { campaign, count } => {
                self.counts.insert(campaign.clone(), *count);
            }
            Event::Track { campaign, user, id, matches: true } => {
                self.events.entry((campaign.clone(), user.clone())).or_default().insert(id.clone());
            }
            _ => {}
        }
    }

    /// Returns whether the campaign has a trigger whose count the user has not reached.
    fn is_waiting(&self, campaign: &str, user: &str) -> bool {
        let sent = self.events.get(&(campaign.to_owned(), user.to_owned())).map_or(0, BTreeSet::len);
        self.counts.get(campaign).is_some_and(|count| sent < *count)
    }
}

struct Inspector {
    context: Context,
    caller: Caller,
    /// Accepted deliveries that are not yet known to be settled.
    open: BTreeSet<Key>,
    settled: BTreeSet<Key>,
    /// Deliveries that may stay open, because they wait for the next request.
    abandoned: BTreeSet<Key>,
    /// The campaigns that were or may have been created.
    campaigns: BTreeSet<String>,
    /// Each campaign ID with a user who was removed from its list.
    unlisted: BTreeSet<(String, String)>,
    keeps_deleted: bool,
    triggers: Triggers,
    /// The position up to which the history has been scanned.
    history_position: usize,
}

impl Inspector {
    /// Waits until everything has settled. After a timeout, returns a description of each unsettled item.
    async fn wait_until_settled(&mut self) -> Vec<String> {
        let deadline_us = self.context.now_us() + SETTLE_TIMEOUT_MS * 1_000;
        loop {
            self.scan_history();
            let is_timed_out = self.context.now_us() > deadline_us;
            let mut unsettled = self.users_with_buffered_deliveries().await;
            unsettled.extend(self.unfinished_campaigns().await);
            unsettled.extend(self.query_open(if is_timed_out { usize::MAX } else { QUERIES_PER_POLL }).await);
            // A device may have connected during these requests.
            self.scan_history();
            if is_timed_out || (unsettled.is_empty() && self.open.is_empty()) {
                return unsettled;
            }
            sleep_ms(POLL_INTERVAL_MS).await;
        }
    }

    /// Scans the new history entries for accepted and settled deliveries, campaigns and triggers.
    fn scan_history(&mut self) {
        let (open, settled, campaigns, triggers) = (&mut self.open, &mut self.settled, &mut self.campaigns, &mut self.triggers);
        self.history_position = self.context.history().since(self.history_position, |entry| match &entry.what {
            Event::Published { status: 200 | 201, key: Some(key), .. } => drop(open.insert(key.clone())),
            Event::Offer { key, .. } if key.device.is_some() => drop(open.insert(key.clone())),
            Event::Campaign { id, .. } => drop(campaigns.insert(id.clone())),
            Event::Unlisted { campaign, user } => drop(self.unlisted.insert((campaign.clone(), user.clone()))),
            Event::DeleteCampaign { id } if !self.keeps_deleted => drop(campaigns.remove(id)),
            Event::Confirm { key, state, .. } | Event::Last { key, state } if is_settled(state) => drop(settled.insert(key.clone())),
            what => triggers.observe(what),
        });
        open.retain(|key| !settled.contains(key));
    }

    /// Describes the users who still have buffered deliveries.
    async fn users_with_buffered_deliveries(&mut self) -> Vec<String> {
        let mut unsettled = Vec::new();
        for user in self.context.users() {
            let path = format!("/v1/users/{user}");
            let Some(response) = self.caller.read(&get(&path)).await else {
                unsettled.push(format!("{path} could not be read"));
                continue;
            };
            match response.status {
                404 => {}
                200 => {
                    let buffered = parse_json(&response)["buffered"]["deliveries"].as_u64();
                    if buffered != Some(0) {
                        unsettled.push(format!("{user} has {buffered:?} deliveries buffered"));
                    }
                }
                status => self.context.report_violation(format!("{path} returned {status}")),
            }
        }
        unsettled
    }

    /// Describes the users who have not yet settled each campaign. An ended campaign may have no delivery for a user.
    async fn unfinished_campaigns(&mut self) -> Vec<String> {
        let mut unsettled = Vec::new();
        for id in self.campaigns.clone() {
            let campaign = self.caller.read(&get(&campaigns::campaign_path(&id))).await.map(|response| parse_json(&response));
            let state = campaign.as_ref().map(|campaign| campaign["state"].clone());
            let is_ended = state.as_ref().is_some_and(|state| state == "ended");
            if !is_ended && campaign.is_some_and(|campaign| campaign["blocked_by"] == "storage") {
                // The campaign must resume if the store has space again. Otherwise it would stay blocked forever.
                if self.is_store_at_limit().await {
                    coverage::count("blocked_campaign_ended");
                    self.context.record(Event::EndCampaign { id: id.clone() });
                    self.caller.read(&campaigns::end(&id)).await;
                }
                unsettled.push(format!("campaign {id} is blocked by the response store"));
                continue;
            }
            if !is_ended && state.as_ref().is_none_or(|state| state != "running") {
                // A delayed pause request may have arrived after the resume.
                self.caller.read(&campaigns::pause(&id, false)).await;
                unsettled.push(format!("campaign {id} is {state:?}"));
                continue;
            }
            for user in self.context.users() {
                let response = self.caller.read(&get(&format!("/v1/users/{user}/engagements/{id}"))).await;
                let Some(response) = response else {
                    unsettled.push(format!("campaign {id} could not be read for {user}"));
                    continue;
                };
                let body = if response.status == 404 { Value::Null } else { parse_json(&response) };
                let needs_request = self.context.requests().is_manual(&id) || self.triggers.is_waiting(&id, &user);
                // Only a request begins a second delivery.
                let is_only_requested = needs_request || body["deliveries"].is_array();
                let is_unheld = body["holders"].as_array().is_some_and(Vec::is_empty);
                match body["state"].as_str() {
                    None if is_ended || needs_request || id == visitors::ID => {}
                    None if self.unlisted.contains(&(id.clone(), user.clone())) => {}
                    Some(state) if is_settled(state) => {}
                    Some(_) if is_only_requested && is_unheld && self.context.requests().may_be_abandoned(&user, &id) => {
                        self.abandoned.extend(Key::of(&user, &body));
                    }
                    state => unsettled.push(format!("campaign {id} is {state:?} for {user}")),
                }
            }
        }
        unsettled
    }

    /// Records the states of the abandoned deliveries, so that the checker does not report them as lost.
    async fn record_abandoned(&mut self) {
        self.open = std::mem::take(&mut self.abandoned);
        coverage::add("abandoned_stayed_open", self.query_open(usize::MAX).await.len() as u64);
    }

    async fn is_store_at_limit(&mut self) -> bool {
        let Some(response) = self.caller.read(&get("/v1/campaigns")).await else { return false };
        let storage = &parse_json(&response)["storage"];
        number(storage, "bytes") >= number(storage, "max_bytes")
    }

    /// Records the totals of each campaign.
    async fn record_campaign_totals(&mut self) {
        for id in self.campaigns.clone() {
            let Some(response) = self.caller.read(&get(&campaigns::campaign_path(&id))).await else {
                self.context.report_violation(format!("campaign {id} could not be read"));
                continue;
            };
            let totals = parse_json(&response)["totals"].clone();
            let totals = totals.as_object().into_iter().flatten().filter_map(|(name, count)| Some((name.clone(), count.as_u64()?)));
            self.context.record(Event::Counted { id, totals: totals.collect() });
        }
    }

    /// Queries up to `count` open deliveries, and describes those that are unsettled.
    ///
    /// The final poll passes `usize::MAX` and also records the unsettled states, so that the checker does not report a
    /// waiting delivery as lost.
    async fn query_open(&mut self, count: usize) -> Vec<String> {
        let keys: Vec<Key> = self.open.iter().take(count).cloned().collect();
        let (mut unsettled, is_last) = (Vec::new(), count == usize::MAX);
        for key in keys {
            let path = format!("/v1/users/{}/engagements/{}", key.user, key.id);
            let Some(response) = self.caller.read(&get(&path)).await else {
                unsettled.push(format!("{key} could not be read"));
                continue;
            };
            // A delivery is dropped when its window closes. After that, only the feed has its outcome.
            let body = if response.status == 404 { Value::Null } else { parse_json(&response) };
            let states = delivery_states(&key, &body);
            let are_settled = states.iter().all(|(_, state)| is_settled(state));
            if are_settled || is_last {
                states.iter().for_each(|(key, state)| self.context.record(Event::Last { key: key.clone(), state: state.clone() }));
            }
            if are_settled {
                self.open.remove(&key);
                self.settled.insert(key);
            } else {
                unsettled.push(format!("{key}: {states:?}"));
            }
        }
        unsettled
    }

    /// Waits until the webhook has delivered the whole feed.
    async fn wait_for_webhook(&mut self) {
        let deadline_us = self.context.now_us() + SETTLE_TIMEOUT_MS * 1_000;
        // Saving the webhook again resets its backoff, which can grow to an hour.
        let mut request = webhook::put();
        loop {
            let behind = self.caller.read(&request).await.and_then(|response| parse_json(&response)["behind"].as_u64());
            if behind == Some(0) {
                return;
            }
            if self.context.now_us() > deadline_us {
                return self.context.report_violation(format!("the webhook is {behind:?} outcomes behind"));
            }
            request = get(&format!("/v1/webhooks/{}", webhook::NAME));
            sleep_ms(POLL_INTERVAL_MS).await;
        }
    }

    /// Records the whole outcome feed.
    async fn read_feed(&mut self) {
        let mut after = String::new();
        loop {
            let path = format!("/v1/outcomes?limit={PAGE_SIZE}{after}");
            let Some(response) = self.caller.read(&get(&path)).await else {
                return self.context.report_violation("the outcome feed could not be read".to_owned());
            };
            if response.status != 200 {
                return self.context.report_violation(format!("the outcome feed returned {}", response.status));
            }
            let lines = parse_json_lines(&response.body);
            let Some(last) = lines.last() else { return };
            after = format!("&after={}", encode(text(last, "cursor")));
            for line in lines.iter().filter(|line| line["id"] != experiment::ID) {
                self.record_outcome(line);
            }
        }
    }

    fn record_outcome(&self, line: &Value) {
        let Some(user) = line["user"].as_str() else { return coverage::count("anonymous_outcome") };
        // A notice has no window.
        let Some(key) = Key::of(user, line) else { return coverage::count("notice_outcome") };
        let device = line["device"].as_str().filter(|_| is_for_each_device(&key.id));
        let key = device.map_or(key.clone(), |device| key.on(device));
        let outcome = text(line, "outcome").to_owned();
        let state = is_settled(&outcome).then(|| outcome.clone());
        let (reason, cursor) = (line["reason"].as_str().map(str::to_owned), text(line, "cursor").to_owned());
        self.context.record(Event::Outcome { key, outcome, state, cursor, reason, at: line["at"].as_u64() });
    }
}

/// Returns the states of a key's deliveries: one for user scope, one per device for device scope, and none after the
/// window has closed.
fn delivery_states(key: &Key, body: &Value) -> Vec<(Key, String)> {
    let listed = body["deliveries"].as_array();
    let all = listed.map_or_else(|| vec![body], |listed| listed.iter().collect());
    let in_window = all.into_iter().filter(|delivery| delivery["window"] == key.window.as_str());
    let is_per_device = is_for_each_device(&key.id);
    let states = in_window.filter_map(|delivery| {
        let state = delivery["state"].as_str()?.to_owned();
        match delivery["device"].as_str() {
            Some(device) if is_per_device => Some((key.clone().on(device), state)),
            // An unsettled entry without a device only shows what a new device would get.
            None if is_per_device && !is_settled(&state) => None,
            _ => Some((key.clone(), state)),
        }
    });
    states.collect()
}

/// Percent-encodes a query parameter.
fn encode(text: &str) -> String {
    let encode_byte = |byte: u8| if byte.is_ascii_alphanumeric() { char::from(byte).to_string() } else { format!("%{byte:02X}") };
    text.bytes().map(encode_byte).collect()
}
