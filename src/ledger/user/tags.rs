//! Looks up the token tags of a device or an offer. `features::device_tags` explains how they are shared.

use super::{Delivery, Device, User};
use crate::ledger::model::DeviceId;
use crate::ledger::targeting::tags::Tags;

impl User {
    /// Returns the tags of the latest attach.
    pub(crate) fn shared_tags(&self) -> Option<&Tags> {
        self.profile.as_ref()?.tags.as_ref()
    }

    /// Returns the device's tags, or `None` if it has none.
    pub(crate) fn tags_of<'a>(&'a self, device: &'a Device) -> Option<&'a Tags> {
        device.own_tags.as_deref().or_else(|| self.shared_tags()).filter(|tags| !tags.is_empty())
    }

    /// Like [`User::tags_of`]. `None` also if the device has left.
    pub(crate) fn tags_of_id(&self, id: &DeviceId) -> Option<&Tags> {
        self.tags_of(self.devices.get(id)?)
    }

    /// Returns whether any device has other tags than the shared ones.
    pub(crate) fn has_mixed_tags(&self) -> bool {
        self.devices.iter().any(|device| device.own_tags.is_some())
    }

    /// Returns the tags with which the delivery was last offered.
    pub(crate) fn last_offered_tags<'a>(&'a self, delivery: &'a Delivery) -> Option<&'a Tags> {
        match &delivery.offered_tags {
            Some(offered) => offered.iter().next_back().filter(|tags| !tags.is_empty()),
            None => self.shared_tags(),
        }
    }
}
