//! The users of a shard, copy-on-write: a view of all of them costs a copy of the bucket list, and a change after it copies one bucket's list and one user.
//!
//! A user is awake, or asleep: packed with others, as long as nothing is known of the person but memories. Which of them are asleep means nothing to anybody: all are found, and come in the same order.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::iter::from_fn;
use std::ops::Bound;
use std::sync::Arc;

use super::cold_users::{ColdUser, ColdUsers, first_due, split};
use crate::ledger::model::ids::UserId;
use crate::ledger::model::time::Millis;
use crate::ledger::user::due::Dues;
use crate::ledger::user::state::User;

/// So many that a bucket of a shard with a million users is copied in some ten microseconds.
const BUCKETS: usize = 1024;
/// While one in so many is awake who could sleep, more are packed.
const AWAKE_PART: usize = 32;
/// At least so many are packed at once, if there are: a part of a millisecond.
const PACKED_MIN: usize = 512;

#[derive(Clone, Debug, Default)]
struct Bucket {
    awake: BTreeMap<UserId, Arc<User>>,
    /// Invariant: in order; who is awake is gone from them.
    asleep: Vec<ColdUsers>,
    /// How many are awake who could sleep, or a few more.
    tired: usize,
}

/// The users, in buckets by a hash that is the same everywhere and for ever.
#[derive(Clone, Debug)]
pub(crate) struct Store {
    /// Invariant: [`BUCKETS`] of them.
    buckets: Vec<Arc<Bucket>>,
    count: usize,
    /// Those of all buckets.
    tired: usize,
    /// The bucket that is looked at next for users who could sleep.
    next: usize,
}

/// A user as it is kept.
pub(crate) enum KnownUser<'a> {
    Awake(&'a UserId, &'a Arc<User>),
    Asleep(ColdUser),
}

impl<'a> KnownUser<'a> {
    pub fn id(&self) -> &UserId {
        match self {
            KnownUser::Awake(id, _) => id,
            KnownUser::Asleep(sleeper) => &sleeper.id,
        }
    }

    /// The user, with the times of memories as this carry has them.
    pub fn user(&self, carry: Millis) -> Cow<'a, User> {
        match *self {
            KnownUser::Awake(_, user) => Cow::Borrowed(user),
            KnownUser::Asleep(ref sleeper) => Cow::Owned(sleeper.wake(carry)),
        }
    }
}

impl Default for Store {
    fn default() -> Self {
        // All share one empty bucket until they are written to.
        Store { buckets: vec![Arc::default(); BUCKETS], count: 0, tired: 0, next: 0 }
    }
}

fn bucket_of(user: &UserId) -> usize {
    (xxhash_rust::xxh3::xxh3_64(user.as_bytes()) >> 32) as usize % BUCKETS
}

impl Store {
    pub fn len(&self) -> usize {
        self.count
    }

    /// A user, awake or not.
    pub fn get(&self, user: &UserId) -> Option<KnownUser<'_>> {
        let bucket = &self.buckets[bucket_of(user)];
        let awake = bucket.awake.get_key_value(user).map(|(id, user)| KnownUser::Awake(id, user));
        awake.or_else(|| bucket.asleep[..bucket.behind(user)].last()?.get(user).map(KnownUser::Asleep))
    }

    /// A user who is awake.
    pub fn awake(&self, user: &UserId) -> Option<&User> {
        self.buckets[bucket_of(user)].awake.get(user).map(Arc::as_ref)
    }

    /// Wakes a user, if asleep. What is given back is for the books.
    pub fn wake(&mut self, id: &UserId, carry: Millis) -> Option<Dues> {
        let bucket = &mut self.buckets[bucket_of(id)];
        if bucket.asleep.is_empty() || bucket.awake.contains_key(id) {
            return None;
        }
        let place = bucket.behind(id).checked_sub(1)?;
        // Looked for first: a miss must not copy a bucket that a view shares.
        if !bucket.asleep[place].may_hold(id) {
            return None;
        }
        let bucket = Arc::make_mut(bucket);
        let (sleeper, next) = bucket.asleep[place].take(id)?;
        if bucket.asleep[place].count() == 0 {
            bucket.asleep.remove(place);
        }
        bucket.awake.insert(id.clone(), Arc::new(sleeper.wake(carry)));
        Some(Dues { over: Vec::new(), new: next.into_iter().chain(sleeper.when_due()).collect() })
    }

    /// A user who is awake.
    pub fn get_mut(&mut self, user: &UserId) -> Option<&mut User> {
        let bucket = &mut self.buckets[bucket_of(user)];
        // Looked for first, as above.
        if !bucket.awake.contains_key(user) {
            return None;
        }
        Arc::make_mut(bucket).awake.get_mut(user).map(Arc::make_mut)
    }

    /// The user, new if unknown; never one who is asleep.
    pub fn get_or_insert(&mut self, user: &UserId) -> &mut User {
        let bucket = Arc::make_mut(&mut self.buckets[bucket_of(user)]);
        let count = &mut self.count;
        let entry = bucket.awake.entry(user.clone()).or_insert_with(|| {
            *count += 1;
            Arc::default()
        });
        Arc::make_mut(entry)
    }

    /// Takes a user out who is awake.
    pub fn remove(&mut self, user: &UserId) {
        let bucket = &mut self.buckets[bucket_of(user)];
        if bucket.awake.contains_key(user) {
            Arc::make_mut(bucket).awake.remove(user);
            self.count -= 1;
        }
    }

    /// Lets a user sleep who can: [`Store::pack`] does it.
    pub fn let_sleep(&mut self, user: &UserId) {
        let bucket = &mut self.buckets[bucket_of(user)];
        if bucket.awake.get(user).is_some_and(|user| user.may_sleep()) {
            Arc::make_mut(bucket).tired += 1;
            self.tired += 1;
        }
    }

    /// Whether there is more to pack.
    pub fn is_tired(&self) -> bool {
        self.tired > self.count / AWAKE_PART
    }

    /// Packs who can sleep, bucket by bucket, and not all at once: a crowd for whom a campaign ends on one day would hold up everybody else. The later a bucket's turn comes, the fewer times its sleepers are packed anew.
    pub fn pack(&mut self) -> Dues {
        let (mut dues, mut packed_count) = (Dues::default(), 0);
        for turn in 0..BUCKETS {
            self.next = (self.next + 1) % BUCKETS;
            let bucket = &mut self.buckets[self.next];
            // One is looked through in any case: so nobody stays awake for ever.
            if turn == 0 || bucket.is_tired() {
                let tired = bucket.awake.values().filter(|user| user.may_sleep()).count();
                if tired != bucket.tired {
                    self.tired = self.tired + tired - bucket.tired;
                    Arc::make_mut(bucket).tired = tired;
                }
            }
            if bucket.is_tired() {
                self.tired -= bucket.tired;
                packed_count += bucket.tired + bucket.asleep_count();
                Arc::make_mut(bucket).pack(&mut dues);
            }
            if packed_count >= PACKED_MIN || !self.is_tired() {
                break;
            }
        }
        dues
    }

    /// Changes all users.
    pub fn change_all(&mut self, carry: Millis, mut change: impl FnMut(&mut User)) {
        for bucket in self.buckets.iter_mut().filter(|bucket| !bucket.is_empty()) {
            let bucket = Arc::make_mut(bucket);
            bucket.awake.values_mut().for_each(|user| change(Arc::make_mut(user)));
            for piece in &mut bucket.asleep {
                let changed = piece.iter().map(|sleeper| {
                    let mut user = sleeper.wake(carry);
                    change(&mut user);
                    ColdUser::of(&sleeper.id, user)
                });
                *piece = ColdUsers::piece(&changed.collect::<Vec<_>>());
            }
        }
    }

    /// Those behind a user in that order, or all.
    pub fn iter_after<'a>(&'a self, after: Option<&'a UserId>) -> impl Iterator<Item = KnownUser<'a>> {
        let first = after.map_or(0, bucket_of);
        let rest = self.buckets[first + 1..].iter().filter(|bucket| !bucket.is_empty()).flat_map(|bucket| bucket.iter_after(None));
        self.buckets[first].iter_after(after).chain(rest)
    }

    /// All users, in an order that depends on their ids alone.
    pub fn iter(&self) -> impl Iterator<Item = KnownUser<'_>> {
        self.iter_after(None)
    }

    /// Puts some users in the same order.
    pub fn sort(users: &mut [UserId]) {
        users.sort_by_cached_key(|user| (bucket_of(user), user.clone()));
    }

    /// All who are awake.
    pub fn iter_awake(&self) -> impl Iterator<Item = (&UserId, &User)> {
        self.buckets.iter().flat_map(|bucket| &bucket.awake).map(|(id, user)| (id, user.as_ref()))
    }

    /// What the books should say of all users.
    pub fn dues(&self) -> Dues {
        let awake = self.iter_awake().filter_map(|(id, user)| Some((user.due?, id.clone())));
        let asleep = self.buckets.iter().flat_map(|bucket| &bucket.asleep).filter_map(ColdUsers::first_due);
        Dues { over: Vec::new(), new: awake.chain(asleep).collect() }
    }
}

impl Bucket {
    fn is_empty(&self) -> bool {
        self.awake.is_empty() && self.asleep.is_empty()
    }

    fn asleep_count(&self) -> usize {
        self.asleep.iter().map(ColdUsers::count).sum()
    }

    /// Whether it pays to pack it. Invariant: one of them is, where [`Store::is_tired`].
    fn is_tired(&self) -> bool {
        self.tired > 0 && self.tired > self.asleep_count() / AWAKE_PART
    }

    /// How many pieces begin with this user or one before: the last of them is where the user would be.
    fn behind(&self, user: &UserId) -> usize {
        self.asleep.partition_point(|piece| piece.first <= *user)
    }

    fn iter_after<'a>(&'a self, after: Option<&'a UserId>) -> impl Iterator<Item = KnownUser<'a>> {
        let from = after.map_or(Bound::Unbounded, Bound::Excluded);
        let mut awake = self.awake.range::<UserId, _>((from, Bound::Unbounded)).map(|(id, user)| KnownUser::Awake(id, user)).peekable();
        let pieces = &self.asleep[after.map_or(0, |after| self.behind(after).saturating_sub(1))..];
        let asleep = pieces.iter().flat_map(ColdUsers::iter).filter(move |sleeper| after.is_none_or(|after| sleeper.id > *after));
        let mut asleep = asleep.map(KnownUser::Asleep).peekable();
        from_fn(move || match (awake.peek(), asleep.peek()) {
            (Some(one), Some(other)) if other.id() < one.id() => asleep.next(),
            (None, _) => asleep.next(),
            _ => awake.next(),
        })
    }

    /// Packs those who can sleep, with the pieces that they fall into.
    fn pack(&mut self, dues: &mut Dues) {
        self.tired = 0;
        let ids: Vec<_> = self.awake.iter().filter(|(_, user)| user.may_sleep()).map(|(id, _)| id.clone()).collect();
        let asleep = ids.iter().filter_map(|id| Some(ColdUser::of(id, Arc::unwrap_or_clone(self.awake.remove(id)?))));
        let mut new = asleep.collect::<Vec<_>>().into_iter().peekable();
        let mut loose = Vec::new();
        let mut pieces = std::mem::take(&mut self.asleep).into_iter().peekable();
        while let Some(piece) = pieces.next() {
            let end = pieces.peek().map(|next| &next.first);
            let before = loose.len();
            loose.extend(from_fn(|| new.next_if(|sleeper| end.is_none_or(|end| sleeper.id < *end))));
            dues.over.extend(loose[before..].iter().filter_map(ColdUser::when_due));
            if loose.len() == before && !piece.is_loose() {
                self.close(&mut loose, dues);
                self.asleep.push(piece);
            } else {
                let place = loose.len();
                loose.extend(piece.iter());
                dues.over.extend(first_due(&loose[place..]));
            }
        }
        // Where nobody sleeps yet.
        dues.over.extend(new.clone().filter_map(|sleeper| sleeper.when_due()));
        loose.extend(new);
        self.close(&mut loose, dues);
    }

    /// Makes pieces of these, behind those that there are.
    fn close(&mut self, loose: &mut Vec<ColdUser>, dues: &mut Dues) {
        loose.sort_unstable_by(|one, other| one.id.cmp(&other.id));
        for piece in split(loose) {
            dues.new.extend(first_due(piece));
            self.asleep.push(ColdUsers::piece(piece));
        }
        loose.clear();
    }
}

#[cfg(test)]
mod tests;
