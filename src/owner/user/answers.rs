//! What the ledger says to a command: told to who asked, before the effects. A result that isn't known is not told: all connections are sent back to their edges, which
//! ask anew with all that is not answered.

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
        let Decided { reign, asker, result } = decided;
        if reign != self.reign {
            return late(asker, result);
        }
        self.in_flight -= 1;
        match result {
            Ok(applied) => self.applied(asker, applied, context),
            Err(error) => self.failed(asker, error, context),
        }
    }

    fn applied(&mut self, asker: ReplyTo, applied: Applied, context: &mut Context<Self>) {
        self.last_at = applied.at;
        let mut step = Step::default();
        match (asker, applied.reply) {
            (ReplyTo::Attach { attempt, .. }, Reply::Merged(led_on)) => self.lead_on(attempt, *led_on, context),
            (ReplyTo::Device { .. }, Reply::Merged(led_on)) => self.pass_on(*led_on),
            (ReplyTo::Attach { attempt, word }, Reply::Attach(reply)) => self.attached(&mut step, attempt, word, reply),
            (ReplyTo::Device { attempt, device, number }, Reply::Ack(reply)) => {
                self.remember(&reply, &device);
                if self.attached.of_attempt(attempt).is_some() {
                    step.tell(attempt.connection, Item::Answer { number, reply });
                }
            }
            (ReplyTo::Call { answer, .. }, Reply::NotYet) => {
                // A caller who is gone needs no answer.
                let _ = answer.send(Err(CallError::Unavailable));
            }
            (ReplyTo::Call { device, answer }, reply) => {
                if let (Some(poster), Reply::Ack(reply)) = (&device, &reply) {
                    self.remember(reply, &poster.device);
                    self.note(&mut step, poster, reply);
                }
                // A caller who is gone needs no answer.
                let _ = answer.send(Ok(Applied { at: applied.at, reply, effects: Vec::new() }));
            }
            (ReplyTo::Visible { connection, visibility, .. }, _) => self.shown(connection, visibility),
            (ReplyTo::Gone { .. } | ReplyTo::Nobody, _) => {}
            (ReplyTo::Attach { .. } | ReplyTo::Device { .. }, reply) => {
                unreachable!("the ledger answers each command in its own way, not with {reply:?}")
            }
        }
        self.carry_out(&mut step, applied.effects);
        self.speak(step);
    }

    /// The person goes by another id. What a hello brings along is said for that one, then the connection ends.
    fn lead_on(&mut self, attempt: Attempt, led_on: Command, context: &mut Context<Self>) {
        let Command::Attach { user, attach } = led_on else { unreachable!("an attach is led on as one") };
        let (everyone, reign) = (self.shared.everyone.users(), self.reign);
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
            if user.reign != reign {
                return;
            }
            user.retries -= 1;
            match acks {
                Some(acks) => user.tell_one(attempt, Item::Refused { why: AttachRefused::Merged, acks }),
                // It is attached anew after a while, with all that it brought.
                None => user.send_back(attempt.connection),
            }
            user.leave_when_idle(context);
        });
        context.spawn(told);
    }

    /// What was under way on a connection when the person got another id: the connection has ended, and nobody waits for an answer.
    fn pass_on(&self, led_on: Command) {
        if let Some(everyone) = self.shared.everyone.users() {
            actix_rt::spawn(async move { everyone.call(led_on).await.map(drop) });
        }
    }

    fn attached(&mut self, step: &mut Step, attempt: Attempt, word: AttachNotice, reply: AttachReply) {
        // It may have gone meanwhile; then the ledger hears of that next. Or its edge has asked anew.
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
                    AttachNotice::Welcome => Item::Welcome { window, at: self.last_at, acks },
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
                // The ledger may have it all the same: by an earlier token, which was good.
                let device = attached.device.clone();
                self.tell_gone(device, attempt.connection, Departure::Closed, 0);
                refused(AttachRefused::SignedOut, Vec::new())
            }
        };
        step.tell(attempt.connection, item);
    }

    /// Notes what was confirmed as settled.
    fn remember(&mut self, reply: &AckReply, device: &DeviceId) {
        if let AckReply::Confirm(confirm) = reply {
            self.settled.confirmed(confirm, device);
        }
    }

    /// The edge of the device that posted hears what became of it: the ledger tells the others only.
    fn note(&self, step: &mut Step, poster: &Poster, reply: &AckReply) {
        let AckReply::Confirm(confirm) = reply else { return };
        let Some(attached) = self.attached.of_device(&poster.device).filter(|attached| attached.is_attached) else { return };
        let key = Key { id: confirm.id.clone(), window: confirm.window };
        let hold = if poster.is_dismiss || confirm.state.is_settled() { Hold::Over } else { Hold::Kept };
        step.tell(attached.connection, Item::Noted { key, step: confirm.step, hold });
    }

    /// The ledger knows this of the device; perhaps the device has changed its mind since.
    fn shown(&mut self, connection: ConnectionId, told: Visibility) {
        let Some(attached) = self.attached.get_mut(connection) else { return };
        attached.is_telling = attached.visibility != told;
        if attached.is_telling {
            self.tell_visible(connection, 0);
        }
    }

    fn failed(&mut self, asker: ReplyTo, error: ProposeError, context: &mut Context<Self>) {
        match asker {
            // The edge keeps what was asked, and asks again with the next attach; or gives up on it in time.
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
            self.start_anew();
        }
    }

    /// A command whose result isn't known may have had effects that never came. Rather than guess which, all connections are attached anew: then the ledger tells each
    /// what it misses.
    fn start_anew(&mut self) {
        for attached in self.attached.take() {
            self.sent_back(attached);
        }
    }
}

/// What was proposed when the shard was owned before. Who called is told what became of it; it means nothing to who is connected now.
fn late(asker: ReplyTo, result: Result<Applied, ProposeError>) {
    if let ReplyTo::Call { answer, .. } = asker {
        // A caller who is gone needs no answer.
        let _ = answer.send(result.map(|applied| Applied { effects: Vec::new(), ..applied }).map_err(Into::into));
    }
}
