//! A user's replay buffer: the unsettled deliveries in offer order. It tracks its size, and `User` enforces the limits.

use serde::{Deserialize, Serialize};

use crate::ledger::model::{DeviceId, EngagementId, Key};
use crate::ledger::user::Delivery;

/// The unsettled deliveries of a user.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct ReplayBuffer {
    /// Invariant: sorted by priority, highest first, then by sequence.
    deliveries: Vec<Delivery>,
    /// Invariant: the sum of the deliveries' bytes.
    bytes: u64,
    /// Derived count of the campaign deliveries.
    #[serde(skip)]
    campaign_count: usize,
}

fn order(delivery: &Delivery) -> (i16, u64) {
    (-i16::from(delivery.content.priority()), delivery.sequence)
}

impl ReplayBuffer {
    pub fn len(&self) -> usize {
        self.deliveries.len()
    }

    pub fn is_empty(&self) -> bool {
        self.deliveries.is_empty()
    }

    pub fn bytes(&self) -> u64 {
        self.bytes
    }

    /// Returns the number of campaign deliveries.
    pub(crate) fn campaign_count(&self) -> usize {
        self.campaign_count
    }

    /// Recomputes the number of campaign deliveries after deserialization.
    pub(crate) fn count_campaigns(&mut self) {
        self.campaign_count = self.deliveries.iter().filter(|delivery| delivery.is_of_campaign()).count();
    }

    /// Returns the size of all ack data. It counts toward the shard's memory limit but not toward the buffer's.
    pub fn data_bytes(&self) -> u64 {
        self.deliveries.iter().filter_map(Delivery::data).map(|data| data.0.len() as u64).sum()
    }

    pub fn iter(&self) -> impl Iterator<Item = &Delivery> {
        self.deliveries.iter()
    }

    pub fn iter_mut(&mut self) -> impl Iterator<Item = &mut Delivery> {
        self.deliveries.iter_mut()
    }

    pub fn get(&self, index: usize) -> &Delivery {
        &self.deliveries[index]
    }

    pub fn get_mut(&mut self, index: usize) -> &mut Delivery {
        &mut self.deliveries[index]
    }

    pub fn find(&self, key: &Key, device: &DeviceId) -> Option<usize> {
        self.deliveries.iter().position(|delivery| delivery.is_key(key, device))
    }

    /// Returns the deliveries of one engagement ID.
    pub fn of<'a>(&'a self, id: &'a EngagementId) -> impl Iterator<Item = &'a Delivery> {
        self.deliveries.iter().filter(move |delivery| delivery.is_of(id))
    }

    /// Returns the index of the first matching delivery, in offer order.
    pub fn position(&self, fits: impl Fn(&Delivery) -> bool) -> Option<usize> {
        self.deliveries.iter().position(fits)
    }

    pub fn insert(&mut self, delivery: Delivery) {
        self.bytes += delivery.bytes();
        self.campaign_count += usize::from(delivery.is_of_campaign());
        let index = self.deliveries.partition_point(|other| order(other) < order(&delivery));
        if self.deliveries.len() == self.deliveries.capacity() {
            // Grow slowly, because most buffers stay unchanged for a long time.
            self.deliveries.reserve_exact(1 + self.deliveries.len() / 8);
        }
        self.deliveries.insert(index, delivery);
    }

    pub fn remove(&mut self, index: usize) -> Delivery {
        let delivery = self.deliveries.remove(index);
        self.bytes -= delivery.bytes();
        self.campaign_count -= usize::from(delivery.is_of_campaign());
        // Most buffers are empty most of the time, so free unused capacity.
        if self.deliveries.capacity() > 4 + 2 * self.deliveries.len() || self.deliveries.is_empty() {
            self.deliveries.shrink_to_fit();
        }
        delivery
    }

    /// Returns the index of the oldest direct publish without a holder.
    pub(crate) fn oldest_unheld(&self) -> Option<usize> {
        let unheld = self.deliveries.iter().enumerate().filter(|(_, delivery)| delivery.is_droppable());
        unheld.min_by_key(|(_, delivery)| delivery.sequence).map(|(index, _)| index)
    }

    pub(crate) fn held_count(&self, device: &DeviceId) -> usize {
        self.deliveries.iter().filter(|delivery| delivery.is_held_by(device)).count()
    }

    /// Returns whether the device is a current or former holder of any delivery.
    pub(crate) fn is_shown_on(&self, device: &DeviceId) -> bool {
        self.deliveries.iter().any(|delivery| delivery.is_held_by(device) || delivery.former().contains(device))
    }

    /// Removes the device from the current and former holders of all deliveries.
    pub fn release(&mut self, device: &DeviceId) {
        for delivery in &mut self.deliveries {
            delivery.release(device);
            delivery.clear(device);
        }
    }
}
