//! Requests begin only the deliveries that their campaign allows, and a link gives access to one campaign.
//!
//! - Every delivery needs a request, except the first of an automatic campaign. A request that had its response before
//!   a delivery was acked cannot begin the next one.
//! - With `once`, no delivery is offered after a completion. With `repeat`, a request returns `completed` only
//!   after the campaign has ended.
//! - G15: after a completion, the campaign is offered only to a device that has requested it since.
//! - G15: a user with an imported completion gets no delivery.
//! - A user's requests begin at most 20 deliveries of a campaign per day.
//! - A link's connection receives only its own campaign, and only after the user has requested it.
//!
//! G1 ensures that each new delivery has a new key.

use std::collections::{HashMap, HashSet};

use crate::tools::history::Violation;
use crate::tools::history::connection::Connection;
use crate::tools::history::facts::{Delivery, Facts, Name, Requestable};
use crate::tools::history::record::{Entry, Event, Key, OnRequest};

const RULE: &str = "request";
const PER_DAY_MAX: usize = 20;
const DAY_MS: u64 = 24 * 3_600_000;
/// Earlier rule versions offer a replay to every device.
const G15_RULE_VERSION: u16 = 10;

/// A request, with the indexes of its entries.
pub(super) struct Request<'a> {
    pub id: &'a str,
    device: &'a str,
    pub sent: usize,
    /// The first response, which may be an error.
    pub answered: Option<usize>,
    /// The `requested` message and its result. Without it, the request may take effect at any time.
    result: Option<(usize, &'a str)>,
}

/// An offered delivery, with the indexes of its entries.
struct Offered<'a> {
    key: &'a Key,
    first_offer: usize,
    /// The earliest ledger time of an offer.
    offered_at: u64,
    first_ack: Option<usize>,
    /// The first confirm that reported a completion or a dismissal, with its state and ledger time.
    settled: Option<(usize, &'a str, u64)>,
}

/// One user's requests and deliveries of one campaign.
struct Checker<'f, 'a> {
    facts: &'f Facts<'a>,
    campaign: Requestable,
    requests: &'f [Request<'a>],
    /// In ledger order.
    deliveries: Vec<Offered<'a>>,
}

#[must_use]
pub(crate) fn violations(facts: &Facts<'_>) -> Vec<Violation> {
    let mut requests: HashMap<(&str, &str), Vec<Request<'_>>> = HashMap::new();
    for connection in &facts.connections {
        for request in of_connection(facts, connection) {
            requests.entry((connection.user, request.id)).or_default().push(request);
        }
    }
    let mut found = Vec::new();
    for name in &facts.names {
        let Some(campaign) = facts.requestable.get(name.id).copied() else { continue };
        let mut deliveries: Vec<Offered<'_>> = name.keys.iter().filter_map(|key| offered(facts, &facts.keys[*key])).collect();
        deliveries.sort_by_key(|delivery| (delivery.offered_at, delivery.first_offer));
        let requests = requests.get(&(name.user, name.id)).map_or(&[][..], Vec::as_slice);
        let checker = Checker { facts, campaign, requests, deliveries };
        found.extend(checker.unrequested());
        found.extend(checker.offered_after_completion());
        found.extend(checker.wrong_results());
        found.extend(checker.too_many(name));
        if facts.rule_version >= G15_RULE_VERSION {
            let seen = name.keys.iter().flat_map(|key| &facts.keys[*key].seen);
            found.extend(seen.filter_map(|position| checker.returned_unasked(*position)));
        }
    }
    found.extend(delivered_despite_import(facts));
    for Entry { what, .. } in facts.entries {
        let Event::Link { session, campaign } = what else { continue };
        let Some(connection) = facts.connection(*session) else { continue };
        let requests = requests.get(&(connection.user, campaign.as_str())).map_or(&[][..], Vec::as_slice);
        found.extend(beyond_link(facts, connection, requests));
    }
    found
}

fn delivered_despite_import(facts: &Facts<'_>) -> Vec<Violation> {
    let mut imported = HashSet::new();
    let mut found = Vec::new();
    for Entry { t, what, .. } in facts.entries {
        match what {
            Event::Imported { user, campaign } => drop(imported.insert((user, campaign))),
            Event::Offer { key, .. } | Event::Outcome { key, .. } if imported.remove(&(&key.user, &key.id)) => {
                found.push(Violation::new("G15", *t, format!("{key} began although its user has an imported completion")).of(key));
            }
            _ => {}
        }
    }
    found
}

/// Returns the requests of a connection, in order.
pub(super) fn of_connection<'a>(facts: &Facts<'a>, connection: &Connection<'a>) -> Vec<Request<'a>> {
    let (mut requests, mut by_reference) = (Vec::new(), HashMap::new());
    for position in connection.seen.iter().copied() {
        let (reference, result) = match &facts.entries[position].what {
            Event::Request { id, reference, .. } => {
                by_reference.insert(*reference, requests.len());
                requests.push(Request { id, device: connection.device, sent: position, answered: None, result: None });
                continue;
            }
            Event::Requested { reference, result, .. } => (reference, Some((position, result.as_str()))),
            Event::Error { reference: Some(reference), .. } => (reference, None),
            _ => continue,
        };
        if let Some(index) = by_reference.remove(reference) {
            requests[index].answered = Some(position);
            requests[index].result = result;
        }
    }
    requests
}

/// Returns whether a connection's device may have requested a campaign before the entry at index `position`.
pub(super) fn has_requested(facts: &Facts<'_>, connection: &Connection<'_>, id: &str, position: usize) -> bool {
    let connections = facts.connections_of(connection.user, connection.device).iter().map(|index| &facts.connections[*index]);
    let mut requests = connections.flat_map(|connection| of_connection(facts, connection));
    requests.any(|request| request.id == id && !is_before(facts, position, request.sent))
}

/// Summarises a delivery. Returns `None` if no client received it.
fn offered<'a>(facts: &Facts<'a>, delivery: &Delivery<'a>) -> Option<Offered<'a>> {
    let (mut first_offer, mut offered_at, mut first_ack, mut settled) = (None, u64::MAX, None, None);
    for position in delivery.seen.iter().copied() {
        match &facts.entries[position].what {
            Event::Offer { at, .. } => {
                first_offer.get_or_insert(position);
                offered_at = offered_at.min(*at);
            }
            Event::Ack { .. } => first_ack = first_ack.or(Some(position)),
            Event::Confirm { state, at, .. } if matches!(state.as_str(), "completed" | "dismissed") => {
                settled.get_or_insert((position, state.as_str(), *at));
            }
            _ => {}
        }
    }
    Some(Offered { key: delivery.key, first_offer: first_offer?, offered_at, first_ack, settled })
}

/// Returns whether the first entry definitely happened before the second.
fn is_before(facts: &Facts<'_>, first: usize, second: usize) -> bool {
    facts.order.is_before(facts.moment(first), facts.moment(second))
}

impl Request<'_> {
    /// Returns whether the request may have caused an offer. `earlier_ack` was sent while an earlier delivery was open.
    fn may_cause(&self, facts: &Facts<'_>, offer: usize, earlier_ack: Option<usize>) -> bool {
        let is_used = self.result.zip(earlier_ack).is_some_and(|((answered, _), ack)| is_before(facts, answered, ack));
        !is_used && !is_before(facts, offer, self.sent)
    }
}

impl<'a> Checker<'_, 'a> {
    fn violation(&self, position: usize, key: &Key, text: String) -> Violation {
        Violation::new(RULE, self.facts.entries[position].t, text).of(key)
    }

    fn unrequested(&self) -> Vec<Violation> {
        let mut found = Vec::new();
        for (index, delivery) in self.deliveries.iter().enumerate().skip(usize::from(self.campaign.is_automatic)) {
            // A delivery that the user settled was still open when its first ack was sent.
            let previous = self.deliveries[..index].last().filter(|previous| previous.settled.is_some());
            let still_open = previous.and_then(|previous| previous.first_ack);
            if !self.requests.iter().any(|request| request.may_cause(self.facts, delivery.first_offer, still_open)) {
                found.push(self.violation(delivery.first_offer, delivery.key, format!("{} was offered without a request", delivery.key)));
            }
        }
        found
    }

    /// Checks G15 for the entry at index `position`, if it is an offer.
    fn returned_unasked(&self, position: usize) -> Option<Violation> {
        let Entry { t, what: Event::Offer { session, key, at, .. }, .. } = &self.facts.entries[position] else { return None };
        let connection = self.facts.connection(*session)?;
        // The offer may have been in flight, and the ledger times of merged IDs are not comparable.
        let is_completed_earlier = |delivery: &&Offered<'_>| {
            let Some((confirm, "completed", completed_at)) = delivery.settled else { return false };
            is_before(self.facts, confirm, connection.place) || is_before(self.facts, confirm, position) && completed_at < *at
        };
        let completed = self.deliveries.iter().filter(is_completed_earlier).max_by_key(|delivery| delivery.first_ack)?;
        let is_cause =
            |request: &Request<'_>| request.device == connection.device && request.may_cause(self.facts, position, completed.first_ack);
        (!self.requests.iter().any(is_cause)).then(|| {
            let text =
                format!("{key} was offered to {}, which has not requested it since {} was completed", connection.device, completed.key);
            Violation::new("G15", *t, text).of(key).on(*session)
        })
    }

    /// Returns the delivery whose completion is final, with the index and ledger time of its confirm.
    fn final_completion(&self) -> Option<(&'a Key, usize, u64)> {
        self.deliveries.iter().find_map(|delivery| match delivery.settled {
            Some((position, "completed", at)) if self.campaign.on_request == OnRequest::Once => Some((delivery.key, position, at)),
            _ => None,
        })
    }

    fn offered_after_completion(&self) -> Vec<Violation> {
        let Some((completed, _, at)) = self.final_completion() else { return Vec::new() };
        let later = self.deliveries.iter().filter(|delivery| delivery.offered_at > at);
        let report = |delivery: &Offered<'_>| {
            let text = format!("{} was offered after {completed} was completed, but the campaign allows one completion", delivery.key);
            self.violation(delivery.first_offer, delivery.key, text)
        };
        later.map(report).collect()
    }

    fn wrong_results(&self) -> Vec<Violation> {
        let Some(first) = self.deliveries.first() else { return Vec::new() };
        let completion = self.final_completion();
        let mut found = Vec::new();
        for request in self.requests {
            let Some((position, result)) = request.result else { continue };
            let may_be_completed = |delivery: &Offered<'_>| {
                delivery.first_ack.is_some_and(|ack| !is_before(self.facts, position, ack))
                    && delivery.settled.is_none_or(|(_, state, _)| state == "completed")
            };
            let is_running = self.facts.campaign_ends.get(request.id).is_none_or(|end| is_before(self.facts, position, *end));
            let why = match result {
                "offered" if completion.is_some_and(|(_, confirm, _)| is_before(self.facts, confirm, request.sent)) => "after a completion",
                "completed" if self.campaign.on_request == OnRequest::Repeat && is_running => "although the campaign repeats",
                "completed" if !self.deliveries.iter().any(may_be_completed) => "without a completion",
                _ => continue,
            };
            found.push(self.violation(
                position,
                first.key,
                format!("{}'s request for {} returned {result} {why}", first.key.user, request.id),
            ));
        }
        found
    }

    /// Reads when each delivery began from the outcome feed.
    fn too_many(&self, name: &Name<'a>) -> Option<Violation> {
        let began = |delivery: &Delivery<'a>| {
            delivery.seen.iter().find_map(|position| match &self.facts.entries[*position].what {
                Event::Outcome { outcome, at: Some(at), .. } if outcome == "published" => Some((*at, *position, delivery.key)),
                _ => None,
            })
        };
        let mut times: Vec<(u64, usize, &Key)> = name.keys.iter().filter_map(|key| began(&self.facts.keys[*key])).collect();
        times.sort_unstable();
        let requested = times.get(usize::from(self.campaign.is_automatic)..)?;
        let crowded = requested.windows(PER_DAY_MAX + 1).find(|begun| begun[PER_DAY_MAX].0 - begun[0].0 < DAY_MS)?;
        let (_, position, key) = crowded[PER_DAY_MAX];
        Some(self.violation(position, key, format!("{key} began after {PER_DAY_MAX} requested deliveries within a day")))
    }
}

/// Checks a link's connection. `requests` are its user's requests for the link's campaign.
fn beyond_link(facts: &Facts<'_>, connection: &Connection<'_>, requests: &[Request<'_>]) -> Vec<Violation> {
    let mut found = Vec::new();
    for position in connection.seen.iter().copied() {
        let Entry { t, what: Event::Offer { key, .. } | Event::Confirm { key, .. }, .. } = &facts.entries[position] else {
            continue;
        };
        let is_cause = |request: &Request<'_>| request.id == key.id && !is_before(facts, position, request.sent);
        if !requests.iter().any(is_cause) {
            let text = format!("link session {} received {key}, which is not its requested campaign", connection.session);
            found.push(Violation::new(RULE, *t, text).of(key).on(connection.session));
        }
    }
    found
}
