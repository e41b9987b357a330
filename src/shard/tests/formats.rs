//! The released bytes of every Raft message, and of every stored value that contains an openraft type.
//!
//! Other nodes and existing data directories depend on these bytes. If a test fails after an openraft upgrade, add a
//! conversion and keep the expected bytes.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use bytes::Bytes;
use openraft::EntryPayload;
use openraft::raft::{AppendEntriesRequest, AppendError, AppendResult, VoteRequest, VoteResponse};
use openraft::raft::{TransferLeaderError, TransferLeaderRequest, TransferLeaderResponse};
use serde::Serialize;
use serde::de::DeserializeOwned;

use super::support::publish;
use crate::ledger::model::ids::ShardId;
use crate::ledger::model::time::LedgerTime;
use crate::shard::log::record::{self, HEAD_BYTES};
use crate::shard::replication::rejoin_guard::LeftAt;
use crate::shard::replication::wire::{self, GroupRejection, Kind};
use crate::shard::replication::wire::{SnapshotBegin, SnapshotChunk, SnapshotEnd, WireAppendResponse, WireVoteRequest};
use crate::shard::snapshot::format::Header;
use crate::shard::types::{Batch, CommittedLeader, Data, Entry, LogId, Membership, Node, SnapshotMeta, TypeConfig, Vote};

const SHARD: ShardId = ShardId(3);

/// The encodings of `leader()`, `candidate()`, `entries()` and `meta()`.
const LEADER: &str = "02 0101 01";
const CANDIDATE: &str = "03 0102 00";
const ENTRIES: [&str; 4] = ["0204 02 01 020102 02 01026e31 02026e32", "0205 00", "0206 01 00 09 00", "0207 01 01 026869"];
const META: &str = "010209 010204 01 020102 02 01026e31 02026e32 00";

fn id(index: u64) -> LogId {
    LogId::new(CommittedLeader::new(2), index)
}

fn leader() -> Vote {
    Vote::new_committed(2, 1)
}

fn candidate() -> Vote {
    Vote::new(3, 2)
}

fn members() -> openraft::Membership<u64, Node> {
    let nodes = BTreeMap::from([1, 2].map(|node: u64| (node, Node { name: format!("n{node}") })));
    openraft::Membership::new(vec![BTreeSet::from([1, 2])], nodes).unwrap()
}

/// One entry of each kind.
fn entries() -> Vec<Entry> {
    let batch = Batch { at: LedgerTime(9), commands: Arc::default() };
    vec![
        Entry { log_id: id(4), payload: EntryPayload::Membership(members()) },
        Entry { log_id: id(5), payload: EntryPayload::Blank },
        Entry { log_id: id(6), payload: EntryPayload::Normal(Data::Commands(batch)) },
        Entry { log_id: id(7), payload: EntryPayload::Normal(Data::Opaque(Bytes::from_static(b"hi"))) },
    ]
}

fn meta() -> SnapshotMeta {
    SnapshotMeta { last_log_id: Some(id(9)), last_membership: Membership::new(Some(id(4)), members()) }
}

#[track_caller]
fn assert_bytes(bytes: &[u8], expected_hex: &str) {
    let hex: Vec<String> = bytes.iter().map(|byte| format!("{byte:02x}")).collect();
    assert_eq!(hex.concat(), expected_hex.replace(' ', ""));
}

/// Checks the bytes after the version and group, and returns the decoded message.
#[track_caller]
fn check_request<T: Serialize + DeserializeOwned>(kind: Kind, message: &T, expected_hex: &str) -> T {
    let body = wire::encode_request(SHARD, kind, message);
    assert_bytes(&body, &format!("01 0003 {expected_hex}"));
    let decoded: T = wire::message(&wire::parse(&body).unwrap().2).unwrap();
    assert_eq!(wire::encode_request(SHARD, kind, &decoded), body);
    decoded
}

/// Checks the bytes after the version and status, and returns the decoded value.
#[track_caller]
fn check_response<T: Serialize + DeserializeOwned>(value: &T, expected_hex: &str) -> T {
    let body = wire::encode_response(value);
    assert_bytes(&body, &format!("01 00 {expected_hex}"));
    let decoded: T = wire::parse_response(&body).unwrap();
    assert_eq!(wire::encode_response(&decoded), body);
    decoded
}

/// Checks the bytes after the record header.
#[track_caller]
fn check_record<T: Serialize + DeserializeOwned>(value: &T, expected_hex: &str) {
    let stored = record::encode(b"key", value);
    assert_bytes(&stored[HEAD_BYTES..], expected_hex);
    assert_eq!(record::encode(b"key", &record::decode::<T>(b"key", &stored).unwrap()), stored);
}

#[test]
fn append_messages_keep_their_bytes() {
    let request =
        AppendEntriesRequest::<TypeConfig> { vote: leader(), prev_log_id: Some(id(3)), entries: entries(), leader_commit: Some(id(2)) };
    check_request(Kind::Append, &request, &format!("01 {LEADER} 010203 04 {} 010202", ENTRIES.concat()));
    let results: [(AppendResult<TypeConfig>, &str); 3] = [
        (Ok(Some(id(7))), "00"),
        (Err(AppendError::Conflict { log_id: id(3), hint: None }), "02"),
        (Err(AppendError::HigherVote(candidate())), &format!("03 {CANDIDATE}")),
    ];
    for (result, hex) in results {
        assert_eq!(check_response(&WireAppendResponse::from(result.clone()), hex).into_result(&request), Ok(result));
    }
    let partial = check_response(&WireAppendResponse::PartialSuccess(Some(id(6))), "01 010206");
    assert_eq!(partial.into_result(&request), Ok(Ok(Some(id(6)))));
    let from_the_start = AppendEntriesRequest { prev_log_id: None, ..request };
    assert_eq!(WireAppendResponse::Conflict.into_result(&from_the_start), Err(GroupRejection::Unreadable));
}

#[test]
fn entry_with_shared_payloads_has_the_record_version_of_0_8_0() {
    let commands = vec![publish("ann", "tour"), publish("bob", "tour")];
    let data = Data::of(Batch { at: LedgerTime(9), commands: Arc::new(commands.clone()) });
    assert!(matches!(data, Data::SharedPayloads(..)));
    let stored = record::encode_entry(b"key", &Entry { log_id: id(6), payload: EntryPayload::Normal(data) });
    assert_eq!(stored[0], 14);
    let EntryPayload::Normal(decoded) = record::decode::<Entry>(b"key", &stored).unwrap().payload else { panic!("no commands") };
    assert_eq!(decoded.into_commands().unwrap(), (LedgerTime(9), commands));
}

#[test]
fn vote_messages_keep_their_bytes() {
    for (kind, leadership_transfer_from, hex) in [
        (Kind::Vote, None, format!("02 {CANDIDATE} 010206 00")),
        (Kind::Vote, Some(leader()), format!("02 {CANDIDATE} 010206 01")),
        (Kind::PreVote, None, format!("03 {CANDIDATE} 010206 00")),
    ] {
        let request = VoteRequest::<TypeConfig> { vote: candidate(), last_log_id: Some(id(6)), leadership_transfer_from };
        let decoded = check_request(kind, &WireVoteRequest::from(request.clone()), &hex);
        assert_eq!(decoded.into_request(leadership_transfer_from), request);
    }
    check_response(&VoteResponse::<TypeConfig>::new(candidate(), Some(id(6)), true), &format!("{CANDIDATE} 01 010206"));
    check_response(&VoteResponse::<TypeConfig>::new(leader(), None, false), &format!("{LEADER} 00 00"));
}

#[test]
fn transfer_messages_keep_their_bytes() {
    let request = TransferLeaderRequest::<TypeConfig>::new(leader(), 2, Some(id(6)));
    check_request(Kind::TransferLeader, &request, &format!("04 {LEADER} 02 010206"));
    let responses: [(TransferLeaderResponse<TypeConfig>, &str); 3] = [
        (Ok(()), "00"),
        (Err(TransferLeaderError::VoteChanged { expected: leader(), actual: candidate() }), &format!("01 00 {LEADER} {CANDIDATE}")),
        (Err(TransferLeaderError::LogNotFlushed { expected: Some(id(6)), actual: None }), "01 01 010206 00"),
    ];
    for (response, hex) in responses {
        assert_eq!(check_response(&response, hex), response);
    }
}

#[test]
fn snapshot_messages_keep_their_bytes() {
    let begin = SnapshotBegin { id: 5, vote: leader(), meta: meta(), length_bytes: 1_000 };
    check_request(Kind::SnapshotBegin, &begin, &format!("05 05 {LEADER} {META} e807"));
    assert_bytes(
        &SnapshotChunk::encode(SHARD, 5, 100, b"some bytes"),
        "01 0003 06 0500000000000000 6400000000000000 247644b0f97cc945 736f6d65206279746573",
    );
    check_request(Kind::SnapshotEnd, &SnapshotEnd { id: 5 }, "07 05");
    check_request(Kind::SnapshotAbort, &SnapshotEnd { id: 5 }, "08 05");
    // The response to the end is the receiver's vote. The other responses are empty.
    check_response(&leader(), LEADER);
    check_response(&(), "");
}

#[test]
fn rejections_keep_their_bytes() {
    use GroupRejection::{Busy, Damaged, NoGroup, Stopped, Unreadable, Version};
    let bodies = [Version, Unreadable, NoGroup, Stopped, Busy, Damaged].map(|rejection| wire::encode_rejection(rejection).to_vec());
    assert_bytes(&bodies.concat(), "0101 0102 0103 0104 0105 0106");
}

#[test]
fn stored_values_keep_their_bytes() {
    for (entry, hex) in entries().iter().zip(ENTRIES) {
        check_record(entry, hex);
    }
    check_record(&leader(), LEADER);
    check_record(&id(6), "0206");
    // Snapshots and backups encode their header like the value of a record.
    check_record(&Header { shard: SHARD, meta: meta() }, &format!("03 {META}"));
    // The rejoin guard's checksum covers this text.
    let left_at = serde_json::to_string(&LeftAt { index: 7, held: Some(id(6)) }).unwrap();
    assert_eq!(left_at, r#"{"index":7,"held":{"leader_id":2,"index":6}}"#);
}
