//! The feed, a page at a time: reads the logs of all shards on from a cursor and merges them by time. One user is on one shard, so the order per user is kept;
//! across shards it is as good as their leaders' clocks.

use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;

use futures_util::future::{join_all, try_join_all};

use super::filter::Filter;
use crate::ledger::model::ids::{ReaderName, ShardId};
use crate::ledger::model::view::FeedState;
use crate::ledger::outcomes::outcome::{CursorExpired, Outcome};
use crate::ports::{Read, ReadError};
use crate::protocol::api::cursor::Cursor;

/// The pause after news, before a feed is read on: outcomes come in bursts, and each read asks every shard.
pub const GATHER: Duration = Duration::from_millis(20);
/// Outcomes that are read from a shard at once: as many as it packs together.
const CHUNK: usize = 1_024;
/// Outcomes that one page looks through for those that are wanted.
const LOOKED_AT_MAX: usize = 100_000;
/// How often a feed without a cursor starts anew when the oldest outcomes go while it reads.
const STARTS_MAX: u32 = 5;

/// Where one reader is.
pub struct Feed {
    read: Arc<dyn Read>,
    /// For each shard, the sequence number after which it is read on.
    positions: Vec<u64>,
    /// The shard of the outcome read last; the cursor bears its name.
    last: ShardId,
    /// Nothing was promised yet: it was opened without a cursor, and nothing was read. Then it may still move to what is the oldest now.
    is_fresh: bool,
    /// What comes behind it is not read; none: there is no end.
    end: Option<Cursor>,
}

/// Some outcomes in their order, each with the cursor behind it.
#[derive(Debug, Default)]
pub struct Page {
    pub outcomes: Vec<(Cursor, Outcome)>,
    /// There may be more to read at once.
    pub has_more: bool,
}

/// A page can't be read.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum FeedError {
    /// No leader or no majority: safe to try again.
    #[error(transparent)]
    Read(#[from] ReadError),
    #[error(transparent)]
    Expired(Box<Expired>),
}

/// Outcomes after a cursor are gone.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("outcomes after this cursor are no longer kept; hint: read on after `oldest`, or without `after`")]
pub struct Expired {
    /// The cursor to go on from.
    pub oldest: Cursor,
    /// How many outcomes are lost between the two; none when the cursor is of a log that is gone itself, as after a restore, or of another cluster.
    pub gone: Option<u64>,
}

/// The state of every shard's log, in their order.
///
/// # Errors
/// [`ReadError`].
pub async fn states(read: &dyn Read) -> Result<Vec<FeedState>, ReadError> {
    try_join_all((0..read.shard_count()).map(|shard| read.feed_state(ShardId(shard)))).await
}

impl Feed {
    /// Opens the feed behind a cursor.
    ///
    /// # Errors
    /// [`FeedError`]; it has expired where it is none of this cluster.
    pub async fn after(read: Arc<dyn Read>, cursor: &Cursor) -> Result<Feed, FeedError> {
        if cursor.positions().len() != usize::from(read.shard_count()) {
            return Err(expired(read.as_ref(), cursor.positions()).await?);
        }
        let mut positions = cursor.positions().to_vec();
        let mut known = are_known(read.as_ref(), &positions).await?;
        // Position 0 is the start of a shard that 1f145af created, and f9d87e2 renumbers such a shard while it is empty.
        // Any cluster could have issued a 0, so another position must show that the cursor belongs to this cluster.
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
        Ok(Feed { positions, last: cursor.shard(), is_fresh: false, end: None, read })
    }

    /// Opens it at the oldest outcomes kept.
    ///
    /// # Errors
    /// [`ReadError`].
    pub async fn oldest(read: Arc<dyn Read>) -> Result<Feed, ReadError> {
        let positions = try_join_all((0..read.shard_count()).map(|shard| read.outcomes_before_oldest(ShardId(shard)))).await?;
        Ok(Feed { read, positions, last: ShardId(0), is_fresh: true, end: None })
    }

    /// Opens it behind the newest outcomes.
    ///
    /// # Errors
    /// [`ReadError`].
    pub async fn newest(read: Arc<dyn Read>) -> Result<Feed, ReadError> {
        let positions = states(read.as_ref()).await?.iter().map(|state| state.last).collect();
        Ok(Feed { read, positions, last: ShardId(0), is_fresh: false, end: None })
    }

    /// Opens it where a reader said last that it was; where nothing is known of it, at the oldest kept.
    ///
    /// # Errors
    /// [`FeedError`].
    pub async fn of_reader(read: Arc<dyn Read>, name: &ReaderName) -> Result<Feed, FeedError> {
        let states = states(read.as_ref()).await?;
        let place = |state: &FeedState| state.reader(name).map_or(state.before_oldest, |reader| reader.after);
        let positions: Vec<u64> = states.iter().map(place).collect();
        if states.iter().zip(&positions).any(|(state, position)| *position < state.before_oldest) {
            return Err(expired(read.as_ref(), &positions).await?);
        }
        let is_fresh = states.iter().all(|state| state.reader(name).is_none());
        Ok(Feed { read, positions, last: ShardId(0), is_fresh, end: None })
    }

    /// Where to go on from.
    #[must_use]
    pub fn cursor(&self) -> Cursor {
        Cursor::new(self.last, self.positions.clone())
    }

    /// Goes back to a cursor of a page that it gave.
    pub fn go_back_to(&mut self, cursor: &Cursor) {
        (self.last, self.positions) = (cursor.shard(), cursor.positions().to_vec());
    }

    /// Ends it at a cursor of this cluster: what comes behind that is not read.
    pub fn end_at(&mut self, end: Cursor) {
        self.end = Some(end);
    }

    /// Whether it has an end, and everything up to there was read.
    #[must_use]
    pub fn has_ended(&self) -> bool {
        self.end.as_ref().is_some_and(|end| self.positions.iter().zip(end.positions()).all(|(position, end)| position >= end))
    }

    /// The next outcomes that are wanted, at most `limit`. It may be none although there is more: then so many were passed over.
    ///
    /// # Errors
    /// [`FeedError`]; the feed stays where it was.
    pub async fn page(&mut self, limit: usize, filter: &Filter) -> Result<Page, FeedError> {
        for _ in 1..STARTS_MAX {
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
        let chunk = if filter.takes_all() { limit.min(CHUNK) } else { CHUNK };
        let read = Arc::clone(&self.read);
        let starts = (0u16..).map(ShardId).zip(self.positions.clone());
        let end = |shard: ShardId| self.end.as_ref().map_or(u64::MAX, |end| end.positions()[usize::from(shard.0)]);
        let lanes = try_join_all(starts.map(|(shard, position)| Lane::open(read.as_ref(), shard, (position, end(shard)), chunk))).await;
        let mut lanes = self.whole(lanes).await?;
        let mut positions = self.positions.clone();
        let (mut outcomes, mut last) = (Vec::new(), None);
        for _ in 0..LOOKED_AT_MAX {
            let ready = lanes.iter().enumerate().filter_map(|(index, lane)| lane.waiting.front().map(|(_, outcome)| (outcome.at, index)));
            let Some((_, index)) = ready.min().filter(|_| outcomes.len() < limit) else { break };
            let shard = ShardId(u16::try_from(index).expect("shards are counted in 16 bits"));
            let (sequence, outcome) = lanes[index].waiting.pop_front().expect("the lane has one ready");
            positions[index] = sequence;
            last = Some(shard);
            if filter.takes(&outcome) {
                outcomes.push((Cursor::new(shard, positions.clone()), outcome));
            }
            let refilled = lanes[index].refill(read.as_ref(), shard, chunk).await;
            self.whole(refilled).await?;
        }
        if let Some(last) = last {
            (self.last, self.positions, self.is_fresh) = (last, positions, false);
        }
        Ok(Page { outcomes, has_more: lanes.iter().any(|lane| !lane.waiting.is_empty()) })
    }

    /// Says of what is gone how much it is.
    async fn whole<T>(&self, read: Result<T, LaneError>) -> Result<T, FeedError> {
        match read {
            Ok(read) => Ok(read),
            Err(LaneError::Read(error)) => Err(error.into()),
            Err(LaneError::Expired) => Err(expired(self.read.as_ref(), &self.positions).await?),
        }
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
    // Where it has lost nothing, it stays: sent back there, it might never get ahead of what is dropped elsewhere.
    let kept = if gone.is_some() { positions } else { &[] };
    let kept = kept.iter().copied().chain(std::iter::repeat(0));
    let oldest = states.iter().zip(kept).map(|(state, position)| state.before_oldest.max(position)).collect();
    Ok(FeedError::Expired(Box::new(Expired { oldest: Cursor::new(ShardId(0), oldest), gone })))
}

enum LaneError {
    Read(ReadError),
    Expired,
}

impl From<ReadError> for LaneError {
    fn from(error: ReadError) -> LaneError {
        LaneError::Read(error)
    }
}

/// What one shard has ready.
struct Lane {
    /// The sequence number of the last that was fetched.
    fetched: u64,
    /// The sequence number of the last that is to be.
    end: u64,
    waiting: VecDeque<(u64, Outcome)>,
    /// The shard had no more when it was asked last.
    is_drained: bool,
}

impl Lane {
    async fn open(read: &dyn Read, shard: ShardId, (position, end): (u64, u64), chunk: usize) -> Result<Lane, LaneError> {
        let mut lane = Lane { fetched: position, end, waiting: VecDeque::new(), is_drained: false };
        lane.refill(read, shard, chunk).await?;
        Ok(lane)
    }

    /// Fetches more when nothing waits: the merge must see the next outcome of every shard that has one.
    async fn refill(&mut self, read: &dyn Read, shard: ShardId, chunk: usize) -> Result<(), LaneError> {
        if self.is_drained || !self.waiting.is_empty() {
            return Ok(());
        }
        // Whole packs, so that none is unpacked twice.
        let count = if chunk == CHUNK { CHUNK - (self.fetched % CHUNK as u64) as usize } else { chunk };
        let count = usize::try_from(self.end.saturating_sub(self.fetched)).map_or(count, |left| left.min(count));
        if count == 0 {
            self.is_drained = true;
            return Ok(());
        }
        let outcomes = read.outcomes(shard, self.fetched, count).await?.map_err(|CursorExpired { .. }| LaneError::Expired)?;
        self.is_drained = outcomes.len() < count;
        self.fetched = outcomes.last().map_or(self.fetched, |(sequence, _)| *sequence);
        self.waiting = outcomes.into();
        Ok(())
    }
}

/// Checks each shard's position with [`is_known`].
async fn are_known(read: &dyn Read, positions: &[u64]) -> Result<Vec<bool>, ReadError> {
    let shards = (0u16..).map(ShardId).zip(positions);
    join_all(shards.map(|(shard, position)| is_known(read, shard, *position))).await.into_iter().collect()
}

/// Whether a position lies where the shard's log has been: the outcome at it is kept, or was the last one dropped. Any other comes from a log that is gone (a node that keeps its
/// ledger in memory, restarted; or a cluster before it was restored from a backup): reading on from it would leave out what came since.
async fn is_known(read: &dyn Read, shard: ShardId, position: u64) -> Result<bool, ReadError> {
    Ok(match read.outcomes(shard, position.saturating_sub(1), 1).await? {
        // 0 is the start of a log of which all is kept.
        Ok(outcomes) => position == 0 || !outcomes.is_empty(),
        Err(CursorExpired { oldest }) => oldest == position,
    })
}
