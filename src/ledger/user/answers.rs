//! Decides whose data a delivery keeps when a device answers while it is offline.
//!
//! - While the delivery is open, stale data does not replace newer data.
//! - After it has settled, a late answer is still stored (G12).
//!
//! A response that a late answer begins has the user's token tags only if the answer came in a hello or a device was
//! connected. After a merge, a late answer is stored under the new ID. If the delivery had already settled with data
//! under the old ID, that response stays as a duplicate.
//!
//! An edit can leave a survey with more questions than `steps`, and the extra questions share one step. Late answers to
//! them therefore replace the stored answers of that step only if they complete the survey.

use serde::{Deserialize, Serialize};

use super::state::settled::{CampaignDelivery, Standing};
use super::{Context, Delivery, OutcomeSubject, Settled, User};
use crate::ledger::campaign::registry::Campaigns;
use crate::ledger::hooks;
use crate::ledger::model::engagement::hash_of;
use crate::ledger::model::{Ack, DeviceId, Payload, State, Version};
use crate::ledger::outcomes::outcome::OutcomeKind;

/// Maximum number of outcomes per delivery for acks that repeat a step with other data. Without a limit, one user could
/// fill the outcome log.
const CORRECTIONS_MAX: u8 = 20;

/// The origin of an open delivery's data.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct DataSource {
    /// The device that last changed the data or advanced the step.
    device: DeviceId,
    /// Higher than the delivery's step if the data came with a dismiss whose earlier acks never arrived.
    step: u8,
    /// The revision that the user answered.
    revision: u64,
}

/// The facts about a settled delivery's data that a late answer is compared with.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct SettledData {
    /// A hash of the data, which recognizes a retry. 0 if there is no data.
    pub hash: u32,
    pub step: u8,
    /// The revision that was last sent to a holder.
    pub sent_revision: u64,
    /// Whether the campaign's totals count the delivery's target as missing.
    pub is_target_missing: bool,
}

/// Whether a settled delivery has data. [`SettledData`] encodes this in `hash` and `step`.
#[derive(PartialEq, Eq)]
enum DataState {
    Absent,
    Present,
    Deleted,
}

impl SettledData {
    /// No ack has a higher step, so no late answer is stored. The hash goes, because it would reveal a rating.
    const DELETED: (u32, u8) = (1, u8::MAX);

    fn state(self) -> DataState {
        match (self.hash, self.step) {
            (0, _) => DataState::Absent,
            SettledData::DELETED => DataState::Deleted,
            _ => DataState::Present,
        }
    }

    /// Returns the facts that remain after the response was deleted.
    pub fn deleted(before: Option<SettledData>) -> SettledData {
        let (hash, step) = SettledData::DELETED;
        SettledData { hash, step, sent_revision: 0, is_target_missing: before.is_some_and(|before| before.is_target_missing) }
    }
}

impl Delivery {
    /// Returns the step that the data belongs to.
    pub fn data_step(&self) -> u8 {
        self.step.max(self.source.as_ref().map_or(0, |source| source.step))
    }

    /// Returns whether the data last came from a device other than `device`.
    pub(crate) fn has_data_from_another(&self, device: &DeviceId) -> bool {
        self.source.as_ref().is_some_and(|source| source.device != *device)
    }

    /// Returns the revision that the data belongs to.
    pub(crate) fn data_revision(&self) -> u64 {
        self.source.as_ref().map_or_else(|| self.sent_revision(), |source| source.revision)
    }

    /// Stores the data of an ack or dismiss, unless it is stale. Returns whether the data was accepted. Call this before
    /// advancing the step.
    pub(crate) fn accept_data(&mut self, context: &Context<'_>, device: &DeviceId, ack: &Ack, step: u8) -> bool {
        if !context.settings.version.keeps_offline_answers() {
            return ack.data.as_ref().map(|data| self.set_data(data)).is_some();
        }
        let is_further = step > self.data_step();
        let is_source = self.source.as_ref().map_or_else(|| !self.is_advanced_by_another(device), |source| source.device == *device);
        let is_current = is_further || is_source || self.is_held_by(device) || self.data().is_none() || mutant!(StaleDataWins);
        // A checklist's data has had the stored ticks added.
        let accepted = ack.data.as_ref().filter(|_| is_current || context.keeps_ticks_of(self));
        let revision = match accepted {
            Some(data) if is_further || self.data() != Some(data) => {
                self.set_data(data);
                answered_revision(ack, self.sent_revision(), self.content.revision())
            }
            None if is_further && !ack.is_dismiss && self.data().is_some() => self.data_revision(),
            _ => return accepted.is_some(),
        };
        self.source = Some(Box::new(DataSource { device: device.clone(), step: step.max(self.step), revision }));
        accepted.is_some()
    }

    /// Describes the data for the delivery's settled record.
    pub(crate) fn settled_data(&self) -> SettledData {
        SettledData {
            hash: self.data().map_or(0, hash_of),
            step: self.data_step(),
            sent_revision: self.sent_revision(),
            is_target_missing: self.is_target_missing,
        }
    }

    pub(crate) fn has_answers(&self) -> bool {
        self.step > 0 || self.data().is_some()
    }
}

impl Settled {
    /// Returns whether the delivery's response was deleted.
    pub fn is_deleted(&self) -> bool {
        self.data.is_some_and(|data| data.state() == DataState::Deleted)
    }

    /// Returns whether this is the delivery's data.
    pub fn has_data(&self, data: &Payload) -> bool {
        self.data.is_some_and(|own| own.hash == hash_of(data))
    }

    /// Returns whether the delivery has data. Without details, which rule version 8 introduced, a finished step counts.
    pub fn has_answers(&self) -> bool {
        self.data.map_or(self.state != State::Completed && self.step > 0, |data| data.state() != DataState::Absent)
    }

    /// Returns whether the delivery has a stored response, which can make another a duplicate.
    pub fn has_response(&self, context: &Context<'_>) -> bool {
        self.has_answers() && !(self.is_deleted() && context.settings.version.deletes_exactly() && !mutant!(DeletedResponseCounts))
    }

    /// Returns the step of the delivery's data, or `None` if it has none. A record from before rule version 8 is assumed
    /// to have data.
    fn data_step(&self) -> Option<u8> {
        self.data.map_or(Some(self.step), |data| (data.state() != DataState::Absent).then_some(data.step))
    }

    /// Takes over the data of the copy that a merge replaces with this record, if both copies share one response.
    pub(crate) fn inherit_data(&mut self, replaced: &Settled) {
        if replaced.window == self.window && replaced.data_step() > self.data_step() && self.data.is_some() {
            self.data = replaced.data;
        }
    }

    /// Returns whether late answers apply: the delivery was not completed or reset, nor its campaign deleted or archived.
    pub(crate) fn takes_late_answers(&self, campaigns: &Campaigns, version: Version) -> bool {
        let campaign = campaigns.get(&self.id).filter(|campaign| campaign.keeps_user_state());
        let has_campaign =
            campaign.is_some_and(|campaign| self.campaign_delivery.is_none_or(|past| past.campaign_number == campaign.number));
        let is_reset = self.standing() == Standing::Reset || self.is_superseded() && !version.superseded_record_takes_answers();
        self.state != State::Completed && !is_reset && (has_campaign || !self.is_of_campaign)
    }
}

impl User {
    /// Stores the data of an ack or dismiss for a settled delivery, if the delivery has no data or only data of a lower
    /// step. Returns the record, which is updated in that case.
    pub(crate) fn store_late_answer(&mut self, context: &mut Context<'_>, record: Settled, device: &DeviceId, ack: &Ack) -> Settled {
        let (Some(data), Ok(step)) = (&ack.data, u8::try_from(ack.step)) else { return record };
        if record.is_deleted() {
            hooks::on_answer_after_deletion(context, &record);
            return record;
        }
        hooks::keep_late_ticks(self, context, &record, data);
        let is_enabled = context.settings.version.keeps_offline_answers() && !mutant!(LateAnswerDropped);
        let is_newer = step <= record.steps && Some(step) > record.data_step();
        if !is_enabled || !is_newer || !record.takes_late_answers(context.campaigns, context.settings.version) {
            return record;
        }
        let sent_revision = record.data.map_or(0, |data| data.sent_revision);
        let newest_revision = context.campaigns.get(&record.id).map_or(0, |campaign| campaign.content_revision).max(sent_revision);
        let revision = answered_revision(ack, sent_revision, newest_revision);
        hooks::before_late_answer(self, context, &record, ack, revision);
        let subject = OutcomeSubject { revision, ..OutcomeSubject::engagement(record.id.clone(), Some(record.window)) };
        context.report(
            OutcomeKind::Late,
            OutcomeSubject { device: Some(device.clone()), step: ack.step, data: Some(data.clone()), arm: record.arm, ..subject },
        );
        self.remove_record(context, &record);
        // The answer proves that the user saw the delivery, so a postponed or triggered campaign must not repeat it.
        let campaign_delivery = record.campaign_delivery.map(|past| CampaignDelivery { was_seen: true, ..past });
        let is_target_missing = record.data.is_some_and(|data| data.is_target_missing);
        let record = Settled {
            data: Some(SettledData { hash: hash_of(data), step, sent_revision, is_target_missing }),
            campaign_delivery,
            ..record
        };
        self.store_record(&record, context);
        hooks::after_late_answer(self, context, &record, data, revision);
        record
    }
}

/// Returns the revision that the client reports. Falls back to `sent` if it reports none, or one that does not exist.
fn answered_revision(ack: &Ack, sent: u64, newest: u64) -> u64 {
    if (1..=newest).contains(&ack.revision) { ack.revision } else { sent }
}

pub(super) fn report_step(context: &mut Context<'_>, delivery: &Delivery, device: &DeviceId) {
    let about = OutcomeSubject::delivery(delivery, Some(device));
    context.report(OutcomeKind::Step, OutcomeSubject { data: delivery.data().cloned(), ..about });
}

/// Reports new data for a step that was already finished.
pub(super) fn report_correction(context: &mut Context<'_>, delivery: &mut Delivery, device: &DeviceId) {
    if delivery.step == 0 || delivery.corrections >= CORRECTIONS_MAX || !context.settings.version.reports_corrected_answers() {
        return;
    }
    let is_reduced = !delivery.is_test && context.outcomes.reduces(context.user, context.settings);
    if !is_reduced {
        delivery.corrections += u8::from(context.settings.version.limits_corrected_answers());
        report_step(context, delivery, device);
    }
}
