//! Joins a cluster. The node sends join requests until it is accepted or rejected, stores its new identity, and waits
//! for its replicas to catch up. An interrupted join resumes with the same UUID.

use async_trait::async_trait;
use bytes::Bytes;
use std::io::ErrorKind;
use std::net::{SocketAddr, TcpListener};
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::watch;
use tracing::warn;

use super::clustered::Clustered;
use super::member_addresses::LinkRoster;
use super::seeds::Seeds;
use super::{NodeError, wiring};
use crate::cluster::links::JoinerError;
use crate::cluster::membership::wire::{JoinError, JoinRequest, Welcome, decode_join_response};
use crate::cluster::meta::command::Introduction;
use crate::config::{Cluster, Config};
use crate::interfaces::joining::{Progress, Watcher};
use crate::interfaces::network::IdentityRejection;
use crate::interfaces::peers::NodeId;
use crate::ledger::model::ids::EdgeId;
use crate::shard::{Home, Identity};

/// The delay between join attempts.
const RETRY_DELAY: Duration = Duration::from_secs(1);
/// How often catch-up progress is polled.
const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// The transport over which a non-member contacts the cluster.
#[async_trait]
pub trait JoinTransport: Send + Sync {
    /// Sends a join request on behalf of the node `node_uuid`.
    ///
    /// # Errors
    /// Returns [`JoinerError`] if no member responds or the handshake fails.
    async fn ask(&self, node_uuid: &str, body: Bytes) -> Result<Bytes, JoinerError>;
}

/// The transport and progress callback of a join.
pub struct Joining {
    /// The peer addresses, for display.
    pub peer: String,
    pub progress: Watcher,
    pub guest: Arc<dyn JoinTransport>,
}

/// The details that a starting node presents to the cluster.
pub(super) struct JoiningNode<'a> {
    pub(super) config: &'a Config,
    pub(super) run: EdgeId,
    pub(super) http: SocketAddr,
    pub(super) cluster: SocketAddr,
}

impl JoiningNode<'_> {
    pub(super) fn introduction(&self, uuid: &str) -> Introduction {
        Introduction {
            uuid: uuid.to_owned(),
            name: self.config.node.name.clone(),
            http: self.config.http_address(self.http.port()),
            cluster: self.config.cluster_address(self.cluster.port()),
            run: self.run,
        }
    }

    /// Retries the join until it is accepted or permanently rejected. Returns the node's identity and the addresses of
    /// the other members.
    ///
    /// # Errors
    /// Returns [`NodeError::Join`], [`NodeError::Guest`] or a data directory error.
    pub(super) async fn join(&self, home: &Home, joining: &Joining) -> Result<(Identity, Vec<(NodeId, String)>), NodeError> {
        let uuid = home.prepare_join()?;
        let request = JoinRequest { introduction: self.introduction(&uuid), settings: wiring::meta_settings(self.config) };
        for attempt in 1.. {
            (joining.progress)(Progress::Connecting { peer: joining.peer.clone(), attempt });
            let why = match joining.guest.ask(&uuid, request.body()).await {
                Ok(response) => match decode_join_response(&response) {
                    Ok(Welcome { cluster_id, node, settings, members }) => {
                        LinkRoster::store_joined_members(self.config, &members);
                        let identity = home.joined(&cluster_id, node, settings.shards)?;
                        (joining.progress)(Progress::Accepted { node_id: node.0, cluster_id });
                        return Ok((identity, members));
                    }
                    Err(error @ JoinError::NotNow) => error.to_string(),
                    Err(error) => return Err(error.into()),
                },
                Err(error) if error.is_final() => return Err(error.into()),
                Err(error) => error.to_string(),
            };
            (joining.progress)(Progress::Retrying { peer: joining.peer.clone(), why });
            tokio::time::sleep(RETRY_DELAY).await;
        }
        unreachable!("the retry loop never ends")
    }
}

/// Conditions under which a node can never catch up.
pub(super) struct CatchUpFailures {
    /// The cluster has removed the node.
    pub(super) removed: watch::Receiver<bool>,
    /// The other members have rejected this process.
    pub(super) rejection: watch::Receiver<Option<IdentityRejection>>,
    /// A Raft group has failed permanently.
    pub(super) failed: watch::Receiver<bool>,
}

impl CatchUpFailures {
    fn check(&self, data_dir: &Path) -> Result<(), NodeError> {
        if *self.removed.borrow() {
            return Err(NodeError::Removed { data_dir: data_dir.to_owned() });
        }
        if let Some(why) = self.rejection.borrow().clone() {
            return Err(NodeError::from_rejection(why, data_dir));
        }
        if *self.failed.borrow() { Err(NodeError::Failed) } else { Ok(()) }
    }
}

/// A node that is serving but does not have all its replicas yet.
pub(super) struct CatchingUp {
    pub(super) failures: CatchUpFailures,
    pub(super) progress: Watcher,
    pub(super) seeds: Arc<Seeds>,
}

impl CatchingUp {
    /// Waits until the node has all its assigned replicas.
    ///
    /// # Errors
    /// Fails on any of the [`CatchUpFailures`], or if the seeds turn out to belong to another cluster.
    pub(super) async fn run(&self, clustered: &Clustered, cluster_id: &str, data_dir: &Path) -> Result<(), NodeError> {
        tokio::select! {
            biased;
            caught_up = self.poll_replicas(clustered, data_dir) => caught_up,
            error = self.seeds.until_other_cluster(cluster_id, data_dir) => Err(error),
        }
    }

    async fn poll_replicas(&self, clustered: &Clustered, data_dir: &Path) -> Result<(), NodeError> {
        let mut reported = None;
        loop {
            self.failures.check(data_dir)?;
            let catching_up = clustered.directory.catching_up();
            let state = (catching_up.is_planned, catching_up.done, catching_up.all);
            if catching_up.is_planned && reported.replace(state) != Some(state) {
                (self.progress)(Progress::CaughtUp { done: catching_up.done, all: catching_up.all });
            }
            if catching_up.is_complete() && clustered.directory.not_ready_reasons().is_empty() {
                (self.progress)(Progress::Ready);
                return Ok(());
            }
            tokio::time::sleep(POLL_INTERVAL).await;
        }
    }
}

/// Binds the cluster port. If the default address is in use, falls back to a free port.
///
/// # Errors
/// Returns [`NodeError::ClusterListen`] if binding fails.
pub(super) fn bind(cluster: &Cluster) -> Result<TcpListener, NodeError> {
    let address = cluster.listen;
    let listen_error = |error| NodeError::ClusterListen { address, error };
    match TcpListener::bind(address) {
        Err(error) if error.kind() == ErrorKind::AddrInUse && address == Cluster::default().listen => {
            let listener = TcpListener::bind(SocketAddr::new(address.ip(), 0)).map_err(listen_error)?;
            let taken = listener.local_addr().map_err(listen_error)?;
            warn!(%address, %taken, "the default cluster port is in use, using another port; hint: set cluster.listen");
            Ok(listener)
        }
        bound => bound.map_err(listen_error),
    }
}
