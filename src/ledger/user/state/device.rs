//! A user's devices that are attached or on a lease. Holders are tracked by each delivery, not here.

use serde::{Deserialize, Serialize};

use crate::ledger::model::command::Visibility;
use crate::ledger::model::{By, ConnectionId, DeviceId, LedgerTime, impl_extensible};
use crate::ledger::targeting::device::DeviceContext;
use crate::ledger::targeting::tags::Tags;

/// A device that is attached or on a lease.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(remote = "Self")]
pub(crate) struct Device {
    pub id: DeviceId,
    /// The connection that receives effects, or the last one while the device is on a lease.
    pub connection: ConnectionId,
    pub connected_at: LedgerTime,
    /// Invariant: not `Released`.
    pub visibility: Visibility,
    /// The device with the highest value became visible last. 0 if it is not known to have been visible. From rule
    /// version 13, it only orders uses at the same time.
    pub visible_order: u64,
    pub max_in_flight: u16,
    /// Set if the connection was lost. Until then the device keeps its deliveries but receives nothing.
    pub lease_until: Option<LedgerTime>,
    /// `None` while the device is visible.
    #[serde(default)]
    pub hidden_since: Option<LedgerTime>,
    /// The issue time of its token in Unix seconds, or 0 if unknown.
    #[serde(default)]
    pub issued_at: u64,
    #[serde(default)]
    pub context: DeviceContext,
    /// Whether this is the reserved device of a link. Before rule version 9, its ID is like any other.
    #[serde(default)]
    pub is_link: bool,
    #[serde(default)]
    pub usage: Usage,
    /// The tags of its token, if they are not the user's shared tags. See `features::device_tags`.
    #[serde(default)]
    pub own_tags: Option<Box<Tags>>,
}
impl_extensible!(
    Device,
    released: 7,
    first: &'de str,
    as_released: |device| device.hidden_since.is_none() && device.issued_at == 0 && device.fits_9_fields(),
    until 9: Device::fits_9_fields,
    until 10: |device| !device.is_link && device.fits_11_fields(),
    until 11: Device::fits_11_fields,
    until 12: |device| device.own_tags.is_none()
);

/// The user's use of a device. It keeps its default before rule version 13. See `user::usage`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Usage {
    /// The last known use, or 0 if there is none. The device used last does not report its later uses.
    pub used_at: LedgerTime,
    /// Whether the client reports use. Otherwise its use is to become visible.
    pub is_reported: bool,
    /// Whether the client was asked to report its next use, and has not done so yet.
    pub is_asked: bool,
    /// Invariant: set only for the device used last, while it is hidden or not attached.
    pub grace_period: Option<GracePeriod>,
}

/// The time in which a device that has hidden or disconnected keeps its deliveries and its turn for new offers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct GracePeriod {
    pub until: LedgerTime,
    /// Whether the client closed its connection. The device is then on a lease that ends with this period.
    pub has_closed: bool,
}

impl Device {
    fn fits_9_fields(&self) -> bool {
        self.context.is_default() && !self.is_link && self.fits_11_fields()
    }

    fn fits_11_fields(&self) -> bool {
        self.usage == Usage::default() && self.own_tags.is_none()
    }

    /// Returns a value that orders devices by their last use.
    pub(crate) fn use_order(&self) -> (LedgerTime, u64) {
        (self.usage.used_at, self.visible_order)
    }

    pub(crate) fn is_in_grace_period(&self) -> bool {
        self.usage.grace_period.is_some()
    }

    /// Returns whether the device is attached and runs the app.
    pub(crate) fn is_present(&self) -> bool {
        self.is_attached() && !self.is_link
    }

    /// Returns whether effects can reach the device.
    pub(crate) fn is_attached(&self) -> bool {
        self.lease_until.is_none()
    }

    /// Returns whether the device is attached and visible.
    pub fn is_visible(&self) -> bool {
        self.is_attached() && self.visibility == Visibility::Visible
    }
}

/// A user's devices, in arrival order.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Devices {
    list: Vec<Device>,
    /// The highest `visible_order` so far.
    visible_count: u64,
}

impl Devices {
    pub fn iter(&self) -> impl Iterator<Item = &Device> {
        self.list.iter()
    }

    pub fn iter_mut(&mut self) -> impl Iterator<Item = &mut Device> {
        self.list.iter_mut()
    }

    pub fn is_empty(&self) -> bool {
        self.list.is_empty()
    }

    pub fn len(&self) -> usize {
        self.list.len()
    }

    pub fn get(&self, id: &DeviceId) -> Option<&Device> {
        self.list.iter().find(|device| device.id == *id)
    }

    pub fn get_mut(&mut self, id: &DeviceId) -> Option<&mut Device> {
        self.list.iter_mut().find(|device| device.id == *id)
    }

    pub(crate) fn attached_count(&self) -> usize {
        self.list.iter().filter(|device| device.is_attached()).count()
    }

    /// Returns whether the user is connected through the app.
    pub(crate) fn is_present(&self) -> bool {
        self.list.iter().any(Device::is_present)
    }

    /// Returns the device's connection, or `None` if it is not attached.
    pub(crate) fn connection_of(&self, id: &DeviceId) -> Option<ConnectionId> {
        self.get(id).filter(|device| device.is_attached()).map(|device| device.connection)
    }

    /// Returns the connection to notify of a change made by `by`. `None` if the holder is not attached, or made the
    /// change itself and gets a confirm instead.
    pub(crate) fn connection_to_notify(&self, holder: &DeviceId, by: Option<&By>) -> Option<ConnectionId> {
        let connection = self.connection_of(holder)?;
        let gets_confirm = by.is_some_and(|by| by.device == *holder && by.connection.is_none_or(|own| own == connection));
        (!gets_confirm).then_some(connection)
    }

    pub(crate) fn used_last(&self) -> Option<&Device> {
        self.list.iter().max_by_key(|device| device.use_order())
    }

    pub(crate) fn is_used_last(&self, id: &DeviceId) -> bool {
        self.used_last().is_some_and(|device| device.id == *id)
    }

    /// Records a use at `at`, which comes after every other use at that time.
    pub(crate) fn mark_used(&mut self, id: &DeviceId, at: LedgerTime) {
        let order = self.visible_count + 1;
        let Some(device) = self.get_mut(id) else { return };
        device.usage.used_at = at;
        device.visible_order = order;
        self.visible_count = order;
    }

    /// Inserts or replaces a newly connected device. If visible, it becomes the active device.
    pub fn put(&mut self, mut device: Device) {
        if device.visibility == Visibility::Visible {
            self.visible_count += 1;
            device.visible_order = self.visible_count;
        }
        self.put_without_activating(device);
    }

    /// Inserts or replaces a device without changing its visibility order.
    pub(crate) fn put_without_activating(&mut self, device: Device) {
        match self.get_mut(&device.id) {
            Some(existing) => *existing = device,
            None => {
                // Most users have one device, so do not allocate spare capacity.
                self.list.reserve_exact(1);
                self.list.push(device);
            }
        }
    }

    pub fn remove(&mut self, id: &DeviceId) {
        self.list.retain(|device| device.id != *id);
    }

    /// Updates a device's visibility and records `at` as the time that it became hidden. Idempotent. Returns whether
    /// the device became visible.
    pub fn set_visibility(&mut self, id: &DeviceId, visibility: Visibility, at: Option<LedgerTime>) -> bool {
        let order = self.visible_count + 1;
        let Some(device) = self.get_mut(id) else { return false };
        let becomes_visible = visibility == Visibility::Visible && device.visibility == Visibility::Hidden;
        device.visibility = visibility.without_release();
        device.hidden_since = if visibility == Visibility::Visible { None } else { device.hidden_since.or(at) };
        // For a client that reports use, this is no use.
        if becomes_visible && !device.usage.is_reported {
            device.visible_order = order;
            self.visible_count = order;
        }
        becomes_visible
    }
}
