//! The byte format of a settled record, about 50 bytes each. Records are length-prefixed and concatenated.
//! `settled_records` decides their order and chunking.

use super::settled::{CampaignDelivery, Times};
use crate::ledger::campaign::experiment::Arm;
use crate::ledger::model::{EngagementId, LedgerTime, Scope, State, WindowId};
use crate::ledger::outcomes::outcome::Reason;
use crate::ledger::user::Settled;
use crate::ledger::user::answers::SettledData;

/// An index into the user's table of device names.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Name(pub u32);

const STATES: [State; 5] = [State::Completed, State::Dismissed, State::Expired, State::Withdrawn, State::Dropped];
const WINDOW_BYTES: usize = 8;
const FINGERPRINT_BYTES: usize = 8;
// The layout of the first marks byte: the state and five flags. The second byte holds the reason.
const STATE_BITS: u8 = 0b0111;
const DEVICE: u8 = 1 << 3;
const MAY_BE_CARRIED: u8 = 1 << 4;
const OF_CAMPAIGN: u8 = 1 << 5;
/// The record ends with a campaign delivery, then with facts about its data, if these bits are set.
/// One further byte, if present, is the index of its variant.
const CAMPAIGN_DELIVERY: u8 = 1 << 6;
const DATA: u8 = 1 << 7;

/// Maximum size of a record, because its length prefix is one byte.
const RECORD_BYTES_MAX: usize = u8::MAX as usize;

/// An encoded record in a stack buffer.
pub(crate) struct Packed {
    bytes: [u8; RECORD_BYTES_MAX + 1],
    length: usize,
}

impl Packed {
    /// Encodes a record. `name` is the index of its device in the name table.
    pub fn of(record: &Settled, name: Option<Name>) -> Packed {
        let mut packed = Packed { bytes: [0; RECORD_BYTES_MAX + 1], length: 1 };
        let id = record.id.as_bytes();
        packed.put(&[id.len() as u8]);
        packed.put(id);
        packed.put(&record.window.0.to_le_bytes());
        packed.put(&record.fingerprint.to_le_bytes());
        let state = STATES.iter().position(|state| *state == record.state).expect("invariant: a settled delivery has a settled state");
        let reason = record
            .reason
            .map_or(0, |reason| 1 + Reason::ALL.iter().position(|known| *known == reason).expect("`Reason::ALL` lists every reason"));
        let flag = |is_set: bool, flag: u8| if is_set { flag } else { 0 };
        let device = flag(record.scope == Scope::Device, DEVICE);
        let carried = flag(record.times.may_be_carried, MAY_BE_CARRIED);
        let campaign = flag(record.is_of_campaign, OF_CAMPAIGN);
        let campaign_delivery = flag(record.campaign_delivery.is_some(), CAMPAIGN_DELIVERY);
        let data = flag(record.data.is_some(), DATA);
        packed.put(&[state as u8 | device | carried | campaign | campaign_delivery | data, reason as u8, record.step, record.steps]);
        let Times { settled_at, closes_at, .. } = record.times;
        packed.put_number(settled_at.0);
        packed.put_number(zigzag(closes_at.0.wrapping_sub(settled_at.0)));
        packed.put_number(record.sequence);
        packed.put_number(name.map_or(0, |name| u64::from(name.0) + 1));
        if let Some(CampaignDelivery { campaign_number, round, was_offered, was_seen, is_cut_off }) = record.campaign_delivery {
            packed.put_number(campaign_number);
            let marks = u64::from(was_offered) << 2 | u64::from(is_cut_off) << 1 | u64::from(was_seen);
            packed.put_number(u64::from(round) << 3 | marks);
        }
        if let Some(SettledData { hash, step, sent_revision, is_target_missing }) = record.data {
            let marked_hash = u64::from(is_target_missing) << 32 | u64::from(hash);
            [marked_hash, u64::from(step), sent_revision].into_iter().for_each(|number| packed.put_number(number));
        }
        if let Some(arm) = record.arm {
            packed.put(&[arm.index() as u8]);
        }
        packed.bytes[0] = (packed.length - 1) as u8;
        packed
    }

    pub fn as_bytes(&self) -> &[u8] {
        &self.bytes[..self.length]
    }

    fn put(&mut self, bytes: &[u8]) {
        self.bytes[self.length..self.length + bytes.len()].copy_from_slice(bytes);
        self.length += bytes.len();
    }

    /// Writes an unsigned LEB128 varint.
    fn put_number(&mut self, number: u64) {
        let mut rest = number;
        while rest >= 0x80 {
            self.put(&[rest as u8 | 0x80]);
            rest >>= 7;
        }
        self.put(&[rest as u8]);
    }
}

/// Zigzag-encodes a signed difference, so that values near zero give short varints.
fn zigzag(number: u64) -> u64 {
    (number << 1) ^ ((number as i64 >> 63) as u64)
}

fn unzigzag(number: u64) -> u64 {
    (number >> 1) ^ (number & 1).wrapping_neg()
}

/// A borrowed encoded record.
#[derive(Clone, Copy)]
pub(crate) struct Slot<'a>(&'a [u8]);

/// An iterator over concatenated records.
pub(crate) struct Slots<'a>(pub &'a [u8]);

impl<'a> Iterator for Slots<'a> {
    type Item = Slot<'a>;

    fn next(&mut self) -> Option<Slot<'a>> {
        let length = 1 + usize::from(*self.0.first()?);
        let (slot, rest) = self.0.split_at(length);
        self.0 = rest;
        Some(Slot(slot))
    }
}

impl<'a> Slot<'a> {
    pub fn as_bytes(self) -> &'a [u8] {
        self.0
    }

    pub fn id_bytes(self) -> &'a [u8] {
        &self.0[2..self.id_end()]
    }

    pub fn window(self) -> WindowId {
        WindowId(self.fixed(self.id_end()))
    }

    pub fn times(self) -> Times {
        self.tail().times
    }

    pub fn sequence(self) -> u64 {
        self.tail().sequence
    }

    pub fn name(self) -> Option<Name> {
        self.tail().name
    }

    /// Decodes the record, except for the device, which the caller looks up in the name table.
    pub fn record(self) -> Settled {
        let id = EngagementId::checked(std::str::from_utf8(self.id_bytes()).expect("invariant: an id is UTF-8"));
        let (marks, Tail { times, sequence, campaign_delivery, data, arm, .. }) = (self.marks(), self.tail());
        Settled {
            id,
            window: self.window(),
            device: None,
            sequence,
            fingerprint: self.fixed(self.id_end() + WINDOW_BYTES),
            times,
            scope: if marks[0] & DEVICE != 0 { Scope::Device } else { Scope::User },
            state: STATES[usize::from(marks[0] & STATE_BITS)],
            reason: usize::from(marks[1]).checked_sub(1).map(|index| Reason::ALL[index]),
            step: marks[2],
            steps: marks[3],
            is_of_campaign: marks[0] & OF_CAMPAIGN != 0,
            campaign_delivery,
            data,
            arm,
        }
    }

    fn id_end(self) -> usize {
        2 + usize::from(self.0[1])
    }

    fn fixed(self, start: usize) -> u64 {
        u64::from_le_bytes(self.0[start..start + WINDOW_BYTES].try_into().expect("the slice is eight bytes long"))
    }

    fn marks_start(self) -> usize {
        self.id_end() + WINDOW_BYTES + FINGERPRINT_BYTES
    }

    fn marks(self) -> &'a [u8] {
        &self.0[self.marks_start()..]
    }

    fn tail(self) -> Tail {
        let mut rest = &self.marks()[4..];
        let settled_at = number(&mut rest);
        let closes_at = settled_at.wrapping_add(unzigzag(number(&mut rest)));
        let (sequence, name) = (number(&mut rest), number(&mut rest));
        let may_be_carried = self.marks()[0] & MAY_BE_CARRIED != 0;
        let times = Times { settled_at: LedgerTime(settled_at), closes_at: LedgerTime(closes_at), may_be_carried };
        let campaign_delivery = (self.marks()[0] & CAMPAIGN_DELIVERY != 0).then(|| {
            let (campaign_number, round) = (number(&mut rest), number(&mut rest));
            CampaignDelivery {
                campaign_number,
                round: (round >> 3) as u32,
                was_offered: round & 4 != 0,
                was_seen: round & 1 != 0,
                is_cut_off: round & 2 != 0,
            }
        });
        let data = (self.marks()[0] & DATA != 0).then(|| {
            let marked_hash = number(&mut rest);
            SettledData {
                hash: marked_hash as u32,
                step: number(&mut rest) as u8,
                sent_revision: number(&mut rest),
                is_target_missing: marked_hash >> 32 != 0,
            }
        });
        let arm = rest.first().map(|index| Arm::at(usize::from(*index)));
        Tail { times, sequence, name: name.checked_sub(1).map(|index| Name(index as u32)), campaign_delivery, data, arm }
    }
}

/// The variable-length fields at the end of a record.
struct Tail {
    times: Times,
    sequence: u64,
    name: Option<Name>,
    campaign_delivery: Option<CampaignDelivery>,
    data: Option<SettledData>,
    arm: Option<Arm>,
}

fn number(rest: &mut &[u8]) -> u64 {
    let (mut number, mut shift) = (0, 0);
    while let Some((first, others)) = rest.split_first() {
        *rest = others;
        number |= u64::from(first & 0x7f) << shift;
        shift += 7;
        if first & 0x80 == 0 {
            break;
        }
    }
    number
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn record_round_trips_with_extreme_values() {
        let times = [0, 1, 1_790_000_000_000, u64::MAX];
        for (index, state) in STATES.into_iter().enumerate() {
            for settled_at in times {
                for closes_at in times {
                    let record = Settled {
                        id: EngagementId::parse(&"x".repeat(1 + 31 * index)).expect("a valid id"),
                        window: WindowId(settled_at),
                        device: None,
                        sequence: closes_at,
                        fingerprint: u64::MAX - settled_at,
                        times: Times {
                            settled_at: LedgerTime(settled_at),
                            closes_at: LedgerTime(closes_at),
                            may_be_carried: index % 2 == 0,
                        },
                        scope: if index % 2 == 0 { Scope::User } else { Scope::Device },
                        state,
                        reason: Reason::ALL.get(index).copied().filter(|_| index > 0),
                        step: 100,
                        steps: index as u8,
                        is_of_campaign: index % 2 == 1,
                        arm: (index % 2 == 1).then(|| Arm::at(index)),
                        campaign_delivery: (index % 2 == 1).then_some(CampaignDelivery {
                            campaign_number: closes_at,
                            round: u32::MAX,
                            was_offered: index > 0,
                            was_seen: index > 1,
                            is_cut_off: index < 2,
                        }),
                        data: (index > 1).then_some(SettledData {
                            hash: u32::MAX,
                            step: 100,
                            sent_revision: closes_at,
                            is_target_missing: index == 2,
                        }),
                    };
                    let name = (index > 0).then_some(Name(index as u32 * 1_000));
                    let packed = Packed::of(&record, name);
                    let twice = [packed.as_bytes(), packed.as_bytes()].concat();
                    assert_eq!(Slots(&twice).count(), 2);
                    let slot = Slots(&twice).nth(1).expect("there are two");
                    assert_eq!((slot.record(), slot.name()), (record, name));
                }
            }
        }
    }

    #[test]
    fn typical_record_takes_fifty_bytes() {
        let record = Settled {
            id: EngagementId::parse("survey-000000001").expect("a valid id"),
            window: WindowId(1_790_000_000_000 * 1_024),
            device: None,
            sequence: 20,
            fingerprint: u64::MAX,
            times: Times { settled_at: LedgerTime(1_790_000_000_000), closes_at: LedgerTime(1_790_080_000_000), may_be_carried: true },
            scope: Scope::User,
            state: State::Completed,
            reason: None,
            step: 0,
            steps: 1,
            is_of_campaign: false,
            arm: None,
            campaign_delivery: None,
            data: None,
        };
        assert_eq!(Packed::of(&record, Some(Name(0))).as_bytes().len(), 50);
    }
}
