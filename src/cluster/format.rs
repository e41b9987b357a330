//! The encoding of this module's messages and records: a version byte, then postcard. Other versions are rejected.

use bytes::Bytes;
use serde::Serialize;
use serde::de::DeserializeOwned;

/// The version of all messages and records that every release can read.
const VERSION: u8 = 1;
/// The version of metadata records with node profiles. An earlier release stops at such a record, where it would skip
/// a corrupt one.
const EXTENDED: u8 = 2;

/// A decoding error.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Unreadable {
    /// The data was written by another version of Engage.
    #[error("unknown format version {version}; hint: run the same version of engage on all nodes")]
    Version { version: u8 },
    /// The data is not a valid message of the expected type.
    #[error("the data is corrupt")]
    Damaged,
}

pub(super) fn encode<T: Serialize>(message: &T) -> Bytes {
    encode_as(VERSION, message)
}

pub(super) fn encode_extended<T: Serialize>(message: &T) -> Bytes {
    encode_as(EXTENDED, message)
}

pub(super) fn is_extended(bytes: &[u8]) -> bool {
    bytes.first() == Some(&EXTENDED)
}

fn encode_as<T: Serialize>(version: u8, message: &T) -> Bytes {
    let mut bytes = vec![version];
    postcard::to_extend(message, &mut bytes).expect("encoding plain data into a vector cannot fail");
    Bytes::from(bytes)
}

/// Decodes a message. Trailing bytes are an error.
pub(super) fn decode<T: DeserializeOwned>(bytes: &[u8]) -> Result<T, Unreadable> {
    match bytes.split_first() {
        Some((&(VERSION | EXTENDED), body)) => match postcard::take_from_bytes(body) {
            Ok((message, [])) => Ok(message),
            _ => Err(Unreadable::Damaged),
        },
        Some((&version, _)) => Err(Unreadable::Version { version }),
        None => Err(Unreadable::Damaged),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn decode_accepts_only_valid_messages() {
        let bytes = encode(&(7_u64, "n1".to_owned()));
        assert_eq!(decode::<(u64, String)>(&bytes), Ok((7, "n1".to_owned())));
        assert_eq!(decode::<u64>(&bytes), Err(Unreadable::Damaged));
        assert_eq!(decode::<u64>(&[]), Err(Unreadable::Damaged));
        assert_eq!(decode::<u64>(&[9, 1]), Err(Unreadable::Version { version: 9 }));
    }
}
