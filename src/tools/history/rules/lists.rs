//! Once a user's removal from a campaign's list has returned, no later `hello` is offered the campaign.
//!
//! The user can still finish a delivery that they have seen or requested. An offer to a connection that was already
//! open may have been in flight.

use std::collections::HashMap;

use super::requests::has_requested;
use crate::tools::history::Violation;
use crate::tools::history::facts::Facts;
use crate::tools::history::order::Moment;
use crate::tools::history::record::{Entry, Event};

#[must_use]
pub(crate) fn violations(facts: &Facts<'_>) -> Vec<Violation> {
    let mut removals: HashMap<(&str, &str), Moment> = HashMap::new();
    let mut found = Vec::new();
    for (position, Entry { t, what, .. }) in facts.entries.iter().enumerate() {
        match what {
            Event::Unlisted { campaign, user } => {
                removals.entry((user.as_str(), campaign.as_str())).or_insert(facts.moment(position));
            }
            Event::Offer { session, key, .. } => {
                let Some(&removed) = removals.get(&(key.user.as_str(), key.id.as_str())) else { continue };
                let (Some(connection), Some(delivery)) = (facts.connection(*session), facts.delivery(key)) else { continue };
                let is_exempt = facts.may_be_acked(delivery, position) || has_requested(facts, connection, &key.id, position);
                if !is_exempt && facts.order.is_before(removed, facts.moment(connection.place)) {
                    let text = format!("{key} was offered to session {session}, but its user had been removed from the list");
                    found.push(Violation::new("list", *t, text).of(key).on(*session));
                }
            }
            _ => {}
        }
    }
    found
}
