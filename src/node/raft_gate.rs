//! Blocks Raft traffic until the other members have accepted this process or are found to be unreachable. A process
//! started from a copy of a member's disk must not vote or acknowledge entries before a peer can report that the
//! original is running.
//!
//! Each Raft message also follows this node's current sync count. A peer that has received a vote, an entry or an
//! acknowledgement therefore rejects a disk from before it.

use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use bytes::Bytes;

use crate::cluster::known_disks::KnownDisks;
use crate::interfaces::network::Network;
use crate::interfaces::peers::{Lane, NodeId, PeerError, PeerResponder, Peers, Serve, Service};
use crate::ledger::model::version::Version;
use crate::shard::{GroupRejection, encode_rejection};

/// Gates outgoing Raft messages.
#[derive(Clone)]
pub(super) struct GatedPeers {
    pub network: Arc<dyn Network>,
    pub disks: Arc<KnownDisks>,
}

impl GatedPeers {
    fn prepare_to_send(&self, to: NodeId) -> Result<(), PeerError> {
        if self.network.is_heard() { self.disks.report_to(to, self.network.as_ref()) } else { Err(PeerError::NotSent) }
    }
}

#[async_trait]
impl Peers for GatedPeers {
    fn version(&self) -> Version {
        self.network.version()
    }

    fn version_of(&self, node: NodeId) -> Version {
        self.network.version_of(node)
    }

    fn may_reach(&self, node: NodeId) -> bool {
        self.network.may_reach(node)
    }

    fn reject_rolled_back(&self, node: NodeId) {
        self.network.reject_rolled_back(node);
    }

    fn tell(&self, to: NodeId, lane: Lane, service: Service, body: Bytes) -> Result<(), PeerError> {
        self.prepare_to_send(to)?;
        self.network.tell(to, lane, service, body)
    }

    async fn ask(&self, to: NodeId, lane: Lane, service: Service, body: Bytes, timeout: Duration) -> Result<Bytes, PeerError> {
        self.prepare_to_send(to)?;
        self.network.ask(to, lane, service, body, timeout).await
    }
}

/// Gates incoming Raft messages. Until this process is accepted, it rejects requests as if its groups had stopped.
/// Without a response, a leader could wait for the long timeout of an append.
pub(super) struct GatedService {
    pub peers: GatedPeers,
    pub service: Arc<dyn Serve>,
}

impl Serve for GatedService {
    fn told(&self, from: NodeId, body: Bytes) {
        if self.peers.network.is_heard() {
            self.service.told(from, body);
        }
    }

    fn asked(&self, from: NodeId, body: Bytes, responder: PeerResponder) {
        if !self.peers.network.is_heard() {
            return responder.send(encode_rejection(GroupRejection::Stopped));
        }
        let peers = self.peers.clone();
        let respond = move |response| match peers.prepare_to_send(from) {
            Ok(()) => responder.send(response),
            Err(_) => responder.send(encode_rejection(GroupRejection::Stopped)),
        };
        self.service.asked(from, body, PeerResponder::new(respond));
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;
    use std::net::TcpListener;
    use std::sync::atomic::{AtomicU64, Ordering};

    use crate::runtime::Runtime;

    use super::*;
    use crate::cluster::known_disks::DiskState;
    use crate::cluster::links::{LinkConfig, LinkSecret, LinkTuning, Links};
    use crate::ledger::model::ids::EdgeId;

    const DEADLINE: Duration = Duration::from_secs(60);

    /// Syncs its disk before each response.
    struct Replica(Arc<AtomicU64>);

    impl Serve for Replica {
        fn told(&self, _: NodeId, _: Bytes) {}

        fn asked(&self, _: NodeId, body: Bytes, responder: PeerResponder) {
            self.0.fetch_add(1, Ordering::AcqRel);
            responder.send(body);
        }
    }

    /// Starts a node at sync 10, without periodic reports.
    fn start(node: u64) -> (GatedPeers, Arc<Links>, String) {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let address = listener.local_addr().unwrap().to_string();
        let sync_count = Arc::new(AtomicU64::new(10));
        let disks = Arc::new(KnownDisks::new(EdgeId(node), BTreeMap::new()));
        disks.count_own(sync_count.clone());
        let config = LinkConfig {
            cluster_id: "cluster".to_owned(),
            me: NodeId(node),
            node_uuid: node.to_string(),
            run: EdgeId(node),
            name: node.to_string(),
            address: address.clone(),
            disks: disks.clone(),
            secret: LinkSecret::new("secret"),
            tls: None,
            tuning: LinkTuning::default(),
        };
        let links = Links::new(config, Runtime::current());
        links.serve(Service::Disk, disks.clone());
        let peers = GatedPeers { network: links.clone(), disks };
        links.serve(Service::Raft, Arc::new(GatedService { peers: peers.clone(), service: Arc::new(Replica(sync_count)) }));
        links.listen(listener);
        (peers, links, address)
    }

    #[tokio::test]
    async fn disk_from_before_a_raft_message_is_rejected() {
        let (follower, _, follower_address) = start(1);
        let (leader, links, leader_address) = start(2);
        follower.network.know(NodeId(2), leader_address);
        leader.network.know(NodeId(1), follower_address);
        tokio::time::timeout(DEADLINE, links.events().wait_for(|count| *count > 0)).await.unwrap().unwrap();
        leader.ask(NodeId(1), Lane::Raft, Service::Raft, Bytes::new(), DEADLINE).await.unwrap();

        let restart_after = |sync_count: u64| DiskState { run: EdgeId(9), began_at: sync_count + 1, sync_count: 0 };
        assert!(leader.disks.check(NodeId(1), restart_after(10)).is_err(), "the follower lost the sync that it acknowledged");
        assert!(leader.disks.check(NodeId(1), restart_after(11)).is_ok());
        assert!(follower.disks.check(NodeId(2), restart_after(9)).is_err(), "the leader lost a sync from before its request");
    }
}
