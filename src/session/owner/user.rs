//! The actor of one user, on the node that owns the user.
//!
//! It proposes the user's commands and relays ledger results to the user's connections, on any node. It proposes
//! commands in order, with a limit on the number in flight. For each result it responds to the requester and then runs
//! the effects, before it handles another message.
//!
//! `requests` handles edges and callers, `results` handles ledger results, and `effects` sends to connections.
//! `campaign_requests` handles a device's requests for campaigns.

mod requests;
mod results;
mod effects;
mod campaign_requests;

use actix::{Actor, ActorContext as _, AsyncContext as _, Context, Handler};
use std::collections::VecDeque;
use std::sync::{Arc, Weak};
use std::time::Duration;

use super::attached::AttachedConnections;
use super::attached::PendingReattach;
use super::mailbox::Mailbox;
use super::recent::RecentlySettled;
use super::recent::UnseenNotices;
use super::registry::{Registry, Shared};
use super::work::StepOutput;
use super::work::{AttachResponse, QueuedCommand, ReplyGuard, ReplyTo, ToUser};
use crate::interfaces::{Done, ProposeError};
use crate::ledger::model::command::Departure;
use crate::ledger::model::ids::{ConnectionId, DeviceId, UserId};
use crate::ledger::model::time::LedgerTime;
use crate::ledger::{Applied, Command};
use crate::session::messages::Item;
use crate::telemetry::traces::Commit;
use crate::util::backoff;

/// Initial delay before retrying a command that the ledger must receive. Doubles with each retry.
const RETRY_FIRST: Duration = Duration::from_millis(100);
const RETRY_MAX: Duration = Duration::from_secs(5);
/// After this many retries, a link that is up will have had free capacity.
const REATTACH_TRIES_MAX: u32 = 12;

/// The actor of one user. It only passes commands and results on. The ledger has its own `User`, with the stored state.
pub struct User {
    user: UserId,
    mailbox: Arc<Mailbox>,
    registry: Weak<Registry>,
    shared: Arc<Shared>,
    attached: AttachedConnections,
    /// Incremented whenever the shard is lost. Results from an earlier epoch do not affect current connections.
    epoch: u32,
    /// Re-attach requests that could not be sent yet.
    unsent_reattaches: Vec<PendingReattach>,
    /// Commands waiting to be proposed. External requests are rejected above `user_queue_max`. Commands that the ledger
    /// must receive (one per connection that ended or changed visibility) may exceed it.
    queue: VecDeque<QueuedCommand>,
    /// Commands of this epoch that await a result. Invariant: at most `user_in_flight_max`.
    in_flight: usize,
    /// The number of results up to that of the last command that was not quiet.
    non_quiet_results_left: usize,
    /// Number of scheduled retries.
    retries: usize,
    settled: RecentlySettled,
    notices: UnseenNotices,
    /// Ledger time of the last result.
    last_at: LedgerTime,
    has_idle_timer: bool,
    was_active: bool,
}

impl Actor for User {
    type Context = Context<Self>;

    fn started(&mut self, context: &mut Self::Context) {
        self.stop_when_idle(context);
    }
}

impl Handler<ToUser> for User {
    type Result = ();

    fn handle(&mut self, message: ToUser, context: &mut Self::Context) {
        self.mailbox.record_received();
        self.was_active = true;
        match message {
            ToUser::Attach(request) => self.handle_attach(*request),
            ToUser::Messages { attempt, messages } => self.handle_messages(attempt, messages),
            ToUser::Gone { device, attempt, departure } => self.handle_detach(device, attempt, departure),
            ToUser::Call(call) => self.handle_call(*call),
            ToUser::Calls(calls) => calls.into_iter().for_each(|call| self.handle_call(call)),
            ToUser::Result(result) => self.handle_result(*result, context),
            ToUser::Effects(effects) => {
                let mut output = StepOutput::default();
                self.add_effects(&mut output, effects);
                self.send_output(output);
            }
            ToUser::Notice(notice) => self.handle_notice(*notice),
            ToUser::Posted { device, messages } => self.handle_posted(&device, messages),
            ToUser::Renew { device, item } => self.handle_renewal(&device, item),
            ToUser::Disowned => self.handle_shard_lost(),
            ToUser::EdgeLost(node) => self.handle_edge_lost(node),
            ToUser::RevokeLinks(revocation) => self.handle_link_revocation(&revocation),
        }
        self.retry_reattaches(context);
        self.propose_queued();
        self.stop_when_idle(context);
    }
}

impl User {
    pub fn new(user: UserId, mailbox: Arc<Mailbox>, registry: Weak<Registry>, shared: Arc<Shared>) -> User {
        User {
            user,
            mailbox,
            registry,
            shared,
            attached: AttachedConnections::default(),
            epoch: 0,
            unsent_reattaches: Vec::new(),
            queue: VecDeque::new(),
            in_flight: 0,
            non_quiet_results_left: 0,
            retries: 0,
            settled: RecentlySettled::default(),
            notices: UnseenNotices::default(),
            last_at: LedgerTime(0),
            has_idle_timer: false,
            was_active: false,
        }
    }

    fn queue_is_full(&self) -> bool {
        self.queue.len() >= self.shared.limits.user_queue_max
    }

    /// Proposes the queued commands in order, up to the limit on commands in flight.
    fn propose_queued(&mut self) {
        while self.in_flight < self.shared.limits.user_in_flight_max {
            if self.mailbox.take_rejected_call() {
                // The caller retries that command, and its later ones must not overtake it.
                self.reject_queued_calls();
            }
            let Some(QueuedCommand { command, reply_to }) = self.queue.pop_front() else {
                // Free the buffer so that an idle user holds no memory for it.
                self.queue = VecDeque::new();
                return;
            };
            self.in_flight += 1;
            if self.concerns_only_connection(&command, &reply_to) {
                self.propose_connection_change(command, reply_to);
            } else {
                self.propose(command, reply_to);
            }
        }
    }

    /// Proposes a command in the ordinary way, as for a publish or an ack.
    fn propose(&mut self, command: Command, reply_to: ReplyTo) {
        self.non_quiet_results_left = self.in_flight;
        let done = self.result_callback(&command, reply_to);
        self.shared.propose.propose(command, done);
    }

    /// Proposes a command of the user's only connection. Every page view causes several, so they may wait in the
    /// shard's queue, and share a log entry with those of other users.
    fn propose_connection_change(&mut self, command: Command, reply_to: ReplyTo) {
        let is_reattach = matches!(reply_to, ReplyTo::Attach { response: AttachResponse::Resumed, .. });
        // Unless a re-attach renews a token, other connections on its edge may be waiting for its slot.
        let is_awaited = is_reattach && !self.attached.has_renewal();
        // A command in flight could create a delivery, which the preview would miss.
        let may_be_quiet = !is_awaited && self.non_quiet_results_left == 0;
        let quiet = if may_be_quiet { self.shared.propose.preview_quiet(&command) } else { None };

        if let Some((window, at)) = quiet {
            let hello = if let ReplyTo::Attach { attempt, response: AttachResponse::Welcome } = reply_to { Some(attempt) } else { None };
            // Queue the command first, so that whatever the client does next is ordered after it.
            let done = self.result_callback(&command, reply_to);
            self.shared.propose.propose_quiet(command, done);
            if let Some(attempt) = hello {
                self.send_item(attempt, Item::EarlyWelcome { window, at });
            }
        } else if is_reattach {
            self.propose(command, reply_to);
        } else {
            self.non_quiet_results_left = self.in_flight;
            let done = self.result_callback(&command, reply_to);
            self.shared.propose.propose_page_view(command, done);
        }
    }

    /// Returns the callback that sends a command's result to this actor, as [`ToUser::Result`].
    fn result_callback(&self, command: &Command, reply_to: ReplyTo) -> Done {
        let guard = ReplyGuard::new(Arc::clone(&self.mailbox), self.epoch, reply_to);
        let commit = Commit::begin(command);
        Box::new(move |result: Result<Applied, ProposeError>| {
            if let (Some(commit), Ok(applied)) = (commit, &result) {
                commit.end(applied);
            }
            guard.done(result);
        })
    }

    /// Whether a command is an attach, detach, visibility change or deferral, and the user has no other connection.
    fn concerns_only_connection(&self, command: &Command, reply_to: &ReplyTo) -> bool {
        match reply_to {
            ReplyTo::Attach { attempt, .. } => self.attached.len() == 1 && self.attached.of_attempt(*attempt).is_some(),
            ReplyTo::Visible { .. } => self.attached.len() == 1,
            ReplyTo::Gone { .. } => self.attached.is_empty(),
            ReplyTo::Nobody => matches!(command, Command::Defer { .. }) && self.attached.len() == 1,
            ReplyTo::Device { .. } | ReplyTo::Call { .. } | ReplyTo::Request(_) | ReplyTo::Used(_) => false,
        }
    }

    /// Queues the command that detaches a connection.
    fn queue_detach(&mut self, device: DeviceId, connection: ConnectionId, departure: Departure, tries: u32) {
        let command = Command::Detach { user: self.user.clone(), device: device.clone(), connection, departure };
        self.queue.push_back(QueuedCommand { command, reply_to: ReplyTo::Gone { device, connection, departure, tries } });
    }

    /// Queues a command with the device's latest visibility.
    fn queue_visibility(&mut self, connection: ConnectionId, tries: u32) {
        let Some(attached) = self.attached.get(connection) else { return };
        let visibility = attached.visibility;
        let command = Command::Visible { user: self.user.clone(), device: attached.device.clone(), connection, visibility };
        self.queue.push_back(QueuedCommand { command, reply_to: ReplyTo::Visible { connection, visibility, tries } });
    }

    /// Retries a failed detach or visibility command after a backoff.
    fn retry_command(&mut self, reply_to: ReplyTo, context: &mut Context<Self>) {
        let tries = match &reply_to {
            ReplyTo::Gone { tries, .. } | ReplyTo::Visible { tries, .. } => *tries,
            _ => return,
        };
        self.after_backoff(tries, context, move |user| match reply_to {
            // The connection has re-attached since, so the ledger must not mark it as lost.
            ReplyTo::Gone { connection, departure: Departure::Lost | Departure::Unresponsive, .. }
                if user.attached.get(connection).is_some() => {}
            ReplyTo::Gone { device, connection, departure, tries } => user.queue_detach(device, connection, departure, tries + 1),
            ReplyTo::Visible { connection, tries, .. } => user.queue_visibility(connection, tries + 1),
            _ => {}
        });
    }

    /// Runs `action` after an exponential backoff, unless the shard is lost first.
    fn after_backoff(&mut self, tries: u32, context: &mut Context<Self>, action: impl FnOnce(&mut User) + 'static) {
        let epoch = self.epoch;
        self.retries += 1;
        context.run_later(backoff::exponential(RETRY_FIRST, RETRY_MAX, tries), move |user, context| {
            if user.epoch == epoch {
                user.retries -= 1;
                action(user);
                user.retry_reattaches(context);
            }
            user.propose_queued();
            user.stop_when_idle(context);
        });
    }

    /// Retries re-attach requests. An edge whose link is full does not know that it missed a message. An edge whose
    /// link is down re-attaches without being asked.
    fn retry_reattaches(&mut self, context: &mut Context<Self>) {
        for reattach in std::mem::take(&mut self.unsent_reattaches) {
            if reattach.tries() <= REATTACH_TRIES_MAX {
                self.after_backoff(reattach.tries(), context, move |user| user.unsent_reattaches.extend(reattach.send()));
            }
        }
    }

    fn is_idle(&self) -> bool {
        self.attached.is_empty() && self.queue.is_empty() && self.in_flight == 0 && self.retries == 0
    }

    /// Removes an idle actor from the registry. It may stop only if this succeeds, because no sender can then reach it.
    fn try_unregister(&self) -> bool {
        self.is_idle() && self.registry.upgrade().is_none_or(|registry| registry.remove_idle(&self.user, &self.mailbox))
    }

    /// Stops the actor after the idle timeout.
    fn stop_when_idle(&mut self, context: &mut Context<Self>) {
        if self.has_idle_timer || !self.is_idle() {
            return;
        }
        (self.has_idle_timer, self.was_active) = (true, false);
        let idle_for = Duration::from_millis(self.shared.limits.actor_idle_ms);
        context.run_later(idle_for, |user, context| {
            user.has_idle_timer = false;
            if !user.was_active && user.try_unregister() { context.stop() } else { user.stop_when_idle(context) }
        });
    }
}

#[cfg(test)]
mod tests;
