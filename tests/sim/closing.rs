//! The end of a run: all faults are over, everybody stays and does all that he is offered. Within a bounded time everything that was accepted is settled; then the feed of
//! outcomes is read whole, at any node, and the state of every key is asked for.

use std::collections::{BTreeMap, BTreeSet};

use engage::history::key::Key;
use engage::history::record::{What, is_settled};
use rand::SeedableRng;
use rand::rngs::StdRng;
use serde_json::Value;

use crate::calls::{Caller, get, json_of, lines_of};
use crate::campaigner;
use crate::coverage;
use crate::crowd::{Crowd, Phase, is_for_each_device, pass_ms};
use crate::export;
use crate::overhear::{number, text};
use crate::receiver;

/// Within so long (virtual time) after the last fault, every call is answered.
const ANSWERED_MS: u64 = 60_000;
/// And within so long everything is settled: the longest own window, and then some.
const SETTLED_MS: u64 = 120_000;
const LOOK_MS: u64 = 250;
/// So many keys are asked for at each look: most settle by themselves.
const ASKED_MAX: usize = 8;
/// Lines of the feed at once.
const PAGE: usize = 500;

/// What is left of a run beside its history.
#[derive(Debug, Default)]
pub struct Left {
    /// What was accepted and did not settle.
    pub unsettled: Vec<String>,
    /// What the people found that no history shows.
    pub troubles: Vec<String>,
}

/// The optional checks at the end of a run.
#[derive(Clone, Copy, Debug)]
pub struct Checks {
    /// Read the outcome feed. The checker needs all of it, so this is off if the feed may have evicted outcomes.
    pub feed: bool,
    pub webhook: bool,
}

/// Brings the run to its end, when all faults are over; `publishers` are waited for, and what they still call.
pub async fn close(crowd: &Crowd, publishers: Vec<tokio::task::JoinHandle<()>>, seed: u64, checks: Checks) -> Left {
    crowd.enter(Phase::Attentive);
    crowd.fail_from(crowd.now_us() + ANSWERED_MS * 1_000);
    for publisher in publishers {
        publisher.await.expect("no publisher panics");
    }
    let caller = Caller::new(crowd.clone(), StdRng::seed_from_u64(seed));
    let mut closing = Closing {
        crowd: crowd.clone(),
        caller,
        open: BTreeSet::new(),
        settled: BTreeSet::new(),
        campaigns: BTreeSet::new(),
        triggers: Triggers::default(),
        place: 0,
    };
    let unsettled = closing.all_settle().await;
    if checks.feed {
        closing.read_feed().await;
    }
    closing.count_campaigns().await;
    for id in &closing.campaigns {
        export::require(crowd, &mut closing.caller, id).await;
    }
    // What anybody did now would be in no feed that was read.
    crowd.enter(Phase::Over);
    if checks.webhook {
        closing.webhook_has_all().await;
    }
    Left { unsettled, troubles: crowd.troubles() }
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
    fn observe(&mut self, what: &What) {
        match what {
            What::Trigger { campaign, count } => {
                self.counts.insert(campaign.clone(), *count);
            }
            What::Track { campaign, user, id, matches: true } => {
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

struct Closing {
    crowd: Crowd,
    caller: Caller,
    /// Accepted, and not known to be settled.
    open: BTreeSet<Key>,
    settled: BTreeSet<Key>,
    /// Campaigns that were made, or may have been.
    campaigns: BTreeSet<String>,
    triggers: Triggers,
    /// How far the history was looked at.
    place: usize,
}

impl Closing {
    /// Waits until all is settled; what is not.
    async fn all_settle(&mut self) -> Vec<String> {
        let until_us = self.crowd.now_us() + SETTLED_MS * 1_000;
        loop {
            self.look();
            let is_over = self.crowd.now_us() > until_us;
            let mut left = self.buffered().await;
            left.extend(self.campaigns_under_way().await);
            left.extend(self.ask_for(if is_over { usize::MAX } else { ASKED_MAX }).await);
            if is_over || (left.is_empty() && self.open.is_empty()) {
                return left;
            }
            pass_ms(LOOK_MS).await;
        }
    }

    /// Takes from the history what was accepted, and what somebody was told to be settled.
    fn look(&mut self) {
        let (open, settled, campaigns, triggers) = (&mut self.open, &mut self.settled, &mut self.campaigns, &mut self.triggers);
        self.place = self.crowd.history().since(self.place, |entry| match &entry.what {
            What::Published { status: 200 | 201, key: Some(key), .. } => drop(open.insert(key.clone())),
            What::Campaign { id, .. } => drop(campaigns.insert(id.clone())),
            What::Confirm { key, state, .. } | What::Last { key, state } if is_settled(state) => drop(settled.insert(key.clone())),
            what => triggers.observe(what),
        });
        open.retain(|key| !settled.contains(key));
    }

    /// The users for whom something waits.
    async fn buffered(&mut self) -> Vec<String> {
        let mut left = Vec::new();
        for user in self.crowd.users() {
            let path = format!("/v1/users/{user}");
            let Some(answer) = self.caller.read(&get(&path)).await else {
                left.push(format!("{path} has no answer"));
                continue;
            };
            match answer.status {
                404 => {}
                200 => {
                    let buffered = json_of(&answer)["buffered"]["deliveries"].as_u64();
                    if buffered != Some(0) {
                        left.push(format!("{user} has {buffered:?} deliveries buffered"));
                    }
                }
                status => self.crowd.trouble(format!("{path} was answered {status}")),
            }
        }
        left
    }

    /// Whom campaigns have still to reach, and who has not done them. What was taken back must be gone.
    async fn campaigns_under_way(&mut self) -> Vec<String> {
        let mut left = Vec::new();
        for id in self.campaigns.clone() {
            let campaign = self.caller.read(&get(&campaigner::path_of(&id))).await.map(|answer| json_of(&answer));
            let state = campaign.as_ref().map(|campaign| campaign["state"].clone());
            let is_over = state.as_ref().is_some_and(|state| state == "ended");
            if !is_over && campaign.is_some_and(|campaign| campaign["blocked_by"] == "storage") {
                // The campaign must resume if the store has space again. Otherwise it would stay blocked forever.
                if self.is_store_at_limit().await {
                    coverage::count("blocked_campaign_ended");
                    self.caller.read(&campaigner::end(&id)).await;
                }
                left.push(format!("campaign {id} is blocked by the response store"));
                continue;
            }
            if !is_over && state.as_ref().is_none_or(|state| state != "running") {
                // A pause that came late.
                self.caller.read(&campaigner::pause(&id, false)).await;
                left.push(format!("campaign {id} is {state:?}"));
                continue;
            }
            for user in self.crowd.users() {
                let answer = self.caller.read(&get(&format!("/v1/users/{user}/engagements/{id}"))).await;
                let state = answer.map(|answer| if answer.status == 404 { Value::Null } else { json_of(&answer)["state"].clone() });
                let is_done = match &state {
                    Some(Value::Null) => is_over || self.triggers.is_waiting(&id, &user),
                    Some(state) => state.as_str().is_some_and(is_settled),
                    None => false,
                };
                if !is_done {
                    left.push(format!("campaign {id} is {state:?} for {user}"));
                }
            }
        }
        left
    }

    async fn is_store_at_limit(&mut self) -> bool {
        let Some(answer) = self.caller.read(&get("/v1/campaigns")).await else { return false };
        let storage = &json_of(&answer)["storage"];
        number(storage, "bytes") >= number(storage, "max_bytes")
    }

    /// Notes what each campaign has come to.
    async fn count_campaigns(&mut self) {
        for id in self.campaigns.clone() {
            let Some(answer) = self.caller.read(&get(&campaigner::path_of(&id))).await else {
                self.crowd.trouble(format!("campaign {id} has no answer"));
                continue;
            };
            let totals = json_of(&answer)["totals"].clone();
            let totals = totals.as_object().into_iter().flatten().filter_map(|(word, count)| Some((word.clone(), count.as_u64()?)));
            self.crowd.note(What::Counted { id, totals: totals.collect() });
        }
    }

    /// Asks for so many of the keys that nobody was told of; those that are not settled. All of them are asked for at the end alone: what is open then is noted as that, so that
    /// what waits is not taken for lost.
    async fn ask_for(&mut self, count: usize) -> Vec<String> {
        let some: Vec<Key> = self.open.iter().take(count).cloned().collect();
        let (mut left, is_last) = (Vec::new(), count == usize::MAX);
        for key in some {
            let path = format!("/v1/users/{}/engagements/{}", key.user, key.id);
            let Some(answer) = self.caller.read(&get(&path)).await else {
                left.push(format!("{key} has no answer"));
                continue;
            };
            // What is forgotten with its window, the feed alone tells.
            let body = if answer.status == 404 { Value::Null } else { json_of(&answer) };
            let states = states_of(&key, &body);
            let are_settled = states.iter().all(|(_, state)| is_settled(state));
            if are_settled || is_last {
                states.iter().for_each(|(key, state)| self.crowd.note(What::Last { key: key.clone(), state: state.clone() }));
            }
            if are_settled {
                self.open.remove(&key);
                self.settled.insert(key);
            } else {
                left.push(format!("{key}: {states:?}"));
            }
        }
        left
    }

    /// Waits until the webhook has sent all of the feed.
    async fn webhook_has_all(&mut self) {
        let until_us = self.crowd.now_us() + SETTLED_MS * 1_000;
        // Made again, it tries at once: after some failures it would wait for an hour.
        let mut request = receiver::put();
        loop {
            let behind = self.caller.read(&request).await.and_then(|answer| json_of(&answer)["behind"].as_u64());
            if behind == Some(0) {
                return;
            }
            if self.crowd.now_us() > until_us {
                return self.crowd.trouble(format!("the webhook is {behind:?} outcomes behind"));
            }
            request = get(&format!("/v1/webhooks/{}", receiver::HOOK));
            pass_ms(LOOK_MS).await;
        }
    }

    /// Notes the whole feed.
    async fn read_feed(&mut self) {
        let mut after = String::new();
        loop {
            let path = format!("/v1/outcomes?limit={PAGE}{after}");
            let Some(answer) = self.caller.read(&get(&path)).await else {
                return self.crowd.trouble("the feed of outcomes has no answer".to_owned());
            };
            if answer.status != 200 {
                return self.crowd.trouble(format!("the feed of outcomes was answered {}", answer.status));
            }
            let lines = lines_of(&answer.body);
            let Some(last) = lines.last() else { return };
            after = format!("&after={}", encode(text(last, "cursor")));
            for line in &lines {
                self.note_outcome(line);
            }
        }
    }

    fn note_outcome(&self, line: &Value) {
        let Some(user) = line["user"].as_str() else { return coverage::count("anonymous_outcome") };
        // A notice has no window.
        let Some(key) = Key::of(user, line) else { return coverage::count("notice_outcome") };
        let device = line["device"].as_str().filter(|_| is_for_each_device(&key.id));
        let key = device.map_or(key.clone(), |device| key.on(device));
        let outcome = text(line, "outcome").to_owned();
        let state = is_settled(&outcome).then(|| outcome.clone());
        let (reason, cursor) = (line["reason"].as_str().map(str::to_owned), text(line, "cursor").to_owned());
        self.crowd.note(What::Outcome { key, outcome, state, cursor, reason, at: line["at"].as_u64() });
    }
}

/// The states of the deliveries of a key: one, or one for each device; none, when it is forgotten.
fn states_of(key: &Key, body: &Value) -> Vec<(Key, String)> {
    let several = body["deliveries"].as_array();
    let all = several.map_or_else(|| vec![body], |several| several.iter().collect());
    let of_key = all.into_iter().filter(|delivery| delivery["window"] == key.window.as_str());
    let is_each = is_for_each_device(&key.id);
    let states = of_key.filter_map(|delivery| {
        let state = delivery["state"].as_str()?.to_owned();
        match delivery["device"].as_str() {
            Some(device) if is_each => Some((key.clone().on(device), state)),
            // No device came while it was open, or it is what others would get.
            None if is_each && !is_settled(&state) => None,
            _ => Some((key.clone(), state)),
        }
    });
    states.collect()
}

/// As a part of a query.
fn encode(text: &str) -> String {
    let one = |byte: u8| if byte.is_ascii_alphanumeric() { char::from(byte).to_string() } else { format!("%{byte:02X}") };
    text.bytes().map(one).collect()
}
