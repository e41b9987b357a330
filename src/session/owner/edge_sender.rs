//! Sends an owner's messages to a connection: directly if this node is its edge, otherwise over a link.

use bytes::Bytes;
use std::sync::Arc;

use crate::interfaces::peers::{Lane, NodeId, Peers, Service};
use crate::ledger::model::effect::Action;
use crate::ledger::targeting::attributes::ATTRIBUTES_MAX_BYTES;
use crate::session::messages::{Item, ToEdge};
use crate::session::payload_cache::PayloadCache;
use crate::session::wire::SessionMessage;

/// Approximate maximum size of one link message. A single item is never split.
const MESSAGE_BYTES: usize = 128 * 1024;
/// Approximate size of an item, excluding payload and data.
const ITEM_BYTES: usize = 256;

/// The path from an owner to a connection's edge.
pub trait EdgeSender: Send + Sync {
    /// Delivers a message. Never blocks.
    ///
    /// # Errors
    /// [`NotDelivered`]. The owner must treat the connection as lost.
    fn deliver(&self, to_edge: ToEdge) -> Result<(), NotDelivered>;
}

/// Why a message did not reach a connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum NotDelivered {
    /// The connection was closed because its client is not reading.
    Cut,
    /// The link to the edge is down or full. The edge does not know that it missed a message.
    NotSent,
}

/// Sends to the connections on another node.
pub(crate) struct LinkSender {
    peers: Arc<dyn Peers>,
    payloads: Arc<PayloadCache>,
    node: NodeId,
}

impl LinkSender {
    #[must_use]
    pub fn new(peers: Arc<dyn Peers>, payloads: Arc<PayloadCache>, node: NodeId) -> LinkSender {
        LinkSender { peers, payloads, node }
    }

    fn send_chunk(&self, to_edge: ToEdge) -> Result<(), NotDelivered> {
        let ToEdge { attempt, shard, term, items } = to_edge;
        let send = |items, payload| {
            let message = ToEdge { attempt, shard, term, items };
            let message = match payload {
                Some(payload) => SessionMessage::ToEdgeCached { payload, message },
                None => SessionMessage::ToEdge(message),
            };
            self.peers.tell(self.node, Lane::Session, Service::Session, Bytes::from(message.encode())).map_err(|_| NotDelivered::NotSent)
        };
        self.payloads.send(self.node, items, send)
    }
}

impl EdgeSender for LinkSender {
    fn deliver(&self, to_edge: ToEdge) -> Result<(), NotDelivered> {
        let ToEdge { attempt, shard, term, items } = to_edge;
        let mut chunk = Vec::with_capacity(items.len());
        let mut chunk_bytes = 0;
        for item in items {
            let bytes = estimated_size(&item);
            if chunk_bytes > 0 && chunk_bytes + bytes > MESSAGE_BYTES {
                self.send_chunk(ToEdge { attempt, shard, term, items: std::mem::take(&mut chunk) })?;
                chunk_bytes = 0;
            }
            chunk_bytes += bytes;
            chunk.push(item);
        }
        if chunk.is_empty() { Ok(()) } else { self.send_chunk(ToEdge { attempt, shard, term, items: chunk }) }
    }
}

/// Estimates the encoded size of an item.
fn estimated_size(item: &Item) -> usize {
    let content_bytes = match item {
        // It must not begin a new message, because the edge reads it together with its offer.
        Item::Do(Action::OfferTiming(_)) => return 0,
        Item::Welcome { acks, .. } | Item::Refused { acks, .. } => acks.len() * ITEM_BYTES,
        Item::Do(Action::Offer(offer)) => {
            offer.payload.0.len()
                + offer.data.as_ref().map_or(0, |data| data.0.len())
                + offer.values.as_ref().map_or(0, |_| ATTRIBUTES_MAX_BYTES)
        }
        Item::Do(Action::PersonalUpdate { payload, .. }) => payload.0.len() + ATTRIBUTES_MAX_BYTES,
        Item::Do(Action::Progress { data, .. }) => data.as_ref().map_or(0, |data| data.0.len()),
        Item::Notice { payload, .. } | Item::Do(Action::Update { payload, .. }) => payload.0.len(),
        _ => 0,
    };
    ITEM_BYTES + content_bytes
}
