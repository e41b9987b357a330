//! A dismissal settles a delivery, or snoozes it if the engagement has `snooze`.

use super::ack::confirm;
use super::{Context, Ending, User};
use crate::ledger::hooks;
use crate::ledger::model::reply::Confirm;
use crate::ledger::model::{Ack, By, LedgerTime, Millis, State, WithdrawReason};

impl User {
    pub(super) fn dismiss(&mut self, context: &mut Context<'_>, index: usize, by: &By, ack: &Ack, step: u8) -> Confirm {
        let delivery = self.buffer.get_mut(index);
        let is_different = ack.data.as_ref() != delivery.data();
        let is_changed = is_different || step > delivery.data_step();
        let has_data = delivery.accept_data(context, &by.device, ack, step);
        hooks::on_dismiss(context, delivery);
        if has_data && is_changed {
            hooks::on_dismiss_with_data(self, context, index, is_different);
        }
        // A dismissal implies that the user saw the delivery.
        if !self.buffer.get(index).is_seen() {
            self.start_spacing(context, index);
            hooks::on_shown(self, context, index, &by.device);
        }
        let delivery = self.buffer.get(index);
        let snooze = delivery.content.snooze().filter(|_| !hooks::is_requested_again(self, context, delivery));
        let reply = confirm(context, delivery, if snooze.is_some() { delivery.state } else { State::Dismissed }, ack);
        match snooze {
            Some(span) => self.snooze(context, index, by, span),
            None => self.settle(context, index, Ending::by_user(State::Dismissed, by)),
        }
        reply
    }

    /// Releases all holders until `span` has passed, and sends a withdraw to all but the sender.
    fn snooze(&mut self, context: &mut Context<'_>, index: usize, by: &By, span: Millis) {
        let delivery = self.buffer.get_mut(index);
        delivery.unseen_at = LedgerTime(0);
        // A repeated dismissal does not extend the snooze.
        if delivery.is_waiting(context.at) {
            return;
        }
        delivery.waits_until = context.at.plus(span);
        delivery.end_request();
        delivery.was_snoozed = context.settings.version.snooze_counts_as_seen();
        for holder in delivery.holders().to_vec() {
            match self.devices.connection_to_notify(&holder.device, Some(by)) {
                None if holder.device == by.device => delivery.release(&holder.device),
                None => delivery.demote_holder(&holder.device),
                Some(connection) => {
                    delivery.demote_holder(&holder.device);
                    context.send_withdraw(connection, delivery, WithdrawReason::Moved);
                }
            }
        }
    }
}
