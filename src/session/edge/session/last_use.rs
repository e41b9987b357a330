//! The last use of a device whose client reports use. Every attach repeats it, because the ledger may have missed a
//! report or forgotten the device.

use std::time::Instant;

use super::Session;
use crate::ledger::model::time::Millis;
use crate::session::messages::DeviceMessage;

/// The user had been idle for `idle` at `reported_at`. The use itself may be earlier than any `Instant`.
#[derive(Clone, Copy, Debug)]
pub(super) struct LastUse {
    reported_at: Instant,
    idle: Millis,
}

impl Session {
    /// Applies the `idle_ms` of the hello. With `None`, the client does not report use.
    pub(crate) fn with_idle_time(mut self, idle: Option<Millis>) -> Session {
        self.last_use = idle.map(|idle| LastUse { reported_at: self.opened_at, idle });
        self
    }

    pub(super) fn record_use(&mut self, now: Instant) {
        if let Some(last_use) = &mut self.last_use {
            *last_use = LastUse { reported_at: now, idle: Millis(0) };
        }
    }

    /// Returns the message that an attach includes if the client reports use.
    pub(super) fn idle_message(&self, now: Instant) -> Option<DeviceMessage> {
        let LastUse { reported_at, idle } = self.last_use?;
        let elapsed = Millis::from(now.saturating_duration_since(reported_at));
        Some(DeviceMessage::Idle(Millis(idle.0.saturating_add(elapsed.0))))
    }
}
