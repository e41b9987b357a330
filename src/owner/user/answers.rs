//! Handles ledger results. The requester gets its response before the effects run.
//!
//! If a result is unknown, all connections re-attach, and their edges resend the pending requests.

use actix::{ActorFutureExt as _, AsyncContext as _, Context, WrapFuture as _};

use super::User;
use crate::ledger::model::command::{By, Departure, Key, Visibility};
use crate::ledger::model::ids::{ConnectionId, DeviceId};
use crate::ledger::model::reply::{AckReply, AttachReply, Reply};
use crate::ledger::{Applied, Command};
use crate::owner::work::Step;
use crate::owner::work::{AttachNotice, Decided, Poster, ReplyTo};
use crate::ports::ProposeError;
use crate::ports::calls::CallError;
use crate::ports::session::{AttachRefused, Attempt, Hold, Item};

impl User {
    pub(super) fn decided(&mut self, decided: Decided, context: &mut Context<Self>) {
        let Decided { reign: epoch, asker, result } = decided;
        if epoch != self.epoch {
            return late(asker, result);
        }
        self.in_flight -= 1;
        self.urgent_left = self.urgent_left.saturating_sub(1);
        match result {
            Ok(applied) => self.applied(asker, applied, context),
            Err(error) => self.failed(asker, error, context),
        }
    }

    fn applied(&mut self, asker: ReplyTo, applied: Applied, context: &mut Context<Self>) {
        self.last_at = applied.at;
        let mut step = Step::default();
        match (asker, applied.reply) {
            (ReplyTo::Attach { attempt, .. }, Reply::Merged(forwarded)) => self.forward_hello(attempt, *forwarded, context),
            (ReplyTo::Device { .. }, Reply::Merged(forwarded)) => self.forward_command(*forwarded),
            (ReplyTo::Attach { attempt, word }, Reply::Attach(reply)) => self.attached(&mut step, attempt, word, reply),
            (ReplyTo::Device { attempt, device, number }, Reply::Ack(reply)) => {
                self.remember(&reply, &device);
                if self.attached.of_attempt(attempt).is_some() {
                    step.tell(attempt.connection, Item::Answer { number, reply });
                }
            }
            (ReplyTo::Call { answer, .. }, Reply::NotYet) => {
                // The caller may be gone.
                let _ = answer.send(Err(CallError::Unavailable));
            }
            (ReplyTo::Call { device, answer }, reply) => {
                if let (Some(poster), Reply::Ack(reply)) = (&device, &reply) {
                    self.remember(reply, &poster.device);
                    self.note(&mut step, poster, reply);
                }
                // The caller may be gone.
                let _ = answer.send(Ok(Applied { at: applied.at, reply, effects: Vec::new() }));
            }
            (ReplyTo::Visible { connection, visibility, .. }, _) => self.shown(&mut step, connection, visibility),
            (ReplyTo::Gone { .. } | ReplyTo::Nobody, _) => {}
            (ReplyTo::Attach { .. } | ReplyTo::Device { .. }, reply) => {
                unreachable!("reply does not match the command: {reply:?}")
            }
        }
        self.carry_out(&mut step, applied.effects);
        self.send_step(step);
    }

    /// Handles a hello for a merged ID: forwards its acks to the new ID, then ends the connection.
    fn forward_hello(&mut self, attempt: Attempt, forwarded: Command, context: &mut Context<Self>) {
        let Command::Attach { user, attach } = forwarded else { unreachable!("a forwarded attach is an attach") };
        let (everyone, epoch) = (self.shared.everyone.users(), self.epoch);
        let by = By::posted(attach.device);
        let said = async move {
            let mut acks = Vec::with_capacity(attach.acks.len());
            for ack in attach.acks {
                let command = Command::Ack { user: user.clone(), by: by.clone(), ack };
                let Reply::Ack(reply) = everyone.as_ref()?.call(command).await.ok()?.reply else { return None };
                acks.push(reply);
            }
            Some(acks)
        };
        self.retries += 1;
        let told = said.into_actor(self).map(move |acks, user, context| {
            if user.epoch != epoch {
                return;
            }
            user.retries -= 1;
            match acks {
                Some(acks) => user.tell_one(attempt, Item::Refused { why: AttachRefused::Merged, acks }),
                // The edge retries the same hello after a backoff.
                None => user.send_back(attempt.connection),
            }
            user.leave_when_idle(context);
        });
        context.spawn(told);
    }

    /// Forwards a command that was in flight during a merge. Its connection has ended, so the result is discarded.
    fn forward_command(&self, forwarded: Command) {
        if let Some(everyone) = self.shared.everyone.users() {
            actix_rt::spawn(async move { everyone.call(forwarded).await.map(drop) });
        }
    }

    fn attached(&mut self, step: &mut Step, attempt: Attempt, word: AttachNotice, reply: AttachReply) {
        // The connection may have re-attached or ended. If it ended, a detach command follows.
        if self.attached.of_attempt(attempt).is_none() {
            return;
        }
        let Some(attached) = self.attached.get_mut(attempt.connection) else { return };
        let refused = |why, acks| Item::Refused { why, acks };
        let item = match reply {
            AttachReply::Attached { window, acks } => {
                attached.is_attached = true;
                let device = attached.device.clone();
                acks.iter().for_each(|reply| self.remember(reply, &device));
                match word {
                    AttachNotice::Welcome => {
                        self.probe_others(step, attempt.connection);
                        Item::Welcome { window, at: self.last_at, acks }
                    }
                    AttachNotice::Resumed => Item::Resumed,
                }
            }
            AttachReply::TooManyDevices { acks } => {
                let device = attached.device.clone();
                acks.iter().for_each(|reply| self.remember(reply, &device));
                refused(AttachRefused::TooManyDevices, acks)
            }
            AttachReply::Full => refused(AttachRefused::Full, Vec::new()),
            AttachReply::Replaced => refused(AttachRefused::Replaced, Vec::new()),
            AttachReply::Late => refused(AttachRefused::Late, Vec::new()),
            AttachReply::SignedOut => {
                // The ledger may still have the connection attached under an earlier, valid token.
                let device = attached.device.clone();
                self.tell_gone(device, attempt.connection, Departure::Closed, 0);
                refused(AttachRefused::SignedOut, Vec::new())
            }
        };
        step.tell(attempt.connection, item);
    }

    /// Records the confirm of a settled delivery.
    fn remember(&mut self, reply: &AckReply, device: &DeviceId) {
        if let AckReply::Confirm(confirm) = reply {
            self.settled.confirmed(confirm, device);
        }
    }

    /// Reports a posted ack or dismiss to the edge of the device that posted it. The ledger notifies only other
    /// devices.
    fn note(&self, step: &mut Step, poster: &Poster, reply: &AckReply) {
        let AckReply::Confirm(confirm) = reply else { return };
        let Some(attached) = self.attached.of_device(&poster.device).filter(|attached| attached.is_attached) else { return };
        let key = Key { id: confirm.id.clone(), window: confirm.window };
        let hold = if poster.is_dismiss || confirm.state.is_settled() { Hold::Over } else { Hold::Kept };
        step.tell(attached.connection, Item::Noted { key, step: confirm.step, hold });
    }

    /// Handles a committed visibility change, and proposes another if the visibility has changed since.
    fn shown(&mut self, step: &mut Step, connection: ConnectionId, told: Visibility) {
        if told == Visibility::Visible {
            self.probe_others(step, connection);
        }
        let Some(attached) = self.attached.get_mut(connection) else { return };
        attached.is_telling = attached.visibility != told;
        if attached.is_telling {
            self.tell_visible(connection, 0);
        }
    }

    /// Asks the edges of the user's other devices to ping them. A holder that has lost its network would otherwise keep
    /// its deliveries until its heartbeat times out.
    fn probe_others(&self, step: &mut Step, connection: ConnectionId) {
        self.attached.of_other_devices(connection).for_each(|other| step.tell(other, Item::Probe));
    }

    fn failed(&mut self, asker: ReplyTo, error: ProposeError, context: &mut Context<Self>) {
        match asker {
            // The edge keeps the request and resends it with the next attach, until it times out.
            ReplyTo::Attach { attempt, .. } | ReplyTo::Device { attempt, .. } => {
                if self.attached.of_attempt(attempt).is_some() {
                    self.send_back(attempt.connection);
                }
            }
            ReplyTo::Call { answer, .. } => {
                let _ = answer.send(Err(error.into()));
            }
            again @ (ReplyTo::Gone { .. } | ReplyTo::Visible { .. }) => self.tell_again(again, context),
            ReplyTo::Nobody => {}
        }
        if error == ProposeError::Unknown {
            self.reattach_all();
        }
    }

    /// Re-attaches all connections. A command with an unknown result may have had effects that never arrived, and the
    /// ledger responds to each attach with everything that the connection missed.
    fn reattach_all(&mut self) {
        for attached in self.attached.take() {
            self.sent_back(attached);
        }
    }
}

/// Handles a result from an earlier epoch. A caller still gets it, but it does not affect current connections.
fn late(asker: ReplyTo, result: Result<Applied, ProposeError>) {
    if let ReplyTo::Call { answer, .. } = asker {
        // The caller may be gone.
        let _ = answer.send(result.map(|applied| Applied { effects: Vec::new(), ..applied }).map_err(Into::into));
    }
}
