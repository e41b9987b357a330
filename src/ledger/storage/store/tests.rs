//! Users are found and stand in order, awake or asleep, and the books know of each for whom something is due. Not what they mean: that is tried with the whole ledger.

use std::collections::BTreeSet;

use super::*;
use crate::ledger::model::engagement::Scope;
use crate::ledger::model::ids::{DeviceId, EngagementId, WindowId};
use crate::ledger::model::reply::State;
use crate::ledger::model::time::LedgerTime;
use crate::ledger::user::due::Expiry;
use crate::ledger::user::settled::{Settled, Times};

const CARRY: Millis = Millis(0);

/// People of a few buckets, so many that each of those has several pieces.
fn people(count: usize) -> BTreeSet<u64> {
    (0..).filter(|number| bucket_of(&id(*number)).is_multiple_of(BUCKETS / 8)).take(count).collect()
}

fn id(number: u64) -> UserId {
    UserId::parse(&format!("person-{number:07}")).expect("a valid id")
}

/// A person who has completed a campaign, and for whom that is forgotten at some time.
fn person(number: u64) -> User {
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
        is_of_campaign: true,
        turn: None,
    };
    user.settled.insert(&record, CARRY);
    user
}

/// A store, and the books that go with it.
struct Shard {
    store: Store,
    expiry: Expiry,
}

impl Shard {
    fn of(people: impl Iterator<Item = u64>) -> Shard {
        let mut shard = Shard { store: Store::default(), expiry: Expiry::default() };
        for number in people {
            *shard.store.get_or_insert(&id(number)) = person(number);
            shard.expiry.change(&id(number), None, person(number).due);
            shard.let_sleep(number);
        }
        while shard.store.is_tired() {
            shard.pack();
        }
        shard
    }

    fn let_sleep(&mut self, number: u64) {
        self.store.let_sleep(&id(number));
        if number.is_multiple_of(3) {
            self.pack();
        }
    }

    fn pack(&mut self) {
        self.expiry.follow(Some(self.store.pack()));
    }

    fn wake(&mut self, number: u64) -> Option<&mut User> {
        self.expiry.follow(self.store.wake(&id(number), CARRY));
        self.store.get_mut(&id(number))
    }

    /// All of these are there and nobody else, as they should be.
    fn check(&self, people: &BTreeSet<u64>) {
        let mut ids: Vec<_> = people.iter().map(|number| id(*number)).collect();
        ids.sort_by_key(|id| (bucket_of(id), id.clone()));
        let found: Vec<_> = self.store.iter().map(|kept| kept.id().clone()).collect();
        assert!(found == ids && self.store.len() == ids.len());
        for number in people.iter().step_by(7) {
            let kept = self.store.get(&id(*number)).expect("it is there");
            assert_eq!(*kept.user(CARRY), person(*number));
        }
        let mut books = Expiry::default();
        books.follow(Some(self.store.dues()));
        assert!(books == self.expiry, "the books say what the store does");
        let first = people.iter().filter_map(|number| Some((person(*number).due?, id(*number)))).min();
        assert_eq!(self.expiry.due(LedgerTime(u64::MAX), 1).first(), first.map(|(_, id)| id).as_ref());
    }

    fn asleep_count(&self) -> usize {
        self.store.buckets.iter().flat_map(|bucket| &bucket.asleep).map(ColdUsers::count).sum()
    }
}

#[test]
fn users_are_found_in_order_whether_they_sleep_or_not() {
    let (all, mut people) = (people(1_400), people(1_200));
    let mut shard = Shard::of(people.iter().rev().copied());
    assert!(shard.asleep_count() > people.len() * 9 / 10);
    shard.check(&people);
    // Some wake and go, some stay awake, some sleep again, some are new.
    for &number in all.iter().take(1_200).step_by(3) {
        assert_eq!(shard.wake(number), Some(&mut person(number)));
        match number % 3 {
            0 => {
                shard.expiry.change(&id(number), person(number).due, None);
                shard.store.remove(&id(number));
                people.remove(&number);
            }
            1 => {}
            _ => shard.let_sleep(number),
        }
    }
    for &number in all.iter().skip(1_200) {
        assert_eq!(shard.wake(number), None);
        *shard.store.get_or_insert(&id(number)) = person(number);
        shard.expiry.change(&id(number), None, person(number).due);
        shard.let_sleep(number);
        people.insert(number);
    }
    shard.check(&people);
    // Whoever is still awake, sleeps in time.
    (0..2 * BUCKETS).for_each(|_| shard.pack());
    assert!(shard.asleep_count() > people.len() * 9 / 10);
    shard.check(&people);
}

#[test]
fn users_behind_one_are_those_who_stand_there() {
    let shard = Shard::of(people(1_200).into_iter());
    let all: Vec<_> = shard.store.iter().map(|kept| kept.id().clone()).collect();
    for place in (0..all.len()).step_by(59) {
        let behind: Vec<_> = shard.store.iter_after(Some(&all[place])).take(100).map(|kept| kept.id().clone()).collect();
        assert_eq!(behind, all[place + 1..].iter().take(100).cloned().collect::<Vec<_>>());
    }
}

#[test]
fn a_view_does_not_change_when_users_wake() {
    let people = people(1_200);
    let mut shard = Shard::of(people.iter().copied());
    let view = shard.store.clone();
    people.into_iter().step_by(5).filter_map(|number| shard.wake(number).map(std::mem::take)).count();
    assert!(view.iter().all(|kept| !kept.user(CARRY).is_empty()));
}

#[test]
fn who_has_completed_a_campaign_takes_sixty_bytes() {
    let shard = Shard::of(people(1_200).into_iter());
    let bytes: usize = shard.store.buckets.iter().flat_map(|bucket| &bucket.asleep).map(ColdUsers::bytes).sum();
    let each = bytes / shard.asleep_count();
    assert!(each <= 60, "{each} bytes");
}
