//! The offer count never exceeds `max_offers`, and never decreases for a delivery with a single holder.
//!
//! With several holders, each is offered the delivery again with its own count.

use crate::tools::history::Violation;
use crate::tools::history::facts::{Delivery, Facts};
use crate::tools::history::record::{Entry, Event, Targets};

#[must_use]
pub(crate) fn violations(facts: &Facts<'_>) -> Vec<Violation> {
    facts.keys.iter().flat_map(|delivery| of_key(facts, delivery)).collect()
}

fn of_key(facts: &Facts<'_>, delivery: &Delivery<'_>) -> Vec<Violation> {
    let name = &facts.names[delivery.name];
    // Publishes of the same engagement may have different limits. No offer may exceed the highest.
    let limits = facts.publishes(name).map(|(_, publish)| publish.max_offers);
    let limit = limits.map(|limit| if limit == 0 { u64::MAX } else { limit }).max().unwrap_or(u64::MAX);
    let mut offers: Vec<(u64, u64, u64)> = delivery
        .seen
        .iter()
        .filter_map(|position| match &facts.entries[*position] {
            Entry { t, what: Event::Offer { offer, at, .. }, .. } => Some((*at, *offer, *t)),
            _ => None,
        })
        .collect();
    offers.sort_unstable();
    let (key, mut earlier) = (delivery.key, 0);
    let mut found = Vec::new();
    for (at, offer, t) in offers {
        if offer > limit {
            found.push(Violation::new("max offers", t, format!("{key} has offer count {offer}, above the limit of {limit}")).of(key));
        }
        if offer < earlier && name.targets == Targets::Active {
            let text = format!("the offer count of {key} fell from {earlier} to {offer} at ledger time {at}");
            found.push(Violation::new("max offers", t, text).of(key));
        }
        earlier = earlier.max(offer);
    }
    found
}
