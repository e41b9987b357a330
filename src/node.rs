//! A complete node: builds all components, wires them together, and shuts them down without losing accepted work. This
//! is the only module that depends on all the others.
//!
//! [`Node`] is the running node. Start reading at `start.rs`, which binds the sockets and finds the cluster.
//! [`core::NodeCore`] is the node without sockets, shared with the simulation. [`Node::stop`] shows the shutdown order.
//!
//! # Limits and retention
//!
//! `src/ledger/capacity.rs` lists the collections of the ledger. These are the others:
//!
//! | Response store | Limit | Freed by |
//! |---|---|---|
//! | Responses, and their indexes by user and by change | `responses.max_bytes`, which does not count the indexes | Deleting the response or its campaign, retention, or erasing the user |
//! | Tombstones of deleted responses | 1,000,000 per shard | 31 days, or newer tombstones |
//!
//! | Cluster metadata | Limit | Freed by |
//! |---|---|---|
//! | Members, with their zones and roles | 128 | Removing the node |
//! | Tombstones of removed members | 1,024 | Newer tombstones |
//!
//! | Each node | Limit | Freed by |
//! |---|---|---|
//! | Known disks, heartbeats and clocks of peers | One per member | Removing the node |
//! | Runs (process starts) that wrote to this disk | 1,000 | Newer runs |
//! | The node name of each known run | 1,024 | Newer runs |
//! | Session messages and calls from other nodes | 64 MiB per thread of the apply lane. Their links then stop reading. | Handling them |
//! | Connections that wait to attach | One per connection | The attach, or the end of the connection |
//! | Summary caches | 32 MiB for the shards' counts, and 32 MiB for summaries with `unit` or `sort` | Newer summaries |
//! | Tables of summaries with `unit` or `sort` | Two, of 256 MiB each | The end of the request |
//! | User actors, rate limit buckets | One per active user | Inactivity |
//! | Metric series of nodes, webhooks and readers | One set per name ever used | A restart. Until then, a removed node's series are hidden, and those of deleted webhooks and readers are 0. |
//!
//! A reply between nodes is limited to 5 MiB, so campaign definitions, revisions and responses are read in pages.

mod backlog_trend;
mod concurrent_start;
pub mod backup;
mod adapters;
pub(crate) mod check;
mod clustered;
mod credentials;
mod disk_states;
pub(crate) mod drill;
mod node_metrics;
pub(crate) mod file_limit;
mod bootstrap;
mod health;
mod lane_health;
mod ledger_health;
mod raft_gate;
pub mod core;
mod joining;
mod jwks;
mod memory;
mod wiring;
mod problem_log;
mod quorum_wait;
mod rejection_file;
mod reload;
mod member_addresses;
mod seeds;
mod service_manager;
mod start;
mod session_inbox;
mod effect_relay;
mod file_ownership;
mod supervisor;

use std::io::ErrorKind;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use sd_notify::NotifyState;
use tokio::sync::watch as channel;
use tracing::{error, info, warn};

use crate::cluster::links::{JoinerError, LinkTlsError};
use crate::cluster::membership::wire::JoinError;
use crate::cluster::meta::command::MetaRejection;
use crate::config::{Config, Role, secrets};
use crate::http::server::tls::TlsError;
use crate::http::server::{Server, ServerError};
pub(crate) use crate::interfaces::joining::Progress;
use crate::interfaces::network::IdentityRejection;
use crate::protocol::token::KeyError;
use crate::runtime::Threads;
use crate::shard::data_dir::set_aside::SetAsideError;
pub(crate) use crate::shard::log::slow_disk::slow_down as slow_down_disk;
use crate::shard::{ShardError, Shards};
use crate::telemetry::MetricsError;
use crate::telemetry::traces;
use crate::util::clock;

use self::core::NodeCore;
use drill::Mode;
use joining::CatchingUp;
use start::JoinTarget;
pub(crate) use supervisor::Signals;

/// An error that prevents a node from starting.
#[derive(Debug, thiserror::Error)]
pub enum NodeError {
    #[error(transparent)]
    Secrets(#[from] secrets::SecretsError),
    #[error("{key}: {error}")]
    TokenKey { key: &'static str, error: KeyError },
    #[error("{key} {what}")]
    SecretFile { key: &'static str, what: String },
    #[error("{key}: {path} cannot be read: {error}")]
    TokenKeyFile { key: &'static str, path: String, error: std::io::Error },
    #[error(transparent)]
    Tls(#[from] TlsError),
    #[error(transparent)]
    Server(#[from] ServerError),
    #[error(transparent)]
    Shards(#[from] ShardError),
    #[error(transparent)]
    Metrics(#[from] MetricsError),
    #[error(transparent)]
    Traces(#[from] traces::StartError),
    #[error("cannot start the node's threads: {0}")]
    Threads(std::io::Error),
    #[error("cannot bind cluster.listen = {address}: {error}; hint: choose another port, or stop the process that uses it")]
    ClusterListen { address: SocketAddr, error: std::io::Error },
    #[error(transparent)]
    LinkTls(#[from] LinkTlsError),
    #[error("the join failed")]
    Guest(#[from] JoinerError),
    #[error("the cluster rejected the join request")]
    Join(#[from] JoinError),
    #[error("the cluster rejected this node")]
    Member(#[from] MetaRejection),
    #[error("cluster.shards = {configured}, but the cluster has {shards}; hint: set cluster.shards = {shards}")]
    ShardCount { configured: u16, shards: u16 },
    #[error(
        "another process with this node's identity is running at {address}; hint: {} may be a copy of its data directory; to add a node, start with an empty data_dir",
        data_dir.display()
    )]
    RunsElsewhere { address: String, data_dir: PathBuf },
    #[error(
        "{} has been rolled back (restored from an older disk copy?) and is missing writes that this node acknowledged, so the other nodes reject it; hint: if `engage status` on another node shows a leader for every shard, no data is lost; run `engage join <a member> --set-aside` to move this data to the set-aside folder and join as a new node",
        data_dir.display()
    )]
    DiskWentBack { data_dir: PathBuf },
    #[error(
        "{} holds a single-node cluster, but {peer} expects a member of another cluster at this address, and two clusters would show engagements twice; hint: run `engage join {address} --set-aside` to join that cluster as a new node; to keep this data instead, stop the other cluster or remove this member from it, then delete {}",
        data_dir.display(),
        data_dir.join(rejection_file::FILE_NAME).display()
    )]
    FormerMember { data_dir: PathBuf, peer: String, address: String },
    #[error(
        "this node was removed from its cluster; hint: run `engage join <a member> --set-aside` to move the data in {} to its set-aside folder and join as a new node",
        data_dir.display()
    )]
    Removed { data_dir: PathBuf },
    #[error(
        "{} holds data of cluster {ours}, but {peer} belongs to cluster {theirs}; hint: to stay in {ours}, give the address of one of its running members; if {theirs} has replaced it, for example after a restore, add --set-aside to move this data to the set-aside folder and join as a new node",
        data_dir.display()
    )]
    OtherCluster { data_dir: PathBuf, ours: String, peer: String, theirs: String },
    #[error(
        "{} holds cluster {ours}, which was just restored or created and has never served, but {peer} belongs to cluster {theirs}; hint: to use {ours}, stop the nodes of {theirs} and start this node with `engage serve`; to join {theirs}, use a different node.data_dir",
        data_dir.display()
    )]
    NeverServed { data_dir: PathBuf, ours: String, peer: String, theirs: String },
    #[error(transparent)]
    SetAside(#[from] SetAsideError),
    #[error("the peers belong to different clusters: {one}, {other}; hint: stop the nodes of the cluster that you do not want to keep")]
    SeedsDiffer { one: String, other: String },
    #[error("a shard failed permanently while this node was catching up; hint: see the log for the cause, a restart may fix it")]
    Failed,
}

impl NodeError {
    /// Whether the node could start after setting its data aside, for example because it was removed from the cluster.
    #[must_use]
    pub(crate) fn is_about_its_data(&self) -> bool {
        match self {
            NodeError::Removed { .. }
            | NodeError::OtherCluster { .. }
            | NodeError::DiskWentBack { .. }
            | NodeError::FormerMember { .. } => true,
            NodeError::Shards(error) => matches!(
                error,
                ShardError::Identity { .. }
                    | ShardError::LogMissing { .. }
                    | ShardError::Log { .. }
                    | ShardError::LogDamaged { .. }
                    | ShardError::SnapshotDamaged { .. }
                    | ShardError::ResponsesDamaged { .. }
                    | ShardError::SnapshotMissing { .. }
            ),
            NodeError::Join(error) => matches!(error, JoinError::Refused(MetaRejection::Removed)),
            _ => false,
        }
    }

    /// Whether the node has been or is being removed. It should stay stopped until an operator adds it back.
    #[must_use]
    pub(crate) fn is_removal(&self) -> bool {
        matches!(self, NodeError::Removed { .. } | NodeError::Join(JoinError::Refused(MetaRejection::Removed)))
    }

    /// Converts the peers' rejection of this process into an error.
    fn from_rejection(why: IdentityRejection, data_dir: &Path) -> NodeError {
        let data_dir = data_dir.to_owned();
        match why {
            IdentityRejection::RunsElsewhere { address } => NodeError::RunsElsewhere { address, data_dir },
            IdentityRejection::DiskWentBack => NodeError::DiskWentBack { data_dir },
            IdentityRejection::FormerMember { peer, address } => NodeError::FormerMember { data_dir, peer, address },
        }
    }
}

/// Moves unusable node data into a subdirectory, so that the next start in `data_dir` creates a new node. Returns the
/// subdirectory, or `None` if there was no data. Blocks briefly.
///
/// # Errors
/// Returns [`NodeError::SetAside`] if the data cannot be moved.
pub(crate) fn set_aside(data_dir: &Path) -> Result<Option<PathBuf>, NodeError> {
    Ok(crate::shard::data_dir::set_aside::set_aside(data_dir)?)
}

/// Transfers files that root created to the owner of the data directory, so that the service user can use them. Call
/// this after the node has stopped. Does nothing unless running as root. Blocks briefly.
pub(crate) fn leave_to_owner(data_dir: &Path) {
    match file_ownership::leave_to_owner(data_dir) {
        // An in-memory node may have no data directory.
        Err(error) if error.kind() != ErrorKind::NotFound => {
            warn!(path = %data_dir.display(), %error, "cannot transfer root-owned files to the owner of the data directory");
        }
        _ => {}
    }
}

/// How a node's run ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum RunEnd {
    /// A signal triggered a graceful shutdown, which completed.
    Stopped,
    /// A second signal interrupted the shutdown.
    CutShort,
    /// A fatal error occurred. The log has the cause.
    Failed,
    /// The node was permanently removed from its cluster.
    Removed,
}

/// A running node. Stop it with [`Node::stop`] or [`Node::run_until_signal`]. A dropped node keeps serving until the
/// process exits.
pub struct Node {
    config: Config,
    secrets: secrets::Origin,
    /// The node started without data and without peers to join.
    has_made_cluster: bool,
    threads: Threads,
    core: NodeCore,
    removed: channel::Receiver<bool>,
    server: Server,
    cluster_address: SocketAddr,
    /// Becomes true when a Raft group fails permanently.
    failed: channel::Receiver<bool>,
    /// Set if the node was started by a join.
    catching_up: Option<CatchingUp>,
}

impl Node {
    /// Starts a node from a validated configuration: binds its addresses, reads or generates missing secrets, starts
    /// the shards and serves. A node without a cluster creates a single-node cluster. The node runs on its own threads,
    /// so this can be awaited on any executor.
    ///
    /// # Errors
    /// Returns [`NodeError`] if the node cannot start. Nothing is left running.
    pub async fn start(config: Config) -> Result<Node, NodeError> {
        Node::start_in(Mode::Normal, config).await
    }

    /// Like [`Node::start`], but can start a [`drill`].
    pub(crate) async fn start_in(mode: Mode, config: Config) -> Result<Node, NodeError> {
        start::node(config, None, mode).await
    }

    /// Starts a node that joins a cluster, and returns once it serves. Use [`Node::until_caught_up`] to wait for its
    /// replicas. An existing member simply starts, and an interrupted join resumes.
    ///
    /// `peers` holds the cluster address (`host:port`) of at least one member. The node also probes these addresses for
    /// members that have moved. `progress` runs on the node's threads and must not block for long.
    ///
    /// # Errors
    /// Returns [`NodeError`] if the node cannot start. Nothing is left running.
    pub async fn join(config: Config, peers: &[String], progress: impl Fn(Progress) + Send + Sync + 'static) -> Result<Node, NodeError> {
        start::node(config, Some(JoinTarget { peers: peers.to_vec(), expect: None, progress: Arc::new(progress) }), Mode::Normal).await
    }

    /// Like [`Node::join`], but bootstraps a cluster if none exists. One of the first `expect` peers creates it once
    /// all of them are up and agree on the settings.
    ///
    /// # Errors
    /// Returns [`NodeError`] if the node cannot start. Nothing is left running.
    pub async fn form(
        config: Config,
        (expect, peers): (usize, &[String]),
        progress: impl Fn(Progress) + Send + Sync + 'static,
    ) -> Result<Node, NodeError> {
        start::node(config, Some(JoinTarget { peers: peers.to_vec(), expect: Some(expect), progress: Arc::new(progress) }), Mode::Normal)
            .await
    }

    /// Waits until a joining node has all its assigned replicas. Returns immediately for other nodes.
    ///
    /// # Errors
    /// Returns [`NodeError`] if the node can never catch up. Shut it down with [`Node::give_up`].
    pub(crate) async fn until_caught_up(&self) -> Result<(), NodeError> {
        match &self.catching_up {
            Some(catching_up) => catching_up.run(&self.core.clustered, self.core.shards.cluster_id(), &self.config.node.data_dir).await,
            None => Ok(()),
        }
    }

    /// The bound address of the cluster port.
    #[must_use]
    pub fn cluster_address(&self) -> SocketAddr {
        self.cluster_address
    }

    /// The node's shards, for benchmarks that bypass the sockets.
    #[must_use]
    pub fn shards(&self) -> &Arc<Shards> {
        &self.core.shards
    }

    /// The bound address of the HTTP port, with the actual port if 0 was configured.
    #[must_use]
    pub fn address(&self) -> SocketAddr {
        self.server.address()
    }

    /// The node's URL for local clients.
    #[must_use]
    pub fn url(&self) -> String {
        format!("{}://{}", self.config.http.scheme(), self.address())
    }

    /// The configuration, including generated secrets.
    #[must_use]
    pub fn config(&self) -> &Config {
        &self.config
    }

    /// The source of the node's secrets. [`secrets::Origin::Created`] indicates a first start.
    #[must_use]
    pub fn secrets(&self) -> &secrets::Origin {
        &self.secrets
    }

    /// Creates a link that logs in to the console once, with the generated admin key. Returns `None` unless the node is
    /// alone, listens on loopback and uses that key. Blocks briefly.
    pub(crate) fn create_login_link(&self) -> Option<String> {
        let is_alone = self.core.shards.meta().members().is_some_and(|members| members.voters.len() + members.learners.len() == 1);
        if !is_alone || !self.address().ip().is_loopback() || self.secrets == secrets::Origin::Configured {
            return None;
        }
        let generated = secrets::read(&self.config.node.data_dir).ok().flatten()?.auth.api_keys;
        let key = generated.iter().find(|key| key.role == Role::Admin).filter(|_| generated == self.config.auth.api_keys)?;
        let secret = self.core.api.login_link.create(key.own_digest()?, clock::cluster_ms());
        // Browsers send the fragment neither to servers nor in `Referer`.
        Some(format!("{}/console#login={}", self.url(), secret.expose()))
    }

    /// Whether this start created a single-node cluster because the node had no data and no peers to join.
    #[must_use]
    pub(crate) fn has_made_cluster(&self) -> bool {
        self.has_made_cluster
    }

    /// The cluster ID.
    #[must_use]
    pub fn cluster_id(&self) -> &str {
        self.core.shards.cluster_id()
    }

    /// The number of open client connections.
    #[must_use]
    pub fn connection_count(&self) -> usize {
        self.core.edge.connections.count()
    }

    /// Returns a function that gives the error once the other members have rejected this process. It still works after
    /// the node has stopped.
    pub fn rejection(&self) -> impl Fn() -> Option<NodeError> + use<> {
        let (rejection, data_dir) = (self.core.rejection(), self.config.node.data_dir.clone());
        move || rejection.borrow().clone().map(|reason| NodeError::from_rejection(reason, &data_dir))
    }

    /// Serves until SIGTERM or SIGINT, then shuts down gracefully. A second signal aborts the shutdown. Also returns
    /// after a fatal error, because a failed component must not keep responding and a restart may fix it.
    pub(crate) async fn run_until_signal(self, signals: &mut Signals) -> RunEnd {
        let (mut failed, mut has_ended, mut removed) = (self.failed.clone(), self.server.has_ended(), self.removed.clone());
        let mut rejection = self.core.rejection();
        let mut run_end = RunEnd::Stopped;
        service_manager::report_serving();
        tokio::select! {
            signal = signals.next() => info!(signal, "stopping"),
            Ok(_) = removed.wait_for(|removed| *removed) => {
                info!("this node was removed from its cluster; stopping");
                run_end = RunEnd::Removed;
            }
            Ok(_) = failed.wait_for(|failed| *failed) => {
                error!("a component failed permanently; exiting so that the node can be restarted");
                return RunEnd::Failed;
            }
            Ok(why) = rejection.wait_for(Option::is_some) => {
                error!(why = why.as_ref().map(ToString::to_string), "the other members have rejected this process; exiting");
                return RunEnd::Failed;
            }
            _ = has_ended.wait_for(|has_ended| *has_ended) => {
                error!("http server stopped unexpectedly; exiting");
                return RunEnd::Failed;
            }
        }
        self.stop_unless_interrupted(signals, run_end).await
    }

    /// Shuts down after the caller has received a signal. A second signal aborts the shutdown.
    pub(crate) async fn stop_at_signal(self, signals: &mut Signals) -> RunEnd {
        self.stop_unless_interrupted(signals, RunEnd::Stopped).await
    }

    async fn stop_unless_interrupted(self, signals: &mut Signals, run_end: RunEnd) -> RunEnd {
        service_manager::notify(NotifyState::Stopping);
        tokio::select! {
            () = self.stop() => run_end,
            signal = signals.next() => {
                error!(signal, "shutdown interrupted by a second signal");
                RunEnd::CutShort
            }
        }
    }

    /// Stops a node that cannot continue, without handing over shards or draining clients.
    pub(crate) async fn give_up(self) {
        self.server.stop().await;
        self.core.end().await;
    }

    /// Shuts the node down gracefully:
    ///
    /// 1. Report not ready and hand the shards over to other nodes.
    /// 2. Stop accepting connections after `http.shutdown_grace`, or up to `cluster.quorum_wait` later if a quorum
    ///    depends on this node.
    /// 3. Send `bye` and a Close frame to every client.
    /// 4. Finish the requests in flight.
    /// 5. Sync and stop the shards.
    pub async fn stop(self) {
        let Node { config, threads, core, server, .. } = self;
        let started = clock::monotonic();
        let took_ms = || u64::try_from(clock::monotonic().saturating_duration_since(started).as_millis()).unwrap_or(u64::MAX);
        let left_count = core.give_away().await;
        info!(left_count, took_ms = took_ms(), "shards handed over");
        // A load balancer keeps sending traffic until its next `/readyz` check.
        let grace = config.http.shutdown_grace().saturating_sub(clock::monotonic().saturating_duration_since(started));
        tokio::time::sleep(grace).await;
        // The HTTP workers must still run, because they host the user actors and this node may win an election.
        if quorum_wait::wait(&core.clustered.directory, &core.shards, config.cluster.quorum_wait.duration()).await {
            let left_count = core.give_away().await;
            info!(left_count, took_ms = took_ms(), "shards handed over");
        }
        server.pause().await;
        let connection_count = core.edge.connections.count();
        let cut_count = core.send_away(&config.limits).await;
        info!(connection_count, cut_count, took_ms = took_ms(), "clients disconnected");
        server.stop().await;
        info!(took_ms = took_ms(), "http server stopped");
        core.end().await;
        traces::end().await;
        drop(threads);
        info!(took_ms = took_ms(), "node stopped");
    }
}

#[cfg(test)]
mod tests;
