//! A session behind a lock, connected to its client's outbox and its owner.
//!
//! The lock serializes client messages, owner messages and timeouts. Code that runs under the lock never waits and
//! never calls back into the handle.

use metrics::counter;
use std::sync::atomic::{AtomicU16, AtomicU64, Ordering::Relaxed};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, Weak};
use std::time::Instant;

use super::hello::VerifiedHello;
use super::outbox::Output;
use super::outbox::{Ending, Outbox, OutboxError};
use super::routes::Routes;
use super::session::{AttachProgress, ClientRequest, EdgeContext, Session, ShardObservation};
use super::turn::Turn;
use crate::interfaces::owners::Owner;
use crate::ledger::model::command::Departure;
use crate::ledger::model::ids::{ConnectionId, ShardId};
use crate::ledger::model::time::Millis;
use crate::ledger::targeting::tags::Tags;
use crate::protocol::rejection::Rejection;
use crate::runtime;
use crate::runtime::admission::attaches::{AttachEnd, Priority, Ticket};
use crate::session::messages::{Item, ToEdge, ToOwner};
use crate::session::owner::edge_sender::{EdgeSender, NotDelivered};
use crate::telemetry::names;
use crate::util::clock;

/// A shared handle to a [`Session`].
pub struct SessionHandle {
    pub connection: ConnectionId,
    /// The user's shard. It changes, under the session's lock, only when a link follows a merge.
    shard: AtomicU16,
    routes: Arc<Routes>,
    outbox: Arc<dyn Outbox>,
    session: Mutex<Session>,
    /// The session's earliest deadline in the schedule, or `u64::MAX`. This and `turn` change only under the
    /// session's lock.
    scheduled_ms: AtomicU64,
    turn: Mutex<Turn>,
    /// Used by the task that forwards late requests.
    me: Weak<SessionHandle>,
}

impl SessionHandle {
    /// Creates the handle for a verified hello. The first [`SessionHandle::maintain`] sends the attach.
    pub(super) fn new(routes: Arc<Routes>, outbox: Arc<dyn Outbox>, verified: VerifiedHello, idle: Option<Millis>) -> Arc<SessionHandle> {
        let (connection, shard) = (verified.attach.connection, routes.owners.shard_of(&verified.user));
        let session = Mutex::new(Session::new(verified, clock::monotonic()).with_idle_time(idle));
        Arc::new_cyclic(|me| SessionHandle {
            connection,
            shard: AtomicU16::new(shard.0),
            routes,
            outbox,
            session,
            scheduled_ms: AtomicU64::new(u64::MAX),
            turn: Mutex::default(),
            me: me.clone(),
        })
    }

    /// Returns the shard of the session's user.
    #[must_use]
    pub fn shard(&self) -> ShardId {
        ShardId(self.shard.load(Relaxed))
    }

    /// Attaches a session that has waited for the merge of its visitor.
    pub(crate) fn end_merge_wait(self: &Arc<Self>) {
        self.session().end_merge_wait(clock::monotonic());
        self.maintain_now();
    }

    /// Handles the messages of one client frame. Returns the errors to send immediately.
    #[must_use]
    pub(crate) fn submit(self: &Arc<Self>, requests: Vec<ClientRequest>) -> Vec<Rejection> {
        let now = clock::monotonic();
        let mut session = self.session();
        let had_late = session.has_late();
        let outcome = session.submit(requests, now, self.routes.limits.user_queue_max);
        match outcome.to_owner {
            Some(to_owner) => self.send(&mut session, to_owner, now),
            // If late requests already existed, their task forwards the new ones too.
            None if session.has_late() && !had_late => self.forward_late(),
            None => {}
        }
        self.update_schedule(&session);
        // An ack moves a waiting session to the front of the queue.
        if session.attach_progress() == AttachProgress::Waiting {
            drop(session);
            self.maintain_now();
        }
        outcome.refusals
    }

    /// Whether the connection ended because of a merge. Acks still apply in that case.
    #[must_use]
    pub(crate) fn is_merged(&self) -> bool {
        self.session().is_merged()
    }

    /// Whether the client holds a delivery.
    pub(crate) fn is_holding(&self) -> bool {
        self.session().is_holding()
    }

    /// Applies the `tags` and `iat` claims of a renewed token.
    pub(crate) fn renew(self: &Arc<Self>, claims: (Tags, u64)) {
        self.session().renew(claims, clock::monotonic());
        self.maintain_now();
    }

    /// Handles the first input from the client after a probe.
    pub(crate) fn end_probe(self: &Arc<Self>) {
        self.session().end_probe(clock::monotonic());
        self.maintain_now();
    }

    /// Handles a message from an owner on another node.
    pub(crate) fn receive_remote(&self, to_edge: ToEdge) {
        let mut detach = None;
        self.receive(to_edge, |session| detach = session.close(Departure::Lost));
        self.send_detach(detach);
    }

    /// Handles a message from the owner. Calls `on_slow_client` if the client is not reading.
    fn receive(&self, to_edge: ToEdge, on_slow_client: impl FnOnce(&mut Session)) {
        let now = clock::monotonic();
        let ToEdge { attempt, shard, term, items } = to_edge;
        let mut session = self.session();
        if !session.is_current(attempt) {
            return count_dropped("attempt");
        }
        // Skip the term check, because a node that does not own the shard has no term.
        if items == [Item::NotNow] {
            session.back_off(now);
        } else if !(session.is_of_term(term) || mutant!(OldTermAccepted))
            || !(self.routes.owners.is_valid(shard, term) || mutant!(OwnerWithoutLeaseAccepted))
        {
            count_dropped("lease");
            session.back_off(now);
        } else if self.handle_items(&mut session, items, now) == ConnectionState::Slow {
            on_slow_client(&mut session);
        }
        self.update_schedule(&session);
    }

    /// Handles timeouts and owner changes, given the shard's current owner.
    pub(super) fn maintain(self: &Arc<Self>, owner: Option<Owner>) {
        let now = clock::monotonic();
        let mut session = self.session();
        if let Some(gone) = session.missed_probe(now) {
            self.send(&mut session, gone, now);
            session.suspend();
        }
        let lease_of = |accepted_by: Owner| self.routes.owners.lease_left(self.shard(), accepted_by.term);
        let lease_left = session.accepting_owner().filter(|_| session.is_holding()).map(lease_of).unwrap_or_default();
        let mut output = Output::default();
        let admits = |priority| self.request_turn(priority);
        let observed = ShardObservation { owner, lease_left, now, limits: &self.routes.limits, admits: &admits };
        if let Some(to_owner) = session.maintain(&observed, &mut output) {
            self.send(&mut session, to_owner, now);
        }
        if self.send_output(&mut session, output) != ConnectionState::Open {
            self.send_detach(session.close(Departure::Lost));
        }
        self.update_schedule(&session);
    }

    /// Looks up the current owner and calls [`SessionHandle::maintain`].
    pub(super) fn maintain_now(self: &Arc<Self>) {
        self.maintain(self.routes.owners.owner_of(self.shard()));
    }

    /// Closes the session and notifies the owner.
    pub(super) fn close(&self, departure: Departure) {
        let mut session = self.session();
        let detach = session.close(departure);
        self.update_schedule(&session);
        drop(session);
        self.send_detach(detach);
    }

    /// Records that a deadline has left the schedule. Returns `false` if an earlier deadline had replaced it.
    pub(super) fn take_deadline(&self, due_ms: u64) -> bool {
        let _session = self.session();
        self.scheduled_ms.compare_exchange(due_ms, u64::MAX, Relaxed, Relaxed).is_ok()
    }

    /// Takes the slot that `ticket` has waited for. Returns `false` if the session no longer waits with that ticket.
    pub(super) fn take_turn(&self, shard: ShardId, ticket: Ticket) -> bool {
        let _session = self.session();
        let mut turn = self.turn();
        let is_waiting = shard == self.shard() && *turn == Turn::Waiting(ticket);
        if is_waiting {
            *turn = Turn::Granted;
        }
        is_waiting
    }

    fn request_turn(&self, priority: Priority) -> bool {
        let has_slot = self.turn().request(&mut self.routes.schedule.attach_slots(self.shard()), self.connection, priority);
        if !has_slot {
            self.routes.wake();
        }
        has_slot
    }

    /// Leaves the queue or returns the slot, if the session no longer needs them.
    fn update_turn(&self, progress: AttachProgress) {
        let mut turn = self.turn();
        let end = match (*turn, progress) {
            (Turn::None, _)
            | (Turn::Waiting(_) | Turn::Granted, AttachProgress::Waiting)
            | (Turn::InFlight(_), AttachProgress::InFlight) => return,
            (Turn::InFlight(sent_at), AttachProgress::Accepted) => AttachEnd::Accepted { sent_at },
            (Turn::InFlight(_), AttachProgress::Failed) => AttachEnd::Failed,
            _ => AttachEnd::Cancelled,
        };
        turn.end(&mut self.routes.schedule.attach_slots(self.shard()), end);
    }

    fn send(self: &Arc<Self>, session: &mut Session, (owner, message): (Owner, ToOwner), now: Instant) {
        let sender = || Arc::clone(self) as Arc<dyn EdgeSender>;
        if let Err(items) = self.routes.send(owner.node, &sender, message)
            && self.handle_items(session, items, now) != ConnectionState::Open
        {
            self.send_detach(session.close(Departure::Lost));
        }
    }

    fn send_detach(&self, detach: Option<(Owner, ToOwner)>) {
        if let Some((_, gone)) = detach {
            self.routes.detach(self.shard(), gone);
        }
    }

    fn handle_items(&self, session: &mut Session, items: Vec<Item>, now: Instant) -> ConnectionState {
        let mut output = Output::default();
        session.take(items, &EdgeContext { node: &self.routes.node, limits: &self.routes.limits, now }, &mut output);
        if session.has_followed_merge() && session.is_detached() {
            self.update_turn(AttachProgress::None);
            self.shard.store(self.routes.owners.shard_of(session.user()).0, Relaxed);
        }
        if session.has_late() {
            self.forward_late();
        }
        self.send_output(session, output)
    }

    /// Forwards late requests to the user's new ID, one at a time because a dismiss may follow an ack. The previous
    /// owner may have forwarded some already, which is harmless because they are idempotent.
    fn forward_late(&self) {
        let (Some(me), Some(users)) = (self.me.upgrade(), self.routes.registry.cluster_users()) else { return };
        runtime::spawn_here(async move {
            let mut done = None;
            loop {
                let next = me.session().next_late(done, clock::monotonic(), &me.routes.limits);
                let Some((number, command)) = next else { return };
                // The connection has ended, so the result is discarded.
                let _ = users.call(command).await;
                done = Some(number);
            }
        });
    }

    fn send_output(&self, session: &mut Session, output: Output) -> ConnectionState {
        let Output { batches, ending, expires_at_ms, needs_probe } = output;
        if needs_probe && self.outbox.probe() {
            session.start_probe(clock::monotonic());
        }
        if let Some(expires_at_ms) = expires_at_ms {
            self.outbox.renew(expires_at_ms);
        }
        let is_after_welcome = session.is_welcomed() || ending.is_some();
        let queued = match is_after_welcome {
            _ if batches.is_empty() => Ok(()),
            true => self.outbox.try_send(batches),
            false => batches.into_iter().try_for_each(|batch| self.outbox.answer(batch)),
        };
        if queued == Err(OutboxError::Full) {
            self.outbox.close(Ending::slow_consumer());
            return ConnectionState::Slow;
        }
        match ending {
            Some(ending) => {
                self.outbox.close(ending);
                ConnectionState::Closed
            }
            None => ConnectionState::Open,
        }
    }

    /// Updates the schedule after a change. A postponed deadline stays in it, and is renewed when it fires.
    fn update_schedule(&self, session: &Session) {
        self.update_turn(session.attach_progress());
        let due_ms = session.due(&self.routes.limits).map_or(u64::MAX, |due| self.routes.ms(due));
        if due_ms < self.scheduled_ms.load(Relaxed) {
            self.scheduled_ms.store(due_ms, Relaxed);
            self.routes.schedule.add_deadline(due_ms, self.connection);
            if session.is_detached() {
                self.routes.wake();
            }
        }
    }

    fn session(&self) -> MutexGuard<'_, Session> {
        self.session.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn turn(&self) -> MutexGuard<'_, Turn> {
        self.turn.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl EdgeSender for SessionHandle {
    fn deliver(&self, to_edge: ToEdge) -> Result<(), NotDelivered> {
        let mut delivered = Ok(());
        self.receive(to_edge, |session| {
            // The error tells the owner that the connection ended.
            session.end();
            delivered = Err(NotDelivered::Cut);
        });
        delivered
    }
}

/// The state of a connection after output was queued.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum ConnectionState {
    Open,
    Closed,
    Slow,
}

fn count_dropped(reason: &'static str) {
    counter!(names::SESSION_DROPPED_TOTAL, "reason" => reason).increment(1);
}
