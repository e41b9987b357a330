//! All connections of this node: counted, capped, and watched from outside by one sweep. It ends what is late, silent, expired or stuck, and drains the node.

use dashmap::DashMap;
use metrics::{counter, gauge};
use rand::RngExt as _;
use std::sync::atomic::{AtomicBool, AtomicU64, AtomicUsize, Ordering::Relaxed};
use std::sync::{Arc, Weak};
use std::task::{Context, Poll};
use std::time::Duration;

use super::client_queue::{ClientQueue, Due, Kind, Outgoing};
use super::outbox::{Ending, Outbox};
use super::socket_handle::SocketHandle;
use super::wire::Violation;
use crate::clock;
use crate::ledger::model::ids::{ConnectionId, EdgeId};
use crate::owner::limits::Limits;
use crate::protocol::code::Code;
use crate::protocol::refusal::Refusal;
use crate::protocol::server_message::Bye;
use crate::rng::rng;
use crate::telemetry::names;

/// How often the sweep looks; no timeout is kept more exactly than that.
const SWEEP_EVERY: Duration = Duration::from_millis(200);
/// How often a drain sends some away, and looks whether all are gone.
const DRAIN_POLL: Duration = Duration::from_millis(20);
/// What lies between two who are sent away, where there are few: the nodes that they come to don't feel that.
const DRAIN_APART: Duration = Duration::from_millis(4);

/// Why a connection is not taken.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum AdmissionError {
    /// The node holds as many as it may.
    #[error("this node holds all the connections that it may; hint: raise limits.connections, or add a node")]
    Full,
    /// The node is going away.
    #[error("this node is going away; hint: connect again, to another one")]
    Draining,
}

/// How a drain sends its connections away. Who is sent away last is served the longest, and who may come back at once misses next to nothing.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct DrainSchedule {
    /// The last of them is sent away then.
    over: Duration,
    /// Each is asked to stay away for up to so long: where there are too many to be sent away one by one in time.
    away_max: Duration,
}

impl DrainSchedule {
    fn plan(count: usize, spread: Duration, timeout: Duration) -> DrainSchedule {
        let needed = DRAIN_APART.saturating_mul(u32::try_from(count).unwrap_or(u32::MAX)).min(spread);
        // The other half is for the last ones to go.
        let over = needed.min(timeout / 2);
        DrainSchedule { over, away_max: needed - over }
    }

    fn bye(&self) -> Bye {
        let away_max_ms = u64::try_from(self.away_max.as_millis()).unwrap_or(u64::MAX);
        Bye { code: Code::Draining, reason: "the node is going away", after_ms: rng().random_range(0..=away_max_ms) }
    }
}

/// The table of connections.
pub struct Connections {
    edge: EdgeId,
    limits: Arc<Limits>,
    queues: DashMap<ConnectionId, Arc<ClientQueue>>,
    next_number: AtomicU64,
    open_count: AtomicUsize,
    is_draining: AtomicBool,
}

/// A place in the table, given back when it is dropped.
pub struct OpenConnection {
    pub queue: Arc<ClientQueue>,
    connections: Arc<Connections>,
    /// How it ended, for the metrics.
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

/// Who ended a connection first.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Closing {
    /// The client did: its Close is to be echoed.
    Client,
    /// This side did: the Close is the echo.
    Server,
}

impl OpenConnection {
    /// Something came that ends the connection.
    pub fn bad(&self, violation: Violation, message_max_bytes: usize) {
        self.queue.heard();
        if self.queue.is_closing() {
            return;
        }
        let refusal = match violation {
            Violation::Protocol => return self.queue.close(Ending::protocol(1002)),
            Violation::Utf8 => return self.queue.close(Ending::protocol(1007)),
            Violation::TooLarge => Refusal::new(Code::TooLarge, format!("a message has at most {message_max_bytes} bytes")),
            Violation::Binary => Refusal::new(Code::BadMessage, "there are no binary messages"),
        };
        self.queue.close(Ending::refused(&refusal));
    }

    /// A Close frame came.
    pub fn closed_by_client(&mut self) -> Closing {
        self.queue.heard();
        if self.queue.is_closing() {
            self.queue.closed_by_client();
            return Closing::Server;
        }
        self.ended = "client";
        Closing::Client
    }

    /// What goes out next.
    pub fn poll_next(&mut self, task: &mut Context<'_>) -> Poll<Outgoing> {
        let next = self.queue.poll_next(task);
        if let Poll::Ready(Outgoing::End(ending)) = &next {
            self.ended = ending.word;
        }
        next
    }
}

impl Connections {
    /// An empty table for one run of this node.
    #[must_use]
    pub fn new(edge: EdgeId, limits: Arc<Limits>) -> Arc<Connections> {
        Arc::new(Connections {
            edge,
            limits,
            queues: DashMap::new(),
            next_number: AtomicU64::new(1),
            open_count: AtomicUsize::new(0),
            is_draining: AtomicBool::new(false),
        })
    }

    /// Takes a new connection in.
    ///
    /// # Errors
    /// [`AdmissionError`].
    pub fn open(self: &Arc<Self>, kind: Kind, handle: Option<Arc<SocketHandle>>) -> Result<OpenConnection, AdmissionError> {
        if self.is_draining.load(Relaxed) {
            return Err(AdmissionError::Draining);
        }
        if self.open_count.fetch_add(1, Relaxed) >= self.limits.connections_max {
            self.open_count.fetch_sub(1, Relaxed);
            counter!(names::LIMITED_TOTAL, "limit" => "connections").increment(1);
            return Err(AdmissionError::Full);
        }
        let id = ConnectionId { edge: self.edge, number: self.next_number.fetch_add(1, Relaxed) };
        let queue = Arc::new(ClientQueue::new(id, kind, handle, Arc::clone(&self.limits)));
        self.queues.insert(id, Arc::clone(&queue));
        gauge!(names::CONNECTIONS, "kind" => kind.word()).increment(1.0);
        Ok(OpenConnection { queue, connections: Arc::clone(self), ended: "lost" })
    }

    /// How many there are.
    #[must_use]
    pub fn count(&self) -> usize {
        self.open_count.load(Relaxed)
    }

    /// Looks at every connection once.
    pub fn sweep_once(&self) {
        let (now_ms, wall_ms) = (clock::monotonic_ms(), clock::cluster_ms());
        let due_of = |queue: &Arc<ClientQueue>| queue.due(now_ms, wall_ms).map(|due| (Arc::clone(queue), due));
        // Done outside of the map: to wake a connection may end it, which takes it out of the map.
        let due: Vec<(Arc<ClientQueue>, Due)> = self.queues.iter().filter_map(|queue| due_of(&queue)).collect();
        // In a drain all are closing at once, and who waits for its turn is not stuck: the drain has a time-out of its own.
        let is_draining = self.is_draining.load(Relaxed);
        for (queue, due) in due {
            if !(is_draining && due == Due::Cut) {
                queue.attend(due, now_ms);
            }
        }
    }

    /// Sweeps until the table is dropped. One task per node, on any runtime with timers, away from the connections.
    pub async fn sweep(connections: Weak<Connections>) {
        let mut ticks = tokio::time::interval(SWEEP_EVERY);
        ticks.set_missed_tick_behavior(tokio::time::MissedTickBehavior::Delay);
        loop {
            ticks.tick().await;
            match connections.upgrade() {
                Some(connections) => connections.sweep_once(),
                None => return,
            }
        }
    }

    /// Says goodbye to everybody, to some at a time, so that they come back (elsewhere) spread over up to `spread`; takes nobody new from now on. Done when all are gone;
    /// who is not gone after `timeout` is cut. Returns how many were cut.
    pub async fn drain(&self, spread: Duration, timeout: Duration) -> usize {
        self.is_draining.store(true, Relaxed);
        let began = clock::monotonic();
        let farewells = DrainSchedule::plan(self.count(), spread, timeout);
        let mut staying = self.all();
        while self.count() > 0 && clock::monotonic() < began + timeout {
            if staying.is_empty() {
                // Those who were on their way in when the flag was set.
                staying = self.all();
                staying.retain(|queue| !queue.is_closing());
            }
            let left = farewells.over.saturating_sub(clock::monotonic() - began);
            let polls = usize::try_from(left.as_millis() / DRAIN_POLL.as_millis()).unwrap_or(usize::MAX).saturating_add(1);
            let staying_count = staying.len() - staying.len().div_ceil(polls);
            for queue in staying.drain(staying_count..).filter(|queue| !queue.is_closing()) {
                queue.close(Ending::bye(farewells.bye()));
            }
            tokio::time::sleep(DRAIN_POLL).await;
        }
        let late = self.all();
        late.iter().for_each(|queue| queue.cut());
        late.len()
    }

    /// A copy, so that no part of the table is locked while something is done with them.
    fn all(&self) -> Vec<Arc<ClientQueue>> {
        self.queues.iter().map(|queue| Arc::clone(&queue)).collect()
    }
}

// Type names of version 0.1.0.
#[doc(hidden)]
pub use self::AdmissionError as NoRoom;

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn few_are_sent_away_one_after_the_other_and_may_come_back_at_once() {
        let (spread, timeout) = (Duration::from_secs(5), Duration::from_millis(2_500));
        let plan = |count| DrainSchedule::plan(count, spread, timeout);
        assert_eq!(plan(300), DrainSchedule { over: Duration::from_millis(1_200), away_max: Duration::ZERO });
        assert_eq!(
            plan(10_000),
            DrainSchedule { over: Duration::from_millis(1_250), away_max: Duration::from_millis(3_750) },
            "all are back within the spread"
        );
        assert_eq!(DrainSchedule::plan(300, Duration::ZERO, timeout), DrainSchedule { over: Duration::ZERO, away_max: Duration::ZERO });
    }
}
