//! An event counts once towards a campaign's trigger.
//!
//! - A user is not offered the campaign before `count` distinct matching events were sent, except on request.
//! - A user with `count` confirmed matching events is offered the campaign before its totals are read.
//!
//! The events of merged IDs may add up, but the rule requires an offer only if a single ID reached the count.

use std::collections::{BTreeMap, HashMap};

use super::merged::FinalIds;
use crate::tools::history::Violation;
use crate::tools::history::facts::Facts;
use crate::tools::history::order::Moment;
use crate::tools::history::record::{Entry, Event, Key};

const RULE: &str = "trigger";

struct Trigger {
    count: usize,
    /// When the campaign was known to be running.
    started: Moment,
    /// The time of the `counted` entry.
    finished_t: Option<u64>,
}

/// One user's events and first offer for one campaign.
#[derive(Default)]
struct Progress<'a> {
    /// By user ID as recorded and event ID.
    events: HashMap<(&'a str, &'a str), Sent>,
    /// The entry index and key of the first offer.
    offer: Option<(usize, &'a Key)>,
    first_request: Option<Moment>,
}

struct Sent {
    first: Moment,
    matches: bool,
    is_confirmed: bool,
}

/// Checks all triggered campaigns. `facts` must have the user IDs as recorded.
#[must_use]
pub(crate) fn violations(facts: &Facts<'_>) -> Vec<Violation> {
    let triggers = triggers(facts);
    let ids = FinalIds::new(facts.entries);
    // By campaign and final user ID.
    let mut users: BTreeMap<(&str, &str), Progress<'_>> = BTreeMap::new();
    let mut found = Vec::new();
    for (position, Entry { t, what, .. }) in facts.entries.iter().enumerate() {
        match what {
            Event::Track { campaign, user, id, matches } => {
                let progress = users.entry((campaign.as_str(), ids.of(user))).or_default();
                let sent = Sent { first: facts.moment(position), matches: *matches, is_confirmed: false };
                progress.events.entry((user.as_str(), id.as_str())).or_insert(sent);
            }
            Event::Tracked { campaign, user, id } => {
                let progress = users.entry((campaign.as_str(), ids.of(user))).or_default();
                match progress.events.get_mut(&(user.as_str(), id.as_str())) {
                    Some(sent) => sent.is_confirmed = true,
                    None => {
                        found.push(Violation::new("history", *t, format!("event {id} of {user} has no track before its tracked entry")))
                    }
                }
            }
            Event::Request { session, id, .. } => {
                if let Some(connection) = facts.connection(*session) {
                    users.entry((id.as_str(), ids.of(connection.user))).or_default().first_request.get_or_insert(facts.moment(position));
                }
            }
            Event::Offer { key, .. } if triggers.contains_key(key.id.as_str()) => {
                users.entry((key.id.as_str(), ids.of(&key.user))).or_default().offer.get_or_insert((position, key));
            }
            _ => {}
        }
    }
    for ((campaign, user), progress) in &users {
        let Some(trigger) = triggers.get(campaign) else { continue };
        found.extend(early_offer(facts, trigger, progress));
        if let Some(t) = trigger.finished_t
            && progress.offer.is_none()
            && certain_count(facts, trigger, progress) >= trigger.count
        {
            let text = format!("{user} has {} confirmed matching events, but was not offered campaign {campaign}", trigger.count);
            found.push(Violation::new(RULE, t, text).of(&Key::new(user, campaign, "")));
        }
    }
    found
}

/// Returns the triggers by campaign ID.
fn triggers<'a>(facts: &Facts<'a>) -> HashMap<&'a str, Trigger> {
    let mut triggers = HashMap::new();
    for (position, Entry { t, what, .. }) in facts.entries.iter().enumerate() {
        match what {
            Event::Trigger { campaign, count } => {
                triggers.entry(campaign.as_str()).or_insert(Trigger { count: *count, started: facts.moment(position), finished_t: None });
            }
            Event::Counted { id, .. } => {
                if let Some(trigger) = triggers.get_mut(id.as_str()) {
                    trigger.finished_t = Some(*t);
                }
            }
            _ => {}
        }
    }
    triggers
}

fn early_offer(facts: &Facts<'_>, trigger: &Trigger, progress: &Progress<'_>) -> Option<Violation> {
    let (position, key) = progress.offer?;
    let offered = facts.moment(position);
    if progress.first_request.is_some_and(|requested| !facts.order.is_before(offered, requested)) {
        return None;
    }
    let sent = progress.events.values().filter(|sent| sent.matches && !facts.order.is_before(offered, sent.first)).count();
    (sent < trigger.count).then(|| {
        let text = format!("{key} was offered after {sent} distinct matching events, but its trigger requires {}", trigger.count);
        Violation::new(RULE, facts.entries[position].t, text).of(key)
    })
}

/// Returns the highest number of events that must have counted for any one of the user's IDs.
fn certain_count(facts: &Facts<'_>, trigger: &Trigger, progress: &Progress<'_>) -> usize {
    let mut counts: HashMap<&str, usize> = HashMap::new();
    for ((user, _), sent) in &progress.events {
        if sent.matches && sent.is_confirmed && facts.order.is_before(trigger.started, sent.first) {
            *counts.entry(*user).or_default() += 1;
        }
    }
    counts.into_values().max().unwrap_or(0)
}
