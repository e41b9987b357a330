//! Cold users: idle users that are serialized and compressed in chunks of a few dozen.
//!
//! Most users do not return for weeks, and a hot user takes about ten times as much memory.

use bytes::Bytes;
use serde::{Deserialize, Serialize};
use xxhash_rust::xxh3::xxh3_64;

use super::encoding::{DecodedUserExtension, UserExtension, append, encode};
use crate::ledger::model::{LedgerTime, Millis, UserId, Version};
use crate::ledger::user::User;

/// Limits on a chunk, which keep the time to load one user at a few microseconds.
const COUNT_MAX: usize = 64;
const BYTES_MAX: usize = 16 * 1024;
/// A smaller chunk is merged with its neighbours the next time that its bucket is packed.
const COUNT_MIN: usize = COUNT_MAX / 4;

/// Limits on the uncompressed tail of a chunk. An import recompresses a chunk once per tail, instead of once per user.
const TAIL_COUNT_MAX: u8 = 8;
const TAIL_BYTES_MAX: usize = 1024;

/// The encoded size of `None`.
const NONE_BYTES: usize = 1;
/// Enough for the lengths and the due time in an entry.
const ENTRY_OVERHEAD_BYTES: usize = 24;

/// One serialized user.
#[derive(Clone, Debug)]
pub(crate) struct ColdUser {
    pub id: UserId,
    /// The user's next due time.
    pub due: Option<LedgerTime>,
    /// The [`User`], whose last field `due` is `None`, and then its [`UserExtension`].
    user: Bytes,
    /// The position of that field in `user`.
    due_offset: usize,
}

/// The encoding of a [`ColdUser`] inside a chunk.
#[derive(Serialize, Deserialize)]
struct EncodedUser<'a> {
    id: &'a str,
    due: Option<LedgerTime>,
    #[serde(serialize_with = "serialize_bytes")]
    user: &'a [u8],
    due_offset: usize,
}

/// Serde would write a slice one byte at a time.
fn serialize_bytes<S: serde::Serializer>(bytes: &[u8], serializer: S) -> Result<S::Ok, S::Error> {
    serializer.serialize_bytes(bytes)
}

impl<'a> EncodedUser<'a> {
    /// Decodes the entry at `offset` and advances `offset` to the next entry.
    fn read(unpacked: &'a [u8], offset: &mut usize) -> EncodedUser<'a> {
        let (written, rest) = postcard::take_from_bytes(&unpacked[*offset..]).expect("invariant: a chunk contains valid entries");
        *offset = unpacked.len() - rest.len();
        written
    }

    fn cold_user(&self, unpacked: &Bytes) -> ColdUser {
        ColdUser { id: UserId::checked(self.id), due: self.due, user: unpacked.slice_ref(self.user), due_offset: self.due_offset }
    }
}

impl ColdUser {
    pub fn of(id: &UserId, mut user: User) -> ColdUser {
        let due = user.due.take();
        let bytes = encode(&user);
        let due_offset = bytes.len() - NONE_BYTES;
        ColdUser { id: id.clone(), due, user: append(&UserExtension(&user, Version::NEWEST), bytes).into(), due_offset }
    }

    /// Returns the user's entry in a snapshot of the newest format, without deserializing the user.
    pub(crate) fn snapshot_entry(&self) -> Vec<u8> {
        let mut bytes = append(&self.id, Vec::with_capacity(self.bytes() + ENTRY_OVERHEAD_BYTES));
        bytes.extend_from_slice(&self.user[..self.due_offset]);
        let mut bytes = append(&self.due, bytes);
        bytes.extend_from_slice(&self.user[self.due_offset + NONE_BYTES..]);
        bytes
    }

    /// Deserializes the user, and computes record expiry times from `carry`.
    pub fn load(&self, carry: Millis) -> User {
        let (mut user, newer): (User, DecodedUserExtension) =
            postcard::from_bytes(&self.user).expect("invariant: the bytes are a serialized user");
        user.take_newer(newer);
        user.settled.recompute_due(carry);
        User { due: self.due, ..user }
    }

    /// Returns the user's entry for the expiry index.
    pub(crate) fn due_entry(&self) -> Option<(LedgerTime, UserId)> {
        Some((self.due?, self.id.clone()))
    }

    /// Appends the user's entry to `bytes`.
    fn write(&self, bytes: Vec<u8>) -> Vec<u8> {
        append(&EncodedUser { id: self.id.as_str(), due: self.due, user: &self.user, due_offset: self.due_offset }, bytes)
    }

    fn bytes(&self) -> usize {
        self.id.as_bytes().len() + self.user.len()
    }
}

/// A compressed chunk of cold users. Invariant: at least one user remains.
#[derive(Clone, Debug)]
pub(crate) struct ColdUsers {
    /// No ID in the chunk is lower.
    pub first: UserId,
    /// A hash of each ID, which avoids decompressing the chunk for most absent users.
    hashes: Box<[u16]>,
    /// One bit for each user that has been taken out of the chunk.
    removed: u64,
    /// The earliest due time of the remaining users.
    due: Option<LedgerTime>,
    /// Compressed entries, sorted by ID.
    packed: Bytes,
    /// Later entries, in the order of their arrival.
    tail: Box<[u8]>,
    tail_count: u8,
}

/// Uses the low bits, because all users of a shard share the top bits.
fn short_hash(id: &UserId) -> u16 {
    xxh3_64(id.as_bytes()) as u16
}

/// Returns the expiry index entry of the user that is due first.
pub(crate) fn first_due(cold_users: &[ColdUser]) -> Option<(LedgerTime, UserId)> {
    let first = cold_users.iter().filter(|cold_user| cold_user.due.is_some()).min_by_key(|cold_user| (cold_user.due, &cold_user.id));
    first.and_then(ColdUser::due_entry)
}

/// Splits users into slices of similar size that fit the chunk limits.
pub(crate) fn split(cold_users: &[ColdUser]) -> impl Iterator<Item = &[ColdUser]> {
    let total_bytes: usize = cold_users.iter().map(ColdUser::bytes).sum();
    let chunk_count = cold_users.len().div_ceil(COUNT_MAX).max(total_bytes.div_ceil(BYTES_MAX)).max(1);
    let count_max = cold_users.len().div_ceil(chunk_count);
    let mut rest = cold_users;
    std::iter::from_fn(move || {
        let mut bytes = 0;
        let fits = |cold_user: &&ColdUser| {
            bytes += cold_user.bytes();
            bytes <= BYTES_MAX
        };
        let count = rest.iter().take(count_max).take_while(fits).count().max(1);
        let (chunk, tail) = rest.split_at_checked(count)?;
        rest = tail;
        Some(chunk)
    })
}

impl ColdUsers {
    /// Compresses users into one chunk.
    pub fn of(cold_users: &[ColdUser]) -> ColdUsers {
        let bytes = cold_users.iter().fold(Vec::with_capacity(BYTES_MAX), |bytes, cold_user| cold_user.write(bytes));
        ColdUsers {
            first: cold_users[0].id.clone(),
            hashes: cold_users.iter().map(|cold_user| short_hash(&cold_user.id)).collect(),
            removed: 0,
            due: cold_users.iter().filter_map(|cold_user| cold_user.due).min(),
            // The output buffer is sized for incompressible input, and mimalloc does not free the unused part of a block
            // that shrinks by less than half. A copy has the exact size.
            packed: Bytes::copy_from_slice(&lz4_flex::block::compress_prepend_size(&bytes)),
            tail: Box::default(),
            tail_count: 0,
        }
    }

    /// Returns whether a user can be appended. The chunk's entry in the expiry index must stay the same.
    pub(crate) fn can_append(&self, due: Option<LedgerTime>) -> bool {
        let has_capacity = self.hashes.len() < COUNT_MAX && self.tail_count < TAIL_COUNT_MAX && self.tail.len() < TAIL_BYTES_MAX;
        has_capacity && due.is_none_or(|due| self.due.is_some_and(|earliest| earliest < due))
    }

    /// Adds a user without compressing the chunk again. Requires [`ColdUsers::can_append`].
    pub fn append(&mut self, cold_user: &ColdUser) {
        self.first = (&self.first).min(&cold_user.id).clone();
        self.hashes = [&*self.hashes, &[short_hash(&cold_user.id)]].concat().into();
        self.tail = [&*self.tail, &cold_user.write(Vec::with_capacity(cold_user.bytes() + ENTRY_OVERHEAD_BYTES))].concat().into();
        self.tail_count += 1;
    }

    /// Returns the memory use.
    #[cfg(test)]
    pub fn bytes(&self) -> usize {
        size_of::<ColdUsers>() + size_of_val(&*self.hashes) + self.packed.len() + self.tail.len()
    }

    /// Returns the number of users remaining.
    pub fn count(&self) -> usize {
        self.hashes.len() - self.removed.count_ones() as usize
    }

    /// Returns whether the chunk is small or sparse enough to be repacked.
    pub(crate) fn is_sparse(&self) -> bool {
        self.count() < COUNT_MIN.max(self.hashes.len() / 2)
    }

    fn is_removed(&self, index: usize) -> bool {
        self.removed & (1 << index) != 0
    }

    fn unpack(&self) -> Bytes {
        let mut bytes = lz4_flex::block::decompress_size_prepended(&self.packed).expect("invariant: the chunk is valid LZ4");
        bytes.extend_from_slice(&self.tail);
        bytes.into()
    }

    /// Iterates over the remaining users, sorted by ID.
    pub fn iter(&self) -> impl Iterator<Item = ColdUser> + use<'_> {
        let unpacked = self.unpack();
        let mut cold_users: Vec<_> = self.written(&unpacked).map(|(_, written)| written.cold_user(&unpacked)).collect();
        if self.tail_count > 0 {
            cold_users.sort_by(|one, other| one.id.cmp(&other.id));
        }
        cold_users.into_iter()
    }

    /// Iterates over the remaining entries with their indexes.
    fn written<'a>(&self, unpacked: &'a [u8]) -> impl Iterator<Item = (usize, EncodedUser<'a>)> {
        let mut offset = 0;
        let all = (0..self.hashes.len()).map(move |index| (index, EncodedUser::read(unpacked, &mut offset)));
        all.filter(|(index, _)| !self.is_removed(*index))
    }

    /// Returns whether the chunk may contain the user. It can give false positives, but no false negatives.
    pub(crate) fn may_contain(&self, id: &UserId) -> bool {
        let hash = short_hash(id);
        self.hashes.iter().enumerate().any(|(index, other)| *other == hash && !self.is_removed(index))
    }

    /// Returns a copy of one user.
    pub fn get(&self, id: &UserId) -> Option<ColdUser> {
        if !self.may_contain(id) {
            return None;
        }
        let unpacked = self.unpack();
        self.written(&unpacked).find(|(_, written)| written.id == id.as_str()).map(|(_, written)| written.cold_user(&unpacked))
    }

    /// Removes and returns a user, along with the expiry index entry of the remaining user that is due first.
    pub fn take(&mut self, id: &UserId) -> Option<(ColdUser, Option<(LedgerTime, UserId)>)> {
        if !self.may_contain(id) {
            return None;
        }
        let unpacked = self.unpack();
        let (index, found) = self.written(&unpacked).find(|(_, written)| written.id == id.as_str())?;
        self.removed |= 1 << index;
        let next = self.first_due_of(&unpacked);
        self.due = next.as_ref().map(|(due, _)| *due);
        Some((found.cold_user(&unpacked), next))
    }

    /// Returns the expiry index entry of the remaining user that is due first.
    pub(crate) fn first_due(&self) -> Option<(LedgerTime, UserId)> {
        self.first_due_of(&self.unpack())
    }

    fn first_due_of(&self, unpacked: &[u8]) -> Option<(LedgerTime, UserId)> {
        let (due, id) = self.written(unpacked).filter_map(|(_, written)| Some((written.due?, written.id))).min()?;
        Some((due, UserId::checked(id)))
    }
}
