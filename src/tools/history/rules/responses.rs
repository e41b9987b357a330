//! G11: a confirmed response is kept until it is deleted or its user is erased. G12: so is an answer that arrives after
//! its delivery has settled.
//!
//! Each complete export of a campaign is compared with the acks, which `acks` indexes:
//!
//! - An export has at most one response per delivery, and a client sent its data.
//! - It has no response to a delivery that existed before its user was erased, or whose response was deleted.
//! - It reflects every confirm that was received before the export started, unless the user may have been erased or the
//!   response deleted.
//! - It reflects every late answer, unless the campaign may have been deleted or archived before the answer arrived.
//! - It has no data that was first sent after the campaign was archived.
//!
//! The response to a built-in survey can combine several acks, so `surveys` compares its data instead (G16).
//!
//! A merge can redirect acks to another delivery of the same campaign. For a merged user, any of these deliveries may
//! therefore hold the confirmed data, and states and steps are not compared.

mod acks;
mod surveys;

use std::collections::{BTreeMap, HashMap, HashSet};

use serde_json::Value;

use self::acks::{Ack, Confirm, Exchange, Subject};
use super::erased::{Erasure, erasures};
use super::freed::FreedCampaigns;
use super::merged::FinalIds;
use crate::tools::history::Violation;
use crate::tools::history::order::{Moment, Order};
use crate::tools::history::record::{Entry, Event, Key, is_settled};

const RULE: &str = "G11";

/// One line of an export.
struct Response<'a> {
    key: &'a Key,
    state: &'a str,
    step: u64,
    data: &'a Value,
    is_late: bool,
    received: Moment,
}

/// A read of all responses to a campaign.
struct Export<'a> {
    id: &'a str,
    started: Moment,
    finished: Moment,
    /// The time of the `exported` entry.
    t: u64,
    responses: Vec<Response<'a>>,
}

/// Checks all exports. `entries` must have the user IDs as recorded, and must include erased users.
#[must_use]
pub(crate) fn violations(entries: &[Entry]) -> Vec<Violation> {
    let order = Order::of(entries);
    let (exports, mut found) = exports(entries, order);
    if exports.is_empty() {
        return found;
    }
    let ids = FinalIds::new(entries);
    let freed = FreedCampaigns::new(entries, order);
    let (exchanges, erasures) = (acks::exchanges(entries, order, &ids), erasures(entries, order, &ids));
    let surveys = surveys::ids(entries);
    let mut checker = Checker { order, surveys, freed, exchanges, erasures, ids, deletions: HashMap::new(), deleted: HashMap::new() };
    for (position, entry) in entries.iter().enumerate() {
        let moment = order.moment(entries, position);
        match &entry.what {
            Event::DeleteResponse { key } => checker.deletions.entry((&key.id, Subject::of(key, &checker.ids))).or_insert(moment),
            Event::ResponseDeleted { key } => checker.deleted.entry((&key.id, checker.ids.of(&key.user), &key.window)).or_insert(moment),
            _ => continue,
        };
    }
    for export in &exports {
        found.extend(checker.check(export));
    }
    found
}

/// Returns the complete exports, and a violation for each entry that belongs to no export.
fn exports(entries: &[Entry], order: Order) -> (Vec<Export<'_>>, Vec<Violation>) {
    let mut open: HashMap<(u16, &str), (Moment, Vec<Response<'_>>)> = HashMap::new();
    let (mut complete, mut found) = (Vec::new(), Vec::new());
    for (position, Entry { t, process, what }) in entries.iter().enumerate() {
        let moment = order.moment(entries, position);
        let stray = |id: &str| Violation::new("history", *t, format!("campaign {id} has no export before its {} entry", what.kind()));
        match what {
            Event::Export { id } => {
                open.insert((*process, id.as_str()), (moment, Vec::new()));
            }
            Event::Response { key, state, step, data, late, .. } => match open.get_mut(&(*process, key.id.as_str())) {
                Some((_, responses)) => responses.push(Response { key, state, step: *step, data, is_late: *late, received: moment }),
                None => found.push(stray(&key.id)),
            },
            Event::Exported { id } => match open.remove(&(*process, id.as_str())) {
                Some((started, responses)) => complete.push(Export { id, started, finished: moment, t: *t, responses }),
                None => found.push(stray(id)),
            },
            _ => {}
        }
    }
    (complete, found)
}

struct Checker<'a> {
    order: Order,
    ids: FinalIds<'a>,
    surveys: HashSet<&'a str>,
    /// By engagement ID.
    exchanges: HashMap<&'a str, BTreeMap<Subject<'a>, Exchange<'a>>>,
    freed: FreedCampaigns<'a>,
    /// By final user ID.
    erasures: HashMap<&'a str, Vec<Erasure<'a>>>,
    /// The first attempt to delete a response, by engagement ID and subject.
    deletions: HashMap<(&'a str, Subject<'a>), Moment>,
    /// The first successful deletion, by engagement ID, final user ID and window.
    deleted: HashMap<(&'a str, &'a str, &'a str), Moment>,
}

impl<'a> Checker<'a> {
    fn check(&self, export: &Export<'a>) -> Vec<Violation> {
        let exchanges = self.exchanges.get(export.id);
        let violation = |key: &Key, text: String| Violation::new(RULE, export.t, text).of(key);
        let mut by_subject: HashMap<Subject<'a>, Vec<&Response<'a>>> = HashMap::new();
        let (mut deliveries, mut found) = (HashSet::new(), Vec::new());
        for response in &export.responses {
            let (key, subject) = (response.key, Subject::of(response.key, &self.ids));
            let acks = exchanges.and_then(|exchanges| exchanges.get(&subject)).map_or(&[][..], |exchange| exchange.acks.as_slice());
            // After a merge, a late answer is stored under the new ID, and an earlier response stays under the old one.
            if !deliveries.insert((
                subject.user,
                key.window.as_str(),
                response.is_late.then_some(&key.user).filter(|_| subject.window.is_none()),
            )) {
                found.push(violation(key, format!("{key} has two responses in one export")));
            }
            match acks.iter().find(|ack| self.may_be_source(ack, response)) {
                None if self.surveys.contains(export.id) && surveys::was_sent(response.data, acks) => {}
                None => found.push(violation(key, format!("{key} has a response that no client sent: {}", response.data))),
                Some(first) if self.freed.is_archived(export.id, first.sent) => {
                    found.push(violation(key, format!("{key} has a response that was sent after the archiving: {}", response.data)));
                }
                Some(_) => {}
            }
            if self.erasures_of(subject).any(|erasure| self.has_removed(erasure, response, acks, export)) {
                found.push(violation(key, format!("{key} still has a response, but its user was erased")));
            }
            let deleted = self.deleted.get(&(export.id, subject.user, key.window.as_str()));
            if deleted.is_some_and(|deleted| self.order.is_before(*deleted, export.started)) {
                found.push(violation(key, format!("{key} has a response, but it was deleted")));
            }
            by_subject.entry(subject).or_default().push(response);
        }
        for (subject, exchange) in exchanges.into_iter().flatten() {
            let mut removals = self.erasures_of(*subject).map(|erasure| &erasure.sent).chain(self.deletions.get(&(export.id, *subject)));
            if removals.any(|sent| !self.order.is_before(export.finished, *sent)) {
                continue;
            }
            let responses = by_subject.get(subject).map_or(&[][..], Vec::as_slice);
            // The newest confirm gives the most useful report.
            let earlier = || exchange.confirms.iter().rev().filter(|confirm| self.order.is_before(confirm.received, export.started));
            found.extend(earlier().find_map(|confirm| {
                self.lost_late_answer(exchange, confirm, responses).map(|text| Violation::new("G12", export.t, text).of(confirm.key))
            }));
            let is_survey = self.surveys.contains(export.id);
            // A merge keeps the answers of only one of two deliveries.
            if is_survey && subject.window.is_some() {
                let stored = responses.first().map(|response| response.data);
                found.extend(earlier().find_map(|confirm| {
                    surveys::replaced_answer(exchange, confirm, stored).map(|text| Violation::new("G16", export.t, text).of(confirm.key))
                }));
            }
            found.extend(earlier().find_map(|confirm| {
                let outdated = || subject.window.and(responses.first()).and_then(|response| outdated_progress(confirm, response));
                self.lost_data(exchange, confirm, responses)
                    .filter(|_| !is_survey)
                    .or_else(outdated)
                    .map(|text| violation(confirm.key, text))
            }));
        }
        found
    }

    fn erasures_of(&self, subject: Subject<'a>) -> impl Iterator<Item = &Erasure<'a>> {
        self.erasures.get(subject.user).into_iter().flatten()
    }

    /// Returns whether a response may have its data from this ack.
    fn may_be_source(&self, ack: &Ack<'_>, response: &Response<'_>) -> bool {
        !ack.data.is_null() && ack.data == response.data && !self.order.is_before(response.received, ack.sent)
    }

    /// Returns whether an erasure must have removed a response. The user may return later with new deliveries.
    fn has_removed(&self, erasure: &Erasure<'_>, response: &Response<'a>, acks: &[Ack<'a>], export: &Export<'_>) -> bool {
        // Erasing a user also erases the merged IDs. Erasing a merged ID leaves the responses that have moved.
        let covers = |key: &Key| key.user == erasure.id || self.ids.of(&key.user) == erasure.id;
        let is_earlier =
            |ack: &Ack<'_>| covers(ack.key) && ack.key.window == response.key.window && self.order.is_before(ack.sent, erasure.sent);
        covers(response.key)
            && erasure.finished.is_some_and(|finished| self.order.is_before(finished, export.started))
            && acks.iter().any(is_earlier)
    }

    /// Describes the violation if data was sent for a settled delivery, but no response has data of that step or a higher one.
    fn lost_late_answer(&self, exchange: &Exchange<'_>, confirm: &Confirm<'_>, responses: &[&Response<'_>]) -> Option<String> {
        let (key, ack) = (confirm.key, exchange.late_answer_of(confirm)?);
        let is_kept = responses.iter().any(|response| response.step >= ack.data_step);
        (!is_kept && !self.freed.may_be_freed(&key.id, confirm.received)).then(|| {
            format!(
                "{key} was {} when {} arrived for step {}, and no response has reached that step",
                confirm.state, ack.data, ack.data_step
            )
        })
    }

    /// Describes the violation if no response has the data that a confirm guarantees, or newer data.
    fn lost_data(&self, exchange: &Exchange<'_>, confirm: &Confirm<'_>, responses: &[&Response<'_>]) -> Option<String> {
        let (confirmed, allowed) = exchange.guaranteed_by(confirm, self.order)?;
        if responses.iter().any(|response| allowed.iter().any(|ack| self.may_be_source(ack, response))) {
            return None;
        }
        let key = confirm.key;
        Some(match responses.first() {
            None => format!("{key} has no response, but {confirmed} was confirmed"),
            Some(response) => format!("the response of {key} has {}, but {confirmed} was confirmed", response.data),
        })
    }
}

/// Describes the violation if a response reports less progress than a confirm.
fn outdated_progress(confirm: &Confirm<'_>, response: &Response<'_>) -> Option<String> {
    let is_outdated = response.step < confirm.step && !response.is_late || is_settled(confirm.state) && response.state != confirm.state;
    is_outdated.then(|| {
        format!(
            "the response of {} is {} at step {}, but it was confirmed as {} at step {}",
            response.key, response.state, response.step, confirm.state, confirm.step
        )
    })
}
