//! A connection's acks and dismisses that await a response. They are numbered, ordered, limited and time out.

use std::collections::VecDeque;
use std::time::Instant;

use crate::ledger::model::command::{Attach, Greeting, Key};
use crate::ports::session::DeviceMessage;

/// Maximum total size of pending data, chosen so that an attach fits into one message to the owner.
const BYTES_MAX: usize = 256 * 1024;

/// The queue of pending requests.
#[derive(Debug, Default)]
pub struct Pending {
    asked: VecDeque<PendingRequest>,
    next_number: u64,
    data_bytes: usize,
}

#[derive(Debug)]
pub struct PendingRequest {
    pub number: u64,
    /// Invariant: an ack or a dismiss, with this number.
    said: DeviceMessage,
    /// The client's `ref`.
    pub reference: Option<i64>,
    pub taken_at: Instant,
}

impl PendingRequest {
    pub fn key(&self) -> Key {
        self.said.key().expect("invariant: an ack or a dismiss")
    }

    pub fn is_dismiss(&self) -> bool {
        !matches!(&self.said, DeviceMessage::Ack { ack, .. } if !ack.is_dismiss)
    }
}

impl Pending {
    /// Numbers and queues an ack or dismiss.
    ///
    /// # Errors
    /// Returns the message if `most` requests are pending or the data limit would be exceeded.
    pub fn ask(
        &mut self,
        mut said: DeviceMessage,
        reference: Option<i64>,
        taken_at: Instant,
        most: usize,
    ) -> Result<DeviceMessage, DeviceMessage> {
        let data_bytes = said.data_bytes();
        if self.asked.len() >= most || self.data_bytes + data_bytes > BYTES_MAX {
            return Err(said);
        }
        let number = self.next_number;
        self.next_number += 1;
        self.data_bytes += data_bytes;
        said.set_number(number);
        self.asked.push_back(PendingRequest { number, said: said.clone(), reference, taken_at });
        Ok(said)
    }

    /// Removes the request that a response refers to. Returns `None` if it is no longer pending.
    pub fn answered(&mut self, number: u64) -> Option<PendingRequest> {
        let at = self.asked.iter().position(|asked| asked.number == number)?;
        self.take(at)
    }

    /// Removes the oldest request if it arrived at or before `taken_before`.
    pub fn expired(&mut self, taken_before: Instant) -> Option<PendingRequest> {
        if self.asked.front()?.taken_at > taken_before {
            return None;
        }
        self.take(0)
    }

    fn take(&mut self, at: usize) -> Option<PendingRequest> {
        let asked = self.asked.remove(at)?;
        self.data_bytes -= asked.said.data_bytes();
        if self.asked.is_empty() {
            // Free the buffer so that an idle connection holds no memory for it.
            self.asked = VecDeque::new();
        }
        Some(asked)
    }

    /// Returns the oldest pending message.
    pub fn first(&self) -> Option<DeviceMessage> {
        self.asked.front().map(|asked| asked.said.clone())
    }

    /// Returns all pending messages, in order.
    pub fn said(&self) -> Vec<DeviceMessage> {
        self.asked.iter().map(|asked| asked.said.clone()).collect()
    }

    /// Raises the steps in a re-attach to include pending acks. Those acks are applied first and get their own
    /// confirms, so the ledger must not report them as another device's progress.
    pub fn count_in(&self, mut report: Attach) -> Attach {
        let Greeting::Again { steps, .. } = &mut report.greeting else { return report };
        for (key, step) in report.open.iter().zip(steps) {
            let own = self.asked.iter().filter_map(|asked| match &asked.said {
                DeviceMessage::Ack { ack, .. } if ack.id == key.id && ack.window == key.window && !ack.is_dismiss => Some(ack.step),
                _ => None,
            });
            *step = own.fold(*step, u32::max);
        }
        report
    }

    /// Returns when the oldest pending request arrived.
    pub fn oldest(&self) -> Option<Instant> {
        self.asked.front().map(|asked| asked.taken_at)
    }
}
