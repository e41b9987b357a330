//! Named readers. Each shard's ledger stores a reader's position and retains its unread outcomes.

use std::collections::BTreeMap;

use futures_util::future::try_join_all;

use super::pages::states;
use crate::interfaces::calls::{CallError, Users};
use crate::interfaces::{Read, ReadError};
use crate::ledger::Command;
use crate::ledger::model::ids::{ReaderName, ShardId};
use crate::ledger::model::reply::Reply;
use crate::ledger::model::view::FeedState;
use crate::ledger::outcomes::readers::Reader;
use crate::protocol::api::cursor::Cursor;

/// A reader is at risk when its unread outcomes use this percentage of a shard's outcome size limit.
const AT_RISK_PERCENT: u64 = 80;

/// An error from storing a reader's position.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum NoteError {
    #[error(transparent)]
    Call(#[from] CallError),
    #[error("the limit of {} readers and webhooks is reached; hint: delete an unused one", crate::ledger::outcomes::readers::READERS_MAX)]
    Full,
}

/// Stores a reader's position on all shards.
///
/// # Errors
/// [`NoteError`]. Some shards may have stored the position. The call is idempotent.
pub(crate) async fn store_position(users: &dyn Users, name: &ReaderName, cursor: &Cursor) -> Result<(), NoteError> {
    update_shards(users, name, (0..).map(ShardId).zip(cursor.positions().iter().map(|after| Some(*after)))).await
}

/// Deletes a reader, so that outcomes are no longer retained for it.
///
/// # Errors
/// [`NoteError::Call`]; as in [`store_position`].
pub async fn end(users: &dyn Users, name: &ReaderName, shard_count: u16) -> Result<(), NoteError> {
    update_shards(users, name, (0..shard_count).map(|shard| (ShardId(shard), None))).await
}

async fn update_shards(
    users: &dyn Users,
    name: &ReaderName,
    positions: impl Iterator<Item = (ShardId, Option<u64>)>,
) -> Result<(), NoteError> {
    let calls = positions.map(|(shard, after)| users.call_shard(shard, Command::Reader { name: name.clone(), after }));
    let replies = try_join_all(calls).await?;
    if replies.iter().any(|applied| applied.reply == Reply::Full) { Err(NoteError::Full) } else { Ok(()) }
}

/// A reader's status across all shards.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct ReaderStatus {
    pub cursor: Cursor,
    /// Number of unread outcomes.
    pub behind: u64,
    /// When the reader last stored its position, in ms since the epoch.
    pub said_at: u64,
    /// Estimated size of the unread outcomes as a percentage of the size limit, on the fullest shard.
    pub held_percent: u64,
}

impl ReaderStatus {
    /// Returns whether the reader will soon lose outcomes unless it catches up.
    #[must_use]
    pub fn is_at_risk(&self) -> bool {
        self.held_percent >= AT_RISK_PERCENT
    }
}

/// Returns all readers by name.
///
/// # Errors
/// [`ReadError`].
pub(crate) async fn all(read: &dyn Read) -> Result<BTreeMap<ReaderName, ReaderStatus>, ReadError> {
    Ok(statuses(&states(read).await?))
}

fn statuses(states: &[FeedState]) -> BTreeMap<ReaderName, ReaderStatus> {
    let names: std::collections::BTreeSet<&ReaderName> = states.iter().flat_map(|state| &state.readers).map(|(name, _)| name).collect();
    names.into_iter().map(|name| (name.clone(), status_of(states, name))).collect()
}

fn status_of(states: &[FeedState], name: &ReaderName) -> ReaderStatus {
    let readers = states.iter().map(|state| (state, state.reader(name).copied()));
    let (mut positions, mut behind, mut stored_at, mut held_percent) = (Vec::new(), 0, 0, 0);
    for (state, reader) in readers {
        let Reader { after, said_at: at } =
            reader.unwrap_or(Reader { after: state.before_oldest, said_at: crate::ledger::model::time::LedgerTime(0) });
        let unread = state.kept_after(after);
        behind += unread;
        stored_at = stored_at.max(at.0);
        let retained = state.last.saturating_sub(state.before_oldest).max(1);
        let held_bytes = u128::from(state.bytes) * u128::from(unread.min(retained)) / u128::from(retained);
        let percent = held_bytes * 100 / u128::from(state.bytes_max.max(1));
        held_percent = held_percent.max(u64::try_from(percent.min(100)).expect("the value is capped at 100"));
        positions.push(after);
    }
    ReaderStatus { cursor: Cursor::new(ShardId(0), positions), behind, said_at: stored_at, held_percent }
}
