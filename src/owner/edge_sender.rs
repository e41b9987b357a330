//! Sends an owner's messages to a connection: directly if this node is its edge, otherwise over a link.

use bytes::Bytes;
use std::sync::Arc;

use super::payload_cache::PayloadCache;
use super::session_message::SessionMessage;
use crate::interfaces::peers::{Lane, NodeId, Peers, Service};
use crate::interfaces::session::{AttachRefused, Item, ToEdge};
use crate::ledger::model::effect::Action;
use crate::ledger::model::version::Version;
use crate::ledger::personalize;
use crate::ledger::targeting::attributes::ATTRIBUTES_MAX_BYTES;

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
pub struct LinkSender {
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
        if self.peers.version_of(self.node).caches_payloads() { self.payloads.send(self.node, items, send) } else { send(items, None) }
    }
}

impl EdgeSender for LinkSender {
    fn deliver(&self, to_edge: ToEdge) -> Result<(), NotDelivered> {
        let ToEdge { attempt, shard, term, items } = to_edge;
        let mut chunk = Vec::with_capacity(items.len());
        let mut chunk_bytes = 0;
        for item in items {
            let Some(item) = for_version(item, self.peers.version_of(self.node)) else { continue };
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

/// Downgrades an item for an older node, which would drop the whole message if it contained an unknown item. Returns
/// `None` if there is no older equivalent.
#[deny(clippy::wildcard_enum_match_arm, clippy::match_wildcard_for_single_variants)]
fn for_version(item: Item, version: Version) -> Option<Item> {
    match item {
        Item::NewToken(token) if !version.forwards_whole_token() => Some(Item::Renew { expires_at_ms: token.expires_at_ms }),
        Item::Visible(_) if !version.edge_accepts_visibility() => None,
        Item::Visible(visibility) => Some(Item::Visible(visibility.for_version(version))),
        Item::Used if version < Version::USE_REPORTS => None,
        Item::Probe if !version.edge_probes_holders() => None,
        // An older edge has no links, but lets a user's device have a reserved name.
        Item::FollowMerge(_) if version < Version::REQUESTS => Some(Item::Refused { why: AttachRefused::Merged, acks: Vec::new() }),
        Item::RevokeLink(_) if version < Version::REQUESTS => None,
        Item::Do(action) => action_for_version(action, version).map(Item::Do),
        Item::Welcome { .. }
        | Item::Resumed
        | Item::Refused { .. }
        | Item::NotNow
        | Item::Answer { .. }
        | Item::NotTaken { .. }
        | Item::Noted { .. }
        | Item::Notice { .. }
        | Item::Renew { .. }
        | Item::NewToken(_)
        | Item::EarlyWelcome { .. }
        | Item::Probe
        | Item::Requested { .. }
        | Item::FollowMerge(_)
        | Item::RevokeLink(_)
        | Item::Used => Some(item),
    }
}

/// Like [`for_version`], for an action.
#[deny(clippy::wildcard_enum_match_arm, clippy::match_wildcard_for_single_variants)]
fn action_for_version(action: Action, version: Version) -> Option<Action> {
    match action {
        Action::Grant { .. } if !version.defers_deliveries() => None,
        Action::ReportUse if version < Version::USE_REPORTS => None,
        Action::OfferTiming(_) if !version.sends_offer_timing() => None,
        Action::Offer(mut offer) if !offer.fits_19_fields() && version < Version::OFFER_ROUNDS => {
            (offer.is_capped, offer.round) = (false, None);
            action_for_version(Action::Offer(offer), version)
        }
        Action::Offer(mut offer) if version < Version::EXPERIMENTS => {
            offer.resume = offer.resume.filter(|_| version.defers_deliveries());
            offer.variant = None;
            Some(personalize::resolve(Action::Offer(offer)))
        }
        Action::PersonalUpdate { .. } if version < Version::EXPERIMENTS => Some(personalize::resolve(action)),
        Action::Offer(_)
        | Action::Progress { .. }
        | Action::Withdraw { .. }
        | Action::Window(_)
        | Action::CaughtUp
        | Action::Close(_)
        | Action::Update { .. }
        | Action::Grant { .. }
        | Action::PersonalUpdate { .. }
        | Action::OfferTiming(_)
        | Action::ReportUse => Some(action),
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

#[cfg(test)]
mod tests {
    use super::*;
    use crate::edge::testing::fakes::offer;
    use crate::ledger::model::command::Visibility;
    use crate::ledger::model::effect::{OfferTiming, PersonalValues, Round};
    use crate::ledger::model::engagement::{Payload, Scope};
    use crate::ledger::model::ids::VariantId;

    #[test]
    fn edge_of_rules_9_gets_no_round_or_cap_mark() {
        let Action::Offer(mut marked) = offer("a", Scope::User, 1) else { unreachable!() };
        (marked.is_capped, marked.round) = (true, Some(Round { campaign_number: 1, number: 0, repeats_after: None }));
        assert_eq!(action_for_version(Action::Offer(marked), Version::NINTH), Some(offer("a", Scope::User, 1)));
    }

    #[test]
    fn edge_of_rules_12_gets_no_use_or_timing() {
        for item in [Item::Used, Item::Do(Action::ReportUse), Item::Do(Action::OfferTiming(OfferTiming::default()))] {
            assert_eq!(for_version(item, Version::TWELFTH), None);
        }
        assert_eq!(for_version(Item::Visible(Visibility::Released), Version::TWELFTH), Some(Item::Visible(Visibility::Hidden)));
    }

    #[test]
    fn only_an_older_edge_gets_a_filled_payload() {
        let Action::Offer(mut personal) = offer("a", Scope::User, 1) else { unreachable!() };
        personal.payload = Payload(r#""{{name|x}}""#.into());
        personal.values = Some(PersonalValues(vec![("name".to_owned(), None)]));
        personal.variant = Some(VariantId::parse("b").unwrap());
        let item = || Item::Do(Action::Offer(personal.clone()));
        assert_eq!(for_version(item(), Version::NEWEST), Some(item()));
        assert_eq!(for_version(item(), Version::RELEASED), Some(Item::Do(offer("a", Scope::User, 1))));
    }
}
