//! Late requests: acks and dismisses that were pending when the user was merged, or that the client sent before it
//! received the `bye`. They apply to the new ID and get no response.

use std::time::{Duration, Instant};

use super::{Session, Stage};
use crate::ledger::Command;
use crate::ledger::model::command::By;
use crate::session::limits::Limits;

impl Session {
    /// Whether the connection ended because the user was merged into another ID.
    #[must_use]
    pub(crate) fn is_merged(&self) -> bool {
        self.stage == Stage::Merged
    }

    /// Whether late requests remain to be forwarded.
    #[must_use]
    pub(crate) fn has_late(&self) -> bool {
        self.is_merged() && self.pending.oldest().is_some()
    }

    /// Removes request `done`, and returns the next late request and its number without removing it. Requests that no
    /// owner accepts within a lease are dropped.
    pub(crate) fn next_late(&mut self, done: Option<u64>, now: Instant, limits: &Limits) -> Option<(u64, Command)> {
        if let Some(number) = done {
            self.pending.answered(number);
        }
        // A request may already have waited for the full request timeout before the connection ended.
        let timeout = Duration::from_millis(limits.request_timeout_ms.saturating_add(limits.lease_ms));
        if let Some(cutoff) = now.checked_sub(timeout) {
            while self.pending.expired(cutoff).is_some() {}
        }
        let mut message = self.pending.first()?;
        // A request for a campaign needs a connection.
        while message.is_request() {
            self.pending.answered(message.number()?);
            message = self.pending.first()?;
        }
        // A token without `iat` gets 1, which predates every sign-out.
        let by = By { issued_at: self.issued_at.max(1), ..By::posted(self.device.clone()) };
        Some((message.number()?, message.command(self.user.clone(), by)?))
    }
}
