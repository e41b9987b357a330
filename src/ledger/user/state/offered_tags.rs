//! The token tags with which a campaign's delivery was offered. `features::device_tags` has the rules.

use serde::{Deserialize, Serialize};

use super::delivery::holder_hash;
use crate::ledger::model::DeviceId;
use crate::ledger::targeting::tags::Tags;

/// Maximum number of devices whose tags one delivery remembers.
const DEVICES_MAX: usize = 8;
/// Approximate memory overhead of the struct, and of each set of tags in it.
const OVERHEAD_BYTES: u64 = 48;

/// The tags of a delivery's offers, once they are no longer all the user's shared tags.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct OfferedTags {
    /// The tags of all offers before this struct existed. They apply to a device without an entry.
    earlier: Option<Tags>,
    /// Oldest first.
    by_device: Vec<DeviceOffer>,
    /// Whether both IDs of a merge had the delivery's key. A device without an entry may then have had the other copy.
    is_key_ambiguous: bool,
}

/// The tags with which one device last had the delivery.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct DeviceOffer {
    device_hash: u32,
    tags: Tags,
    /// `false` if the device had it whatever its tags, as after a request.
    has_passed_audience: bool,
}

impl OfferedTags {
    pub(crate) fn new(earlier: Option<Tags>) -> OfferedTags {
        OfferedTags { earlier, by_device: Vec::new(), is_key_ambiguous: false }
    }

    /// Keeps the earlier tags only for the holders, which are known to have this copy.
    pub(crate) fn mark_key_as_ambiguous(&mut self, holders: &[DeviceId]) {
        for holder in holders {
            let device_hash = holder_hash(holder);
            let needs_entry = self.by_device.iter().all(|offer| offer.device_hash != device_hash) && self.by_device.len() < DEVICES_MAX;
            if needs_entry && let Some(tags) = self.of(holder).cloned() {
                self.by_device.insert(0, DeviceOffer { device_hash, tags, has_passed_audience: true });
            }
        }
        self.is_key_ambiguous = true;
    }

    /// Records that the device has the delivery with these tags.
    pub(crate) fn record(&mut self, device: &DeviceId, tags: Tags, has_passed_audience: bool) {
        let device_hash = holder_hash(device);
        self.by_device.retain(|offer| offer.device_hash != device_hash);
        if self.by_device.len() == DEVICES_MAX {
            self.by_device.remove(0);
            // The forgotten device must not be mistaken for one of the earlier ones.
            self.earlier = None;
        }
        self.by_device.reserve_exact(1);
        self.by_device.push(DeviceOffer { device_hash, tags, has_passed_audience });
    }

    /// Returns the tags with which the device last had the delivery.
    pub(crate) fn of(&self, device: &DeviceId) -> Option<&Tags> {
        let hash = holder_hash(device);
        let earlier = self.earlier.as_ref().filter(|_| !self.is_key_ambiguous);
        self.by_device.iter().find(|offer| offer.device_hash == hash).map(|offer| &offer.tags).or(earlier)
    }

    /// Returns all tags, oldest first.
    pub(crate) fn iter(&self) -> impl DoubleEndedIterator<Item = &Tags> {
        self.earlier.iter().chain(self.by_device.iter().map(|offer| &offer.tags))
    }

    /// Returns the tags that have passed the campaign's audience.
    pub(crate) fn matching_audience(&self) -> impl Iterator<Item = &Tags> {
        self.earlier.iter().chain(self.by_device.iter().filter(|offer| offer.has_passed_audience).map(|offer| &offer.tags))
    }

    /// Returns the approximate memory use.
    pub(crate) fn bytes(&self) -> u64 {
        OVERHEAD_BYTES + self.iter().map(|tags| OVERHEAD_BYTES + tags.bytes()).sum::<u64>()
    }
}
