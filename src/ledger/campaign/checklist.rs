//! Reads the items of a checklist's payload. `features::checklists` ticks them.

use super::Campaign;
use crate::ledger::model::engagement::CHECKLIST_KIND;
use crate::ledger::model::{EngagementId, Payload};

/// One item of a checklist.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Item {
    pub(crate) id: String,
    /// The campaign whose completion ticks the item.
    pub request: Option<EngagementId>,
    /// The placeholder that ticks the item when it yields true.
    pub(crate) done: Option<String>,
}

impl Campaign {
    /// Returns the items of the campaign's payload, and then of each variant's. Empty unless it is a checklist.
    pub(super) fn checklist_items(&self) -> Vec<Vec<Item>> {
        let own = items_of(&self.spec().engagement.payload);
        if own.is_empty() {
            return Vec::new();
        }
        let variants = self.spec().options.variants.iter().map(|variant| variant.payload.as_ref().map_or_else(|| own.clone(), items_of));
        [own.clone()].into_iter().chain(variants).collect()
    }
}

fn items_of(payload: &Payload) -> Vec<Item> {
    let payload = serde_json::from_slice::<serde_json::Value>(&payload.0).unwrap_or_default();
    let items = payload["items"].as_array().filter(|_| payload["kind"] == CHECKLIST_KIND).into_iter().flatten();
    let item = |item: &serde_json::Value| {
        let request = item["request"].as_str().and_then(|id| EngagementId::parse(id).ok());
        Some(Item { id: item["id"].as_str()?.to_owned(), request, done: item["done"].as_str().map(str::to_owned) })
    };
    items.filter_map(item).collect()
}
