//! Sends a lagging replica its *backlog*: the entries that a quorum has committed without it.
//!
//! A backlog travels in chunks on the snapshot lane, where it uses only the bandwidth that live traffic leaves. An
//! append of uncommitted entries stays on the Raft lane, because a commit may be waiting for it.

use std::time::Duration;

use openraft::raft::AppendEntriesRequest;

use super::chunk_size::{CHUNK_DURATION, ChunkSize};
use crate::interfaces::peers::Lane;
use crate::shard::log::raft_log::entry_bytes;
use crate::shard::types::{LogId, TypeConfig};

/// A follower that is merely slower than the quorum gets this many committed bytes with its live traffic.
const LIVE_BYTES_MAX: u64 = 16 * 1024;
/// The duration of a chunk while the group cannot commit. The link's other transfers then see slow responses, and
/// shrink to their minimum.
const AWAITED_CHUNK_DURATION: Duration = CHUNK_DURATION.saturating_mul(3);

type Append = AppendEntriesRequest<TypeConfig>;

/// The size of a backlog. Of two sizes, the one with more purged entries is larger.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct BacklogSize {
    /// The missing entries that are no longer in the log. The replica probably needs a snapshot for them.
    pub purged_entries: u64,
    /// The size of the missing entries that are still in the log.
    pub bytes: u64,
}

/// The state of the appends to one replica.
#[derive(Default)]
pub(crate) struct Backlog {
    chunk: ChunkSize,
    /// The last entry of the previous append, if the replica accepted it.
    accepted: Option<LogId>,
}

impl Backlog {
    /// Chooses the lane of an append, and shortens a backlog to one chunk. openraft then sends the rest.
    pub fn prepare(&mut self, append: &mut Append, committed: Option<LogId>) -> Lane {
        let is_continued = self.accepted.take() == append.prev_log_id;
        if !is_continued {
            self.chunk = ChunkSize::default();
        }
        let backlog = append.entries.iter().take_while(|entry| Some(entry.log_id) <= committed);
        if backlog.map(entry_bytes).sum::<u64>() <= LIVE_BYTES_MAX {
            return Lane::Raft;
        }
        let mut bytes = 0;
        // While openraft searches for the end of the replica's log, further entries would probably be wasted.
        let fitting = append.entries.iter().take_while(|entry| {
            bytes += entry_bytes(entry);
            is_continued && bytes <= self.chunk.bytes
        });
        append.entries.truncate(fitting.count().max(1));
        Lane::Snapshot
    }

    /// Records that the replica has accepted an append. `is_awaited` is true if the group could not commit meanwhile.
    pub fn record_accepted(&mut self, append: &Append, lane: Lane, took: Duration, is_awaited: bool) {
        self.accepted = append.last_log_id();
        if lane == Lane::Snapshot {
            let target = if is_awaited { AWAITED_CHUNK_DURATION } else { CHUNK_DURATION };
            self.chunk.record(append.entries.iter().map(entry_bytes).sum(), took, target);
        }
    }
}
