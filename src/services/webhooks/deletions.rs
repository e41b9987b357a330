//! Reads the deleted responses for a webhook that subscribes to them.
//!
//! A deletion has only the response's key in the feed of changes. Such a webhook therefore gets that key with each
//! outcome that has the response's answers. The shard's clock dates both, which lets a receiver order them.

use std::collections::BTreeMap;

use futures_util::future::try_join_all;
use tracing::warn;

use crate::interfaces::{Read, ReadError};
use crate::ledger::model::ids::{NoteName, ShardId};
use crate::ledger::outcomes::outcome::Outcome;
use crate::ledger::responses::feed::{AnsweredDelivery, DeletionPage, FeedKey, Position, Tombstone};
use crate::ledger::responses::query::{ResponseQuery, ResponseReply};
use crate::protocol::api::cursor::Cursor;

/// The name in a webhook's `outcomes` that subscribes it to deletions.
pub(crate) const RESPONSE_DELETED: &str = "response_deleted";

/// Deleted responses, and each shard's position after them.
pub(super) struct Deletions {
    pub tombstones: Vec<Tombstone>,
    pub positions: Vec<Position>,
    /// Whether some earlier deletions may be missing.
    pub has_gap: bool,
}

/// Returns each shard's position after its newest deletion.
pub(super) async fn newest(read: &dyn Read) -> Result<Vec<Position>, ReadError> {
    let pages = try_join_all((0..read.shard_count()).map(|shard| read_shard(read, ShardId(shard), None, 0))).await?;
    Ok(pages.into_iter().map(|page| page.next).collect())
}

/// Returns up to `limit` deletions after `positions`.
pub(super) async fn after(read: &dyn Read, name: &NoteName, mut positions: Vec<Position>, limit: usize) -> Result<Deletions, ReadError> {
    let mut tombstones = Vec::new();
    let mut has_gap = false;
    for shard in 0..read.shard_count() {
        let position = positions.get_mut(usize::from(shard)).ok_or(ReadError)?;
        let page = read_shard(read, ShardId(shard), Some(*position), limit - tombstones.len()).await?;
        if page.has_gap {
            warn!(hook = name.as_str(), shard, "webhook may have missed deletions that are no longer retained");
            has_gap = true;
        }
        *position = page.next;
        tombstones.extend(page.tombstones);
        if tombstones.len() >= limit {
            break;
        }
    }
    Ok(Deletions { tombstones, positions, has_gap })
}

async fn read_shard(read: &dyn Read, shard: ShardId, after: Option<Position>, limit: usize) -> Result<DeletionPage, ReadError> {
    match read.responses(shard, &ResponseQuery::Deletions { after, limit }).await? {
        ResponseReply::Deletions(page) => Ok(page),
        _ => Err(ReadError),
    }
}

/// Returns the key of each outcome that has data and whose response is still stored.
pub(super) async fn keys_of(read: &dyn Read, page: &[(Cursor, Outcome)]) -> Result<Vec<Option<FeedKey>>, ReadError> {
    let mut by_shard: BTreeMap<ShardId, Vec<(usize, AnsweredDelivery)>> = BTreeMap::new();
    for (index, (cursor, outcome)) in page.iter().enumerate() {
        if let Some(window) = outcome.window.filter(|_| outcome.data.is_some()) {
            let delivery = AnsweredDelivery { id: outcome.id.clone(), user: outcome.user.clone(), window };
            by_shard.entry(cursor.shard()).or_default().push((index, delivery));
        }
    }
    let mut keys = vec![None; page.len()];
    for (shard, answered) in by_shard {
        let (indexes, deliveries): (Vec<usize>, Vec<AnsweredDelivery>) = answered.into_iter().unzip();
        let ResponseReply::FeedKeys(found) = read.responses(shard, &ResponseQuery::FeedKeys(deliveries)).await? else {
            return Err(ReadError);
        };
        for (index, key) in indexes.into_iter().zip(found) {
            keys[index] = key;
        }
    }
    Ok(keys)
}
