//! A session behind a lock, connected to its client's outbox and its owner.
//!
//! The lock serializes client messages, owner messages and timeouts. Code that runs under the lock never waits and
//! never calls back into the handle.

use metrics::counter;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, Weak};
use std::time::Instant;

use super::admission::Admitted;
use super::outbox::Output;
use super::outbox::{Ending, Outbox, OutboxError};
use super::routes::Routes;
use super::session::{ClientRequest, Session, ShardObservation, TellContext};
use crate::clock;
use crate::ledger::campaign::tags::Tags;
use crate::ledger::model::command::Departure;
use crate::ledger::model::ids::{ConnectionId, ShardId};
use crate::owner::edge_sender::{EdgeSender, NotDelivered};
use crate::ports::owners::Owner;
use crate::ports::session::{Item, ToEdge, ToOwner};
use crate::protocol::refusal::Refusal;
use crate::telemetry::names;

/// A shared handle to a [`Session`].
pub struct SessionHandle {
    pub connection: ConnectionId,
    pub shard: ShardId,
    routes: Arc<Routes>,
    outbox: Arc<dyn Outbox>,
    session: Mutex<Session>,
    /// The next deadline, in ms since the routes were created, or `u64::MAX` if there is none.
    due_ms: AtomicU64,
    /// Used by the task that forwards late requests.
    me: Weak<SessionHandle>,
}

impl SessionHandle {
    /// Creates the handle for an admitted hello. The first [`SessionHandle::tend`] sends the attach.
    pub(super) fn new(routes: Arc<Routes>, outbox: Arc<dyn Outbox>, admitted: Admitted) -> Arc<SessionHandle> {
        let (connection, shard) = (admitted.attach.connection, routes.owners.shard_of(&admitted.user));
        let session = Mutex::new(Session::new(admitted, clock::monotonic()));
        Arc::new_cyclic(|me| SessionHandle { connection, shard, routes, outbox, session, due_ms: AtomicU64::new(0), me: me.clone() })
    }

    /// Handles the messages of one client frame. Returns the errors to send immediately.
    #[must_use]
    pub fn say(self: &Arc<Self>, heard: Vec<ClientRequest>) -> Vec<Refusal> {
        let now = clock::monotonic();
        let mut session = self.session();
        let had_late = session.has_late();
        let outcome = session.say(heard, now, self.routes.limits.user_queue_max);
        match outcome.to_owner {
            Some(to_owner) => self.send(&mut session, to_owner, now),
            // If late requests already existed, their task forwards the new ones too.
            None if session.has_late() && !had_late => self.forward_late(),
            None => {}
        }
        self.note_due(&session);
        outcome.refusals
    }

    /// Whether the connection ended because of a merge. Acks still apply in that case.
    #[must_use]
    pub fn is_led_on(&self) -> bool {
        self.session().is_led_on()
    }

    /// Whether the client holds a delivery.
    pub(super) fn is_holding(&self) -> bool {
        self.session().is_on_lease()
    }

    /// Applies the `tags` and `iat` claims of a renewed token.
    pub fn renew(self: &Arc<Self>, said: (Tags, u64)) {
        self.session().renew(said, clock::monotonic());
        self.tend_now();
    }

    /// Handles a message from an owner on another node.
    pub(super) fn take_remote(&self, to_edge: ToEdge) {
        let mut detach = None;
        self.take(to_edge, |session| detach = session.close(Departure::Lost));
        self.say_goodbye(detach);
    }

    /// Handles a message from the owner. Calls `cut` if the client is not reading.
    fn take(&self, to_edge: ToEdge, cut: impl FnOnce(&mut Session)) {
        let now = clock::monotonic();
        let ToEdge { attempt, shard, term, items } = to_edge;
        let mut session = self.session();
        if !session.is_current(attempt) {
            return dropped("attempt");
        }
        // Skip the term check, because a node that does not own the shard has no term.
        if items == [Item::NotNow] {
            session.back_off(now);
        } else if !(session.is_of_term(term) || mutant!(OldTermIsHeard))
            || !(self.routes.owners.is_valid(shard, term) || mutant!(OwnerWithoutLeaseIsHeard))
        {
            dropped("lease");
            session.back_off(now);
        } else if self.tell(&mut session, items, now) == ConnectionAction::Slow {
            cut(&mut session);
        }
        self.note_due(&session);
    }

    /// Handles timeouts and owner changes, given the shard's current owner.
    pub(super) fn tend(self: &Arc<Self>, owner: Option<Owner>) {
        let now = clock::monotonic();
        let mut session = self.session();
        let of = |vouched: Owner| self.routes.owners.lease_left(self.shard, vouched.term);
        let lease_left = session.vouched().filter(|_| session.is_on_lease()).map(of).unwrap_or_default();
        let mut output = Output::default();
        let observed = ShardObservation { owner, lease_left, now, limits: &self.routes.limits };
        if let Some(to_owner) = session.tend(&observed, &mut output) {
            self.send(&mut session, to_owner, now);
        }
        if self.send_output(&session, output) != ConnectionAction::Open {
            self.say_goodbye(session.close(Departure::Lost));
        }
        self.note_due(&session);
    }

    /// Looks up the current owner and calls [`SessionHandle::tend`].
    pub(super) fn tend_now(self: &Arc<Self>) {
        self.tend(self.routes.owners.owner_of(self.shard));
    }

    /// Closes the session and notifies the owner.
    pub(super) fn close(&self, departure: Departure) {
        let detach = self.session().close(departure);
        self.due_ms.store(u64::MAX, Relaxed);
        self.say_goodbye(detach);
    }

    /// Returns the next deadline, in ms since the routes were created.
    pub(super) fn due_ms(&self) -> u64 {
        self.due_ms.load(Relaxed)
    }

    fn send(self: &Arc<Self>, session: &mut Session, (owner, message): (Owner, ToOwner), now: Instant) {
        let sender = || Arc::clone(self) as Arc<dyn EdgeSender>;
        if let Err(items) = self.routes.send(owner.node, &sender, message)
            && self.tell(session, items, now) != ConnectionAction::Open
        {
            self.say_goodbye(session.close(Departure::Lost));
        }
    }

    fn say_goodbye(&self, detach: Option<(Owner, ToOwner)>) {
        if let Some((owner, gone)) = detach {
            self.routes.say_goodbye(self.shard, owner, gone);
        }
    }

    fn tell(&self, session: &mut Session, items: Vec<Item>, now: Instant) -> ConnectionAction {
        let mut output = Output::default();
        session.take(items, &TellContext { node: &self.routes.node, limits: &self.routes.limits, now }, &mut output);
        if session.has_late() {
            self.forward_late();
        }
        self.send_output(session, output)
    }

    /// Forwards late requests to the user's new ID, one at a time because a dismiss may follow an ack. The previous
    /// owner may have forwarded some already, which is harmless because they are idempotent.
    fn forward_late(&self) {
        let (Some(me), Some(everyone)) = (self.me.upgrade(), self.routes.registry.everyone()) else { return };
        tokio::spawn(async move {
            let mut done = None;
            loop {
                let next = me.session().next_late(done, clock::monotonic(), &me.routes.limits);
                let Some((number, command)) = next else { return };
                // The connection has ended, so the result is discarded.
                let _ = everyone.call(command).await;
                done = Some(number);
            }
        });
    }

    fn send_output(&self, session: &Session, output: Output) -> ConnectionAction {
        let Output { batches, ending, expires_at_ms } = output;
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
            return ConnectionAction::Slow;
        }
        match ending {
            Some(ending) => {
                self.outbox.close(ending);
                ConnectionAction::Closed
            }
            None => ConnectionAction::Open,
        }
    }

    fn note_due(&self, session: &Session) {
        let due_ms = session.due(&self.routes.limits).map_or(u64::MAX, |due| self.routes.ms(due));
        let before_ms = self.due_ms.swap(due_ms, Relaxed);
        if session.is_adrift() && due_ms < before_ms {
            self.routes.wake();
        }
    }

    fn session(&self) -> MutexGuard<'_, Session> {
        self.session.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl EdgeSender for SessionHandle {
    fn deliver(&self, to_edge: ToEdge) -> Result<(), NotDelivered> {
        let mut delivered = Ok(());
        self.take(to_edge, |session| {
            // The error tells the owner that the connection ended.
            session.end();
            delivered = Err(NotDelivered::Cut);
        });
        delivered
    }
}

/// The state of a connection after output was queued.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum ConnectionAction {
    Open,
    Closed,
    Slow,
}

fn dropped(reason: &'static str) {
    counter!(names::SESSION_DROPPED_TOTAL, "reason" => reason).increment(1);
}
