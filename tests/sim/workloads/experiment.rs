//! Runs an experiment with a control group. Its users request it, convert, and are reset, asked again and merged.
//!
//! The history gets each participant's variant and goal events, from which the checker derives the counts (G13). It
//! does not get their deliveries, because the other rules assume that a campaign has no resets or rounds.
//!
//! In some runs the participants stop early, and the experiment is archived, sometimes after a winner. Nothing may then
//! change its counts.

use std::time::Duration;

use engage::tools::history::record::{Event, VariantCounts};
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};
use serde_json::{Value, json};
use tokio::task::JoinHandle;

use crate::clients::record::{number, parse_frame, text};
use crate::context::{Context, sleep_ms};
use crate::coverage;
use crate::network::client_net::{Request, Socket, SocketEvent, token};
use crate::workloads::archives;
use crate::workloads::caller::{Caller, get, is_retryable, parse_json, parse_json_lines};
use crate::workloads::campaigns::campaign_path;

pub const ID: &str = "experiment";
const CONTROL: &str = "none";
const GOAL_FORMAT: &str = "pdf";
/// The number of participants that are active at a time.
const WORKERS: usize = 3;
const BETWEEN_ACTIONS_MS: std::ops::Range<u64> = 50..2_000;
/// When the participants stop in a run that archives the experiment.
const ARCHIVE_AT_US: std::ops::Range<u64> = 10_000_000..25_000_000;
/// The number of participants who act again after the archiving.
const RETURNING_MAX: usize = 4;
const FRAME_TIMEOUT: Duration = Duration::from_secs(5);

/// Starts the experiment. The task ends after the faults, when it has recorded the counts.
pub fn start(context: &Context, seed: u64) -> JoinHandle<()> {
    let (context, mut rng) = (context.clone(), StdRng::seed_from_u64(seed));
    tokio::task::spawn_local(async move {
        let is_listed = rng.random_bool(0.5);
        let until_us = if context.archives().is_enabled { rng.random_range(ARCHIVE_AT_US) } else { u64::MAX };
        let mut new_worker = || {
            let caller = Caller::new(context.clone(), StdRng::seed_from_u64(rng.random()));
            Worker { context: context.clone(), caller, rng: StdRng::seed_from_u64(rng.random()), is_listed, until_us }
        };
        let mut publisher = new_worker();
        if publisher.start_round().await.is_none() {
            return;
        }
        let tasks: [_; WORKERS] = std::array::from_fn(|_| tokio::task::spawn_local(new_worker().run()));
        let mut users = Vec::new();
        for task in tasks {
            users.extend(task.await.expect("a participant does not panic").into_iter().flatten());
        }
        if context.archives().is_enabled {
            if publisher.rng.random_bool(0.5) {
                publisher.ship_winner(&users).await;
            }
            archives::archive(&context, &mut publisher.caller, ID).await;
            coverage::count("experiment_archived");
            for user in users.iter().take(RETURNING_MAX) {
                publisher.return_after_archiving(user, &users[0]).await;
            }
        }
        publisher.record_counts().await;
    })
}

/// Simulates one participant at a time. A method that returns `Option<()>` returns `None` once it has failed the run.
struct Worker {
    context: Context,
    caller: Caller,
    rng: StdRng,
    /// Whether users are assigned when they are listed. Otherwise they are assigned when they connect.
    is_listed: bool,
    until_us: u64,
}

impl Worker {
    fn is_running(&self) -> bool {
        self.context.is_active() && self.context.now_us() < self.until_us
    }

    /// Returns the final IDs of the participants.
    async fn run(mut self) -> Option<Vec<String>> {
        let mut users = Vec::new();
        while self.is_running() {
            let mut user = self.enrol().await?;
            while self.is_running() && self.rng.random_bool(0.75) {
                match self.rng.random_range(0..10) {
                    0..3 => self.convert(&user).await?,
                    3 => self.send(goal_event(&user, "unmatched", "csv"), "goal_unmatched").await?,
                    4 => self.reset(&user).await?,
                    5 => self.start_round().await?,
                    _ => user = self.merge(&user).await?,
                }
                self.observe(&user).await?;
            }
            users.push(user);
        }
        Some(users)
    }

    /// Sends a goal event, merges the user into `into`, and checks that the archived campaign is not offered.
    async fn return_after_archiving(&mut self, user: &str, into: &str) -> Option<()> {
        self.convert(user).await?;
        if user != into {
            self.context.record(Event::Merge { user: into.to_owned(), from: user.to_owned() });
            self.send(post(format!("/v1/users/{into}/merge"), json!({"from": user})), "archived_user_merged").await?;
        }
        if let Some(offer) = self.visit(into).await {
            self.context.report_violation(format!("{into} was offered the archived experiment: {offer}"));
        }
        Some(())
    }

    async fn send(&mut self, request: Request, counter: &str) -> Option<()> {
        self.caller.retry_until_success(&request).await.then(|| coverage::count(counter))
    }

    /// Waits between two actions, and fails the run if time has run out.
    async fn pause(&mut self, user: &str) -> Option<()> {
        sleep_ms(if self.context.is_active() { self.rng.random_range(BETWEEN_ACTIONS_MS) } else { BETWEEN_ACTIONS_MS.start }).await;
        if self.context.is_past_deadline() {
            self.context.report_violation(format!("{user} got no variant, or no response to a goal event, in time"));
            return None;
        }
        Some(())
    }

    /// Creates the campaign, or asks its users again.
    async fn start_round(&mut self) -> Option<()> {
        let mut body = json!({
            "audience": if self.is_listed { json!("listed") } else { json!({"match": {"participates": true}}) },
            "again": true,
            // An identical PUT would do nothing. With `all`, no visit waits for the lease of an earlier one.
            "engagement": {"payload": {"variant": "a", "edit": self.rng.random::<u32>()}, "targets": "all"},
            "variants": [
                {"id": "a", "weight": 35},
                {"id": "b", "weight": 35, "payload": {"variant": "b"}},
                {"id": CONTROL, "weight": 30, "control": true},
            ],
            // Clock jumps cannot add up to this period.
            "goal": {"event": "export", "match": {"format": GOAL_FORMAT}, "within": "30d"},
        });
        if self.context.requests().is_enabled {
            body["on_request"] = json!("repeat");
        }
        self.send(Request { method: "PUT", path: campaign_path(ID), body: Some(body) }, "experiment_round").await
    }

    /// Returns a random ID, so that variants and shards differ between seeds.
    fn new_user(&mut self) -> String {
        format!("participant-{:x}", self.rng.random::<u64>())
    }

    /// Returns a new user who has a variant.
    async fn enrol(&mut self) -> Option<String> {
        let user = self.new_user();
        // An event that is confirmed before the assignment must not count, so the history omits it.
        if self.rng.random_bool(0.2) && !self.attempt_goal(&user, "early").await {
            self.record_goal(&user, "early");
        }
        self.join_audience(&user).await?;
        let (variant, window) = self.find_variant(&user).await?;
        let assigned_at = self.assignments().await?.iter().find(|row| row["user"] == user).map(|row| number(row, "assigned_at"));
        if assigned_at.is_none() {
            self.context.report_violation(format!("G13: the assignments export lacks {user}"));
        }
        self.context.record(Event::Variant { campaign: ID.to_owned(), user: user.clone(), variant, window, assigned_at });
        if self.rng.random_bool(0.3) {
            self.convert(&user).await?;
        }
        Some(user)
    }

    async fn join_audience(&mut self, user: &str) -> Option<()> {
        let request = match self.is_listed {
            true => post(format!("{}/users", campaign_path(ID)), json!({"users": [user]})),
            false => Request { method: "PATCH", path: format!("/v1/users/{user}/attributes"), body: Some(json!({"participates": true})) },
        };
        self.send(request, "participant_enrolled").await
    }

    /// Reads the assignments export.
    async fn assignments(&mut self) -> Option<Vec<Value>> {
        loop {
            let response = self.caller.read(&get(&format!("{}/assignments", campaign_path(ID)))).await;
            if let Some(response) = response.filter(|response| response.status == 200) {
                return Some(parse_json_lines(&response.body));
            }
            self.pause("the export").await?;
        }
    }

    /// Sets a winner, which a new user must get. The history omits the user and the goal events, so they must not count.
    async fn ship_winner(&mut self, participants: &[String]) -> Option<()> {
        self.send(Request { method: "PATCH", path: campaign_path(ID), body: Some(json!({"winner": "b"})) }, "winner_set").await?;
        for user in participants.iter().take(RETURNING_MAX) {
            self.send(goal_event(user, "after-winner", GOAL_FORMAT), "goal_after_winner").await?;
        }
        let user = self.new_user();
        self.join_audience(&user).await?;
        let (variant, _) = self.find_variant(&user).await?;
        if variant != "b" {
            self.context.report_violation(format!("G13: {user} got variant {variant} instead of the winner"));
        }
        Some(())
    }

    async fn reset(&mut self, user: &str) -> Option<()> {
        self.send(post(format!("/v1/users/{user}/engagements/{ID}/reset"), json!({})), "participant_reset").await
    }

    /// Merges a user with another participant or a new ID, in either direction. Returns the ID that stays.
    async fn merge(&mut self, user: &str) -> Option<String> {
        let other = if self.rng.random_bool(0.7) { self.enrol().await? } else { self.new_user() };
        let (from, into) = if self.rng.random_bool(0.6) { (user.to_owned(), other) } else { (other, user.to_owned()) };
        self.context.record(Event::Merge { user: into.clone(), from: from.clone() });
        self.send(post(format!("/v1/users/{into}/merge"), json!({"from": from})), "participant_merged").await?;
        Some(into)
    }

    fn record_goal(&self, user: &str, id: &str) {
        self.context.record(Event::Track { campaign: ID.to_owned(), user: user.to_owned(), id: id.to_owned(), matches: true });
    }

    /// Sends a goal event once, and returns whether it was confirmed.
    async fn attempt_goal(&mut self, user: &str, id: &str) -> bool {
        let Ok(response) = self.caller.attempt(&goal_event(user, id, GOAL_FORMAT)).await else { return false };
        if response.status != 200 && !is_retryable(response.status) {
            self.context.report_violation(format!("a goal event of {user} returned {}", parse_json(&response)));
        }
        response.status == 200
    }

    /// Sends a new goal event until it is confirmed, and sometimes again afterwards.
    async fn convert(&mut self, user: &str) -> Option<()> {
        let id = format!("export-{:x}", self.rng.random::<u64>());
        loop {
            self.record_goal(user, &id);
            if self.attempt_goal(user, &id).await {
                self.context.record(Event::Tracked { campaign: ID.to_owned(), user: user.to_owned(), id: id.clone() });
                if self.rng.random_bool(0.7) {
                    return Some(());
                }
            }
            coverage::count("goal_resent");
            self.pause(user).await?;
        }
    }

    /// Records the user's variant.
    async fn observe(&mut self, user: &str) -> Option<()> {
        let (variant, window) = self.find_variant(user).await?;
        self.context.record(Event::Variant { campaign: ID.to_owned(), user: user.to_owned(), variant, window, assigned_at: None });
        Some(())
    }

    /// Returns the user's variant, from an offer with its window, or else from the explanation.
    async fn find_variant(&mut self, user: &str) -> Option<(String, Option<String>)> {
        let (variant, window) = loop {
            self.pause(user).await?;
            if let Some(offer) = self.visit(user).await {
                if offer["variant"] != offer["payload"]["variant"] {
                    self.context.report_violation(format!("G13: {user} was offered the payload of another variant: {offer}"));
                }
                break (text(&offer, "variant").to_owned(), Some(text(&offer, "window").to_owned()));
            }
            match self.reason(user).await.as_deref() {
                Some("control") => break (CONTROL.to_owned(), None),
                Some("settled") if self.rng.random_bool(0.3) => self.start_round().await?,
                Some("settled") => self.reset(user).await?,
                _ => {}
            }
        };
        coverage::count(if window.is_some() { "variant_offered" } else { "variant_control" });
        Some((variant, window))
    }

    async fn reason(&mut self, user: &str) -> Option<String> {
        let body = parse_json(&self.caller.attempt(&get(&format!("/v1/users/{user}/campaigns"))).await.ok()?);
        body["campaigns"].as_array()?.iter().find(|campaign| campaign["id"] == ID).map(|campaign| text(campaign, "reason").to_owned())
    }

    /// Connects briefly from one of two devices. Returns the experiment's offer, which is sometimes requested or acked.
    async fn visit(&mut self, user: &str) -> Option<Value> {
        let mut socket = self.context.client_net().connect(self.caller.pick_node()).await?;
        let device = format!("device-{}", self.rng.random_range(0..2));
        socket.send_text(json!({"type": "hello", "token": token(user), "device": device, "max_in_flight": 16}).to_string());
        let mut offer = receive_offer(&mut socket, |message| message["type"] == "caught_up").await?;
        if offer.is_none() && self.context.requests().is_enabled && self.rng.random_bool(0.7) {
            socket.send_text(json!({"type": "request", "id": ID, "ref": 1}).to_string());
            offer = receive_offer(&mut socket, |message| message["ref"] == 1 && message["result"] != "offered").await?;
            coverage::add("variant_requested", u64::from(offer.is_some()));
        }
        if let Some(offer) = offer.as_ref().filter(|_| self.rng.random_bool(0.6)) {
            socket.send_text(json!({"type": "ack", "id": ID, "window": offer["window"], "step": self.rng.random_range(0..=1)}).to_string());
        }
        socket.close();
        offer
    }

    async fn record_counts(&mut self) {
        let request = get(&format!("{}/experiment", campaign_path(ID)));
        let mut response = None;
        while response.is_none() && !self.context.is_past_deadline() {
            response = self.caller.read(&request).await;
        }
        let body = response.as_ref().map(parse_json).unwrap_or_default();
        let Some(rows) = body["variants"].as_array() else {
            return self.context.report_violation(format!("the experiment could not be read: {body}"));
        };
        for row in rows.iter().filter(|row| number(row, "shown") > if row["id"] == CONTROL { 0 } else { number(row, "assigned") }) {
            self.context.report_violation(format!("G13: too many users are counted as shown: {row}"));
        }
        let counts = |row| VariantCounts { assigned: number(row, "assigned") as usize, converted: number(row, "converted") as usize };
        let variants = rows.iter().map(|row| (text(row, "id").to_owned(), counts(row))).collect();
        self.context.record(Event::Experiment { campaign: ID.to_owned(), control: Some(CONTROL.to_owned()), variants });
    }
}

/// Reads until the experiment's offer, or until `is_last` shows that none will come. Returns `None` after a timeout or
/// a disconnect.
async fn receive_offer(socket: &mut Socket, is_last: fn(&Value) -> bool) -> Option<Option<Value>> {
    let is_offer = |message: &Value| message["type"] == "offer" && message["id"] == ID;
    loop {
        let SocketEvent::Text(frame) = tokio::time::timeout(FRAME_TIMEOUT, socket.receive()).await.ok()? else { return None };
        if let Some(message) = parse_frame(&frame).into_iter().find(|message| is_offer(message) || is_last(message)) {
            return Some(is_offer(&message).then_some(message));
        }
    }
}

fn post(path: String, body: Value) -> Request {
    Request { method: "POST", path, body: Some(body) }
}

fn goal_event(user: &str, id: &str, format: &str) -> Request {
    post(format!("/v1/users/{user}/events"), json!({"event": "export", "id": id, "properties": {"format": format}}))
}
