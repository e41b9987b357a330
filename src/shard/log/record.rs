//! The on-disk record format: a version byte, a checksum of the key and value, then the value. A record that fails
//! verification is never used.

use openraft::EntryPayload;
use serde::{Serialize, de::DeserializeOwned};
use xxhash_rust::xxh3::Xxh3;

use crate::ledger::Command;
use crate::ledger::model::version::Version;
use crate::shard::types::{Data, Entry};

/// The base record version, used for every record without commands.
pub(crate) const VERSION: u8 = 2;
/// The highest record version. Each later rule version adds one, used only for records that need those rules.
const NEWEST: u8 = VERSION + (Version::NEWEST.0 - Version::FIRST.0) as u8;
/// Length of the header.
pub const HEAD_BYTES: usize = 1 + 8;
/// Initial capacity, enough for most records. Growing the buffer costs more than encoding.
const USUAL_BYTES: usize = 512;

#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum RecordError {
    #[error("record is truncated")]
    Short,
    #[error("unsupported record version {0}")]
    Version(u8),
    #[error("checksum mismatch")]
    Checksum,
    #[error("record cannot be decoded")]
    Encoding,
}

/// Encodes a value to be stored under `key`.
pub fn encode<T: Serialize>(key: &[u8], value: &T) -> Vec<u8> {
    encode_as(VERSION, key, value)
}

fn encode_as<T: Serialize>(version: u8, key: &[u8], value: &T) -> Vec<u8> {
    let mut record = Vec::with_capacity(USUAL_BYTES);
    record.resize(HEAD_BYTES, 0);
    postcard::to_extend(value, &mut record).expect("log records serialize with postcard");
    seal(version, key, &mut record);
    record
}

/// Encodes a log entry. An entry that needs newer rules gets a higher record version, so that an older binary reports a
/// version mismatch instead of damage.
#[deny(clippy::wildcard_enum_match_arm, clippy::match_wildcard_for_single_variants)]
pub(crate) fn encode_entry(key: &[u8], entry: &Entry) -> Vec<u8> {
    let needed = match &entry.payload {
        EntryPayload::Normal(Data::Commands(batch) | Data::SharedPayloads(batch, _)) => batch.commands.iter().map(Command::version).max(),
        EntryPayload::Normal(Data::Opaque(_)) | EntryPayload::Blank | EntryPayload::Membership(_) => None,
    };
    let newer_by = needed.map_or(0, |needed| needed.0 - Version::FIRST.0);
    encode_as(VERSION + newer_by as u8, key, entry)
}

/// Fills in the header of a record that already contains its value.
pub(crate) fn seal(version: u8, key: &[u8], record: &mut [u8]) {
    let checksum = checksum(version, key, &record[HEAD_BYTES..]);
    record[0] = version;
    record[1..HEAD_BYTES].copy_from_slice(&checksum.to_le_bytes());
}

/// Verifies a record and returns the bytes of its value.
pub(crate) fn check<'r>(key: &[u8], record: &'r [u8]) -> Result<&'r [u8], RecordError> {
    let (head, body) = record.split_at_checked(HEAD_BYTES).ok_or(RecordError::Short)?;
    if !(VERSION..=NEWEST).contains(&head[0]) {
        return Err(RecordError::Version(head[0]));
    }
    if head[1..] != checksum(head[0], key, body).to_le_bytes() {
        return Err(RecordError::Checksum);
    }
    Ok(body)
}

/// Verifies and decodes a record.
pub(crate) fn decode<T: DeserializeOwned>(key: &[u8], record: &[u8]) -> Result<T, RecordError> {
    postcard::from_bytes(check(key, record)?).map_err(|_| RecordError::Encoding)
}

/// Covers the key, to detect a misplaced record. Also covers any version above [`VERSION`], so that a bit flip cannot
/// turn one valid version into another.
fn checksum(version: u8, key: &[u8], body: &[u8]) -> u64 {
    let mut hash = Xxh3::new();
    if version > VERSION {
        hash.update(&[version]);
    }
    hash.update(key);
    hash.update(body);
    hash.digest()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn corruption_is_detected() {
        let record = encode(b"key", &(7u64, "seven"));
        assert_eq!(decode::<(u64, String)>(b"key", &record), Ok((7, "seven".to_owned())));
        assert_eq!(decode::<(u64, String)>(b"kez", &record), Err(RecordError::Checksum));
        for bit in 0..record.len() * 8 {
            let mut corrupted = record.clone();
            corrupted[bit / 8] ^= 1 << (bit % 8);
            assert!(decode::<(u64, String)>(b"key", &corrupted).is_err(), "bit {bit}");
        }
        for length in 0..record.len() {
            assert!(decode::<(u64, String)>(b"key", &record[..length]).is_err(), "length {length}");
        }
    }
}
