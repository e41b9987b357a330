//! Sends each step's items to the connections, as one message per connection.
//!
//! A connection is dropped if a send fails. The ledger keeps the deliveries that it missed.

use metrics::counter;
use tracing::{debug, error};

use super::User;
use crate::ledger::model::command::Departure;
use crate::ledger::model::effect::{Action, Effect, Offer};
use crate::ledger::model::ids::{ConnectionId, DeviceId};
use crate::session::messages::{Attempt, Item};
use crate::session::owner::attached::AttachedConnection;
use crate::session::owner::edge_sender::NotDelivered;
use crate::session::owner::work::{ConnectionItems, StepOutput};
use crate::telemetry::names;

impl User {
    pub(super) fn add_effects(&mut self, output: &mut StepOutput, effects: Vec<Effect>) {
        let mut probed = Vec::new();
        for Effect { connection, action, .. } in effects {
            // A connection that is still attaching gets its full state with the attach result.
            let Some(attached) = self.attached.get(connection).filter(|attached| attached.is_attached) else { continue };
            if let Action::Offer(offer) = &action {
                self.check_for_redelivery(&attached.device, offer);
                // If the device has lost its network, the offer could expire there while another device can show it.
                if self.attached.is_other_device_visible(&attached.device) && !probed.contains(&connection) {
                    probed.push(connection);
                }
            }
            output.send(connection, Item::Do(action));
        }
        probed.into_iter().for_each(|connection| output.send(connection, Item::Probe));
    }

    fn check_for_redelivery(&self, device: &DeviceId, offer: &Offer) {
        if self.settled.forbids(offer, device) {
            counter!(names::REDELIVERY_AFTER_ACK_TOTAL).increment(1);
            error!(user_device = %device, window = %offer.window, "ledger offered a delivery that was already confirmed as settled");
        }
    }

    /// Sends a step's items, skipping closed connections.
    pub(super) fn send_output(&mut self, output: StepOutput) {
        for part in output.parts {
            let (connection, is_end) = (part.connection, part.is_end());
            let ConnectionItems { items, .. } = part;
            let Some(attached) = self.attached.get(connection) else { continue };
            match attached.send(items) {
                Ok(()) if is_end => self.remove_connection(connection),
                Ok(()) => {}
                Err(why) => self.drop_after_failed_send(connection, why),
            }
        }
    }

    /// Sends a single item.
    pub(super) fn send_item(&mut self, attempt: Attempt, item: Item) {
        let mut output = StepOutput::default();
        output.send(attempt.connection, item);
        self.send_output(output);
    }

    /// Drops a connection that the ledger has rejected or detached.
    fn remove_connection(&mut self, connection: ConnectionId) {
        if let Some(attached) = self.attached.remove(connection) {
            attached.leave();
        }
    }

    /// Drops a connection after a failed send.
    fn drop_after_failed_send(&mut self, connection: ConnectionId, why: NotDelivered) {
        let Some(attached) = self.attached.remove(connection) else { return };
        debug!(%connection, ?why, "connection lost");
        self.queue_detach(attached.device.clone(), connection, Departure::Lost, 0);
        match why {
            NotDelivered::Cut => attached.leave(),
            NotDelivered::NotSent => self.unsent_reattaches.extend(attached.request_reattach()),
        }
    }

    /// Asks a connection's edge to re-attach. The ledger marks the connection as lost until then, in case the edge
    /// dies.
    pub(super) fn request_reattach(&mut self, connection: ConnectionId) {
        if let Some(attached) = self.attached.remove(connection) {
            self.request_reattach_of(attached);
        }
    }

    pub(super) fn request_reattach_of(&mut self, attached: AttachedConnection) {
        self.queue_detach(attached.device.clone(), attached.connection, Departure::Lost, 0);
        self.unsent_reattaches.extend(attached.request_reattach());
    }
}
