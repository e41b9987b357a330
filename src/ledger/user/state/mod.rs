//! The data of one user.
//!
//! A [`User`] has a replay `buffer` of open deliveries (`delivery`, `request`, `offered_tags`), the records of `settled`
//! ones, device-scoped engagements (`spread`), devices (`device`) and an optional [`profile`]. `settled_records`, `packed`
//! and `device_names` store the records compactly. `late_records` has what only a late answer still needs.

pub(crate) mod buffer;
pub(crate) mod delivery;
pub(crate) mod request;
pub(crate) mod offered_tags;
pub(crate) mod settled;
pub(crate) mod spread;
pub(crate) mod device;
pub(crate) mod profile;
pub(crate) mod evaluated_change;
pub(crate) mod settled_records;
pub(crate) mod late_records;
mod packed;
mod device_names;

use serde::{Deserialize, Serialize};

use self::buffer::ReplayBuffer;
use self::device::Devices;
use self::evaluated_change::EvaluatedChange;
use self::late_records::LateRecords;
use self::offered_tags::OfferedTags;
use self::profile::Profile;
use self::settled_records::SettledRecords;
use super::Spread;
use crate::ledger::features::participation::Participations;
use crate::ledger::model::{LedgerTime, State, Version, Window, WindowId};
use crate::ledger::targeting::tags::Tags;

/// Everything that the ledger stores about one user. The `User` in `owner` is the actor that proposes their commands.
///
/// The `serde(skip)` fields were added after rule version 1. Snapshots write them separately, see `UserExtension`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct User {
    /// The session window, while one is open.
    pub window: Option<Window>,
    pub buffer: ReplayBuffer,
    pub settled: SettledRecords,
    /// In publish order.
    pub spreads: Vec<Spread>,
    pub devices: Devices,
    pub last_sequence: u64,
    /// The session window in which an engagement was reset or replaced by a merge. Its ID may already be part of that
    /// engagement's key, so later publishes get a new window ID. 0 if there is none.
    #[serde(skip)]
    pub reset_in: WindowId,
    #[serde(skip)]
    pub evaluated_change: EvaluatedChange,
    #[serde(skip)]
    pub profile: Option<Box<Profile>>,
    /// The issue time, in Unix seconds, of the token that supplied the user's tags. 0 if unknown or if there is none.
    /// Unused from rule version 14.
    #[serde(skip)]
    pub tags_issued_at: u64,
    /// When campaigns are next evaluated, or 0. By then the window of a settled delivery closes, so that its campaign
    /// may repeat, or the audience of an unseen delivery changes with time.
    #[serde(skip)]
    pub next_repeat_at: LedgerTime,
    #[serde(skip)]
    pub participations: Participations,
    #[serde(skip)]
    pub late_records: LateRecords,
    /// The next due time, as stored in the shard's expiry index. Recomputed only when the user is processed.
    /// It must stay the last serialized field, see `ColdUser`.
    pub due: Option<LedgerTime>,
}

/// Approximate memory overhead of a user, a record, an open delivery and a device, excluding IDs and payloads.
pub(crate) const USER_BYTES: u64 = 320;
pub(crate) const SETTLED_BYTES: u64 = 128;
pub(crate) const DELIVERY_BYTES: u64 = 320;
const DEVICE_BYTES: u64 = 128;

impl User {
    /// Returns whether the user has no state and can be removed.
    pub fn is_empty(&self) -> bool {
        self.has_only_late_records() && self.late_records.is_empty()
    }

    /// Returns whether evicting the late records would remove the user.
    pub(crate) fn has_only_late_records(&self) -> bool {
        let has_nothing_open = self.buffer.is_empty() && self.spreads.is_empty() && self.devices.is_empty();
        has_nothing_open && self.window.is_none() && self.settled.is_empty() && self.profile.is_none() && self.participations.is_empty()
    }

    /// Returns whether the user is erased: only a sign-out, or merged IDs that still have to be erased, remain.
    pub fn is_forgotten(&self) -> bool {
        let has_data = !self.settled.is_empty() || !self.buffer.is_empty() || !self.spreads.is_empty() || !self.devices.is_empty();
        let is_otherwise_empty = |profile: &Profile| Profile { signed_out: None, merges: Vec::new(), ..profile.clone() }.is_empty();
        let has_merged = |profile: &Profile| profile.merges.iter().any(|merge| !merge.is_forgotten());
        !has_data
            && self.participations.is_empty()
            && self.late_records.is_empty()
            && self.window.is_none()
            && self.profile.as_deref().is_some_and(|profile| is_otherwise_empty(profile) && !has_merged(profile))
    }

    /// Returns whether the user can be packed as a cold user: nothing is open or pending, and there are few records.
    pub(crate) fn is_packable(&self) -> bool {
        const RECORDS_MAX: usize = 64;
        let has_nothing_open = self.buffer.is_empty() && self.spreads.is_empty() && self.devices.is_empty() && self.window.is_none();
        let waits = self.profile.as_ref().is_some_and(|profile| !profile.listed.is_empty())
            || self.is_moving()
            || self.open_merges().next().is_some();
        has_nothing_open && !waits && self.settled.len() + self.late_records.len() <= RECORDS_MAX
    }

    /// Returns the approximate memory use of the user when hot, without the late records.
    pub fn bytes(&self) -> u64 {
        let deliveries = self.buffer.len() as u64 * DELIVERY_BYTES + self.buffer.bytes() + self.buffer.data_bytes();
        let spreads = self.spreads.iter().map(|spread| DELIVERY_BYTES + spread.bytes()).sum::<u64>();
        let profile = self.profile.as_ref().map_or(0, |profile| profile.bytes());
        let devices =
            self.devices.iter().map(|device| DEVICE_BYTES + device.context.bytes() as u64).sum::<u64>() + self.copied_tags_bytes();
        USER_BYTES + profile + deliveries + spreads + self.settled.len() as u64 * SETTLED_BYTES + devices + self.participations.bytes()
    }

    /// Returns the memory use of the tags that differ from the shared ones.
    fn copied_tags_bytes(&self) -> u64 {
        let of_devices: u64 = self.devices.iter().filter_map(|device| device.own_tags.as_deref()).map(Tags::bytes).sum();
        if self.buffer.campaign_count() == 0 {
            return of_devices;
        }
        of_devices + self.buffer.iter().filter_map(|delivery| delivery.offered_tags.as_deref()).map(OfferedTags::bytes).sum::<u64>()
    }

    /// Drops the state that is needed only while the user has a device, and the profile if it is empty.
    pub(crate) fn drop_unused_state(&mut self, version: Version) {
        if self.devices.is_empty() {
            self.tags_issued_at = 0;
            let needs_tags = version.stores_responses() && self.may_respond();
            if let Some(profile) = self.profile.as_mut().filter(|_| !needs_tags) {
                profile.tags = None;
            }
            if self.listings_count() == 0 {
                self.evaluated_change.invalidate();
            }
        }
        if let Some(profile) = &mut self.profile {
            // A visitor stays marked for as long as there is other state that has to expire.
            let is_active = !self.devices.is_empty() || self.window.is_some() || !self.buffer.is_empty() || !self.spreads.is_empty();
            let has_history = !self.settled.is_empty() || !self.participations.is_empty() || !profile.groups.is_empty();
            let needs_mark = is_active || has_history || !self.late_records.is_empty() || !profile.listed.is_empty();
            profile.targeting.take_if(|targeting| targeting.is_empty() && !(needs_mark && targeting.visited_at.is_some()));
        }
        self.profile.take_if(|profile| profile.is_empty());
    }

    /// Returns the campaign change count at the user's last visit, whether or not every delivery could be created.
    pub(crate) fn visited_change(&self) -> u64 {
        self.evaluated_change.change_count()
    }

    /// Schedules an evaluation of the campaigns, unless an earlier one is scheduled.
    pub(crate) fn evaluate_campaigns_at(&mut self, at: LedgerTime) {
        self.next_repeat_at = if self.next_repeat_at > LedgerTime(0) { self.next_repeat_at.min(at) } else { at };
    }

    /// Returns whether the user may still answer a campaign. The tags are then kept after the last device leaves,
    /// because the answer can arrive over HTTP or in the next hello.
    pub(crate) fn may_respond(&self) -> bool {
        self.buffer.campaign_count() > 0 && self.buffer.iter().any(|delivery| delivery.is_of_campaign() && delivery.state > State::Queued)
    }
}
