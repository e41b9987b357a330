//! A campaign reaches each user once, and its totals match the outcome feed. The ledger knows its offered deliveries
//! until the campaign is deleted or archived.
//!
//! In a history, an ID refers to one campaign through all its edits, and the campaign's window is `forever`.
//! [`super::requests`] checks the further deliveries of a campaign that users can request.

use std::collections::{BTreeMap, HashMap, HashSet};

use super::freed::FreedCampaigns;
use crate::tools::history::Violation;
use crate::tools::history::facts::Facts;
use crate::tools::history::record::{Entry, Event, is_settled};

/// States that appear in both the totals and the feed.
const SETTLED: [&str; 5] = ["completed", "dismissed", "expired", "withdrawn", "dropped"];

#[must_use]
pub(crate) fn violations(facts: &Facts<'_>) -> Vec<Violation> {
    let mut found = offered_twice(facts);
    found.extend(freed_early(facts));
    if facts.has_end {
        found.extend(miscounted(facts));
    }
    found
}

fn offered_twice(facts: &Facts<'_>) -> Vec<Violation> {
    let mut found = Vec::new();
    for name in facts.names.iter().filter(|name| facts.campaigns.contains_key(name.id) && !facts.requestable.contains_key(name.id)) {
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

/// Finds acks that got `unknown_delivery` although their record must still exist. G8 allows that error for any delivery
/// outside the session window.
fn freed_early(facts: &Facts<'_>) -> Vec<Violation> {
    let freed = FreedCampaigns::new(facts.entries, facts.order);
    let (mut offered, mut acked, mut found) = (HashSet::new(), HashMap::new(), Vec::new());
    for (position, Entry { t, what, .. }) in facts.entries.iter().enumerate() {
        match what {
            Event::Offer { key, .. } if facts.campaigns.contains_key(key.id.as_str()) => {
                offered.insert(key);
            }
            Event::Ack { session, key, reference: Some(reference), .. } => {
                acked.insert((*session, *reference), offered.contains(key).then_some(key));
            }
            Event::Error { session, code, reference: Some(reference), .. } if code == "unknown_delivery" => {
                if let Some(&Some(key)) = acked.get(&(*session, *reference))
                    && !freed.may_be_freed(&key.id, facts.moment(position))
                {
                    let text = format!("{key} is unknown, but its campaign was neither deleted nor archived");
                    found.push(Violation::new("campaign", *t, text).of(key).on(*session));
                }
            }
            _ => {}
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
    let with_removals: HashSet<&str> = facts.entries.iter().filter_map(unlisted_from).collect();
    let mut found = Vec::new();
    for Entry { t, what, .. } in facts.entries {
        let Event::Counted { id, totals } = what else { continue };
        for state in SETTLED {
            // No total counts a delivery that a removal from the list withdrew before its first offer.
            if state == "withdrawn" && with_removals.contains(id.as_str()) {
                continue;
            }
            let in_feed = feed.get(&(id.as_str(), state)).copied().unwrap_or(0);
            if let Some(counted) = totals.get(state).filter(|counted| **counted != in_feed) {
                let text = format!("campaign {id} counts {counted} users as {state}, but the feed has {in_feed}");
                found.push(Violation::new("campaign", *t, text));
            }
        }
    }
    found
}

fn unlisted_from(entry: &Entry) -> Option<&str> {
    let Event::Unlisted { campaign, .. } = &entry.what else { return None };
    Some(campaign.as_str())
}
