//! Finds and repairs damage in snapshots and response stores while the node keeps running.
//!
//! Damage is found by an ordinary read, at startup, or by `scrub`. Start reading at [`heal_all`].
//!
//! - A damaged snapshot of a running group is written again from memory.
//! - A replica with a damaged response store keeps running until `repair` has a copy from another replica.
//! - A replica whose state cannot be loaded at startup stays stopped until then. Its log and its vote are untouched.

mod repair;
pub(super) mod scrub;

use std::collections::BTreeMap;
use std::sync::Weak;
use std::time::{Duration, Instant};

use tracing::{error, info, warn};

pub(super) use self::repair::send_copy;
use super::Shards;
use crate::ledger::model::ids::ShardId;
use crate::shard::group::raft_group::RaftGroup;
use crate::shard::types::group_name;
use crate::util::backoff::Backoff;
use crate::util::clock;

const PASS_INTERVAL: Duration = Duration::from_millis(500);
/// The pause after a failed repair doubles up to this limit.
const RETRY_MAX: Duration = Duration::from_secs(16);
/// The first attempts often fail only because the links are not up yet, so they are not logged.
const UNLOGGED_FAILURES: u32 = 4;

/// The schedule of a shard's repair attempts.
struct Retry {
    not_before: Instant,
    backoff: Backoff,
}

/// Repairs one shard at a time, until the shards are dropped.
pub(super) async fn heal_all(shards: Weak<Shards>) {
    let mut retries: BTreeMap<ShardId, Retry> = BTreeMap::new();
    loop {
        tokio::time::sleep(PASS_INTERVAL).await;
        let Some(shards) = shards.upgrade() else { return };
        rewrite_damaged_snapshot(&shards.groups.meta.core).await;
        for group in shards.groups.iter() {
            rewrite_damaged_snapshot(&group.core).await;
            let (shard, started) = (group.shard(), clock::monotonic());
            let Some(damage) = group.responses.damage() else {
                retries.remove(&shard);
                continue;
            };
            let retry = retries.entry(shard).or_insert_with(|| {
                error!(shard = shard.0, damage, "replica is damaged; copying it from another node");
                Retry { not_before: started, backoff: Backoff::new(2 * PASS_INTERVAL, RETRY_MAX) }
            });
            if started < retry.not_before {
                continue;
            }
            match shards.repair(&group).await {
                Ok(source) => {
                    let took_ms = clock::monotonic().saturating_duration_since(started).as_millis() as u64;
                    info!(shard = shard.0, node = source.0, took_ms, "replica repaired");
                    retries.remove(&shard);
                }
                Err(error) => {
                    if retry.backoff.failed_count() == UNLOGGED_FAILURES {
                        error!(shard = shard.0, damage, %error, "cannot repair the replica yet; retrying");
                    }
                    retry.not_before = clock::monotonic() + retry.backoff.next_bound();
                }
            }
        }
    }
}

async fn rewrite_damaged_snapshot(core: &RaftGroup) {
    if core.sending.take_suspicion()
        && let Err(error) = scrub::verify_snapshot(core).await
    {
        warn!(shard = group_name(core.id), %error, "cannot verify the snapshot");
    }
    if core.snapshots.is_file_damaged() {
        // This fails only if the group has stopped. openraft ignores the request while it builds a snapshot.
        core.raft.trigger().snapshot().await.ok();
    }
}
