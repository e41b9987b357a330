//! Conservation: the published deliveries equal the settled deliveries plus the open ones.
//!
//! This rule needs the complete outcome feed and the final API state. A device-scoped engagement is published once but
//! settles per device, so only its reasons are checked.

use std::collections::BTreeMap;

use crate::tools::history::Violation;
use crate::tools::history::facts::{Delivery, Facts};
use crate::tools::history::record::{Event, is_settled};

/// The state of one delivery according to the feed and the API.
#[derive(Default)]
struct Ends<'a> {
    is_published: bool,
    settled: Option<(&'a str, Option<&'a str>)>,
    is_open: bool,
}

/// Number of deliveries by final state, such as `completed` or `expired/ttl`, plus `open`.
pub(crate) type Balance = BTreeMap<String, usize>;

#[must_use]
pub(crate) fn violations(facts: &Facts<'_>) -> (Vec<Violation>, Balance) {
    let (mut found, mut balance) = (Vec::new(), Balance::new());
    if !facts.has_end {
        return (found, balance);
    }
    for delivery in &facts.keys {
        let ends = ends(facts, delivery);
        let mut report = |text| found.push(Violation::new("conservation", facts.last, text).of(delivery.key));
        let key = delivery.key;
        if let Some((state, reason)) = ends.settled {
            let word = reason.map_or_else(|| state.to_owned(), |reason| format!("{state}/{reason}"));
            if !is_valid_reason(state, reason) {
                report(format!("{key} settled as {word}, which is not a valid state and reason"));
            }
            *balance.entry(word).or_default() += 1;
        } else if ends.is_open {
            *balance.entry("open".to_owned()).or_default() += 1;
        }
        let is_single = delivery.key.device.is_none() && facts.is_delivery(delivery);
        match (ends.is_published, ends.settled.is_some() || ends.is_open) {
            (true, false) if is_single => report(format!("{key} was published, but is neither settled nor open")),
            (false, true) if is_single => report(format!("{key} is settled or open, but was never published")),
            _ => {}
        }
    }
    (found, balance)
}

fn ends<'a>(facts: &Facts<'a>, delivery: &Delivery<'a>) -> Ends<'a> {
    let mut ends = Ends::default();
    for position in &delivery.seen {
        match &facts.entries[*position].what {
            Event::Outcome { state: Some(state), reason, .. } => ends.settled = Some((state, reason.as_deref())),
            Event::Outcome { outcome, .. } if outcome == "published" => ends.is_published = true,
            Event::Last { state, .. } if !is_settled(state) => ends.is_open = true,
            _ => {}
        }
    }
    ends
}

/// Returns whether `reason` is valid for `state`. A history may omit reasons.
fn is_valid_reason(state: &str, reason: Option<&str>) -> bool {
    match reason {
        None => is_settled(state),
        Some("window_closed" | "ttl" | "max_offers" | "campaign_ended" | "spacing") => state == "expired",
        Some("publisher" | "reset" | "merged" | "response_deleted") => state == "withdrawn",
        Some("buffer_full" | "user_forgotten") => state == "dropped",
        Some(_) => false,
    }
}
