//! A load client: one device that keeps reconnecting to random nodes and acks its offers. Its screen and unconfirmed
//! acks outlive a connection.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use engage::util::clock;
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};
use serde_json::{Value, json};

use super::connection::Connection;
use super::{Behaviour, Shared, is_set};
use crate::support::device::{Device, SUBPROTOCOL};
use crate::support::hello::Hello;
use crate::support::wait::pass;
use engage::tools::history::record::{Event, Key, Session, Transport};

/// The first reconnect delay. Its upper end doubles with each failed attempt.
const BACK_OFF_MS: std::ops::Range<u64> = 50..300;

/// An unconfirmed ack, or a dismissal if `step` is `None`.
#[derive(Clone, Debug)]
pub(super) struct Pending {
    pub(super) key: Key,
    pub(super) step: Option<u64>,
    pub(super) reference: i64,
    /// The session that last sent the ack.
    pub(super) session: Session,
    /// The ack got a retryable error and must be sent again.
    pub(super) needs_retry: bool,
}

/// A delivery on screen.
#[derive(Clone, Debug)]
pub(super) struct OnScreen {
    /// The step to do next.
    pub(super) step: u64,
    pub(super) steps: u64,
}

/// The state that a client keeps between connections.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Memory {
    /// Unconfirmed acks, which go into the next hello, and sometimes the screen.
    Outbox,
    /// Nothing, as after a page reload.
    None,
}

/// One device of one user.
pub(super) struct Client {
    pub(super) user: String,
    pub(super) device: String,
    pub(super) shared: Shared,
    pub(super) rng: StdRng,
    pub(super) screen: BTreeMap<Key, OnScreen>,
    pub(super) pending: Vec<Pending>,
    memory: Memory,
    next_reference: i64,
    /// The node of the last connection attempt.
    node: String,
    /// The node for the first connection attempt, if it is not random.
    first_node: Option<String>,
    /// The number of connection attempts since the last welcome.
    pub(super) attempts: u32,
    next_step_at: Instant,
}

impl Client {
    pub(super) fn new((user, device): (String, String), shared: Shared, seed: u64) -> Client {
        let mut rng = StdRng::seed_from_u64(seed);
        let memory = if rng.random_bool(0.7) { Memory::Outbox } else { Memory::None };
        let (screen, pending) = (BTreeMap::new(), Vec::new());
        Client {
            user,
            device,
            shared,
            rng,
            screen,
            pending,
            memory,
            next_reference: 1,
            node: String::new(),
            first_node: None,
            attempts: 0,
            next_step_at: clock::monotonic(),
        }
    }

    pub(super) fn starting_at(self, node: String) -> Client {
        Client { first_node: Some(node), memory: Memory::Outbox, ..self }
    }

    /// Runs until the load ends.
    pub(super) async fn run(mut self) {
        if self.first_node.is_none() {
            // Stagger the first connections.
            pass(Duration::from_millis(self.rng.random_range(0..3_000))).await;
        }
        while !is_set(&self.shared.signals.disconnect) {
            self.attempts += 1;
            let requested = match self.connect().await {
                Some((name, device)) => self.run_connection(name, device).await,
                None => Duration::ZERO,
            };
            let longest_ms = (BACK_OFF_MS.end << self.attempts.min(10)).min(self.shared.timing.back_off_max_ms);
            pass(requested.max(Duration::from_millis(self.rng.random_range(BACK_OFF_MS.start..longest_ms)))).await;
        }
    }

    async fn connect(&mut self) -> Option<(String, Device)> {
        let mut nodes = self.shared.roster.all();
        if let Some(first) = self.first_node.take() {
            nodes.retain(|(name, _)| *name == first);
        }
        let others: Vec<_> = nodes.iter().filter(|(name, _)| *name != self.node).collect();
        // Like a load balancer, pick any node except the previous one.
        let from = if others.is_empty() { nodes.iter().collect() } else { others };
        let (name, address) = from[self.rng.random_range(0..from.len())].clone();
        self.node.clone_from(&name);
        let headers = [("Sec-WebSocket-Protocol", SUBPROTOCOL)];
        let opened = tokio::time::timeout(self.shared.timing.connect_timeout, Device::try_open(&address, &headers)).await;
        Some((name, opened.ok()??))
    }

    /// Sends a hello and runs the connection. Returns the reconnect delay.
    async fn run_connection(&mut self, node: String, mut device: Device) -> Duration {
        if self.memory == Memory::None {
            self.pending.clear();
        }
        if self.memory == Memory::None || (!self.chance(0.5) && self.is_erratic()) {
            self.screen.clear();
        }
        let session = self.shared.history.next_session();
        let max_in_flight = if self.is_erratic() { self.rng.random_range(1..8) } else { 8 };
        // The screen never holds more deliveries than a hello may list as open.
        let open: Vec<Key> = self.screen.keys().cloned().collect();
        self.shared.history.note(Event::Hello {
            session,
            user: self.user.clone(),
            device: self.device.clone(),
            node,
            visible: true,
            max_in_flight: usize::try_from(max_in_flight).expect("the limit fits in usize"),
            open: open.clone(),
            transport: Transport::Websocket,
        });
        let acks = self.acks_of_hello(session);
        let keys: Vec<Value> = open.iter().map(|key| json!({"id": key.id, "window": key.window})).collect();
        let hello = Hello::new(&self.user, &self.device).acks(&acks).max_in_flight(max_in_flight).with("open", json!(keys));
        if device.try_send(hello.message()).await.is_err() {
            self.shared.history.note(Event::Ended { session, code: None });
            return Duration::ZERO;
        }
        Connection::new(self, device, session).run().await
    }

    /// Returns the unconfirmed acks for a hello. An erratic client sometimes holds them back until the next one.
    fn acks_of_hello(&mut self, session: Session) -> Vec<Value> {
        // This client sends no dismissals in a hello. It drops them, so those deliveries are offered again.
        self.pending.retain(|pending| pending.step.is_some());
        if self.is_erratic() && self.chance(0.3) {
            return Vec::new();
        }
        let mut acks = Vec::new();
        for pending in &mut self.pending {
            pending.session = session;
            let (key, data) = (pending.key.clone(), json!({"step": pending.step}));
            acks.push(json!({"id": key.id, "window": key.window, "step": pending.step, "data": data}));
            self.shared.history.note(Event::Ack { session, key, step: pending.step, data, reference: None, data_step: 0 });
        }
        acks
    }

    /// Returns the step of a delivery to ack now, if one is due.
    pub(super) fn due_step(&mut self, &OnScreen { step, steps }: &OnScreen) -> Option<u64> {
        match self.shared.timing.step_pause_ms.clone().filter(|_| steps > 1) {
            _ if step > steps => None,
            None => Some(step),
            Some(_) if is_set(&self.shared.signals.ack_everything) => Some(steps),
            Some(_) if clock::monotonic() < self.next_step_at => None,
            Some(pause_ms) => {
                self.next_step_at = clock::monotonic() + Duration::from_millis(self.rng.random_range(pause_ms));
                Some(step)
            }
        }
    }

    /// Returns the `ref` for the next ack.
    pub(super) fn reference(&mut self) -> i64 {
        self.next_reference += 1;
        self.next_reference
    }

    pub(super) fn chance(&mut self, probability: f64) -> bool {
        self.rng.random_bool(probability)
    }

    /// Returns whether the client currently behaves erratically.
    pub(super) fn is_erratic(&self) -> bool {
        self.shared.size.behaviour == Behaviour::Erratic && !is_set(&self.shared.signals.ack_everything)
    }
}
