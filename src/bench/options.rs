//! What a bench is asked for. Plain data, which the command line fills in.

use std::net::SocketAddr;
use std::path::PathBuf;
use std::time::Duration;

use crate::config::Secret;

/// What is measured.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Job {
    /// Connections that said hello, and have nothing to do: memory of each.
    Idle,
    /// publish → offer → ack → confirm, for a while.
    Deliver,
    /// All reconnect at once, and much waits for each; then again, when nothing does.
    Recover,
    /// Commits of the ledger alone, without sockets of clients.
    Commit,
    /// Users who are not connected: memory of each, and what stays of them.
    Absent,
    /// A campaign that some people answer: what its outcomes take.
    Answers,
    /// What a command costs as users, shards and nodes become more.
    Growth,
    /// Owners are killed under load.
    Failover,
}

impl Job {
    /// Its word on the command line.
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
        }
    }
}

/// Where the load goes.
#[derive(Clone, Debug)]
pub enum LoadTarget {
    /// To nodes that the bench starts, as processes of their own.
    Own(Own),
    /// To a cluster that runs on this machine.
    Given { addresses: Vec<SocketAddr>, key: Secret, jwt_secret: Secret },
}

/// Nodes that the bench starts.
#[derive(Clone, Copy, Debug)]
pub struct Own {
    pub node_count: usize,
    pub shard_count: u16,
    /// Threads of each node that serve connections, and as many that run its shards; 0: as many as there are cores.
    pub thread_count: u16,
    /// With a log that is synced to disk, or in memory.
    pub is_durable: bool,
    /// Their `cluster.commit_delay`.
    pub commit_delay: Duration,
}

/// What a run is asked for.
#[derive(Clone, Debug)]
pub struct Options {
    pub job: Job,
    pub place: LoadTarget,
    /// A folder for the data of each node that is started as a process; none: all where temporary files are.
    pub disks: Vec<PathBuf>,
    /// So much longer each sync of the second node takes; none: as long as its disk does.
    pub slower_syncs: Option<Duration>,
    pub user_count: usize,
    /// How long is measured.
    pub span: Duration,
    /// How long the load runs before that.
    pub warm_up: Duration,
    /// Rounds per second, whatever the nodes do (open loop); none: each user begins the next when one is done (closed loop).
    pub rate: Option<f64>,
    pub payload_bytes: usize,
    /// Publishes that go in one request at most.
    pub batch_count: usize,
    /// What waits for each user of `recover` and `absent`.
    pub waiting_count: usize,
    /// Deliveries that each user of `absent` has settled.
    pub settled_count: usize,
    /// Kills of `failover`.
    pub kill_count: usize,
    /// Commands under way at once in `commit`.
    pub writer_count: usize,
    /// Threads of the generator.
    pub thread_count: usize,
}
