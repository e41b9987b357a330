//! Acks, dismissals and snoozes. They are matched by key, and the sending device need not be a holder.

use super::context::{Context, OutcomeSubject};
use super::delivery::{Delivery, Ending};
use super::settled::Settled;
use super::state::User;
use crate::ledger::model::command::{Ack, By, Key};
use crate::ledger::model::effect::{Action, WithdrawReason};
use crate::ledger::model::engagement::Payload;
use crate::ledger::model::ids::DeviceId;
use crate::ledger::model::reply::{AckReply, Confirm, State};
use crate::ledger::model::time::LedgerTime;
use crate::ledger::outcomes::outcome::OutcomeKind;
use crate::ledger::responses::Cause;

/// Maximum number of outcomes per delivery for acks that repeat a step with other data. Without a limit, one user could
/// fill the outcome log.
const CORRECTIONS_MAX: u8 = 20;

impl User {
    /// Applies an ack or dismiss. If a merge replaced the delivery that the key refers to, it applies to the replacement.
    pub fn ack(&mut self, context: &mut Context<'_>, by: &By, ack: &Ack) -> AckReply {
        match self.resolve_alias(context, &ack.id, ack.window, &by.device) {
            Some(window) => self.ack_resolved(context, by, &Ack { window, ..ack.clone() }).about(ack.window),
            None => self.ack_resolved(context, by, ack),
        }
    }

    fn ack_resolved(&mut self, context: &mut Context<'_>, by: &By, ack: &Ack) -> AckReply {
        let (device, key) = (&by.device, ack.key());
        let open = self.replay.find(&key, device);
        let checks_sign_out = !ack.is_dismiss || open.is_some() || context.settings.version.dismiss_checks_sign_out_first();
        if checks_sign_out && by.issued_at > 0 && self.is_signed_out(by.issued_at) {
            return AckReply::SignedOut { id: key.id, window: key.window };
        }
        if self.is_outside_link(context, device, &key) {
            return AckReply::Unknown { id: key.id, window: key.window };
        }
        let Some(index) = open else {
            return self.ack_settled(context, device, ack);
        };
        let delivery = self.replay.get(index);
        let steps = delivery.content.steps();
        let Some(step) = u8::try_from(ack.step).ok().filter(|step| *step <= steps) else {
            return AckReply::OutOfRange { id: key.id, window: key.window, steps };
        };
        if self.exceeds_visitor_limit(context, delivery, ack) {
            return match self.ack_resolved(context, by, &Ack { data: None, ..ack.clone() }) {
                AckReply::Confirm(confirm) => AckReply::Confirm(Confirm { stored: Some(false), ..confirm }),
                other => other,
            };
        }
        if let Some(data) = ack.data.as_ref().and_then(|data| self.with_missing_ticks(context, delivery, Some(data))) {
            let reply = self.ack_resolved(context, by, &Ack { data: Some(data), ..ack.clone() });
            // The sender lacks some of the ticks too.
            if let Some(index) = self.replay.find(&key, device) {
                self.share_ticks(context, index);
            }
            return reply;
        }
        AckReply::Confirm(match ack.is_dismiss {
            true => self.dismiss(context, index, by, ack, step),
            false if step < delivery.step && !mutant!(StepFalls) => confirm(context, delivery, delivery.state, ack),
            false => self.advance(context, index, by, ack, step),
        })
    }

    /// Returns whether `device` is a link's, and `key` is not a delivery of the link's campaign.
    pub(super) fn is_outside_link(&self, context: &Context<'_>, device: &DeviceId, key: &Key) -> bool {
        let open = || self.replay.get(self.replay.find(key, device)?).content.campaign();
        let settled = || Some(self.settled.find(key, device)?.campaign_delivery?.campaign_number);
        context.link_campaign(device).is_some_and(|number| open().or_else(settled) != Some(number))
    }

    fn advance(&mut self, context: &mut Context<'_>, index: usize, by: &By, ack: &Ack, step: u8) -> Confirm {
        let device = &by.device;
        let delivery = self.replay.get_mut(index);
        let (state_before, step_before, was_seen) = (delivery.state, delivery.step, delivery.is_seen());
        let is_different = ack.data.as_ref() != delivery.data();
        let has_data = delivery.accept_data(context, device, ack, step);
        let is_corrected = context.settings.version.reports_corrected_answers() && step > 0 && has_data && is_different;
        let is_changed = step > step_before || has_data && is_different;
        if step > step_before || step == 0 {
            delivery.clear_missing(context);
        }
        let state = delivery.advance_to(step);
        delivery.set_deferral(device, None);
        if context.settings.version.tracks_advancing_device() && step > step_before {
            delivery.set_advanced_by(device);
        }
        let content = delivery.content.clone();
        context.campaigns.count(&content, |totals| {
            totals.moved(state_before, delivery.state);
            totals.shown += i64::from(!was_seen);
            totals.stepped(step_before, step);
        });
        if state_before < State::Shown {
            context.report(OutcomeKind::Shown, OutcomeSubject { step: 0, ..OutcomeSubject::delivery(delivery, Some(device)) });
        }
        if step > step_before || is_corrected && !state.is_settled() && count_correction(context, delivery) {
            context.report(
                OutcomeKind::Step,
                OutcomeSubject { data: delivery.data().cloned(), ..OutcomeSubject::delivery(delivery, Some(device)) },
            );
        }
        let mut reply = confirm(context, delivery, state, ack);
        if has_data {
            self.count_once(context, content.campaign(), reply.window);
        }
        // A snoozed delivery already counts as seen, and the group's spacing started then.
        if !was_seen {
            self.record_shown(context, index, device);
            self.count_shown(context, content.campaign(), self.replay.get(index).arm);
        }
        if state != state_before && content.campaign().is_some() {
            self.reevaluate_follow_ups(context.campaigns, &ack.id);
        }
        if state.is_settled() {
            reply.yours = true;
            self.settle(context, index, Ending { has_new_data: has_data && is_different, ..Ending::by_user(state, by) });
        } else if step > step_before || has_data {
            if is_changed {
                self.record_progress(context, self.replay.get(index), Cause::User);
            }
            self.send_progress(context, index, Some(by));
        }
        reply
    }

    pub(crate) fn send_progress(&self, context: &mut Context<'_>, index: usize, by: Option<&By>) {
        let delivery = self.replay.get(index);
        for holder in delivery.holders() {
            if let Some(connection) = self.devices.connection_to_notify(&holder.device, by) {
                let (id, window, step, data) = (delivery.id(), delivery.window, u32::from(delivery.step), delivery.data().cloned());
                context.send(connection, Action::Progress { id, window, step, data });
            }
        }
    }

    /// Handles an ack or dismiss for a delivery that is not open. A settled state never changes, but a late answer is kept.
    fn ack_settled(&mut self, context: &mut Context<'_>, device: &DeviceId, ack: &Ack) -> AckReply {
        let key = ack.key();
        let record = self.settled.find(&key, device).map(|record| self.store_late_answer(context, record, device, ack));
        match record.or_else(|| self.find_test(&key, device)) {
            None => AckReply::Unknown { id: key.id, window: key.window },
            Some(record) if ack.step > u32::from(record.steps) => {
                AckReply::OutOfRange { id: key.id, window: key.window, steps: record.steps }
            }
            Some(record) => AckReply::Confirm(confirm_settled(context, &record, device, ack)),
        }
    }

    /// Applies a dismissal, which settles or snoozes the delivery.
    fn dismiss(&mut self, context: &mut Context<'_>, index: usize, by: &By, ack: &Ack, step: u8) -> Confirm {
        let delivery = self.replay.get_mut(index);
        delivery.clear_missing(context);
        let is_different = ack.data.as_ref() != delivery.data();
        let is_changed = is_different || step > delivery.data_step();
        if delivery.accept_data(context, &by.device, ack, step) && is_changed {
            let (campaign, window) = (delivery.content.campaign(), delivery.window);
            self.count_once(context, campaign, window);
            let cause = if is_different { Cause::User } else { context.closing_cause() };
            self.record_progress(context, self.replay.get(index), cause);
        }
        if !self.replay.get(index).is_seen() {
            let content = self.replay.get(index).content.clone();
            // A dismissal implies that the user saw the delivery.
            context.campaigns.count(&content, |totals| totals.shown += i64::from(context.settings.version.dismiss_counts_as_seen()));
            self.record_shown(context, index, &by.device);
            self.count_shown(context, content.campaign(), self.replay.get(index).arm);
        }
        let delivery = self.replay.get(index);
        match delivery.content.snooze().filter(|_| !self.is_replay(context, delivery)) {
            None => {
                let mut reply = confirm(context, delivery, State::Dismissed, ack);
                reply.yours = true;
                self.settle(context, index, Ending::by_user(State::Dismissed, by));
                reply
            }
            Some(span) => {
                let (reply, is_snoozed) = (confirm(context, delivery, delivery.state, ack), delivery.is_waiting(context.at));
                if context.settings.version.snooze_cancels_unseen() {
                    // A snooze implies that the user saw the delivery, even without an ack.
                    self.replay.get_mut(index).unseen_at = LedgerTime(0);
                }
                // A repeated dismissal does not extend the snooze.
                if !is_snoozed {
                    let delivery = self.replay.get_mut(index);
                    delivery.waits_until = context.at.plus(span);
                    delivery.end_request();
                    delivery.was_snoozed = context.settings.version.dismiss_counts_as_seen();
                    self.release_snoozed(context, index, by);
                }
                reply
            }
        }
    }

    /// Releases all holders of a snoozed delivery, and sends a withdraw to all but the sender of the snooze.
    fn release_snoozed(&mut self, context: &mut Context<'_>, index: usize, by: &By) {
        let delivery = self.replay.get_mut(index);
        let (id, window) = (delivery.id(), delivery.window);
        for holder in delivery.holders().to_vec() {
            match self.devices.connection_to_notify(&holder.device, Some(by)) {
                None if holder.device == by.device => delivery.release(&holder.device),
                None => delivery.demote_holder(&holder.device),
                Some(connection) => {
                    delivery.demote_holder(&holder.device);
                    let at = context.at;
                    context.send(connection, Action::Withdraw { id: id.clone(), window, reason: WithdrawReason::Moved, at });
                }
            }
        }
    }
}

/// Returns whether a corrected answer is reported as an outcome, and counts it if so.
fn count_correction(context: &mut Context<'_>, delivery: &mut Delivery) -> bool {
    let is_reported =
        delivery.corrections < CORRECTIONS_MAX && (delivery.is_test || !context.outcomes.reduces(context.user, context.settings));
    delivery.corrections += u8::from(is_reported && context.settings.version.limits_corrected_answers());
    is_reported
}

fn confirm(context: &Context<'_>, delivery: &Delivery, state: State, ack: &Ack) -> Confirm {
    Confirm {
        id: delivery.id(),
        window: delivery.window,
        step: u32::from(delivery.step),
        steps: delivery.content.steps(),
        state,
        yours: false,
        at: context.at,
        stored: reported_data(context, ack).map(|data| delivery.data() == Some(data)),
    }
}

fn confirm_settled(context: &Context<'_>, record: &Settled, device: &DeviceId, ack: &Ack) -> Confirm {
    Confirm {
        id: record.id.clone(),
        window: record.window,
        step: u32::from(record.step),
        steps: record.steps,
        state: record.state,
        yours: record.is_settled_by(device),
        at: context.at,
        stored: reported_data(context, ack).map(|data| record.has_data(data)),
    }
}

/// Returns the data for which a confirm reports `stored`. Older nodes cannot decode that field.
fn reported_data<'a>(context: &Context<'_>, ack: &'a Ack) -> Option<&'a Payload> {
    ack.data.as_ref().filter(|_| context.settings.version.keeps_offline_answers())
}
