//! The `attributes` job: measures the memory per user with ten attributes and their write times, from `/v1/batch`.
//!
//! The nodes run in this process, so that the job can wait for their snapshots. As in `answers`, memory is the growth in
//! anonymous resident memory of the whole process. It includes the users' IDs, the caches of the Raft log and whatever
//! the allocator retains. The second half of the run shows the cost per user without the fixed costs.

use std::time::Duration;

use super::segment::{self, ATTRIBUTE_COUNT, Identifier};
use crate::tools::bench::BenchError;
use crate::tools::bench::in_process::InProcessCluster;
use crate::tools::bench::jobs::absent::mib;
use crate::tools::bench::jobs::response_store::{anonymous_bytes, snapshot_interval};
use crate::tools::bench::options::{LoadTarget, Options};
use crate::tools::bench::report::Report;
use crate::tools::bench::run::{Show, Stage};

const LIMITS: &str = "[limits]\nledger_bytes_per_shard = \"64GiB\"\npublishes_per_second = 0\n";
/// Progress is reported once per this many users.
pub(super) const PROGRESS_STEP: usize = 10_000;
/// About this many users are read back at the end.
const SAMPLE_COUNT: usize = 100;

pub(crate) async fn run(options: &Options, show: Show<'_>) -> Result<Report, BenchError> {
    let LoadTarget::Own(own) = options.place else { return Err(BenchError::NeedsOwnNodes { job: options.job.name() }) };
    show(Stage::step(format!("starting {} nodes in this process", own.node_count)));
    let interval = snapshot_interval(options.snapshot_interval);
    let cluster = InProcessCluster::start(own, &format!("snapshot_interval = \"{}ms\"\n{LIMITS}", interval.as_millis())).await?;
    let identifier = Identifier { api: cluster.api()?, user_id: segment::user_id, batch_count: options.batch_count };
    let (all, half) = (options.user_count, options.user_count / 2);
    let progress = |done: usize| {
        if done == all || done % PROGRESS_STEP < options.batch_count {
            show(Stage::Count { done: done as u64, all: all as u64, what: "users" });
        }
    };
    let pause = interval / 5;

    let empty = settled_memory(&cluster, pause, show).await?;
    identifier.run(0..half, &progress).await?;
    let half_full = settled_memory(&cluster, pause, show).await?;
    identifier.run(half..all, &progress).await?;
    let full = settled_memory(&cluster, pause, show).await?;

    let storage = if own.is_durable { "synced to disk" } else { "in memory" };
    let mut report = Report::new(format!("attributes, {all} users with {ATTRIBUTE_COUNT} attributes, {} nodes, {storage}", own.node_count));
    let replicas = cluster.replica_count() as f64;
    let each = |before: u64, after: u64, count: usize| (after as f64 - before as f64) / count as f64 / replicas;
    report.add("users", "users", all as f64);
    report.add("empty_mib", "anonymous MiB before the first user", mib(empty));
    report.add("full_mib", "anonymous MiB with all users", mib(full));
    report.add("memory_bytes_per_user", "memory growth per user and replica, bytes", each(empty, full, all));
    report.add("marginal_bytes_per_user", "the same for the second half of the load, bytes", each(half_full, full, all - half));
    report.add("ledger_bytes_per_user", "ledger size estimate per user, bytes", each(0, cluster.ledger_bytes(), all));
    for user in (0..all).step_by(all.div_ceil(SAMPLE_COUNT).max(1)).map(segment::user_id) {
        let count = identifier.api.attributes(&user).await?.attributes.len();
        if count != ATTRIBUTE_COUNT {
            report.broken.push(format!("{ATTRIBUTE_COUNT} attributes were accepted for {user}, but a read returned {count}"));
            break;
        }
    }
    // Closing the client's idle connections lets the nodes stop without waiting for them.
    drop(identifier);
    cluster.stop().await;
    Ok(report)
}

/// Returns the memory after every shard has taken a snapshot and freed memory has had `pause` to return to the system.
async fn settled_memory(cluster: &InProcessCluster, pause: Duration, show: Show<'_>) -> Result<u64, BenchError> {
    show(Stage::step("waiting for the snapshots of all shards"));
    cluster.snapshots().await?;
    tokio::time::sleep(pause).await;
    anonymous_bytes()
}
