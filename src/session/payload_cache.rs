//! Sends a payload that many connections receive once per edge node, instead of once per connection.
//!
//! The owner and the edge keep the same small table of recent payloads. The first offer carries the payload and its
//! [`PayloadId`]. Later offers carry only the ID.
//!
//! The edge lacks a payload only if a link broke or the edge restarted. It then re-attaches the connection, as it does
//! after any lost message. The owner sends each payload again after [`RESEND_AFTER_MS`], which repairs the table.

use std::collections::HashMap;
use std::sync::{Mutex, PoisonError};

use rand::RngExt as _;
use serde::{Deserialize, Serialize};

use crate::interfaces::peers::NodeId;
use crate::ledger::model::effect::Action;
use crate::ledger::model::engagement::Payload;
use crate::session::messages::Item;
use crate::util::clock;
use crate::util::rng::rng;

/// The size of each node's table.
const SLOT_COUNT: usize = 16;
/// Shorter payloads are always sent.
const PAYLOAD_MIN_BYTES: usize = 128;
const RESEND_AFTER_MS: u64 = 1_000;
/// The table of a node that has been silent for this long is dropped when another node is added.
const TABLE_IDLE_MS: u64 = 60_000;

/// Identifies one transmission of a payload.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PayloadId {
    slot: u8,
    /// Random, so that a restarted owner does not repeat it.
    serial: u64,
}

struct Slot {
    id: PayloadId,
    payload: Payload,
    stored_ms: u64,
}

type Table = [Option<Slot>; SLOT_COUNT];

/// The recent payloads sent to, or received from, each node. Use one cache per direction.
#[derive(Default)]
pub(crate) struct PayloadCache(Mutex<HashMap<NodeId, Table>>);

impl PayloadCache {
    /// Calls `send` with the items and the ID of their first large payload, which is emptied if `node` already has it.
    ///
    /// `send` runs under the lock, so that no ID overtakes its payload.
    ///
    /// # Errors
    /// The error of `send`.
    pub fn send<E>(
        &self,
        node: NodeId,
        mut items: Vec<Item>,
        send: impl FnOnce(Vec<Item>, Option<PayloadId>) -> Result<(), E>,
    ) -> Result<(), E> {
        let Some(payload) = first_payload(&mut items).filter(|payload| payload.0.len() >= PAYLOAD_MIN_BYTES) else {
            return send(items, None);
        };
        let now_ms = clock::monotonic_ms();
        let mut tables = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let table = table_of(&mut tables, node, now_ms);
        let index = slot_for(table, payload);
        let slot = &mut table[index];
        if let Some(cached) = slot.as_ref().filter(|cached| cached.payload == *payload && now_ms < cached.stored_ms + RESEND_AFTER_MS) {
            payload.0.clear();
            return send(items, Some(cached.id));
        }
        let new = Slot { id: PayloadId { slot: index as u8, serial: rng().random() }, payload: payload.clone(), stored_ms: now_ms };
        send(items, Some(new.id))?;
        *slot = Some(new);
        Ok(())
    }

    /// Stores or fills in the payload of items that `node` sent. Returns `None` if the payload is unknown.
    #[must_use]
    pub fn receive(&self, node: NodeId, mut items: Vec<Item>, id: PayloadId) -> Option<Vec<Item>> {
        let (payload, now_ms) = (first_payload(&mut items)?, clock::monotonic_ms());
        let mut tables = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let slot = table_of(&mut tables, node, now_ms).get_mut(usize::from(id.slot))?;
        if payload.0.is_empty() {
            *payload = slot.as_ref().filter(|cached| cached.id == id)?.payload.clone();
        } else {
            *slot = Some(Slot { id, payload: payload.clone(), stored_ms: now_ms });
        }
        Some(items)
    }
}

/// Returns the slot that has `payload`, or else an empty one or the oldest. With slots chosen by hash, the variants of
/// one campaign could keep evicting each other.
fn slot_for(table: &Table, payload: &Payload) -> usize {
    let cached = table.iter().position(|slot| slot.as_ref().is_some_and(|slot| slot.payload == *payload));
    cached.or_else(|| (0..SLOT_COUNT).min_by_key(|index| table[*index].as_ref().map(|slot| slot.stored_ms))).unwrap_or_default()
}

fn table_of(tables: &mut HashMap<NodeId, Table>, node: NodeId, now_ms: u64) -> &mut Table {
    if !tables.contains_key(&node) {
        tables.retain(|_, table| table.iter().flatten().any(|slot| now_ms < slot.stored_ms + TABLE_IDLE_MS));
    }
    tables.entry(node).or_default()
}

/// Returns the payload of the first offer or edit. A sweep sends one per message.
fn first_payload(items: &mut [Item]) -> Option<&mut Payload> {
    items.iter_mut().find_map(|item| match item {
        Item::Do(Action::Offer(offer)) => Some(&mut offer.payload),
        Item::Do(Action::Update { payload, .. } | Action::PersonalUpdate { payload, .. }) => Some(payload),
        _ => None,
    })
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;
    use crate::ledger::model::engagement::Scope;
    use crate::session::testing::fakes::offer;
    use crate::util::clock::testing::SimulatedClocks;

    const OWNER: NodeId = NodeId(1);
    const EDGE: NodeId = NodeId(2);

    fn items_with(text: &str) -> Vec<Item> {
        let mut items = vec![Item::Resumed, Item::Do(offer("a", Scope::User, 1))];
        *first_payload(&mut items).unwrap() = Payload(text.repeat(PAYLOAD_MIN_BYTES).into());
        items
    }

    /// Returns what goes over the link, and the size of its payload.
    fn sent(cache: &PayloadCache, to: NodeId, text: &str) -> (Vec<Item>, PayloadId, usize) {
        let mut message = None;
        let send = |items, id: Option<PayloadId>| {
            message = Some((items, id.unwrap()));
            Ok::<(), ()>(())
        };
        cache.send(to, items_with(text), send).unwrap();
        let (mut items, id) = message.unwrap();
        let bytes = first_payload(&mut items).unwrap().0.len();
        (items, id, bytes)
    }

    #[tokio::test(start_paused = true)]
    async fn payload_is_sent_once_per_node() {
        let _clocks = SimulatedClocks::start();
        let owner = PayloadCache::default();
        for node in [EDGE, NodeId(3)] {
            let edge = PayloadCache::default();
            for expected_bytes in [PAYLOAD_MIN_BYTES, 0, 0] {
                for variant in ["a", "b", "c", "d", "e", "f", "g", "h"] {
                    let (items, id, bytes) = sent(&owner, node, variant);
                    assert_eq!((edge.receive(OWNER, items, id), bytes), (Some(items_with(variant)), expected_bytes));
                }
            }
        }
    }

    #[tokio::test(start_paused = true)]
    async fn lost_messages_never_cause_a_wrong_payload() {
        let _clocks = SimulatedClocks::start();
        let (owner, edge) = (PayloadCache::default(), PayloadCache::default());
        let mut miss_count = 0;
        for iteration in 0..2_000_usize {
            let text = (iteration / 3 % 50).to_string();
            let (items, id, _) = sent(&owner, EDGE, &text);
            if iteration % 7 != 0 {
                let received = edge.receive(OWNER, items, id);
                miss_count += usize::from(received.is_none());
                assert!(received.is_none_or(|items| items == items_with(&text)));
            }
        }
        assert!(miss_count > 0);
    }

    #[tokio::test(start_paused = true)]
    async fn payload_is_sent_again_after_a_failure_or_a_second() {
        let _clocks = SimulatedClocks::start();
        let owner = PayloadCache::default();
        assert_eq!(owner.send(EDGE, items_with("x"), |_, _| Err("link down")), Err("link down"));
        assert_eq!(sent(&owner, EDGE, "x").2, PAYLOAD_MIN_BYTES);
        tokio::time::advance(Duration::from_millis(RESEND_AFTER_MS)).await;
        assert_eq!(sent(&owner, EDGE, "x").2, PAYLOAD_MIN_BYTES);
    }
}
