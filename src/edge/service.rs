//! What other nodes say to this one about sessions: brought to the user actors here, or to the connections here. Runs on the link's task: neither waits.

use bytes::Bytes;
use std::sync::Arc;
use tracing::warn;

use super::sessions::Sessions;
use crate::ledger::model::time::Millis;
use crate::owner::edge_sender::{EdgeSender, LinkSender};
use crate::owner::registry::Registry;
use crate::owner::session_message::SessionMessage;
use crate::ports::owners::Owners;
use crate::ports::peers::{NodeId, PeerAnswer, Peers, Serve};
use crate::ports::session::{Attempt, ToEdge, ToOwner};

/// What is held up for less counts as said when it comes: clocks that drift apart may err by half of it.
const DELAY_MIN: Millis = Millis(100);

/// Serves [`crate::ports::peers::Service::Session`].
pub struct SessionService {
    pub registry: Arc<Registry>,
    pub sessions: Arc<Sessions>,
    pub peers: Arc<dyn Peers>,
    pub owners: Arc<dyn Owners>,
}

impl SessionService {
    fn take(&self, from: NodeId, message: ToOwner) {
        let attempt = attempt_of(&message);
        let (shard, term) = self.registry.reign_over(message.user());
        let sender = || Arc::new(LinkSender::new(Arc::clone(&self.peers), from)) as Arc<dyn EdgeSender>;
        if let (Err(items), Some(attempt)) = (self.registry.take(from, &sender, message), attempt) {
            // Unheard, it is a link that is down or full. The edge asks anew when it is up, or when its attach was not answered for long.
            let _ = sender().deliver(ToEdge { attempt, shard, term: term.unwrap_or_default(), items });
        }
    }

    /// The same, older by what it was held up: a hello that comes late may be of a client that has long connected anew elsewhere. A machine that stood still has a clock that seems to
    /// be late, which must not keep a device out for longer than a lease.
    fn dated(&self, from: NodeId, sent_at_ms: u64, message: ToOwner) -> ToOwner {
        let ToOwner::Attach { attach, .. } = &message else { return message };
        let delay = self.owners.delay_of(from, attach.connection.edge, sent_at_ms).min(Millis(self.registry.limits().lease_ms));
        if delay < DELAY_MIN { message } else { message.after(delay) }
    }
}

impl Serve for SessionService {
    fn told(&self, from: NodeId, body: Bytes) {
        match SessionMessage::decode(&body) {
            Ok(SessionMessage::ToOwner(message)) => self.take(from, message),
            Ok(SessionMessage::ToOwnerAt { sent_at_ms, message }) => self.take(from, self.dated(from, sent_at_ms, message)),
            Ok(SessionMessage::ToEdge(words)) => self.sessions.take(words),
            Err(error) => warn!(node = from.0, %error, "a session message was dropped"),
        }
    }

    fn asked(&self, from: NodeId, body: Bytes, _: PeerAnswer) {
        // Nothing here is asked: without an answer, the asker gives up in time.
        warn!(node = from.0, bytes = body.len(), "a session was asked something");
    }
}

fn attempt_of(message: &ToOwner) -> Option<Attempt> {
    match message {
        ToOwner::Attach { attempt, .. } | ToOwner::Said { attempt, .. } => Some(*attempt),
        ToOwner::Gone { .. } | ToOwner::Posted { .. } | ToOwner::Renew { .. } | ToOwner::NewToken { .. } => None,
    }
}
