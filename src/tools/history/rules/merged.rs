//! Rewrites merged user IDs to their final ID throughout a history, so that the rules hold per user across a merge.

use std::collections::HashMap;

use crate::tools::history::record::{Entry, Event, Publish};

/// Maps each ID that takes part in a merge to the user's final ID.
pub(crate) struct FinalIds<'a>(HashMap<&'a str, &'a str>);

impl<'a> FinalIds<'a> {
    pub fn new(entries: &'a [Entry]) -> FinalIds<'a> {
        let merges = entries.iter().filter_map(|entry| match &entry.what {
            Event::Merge { user, from } if user != from => Some((from.as_str(), user.as_str())),
            _ => None,
        });
        let later: HashMap<&str, &str> = merges.collect();
        // A chain is at most as long as the number of merges.
        let last = |id: &'a str| std::iter::successors(Some(id), |id| later.get(id).copied()).take(later.len() + 1).last().unwrap_or(id);
        FinalIds(later.iter().flat_map(|(from, user)| [*from, *user]).map(|id| (id, last(id))).collect())
    }

    /// Returns the final ID of a user.
    pub fn of<'s>(&self, id: &'s str) -> &'s str
    where
        'a: 's,
    {
        self.0.get(id).copied().unwrap_or(id)
    }

    /// Returns whether the ID is the source or the target of a merge.
    pub fn is_merged(&self, id: &str) -> bool {
        self.0.contains_key(id)
    }
}

/// Returns the entries with final user IDs, or `None` if the history has no merges.
#[must_use]
pub(crate) fn with_final_ids(entries: &[Entry]) -> Option<Vec<Entry>> {
    let ids = FinalIds::new(entries);
    if ids.0.is_empty() {
        return None;
    }
    let renamed = |entry: &Entry| {
        let mut entry = entry.clone();
        users(&mut entry.what).into_iter().for_each(|user| *user = ids.of(user).to_owned());
        entry
    };
    Some(entries.iter().map(renamed).collect())
}

/// Returns the user IDs in an entry.
fn users(what: &mut Event) -> Vec<&mut String> {
    match what {
        Event::Publish(Publish { user, .. }) | Event::TakeBack { user, .. } | Event::Withdrawn { user, .. } | Event::Merge { user, .. } => {
            vec![user]
        }
        Event::Track { user, .. } | Event::Tracked { user, .. } | Event::Variant { user, .. } => vec![user],
        Event::Hello { user, open, .. } => std::iter::once(user).chain(open.iter_mut().map(|key| &mut key.user)).collect(),
        Event::Published { key, .. } => key.iter_mut().map(|key| &mut key.user).collect(),
        Event::Offer { key, .. }
        | Event::Withdraw { key, .. }
        | Event::Ack { key, .. }
        | Event::Confirm { key, .. }
        | Event::Outcome { key, .. }
        | Event::Response { key, .. }
        | Event::Last { key, .. } => vec![&mut key.user],
        _ => Vec::new(),
    }
}
