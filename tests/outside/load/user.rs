//! A simulated user in the `storm` job. It acks its offers, resends unconfirmed acks (G9), and reconnects with
//! exponential backoff and jitter. It records everything that it sends and receives in the history.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::{Duration, Instant};

use engage::tools::history::record::{Event, Key, Session, Transport, is_settled};
use engage::tools::history::recorder::Recorder;
use rand::RngExt as _;
use rand::rngs::StdRng;
use serde::Deserialize;
use serde_json::{Value, json};
use tokio::net::TcpStream;

use crate::now;
use crate::socket::Socket;

/// The engagement that is displayed for the whole run. Users ack its steps periodically.
pub const TOUR: &str = "tour";
pub const TOUR_STEPS: u64 = 100;

const BACK_OFF_MS: u64 = 250;
const BACK_OFF_MAX_MS: u64 = 30_000;
/// A connection attempt that takes longer is retried on another node.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(5);
/// How often an idle user checks whether it has something to send.
const POLL_INTERVAL: Duration = Duration::from_secs(1);
/// The range of pauses between steps of the tour.
const TOUR_PAUSE_MS: std::ops::Range<u64> = 3_000..6_000;

/// State shared by all users.
pub struct Shared {
    pub history: Recorder,
    /// Name and address of every node.
    pub nodes: Vec<(String, SocketAddr)>,
    /// The number of connected users that have received a welcome.
    pub connected: AtomicUsize,
    pub killed: OnceLock<Instant>,
    /// Signals all users to complete the engagements that they display.
    pub draining: AtomicBool,
    pub stop: AtomicBool,
}

/// How a user recovered from the kill.
#[derive(Clone, Copy, Debug, Default)]
pub struct Recovery {
    /// Whether the user lost the connection.
    pub was_lost: bool,
    /// The time from the kill until the user caught up on a new connection.
    pub reconnected_after: Option<Duration>,
    /// The time from the kill until the first confirm of an ack that was sent after the kill.
    pub served_after: Option<Duration>,
}

#[derive(Clone, Copy, Debug)]
struct Pending {
    step: u64,
    sent: Instant,
    should_retry: bool,
}

/// One user with one device.
pub struct User {
    name: String,
    token: String,
    shared: Arc<Shared>,
    rng: StdRng,
    /// The index of the node that the user is connected to, or tries next.
    node_index: usize,
    /// The displayed engagements, each with its next step and its total number of steps.
    displayed: BTreeMap<Key, (u64, u64)>,
    pending: BTreeMap<Key, Pending>,
    next_reference: i64,
    next_tour_at: Instant,
    recovery: Recovery,
}

#[derive(Deserialize)]
struct ServerMessage {
    #[serde(rename = "type")]
    kind: String,
    #[serde(default)]
    id: String,
    #[serde(default)]
    window: Value,
    #[serde(default)]
    state: String,
    #[serde(default)]
    code: String,
    #[serde(default)]
    reason: String,
    #[serde(default)]
    retry: bool,
    #[serde(default)]
    yours: bool,
    #[serde(default)]
    offer: u64,
    #[serde(default)]
    step: u64,
    #[serde(default)]
    steps: u64,
    #[serde(default)]
    at: u64,
    #[serde(rename = "ref")]
    reference: Option<i64>,
    #[serde(default)]
    data: Value,
    #[serde(default)]
    payload: Value,
    #[serde(default)]
    acks: Vec<ServerMessage>,
}

#[derive(Deserialize)]
#[serde(untagged)]
enum Frame {
    Many(Vec<ServerMessage>),
    One(Box<ServerMessage>),
}

impl User {
    pub fn new((name, token): (String, String), node_index: usize, shared: Arc<Shared>, rng: StdRng) -> User {
        User {
            name,
            token,
            shared,
            rng,
            node_index,
            displayed: BTreeMap::new(),
            pending: BTreeMap::new(),
            next_reference: 0,
            next_tour_at: now(),
            recovery: Recovery::default(),
        }
    }

    /// Connects and reconnects until the run ends.
    pub async fn run(mut self) -> Recovery {
        let mut failures = 0_u32;
        while !self.shared.stop.load(Ordering::Relaxed) {
            let (node, address) = self.shared.nodes[self.node_index].clone();
            let opened = async { Socket::open(TcpStream::connect(address).await?).await };
            if let Ok(Ok(socket)) = tokio::time::timeout(CONNECT_TIMEOUT, opened).await {
                let was_welcomed = self.run_connection(&node, socket).await;
                failures = if was_welcomed { 0 } else { failures + 1 };
            } else {
                failures += 1;
            }
            // Like a load balancer, pick any node except the one that just failed.
            self.node_index = (self.node_index + self.rng.random_range(1..self.shared.nodes.len())) % self.shared.nodes.len();
            let backoff_ms = (BACK_OFF_MS << failures.min(10)).min(BACK_OFF_MAX_MS);
            tokio::time::sleep(Duration::from_millis(self.rng.random_range(0..backoff_ms))).await;
        }
        self.recovery
    }

    /// Runs one connection until it ends. Returns whether the node sent a welcome.
    async fn run_connection(&mut self, node: &str, mut socket: Socket) -> bool {
        let session = self.shared.history.next_session();
        let hello = self.hello(session, node);
        let mut connection = Connection { user: self, session, is_welcomed: false };
        let ended_normally = match socket.send(&hello).await {
            Ok(()) => connection.run(&mut socket).await.is_ok(),
            Err(_) => false,
        };
        let is_welcomed = connection.is_welcomed;
        if is_welcomed {
            self.shared.connected.fetch_sub(1, Ordering::Relaxed);
        }
        if !ended_normally {
            self.shared.history.note(Event::Ended { session, code: socket.closed });
            if self.shared.killed.get().is_some() && !self.recovery.was_lost {
                self.recovery.was_lost = true;
            }
        }
        is_welcomed
    }

    /// Builds the hello, including all unconfirmed acks.
    fn hello(&mut self, session: Session, node: &str) -> String {
        let open: Vec<Key> = self.displayed.keys().cloned().collect();
        let shown: Vec<Value> = open.iter().map(|key| json!({"id": key.id, "window": key.window})).collect();
        self.shared.history.note(Event::Hello {
            session,
            user: self.name.clone(),
            device: "phone".to_owned(),
            node: node.to_owned(),
            visible: true,
            max_in_flight: 16,
            open,
            transport: Transport::Websocket,
        });
        let mut acks = Vec::new();
        for (key, pending) in &mut self.pending {
            let data = json!({"step": pending.step});
            acks.push(json!({"id": key.id, "window": key.window, "step": pending.step, "data": data}));
            (pending.sent, pending.should_retry) = (now(), false);
            self.shared.history.note(Event::Ack {
                session,
                key: key.clone(),
                step: Some(pending.step),
                data,
                reference: None,
                data_step: 0,
            });
        }
        json!({"type": "hello", "token": self.token, "device": "phone", "max_in_flight": 16, "acks": acks, "open": shown}).to_string()
    }
}

/// The state of one connection.
struct Connection<'a> {
    user: &'a mut User,
    session: Session,
    is_welcomed: bool,
}

impl Connection<'_> {
    /// Handles messages until the run ends. Returns an error if the connection ends first.
    async fn run(&mut self, socket: &mut Socket) -> std::io::Result<()> {
        loop {
            let text = match tokio::time::timeout(POLL_INTERVAL, socket.next_text()).await {
                Ok(text) => Some(text?),
                Err(_) => None,
            };
            if let Some(text) = text {
                match serde_json::from_str(&text).unwrap_or_else(|error| panic!("{error}: {text}")) {
                    Frame::Many(batch) => batch.into_iter().for_each(|message| self.handle(message)),
                    Frame::One(message) => self.handle(*message),
                }
            }
            if self.user.shared.stop.load(Ordering::Relaxed) {
                self.note(Event::End { session: self.session, leave: engage::tools::history::record::Leave::Lost });
                return Ok(());
            }
            if self.is_welcomed {
                let messages = self.due_acks();
                if !messages.is_empty() {
                    socket.send(&Value::from(messages).to_string()).await?;
                }
            }
        }
    }

    fn note(&self, what: Event) {
        self.user.shared.history.note(what);
    }

    fn handle(&mut self, message: ServerMessage) {
        let session = self.session;
        let key = || Key::new(&self.user.name, &message.id, message.window.as_str().unwrap_or_default());
        match message.kind.as_str() {
            "welcome" => {
                self.note(Event::Welcome { session, window: None });
                self.is_welcomed = true;
                self.user.shared.connected.fetch_add(1, Ordering::Relaxed);
                message.acks.into_iter().for_each(|response| self.handle(response));
            }
            "caught_up" => {
                self.note(Event::CaughtUp { session });
                self.caught_up();
            }
            "offer" => {
                let (key, ServerMessage { offer, step, steps, at, data, payload, .. }) = (key(), message);
                self.user.displayed.insert(key.clone(), (step, steps));
                self.note(Event::Offer { session, key, offer, step, at, data, payload });
            }
            "confirm" => self.handle_confirm(key(), &message),
            "withdraw" => {
                let key = key();
                self.user.displayed.remove(&key);
                self.note(Event::Withdraw { session, key, reason: message.reason, at: message.at });
            }
            "error" => {
                let key = key();
                self.note(Event::Error { session, code: message.code, retry: message.retry, reference: message.reference });
                match self.user.pending.get_mut(&key) {
                    Some(pending) if message.retry => pending.should_retry = true,
                    _ => drop(self.user.pending.remove(&key)),
                }
            }
            _ => {}
        }
    }

    fn caught_up(&mut self) {
        let Some(killed) = self.user.shared.killed.get() else { return };
        if self.user.recovery.was_lost && self.user.recovery.reconnected_after.is_none() {
            self.user.recovery.reconnected_after = Some(killed.elapsed());
        }
    }

    fn handle_confirm(&mut self, key: Key, message: &ServerMessage) {
        let user = &mut *self.user;
        let is_confirmed = |pending: &Pending| is_settled(&message.state) || pending.step <= message.step;
        if let Some(pending) = user.pending.get(&key).copied().filter(is_confirmed) {
            user.pending.remove(&key);
            let killed = user.shared.killed.get().filter(|killed| pending.sent > **killed);
            if let Some(killed) = killed {
                user.recovery.served_after.get_or_insert(killed.elapsed());
            }
        }
        if is_settled(&message.state) {
            user.displayed.remove(&key);
        } else if let Some((step, _)) = user.displayed.get_mut(&key) {
            *step = (*step).max(message.step + 1);
        }
        let ServerMessage { step, yours, at, reference, .. } = *message;
        self.note(Event::Confirm { session: self.session, key, step, state: message.state.clone(), yours, at, reference, stored: None });
    }

    /// Returns the acks that are due.
    fn due_acks(&mut self) -> Vec<Value> {
        let is_draining = self.user.shared.draining.load(Ordering::Relaxed);
        let is_tour_due = now() >= self.user.next_tour_at;
        let is_free = |user: &User, key: &Key| user.pending.get(key).is_none_or(|pending| pending.should_retry);
        let step_to_ack = |key: &Key, (step, steps): (u64, u64)| match key.id.as_str() {
            TOUR if is_draining => Some(steps),
            TOUR => is_tour_due.then_some(step).filter(|step| *step < steps),
            _ => Some(step),
        };
        let due: Vec<(Key, u64)> = (self.user.displayed.iter())
            .filter(|(key, _)| is_free(self.user, key))
            .filter_map(|(key, shown)| Some((key.clone(), step_to_ack(key, *shown)?)))
            .collect();
        due.into_iter().map(|(key, step)| self.ack(key, step)).collect()
    }

    fn ack(&mut self, key: Key, step: u64) -> Value {
        let user = &mut *self.user;
        user.next_reference += 1;
        if key.id == TOUR {
            user.next_tour_at = now() + Duration::from_millis(user.rng.random_range(TOUR_PAUSE_MS));
        }
        let reference = user.next_reference;
        user.pending.insert(key.clone(), Pending { step, sent: now(), should_retry: false });
        let data = json!({"step": step});
        let message = json!({"type": "ack", "id": key.id, "window": key.window, "step": step, "data": data, "ref": reference});
        self.note(Event::Ack { session: self.session, key, step: Some(step), data, reference: Some(reference), data_step: 0 });
        message
    }
}
