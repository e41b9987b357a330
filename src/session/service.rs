//! Dispatches session messages from other nodes to local user actors or connections. Runs on the apply lane and never
//! waits.

use bytes::Bytes;
use std::sync::Arc;
use tracing::warn;

use super::edge::sessions::Sessions;
use crate::interfaces::owners::Owners;
use crate::interfaces::peers::{NodeId, PeerResponder, Peers, Serve};
use crate::ledger::model::time::Millis;
use crate::session::messages::{Attempt, Item, ToEdge, ToOwner};
use crate::session::owner::edge_sender::{EdgeSender, LinkSender};
use crate::session::owner::registry::Registry;
use crate::session::payload_cache::{PayloadCache, PayloadId};
use crate::session::wire::SessionMessage;

/// Shorter transit delays are ignored, because clock drift can cause an error of half this value.
const DELAY_MIN: Millis = Millis(100);

/// Serves [`crate::interfaces::peers::Service::Session`].
pub struct SessionService {
    registry: Arc<Registry>,
    sessions: Arc<Sessions>,
    peers: Arc<dyn Peers>,
    owners: Arc<dyn Owners>,
    sent_payloads: Arc<PayloadCache>,
    received_payloads: PayloadCache,
}

impl SessionService {
    #[must_use]
    pub fn new(registry: Arc<Registry>, sessions: Arc<Sessions>, peers: Arc<dyn Peers>, owners: Arc<dyn Owners>) -> SessionService {
        SessionService { registry, sessions, peers, owners, sent_payloads: Arc::default(), received_payloads: PayloadCache::default() }
    }

    /// Passes a message to its session. If the payload is unknown, the session re-attaches and is offered it again.
    fn receive_cached(&self, from: NodeId, payload: PayloadId, message: ToEdge) {
        let items = self.received_payloads.receive(from, message.items, payload).unwrap_or_else(|| vec![Item::NotNow]);
        self.sessions.take(ToEdge { items, ..message });
    }

    fn pass_to_owner(&self, from: NodeId, message: ToOwner) {
        let attempt = attempt_of(&message);
        let (shard, term) = self.registry.shard_and_term(message.user());
        let sender = || Arc::new(LinkSender::new(Arc::clone(&self.peers), Arc::clone(&self.sent_payloads), from)) as Arc<dyn EdgeSender>;
        if let (Err(items), Some(attempt)) = (self.registry.take(from, &sender, message), attempt) {
            // A failed send means that the link is down or full. The edge re-attaches when the link is back up or its
            // attach times out.
            let _ = sender().deliver(ToEdge { attempt, shard, term: term.unwrap_or_default(), items });
        }
    }

    /// Adds the transit delay to an attach, because the client of a delayed hello may have reconnected elsewhere. The
    /// delay is capped at one lease: the clock of a suspended machine appears late, and that must not lock a device out
    /// for longer.
    fn add_transit_delay(&self, from: NodeId, sent_at_ms: u64, message: ToOwner) -> ToOwner {
        let ToOwner::Attach { attach, .. } = &message else { return message };
        let delay = self.owners.delay_of(from, attach.connection.edge, sent_at_ms).min(Millis(self.registry.limits().lease_ms));
        if delay < DELAY_MIN { message } else { message.after(delay) }
    }
}

impl Serve for SessionService {
    fn told(&self, from: NodeId, body: Bytes) {
        match SessionMessage::decode(&body) {
            Ok(SessionMessage::ToOwner(message)) => self.pass_to_owner(from, message),
            Ok(SessionMessage::ToOwnerAt { sent_at_ms, message }) => {
                self.pass_to_owner(from, self.add_transit_delay(from, sent_at_ms, message))
            }
            Ok(SessionMessage::ToEdge(to_edge)) => self.sessions.take(to_edge),
            Ok(SessionMessage::ToEdgeCached { payload, message }) => self.receive_cached(from, payload, message),
            Err(error) => warn!(node = from.0, %error, "dropped an undecodable session message"),
        }
    }

    fn asked(&self, from: NodeId, body: Bytes, _: PeerResponder) {
        // This service has no requests. The requester times out.
        warn!(node = from.0, bytes = body.len(), "unexpected request to the session service");
    }
}

fn attempt_of(message: &ToOwner) -> Option<Attempt> {
    match message {
        ToOwner::Attach { attempt, .. } | ToOwner::Messages { attempt, .. } => Some(*attempt),
        ToOwner::Gone { .. } | ToOwner::Posted { .. } | ToOwner::Renew(_) | ToOwner::NewToken { .. } | ToOwner::RevokeLinks { .. } => None,
    }
}
