//! Messages and requests between nodes. `cluster` implements them with links, and tests with queues.

use std::fmt;
use std::time::Duration;

use crate::ledger::model::version::Version;
use async_trait::async_trait;
use bytes::Bytes;
use serde::{Deserialize, Serialize};

/// A node's ID. The cluster never reuses an ID: a node that lost its disk gets a new one.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct NodeId(pub u64);

impl fmt::Display for NodeId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", self.0)
    }
}

/// The queues of a link, highest priority first. Each has its own limit. A lane delays a higher-priority lane by at
/// most one write.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Lane {
    Raft,
    Session,
    /// All bulk traffic: snapshots, backups, the backlog of a lagging replica, and large responses.
    Snapshot,
}

/// The handler of a message on the receiving node. The numbers are part of the wire format.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Service {
    /// openraft messages, including snapshots.
    Raft = 1,
    /// Balancer operations for a shard's leader.
    Shard = 2,
    /// Between an edge and an owner: `session::messages`.
    Session = 3,
    /// Calls and reads forwarded to a user's owner.
    Call = 4,
    /// Heartbeats with a node's status and the shards it owns.
    Pulse = 5,
    /// Commands for the leader of the metadata group.
    Meta = 6,
    /// The only service available to a node that is not a member yet.
    Join = 7,
    /// Requests for a node's metrics.
    Figures = 8,
    /// The position of a node's disk, used to detect rollback.
    Disk = 9,
    /// The addresses at which the sender reaches other members.
    Addresses = 10,
    /// Requests for a node's wall clock.
    Clock = 11,
    /// Requests for the chunks of a shard, for scheduled backups.
    Backup = 12,
    /// Requests to ask clients to reconnect.
    Shed = 13,
    /// The problems that a node reports about itself.
    Problems = 14,
    /// Requests for the names of a node's recent events.
    Events = 15,
}

impl Service {
    pub const ALL: [Service; 15] = [
        Service::Raft,
        Service::Shard,
        Service::Session,
        Service::Call,
        Service::Pulse,
        Service::Meta,
        Service::Join,
        Service::Figures,
        Service::Disk,
        Service::Addresses,
        Service::Clock,
        Service::Backup,
        Service::Shed,
        Service::Problems,
        Service::Events,
    ];
}

/// Why a message or request failed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum PeerError {
    /// Not sent: there is no link to the node, or the lane is full. Safe to retry.
    #[error("the node is unreachable")]
    NotSent,
    /// Sent, but no response arrived in time. The request may have been applied.
    #[error("the node did not respond")]
    NoAnswer,
}

/// Sends to other nodes. No method blocks or waits for queue capacity.
#[async_trait]
pub trait Peers: Send + Sync {
    /// Returns the newest rule version that all members are known to support.
    fn version(&self) -> Version {
        Version::NEWEST
    }

    /// Returns the newest version that `node` is known to support. Messages to that node use this version, because the
    /// version of another member may still be unknown.
    fn version_of(&self, _node: NodeId) -> Version {
        self.version()
    }

    /// Returns `false` if there is no link to `node`, so that the caller need not prepare a message.
    fn may_reach(&self, _node: NodeId) -> bool {
        true
    }

    /// Closes the link to a node that has lost acknowledged writes, and rejects that node from now on.
    fn reject_rolled_back(&self, _node: NodeId) {}

    /// Sends a one-way message. Messages on one lane arrive in order unless the link breaks.
    ///
    /// # Errors
    /// [`PeerError::NotSent`].
    fn tell(&self, to: NodeId, lane: Lane, service: Service, body: Bytes) -> Result<(), PeerError>;

    /// Sends a request and waits for the response.
    ///
    /// # Errors
    /// [`PeerError`].
    async fn ask(&self, to: NodeId, lane: Lane, service: Service, body: Bytes, timeout: Duration) -> Result<Bytes, PeerError>;
}

/// Handles the incoming messages of one service. Methods run in order on the link's task, which belongs to the
/// consensus lane. They must pass all but trivial work to another lane.
pub trait Serve: Send + Sync {
    /// Handles a one-way message.
    fn told(&self, from: NodeId, body: Bytes);
    /// Handles a request. If `responder` is dropped, the requester times out.
    fn asked(&self, from: NodeId, body: Bytes, responder: PeerResponder);
    /// Whether the link must stop reading, because too many of its messages wait for this service.
    fn is_full(&self, _from: NodeId) -> bool {
        false
    }
}

/// Sends the response to a request.
pub struct PeerResponder(Box<dyn FnOnce(Bytes) + Send>);

impl PeerResponder {
    /// `send` queues the response and must not block.
    pub fn new(send: impl FnOnce(Bytes) + Send + 'static) -> PeerResponder {
        PeerResponder(Box::new(send))
    }

    pub fn send(self, body: Bytes) {
        (self.0)(body);
    }
}
