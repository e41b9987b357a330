//! G16: in a built-in survey, a device never replaces a stored answer that it has not seen.
//!
//! Such a response can combine the answers of several acks, so it is compared question by question. A device may have
//! seen the answers of the others if it was ever offered the delivery.

use std::collections::HashSet;

use serde_json::Value;

use super::acks::{Ack, Confirm, Exchange};
use crate::tools::history::record::{Entry, Event};

/// Returns the IDs of the campaigns that are built-in surveys.
pub(super) fn ids(entries: &[Entry]) -> HashSet<&str> {
    entries.iter().filter_map(|entry| if let Event::Survey { campaign } = &entry.what { Some(campaign.as_str()) } else { None }).collect()
}

/// Returns the question ID and the value of each answer. The key of an answer from before an edit ends in `@revision`.
fn answers(data: &Value) -> impl Iterator<Item = (&str, &Value)> {
    data.as_object().into_iter().flatten().map(|(key, value)| (key.split_once('@').map_or(key.as_str(), |(id, _)| id), value))
}

fn answer_to<'a>(data: &'a Value, question: &str) -> Option<&'a Value> {
    answers(data).find(|(id, _)| *id == question).map(|(_, value)| value)
}

/// Returns whether some ack has sent each answer of the data.
pub(super) fn was_sent(data: &Value, acks: &[Ack<'_>]) -> bool {
    data.is_object() && answers(data).all(|(question, value)| acks.iter().any(|ack| answer_to(ack.data, question) == Some(value)))
}

/// Describes the violation if a confirmed answer was changed by a device that cannot have seen it.
pub(super) fn replaced_answer(exchange: &Exchange<'_>, confirm: &Confirm<'_>, stored: Option<&Value>) -> Option<String> {
    let confirmed = exchange.stored_by(confirm)?;
    let Some(stored) = stored else { return Some(format!("{} has no response, but {} was confirmed", confirm.key, confirmed.data)) };
    let is_changed = |(question, value): &(&str, &Value)| {
        let now = answer_to(stored, question);
        // A device that has sent the same answer knows it.
        let knows =
            |device: Option<&str>| exchange.acks.iter().any(|ack| ack.device == device && answer_to(ack.data, question) == Some(value));
        let may_change = |device| knows(device) || exchange.offered_to.contains(&device);
        !exchange.acks.iter().any(|ack| answer_to(ack.data, question) == now && may_change(ack.device))
    };
    let (question, value) = answers(confirmed.data).find(is_changed)?;
    Some(format!("the response of {} is {stored}, but {value} was confirmed for `{question}`", confirm.key))
}
