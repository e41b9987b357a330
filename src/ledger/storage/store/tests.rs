//! Tests lookup, iteration order and the expiry index with hot and cold users. The meaning of a user's state is tested
//! through the whole ledger.

use std::collections::BTreeSet;

use super::*;
use crate::ledger::model::{DeviceId, EngagementId, LedgerTime, Scope, State, Version, WindowId};
use crate::ledger::storage::due_index::DueIndex;
use crate::ledger::storage::encoding::{UserExtension, encode};
use crate::ledger::user::Settled;
use crate::ledger::user::state::evaluated_change::EvaluatedChange;
use crate::ledger::user::state::settled::Times;

const CARRY: Millis = Millis(0);

/// Returns user numbers that hash to only a few buckets, so that each of those buckets gets several chunks.
fn numbers(count: usize) -> BTreeSet<u64> {
    (0..).filter(|number| bucket_of(&id(*number)).is_multiple_of(BUCKETS / 8)).take(count).collect()
}

fn id(number: u64) -> UserId {
    UserId::parse(&format!("person-{number:07}")).expect("a valid id")
}

/// Returns a user with one completed campaign whose record expires eventually.
fn settled_user(number: u64) -> User {
    let mut user = User { last_sequence: 1, due: Some(LedgerTime(2_000 + number * 7_919 % 1_000)), ..User::default() };
    let times = Times { settled_at: LedgerTime(1_000 + number), closes_at: user.due.expect("it was just set"), may_be_carried: false };
    let record = Settled {
        id: EngagementId::parse("nps").expect("a valid id"),
        window: WindowId(1_900_000_000_000 * 1_024 + number * 1_900),
        device: Some(DeviceId::parse("phone").expect("a valid id")),
        sequence: 1,
        fingerprint: 0x0123_4567_89ab_cdef,
        times,
        scope: Scope::User,
        state: State::Completed,
        reason: None,
        step: 1,
        steps: 1,
        arm: None,
        is_of_campaign: true,
        campaign_delivery: None,
        data: None,
    };
    user.settled.insert(&record, CARRY);
    user
}

/// A store with its expiry index.
struct Shard {
    store: Store,
    expiry: DueIndex,
}

impl Shard {
    fn of(numbers: impl Iterator<Item = u64>) -> Shard {
        let mut shard = Shard { store: Store::default(), expiry: DueIndex::default() };
        for number in numbers {
            *shard.store.get_or_insert(&id(number)) = settled_user(number);
            shard.expiry.reschedule(&id(number), None, settled_user(number).due);
            shard.mark_packable(number);
        }
        while shard.store.needs_packing() {
            shard.pack();
        }
        shard
    }

    fn mark_packable(&mut self, number: u64) {
        self.store.mark_packable(&id(number));
        if number.is_multiple_of(3) {
            self.pack();
        }
    }

    fn pack(&mut self) {
        self.expiry.apply(self.store.pack());
    }

    fn load(&mut self, number: u64) -> Option<&mut User> {
        if let Some(due_changes) = self.store.load(&id(number), CARRY) {
            self.expiry.apply(due_changes);
        }
        self.store.get_mut(&id(number))
    }

    /// Asserts that the store and the index contain exactly these users.
    fn check(&self, numbers: &BTreeSet<u64>) {
        let mut ids: Vec<_> = numbers.iter().map(|number| id(*number)).collect();
        ids.sort_by_key(|id| (bucket_of(id), id.clone()));
        let found: Vec<_> = self.store.iter().map(|stored| stored.id().clone()).collect();
        assert!(found == ids && self.store.len() == ids.len());
        for number in numbers.iter().step_by(7) {
            let stored = self.store.get(&id(*number)).expect("the user is stored");
            assert_eq!(*stored.user(CARRY), settled_user(*number));
        }
        let mut expected = DueIndex::default();
        expected.apply(self.store.all_due_entries());
        assert!(expected == self.expiry, "the expiry index matches the store");
        let first = numbers.iter().filter_map(|number| Some((settled_user(*number).due?, id(*number)))).min();
        assert_eq!(self.expiry.due_users(LedgerTime(u64::MAX), 1).first(), first.map(|(_, id)| id).as_ref());
    }

    fn cold_count(&self) -> usize {
        self.store.buckets.iter().flat_map(|bucket| &bucket.cold).map(ColdUsers::count).sum()
    }
}

#[test]
fn hot_and_cold_users_are_found_in_order() {
    let (all, mut numbers) = (numbers(1_400), numbers(1_200));
    let mut shard = Shard::of(numbers.iter().rev().copied());
    assert!(shard.cold_count() > numbers.len() * 9 / 10);
    shard.check(&numbers);
    // Load some users, then remove them, leave them hot or repack them. Then add new users.
    for &number in all.iter().take(1_200).step_by(3) {
        assert_eq!(shard.load(number), Some(&mut settled_user(number)));
        match number % 3 {
            0 => {
                shard.expiry.reschedule(&id(number), settled_user(number).due, None);
                shard.store.remove(&id(number));
                numbers.remove(&number);
            }
            1 => {}
            _ => shard.mark_packable(number),
        }
    }
    for &number in all.iter().skip(1_200) {
        assert_eq!(shard.load(number), None);
        *shard.store.get_or_insert(&id(number)) = settled_user(number);
        shard.expiry.reschedule(&id(number), None, settled_user(number).due);
        shard.mark_packable(number);
        numbers.insert(number);
    }
    shard.check(&numbers);
    // The remaining hot users are packed eventually.
    (0..2 * BUCKETS).for_each(|_| shard.pack());
    assert!(shard.cold_count() > numbers.len() * 9 / 10);
    shard.check(&numbers);
}

#[test]
fn imported_users_are_appended_to_their_chunks() {
    let (numbers, mut shard) = (numbers(1_200), Shard::of(std::iter::empty()));
    // Descending IDs sort before each chunk. The second pass takes users out of chunks and tails.
    for &number in numbers.iter().rev().chain(numbers.iter().step_by(3)) {
        if shard.load(number).is_none() {
            *shard.store.get_or_insert(&id(number)) = settled_user(number);
            shard.expiry.reschedule(&id(number), None, settled_user(number).due);
        }
        shard.store.mark_packable(&id(number));
        if let Some(due_changes) = shard.store.pack_user(&id(number)) {
            shard.expiry.apply(due_changes);
        }
    }
    assert_eq!(shard.cold_count(), numbers.len());
    shard.check(&numbers);
}

#[test]
fn cold_user_has_the_snapshot_entry_of_a_hot_one() {
    for due in [None, Some(LedgerTime(1_900_000_000_000))] {
        let user = User { due, evaluated_change: EvaluatedChange::complete(7), ..settled_user(1) };
        let chunk = ColdUsers::of(&[ColdUser::of(&id(1), user.clone())]);
        assert_eq!(chunk.get(&id(1)).unwrap().snapshot_entry(), encode(&(id(1), &user, UserExtension(&user, Version::NEWEST))));
    }
}

#[test]
fn iter_after_resumes_at_the_next_user() {
    let shard = Shard::of(numbers(1_200).into_iter());
    let all: Vec<_> = shard.store.iter().map(|stored| stored.id().clone()).collect();
    for index in (0..all.len()).step_by(59) {
        let following: Vec<_> = shard.store.iter_after(Some(&all[index])).take(100).map(|stored| stored.id().clone()).collect();
        assert_eq!(following, all[index + 1..].iter().take(100).cloned().collect::<Vec<_>>());
    }
}

#[test]
fn view_is_unchanged_when_users_are_loaded() {
    let numbers = numbers(1_200);
    let mut shard = Shard::of(numbers.iter().copied());
    let view = shard.store.clone();
    numbers.into_iter().step_by(5).filter_map(|number| shard.load(number).map(std::mem::take)).count();
    assert!(view.iter().all(|stored| !stored.user(CARRY).is_empty()));
}

#[test]
fn cold_user_with_one_record_takes_sixty_bytes() {
    let shard = Shard::of(numbers(1_200).into_iter());
    let bytes: usize = shard.store.buckets.iter().flat_map(|bucket| &bucket.cold).map(ColdUsers::bytes).sum();
    let each = bytes / shard.cold_count();
    assert!(each <= 60, "{each} bytes");
}
