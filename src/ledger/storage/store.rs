//! The copy-on-write map of a shard's users.
//!
//! A clone copies only the list of buckets. The next change to a user copies that user and its bucket's index.
//!
//! A user is either hot (a `User` in memory) or cold (idle and compressed with other users). The difference is not
//! observable: lookups find both kinds, and iteration order is the same.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::iter::from_fn;
use std::ops::Bound;
use std::sync::Arc;

use super::cold_users::{ColdUser, ColdUsers, first_due, split};
use super::due_index::DueChanges;
use crate::ledger::model::{Millis, UserId};
use crate::ledger::user::User;

/// With a million users in a shard, copying one bucket takes tens of microseconds.
const BUCKETS: usize = 1024;
/// Packing continues while more than one in this many users is hot but packable.
const PACKABLE_RATIO: usize = 32;
/// One call to `pack` stops after about this many users, which takes a fraction of a millisecond.
const PACKED_MIN: usize = 512;

#[derive(Clone, Debug, Default)]
struct Bucket {
    hot: BTreeMap<UserId, Arc<User>>,
    /// Invariant: sorted by ID, and no hot user remains in a chunk.
    cold: Vec<ColdUsers>,
    /// The number of hot users that could be packed. It may be a slight overestimate.
    packable: usize,
}

/// The users of a shard, in buckets chosen by a hash that must never change.
#[derive(Clone, Debug)]
pub(crate) struct Store {
    /// Invariant: the length is [`BUCKETS`].
    buckets: Vec<Arc<Bucket>>,
    count: usize,
    /// The sum of `packable` over all buckets.
    packable: usize,
    /// The position of the round-robin scan for packable users.
    next: usize,
}

/// A stored user, hot or cold.
pub(crate) enum KnownUser<'a> {
    Hot(&'a UserId, &'a Arc<User>),
    Cold(ColdUser),
}

impl<'a> KnownUser<'a> {
    pub fn id(&self) -> &UserId {
        match self {
            KnownUser::Hot(id, _) => id,
            KnownUser::Cold(cold_user) => &cold_user.id,
        }
    }

    /// Returns the user. A cold user is deserialized, with record expiry times computed from `carry`.
    pub fn user(&self, carry: Millis) -> Cow<'a, User> {
        match *self {
            KnownUser::Hot(_, user) => Cow::Borrowed(user),
            KnownUser::Cold(ref cold_user) => Cow::Owned(cold_user.load(carry)),
        }
    }
}

impl Default for Store {
    fn default() -> Self {
        // All buckets share one empty allocation until they are written to.
        Store { buckets: vec![Arc::default(); BUCKETS], count: 0, packable: 0, next: 0 }
    }
}

fn bucket_of(user: &UserId) -> usize {
    (xxhash_rust::xxh3::xxh3_64(user.as_bytes()) >> 32) as usize % BUCKETS
}

impl Store {
    pub fn len(&self) -> usize {
        self.count
    }

    /// Looks up a hot or cold user.
    pub fn get(&self, user: &UserId) -> Option<KnownUser<'_>> {
        let bucket = &self.buckets[bucket_of(user)];
        let hot = bucket.hot.get_key_value(user).map(|(id, user)| KnownUser::Hot(id, user));
        hot.or_else(|| bucket.cold[..bucket.chunks_up_to(user)].last()?.get(user).map(KnownUser::Cold))
    }

    /// Looks up a hot user.
    pub(crate) fn hot(&self, user: &UserId) -> Option<&User> {
        self.buckets[bucket_of(user)].hot.get(user).map(Arc::as_ref)
    }

    /// Makes a cold user hot. Returns the changes for the expiry index, or `None` if the user was not cold.
    pub fn load(&mut self, id: &UserId, carry: Millis) -> Option<DueChanges> {
        let bucket = &mut self.buckets[bucket_of(id)];
        if bucket.cold.is_empty() || bucket.hot.contains_key(id) {
            return None;
        }
        let index = bucket.chunks_up_to(id).checked_sub(1)?;
        // Check first, so that a miss does not copy a bucket that is shared with a view.
        if !bucket.cold[index].may_contain(id) {
            return None;
        }
        let bucket = Arc::make_mut(bucket);
        let (cold_user, next) = bucket.cold[index].take(id)?;
        if bucket.cold[index].count() == 0 {
            bucket.cold.remove(index);
        }
        bucket.hot.insert(id.clone(), Arc::new(cold_user.load(carry)));
        Some(DueChanges { removed: Vec::new(), added: next.into_iter().chain(cold_user.due_entry()).collect() })
    }

    /// Looks up a hot user for modification.
    pub fn get_mut(&mut self, user: &UserId) -> Option<&mut User> {
        let bucket = &mut self.buckets[bucket_of(user)];
        // Check first, as in `load`.
        if !bucket.hot.contains_key(user) {
            return None;
        }
        Arc::make_mut(bucket).hot.get_mut(user).map(Arc::make_mut)
    }

    /// Returns a hot user, creating it if necessary. The caller must load a cold user first.
    pub fn get_or_insert(&mut self, user: &UserId) -> &mut User {
        let bucket = Arc::make_mut(&mut self.buckets[bucket_of(user)]);
        let count = &mut self.count;
        let entry = bucket.hot.entry(user.clone()).or_insert_with(|| {
            *count += 1;
            Arc::default()
        });
        Arc::make_mut(entry)
    }

    /// Removes a hot user.
    pub fn remove(&mut self, user: &UserId) {
        let bucket = &mut self.buckets[bucket_of(user)];
        if bucket.hot.contains_key(user) {
            Arc::make_mut(bucket).hot.remove(user);
            self.count -= 1;
        }
    }

    /// Counts the user as a candidate for [`Store::pack`] if it is idle.
    pub(crate) fn mark_packable(&mut self, user: &UserId) {
        let bucket = &mut self.buckets[bucket_of(user)];
        if bucket.hot.get(user).is_some_and(|user| user.is_packable()) {
            Arc::make_mut(bucket).packable += 1;
            self.packable += 1;
        }
    }

    /// Returns whether enough users are packable to justify a call to [`Store::pack`].
    pub(crate) fn needs_packing(&self) -> bool {
        self.packable > self.count / PACKABLE_RATIO
    }

    /// Packs a limited batch of idle users, bucket by bucket.
    ///
    /// The limit prevents a stall when a campaign ends for many users at the same time. Visiting buckets in turn also
    /// lets candidates accumulate, so that existing chunks are repacked less often.
    pub(crate) fn pack(&mut self) -> DueChanges {
        let mut due_changes = DueChanges::default();
        let mut packed_count = 0;
        for turn in 0..BUCKETS {
            self.next = (self.next + 1) % BUCKETS;
            let bucket = &mut self.buckets[self.next];
            // Always recount one bucket, so that every idle user is found eventually.
            if turn == 0 || bucket.needs_packing() {
                let packable = bucket.hot.values().filter(|user| user.is_packable()).count();
                if packable != bucket.packable {
                    self.packable = self.packable + packable - bucket.packable;
                    Arc::make_mut(bucket).packable = packable;
                }
            }
            if bucket.needs_packing() {
                self.packable -= bucket.packable;
                packed_count += bucket.packable + bucket.cold_count();
                Arc::make_mut(bucket).pack(&mut due_changes);
            }
            if packed_count >= PACKED_MIN || !self.needs_packing() {
                break;
            }
        }
        due_changes
    }

    /// Packs one user immediately, if it is idle. The caller must have marked it with [`Store::mark_packable`].
    pub(crate) fn pack_user(&mut self, id: &UserId) -> Option<DueChanges> {
        let bucket = &mut self.buckets[bucket_of(id)];
        bucket.hot.get(id).filter(|user| user.is_packable())?;
        let bucket = Arc::make_mut(bucket);
        let cold_user = ColdUser::of(id, Arc::unwrap_or_clone(bucket.hot.remove(id)?));
        if bucket.hot.is_empty() {
            // An emptied map keeps its root node.
            bucket.hot = BTreeMap::new();
        }
        bucket.packable -= 1;
        self.packable -= 1;
        Some(bucket.insert_cold(cold_user))
    }

    /// Adds new users without ever making them hot. This is fastest if they are in the order of [`Store::iter`].
    pub(crate) fn insert_cold(&mut self, cold_users: Vec<ColdUser>) -> DueChanges {
        self.count += cold_users.len();
        let mut by_bucket = BTreeMap::<usize, Vec<ColdUser>>::new();
        for cold_user in cold_users {
            by_bucket.entry(bucket_of(&cold_user.id)).or_default().push(cold_user);
        }
        let mut due_changes = DueChanges::default();
        for (index, mut new) in by_bucket {
            new.sort_unstable_by(|one, other| one.id.cmp(&other.id));
            Arc::make_mut(&mut self.buckets[index]).merge_cold(new, &mut due_changes);
        }
        due_changes
    }

    /// Applies `change` to every user, hot or cold.
    pub(crate) fn change_all(&mut self, carry: Millis, mut change: impl FnMut(&mut User)) {
        for bucket in self.buckets.iter_mut().filter(|bucket| !bucket.is_empty()) {
            let bucket = Arc::make_mut(bucket);
            bucket.hot.values_mut().for_each(|user| change(Arc::make_mut(user)));
            for chunk in &mut bucket.cold {
                let changed = chunk.iter().map(|cold_user| {
                    let mut user = cold_user.load(carry);
                    change(&mut user);
                    ColdUser::of(&cold_user.id, user)
                });
                *chunk = ColdUsers::of(&changed.collect::<Vec<_>>());
            }
        }
    }

    /// Iterates over the users after `after`, or over all users, in the order of [`Store::iter`].
    pub(crate) fn iter_after<'a>(&'a self, after: Option<&'a UserId>) -> impl Iterator<Item = KnownUser<'a>> {
        let first = after.map_or(0, bucket_of);
        let rest = self.buckets[first + 1..].iter().filter(|bucket| !bucket.is_empty()).flat_map(|bucket| bucket.iter_after(None));
        self.buckets[first].iter_after(after).chain(rest)
    }

    /// Iterates over all users, in an order that depends only on their IDs.
    pub fn iter(&self) -> impl Iterator<Item = KnownUser<'_>> {
        self.iter_after(None)
    }

    /// Iterates over the users of each bucket. Each bucket is a random sample of the users.
    pub(crate) fn buckets(&self) -> impl Iterator<Item = impl Iterator<Item = KnownUser<'_>>> {
        self.buckets.iter().map(|bucket| bucket.iter_after(None))
    }

    /// Sorts IDs into the order of [`Store::iter`].
    pub fn sort(users: &mut [UserId]) {
        users.sort_by_cached_key(|user| (bucket_of(user), user.clone()));
    }

    /// Iterates over the hot users.
    pub(crate) fn iter_hot(&self) -> impl Iterator<Item = (&UserId, &User)> {
        self.iter_hot_after(None)
    }

    /// Iterates over the hot users after `after`, or over all of them, in the order of [`Store::iter`].
    pub(crate) fn iter_hot_after<'a>(&'a self, after: Option<&'a UserId>) -> impl Iterator<Item = (&'a UserId, &'a User)> {
        let first = after.map_or(0, bucket_of);
        let from = after.map_or(Bound::Unbounded, Bound::Excluded);
        let rest = self.buckets[first + 1..].iter().flat_map(|bucket| &bucket.hot);
        self.buckets[first].hot.range::<UserId, _>((from, Bound::Unbounded)).chain(rest).map(|(id, user)| (id, user.as_ref()))
    }

    /// Returns all entries that the expiry index should contain.
    pub(crate) fn all_due_entries(&self) -> DueChanges {
        let hot = self.iter_hot().filter_map(|(id, user)| Some((user.due?, id.clone())));
        let cold = self.buckets.iter().flat_map(|bucket| &bucket.cold).filter_map(ColdUsers::first_due);
        DueChanges { removed: Vec::new(), added: hot.chain(cold).collect() }
    }
}

impl Bucket {
    fn is_empty(&self) -> bool {
        self.hot.is_empty() && self.cold.is_empty()
    }

    fn cold_count(&self) -> usize {
        self.cold.iter().map(ColdUsers::count).sum()
    }

    /// Returns whether packing is worthwhile. Invariant: true for at least one bucket if [`Store::needs_packing`].
    fn needs_packing(&self) -> bool {
        self.packable > 0 && self.packable > self.cold_count() / PACKABLE_RATIO
    }

    /// Returns the number of chunks that start at or before `user`. Only the last of them can contain the user.
    fn chunks_up_to(&self, user: &UserId) -> usize {
        self.cold.partition_point(|chunk| chunk.first <= *user)
    }

    fn iter_after<'a>(&'a self, after: Option<&'a UserId>) -> impl Iterator<Item = KnownUser<'a>> {
        let from = after.map_or(Bound::Unbounded, Bound::Excluded);
        let mut hot = self.hot.range::<UserId, _>((from, Bound::Unbounded)).map(|(id, user)| KnownUser::Hot(id, user)).peekable();
        let chunks = &self.cold[after.map_or(0, |after| self.chunks_up_to(after).saturating_sub(1))..];
        let cold = chunks.iter().flat_map(ColdUsers::iter).filter(move |cold_user| after.is_none_or(|after| cold_user.id > *after));
        let mut cold = cold.map(KnownUser::Cold).peekable();
        from_fn(move || match (hot.peek(), cold.peek()) {
            (Some(one), Some(other)) if other.id() < one.id() => cold.next(),
            (None, _) => cold.next(),
            _ => hot.next(),
        })
    }

    /// Adds a user to the tail of its chunk, or else compresses that chunk again.
    fn insert_cold(&mut self, cold_user: ColdUser) -> DueChanges {
        let mut due_changes = DueChanges { removed: cold_user.due_entry().into_iter().collect(), added: Vec::new() };
        let index = self.chunks_up_to(&cold_user.id).saturating_sub(1);
        if let Some(chunk) = self.cold.get_mut(index).filter(|chunk| chunk.can_append(cold_user.due)) {
            chunk.append(&cold_user);
            return due_changes;
        }
        let mut later = self.cold.split_off(index).into_iter();
        let mut loose: Vec<ColdUser> = later.next().map_or_else(Vec::new, |chunk| chunk.iter().collect());
        due_changes.removed.extend(first_due(&loose));
        loose.push(cold_user);
        self.close(&mut loose, &mut due_changes);
        self.cold.extend(later);
        self.cold.shrink_to_fit();
        due_changes
    }

    /// Packs all idle users.
    fn pack(&mut self, due_changes: &mut DueChanges) {
        self.packable = 0;
        let ids: Vec<_> = self.hot.iter().filter(|(_, user)| user.is_packable()).map(|(id, _)| id.clone()).collect();
        let cold = ids.iter().filter_map(|id| Some(ColdUser::of(id, Arc::unwrap_or_clone(self.hot.remove(id)?))));
        let new = cold.collect();
        self.merge_cold(new, due_changes);
    }

    /// Adds users that are sorted by ID, and repacks the chunks that they sort into.
    fn merge_cold(&mut self, new: Vec<ColdUser>, due_changes: &mut DueChanges) {
        let mut new = new.into_iter().peekable();
        let mut loose = Vec::new();
        let mut chunks = std::mem::take(&mut self.cold).into_iter().peekable();
        while let Some(chunk) = chunks.next() {
            let end = chunks.peek().map(|next| &next.first);
            let before = loose.len();
            loose.extend(from_fn(|| new.next_if(|cold_user| end.is_none_or(|end| cold_user.id < *end))));
            due_changes.removed.extend(loose[before..].iter().filter_map(ColdUser::due_entry));
            if loose.len() == before && !chunk.is_sparse() {
                self.close(&mut loose, due_changes);
                self.cold.push(chunk);
            } else {
                let index = loose.len();
                loose.extend(chunk.iter());
                due_changes.removed.extend(first_due(&loose[index..]));
            }
        }
        // Users are left over only if the bucket had no chunks.
        due_changes.removed.extend(new.clone().filter_map(|cold_user| cold_user.due_entry()));
        loose.extend(new);
        self.close(&mut loose, due_changes);
    }

    /// Drains `loose` into new chunks after the existing ones.
    fn close(&mut self, loose: &mut Vec<ColdUser>, due_changes: &mut DueChanges) {
        loose.sort_unstable_by(|one, other| one.id.cmp(&other.id));
        for chunk in split(loose) {
            due_changes.added.extend(first_due(chunk));
            self.cold.push(ColdUsers::of(chunk));
        }
        loose.clear();
    }
}

#[cfg(test)]
mod tests;
