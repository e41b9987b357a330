//! Where an owner hands in what it has to say to a connection: at the connection itself, where this node is its edge; else at the link to its edge. Never blocks.

use bytes::Bytes;
use std::sync::Arc;

use super::session_message::SessionMessage;
use crate::ledger::model::effect::Action;
use crate::ledger::model::version::Version;
use crate::ports::peers::{Lane, NodeId, Peers, Service};
use crate::ports::session::{Item, ToEdge};

/// About as much goes over the link in one message; a single item is never cut.
const MESSAGE_BYTES: usize = 128 * 1024;
/// About what an item takes besides payloads and data.
const ITEM_BYTES: usize = 256;

/// See the head of the file.
pub trait EdgeSender: Send + Sync {
    /// Hands words in.
    ///
    /// # Errors
    /// [`NotDelivered`]; the connection is lost for its owner.
    fn deliver(&self, words: ToEdge) -> Result<(), NotDelivered>;
}

/// Why words did not get to a connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum NotDelivered {
    /// It was cut: its client doesn't read.
    Cut,
    /// The way to its edge is broken or full: the edge does not know that it misses something.
    NotSent,
}

/// The way to the connections of another node.
pub struct LinkSender {
    peers: Arc<dyn Peers>,
    node: NodeId,
}

impl LinkSender {
    /// To that node.
    #[must_use]
    pub fn new(peers: Arc<dyn Peers>, node: NodeId) -> LinkSender {
        LinkSender { peers, node }
    }

    fn tell(&self, words: ToEdge) -> Result<(), NotDelivered> {
        let body = Bytes::from(SessionMessage::ToEdge(words).encode());
        self.peers.tell(self.node, Lane::Session, Service::Session, body).map_err(|_| NotDelivered::NotSent)
    }
}

impl EdgeSender for LinkSender {
    fn deliver(&self, words: ToEdge) -> Result<(), NotDelivered> {
        let ToEdge { attempt, shard, term, items } = words;
        let mut part = Vec::with_capacity(items.len());
        let mut part_bytes = 0;
        for item in items {
            let Some(item) = for_version(item, self.peers.version_of(self.node)) else { continue };
            let bytes = size(&item);
            if part_bytes > 0 && part_bytes + bytes > MESSAGE_BYTES {
                self.tell(ToEdge { attempt, shard, term, items: std::mem::take(&mut part) })?;
                part_bytes = 0;
            }
            part_bytes += bytes;
            part.push(item);
        }
        if part.is_empty() { Ok(()) } else { self.tell(ToEdge { attempt, shard, term, items: part }) }
    }
}

/// The same for a neighbour of this version, which would not understand newer words, and drop all of the message: the nearest that it knows, if there is anything near.
fn for_version(item: Item, version: Version) -> Option<Item> {
    match item {
        Item::NewToken(token) if version < Version::FOURTH => Some(Item::Renew { expires_at_ms: token.expires_at_ms }),
        Item::Visible(_) if version < Version::FIFTH => None,
        item => Some(item),
    }
}

/// About how long an item is on the link.
fn size(item: &Item) -> usize {
    let own = match item {
        Item::Welcome { acks, .. } | Item::Refused { acks, .. } => acks.len() * ITEM_BYTES,
        Item::Do(Action::Offer(offer)) => offer.payload.0.len() + offer.data.as_ref().map_or(0, |data| data.0.len()),
        Item::Do(Action::Progress { data, .. }) => data.as_ref().map_or(0, |data| data.0.len()),
        Item::Notice { payload, .. } | Item::Do(Action::Update { payload, .. }) => payload.0.len(),
        _ => 0,
    };
    ITEM_BYTES + own
}
