//! An ack confirms that a delivery was shown, or that the user finished one of its steps.
//!
//! It is matched by its key, and its device need not be a holder. The step never falls, so an ack is safe to repeat.
//! Commands are applied one at a time. If two devices finish together, the first ack settles the delivery and is
//! confirmed with `yours`. The second finds only the record, and is confirmed without it.

use super::answers::{report_correction, report_step};
use super::{Context, Delivery, Ending, OutcomeSubject, Settled, User};
use crate::ledger::hooks::{self, Amendment};
use crate::ledger::model::reply::{AckReply, Confirm};
use crate::ledger::model::{Ack, Action, By, DeviceId, State};
use crate::ledger::outcomes::outcome::OutcomeKind;
use crate::ledger::targeting::tags::Tags;

/// What an ack has changed in an open delivery.
pub(crate) struct Progress {
    pub state_before: State,
    pub step_before: u8,
    pub was_seen: bool,
    /// The state that the ack reaches. If it is settled, the delivery is about to leave the buffer.
    pub state: State,
    pub has_advanced: bool,
    /// Whether the ack has data that is not stale.
    pub has_data: bool,
    /// Whether that data differs from the earlier data.
    pub has_new_data: bool,
}

/// Whether the sender of an ack has received the progress of the user's other devices.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Contact {
    /// It holds the delivery and is connected.
    Holder,
    /// It may have missed some. That includes the sender of a hello, whose earlier connection may still be attached.
    OutOfTouch,
}

/// The message that has carried an ack.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Carrier {
    Hello,
    Other,
}

impl User {
    /// Applies an ack or dismiss. If a merge replaced the delivery with its key, it applies to the replacement.
    pub fn ack(&mut self, context: &mut Context<'_>, by: &By, ack: &Ack, carrier: Carrier) -> AckReply {
        self.ack_with_tags(context, by, ack, carrier, None)
    }

    /// Like [`User::ack`], with the tags of the attach that has carried the ack.
    pub(super) fn ack_with_tags(
        &mut self,
        context: &mut Context<'_>,
        by: &By,
        ack: &Ack,
        carrier: Carrier,
        tags: Option<&Tags>,
    ) -> AckReply {
        // The key as sent, because the tags of a replacement are those of the other ID's devices.
        context.sender_tags = hooks::sender_tags(self, context, &by.device, &ack.key(), tags);
        let renamed = self.resolve_alias(&ack.id, ack.window, &by.device).map(|window| Ack { window, ..ack.clone() });
        let reply = match &renamed {
            Some(renamed) => self.route_ack(context, by, renamed, carrier).about(ack.window),
            None => self.route_ack(context, by, ack, carrier),
        };
        context.sender_tags = None;
        reply
    }

    /// Rejects the ack, or passes it to the open delivery or the record with its key.
    fn route_ack(&mut self, context: &mut Context<'_>, by: &By, ack: &Ack, carrier: Carrier) -> AckReply {
        let key = ack.key();
        let open = self.buffer.find(&key, &by.device);
        if by.issued_at > 0 && self.is_signed_out(by.issued_at) {
            return AckReply::SignedOut { id: key.id, window: key.window };
        }
        // A survey link has access to only one engagement.
        if !hooks::may_access(self, context, &by.device, &key) {
            return AckReply::Unknown { id: key.id, window: key.window };
        }
        let unmasked = hooks::unmasked_ack(self, context, &by.device, ack);
        let ack = unmasked.as_ref().unwrap_or(ack);
        let Some(index) = open else { return self.ack_settled(context, &by.device, ack) };
        let steps = self.buffer.get(index).content.steps();
        if ack.step > u32::from(steps) {
            return AckReply::OutOfRange { id: key.id, window: key.window, steps };
        }
        AckReply::Confirm(self.ack_open(context, index, by, ack, carrier))
    }

    fn ack_open(&mut self, context: &mut Context<'_>, index: usize, by: &By, sent: &Ack, carrier: Carrier) -> Confirm {
        let delivery = self.buffer.get(index);
        let is_connected = carrier == Carrier::Other && self.devices.connection_of(&by.device).is_some();
        let contact = if is_connected && delivery.is_held_by(&by.device) { Contact::Holder } else { Contact::OutOfTouch };
        let amended = hooks::before_ack(self, context, delivery, &by.device, contact, sent);
        let ack = amended.as_ref().map_or(sent, |amended| &amended.ack);
        // The caller has checked the range.
        let step = ack.step as u8;
        let mut reply = match ack.is_dismiss {
            true => self.dismiss(context, index, by, ack, step),
            false if step < delivery.step && !mutant!(StepFalls) => confirm(context, delivery, delivery.state, ack),
            false => self.advance(context, index, by, ack, amended.as_ref().map(|amended| amended.reason)),
        };
        if let Some(amended) = amended {
            hooks::after_amended_ack(self, context, &by.device, sent, &amended, &mut reply);
        }
        reply
    }

    /// Stores the ack's step and data. Then it settles the delivery, or sends the progress to the other holders.
    fn advance(&mut self, context: &mut Context<'_>, index: usize, by: &By, ack: &Ack, amendment: Option<Amendment>) -> Confirm {
        let delivery = self.buffer.get_mut(index);
        let progress = store_progress(context, delivery, &by.device, ack, amendment);
        report_progress(context, delivery, &by.device, &progress);
        let reply = confirm(context, delivery, progress.state, ack);
        hooks::on_progress(self, context, index, &progress);
        if !progress.was_seen {
            self.start_spacing(context, index);
            hooks::on_shown(self, context, index, &by.device);
        }
        if progress.state.is_settled() {
            self.settle(context, index, Ending { has_new_data: progress.has_new_data, ..Ending::by_user(progress.state, by) });
        } else if progress.has_advanced || progress.has_data {
            self.send_progress(context, index, Some(by));
        }
        reply
    }

    /// Sends the delivery's step and data to its holders, except to the sender `by`.
    pub(crate) fn send_progress(&self, context: &mut Context<'_>, index: usize, by: Option<&By>) {
        let delivery = self.buffer.get(index);
        for holder in delivery.holders() {
            if let Some(connection) = self.devices.connection_to_notify(&holder.device, by) {
                let (id, window, step, data) =
                    (delivery.id(), delivery.window, u32::from(delivery.step), hooks::data_for_device(context, delivery, &holder.device));
                context.send(connection, Action::Progress { id, window, step, data });
            }
        }
    }

    /// Handles an ack or dismiss for a delivery that is not open. Its state stays, but a late answer is kept.
    fn ack_settled(&mut self, context: &mut Context<'_>, device: &DeviceId, ack: &Ack) -> AckReply {
        let key = ack.key();
        let record = self.find_record(&key, device).map(|record| self.store_late_answer(context, record, device, ack));
        match record.or_else(|| hooks::find_test_record(self, &key, device)) {
            None => AckReply::Unknown { id: key.id, window: key.window },
            Some(record) if ack.step > u32::from(record.steps) => {
                AckReply::OutOfRange { id: key.id, window: key.window, steps: record.steps }
            }
            Some(record) => AckReply::Confirm(confirm_settled(context, &record, device, ack)),
        }
    }
}

fn store_progress(context: &Context<'_>, delivery: &mut Delivery, device: &DeviceId, ack: &Ack, amendment: Option<Amendment>) -> Progress {
    let step = ack.step as u8;
    let Delivery { state: state_before, step: step_before, .. } = *delivery;
    let was_seen = delivery.is_seen();
    let is_different = ack.data.as_ref() != delivery.data();
    let has_advanced = step > step_before;

    let has_data = match amendment {
        Some(Amendment::Filled { is_sent_data }) => delivery.accept_merged_data(device, ack, step, is_sent_data),
        _ => delivery.accept_data(context, device, ack, step),
    };
    let state = delivery.advance_to(step);
    delivery.set_deferral(device, None);
    if has_advanced && context.settings.version.tracks_advancing_device() {
        delivery.set_advanced_by(device);
    }
    Progress { state_before, step_before, was_seen, state, has_advanced, has_data, has_new_data: has_data && is_different }
}

/// Reports the first showing, and a finished step or a corrected answer, to the outcome feed.
fn report_progress(context: &mut Context<'_>, delivery: &mut Delivery, device: &DeviceId, progress: &Progress) {
    if progress.state_before < State::Shown {
        context.report(OutcomeKind::Shown, OutcomeSubject { step: 0, ..OutcomeSubject::delivery(delivery, Some(device)) });
    }
    if progress.has_advanced {
        report_step(context, delivery, device);
    } else if progress.has_new_data && !progress.state.is_settled() {
        report_correction(context, delivery, device);
    }
}

/// Builds the reply to an ack that leaves an open delivery in `state`. `yours` is true if this ack settles it.
pub(super) fn confirm(context: &Context<'_>, delivery: &Delivery, state: State, ack: &Ack) -> Confirm {
    Confirm {
        id: delivery.id(),
        window: delivery.window,
        step: u32::from(delivery.step),
        steps: delivery.content.steps(),
        state,
        yours: state.is_settled(),
        at: context.at,
        stored: ack.data.as_ref().map(|data| delivery.data() == Some(data)),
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
        stored: ack.data.as_ref().map(|data| record.has_data(data)),
    }
}
