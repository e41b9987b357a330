//! Fuzz checks for Raft messages, log records, snapshots and backups. Decoding must never panic, and every decoded
//! value must survive a round trip.

use std::io::Cursor;
use std::path::Path;
use std::sync::Arc;

use bytes::Bytes;
use openraft::raft::{AppendEntriesRequest, TransferLeaderRequest, VoteResponse};
use serde::Serialize;
use serde::de::DeserializeOwned;
use tokio::sync::watch;

use super::backup::file::{BackupReader, Writer};
use super::error::ShardError;
use super::log::record::{self, HEAD_BYTES};
use super::log::recovery::{MarkKind, Records, Recovery, entry_key, is_behind};
use super::log::store::Loaded;
use super::log::tail::Lookup;
use super::replication::wire::{self, Kind, SnapshotBegin, SnapshotChunk, SnapshotEnd, WireAppendResponse, WireVoteRequest};
use super::snapshot::format::{self, Header, ReadError};
use super::state::content::{Content, DetachedState};
use super::state::ledger_cell::LedgerCell;
use super::types::{Entry, SnapshotMeta, TypeConfig, Vote};
use crate::ledger::Ledger;
use crate::ledger::model::ids::ShardId;
use crate::ledger::storage::snapshot::Restore;

/// Checks a request between replicas, or a response if the first byte is 255.
pub fn raft_message(data: &[u8]) {
    if let Some((255, response)) = data.split_first() {
        check_response::<WireAppendResponse>(response);
        check_response::<VoteResponse<TypeConfig>>(response);
        check_response::<Vote>(response);
        return;
    }
    let Ok((group, kind, message)) = wire::parse(&Bytes::copy_from_slice(data)) else { return };
    match kind {
        Kind::Append => check_request::<AppendEntriesRequest<TypeConfig>>(group, kind, &message),
        Kind::Vote | Kind::PreVote => check_request::<WireVoteRequest>(group, kind, &message),
        Kind::TransferLeader => check_request::<TransferLeaderRequest<TypeConfig>>(group, kind, &message),
        Kind::CopyRequest => check_request::<wire::CopyRequest>(group, kind, &message),
        Kind::SnapshotBegin | Kind::CopyBegin => check_request::<SnapshotBegin>(group, kind, &message),
        Kind::SnapshotEnd | Kind::SnapshotAbort => check_request::<SnapshotEnd>(group, kind, &message),
        Kind::SnapshotChunk => {
            if let Ok(chunk) = SnapshotChunk::decode(&message) {
                assert_eq!(SnapshotChunk::encode(group, chunk.id, chunk.offset_bytes, &chunk.bytes), data);
            }
        }
    }
}

fn check_request<T: Serialize + DeserializeOwned>(group: ShardId, kind: Kind, message: &[u8]) {
    let Ok(value) = wire::message::<T>(message) else { return };
    let body = wire::encode_request(group, kind, &value);
    let (group_again, kind_again, message) = wire::parse(&body).expect("an encoded request parses");
    assert_eq!((group_again, kind_again), (group, kind));
    let second: T = wire::message(&message).expect("an encoded request decodes");
    assert_eq!(wire::encode_request(group, kind, &second), body);
}

fn check_response<T: Serialize + DeserializeOwned>(response: &[u8]) {
    let Ok(value) = wire::parse_response::<T>(response) else { return };
    let body = wire::encode_response(&value);
    let second: T = wire::parse_response(&body).expect("an encoded response decodes");
    assert_eq!(wire::encode_response(&second), body);
}

/// The input of `log_record` is a sequence of records, each with a kind byte, a two-byte length and a body. This bit in
/// the kind byte gives the record a valid checksum, which random input would almost never have.
const IS_SEALED: u8 = 0x80;
const SHARD: ShardId = ShardId(3);

/// Checks that recovery either builds a consistent log from the records, or reports which record is damaged.
pub fn log_record(data: &[u8]) {
    let records = OnDisk::of(data);
    let recovery = Recovery { path: Path::new("log") };
    let keep_bytes = u64::from(data.first().copied().unwrap_or_default()) * 16;
    match recovery.load(SHARD, &records, keep_bytes) {
        Ok(loaded) => check_log(loaded, &records, keep_bytes),
        Err(error) => {
            assert!(matches!(error, ShardError::LogDamaged { .. } | ShardError::OtherVersion { .. }), "{error}");
            assert!(error.to_string().contains("hint: "), "{error}");
        }
    }
}

fn check_log(loaded: Loaded, records: &OnDisk, keep_bytes: u64) {
    let Loaded { mut tail, leftover } = loaded;
    assert!(tail.last() >= tail.purged() && tail.last() >= tail.committed());
    assert!(!is_behind(tail.vote(), tail.last()));
    assert!(leftover.start <= leftover.end && leftover.end <= tail.next_index());
    let kept = tail.kept();
    let count = records.entries.iter().filter(|(index, _)| *index >= leftover.end).count();
    assert_eq!(kept.end - kept.start, count as u64, "no entry may be lost");
    match tail.find(kept.clone(), u64::MAX) {
        Lookup::InMemory(entries) => {
            assert!(entries.iter().map(|entry| entry.log_id.index).eq(kept.clone()));
            entries.iter().for_each(check_entry);
        }
        Lookup::OnDisk(range) => assert!(range.start == kept.start && range.end <= kept.end),
    }
    if let Some(last) = tail.last() {
        tail.synced(last.index, keep_bytes / 2);
        tail.truncate(tail.committed().max(tail.purged()));
        tail.purge(last);
        assert_eq!((tail.last(), tail.kept()), (Some(last), last.index + 1..last.index + 1));
    }
}

fn check_entry(entry: &Entry) {
    let key = entry_key(SHARD, entry.log_id.index);
    let record = record::encode(&key, entry);
    assert_eq!(record::decode::<Entry>(&key, &record).as_ref(), Ok(entry));
}

struct OnDisk {
    marks: [Option<Vec<u8>>; 3],
    /// Sorted by index.
    entries: Vec<(u64, Vec<u8>)>,
}

impl OnDisk {
    fn of(mut data: &[u8]) -> OnDisk {
        let mut found = OnDisk { marks: [None, None, None], entries: Vec::new() };
        let mut next = 0;
        while let Some(([kind, low, high], rest)) = data.split_first_chunk::<3>() {
            let length = usize::from(u16::from_le_bytes([*low, *high]));
            let (bytes, rest) = rest.split_at(length.min(rest.len()));
            data = rest;
            let record = |key: &[u8]| match kind & IS_SEALED {
                0 => bytes.to_vec(),
                _ => {
                    let mut record = [&[0; HEAD_BYTES], bytes].concat();
                    record::seal(record::VERSION, key, &mut record);
                    record
                }
            };
            match kind & 7 {
                slot @ 0..=2 => {
                    let kind = [MarkKind::Vote, MarkKind::Committed, MarkKind::Purged][usize::from(slot)];
                    found.marks[usize::from(slot)] = Some(record(&kind.key(SHARD)));
                }
                // The index of the first entry.
                3 => next = bytes.first_chunk().map_or(next, |index| u64::from_le_bytes(*index).max(next)),
                _ => {
                    found.entries.push((next, record(&entry_key(SHARD, next))));
                    // Kind 7 skips an index, which creates a gap.
                    next = next.saturating_add(if kind & 7 == 7 { 2 } else { 1 });
                }
            }
        }
        found.entries.dedup_by_key(|(index, _)| *index);
        found
    }
}

impl Records for OnDisk {
    type Bytes = Vec<u8>;

    fn mark(&self, kind: MarkKind, _: ShardId) -> Result<Option<Vec<u8>>, ShardError> {
        Ok(self.marks[kind as usize].clone())
    }

    fn first_index(&self, _: ShardId) -> Result<Option<u64>, ShardError> {
        Ok(self.entries.first().map(|(index, _)| *index))
    }

    fn entries(&self, shard: ShardId, first: u64) -> impl Iterator<Item = Result<(Vec<u8>, Vec<u8>), ShardError>> {
        let rest = self.entries.iter().filter(move |(index, _)| *index >= first);
        rest.map(move |(index, record)| Ok((entry_key(shard, *index).to_vec(), record.clone())))
    }
}

/// Checks a snapshot file. If the first byte is 1, checks ledger chunks with two-byte lengths instead, because random
/// chunks in a file would never pass their checksums.
pub fn snapshot(data: &[u8]) {
    if let Some((1, chunks)) = data.split_first() {
        return ledger_chunks(chunks);
    }
    let verified = format::verify(&mut &*data, SHARD);
    match format::read(&mut &*data, SHARD, empty().rebuild()) {
        Ok((meta, DetachedState::Ledger(ledger))) => {
            assert_eq!(verified.expect("a readable snapshot passes verification"), meta);
            check_ledger(&ledger, &meta);
        }
        Ok((_, DetachedState::Opaque(_))) => panic!("expected a ledger"),
        Err(error) => assert!(!error.to_string().is_empty()),
    }
}

fn empty() -> LedgerCell {
    LedgerCell::new(Arc::new(watch::channel(0).0))
}

fn ledger_chunks(mut data: &[u8]) {
    let mut restore = Restore::default();
    while let Some((length, rest)) = data.split_first_chunk::<2>() {
        let (chunk, rest) = rest.split_at(usize::from(u16::from_le_bytes(*length)).min(rest.len()));
        if restore.push(chunk).is_err() {
            return;
        }
        data = rest;
    }
    if let Ok(ledger) = restore.finish() {
        check_ledger(&ledger, &SnapshotMeta::default());
    }
}

fn check_ledger(ledger: &Ledger, meta: &SnapshotMeta) {
    let mut file = Vec::new();
    let header = Header { shard: SHARD, meta: meta.clone() };
    let length = format::write(&mut file, &header, ledger.view().chunks()).expect("writing to memory succeeds");
    assert_eq!(length, file.len() as u64);
    let (meta_again, state) = format::read(&mut &file[..], SHARD, empty().rebuild()).expect("a written snapshot can be read");
    let DetachedState::Ledger(second) = state else { panic!("expected a ledger") };
    assert_eq!(meta_again, *meta);
    assert!(second.view().chunks().eq(ledger.view().chunks()), "the same ledger gives the same bytes");
    assert_eq!(second.counts(), ledger.counts());
    assert!(matches!(format::verify(&mut &file[..], ShardId(4)), Err(ReadError::OtherShard(_))));
}

/// Checks a backup file.
pub fn backup(data: &[u8]) {
    let Ok((mut reader, header)) = BackupReader::begin(Cursor::new(data)) else { return };
    let mut shards = Vec::new();
    for _ in 0..header.shards {
        let mut bytes = Vec::new();
        if let Err(error) = std::io::Read::read_to_end(&mut reader.shard(), &mut bytes) {
            assert!(!error.to_string().is_empty());
            return;
        }
        assert!(bytes.len() <= data.len());
        shards.push(bytes);
    }
    if reader.end().is_ok() {
        let mut writer = Writer::begin(Vec::new(), &header).expect("writing to memory succeeds");
        for shard in &shards {
            writer.piece(shard).and_then(|()| writer.end_shard()).expect("writing to memory succeeds");
        }
        let file = writer.finish().expect("writing to memory succeeds");
        let (mut reader, again) = BackupReader::begin(Cursor::new(&file[..])).expect("a written backup can be read");
        assert_eq!(again, header);
        for shard in shards {
            let mut bytes = Vec::new();
            std::io::Read::read_to_end(&mut reader.shard(), &mut bytes).expect("a written backup can be read");
            assert_eq!(bytes, shard);
        }
        reader.end().expect("a written backup can be read");
    }
}

#[cfg(test)]
#[path = "shard_tests.rs"]
mod tests;
