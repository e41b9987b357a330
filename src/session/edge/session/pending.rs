//! A connection's acks, dismisses and requests for campaigns that await a response. They are numbered, ordered, limited
//! and time out.

use std::collections::VecDeque;
use std::time::Instant;

use crate::ledger::model::command::{Attach, Greeting};
use crate::ledger::model::ids::EngagementId;
use crate::protocol::rejection::Rejection;
use crate::session::messages::DeviceMessage;

/// Maximum total size of pending data, chosen so that an attach fits into one message to the owner.
const BYTES_MAX: usize = 256 * 1024;

/// The queue of pending requests.
#[derive(Debug, Default)]
pub struct Pending {
    requests: VecDeque<PendingRequest>,
    next_number: u64,
    data_bytes: usize,
}

#[derive(Debug)]
pub struct PendingRequest {
    pub number: u64,
    /// Invariant: it has this number.
    message: DeviceMessage,
    /// The client's `ref`.
    pub reference: Option<i64>,
    pub taken_at: Instant,
}

impl PendingRequest {
    /// Returns the requested campaign, or `None` for an ack or dismiss.
    pub fn campaign(&self) -> Option<&EngagementId> {
        if let DeviceMessage::Request { id, .. } = &self.message { Some(id) } else { None }
    }

    /// Makes an error refer to this request.
    pub fn identify(&self, rejection: Rejection) -> Rejection {
        identify(rejection.with_reference(self.reference), &self.message)
    }

    pub fn is_dismiss(&self) -> bool {
        !matches!(&self.message, DeviceMessage::Ack { ack, .. } if !ack.is_dismiss)
    }
}

/// Adds the message's delivery or campaign to an error.
pub(super) fn identify(rejection: Rejection, message: &DeviceMessage) -> Rejection {
    match (message, message.key()) {
        (DeviceMessage::Request { id, .. }, _) => rejection.with_id(id),
        (_, Some(key)) => rejection.with_key(&key.id, key.window),
        (_, None) => rejection,
    }
}

impl Pending {
    /// Numbers and queues a message.
    ///
    /// # Errors
    /// Returns the message if `count_max` requests are pending or the data limit would be exceeded.
    pub fn ask(
        &mut self,
        mut message: DeviceMessage,
        reference: Option<i64>,
        taken_at: Instant,
        count_max: usize,
    ) -> Result<DeviceMessage, DeviceMessage> {
        let data_bytes = message.data_bytes();
        if self.requests.len() >= count_max || self.data_bytes + data_bytes > BYTES_MAX {
            return Err(message);
        }
        let number = self.next_number;
        self.next_number += 1;
        self.data_bytes += data_bytes;
        message.set_number(number);
        self.requests.push_back(PendingRequest { number, message: message.clone(), reference, taken_at });
        Ok(message)
    }

    /// Removes the request that a response refers to. Returns `None` if it is no longer pending.
    pub fn answered(&mut self, number: u64) -> Option<PendingRequest> {
        let index = self.requests.iter().position(|request| request.number == number)?;
        self.remove(index)
    }

    /// Removes the oldest request if it arrived at or before `cutoff`.
    pub fn expired(&mut self, cutoff: Instant) -> Option<PendingRequest> {
        if self.requests.front()?.taken_at > cutoff {
            return None;
        }
        self.remove(0)
    }

    fn remove(&mut self, index: usize) -> Option<PendingRequest> {
        let request = self.requests.remove(index)?;
        self.data_bytes -= request.message.data_bytes();
        if self.requests.is_empty() {
            // Free the buffer so that an idle connection holds no memory for it.
            self.requests = VecDeque::new();
        }
        Some(request)
    }

    /// Returns the oldest pending message.
    pub fn first(&self) -> Option<DeviceMessage> {
        self.requests.front().map(|request| request.message.clone())
    }

    /// Returns all pending messages, in order.
    pub fn messages(&self) -> Vec<DeviceMessage> {
        self.requests.iter().map(|request| request.message.clone()).collect()
    }

    /// Raises the steps in a re-attach to include pending acks. Those acks are applied first and get their own
    /// confirms, so the ledger must not report them as another device's progress.
    pub(crate) fn count_in(&self, mut report: Attach) -> Attach {
        let Greeting::Again { steps, .. } = &mut report.greeting else { return report };
        for (key, step) in report.open.iter().zip(steps) {
            let pending_steps = self.requests.iter().filter_map(|request| match &request.message {
                DeviceMessage::Ack { ack, .. } if ack.id == key.id && ack.window == key.window && !ack.is_dismiss => Some(ack.step),
                _ => None,
            });
            *step = pending_steps.fold(*step, u32::max);
        }
        report
    }

    /// Returns when the oldest pending request arrived.
    pub fn oldest(&self) -> Option<Instant> {
        self.requests.front().map(|request| request.taken_at)
    }
}
