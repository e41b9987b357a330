//! How one value lies on disk: a version, a checksum over its key and its bytes, the bytes. What fails the check is reported, never used.

use openraft::EntryPayload;
use serde::{Serialize, de::DeserializeOwned};
use xxhash_rust::xxh3::Xxh3;

use crate::ledger::Command;
use crate::ledger::model::version::Version;
use crate::shard::types::{Data, Entry};

/// The version that commit 1f145af writes, and still that of all that it could read.
pub const VERSION: u8 = 2;
/// The newest: one higher for each version of the ledger's rules since, if a record holds something that only that one knows.
const NEWEST: u8 = VERSION + (Version::NEWEST.0 - Version::RELEASED.0) as u8;
/// Length of the head.
pub const HEAD_BYTES: usize = 1 + 8;
/// Room that most records fit in: to grow one step by step costs more than to encode it.
const USUAL_BYTES: usize = 512;

/// Why a record can't be used.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum RecordError {
    #[error("it is cut short")]
    Short,
    #[error("it has version {0}, which this program does not know")]
    Version(u8),
    #[error("its checksum does not match")]
    Checksum,
    #[error("it does not decode")]
    Encoding,
}

/// Encodes a value that will lie under `key`.
pub fn encode<T: Serialize>(key: &[u8], value: &T) -> Vec<u8> {
    encode_as(VERSION, key, value)
}

fn encode_as<T: Serialize>(version: u8, key: &[u8], value: &T) -> Vec<u8> {
    let mut record = Vec::with_capacity(USUAL_BYTES);
    record.resize(HEAD_BYTES, 0);
    let mut record = postcard::to_extend(value, record).expect("all our types have a postcard form");
    seal(version, key, &mut record);
    record
}

/// Encodes a log entry. One that an earlier version could not read, or would go by other rules after, has a version of its own, so that it says so instead of taking it for damage.
pub fn encode_entry(key: &[u8], entry: &Entry) -> Vec<u8> {
    let needed = match &entry.payload {
        EntryPayload::Normal(Data::Commands(batch)) => batch.commands.iter().map(Command::version).max(),
        _ => None,
    };
    let newer_by = needed.map_or(0, |needed| needed.0 - Version::RELEASED.0);
    encode_as(VERSION + newer_by as u8, key, entry)
}

/// Sets the head of a record whose value stands behind it.
pub fn seal(version: u8, key: &[u8], record: &mut [u8]) {
    let checksum = checksum(version, key, &record[HEAD_BYTES..]);
    record[0] = version;
    record[1..HEAD_BYTES].copy_from_slice(&checksum.to_le_bytes());
}

/// Checks a record, and gives the bytes of its value.
pub fn check<'r>(key: &[u8], record: &'r [u8]) -> Result<&'r [u8], RecordError> {
    let (head, body) = record.split_at_checked(HEAD_BYTES).ok_or(RecordError::Short)?;
    if !(VERSION..=NEWEST).contains(&head[0]) {
        return Err(RecordError::Version(head[0]));
    }
    if head[1..] != checksum(head[0], key, body).to_le_bytes() {
        return Err(RecordError::Checksum);
    }
    Ok(body)
}

/// Checks a record and decodes it.
pub fn decode<T: DeserializeOwned>(key: &[u8], record: &[u8]) -> Result<T, RecordError> {
    postcard::from_bytes(check(key, record)?).map_err(|_| RecordError::Encoding)
}

/// The key is part of it, so that a record which turns up in another's place is found out; and a newer version, so that no changed bit turns one into the other.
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
    fn any_changed_bit_is_found_out() {
        let record = encode(b"key", &(7u64, "seven"));
        assert_eq!(decode::<(u64, String)>(b"key", &record), Ok((7, "seven".to_owned())));
        assert_eq!(decode::<(u64, String)>(b"kez", &record), Err(RecordError::Checksum));
        for bit in 0..record.len() * 8 {
            let mut bent = record.clone();
            bent[bit / 8] ^= 1 << (bit % 8);
            assert!(decode::<(u64, String)>(b"key", &bent).is_err(), "bit {bit}");
        }
        for length in 0..record.len() {
            assert!(decode::<(u64, String)>(b"key", &record[..length]).is_err(), "length {length}");
        }
    }
}
