//! The packed format of the outcome log, which stores about a thousand outcomes in a few kilobytes.
//!
//! Each field has its own column. Strings are stored once, times and window IDs are delta-encoded, and the result is
//! compressed with LZ4. Most outcomes repeat the device and window of the user's previous outcome, so those fields cost
//! almost nothing.

use bytes::Bytes;
use serde::{Deserialize, Serialize};
use xxhash_rust::xxh3::xxh3_64;

use super::dictionary::Dictionary;
use super::outcome::{Outcome, OutcomeKind, Reason};
use crate::ledger::model::{DeviceId, EngagementId, LedgerTime, Payload, UserId, VariantId, WindowId};

/// A segment that claims a larger uncompressed size is corrupt.
const UNPACKED_BYTES_MAX: usize = 16 * 1024 * 1024;

// The layout of a byte in the `MARKS` column: the outcome kind and four flags.
const WHAT_BITS: u8 = 0b0000_1111;
const HAS_DEVICE: u8 = 1 << 4;
const HAS_WINDOW: u8 = 1 << 5;
const HAS_DATA: u8 = 1 << 6;
const IS_ANONYMOUS: u8 = 1 << 7;
/// Set in the `REASON` column if a variant follows the engagement ID in the `IDS` column.
const HAS_VARIANT: u8 = 1 << 7;
/// Set in the `REASON` column if a revision follows the step in the `STEPS` column.
const HAS_REVISION: u8 = 1 << 6;

/// An immutable batch of packed outcomes.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Segment {
    pub count: u32,
    /// The time of the newest outcome.
    pub last_at: LedgerTime,
    /// The time of the oldest outcome. Derived; [`Segment::checked`] restores it after deserialization.
    #[serde(skip)]
    pub first_at: LedgerTime,
    /// A filter for the users in the segment: the top 16 bits of their hashes, sorted and deduplicated. All users of a
    /// shard share their top bits, so this filter alone is weak when there are many shards.
    users: Vec<u16>,
    /// A second filter on the low 16 bits, which are independent of the shard. Derived like `first_at`.
    #[serde(skip)]
    users_apart: Vec<u16>,
    /// Derived like `first_at`.
    #[serde(skip)]
    pub visitors: VisitorShare,
    packed: Bytes,
    /// Whether the bytes are in memory rather than in a file. Local to this replica.
    #[serde(skip, default = "in_memory")]
    pub is_in_memory: bool,
}

/// The part of some outcomes that is about visitors, as counted for the log's limits.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct VisitorShare {
    pub count: u64,
    pub bytes: u64,
}

impl VisitorShare {
    pub fn plus(self, other: VisitorShare) -> VisitorShare {
        VisitorShare { count: self.count + other.count, bytes: self.bytes + other.bytes }
    }

    pub(crate) fn minus(self, other: VisitorShare) -> VisitorShare {
        VisitorShare { count: self.count - other.count, bytes: self.bytes - other.bytes }
    }
}

fn in_memory() -> bool {
    true
}

impl Segment {
    /// Packs outcomes, oldest first.
    pub fn of(outcomes: &[Outcome]) -> Segment {
        Segment::pack(outcomes).with_visitor_share(outcomes)
    }

    fn pack(outcomes: &[Outcome]) -> Segment {
        let mut columns = Columns::with_capacity(outcomes.len(), outcomes.iter().filter(|outcome| outcome.variant.is_some()).count());
        outcomes.iter().for_each(|outcome| columns.put(outcome));
        Segment {
            count: u32::try_from(outcomes.len()).expect("a segment's length fits in a u32"),
            last_at: outcomes.last().map_or(LedgerTime(0), |outcome| outcome.at),
            first_at: outcomes.first().map_or(LedgerTime(0), |outcome| outcome.at),
            users: hashes(outcomes, first_bits),
            users_apart: hashes(outcomes, last_bits),
            visitors: VisitorShare::default(),
            packed: lz4_flex::block::compress_prepend_size(&columns.into_bytes()).into(),
            is_in_memory: true,
        }
    }

    /// Measures what the segment would save without visitors. An estimate would depend on how well users' data compresses.
    fn with_visitor_share(self, outcomes: &[Outcome]) -> Segment {
        let count = outcomes.iter().filter(|outcome| outcome.user.is_of_visitor()).count() as u64;
        if count == 0 {
            return self;
        }
        let of_users: Vec<Outcome> = outcomes.iter().filter(|outcome| !outcome.user.is_of_visitor()).cloned().collect();
        let bytes = self.bytes().saturating_sub(Segment::pack(&of_users).bytes());
        Segment { visitors: VisitorShare { count, bytes }, ..self }
    }

    /// Validates a deserialized segment and restores its derived fields. Returns `None` if it is corrupt.
    pub fn checked(self) -> Option<Segment> {
        let outcomes = self.unpack()?;
        Some(Segment { first_at: outcomes.first()?.at, users_apart: hashes(&outcomes, last_bits), ..self }.with_visitor_share(&outcomes))
    }

    /// Returns the compressed bytes.
    pub fn packed(&self) -> &Bytes {
        &self.packed
    }

    /// Returns a copy backed by `packed`, which holds the same bytes in a file.
    pub(crate) fn spilled(&self, packed: Bytes) -> Segment {
        debug_assert_eq!(self.packed, packed, "a spilled segment has the same bytes");
        Segment { packed, is_in_memory: false, ..self.clone() }
    }

    /// Returns the approximate memory use. Retention depends on this formula, so all replicas must use the same one.
    pub fn bytes(&self) -> u64 {
        (self.packed.len() + 2 * self.users.len() + 64) as u64
    }

    /// Returns whether the segment may contain outcomes of the user. It can give false positives, but no false
    /// negatives.
    pub(crate) fn may_contain(&self, user: &UserId) -> bool {
        self.users.binary_search(&first_bits(user)).is_ok() && self.users_apart.binary_search(&last_bits(user)).is_ok()
    }

    /// Decodes the outcomes. Returns `None` if the segment is corrupt.
    pub fn unpack(&self) -> Option<Vec<Outcome>> {
        let (size, _) = lz4_flex::block::uncompressed_size(&self.packed).ok().filter(|(size, _)| *size <= UNPACKED_BYTES_MAX)?;
        let bytes = Bytes::from(lz4_flex::block::decompress_size_prepended(&self.packed).ok().filter(|bytes| bytes.len() == size)?);
        let mut reader = ColumnReader::new(&bytes)?;
        (0..self.count).map(|_| reader.take()).collect()
    }
}

fn first_bits(user: &UserId) -> u16 {
    (xxh3_64(user.as_bytes()) >> 48) as u16
}

fn last_bits(user: &UserId) -> u16 {
    xxh3_64(user.as_bytes()) as u16
}

/// Returns the hashes of all users, sorted and deduplicated.
fn hashes(outcomes: &[Outcome], hash: fn(&UserId) -> u16) -> Vec<u16> {
    let mut hashes: Vec<u16> = outcomes.iter().map(|outcome| hash(&outcome.user)).collect();
    hashes.sort_unstable();
    hashes.dedup();
    hashes.shrink_to_fit();
    hashes
}

/// The number of columns. Their indexes follow, in storage order.
const COLUMNS: usize = 9;
const TIMES: usize = 0;
const MARKS: usize = 1;
const REASON: usize = 2;
const STEPS: usize = 3;
const USERS: usize = 4;
const DEVICES: usize = 5;
const WINDOWS: usize = 6;
const IDS: usize = 7;
const DATA: usize = 8;

/// The number of strings per outcome: user, device and engagement ID.
const TEXTS: usize = 3;

/// A user's previous window and device, which the next outcome is likely to repeat.
#[derive(Clone, Copy, Default)]
struct Last {
    window: u64,
    device: u64,
}

struct Columns<'a> {
    columns: [Vec<u8>; COLUMNS],
    texts: Vec<u8>,
    dictionary: Dictionary<'a>,
    at: u64,
    id: u64,
    window: u64,
    /// Indexed by the dictionary number of the user ID.
    last: Vec<Option<Last>>,
}

impl<'a> Columns<'a> {
    /// Allocates columns for `count` outcomes, of which `variant_count` have a variant.
    fn with_capacity(count: usize, variant_count: usize) -> Columns<'a> {
        let text_count = TEXTS * count + variant_count;
        Columns {
            // Most numbers take one or two bytes.
            columns: std::array::from_fn(|column| Vec::with_capacity(if column == DATA { 0 } else { 2 * count })),
            texts: Vec::new(),
            dictionary: Dictionary::with_capacity(text_count),
            at: 0,
            id: 0,
            window: 0,
            last: vec![None; text_count],
        }
    }

    fn put(&mut self, outcome: &'a Outcome) {
        let Outcome { at, what, user, device, id, window, step, reason, data, is_anonymous, variant, revision } = outcome;
        let flag = |is_set: bool, flag: u8| if is_set { flag } else { 0 };
        let marks = *what as u8
            | flag(device.is_some(), HAS_DEVICE)
            | flag(window.is_some(), HAS_WINDOW)
            | flag(data.is_some(), HAS_DATA)
            | flag(*is_anonymous, IS_ANONYMOUS);
        self.columns[MARKS].push(marks);
        let reason = reason.and_then(|reason| Reason::ALL.iter().position(|known| *known == reason)).map_or(0, |index| index + 1);
        self.columns[REASON].push(reason as u8 | flag(variant.is_some(), HAS_VARIANT) | flag(*revision > 0, HAS_REVISION));
        put_number(&mut self.columns[TIMES], zigzag(at.0.wrapping_sub(self.at)));
        put_number(&mut self.columns[STEPS], u64::from(*step));
        if *revision > 0 {
            put_number(&mut self.columns[STEPS], *revision);
        }
        let user = self.place(user.as_str());
        put_number(&mut self.columns[USERS], user);
        let user = user as usize;
        let mut last = self.last[user].unwrap_or(Last { window: self.window, device: 0 });
        if let Some(device) = device {
            let device = self.place(device.as_str()) + 1;
            // 0 means the same device as in the user's previous outcome.
            put_number(&mut self.columns[DEVICES], if device == last.device { 0 } else { device });
            last.device = device;
        }
        if let Some(window) = window {
            put_number(&mut self.columns[WINDOWS], zigzag(window.0.wrapping_sub(last.window)));
            (last.window, self.window) = (window.0, window.0);
        }
        let id = self.place(id.as_str()) + 1;
        put_number(&mut self.columns[IDS], if id == self.id { 0 } else { id });
        if let Some(variant) = variant {
            let variant = self.place(variant.as_str());
            put_number(&mut self.columns[IDS], variant);
        }
        if let Some(Payload(data)) = data {
            put_number(&mut self.columns[DATA], data.len() as u64);
            self.columns[DATA].extend_from_slice(data);
        }
        (self.at, self.id) = (at.0, id);
        self.last[user] = Some(last);
    }

    /// Returns the dictionary number of a string, adding the string if it is new.
    fn place(&mut self, text: &'a str) -> u64 {
        let (index, is_new) = self.dictionary.number(text);
        if is_new {
            put_number(&mut self.texts, text.len() as u64);
            self.texts.extend_from_slice(text.as_bytes());
        }
        index as u64
    }

    fn into_bytes(self) -> Vec<u8> {
        let mut bytes = Vec::new();
        for column in self.columns.iter().chain([&self.texts]) {
            put_number(&mut bytes, column.len() as u64);
        }
        self.columns.iter().chain([&self.texts]).for_each(|column| bytes.extend_from_slice(column));
        bytes
    }
}

struct ColumnReader<'a> {
    columns: [&'a [u8]; COLUMNS],
    /// The whole uncompressed buffer, which outcome data is sliced from.
    bytes: &'a Bytes,
    texts: Vec<&'a str>,
    at: u64,
    id: u64,
    window: u64,
    /// Indexed by the dictionary number of the user ID.
    last: Vec<Option<Last>>,
}

impl<'a> ColumnReader<'a> {
    fn new(bytes: &'a Bytes) -> Option<ColumnReader<'a>> {
        let mut rest: &[u8] = bytes;
        let mut lengths = [0; COLUMNS + 1];
        for length in &mut lengths {
            *length = usize::try_from(take_number(&mut rest)?).ok()?;
        }
        let mut columns = [&[][..]; COLUMNS];
        for (column, length) in columns.iter_mut().zip(lengths) {
            (*column, rest) = rest.split_at_checked(length)?;
        }
        let mut texts = Vec::new();
        while !rest.is_empty() {
            let length = usize::try_from(take_number(&mut rest)?).ok()?;
            let text;
            (text, rest) = rest.split_at_checked(length)?;
            texts.push(std::str::from_utf8(text).ok()?);
        }
        let last = vec![None; texts.len()];
        Some(ColumnReader { columns, bytes, texts, at: 0, id: 0, window: 0, last })
    }

    fn take(&mut self) -> Option<Outcome> {
        let (marks, reason) = (self.byte(MARKS)?, self.byte(REASON)?);
        self.at = self.at.wrapping_add(unzigzag(self.number(TIMES)?));
        let step = u32::try_from(self.number(STEPS)?).ok()?;
        let revision = if reason & HAS_REVISION != 0 { self.number(STEPS)? } else { 0 };
        let user = self.number(USERS)?;
        let index = usize::try_from(user).ok()?;
        let mut last = self.last.get(index)?.unwrap_or(Last { window: self.window, device: 0 });
        let device = if marks & HAS_DEVICE != 0 {
            last.device = Some(self.number(DEVICES)?).filter(|device| *device > 0).unwrap_or(last.device);
            Some(DeviceId::parse(self.text(last.device.checked_sub(1)?)?).ok()?)
        } else {
            None
        };
        let window = if marks & HAS_WINDOW != 0 {
            last.window = last.window.wrapping_add(unzigzag(self.number(WINDOWS)?));
            self.window = last.window;
            Some(WindowId(last.window))
        } else {
            None
        };
        self.id = Some(self.number(IDS)?).filter(|id| *id > 0).unwrap_or(self.id);
        let variant = if reason & HAS_VARIANT != 0 {
            let index = self.number(IDS)?;
            Some(VariantId::parse(self.text(index)?).ok()?)
        } else {
            None
        };
        let data = if marks & HAS_DATA != 0 {
            let length = usize::try_from(self.number(DATA)?).ok()?;
            let data;
            (data, self.columns[DATA]) = self.columns[DATA].split_at_checked(length)?;
            Some(Payload(self.bytes.slice_ref(data)))
        } else {
            None
        };
        self.last[index] = Some(last);
        Some(Outcome {
            at: LedgerTime(self.at),
            what: *OutcomeKind::ALL.get(usize::from(marks & WHAT_BITS))?,
            user: UserId::parse(self.text(user)?).ok()?,
            device,
            id: EngagementId::parse(self.text(self.id.checked_sub(1)?)?).ok()?,
            window,
            step,
            reason: usize::from(reason & !(HAS_VARIANT | HAS_REVISION))
                .checked_sub(1)
                .map(|index| Reason::ALL.get(index).copied())
                .map_or(Some(None), |known| known.map(Some))?,
            data,
            is_anonymous: marks & IS_ANONYMOUS != 0,
            variant,
            revision,
        })
    }

    fn byte(&mut self, column: usize) -> Option<u8> {
        let (first, rest) = self.columns[column].split_first()?;
        self.columns[column] = rest;
        Some(*first)
    }

    fn number(&mut self, column: usize) -> Option<u64> {
        take_number(&mut self.columns[column])
    }

    fn text(&self, index: u64) -> Option<&'a str> {
        self.texts.get(usize::try_from(index).ok()?).copied()
    }
}

/// Writes an unsigned LEB128 varint.
fn put_number(bytes: &mut Vec<u8>, number: u64) {
    let mut rest = number;
    while rest >= 0x80 {
        bytes.push(rest as u8 | 0x80);
        rest >>= 7;
    }
    bytes.push(rest as u8);
}

fn take_number(bytes: &mut &[u8]) -> Option<u64> {
    let mut number = 0;
    for shift in (0..64).step_by(7) {
        let (first, rest) = bytes.split_first()?;
        *bytes = rest;
        number |= u64::from(first & 0x7f) << shift;
        if first & 0x80 == 0 {
            return Some(number);
        }
    }
    None
}

/// Zigzag-encodes a signed difference, so that values near zero give short varints.
fn zigzag(number: u64) -> u64 {
    (number << 1) ^ ((number as i64 >> 63) as u64)
}

fn unzigzag(number: u64) -> u64 {
    (number >> 1) ^ (number & 1).wrapping_neg()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn outcome(number: u64) -> Outcome {
        let has = |every: u64| number.is_multiple_of(every);
        Outcome {
            at: LedgerTime(1_900_000_000_000 + number * 3 - number % 7),
            what: OutcomeKind::ALL[number as usize % OutcomeKind::ALL.len()],
            user: UserId::parse(&format!("user-{}", number / 4)).unwrap(),
            device: has(3).then(|| DeviceId::parse(&format!("phone-{}", number % 5)).unwrap()),
            id: EngagementId::parse(["nps", "ümlaut"][usize::from(has(9))]).unwrap(),
            window: (!has(11)).then_some(WindowId(1_945_600_000_000_000 + number / 4)),
            step: (number % 100) as u32,
            reason: has(5).then_some(Reason::ALL[number as usize % Reason::ALL.len()]),
            data: has(6).then(|| Payload(Bytes::from(format!("{{\"q\":{number}}}")))),
            is_anonymous: has(50),
            variant: has(7).then(|| VariantId::parse("b").unwrap()),
            revision: if has(12) { number } else { 0 },
        }
    }

    #[test]
    fn segment_round_trips() {
        for count in [1, 2, 1024] {
            let outcomes: Vec<Outcome> = (0..count).map(outcome).collect();
            let segment = Segment::of(&outcomes);
            assert_eq!(segment.unpack().unwrap(), outcomes);
            assert!(outcomes.iter().all(|outcome| segment.may_contain(&outcome.user)));
        }
    }

    #[test]
    fn user_filter_rejects_other_users_of_the_shard() {
        // With 64 shards, the users of one shard share the top 6 bits of their hashes.
        let mut users = (0..).map(|number| UserId::parse(&format!("user-{number}")).unwrap()).filter(|user| first_bits(user) >> 10 == 17);
        let outcomes: Vec<Outcome> = users.by_ref().take(1_024).map(|user| Outcome { user, ..outcome(1) }).collect();
        let written = postcard::to_vec(&Segment::of(&outcomes)).unwrap();
        let segment = postcard::from_bytes::<Segment>(&written).unwrap().checked().unwrap();
        assert_eq!(segment, Segment::of(&outcomes));
        let false_positives = users.take(1_000).filter(|user| segment.may_contain(user)).count();
        assert!(false_positives < 50, "{false_positives} of 1,000");
    }

    #[test]
    fn packing_shrinks_outcomes_tenfold() {
        // A typical campaign: each user has a published, offered, shown and completed outcome.
        let event = |number: u64| Outcome {
            what: [OutcomeKind::Published, OutcomeKind::Offered, OutcomeKind::Shown, OutcomeKind::Completed][number as usize % 4],
            device: (!number.is_multiple_of(4)).then(|| DeviceId::parse(&format!("device-{}", number / 4 * 7_919)).unwrap()),
            id: EngagementId::parse("nps-2026").unwrap(),
            window: Some(WindowId(1_945_600_000_000_000 + number / 4 * 1_024)),
            user: UserId::parse(&format!("customer-{}", number / 4 * 104_729)).unwrap(),
            reason: None,
            data: None,
            is_anonymous: false,
            variant: None,
            revision: 0,
            ..outcome(number)
        };
        let outcomes: Vec<Outcome> = (0..1024).map(event).collect();
        let bytes = Segment::of(&outcomes).bytes() / 1024;
        assert!(bytes * 10 <= size_of::<Outcome>() as u64, "{bytes} bytes of {}", size_of::<Outcome>());
    }

    #[test]
    fn corrupt_segment_does_not_panic() {
        let segment = Segment::of(&(0..50).map(outcome).collect::<Vec<_>>());
        for at in 0..segment.packed.len() {
            let mut corrupted = segment.packed.to_vec();
            corrupted[at] ^= 0x41;
            let _ = Segment { packed: corrupted.into(), ..segment.clone() }.unpack();
            assert!(Segment { packed: segment.packed.slice(..at), ..segment.clone() }.unpack().is_none());
        }
        assert!(Segment { count: 51, ..segment }.unpack().is_none());
    }
}
