//! G6: no guarantee depends on a client's clock or on the nodes' clocks agreeing.
//!
//! Clients see only ledger time, so this rule checks that ledger time is consistent:
//!
//! - It never goes backwards for a user. A message is stamped no earlier than anything that the same process had
//!   received for that user before it sent the hello or the ack.
//! - Offers and confirms on one connection are stamped in order. Responses to POSTs arrive separately and are exempt.
//! - A window ID always has the same time range, and a user's session windows do not overlap.
//! - A delivery has one closing time. It is not offered at or after that time, and does not expire with `window_closed`
//!   before it.
//!
//! Withdraws are not checked, because an edge may send one with an estimated ledger time. Merged IDs are exempt from
//! the ordering checks, because the target user's ledger responds with its own time.
//!
//! A `clock_jump` excuses nothing. G6 is tested by histories that have jumps but no violations. A history cannot show
//! that time advances at the correct rate.

use std::collections::{HashMap, HashSet};

use crate::tools::history::Violation;
use crate::tools::history::facts::Facts;
use crate::tools::history::record::{Entry, Event, Key, Session, Window};

#[must_use]
pub(crate) fn violations(facts: &Facts<'_>) -> Vec<Violation> {
    let mut found = time_regressions(facts);
    found.extend(windows(facts));
    found
}

/// The highest ledger times observed so far.
#[derive(Default)]
struct Reached<'a> {
    /// By user and process.
    users: HashMap<(&'a str, u16), u64>,
    /// By connection, starting from the user's value at the hello.
    sessions: HashMap<Session, u64>,
    /// By ack, at the time it was sent.
    acks: HashMap<(Session, i64), u64>,
    /// For each welcomed connection, whether it has since posted an ack without a reference. Such an ack would
    /// otherwise look like one from the hello.
    posts: HashMap<Session, bool>,
    /// IDs that have been or are about to be merged into another user.
    merged: HashSet<&'a str>,
}

fn time_regressions(facts: &Facts<'_>) -> Vec<Violation> {
    let mut reached = Reached::default();
    let mut found = Vec::new();
    for Entry { t, process, what } in facts.entries {
        match what {
            Event::Hello { session, user, .. } => {
                let by_now = reached.users.get(&(user.as_str(), *process)).copied().unwrap_or(0);
                reached.sessions.insert(*session, by_now);
            }
            Event::Merge { from, .. } => drop(reached.merged.insert(from)),
            Event::Welcome { session, .. } => drop(reached.posts.insert(*session, false)),
            Event::Ack { session, reference: None, .. } => {
                reached.posts.entry(*session).and_modify(|has_posted| *has_posted = true);
            }
            Event::Ack { session, key, reference: Some(reference), .. } => {
                let by_now = reached.users.get(&(key.user.as_str(), *process)).copied().unwrap_or(0);
                reached.acks.insert((*session, *reference), by_now);
            }
            Event::Offer { session, key, at, .. } | Event::Confirm { session, key, at, .. } => {
                let (at_ack, is_posted) = match what {
                    Event::Confirm { reference: Some(reference), .. } => {
                        let at_ack = reached.acks.get(&(*session, *reference)).copied().unwrap_or(0);
                        (at_ack, facts.connection(*session).is_some_and(|connection| connection.is_posted(Some(*reference))))
                    }
                    Event::Confirm { reference: None, .. } => (0, reached.posts.get(session) == Some(&true)),
                    _ => (0, false),
                };
                // A response to a POST is not ordered relative to the stream or to other POSTs.
                let mut apart = 0;
                let floor = if is_posted { &mut apart } else { reached.sessions.entry(*session).or_default() };
                let least = (*floor).max(at_ack);
                if *at < least && !reached.merged.contains(key.user.as_str()) {
                    let text = format!("session {session} received {key} with ledger time {at}, after {least} had been observed");
                    found.push(Violation::new("G6", *t, text).of(key).on(*session));
                }
                *floor = (*floor).max(*at);
                let of_user = reached.users.entry((key.user.as_str(), *process)).or_default();
                *of_user = (*of_user).max(*at);
            }
            _ => {}
        }
    }
    found
}

/// Session windows as reported to clients, and closing times as reported to publishers.
#[derive(Default)]
struct Windows<'a> {
    sessions: HashMap<(&'a str, &'a str), (u64, &'a Window)>,
    ends: HashMap<WindowKey<'a>, u64>,
}

/// A user, engagement ID and window, regardless of device.
type WindowKey<'a> = (&'a str, &'a str, &'a str);

fn windows(facts: &Facts<'_>) -> Vec<Violation> {
    let mut windows = Windows::default();
    let mut found = Vec::new();
    for Entry { t, what, .. } in facts.entries {
        match what {
            Event::Welcome { session, window: Some(window) } | Event::Window { session, window } => {
                let Some(connection) = facts.connection(*session) else { continue };
                let window_id = (connection.user, window.id.as_str());
                let (_, known) = windows.sessions.entry(window_id).or_insert((*t, window));
                if *known != window || window.closes_at <= window.opened_at {
                    let text = format!("session {session} received {window:?}, which is empty or differs from {known:?}");
                    found.push(Violation::new("G6", *t, text).on(*session));
                }
            }
            Event::Published { key: Some(key), closes_at: Some(closes_at), .. } => {
                let known = windows.ends.entry(window_key(key)).or_insert(*closes_at);
                if known != closes_at {
                    found.push(Violation::new("G6", *t, format!("the closing time of {key} changed from {known} to {closes_at}")).of(key));
                }
            }
            _ => {}
        }
    }
    found.extend(overlaps(&windows));
    found.extend(outlived(facts, &windows));
    found
}

fn window_key(key: &Key) -> WindowKey<'_> {
    (&key.user, &key.id, &key.window)
}

fn overlaps(windows: &Windows<'_>) -> Vec<Violation> {
    let mut all: Vec<(&str, u64, &Window)> = windows.sessions.iter().map(|((user, _), (t, window))| (*user, *t, *window)).collect();
    all.sort_by_key(|(user, _, window)| (*user, window.opened_at, &window.id));
    let overlapping = all.windows(2).filter(|pair| pair[0].0 == pair[1].0 && pair[1].2.opened_at < pair[0].2.closes_at);
    let report = |pair: &[(&str, u64, &Window)]| {
        let text = format!("{} had overlapping session windows: {:?} and {:?}", pair[0].0, pair[0].2, pair[1].2);
        Violation::new("G6", pair[0].1.max(pair[1].1), text)
    };
    overlapping.map(report).collect()
}

/// Finds deliveries that were offered after their closing time or expired before it.
fn outlived(facts: &Facts<'_>, windows: &Windows<'_>) -> Vec<Violation> {
    let mut found = Vec::new();
    for delivery in &facts.keys {
        let key = delivery.key;
        let Some(closes_at) = windows.ends.get(&window_key(key)) else { continue };
        let mut seen_offers = HashSet::new();
        for entry in delivery.seen.iter().map(|position| &facts.entries[*position]) {
            let mut report = |text| found.push(Violation::new("G6", entry.t, text).of(key));
            match &entry.what {
                // A delivery that is on screen outlives its closing time. If the edge withdrew it after losing contact
                // with the owner, the same offer may be sent again.
                Event::Offer { session, offer, at, .. } if seen_offers.insert((session, offer)) && at >= closes_at => {
                    report(format!("{key} was offered to session {session} at ledger time {at}, but its window closed at {closes_at}"));
                }
                Event::Outcome { at: Some(at), reason: Some(reason), .. } if reason == "window_closed" && at < closes_at => {
                    report(format!("{key} expired at {at}, before its window closed at {closes_at}"));
                }
                _ => {}
            }
        }
    }
    found
}
