//! The state that a device keeps across connections: its screen and its unconfirmed acks. This module does no I/O.

use std::collections::BTreeMap;

use engage::tools::history::key::Key;
use engage::tools::history::record::{Event, Session, is_settled};
use serde_json::{Value, json};

/// The due time of a delivery on which no action is scheduled.
pub const NEVER: u64 = u64::MAX;

/// A delivery on the screen.
#[derive(Clone, Debug)]
pub struct Shown {
    /// The next step to ack.
    pub step: u64,
    pub steps: u64,
    /// When the user acts next.
    pub due_us: u64,
    /// Whether the device has sent any ack for the delivery.
    pub is_seen: bool,
}

/// An unconfirmed ack, or a dismiss if `step` is `None`.
#[derive(Clone, Debug)]
pub struct Pending {
    pub key: Key,
    pub step: Option<u64>,
    pub data: Value,
    /// The step that the data of a dismiss belongs to.
    pub data_step: u64,
    pub reference: i64,
    /// The session on which the message was last sent.
    pub session: Session,
    pub sent_us: u64,
    /// When to resend the message after a retryable error.
    pub retry_at_us: Option<u64>,
}

impl Pending {
    /// Returns the history entry for sending this message.
    pub fn entry(&self, session: Session, reference: Option<i64>) -> Event {
        let Pending { key, step, data, data_step, .. } = self.clone();
        Event::Ack { session, key, step, data, reference, data_step }
    }

    /// Returns the message without a `ref`, for a hello or an HTTP post.
    pub fn message(&self) -> Value {
        let Key { id, window, .. } = &self.key;
        match self.step {
            Some(step) => json!({"type": "ack", "id": id, "window": window, "step": step, "data": self.data}),
            None => json!({"type": "dismiss", "id": id, "window": window, "step": self.data_step, "data": self.data}),
        }
    }

    /// Returns the message with a `ref`, for an open connection.
    pub fn message_with_ref(&self, reference: i64) -> Value {
        let mut message = self.message();
        message["ref"] = json!(reference);
        message
    }
}

/// The fields of a confirm that affect the device's state.
pub struct Confirmed<'a> {
    pub key: &'a Key,
    pub step: u64,
    pub state: &'a str,
    pub reference: Option<i64>,
}

#[derive(Default)]
pub struct DeviceState {
    pub screen: BTreeMap<Key, Shown>,
    pub outbox: Vec<Pending>,
    last_reference: i64,
}

impl DeviceState {
    /// Clears the screen and the outbox, as a reinstall does. References are not reused, so that they stay unique in
    /// the history.
    pub fn reset(&mut self) {
        self.screen.clear();
        self.outbox.clear();
    }

    pub fn next_reference(&mut self) -> i64 {
        self.last_reference += 1;
        self.last_reference
    }

    /// Returns whether an ack for `key` was sent on `session` and is still unconfirmed.
    pub fn is_pending(&self, key: &Key, session: Session) -> bool {
        self.outbox.iter().any(|pending| pending.key == *key && pending.session == session)
    }

    pub fn show(&mut self, key: Key, shown: Shown) {
        self.screen.insert(key, shown);
    }

    pub fn remove_from_screen(&mut self, key: &Key) {
        self.screen.remove(key);
    }

    /// Advances a delivery after another device has acked `step`.
    pub fn on_progress(&mut self, key: &Key, step: u64) {
        if let Some(shown) = self.screen.get_mut(key) {
            shown.step = shown.step.max(step + 1);
        }
    }

    /// Adds a message to the outbox, replacing any earlier message for the same key.
    pub fn on_sent(&mut self, pending: Pending) {
        self.outbox.retain(|earlier| earlier.key != pending.key);
        if let Some(shown) = self.screen.get_mut(&pending.key) {
            shown.due_us = NEVER;
            shown.is_seen = true;
        }
        self.outbox.push(pending);
    }

    /// Applies a confirm. If the delivery stays on the screen, its next step is due at `due_us`.
    pub fn on_confirm(&mut self, confirmed: &Confirmed<'_>, due_us: u64) {
        let Confirmed { key, step, state, reference } = *confirmed;
        let is_final = is_settled(state);
        // The outbox has one entry per key, so a confirm without a reference is for that entry.
        let is_dismissal = |pending: &Pending| reference.is_none() && pending.key == *key && pending.step.is_none();
        let is_confirmed = |pending: &Pending| reference == Some(pending.reference) || is_dismissal(pending);
        let is_snoozed = !is_final && self.outbox.iter().any(|pending| is_confirmed(pending) && pending.step.is_none());
        let is_obsolete = |pending: &Pending| is_final || pending.step.is_some_and(|pending_step| pending_step <= step);
        self.outbox.retain(|pending| !is_confirmed(pending) && (pending.key != *key || !is_obsolete(pending)));
        if is_final || is_snoozed {
            self.screen.remove(key);
        } else if let Some(shown) = self.screen.get_mut(key) {
            shown.step = shown.step.max(step + 1);
            shown.due_us = due_us;
        }
    }

    /// Applies an error. The ack is resent at `retry_at_us`, or discarded if that is `None`.
    pub fn on_error(&mut self, (reference, key): (Option<i64>, Option<&Key>), retry_at_us: Option<u64>) {
        let is_rejected = |pending: &Pending| reference == Some(pending.reference) || Some(&pending.key) == key;
        if retry_at_us.is_some() {
            self.outbox.iter_mut().filter(|pending| is_rejected(pending)).for_each(|pending| pending.retry_at_us = retry_at_us);
            return;
        }
        // The ledger dropped the delivery when its window closed, so remove it from the screen too.
        let rejected: Vec<Key> = self.outbox.iter().filter(|pending| is_rejected(pending)).map(|pending| pending.key.clone()).collect();
        self.outbox.retain(|pending| !is_rejected(pending));
        rejected.iter().for_each(|key| self.remove_from_screen(key));
    }

    /// Returns the time of the next action or retry.
    pub fn next_due(&self) -> Option<u64> {
        let shown = self.screen.values().map(|shown| shown.due_us);
        shown.chain(self.outbox.iter().filter_map(|pending| pending.retry_at_us)).min()
    }

    /// Returns the send time of the oldest message that awaits a response on `session`.
    pub fn oldest_unconfirmed_us(&self, session: Session) -> Option<u64> {
        let open = self.outbox.iter().filter(|pending| pending.session == session && pending.retry_at_us.is_none());
        open.map(|pending| pending.sent_us).min()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn key(id: &str) -> Key {
        Key::new("u", id, "w")
    }

    fn with_pending(step: Option<u64>) -> DeviceState {
        let mut device = DeviceState::default();
        device.show(key("a"), Shown { step: 1, steps: 3, due_us: 5, is_seen: false });
        let reference = device.next_reference();
        device.on_sent(Pending {
            key: key("a"),
            step,
            data: Value::Null,
            data_step: 0,
            reference,
            session: 1,
            sent_us: 7,
            retry_at_us: None,
        });
        device
    }

    fn confirm(device: &mut DeviceState, (step, state): (u64, &str), reference: Option<i64>) {
        device.on_confirm(&Confirmed { key: &key("a"), step, state, reference }, 9);
    }

    #[test]
    fn confirm_clears_ack_and_schedules_next_step() {
        let mut device = with_pending(Some(1));
        assert_eq!((device.next_due(), device.oldest_unconfirmed_us(1), device.oldest_unconfirmed_us(2)), (Some(NEVER), Some(7), None));
        confirm(&mut device, (1, "in_progress"), Some(1));
        assert!(device.outbox.is_empty());
        assert_eq!((device.screen[&key("a")].step, device.next_due()), (2, Some(9)));
        confirm(&mut device, (3, "completed"), None);
        assert!(device.screen.is_empty());
    }

    #[test]
    fn confirm_of_lower_step_keeps_ack_pending() {
        let mut device = with_pending(Some(2));
        confirm(&mut device, (1, "in_progress"), None);
        assert_eq!(device.outbox.len(), 1);
        confirm(&mut device, (2, "in_progress"), None);
        assert!(device.outbox.is_empty());
    }

    #[test]
    fn snoozed_delivery_leaves_screen() {
        let mut device = with_pending(None);
        confirm(&mut device, (0, "offered"), Some(1));
        assert!(device.screen.is_empty() && device.outbox.is_empty());
    }

    #[test]
    fn retryable_error_schedules_retry_and_permanent_error_discards_ack() {
        let mut device = with_pending(Some(1));
        device.on_error((Some(1), None), Some(20));
        assert_eq!((device.next_due(), device.oldest_unconfirmed_us(1)), (Some(20), None));
        device.on_error((None, Some(&key("a"))), None);
        assert!(device.screen.is_empty() && device.outbox.is_empty());
    }
}
