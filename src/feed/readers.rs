//! Named readers: each shard's ledger keeps how far one has read there, and keeps for it what it has not read.

use std::collections::BTreeMap;

use futures_util::future::try_join_all;

use super::pages::states;
use crate::ledger::Command;
use crate::ledger::model::ids::{ReaderName, ShardId};
use crate::ledger::model::reply::Reply;
use crate::ledger::model::view::FeedState;
use crate::ledger::outcomes::readers::Reader;
use crate::ports::calls::{CallError, Users};
use crate::ports::{Read, ReadError};
use crate::protocol::api::cursor::Cursor;

/// Of what the outcomes may take, the part that one reader holds when it is about to lose something.
const AT_RISK_PERCENT: u64 = 80;

/// A place could not be kept.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum NoteError {
    #[error(transparent)]
    Call(#[from] CallError),
    #[error(
        "there are {} readers and webhooks, as many as may be; hint: end one that nobody needs",
        crate::ledger::outcomes::readers::READERS_MAX
    )]
    Full,
}

/// Has all shards note how far a reader has read.
///
/// # Errors
/// [`NoteError`]. Some shards may have noted it: said again, it changes nothing.
pub async fn note(users: &dyn Users, name: &ReaderName, cursor: &Cursor) -> Result<(), NoteError> {
    change(users, name, (0..).map(ShardId).zip(cursor.positions().iter().map(|after| Some(*after)))).await
}

/// Ends a reader: nothing is kept for it any more.
///
/// # Errors
/// [`NoteError::Call`]; as in [`note`].
pub async fn end(users: &dyn Users, name: &ReaderName, shard_count: u16) -> Result<(), NoteError> {
    change(users, name, (0..shard_count).map(|shard| (ShardId(shard), None))).await
}

async fn change(users: &dyn Users, name: &ReaderName, places: impl Iterator<Item = (ShardId, Option<u64>)>) -> Result<(), NoteError> {
    let calls = places.map(|(shard, after)| users.call_shard(shard, Command::Reader { name: name.clone(), after }));
    let replies = try_join_all(calls).await?;
    if replies.iter().any(|applied| applied.reply == Reply::Full) { Err(NoteError::Full) } else { Ok(()) }
}

/// How a reader is, over all shards.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ReaderStatus {
    pub cursor: Cursor,
    /// Outcomes that it has not read.
    pub behind: u64,
    /// When it spoke last, in ms since the epoch.
    pub said_at: u64,
    /// What is kept from its place on takes so much of what the outcomes may take, on the fullest shard.
    pub held_percent: u64,
}

impl ReaderStatus {
    /// Whether it will lose something before long if it does not read on.
    #[must_use]
    pub fn is_at_risk(&self) -> bool {
        self.held_percent >= AT_RISK_PERCENT
    }
}

/// All readers, by name.
///
/// # Errors
/// [`ReadError`].
pub async fn all(read: &dyn Read) -> Result<BTreeMap<ReaderName, ReaderStatus>, ReadError> {
    Ok(standings(&states(read).await?))
}

fn standings(states: &[FeedState]) -> BTreeMap<ReaderName, ReaderStatus> {
    let names: std::collections::BTreeSet<&ReaderName> = states.iter().flat_map(|state| &state.readers).map(|(name, _)| name).collect();
    names.into_iter().map(|name| (name.clone(), standing(states, name))).collect()
}

fn standing(states: &[FeedState], name: &ReaderName) -> ReaderStatus {
    let places = states.iter().map(|state| (state, state.reader(name).copied()));
    let (mut positions, mut behind, mut said_at, mut held_percent) = (Vec::new(), 0, 0, 0);
    for (state, reader) in places {
        let Reader { after, said_at: at } =
            reader.unwrap_or(Reader { after: state.before_oldest, said_at: crate::ledger::model::time::LedgerTime(0) });
        let unread = state.kept_after(after);
        behind += unread;
        said_at = said_at.max(at.0);
        let kept = state.last.saturating_sub(state.before_oldest).max(1);
        let held_bytes = u128::from(state.bytes) * u128::from(unread.min(kept)) / u128::from(kept);
        let percent = held_bytes * 100 / u128::from(state.bytes_max.max(1));
        held_percent = held_percent.max(u64::try_from(percent.min(100)).expect("it is at most 100"));
        positions.push(after);
    }
    ReaderStatus { cursor: Cursor::new(ShardId(0), positions), behind, said_at, held_percent }
}
