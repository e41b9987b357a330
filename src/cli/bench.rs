//! `engage bench`: what is asked for, and how it is shown. What is measured, and how, stands in [`crate::bench`].

use std::cell::RefCell;
use std::net::{SocketAddr, ToSocketAddrs as _};
use std::path::PathBuf;
use std::time::Duration;

use anyhow::{anyhow, bail};
use clap::builder::RangedU64ValueParser;
use clap::{Args, ValueEnum};

use super::greeting::not_optimised;
use super::output;
use super::progress::ProgressDisplay;
use super::target::{Need, Target};
use crate::bench::options::{Job, LoadTarget, Options, Own};
use crate::bench::{self, BenchError, Report, Stage};
use crate::config::{COMMIT_DELAY_MAX_MS, Secret, Span};
use crate::fleet::Progress;

#[derive(Debug, Args)]
#[command(mut_arg("url", |url| url.help("A node of the cluster to load, on this machine, like http://127.0.0.1:7400 [default: nodes are started]")))]
pub(super) struct Bench {
    /// What is measured
    #[arg(value_enum)]
    job: JobName,
    /// Users, each with one device [default: 1000; idle, recover, commit and failover 10000; absent and answers 100000, growth up to 1000000]
    #[arg(long, value_parser = RangedU64ValueParser::<usize>::new().range(1..=10_000_000))]
    users: Option<usize>,
    /// Nodes that are started [default: 3; absent and answers 1, growth up to 5]
    #[arg(long, value_parser = RangedU64ValueParser::<usize>::new().range(1..=9))]
    nodes: Option<usize>,
    /// Shards of the nodes that are started [default: 16; growth up to 64]
    #[arg(long, value_parser = clap::value_parser!(u16).range(1..=1024))]
    shards: Option<u16>,
    /// Threads of each started node for connections, and as many for its shards; 0: as a node has by default
    #[arg(long, default_value_t = 0, value_parser = clap::value_parser!(u16).range(0..=64))]
    node_threads: u16,
    /// Keep the logs of the nodes that are started in memory, rather than synced to disk
    #[arg(long)]
    memory: bool,
    /// A folder for the data of each node that is started, such as on a disk of its own: `--data /a,/b,/c` [default: all where temporary files are]
    #[arg(long, value_name = "DIR", value_delimiter = ',', conflicts_with_all = ["memory", "url"])]
    data: Vec<PathBuf>,
    /// Let each sync of the second node take so much longer, and tell the waits of `deliver` for the shards that it leads apart from the others
    #[arg(long, value_name = "SPAN", conflicts_with_all = ["memory", "url"])]
    slow_disk: Option<Span>,
    /// The `cluster.commit_delay` of the nodes that are started: so long a publish or an ack may wait for others
    #[arg(long, value_name = "SPAN", default_value = "0s", conflicts_with = "url")]
    commit_delay: Span,
    /// How long is measured
    #[arg(long, default_value = "10s")]
    span: Span,
    /// How long the load runs before that
    #[arg(long, default_value = "3s")]
    warm_up: Span,
    /// Deliveries per second, whatever the nodes do (open loop) [default: a closed loop; failover 1000]
    #[arg(long)]
    rate: Option<f64>,
    /// Bytes of each payload
    #[arg(long, default_value_t = 200, value_parser = RangedU64ValueParser::<usize>::new().range(12..=16_384))]
    payload: usize,
    /// Publishes that go in one request at most, where so many wait
    #[arg(long, default_value_t = 1, value_parser = RangedU64ValueParser::<usize>::new().range(1..=1_000))]
    batch: usize,
    /// What waits for each user of `recover` and `absent`
    #[arg(long, default_value_t = 20, value_parser = RangedU64ValueParser::<usize>::new().range(1..=64))]
    waiting: usize,
    /// Deliveries that each user of `absent` has settled
    #[arg(long, default_value_t = 20, value_parser = RangedU64ValueParser::<usize>::new().range(0..=4_000))]
    settled: usize,
    /// Kills of `failover`
    #[arg(long, default_value_t = 6, value_parser = RangedU64ValueParser::<usize>::new().range(1..=100))]
    kills: usize,
    /// Commands under way at once in `commit`; in `growth`, for each shard
    #[arg(long, default_value_t = 1_024, value_parser = RangedU64ValueParser::<usize>::new().range(1..=100_000))]
    writers: usize,
    /// Threads of the generator
    #[arg(long, default_value_t = 1, value_parser = RangedU64ValueParser::<usize>::new().range(1..=64))]
    threads: usize,
    /// More nodes of the cluster that `--url` names, for clients to connect to
    #[arg(long, value_name = "URL", requires = "url")]
    also: Vec<String>,
    /// Print the figures as JSON
    #[arg(long)]
    json: bool,
    /// Draw latency over time into this SVG file
    #[arg(long, value_name = "FILE")]
    plot: Option<PathBuf>,
    #[command(flatten)]
    target: Target,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
enum JobName {
    /// Connections that said hello and have nothing to do: the memory of each
    Idle,
    /// publish → offer → ack → confirm
    Deliver,
    /// Much waits for each user, and all connect at once; again when all is confirmed: nothing may come
    Recover,
    /// Commits of the ledger, without sockets of clients
    Commit,
    /// Users who are not connected: the memory of each, and what is left when they are forgotten
    Absent,
    /// A campaign that one in five people answers: what its outcomes take, and how fast they are read
    Answers,
    /// What a command costs in CPU as users, shards and nodes become more: runs of `commit`, one after the other
    Growth,
    /// Owners are killed under load
    Failover,
}

/// Nodes of the jobs whose nodes are processes.
const NODES: usize = 3;
const FAILOVER_RATE: f64 = 1_000.0;
/// With a slower disk a node can't follow its cluster at all.
const SLOWER_SYNCS_MAX: Duration = Duration::from_secs(1);

impl Bench {
    pub(super) async fn run(&self) -> anyhow::Result<()> {
        let options = self.options()?;
        if let Some(words) = not_optimised() {
            output::note(format_args!("{words}"));
        }
        let shown = RefCell::new(ProgressDisplay::new());
        let report = bench::run(&options, &|stage| show(&mut shown.borrow_mut(), stage)).await?;
        shown.borrow().end();
        let figures = || output::data(&report.title).and_then(|()| output::data(output::table(&report.rows())));
        output::read_or_not(if self.json { output::json(&report.json()) } else { figures() })?;
        if let Some(path) = &self.plot {
            match bench::draw(&report, path)? {
                true => output::note(format_args!("latency over time is drawn in {}", path.display())),
                false => output::note(format_args!("this job has no latency over time; {} is not written", path.display())),
            }
        }
        verdict(&report)
    }

    fn options(&self) -> anyhow::Result<Options> {
        let job = match self.job {
            JobName::Idle => Job::Idle,
            JobName::Deliver => Job::Deliver,
            JobName::Recover => Job::Recover,
            JobName::Commit => Job::Commit,
            JobName::Absent => Job::Absent,
            JobName::Answers => Job::Answers,
            JobName::Growth => Job::Growth,
            JobName::Failover => Job::Failover,
        };
        if self.rate.is_some_and(|rate| !(0.1..=1_000_000.0).contains(&rate)) {
            bail!("--rate is out of range; hint: 0.1 to 1000000 per second");
        }
        let user_count = self.users.unwrap_or(match job {
            Job::Deliver => 1_000,
            Job::Absent | Job::Answers => 100_000,
            Job::Growth => 1_000_000,
            Job::Idle | Job::Recover | Job::Commit | Job::Failover => 10_000,
        });
        Ok(Options {
            job,
            place: self.place(job)?,
            disks: self.disks(job)?,
            slower_syncs: self.slower_syncs(job)?,
            user_count,
            span: self.span.duration(),
            warm_up: self.warm_up.duration(),
            rate: self.rate.or((job == Job::Failover).then_some(FAILOVER_RATE)),
            payload_bytes: self.payload,
            batch_count: self.batch,
            waiting_count: self.waiting,
            settled_count: self.settled,
            kill_count: self.kills,
            writer_count: self.writers,
            thread_count: self.threads,
        })
    }

    fn place(&self, job: Job) -> anyhow::Result<LoadTarget> {
        if !self.target.is_given() {
            let (nodes, shards) = match job {
                Job::Absent | Job::Answers => (1, 16),
                Job::Growth => (5, 64),
                Job::Idle | Job::Deliver | Job::Recover | Job::Commit | Job::Failover => (NODES, 16),
            };
            let (node_count, shard_count) = (self.nodes.unwrap_or(nodes), self.shards.unwrap_or(shards));
            if self.commit_delay.ms() > COMMIT_DELAY_MAX_MS {
                bail!("--commit-delay is out of range; hint: 0s to {COMMIT_DELAY_MAX_MS}ms");
            }
            let (thread_count, is_durable, commit_delay) = (self.node_threads, !self.memory, self.commit_delay.duration());
            return Ok(LoadTarget::Own(Own { node_count, shard_count, thread_count, is_durable, commit_delay }));
        }
        let api = self.target.api(Need::Admin)?;
        let urls = std::iter::once(api.url().to_owned()).chain(self.also.iter().cloned());
        let addresses = urls.map(|url| address(&url)).collect::<anyhow::Result<Vec<_>>>()?;
        Ok(LoadTarget::Given {
            addresses,
            key: Secret::new(self.target.key(Need::Admin)?),
            jwt_secret: Secret::new(self.target.local.jwt_secret("give --data-dir of the node")?),
        })
    }
}

impl Bench {
    fn disks(&self, job: Job) -> anyhow::Result<Vec<PathBuf>> {
        let node_count = self.nodes.unwrap_or(NODES);
        let has_processes = matches!(job, Job::Idle | Job::Deliver | Job::Recover | Job::Failover);
        if !self.data.is_empty() && !has_processes {
            bail!("{} has no folders for its nodes; hint: --data is for idle, deliver, recover and failover", job.name());
        }
        if !self.data.is_empty() && self.data.len() != node_count {
            bail!("--data names {} for {node_count} nodes; hint: one for each, as in --data /a,/b,/c", self.data.len());
        }
        Ok(self.data.clone())
    }

    fn slower_syncs(&self, job: Job) -> anyhow::Result<Option<Duration>> {
        let Some(delay) = self.slow_disk.map(Span::duration) else { return Ok(None) };
        if job != Job::Deliver || self.nodes.is_some_and(|count| count < 2) {
            bail!("--slow-disk is for `deliver` with two nodes or more: it slows down the second");
        }
        if !(Duration::from_millis(1)..=SLOWER_SYNCS_MAX).contains(&delay) {
            bail!("--slow-disk is out of range; hint: 1ms to {} s", SLOWER_SYNCS_MAX.as_secs());
        }
        Ok(Some(delay))
    }
}

/// Where a node of this machine listens.
fn address(url: &str) -> anyhow::Result<SocketAddr> {
    let host = url
        .strip_prefix("http://")
        .ok_or_else(|| anyhow!("{url} is not http; hint: a bench speaks plain http to nodes of this machine"))?;
    let address = host.trim_end_matches('/').to_socket_addrs().ok().and_then(|mut addresses| addresses.next());
    let address = address.filter(|address| address.ip().is_loopback());
    Ok(address.ok_or_else(|| BenchError::NotLoopback { url: url.to_owned() })?)
}

/// What is now true.
fn verdict(report: &Report) -> anyhow::Result<()> {
    if report.broken.is_empty() {
        output::note(format_args!("nothing was lost, and nothing was offered again after its confirm"));
        return Ok(());
    }
    bail!("{}", report.broken.join("; "))
}

fn show(shown: &mut ProgressDisplay, stage: Stage) {
    match stage {
        Stage::Nodes(Progress::First) => shown.say("n1 starts"),
        Stage::Nodes(Progress::Joining) => shown.say("the others, if any, join it"),
        Stage::Nodes(Progress::Spreading { done, all }) => {
            shown.count(u64::try_from(done).unwrap_or(0), u64::try_from(all).unwrap_or(0), "shards are where they belong");
        }
        Stage::Count { done, all, what } => shown.count(done, all, what),
        Stage::Say(line) => shown.say(line),
    }
}
