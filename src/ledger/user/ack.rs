//! Acks, dismissals and snoozes. They are matched by key, and the sending device need not be a holder.

use super::answers::{count_correction, reported_data};
use super::{Context, Delivery, Ending, OutcomeSubject, User};
use crate::ledger::features::{checklists, experiments, follow_up, recording, requests, unfinished, visitors};
use crate::ledger::model::command::{Ack, By};
use crate::ledger::model::effect::Action;
use crate::ledger::model::reply::{AckReply, Confirm, State};
use crate::ledger::outcomes::outcome::OutcomeKind;
use crate::ledger::responses::Cause;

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
        let open = self.buffer.find(&key, device);
        let checks_sign_out = !ack.is_dismiss || open.is_some() || context.settings.version.dismiss_checks_sign_out_first();
        if checks_sign_out && by.issued_at > 0 && self.is_signed_out(by.issued_at) {
            return AckReply::SignedOut { id: key.id, window: key.window };
        }
        if requests::is_outside_link(self, context, device, &key) {
            return AckReply::Unknown { id: key.id, window: key.window };
        }
        let Some(index) = open else {
            return self.ack_settled(context, device, ack);
        };
        let delivery = self.buffer.get(index);
        let steps = delivery.content.steps();
        let Some(step) = u8::try_from(ack.step).ok().filter(|step| *step <= steps) else {
            return AckReply::OutOfRange { id: key.id, window: key.window, steps };
        };
        if visitors::exceeds_limit(self, context, delivery, ack) {
            return match self.ack_resolved(context, by, &Ack { data: None, ..ack.clone() }) {
                AckReply::Confirm(confirm) => AckReply::Confirm(Confirm { stored: Some(false), ..confirm }),
                other => other,
            };
        }
        if let Some(data) = ack.data.as_ref().and_then(|data| checklists::with_missing_ticks(self, context, delivery, Some(data))) {
            let reply = self.ack_resolved(context, by, &Ack { data: Some(data), ..ack.clone() });
            // The sender lacks some of the ticks too.
            if let Some(index) = self.buffer.find(&key, device) {
                checklists::share_ticks(self, context, index);
            }
            return reply;
        }
        AckReply::Confirm(match ack.is_dismiss {
            true => self.dismiss(context, index, by, ack, step),
            false if step < delivery.step && !mutant!(StepFalls) => confirm(context, delivery, delivery.state, ack),
            false => self.advance(context, index, by, ack, step),
        })
    }

    fn advance(&mut self, context: &mut Context<'_>, index: usize, by: &By, ack: &Ack, step: u8) -> Confirm {
        let device = &by.device;
        let delivery = self.buffer.get_mut(index);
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
            unfinished::count_once(self, context, content.campaign(), reply.window);
        }
        // A snoozed delivery already counts as seen, and the group's spacing started then.
        if !was_seen {
            self.record_shown(context, index, device);
            experiments::count_shown(&mut self.participations, context, content.campaign(), self.buffer.get(index).arm);
        }
        if state != state_before && content.campaign().is_some() {
            follow_up::reevaluate(self, context.campaigns, &ack.id);
        }
        if state.is_settled() {
            reply.yours = true;
            self.settle(context, index, Ending { has_new_data: has_data && is_different, ..Ending::by_user(state, by) });
        } else if step > step_before || has_data {
            if is_changed {
                recording::record_progress(self, context, self.buffer.get(index), Cause::User);
            }
            self.send_progress(context, index, Some(by));
        }
        reply
    }

    pub(crate) fn send_progress(&self, context: &mut Context<'_>, index: usize, by: Option<&By>) {
        let delivery = self.buffer.get(index);
        for holder in delivery.holders() {
            if let Some(connection) = self.devices.connection_to_notify(&holder.device, by) {
                let (id, window, step, data) = (delivery.id(), delivery.window, u32::from(delivery.step), delivery.data().cloned());
                context.send(connection, Action::Progress { id, window, step, data });
            }
        }
    }
}

pub(crate) fn confirm(context: &Context<'_>, delivery: &Delivery, state: State, ack: &Ack) -> Confirm {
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
