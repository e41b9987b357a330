//! The simulated implementation of a node's peer links, which replaces TCP.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use async_trait::async_trait;
use bytes::Bytes;
use engage::interfaces::network::{IdentityRejection, LinkWatch, Network};
use engage::interfaces::peers::{Lane, NodeId, PeerError, PeerResponder, Peers, Serve, Service};
use tokio::sync::{oneshot, watch};

use crate::coverage;
use crate::network::message::{Message, PeerMessage};
use crate::network::net::{Net, Process};

/// The position of a Raft request's kind, and the kind of a leadership transfer. See `src/shard/replication/wire.rs`.
const RAFT_KIND_OFFSET: usize = 3;
const RAFT_KIND_TRANSFER: u8 = 4;

pub struct SimPeers {
    net: Net,
    me: Process,
    inner: Mutex<Inner>,
    removed: watch::Sender<bool>,
    rejection: watch::Sender<Option<IdentityRejection>>,
}

#[derive(Default)]
struct Inner {
    services: BTreeMap<Service, Arc<dyn Serve>>,
    watchers: Vec<Arc<dyn LinkWatch>>,
    pending: BTreeMap<u64, (NodeId, oneshot::Sender<Bytes>)>,
    last_request_id: u64,
    is_stopped: bool,
}

impl SimPeers {
    pub fn new(net: Net, me: Process) -> Arc<SimPeers> {
        Arc::new(SimPeers { net, me, inner: Mutex::default(), removed: watch::Sender::new(false), rejection: watch::Sender::new(None) })
    }

    fn inner(&self) -> MutexGuard<'_, Inner> {
        self.inner.lock().expect("lock poisoned")
    }

    fn service(&self, service: Service) -> Option<Arc<dyn Serve>> {
        self.inner().services.get(&service).cloned()
    }

    /// Handles a peer message or a link event.
    pub fn handle(&self, message: Message) {
        if self.inner().is_stopped {
            return;
        }
        match message {
            Message::Peer { link, from, payload } if self.net.is_link_current(self.me, from, link) => self.receive(from, link, payload),
            Message::LinkUp(up) => self.watchers().iter().for_each(|watcher| watcher.up(up.clone())),
            Message::LinkDown { node, link } => {
                self.inner().pending.retain(|_, (target, _)| *target != node);
                self.watchers().iter().for_each(|watcher| watcher.down(node, link));
            }
            Message::ProcessExited { node } => self.watchers().iter().for_each(|watcher| watcher.ended(node)),
            Message::Removed => drop(self.removed.send_replace(true)),
            Message::Rejected(reason) => drop(self.rejection.send_replace(Some(reason))),
            _ => {}
        }
    }

    pub fn handle_join_request(&self, body: Bytes, responder: PeerResponder) {
        if let Some(join) = self.service(Service::Join) {
            join.asked(NodeId(0), body, responder);
        }
    }

    fn receive(&self, from: NodeId, link: u64, payload: PeerMessage) {
        match payload {
            PeerMessage::OneWay { service, body } => {
                if let Some(service) = self.service(service) {
                    service.told(from, body);
                }
            }
            PeerMessage::Request { service, lane, id, body } => {
                let (net, me) = (self.net.clone(), self.me);
                let responder = PeerResponder::new(move |body| net.respond((me, from), link, lane, PeerMessage::Response { id, body }));
                if let Some(service) = self.service(service) {
                    service.asked(from, body, responder);
                }
            }
            PeerMessage::Response { id, body } => {
                let pending = self.inner().pending.remove(&id);
                // The caller may have timed out.
                if let Some((_, sender)) = pending {
                    let _ = sender.send(body);
                }
            }
        }
    }

    fn watchers(&self) -> Vec<Arc<dyn LinkWatch>> {
        self.inner().watchers.clone()
    }
}

#[async_trait]
impl Peers for SimPeers {
    fn may_reach(&self, node: NodeId) -> bool {
        self.net.state().linked(self.me, node).is_some()
    }

    fn reject_rolled_back(&self, node: NodeId) {
        self.net.reject_rolled_back(self.me, node);
    }

    fn tell(&self, to: NodeId, lane: Lane, service: Service, body: Bytes) -> Result<(), PeerError> {
        self.net.send((self.me, to), lane, PeerMessage::OneWay { service, body }).map(drop)
    }

    async fn ask(&self, to: NodeId, lane: Lane, service: Service, body: Bytes, timeout: Duration) -> Result<Bytes, PeerError> {
        // The logs miss a transfer that is cancelled or that another node wins.
        if service == Service::Raft && body.get(RAFT_KIND_OFFSET) == Some(&RAFT_KIND_TRANSFER) {
            coverage::count("transfer_requested");
        }
        let (sender, receiver) = oneshot::channel();
        let id = {
            let mut inner = self.inner();
            inner.last_request_id += 1;
            let id = inner.last_request_id;
            inner.pending.insert(id, (to, sender));
            id
        };
        let sent = self.net.send((self.me, to), lane, PeerMessage::Request { service, lane, id, body });
        let result = match sent {
            Ok(_) => match tokio::time::timeout(timeout, receiver).await {
                Ok(Ok(body)) => Ok(body),
                Ok(Err(_)) | Err(_) => Err(PeerError::NoAnswer),
            },
            Err(error) => Err(error),
        };
        self.inner().pending.remove(&id);
        result
    }
}

#[async_trait]
impl Network for SimPeers {
    fn serve(&self, service: Service, with: Arc<dyn Serve>) {
        self.inner().services.insert(service, with);
    }

    fn on_change(&self, watcher: Arc<dyn LinkWatch>) {
        self.inner().watchers.push(watcher);
    }

    fn know(&self, node: NodeId, _: String) {
        self.net.add_known_node(self.me, node);
    }

    fn forget(&self, node: NodeId) {
        self.net.remove_known_node(self.me, node);
    }

    fn refused_as_removed(&self) -> watch::Receiver<bool> {
        self.removed.subscribe()
    }

    fn is_heard(&self) -> bool {
        self.net.is_admitted(self.me)
    }

    fn rejection(&self) -> watch::Receiver<Option<IdentityRejection>> {
        self.rejection.subscribe()
    }

    async fn stop(&self) {
        self.inner().is_stopped = true;
    }
}
