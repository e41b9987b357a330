//! A webhook receives, at least once, every outcome of deliveries that were published after it was created. For each
//! user, the first arrivals are in feed order.

use std::collections::HashMap;

use crate::tools::history::Violation;
use crate::tools::history::facts::{Call, Delivery, Facts};
use crate::tools::history::order::Moment;
use crate::tools::history::record::Event;

/// The webhook's progress through one user's outcomes.
#[derive(Default)]
struct Arrivals {
    /// Whether all further outcomes must arrive.
    is_due: bool,
    last: usize,
}

#[must_use]
pub(crate) fn violations(facts: &Facts<'_>) -> Vec<Violation> {
    let mut found = Vec::new();
    if !facts.has_end {
        return found;
    }
    for (position, entry) in facts.entries.iter().enumerate() {
        if let Event::Hooked { hook } = &entry.what {
            found.extend(violations_of(facts, hook, facts.moment(position)));
        }
    }
    found
}

fn violations_of(facts: &Facts<'_>, hook: &str, created: Moment) -> Vec<Violation> {
    let first = first_arrivals(facts, hook);
    let (mut users, mut found) = (HashMap::<&str, Arrivals>::new(), Vec::new());
    for entry in facts.entries {
        let Event::Outcome { key, outcome, cursor, .. } = &entry.what else { continue };
        let of_user = users.entry(key.user.as_str()).or_default();
        of_user.is_due |= facts.delivery(key).is_some_and(|delivery| is_newer(facts, delivery, created));
        let mut report = |text| found.push(Violation::new("webhook", facts.last, text).of(key));
        match first.get(name_of(cursor)) {
            None if of_user.is_due => report(format!("webhook {hook} never received the {outcome} outcome of {key}")),
            None => {}
            Some(arrived) if *arrived < of_user.last => {
                report(format!("webhook {hook} received the {outcome} outcome of {key} out of order"))
            }
            Some(arrived) => of_user.last = *arrived,
        }
    }
    found
}

/// Returns the entry index at which each outcome first arrived.
fn first_arrivals<'a>(facts: &Facts<'a>, of: &str) -> HashMap<&'a str, usize> {
    let mut first = HashMap::new();
    for (position, entry) in facts.entries.iter().enumerate() {
        if let Event::Received { hook, cursor } = &entry.what
            && hook == of
        {
            first.entry(name_of(cursor)).or_insert(position);
        }
    }
    first
}

/// Returns whether a delivery was definitely created after the webhook. A delivery that came from a merged ID was
/// created earlier, and publishing it again creates nothing.
fn is_newer(facts: &Facts<'_>, delivery: &Delivery<'_>, created: Moment) -> bool {
    let calls = || facts.names[delivery.name].calls.iter().map(|call| &facts.calls[*call]);
    let may_have_created = |call: &Call<'_>| {
        let response = call.answered.map(|position| &facts.entries[position].what);
        call.is_unknown || matches!(response, None | Some(Event::Published { status: 201, .. }))
    };
    calls().any(may_have_created) && calls().all(|call| facts.order.is_before(created, facts.moment(call.place)))
}

/// Returns the part of a cursor before the dot, which identifies the outcome.
fn name_of(cursor: &str) -> &str {
    cursor.split_once('.').map_or(cursor, |(name, _)| name)
}
