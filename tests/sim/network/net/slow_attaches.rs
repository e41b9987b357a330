//! Delays the re-attaches of holders, as a slow owner does. Raft messages and heartbeats are unaffected, so the edges
//! keep waiting for a valid owner while their leases expire.

use std::collections::BTreeSet;

use engage::interfaces::peers::{Lane, Service};
use engage::ledger::model::command::Greeting;
use engage::ledger::model::ids::ConnectionId;
use engage::session::messages::ToOwner;
use engage::session::wire::SessionMessage;

use super::{Net, Process};
use crate::coverage;
use crate::network::message::{Message, PeerMessage};

#[derive(Default)]
pub struct SlowAttaches {
    /// The processes that were running when the fault began.
    edges: BTreeSet<Process>,
    /// The connections with a delayed attach. Their later messages must not overtake it.
    connections: BTreeSet<ConnectionId>,
    /// Each message with its sender and receiver.
    pub delayed: Vec<((Process, Process), Message)>,
}

impl SlowAttaches {
    /// Returns whether a message must wait for the end of the fault.
    pub fn delays(&mut self, from: Process, message: &Message) -> bool {
        if !self.edges.contains(&from) {
            return false;
        }
        let Message::Peer { payload: PeerMessage::OneWay { service: Service::Session, body }, .. } = message else { return false };
        let decoded = SessionMessage::decode(body).expect("a session message is valid");
        let (SessionMessage::ToOwner(message) | SessionMessage::ToOwnerAt { message, .. }) = decoded else { return false };
        match message {
            ToOwner::Attach { attach, .. } if attach.greeting != Greeting::Hello && !attach.open.is_empty() => {
                coverage::count("attach_delayed");
                self.connections.insert(attach.connection);
                true
            }
            ToOwner::Attach { attempt, .. } | ToOwner::Messages { attempt, .. } | ToOwner::Gone { attempt, .. } => {
                self.connections.contains(&attempt.connection)
            }
            _ => false,
        }
    }
}

impl Net {
    /// Breaks all links, so that every connection with a remote owner re-attaches.
    pub fn begin_slow_attaches(&self) {
        let mut state = self.state();
        state.slow_attaches.edges = state.peers.keys().copied().collect();
        let pairs: Vec<_> = state.links.keys().copied().collect();
        pairs.into_iter().for_each(|pair| state.break_link(pair));
    }

    /// Sends the delayed messages. Those whose link has broken since are lost.
    pub fn end_slow_attaches(&self) {
        let mut state = self.state();
        for (ends, message) in std::mem::take(&mut state.slow_attaches).delayed {
            state.schedule(ends, Lane::Session, message);
        }
    }
}
