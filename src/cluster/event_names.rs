//! Collects the names of recent events from all members on demand.

use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use bytes::Bytes;
use futures_util::future::join_all;
use tracing::debug;

use super::directory::Directory;
use super::format;
use crate::interfaces::events::{ClusterEvents, EventNames};
use crate::interfaces::peers::{Lane, NodeId, PeerResponder, Peers, Serve, Service};

const REQUEST_TIMEOUT: Duration = Duration::from_secs(2);

/// Implements [`ClusterEvents`] and serves [`Service::Events`].
pub(crate) struct EventNameCollector {
    pub directory: Arc<Directory>,
    pub peers: Arc<dyn Peers>,
    /// Returns this node's names.
    pub own: Box<dyn Fn() -> EventNames + Send + Sync>,
}

impl EventNameCollector {
    async fn of(&self, node: NodeId) -> Option<EventNames> {
        if node == self.directory.node() {
            return Some((self.own)());
        }
        format::decode(&self.peers.ask(node, Lane::Session, Service::Events, Bytes::new(), REQUEST_TIMEOUT).await.ok()?).ok()
    }
}

#[async_trait]
impl ClusterEvents for EventNameCollector {
    async fn event_names(&self) -> (EventNames, Vec<String>) {
        let members: Vec<_> = self.directory.meta().state().members().map(|(id, member)| (id, member.name.clone())).collect();
        let reports = join_all(members.iter().map(|(id, _)| self.of(*id))).await;
        let (mut all, mut silent) = (EventNames::default(), Vec::new());
        for ((_, node), report) in members.into_iter().zip(reports) {
            let Some(EventNames { last_at, since }) = report else {
                silent.push(node);
                continue;
            };
            all.since = all.since.max(since);
            for (name, at) in last_at {
                all.last_at.entry(name).and_modify(|known| *known = at.max(*known)).or_insert(at);
            }
        }
        (all, silent)
    }
}

impl Serve for EventNameCollector {
    fn told(&self, from: NodeId, _body: Bytes) {
        debug!(node = from.0, "dropped one-way message to the event name service");
    }

    fn asked(&self, _from: NodeId, _body: Bytes, responder: PeerResponder) {
        responder.send(format::encode(&(self.own)()));
    }
}
