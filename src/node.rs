//! The node: builds all parts, plugs them into each other, and takes them down in an order in which nothing accepted is lost. The only file that knows everything.

mod alone;
pub mod backup;
mod bridges;
pub mod check;
mod clustered;
mod disk_notes;
mod figures;
pub(crate) mod files;
mod forming;
mod heard;
pub mod inner;
mod joining;
mod key_address;
mod parts;
mod reload;
mod roster;
mod seeds;
mod service_manager;
mod start;
mod threads;
mod late_effects;
mod ownership;
mod watch;

use std::io::ErrorKind;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use sd_notify::NotifyState;
use tokio::sync::watch as channel;
use tracing::{error, info, warn};

use crate::clock;
use crate::cluster::links::{GuestError, LinkTlsError};
use crate::cluster::membership::wire::JoinError;
use crate::cluster::meta::command::MetaRefusal;
use crate::config::{Config, secrets};
use crate::http::server::tls::TlsError;
use crate::http::server::{Server, ServerError};
pub use crate::ports::joining::Progress;
use crate::ports::network::IdentityRejection;
use crate::protocol::token::KeyError;
use crate::shard::data_dir::set_aside::SetAsideError;
pub use crate::shard::log::slow_disk::slow_down as slow_down_disk;
use crate::shard::{ShardError, Shards};
use crate::telemetry::MetricsError;
use crate::traces;

use inner::Inner;
use joining::CatchingUp;
use start::JoinTarget;
use threads::Threads;
pub use watch::Signals;

/// Why a node did not start.
#[derive(Debug, thiserror::Error)]
pub enum NodeError {
    #[error(transparent)]
    Secrets(#[from] secrets::SecretsError),
    #[error("{key}: {error}")]
    TokenKey { key: &'static str, error: KeyError },
    #[error("{key} {what}")]
    SecretFile { key: &'static str, what: String },
    #[error("{key}: {path} can't be read: {error}")]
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
    #[error("the threads of the shards can't be started: {0}")]
    Threads(std::io::Error),
    #[error("cluster.listen = {address} can't be used: {error}; hint: choose another port, or end what listens there")]
    ClusterListen { address: SocketAddr, error: std::io::Error },
    #[error(transparent)]
    LinkTls(#[from] LinkTlsError),
    #[error("the join failed")]
    Guest(#[from] GuestError),
    #[error("the cluster did not take this node in")]
    Join(#[from] JoinError),
    #[error("the cluster does not know this node as it is")]
    Member(#[from] MetaRefusal),
    #[error("cluster.shards = {configured}, and the cluster has {shards}; hint: set cluster.shards = {shards}")]
    ShardCount { configured: u16, shards: u16 },
    #[error(
        "another process with this node's identity runs at {address}; hint: a data directory belongs to one process, and {} may be a copy of that one's: to add a node, start with an empty data_dir",
        data_dir.display()
    )]
    RunsElsewhere { address: String, data_dir: PathBuf },
    #[error(
        "{} has gone back in time (an older copy of the disk?): it has forgotten what this node had answered for, so the other nodes do not count on it; hint: where `engage status` on another node shows a leader for every shard, they have it all, and `engage join <a member> --set-aside` lets this one in as a new node, which keeps this data in the folder set-aside",
        data_dir.display()
    )]
    DiskWentBack { data_dir: PathBuf },
    #[error(
        "this node was removed from its cluster; hint: `engage join <a member> --set-aside` lets it in again as a new one, and keeps what is in {} now in its folder set-aside",
        data_dir.display()
    )]
    Removed { data_dir: PathBuf },
    #[error(
        "{} holds data of cluster {ours}, and {peer} belongs to cluster {theirs}; hint: where {ours} is to go on, name a member of it that runs; where {theirs} has taken its place, after a restore, say, add --set-aside to join as a new node, which keeps this data in the folder set-aside",
        data_dir.display()
    )]
    OtherCluster { data_dir: PathBuf, ours: String, peer: String, theirs: String },
    #[error(
        "{} holds cluster {ours}, which was restored or has just been made and has never served, and {peer} belongs to cluster {theirs}; hint: to go on with {ours}, end the nodes of {theirs}, then start this one with `engage serve`; to join {theirs}, give node.data_dir another name",
        data_dir.display()
    )]
    NeverServed { data_dir: PathBuf, ours: String, peer: String, theirs: String },
    #[error(transparent)]
    SetAside(#[from] SetAsideError),
    #[error("the peers to join belong to different clusters: {one}, {other}; hint: end those nodes whose cluster is not to go on")]
    SeedsDiffer { one: String, other: String },
    #[error("a shard has failed for good while this node caught up; hint: the log says which, and a restart may mend it")]
    Failed,
}

impl NodeError {
    /// Whether the node could start, if it gave its data up: it was removed, say, and the rest of the cluster has all that it had.
    #[must_use]
    pub fn is_about_its_data(&self) -> bool {
        match self {
            NodeError::Removed { .. } | NodeError::OtherCluster { .. } | NodeError::DiskWentBack { .. } => true,
            NodeError::Shards(error) => matches!(
                error,
                ShardError::Identity { .. }
                    | ShardError::LogMissing { .. }
                    | ShardError::Log { .. }
                    | ShardError::LogDamaged { .. }
                    | ShardError::SnapshotDamaged { .. }
                    | ShardError::SnapshotMissing { .. }
            ),
            NodeError::Join(error) => matches!(error, JoinError::Refused(MetaRefusal::Removed)),
            _ => false,
        }
    }

    /// Whether the cluster has taken the node out, or is about to: it is to stay away until somebody wants it back.
    #[must_use]
    pub fn is_removal(&self) -> bool {
        matches!(self, NodeError::Removed { .. } | NodeError::Join(JoinError::Refused(MetaRefusal::Removed)))
    }

    /// The other members do not hear this process.
    fn unheard(why: IdentityRejection, data_dir: &Path) -> NodeError {
        let data_dir = data_dir.to_owned();
        match why {
            IdentityRejection::RunsElsewhere { address } => NodeError::RunsElsewhere { address, data_dir },
            IdentityRejection::DiskWentBack => NodeError::DiskWentBack { data_dir },
        }
    }
}

/// Keeps the data of a node that can't go on with it in a folder of its own, which it names if there was any, so that the next start in `data_dir` is that of a new node. Blocks for a moment.
///
/// # Errors
/// [`NodeError::SetAside`].
pub fn set_aside(data_dir: &Path) -> Result<Option<PathBuf>, NodeError> {
    Ok(crate::shard::data_dir::set_aside::set_aside(data_dir)?)
}

/// Leaves what root has written of a node's data to whom the directory belongs, once that node has ended: a service that runs as somebody else is to go on with it. Does nothing
/// for anybody else. Blocks for a moment.
pub fn leave_to_owner(data_dir: &Path) {
    match ownership::leave_to_owner(data_dir) {
        // A node in memory may have no folder.
        Err(error) if error.kind() != ErrorKind::NotFound => {
            warn!(path = %data_dir.display(), %error, "what root has written can't be left to the owner of the data directory");
        }
        _ => {}
    }
}

/// How a node's run ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RunEnd {
    /// A signal asked for it, and all was taken down in order.
    Stopped,
    /// A second signal came before that was done.
    CutShort,
    /// Something failed that the process must not outlive; the log says what.
    Failed,
    /// The node was taken out of its cluster for good.
    Removed,
}

impl RunEnd {
    /// The exit code of the process.
    #[must_use]
    pub fn exit_code(self) -> u8 {
        match self {
            RunEnd::Stopped | RunEnd::Removed => 0,
            RunEnd::CutShort | RunEnd::Failed => 1,
        }
    }
}

/// A node that runs. To be ended by [`Node::stop`] or [`Node::run_until_signal`]: a node that is merely dropped goes on serving until the process ends.
pub struct Node {
    config: Config,
    secrets: secrets::Origin,
    /// It had no data, and was told of no other node.
    has_made_cluster: bool,
    threads: Threads,
    inner: Inner,
    removed: channel::Receiver<bool>,
    server: Server,
    cluster_address: SocketAddr,
    /// Whether a group has failed for good.
    failed: channel::Receiver<bool>,
    /// It has joined a cluster just now.
    catching_up: Option<CatchingUp>,
}

impl Node {
    /// Starts a node with a checked configuration: takes its addresses, makes or reads the secrets that it lacks, brings the shards up, and serves. A node that belongs to
    /// no cluster makes one of itself. Runs on threads of its own; may be awaited on any executor.
    ///
    /// # Errors
    /// [`NodeError`]; nothing runs on then.
    pub async fn start(config: Config) -> Result<Node, NodeError> {
        start::node(config, None).await
    }

    /// Starts a node that joins a cluster, and returns when it serves; [`Node::until_caught_up`] waits for what it is to hold. A member of that cluster just starts; a join that was interrupted goes on.
    /// `peers` are cluster addresses of members, `host:port`, one at least: there it also looks for members that it doesn't find where they were. `progress` is told how it goes on, on the node's threads, and must not block for long.
    ///
    /// # Errors
    /// [`NodeError`]; nothing runs on then.
    pub async fn join(config: Config, peers: &[String], progress: impl Fn(Progress) + Send + Sync + 'static) -> Result<Node, NodeError> {
        start::node(config, Some(JoinTarget { peers: peers.to_vec(), expect: None, progress: Arc::new(progress) })).await
    }

    /// The same where there may be no cluster yet: then one of the first `expect` peers makes it, when all of them are there and want the same.
    ///
    /// # Errors
    /// [`NodeError`]; nothing runs on then.
    pub async fn form(
        config: Config,
        (expect, peers): (usize, &[String]),
        progress: impl Fn(Progress) + Send + Sync + 'static,
    ) -> Result<Node, NodeError> {
        start::node(config, Some(JoinTarget { peers: peers.to_vec(), expect: Some(expect), progress: Arc::new(progress) })).await
    }

    /// Waits until a node that has joined holds all that it is to hold. For any other there is nothing to wait for.
    ///
    /// # Errors
    /// [`NodeError`], where it never will: then it is to be taken down with [`Node::give_up`].
    pub async fn until_caught_up(&self) -> Result<(), NodeError> {
        match &self.catching_up {
            Some(catching_up) => catching_up.run(&self.inner.clustered, &self.config.node.data_dir).await,
            None => Ok(()),
        }
    }

    /// The address under which other nodes reach it.
    #[must_use]
    pub fn cluster_address(&self) -> SocketAddr {
        self.cluster_address
    }

    /// Its shards, for those who measure them without any socket.
    #[must_use]
    pub fn shards(&self) -> &Arc<Shards> {
        &self.inner.shards
    }

    /// The address of the HTTP port; the real port, where the configured one was 0.
    #[must_use]
    pub fn address(&self) -> SocketAddr {
        self.server.address()
    }

    /// Where clients on this machine reach it.
    #[must_use]
    pub fn url(&self) -> String {
        format!("{}://{}", self.config.http.scheme(), self.address())
    }

    /// The configuration, with the secrets that it runs with.
    #[must_use]
    pub fn config(&self) -> &Config {
        &self.config
    }

    /// Where its secrets came from. [`secrets::Origin::Made`]: it is the first start here.
    #[must_use]
    pub fn secrets(&self) -> &secrets::Origin {
        &self.secrets
    }

    /// Whether this start has made a cluster of this node alone, since nothing was there and nobody was named whom it could join.
    #[must_use]
    pub fn has_made_cluster(&self) -> bool {
        self.has_made_cluster
    }

    /// The id of its cluster.
    #[must_use]
    pub fn cluster_id(&self) -> &str {
        self.inner.shards.cluster_id()
    }

    /// How many client connections it holds.
    #[must_use]
    pub fn connection_count(&self) -> usize {
        self.inner.edge.connections.count()
    }

    /// Serves until SIGTERM or SIGINT, then stops; a second signal ends it at once. Ends by itself where a part has failed for good: what has failed must not
    /// answer any more, and a fresh start may mend it.
    pub async fn run_until_signal(self, signals: &mut Signals) -> RunEnd {
        let (mut failed, mut has_ended, mut removed) = (self.failed.clone(), self.server.has_ended(), self.removed.clone());
        let mut unheard = self.inner.unheard();
        let mut ended = RunEnd::Stopped;
        service_manager::tell(NotifyState::Ready);
        tokio::select! {
            signal = signals.next() => info!(signal, "stopping"),
            Ok(_) = removed.wait_for(|removed| *removed) => {
                info!("this node was taken out of its cluster; stopping");
                ended = RunEnd::Removed;
            }
            Ok(_) = failed.wait_for(|failed| *failed) => {
                error!("a part of this node has failed for good; the process ends, so that a restart may mend it");
                return RunEnd::Failed;
            }
            Ok(why) = unheard.wait_for(Option::is_some) => {
                error!(why = why.as_ref().map(ToString::to_string), "the other members do not hear this process any more; it ends");
                return RunEnd::Failed;
            }
            _ = has_ended.wait_for(|has_ended| *has_ended) => {
                error!("the http server has ended by itself; the process ends");
                return RunEnd::Failed;
            }
        }
        self.stop_unless_cut_short(signals, ended).await
    }

    /// Stops after a signal that has been heard; a second one ends it at once.
    pub async fn stop_at_signal(self, signals: &mut Signals) -> RunEnd {
        self.stop_unless_cut_short(signals, RunEnd::Stopped).await
    }

    async fn stop_unless_cut_short(self, signals: &mut Signals, ended: RunEnd) -> RunEnd {
        service_manager::tell(NotifyState::Stopping);
        tokio::select! {
            () = self.stop() => ended,
            signal = signals.next() => {
                error!(signal, "stopping was cut short by a second signal");
                RunEnd::CutShort
            }
        }
    }

    /// Takes a node down that can't go on with what it has: nobody waits for it.
    pub async fn give_up(self) {
        self.server.stop().await;
        self.inner.end().await;
    }

    /// Takes the node down: not ready; its shards are handed to other nodes; after `http.shutdown_grace` no new connections; every client gets `bye` and a Close; what is under way is answered; the
    /// shards sync and end.
    pub async fn stop(self) {
        let Node { config, threads, inner, server, .. } = self;
        let started = clock::monotonic();
        let took_ms = || u64::try_from(clock::monotonic().saturating_duration_since(started).as_millis()).unwrap_or(u64::MAX);
        let left_count = inner.give_away().await;
        info!(left_count, took_ms = took_ms(), "shards handed over");
        // A load balancer goes on sending until it has asked `/readyz` again.
        let grace = config.http.shutdown_grace().saturating_sub(clock::monotonic().saturating_duration_since(started));
        tokio::time::sleep(grace).await;
        server.pause().await;
        let connection_count = inner.edge.connections.count();
        let cut_count = inner.send_away(&config.limits).await;
        info!(connection_count, cut_count, took_ms = took_ms(), "clients have been sent away");
        server.stop().await;
        info!(took_ms = took_ms(), "http server stopped");
        inner.end().await;
        traces::end().await;
        threads.stop();
        info!(took_ms = took_ms(), "node stopped");
    }
}

#[cfg(test)]
mod tests;
