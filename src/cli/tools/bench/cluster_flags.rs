//! The flags that describe the cluster: either the nodes that the benchmark starts, or an existing cluster at `--url`.

use std::net::{SocketAddr, ToSocketAddrs as _};
use std::path::PathBuf;
use std::time::Duration;

use anyhow::{anyhow, bail};
use clap::Args;

use crate::cli::input;
use crate::cli::target::{Permission, Target};
use crate::config::{COMMIT_DELAY_MAX_MS, Secret, Span};
use crate::tools::bench::BenchError;
use crate::tools::bench::options::{Job, LoadTarget, Own};

/// With slower syncs than this, a node cannot keep up with its cluster.
const SLOWER_SYNCS_MAX: Duration = Duration::from_secs(1);

#[derive(Debug, Args)]
pub(super) struct ClusterFlags {
    /// Number of nodes to start [default: 3; absent, answers, events, attributes, estimates, history and visitors 1; growth up to 5]
    #[arg(long, value_parser = input::whole::<usize>(1..=9))]
    nodes: Option<usize>,
    /// Number of shards in the started cluster [default: 16; growth up to 64]
    #[arg(long, value_parser = input::whole::<u16>(1..=1024))]
    shards: Option<u16>,
    /// Threads per started node for connections, and the same number for shards; 0 uses the node's defaults
    #[arg(long, default_value_t = 0, value_parser = input::whole::<u16>(0..=64))]
    node_threads: u16,
    /// Keep the Raft logs of started nodes in memory instead of syncing them to disk
    #[arg(long)]
    pub(super) memory: bool,
    /// One data directory per started node, such as `--data /a,/b,/c` [default: temporary directories]
    #[arg(long, value_name = "DIR", value_delimiter = ',', conflicts_with_all = ["memory", "url"])]
    data: Vec<PathBuf>,
    /// Add this delay to each sync on the second node, and report `deliver` latency separately for its shards
    #[arg(long, value_name = "SPAN", conflicts_with_all = ["memory", "url"], value_parser = input::span())]
    slow_disk: Option<Span>,
    /// `cluster.commit_delay` of the started nodes: the interval at which publishes and acks are committed
    #[arg(long, value_name = "SPAN", default_value = "0s", conflicts_with = "url", value_parser = input::span())]
    commit_delay: Span,
    /// URL of a further node in the `--url` cluster for clients to connect to; can be repeated
    #[arg(long, value_name = "URL", requires = "url")]
    also: Vec<String>,
    #[command(flatten)]
    target: Target,
}

impl ClusterFlags {
    pub(super) fn load_target(&self, job: Job) -> anyhow::Result<LoadTarget> {
        if self.target.is_given() { self.existing_cluster() } else { self.new_cluster(job) }
    }

    fn new_cluster(&self, job: Job) -> anyhow::Result<LoadTarget> {
        if self.commit_delay.ms() > COMMIT_DELAY_MAX_MS {
            bail!("--commit-delay is out of range; hint: 0s to {COMMIT_DELAY_MAX_MS}ms");
        }
        Ok(LoadTarget::Own(Own {
            node_count: self.node_count(job),
            shard_count: self.shard_count(job),
            thread_count: self.node_threads,
            is_durable: !self.memory,
            commit_delay: self.commit_delay.duration(),
        }))
    }

    fn existing_cluster(&self) -> anyhow::Result<LoadTarget> {
        let api = self.target.api(Permission::Admin)?;
        let mut addresses = vec![loopback_address(api.url())?];
        for url in &self.also {
            addresses.push(loopback_address(url)?);
        }
        Ok(LoadTarget::Given {
            addresses,
            key: Secret::new(self.target.key(Permission::Admin)?),
            jwt_secret: Secret::new(self.target.local.jwt_secret("set auth.jwt_secret")?),
        })
    }

    fn node_count(&self, job: Job) -> usize {
        let default_count = match job {
            Job::Absent | Job::Answers | Job::Events | Job::Attributes | Job::Estimates | Job::History | Job::Visitors => 1,
            Job::Idle | Job::Deliver | Job::Recover | Job::Commit | Job::Failover | Job::PageViews | Job::Campaign | Job::Triggers => 3,
            Job::Growth => 5,
        };
        self.nodes.unwrap_or(default_count)
    }

    fn shard_count(&self, job: Job) -> u16 {
        let default_count = if job == Job::Growth { 64 } else { 16 };
        self.shards.unwrap_or(default_count)
    }

    /// Returns one data directory per node, or none if the nodes use temporary directories.
    pub(super) fn data_directories(&self, job: Job) -> anyhow::Result<Vec<PathBuf>> {
        if self.data.is_empty() {
            return Ok(Vec::new());
        }
        let supports_data =
            matches!(job, Job::Idle | Job::Deliver | Job::Recover | Job::Failover | Job::PageViews | Job::Campaign | Job::Triggers);
        if !supports_data {
            bail!(
                "{} does not support --data; hint: use --data with idle, deliver, recover, failover, page-views, campaign or triggers",
                job.name()
            );
        }
        let node_count = self.node_count(job);
        if self.data.len() != node_count {
            bail!(
                "--data has {} entries for {node_count} nodes; hint: give one directory per node, as in --data /a,/b,/c",
                self.data.len()
            );
        }
        Ok(self.data.clone())
    }

    /// Returns the delay that `--slow-disk` adds to each sync on the second node.
    pub(super) fn slower_syncs(&self, job: Job) -> anyhow::Result<Option<Duration>> {
        let Some(delay) = self.slow_disk.map(Span::duration) else { return Ok(None) };
        if job != Job::Deliver || self.node_count(job) < 2 {
            bail!("--slow-disk requires `deliver` with at least two nodes, because it slows down the second node");
        }
        if !(Duration::from_millis(1)..=SLOWER_SYNCS_MAX).contains(&delay) {
            bail!("--slow-disk is out of range; hint: 1ms to {} s", SLOWER_SYNCS_MAX.as_secs());
        }
        Ok(Some(delay))
    }
}

/// Resolves a URL to a loopback socket address.
fn loopback_address(url: &str) -> anyhow::Result<SocketAddr> {
    let host = url
        .strip_prefix("http://")
        .ok_or_else(|| anyhow!("{url} is not an http URL; hint: bench uses plain HTTP to nodes on this machine"))?;
    let address = host.trim_end_matches('/').to_socket_addrs().ok().and_then(|mut addresses| addresses.next());
    let address = address.filter(|address| address.ip().is_loopback());
    Ok(address.ok_or_else(|| BenchError::NotLoopback { url: url.to_owned() })?)
}
