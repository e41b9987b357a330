//! G1: a delivery is never offered again after a confirm has settled it.
//!
//! This covers connections with a later hello, connections that received the confirm, and any offer with a later ledger
//! time. In addition, at most one device receives a settling confirm with `yours` set.

use std::collections::{BTreeSet, HashMap};

use crate::tools::history::Violation;
use crate::tools::history::facts::{Delivery, Facts};
use crate::tools::history::order::Moment;
use crate::tools::history::record::{Entry, Event, Session, is_settled};

/// A summary of the confirms that settled a key.
#[derive(Default)]
struct Settled<'a> {
    /// When the first confirm was received.
    first: Option<Moment>,
    /// The earliest ledger time of any confirm.
    at: Option<u64>,
    /// The entry index of the first confirm on each connection.
    confirmed_at_position: HashMap<Session, usize>,
    /// The devices that received a confirm with `yours` set.
    winners: BTreeSet<&'a str>,
}

#[must_use]
pub(crate) fn violations(facts: &Facts<'_>) -> Vec<Violation> {
    facts.keys.iter().flat_map(|delivery| of_key(facts, delivery)).collect()
}

fn of_key(facts: &Facts<'_>, delivery: &Delivery<'_>) -> Vec<Violation> {
    let mut settled = Settled::default();
    let mut found = Vec::new();
    for position in &delivery.seen {
        let Entry { t, what, .. } = &facts.entries[*position];
        let Event::Confirm { session, state, yours, at, reference, .. } = what else { continue };
        let Some(connection) = facts.connection(*session).filter(|_| is_settled(state)) else { continue };
        settled.first.get_or_insert(facts.moment(*position));
        settled.at = Some(settled.at.map_or(*at, |earlier| earlier.min(*at)));
        // The response to a POST may overtake an earlier message on the stream.
        if !connection.is_posted(*reference) {
            settled.confirmed_at_position.entry(*session).or_insert(*position);
        }
        if *yours && settled.winners.insert(connection.device) && settled.winners.len() > 1 {
            let text = format!("{} was settled by each of {:?}", delivery.key, settled.winners);
            found.push(Violation::new("one winner", *t, text).of(delivery.key));
        }
    }
    if settled.first.is_some() {
        let offers = delivery.seen.iter().filter_map(|position| offered(facts, delivery, *position, &settled));
        found.extend(offers);
    }
    found
}

fn offered(facts: &Facts<'_>, delivery: &Delivery<'_>, position: usize, settled: &Settled<'_>) -> Option<Violation> {
    let Entry { t, what: Event::Offer { session, at, .. }, .. } = &facts.entries[position] else { return None };
    let hello = facts.moment(facts.connection(*session)?.place);
    let why = if settled.first.is_some_and(|first| facts.order.is_before(first, hello)) {
        "whose hello came after the confirm".to_owned()
    } else if settled.confirmed_at_position.get(session).is_some_and(|confirmed_at_position| *confirmed_at_position < position) {
        "which had already received the confirm".to_owned()
    } else if settled.at.is_some_and(|settled| settled < *at) {
        format!("at ledger time {at}, after the confirm at {:?}", settled.at)
    } else {
        return None;
    };
    let text = format!("{} was offered to session {session}, {why}", delivery.key);
    Some(Violation::new("G1", *t, text).of(delivery.key).on(*session))
}
