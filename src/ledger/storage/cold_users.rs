//! People of whom only memories are kept, packed, some dozens in a piece: most who were there once don't come back for weeks, and a person by itself takes ten times as much.

use bytes::Bytes;
use serde::{Deserialize, Serialize};
use xxhash_rust::xxh3::xxh3_64;

use super::snapshot::{NewerOfUser, ReadOfUser};
use crate::ledger::model::ids::UserId;
use crate::ledger::model::time::{LedgerTime, Millis};
use crate::ledger::model::version::Version;
use crate::ledger::user::state::User;

/// Bounds of a piece, so that waking one person takes some microseconds.
const COUNT_MAX: usize = 64;
const BYTES_MAX: usize = 8 * 1024;
/// A smaller piece goes into the next one that is made.
const COUNT_MIN: usize = COUNT_MAX / 4;

/// One person, packed.
#[derive(Clone, Debug)]
pub(crate) struct ColdUser {
    pub id: UserId,
    /// When something is due next.
    pub due: Option<LedgerTime>,
    user: Bytes,
}

/// The same as it is written.
#[derive(Serialize, Deserialize)]
struct Written<'a> {
    id: &'a str,
    due: Option<LedgerTime>,
    user: &'a [u8],
}

impl<'a> Written<'a> {
    /// The one that is written at this place, which goes on to the next.
    fn read(unpacked: &'a [u8], place: &mut usize) -> Written<'a> {
        let (written, rest) = postcard::take_from_bytes(&unpacked[*place..]).expect("invariant: a person was packed");
        *place = unpacked.len() - rest.len();
        written
    }

    fn sleeper(&self, unpacked: &Bytes) -> ColdUser {
        ColdUser { id: UserId::checked(self.id), due: self.due, user: unpacked.slice_ref(self.user) }
    }
}

impl ColdUser {
    pub fn of(id: &UserId, mut user: User) -> ColdUser {
        let due = user.due.take();
        let packed = postcard::to_allocvec(&(&user, NewerOfUser(&user, Version::NEWEST))).expect("the ledger's own types encode");
        ColdUser { id: id.clone(), due, user: packed.into() }
    }

    /// The person, with the times of memories as this carry has them.
    pub fn wake(&self, carry: Millis) -> User {
        let (mut user, newer): (User, ReadOfUser) = postcard::from_bytes(&self.user).expect("invariant: it was packed from a user");
        user.take_newer(newer);
        user.settled.reckon_due(carry);
        User { due: self.due, ..user }
    }

    /// The same, as the shard's books have it.
    pub fn when_due(&self) -> Option<(LedgerTime, UserId)> {
        Some((self.due?, self.id.clone()))
    }

    fn bytes(&self) -> usize {
        self.id.as_bytes().len() + self.user.len()
    }
}

/// Some of them. Invariant: in the order of their ids, and at least one is left.
#[derive(Clone, Debug)]
pub(crate) struct ColdUsers {
    pub first: UserId,
    /// A hash of each id: so nothing is unpacked for a person who is not among them.
    hashes: Box<[u16]>,
    /// Who woke up since, a bit for each.
    gone: u64,
    packed: Bytes,
}

/// By its last bits: all users of a shard share the first ones.
fn short_hash(id: &UserId) -> u16 {
    xxh3_64(id.as_bytes()) as u16
}

/// For whom of these something is due first.
pub(crate) fn first_due(sleepers: &[ColdUser]) -> Option<(LedgerTime, UserId)> {
    let first = sleepers.iter().filter(|sleeper| sleeper.due.is_some()).min_by_key(|sleeper| (sleeper.due, &sleeper.id));
    first.and_then(ColdUser::when_due)
}

/// Splits them into as many pieces as they need.
pub(crate) fn split(sleepers: &[ColdUser]) -> impl Iterator<Item = &[ColdUser]> {
    let piece_count = sleepers.len().div_ceil(COUNT_MAX).max(1);
    let count_max = sleepers.len().div_ceil(piece_count);
    let mut rest = sleepers;
    std::iter::from_fn(move || {
        let mut bytes = 0;
        let fits = |sleeper: &&ColdUser| {
            bytes += sleeper.bytes();
            bytes <= BYTES_MAX
        };
        let count = rest.iter().take(count_max).take_while(fits).count().max(1);
        let (piece, behind) = rest.split_at_checked(count)?;
        rest = behind;
        Some(piece)
    })
}

impl ColdUsers {
    /// Packs them in one piece.
    pub fn piece(sleepers: &[ColdUser]) -> ColdUsers {
        let mut bytes = Vec::new();
        for ColdUser { id, due, user } in sleepers {
            let written = Written { id: id.as_str(), due: *due, user };
            bytes = postcard::to_extend(&written, bytes).expect("the ledger's own types encode");
        }
        ColdUsers {
            first: sleepers[0].id.clone(),
            hashes: sleepers.iter().map(|sleeper| short_hash(&sleeper.id)).collect(),
            gone: 0,
            packed: lz4_flex::compress_prepend_size(&bytes).into(),
        }
    }

    /// What they take in memory.
    #[cfg(test)]
    pub fn bytes(&self) -> usize {
        size_of::<ColdUsers>() + size_of_val(&*self.hashes) + self.packed.len()
    }

    /// How many are left.
    pub fn count(&self) -> usize {
        self.hashes.len() - self.gone.count_ones() as usize
    }

    /// Whether it should be packed anew with what comes next.
    pub fn is_loose(&self) -> bool {
        self.count() < COUNT_MIN.max(self.hashes.len() / 2)
    }

    fn is_gone(&self, index: usize) -> bool {
        self.gone & (1 << index) != 0
    }

    fn unpack(&self) -> Bytes {
        lz4_flex::decompress_size_prepended(&self.packed).expect("invariant: it was packed").into()
    }

    /// Those who are left.
    pub fn iter(&self) -> impl Iterator<Item = ColdUser> + use<'_> {
        let (unpacked, mut place) = (self.unpack(), 0);
        (0..self.hashes.len()).filter_map(move |index| {
            let written = Written::read(&unpacked, &mut place);
            if self.is_gone(index) { None } else { Some(written.sleeper(&unpacked)) }
        })
    }

    /// The same with their places, as they are written.
    fn written<'a>(&self, unpacked: &'a [u8]) -> impl Iterator<Item = (usize, Written<'a>)> {
        let mut place = 0;
        let all = (0..self.hashes.len()).map(move |index| (index, Written::read(unpacked, &mut place)));
        all.filter(|(index, _)| !self.is_gone(*index))
    }

    /// Whether somebody may be among them. Mostly right where it says yes, always where it says no.
    pub fn may_hold(&self, id: &UserId) -> bool {
        let hash = short_hash(id);
        self.hashes.iter().enumerate().any(|(index, other)| *other == hash && !self.is_gone(index))
    }

    /// One of them.
    pub fn get(&self, id: &UserId) -> Option<ColdUser> {
        if !self.may_hold(id) {
            return None;
        }
        let unpacked = self.unpack();
        self.written(&unpacked).find(|(_, written)| written.id == id.as_str()).map(|(_, written)| written.sleeper(&unpacked))
    }

    /// Lets one go; beside it, for whom something is due first of those who stay.
    pub fn take(&mut self, id: &UserId) -> Option<(ColdUser, Option<(LedgerTime, UserId)>)> {
        if !self.may_hold(id) {
            return None;
        }
        let unpacked = self.unpack();
        let (index, found) = self.written(&unpacked).find(|(_, written)| written.id == id.as_str())?;
        self.gone |= 1 << index;
        Some((found.sleeper(&unpacked), self.first_due_of(&unpacked)))
    }

    /// For whom something is due first.
    pub fn first_due(&self) -> Option<(LedgerTime, UserId)> {
        self.first_due_of(&self.unpack())
    }

    fn first_due_of(&self, unpacked: &[u8]) -> Option<(LedgerTime, UserId)> {
        let (due, id) = self.written(unpacked).filter_map(|(_, written)| Some((written.due?, written.id))).min()?;
        Some((due, UserId::checked(id)))
    }
}
