//! Reads ahead in the outcome logs of all shards, so that they can be merged by time.
//!
//! A shard's reads grow with the number of outcomes that were taken from it. The cost therefore follows the page,
//! however unevenly the shards contribute to it.

use std::collections::VecDeque;

use futures_util::future::try_join_all;

use crate::interfaces::{Read, ReadError};
use crate::ledger::model::ids::ShardId;
use crate::ledger::outcomes::outcome::{CursorExpired, Outcome};
use crate::protocol::api::cursor::Cursor;

/// Maximum outcomes per shard read. Equals the segment size.
pub(super) const CHUNK: usize = 1_024;

pub(super) enum BufferError {
    Read(ReadError),
    Expired,
}

/// One buffer per shard. Invariant: a buffer is empty only if its shard has no further outcome.
pub(super) struct Buffers(Vec<ShardBuffer>);

impl Buffers {
    /// Reads up to `first_read` outcomes after each position.
    pub async fn open(read: &dyn Read, positions: &[u64], end: Option<&Cursor>, first_read: usize) -> Result<Buffers, BufferError> {
        let buffer = |(shard, position): (u16, &u64)| ShardBuffer {
            shard: ShardId(shard),
            fetched: *position,
            end: end.map_or(u64::MAX, |end| end.positions()[usize::from(shard)]),
            first_read,
            taken: 0,
            waiting: VecDeque::new(),
        };
        let mut buffers = Buffers((0..).zip(positions).map(buffer).collect());
        buffers.refill(read).await?;
        Ok(buffers)
    }

    /// Takes the oldest outcome, with its shard and sequence number.
    pub(crate) async fn pop_oldest(&mut self, read: &dyn Read) -> Result<Option<(ShardId, u64, Outcome)>, BufferError> {
        let filled = self.0.iter_mut().filter_map(|buffer| Some((buffer.waiting.front()?.1.at, buffer)));
        let Some((_, buffer)) = filled.min_by_key(|(at, _)| *at) else { return Ok(None) };
        let oldest = buffer.waiting.pop_front().map(|(sequence, outcome)| (buffer.shard, sequence, outcome));
        buffer.taken += 1;
        if buffer.waiting.is_empty() && buffer.is_low() {
            self.refill(read).await?;
        }
        Ok(oldest)
    }

    pub fn iter(&self) -> impl Iterator<Item = &Outcome> {
        self.0.iter().flat_map(|buffer| &buffer.waiting).map(|(_, outcome)| outcome)
    }

    /// Refills all low buffers together, because each would soon cost its own round trip.
    async fn refill(&mut self, read: &dyn Read) -> Result<(), BufferError> {
        try_join_all(self.0.iter_mut().filter(|buffer| buffer.is_low()).map(|buffer| buffer.refill(read))).await.map(drop)
    }
}

struct ShardBuffer {
    shard: ShardId,
    /// The sequence number of the last outcome fetched.
    fetched: u64,
    /// The last sequence number to fetch.
    end: u64,
    first_read: usize,
    taken: usize,
    waiting: VecDeque<(u64, Outcome)>,
}

impl ShardBuffer {
    fn capacity(&self) -> usize {
        self.first_read.max(self.taken).min(CHUNK)
    }

    /// A whole segment is read only when it is needed.
    fn is_low(&self) -> bool {
        self.fetched < self.end && self.waiting.len() <= if self.capacity() < CHUNK { self.capacity() / 2 } else { 0 }
    }

    async fn refill(&mut self, read: &dyn Read) -> Result<(), BufferError> {
        let count = match self.capacity() {
            // Align large reads with segments, so that none is decoded twice.
            CHUNK => CHUNK - (self.fetched % CHUNK as u64) as usize,
            capacity => capacity - self.waiting.len(),
        };
        let count = usize::try_from(self.end - self.fetched).map_or(count, |left| left.min(count));
        let outcomes = read.outcomes(self.shard, self.fetched, count).await.map_err(BufferError::Read)?;
        let outcomes = outcomes.map_err(|CursorExpired { .. }| BufferError::Expired)?;
        self.fetched = outcomes.last().map_or(self.fetched, |(sequence, _)| *sequence);
        if outcomes.len() < count {
            self.end = self.fetched;
        }
        self.waiting.extend(outcomes);
        Ok(())
    }
}
