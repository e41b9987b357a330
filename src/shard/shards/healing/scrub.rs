//! Reads all snapshots and response tables periodically, so that damage is found while other replicas are intact.

use std::io;
use std::sync::{Arc, Weak};
use std::time::Duration;

use tracing::{debug, warn};

use crate::shard::files::blocking;
use crate::shard::group::groups::Groups;
use crate::shard::group::raft_group::RaftGroup;
use crate::shard::types::group_name;

/// The average read rate. The scrub pauses between files.
const BYTES_PER_SECOND: f64 = 16.0 * 1024.0 * 1024.0;
/// The latest start of the first scrub, so that a node that restarts every day is still scrubbed.
const FIRST_DELAY_MAX: Duration = Duration::from_secs(600);

/// Runs until the groups are dropped.
pub(in crate::shard) async fn scrub_all(groups: Weak<Groups>, every: Duration) {
    tokio::time::sleep(every.min(FIRST_DELAY_MAX)).await;
    let mut interval = tokio::time::interval(every);
    interval.set_missed_tick_behavior(tokio::time::MissedTickBehavior::Delay);
    loop {
        interval.tick().await;
        let Some(groups) = groups.upgrade() else { return };
        scrub(&groups.meta.core).await;
        for group in groups.iter() {
            scrub(&group.core).await;
        }
        debug!("scrub finished");
    }
}

async fn scrub(core: &RaftGroup) {
    if let Err(error) = verify_files(core).await {
        warn!(shard = group_name(core.id), %error, "cannot scrub the replica");
    }
}

/// Damage is recorded for the repair. Only other failures are returned.
async fn verify_files(core: &RaftGroup) -> io::Result<()> {
    let pause = |bytes: u64| tokio::time::sleep(Duration::from_secs_f64(bytes as f64 / BYTES_PER_SECOND));
    pause(verify_snapshot(core).await?).await;
    let Some(responses) = core.snapshots.responses() else { return Ok(()) };
    for file in responses.files() {
        let responses = Arc::clone(responses);
        pause(blocking(move || responses.verify(file)).await?).await;
    }
    Ok(())
}

pub(super) async fn verify_snapshot(core: &RaftGroup) -> io::Result<u64> {
    let snapshots = Arc::clone(&core.snapshots);
    blocking(move || snapshots.verify()).await
}
