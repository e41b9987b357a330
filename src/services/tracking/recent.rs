//! Remembers the most recent event names of this node, whether or not a campaign names them. Anyone can send a
//! visitor's event, so those names get only the slots that users leave free.

use std::collections::BTreeMap;
use std::sync::{Mutex, PoisonError};

use crate::interfaces::events::EventNames;
use crate::util::clock;

const NAMES_MAX: usize = 1_000;

/// The names that this node has received.
pub(crate) struct RecentNames(Mutex<Names>);

#[derive(Default)]
struct Names {
    /// The rank of each name, and the time of its last event.
    by_name: BTreeMap<String, (Rank, u64)>,
    event_count: u64,
    since: u64,
}

/// The names with the lowest ranks are dropped first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Rank {
    is_from_user: bool,
    event_number: u64,
}

impl RecentNames {
    pub(super) fn new() -> RecentNames {
        RecentNames(Mutex::new(Names { since: clock::cluster_ms(), ..Names::default() }))
    }

    pub(crate) fn record(&self, name: &str) {
        self.record_from(name, true);
    }

    pub(super) fn record_from(&self, name: &str, is_from_user: bool) {
        let mut names = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        names.event_count += 1;
        let (rank, at) = (Rank { is_from_user, event_number: names.event_count }, clock::cluster_ms());
        match names.by_name.get_mut(name) {
            Some(known) => *known = (rank.max(known.0), at),
            None => drop(names.by_name.insert(name.to_owned(), (rank, at))),
        }
        // Trimming in batches keeps the cost per event constant.
        if names.by_name.len() >= 2 * NAMES_MAX {
            names.trim();
        }
    }

    pub(crate) fn list(&self) -> EventNames {
        let mut names = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        names.trim();
        EventNames { last_at: names.by_name.iter().map(|(name, (_, at))| (name.clone(), *at)).collect(), since: names.since }
    }
}

impl Names {
    fn trim(&mut self) {
        let Some(index) = self.by_name.len().checked_sub(NAMES_MAX + 1) else { return };
        let mut all: Vec<(Rank, u64)> = self.by_name.values().copied().collect();
        let (highest_removed, _) = *all.select_nth_unstable(index).1;
        self.by_name.retain(|_, (rank, _)| *rank > highest_removed);
        self.since = all[..=index].iter().map(|(_, at)| *at).fold(self.since, u64::max);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn most_recent_names_are_kept() {
        let names = RecentNames::new();
        for number in 0..2_500 {
            names.record(&format!("event-{number}"));
            names.record("frequent");
        }
        let kept = names.list().last_at;
        assert_eq!(kept.len(), NAMES_MAX);
        assert_eq!(["frequent", "event-1501", "event-1500"].map(|name| kept.contains_key(name)), [true, true, false]);
    }

    #[test]
    fn visitors_never_displace_a_users_name() {
        let names = RecentNames::new();
        names.record("checkout");
        names.record_from("checkout", false);
        (0..2_500).for_each(|number| names.record_from(&format!("event-{number}"), false));
        let kept = names.list().last_at;
        assert_eq!((kept.len(), ["checkout", "event-2499"].map(|name| kept.contains_key(name))), (NAMES_MAX, [true, true]));
    }
}
