//! How a node becomes a member: it asks a member of the cluster, as a guest, until it is taken in or turned down; keeps what it is told; and then waits until it holds what it
//! is to hold. Interrupted anywhere, it goes on under the same uuid.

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
use super::roster::LinkRoster;
use super::{NodeError, parts};
use crate::cluster::links::GuestError;
use crate::cluster::membership::wire::{JoinError, JoinRequest, Welcome, read_answer};
use crate::cluster::meta::command::Introduction;
use crate::config::{Cluster, Config};
use crate::ledger::model::ids::EdgeId;
use crate::ports::joining::{Progress, Watcher};
use crate::ports::network::IdentityRejection;
use crate::ports::peers::NodeId;
use crate::shard::{Home, Identity};

/// The pause before the peer is asked again.
const PAUSE: Duration = Duration::from_secs(1);
/// How often it is looked at how far the replicas are.
const LOOK_EVERY: Duration = Duration::from_millis(50);

/// The way to a member, for who is none yet.
#[async_trait]
pub trait JoinTransport: Send + Sync {
    /// Asks to be taken in. `node_uuid` is who asks.
    ///
    /// # Errors
    /// [`GuestError`].
    async fn ask(&self, node_uuid: &str, body: Bytes) -> Result<Bytes, GuestError>;
}

/// A join: whom to ask, and whom to tell.
pub struct Joining {
    /// Who is asked, for people.
    pub peer: String,
    pub progress: Watcher,
    pub guest: Arc<dyn JoinTransport>,
}

/// What this start says of itself.
pub(super) struct JoiningNode<'a> {
    pub(super) config: &'a Config,
    pub(super) run: EdgeId,
    pub(super) http: SocketAddr,
    pub(super) cluster: SocketAddr,
}

impl JoiningNode<'_> {
    /// How this node presents itself.
    pub(super) fn introduction(&self, uuid: &str) -> Introduction {
        Introduction {
            uuid: uuid.to_owned(),
            name: self.config.node.name.clone(),
            http: self.config.http_address(self.http.port()),
            cluster: self.config.cluster_address(self.cluster.port()),
            run: self.run,
        }
    }

    /// Has the node taken in. Asks until it is, or is turned down for good. Returns who it is, and where the other members are.
    ///
    /// # Errors
    /// [`NodeError::Join`], [`NodeError::Guest`], and those of the data directory.
    pub(super) async fn join(&self, home: &Home, joining: &Joining) -> Result<(Identity, Vec<(NodeId, String)>), NodeError> {
        let uuid = home.prepare_join()?;
        let request = JoinRequest { introduction: self.introduction(&uuid), settings: parts::meta_settings(self.config) };
        for attempt in 1.. {
            (joining.progress)(Progress::Connecting { peer: joining.peer.clone(), attempt });
            let why = match joining.guest.ask(&uuid, request.body()).await {
                Ok(answer) => match read_answer(&answer) {
                    Ok(Welcome { cluster_id, node, settings, members }) => {
                        LinkRoster::keep_for_later(self.config, &members);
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
            tokio::time::sleep(PAUSE).await;
        }
        unreachable!("attempts are without end")
    }
}

/// What may become of a node while it catches up, so that it never will.
pub(super) struct CatchUpFailures {
    /// The cluster has taken it out.
    pub(super) removed: watch::Receiver<bool>,
    /// The others don't hear this process.
    pub(super) unheard: watch::Receiver<Option<IdentityRejection>>,
    /// A group has failed for good.
    pub(super) failed: watch::Receiver<bool>,
}

impl CatchUpFailures {
    fn check(&self, data_dir: &Path) -> Result<(), NodeError> {
        if *self.removed.borrow() {
            return Err(NodeError::Removed { data_dir: data_dir.to_owned() });
        }
        if let Some(why) = self.unheard.borrow().clone() {
            return Err(NodeError::unheard(why, data_dir));
        }
        if *self.failed.borrow() { Err(NodeError::Failed) } else { Ok(()) }
    }
}

/// A node serves, and has yet to get what it is to hold.
pub(super) struct CatchingUp {
    pub(super) setbacks: CatchUpFailures,
    pub(super) progress: Watcher,
}

impl CatchingUp {
    /// Waits until the node holds all that it is to hold.
    ///
    /// # Errors
    /// Any of the [`CatchUpFailures`].
    pub(super) async fn run(&self, clustered: &Clustered, data_dir: &Path) -> Result<(), NodeError> {
        let mut told = None;
        loop {
            self.setbacks.check(data_dir)?;
            let catching_up = clustered.directory.catching_up();
            let state = (catching_up.is_planned, catching_up.done, catching_up.all);
            if catching_up.is_planned && told.replace(state) != Some(state) {
                (self.progress)(Progress::CaughtUp { done: catching_up.done, all: catching_up.all });
            }
            if catching_up.is_complete() && clustered.directory.not_ready_reasons().is_empty() {
                (self.progress)(Progress::Ready);
                return Ok(());
            }
            tokio::time::sleep(LOOK_EVERY).await;
        }
    }
}

/// Takes the address.
///
/// # Errors
/// [`NodeError::ClusterListen`].
pub(super) fn bind(cluster: &Cluster) -> Result<TcpListener, NodeError> {
    let address = cluster.listen;
    let refused = |error| NodeError::ClusterListen { address, error };
    match TcpListener::bind(address) {
        Err(error) if error.kind() == ErrorKind::AddrInUse && address == Cluster::default().listen => {
            let listener = TcpListener::bind(SocketAddr::new(address.ip(), 0)).map_err(refused)?;
            let taken = listener.local_addr().map_err(refused)?;
            warn!(%address, %taken, "the usual port for other nodes is in use, so this node takes another; hint: set cluster.listen");
            Ok(listener)
        }
        bound => bound.map_err(refused),
    }
}
