//! The encoding of Raft messages between nodes.
//!
//! A request contains the version, group, kind and message. A response contains the version, a status byte and the
//! value. Both sides reject any other version.
//!
//! postcard encodes fields by position, so a change to an openraft type would change the protocol. The messages that
//! differ between openraft releases have their own types here. `tests/formats.rs` pins the bytes of every message.

use bytes::{BufMut, Bytes, BytesMut};
use openraft::raft::{AppendEntriesRequest, AppendError, AppendResult, VoteRequest};
use serde::Serialize;
use serde::de::DeserializeOwned;
use xxhash_rust::xxh3::xxh3_64;

use crate::ledger::model::ids::ShardId;
use crate::shard::types::{LogId, SnapshotMeta, TypeConfig, Vote};

const VERSION: u8 = 1;
const HEAD_BYTES: usize = 4;
/// Initial capacity, enough for the common case of an append with one command.
const USUAL_BYTES: usize = 512;

/// The type of a request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    Append = 1,
    Vote = 2,
    PreVote = 3,
    TransferLeader = 4,
    SnapshotBegin = 5,
    SnapshotChunk = 6,
    SnapshotEnd = 7,
    SnapshotAbort = 8,
    /// Asks for a copy of the replica, for a repair.
    CopyRequest = 9,
    /// Announces that copy. Chunks follow as for a snapshot.
    CopyBegin = 10,
}

impl Kind {
    const ALL: [Kind; 10] = [
        Kind::Append,
        Kind::Vote,
        Kind::PreVote,
        Kind::TransferLeader,
        Kind::SnapshotBegin,
        Kind::SnapshotChunk,
        Kind::SnapshotEnd,
        Kind::SnapshotAbort,
        Kind::CopyRequest,
        Kind::CopyBegin,
    ];
}

/// The reason that a node rejected a request.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum GroupRejection {
    #[error("peer does not support the message version")]
    Version = 1,
    #[error("peer cannot decode the message")]
    Unreadable = 2,
    #[error("peer has no such group")]
    NoGroup = 3,
    #[error("the group has stopped on the peer")]
    Stopped = 4,
    #[error("peer is at its limit of incoming snapshots")]
    Busy = 5,
    #[error("a snapshot chunk is missing or damaged")]
    Damaged = 6,
}

impl GroupRejection {
    const ALL: [GroupRejection; 6] = [
        GroupRejection::Version,
        GroupRejection::Unreadable,
        GroupRejection::NoGroup,
        GroupRejection::Stopped,
        GroupRejection::Busy,
        GroupRejection::Damaged,
    ];
}

/// A vote or pre-vote request.
#[derive(Serialize, serde::Deserialize)]
pub(crate) struct WireVoteRequest {
    vote: Vote,
    last_log_id: Option<LogId>,
    /// The candidate succeeds the leader of the previous term, so voters ignore that leader's lease.
    pub leadership_transfer: bool,
}

impl From<VoteRequest<TypeConfig>> for WireVoteRequest {
    fn from(VoteRequest { vote, last_log_id, leadership_transfer_from }: VoteRequest<TypeConfig>) -> Self {
        WireVoteRequest { vote, last_log_id, leadership_transfer: leadership_transfer_from.is_some() }
    }
}

impl WireVoteRequest {
    /// Converts to openraft's request, in which a transfer names the leader whose lease to ignore.
    pub fn into_request(self, leadership_transfer_from: Option<Vote>) -> VoteRequest<TypeConfig> {
        VoteRequest { vote: self.vote, last_log_id: self.last_log_id, leadership_transfer_from }
    }
}

/// The response to an append.
#[derive(Serialize, serde::Deserialize)]
pub(crate) enum WireAppendResponse {
    /// The log is synced through the last entry of the request.
    Success,
    /// The log is synced through this entry only.
    PartialSuccess(Option<LogId>),
    /// The log does not contain the entry that precedes those in the request.
    Conflict,
    HigherVote(Vote),
}

impl From<AppendResult<TypeConfig>> for WireAppendResponse {
    /// A replica accepts all entries of a request or none. The conflict hint is omitted, because it only shortens the
    /// search for a matching entry.
    fn from(result: AppendResult<TypeConfig>) -> Self {
        match result {
            Ok(_) => Self::Success,
            Err(AppendError::Conflict { .. }) => Self::Conflict,
            Err(AppendError::HigherVote(vote)) => Self::HigherVote(vote),
        }
    }
}

impl WireAppendResponse {
    /// Converts to openraft's result, which repeats log IDs of `request`.
    pub fn into_result(self, request: &AppendEntriesRequest<TypeConfig>) -> Result<AppendResult<TypeConfig>, GroupRejection> {
        Ok(match self {
            Self::Success => Ok(request.last_log_id()),
            Self::PartialSuccess(last) => Ok(last),
            // An append at the start of the log cannot conflict.
            Self::Conflict => Err(AppendError::Conflict { log_id: request.prev_log_id.ok_or(GroupRejection::Unreadable)?, hint: None }),
            Self::HigherVote(vote) => Err(AppendError::HigherVote(vote)),
        })
    }
}

/// Announces a snapshot.
#[derive(Serialize, serde::Deserialize)]
pub struct SnapshotBegin {
    /// Random transfer ID, chosen by the sender.
    pub id: u64,
    pub vote: Vote,
    pub meta: SnapshotMeta,
    pub length_bytes: u64,
}

/// Asks a replica for a copy of its state. The response follows the transfer.
#[derive(Serialize, serde::Deserialize)]
pub struct CopyRequest {
    /// The ID of the transfer.
    pub id: u64,
    /// The copy must cover this entry.
    pub index_min: u64,
}

/// Ends or aborts a transfer.
#[derive(Serialize, serde::Deserialize)]
pub struct SnapshotEnd {
    pub id: u64,
}

/// A part of a snapshot.
pub struct SnapshotChunk {
    pub id: u64,
    pub offset_bytes: u64,
    pub bytes: Bytes,
}

const CHUNK_HEAD_BYTES: usize = 3 * 8;

impl SnapshotChunk {
    /// Encodes a complete request body.
    pub fn encode(group: ShardId, id: u64, offset_bytes: u64, bytes: &[u8]) -> Bytes {
        let mut body = head(group, Kind::SnapshotChunk, CHUNK_HEAD_BYTES + bytes.len());
        body.put_u64_le(id);
        body.put_u64_le(offset_bytes);
        body.put_u64_le(xxh3_64(bytes));
        body.put_slice(bytes);
        body.freeze()
    }

    /// Verifies and decodes the bytes after the request header.
    pub fn decode(message: &Bytes) -> Result<SnapshotChunk, GroupRejection> {
        let number = |at: usize| message.get(at..at + 8)?.try_into().ok().map(u64::from_le_bytes);
        let (Some(id), Some(offset_bytes), Some(checksum)) = (number(0), number(8), number(16)) else {
            return Err(GroupRejection::Unreadable);
        };
        let bytes = message.slice(CHUNK_HEAD_BYTES..);
        if xxh3_64(&bytes) != checksum {
            return Err(GroupRejection::Damaged);
        }
        Ok(SnapshotChunk { id, offset_bytes, bytes })
    }
}

fn head(group: ShardId, kind: Kind, capacity_bytes: usize) -> BytesMut {
    let mut body = BytesMut::with_capacity(HEAD_BYTES + capacity_bytes);
    body.put_u8(VERSION);
    body.put_u16(group.0);
    body.put_u8(kind as u8);
    body
}

/// Encodes a request.
pub(crate) fn encode_request(group: ShardId, kind: Kind, message: &impl Serialize) -> Bytes {
    let mut body: Vec<u8> = head(group, kind, USUAL_BYTES).into();
    postcard::to_extend(message, &mut body).expect("Raft messages serialize with postcard");
    Bytes::from(body)
}

/// Splits a request into its group, kind and message.
pub fn parse(body: &Bytes) -> Result<(ShardId, Kind, Bytes), GroupRejection> {
    let head = body.get(..HEAD_BYTES).ok_or(GroupRejection::Unreadable)?;
    if head[0] != VERSION {
        return Err(GroupRejection::Version);
    }
    let kind = Kind::ALL.into_iter().find(|kind| *kind as u8 == head[3]).ok_or(GroupRejection::Version)?;
    Ok((ShardId(u16::from_be_bytes([head[1], head[2]])), kind, body.slice(HEAD_BYTES..)))
}

/// Decodes a message.
pub fn message<T: DeserializeOwned>(bytes: &[u8]) -> Result<T, GroupRejection> {
    postcard::from_bytes(bytes).map_err(|_| GroupRejection::Unreadable)
}

/// Encodes a successful response.
pub(crate) fn encode_response(value: &impl Serialize) -> Bytes {
    let mut body = vec![VERSION, 0];
    postcard::to_extend(value, &mut body).expect("Raft messages serialize with postcard");
    Bytes::from(body)
}

/// Encodes a rejection.
pub(crate) fn encode_rejection(rejection: GroupRejection) -> Bytes {
    Bytes::copy_from_slice(&[VERSION, rejection as u8])
}

/// Decodes a response.
pub(crate) fn parse_response<T: DeserializeOwned>(body: &[u8]) -> Result<T, GroupRejection> {
    match body {
        [VERSION, 0, value @ ..] => message(value),
        [VERSION, code, ..] => {
            Err(GroupRejection::ALL.into_iter().find(|rejection| *rejection as u8 == *code).unwrap_or(GroupRejection::Version))
        }
        [_, ..] => Err(GroupRejection::Version),
        [] => Err(GroupRejection::Unreadable),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn messages_round_trip() {
        let body = encode_request(ShardId(300), Kind::PreVote, &7u64);
        let (group, kind, rest) = parse(&body).unwrap();
        assert_eq!((group, kind, message::<u64>(&rest)), (ShardId(300), Kind::PreVote, Ok(7)));
        assert_eq!(parse_response::<u64>(&encode_response(&9u64)), Ok(9));
        assert_eq!(parse_response::<u64>(&encode_rejection(GroupRejection::Busy)), Err(GroupRejection::Busy));
    }

    #[test]
    fn wrong_version_and_truncation_are_rejected() {
        let body = encode_request(ShardId(1), Kind::Append, &7u64);
        let mut newer = body.to_vec();
        newer[0] = 2;
        assert_eq!(parse(&Bytes::from(newer)).err(), Some(GroupRejection::Version));
        assert_eq!(parse(&body.slice(..3)).err(), Some(GroupRejection::Unreadable));
        assert_eq!(parse_response::<u64>(&[9, 0, 7]), Err(GroupRejection::Version));
        assert_eq!(parse_response::<u64>(&[]), Err(GroupRejection::Unreadable));
    }

    #[test]
    fn corrupt_chunk_is_detected() {
        let body = SnapshotChunk::encode(ShardId(1), 5, 100, b"some bytes");
        let chunk = SnapshotChunk::decode(&parse(&body).unwrap().2).unwrap();
        assert_eq!((chunk.id, chunk.offset_bytes, &chunk.bytes[..]), (5, 100, &b"some bytes"[..]));
        for position in HEAD_BYTES + 16..body.len() {
            let mut corrupted = body.to_vec();
            corrupted[position] ^= 1;
            assert_eq!(
                SnapshotChunk::decode(&parse(&Bytes::from(corrupted)).unwrap().2).err(),
                Some(GroupRejection::Damaged),
                "byte {position}"
            );
        }
        assert_eq!(SnapshotChunk::decode(&body.slice(HEAD_BYTES..HEAD_BYTES + 9)).err(), Some(GroupRejection::Unreadable));
    }
}
