//! The limits on a user's replay buffer and records, and what happens to a delivery that exceeds them.

use super::state::DELIVERY_BYTES;
use super::{Context, Delivery, Ending, Settled, Spread, User};
use crate::ledger::model::limits::{BufferLimits, FOREVER_MAX, Overflow};
use crate::ledger::model::reply::ExceededLimit;
use crate::ledger::model::{Settings, State};
use crate::ledger::outcomes::outcome::Reason;

impl User {
    /// Counts unsettled direct publishes: deliveries in the replay buffer, and spreads that wait for a first device.
    pub fn buffered_count(&self) -> u64 {
        (self.buffer.len() - self.buffer.campaign_count()) as u64 + self.spreads.iter().filter(|spread| spread.is_waiting()).count() as u64
    }

    /// Returns the size of the unsettled direct publishes, including spreads that more devices may still receive.
    pub fn buffered_bytes(&self) -> u64 {
        self.buffer.bytes() + self.spreads.iter().map(Spread::bytes).sum::<u64>()
    }

    /// Counts the deliveries that are subject to the record limit.
    pub(crate) fn records_count(&self) -> usize {
        self.buffer.len() + self.settled.len() + self.spreads.len() - self.uncounted()
    }

    fn uncounted(&self) -> usize {
        self.settled.forever_count().min(FOREVER_MAX)
    }

    /// Returns the limits of this user's replay buffer, which are higher after a merge.
    pub(crate) fn buffer_limits(&self, settings: &Settings) -> BufferLimits {
        let has_merged = self.profile.as_ref().is_some_and(|profile| !profile.merges.is_empty());
        if has_merged { settings.merged_buffer() } else { settings.buffer() }
    }

    /// Makes room for one more delivery, or returns the limit that it would exceed.
    pub(crate) fn reserve_buffer_space(
        &mut self,
        context: &mut Context<'_>,
        bytes: u64,
        limits: BufferLimits,
    ) -> Result<(), ExceededLimit> {
        if context.bytes_left < bytes + DELIVERY_BYTES {
            return Err(ExceededLimit::Ledger);
        }
        self.reserve_record(context)?;
        let (mut count_max, mut bytes_max) = (limits.deliveries_max + u64::from(mutant!(BufferOneTooMany)), limits.bytes_max);
        if limits.overflow == Overflow::DropOldest && context.settings.version.evicts_one_delivery_per_publish() {
            // A merge can leave the buffer over its limit. Evict only enough for this delivery, not the whole excess.
            (count_max, bytes_max) = (count_max.max(self.buffered_count()), bytes_max.max(self.buffered_bytes()));
        }
        let fits = |count: u64, held: u64| match (count < count_max, held + bytes <= bytes_max) {
            (false, _) => Err(ExceededLimit::BufferDeliveries),
            (_, false) => Err(ExceededLimit::BufferBytes),
            _ => Ok(()),
        };
        let result = fits(self.buffered_count(), self.buffered_bytes());
        if result.is_ok() || limits.overflow == Overflow::Reject {
            return result;
        }
        let droppable: Vec<u64> = self.buffer.iter().filter(|delivery| delivery.is_droppable()).map(Delivery::bytes).collect();
        // Deliveries on screen are never dropped. Drop nothing if dropping all the others would not be enough.
        fits(self.buffered_count() - droppable.len() as u64, self.buffered_bytes() - droppable.iter().sum::<u64>())?;
        while fits(self.buffered_count(), self.buffered_bytes()).is_err() {
            let oldest = self.buffer.oldest_unheld().expect("the delivery fits once all unheld deliveries are dropped");
            self.settle(context, oldest, Ending::because(State::Dropped, Reason::BufferFull));
        }
        Ok(())
    }

    pub(crate) fn reserve_record(&mut self, context: &Context<'_>) -> Result<(), ExceededLimit> {
        let Settings { records_max, window_carry, .. } = *context.settings;
        let records_max = records_max as usize;
        if self.records_count() >= records_max {
            let others = self.buffer.len() + self.spreads.len();
            let settled_max = (records_max + self.uncounted()).saturating_sub(others + 1);
            let blocks_nothing = |record: &Settled| !record.times.is_blocking(context.at, window_carry);
            self.retire_records(context, blocks_nothing, |user| user.settled.make_room(settled_max, context.at, window_carry));
        }
        if self.records_count() >= records_max { Err(ExceededLimit::Records) } else { Ok(()) }
    }

    /// Inserts a delivery that was already accepted. If it does not fit, it settles immediately as dropped.
    pub(crate) fn insert_or_drop(&mut self, context: &mut Context<'_>, delivery: Delivery, limits: BufferLimits) {
        let reserved = if delivery.is_of_campaign() {
            self.reserve_campaign_delivery(context)
        } else {
            self.reserve_buffer_space(context, delivery.bytes(), limits)
        };
        let (sequence, device) = (delivery.sequence, delivery.device().cloned());
        self.buffer.insert(delivery);
        if reserved.is_err() {
            let index = self.buffer.position(|delivery| delivery.sequence == sequence && delivery.device() == device.as_ref());
            let index = index.expect("the delivery was just inserted");
            self.settle(context, index, Ending::because(State::Dropped, Reason::BufferFull));
        }
    }

    /// Checks the record and memory limits for a campaign delivery. The replay buffer's limits do not apply.
    pub(crate) fn reserve_campaign_delivery(&mut self, context: &Context<'_>) -> Result<(), ExceededLimit> {
        self.reserve_record(context)?;
        if context.bytes_left < DELIVERY_BYTES { Err(ExceededLimit::Ledger) } else { Ok(()) }
    }
}
