//! G14: a campaign that the user has not seen is offered only while the global cap has room.
//!
//! The rule reads the outcome feed, which is in ledger order for each user ID. It counts the showings in the period,
//! and the unacked offers of the same instant. The feed does not tell whether a device still holds an earlier offer.
//!
//! A requested delivery neither waits nor counts. The feed does not mark it, so a user's outcomes of a campaign are
//! exempt from the last ledger time that the user had seen when first requesting it.

use std::collections::HashMap;

use super::merged::FinalIds;
use crate::tools::history::Violation;
use crate::tools::history::facts::Facts;
use crate::tools::history::record::{Entry, Event};

/// One user ID's ledger times, by campaign.
#[derive(Default)]
struct Times<'a> {
    shown: HashMap<&'a str, u64>,
    /// The last offer, unless it was shown or has settled.
    offered: HashMap<&'a str, u64>,
}

/// Checks the campaigns of the `cap` entry. `facts` must have the user IDs as recorded.
#[must_use]
pub(crate) fn violations(facts: &Facts<'_>) -> Vec<Violation> {
    let cap = facts.entries.iter().find_map(|entry| match &entry.what {
        Event::Cap { max, per_ms, campaigns } => Some((*max, *per_ms, campaigns)),
        _ => None,
    });
    let Some((max, per_ms, campaigns)) = cap else { return Vec::new() };
    let outcomes = || {
        facts.entries.iter().filter_map(|Entry { t, what, .. }| match what {
            Event::Outcome { key, outcome, at: Some(at), .. } if campaigns.contains(&key.id) => Some((*t, key, outcome.as_str(), *at)),
            _ => None,
        })
    };
    let ids = FinalIds::new(facts.entries);
    let shown = outcomes().filter(|(_, _, outcome, _)| *outcome == "shown");
    let shown_under: HashMap<(&str, &str), &str> = shown.map(|(_, key, ..)| ((ids.of(&key.user), &*key.id), &*key.user)).collect();
    let requested_from = requested_from(facts, &ids);
    let mut users: HashMap<&str, Times<'_>> = HashMap::new();
    let mut found = Vec::new();
    for (t, key, outcome, at) in outcomes() {
        let (times, id) = (users.entry(&key.user).or_default(), key.id.as_str());
        times.offered.remove(id);
        if requested_from.get(&(ids.of(&key.user), id)).is_some_and(|from| at >= *from) {
            continue;
        }
        // A merge can bring a delivery that was shown under another ID.
        let is_seen = times.shown.contains_key(id) || shown_under.get(&(ids.of(&key.user), id)).is_some_and(|user| *user != key.user);
        if outcome == "shown" {
            times.shown.insert(id, at);
        } else if outcome == "offered" && !is_seen {
            let shown_count = times.shown.values().filter(|shown_at| **shown_at + per_ms > at).count();
            let offered_count = times.offered.values().filter(|offered_at| **offered_at == at).count();
            if shown_count + offered_count >= max {
                let text = format!("{key} was offered after {shown_count} showings and {offered_count} offers, but the cap is {max}");
                found.push(Violation::new("G14", t, text).of(key));
            }
            times.offered.insert(id, at);
        }
    }
    found
}

/// Returns a lower bound for the ledger time of each first request, by final user ID and campaign.
fn requested_from<'a>(facts: &Facts<'a>, ids: &FinalIds<'a>) -> HashMap<(&'a str, &'a str), u64> {
    let (mut seen, mut requested) = (HashMap::new(), HashMap::new());
    for Entry { process, what, .. } in facts.entries {
        match what {
            Event::Offer { key, at, .. } | Event::Confirm { key, at, .. } => {
                seen.insert((key.user.as_str(), *process), *at);
            }
            Event::Request { session, id, .. } => {
                let Some(connection) = facts.connection(*session) else { continue };
                let at = seen.get(&(connection.user, *process)).copied().unwrap_or(0);
                requested.entry((ids.of(connection.user), id.as_str())).and_modify(|from: &mut u64| *from = at.min(*from)).or_insert(at);
            }
            _ => {}
        }
    }
    requested
}
