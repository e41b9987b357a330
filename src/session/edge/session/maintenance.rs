//! Session maintenance: re-attaches after owner changes, times out requests, and withdraws deliveries when the lease
//! expires.

use metrics::counter;
use std::ops::Range;
use std::time::{Duration, Instant};
use xxhash_rust::xxh3::xxh3_64;

use super::{Session, Stage};
use crate::interfaces::owners::Owner;
use crate::ledger::model::effect::WithdrawReason;
use crate::protocol::code::Code;
use crate::protocol::rejection::Rejection;
use crate::protocol::server_message::ServerMessage;
use crate::runtime::admission::attaches::Priority;
use crate::session::edge::outbox::{Ending, Output};
use crate::session::limits::Limits;
use crate::session::messages::ToOwner;
use crate::telemetry::names;
use crate::util::backoff;

/// Delay after the first failed attach. Doubles with each failure.
const RETRY_FIRST: Duration = Duration::from_millis(20);
const RETRY_MAX: Duration = Duration::from_secs(1);
/// How often the lease of a session without an owner is checked.
const LEASE_POLL: Duration = Duration::from_millis(200);

/// The state of the session's shard at one moment.
#[derive(Clone, Copy)]
pub(crate) struct ShardObservation<'a> {
    pub owner: Option<Owner>,
    /// The remaining lease under the last owner that accepted the session, even if that owner is gone.
    pub lease_left: Duration,
    pub now: Instant,
    pub limits: &'a Limits,
    /// Returns whether an attach may be sent now. If not, the session gets another pass when its turn comes.
    pub admits: &'a dyn Fn(Priority) -> bool,
}

impl ShardObservation<'_> {
    fn request_timeout(&self) -> Duration {
        Duration::from_millis(self.limits.request_timeout_ms)
    }
}

impl Session {
    /// Handles timeouts and owner changes. Returns an attach to send, if one is due.
    pub(crate) fn maintain(&mut self, observed: &ShardObservation<'_>, output: &mut Output) -> Option<(Owner, ToOwner)> {
        if self.is_closed() {
            return None;
        }
        if self.hello_deadline(observed.limits).is_some_and(|deadline| observed.now >= deadline) {
            output.end(if self.stage == Stage::Waiting { Ending::bye(self.turn_away()) } else { Ending::unavailable() });
            return None;
        }
        self.expire_requests(observed, output);
        match self.stage {
            Stage::Attached(owner) | Stage::Attaching { owner, .. } if Some(owner) != observed.owner => self.detach(observed.now),
            Stage::Attaching { since, .. } if observed.now >= since + observed.request_timeout() => self.back_off(observed.now),
            _ => {}
        }
        self.enforce_lease(observed, output);
        self.attach_if_due(observed)
    }

    fn attach_if_due(&mut self, observed: &ShardObservation<'_>) -> Option<(Owner, ToOwner)> {
        let retry_at = match self.stage {
            Stage::Detached { retry_at } => retry_at,
            Stage::Waiting => observed.now,
            _ => return None,
        };
        let is_renewal = std::mem::take(&mut self.is_renewal);
        let Some(owner) = observed.owner else {
            self.stage = Stage::Detached { retry_at: observed.now + LEASE_POLL };
            return None;
        };
        if Some(owner) != self.requested_owner {
            self.tries = 0;
        } else if observed.now < retry_at {
            return None;
        }
        // The owner may delay the commit of a renewal by a second, for which it would block a slot.
        let needs_turn = !is_renewal || Some(owner) != self.accepting_owner;
        if needs_turn && !(observed.admits)(self.priority()) {
            self.stage = Stage::Waiting;
            return None;
        }
        Some((owner, self.attach(owner, observed.now)))
    }

    /// Returns when the client is disconnected unless it has been welcomed. A hello waits for its turn for only half of
    /// that time. Otherwise, under lasting overload, each would time out just after it was sent.
    fn hello_deadline(&self, limits: &Limits) -> Option<Instant> {
        let request_timeout = Duration::from_millis(limits.request_timeout_ms);
        let timeout = if self.stage == Stage::Waiting { request_timeout / 2 } else { request_timeout };
        self.hello_awaiting_welcome().map(|hello| hello.received_at + timeout)
    }

    /// Returns the session's next deadline.
    #[must_use]
    pub fn due(&self, limits: &Limits) -> Option<Instant> {
        let request_timeout = Duration::from_millis(limits.request_timeout_ms);
        let stage = match self.stage {
            Stage::Ended | Stage::Merged => return None,
            Stage::AwaitingMerge | Stage::Waiting | Stage::Attached(_) | Stage::Suspended => None,
            Stage::Attaching { since, .. } => Some(since + request_timeout),
            Stage::Detached { retry_at } => Some(retry_at),
        };
        let hello = self.hello_deadline(limits);
        let acks = self.pending.oldest().map(|taken_at| taken_at + request_timeout);
        let lease = self.lease_deadline.filter(|_| self.held.is_holding());
        let probe = self.probe_deadline.filter(|_| self.owner().is_some());
        [stage, hello, acks, lease, probe].into_iter().flatten().min()
    }

    /// Whether an attach awaits its response.
    #[must_use]
    pub(crate) fn is_attaching(&self) -> bool {
        matches!(self.stage, Stage::Attaching { .. })
    }

    /// Whether the client holds deliveries, so that its lease matters.
    #[must_use]
    pub(crate) fn is_holding(&self) -> bool {
        self.held.is_holding()
    }

    /// Returns the last owner that accepted an attach.
    #[must_use]
    pub(crate) fn accepting_owner(&self) -> Option<Owner> {
        self.accepting_owner
    }

    /// Detaches from the owner. The session attaches to the next owner immediately.
    pub(crate) fn detach(&mut self, now: Instant) {
        self.is_ownerless = true;
        self.stage = Stage::Detached { retry_at: now };
    }

    /// Detaches from an owner that cannot serve the session now, and retries after a jittered backoff.
    pub(crate) fn back_off(&mut self, now: Instant) {
        let wait_max = backoff::exponential(RETRY_FIRST, RETRY_MAX, self.tries);
        self.tries = self.tries.saturating_add(1);
        self.detach(now + self.spread_over(wait_max / 2..wait_max));
    }

    /// Picks a delay that differs between connections and attempts.
    pub(super) fn spread_over(&self, delays: Range<Duration>) -> Duration {
        let hash = xxh3_64(format!("{} {}", self.connection, self.attempt).as_bytes());
        delays.start + Duration::from_millis(hash % (delays.end - delays.start).as_millis() as u64)
    }

    fn expire_requests(&mut self, observed: &ShardObservation<'_>, output: &mut Output) {
        let Some(cutoff) = observed.now.checked_sub(observed.request_timeout()) else { return };
        while let Some(request) = self.pending.expired(cutoff) {
            let message = if request.campaign().is_some() {
                "the user's shard did not respond; hint: send the request again"
            } else {
                counter!(names::ACKS_TOTAL, "result" => Code::Unavailable.name()).increment(1);
                "the user's shard did not respond; hint: keep the ack and send it again"
            };
            output.send(&ServerMessage::Error(&request.identify(Rejection::new(Code::Unavailable, message))));
        }
    }

    /// Withdraws the client's deliveries once the ledger may reassign them to another device.
    fn enforce_lease(&mut self, observed: &ShardObservation<'_>, output: &mut Output) {
        if !self.is_ownerless || !self.held.is_holding() {
            return;
        }
        // Fix the deadline at the lease that was running when the owner was lost. The ledger's lease starts no earlier:
        // at the next takeover, or when the owner notices the loss. Later renewals do not cover this connection.
        let lease_deadline = *self.lease_deadline.get_or_insert(observed.now + observed.lease_left);
        if observed.now < lease_deadline || mutant!(EdgeKeepsAfterLease) {
            return;
        }
        counter!(names::LEASES_RUN_OUT_TOTAL).increment(1);
        let at = self.ledger_time(observed.now);
        for key in self.held.take_held() {
            output.send(&ServerMessage::Withdraw { id: &key.id, window: key.window, reason: WithdrawReason::Moved, at });
        }
        // The attach in flight lists these deliveries as open, so the ledger would never offer them again.
        if self.is_attaching() && !mutant!(AttachOutlivesLease) {
            self.detach(observed.now);
        }
    }
}
