//! G4: an offer resumes after the highest confirmed step, with that step's data. Steps never decrease, and a settled
//! state never changes.

use std::collections::{BTreeMap, HashMap, HashSet};

use serde_json::Value;

use crate::tools::history::Violation;
use crate::tools::history::facts::{Delivery, Facts};
use crate::tools::history::order::Highest;
use crate::tools::history::record::{Event, Session, is_settled};

/// The progress observed for one key so far.
#[derive(Default)]
struct KeyProgress<'a> {
    /// The highest confirmed step at each moment.
    confirmed: Highest,
    /// The highest step confirmed on each connection.
    confirmed_on: HashMap<Session, u64>,
    /// The highest confirmed step at each ledger time.
    confirmed_at: BTreeMap<u64, u64>,
    /// The earliest ledger time of a settling confirm, and the settled state.
    settled: Option<(u64, &'a str)>,
    /// The highest step that any device ever acked.
    acked: u64,
    /// The data sent with acks of each step.
    data: BTreeMap<u64, HashSet<&'a Value>>,
    /// The data sent with dismisses. A snoozed delivery resumes with it at any step.
    dismiss_data: HashSet<&'a Value>,
    /// The highest offered step at each ledger time.
    offered_at: BTreeMap<u64, u64>,
    /// The connections that received an offer.
    offered_to: HashSet<Session>,
}

#[must_use]
pub(crate) fn violations(facts: &Facts<'_>) -> Vec<Violation> {
    let mut found = Vec::new();
    for delivery in &facts.keys {
        let mut checker = KeyChecker { facts, delivery, known: KeyProgress::default(), found: &mut found };
        // Across processes, an ack that is recorded after an offer may have happened before it.
        if facts.order.is_loose() {
            delivery.seen.iter().for_each(|position| checker.acked(*position));
        }
        for position in &delivery.seen {
            match &facts.entries[*position].what {
                Event::Ack { .. } => checker.acked(*position),
                Event::Offer { .. } => checker.offered(*position),
                Event::Confirm { .. } => checker.confirmed(*position),
                _ => {}
            }
        }
    }
    found
}

struct KeyChecker<'f, 'a> {
    facts: &'f Facts<'a>,
    delivery: &'f Delivery<'a>,
    known: KeyProgress<'a>,
    found: &'f mut Vec<Violation>,
}

impl KeyChecker<'_, '_> {
    fn report(&mut self, rule: &'static str, position: usize, text: String) {
        self.found.push(Violation::new(rule, self.facts.entries[position].t, text).of(self.delivery.key));
    }

    fn acked(&mut self, position: usize) {
        match &self.facts.entries[position].what {
            Event::Ack { step: Some(step), data, .. } => {
                self.known.acked = self.known.acked.max(*step);
                self.known.data.entry(*step).or_default().insert(data);
            }
            Event::Ack { step: None, data, .. } if !data.is_null() => {
                self.known.dismiss_data.insert(data);
            }
            _ => {}
        }
    }

    fn offered(&mut self, position: usize) {
        let Event::Offer { session, step, at, data, .. } = &self.facts.entries[position].what else { return };
        let Some(connection) = self.facts.connection(*session) else { return };
        let (key, known) = (self.delivery.key, &mut self.known);
        let before_hello = known.confirmed.before(self.facts.order, self.facts.moment(connection.place)).unwrap_or(0);
        let confirmed = before_hello.max(known.confirmed_on.get(session).copied().unwrap_or(0));
        let acked = known.acked;
        let is_first = known.offered_to.insert(*session);
        let is_theirs = match known.data.get(&step.saturating_sub(1)) {
            _ if known.dismiss_data.contains(data) => true,
            Some(sent) if *step > 1 => sent.contains(data),
            _ => *step > 1 || data.is_null() || known.data.contains_key(&0),
        };
        let earlier = known.offered_at.range(..at).next_back().map_or(1, |(_, step)| *step);
        known.offered_at.entry(*at).and_modify(|highest| *highest = (*step).max(*highest)).or_insert(earlier.max(*step));
        if is_first && (*step <= confirmed || *step > acked.saturating_add(1)) {
            self.report(
                "G4",
                position,
                format!("{key} resumed at step {step} in session {session}, but step {confirmed} was confirmed and step {acked} acked"),
            );
        }
        if !is_theirs {
            self.report(
                "G4",
                position,
                format!("{key} was offered at step {step} with data that no client sent for the previous step: {data}"),
            );
        }
        if *step < earlier {
            self.report("step fell", position, format!("{key} was offered at step {earlier}, later at step {step}"));
        }
    }

    fn confirmed(&mut self, position: usize) {
        let facts = self.facts;
        let Event::Confirm { session, step, state, at, reference, .. } = &facts.entries[position].what else { return };
        let (key, known) = (self.delivery.key, &mut self.known);
        // Confirms on different connections may arrive out of order, so compare their ledger times.
        let earlier = known.confirmed_at.range(..at).next_back().map_or(0, |(_, step)| *step);
        known.confirmed_at.entry(*at).and_modify(|highest| *highest = (*step).max(*highest)).or_insert(earlier.max(*step));
        known.confirmed.push(facts.moment(position), *step);
        // The response to a POST may overtake an earlier message on the stream.
        if facts.connection(*session).is_some_and(|connection| !connection.is_posted(*reference)) {
            let on_session = known.confirmed_on.entry(*session).or_default();
            *on_session = (*on_session).max(*step);
        }
        let settled = known.settled;
        if is_settled(state) {
            known.settled = Some(settled.map_or((*at, state), |(earlier, word)| (earlier.min(*at), word)));
        }
        if *step < earlier {
            self.report("step fell", position, format!("{key} was confirmed at step {earlier}, then at step {step} at ledger time {at}"));
        }
        match settled {
            Some((since, _)) if !is_settled(state) && since < *at => {
                self.report("unsettled", position, format!("{key} is {state} at ledger time {at}, but settled at {since}"));
            }
            Some((_, word)) if is_settled(state) && word != state => {
                self.report("unsettled", position, format!("{key} changed from {word} to {state}"));
            }
            _ => {}
        }
    }
}
