//! The seam to what connects nodes, for who builds a node: whom it may reach, who answers for it, and who is told of links that come and go. `cluster` plugs in TCP;
//! the simulation plugs in a network that loses, delays and cuts.

use std::sync::Arc;

use async_trait::async_trait;
use tokio::sync::watch;

use super::peers::{NodeId, Peers, Serve, Service};
use crate::ledger::model::ids::EdgeId;

/// A link that came up.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LinkUp {
    pub node: NodeId,
    /// Counts the links to that node, from 1.
    pub link: u64,
    /// The run of that node.
    pub run: EdgeId,
    pub name: String,
}

/// Why the other members do not hear a process that claims to be one of them.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum IdentityRejection {
    /// Another process has the same identity, and they hear that one.
    #[error("another process with this node's identity runs at {address}")]
    RunsElsewhere { address: String },
    /// The disk has forgotten votes and entries that the node had answered for.
    #[error("the disk of this node has gone back in time")]
    DiskWentBack,
}

/// Told of links that come up and go down. For one node: up, then what arrives over the link, then down, and only then the next up. Called on the link's task: must neither block
/// nor wait.
pub trait LinkWatch: Send + Sync {
    fn up(&self, link: LinkUp);
    fn down(&self, node: NodeId, link: u64);
    /// After a link went down: nobody listens any more where that member was, so its process has ended. Not told where that can't be known, as when its machine is gone or the way
    /// to it.
    fn ended(&self, node: NodeId);
}

/// The links of a node to the others.
#[async_trait]
pub trait Network: Peers {
    /// Who serves a service; once for each, before anybody can be reached. What is said to a service that nobody serves is dropped, and a question has no answer.
    fn serve(&self, service: Service, with: Arc<dyn Serve>);

    /// Tells a watcher of every link from now on; before anybody can be reached, so that it misses none.
    fn on_change(&self, watcher: Arc<dyn LinkWatch>);

    /// A member, and where it is reached (`host:port`). It is let in from now on. Another address counts from the next link on; the same again changes nothing.
    fn know(&self, node: NodeId, address: String);

    /// A node has proven at this address that it is a member, and the cluster has not told of it yet. It is let in like one that is known; others may have joined before it.
    fn found(&self, node: NodeId, address: String) {
        self.know(node, address);
    }

    /// A member was seen at this address by somebody. It is looked for there as well, until there is a link to it.
    fn saw(&self, _node: NodeId, _address: &str) {}

    /// Not a member any more, for good: its link is closed, and it learns why, now or when it comes back.
    fn forget(&self, node: NodeId);

    /// Becomes true when a member has proven itself and said that this node was removed.
    fn refused_as_removed(&self) -> watch::Receiver<bool>;

    /// Whether every other member has let this process in, or could not be asked, since it was without any link. Until then it may be one too many.
    fn is_heard(&self) -> bool {
        true
    }

    /// Becomes something when members have proven themselves and do not hear this process, for good. Never, where everybody is heard.
    fn unheard(&self) -> watch::Receiver<Option<IdentityRejection>> {
        watch::channel(None).1
    }

    /// Takes and makes no link any more, and waits until all are down.
    async fn stop(&self);
}

// Type names of version 0.1.0.
#[doc(hidden)]
pub use self::IdentityRejection as Unheard;
