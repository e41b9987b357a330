//! Rewrites merged user IDs to their final ID throughout a history, so that the rules hold per user across a merge.

use std::collections::HashMap;

use crate::history::record::{Entry, Event, Publish};

/// Returns the entries with final user IDs, or `None` if the history has no merges.
#[must_use]
pub fn as_one(entries: &[Entry]) -> Option<Vec<Entry>> {
    let merges = entries.iter().filter_map(|entry| match &entry.what {
        Event::Merge { user, from } if user != from => Some((from.as_str(), user.as_str())),
        _ => None,
    });
    let later: HashMap<&str, &str> = merges.collect();
    if later.is_empty() {
        return None;
    }
    let last = |user: &str| {
        let mut now = user;
        // A chain is at most as long as the number of merges.
        for _ in 0..later.len() {
            now = later.get(now).copied().unwrap_or(now);
        }
        now.to_owned()
    };
    let renamed = |entry: &Entry| {
        let mut entry = entry.clone();
        users(&mut entry.what).into_iter().for_each(|user| *user = last(user));
        entry
    };
    Some(entries.iter().map(renamed).collect())
}

/// Returns the user IDs in an entry.
fn users(what: &mut Event) -> Vec<&mut String> {
    match what {
        Event::Publish(Publish { user, .. }) | Event::TakeBack { user, .. } | Event::TakenBack { user, .. } | Event::Merge { user, .. } => {
            vec![user]
        }
        Event::Hello { user, open, .. } => std::iter::once(user).chain(open.iter_mut().map(|key| &mut key.user)).collect(),
        Event::Published { key, .. } => key.iter_mut().map(|key| &mut key.user).collect(),
        Event::Offer { key, .. }
        | Event::Withdraw { key, .. }
        | Event::Ack { key, .. }
        | Event::Confirm { key, .. }
        | Event::Outcome { key, .. }
        | Event::Last { key, .. } => vec![&mut key.user],
        _ => Vec::new(),
    }
}
