//! Indexes a history by connection, delivery, engagement, call and fault, in one pass.
//!
//! The only check made here is for malformed histories, such as an entry for a session that never started. Throughout
//! the checker, a `place` is an index into the entries.

use std::collections::HashMap;

use serde_json::Value;

use super::connection::{AckRecord, Connection};
use super::disturbance::Faults;
use super::order::{Moment, Order};
use super::record::{Entry, Event, Fault, Key, OnRequest, Publish, Run, Scope, Session, Targets};
use super::violation::{Violation, call_of, session_of};

/// A publisher's call, including all retries.
#[derive(Clone, Debug)]
pub struct Call<'a> {
    pub call: u64,
    /// Index of the call's first entry.
    pub place: usize,
    pub name: usize,
    /// `None` for a withdrawal.
    pub publish: Option<&'a Publish>,
    /// Index of the final response.
    pub answered: Option<usize>,
    /// The error code, if the call was rejected.
    pub refused: Option<&'a str>,
    /// An attempt got no response. It may have taken effect, or may still do so.
    pub is_unknown: bool,
}

/// A user and engagement ID, with its deliveries in all windows.
#[derive(Clone, Debug)]
pub struct Name<'a> {
    pub user: &'a str,
    pub id: &'a str,
    /// Indexes into [`Facts::calls`] of the publishes and withdrawals, in order.
    pub calls: Vec<usize>,
    /// Indexes into [`Facts::keys`].
    pub keys: Vec<usize>,
    pub scope: Scope,
    pub targets: Targets,
}

/// A delivery.
#[derive(Clone, Debug)]
pub struct Delivery<'a> {
    pub key: &'a Key,
    pub name: usize,
    /// Indexes of all entries about this delivery, in order.
    pub seen: Vec<usize>,
}

/// The settings of a campaign that users can request.
#[derive(Clone, Copy, Debug)]
pub(super) struct Requestable {
    pub on_request: OnRequest,
    pub is_automatic: bool,
}

/// An indexed history.
pub struct Facts<'a> {
    pub entries: &'a [Entry],
    pub order: Order,
    pub run: Run,
    /// The time of the last entry.
    pub last: u64,
    pub keys: Vec<Delivery<'a>>,
    pub names: Vec<Name<'a>>,
    pub calls: Vec<Call<'a>>,
    pub connections: Vec<Connection<'a>>,
    /// The connections of each user and device, in order.
    pub devices: HashMap<(&'a str, &'a str), Vec<usize>>,
    pub faults: Faults,
    /// For each campaign ID, the payloads and when each was sent to the API.
    pub campaigns: HashMap<&'a str, Vec<(&'a Value, Moment)>>,
    /// The campaigns that users can request, by ID.
    pub(super) requestable: HashMap<&'a str, Requestable>,
    /// The first attempt to end, archive or delete each campaign.
    pub(super) campaign_ends: HashMap<&'a str, usize>,
    /// The version of the `rules` entry, or 0 without one.
    pub(super) rule_version: u16,
    /// Whether the run finished and the outcome feed was read.
    pub has_end: bool,
    /// Violations of the `history` rule.
    pub oddities: Vec<Violation>,
    index: Index<'a>,
}

#[derive(Default)]
struct Index<'a> {
    keys: HashMap<&'a Key, usize>,
    names: HashMap<(&'a str, &'a str), usize>,
    calls: HashMap<u64, usize>,
    sessions: HashMap<Session, usize>,
}

impl<'a> Facts<'a> {
    #[must_use]
    pub fn of(entries: &'a [Entry]) -> Facts<'a> {
        let last = entries.last().map_or(0, |entry| entry.t);
        let run = entries.iter().find_map(|entry| match &entry.what {
            Event::Run(run) => Some(run.clone()),
            _ => None,
        });
        let mut facts = Facts {
            entries,
            order: Order::of(entries),
            last,
            keys: Vec::new(),
            names: Vec::new(),
            calls: Vec::new(),
            connections: Vec::new(),
            devices: HashMap::new(),
            faults: Faults::default(),
            campaigns: HashMap::new(),
            requestable: HashMap::new(),
            campaign_ends: HashMap::new(),
            rule_version: 0,
            has_end: false,
            oddities: Vec::new(),
            index: Index::default(),
            run: run.clone().unwrap_or_default(),
        };
        if run.is_none() {
            facts.oddities.push(Violation::new("history", 0, "the history has no run entry".to_owned()));
        }
        let mut faults: Vec<(u64, String, Fault)> = Vec::new();
        for (position, entry) in entries.iter().enumerate() {
            facts.index_entry(position, entry);
            match &entry.what {
                Event::Fault { node, kind } => faults.push((entry.t, node.clone(), *kind)),
                Event::Outcome { .. } => facts.has_end = true,
                _ => {}
            }
        }
        facts.faults = Faults::of(&faults, last);
        facts
    }

    fn index_entry(&mut self, position: usize, entry: &'a Entry) {
        let Entry { t, what, .. } = entry;
        if let Some(key) = what.key() {
            let key = self.key(key);
            self.keys[key].seen.push(position);
        }
        match what {
            Event::Hello { .. } => self.begin(position, entry),
            Event::Publish(publish) => self.publish(position, publish),
            Event::Campaign { id, payload } => {
                let moment = self.moment(position);
                self.campaigns.entry(id).or_default().push((payload, moment));
            }
            Event::Requestable { campaign, on_request, automatic } => {
                self.requestable.insert(campaign, Requestable { on_request: *on_request, is_automatic: *automatic });
            }
            Event::EndCampaign { id } | Event::Archive { id } | Event::DeleteCampaign { id } => {
                self.campaign_ends.entry(id).or_insert(position);
            }
            Event::Rules { version } => self.rule_version = *version,
            Event::TakeBack { call, user, id } => {
                let name = self.name(user, id);
                self.call(Call { call: *call, place: position, name, publish: None, answered: None, refused: None, is_unknown: false });
            }
            _ => {
                if let Some(call) = call_of(what) {
                    self.on_call(position, call, entry);
                }
                if let Some(session) = session_of(what) {
                    match self.index.sessions.get(&session) {
                        Some(index) => on_connection(&mut self.connections[*index], position, entry),
                        None => self.report_malformed(*t, format!("session {session} has no hello before its {} entry", what.kind())),
                    }
                }
            }
        }
    }

    fn report_malformed(&mut self, t: u64, text: String) {
        self.oddities.push(Violation::new("history", t, text));
    }

    fn name(&mut self, user: &'a str, id: &'a str) -> usize {
        *self.index.names.entry((user, id)).or_insert_with(|| {
            let new = Name { user, id, calls: Vec::new(), keys: Vec::new(), scope: Scope::User, targets: Targets::Active };
            self.names.push(new);
            self.names.len() - 1
        })
    }

    fn key(&mut self, key: &'a Key) -> usize {
        if let Some(known) = self.index.keys.get(key) {
            return *known;
        }
        let (name, position) = (self.name(&key.user, &key.id), self.keys.len());
        self.names[name].keys.push(position);
        self.keys.push(Delivery { key, name, seen: Vec::new() });
        self.index.keys.insert(key, position);
        position
    }

    fn publish(&mut self, position: usize, publish: &'a Publish) {
        let name = self.name(&publish.user, &publish.id);
        let known = &mut self.names[name];
        // If any publish targets all devices or is device-scoped, several devices may hold the engagement, even if
        // another publish targeted only one.
        known.scope = if publish.scope == Scope::Device { Scope::Device } else { known.scope };
        known.targets = if publish.targets == Targets::All { Targets::All } else { known.targets };
        let call = publish.call;
        self.call(Call { call, place: position, name, publish: Some(publish), answered: None, refused: None, is_unknown: false });
    }

    fn call(&mut self, call: Call<'a>) {
        let t = self.entries[call.place].t;
        self.names[call.name].calls.push(self.calls.len());
        if self.index.calls.insert(call.call, self.calls.len()).is_some() {
            self.report_malformed(t, format!("call {} starts twice", call.call));
        }
        self.calls.push(call);
    }

    fn on_call(&mut self, position: usize, call: u64, Entry { t, what, .. }: &'a Entry) {
        let Some(known) = self.index.calls.get(&call) else {
            return self.report_malformed(*t, format!("call {call} has not started before its {} entry", what.kind()));
        };
        let known = &mut self.calls[*known];
        match what {
            Event::Unanswered { .. } | Event::GaveUp { .. } => known.is_unknown = true,
            Event::Refused { code, .. } => (known.answered, known.refused) = (Some(position), Some(code.as_str())),
            _ => known.answered = Some(position),
        }
    }

    fn begin(&mut self, position: usize, Entry { t, what, .. }: &'a Entry) {
        let Event::Hello { session, user, device, node, open, visible, max_in_flight, transport } = what else { return };
        let sessions = self.devices.entry((user, device)).or_default();
        let connection = Connection {
            session: *session,
            user,
            device,
            node,
            hello: *t,
            place: position,
            index: sessions.len(),
            open,
            max_in_flight: *max_in_flight,
            transport: *transport,
            welcome: None,
            end: None,
            ended: None,
            hidden: (!visible).then_some(*t),
            asked: std::collections::BTreeMap::new(),
            errors: Vec::new(),
            withdraws: HashMap::new(),
            dismisses: HashMap::new(),
            seen: vec![position],
        };
        sessions.push(self.connections.len());
        if self.index.sessions.insert(*session, self.connections.len()).is_some() {
            self.report_malformed(*t, format!("session {session} has two hello entries"));
        }
        self.connections.push(connection);
    }

    /// Returns the moment of the entry at index `position`.
    #[must_use]
    pub(crate) fn moment(&self, position: usize) -> Moment {
        self.order.moment(self.entries, position)
    }

    /// Returns a session's connection, or `None` if it has no hello.
    #[must_use]
    pub fn connection(&self, session: Session) -> Option<&Connection<'a>> {
        self.index.sessions.get(&session).map(|index| &self.connections[*index])
    }

    /// Looks up a call by its number.
    #[must_use]
    pub(crate) fn call_of(&self, call: u64) -> Option<&Call<'a>> {
        self.index.calls.get(&call).map(|index| &self.calls[*index])
    }

    /// Looks up a delivery by its key.
    #[must_use]
    pub fn delivery(&self, key: &Key) -> Option<&Delivery<'a>> {
        self.index.keys.get(key).map(|index| &self.keys[*index])
    }

    /// The connections of a device, in the order of their hellos.
    #[must_use]
    pub(crate) fn connections_of<'s>(&'s self, user: &'s str, device: &'s str) -> &'s [usize] {
        self.devices.get(&(user, device)).map_or(&[], Vec::as_slice)
    }

    /// Returns the publishes of an engagement to a user, in order.
    pub fn publishes<'f>(&'f self, name: &'f Name<'a>) -> impl Iterator<Item = (&'f Call<'a>, &'a Publish)> {
        name.calls.iter().map(|call| &self.calls[*call]).filter_map(|call| Some((call, call.publish?)))
    }

    /// Returns whether a device may have acked or dismissed the delivery before the entry at index `position`.
    #[must_use]
    pub(crate) fn may_be_acked(&self, delivery: &Delivery<'_>, position: usize) -> bool {
        let first_ack = delivery.seen.iter().find(|seen| matches!(self.entries[**seen].what, Event::Ack { .. }));
        first_ack.is_some_and(|ack| !self.order.is_before(self.moment(position), self.moment(*ack)))
    }

    /// Returns false for the key of a device-scoped engagement itself, whose deliveries have per-device keys.
    #[must_use]
    pub(crate) fn is_delivery(&self, delivery: &Delivery<'_>) -> bool {
        delivery.key.device.is_some() || self.names[delivery.name].scope == Scope::User
    }
}

fn on_connection<'a>(connection: &mut Connection<'a>, position: usize, Entry { t, what, .. }: &'a Entry) {
    connection.seen.push(position);
    match what {
        Event::Welcome { .. } => connection.welcome = Some(*t),
        Event::Withdraw { key, at, .. } => connection.withdraws.entry(key).or_default().push((*t, *at)),
        Event::Ack { key, step, reference, .. } => {
            if step.is_none() {
                connection.dismisses.entry(key).or_default().push(*t);
            }
            if let Some(reference) = reference {
                connection.asked.insert(*reference, AckRecord { t: *t, key, is_dismiss: step.is_none(), answered: None });
            }
        }
        Event::Confirm { key, reference: Some(reference), .. } => {
            connection.record_response(*reference, *t);
            // The confirm of a dismiss also snoozes an offer that was in flight when the client sent the dismiss.
            if connection.asked.get(reference).is_some_and(|ack| ack.is_dismiss) {
                connection.dismisses.entry(key).or_default().push(*t);
            }
        }
        Event::Error { code, retry, reference, .. } => {
            connection.errors.push((*t, code, *retry));
            reference.iter().for_each(|reference| connection.record_response(*reference, *t));
        }
        Event::Visible { visible: false, .. } => {
            connection.hidden.get_or_insert(*t);
        }
        Event::End { leave, .. } => connection.end = Some((*t, *leave)),
        Event::Ended { code, .. } => connection.ended = Some((*t, *code)),
        _ => {}
    }
}
