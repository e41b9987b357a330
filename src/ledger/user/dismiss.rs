//! A dismissal settles a delivery, or snoozes it if the engagement has `snooze`.

use super::ack::confirm;
use super::{Context, Ending, User};
use crate::ledger::features::{experiments, recording, requests, unfinished};
use crate::ledger::model::command::{Ack, By};
use crate::ledger::model::effect::{Action, WithdrawReason};
use crate::ledger::model::reply::{Confirm, State};
use crate::ledger::model::time::LedgerTime;
use crate::ledger::responses::Cause;

impl User {
    /// Applies a dismissal, which settles or snoozes the delivery.
    pub(crate) fn dismiss(&mut self, context: &mut Context<'_>, index: usize, by: &By, ack: &Ack, step: u8) -> Confirm {
        let delivery = self.buffer.get_mut(index);
        delivery.clear_missing(context);
        let is_different = ack.data.as_ref() != delivery.data();
        let is_changed = is_different || step > delivery.data_step();
        if delivery.accept_data(context, &by.device, ack, step) && is_changed {
            let (campaign, window) = (delivery.content.campaign(), delivery.window);
            unfinished::count_once(self, context, campaign, window);
            let cause = if is_different { Cause::User } else { context.closing_cause() };
            recording::record_progress(self, context, self.buffer.get(index), cause);
        }
        if !self.buffer.get(index).is_seen() {
            let content = self.buffer.get(index).content.clone();
            // A dismissal implies that the user saw the delivery.
            context.campaigns.count(&content, |totals| totals.shown += i64::from(context.settings.version.dismiss_counts_as_seen()));
            self.record_shown(context, index, &by.device);
            experiments::count_shown(&mut self.participations, context, content.campaign(), self.buffer.get(index).arm);
        }
        let delivery = self.buffer.get(index);
        match delivery.content.snooze().filter(|_| !requests::is_requested_again(&self.settled, context, delivery)) {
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
                    self.buffer.get_mut(index).unseen_at = LedgerTime(0);
                }
                // A repeated dismissal does not extend the snooze.
                if !is_snoozed {
                    let delivery = self.buffer.get_mut(index);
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
        let delivery = self.buffer.get_mut(index);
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
