//! A *late answer* is data for a delivery that has settled without a completion. It is still stored (G12).
//!
//! A response that a late answer begins has its device's token tags only if the answer came in a hello or that device was
//! connected. After a merge, a late answer is stored under the new ID. If the delivery had already settled with data
//! under the old ID, that response stays as a duplicate.

use super::answers::{SettledData, answered_revision};
use super::state::late_records::LATE_ANSWERS_RETENTION;
use super::state::settled::{CampaignDelivery, REVISED, Standing};
use super::{Context, OutcomeSubject, Settled, User};
use crate::ledger::campaign::registry::Campaigns;
use crate::ledger::hooks;
use crate::ledger::model::engagement::hash_of;
use crate::ledger::model::{Ack, DeviceId, Key, Scope, State, Version};
use crate::ledger::outcomes::outcome::OutcomeKind;

impl Settled {
    /// Returns whether late answers apply: the delivery was not completed or reset, nor its campaign deleted or
    /// archived.
    pub(crate) fn takes_late_answers(&self, campaigns: &Campaigns, version: Version) -> bool {
        let campaign = campaigns.get(&self.id).filter(|campaign| campaign.keeps_user_state());
        let has_campaign =
            campaign.is_some_and(|campaign| self.campaign_delivery.is_none_or(|past| past.campaign_number == campaign.number));
        let is_reset = self.standing() == Standing::Reset || self.is_superseded() && !version.superseded_record_takes_answers();
        self.state != State::Completed && !is_reset && (has_campaign || !self.is_of_campaign)
    }

    /// Returns whether a device may still have an answer that would be stored.
    pub(crate) fn awaits_late_answer(&self, context: &Context<'_>) -> bool {
        let was_offered = self.campaign_delivery.map_or(self.data.is_some(), |past| past.was_offered || past.was_seen);
        context.settings.version.keeps_late_records()
            && was_offered
            && !self.is_deleted()
            && context.at < self.times.settled_at.plus(LATE_ANSWERS_RETENTION)
            && self.takes_late_answers(context.campaigns, context.settings.version)
    }
}

impl User {
    /// Finds the record that an ack from `device` refers to, also among the late records.
    pub(crate) fn find_record(&self, key: &Key, device: &DeviceId) -> Option<Settled> {
        self.settled.find(key, device).or_else(|| self.late_records.find(key, device))
    }

    /// Calls `remove`, and keeps the records that it removes for as long as they await a late answer. `remove` may
    /// remove only records that `may_go` selects.
    pub(crate) fn retire_records(&mut self, context: &Context<'_>, may_go: impl Fn(&Settled) -> bool, remove: impl FnOnce(&mut User)) {
        let awaiting: Vec<Settled> = self.settled.iter().filter(|record| may_go(record) && record.awaits_late_answer(context)).collect();
        remove(self);
        for record in awaiting {
            if !self.settled.of(&record.id).any(|kept| kept.has_key_of(&record)) && !mutant!(LateRecordDropped) {
                // No publish is compared with it, so its fingerprint can go.
                let device = record.device.filter(|_| record.scope == Scope::Device || record.state.is_done());
                self.late_records.put(&Settled { fingerprint: REVISED, device, ..record });
            }
        }
    }

    /// Stores the data of an ack or dismiss for a settled delivery, if it adds to the delivery's data. Returns the
    /// record, which is updated in that case.
    pub(crate) fn store_late_answer(&mut self, context: &mut Context<'_>, record: Settled, device: &DeviceId, ack: &Ack) -> Settled {
        let Some(data) = ack.data.as_ref().filter(|_| u8::try_from(ack.step).is_ok()) else { return record };
        if record.is_deleted() {
            hooks::on_answer_after_deletion(context, &record);
            return record;
        }
        hooks::keep_late_ticks(self, context, &record, data);
        let is_enabled = context.settings.version.keeps_offline_answers() && !mutant!(LateAnswerDropped);
        if !is_enabled || ack.step > u32::from(record.steps) || !record.takes_late_answers(context.campaigns, context.settings.version) {
            return record;
        }
        let sent_revision = record.data.map_or(0, |data| data.sent_revision);
        let newest_revision = context.campaigns.get(&record.id).map_or(0, |campaign| campaign.content_revision).max(sent_revision);
        let sent = Ack { revision: answered_revision(ack, sent_revision, newest_revision), ..ack.clone() };
        let Some(ack) = hooks::late_answer_to_store(self, context, &record, device, sent) else { return record };
        let (Some(data), Ok(step)) = (&ack.data, u8::try_from(ack.step)) else { return record };

        hooks::before_late_answer(self, context, &record, &ack, ack.revision);
        let subject = OutcomeSubject { revision: ack.revision, ..OutcomeSubject::engagement(record.id.clone(), Some(record.window)) };
        context.report(
            OutcomeKind::Late,
            OutcomeSubject { device: Some(device.clone()), step: ack.step, data: Some(data.clone()), arm: record.arm, ..subject },
        );
        // The answer proves that the user saw the delivery, so a postponed or triggered campaign must not repeat it.
        let campaign_delivery = record.campaign_delivery.map(|past| CampaignDelivery { was_seen: true, ..past });
        let is_target_missing = record.data.is_some_and(|data| data.is_target_missing);
        let data_facts = SettledData { hash: hash_of(data), step, sent_revision, is_target_missing };
        let answered = Settled { data: Some(data_facts), campaign_delivery, ..record.clone() };
        if self.settled.of(&record.id).any(|stored| stored == record) {
            self.remove_record(context, &record);
            self.store_record(&answered, context);
        } else {
            self.late_records.put(&answered);
        }
        hooks::after_late_answer(self, context, &answered, data, ack.revision);
        answered
    }
}
