//! The outcome feed's cursor: `<shard>-<sequence>.<positions>`.
//!
//! The part before the dot permanently identifies one outcome and can be used to deduplicate. The part after it is
//! opaque to readers, and encodes the position from which each shard resumes.

use std::fmt;

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;

use crate::ledger::model::ids::ShardId;

/// A position in the feed, just after one outcome of one shard.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Cursor {
    /// The shard of that outcome. Invariant: it is a valid index into `positions`.
    shard: ShardId,
    /// For each shard, the sequence number after which reading resumes.
    positions: Vec<u64>,
}

/// The string is not a cursor, or belongs to another cluster.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("this is not a valid cursor for this cluster")]
pub struct CursorError;

impl Cursor {
    /// Creates the cursor for the outcome at `shard`'s entry in `positions`.
    #[must_use]
    pub fn new(shard: ShardId, positions: Vec<u64>) -> Cursor {
        assert!(usize::from(shard.0) < positions.len(), "shard {shard} has no position");
        Cursor { shard, positions }
    }

    /// Parses a cursor from a cluster with `shard_count` shards.
    ///
    /// # Errors
    /// [`CursorError`] unless the text is a canonical cursor with that many positions.
    pub fn parse(text: &str, shard_count: u16) -> Result<Cursor, CursorError> {
        let cursor = Cursor::of_any_cluster(text)?;
        if cursor.positions.len() == usize::from(shard_count) { Ok(cursor) } else { Err(CursorError) }
    }

    /// Parses a cursor with any number of shards.
    ///
    /// # Errors
    /// [`CursorError`] unless the text is a canonical cursor.
    pub(crate) fn of_any_cluster(text: &str) -> Result<Cursor, CursorError> {
        let (name, encoded) = text.split_once('.').ok_or(CursorError)?;
        let (shard, _) = name.split_once('-').ok_or(CursorError)?;
        let shard = ShardId(shard.parse().map_err(|_| CursorError)?);
        let bytes = URL_SAFE_NO_PAD.decode(encoded).map_err(|_| CursorError)?;
        let positions = read_varints(&bytes).ok_or(CursorError)?;
        if usize::from(shard.0) >= positions.len() {
            return Err(CursorError);
        }
        let cursor = Cursor { shard, positions };
        // Accept only the canonical form. This also checks the sequence number before the dot.
        if cursor.to_string() == text { Ok(cursor) } else { Err(CursorError) }
    }

    /// Returns the shard of the cursor's outcome.
    #[must_use]
    pub fn shard(&self) -> ShardId {
        self.shard
    }

    /// Returns, for each shard, the sequence number after which reading resumes.
    #[must_use]
    pub(crate) fn positions(&self) -> &[u64] {
        &self.positions
    }

    /// Returns the position just before the cursor's outcome.
    pub(crate) fn before(&self) -> Cursor {
        let mut before = self.clone();
        let position = &mut before.positions[usize::from(self.shard.0)];
        *position = position.saturating_sub(1);
        before
    }

    /// Returns the cursor with the earlier position in each shard. Both must have the same number of shards.
    pub(crate) fn earliest(&self, other: &Cursor) -> Cursor {
        Cursor::new(self.shard, self.positions.iter().zip(&other.positions).map(|(own, other)| *own.min(other)).collect())
    }
}

impl fmt::Display for Cursor {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut bytes = Vec::with_capacity(self.positions.len() * 3);
        self.positions.iter().for_each(|position| write_varint(&mut bytes, *position));
        write!(f, "{}-{}.{}", self.shard, self.positions[usize::from(self.shard.0)], URL_SAFE_NO_PAD.encode(bytes))
    }
}

/// Writes LEB128: seven bits per byte, lowest first, with the top bit set if more bytes follow.
fn write_varint(bytes: &mut Vec<u8>, mut number: u64) {
    while number > 0x7f {
        bytes.push((number & 0x7f) as u8 | 0x80);
        number >>= 7;
    }
    bytes.push(number as u8);
}

fn read_varints(bytes: &[u8]) -> Option<Vec<u64>> {
    let mut numbers = Vec::new();
    let mut number = 0u64;
    let mut shift = 0u32;
    for byte in bytes {
        let bits = u64::from(byte & 0x7f);
        if shift > 63 || (bits << shift) >> shift != bits {
            return None;
        }
        number |= bits << shift;
        if byte & 0x80 == 0 {
            numbers.push(number);
            (number, shift) = (0, 0);
        } else {
            shift += 7;
        }
    }
    (shift == 0).then_some(numbers)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::seeded::seeded;
    use proptest::prelude::*;

    fn cursor() -> impl Strategy<Value = Cursor> {
        let sequence = prop_oneof![0u64..300, any::<u64>()];
        prop::collection::vec(sequence, 1..40).prop_flat_map(|positions| {
            (0..positions.len()).prop_map(move |shard| Cursor::new(ShardId(u16::try_from(shard).unwrap()), positions.clone()))
        })
    }

    proptest! {
        #![proptest_config(seeded())]

        #[test]
        fn cursor_round_trips(cursor in cursor()) {
            let shard_count = u16::try_from(cursor.positions.len()).unwrap();
            prop_assert_eq!(Cursor::parse(&cursor.to_string(), shard_count), Ok(cursor.clone()));
            prop_assert_eq!(Cursor::parse(&cursor.to_string(), shard_count + 1), Err(CursorError));
            prop_assert_eq!(Cursor::of_any_cluster(&cursor.to_string()), Ok(cursor));
        }

        #[test]
        fn corrupted_cursor_is_rejected_or_canonical(cursor in cursor(), index: prop::sample::Index, byte in 33u8..127) {
            let shard_count = u16::try_from(cursor.positions.len()).unwrap();
            let mut text = cursor.to_string().into_bytes();
            let index = index.index(text.len());
            text[index] = byte;
            let text = String::from_utf8(text).unwrap();
            if let Ok(read) = Cursor::parse(&text, shard_count) {
                prop_assert_eq!(read.to_string(), text);
            }
        }

        #[test]
        fn parse_never_panics(text in "[0-9]{0,3}-?[0-9]{0,3}\\.?[A-Za-z0-9_=-]{0,24}", shard_count in 0u16..20) {
            let _ = Cursor::parse(&text, shard_count);
        }
    }

    #[test]
    fn prefix_identifies_outcome() {
        let cursor = Cursor::new(ShardId(1), vec![7, 300, 0]);
        assert!(cursor.to_string().starts_with("1-300."));
        assert_eq!(cursor.positions(), [7, 300, 0]);
    }

    #[test]
    fn inconsistent_cursor_is_rejected() {
        let text = Cursor::new(ShardId(1), vec![7, 300, 0]).to_string().replace("1-300", "1-301");
        assert_eq!(Cursor::parse(&text, 3), Err(CursorError));
        for text in ["", ".", "-.", "0-0", "0-0.", "0-0.AA", "a-b.AAAA", "3-0.AAAA", "0-0.AAAA=", "+0-0.AAAA", "0-00.AAAA"] {
            assert_eq!(Cursor::parse(text, 3), Err(CursorError), "{text}");
        }
    }
}
