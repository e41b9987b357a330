//! Blocks Raft traffic until the other members have accepted this process or are found to be unreachable. A process
//! started from a copy of a member's disk must not vote or acknowledge entries before a peer can report that the
//! original is running.

use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use bytes::Bytes;

use crate::interfaces::network::Network;
use crate::interfaces::peers::{Lane, NodeId, PeerError, PeerResponder, Peers, Serve, Service};
use crate::ledger::model::version::Version;
use crate::shard::{GroupRejection, encode_rejection};

/// Gates outgoing Raft messages.
pub(super) struct GatedPeers(pub Arc<dyn Network>);

#[async_trait]
impl Peers for GatedPeers {
    fn version(&self) -> Version {
        self.0.version()
    }

    fn version_of(&self, node: NodeId) -> Version {
        self.0.version_of(node)
    }

    fn may_reach(&self, node: NodeId) -> bool {
        self.0.may_reach(node)
    }

    fn reject_rolled_back(&self, node: NodeId) {
        self.0.reject_rolled_back(node);
    }

    fn tell(&self, to: NodeId, lane: Lane, service: Service, body: Bytes) -> Result<(), PeerError> {
        if self.0.is_heard() { self.0.tell(to, lane, service, body) } else { Err(PeerError::NotSent) }
    }

    async fn ask(&self, to: NodeId, lane: Lane, service: Service, body: Bytes, timeout: Duration) -> Result<Bytes, PeerError> {
        if self.0.is_heard() { self.0.ask(to, lane, service, body, timeout).await } else { Err(PeerError::NotSent) }
    }
}

/// Gates incoming Raft messages. Until this process is accepted, it rejects requests as if its groups had stopped.
/// Without a response, a leader could wait for the long timeout of an append.
pub(super) struct GatedService {
    pub network: Arc<dyn Network>,
    pub service: Arc<dyn Serve>,
}

impl Serve for GatedService {
    fn told(&self, from: NodeId, body: Bytes) {
        if self.network.is_heard() {
            self.service.told(from, body);
        }
    }

    fn asked(&self, from: NodeId, body: Bytes, responder: PeerResponder) {
        if self.network.is_heard() {
            self.service.asked(from, body, responder);
        } else {
            responder.send(encode_rejection(GroupRejection::Stopped));
        }
    }
}
