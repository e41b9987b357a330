//! Reads the outcome logs of all shards from a cursor and merges them by time, one page at a time.
//!
//! Each user is on one shard, so order is preserved per user. Order across shards depends on the leaders' clocks.

use std::sync::Arc;
use std::time::Duration;

use futures_util::future::{join_all, try_join_all};

use super::buffers::{BufferError, Buffers, CHUNK};
use super::filter::Filter;
use crate::interfaces::{Read, ReadError};
use crate::ledger::model::ids::{ReaderName, ShardId};
use crate::ledger::model::view::FeedState;
use crate::ledger::outcomes::outcome::{CursorExpired, Outcome};
use crate::protocol::api::cursor::Cursor;

/// Delay between a notification and the next read. Outcomes arrive in bursts, and each read queries every shard.
pub(crate) const READ_DELAY: Duration = Duration::from_millis(20);
/// A smaller read would cost about as much.
const FIRST_READ_MIN: usize = 8;
/// At the end of the feed, a read returns only the few new outcomes, so a higher limit wastes little.
const LIVE_READ_MIN: usize = 128;
/// Maximum outcomes scanned for one page.
const SCANNED_MAX: usize = 100_000;
/// Maximum attempts for a feed without a cursor when the oldest outcomes are dropped during a read.
const ATTEMPTS_MAX: u32 = 5;

/// A read position in the outcome feed.
pub struct Feed {
    read: Arc<dyn Read>,
    /// The sequence number after which reading resumes, per shard.
    positions: Vec<u64>,
    /// The shard of the last outcome read, which is included in the cursor.
    last: ShardId,
    /// Whether the feed was opened without a cursor and has read nothing, so it may skip dropped outcomes.
    is_fresh: bool,
    /// The position at which reading stops, if any.
    end: Option<Cursor>,
    /// The number of outcomes per shard with which [`Feed::scan`] starts.
    first_read: usize,
}

/// Outcomes in order, each with the cursor that follows it.
#[derive(Debug, Default)]
pub struct Page {
    pub outcomes: Vec<(Cursor, Outcome)>,
    /// Whether more outcomes may be available immediately.
    pub has_more: bool,
}

/// An error from reading the feed.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum FeedError {
    /// No leader or no quorum. Safe to retry.
    #[error(transparent)]
    Read(#[from] ReadError),
    #[error(transparent)]
    Expired(Box<Expired>),
}

/// Outcomes after a cursor are no longer retained.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("outcomes after this cursor are no longer retained; hint: resume from `oldest`, or omit `after`")]
pub struct Expired {
    /// The cursor to resume from.
    pub oldest: Cursor,
    /// Number of outcomes lost. `None` if the cursor is from another cluster or a replaced log, as after a restore.
    pub gone: Option<u64>,
}

/// Returns the state of each shard's outcome log, in shard order.
///
/// # Errors
/// [`ReadError`].
pub(crate) async fn states(read: &dyn Read) -> Result<Vec<FeedState>, ReadError> {
    try_join_all((0..read.shard_count()).map(|shard| read.feed_state(ShardId(shard)))).await
}

impl Feed {
    /// Opens the feed after a cursor.
    ///
    /// # Errors
    /// [`FeedError`]. A cursor from another cluster is reported as expired.
    pub async fn after(read: Arc<dyn Read>, cursor: &Cursor) -> Result<Feed, FeedError> {
        if cursor.positions().len() != usize::from(read.shard_count()) {
            return Err(expired(read.as_ref(), cursor.positions()).await?);
        }
        let mut positions = cursor.positions().to_vec();
        let mut known = are_known(read.as_ref(), &positions).await?;
        // Position 0 is the start of a shard created under rule version 1, and rule version 6 renumbers such a shard
        // while it is empty. Any cluster could have issued a 0, so another position must show that the cursor belongs
        // to this cluster.
        let has_unknown_start = positions.iter().zip(&known).any(|(position, is_known)| *position == 0 && !is_known);
        let is_of_this_cluster = positions.iter().zip(&known).any(|(position, is_known)| *position > 0 && *is_known);
        if has_unknown_start && is_of_this_cluster {
            for (position, state) in positions.iter_mut().zip(states(read.as_ref()).await?).filter(|(position, _)| **position == 0) {
                *position = state.last.saturating_sub(state.ever);
            }
            known = are_known(read.as_ref(), &positions).await?;
        }
        if known.contains(&false) {
            return Err(expired(read.as_ref(), &positions).await?);
        }
        Ok(Feed { positions, last: cursor.shard(), is_fresh: false, end: None, first_read: FIRST_READ_MIN, read })
    }

    /// Opens the feed at the oldest retained outcomes.
    ///
    /// # Errors
    /// [`ReadError`].
    pub async fn oldest(read: Arc<dyn Read>) -> Result<Feed, ReadError> {
        let positions = try_join_all((0..read.shard_count()).map(|shard| read.outcomes_before_oldest(ShardId(shard)))).await?;
        Ok(Feed { read, positions, last: ShardId(0), is_fresh: true, end: None, first_read: FIRST_READ_MIN })
    }

    /// Opens the feed after the newest outcomes.
    ///
    /// # Errors
    /// [`ReadError`].
    pub async fn newest(read: Arc<dyn Read>) -> Result<Feed, ReadError> {
        let positions = states(read.as_ref()).await?.iter().map(|state| state.last).collect();
        Ok(Feed { read, positions, last: ShardId(0), is_fresh: false, end: None, first_read: FIRST_READ_MIN })
    }

    /// Opens the feed at a reader's stored position, or at the oldest retained outcomes if it has none.
    ///
    /// # Errors
    /// [`FeedError`].
    pub(crate) async fn of_reader(read: Arc<dyn Read>, name: &ReaderName) -> Result<Feed, FeedError> {
        let states = states(read.as_ref()).await?;
        let position_of = |state: &FeedState| state.reader(name).map_or(state.before_oldest, |reader| reader.after);
        let positions: Vec<u64> = states.iter().map(position_of).collect();
        if states.iter().zip(&positions).any(|(state, position)| *position < state.before_oldest) {
            return Err(expired(read.as_ref(), &positions).await?);
        }
        let is_fresh = states.iter().all(|state| state.reader(name).is_none());
        Ok(Feed { read, positions, last: ShardId(0), is_fresh, end: None, first_read: FIRST_READ_MIN })
    }

    /// Returns the cursor to resume from.
    #[must_use]
    pub fn cursor(&self) -> Cursor {
        Cursor::new(self.last, self.positions.clone())
    }

    /// Rewinds to a cursor from a page that this feed returned.
    pub(crate) fn go_back_to(&mut self, cursor: &Cursor) {
        (self.last, self.positions) = (cursor.shard(), cursor.positions().to_vec());
    }

    /// Stops reading at `end`, which must be a cursor from this cluster.
    pub(crate) fn end_at(&mut self, end: Cursor) {
        self.end = Some(end);
    }

    /// Returns whether the feed has reached the cursor set by [`Feed::end_at`].
    #[must_use]
    pub fn has_ended(&self) -> bool {
        self.end.as_ref().is_some_and(|end| self.positions.iter().zip(end.positions()).all(|(position, end)| position >= end))
    }

    /// Returns up to `limit` matching outcomes. If the scan limit is reached, the page may be empty although more
    /// outcomes follow.
    ///
    /// # Errors
    /// [`FeedError`]. The position does not change.
    pub async fn page(&mut self, limit: usize, filter: &Filter) -> Result<Page, FeedError> {
        for _ in 1..ATTEMPTS_MAX {
            match self.merge(limit, filter).await {
                Err(FeedError::Expired(_)) if self.is_fresh => {
                    *self = Feed { end: self.end.clone(), ..Feed::oldest(Arc::clone(&self.read)).await? };
                }
                page => return page,
            }
        }
        self.merge(limit, filter).await
    }

    async fn merge(&mut self, limit: usize, filter: &Filter) -> Result<Page, FeedError> {
        self.scan_with(if filter.takes_all() { limit } else { CHUNK }).await?.into_page(limit, filter).await
    }

    /// Starts a scan whose reads are sized by the previous page. This suits a reader that takes many short pages.
    pub(crate) async fn scan(&mut self) -> Result<Scan<'_>, FeedError> {
        self.scan_with(self.first_read).await
    }

    async fn scan_with(&mut self, first_read: usize) -> Result<Scan<'_>, FeedError> {
        let buffers = Buffers::open(self.read.as_ref(), &self.positions, self.end.as_ref(), first_read).await;
        let buffers = self.map_buffer_error(buffers).await?;
        Ok(Scan { buffers, positions: self.positions.clone(), last: self.last, scanned: 0, feed: self })
    }

    /// Converts a buffer error to a [`FeedError`], counting the lost outcomes if the cursor expired.
    async fn map_buffer_error<T>(&self, read: Result<T, BufferError>) -> Result<T, FeedError> {
        match read {
            Ok(read) => Ok(read),
            Err(BufferError::Read(error)) => Err(error.into()),
            Err(BufferError::Expired) => Err(expired(self.read.as_ref(), &self.positions).await?),
        }
    }
}

/// The reading of one page. The feed moves only when the scan is finished. Unused outcomes are then dropped, because an
/// erasure could not reach them.
pub(crate) struct Scan<'a> {
    feed: &'a mut Feed,
    buffers: Buffers,
    positions: Vec<u64>,
    last: ShardId,
    scanned: usize,
}

impl Scan<'_> {
    /// Returns the next matching outcome, or `None` at the end of the feed or the scan limit.
    pub async fn next(&mut self, filter: &Filter) -> Result<Option<(Cursor, Outcome)>, FeedError> {
        while self.scanned < SCANNED_MAX {
            let oldest = self.buffers.pop_oldest(self.feed.read.as_ref()).await;
            let Some((shard, sequence, outcome)) = self.feed.map_buffer_error(oldest).await? else { break };
            self.positions[usize::from(shard.0)] = sequence;
            self.last = shard;
            self.scanned += 1;
            if filter.takes(&outcome) {
                return Ok(Some((Cursor::new(shard, self.positions.clone()), outcome)));
            }
        }
        Ok(None)
    }

    /// Iterates over the outcomes that have been read ahead.
    pub(crate) fn upcoming(&self) -> impl Iterator<Item = &Outcome> {
        self.buffers.iter()
    }

    /// Finishes the scan with up to `limit` matching outcomes.
    pub(crate) async fn into_page(mut self, limit: usize, filter: &Filter) -> Result<Page, FeedError> {
        let mut outcomes = Vec::new();
        while outcomes.len() < limit
            && let Some(next) = self.next(filter).await?
        {
            outcomes.push(next);
        }
        Ok(self.finish(outcomes))
    }

    /// Moves the feed past everything that was scanned.
    pub fn finish(self, outcomes: Vec<(Cursor, Outcome)>) -> Page {
        let has_more = self.buffers.iter().next().is_some();
        // Twice a shard's average share usually avoids a second read.
        self.feed.first_read = (2 * self.scanned / self.positions.len()).max(if has_more { FIRST_READ_MIN } else { LIVE_READ_MIN });
        self.feed.positions = self.positions;
        self.feed.last = self.last;
        self.feed.is_fresh &= self.scanned == 0;
        Page { outcomes, has_more }
    }
}

async fn expired(read: &dyn Read, positions: &[u64]) -> Result<FeedError, ReadError> {
    let states = states(read).await?;
    let gone = states.iter().zip(positions).map(|(state, position)| {
        let gone = state.before_oldest.saturating_sub(*position);
        (gone <= state.ever && *position <= state.last).then_some(gone)
    });
    // A cluster with another number of shards has other logs.
    let gone: Option<u64> = if positions.len() == states.len() { gone.sum() } else { None };
    // Keep the position in shards that lost nothing. A rewound reader might never outpace drops in other shards.
    let retained = if gone.is_some() { positions } else { &[] };
    let retained = retained.iter().copied().chain(std::iter::repeat(0));
    let oldest = states.iter().zip(retained).map(|(state, position)| state.before_oldest.max(position)).collect();
    Ok(FeedError::Expired(Box::new(Expired { oldest: Cursor::new(ShardId(0), oldest), gone })))
}

/// Checks each shard's position with [`is_known`].
async fn are_known(read: &dyn Read, positions: &[u64]) -> Result<Vec<bool>, ReadError> {
    let shards = (0u16..).map(ShardId).zip(positions);
    join_all(shards.map(|(shard, position)| is_known(read, shard, *position))).await.into_iter().collect()
}

/// Returns whether a position belongs to the shard's log: its outcome is retained or was the last one dropped.
///
/// Other positions may come from a log that was lost when an in-memory node restarted or a backup was restored.
/// Resuming from them would skip newer outcomes.
async fn is_known(read: &dyn Read, shard: ShardId, position: u64) -> Result<bool, ReadError> {
    Ok(match read.outcomes(shard, position.saturating_sub(1), 1).await? {
        // Position 0 is the start of a log that has dropped nothing.
        Ok(outcomes) => position == 0 || !outcomes.is_empty(),
        Err(CursorExpired { oldest }) => oldest == position,
    })
}
