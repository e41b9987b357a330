//! A user's devices that are attached or on a lease. Holders are tracked by each delivery, not here.

use serde::{Deserialize, Serialize};

use crate::ledger::model::command::Visibility;
use crate::ledger::model::{By, ConnectionId, DeviceId, LedgerTime, impl_extensible};
use crate::ledger::targeting::device::DeviceContext;

/// A device that is attached or on a lease.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(remote = "Self")]
pub(crate) struct Device {
    pub id: DeviceId,
    /// The connection that receives effects, or the last one while the device is on a lease.
    pub connection: ConnectionId,
    pub connected_at: LedgerTime,
    pub visibility: Visibility,
    /// The device with the highest value became visible last. 0 if it is not known to have been visible.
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
}
impl_extensible!(
    Device,
    released: 7,
    first: &'de str,
    as_released: |device| device.hidden_since.is_none() && device.issued_at == 0 && device.fits_9_fields(),
    until 9: Device::fits_9_fields,
    until 10: |device| !device.is_link
);

impl Device {
    fn fits_9_fields(&self) -> bool {
        self.context.is_default() && !self.is_link
    }

    /// Returns whether the device is attached and runs the app.
    pub fn is_present(&self) -> bool {
        self.is_attached() && !self.is_link
    }

    /// Returns whether effects can reach the device.
    pub fn is_attached(&self) -> bool {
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
    /// The number of times that any device became visible.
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

    pub fn attached_count(&self) -> usize {
        self.list.iter().filter(|device| device.is_attached()).count()
    }

    /// Returns whether the user is connected through the app.
    pub fn is_present(&self) -> bool {
        self.list.iter().any(Device::is_present)
    }

    /// Returns the device's connection, or `None` if it is not attached.
    pub fn connection_of(&self, id: &DeviceId) -> Option<ConnectionId> {
        self.get(id).filter(|device| device.is_attached()).map(|device| device.connection)
    }

    /// Returns the connection to notify of a change made by `by`. `None` if the holder is not attached, or made the
    /// change itself and gets a confirm instead.
    pub fn connection_to_notify(&self, holder: &DeviceId, by: Option<&By>) -> Option<ConnectionId> {
        let connection = self.connection_of(holder)?;
        let gets_confirm = by.is_some_and(|by| by.device == *holder && by.connection.is_none_or(|own| own == connection));
        (!gets_confirm).then_some(connection)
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
    pub fn put_without_activating(&mut self, device: Device) {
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

    /// Updates a device's visibility and records `at` as the time that it became hidden. Idempotent.
    pub fn set_visibility(&mut self, id: &DeviceId, visibility: Visibility, at: Option<LedgerTime>) {
        let order = self.visible_count + 1;
        let Some(device) = self.get_mut(id) else { return };
        let becomes_visible = visibility == Visibility::Visible && device.visibility == Visibility::Hidden;
        device.visibility = visibility;
        device.hidden_since = if visibility == Visibility::Visible { None } else { device.hidden_since.or(at) };
        if becomes_visible {
            device.visible_order = order;
            self.visible_count = order;
        }
    }
}
