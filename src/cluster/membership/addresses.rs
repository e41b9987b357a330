//! Gossips member addresses, which works without a quorum.
//!
//! Each node shares the addresses of the members that it is linked to. If many nodes move at once, each needs to find
//! only one peer to find the rest. A gossiped address is only an extra address to dial.
//!
//! The balancer uses the same messages to tell a dead node from one that only the leader cannot reach.
//!
//! A node also announces a peer's new address on its behalf if the peer cannot reach the metadata group's leader.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use tracing::{debug, info};

use super::wire::Request;
use super::{Membership, Roster};
use crate::cluster::directory::Directory;
use crate::cluster::directory::heartbeat::NodeReport;
use crate::cluster::format;
use crate::cluster::meta::command::Introduction;
use crate::cluster::meta::{Member, MemberStatus};
use crate::interfaces::peers::{Lane, NodeId, PeerResponder, Peers, Serve, Service};

/// How often to check for addresses to send.
const CHECK_INTERVAL: Duration = Duration::from_millis(500);

/// How long a member has to announce its own address before a peer does it instead.
const ANNOUNCE_EVERY: Duration = Duration::from_secs(2);

type AddressMap = BTreeMap<NodeId, String>;

/// Sends and receives member addresses.
pub struct Addresses {
    directory: Arc<Directory>,
    peers: Arc<dyn Peers>,
    roster: Arc<dyn Roster>,
}

impl Addresses {
    /// Creates the service. Start it with [`Addresses::tell`].
    #[must_use]
    pub fn new(directory: Arc<Directory>, peers: Arc<dyn Peers>, roster: Arc<dyn Roster>) -> Addresses {
        Addresses { directory, peers, roster }
    }

    /// Sends the known addresses to each linked node, initially and after every change, until dropped.
    pub(crate) async fn announce(self: Arc<Self>) {
        let mut last_sent: BTreeMap<NodeId, (u64, AddressMap)> = BTreeMap::new();
        loop {
            tokio::time::sleep(CHECK_INTERVAL).await;
            let seen = self.directory.addresses();
            let links = self.directory.known().links.clone();
            last_sent.retain(|node, (link, _)| links.get(node) == Some(link));
            let body = format::encode(&seen);
            for (node, link) in links {
                let has_changed = last_sent.get(&node).is_none_or(|(_, before)| *before != seen);
                // A failed send is retried on the next tick.
                if has_changed && self.peers.tell(node, Lane::Raft, Service::Addresses, body.clone()).is_ok() {
                    last_sent.insert(node, (link, seen.clone()));
                }
            }
        }
    }
}

/// Announces the new address of any linked member whose recorded address stays out of date. Runs until dropped.
pub(crate) async fn announce_moved_members(membership: Arc<Membership>) {
    let directory = &membership.parts.directory;
    let mut before = Vec::new();
    loop {
        tokio::time::sleep(ANNOUNCE_EVERY).await;
        let state = directory.meta().state();
        let Some(settings) = state.settings.clone() else { continue };
        let moved = |(node, member): (NodeId, &Member)| {
            let NodeReport { run, http, cluster, .. } = directory.neighbour(node)?.about;
            let is_other = member.standing != MemberStatus::Joining && !cluster.is_empty() && member.cluster != cluster;
            is_other.then(|| (node, Introduction { uuid: member.uuid.clone(), name: member.name.clone(), http, cluster, run }))
        };
        let now: Vec<(NodeId, Introduction)> = state.members().filter_map(moved).collect();
        for (node, introduction) in now.iter().filter(|moved| before.contains(*moved)).cloned() {
            info!(node = node.0, name = introduction.name, address = introduction.cluster, "announcing new address on behalf of a member");
            // Without a quorum this fails, and the next pass retries.
            let _ = membership.request(Request::Announce { node, introduction, settings: settings.clone() }).await;
        }
        before = now;
    }
}

impl Serve for Addresses {
    fn told(&self, from: NodeId, body: Bytes) {
        let seen = match format::decode::<AddressMap>(&body) {
            Ok(seen) => seen,
            Err(error) => return debug!(node = from.0, %error, "failed to decode member addresses"),
        };
        self.directory.record_links_of(from, seen.keys().copied().collect());
        for (node, address) in seen.into_iter().filter(|(node, _)| !self.directory.is_reachable(*node)) {
            self.roster.saw(node, &address);
        }
    }

    fn asked(&self, from: NodeId, _body: Bytes, _responder: PeerResponder) {
        debug!(node = from.0, "dropped request to the address service");
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Mutex;

    use super::*;
    use crate::cluster::directory::heartbeat::{Heartbeat, NodeReport};
    use crate::cluster::testing::{Net, directory, meta_of};
    use crate::util::clock;

    /// Records the addresses at which members were seen.
    #[derive(Default)]
    struct Sightings(Mutex<Vec<(NodeId, String)>>);

    impl Roster for Sightings {
        fn know(&self, _node: NodeId, _address: String) {}

        fn saw(&self, node: NodeId, address: &str) {
            self.0.lock().unwrap().push((node, address.to_owned()));
        }

        fn forget(&self, _node: NodeId) {}
    }

    #[tokio::test(start_paused = true)]
    async fn addresses_are_gossiped_to_unlinked_nodes() {
        let (meta, net, sightings) = (meta_of(3), Arc::new(Net::default()), Arc::new(Sightings::default()));
        let (hub, other) = (directory(1, &meta), directory(3, &meta));
        net.serve(3, Service::Addresses, Arc::new(Addresses::new(Arc::clone(&other), net.peers_of(3), sightings.clone())));
        other.link_up(NodeId(1), 1);
        for (node, address) in [(2, "moved:1"), (3, "n3:7401")] {
            hub.link_up(NodeId(node), 1);
            let about = NodeReport { cluster: address.to_owned(), ..NodeReport::default() };
            hub.record_heartbeat(NodeId(node), Heartbeat { sent_at_ms: 1, echo: None, about }, clock::monotonic_ms());
        }
        let sending = tokio::spawn(Arc::new(Addresses::new(hub, net.peers_of(1), Arc::default() as Arc<Sightings>)).announce());
        tokio::time::sleep(CHECK_INTERVAL * 4).await;
        assert_eq!(*sightings.0.lock().unwrap(), [(NodeId(2), "moved:1".to_owned())], "reported once, and only for the unlinked node");
        sending.abort();
    }
}
