//! The commands with which a publisher ends an engagement: withdraw and reset.
//!
//! A withdrawal can overtake its publish in the publisher's job queue. It then leaves the record of a withdrawn
//! delivery, which makes that publish a duplicate. No outcome is reported, because nothing was published.

use super::state::SETTLED_BYTES;
use super::state::settled::{Times, WITHDRAWN_EARLY};
use super::{Context, Ending, OutcomeSubject, Settled, User};
use crate::ledger::hooks;
use crate::ledger::model::reply::{EndState, ExceededLimit};
use crate::ledger::model::{EngagementId, LedgerTime, Scope, State};
use crate::ledger::outcomes::outcome::{OutcomeKind, Reason};

impl User {
    /// Withdraws an engagement and returns its final state, or `None` if the ID is unknown.
    pub fn withdraw(&mut self, context: &mut Context<'_>, id: &EngagementId) -> Option<EndState> {
        let mut is_withdrawn = false;
        if let Some(spread) = self.spreads.iter_mut().find(|spread| spread.is_of(id) && spread.ended.is_none()) {
            spread.ended = Some((State::Withdrawn, Reason::Publisher));
            is_withdrawn = true;
            if !spread.has_deliveries {
                context.report(OutcomeKind::Withdrawn, OutcomeSubject::spread(spread, Reason::Publisher));
            }
        }
        let mut step = 0;
        while let Some(index) = self.buffer.position(|delivery| delivery.is_of(id)) {
            step = step.max(u32::from(self.buffer.get(index).step));
            self.settle(context, index, Ending::because(State::Withdrawn, Reason::Publisher));
            is_withdrawn = true;
        }
        if is_withdrawn {
            return Some(EndState { state: State::Withdrawn, reason: Some(Reason::Publisher), step });
        }
        if let Some((state, reason)) = self.spreads.iter().find(|spread| spread.is_of(id)).and_then(|spread| spread.ended) {
            return Some(EndState { state, reason: Some(reason), step: 0 });
        }
        let record = self.newest_record(id)?;
        Some(EndState { state: record.state, reason: record.reason, step: u32::from(record.step) })
    }

    /// Like [`User::withdraw`], and makes every publish of the ID a duplicate for one default window. An open delivery
    /// ends even if a limit prevents that.
    pub(crate) fn withdraw_before_publish(&mut self, context: &mut Context<'_>, id: &EngagementId) -> Result<EndState, ExceededLimit> {
        let end = self.withdraw(context, id);
        let until = context.at.plus(context.settings.window_length);
        match self.newest_record(id) {
            // The delivery may have had a short window, and a retry of its publish may still arrive.
            Some(record) if record.scope == Scope::User => self.mark_withdrawn_early(context, &record, until),
            _ => self.record_withdrawal(context, id, until)?,
        }
        Ok(end.unwrap_or(EndState { state: State::Withdrawn, reason: Some(Reason::Publisher), step: 0 }))
    }

    /// Marks a user-scoped record as withdrawn before the publish, at least until `until`. It keeps its state.
    pub(crate) fn mark_withdrawn_early(&mut self, context: &Context<'_>, record: &Settled, until: LedgerTime) {
        if !record.is_of_campaign {
            let times = Times { closes_at: record.times.closes_at.max(until), ..record.times };
            self.remove_record(context, record);
            self.store_record(&Settled { fingerprint: WITHDRAWN_EARLY, times, ..record.clone() }, context);
        }
    }

    /// Stores a record without a delivery, which blocks the ID on all devices until `closes_at`.
    fn record_withdrawal(&mut self, context: &mut Context<'_>, id: &EngagementId, closes_at: LedgerTime) -> Result<(), ExceededLimit> {
        if context.bytes_left < SETTLED_BYTES {
            return Err(ExceededLimit::Ledger);
        }
        self.reserve_record(context)?;
        self.last_sequence += 1;
        let record = Settled {
            id: id.clone(),
            window: context.next_window(),
            device: None,
            sequence: self.last_sequence,
            fingerprint: WITHDRAWN_EARLY,
            times: Times { settled_at: context.at, closes_at, may_be_carried: false },
            scope: Scope::User,
            state: State::Withdrawn,
            reason: Some(Reason::Publisher),
            step: 0,
            steps: 1,
            is_of_campaign: false,
            campaign_delivery: None,
            data: None,
            arm: None,
        };
        self.store_record(&record, context);
        Ok(())
    }

    fn newest_record(&self, id: &EngagementId) -> Option<Settled> {
        self.settled.of(id).max_by_key(|record| (record.sequence, record.times.settled_at))
    }

    /// Allows an engagement to be delivered again. Withdraws open deliveries and removes the records, so that the next
    /// publish is new and gets an unused window ID.
    pub fn reset(&mut self, context: &mut Context<'_>, id: &EngagementId) {
        let (mut is_reported, mut had_ended) = (false, false);
        for spread in self.spreads.extract_if(.., |spread| spread.is_of(id)) {
            if spread.is_waiting() {
                context.report(OutcomeKind::Withdrawn, OutcomeSubject::spread(&spread, Reason::Reset));
                is_reported = true;
            } else {
                had_ended = true;
            }
        }
        while let Some(index) = self.buffer.position(|delivery| delivery.is_of(id)) {
            self.settle(context, index, Ending::because(State::Withdrawn, Reason::Reset));
            is_reported = true;
        }
        had_ended |= self.settled.of(id).next().is_some();
        if had_ended && !is_reported {
            // Readers of the outcome feed also need to learn that the earlier delivery no longer counts.
            context.report(
                OutcomeKind::Withdrawn,
                OutcomeSubject { reason: Some(Reason::Reset), ..OutcomeSubject::engagement(id.clone(), None) },
            );
        }
        self.settled.forget_all_of(id, context.settings.window_carry);
        self.late_records.remove(id, None);
        self.reset_in = self.window.map(|window| window.id).unwrap_or_default();
        hooks::on_reset(self, context, id);
    }
}
