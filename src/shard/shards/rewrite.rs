//! Removes the data of erased users from this node's files.

use std::io;
use std::path::PathBuf;
use std::sync::{Arc, Weak};
use std::time::Duration;

use metrics::gauge;
use rand::RngExt as _;
use tokio::sync::oneshot;
use tracing::{error, info};

use crate::shard::erasure::{Erasures, Pending};
use crate::shard::error::ShardError;
use crate::shard::files::blocking;
use crate::shard::group::groups::Groups;
use crate::shard::group::raft_group::Common;
use crate::shard::log::committer::Request;
use crate::telemetry::names;
use crate::util::clock;
use crate::util::rng::rng;

const CHECK_EVERY: Duration = Duration::from_millis(250);
/// The part of `privacy.erase_within` that a rewrite waits for more erasures. The rest is for the work and for retries.
/// It is random, so that the nodes do not all pause their log writes at the same time.
const DELAY_FRACTION: std::ops::Range<f64> = 0.125..0.25;
const REPORT_EVERY: Duration = Duration::from_secs(1);
const RETRY_MAX: Duration = Duration::from_secs(60);
/// Time for the followers to receive the entries that are about to be purged. Otherwise they need a snapshot.
const FOLLOWER_GRACE: Duration = Duration::from_millis(500);

/// Exports the deadline and the age of the oldest pending erasure, until the node stops. This is a separate task, so
/// that the age keeps growing while a rewrite is stuck.
pub(super) async fn report_age(erasures: Weak<Erasures>, erase_within: Duration) {
    gauge!(names::ERASE_WITHIN_SECONDS).set(erase_within.as_secs_f64());
    let mut reported: Vec<PathBuf> = Vec::new();
    while let Some(erasures) = erasures.upgrade() {
        let blocked = erasures.blocked();
        let pending_since = erasures.pending().map(|pending| pending.since);
        let oldest = blocked.iter().map(|(_, since)| *since).chain(pending_since).min();
        let age = oldest.map_or(Duration::ZERO, |since| clock::monotonic().saturating_duration_since(since));
        gauge!(names::ERASURE_PENDING_SECONDS).set(age.as_secs_f64());

        let folders: Vec<PathBuf> = blocked.into_iter().map(|(folder, _)| folder).collect();
        for folder in reported.iter().chain(&folders) {
            gauge!(names::ERASURE_BLOCKED, "folder" => folder.display().to_string()).set(u8::from(folders.contains(folder)));
        }
        reported = folders;
        // The check fails only if the node is stopping.
        if !reported.is_empty() && crate::util::blocking::run(move || erasures.check_set_aside()).await.is_err() {
            return;
        }
        tokio::time::sleep(REPORT_EVERY).await;
    }
}

/// Rewrites the node's files whenever that is due, until the groups are dropped.
pub(super) async fn rewrite_when_due(groups: Weak<Groups>, common: Weak<Common>, erase_within: Duration) {
    let delay = erase_within.mul_f64(rng().random_range(DELAY_FRACTION));
    let mut not_before = clock::monotonic();
    loop {
        let (Some(groups), Some(common)) = (groups.upgrade(), common.upgrade()) else { return };
        let (pending, started) = (*common.erasures.pending(), clock::monotonic());
        let age = pending.map_or(Duration::ZERO, |pending| started.saturating_duration_since(pending.since));
        if let Some(Pending { count, .. }) = pending.filter(|pending| (pending.is_inherited || age >= delay) && started >= not_before) {
            let erasures = common.erasures.clone();
            let result = match rewrite_files(&groups, &common).await {
                Ok(()) => blocking(move || erasures.finish(count, started)).await,
                failed => failed,
            };
            let took_ms = clock::monotonic().saturating_duration_since(started).as_millis() as u64;
            match result {
                Ok(()) => info!(took_ms, "erased users removed from the data directory"),
                // The node is stopping, or a replica is being wiped.
                Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
                Err(error) => error!(%error, "cannot remove erased users from the data directory; retrying"),
            }
            not_before = clock::monotonic() + (delay / 2).min(RETRY_MAX);
        }
        drop((groups, common));
        tokio::time::sleep(CHECK_EVERY).await;
    }
}

async fn rewrite_files(groups: &Groups, common: &Common) -> io::Result<()> {
    let targets: Vec<_> = groups.iter().map(|group| (group.core.machine.applied_index(), group)).collect();
    for (index, group) in &targets {
        group.core.snapshot_through(*index).await?;
    }
    tokio::time::sleep(FOLLOWER_GRACE).await;
    for (index, group) in &targets {
        group.core.purge_through(*index).await?;
    }
    if let Some(disk) = &common.disk {
        let (done, is_done) = oneshot::channel();
        disk.committer.send(Request::Rewrite { done }).await?;
        is_done.await.map_err(|_| ShardError::Stopped)??;
    }
    // A damaged store fails, and must not delay the others.
    let mut result = Ok(());
    for (_, group) in targets {
        let (store, ledger) = (Arc::clone(&group.responses), Arc::clone(&group.ledger));
        result = result.and(blocking(move || store.rewrite().and_then(|()| ledger.rewrite_outcome_files())).await);
    }
    result
}
