//! The settled records of one user, packed to about 50 bytes each. They are stored in chunks of a few dozen, so that an
//! insert or removal rewrites only one chunk.

use std::fmt;

use serde::de::{SeqAccess, Visitor};
use serde::{Deserialize, Deserializer, Serialize, Serializer};

use super::device_names::Names;
use super::packed::{Packed, Slot, Slots};
use crate::ledger::model::{DeviceId, EngagementId, Key, LedgerTime, Millis};
use crate::ledger::user::Settled;

/// A chunk with more records is split in two.
const CHUNK_LEN_MAX: u32 = 64;

/// The records of one user.
#[derive(Clone, Default)]
pub(crate) struct SettledRecords {
    /// Invariant: no chunk is empty, and the records are sorted by ID, window and device for binary search. Chunk
    /// boundaries are not observable.
    chunks: Vec<RecordChunk>,
    /// Invariant: contains exactly the devices that the records refer to.
    names: Names,
}

/// A run of consecutive packed records.
#[derive(Clone)]
struct RecordChunk {
    packed: Box<[u8]>,
    count: u32,
    /// Invariant: the number of permanent records.
    forever_count: u32,
    /// Invariant: the earliest expiry time of any record, under the current carry.
    forget_due: LedgerTime,
}

impl RecordChunk {
    fn of(packed: Box<[u8]>, carry: Millis) -> RecordChunk {
        let (mut count, mut forever_count) = (0, 0);
        for slot in Slots(&packed) {
            count += 1;
            forever_count += u32::from(slot.times().is_forever());
        }
        let mut chunk = RecordChunk { packed, count, forever_count, forget_due: LedgerTime(0) };
        chunk.recompute_due(carry);
        chunk
    }

    fn slots(&self) -> Slots<'_> {
        Slots(&self.packed)
    }

    fn recompute_due(&mut self, carry: Millis) {
        let due = self.slots().map(|slot| slot.times().forget_at(carry)).min();
        self.forget_due = due.expect("invariant: a chunk is not empty");
    }
}

impl SettledRecords {
    pub fn len(&self) -> usize {
        self.chunks.iter().map(|chunk| chunk.count as usize).sum()
    }

    /// Returns the number of permanent records.
    pub(crate) fn forever_count(&self) -> usize {
        self.chunks.iter().map(|chunk| chunk.forever_count as usize).sum()
    }

    pub fn is_empty(&self) -> bool {
        self.chunks.is_empty()
    }

    /// Iterates over all records in sorted order.
    pub fn iter(&self) -> impl Iterator<Item = Settled> {
        self.slots().map(|slot| self.record(slot))
    }

    /// Iterates over the records of one engagement ID, in window order.
    pub fn of(&self, id: &EngagementId) -> impl Iterator<Item = Settled> {
        let id = id.as_bytes();
        // The ID's records may start in the chunk before the first chunk that starts with the ID.
        let later = self.chunks.partition_point(|chunk| first_id(chunk) < id);
        let slots = self.chunks[later.saturating_sub(1)..].iter().flat_map(RecordChunk::slots);
        slots.skip_while(move |slot| slot.id_bytes() < id).take_while(move |slot| slot.id_bytes() == id).map(|slot| self.record(slot))
    }

    pub fn find(&self, key: &Key, device: &DeviceId) -> Option<Settled> {
        self.of(&key.id).find(|record| record.is_key(key, device))
    }

    pub fn insert(&mut self, record: &Settled, carry: Millis) {
        // Decoding a record's device is slow, and rarely needed for the order.
        let precedes = |slot: &Slot<'_>| {
            let by_key = (slot.id_bytes(), slot.window()).cmp(&(record.id.as_bytes(), record.window));
            by_key.then_with(|| slot.name().map(|name| self.names.get(name)).cmp(&record.device.as_ref())).is_le()
        };
        let after = self.chunks.partition_point(|chunk| chunk.slots().next().is_some_and(|slot| precedes(&slot)));
        let before_bytes: usize = match after.checked_sub(1) {
            Some(chunk_index) => self.chunks[chunk_index].slots().take_while(precedes).map(|slot| slot.as_bytes().len()).sum(),
            None => 0,
        };
        let packed = Packed::of(record, record.device.as_ref().map(|device| self.names.take(device)));
        let forget_at = record.times.forget_at(carry);
        if self.chunks.is_empty() {
            // Most users have one chunk, so do not allocate spare capacity.
            self.chunks.reserve_exact(1);
            return self.chunks.push(RecordChunk::of(packed.as_bytes().into(), carry));
        }
        let chunk_index = after.saturating_sub(1);
        let chunk = &mut self.chunks[chunk_index];
        let (before, tail) = chunk.packed.split_at(before_bytes);
        chunk.packed = [before, packed.as_bytes(), tail].concat().into();
        chunk.count += 1;
        chunk.forever_count += u32::from(record.times.is_forever());
        chunk.forget_due = chunk.forget_due.min(forget_at);
        if chunk.count > CHUNK_LEN_MAX {
            self.split_chunk(chunk_index, carry);
        }
    }

    /// Returns when the next record expires.
    pub(crate) fn forget_due(&self) -> Option<LedgerTime> {
        self.chunks.iter().map(|chunk| chunk.forget_due).min()
    }

    /// Removes the records that have expired by `at`.
    pub fn forget(&mut self, at: LedgerTime, carry: Millis) {
        for chunk_index in 0..self.chunks.len() {
            if self.chunks[chunk_index].forget_due <= at {
                self.retain(chunk_index, carry, |slot| slot.times().forget_at(carry) > at);
            }
        }
        self.tidy(carry);
    }

    /// Removes all records of an engagement ID.
    pub(crate) fn forget_all_of(&mut self, id: &EngagementId, carry: Millis) {
        for chunk_index in 0..self.chunks.len() {
            if self.chunks[chunk_index].slots().any(|slot| slot.id_bytes() == id.as_bytes()) {
                self.retain(chunk_index, carry, |slot| slot.id_bytes() != id.as_bytes());
            }
        }
        self.tidy(carry);
    }

    /// Removes the selected records of an engagement ID.
    pub(crate) fn remove_of(&mut self, id: &EngagementId, carry: Millis, is_removed: impl Fn(&Settled) -> bool) {
        let (removed, others): (Vec<Settled>, Vec<Settled>) = self.of(id).partition(is_removed);
        if !removed.is_empty() {
            self.forget_all_of(id, carry);
            others.iter().for_each(|other| self.insert(other, carry));
        }
    }

    /// Recomputes expiry times after deserialization or a change of the carry.
    pub(crate) fn recompute_due(&mut self, carry: Millis) {
        self.chunks.iter_mut().for_each(|chunk| chunk.recompute_due(carry));
    }

    /// Removes non-blocking records, oldest first, until at most `count_max` records remain or none can be removed.
    pub(crate) fn make_room(&mut self, count_max: usize, at: LedgerTime, carry: Millis) {
        let Some(too_many) = self.len().checked_sub(count_max).filter(|count| *count > 0) else { return };
        let mut free = Vec::new();
        for (chunk_index, chunk) in self.chunks.iter().enumerate() {
            let slots = chunk.slots().enumerate().filter(|(_, slot)| !slot.times().is_blocking(at, carry));
            free.extend(slots.map(|(index, slot)| (slot.times().settled_at, slot.sequence(), chunk_index, index)));
        }
        free.sort_unstable();
        free.truncate(too_many);
        free.sort_unstable_by_key(|(_, _, chunk_index, index)| (*chunk_index, *index));
        for some in free.chunk_by(|one, other| one.2 == other.2) {
            let mut index = 0;
            self.retain(some[0].2, carry, |_| {
                let stays = some.iter().all(|(_, _, _, gone)| *gone != index);
                index += 1;
                stays
            });
        }
        self.tidy(carry);
    }

    /// Keeps the records of one chunk for which `stays` returns true. The chunk may become empty.
    fn retain(&mut self, chunk_index: usize, carry: Millis, mut stays: impl FnMut(Slot<'_>) -> bool) {
        let packed = std::mem::take(&mut self.chunks[chunk_index].packed);
        let mut kept = Vec::with_capacity(packed.len());
        for slot in Slots(&packed) {
            if stays(slot) {
                kept.extend_from_slice(slot.as_bytes());
            } else if let Some(name) = slot.name() {
                self.names.release(name);
            }
        }
        self.chunks[chunk_index] = match kept.is_empty() {
            true => RecordChunk { packed: Box::default(), count: 0, forever_count: 0, forget_due: LedgerTime(u64::MAX) },
            false => RecordChunk::of(kept.into(), carry),
        };
    }

    /// Removes empty chunks and joins small neighbours.
    fn tidy(&mut self, carry: Millis) {
        let before = self.chunks.len();
        self.chunks.retain(|chunk| chunk.count > 0);
        let mut chunk_index = 1;
        while chunk_index < self.chunks.len() {
            if self.chunks[chunk_index - 1].count + self.chunks[chunk_index].count > CHUNK_LEN_MAX / 2 {
                chunk_index += 1;
                continue;
            }
            let tail = self.chunks.remove(chunk_index);
            let joined = [&*self.chunks[chunk_index - 1].packed, &*tail.packed].concat();
            self.chunks[chunk_index - 1] = RecordChunk::of(joined.into(), carry);
        }
        if self.chunks.len() < before {
            self.chunks.shrink_to_fit();
        }
    }

    /// Splits a chunk in half.
    fn split_chunk(&mut self, chunk_index: usize, carry: Millis) {
        let chunk = &self.chunks[chunk_index];
        let half = chunk.slots().take(chunk.count as usize / 2).map(|slot| slot.as_bytes().len()).sum();
        let (first, second) = chunk.packed.split_at(half);
        let (first, second) = (RecordChunk::of(first.into(), carry), RecordChunk::of(second.into(), carry));
        self.chunks[chunk_index] = first;
        self.chunks.insert(chunk_index + 1, second);
    }

    fn slots(&self) -> impl Iterator<Item = Slot<'_>> {
        self.chunks.iter().flat_map(RecordChunk::slots)
    }

    fn record(&self, slot: Slot<'_>) -> Settled {
        Settled { device: slot.name().map(|name| self.names.get(name).clone()), ..slot.record() }
    }
}

fn first_id(chunk: &RecordChunk) -> &[u8] {
    chunk.slots().next().map_or(&[], Slot::id_bytes)
}

impl fmt::Debug for SettledRecords {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_list().entries(self.iter()).finish()
    }
}

impl PartialEq for SettledRecords {
    fn eq(&self, other: &SettledRecords) -> bool {
        self.iter().eq(other.iter())
    }
}

impl Eq for SettledRecords {}

impl Serialize for SettledRecords {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        use serde::ser::SerializeSeq;
        let mut written = serializer.serialize_seq(Some(self.len()))?;
        self.iter().try_for_each(|record| written.serialize_element(&record))?;
        written.end()
    }
}

impl<'de> Deserialize<'de> for SettledRecords {
    /// The carry is unknown here, so the caller must call [`SettledRecords::recompute_due`] afterwards.
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        struct Records;

        impl<'de> Visitor<'de> for Records {
            type Value = SettledRecords;

            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("settled deliveries")
            }

            fn visit_seq<A: SeqAccess<'de>>(self, mut written: A) -> Result<SettledRecords, A::Error> {
                let mut records = SettledRecords::default();
                while let Some(record) = written.next_element::<Settled>()? {
                    if !record.state.is_settled() {
                        return Err(serde::de::Error::custom("a settled record has an unsettled state"));
                    }
                    records.insert(&record, Millis(0));
                }
                Ok(records)
            }
        }

        deserializer.deserialize_seq(Records)
    }
}

#[cfg(test)]
mod tests;
