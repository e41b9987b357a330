//! What a client said to an id that its person goes by no more: what had no answer when the connection ended, and what was said until the client knew. It counts for
//! the id of now, and is not answered.

use std::time::{Duration, Instant};

use super::{Session, Stage};
use crate::ledger::Command;
use crate::ledger::model::command::By;
use crate::owner::limits::Limits;

impl Session {
    /// Whether the connection is over because the person goes by another id.
    #[must_use]
    pub fn is_led_on(&self) -> bool {
        self.stage == Stage::LedOn
    }

    /// Whether something is still to be said for the id of now.
    #[must_use]
    pub fn has_late(&self) -> bool {
        self.is_led_on() && self.pending.oldest().is_some()
    }

    /// The next ack or dismiss to say, with its number, once the one before is `done`. It stays until it is done itself. What an owner can't be found for within a
    /// lease is dropped.
    pub fn next_late(&mut self, done: Option<u64>, now: Instant, limits: &Limits) -> Option<(u64, Command)> {
        if let Some(number) = done {
            self.pending.answered(number);
        }
        // Before the connection ended, it may have waited as long as a request may take.
        let patience = Duration::from_millis(limits.request_timeout_ms.saturating_add(limits.lease_ms));
        if let Some(taken_before) = now.checked_sub(patience) {
            while self.pending.expired(taken_before).is_some() {}
        }
        let said = self.pending.first()?;
        // 1: made before any second that a sign-out can name, as far as is known.
        let by = By { issued_at: self.issued_at.max(1), ..By::posted(self.device.clone()) };
        Some((said.number()?, said.command(self.user.clone(), by)?))
    }
}
