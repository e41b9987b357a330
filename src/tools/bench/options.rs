//! Benchmark options, filled in by the CLI.

use std::net::SocketAddr;
use std::path::PathBuf;
use std::time::Duration;

use crate::config::Secret;

/// The default number of page views per second in [`Job::PageViews`].
pub const PAGE_VIEW_RATE: f64 = 400.0;
/// The default number of events and publishes per second in [`Job::Triggers`].
pub(crate) const TRIGGER_RATE: f64 = 100.0;
/// The default number of campaigns in [`Job::History`].
pub(crate) const HISTORY_CAMPAIGN_COUNT: usize = 500;

/// The benchmark to run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Job {
    /// Memory per idle connection.
    Idle,
    /// Throughput and latency of publish → offer → ack → confirm.
    Deliver,
    /// A reconnect storm with waiting deliveries, followed by one without.
    Recover,
    /// Ledger commits without client sockets.
    Commit,
    /// Memory per disconnected user, and memory left after erasing them.
    Absent,
    /// The cost of storing and reading survey responses and outcomes.
    Answers,
    /// CPU cost per command as the number of users, shards and nodes grows.
    Growth,
    /// Recovery time when owners are killed under load.
    Failover,
    /// The cost of short connections that have nothing to show.
    PageViews,
    /// The time until a campaign has reached all connected users.
    Campaign,
    /// Throughput of batched events that no campaign names.
    Events,
    /// Latency from a triggering event to the offer, compared with a publish.
    Triggers,
    /// Memory per user with stored attributes.
    Attributes,
    /// Latency and accuracy of audience estimates, and their effect on deliveries.
    Estimates,
    /// The growth of costs with the number of archived campaigns.
    History,
    /// The effect of a crowd of visitors on deliveries to users.
    Visitors,
}

impl Job {
    /// Returns the job's name on the command line.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Job::Idle => "idle",
            Job::Deliver => "deliver",
            Job::Recover => "recover",
            Job::Commit => "commit",
            Job::Absent => "absent",
            Job::Answers => "answers",
            Job::Growth => "growth",
            Job::Failover => "failover",
            Job::PageViews => "page-views",
            Job::Campaign => "campaign",
            Job::Events => "events",
            Job::Triggers => "triggers",
            Job::Attributes => "attributes",
            Job::Estimates => "estimates",
            Job::History => "history",
            Job::Visitors => "visitors",
        }
    }
}

/// The cluster to benchmark.
#[derive(Clone, Debug)]
pub enum LoadTarget {
    /// Nodes that the benchmark starts.
    Own(Own),
    /// An existing cluster on this machine.
    Given { addresses: Vec<SocketAddr>, key: Secret, jwt_secret: Secret },
}

/// Settings for nodes that the benchmark starts.
#[derive(Clone, Copy, Debug)]
pub struct Own {
    pub node_count: usize,
    pub shard_count: u16,
    /// Number of connection threads, and of shard threads, per node. 0 uses the number of cores.
    pub thread_count: u16,
    /// Whether the log is synced to disk rather than kept in memory.
    pub is_durable: bool,
    /// The value of `cluster.commit_delay`.
    pub commit_delay: Duration,
}

/// Options for one benchmark run.
#[derive(Clone, Debug)]
pub struct Options {
    pub job: Job,
    pub place: LoadTarget,
    /// Parent directory for each node process's data. If empty, the system's temporary directory is used.
    pub disks: Vec<PathBuf>,
    /// Extra latency added to each sync on the second node.
    pub slower_syncs: Option<Duration>,
    pub user_count: usize,
    /// Duration of the measurement.
    pub span: Duration,
    /// Requested time between snapshots in `answers` and `attributes`.
    pub snapshot_interval: Duration,
    /// Requested value of `outcomes.keep` in `history`.
    pub outcomes_keep: Duration,
    /// Duration of the load before measurement starts.
    pub warm_up: Duration,
    /// Exchanges per second (open loop). With `None`, a user starts an exchange when the last one ends (closed loop).
    /// In `page-views` it counts views. In `campaign`, `None` means no exchanges.
    pub rate: Option<f64>,
    pub payload_bytes: usize,
    /// Maximum publishes per request, or items per request in `events`, `attributes` and `estimates`.
    pub batch_count: usize,
    /// Waiting deliveries per user in `recover` and `absent`.
    pub waiting_count: usize,
    /// Settled deliveries per user in `absent`.
    pub settled_count: usize,
    /// Number of kills in `failover`.
    pub kill_count: usize,
    /// Concurrent commands in `commit`.
    pub writer_count: usize,
    /// Number of generator threads.
    pub thread_count: usize,
}
