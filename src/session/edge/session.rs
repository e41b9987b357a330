//! The edge's state for one connection after its hello: held deliveries, pending requests and the current owner.
//!
//! A session does no I/O. It takes the time and the owner as arguments and returns the messages to send.
//!
//! - [`held`] tracks the deliveries that the client holds.
//! - [`pending`] tracks the requests that await a response.
//! - `owner_messages` handles messages from the owner.
//! - `maintenance` handles timeouts and owner changes.
//! - `priority` ranks the session's attach among those of other sessions.
//! - `probe` starts the lease of a holder that does not respond to a ping.
//! - `last_use` remembers when the user last used the device.
//! - `late_requests` handles requests left over after a merge.
//! - `link` moves a link's connection to the target of a merge.

pub(crate) mod held;
mod last_use;
mod late_requests;
mod link;
pub(crate) mod pending;
mod maintenance;
mod owner_messages;
mod priority;
mod probe;

use metrics::counter;
use std::time::{Duration, Instant};

use super::hello::{HelloAcks, VerifiedHello};
use crate::interfaces::owners::Owner;
use crate::ledger::model::command::{Ack, Attach, Departure, Key, Visibility};
use crate::ledger::model::ids::{ConnectionId, DeviceId, UserId};
use crate::ledger::model::time::{LedgerTime, Millis};
use crate::ledger::targeting::device::DeviceContext;
use crate::ledger::targeting::tags::Tags;
use crate::protocol::code::Code;
use crate::protocol::rejection::Rejection;
use crate::session::messages::{Attempt, DeviceMessage, ToOwner};
use crate::telemetry::names;

use held::HeldDeliveries;
use last_use::LastUse;
use pending::Pending;

pub(crate) use maintenance::ShardObservation;
pub(crate) use owner_messages::EdgeContext;
pub(crate) use priority::AttachProgress;

/// The state machine of one connection.
#[derive(Debug)]
pub struct Session {
    user: UserId,
    device: DeviceId,
    connection: ConnectionId,
    max_in_flight: u16,
    context: DeviceContext,
    /// Whether the client supports deferring deliveries. Otherwise its offers have no `resume`.
    can_defer: bool,
    is_visitor: bool,
    /// The IDs that a link has passed on its way to `user`, because they were merged.
    merged_ids: Vec<UserId>,
    /// The `tags` and `iat` claims of the latest token.
    tags: Tags,
    issued_at: u64,
    /// The visibility that the device last reported.
    visibility: Visibility,
    /// `None` if the client does not report use.
    last_use: Option<LastUse>,
    /// The hello, until the owner responds to it.
    hello: Option<Box<Hello>>,
    /// Number of attaches so far. Messages for an earlier attempt are ignored.
    attempt: u32,
    stage: Stage,
    /// The owner that the last attach was sent to.
    requested_owner: Option<Owner>,
    /// The last owner that accepted an attach.
    accepting_owner: Option<Owner>,
    /// The next attach only passes a renewed token to the accepting owner.
    is_renewal: bool,
    /// Consecutive failed attaches.
    tries: u32,
    /// When the client sent its hello, or slightly later. This can be long before the hello arrived.
    opened_at: Instant,
    /// No current owner has accepted the session.
    is_ownerless: bool,
    /// When the client loses its held deliveries if the session stays without an owner.
    lease_deadline: Option<Instant>,
    /// When the client must have responded to a probe.
    probe_deadline: Option<Instant>,
    held: HeldDeliveries,
    pending: Pending,
    /// The items being processed follow a re-attach.
    is_resuming: bool,
    /// The last ledger time received, and when it was received.
    last_ledger_time: (LedgerTime, Instant),
}

/// The parts of a hello that are needed to resend it and to respond to it.
#[derive(Debug)]
struct Hello {
    acks: Vec<Ack>,
    open: Vec<Key>,
    revisions: Vec<u64>,
    hello_acks: HelloAcks,
    received_at: Instant,
    /// The client was welcomed early. The ledger may not know the connection yet, so the hello is still needed.
    is_welcomed: bool,
}

/// The session's relation to its owner.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Stage {
    /// The first attach waits until the hello's visitor is merged into the user.
    AwaitingMerge,
    /// Not attached to a valid owner. Attaches at `retry_at`, or as soon as the owner changes.
    Detached { retry_at: Instant },
    /// An attach is due, and waits for its turn.
    Waiting,
    /// An attach was sent and awaits its commit. The owner may have accepted it early.
    Attaching { owner: Owner, since: Instant, is_accepted_early: bool },
    /// The owner accepted the attach.
    Attached(Owner),
    /// The client missed a probe, so the owner counts the connection as lost. Attaches when the client sends anything.
    Suspended,
    /// Closed. No further messages are sent or accepted.
    Ended,
    /// Closed because the user was merged into another ID. Nothing more is sent, but acks and dismisses still apply.
    Merged,
}

/// A client message after the hello, with the client's `ref`.
#[derive(Debug)]
pub(crate) struct ClientRequest {
    pub message: DeviceMessage,
    pub reference: Option<i64>,
}

impl From<DeviceMessage> for ClientRequest {
    fn from(message: DeviceMessage) -> ClientRequest {
        ClientRequest { message, reference: None }
    }
}

/// The result of [`Session::submit`].
#[derive(Debug, Default)]
pub(crate) struct RequestOutcome {
    /// The message to send now. Without an owner, acks, dismisses and requests wait for the next attach.
    pub to_owner: Option<(Owner, ToOwner)>,
    /// Errors to send to the client immediately.
    pub refusals: Vec<Rejection>,
}

impl Session {
    /// Creates a session for a verified hello. Its first attach is due immediately, unless a visitor must be merged.
    #[must_use]
    pub fn new(verified: VerifiedHello, now: Instant) -> Session {
        let VerifiedHello { user, attach, acks: hello_acks, can_defer, visitor, .. } = verified;
        let Attach {
            device,
            connection,
            visibility,
            max_in_flight,
            acks,
            open,
            revisions,
            tags,
            issued_at,
            waited,
            context,
            is_visitor,
            ..
        } = attach;
        Session {
            user,
            device,
            connection,
            max_in_flight,
            context,
            can_defer,
            is_visitor,
            merged_ids: Vec::new(),
            tags,
            issued_at,
            visibility,
            last_use: None,
            hello: Some(Box::new(Hello { acks, open, revisions, hello_acks, received_at: now, is_welcomed: false })),
            attempt: 0,
            stage: if visitor.is_some() { Stage::AwaitingMerge } else { Stage::Detached { retry_at: now } },
            requested_owner: None,
            accepting_owner: None,
            is_renewal: false,
            tries: 0,
            opened_at: now.checked_sub(Duration::from_millis(waited.0)).unwrap_or(now),
            is_ownerless: true,
            lease_deadline: None,
            probe_deadline: None,
            held: HeldDeliveries::default(),
            pending: Pending::default(),
            is_resuming: false,
            last_ledger_time: (LedgerTime(0), now),
        }
    }

    #[must_use]
    pub fn user(&self) -> &UserId {
        &self.user
    }

    /// Makes the first attach due. The merge does not count against the hello's timeout.
    pub(super) fn end_merge_wait(&mut self, now: Instant) {
        if let (Stage::AwaitingMerge, Some(hello)) = (self.stage, &mut self.hello) {
            hello.received_at = now;
            self.detach(now);
        }
    }

    /// Whether the owner has responded to the hello. No other message may be sent to the client before that.
    #[must_use]
    pub fn is_welcomed(&self) -> bool {
        self.hello_awaiting_welcome().is_none()
    }

    fn hello_awaiting_welcome(&self) -> Option<&Hello> {
        self.hello.as_deref().filter(|hello| !hello.is_welcomed)
    }

    /// Whether the session is detached from its owner, and waits to attach.
    #[must_use]
    pub(crate) fn is_detached(&self) -> bool {
        matches!(self.stage, Stage::Detached { .. })
    }

    /// Returns the owner that the session is attaching or attached to.
    fn owner(&self) -> Option<Owner> {
        match self.stage {
            Stage::Attaching { owner, .. } | Stage::Attached(owner) => Some(owner),
            Stage::AwaitingMerge | Stage::Detached { .. } | Stage::Waiting | Stage::Suspended | Stage::Ended | Stage::Merged => None,
        }
    }

    fn is_closed(&self) -> bool {
        matches!(self.stage, Stage::Ended | Stage::Merged)
    }

    fn attempt(&self) -> Attempt {
        Attempt { connection: self.connection, number: self.attempt }
    }

    /// Whether messages for `attempt` apply to the session now.
    #[must_use]
    pub fn is_current(&self, attempt: Attempt) -> bool {
        attempt == self.attempt() && self.owner().is_some()
    }

    /// Whether the session's owner is in `term`.
    #[must_use]
    pub(crate) fn is_of_term(&self, term: u64) -> bool {
        self.owner().is_some_and(|owner| owner.term == term)
    }

    /// Builds an attach for `owner`, including all pending requests. Before the welcome it repeats the hello. After the
    /// welcome it reports the client's current state.
    pub fn attach(&mut self, owner: Owner, now: Instant) -> ToOwner {
        self.attempt += 1;
        self.stage = Stage::Attaching { owner, since: now, is_accepted_early: false };
        self.requested_owner = Some(owner);
        let attach = Attach {
            // Only a client that reports use has a grace period to give up.
            visibility: if self.last_use.is_some() { self.visibility } else { self.visibility.without_release() },
            max_in_flight: self.max_in_flight,
            context: self.context.clone(),
            tags: self.tags.clone(),
            issued_at: self.issued_at,
            is_visitor: self.is_visitor,
            waited: Millis::from(now.saturating_duration_since(self.opened_at)),
            ..Attach::new(self.device.clone(), self.connection)
        };
        let (attach, greeting) = match &self.hello {
            Some(hello) => {
                let (acks, open, revisions) = (hello.acks.clone(), hello.open.clone(), hello.revisions.clone());
                (Attach { acks, open, revisions, ..attach }, "hello")
            }
            None => (self.pending.count_in(self.held.report(attach)), "again"),
        };
        counter!(names::SESSION_ATTACHES_TOTAL, "greeting" => greeting).increment(1);
        let mut messages = self.pending.messages();
        messages.extend(self.idle_message(now));
        ToOwner::Attach { user: self.user.clone(), attempt: self.attempt(), attach: Box::new(attach), messages }
    }

    /// Handles client messages. At most `pending_max` requests may await a response.
    pub(crate) fn submit(&mut self, requests: Vec<ClientRequest>, now: Instant, pending_max: usize) -> RequestOutcome {
        let mut outcome = RequestOutcome::default();
        if self.stage == Stage::Ended {
            return outcome;
        }
        let mut messages = Vec::with_capacity(requests.len());
        for ClientRequest { message, reference } in requests {
            match message {
                DeviceMessage::Visible(visibility) => self.visibility = self.visibility.followed_by(visibility),
                DeviceMessage::Used => self.record_use(now),
                _ => {}
            }
            if message.number().is_none() {
                messages.push(message);
                continue;
            }
            match self.pending.ask(message, reference, now, pending_max) {
                Ok(numbered) => messages.push(numbered),
                Err(rejected) => outcome.refusals.push(pending::identify(too_many_pending().with_reference(reference), &rejected)),
            }
        }
        if let Some(owner) = self.owner().filter(|_| !messages.is_empty()) {
            outcome.to_owner = Some((owner, ToOwner::Messages { user: self.user.clone(), attempt: self.attempt(), messages }));
        }
        outcome
    }

    /// Applies the claims of a renewed token. If they changed, the session re-attaches to pass them to the owner.
    pub(crate) fn renew(&mut self, (tags, issued_at): (Tags, u64), now: Instant) {
        if tags == self.tags && issued_at == self.issued_at {
            return;
        }
        (self.tags, self.issued_at) = (tags, issued_at);
        if self.owner().is_some() {
            self.is_renewal = matches!(self.stage, Stage::Attached(_));
            self.detach(now);
        }
    }

    /// Closes the session. If an attach was sent, the ledger may have the connection, so this returns the last attach's
    /// owner and a `Gone` message.
    pub fn close(&mut self, departure: Departure) -> Option<(Owner, ToOwner)> {
        if self.is_closed() {
            return None;
        }
        self.stage = Stage::Ended;
        self.requested_owner.map(|owner| (owner, self.gone(departure)))
    }

    fn gone(&self, departure: Departure) -> ToOwner {
        ToOwner::Gone { user: self.user.clone(), device: self.device.clone(), attempt: self.attempt(), departure }
    }

    /// Closes the session when the owner already knows that the connection ended.
    pub fn end(&mut self) {
        if !self.is_closed() {
            self.stage = Stage::Ended;
        }
    }

    /// Estimates the current ledger time.
    fn ledger_time(&self, now: Instant) -> LedgerTime {
        let (at, received_at) = self.last_ledger_time;
        at.plus(Millis::from(now.saturating_duration_since(received_at)))
    }
}

fn too_many_pending() -> Rejection {
    Rejection::new(Code::RateLimited, "too many pending requests for this user; hint: retry in a second")
}

#[cfg(test)]
mod tests;
