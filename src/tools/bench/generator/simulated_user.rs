//! A simulated user with one device, which runs exchanges and receives the benchmark's campaigns.
//!
//! An *exchange* is one publish → offer → ack → confirm. The user publishes to itself on schedule, acks the offer,
//! resends unconfirmed acks after a reconnect, and counts repeated offers. Each user numbers its exchanges from 0, and
//! that number is part of the engagement's ID.
//!
//! A campaign has reached the user at its offer or, if it is the one that users ack, at its confirm.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::rc::Rc;
use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

use tokio::sync::mpsc;

use super::body;
use super::server_message::{self, ServerMessage};
use super::socket::Socket;
use super::worker_context::WorkerContext;
use crate::tools::bench::jobs::campaign;
use crate::tools::bench::jobs::recover::{FIRST_WAIT, LONGEST_WAIT};
use crate::util::backoff::Backoff;
use crate::util::clock;

/// Timeout for connecting and catching up.
pub(crate) const HELLO_TIMEOUT: Duration = Duration::from_secs(20);
/// Maximum exchanges in flight per user. Further exchanges are skipped and counted.
pub(crate) const EXCHANGES_MAX: usize = 16;

pub(crate) struct SimulatedUser {
    /// The user's position among all simulated users, which decides the node that it connects to.
    pub(crate) number: usize,
    pub(crate) name: String,
    pub(crate) context: Rc<WorkerContext>,
    /// The intended start time of each exchange in flight. Shared with the publishing tasks.
    begun: Rc<RefCell<BTreeMap<u64, Instant>>>,
    next_exchange: u64,
    /// The window of each exchange that has been offered but not confirmed.
    held: BTreeMap<u64, String>,
    /// Exchanges that have been confirmed.
    confirmed: BTreeSet<u64>,
    /// Whether the user has been counted as reached by a campaign.
    is_reached: bool,
}

/// An action to take after reading a frame.
enum Action {
    Ack { exchange: u64, window: String },
    Confirmed(u64),
    AckCampaign { window: String },
    ReachedByCampaign,
    Leave,
}

impl SimulatedUser {
    pub(crate) fn new(number: usize, name: String, context: Rc<WorkerContext>) -> SimulatedUser {
        SimulatedUser {
            number,
            name,
            context,
            begun: Rc::default(),
            next_exchange: 0,
            held: BTreeMap::new(),
            confirmed: BTreeSet::new(),
            is_reached: false,
        }
    }

    /// Connects, sends a hello and waits for `caught_up`.
    pub(crate) async fn connect(&mut self) -> io::Result<Socket> {
        let node_address = self.context.address_of(self.number);
        // The socket needs this count to change its source address before the ports run out.
        let earlier_users_on_node = self.context.rank_of(self.number);
        let attempt = async {
            let mut socket = Socket::open(node_address, earlier_users_on_node).await?;
            let open_deliveries: Vec<(String, String)> =
                self.held.iter().map(|(exchange, window)| (body::id(*exchange), window.clone())).collect();
            // Every held delivery has been acked, but the ack may have been lost.
            let unconfirmed_acks = &open_deliveries;
            socket.send(&body::hello(&self.context.token(&self.name), unconfirmed_acks, &open_deliveries)).await?;
            let mut is_caught_up = false;
            while !is_caught_up {
                is_caught_up = self.receive(&mut socket).await?;
            }
            Ok(socket)
        };
        tokio::time::timeout(HELLO_TIMEOUT, attempt).await.unwrap_or_else(|_| Err(io::ErrorKind::TimedOut.into()))
    }

    /// Runs until the benchmark ends. `due` yields the intended start times of exchanges. In a closed loop, each
    /// confirm starts the next exchange.
    pub(crate) async fn run(mut self, socket: Socket, mut due: mpsc::Receiver<Instant>) {
        let mut socket = Some(socket);
        let mut backoff = Backoff::new(FIRST_WAIT, LONGEST_WAIT);
        let mut over = self.context.over.clone();
        loop {
            let Some(open) = &mut socket else {
                tokio::select! {
                    _ = over.wait_for(|is_over| *is_over) => return,
                    () = tokio::time::sleep(backoff.next_wait()) => {}
                }
                socket = self.reconnect(&mut backoff).await;
                continue;
            };
            let context = Rc::clone(&self.context);
            tokio::select! {
                _ = over.wait_for(|is_over| *is_over) => return,
                intended = due.recv() => match intended {
                    Some(intended) => self.begin(intended),
                    None => return,
                },
                received = self.receive(open) => if let Err(error) = received {
                    context.tally.borrow_mut().error(format!("connection: {}", error.kind()));
                    socket = None;
                }
            }
        }
    }

    async fn reconnect(&mut self, backoff: &mut Backoff) -> Option<Socket> {
        match self.connect().await {
            Ok(socket) => {
                self.context.tally.borrow_mut().reconnects += 1;
                backoff.reset();
                Some(socket)
            }
            Err(error) => {
                self.context.tally.borrow_mut().error(format!("reconnect: {}", error.kind()));
                None
            }
        }
    }

    /// Starts an exchange by publishing in a separate task.
    pub(crate) fn begin(&mut self, intended: Instant) {
        if self.begun.borrow().len() >= EXCHANGES_MAX {
            self.context.shared.skipped_count.fetch_add(1, Ordering::Relaxed);
            return;
        }
        let exchange = self.next_exchange;
        self.next_exchange += 1;
        self.begun.borrow_mut().insert(exchange, intended);
        self.context.shared.in_flight_count.fetch_add(1, Ordering::Relaxed);
        let (context, name, begun) = (Rc::clone(&self.context), self.name.clone(), Rc::clone(&self.begun));
        let node_index = self.number + usize::try_from(exchange).unwrap_or(0);
        tokio::task::spawn_local(async move {
            if !context.publish(node_index, &name, exchange, intended).await {
                // The publish failed. If its offer arrives anyway, it is acked but not counted.
                if begun.borrow_mut().remove(&exchange).is_some() {
                    context.shared.in_flight_count.fetch_sub(1, Ordering::Relaxed);
                }
            }
        });
    }

    /// Reads and handles the available messages. Returns whether they included `caught_up`.
    ///
    /// It must not wait after the read, because [`SimulatedUser::run`] cancels it whenever an exchange is due.
    async fn receive(&mut self, socket: &mut Socket) -> io::Result<bool> {
        let mut actions = Vec::new();
        let mut is_caught_up = false;
        let held = &self.held;
        let confirmed = &self.confirmed;
        let context = &self.context;
        socket
            .read(|text| {
                server_message::each(text, |message| match message {
                    Some(message) if message.kind == "caught_up" => is_caught_up = true,
                    Some(message) => {
                        count_repeat_or_error(&message, held, confirmed, context);
                        actions.extend(action_for(&message));
                    }
                    None => context.tally.borrow_mut().error("a message that can't be read"),
                });
            })
            .await?;
        for action in actions {
            self.perform(action, socket)?;
        }
        Ok(is_caught_up)
    }

    fn perform(&mut self, action: Action, socket: &mut Socket) -> io::Result<()> {
        match action {
            Action::Ack { exchange, window } => {
                if let Some(intended) = self.begun.borrow().get(&exchange) {
                    self.context.record_latency(*intended, |tally| &mut tally.offered);
                    match self.context.shared.on_slow_disk.get().map(|users| users[self.number]) {
                        Some(true) => self.context.record_latency(*intended, |tally| &mut tally.offered_on_slow_disk),
                        Some(false) => self.context.record_latency(*intended, |tally| &mut tally.offered_elsewhere),
                        None => {}
                    }
                }
                let ack = body::ack(&body::id(exchange), &window);
                self.held.insert(exchange, window);
                socket.start_send(&ack)
            }
            Action::Confirmed(exchange) => {
                self.held.remove(&exchange);
                self.confirmed.insert(exchange);
                let intended = self.begun.borrow_mut().remove(&exchange);
                if let Some(intended) = intended {
                    self.context.confirmed(self.number, intended);
                    if self.context.is_closed_loop() && self.context.is_running() {
                        self.begin(clock::monotonic());
                    }
                }
                Ok(())
            }
            Action::AckCampaign { window } => socket.start_send(&body::ack(campaign::ACKED_ID, &window)),
            Action::ReachedByCampaign => {
                if !std::mem::replace(&mut self.is_reached, true) {
                    self.context.reached();
                }
                Ok(())
            }
            Action::Leave => Err(io::ErrorKind::ConnectionAborted.into()),
        }
    }
}

/// Returns the number of the exchange that a message is about. `None` for a campaign.
fn exchange_of(message: &ServerMessage<'_>) -> Option<u64> {
    message.id.as_deref().and_then(body::number)
}

/// Counts the message in the tally if it is a repeated offer or an error.
fn count_repeat_or_error(message: &ServerMessage<'_>, held: &BTreeMap<u64, String>, confirmed: &BTreeSet<u64>, context: &WorkerContext) {
    match message.kind.as_ref() {
        "offer" => {
            let Some(exchange) = exchange_of(message) else { return };
            let mut tally = context.tally.borrow_mut();
            tally.again_after_confirm += u64::from(confirmed.contains(&exchange));
            tally.again_before_confirm += u64::from(held.contains_key(&exchange));
        }
        "error" => {
            context.tally.borrow_mut().error(format!("error {}", message.code.as_deref().unwrap_or("without a code")));
        }
        _ => {}
    }
}

/// Returns the action that a message requires.
fn action_for(message: &ServerMessage<'_>) -> Option<Action> {
    match message.kind.as_ref() {
        "offer" if message.id.as_deref() == Some(campaign::ID) => Some(Action::ReachedByCampaign),
        "offer" if message.id.as_deref() == Some(campaign::ACKED_ID) => Some(Action::AckCampaign { window: message.window().to_owned() }),
        "confirm" if message.id.as_deref() == Some(campaign::ACKED_ID) => Some(Action::ReachedByCampaign),
        "offer" => exchange_of(message).map(|exchange| Action::Ack { exchange, window: message.window().to_owned() }),
        "confirm" => exchange_of(message).map(Action::Confirmed),
        // The ack is sent again in the next hello.
        "error" => message.retry.then_some(Action::Leave),
        "bye" => Some(Action::Leave),
        _ => None,
    }
}
