//! The execution model: which thread runs a task, what the task can delay, and which work gives way under load.
//!
//! A node has four *lanes*. Each has its own threads, so a task delays only the tasks of its own lane.
//!
//! | Lane | Runs | If it lags |
//! |---|---|---|
//! | `consensus` | Links, Raft, log writes, node heartbeats | Commits are slow, and after an election timeout the node loses its shards. |
//! | `apply` | Proposals, the ledgers, messages and calls from other nodes, re-attaches | Commits and deliveries are slow. |
//! | `connections` | HTTP requests, sockets, user actors | This node's clients and users wait. |
//! | `background` | Campaigns, merges, webhooks, backups, snapshots, the balancer, health checks | Those finish later. |
//!
//! A task on the consensus lane must do little work per poll, and must not take a ledger's lock. It passes other work
//! to [`Lane::run`] or to an [`OrderedQueue`]. Blocking calls go to `util::blocking` on every lane.
//!
//! Only this module spawns the server's tasks, which `tests/tidy/lanes.rs` enforces. A task in a `JoinSet` stays on the
//! lane of its parent. [`admission`] limits the work that enters the lanes.

pub(crate) mod admission;
mod lag;
mod lane;
mod ordered_queue;
mod threads;

use tokio::runtime::Handle;
use tokio::task::JoinHandle;

pub(crate) use lag::{LagMeter, RunningTime};
pub(crate) use lane::ConnectionLane;
pub use lane::Lane;
pub(crate) use ordered_queue::OrderedQueue;
pub(crate) use threads::Threads;

/// The lanes of a node. Clones share them.
#[derive(Clone, Debug)]
pub struct Runtime {
    pub consensus: Lane,
    pub apply: Lane,
    pub background: Lane,
    pub(crate) connections: ConnectionLane,
}

impl Runtime {
    /// Puts all lanes on the caller's Tokio runtime. The simulation and tests use this.
    #[must_use]
    pub fn current() -> Runtime {
        let lane = Lane::start("shared", Handle::current());
        Runtime { consensus: lane.clone(), apply: lane.clone(), background: lane, connections: ConnectionLane::default() }
    }

    /// Returns the meters of all lanes. The connection lane has one for each of its threads.
    pub(crate) fn lag_meters(&self) -> Vec<LagMeter> {
        let mut meters = self.connections.lag_meters();
        meters.extend([&self.consensus, &self.apply, &self.background].map(|lane| lane.lag().clone()));
        meters
    }
}

/// Spawns a task on the caller's lane.
pub(crate) fn spawn_here<F>(task: F) -> JoinHandle<F::Output>
where
    F: Future + Send + 'static,
    F::Output: Send + 'static,
{
    tokio::spawn(task)
}

/// Spawns a task that stays on the calling thread, which must belong to the connection lane.
pub(crate) fn spawn_local<F: Future + 'static>(task: F) -> JoinHandle<F::Output> {
    actix_rt::spawn(task)
}
