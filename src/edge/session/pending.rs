//! The acks and dismisses of one connection that no owner has answered yet: numbered, in order, bounded, each given up on in time.

use std::collections::VecDeque;
use std::time::Instant;

use crate::ledger::model::command::{Attach, Greeting, Key};
use crate::ports::session::DeviceMessage;

/// Most bytes of data that wait; with it, an attach fits into one message to an owner.
const BYTES_MAX: usize = 256 * 1024;

/// See the head of the file.
#[derive(Debug, Default)]
pub struct Pending {
    asked: VecDeque<PendingRequest>,
    next_number: u64,
    data_bytes: usize,
}

/// One that waits.
#[derive(Debug)]
pub struct PendingRequest {
    pub number: u64,
    /// Invariant: an ack or a dismiss, with this number.
    said: DeviceMessage,
    /// The client's own number for it.
    pub reference: Option<i64>,
    pub taken_at: Instant,
}

impl PendingRequest {
    /// The delivery.
    pub fn key(&self) -> Key {
        self.said.key().expect("invariant: an ack or a dismiss")
    }

    /// Whether it was a dismiss.
    pub fn is_dismiss(&self) -> bool {
        !matches!(self.said, DeviceMessage::Ack { .. })
    }
}

impl Pending {
    /// Takes an ack or a dismiss on, and numbers it.
    ///
    /// # Errors
    /// It, when `most` wait, or too many bytes of data.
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

    /// Takes one out that is answered; none, when it is not waited for any more.
    pub fn answered(&mut self, number: u64) -> Option<PendingRequest> {
        let at = self.asked.iter().position(|asked| asked.number == number)?;
        self.take(at)
    }

    /// Takes the oldest out, if it is older than that.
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
            // An idle connection keeps no memory for it.
            self.asked = VecDeque::new();
        }
        Some(asked)
    }

    /// The oldest, as an owner is told.
    pub fn first(&self) -> Option<DeviceMessage> {
        self.asked.front().map(|asked| asked.said.clone())
    }

    /// All of it, as an owner is told.
    pub fn said(&self) -> Vec<DeviceMessage> {
        self.asked.iter().map(|asked| asked.said.clone()).collect()
    }

    /// What waits goes ahead of this report, and its answers tell the client of its own steps: the ledger need not tell of them as of another device's.
    pub fn count_in(&self, mut report: Attach) -> Attach {
        let Greeting::Again { steps, .. } = &mut report.greeting else { return report };
        for (key, step) in report.open.iter().zip(steps) {
            let own = self.asked.iter().filter_map(|asked| match &asked.said {
                DeviceMessage::Ack { ack, .. } if ack.id == key.id && ack.window == key.window => Some(ack.step),
                _ => None,
            });
            *step = own.fold(*step, u32::max);
        }
        report
    }

    /// Since when the oldest waits.
    pub fn oldest(&self) -> Option<Instant> {
        self.asked.front().map(|asked| asked.taken_at)
    }
}
