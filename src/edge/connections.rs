//! The table of this node's connections. It enforces the connection limit and drains the node. A periodic sweep closes
//! connections that are late with their hello, silent, expired or stalled.

use dashmap::DashMap;
use metrics::{counter, gauge};
use rand::RngExt as _;
use std::collections::VecDeque;
use std::sync::atomic::{AtomicBool, AtomicU64, AtomicUsize, Ordering::Relaxed};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, Weak};
use std::task::{Context, Poll};
use std::time::Duration;

use super::client_queue::{ClientQueue, Due, Kind, Outgoing};
use super::connect_rate::ConnectRate;
use super::socket_handle::SocketHandle;
use super::wire::Violation;
use crate::ledger::model::ids::{ConnectionId, EdgeId};
use crate::protocol::code::Code;
use crate::protocol::rejection::Rejection;
use crate::protocol::server_message::Bye;
use crate::runtime::admission::overload::Overload;
use crate::session::edge::hello::VerifiedHello;
use crate::session::edge::outbox::{Ending, Outbox};
use crate::session::edge::visitor_limits::VisitorLimit;
use crate::session::limits::Limits;
use crate::telemetry::names;
use crate::util::clock;
use crate::util::rng::rng;

/// The interval between sweeps, and therefore the precision of all timeouts. It grows with the number of connections,
/// because a sweep visits each of them.
const SWEEP_INTERVAL_MIN: Duration = Duration::from_millis(200);
const SWEEP_INTERVAL_MAX: Duration = Duration::from_secs(1);
const SWEEP_INTERVAL_PER_CONNECTION: Duration = Duration::from_micros(100);
/// How often a drain closes a group of connections and checks whether all are gone.
const DRAIN_POLL: Duration = Duration::from_millis(20);
/// Gap between two closes when there are few connections. Other nodes easily absorb reconnects at this rate.
const DRAIN_CLOSE_INTERVAL: Duration = Duration::from_millis(4);
/// A younger WebSocket keeps its slot, because its hello may be in flight. Otherwise, a burst of arrivals at the limit
/// would replace each other.
const REPLACEABLE_AFTER_MS: u64 = 1_000;

/// Why a new connection is rejected.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum AdmissionError {
    #[error("this node has reached its connection limit; hint: raise limits.connections, or add a node")]
    Full,
    #[error("this node is draining; hint: connect to another node")]
    Draining,
}

/// How a drain spreads reconnects. It prefers closing connections gradually to asking clients to wait, because a client
/// that reconnects immediately misses almost nothing.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct DrainSchedule {
    /// Time until the last connection is closed.
    duration: Duration,
    /// Maximum reconnect delay. Non-zero only if there are too many connections to close gradually in time.
    reconnect_delay_max: Duration,
}

impl DrainSchedule {
    fn plan(count: usize, spread: Duration, timeout: Duration) -> DrainSchedule {
        let needed = DRAIN_CLOSE_INTERVAL.saturating_mul(u32::try_from(count).unwrap_or(u32::MAX)).min(spread);
        // Leave the other half of the timeout for the last connections to finish closing.
        let duration = needed.min(timeout / 2);
        DrainSchedule { duration, reconnect_delay_max: needed - duration }
    }

    fn bye(&self) -> Bye {
        let delay_max_ms = u64::try_from(self.reconnect_delay_max.as_millis()).unwrap_or(u64::MAX);
        Bye { code: Code::Draining, reason: "the node is draining", after_ms: rng().random_range(0..=delay_max_ms) }
    }
}

/// The table of connections.
pub struct Connections {
    edge: EdgeId,
    limits: Arc<Limits>,
    queues: DashMap<ConnectionId, Arc<ClientQueue>>,
    /// The WebSockets in the order of their arrival, from the oldest that may still lack its hello.
    arrivals: Mutex<VecDeque<ConnectionId>>,
    next_number: AtomicU64,
    open_count: AtomicUsize,
    is_draining: AtomicBool,
    rate: Option<Mutex<ConnectRate>>,
    pub(crate) overload: Arc<Overload>,
}

/// A slot in the table, released on drop.
pub struct OpenConnection {
    pub queue: Arc<ClientQueue>,
    connections: Arc<Connections>,
    /// The close reason, for metrics.
    pub ended: &'static str,
}

impl Drop for OpenConnection {
    fn drop(&mut self) {
        self.connections.queues.remove(&self.queue.id);
        self.connections.open_count.fetch_sub(1, Relaxed);
        gauge!(names::CONNECTIONS, "kind" => self.queue.kind.word()).decrement(1.0);
        counter!(names::CONNECTIONS_CLOSED_TOTAL, "code" => self.ended).increment(1);
    }
}

/// Which side closed a connection first.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Closing {
    /// The client closed first, so its Close frame must be echoed.
    Client,
    /// The server closed first, so the client's Close frame is the echo.
    Server,
}

impl OpenConnection {
    /// Closes the connection because of a protocol violation.
    pub fn bad(&self, violation: Violation, message_max_bytes: usize) {
        self.queue.heard();
        if self.queue.is_closing() {
            return;
        }
        let refusal = match violation {
            Violation::Protocol => return self.queue.close(Ending::protocol(1002)),
            Violation::Utf8 => return self.queue.close(Ending::protocol(1007)),
            Violation::TooLarge => Rejection::new(Code::TooLarge, format!("a message must not exceed {message_max_bytes} bytes")),
            Violation::Binary => Rejection::new(Code::BadMessage, "binary messages are not supported"),
        };
        self.queue.close(Ending::refused(&refusal));
    }

    /// Handles a Close frame.
    pub fn closed_by_client(&mut self) -> Closing {
        self.queue.heard();
        if self.queue.is_closing() {
            self.queue.closed_by_client();
            return Closing::Server;
        }
        self.ended = "client";
        Closing::Client
    }

    /// Polls for the next output.
    pub fn poll_next(&mut self, task: &mut Context<'_>) -> Poll<Outgoing> {
        let next = self.queue.poll_next(task);
        if let Poll::Ready(Outgoing::End(ending)) = &next {
            self.ended = ending.word;
        }
        next
    }
}

impl Connections {
    /// Creates an empty table for this process.
    #[must_use]
    pub fn new(edge: EdgeId, limits: Arc<Limits>) -> Arc<Connections> {
        Connections::with_overload(edge, limits, Arc::default())
    }

    /// Like [`Connections::new`], for a node that limits visitors while it is overloaded.
    pub(crate) fn with_overload(edge: EdgeId, limits: Arc<Limits>, overload: Arc<Overload>) -> Arc<Connections> {
        Arc::new(Connections {
            edge,
            overload,
            rate: ConnectRate::new(limits.connects_per_second, clock::monotonic_ms()).map(Mutex::new),
            limits,
            queues: DashMap::new(),
            arrivals: Mutex::default(),
            next_number: AtomicU64::new(1),
            open_count: AtomicUsize::new(0),
            is_draining: AtomicBool::new(false),
        })
    }

    /// Registers a new connection. At the limit, it replaces the oldest WebSocket that is late with its hello.
    ///
    /// # Errors
    /// [`AdmissionError`].
    pub fn open(self: &Arc<Self>, kind: Kind, handle: Option<Arc<SocketHandle>>) -> Result<OpenConnection, AdmissionError> {
        if self.is_draining.load(Relaxed) {
            return Err(AdmissionError::Draining);
        }
        if self.open_count.fetch_add(1, Relaxed) >= self.limits.connections_max && !self.cut_oldest_without_hello() {
            self.open_count.fetch_sub(1, Relaxed);
            counter!(names::LIMITED_TOTAL, "limit" => "connections").increment(1);
            return Err(AdmissionError::Full);
        }
        let id = ConnectionId { edge: self.edge, number: self.next_number.fetch_add(1, Relaxed) };
        let queue = Arc::new(ClientQueue::new(id, kind, handle, Arc::clone(&self.limits)));
        self.queues.insert(id, Arc::clone(&queue));
        if kind == Kind::WebSocket {
            self.arrivals().push_back(id);
        }
        gauge!(names::CONNECTIONS, "kind" => kind.word()).increment(1.0);
        Ok(OpenConnection { queue, connections: Arc::clone(self), ended: "lost" })
    }

    /// Locks the arrivals, and removes those at the front that have sent their hello or are gone.
    fn arrivals(&self) -> MutexGuard<'_, VecDeque<ConnectionId>> {
        let mut arrivals = self.arrivals.lock().unwrap_or_else(PoisonError::into_inner);
        while arrivals.front().is_some_and(|id| self.queues.get(id).is_none_or(|queue| queue.has_hello())) {
            arrivals.pop_front();
        }
        arrivals
    }

    /// Returns whether a slot becomes free. There is no closing handshake, which a silent client would only prolong.
    fn cut_oldest_without_hello(&self) -> bool {
        let mut arrivals = self.arrivals();
        let Some(id) = arrivals.front() else { return false };
        let queue = self.queues.get(id).map(|queue| Arc::clone(&queue));
        if queue.as_ref().is_some_and(|queue| queue.age_ms(clock::monotonic_ms()) < REPLACEABLE_AFTER_MS) {
            return false;
        }
        arrivals.pop_front();
        drop(arrivals);
        if let Some(queue) = queue {
            queue.cut();
            counter!(names::LIMITED_TOTAL, "limit" => "connections_without_hello").increment(1);
        }
        true
    }

    /// Returns the `bye` for a client that must come back later. This needs the hello, because only its token tells
    /// whether the client is a visitor. A rejected handshake could not carry a delay to a browser either.
    pub(super) fn turn_away(&self, hello: &VerifiedHello) -> Option<Bye> {
        if hello.access.is_visitor() {
            return self.limit_for_visitor(hello).map(VisitorLimit::turn_away);
        }
        let after_ms = self.rate()?.delay_ms(clock::monotonic_ms())?;
        counter!(names::LIMITED_TOTAL, "limit" => "connects_per_second").increment(1);
        Some(Bye { code: Code::RateLimited, reason: "the node is receiving too many new connections", after_ms })
    }

    fn limit_for_visitor(&self, VerifiedHello { attach, .. }: &VerifiedHello) -> Option<VisitorLimit> {
        let connections_max = self.limits.connections_max;
        if self.count() > connections_max - connections_max / 5 {
            return Some(VisitorLimit::Connections);
        }
        // Overload never delays an answer that is in progress.
        if attach.acks.is_empty() && attach.open.is_empty() && !self.overload.admits_visitor_hello() {
            return Some(VisitorLimit::Overload);
        }
        (!self.rate()?.admits_visitor(clock::monotonic_ms())).then_some(VisitorLimit::ConnectRate)
    }

    fn rate(&self) -> Option<MutexGuard<'_, ConnectRate>> {
        Some(self.rate.as_ref()?.lock().unwrap_or_else(PoisonError::into_inner))
    }

    #[must_use]
    pub fn count(&self) -> usize {
        self.open_count.load(Relaxed)
    }

    /// Checks the timeouts of every connection once.
    pub(crate) fn sweep_once(&self) {
        let (now_ms, wall_ms) = (clock::monotonic_ms(), clock::cluster_ms());
        let due_of = |queue: &Arc<ClientQueue>| queue.due(now_ms, wall_ms).map(|due| (Arc::clone(queue), due));
        // Act outside the map's locks: waking a connection may end it, which removes it from the map.
        let due: Vec<(Arc<ClientQueue>, Due)> = self.queues.iter().filter_map(|queue| due_of(&queue)).collect();
        // During a drain many connections close concurrently, so a slow close does not mean a stalled one. The drain
        // has its own timeout.
        let is_draining = self.is_draining.load(Relaxed);
        for (queue, due) in due {
            if !(is_draining && due == Due::Cut) {
                queue.attend(due, now_ms);
            }
        }
    }

    /// Sweeps until the table is dropped. Spawn once per node.
    pub async fn sweep(connections: Weak<Connections>) {
        while let Some(connections) = connections.upgrade() {
            connections.sweep_once();
            gauge!(names::OVERLOAD_LEVEL).set(connections.overload.level() as u8);
            let interval = SWEEP_INTERVAL_PER_CONNECTION.saturating_mul(u32::try_from(connections.count()).unwrap_or(u32::MAX));
            drop(connections);
            tokio::time::sleep(interval.clamp(SWEEP_INTERVAL_MIN, SWEEP_INTERVAL_MAX)).await;
        }
    }

    /// Rejects new connections and closes existing ones gradually, so that reconnects are spread over up to `spread`.
    ///
    /// Waits until all are gone or `timeout` passes, then forcibly closes the rest and returns their number.
    pub async fn drain(&self, spread: Duration, timeout: Duration) -> usize {
        self.is_draining.store(true, Relaxed);
        let started = clock::monotonic();
        let schedule = DrainSchedule::plan(self.count(), spread, timeout);
        let mut remaining = self.all();
        while self.count() > 0 && clock::monotonic() < started + timeout {
            if remaining.is_empty() {
                // Pick up connections that were being opened when the flag was set.
                remaining = self.all();
                remaining.retain(|queue| !queue.is_closing());
            }
            let time_left = schedule.duration.saturating_sub(clock::monotonic() - started);
            let polls = usize::try_from(time_left.as_millis() / DRAIN_POLL.as_millis()).unwrap_or(usize::MAX).saturating_add(1);
            let remaining_count = remaining.len() - remaining.len().div_ceil(polls);
            for queue in remaining.drain(remaining_count..).filter(|queue| !queue.is_closing()) {
                queue.close(Ending::bye(schedule.bye()));
            }
            tokio::time::sleep(DRAIN_POLL).await;
        }
        let unclosed = self.all();
        unclosed.iter().for_each(|queue| queue.cut());
        unclosed.len()
    }

    /// Returns the IDs of the connections that are not closing.
    pub(super) fn open_ids(&self) -> Vec<ConnectionId> {
        self.queues.iter().filter(|queue| !queue.is_closing()).map(|queue| queue.id).collect()
    }

    /// Closes one connection as a drain does, so that its client reconnects immediately and keeps its deliveries.
    /// Returns `false` if the connection is gone or already closing.
    pub(super) fn ask_to_reconnect(&self, id: ConnectionId) -> bool {
        let queue = self.queues.get(&id).map(|queue| Arc::clone(&queue));
        let Some(queue) = queue.filter(|queue| !queue.is_closing()) else { return false };
        queue.close(Ending::bye(Bye { code: Code::Draining, reason: "the cluster is rebalancing connections", after_ms: 0 }));
        true
    }

    /// Returns a copy, so that callers do not hold the table's locks.
    fn all(&self) -> Vec<Arc<ClientQueue>> {
        self.queues.iter().map(|queue| Arc::clone(&queue)).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::util::clock::testing::SimulatedClocks;

    #[tokio::test(start_paused = true)]
    async fn oldest_socket_without_a_hello_makes_room() {
        let _clocks = SimulatedClocks::start();
        let connections = Connections::new(EdgeId(1), Arc::new(Limits { connections_max: 4, ..Limits::default() }));
        let open = |kind| connections.open(kind, None).unwrap();
        let is_cut = |open: &OpenConnection| {
            matches!(open.queue.poll_next(&mut Context::from_waker(std::task::Waker::noop())), Poll::Ready(Outgoing::Cut))
        };
        let earlier = [Kind::Stream, Kind::WebSocket, Kind::WebSocket, Kind::WebSocket].map(open);
        earlier[1].queue.greeted();
        tokio::time::advance(Duration::from_millis(REPLACEABLE_AFTER_MS - 1)).await;
        assert_eq!(connections.open(Kind::WebSocket, None).err(), Some(AdmissionError::Full), "their hellos may be in flight");
        tokio::time::advance(Duration::from_millis(1)).await;
        let newest = open(Kind::WebSocket);
        assert_eq!(earlier.each_ref().map(is_cut), [false, false, true, false]);
        earlier[3].queue.greeted();
        newest.queue.greeted();
        tokio::time::advance(Duration::from_millis(REPLACEABLE_AFTER_MS)).await;
        assert_eq!(connections.open(Kind::WebSocket, None).err(), Some(AdmissionError::Full));
    }

    #[test]
    fn drain_adds_reconnect_delay_only_for_many_connections() {
        let (spread, timeout) = (Duration::from_secs(5), Duration::from_millis(2_500));
        let plan = |count| DrainSchedule::plan(count, spread, timeout);
        assert_eq!(plan(300), DrainSchedule { duration: Duration::from_millis(1_200), reconnect_delay_max: Duration::ZERO });
        assert_eq!(
            plan(10_000),
            DrainSchedule { duration: Duration::from_millis(1_250), reconnect_delay_max: Duration::from_millis(3_750) },
            "all clients reconnect within the spread"
        );
        assert_eq!(
            DrainSchedule::plan(300, Duration::ZERO, timeout),
            DrainSchedule { duration: Duration::ZERO, reconnect_delay_max: Duration::ZERO }
        );
    }
}
