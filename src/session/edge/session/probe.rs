//! Suspends the session of a holder that does not respond to a probe.
//!
//! The holder may have lost its network, so its lease must start. It may also be busy, so its socket stays open, and
//! its next input attaches it again.

use std::time::{Duration, Instant};

use super::{Session, Stage};
use crate::interfaces::owners::Owner;
use crate::ledger::model::command::Departure;
use crate::session::messages::ToOwner;

/// Time within which a client must respond to a probe.
const PROBE_TIMEOUT: Duration = Duration::from_secs(3);

impl Session {
    /// Records that the client was pinged.
    pub(crate) fn start_probe(&mut self, now: Instant) {
        self.probe_deadline.get_or_insert(now + PROBE_TIMEOUT);
    }

    /// Records input from a client that was pinged.
    pub(crate) fn end_probe(&mut self, now: Instant) {
        self.probe_deadline = None;
        if self.stage == Stage::Suspended {
            self.detach(now);
        }
    }

    /// Returns the message that starts the device's lease, if the client has missed a probe.
    pub(crate) fn missed_probe(&self, now: Instant) -> Option<(Owner, ToOwner)> {
        let owner = self.owner().filter(|_| self.probe_deadline.is_some_and(|deadline| deadline <= now))?;
        // Only a client that reports use has a grace period to lose.
        let departure = if self.last_use.is_some() { Departure::Unresponsive } else { Departure::Lost };
        Some((owner, self.gone(departure)))
    }

    /// Leaves the owner after [`Session::missed_probe`]. If that message could not be sent, the session has already
    /// backed off, and repeats the message after its next attach.
    pub(crate) fn suspend(&mut self) {
        if self.owner().is_some() {
            self.stage = Stage::Suspended;
            self.is_ownerless = true;
        }
    }
}
