//! A session's place in the admission of attaches. It takes and returns the slots of [`AttachSlots`].

use std::time::Instant;

use crate::ledger::model::ids::ConnectionId;
use crate::runtime::admission::attaches::{AttachEnd, AttachSlots, Priority, Ticket};
use crate::util::clock;

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum Turn {
    #[default]
    None,
    Waiting(Ticket),
    /// The session has a slot, and has not used it yet.
    Granted,
    /// The session has a slot for the attach that it sent at this time.
    InFlight(Instant),
}

impl Turn {
    /// Returns whether the session may send an attach now. If not, it waits in the queue.
    pub(super) fn request(&mut self, slots: &mut AttachSlots, connection: ConnectionId, priority: Priority) -> bool {
        let has_slot = match *self {
            Turn::Granted => true,
            Turn::Waiting(ticket) if ticket.priority <= priority => false,
            // The session has become more urgent, or its attach in flight went to an earlier owner.
            Turn::None | Turn::Waiting(_) | Turn::InFlight(_) => {
                self.end(slots, AttachEnd::Cancelled);
                slots.take_or_wait(connection, priority).inspect_err(|ticket| *self = Turn::Waiting(*ticket)).is_ok()
            }
        };
        if has_slot {
            *self = Turn::InFlight(clock::monotonic());
        }
        has_slot
    }

    /// Leaves the queue, or returns the slot.
    pub(super) fn end(&mut self, slots: &mut AttachSlots, end: AttachEnd) {
        match std::mem::take(self) {
            Turn::None => {}
            Turn::Waiting(ticket) => slots.stop_waiting(ticket),
            Turn::Granted | Turn::InFlight(_) => slots.release(end),
        }
    }
}
