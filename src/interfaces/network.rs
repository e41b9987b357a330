//! The transport between nodes: its known members, service handlers and link events.
//!
//! `cluster` implements it over TCP. The simulation implements it with loss, delays and partitions.

use std::sync::Arc;

use async_trait::async_trait;
use serde::{Deserialize, Serialize};
use tokio::sync::watch;

use super::peers::{NodeId, Peers, Serve, Service};
use crate::ledger::model::ids::EdgeId;
use crate::ledger::model::version::Version;

/// A newly established link.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LinkUp {
    pub node: NodeId,
    /// Sequence number of the link to that node, starting at 1.
    pub link: u64,
    /// Identifies the peer's current process.
    pub run: EdgeId,
    pub name: String,
}

/// Why a process must stop, according to an authenticated peer. Permanent reasons are stored in the data directory.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, thiserror::Error)]
#[serde(rename_all = "snake_case")]
pub enum IdentityRejection {
    /// The members have accepted another process with the same identity.
    #[error("another process with this node's identity is running at {address}")]
    RunsElsewhere { address: String },
    /// The disk has lost votes and entries that the node had acknowledged.
    #[error("this node's disk was rolled back to an earlier state")]
    DiskWentBack,
    /// This node runs alone at an address where another cluster expects one of its members.
    #[error("{peer} at {address} expects a member of another cluster at this node's address")]
    FormerMember { peer: String, address: String },
}

impl IdentityRejection {
    /// Whether the cause is the node's data, so that a restart cannot help.
    #[must_use]
    pub fn is_permanent(&self) -> bool {
        !matches!(self, IdentityRejection::RunsElsewhere { .. })
    }
}

/// Receives link events.
///
/// For each node the order is: `up`, the link's messages, `down`, and only then the next `up`. Methods run on the
/// link's task and must not block.
pub trait LinkWatch: Send + Sync {
    fn up(&self, link: LinkUp);
    fn down(&self, node: NodeId, link: u64);
    /// Called after `down` if nothing listens at the member's address any more, which means its process has exited. Not
    /// called if that is unknown, for example when its machine is unreachable.
    fn ended(&self, node: NodeId);
}

/// A node's links to the other nodes.
#[async_trait]
pub trait Network: Peers {
    /// Registers the handler for a service. Call once per service, before any link is up. Messages and requests for a
    /// service without a handler are dropped.
    fn serve(&self, service: Service, with: Arc<dyn Serve>);

    /// Registers a watcher. Call before any link is up, so that it misses no event.
    fn on_change(&self, watcher: Arc<dyn LinkWatch>);

    /// Admits a member and sets its address (`host:port`). A changed address applies from the next link. Idempotent.
    fn know(&self, node: NodeId, address: String);

    /// Admits a node that has proven its membership at `address` but is not in the cluster metadata yet. Other nodes
    /// may have joined before it.
    fn found(&self, node: NodeId, address: String) {
        self.know(node, address);
    }

    /// Records an address at which another node saw a member. The address is also dialed until a link is up.
    fn saw(&self, _node: NodeId, _address: &str) {}

    /// Removes a member permanently and closes its link. The member gets the reason now or when it reconnects.
    fn forget(&self, node: NodeId);

    /// Becomes true when an authenticated member reports that this node was removed.
    fn refused_as_removed(&self) -> watch::Receiver<bool>;

    /// Whether every other member has accepted this process, or was unreachable, since it last had no links. Until then
    /// the process may be a duplicate.
    fn is_heard(&self) -> bool {
        true
    }

    /// Becomes `Some` when authenticated members reject this process permanently.
    fn rejection(&self) -> watch::Receiver<Option<IdentityRejection>> {
        watch::channel(None).1
    }

    /// Reports that this node has data, and that none of its shards has switched to the oldest rules under which it
    /// serves. Call before any member is admitted.
    fn start_unswitched(&self) {}

    /// Sets the cluster's rule version. New links to members that do not support it are rejected.
    fn require(&self, _version: Version) {}

    /// Stops accepting and dialing links, and waits until all links are down.
    async fn stop(&self);
}
