//! Ranks a session's attach, and reports its progress, for the admission of attaches.

use std::ops::Range;
use std::time::Duration;

use metrics::counter;

use super::{Session, Stage};
use crate::protocol::code::Code;
use crate::protocol::server_message::Bye;
use crate::runtime::admission::attaches::Priority;
use crate::telemetry::names;

/// The delay after which a client that was turned away returns. It varies, so that a crowd does not return together.
const RETRY_DELAY: Range<Duration> = Duration::from_secs(1)..Duration::from_secs(5);

/// The state of a session's latest attach.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum AttachProgress {
    /// The session has no attach that is due or in flight.
    None,
    Waiting,
    InFlight,
    Accepted,
    Failed,
}

impl Session {
    pub(super) fn priority(&self) -> Priority {
        let hello = self.hello.as_deref();
        let has_acks = self.pending.oldest().is_some() || hello.is_some_and(|hello| !hello.acks.is_empty());
        let is_holder = self.held.is_holding() || hello.is_some_and(|hello| !hello.open.is_empty());
        if self.is_visitor && !self.is_welcomed() {
            // Anyone can get a visitor's token and claim work in progress, so that must not go before signed-in users.
            return if has_acks || is_holder { Priority::Hello } else { Priority::VisitorHello };
        }
        if has_acks {
            Priority::Ack
        } else if is_holder {
            Priority::Holder
        } else if self.is_welcomed() {
            Priority::Reattach
        } else {
            Priority::Hello
        }
    }

    pub(crate) fn attach_progress(&self) -> AttachProgress {
        match self.stage {
            Stage::Waiting => AttachProgress::Waiting,
            Stage::Attaching { is_accepted_early: false, .. } => AttachProgress::InFlight,
            Stage::Attaching { .. } | Stage::Attached(_) => AttachProgress::Accepted,
            Stage::Detached { .. } if self.tries > 0 => AttachProgress::Failed,
            Stage::Detached { .. } | Stage::AwaitingMerge | Stage::Suspended | Stage::Ended | Stage::Merged => AttachProgress::None,
        }
    }

    /// Counts that a hello did not get its turn, and returns the `bye` for its client.
    pub(super) fn turn_away(&self) -> Bye {
        counter!(names::LIMITED_TOTAL, "limit" => "overload").increment(1);
        let after_ms = self.spread_over(RETRY_DELAY).as_millis() as u64;
        Bye { code: Code::RateLimited, reason: "the cluster is busy with other connections", after_ms }
    }
}
