//! Compares `SettledRecords` with a plain list. The meaning of records is tested through the whole ledger.

use super::*;
use crate::ledger::model::{Scope, State, WindowId};
use crate::ledger::user::answers::SettledData;
use crate::ledger::user::state::settled::{CampaignDelivery, Times};

const CARRY: Millis = Millis(100);

fn record(number: u64, settled_at: u64) -> Settled {
    Settled {
        id: EngagementId::parse(&format!("e{}", number * 7_919 % 1_009)).expect("a valid id"),
        window: WindowId(number),
        device: (!number.is_multiple_of(3))
            .then(|| DeviceId::parse(&format!("a device with a long name {}", number % 5)).expect("a valid id")),
        sequence: number,
        fingerprint: number,
        times: Times { settled_at: LedgerTime(settled_at), closes_at: LedgerTime(settled_at + number % 400), may_be_carried: true },
        scope: Scope::User,
        state: State::Completed,
        reason: None,
        step: 1,
        steps: 1,
        arm: None,
        is_of_campaign: number.is_multiple_of(5),
        campaign_delivery: number.is_multiple_of(5).then_some(CampaignDelivery {
            campaign_number: number,
            round: 1,
            was_offered: true,
            was_seen: true,
            is_cut_off: false,
        }),
        data: number.is_multiple_of(4).then_some(SettledData {
            hash: number as u32,
            step: 1,
            sent_revision: number,
            is_target_missing: false,
        }),
    }
}

/// Sorts a plain list into the expected order.
fn in_order(mut records: Vec<Settled>) -> Vec<Settled> {
    records.sort_by(|one, other| (&one.id, one.window, &one.device).cmp(&(&other.id, other.window, &other.device)));
    records
}

fn filled(count: u64) -> (SettledRecords, Vec<Settled>) {
    let (mut remembered, mut records) = (SettledRecords::default(), Vec::new());
    for number in 0..count {
        let record = record(number, 1_000 + number * 31 % 700);
        remembered.insert(&record, CARRY);
        records.push(record);
    }
    (remembered, in_order(records))
}

fn check(remembered: &SettledRecords, records: &[Settled]) {
    assert_eq!(remembered.iter().collect::<Vec<_>>(), records);
    assert_eq!((remembered.len(), remembered.is_empty()), (records.len(), records.is_empty()));
    assert_eq!(remembered.forget_due(), records.iter().map(|record| record.times.forget_at(CARRY)).min());
    assert!(remembered.chunks.iter().all(|chunk| (1..=CHUNK_LEN_MAX).contains(&chunk.count)));
    for record in records {
        let same: Vec<Settled> = records.iter().filter(|other| other.id == record.id).cloned().collect();
        assert_eq!(remembered.of(&record.id).collect::<Vec<_>>(), same);
    }
    assert_eq!(remembered.of(&EngagementId::parse("none").expect("a valid id")).count(), 0);
}

#[test]
fn records_are_sorted_and_found() {
    for count in [0, 1, 2, 64, 65, 1_000, 3_000] {
        let (remembered, records) = filled(count);
        check(&remembered, &records);
    }
}

#[test]
fn forget_removes_only_expired_records() {
    let (mut remembered, mut records) = filled(1_000);
    for at in (1_000..2_300).step_by(50).map(LedgerTime) {
        remembered.forget(at, CARRY);
        records.retain(|record| record.times.forget_at(CARRY) > at);
        check(&remembered, &records);
    }
    assert!(remembered.is_empty() && remembered.chunks.capacity() == 0);
}

#[test]
fn make_room_evicts_oldest_non_blocking_records() {
    let (mut remembered, mut records) = filled(500);
    let at = LedgerTime(1_500);
    for count_max in [499, 400, 0] {
        remembered.make_room(count_max, at, CARRY);
        let mut free: Vec<Settled> = records.iter().filter(|record| !record.times.is_blocking(at, CARRY)).cloned().collect();
        free.sort_by_key(|record| (record.times.settled_at, record.sequence));
        free.truncate(records.len() - count_max);
        records.retain(|record| !free.contains(record));
        check(&remembered, &records);
    }
    assert!(!records.is_empty() && records.iter().all(|record| record.times.is_blocking(at, CARRY)));
}

#[test]
fn serialization_is_independent_of_chunking() {
    let (remembered, records) = filled(700);
    let bytes = postcard::to_vec(&remembered).expect("it encodes");
    let mut back: SettledRecords = postcard::from_bytes(&bytes).expect("it decodes");
    back.recompute_due(CARRY);
    check(&back, &records);
    assert_eq!(back, remembered);
    assert_eq!(postcard::to_vec(&back).expect("it encodes"), bytes);
}

#[test]
fn deserialize_rejects_unsettled_state() {
    let bytes = postcard::to_vec(&[Settled { state: State::Offered, ..record(1, 1) }][..]).expect("it encodes");
    assert!(postcard::from_bytes::<SettledRecords>(&bytes).is_err());
}
