//! Moves the session messages and calls of other nodes from the consensus lane, which reads the links, to the apply
//! lane.
//!
//! The messages of one node keep their order, also relative to the end of its link.

use std::sync::Arc;

use bytes::Bytes;

use crate::interfaces::peers::{NodeId, PeerResponder, Serve};
use crate::runtime::{Lane, OrderedQueue};

/// One queue for each thread of the apply lane. Clones share them.
#[derive(Clone)]
pub(super) struct SessionInbox(Arc<[OrderedQueue]>);

impl SessionInbox {
    pub(super) fn start(apply: &Lane) -> SessionInbox {
        SessionInbox((0..apply.thread_count()).map(|_| OrderedQueue::start(apply)).collect())
    }

    /// Returns the queue for the messages of a node.
    pub(super) fn queue_of(&self, node: NodeId) -> &OrderedQueue {
        &self.0[(node.0 % self.0.len() as u64) as usize]
    }

    /// Returns a service that runs `service` on the apply lane.
    pub(super) fn serve(&self, service: impl Serve + 'static) -> Arc<dyn Serve> {
        Arc::new(QueuedService { inbox: self.clone(), service: Arc::new(service) })
    }
}

struct QueuedService {
    inbox: SessionInbox,
    service: Arc<dyn Serve>,
}

impl Serve for QueuedService {
    fn told(&self, from: NodeId, body: Bytes) {
        let service = Arc::clone(&self.service);
        self.inbox.queue_of(from).push(body.len(), move || service.told(from, body));
    }

    fn asked(&self, from: NodeId, body: Bytes, responder: PeerResponder) {
        let service = Arc::clone(&self.service);
        self.inbox.queue_of(from).push(body.len(), move || service.asked(from, body, responder));
    }

    fn is_full(&self, from: NodeId) -> bool {
        self.inbox.queue_of(from).is_full()
    }
}
