//! Waits for nodes and the cluster to become ready.

use std::time::{Duration, Instant};

use super::FleetError;
use super::fleet::Progress;
use super::process::Process;
use crate::client::{Api, Cluster, Shard};
use crate::config::secrets::{self, Secrets};
use crate::util::clock;

/// Maximum number of replicas per shard.
const REPLICATION: usize = 3;
const POLL_INTERVAL: Duration = Duration::from_millis(50);
/// A node that does not respond within this time is considered down.
pub(crate) const RESPONSE_TIMEOUT: Duration = Duration::from_millis(700);

/// A deadline for a polling loop.
#[derive(Clone, Copy)]
pub(crate) struct WaitLimit {
    until: Instant,
    duration: Duration,
}

impl WaitLimit {
    pub(crate) fn new(duration: Duration) -> WaitLimit {
        WaitLimit { until: clock::monotonic() + duration, duration }
    }

    /// Sleeps for one polling interval, or fails if the deadline has passed.
    async fn wait_or_fail(&self, what: &'static str) -> Result<(), FleetError> {
        if clock::monotonic() >= self.until {
            return Err(FleetError::TooSlow { what, seconds: self.duration.as_secs() });
        }
        tokio::time::sleep(POLL_INTERVAL).await;
        Ok(())
    }
}

/// Waits until a node is ready and returns a client for it. Fails immediately if the process has exited.
pub(crate) async fn ready(process: &Process, limit: WaitLimit) -> Result<(Api, Secrets), FleetError> {
    loop {
        if let Some(why) = process.exit_error() {
            return Err(why);
        }
        let settings = process.settings();
        if let Some(secrets) = secrets::read(&settings.data_dir())? {
            let key = secrets.auth.api_keys.first().map(|key| key.key.expose());
            let api = Api::new(&settings.url(), key)?;
            if is_ready(&api).await && is_ours(&api).await {
                return Ok((api, secrets));
            }
        }
        limit.wait_or_fail("node startup").await?;
    }
}

/// Checks that the responding node accepts our API key. If two programs choose the same ports concurrently, the other
/// program's node may bind first, and ours then exits.
async fn is_ours(api: &Api) -> bool {
    tokio::time::timeout(RESPONSE_TIMEOUT, api.cluster()).await.is_ok_and(|cluster| cluster.is_ok())
}

pub(crate) async fn is_ready(api: &Api) -> bool {
    tokio::time::timeout(RESPONSE_TIMEOUT, api.is_ready()).await.unwrap_or(false)
}

/// Waits until every shard has a leader and all its replicas. Then waits briefly for leaders to be balanced, so that
/// the owner does not change just as the user opens the demo.
pub(crate) async fn replicated(
    api: &Api,
    count: usize,
    limit: WaitLimit,
    balance_timeout: Duration,
    on_progress: &dyn Fn(Progress),
) -> Result<(), FleetError> {
    let mut replicated_at = None;
    loop {
        if let Ok(Ok(cluster)) = tokio::time::timeout(RESPONSE_TIMEOUT, api.cluster()).await {
            let done = cluster.shards.iter().filter(|shard| is_fully_replicated(shard, count)).count();
            let all = cluster.shards.len();
            on_progress(Progress::Spreading { done, all });
            if done == all && all > 0 {
                let since = clock::monotonic() - *replicated_at.get_or_insert_with(clock::monotonic);
                if is_balanced(&cluster, count) || since > balance_timeout {
                    return Ok(());
                }
            }
        }
        limit.wait_or_fail("cluster startup").await?;
    }
}

fn is_balanced(cluster: &Cluster, count: usize) -> bool {
    let least = cluster.nodes.iter().map(|node| node.leaders).min().unwrap_or(0);
    cluster.nodes.len() == count && cluster.nodes.iter().all(|node| node.leaders <= least + 1)
}

fn is_fully_replicated(shard: &Shard, count: usize) -> bool {
    shard.leader.is_some() && shard.voters.len() == count.min(REPLICATION) && shard.learners.is_empty()
}
