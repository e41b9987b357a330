//! A campaign reaches each user once, and its totals match the outcome feed.
//!
//! In a history, an ID refers to one campaign through all its edits, and the campaign's window is `forever`.

use std::collections::BTreeMap;

use crate::tools::history::Violation;
use crate::tools::history::facts::Facts;
use crate::tools::history::record::{Entry, Event, is_settled};

/// States that appear in both the totals and the feed.
const SETTLED: [&str; 5] = ["completed", "dismissed", "expired", "withdrawn", "dropped"];

#[must_use]
pub fn violations(facts: &Facts<'_>) -> Vec<Violation> {
    let mut found = offered_twice(facts);
    if facts.has_end {
        found.extend(miscounted(facts));
    }
    found
}

fn offered_twice(facts: &Facts<'_>) -> Vec<Violation> {
    let mut found = Vec::new();
    for name in facts.names.iter().filter(|name| facts.campaigns.contains_key(name.id)) {
        let deliveries = name.keys.iter().map(|key| &facts.keys[*key]);
        let offers = deliveries.filter_map(|delivery| {
            let mut seen = delivery.seen.iter().map(|position| &facts.entries[*position]);
            Some((delivery.key, seen.find(|entry| matches!(entry.what, Event::Offer { .. }))?.t))
        });
        for (key, t) in offers.skip(1) {
            let text = format!("{} was offered campaign {} a second time, as {key}", name.user, name.id);
            found.push(Violation::new("campaign", t, text).of(key));
        }
    }
    found
}

fn miscounted(facts: &Facts<'_>) -> Vec<Violation> {
    let mut feed: BTreeMap<(&str, &str), u64> = BTreeMap::new();
    for delivery in facts.keys.iter().filter(|delivery| facts.campaigns.contains_key(delivery.key.id.as_str())) {
        let state = delivery.seen.iter().find_map(|position| match &facts.entries[*position].what {
            Event::Outcome { state: Some(state), .. } if is_settled(state) => Some(state),
            _ => None,
        });
        if let Some(state) = state {
            *feed.entry((&delivery.key.id, state)).or_default() += 1;
        }
    }
    let mut found = Vec::new();
    for Entry { t, what, .. } in facts.entries {
        let Event::Counted { id, totals } = what else { continue };
        for state in SETTLED {
            let in_feed = feed.get(&(id.as_str(), state)).copied().unwrap_or(0);
            if let Some(counted) = totals.get(state).filter(|counted| **counted != in_feed) {
                let text = format!("campaign {id} counts {counted} users as {state}, but the feed has {in_feed}");
                found.push(Violation::new("campaign", *t, text));
            }
        }
    }
    found
}
