//! G10: after a withdrawal returns, no later hello is offered the delivery, and the response reports its final state.
//!
//! A publish during or after the withdrawal may create a new delivery of the same engagement in a later window. Such a
//! delivery is exempt unless it was observed before the withdrawal.

use crate::tools::history::Violation;
use crate::tools::history::facts::{Call, Facts, Name};
use crate::tools::history::order::Moment;
use crate::tools::history::record::{Entry, Event, is_settled};

#[must_use]
pub(crate) fn violations(facts: &Facts<'_>) -> Vec<Violation> {
    let mut found = Vec::new();
    for name in &facts.names {
        let withdrawals = name.calls.iter().map(|call| &facts.calls[*call]).filter(|call| call.publish.is_none());
        // Check the state in every response, but check offers only against the first, which is the strictest.
        let mut first = None;
        for call in withdrawals {
            let Some(answered) = call.answered.filter(|_| call.refused.is_none()) else { continue };
            found.extend(wrong_state(facts, name, answered));
            first = first.or(Some((call, answered)));
        }
        if let Some((call, answered)) = first {
            found.extend(offered_later(facts, name, call, facts.moment(answered)));
        }
    }
    found
}

fn offered_later(facts: &Facts<'_>, name: &Name<'_>, withdrawal: &Call<'_>, answered: Moment) -> Vec<Violation> {
    let began = facts.moment(withdrawal.place);
    // A publish during or after the withdrawal may have created a new delivery.
    let may_be_new = facts.publishes(name).any(|(call, _)| {
        let ended = call.answered.map(|position| facts.moment(position));
        call.is_unknown || ended.is_none_or(|ended| !facts.order.is_before(ended, began))
    });
    let mut found = Vec::new();
    for delivery in name.keys.iter().map(|key| &facts.keys[*key]) {
        let was_seen = delivery.seen.first().is_some_and(|position| facts.order.is_before(facts.moment(*position), began));
        if may_be_new && !was_seen {
            continue;
        }
        for position in &delivery.seen {
            let Entry { t, what: Event::Offer { session, .. }, .. } = &facts.entries[*position] else { continue };
            let Some(connection) = facts.connection(*session) else { continue };
            if facts.order.is_before(answered, facts.moment(connection.place)) {
                let text = format!("{} was offered to session {session}, whose hello came after it was withdrawn", delivery.key);
                found.push(Violation::new("G10", *t, text).of(delivery.key).on(*session));
            }
        }
    }
    found
}

/// Compares the state in the response with the outcome feed, if the withdrawal can refer to only one delivery.
fn wrong_state(facts: &Facts<'_>, name: &Name<'_>, answered: usize) -> Option<Violation> {
    let Entry { t, what: Event::Withdrawn { call, state, .. }, .. } = &facts.entries[answered] else { return None };
    let report = |text: String| Some(Violation::new("G10", *t, text));
    if !is_settled(state) {
        return report(format!("call {call} withdrew {}/{}, but the response reported the unsettled state {state}", name.user, name.id));
    }
    let [only] = name.keys.as_slice() else { return None };
    let delivery = &facts.keys[*only];
    let in_feed = delivery.seen.iter().find_map(|position| match &facts.entries[*position].what {
        Event::Outcome { state: Some(settled), .. } => Some(settled),
        _ => None,
    })?;
    if in_feed == state || !facts.is_delivery(delivery) {
        return None;
    }
    report(format!("call {call} withdrew {} and the response reported {state}, but the feed has {in_feed}", delivery.key))
        .map(|found| found.of(delivery.key))
}
