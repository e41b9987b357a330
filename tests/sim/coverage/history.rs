//! Derives coverage counters from the history.

use std::collections::{BTreeMap, BTreeSet};

use engage::tools::history::record::{Entry, Event, Key, Leave, Session, Window, is_settled};

use super::{Counts, accumulate};

/// Adds the paths that occur in `entries` to `counts`.
pub fn count(entries: &[Entry], counts: &mut Counts) {
    let mut tracker = Tracker::new(counts);
    entries.iter().for_each(|entry| tracker.observe(entry));
    let outage_ms = tracker.outage_us / 1_000;
    accumulate(counts, "outage_max_ms", outage_ms);
}

struct Tracker<'a> {
    counts: &'a mut Counts,
    users: BTreeMap<Session, String>,
    /// Each user's current window ID and earlier window IDs.
    windows: BTreeMap<String, (String, BTreeSet<String>)>,
    /// The session on which each ack was last sent.
    acked: BTreeMap<(Key, Option<u64>), Session>,
    dismissed: BTreeSet<Key>,
    snoozed: BTreeSet<Key>,
    offered: BTreeMap<Key, Session>,
    lost: BTreeSet<Session>,
    unanswered: BTreeSet<u64>,
    /// The time of the first publish attempt since the last response.
    waiting_since_us: Option<u64>,
    outage_us: u64,
}

impl<'a> Tracker<'a> {
    fn new(counts: &'a mut Counts) -> Tracker<'a> {
        Tracker {
            counts,
            users: BTreeMap::new(),
            windows: BTreeMap::new(),
            acked: BTreeMap::new(),
            dismissed: BTreeSet::new(),
            snoozed: BTreeSet::new(),
            offered: BTreeMap::new(),
            lost: BTreeSet::new(),
            unanswered: BTreeSet::new(),
            waiting_since_us: None,
            outage_us: 0,
        }
    }

    fn observe(&mut self, entry: &Entry) {
        self.track_outage(entry);
        match &entry.what {
            Event::Publish(_) | Event::Published { .. } | Event::Refused { .. } | Event::Unanswered { .. } | Event::GaveUp { .. } => {
                self.observe_publisher(&entry.what);
            }
            Event::Hello { session, user, open, .. } => {
                self.users.insert(*session, user.clone());
                self.count_if(!open.is_empty(), "hello_with_open");
            }
            Event::Welcome { session, window: Some(window) } => self.observe_window(*session, window),
            Event::Window { session, window } => {
                self.count("window_told");
                self.observe_window(*session, window);
            }
            Event::Offer { session, key, offer, step, .. } => {
                let previous = self.offered.insert(key.clone(), *session);
                self.count_if(*offer > 1, "offered_again");
                self.count_if(*step > 1, "resumed");
                self.count_if(previous.is_some_and(|previous| previous != *session), "offered_elsewhere");
                let was_snoozed = self.snoozed.remove(key);
                self.count_if(was_snoozed, "snooze_over");
            }
            Event::Withdraw { reason, .. } => self.count(&format!("withdraw_{reason}")),
            Event::Ack { session, key, step, reference, .. } => self.observe_ack(*session, (key, *step), *reference),
            Event::Confirm { key, state, yours, .. } => self.observe_confirm(key, state, *yours),
            Event::Error { code, .. } => self.count(&format!("error_{code}")),
            Event::End { session, leave: Leave::Lost } | Event::Ended { session, code: None } => {
                self.lost.insert(*session);
                self.count("lost_without_close");
            }
            Event::Ended { code: Some(code), .. } => self.count(&format!("closed_{code}")),
            Event::Response { state, late, .. } => {
                self.count("response_checked");
                if *late {
                    self.count("response_late");
                }
                self.count(&format!("response_{state}"));
            }
            Event::Requested { result, .. } => self.count(&format!("request_{result}")),
            Event::ResponseDeleted { .. } => self.count("response_deleted"),
            Event::Erased { .. } => self.count("user_erased"),
            Event::Outcome { outcome, reason, .. } => {
                let reason = reason.as_ref().map(|reason| format!("_{reason}")).unwrap_or_default();
                self.count(&format!("outcome_{outcome}{reason}"));
            }
            _ => {}
        }
    }

    fn observe_publisher(&mut self, what: &Event) {
        match what {
            Event::Published { call, status, key, state, .. } => {
                self.count(&format!("published_{status}"));
                self.count_if(*status == 200 && self.unanswered.contains(call), "duplicate_after_unknown");
                self.count_if(*status == 200 && state.as_deref().is_some_and(is_settled), "duplicate_of_settled");
                let is_old = |key: &Key| self.windows.get(&key.user).is_some_and(|(_, old)| old.contains(&key.window));
                let is_carried = *status == 200 && key.as_ref().is_some_and(is_old);
                self.count_if(is_carried, "carry_blocked");
            }
            Event::Refused { code, .. } => self.count(&format!("refused_{code}")),
            Event::Unanswered { call, .. } => {
                self.unanswered.insert(*call);
                self.count("call_unanswered");
            }
            Event::GaveUp { .. } => self.count("call_given_up"),
            _ => {}
        }
    }

    fn observe_ack(&mut self, session: Session, (key, step): (&Key, Option<u64>), reference: Option<i64>) {
        let previous = self.acked.insert((key.clone(), step), session);
        if step.is_none() {
            self.dismissed.insert(key.clone());
        }
        self.count_if(reference.is_none(), "ack_in_hello");
        self.count_if(reference.is_none() && previous.is_some_and(|previous| self.lost.contains(&previous)), "ack_again_after_loss");
    }

    fn observe_confirm(&mut self, key: &Key, state: &str, yours: bool) {
        self.count(&format!("confirm_{state}"));
        self.count_if(is_settled(state) && !yours, "confirm_of_another");
        if !is_settled(state) && self.dismissed.remove(key) {
            self.snoozed.insert(key.clone());
            self.count("snoozed");
        }
    }

    fn observe_window(&mut self, session: Session, window: &Window) {
        let Some(user) = self.users.get(&session) else { return };
        let (current, old) = self.windows.entry(user.clone()).or_default();
        if *current != window.id {
            let previous = std::mem::replace(current, window.id.clone());
            let is_first = previous.is_empty();
            old.insert(previous);
            self.count_if(!is_first, "window_rollover");
        }
    }

    /// Tracks the longest outage: the time from a publish attempt to the next `Published` entry.
    fn track_outage(&mut self, entry: &Entry) {
        match &entry.what {
            Event::Publish(_) | Event::Unanswered { .. } => {
                let since = *self.waiting_since_us.get_or_insert(entry.t);
                self.outage_us = self.outage_us.max(entry.t - since);
            }
            Event::Published { .. } => {
                if let Some(since) = self.waiting_since_us.take() {
                    self.outage_us = self.outage_us.max(entry.t - since);
                }
            }
            _ => {}
        }
    }

    fn count(&mut self, name: &str) {
        accumulate(self.counts, name, 1);
    }

    fn count_if(&mut self, has_happened: bool, name: &str) {
        accumulate(self.counts, name, u64::from(has_happened));
    }
}
