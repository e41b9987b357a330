//! Matches confirms with their acks, and derives which data a confirm guarantees.
//!
//! Without `stored`, a confirm does not prove that its data was kept: the ledger also confirms stale data, an ack of a
//! lower step, and an ack of a settled delivery. An ack without a confirm may be applied at any later time, or never.

use std::collections::{BTreeMap, HashMap, HashSet};

use serde_json::Value;

use crate::tools::history::order::{Moment, Order};
use crate::tools::history::record::{Entry, Event, Key, Session, is_settled};
use crate::tools::history::rules::merged::FinalIds;

/// The deliveries of one engagement that an ack may apply to.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(super) struct Subject<'a> {
    /// The final ID.
    pub user: &'a str,
    /// `None` stands for all windows of a merged user.
    pub window: Option<&'a str>,
}

impl<'a> Subject<'a> {
    pub fn of(key: &'a Key, ids: &FinalIds<'a>) -> Subject<'a> {
        Subject { user: ids.of(&key.user), window: (!ids.is_merged(&key.user)).then_some(key.window.as_str()) }
    }
}

/// An ack or a dismiss.
pub(super) struct Ack<'a> {
    pub key: &'a Key,
    pub device: Option<&'a str>,
    /// `None` for a dismiss.
    step: Option<u64>,
    /// The step of an ack or of a dismiss.
    pub data_step: u64,
    pub data: &'a Value,
    pub sent: Moment,
    confirmed: Option<Moment>,
}

pub(super) struct Confirm<'a> {
    pub key: &'a Key,
    device: Option<&'a str>,
    pub step: u64,
    pub state: &'a str,
    yours: bool,
    stored: Option<bool>,
    pub received: Moment,
    /// The index of the ack that this confirms, or `None` if it could be one of several.
    ack: Option<usize>,
}

/// The acks and confirms of one [`Subject`], in order.
#[derive(Default)]
pub(super) struct Exchange<'a> {
    pub acks: Vec<Ack<'a>>,
    pub confirms: Vec<Confirm<'a>>,
    /// The devices that were offered a delivery.
    pub offered_to: HashSet<Option<&'a str>>,
}

/// Returns the exchanges of each engagement ID.
pub(super) fn exchanges<'a>(
    entries: &'a [Entry],
    order: Order,
    ids: &FinalIds<'a>,
) -> HashMap<&'a str, BTreeMap<Subject<'a>, Exchange<'a>>> {
    let mut all: HashMap<&str, BTreeMap<Subject<'_>, Exchange<'_>>> = HashMap::new();
    let mut devices: HashMap<Session, &str> = HashMap::new();
    let mut unconfirmed: HashMap<(Session, &Key, Option<i64>), Vec<usize>> = HashMap::new();
    for (position, entry) in entries.iter().enumerate() {
        let moment = order.moment(entries, position);
        match &entry.what {
            Event::Hello { session, device, .. } => {
                devices.insert(*session, device);
            }
            Event::Offer { session, key, .. } => {
                let exchange = all.entry(&key.id).or_default().entry(Subject::of(key, ids)).or_default();
                exchange.offered_to.insert(devices.get(session).copied());
            }
            Event::Ack { session, key, step, data, reference, data_step } => {
                let exchange = all.entry(&key.id).or_default().entry(Subject::of(key, ids)).or_default();
                unconfirmed.entry((*session, key, *reference)).or_default().push(exchange.acks.len());
                let (device, data_step) = (devices.get(session).copied(), step.unwrap_or(*data_step));
                exchange.acks.push(Ack { key, device, step: *step, data_step, data, sent: moment, confirmed: None });
            }
            Event::Confirm { session, key, step, state, yours, reference, stored, .. } => {
                let exchange = all.entry(&key.id).or_default().entry(Subject::of(key, ids)).or_default();
                let ack = unconfirmed.get_mut(&(*session, key, *reference)).filter(|acks| acks.len() == 1).and_then(Vec::pop);
                if let Some(index) = ack {
                    exchange.acks[index].confirmed = Some(moment);
                }
                let device = devices.get(session).copied();
                exchange.confirms.push(Confirm { key, device, step: *step, state, yours: *yours, stored: *stored, received: moment, ack });
            }
            _ => {}
        }
    }
    all
}

impl<'a> Exchange<'a> {
    /// Returns the data that a confirm guarantees, and the acks whose data the response may have from then on. Returns
    /// `None` if the confirm does not prove that any data was stored.
    pub fn guaranteed_by(&self, confirm: &Confirm<'_>, order: Order) -> Option<(&'a Value, Vec<&Ack<'a>>)> {
        let (data, mut allowed) = match (confirm.stored, confirm.ack) {
            (Some(false), _) => return None,
            (Some(true), Some(index)) if is_settled(confirm.state) => (self.acks[index].data, vec![&self.acks[index]]),
            _ if is_settled(confirm.state) => self.settling_acks(confirm, order)?,
            _ => self.current_acks(confirm, order)?,
        };
        let (step, sent) = (allowed.iter().map(|ack| ack.data_step).min()?, allowed.first()?.sent);
        let may_be_late = |ack: &Ack<'_>| {
            takes_late_answers(confirm.state)
                && ack.data_step > step
                && ack.confirmed.is_none_or(|confirmed| !order.is_before(confirmed, sent))
        };
        // The confirmed data may have been stale, in which case another device's data stayed.
        let may_have_stayed = |ack: &Ack<'_>| {
            confirm.stored.is_none()
                && ack.device != confirm.device
                && !order.is_before(confirm.received, ack.sent)
                && ack.step.is_none_or(|step| step >= confirm.step)
        };
        allowed.extend(self.acks.iter().filter(|ack| may_be_late(ack) || may_have_stayed(ack)));
        Some((data, allowed))
    }

    /// Returns the ack of a confirm that reports its data as stored.
    pub fn stored_by(&self, confirm: &Confirm<'_>) -> Option<&Ack<'a>> {
        confirm.ack.filter(|_| confirm.stored == Some(true)).map(|index| &self.acks[index])
    }

    /// Returns the ack of a confirm if G12 applies to it. Servers that report `stored` keep late answers.
    pub fn late_answer_of(&self, confirm: &Confirm<'_>) -> Option<&Ack<'a>> {
        confirm.ack.filter(|_| confirm.stored.is_some() && takes_late_answers(confirm.state)).map(|index| &self.acks[index])
    }

    /// Handles the confirm of an open delivery.
    fn current_acks(&self, confirm: &Confirm<'_>, order: Order) -> Option<(&'a Value, Vec<&Ack<'a>>)> {
        let applied = &self.acks[confirm.ack?];
        if applied.data.is_null() || applied.step.is_some_and(|step| step != confirm.step) {
            return None;
        }
        // An ack of a lower step was either overwritten or ignored.
        let is_superseded = |ack: &Ack<'_>| {
            ack.step.is_some_and(|step| step < confirm.step)
                || ack.confirmed.is_some_and(|confirmed| order.is_before(confirmed, applied.sent))
        };
        Some((applied.data, self.acks.iter().filter(|ack| !is_superseded(ack)).collect()))
    }

    /// `yours` names the device that settled the delivery, but not the ack. That ack's data is final, if it had any.
    fn settling_acks(&self, confirm: &Confirm<'_>, order: Order) -> Option<(&'a Value, Vec<&Ack<'a>>)> {
        let step = match confirm.state {
            "completed" if confirm.yours => Some(confirm.step),
            "dismissed" if confirm.yours => None,
            _ => return None,
        };
        let may_have_settled =
            |ack: &Ack<'_>| ack.device == confirm.device && ack.step == step && !order.is_before(confirm.received, ack.sent);
        let candidates: Vec<&Ack<'a>> = self.acks.iter().filter(|ack| may_have_settled(ack)).collect();
        let data = candidates.first()?.data;
        candidates.iter().all(|ack| !ack.data.is_null()).then_some((data, candidates))
    }
}

fn takes_late_answers(state: &str) -> bool {
    is_settled(state) && state != "completed"
}
