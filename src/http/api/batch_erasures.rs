//! Skips the messages of a batch that are from before an erasure, where the ledger cannot tell (G17).
//!
//! The ledger itself skips traits or an event whose time is before the user's erasure. Two kinds of message
//! reach it without that time:
//!
//! - A merge has none.
//! - A batch that is retried with its first `sentAt` looks like one from a slow clock, so its times are moved forward.

use std::collections::{BTreeMap, BTreeSet};

use futures_util::future::try_join_all;

use crate::http::state::Api;
use crate::interfaces::ReadError;
use crate::ledger::model::ids::{ShardId, UserId};
use crate::ledger::model::time::LedgerTime;
use crate::ledger::reads::query::{TargetingQuery, TargetingReply};
use crate::protocol::api::analytics::{Item, ItemError, Operation, Rejections};
use crate::services::tracking::EventError;

/// Moves such messages from `sequences` to `rejections`.
pub(super) async fn skip_erased(api: &Api, sequences: &mut [Vec<Item>], rejections: &mut Rejections) -> Result<(), ReadError> {
    let mut by_shard: BTreeMap<ShardId, BTreeSet<&UserId>> = BTreeMap::new();
    for id in sequences.iter().flatten().filter(|item| needs_check(item)).flat_map(ids_of) {
        by_shard.entry(api.read.shard_of(id)).or_default().insert(id);
    }
    let reads = by_shard.into_iter().map(|(shard, ids)| erasures(api, shard, ids.into_iter().cloned().collect()));
    let erased_at: BTreeMap<UserId, LedgerTime> = try_join_all(reads).await?.into_iter().flatten().collect();
    if erased_at.is_empty() {
        return Ok(());
    }
    let is_erased = |item: &mut Item| {
        let Some(time) = item.timestamp.min(item.occurred_at) else { return false };
        ids_of(item).any(|id| erased_at.get(id).is_some_and(|erased_at| time < *erased_at))
    };
    for item in sequences.iter_mut().flat_map(|items| items.extract_if(.., is_erased)) {
        rejections.add(ItemError { index: item.index, field: item.operation.field(), detail: EventError::Erased.to_string() });
    }
    Ok(())
}

fn needs_check(item: &Item) -> bool {
    item.timestamp.is_some() && (merged_id(item).is_some() || item.timestamp < item.occurred_at)
}

/// Returns the ID that a message merges into its user.
fn merged_id(item: &Item) -> Option<&UserId> {
    match &item.operation {
        Operation::Alias(previous) => Some(previous),
        Operation::Identify(traits) => traits.merges.as_ref(),
        Operation::Track(_) | Operation::Group(_) => None,
    }
}

fn ids_of(item: &Item) -> impl Iterator<Item = &UserId> {
    std::iter::once(&item.user).chain(merged_id(item))
}

/// Returns those of a shard's users who were erased, with the time of each erasure.
async fn erasures(api: &Api, shard: ShardId, ids: Vec<UserId>) -> Result<Vec<(UserId, LedgerTime)>, ReadError> {
    if !api.rules(shard).await?.skips_erased_messages() {
        return Ok(Vec::new());
    }
    let TargetingReply::ErasedAt(times) = api.read.targeting(shard, &TargetingQuery::ErasedAt(ids.clone())).await? else {
        return Err(ReadError);
    };
    Ok(ids.into_iter().zip(times).filter_map(|(id, time)| Some((id, time?))).collect())
}
