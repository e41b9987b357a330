//! Sends each step's items to the connections, as one message per connection.
//!
//! A connection is dropped if a send fails. The ledger keeps the deliveries that it missed.

use metrics::counter;
use tracing::{debug, error};

use super::User;
use crate::ledger::model::command::Departure;
use crate::ledger::model::effect::{Action, Effect, Offer};
use crate::ledger::model::ids::{ConnectionId, DeviceId};
use crate::owner::attached::AttachedConnection;
use crate::owner::edge_sender::NotDelivered;
use crate::owner::work::{Part, Step};
use crate::ports::session::{Attempt, Item};
use crate::telemetry::names;

impl User {
    pub(super) fn carry_out(&mut self, step: &mut Step, effects: Vec<Effect>) {
        for Effect { connection, action, .. } in effects {
            // A connection that is still attaching gets its full state with the attach result.
            let Some(attached) = self.attached.get(connection).filter(|attached| attached.is_attached) else { continue };
            if let Action::Offer(offer) = &action {
                self.watch(&attached.device, offer);
            }
            step.tell(connection, Item::Do(action));
        }
    }

    fn watch(&self, device: &DeviceId, offer: &Offer) {
        if self.settled.forbids(offer, device) {
            counter!(names::REDELIVERY_AFTER_ACK_TOTAL).increment(1);
            error!(user_device = %device, window = %offer.window, "ledger offered a delivery that was already confirmed as settled");
        }
    }

    /// Sends a step's items, skipping closed connections.
    pub(super) fn send_step(&mut self, step: Step) {
        for part in step.parts {
            let (connection, is_end) = (part.connection, part.is_end());
            let Part { items, .. } = part;
            let Some(attached) = self.attached.get(connection) else { continue };
            match attached.tell(items) {
                Ok(()) if is_end => self.leave(connection),
                Ok(()) => {}
                Err(why) => self.lose(connection, why),
            }
        }
    }

    /// Sends a single item.
    pub(super) fn tell_one(&mut self, attempt: Attempt, item: Item) {
        let mut step = Step::default();
        step.tell(attempt.connection, item);
        self.send_step(step);
    }

    /// Drops a connection that the ledger has rejected or detached.
    fn leave(&mut self, connection: ConnectionId) {
        if let Some(attached) = self.attached.remove(connection) {
            attached.leave();
        }
    }

    /// Drops a connection after a failed send.
    fn lose(&mut self, connection: ConnectionId, why: NotDelivered) {
        let Some(attached) = self.attached.remove(connection) else { return };
        debug!(%connection, ?why, "connection lost");
        self.tell_gone(attached.device.clone(), connection, Departure::Lost, 0);
        match why {
            NotDelivered::Cut => attached.leave(),
            NotDelivered::NotSent => self.unsent_reattaches.extend(attached.send_back()),
        }
    }

    /// Asks a connection's edge to re-attach. The ledger marks the connection as lost until then, in case the edge
    /// dies.
    pub(super) fn send_back(&mut self, connection: ConnectionId) {
        if let Some(attached) = self.attached.remove(connection) {
            self.sent_back(attached);
        }
    }

    pub(super) fn sent_back(&mut self, attached: AttachedConnection) {
        self.tell_gone(attached.device.clone(), attached.connection, Departure::Lost, 0);
        self.unsent_reattaches.extend(attached.send_back());
    }
}
