//! A webhook receives, at least once, every outcome of deliveries that were published after it was created. For each
//! user, the first arrivals are in feed order.

use std::collections::HashMap;

use crate::history::Violation;
use crate::history::facts::{Call, Delivery, Facts};
use crate::history::order::Moment;
use crate::history::record::Event;

/// The webhook's progress through one user's outcomes.
#[derive(Default)]
struct Arrivals {
    /// Whether all further outcomes must arrive.
    is_due: bool,
    last: usize,
}

#[must_use]
pub fn violations(facts: &Facts<'_>) -> Vec<Violation> {
    let mut found = Vec::new();
    if !facts.has_end {
        return found;
    }
    for (place, entry) in facts.entries.iter().enumerate() {
        if let Event::Hooked { hook } = &entry.what {
            found.extend(violations_of(facts, hook, facts.moment(place)));
        }
    }
    found
}

fn violations_of(facts: &Facts<'_>, hook: &str, made: Moment) -> Vec<Violation> {
    let first = first_arrivals(facts, hook);
    let (mut users, mut found) = (HashMap::<&str, Arrivals>::new(), Vec::new());
    for entry in facts.entries {
        let Event::Outcome { key, outcome, cursor, .. } = &entry.what else { continue };
        let of_user = users.entry(key.user.as_str()).or_default();
        of_user.is_due |= facts.delivery(key).is_some_and(|delivery| is_newer(facts, delivery, made));
        let mut say = |text| found.push(Violation::new("webhook", facts.last, text).of(key));
        match first.get(name_of(cursor)) {
            None if of_user.is_due => say(format!("webhook {hook} never received the {outcome} outcome of {key}")),
            None => {}
            Some(arrived) if *arrived < of_user.last => say(format!("webhook {hook} received the {outcome} outcome of {key} out of order")),
            Some(arrived) => of_user.last = *arrived,
        }
    }
    found
}

/// Returns the entry index at which each outcome first arrived.
fn first_arrivals<'a>(facts: &Facts<'a>, of: &str) -> HashMap<&'a str, usize> {
    let mut first = HashMap::new();
    for (place, entry) in facts.entries.iter().enumerate() {
        if let Event::Received { hook, cursor } = &entry.what
            && hook == of
        {
            first.entry(name_of(cursor)).or_insert(place);
        }
    }
    first
}

/// Returns whether a delivery was definitely created after the webhook. A delivery that came from a merged ID was
/// created earlier, and publishing it again creates nothing.
fn is_newer(facts: &Facts<'_>, delivery: &Delivery<'_>, made: Moment) -> bool {
    let calls = || facts.names[delivery.name].calls.iter().map(|call| &facts.calls[*call]);
    let is_maker = |call: &Call<'_>| {
        let answer = call.answered.map(|place| &facts.entries[place].what);
        call.is_unknown || matches!(answer, None | Some(Event::Published { status: 201, .. }))
    };
    calls().any(is_maker) && calls().all(|call| facts.order.is_before(made, facts.moment(call.place)))
}

/// Returns the part of a cursor before the dot, which identifies the outcome.
fn name_of(cursor: &str) -> &str {
    cursor.split_once('.').map_or(cursor, |(name, _)| name)
}
