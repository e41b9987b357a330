//! Remembers the most recent event names of this node, whether or not a campaign names them.

use std::collections::BTreeMap;
use std::sync::{Mutex, PoisonError};

use crate::interfaces::events::EventNames;
use crate::util::clock;

const NAMES_MAX: usize = 1_000;

/// The names that this node has received.
pub(crate) struct RecentNames(Mutex<Names>);

#[derive(Default)]
struct Names {
    /// The number and time of each name's last event.
    by_name: BTreeMap<String, (u64, u64)>,
    event_count: u64,
    since: u64,
}

impl RecentNames {
    pub(super) fn new() -> RecentNames {
        RecentNames(Mutex::new(Names { since: clock::cluster_ms(), ..Names::default() }))
    }

    pub(crate) fn record(&self, name: &str) {
        let mut names = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        names.event_count += 1;
        let last = (names.event_count, clock::cluster_ms());
        match names.by_name.get_mut(name) {
            Some(known) => *known = last,
            None => drop(names.by_name.insert(name.to_owned(), last)),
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
        let mut all: Vec<(u64, u64)> = self.by_name.values().copied().collect();
        let (newest_removed, at) = *all.select_nth_unstable(index).1;
        self.by_name.retain(|_, (number, _)| *number > newest_removed);
        self.since = self.since.max(at);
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
}
