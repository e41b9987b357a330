//! A model of the edges for the failover tests. Each edge tracks what it wrote to its connections, and reports that
//! after an owner change or a link failure.
//!
//! The model has no ledger. It receives the owner's messages and checks what clients see: G1, G5 and no duplicates.

use engage::ledger::Command;
use engage::ledger::model::command::{Attach, Greeting, Key};
use engage::ledger::model::effect::{Action, Offer};
use engage::ledger::model::ids::{ConnectionId, DeviceId, EngagementId, WindowId};
use engage::ledger::model::reply::AckReply;
use std::collections::{BTreeMap, BTreeSet};

use crate::random::properties::number;

/// The engagement ID and window of a delivery.
pub type DeliveryKey = (String, WindowId);

/// The progress of a delivery, as known to one connection.
#[derive(Clone, Copy, Debug)]
pub struct Progress {
    pub step: u32,
    /// False if the step was only sent on an earlier connection.
    pub is_sent: bool,
}

/// The edge's state for one connection.
pub struct Connection {
    pub device: u8,
    /// The hello, updated with the client's latest visibility.
    pub hello: Attach,
    /// The position of the hello in the order of all hellos and confirms.
    pub hello_order: u64,
    pub attempt: u32,
    /// The time at which the connection lost its owner.
    pub lost_at: Option<u64>,
    /// False once the client has opened a newer connection.
    pub is_current: bool,
    pub is_welcomed: bool,
    pub is_caught_up: bool,
    pub window: Option<WindowId>,
    pub screen: BTreeMap<DeliveryKey, Progress>,
    /// Withdraws that the owner sent but a link failure discarded.
    pub lost_withdraws: BTreeSet<DeliveryKey>,
    /// Client requests that have no reply yet.
    pub pending: BTreeMap<u64, Command>,
}

/// A message from the owner to a connection.
#[derive(Clone, Debug)]
pub enum Message {
    Welcome { window: WindowId, acks: Vec<AckReply> },
    Resumed,
    Rejected,
    Reply { number: u64, reply: AckReply, is_dismiss: bool },
    Action(Action),
}

#[derive(Default)]
pub struct Edges {
    pub connections: BTreeMap<ConnectionId, Connection>,
    /// The screen of each device when its last connection ended.
    pub last_screens: BTreeMap<u8, BTreeMap<DeliveryKey, Progress>>,
    /// The ledger time and arrival order of the first settling confirm of each delivery.
    confirmed: BTreeMap<(Option<u8>, DeliveryKey), (u64, u64)>,
    order: u64,
}

pub fn key_of(shown: &DeliveryKey) -> Key {
    Key { id: EngagementId::parse(&shown.0).unwrap(), window: shown.1 }
}

/// Returns whether the engagement targets only the active device.
pub fn targets_active_device(id: &str) -> bool {
    number(id) >= 4
}

impl Connection {
    /// Returns the attach that the edge sends for this connection.
    pub fn attach(&self) -> Attach {
        if !self.is_welcomed {
            return self.hello.clone();
        }
        let steps = self.screen.values().map(|progress| progress.step).collect();
        let greeting = Greeting::Again { window: self.window, steps, is_caught_up: self.is_caught_up };
        Attach { open: self.screen.keys().map(key_of).collect(), acks: Vec::new(), greeting, ..self.hello.clone() }
    }

    fn record_step(&mut self, shown: &DeliveryKey, step: u32) {
        if let Some(progress) = self.screen.get_mut(shown) {
            *progress = Progress { step: progress.step.max(step), is_sent: true };
        }
    }
}

impl Edges {
    pub fn next_order(&mut self) -> u64 {
        self.order += 1;
        self.order
    }

    pub fn current(&self, device: u8) -> Option<ConnectionId> {
        self.connections.iter().find(|(_, state)| state.device == device && state.is_current).map(|(connection, _)| *connection)
    }

    /// Ends a connection and saves its screen, which the client may report in its next hello.
    pub fn end(&mut self, connection: ConnectionId) {
        if let Some(state) = self.connections.remove(&connection)
            && state.is_current
        {
            self.last_screens.insert(state.device, state.screen);
        }
    }

    /// Clears the screens of connections that have had no owner for a full lease, and ends those that still wait for a
    /// welcome. Returns the number of non-empty screens cleared.
    pub fn expire_leases(&mut self, now: u64, lease: u64) -> usize {
        let is_over = |state: &Connection| state.lost_at.is_some_and(|since| now >= since + lease);
        let unanswered =
            self.connections.iter().filter(|(_, state)| is_over(state) && !state.is_welcomed).map(|(connection, _)| *connection);
        for connection in unanswered.collect::<Vec<_>>() {
            self.end(connection);
        }
        let mut count = 0;
        for state in self.connections.values_mut().filter(|state| is_over(state)) {
            count += usize::from(!state.screen.is_empty());
            state.screen.clear();
        }
        count
    }

    /// Discards the recorded confirms, because the user was erased.
    pub fn forget(&mut self) {
        self.confirmed.clear();
    }

    fn oracle_key(&self, device: u8, shown: &DeliveryKey) -> (Option<u8>, DeliveryKey) {
        ((number(&shown.0) < 2).then_some(device), shown.clone())
    }

    /// Receives a message from the owner and applies it to the connection.
    pub fn receive(&mut self, connection: ConnectionId, attempt: u32, message: &Message) {
        let Some(state) = self.connections.get_mut(&connection).filter(|state| state.attempt == attempt) else { return };
        match message {
            Message::Rejected | Message::Action(Action::Close(_)) => self.end(connection),
            Message::Welcome { window, acks } => {
                state.is_welcomed = true;
                state.window = Some(*window);
                for reply in acks {
                    self.receive_reply(connection, reply);
                }
            }
            Message::Resumed => {}
            Message::Reply { number, reply, is_dismiss } => {
                state.pending.remove(number);
                if let (AckReply::Confirm(confirm), true) = (reply, is_dismiss) {
                    state.screen.remove(&(confirm.id.to_string(), confirm.window));
                }
                self.receive_reply(connection, reply);
            }
            // Updates and grants do not change which keys are on screen.
            Message::Action(
                Action::Update { .. } | Action::PersonalUpdate { .. } | Action::Grant { .. } | Action::OfferTiming(_) | Action::ReportUse,
            ) => {}
            Message::Action(Action::CaughtUp) => {
                assert!(!state.is_caught_up, "a connection was caught up twice");
                state.is_caught_up = true;
            }
            Message::Action(Action::Window(window)) => {
                assert!(state.window < Some(window.id), "a connection received the same window twice");
                state.window = Some(window.id);
            }
            Message::Action(Action::Progress { id, window, step, .. }) => state.record_step(&(id.to_string(), *window), *step),
            Message::Action(Action::Withdraw { id, window, .. }) => {
                let shown = (id.to_string(), *window);
                state.screen.remove(&shown);
                state.lost_withdraws.remove(&shown);
            }
            Message::Action(Action::Offer(offer)) => self.receive_offer(connection, offer),
        }
    }

    /// Records a confirm if it settles the delivery.
    pub fn receive_confirm(&mut self, device: u8, reply: &AckReply) {
        let AckReply::Confirm(confirm) = reply else { return };
        if confirm.state.is_settled() {
            let key = self.oracle_key(device, &(confirm.id.to_string(), confirm.window));
            let received = (confirm.at.0, self.next_order());
            self.confirmed.entry(key).or_insert(received);
        }
    }

    fn receive_reply(&mut self, connection: ConnectionId, reply: &AckReply) {
        let AckReply::Confirm(confirm) = reply else { return };
        let state = self.connections.get_mut(&connection).expect("the receiving connection exists");
        let shown = (confirm.id.to_string(), confirm.window);
        state.record_step(&shown, confirm.step);
        if confirm.state.is_settled() {
            state.screen.remove(&shown);
        }
        let device = state.device;
        self.receive_confirm(device, reply);
    }

    fn receive_offer(&mut self, connection: ConnectionId, offer: &Offer) {
        let shown = (offer.id.to_string(), offer.window);
        let state = &self.connections[&connection];
        let device = state.device;
        if let Some((at, order)) = self.confirmed.get(&self.oracle_key(device, &shown)) {
            assert!(state.hello_order < *order, "{shown:?} was offered on a connection that came after its confirm");
            assert!(offer.at.0 <= *at, "{shown:?} was offered after its confirm");
        }
        if targets_active_device(offer.id.as_str()) {
            // Skip connections without a welcome, whose open keys the ledger may not know yet. A withdraw counts once
            // it is sent, even if the link loses it.
            let others = self.connections.iter().filter(|(other, state)| **other != connection && state.is_current && state.is_welcomed);
            let mut showing = others.filter(|(_, state)| state.screen.contains_key(&shown) && !state.lost_withdraws.contains(&shown));
            assert_eq!(showing.next().map(|(other, _)| other), None, "{shown:?} is offered to {connection} and shown elsewhere");
        }
        let state = self.connections.get_mut(&connection).expect("the receiving connection exists");
        let before = state.screen.insert(shown.clone(), Progress { step: offer.step - 1, is_sent: true });
        assert!(before.is_none(), "{shown:?} was offered on {connection}, which already shows it");
    }
}

pub fn device_number(device: &DeviceId) -> u8 {
    number(device.as_str())
}
