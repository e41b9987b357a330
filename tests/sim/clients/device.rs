//! A simulated device. It repeatedly connects to a random node, sends a hello with its saved state, and stays for a
//! while. It follows the protocol's rules for close codes and backoff.

use std::cell::Cell;
use std::collections::BTreeSet;
use std::rc::Rc;

use engage::tools::history::key::Key;
use engage::tools::history::record::{Event, Session, Transport};
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};
use serde_json::{Value, json};

use crate::clients::account::Account;
use crate::clients::connection::{Connection, Disconnect};
use crate::clients::device_state::{DeviceState, Pending};
use crate::clients::record;
use crate::clients::usage::Usage;
use crate::context::{Context, Phase, sleep_ms};
use crate::coverage;
use crate::network::client_net::{Request, Socket, tagged_token, token};
use crate::plan::stream;
use crate::population::random_duration_ms;

/// The protocol's reconnect backoff, with a maximum that suits a short run.
const BACKOFF_INITIAL_MS: u64 = 250;
const BACKOFF_MAX_MS: u64 = 4_000;
/// After a close code that forbids automatic reconnects, the user reconnects manually with this delay.
const MANUAL_RECONNECT_MS: std::ops::Range<u64> = 1_000..8_000;
/// The chance that a device with something on its screen goes offline, and for how long. This outlasts most leases.
const OFFLINE_CHANCE: f64 = 0.3;
const OFFLINE_MS: std::ops::Range<u64> = 2_000..20_000;
/// The chance that a user leaves a requested delivery unanswered, and how long the device then stays away.
const ABANDON_CHANCE: f64 = 0.15;
const ABANDONED_MS: std::ops::Range<u64> = 1_000..4_000;
/// The first connections are spread over this period.
const FIRST_CONNECT_MAX_MS: u64 = 3_000;

/// The only access that a link's device has.
pub struct Link {
    pub campaign: String,
    pub token: String,
}

pub struct Device {
    pub context: Context,
    pub user: String,
    pub name: String,
    pub rng: StdRng,
    pub state: DeviceState,
    /// Whether the device acks an offer immediately, before it renders it.
    pub claims: bool,
    pub link: Option<Link>,
    /// The device's own token, if it is a visitor's.
    pub visitor_token: Option<String>,
    /// The token of a visitor that the hellos merge into the user, until the first welcome.
    pub merged_token: Option<String>,
    /// Once set, the device disconnects and never returns.
    pub has_left: Rc<Cell<bool>>,
    /// The engagements whose completion was confirmed to this device.
    pub completed: BTreeSet<String>,
    /// Set until the connection ends, if the user abandons a request: how long the device stays away afterwards.
    pub abandons_for_ms: Option<u64>,
    abandon_rng: StdRng,
    /// `None` if the client does not report use.
    pub usage: Option<Usage>,
    /// `None` if the device's token has no tags.
    pub account: Option<Account>,
    /// The node of the last connection attempt.
    node: Option<usize>,
    /// The number of consecutive attempts that got no welcome.
    failures: u32,
}

impl Device {
    pub fn new(context: Context, user: String, name: String, seed: u64) -> Device {
        let mut rng = StdRng::seed_from_u64(seed);
        let claims = rng.random_bool(context.population().behavior.claims);
        Device {
            context,
            user,
            name,
            rng,
            state: DeviceState::default(),
            claims,
            link: None,
            visitor_token: None,
            merged_token: None,
            has_left: Rc::default(),
            completed: BTreeSet::new(),
            abandons_for_ms: None,
            abandon_rng: stream(seed, "abandoned requests"),
            usage: Usage::draw(seed),
            account: None,
            node: None,
            failures: 0,
        }
    }

    /// Connects and reconnects until the run is finished or the device has left.
    pub async fn run(mut self) {
        let first_ms = self.rng.random_range(0..FIRST_CONNECT_MAX_MS);
        sleep_ms(first_ms).await;
        while self.context.phase() != Phase::Finished && !self.has_left.get() {
            let disconnect = self.connect_and_run().await;
            self.merged_token.take_if(|_| disconnect.was_welcomed);
            let reconnect_delay_ms = self.reconnect_delay_ms(&disconnect);
            if let Some(away_ms) = self.abandons_for_ms.take() {
                if let Some(link) = &self.link {
                    return self.context.requests().abandon(&self.user, &link.campaign);
                }
                self.state.screen.clear();
                sleep_ms(away_ms).await;
            }
            if !self.state.screen.is_empty() && self.chance_while_active(OFFLINE_CHANCE) {
                self.answer_offline().await;
            }
            if self.should_post(&disconnect) {
                self.post_outbox(&disconnect).await;
            }
            sleep_ms(reconnect_delay_ms).await;
        }
    }

    /// Answers or dismisses everything on screen without a connection, and stays offline while other devices continue.
    async fn answer_offline(&mut self) {
        for (key, shown) in self.state.screen.clone() {
            let reached = self.rng.random_range(shown.step.min(shown.steps)..=shown.steps);
            let (step, data_step) = if self.chance(0.3) { (None, reached - 1) } else { (Some(reached), 0) };
            let reference = self.state.next_reference();
            let data = json!({"step": step, "by": self.name, "n": reference});
            self.state.on_sent(Pending { key, step, data, data_step, reference, session: 0, sent_us: 0, retry_at_us: None });
            coverage::count("answered_offline");
        }
        let online_us = self.context.now_us() + self.rng.random_range(OFFLINE_MS) * 1_000;
        while self.context.is_active() && self.context.now_us() < online_us {
            sleep_ms(500).await;
        }
    }

    pub fn token(&self) -> String {
        if let Some(account) = &self.account {
            return tagged_token(&self.user, &account.tags(&self.name));
        }
        let issued = self.link.as_ref().map(|link| &link.token).or(self.visitor_token.as_ref());
        issued.cloned().unwrap_or_else(|| token(&self.user))
    }

    /// Sometimes switches the device's account. Returns whether it did.
    pub fn poll_account_switch(&mut self) -> bool {
        let is_active = self.context.is_active();
        self.account.as_mut().is_some_and(|account| account.poll_switch(is_active))
    }

    /// Records the tags of the token that the device is about to send.
    pub fn record_tags(&self, session: Session) {
        if let Some(account) = &self.account {
            self.context.record(Event::Tags { session, tags: account.tags(&self.name) });
        }
    }

    /// Decides whether the user abandons a requested delivery.
    pub fn abandons(&mut self) -> bool {
        let abandons = self.context.is_active() && self.abandon_rng.random_bool(ABANDON_CHANCE);
        if abandons {
            self.abandons_for_ms = Some(self.abandon_rng.random_range(ABANDONED_MS));
        }
        abandons
    }

    /// Returns true with this probability.
    pub fn chance(&mut self, probability: f64) -> bool {
        self.rng.random_bool(probability)
    }

    /// Returns true with this probability during the active phase, and false afterwards.
    pub fn chance_while_active(&mut self, probability: f64) -> bool {
        self.context.is_active() && self.chance(probability)
    }

    async fn connect_and_run(&mut self) -> Disconnect {
        // Act like a load balancer, which picks any node except one that has just failed.
        let avoid = self.node.filter(|_| self.failures > 0);
        let node = self.context.random_node(&mut self.rng, avoid);
        self.node = Some(node);
        let Some(socket) = self.context.client_net().connect(node).await else {
            coverage::count("connect_failed");
            return Disconnect::default();
        };
        let node = self.context.client_net().name(node);
        let mut disconnect = self.run_connection(&node, socket).await;
        while let Some(old) = disconnect.open_socket.take() {
            disconnect = self.overlap(old, disconnect).await;
        }
        disconnect
    }

    /// Opens a second connection while the first is still open.
    async fn overlap(&mut self, old: Socket, disconnect: Disconnect) -> Disconnect {
        let node = self.context.random_node(&mut self.rng, None);
        self.node = Some(node);
        // Keep reading the first connection, because opening the second is slow if its node has just stopped.
        let (context, user, device, session) = (self.context.clone(), self.user.clone(), self.name.clone(), disconnect.session);
        tokio::task::spawn_local(async move { record::until_closed(&context, (&user, &device), session, old).await });
        let Some(socket) = self.context.client_net().connect(node).await else { return Disconnect { open_socket: None, ..disconnect } };
        coverage::count("overlapped");
        let node = self.context.client_net().name(node);
        self.run_connection(&node, socket).await
    }

    async fn run_connection(&mut self, node: &str, socket: Socket) -> Disconnect {
        if self.context.phase() == Phase::Finished {
            return Disconnect::default();
        }
        let behavior = self.context.population().behavior.clone();
        if self.chance_while_active(behavior.reinstalls) {
            self.state.reset();
            coverage::count("reinstalled");
        } else if self.chance_while_active(behavior.reloads) {
            self.state.screen.clear();
            coverage::count("reloaded");
        }
        let is_visible = !self.chance_while_active(behavior.hides);
        let max = if self.context.is_active() { self.context.population().in_flight_max } else { 16 };
        let max_in_flight = self.rng.random_range(1..=max);
        let session = self.context.history().next_session();
        let open: Vec<Key> = self.state.screen.keys().cloned().collect();
        self.context.record(Event::Hello {
            session,
            user: self.user.clone(),
            device: self.name.clone(),
            node: node.to_owned(),
            visible: is_visible,
            max_in_flight: usize::from(max_in_flight),
            open: open.clone(),
            transport: Transport::Websocket,
        });
        let idle_ms = self.usage.as_mut().map(|usage| usage.connect(self.context.now_us(), is_visible));
        if let Some(idle_ms) = idle_ms {
            self.context.record(Event::Idle { session, idle_ms });
        }
        self.poll_account_switch();
        self.record_tags(session);
        if let Some(link) = &self.link {
            self.context.record(Event::Link { session, campaign: link.campaign.clone() });
        }
        let (acks, dismissals): (Vec<Value>, Vec<Value>) =
            self.outbox_for_hello(session).into_iter().partition(|message| message["type"] == "ack");
        let open: Vec<Value> = open.iter().map(|key| json!({"id": key.id, "window": key.window})).collect();
        let mut hello = json!({
            "type": "hello", "token": self.token(), "device": self.name, "visible": is_visible, "max_in_flight": max_in_flight,
            "acks": acks, "dismissals": dismissals, "open": open, "idle_ms": idle_ms, "client": "engage-sim",
        });
        if let Some(token) = &self.merged_token {
            hello["visitor_token"] = json!(token);
        }
        socket.send_text(hello.to_string());
        Connection::new(self, socket, session, is_visible).run().await
    }

    /// Returns the unconfirmed acks, followed by the dismisses. Sometimes they are kept for the next hello instead.
    fn outbox_for_hello(&mut self, session: u64) -> Vec<Value> {
        if self.state.outbox.is_empty() {
            return Vec::new();
        }
        if self.chance_while_active(self.context.population().behavior.withholds) {
            coverage::count("outbox_withheld");
            return Vec::new();
        }
        coverage::count("outbox_in_hello");
        let now_us = self.context.now_us();
        self.state.outbox.sort_by_key(|pending| pending.step.is_none());
        for pending in &mut self.state.outbox {
            (pending.session, pending.sent_us, pending.retry_at_us) = (session, now_us, None);
            coverage::add("dismissal_in_hello", u64::from(pending.step.is_none()));
            self.context.record(pending.entry(session, None));
        }
        self.state.outbox.iter().map(Pending::message).collect()
    }

    /// Returns the delay before the next connection attempt.
    fn reconnect_delay_ms(&mut self, disconnect: &Disconnect) -> u64 {
        self.failures = if disconnect.was_welcomed { 0 } else { self.failures + 1 };
        if matches!(disconnect.code, Some(4400 | 4403)) {
            self.context.report_violation(format!("{} of {} was disconnected with code {:?}", self.name, self.user, disconnect.code));
        }
        if matches!(disconnect.code, Some(4400 | 4401 | 4403 | 4409)) {
            return self.rng.random_range(MANUAL_RECONNECT_MS);
        }
        if disconnect.was_voluntary {
            let max = self.context.population().away_max_ms;
            return random_duration_ms(&mut self.rng, max / 2).min(max);
        }
        let max = (BACKOFF_INITIAL_MS << self.failures.min(8)).min(BACKOFF_MAX_MS);
        self.rng.random_range(0..=max).max(disconnect.after_ms.min(BACKOFF_MAX_MS))
    }

    fn should_post(&mut self, disconnect: &Disconnect) -> bool {
        let posts = self.context.population().behavior.posts;
        disconnect.session > 0 && !self.state.outbox.is_empty() && self.chance_while_active(posts)
    }

    /// Posts the unconfirmed acks over HTTP, as a page does when it unloads. The response may never arrive.
    async fn post_outbox(&mut self, disconnect: &Disconnect) {
        let session = disconnect.session;
        coverage::count("posted");
        self.state.outbox.iter().for_each(|pending| self.context.record(pending.entry(session, None)));
        let messages: Vec<Value> = self.state.outbox.iter().map(Pending::message).collect();
        let body = json!({"token": self.token(), "device": self.name, "messages": messages});
        let node = self.context.random_node(&mut self.rng, None);
        let request = Request { method: "POST", path: "/v1/messages".to_owned(), body: Some(body) };
        let Ok(response) = self.context.client_net().call(node, request).await else { return };
        if response.status != 200 {
            coverage::count("post_refused");
            return;
        }
        let replies: Vec<Value> = serde_json::from_slice(&response.body).expect("the response is a JSON array");
        for reply in &replies {
            coverage::count("post_answered");
            // Posted acks have no reference, because references belong to a connection.
            if reply["type"] == "confirm" {
                record::confirm(&self.context, (&self.user, &self.name), session, reply).apply(&mut self.state);
            }
        }
    }
}
