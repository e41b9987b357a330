//! The replay buffer is bounded. A user never has more than `buffer_max` unsettled deliveries for each of their IDs,
//! and a publish that was rejected with `buffer_full` has no effect.
//!
//! The outcome feed lists publishes and settlements in order per user. The resulting count is exact for user scope. For
//! device scope it is a lower bound, because a delivery counts only from its first outcome. A rejection is certain only
//! if no attempt to publish that engagement may have taken effect.

use std::collections::{HashMap, HashSet};

use crate::tools::history::Violation;
use crate::tools::history::facts::{Facts, Name};
use crate::tools::history::record::{Entry, Event, Key, Scope};

#[must_use]
pub(crate) fn violations(facts: &Facts<'_>) -> Vec<Violation> {
    let mut found = too_many(facts);
    found.extend(facts.names.iter().filter_map(|name| rejected_but_present(facts, name)));
    found
}

/// One user's buffer, reconstructed from the feed.
#[derive(Default)]
struct BufferedOfUser<'a> {
    /// Deliveries, and device-scoped engagements that no device has received yet.
    unsettled: HashSet<&'a Key>,
    cursors: HashSet<&'a str>,
    is_over: bool,
}

fn too_many(facts: &Facts<'_>) -> Vec<Violation> {
    let Some(max) = facts.run.buffer_max.and_then(|max| usize::try_from(max).ok()) else { return Vec::new() };
    let mut id_counts: HashMap<&str, usize> = HashMap::new();
    for entry in facts.entries {
        if let Event::Merge { user, .. } = &entry.what {
            *id_counts.entry(user).or_insert(1) += 1;
        }
    }
    let mut users: HashMap<&str, BufferedOfUser<'_>> = HashMap::new();
    let mut found = Vec::new();
    for Entry { t, what, .. } in facts.entries {
        let Event::Outcome { key, outcome, state, cursor, .. } = what else { continue };
        // Campaign deliveries do not count towards the limit, and a late answer reopens nothing.
        if facts.campaigns.contains_key(key.id.as_str()) || outcome == "late" {
            continue;
        }
        let held = users.entry(&key.user).or_default();
        if !held.cursors.insert(cursor) {
            continue;
        }
        if state.is_some() {
            held.unsettled.remove(key);
        } else if outcome == "published" || key.device.is_some() {
            held.unsettled.insert(key);
        }
        if key.device.is_some() {
            // The engagement no longer waits for a first device.
            held.unsettled.remove(&Key { device: None, ..key.clone() });
        }
        let max = max * id_counts.get(key.user.as_str()).copied().unwrap_or(1);
        if held.unsettled.len() > max && !held.is_over {
            held.is_over = true;
            let text = format!("{} has {} unsettled deliveries including {key}, above the limit of {max}", key.user, held.unsettled.len());
            found.push(Violation::new("buffer", *t, text).of(key));
        }
    }
    found
}

/// Finds an engagement that appears in the history although all its publishes were rejected.
fn rejected_but_present(facts: &Facts<'_>, name: &Name<'_>) -> Option<Violation> {
    let mut publishes = facts.publishes(name).peekable();
    publishes.peek()?;
    let is_refused = |is_unknown: bool, code: Option<&str>| !is_unknown && code == Some("buffer_full");
    if !publishes.all(|(call, _)| is_refused(call.is_unknown, call.refused)) {
        return None;
    }
    let delivery = &facts.keys[*name.keys.first()?];
    let position = delivery.seen.first()?;
    let Entry { t, what, .. } = &facts.entries[*position];
    let scope = if name.scope == Scope::Device { " (device scope)" } else { "" };
    let text = format!("{}/{}{scope} was rejected with buffer_full, but appears in an entry of kind {}", name.user, name.id, what.kind());
    Some(Violation::new("buffer", *t, text).of(delivery.key))
}
