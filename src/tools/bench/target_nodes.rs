//! The nodes under load, either started by the benchmark or already running.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::time::Duration;

use serde_json::value::to_raw_value;
use serde_json::{Value, json};

use super::BenchError;
use super::options::{LoadTarget, Options, Own};
use super::resources;
use crate::client::{Api, Cluster};
use crate::config::Secret;
use crate::node::file_limit;
use crate::tools::local_cluster::{Fleet, Plan, Progress};

/// Longer than the demo's lease, to tolerate delays under load.
const LEASE: Duration = Duration::from_secs(10);
/// File descriptors to allow for in addition to sockets.
const OTHER_FILES: u64 = 1_000;

/// The nodes under load.
pub(crate) struct TargetNodes {
    pub(crate) addresses: Vec<SocketAddr>,
    pub(crate) key: Secret,
    pub(crate) jwt_secret: Secret,
    /// The processes of an existing cluster, if they are known.
    pub(crate) given_pids: Option<Vec<u32>>,
    fleet: Option<Fleet>,
}

impl TargetNodes {
    /// Starts the nodes, or uses the given addresses.
    pub(crate) async fn prepare(options: &Options, on_progress: &dyn Fn(Progress)) -> Result<TargetNodes, BenchError> {
        match &options.place {
            LoadTarget::Own(own) => TargetNodes::start(*own, options, "", on_progress).await,
            LoadTarget::Given { addresses, key, jwt_secret } => {
                let (addresses, key, jwt_secret) = (addresses.clone(), key.clone(), jwt_secret.clone());
                allow_files(options.user_count, options.user_count as u64 + OTHER_FILES)?;
                Ok(TargetNodes { addresses, key, jwt_secret, given_pids: None, fleet: None })
            }
        }
    }

    /// Starts the nodes. `more` is appended to the `[cluster]` section.
    pub(crate) async fn start(own: Own, options: &Options, more: &str, on_progress: &dyn Fn(Progress)) -> Result<TargetNodes, BenchError> {
        let user_count = options.user_count;
        // A node rejects connections when it runs short of file descriptors, so the run would never have all its users.
        let of_a_node = user_count.div_ceil(own.node_count) as u64 + file_limit::OTHER_FILES;
        allow_files(user_count, of_a_node.max(user_count as u64 + OTHER_FILES))?;
        let plan = Plan {
            prefix: "engage-bench-",
            count: own.node_count,
            shards: own.shard_count,
            lease: LEASE,
            commit_delay: own.commit_delay,
            is_durable: own.is_durable,
            origins: Vec::new(),
            first_port: None,
            // Disable the rate limit, which would otherwise cap the measurement.
            more: format!("{more}\n[limits]\npublishes_per_second = 0\n"),
            threads: Some((own.thread_count, own.thread_count)),
            disks: options.disks.clone(),
            slower_syncs: options.slower_syncs,
        };
        let fleet = Fleet::start(plan, on_progress).await?;
        let addresses = fleet.all().map(|(process, _)| process.settings().address()).collect();
        Ok(TargetNodes {
            addresses,
            key: Secret::new(fleet.key()),
            jwt_secret: Secret::new(fleet.jwt_secret()),
            given_pids: None,
            fleet: Some(fleet),
        })
    }

    /// Returns the total CPU time of the nodes, if their processes are known.
    pub(crate) fn cpu_seconds(&self) -> Option<f64> {
        self.pids()?.into_iter().map(resources::cpu_seconds).sum()
    }

    /// Returns the total bytes that the nodes have written to disk, if their processes are known.
    pub(crate) fn disk_written_bytes(&self) -> Option<u64> {
        self.sum(resources::disk_written_bytes)
    }

    /// Returns the nodes' thread wake-ups by role, if their processes are known.
    pub(crate) fn wakeups(&self) -> BTreeMap<&'static str, u64> {
        let mut all = BTreeMap::new();
        for (kind, count) in self.pids().into_iter().flatten().flat_map(resources::wakeups) {
            *all.entry(kind).or_default() += count;
        }
        all
    }

    /// Returns the total resident memory of the nodes, if their processes are known.
    pub(crate) fn resident_bytes(&self) -> Option<u64> {
        self.sum(resources::resident_bytes)
    }

    /// Sums a figure from [`resources`] over the nodes, if their processes are known.
    pub(crate) fn sum(&self, read: fn(u32) -> Option<u64>) -> Option<u64> {
        self.pids()?.into_iter().map(read).sum()
    }

    /// Returns the highest peak resident memory of any node.
    pub(crate) fn peak_bytes(&self) -> Option<u64> {
        self.pids()?.into_iter().filter_map(resources::peak_bytes).max()
    }

    fn pids(&self) -> Option<Vec<u32>> {
        let started = |fleet: &Fleet| fleet.all().filter_map(|(process, _)| process.id()).collect();
        self.fleet.as_ref().map(started).or_else(|| self.given_pids.clone())
    }

    /// Returns an API client for a node.
    pub(crate) fn api(&self, node_index: usize) -> Result<Api, BenchError> {
        Ok(Api::new(&format!("http://{}", self.addresses[node_index]), Some(self.key.expose()))?)
    }

    /// Returns the cluster status from a node, which must be running.
    pub(crate) async fn cluster(&self, node_index: usize) -> Result<Cluster, BenchError> {
        Ok(self.api(node_index)?.cluster().await?)
    }

    /// Creates a campaign with a payload of about `payload_bytes`.
    pub(crate) async fn put_campaign(&self, id: &str, audience: Value, payload_bytes: usize) -> Result<(), BenchError> {
        self.put_targeted_campaign(id, json!({ "audience": audience }), payload_bytes).await
    }

    /// Like [`TargetNodes::put_campaign`]. `spec` is an object with all settings except the engagement.
    pub(crate) async fn put_targeted_campaign(&self, id: &str, mut spec: Value, payload_bytes: usize) -> Result<(), BenchError> {
        spec["engagement"] = json!({"payload": "x".repeat(payload_bytes)});
        let spec = to_raw_value(&spec).expect("a JSON value serializes");
        self.api(0)?.put_campaign(id, &spec).await?;
        Ok(())
    }

    /// Fetches `/metrics` from each node. The text is empty for a node that does not respond.
    pub(crate) async fn metrics(&self) -> Result<Vec<String>, BenchError> {
        let mut all = Vec::new();
        for node_index in 0..self.addresses.len() {
            all.push(self.api(node_index)?.text("/metrics").await.unwrap_or_default());
        }
        Ok(all)
    }

    pub(crate) fn name(&self, node_index: usize) -> Option<String> {
        self.fleet.as_ref()?.all().nth(node_index).map(|(process, _)| process.settings().name.clone())
    }

    /// Kills a node to simulate a crash.
    pub(crate) fn kill(&self, node_index: usize) {
        if let Some((process, _)) = self.fleet.as_ref().and_then(|fleet| fleet.all().nth(node_index)) {
            process.kill();
        }
    }

    /// Restarts a node and waits until every shard is fully replicated.
    pub(crate) async fn restart(&self, node_index: usize) -> Result<(), BenchError> {
        if let Some(fleet) = &self.fleet {
            fleet.restart(node_index).await?;
        }
        Ok(())
    }
}

/// Raises the open file limit of this process. The nodes that it starts inherit the limit.
fn allow_files(user_count: usize, needed: u64) -> Result<(), BenchError> {
    use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};
    let limit = getrlimit(Resource::Nofile);
    let allowed = limit.current.unwrap_or(u64::MAX);
    if allowed >= needed {
        return Ok(());
    }
    let up_to_hard = Rlimit { current: limit.maximum.map(|maximum| maximum.min(needed)), maximum: limit.maximum };
    let beyond = Rlimit { current: Some(needed), maximum: Some(limit.maximum.unwrap_or(u64::MAX).max(needed)) };
    // Only root can raise the hard limit.
    let raised = setrlimit(Resource::Nofile, beyond).or_else(|_| setrlimit(Resource::Nofile, up_to_hard));
    let allowed = if raised.is_ok() { getrlimit(Resource::Nofile).current.unwrap_or(u64::MAX) } else { allowed };
    if allowed >= needed { Ok(()) } else { Err(BenchError::OpenFiles { count: user_count, needed, allowed }) }
}
