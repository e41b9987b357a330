//! A delivery settles once: it leaves the replay buffer and every screen, and a small *record* takes its place.
//!
//! The record makes later publishes duplicates, and tells later acks which device was first.

use super::{Context, Delivery, OutcomeSubject, Settled, User};
use crate::ledger::hooks;
use crate::ledger::model::{By, State, WithdrawReason};
use crate::ledger::outcomes::outcome::{OutcomeKind, Reason};

impl User {
    /// Settles a delivery: notifies its holders, reports the outcome and stores a record.
    pub fn settle(&mut self, context: &mut Context<'_>, index: usize, ending: Ending) {
        let delivery = self.buffer.remove(index);
        self.end_without_record(context, &delivery, &ending);
        let record = delivery.to_settled(&ending, context);
        // Only a test has no record to store.
        if let Some(record) = hooks::record_to_store(self, context, &delivery, record) {
            self.store_record(&record, context);
            hooks::on_settled(self, context, &delivery, &record);
        }
    }

    /// Notifies the holders and reports the outcome of a delivery that is not in the replay buffer. Stores no record.
    pub(crate) fn end_without_record(&mut self, context: &mut Context<'_>, delivery: &Delivery, ending: &Ending) {
        let reason = if ending.reason == Some(Reason::Merged) { WithdrawReason::Moved } else { withdraw_reason(ending.state) };
        for holder in delivery.holders() {
            if let Some(connection) = self.devices.connection_to_notify(&holder.device, ending.by.as_ref()) {
                context.send_withdraw(connection, delivery, reason);
            }
        }
        hooks::on_ending(self, context, delivery, ending);
        let device = ending.by.as_ref().map(|by| &by.device);
        // The answers of an erased user, or to a removed campaign, must not reach the outcome log.
        let is_removed = context.settings.version.clears_removed_campaigns()
            && delivery.content.campaign().is_some_and(|number| context.campaigns.is_removed(number));
        let data = delivery.data().filter(|_| ending.reason != Some(Reason::UserForgotten) && !is_removed).cloned();
        let about = OutcomeSubject { reason: ending.reason, data, ..OutcomeSubject::delivery(delivery, device) };
        if mutant!(OutcomeTwice) {
            context.report(settling_outcome(ending.state), about.clone());
        }
        if !(mutant!(ExpiryNotReported) && ending.state == State::Expired) {
            context.report(settling_outcome(ending.state), about);
        }
    }

    /// Stores the record of a settled delivery.
    pub(crate) fn store_record(&mut self, record: &Settled, context: &Context<'_>) {
        self.settled.insert(record, context.settings.window_carry);
        hooks::schedule_repeat(self, record, context.at);
    }

    pub(crate) fn remove_record(&mut self, context: &Context<'_>, record: &Settled) {
        self.settled.remove_of(&record.id, context.settings.window_carry, |other| other == record);
    }
}

/// Returns the reason sent to a holder when a delivery reaches `state` without that holder's ack.
pub(crate) fn withdraw_reason(state: State) -> WithdrawReason {
    match state {
        State::Completed | State::Dismissed => WithdrawReason::DoneElsewhere,
        State::Withdrawn => WithdrawReason::Withdrawn,
        State::Expired | State::Dropped => WithdrawReason::Expired,
        State::Queued | State::Offered | State::Shown | State::InProgress => WithdrawReason::Moved,
    }
}

fn settling_outcome(state: State) -> OutcomeKind {
    match state {
        State::Completed => OutcomeKind::Completed,
        State::Dismissed => OutcomeKind::Dismissed,
        State::Expired => OutcomeKind::Expired,
        State::Withdrawn => OutcomeKind::Withdrawn,
        State::Dropped => OutcomeKind::Dropped,
        State::Queued | State::Offered | State::Shown | State::InProgress => unreachable!("an ending always has a settled state"),
    }
}

/// How a delivery ends.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Ending {
    /// A settled state.
    pub state: State,
    /// `None` if the user completed or dismissed it.
    pub reason: Option<Reason>,
    /// The sender of the ack or dismiss that settled it.
    pub by: Option<By>,
    /// Whether that message has data that the response lacks.
    pub has_new_data: bool,
    /// Whether a merge discards it in favour of a response that counts.
    pub has_duplicate_response: bool,
    /// Whether it is withdrawn for a cause that can be undone: an imported completion, or a removal from a list.
    pub is_provisional: bool,
}

impl Ending {
    pub fn by_user(state: State, by: &By) -> Ending {
        Ending { state, reason: None, by: Some(by.clone()), has_new_data: false, has_duplicate_response: false, is_provisional: false }
    }

    pub(crate) fn because(state: State, reason: Reason) -> Ending {
        Ending { state, reason: Some(reason), by: None, has_new_data: false, has_duplicate_response: false, is_provisional: false }
    }
}
