//! Decides whose data an open delivery keeps when a device answers while it is offline: stale data does not replace
//! newer data. `late` decides this for a settled delivery, and `features::survey_answers` refines both for surveys.

use serde::{Deserialize, Serialize};

use super::state::delivery::holder_hash;
use super::{Context, Delivery, OutcomeSubject, Settled};
use crate::ledger::hooks;
use crate::ledger::model::engagement::hash_of;
use crate::ledger::model::{Ack, DeviceId, Payload, State, impl_extensible};
use crate::ledger::outcomes::outcome::OutcomeKind;

/// Maximum number of outcomes per delivery for acks that repeat a step with other data. Without a limit, one user could
/// fill the outcome log.
const CORRECTIONS_MAX: u8 = 20;

/// Maximum number of devices that a [`DataSource`] remembers as having been offered the data.
const OFFERED_MAX: usize = 8;

/// The origin of an open delivery's data.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(remote = "Self")]
pub(crate) struct DataSource {
    /// The device that last changed the data or advanced the step.
    pub device: DeviceId,
    /// Higher than the delivery's step if the data came with a dismiss whose earlier acks never arrived.
    pub step: u8,
    /// The revision that the user answered.
    pub revision: u64,
    /// Whether the data also has answers that this device has not seen.
    #[serde(default)]
    pub is_merged: bool,
    /// Hashes of the other devices that were offered this data, oldest first.
    #[serde(default)]
    pub offered_to: Vec<u32>,
}
impl_extensible!(DataSource, released: 3, first: &'de str, as_released: |source| !source.is_merged && source.offered_to.is_empty());

impl DataSource {
    pub fn new(device: &DeviceId, step: u8, revision: u64) -> DataSource {
        DataSource { device: device.clone(), step, revision, is_merged: false, offered_to: Vec::new() }
    }

    pub fn was_offered_to(&self, device: &DeviceId) -> bool {
        self.offered_to.contains(&holder_hash(device))
    }

    /// Returns whether the device has sent exactly this data, or was offered it.
    pub fn is_known_to(&self, device: &DeviceId) -> bool {
        self.device == *device && !self.is_merged || self.was_offered_to(device)
    }

    pub fn record_offer(&mut self, device: &DeviceId) {
        if !self.is_known_to(device) {
            self.offered_to.push(holder_hash(device));
            self.offered_to.drain(..self.offered_to.len().saturating_sub(OFFERED_MAX));
        }
    }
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
        let accepted =
            ack.data.as_ref().filter(|_| is_current || context.keeps_ticks_of(self) || hooks::was_offered_answers(context, self, device));
        let revision = match accepted {
            Some(data) if is_further || self.data() != Some(data) => {
                self.set_data(data);
                answered_revision(ack, self.sent_revision(), self.content.revision())
            }
            None if is_further && !ack.is_dismiss && self.data().is_some() => self.data_revision(),
            _ => return accepted.is_some(),
        };
        self.source = Some(Box::new(DataSource::new(device, step.max(self.step), revision)));
        accepted.is_some()
    }

    /// Returns whether a device has closed its view when it sends this ack.
    pub(crate) fn is_closed_by(&self, ack: &Ack) -> bool {
        ack.is_dismiss || ack.step == u32::from(self.content.steps())
    }

    /// Like [`Delivery::accept_data`], for data that includes the stored answers and so cannot be stale.
    pub(crate) fn accept_merged_data(&mut self, device: &DeviceId, ack: &Ack, step: u8, is_sent_data: bool) -> bool {
        let Some(data) = &ack.data else { return false };
        self.set_data(data);
        self.source = Some(Box::new(DataSource { is_merged: !is_sent_data, ..DataSource::new(device, step, ack.revision) }));
        true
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
    pub(crate) fn data_step(&self) -> Option<u8> {
        self.data.map_or(Some(self.step), |data| (data.state() != DataState::Absent).then_some(data.step))
    }

    /// Takes over the data of the copy that a merge replaces with this record, if both copies share one response.
    pub(crate) fn inherit_data(&mut self, replaced: &Settled) {
        if replaced.window == self.window && replaced.data_step() > self.data_step() && self.data.is_some() {
            self.data = replaced.data;
        }
    }
}

/// Returns the revision that the client reports. Falls back to `sent` if it reports none, or one that does not exist.
pub(crate) fn answered_revision(ack: &Ack, sent: u64, newest: u64) -> u64 {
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
