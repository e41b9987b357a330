//! Token tags belong to a device.
//!
//! - A campaign that tests tags is offered only to a device whose own tags match, unless the user may have begun it.
//! - A response has the tags of a device that answered.
//!
//! A renewal has no response. The previous tags therefore stay possible for [`RENEWAL_US`], and around any fault.
//! Requests do not follow these rules, so campaigns that users can request are not checked.

use std::collections::{HashMap, HashSet};

use super::merged::FinalIds;
use crate::tools::history::Violation;
use crate::tools::history::connection::Connection;
use crate::tools::history::facts::{Delivery, Facts};
use crate::tools::history::record::{Entry, Event, Session, Tags};

const RULE: &str = "tags";
/// Earlier rule versions apply the newest token's tags to all devices.
const RULE_VERSION: u16 = 14;
/// The longest time from a renewal until the last offer for the previous tags arrives, without faults.
const RENEWAL_US: u64 = 3_000_000;
/// How long the effects of a fault may outlast it.
const RECOVERY_US: u64 = 5_000_000;

/// A token that a connection has sent.
struct Token<'a> {
    t: u64,
    position: usize,
    tags: &'a Tags,
}

struct Checker<'f, 'a> {
    facts: &'f Facts<'a>,
    /// The required tags, by campaign ID.
    audiences: HashMap<&'a str, &'a Tags>,
    /// In the order in which they were sent.
    tokens: HashMap<Session, Vec<Token<'a>>>,
}

/// Checks all offers and responses. `facts` must have the user IDs as recorded.
#[must_use]
pub(crate) fn violations(facts: &Facts<'_>) -> Vec<Violation> {
    if facts.rule_version < RULE_VERSION {
        return Vec::new();
    }
    let mut checker = Checker { facts, audiences: HashMap::new(), tokens: HashMap::new() };
    for (position, Entry { t, what, .. }) in facts.entries.iter().enumerate() {
        match what {
            Event::Audience { campaign, tags } => {
                checker.audiences.insert(campaign.as_str(), tags);
            }
            Event::Tags { session, tags } => checker.tokens.entry(*session).or_default().push(Token { t: *t, position, tags }),
            _ => {}
        }
    }
    // A merge can bring answers that were recorded under another key.
    let ids = FinalIds::new(facts.entries);
    let merged_names = facts.names.iter().filter(|name| ids.of(name.user) != name.user);
    let merged: HashSet<(&str, &str)> = merged_names.map(|name| (ids.of(name.user), name.id)).collect();
    let mut found = Vec::new();
    for delivery in &facts.keys {
        let id = delivery.key.id.as_str();
        if facts.requestable.contains_key(id) || merged.contains(&(ids.of(&delivery.key.user), id)) {
            continue;
        }
        for &position in &delivery.seen {
            found.extend(checker.offer_to_other_tags(delivery, position));
            found.extend(checker.response_with_other_tags(delivery, position));
        }
    }
    found
}

fn contains(tags: &Tags, part: &Tags) -> bool {
    part.iter().all(|(name, value)| tags.get(name) == Some(value))
}

impl Checker<'_, '_> {
    fn offer_to_other_tags(&self, delivery: &Delivery<'_>, position: usize) -> Option<Violation> {
        let Entry { t, what: Event::Offer { session, key, .. }, .. } = &self.facts.entries[position] else { return None };
        let required = self.audiences.get(key.id.as_str())?;
        let tokens = self.tokens.get(session)?;
        let sent = &tokens[..tokens.partition_point(|token| token.position < position)];
        let last_match = sent.iter().rposition(|token| contains(token.tags, required));
        let may_match = last_match.is_some_and(|index| sent.get(index + 1).is_none_or(|renewal| self.may_be_in_flight(renewal, *t)));
        if may_match || self.facts.may_be_acked(delivery, position) {
            return None;
        }
        let text = format!("{key} was offered to session {session}, whose tags do not match");
        Some(Violation::new(RULE, *t, text).of(key).on(*session))
    }

    fn may_be_in_flight(&self, renewal: &Token<'_>, t: u64) -> bool {
        let since = t.saturating_sub(RENEWAL_US);
        renewal.t >= since || self.facts.faults.disturbs_any_node((since, t), RECOVERY_US)
    }

    fn response_with_other_tags(&self, delivery: &Delivery<'_>, position: usize) -> Option<Violation> {
        let Entry { t, what: Event::Response { key, attributes: Some(attributes), .. }, .. } = &self.facts.entries[position] else {
            return None;
        };
        let mut answering = delivery.seen.iter().filter_map(|position| self.answering_connection(*position)).peekable();
        // G11 reports a response that no device has sent.
        answering.peek()?;
        if answering.any(|connection| self.may_have_tags(connection, attributes)) {
            return None;
        }
        let text = format!("the response of {key} has the tags of no device that answered: {attributes:?}");
        Some(Violation::new(RULE, *t, text).of(key))
    }

    fn answering_connection(&self, position: usize) -> Option<&Connection<'_>> {
        let Event::Ack { session, step, data, .. } = &self.facts.entries[position].what else { return None };
        let is_answer = !data.is_null() || step.is_some_and(|step| step > 0);
        self.facts.connection(*session).filter(|_| is_answer)
    }

    /// Returns whether `attributes` may have come from a token of the connection's device. An answer can reach the
    /// ledger long after it was sent, so all of that device's tokens count.
    fn may_have_tags(&self, connection: &Connection<'_>, attributes: &Tags) -> bool {
        self.facts.connections_of(connection.user, connection.device).iter().any(|index| {
            let tokens = self.tokens.get(&self.facts.connections[*index].session);
            tokens.is_none_or(|tokens| tokens.iter().any(|token| contains(attributes, token.tags)))
        })
    }
}
