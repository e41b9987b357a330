//! Handles ledger results. The requester gets its response before the effects run.
//!
//! If a result is unknown, all connections re-attach, and their edges resend the pending requests.

use actix::{ActorFutureExt as _, AsyncContext as _, Context, WrapFuture as _};

use super::User;
use crate::interfaces::ProposeError;
use crate::interfaces::calls::CallError;
use crate::ledger::model::command::{By, Departure, Key, Visibility};
use crate::ledger::model::ids::{ConnectionId, DeviceId};
use crate::ledger::model::reply::{AckReply, AttachReply, Reply};
use crate::ledger::{Applied, Command};
use crate::runtime;
use crate::session::messages::{AttachRefused, Attempt, Hold, Item};
use crate::session::owner::work::StepOutput;
use crate::session::owner::work::{AttachResponse, CommandResult, PostingDevice, ReplyTo};

impl User {
    pub(super) fn handle_result(&mut self, command_result: CommandResult, context: &mut Context<Self>) {
        let CommandResult { epoch, reply_to, result } = command_result;
        if epoch != self.epoch {
            return handle_stale_result(reply_to, result);
        }
        self.in_flight -= 1;
        self.non_quiet_results_left = self.non_quiet_results_left.saturating_sub(1);
        match result {
            Ok(applied) => self.handle_applied(reply_to, applied, context),
            Err(error) => self.handle_failure(reply_to, error, context),
        }
    }

    fn handle_applied(&mut self, reply_to: ReplyTo, applied: Applied, context: &mut Context<Self>) {
        self.last_at = applied.at;
        let mut output = StepOutput::default();
        match (reply_to, applied.reply) {
            (ReplyTo::Request(request), Reply::Request(reply)) => self.respond_to_request(&mut output, &request, reply),
            (ReplyTo::Request(request), Reply::NotYet) => self.retry_request(request, context),
            // A link has followed a merge that is still in progress. Its edge repeats everything after a backoff.
            (ReplyTo::Attach { attempt, .. } | ReplyTo::Device { attempt, .. }, Reply::NotYet) => self.reattach_if_current(attempt),
            (ReplyTo::Attach { attempt, .. }, Reply::Merged(forwarded)) => self.forward_hello(attempt, *forwarded, context),
            (ReplyTo::Device { .. }, Reply::Merged(forwarded)) => self.forward_command(*forwarded),
            (ReplyTo::Attach { attempt, response }, Reply::Attach(reply)) => {
                self.handle_attach_reply(&mut output, attempt, response, reply)
            }
            (ReplyTo::Device { attempt, device, number }, Reply::Ack(reply)) => {
                self.record_confirm(&reply, &device);
                if self.attached.of_attempt(attempt).is_some() {
                    output.send(attempt.connection, Item::Answer { number, reply });
                }
            }
            (ReplyTo::Call { responder, .. }, Reply::NotYet) => {
                // The caller may be gone.
                let _ = responder.send(Err(CallError::Unavailable));
            }
            (ReplyTo::Call { device, responder }, reply) => {
                if let (Some(poster), Reply::Ack(reply)) = (&device, &reply) {
                    self.record_confirm(reply, &poster.device);
                    self.report_posted_ack(&mut output, poster, reply);
                }
                // The caller may be gone.
                let _ = responder.send(Ok(Applied { at: applied.at, reply, effects: Vec::new() }));
            }
            (ReplyTo::Visible { connection, visibility, .. }, _) => self.handle_visibility_applied(&mut output, connection, visibility),
            (ReplyTo::Gone { .. } | ReplyTo::Used(_) | ReplyTo::Nobody, _) => {}
            (ReplyTo::Attach { .. } | ReplyTo::Device { .. } | ReplyTo::Request(_), reply) => {
                unreachable!("reply does not match the command: {reply:?}")
            }
        }
        self.add_effects(&mut output, applied.effects);
        self.send_output(output);
    }

    /// Handles a hello for a merged ID: forwards its acks to the new ID, then ends the connection. A link moves to
    /// the new ID instead.
    fn forward_hello(&mut self, attempt: Attempt, forwarded: Command, context: &mut Context<Self>) {
        let Command::Attach { user, attach } = forwarded else { unreachable!("a forwarded attach is an attach") };
        if attach.device.link_campaign().is_some() {
            if self.attached.of_attempt(attempt).is_some() {
                self.send_item(attempt, Item::FollowMerge(user));
            }
            return;
        }
        let (users, epoch) = (self.shared.cluster_users.users(), self.epoch);
        // The visitor's ledger decides which acks the token allows, so they must pass through it.
        let user = if self.user.is_of_visitor() { self.user.clone() } else { user };
        let by = By::posted(attach.device);
        let forward_acks = async move {
            let mut acks = Vec::with_capacity(attach.acks.len());
            for ack in attach.acks {
                let command = Command::Ack { user: user.clone(), by: by.clone(), ack };
                let Reply::Ack(reply) = users.as_ref()?.call(command).await.ok()?.reply else { return None };
                acks.push(reply);
            }
            Some(acks)
        };
        self.retries += 1;
        let task = forward_acks.into_actor(self).map(move |acks, user, context| {
            if user.epoch != epoch {
                return;
            }
            user.retries -= 1;
            match acks {
                Some(acks) => user.send_item(attempt, Item::Refused { why: AttachRefused::Merged, acks }),
                // The edge retries the same hello after a backoff.
                None => user.request_reattach(attempt.connection),
            }
            user.stop_when_idle(context);
        });
        context.spawn(task);
    }

    /// Forwards a command that was in flight during a merge. Its connection has ended, so the result is discarded.
    fn forward_command(&self, forwarded: Command) {
        if let Some(users) = self.shared.cluster_users.users() {
            runtime::spawn_local(async move { users.call(forwarded).await.map(drop) });
        }
    }

    fn handle_attach_reply(&mut self, output: &mut StepOutput, attempt: Attempt, response: AttachResponse, reply: AttachReply) {
        // The connection may have re-attached or ended. If it ended, a detach command follows.
        if self.attached.of_attempt(attempt).is_none() {
            return;
        }
        let Some(attached) = self.attached.get_mut(attempt.connection) else { return };
        let rejection = |why, acks| Item::Refused { why, acks };
        let item = match reply {
            AttachReply::Attached { window, acks } => {
                attached.is_attached = true;
                let device = attached.device.clone();
                acks.iter().for_each(|reply| self.record_confirm(reply, &device));
                match response {
                    AttachResponse::Welcome => {
                        self.probe_others(output, attempt.connection);
                        Item::Welcome { window, at: self.last_at, acks }
                    }
                    AttachResponse::Resumed => Item::Resumed,
                }
            }
            AttachReply::TooManyDevices { acks } => {
                let device = attached.device.clone();
                acks.iter().for_each(|reply| self.record_confirm(reply, &device));
                rejection(AttachRefused::TooManyDevices, acks)
            }
            AttachReply::Full => rejection(AttachRefused::Full, Vec::new()),
            AttachReply::Replaced => rejection(AttachRefused::Replaced, Vec::new()),
            AttachReply::Late => rejection(AttachRefused::Late, Vec::new()),
            AttachReply::SignedOut => {
                // The ledger may still have the connection attached under an earlier, valid token.
                let device = attached.device.clone();
                self.queue_detach(device, attempt.connection, Departure::Closed, 0);
                rejection(AttachRefused::SignedOut, Vec::new())
            }
        };
        output.send(attempt.connection, item);
    }

    /// Records the confirm of a settled delivery.
    fn record_confirm(&mut self, reply: &AckReply, device: &DeviceId) {
        if let AckReply::Confirm(confirm) = reply {
            self.settled.confirmed(confirm, device);
        }
    }

    /// Reports a posted ack or dismiss to the edge of the device that posted it. The ledger notifies only other
    /// devices.
    fn report_posted_ack(&self, output: &mut StepOutput, poster: &PostingDevice, reply: &AckReply) {
        let AckReply::Confirm(confirm) = reply else { return };
        let Some(attached) = self.attached.of_device(&poster.device).filter(|attached| attached.is_attached) else { return };
        let key = Key { id: confirm.id.clone(), window: confirm.window };
        let hold = if poster.is_dismiss || confirm.state.is_settled() { Hold::Over } else { Hold::Kept };
        output.send(attached.connection, Item::Noted { key, step: confirm.step, hold });
    }

    /// Handles a committed visibility change, and proposes another if the visibility has changed since.
    fn handle_visibility_applied(&mut self, output: &mut StepOutput, connection: ConnectionId, committed: Visibility) {
        if committed == Visibility::Visible {
            self.probe_others(output, connection);
        }
        let Some(attached) = self.attached.get_mut(connection) else { return };
        attached.has_visibility_in_flight = attached.visibility != committed;
        if attached.has_visibility_in_flight {
            self.queue_visibility(connection, 0);
        }
    }

    /// Asks the edges of the user's other devices to ping them. A holder that has lost its network would otherwise keep
    /// its deliveries until its heartbeat times out.
    fn probe_others(&self, output: &mut StepOutput, connection: ConnectionId) {
        self.attached.of_other_devices(connection).for_each(|other| output.send(other, Item::Probe));
    }

    fn handle_failure(&mut self, reply_to: ReplyTo, error: ProposeError, context: &mut Context<Self>) {
        match reply_to {
            // The edge keeps the request and resends it with the next attach, until it times out.
            ReplyTo::Attach { attempt, .. } | ReplyTo::Device { attempt, .. } | ReplyTo::Used(attempt) => self.reattach_if_current(attempt),
            ReplyTo::Request(request) => self.reattach_if_current(request.attempt),
            ReplyTo::Call { responder, .. } => {
                let _ = responder.send(Err(error.into()));
            }
            retriable @ (ReplyTo::Gone { .. } | ReplyTo::Visible { .. }) => self.retry_command(retriable, context),
            ReplyTo::Nobody => {}
        }
        if error == ProposeError::Unknown {
            self.reattach_all();
        }
    }

    fn reattach_if_current(&mut self, attempt: Attempt) {
        if self.attached.of_attempt(attempt).is_some() {
            self.request_reattach(attempt.connection);
        }
    }

    /// Re-attaches all connections. A command with an unknown result may have had effects that never arrived, and the
    /// ledger responds to each attach with everything that the connection missed.
    fn reattach_all(&mut self) {
        for attached in self.attached.take() {
            self.request_reattach_of(attached);
        }
    }
}

/// Handles a result from an earlier epoch. A caller still gets it, but it does not affect current connections.
fn handle_stale_result(reply_to: ReplyTo, result: Result<Applied, ProposeError>) {
    if let ReplyTo::Call { responder, .. } = reply_to {
        // The caller may be gone.
        let _ = responder.send(result.map(|applied| Applied { effects: Vec::new(), ..applied }).map_err(Into::into));
    }
}
