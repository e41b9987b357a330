//! `engage bench`: options and output. The measurements are in [`crate::tools::bench`].

use std::cell::RefCell;
use std::net::{SocketAddr, ToSocketAddrs as _};
use std::path::PathBuf;
use std::time::Duration;

use anyhow::{anyhow, bail};
use clap::{Args, ValueEnum};

use crate::cli::progress::ProgressDisplay;
use crate::cli::server::startup_message::not_optimised;
use crate::cli::target::{Permission, Target};
use crate::cli::{input, output};
use crate::config::{COMMIT_DELAY_MAX_MS, Secret, Span};
use crate::tools::bench::options::{HISTORY_CAMPAIGN_COUNT, Job, LoadTarget, Options, Own, PAGE_VIEW_RATE};
use crate::tools::bench::{self, BenchError, Crowd, Report, Stage};
use crate::tools::local_cluster::Progress;

#[derive(Debug, Args)]
#[command(mut_arg("url", |url| url.help("URL of a node in an existing local cluster, such as http://127.0.0.1:7400 [default: start new nodes]")))]
pub(in crate::cli) struct Bench {
    /// Benchmark to run
    #[arg(value_enum)]
    job: JobName,
    /// Number of users, each with one device [default: deliver and visitors 1000; idle, recover, commit and failover 10000; absent
    /// and answers 100000; growth up to 1000000; campaign 15000; page-views twice the rate; events 10000; triggers 2000;
    /// attributes and estimates 1000000; history 5000, or 1000000 with --freeing]
    #[arg(long, value_parser = input::whole::<usize>(1..=10_000_000))]
    users: Option<usize>,
    /// Number of responses that `answers` loads into the response store, and expires [default: 100000]
    #[arg(long, value_name = "COUNT", value_parser = input::whole::<usize>(1..=100_000_000))]
    responses: Option<usize>,
    /// Run `page-views` without campaigns, then with this many campaigns that have conditions, and compare the CPU cost
    #[arg(long, value_name = "COUNT", value_parser = input::whole::<usize>(1..=10_000))]
    conditions: Option<usize>,
    /// Run `page-views` while a survey waits for another page, so that each view is offered the survey and defers it
    #[arg(long, conflicts_with = "conditions")]
    waiting_survey: bool,
    /// Run `absent` with a plain campaign, then with variants and a goal, and compare the bytes per user
    #[arg(long)]
    experiment: bool,
    /// Run `campaign` without and with personalisation, and compare the times
    #[arg(long)]
    personalize: bool,
    /// Run `campaign` with users who ack it, and measure the time until the last confirm
    #[arg(long, conflicts_with = "personalize")]
    ack: bool,
    /// Number of campaigns that `history` runs and archives [default: 500]
    #[arg(long, value_name = "COUNT", value_parser = input::whole::<usize>(2..=10_000))]
    campaigns: Option<usize>,
    /// Run `history` with one large campaign, and compare the latency of deliveries before and while it is freed
    #[arg(long, conflicts_with = "campaigns")]
    freeing: bool,
    /// Number of visitors that arrive in `visitors` [default: 1000000]
    #[arg(long, value_name = "COUNT", value_parser = input::whole::<usize>(1..=4_000_000))]
    visitors: Option<usize>,
    /// Visitors that arrive per second in `visitors` [default: 1000]
    #[arg(long, value_name = "COUNT", value_parser = input::whole::<usize>(10..=1_000_000))]
    arrivals: Option<usize>,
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
    memory: bool,
    /// One data directory per started node, such as `--data /a,/b,/c` [default: temporary directories]
    #[arg(long, value_name = "DIR", value_delimiter = ',', conflicts_with_all = ["memory", "url"])]
    data: Vec<PathBuf>,
    /// Add this delay to each sync on the second node, and report `deliver` latency separately for its shards
    #[arg(long, value_name = "SPAN", conflicts_with_all = ["memory", "url"], value_parser = input::span())]
    slow_disk: Option<Span>,
    /// `cluster.commit_delay` of the started nodes: the interval at which publishes and acks are committed
    #[arg(long, value_name = "SPAN", default_value = "0s", conflicts_with = "url", value_parser = input::span())]
    commit_delay: Span,
    /// Duration of the measurement; in `answers` and `attributes`, the time between snapshots; in `history`,
    /// `outcomes.keep` (at least 1m); unused in `page-views`, `campaign` and `triggers`
    #[arg(long, default_value = "10s", value_parser = input::span())]
    span: Span,
    /// Duration of the warm-up before the measurement
    #[arg(long, default_value = "3s", value_parser = input::span())]
    warm_up: Span,
    /// Fixed rate in deliveries or page views per second (open loop) [default: closed loop; failover 1000; page-views
    /// 400; estimates, history and visitors 400; triggers 100; campaign no deliveries]
    #[arg(long, value_parser = input::rate())]
    rate: Option<f64>,
    /// Payload size in bytes
    #[arg(long, default_value_t = 200, value_parser = input::bytes(12..=16_384))]
    payload: usize,
    /// Maximum number of pending publishes to send in one request, or items per request to /v1/batch [default: 1;
    /// events, attributes and estimates 100]
    #[arg(long, value_parser = input::whole::<usize>(1..=1_000))]
    batch: Option<usize>,
    /// Pending deliveries per user in `recover` and `absent`
    #[arg(long, default_value_t = 20, value_parser = input::whole::<usize>(1..=64))]
    waiting: usize,
    /// Settled deliveries per user in `absent`
    #[arg(long, default_value_t = 20, value_parser = input::whole::<usize>(0..=4_000))]
    settled: usize,
    /// Number of times that `failover` kills a node
    #[arg(long, default_value_t = 6, value_parser = input::whole::<usize>(1..=100))]
    kills: usize,
    /// Concurrent commands in `commit`, or per shard in `growth`
    #[arg(long, default_value_t = 1_024, value_parser = input::whole::<usize>(1..=100_000))]
    writers: usize,
    /// Load generator threads
    #[arg(long, default_value_t = 1, value_parser = input::whole::<usize>(1..=64))]
    threads: usize,
    /// URL of a further node in the `--url` cluster for clients to connect to; can be repeated
    #[arg(long, value_name = "URL", requires = "url")]
    also: Vec<String>,
    /// Process of the `--url` cluster whose CPU time `deliver` reports; can be repeated
    #[arg(long, value_name = "PID", requires = "url")]
    pid: Vec<u32>,
    /// Print the results as JSON
    #[arg(long)]
    json: bool,
    /// Plot latency over time to this SVG file
    #[arg(long, value_name = "FILE")]
    plot: Option<PathBuf>,
    #[command(flatten)]
    target: Target,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
enum JobName {
    /// Memory per idle connection
    Idle,
    /// Throughput and latency of publish → offer → ack → confirm
    Deliver,
    /// Mass reconnect with pending deliveries, then a second reconnect that must deliver nothing
    Recover,
    /// Ledger commit throughput, without client sockets
    Commit,
    /// Memory per offline user, before and after erasing the users
    Absent,
    /// Memory, summary time and snapshot writes of stored responses; size and read speed of outcomes
    Answers,
    /// CPU per command as users, shards and nodes increase (a series of `commit` runs)
    Growth,
    /// Recovery time when owners are killed under load
    Failover,
    /// CPU, disk writes and latency of one-second connections with nothing to show, five per user
    PageViews,
    /// Time until a campaign reaches all connected users; with --rate, also the latency of other deliveries
    Campaign,
    /// Throughput of events that no campaign names, sent to /v1/batch; they must cause no commit
    Events,
    /// Latency from a triggering event to the offer, compared with a publish in the same run
    Triggers,
    /// Memory per user with ten stored attributes
    Attributes,
    /// Latency and accuracy of audience estimates, and the latency of deliveries without and with them
    Estimates,
    /// Growth of memory, CPU per page view, restart time and list time with the number of archived campaigns
    History,
    /// Rate and latency of deliveries to users, before and while a million visitors arrive
    Visitors,
}

/// The default node count for jobs that run nodes as separate processes.
const NODES: usize = 3;
const RESPONSES: usize = 100_000;
/// The default batch size of Segment's Python SDK.
const SEGMENT_BATCH: usize = 100;
const FAILOVER_RATE: f64 = 1_000.0;
const BESIDE_VISITORS_RATE: f64 = 400.0;
/// A page stays open for a second, and must be closed before the same user's next view.
const PAGE_VIEW_GAP_MIN_S: f64 = 1.2;
/// With slower syncs than this, a node cannot keep up with its cluster.
const SLOWER_SYNCS_MAX: Duration = Duration::from_secs(1);

impl Bench {
    pub(in crate::cli) async fn run(&self) -> anyhow::Result<()> {
        let options = self.options()?;
        if let Some(warning) = not_optimised() {
            output::note(format_args!("{warning}"));
        }
        let display = RefCell::new(ProgressDisplay::new());
        let progress = |stage: Stage| show(&mut display.borrow_mut(), stage);
        let report = match (options.job, self.conditions) {
            (Job::PageViews, Some(count)) => bench::run_conditions(&options, count, &progress).await?,
            (Job::PageViews, None) if self.waiting_survey => bench::run_waiting_survey(&options, &progress).await?,
            (Job::Absent, _) if self.experiment => bench::run_experiment(&options, &progress).await?,
            (Job::Campaign, _) if self.personalize => bench::run_personalized(&options, &progress).await?,
            (Job::Campaign, _) if self.ack => bench::run_acked(&options, &progress).await?,
            (Job::Deliver, _) if !self.pid.is_empty() => bench::run_with_pids(&options, &self.pid, &progress).await?,
            (Job::Answers, _) => bench::run_answers(&options, self.responses.unwrap_or(RESPONSES), &progress).await?,
            (Job::History, _) if self.freeing => bench::run_freeing(&options, &progress).await?,
            (Job::History, _) => bench::run_history(&options, self.campaigns.unwrap_or(HISTORY_CAMPAIGN_COUNT), &progress).await?,
            (Job::Visitors, _) => bench::run_visitors(&options, self.crowd(), &progress).await?,
            _ => bench::run(&options, &progress).await?,
        };
        display.borrow().end();
        let figures = || output::data(&report.title).and_then(|()| output::data(output::table(&report.rows())));
        output::ignore_broken_pipe(if self.json { output::json(&report.json()) } else { figures() })?;
        if let Some(path) = &self.plot {
            match bench::draw(&report, path)? {
                true => output::note(format_args!("wrote the latency plot to {}", path.display())),
                false => output::note(format_args!("this job has no latency plot; {} was not written", path.display())),
            }
        }
        verdict(&report)
    }

    fn crowd(&self) -> Crowd {
        let default = Crowd::default();
        Crowd { count: self.visitors.unwrap_or(default.count), rate: self.arrivals.map_or(default.rate, |count| count as f64) }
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
            JobName::PageViews => Job::PageViews,
            JobName::Campaign => Job::Campaign,
            JobName::Events => Job::Events,
            JobName::Triggers => Job::Triggers,
            JobName::Attributes => Job::Attributes,
            JobName::Estimates => Job::Estimates,
            JobName::History => Job::History,
            JobName::Visitors => Job::Visitors,
        };
        if self.rate.is_some_and(|rate| !(0.1..=1_000_000.0).contains(&rate)) {
            bail!("--rate is out of range; hint: 0.1 to 1000000 per second");
        }
        if self.responses.is_some() && job != Job::Answers {
            bail!("{} does not support --responses; hint: use --responses with answers", job.name());
        }
        if self.experiment && job != Job::Absent {
            bail!("{} does not support --experiment; hint: use --experiment with absent", job.name());
        }
        if self.personalize && job != Job::Campaign {
            bail!("{} does not support --personalize; hint: use --personalize with campaign", job.name());
        }
        if self.ack && job != Job::Campaign {
            bail!("{} does not support --ack; hint: use --ack with campaign", job.name());
        }
        if !self.pid.is_empty() && job != Job::Deliver {
            bail!("{} does not support --pid; hint: use --pid with deliver", job.name());
        }
        if let Some(pid) = self.pid.iter().find(|pid| bench::resources::cpu_seconds(**pid).is_none()) {
            bail!("cannot read the CPU time of process {pid}; hint: --pid needs Linux and a running process");
        }
        if self.conditions.is_some() && job != Job::PageViews {
            bail!("{} does not support --conditions; hint: use --conditions with page-views", job.name());
        }
        if self.waiting_survey && job != Job::PageViews {
            bail!("{} does not support --waiting-survey; hint: use --waiting-survey with page-views", job.name());
        }
        if (self.campaigns.is_some() || self.freeing) && job != Job::History {
            bail!("{} does not support --campaigns or --freeing; hint: use them with history", job.name());
        }
        if (self.visitors.is_some() || self.arrivals.is_some()) && job != Job::Visitors {
            bail!("{} does not support --visitors or --arrivals; hint: use them with visitors", job.name());
        }
        if self.memory && job == Job::History && !self.freeing {
            bail!("history does not support --memory, because it restarts a node");
        }
        if self.rate.is_some() && matches!(job, Job::Events | Job::Attributes) {
            bail!("{} does not support --rate, because it sends as fast as the node responds", job.name());
        }
        let view_rate = self.rate.unwrap_or(PAGE_VIEW_RATE);
        let user_count = self.users.unwrap_or(match job {
            Job::Deliver | Job::Visitors => 1_000,
            Job::Absent | Job::Answers => 100_000,
            Job::Growth | Job::Attributes | Job::Estimates => 1_000_000,
            Job::Idle | Job::Recover | Job::Commit | Job::Failover | Job::Events => 10_000,
            Job::Triggers => 2_000,
            Job::PageViews => (2.0 * view_rate).ceil() as usize,
            Job::Campaign => 15_000,
            Job::History if self.freeing => 1_000_000,
            Job::History => 5_000,
        });
        if job == Job::PageViews && (user_count as f64) < view_rate * PAGE_VIEW_GAP_MIN_S {
            bail!("a user's page views would overlap; hint: set --users to at least {PAGE_VIEW_GAP_MIN_S} times --rate");
        }
        if job == Job::Triggers && user_count < 2 {
            bail!("triggers needs at least 2 users, because each user receives either an event or a publish");
        }
        Ok(Options {
            job,
            place: self.place(job)?,
            disks: self.disks(job)?,
            slower_syncs: self.slower_syncs(job)?,
            user_count,
            span: self.span.duration(),
            warm_up: self.warm_up.duration(),
            rate: self.rate.or((job == Job::Failover).then_some(FAILOVER_RATE)).or((job == Job::Visitors).then_some(BESIDE_VISITORS_RATE)),
            payload_bytes: self.payload,
            batch_count: self.batch.unwrap_or(if matches!(job, Job::Events | Job::Attributes | Job::Estimates) {
                SEGMENT_BATCH
            } else {
                1
            }),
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
                Job::Absent | Job::Answers | Job::Events | Job::Attributes | Job::Estimates | Job::History | Job::Visitors => (1, 16),
                Job::Growth => (5, 64),
                Job::Idle | Job::Deliver | Job::Recover | Job::Commit | Job::Failover | Job::PageViews | Job::Campaign | Job::Triggers => {
                    (NODES, 16)
                }
            };
            let (node_count, shard_count) = (self.nodes.unwrap_or(nodes), self.shards.unwrap_or(shards));
            if self.commit_delay.ms() > COMMIT_DELAY_MAX_MS {
                bail!("--commit-delay is out of range; hint: 0s to {COMMIT_DELAY_MAX_MS}ms");
            }
            let (thread_count, is_durable, commit_delay) = (self.node_threads, !self.memory, self.commit_delay.duration());
            return Ok(LoadTarget::Own(Own { node_count, shard_count, thread_count, is_durable, commit_delay }));
        }
        let api = self.target.api(Permission::Admin)?;
        let urls = std::iter::once(api.url().to_owned()).chain(self.also.iter().cloned());
        let addresses = urls.map(|url| address(&url)).collect::<anyhow::Result<Vec<_>>>()?;
        Ok(LoadTarget::Given {
            addresses,
            key: Secret::new(self.target.key(Permission::Admin)?),
            jwt_secret: Secret::new(self.target.local.jwt_secret("set auth.jwt_secret")?),
        })
    }
}

impl Bench {
    fn disks(&self, job: Job) -> anyhow::Result<Vec<PathBuf>> {
        let node_count = self.nodes.unwrap_or(NODES);
        let has_processes =
            matches!(job, Job::Idle | Job::Deliver | Job::Recover | Job::Failover | Job::PageViews | Job::Campaign | Job::Triggers);
        if !self.data.is_empty() && !has_processes {
            bail!(
                "{} does not support --data; hint: use --data with idle, deliver, recover, failover, page-views, campaign or triggers",
                job.name()
            );
        }
        if !self.data.is_empty() && self.data.len() != node_count {
            bail!(
                "--data has {} entries for {node_count} nodes; hint: give one directory per node, as in --data /a,/b,/c",
                self.data.len()
            );
        }
        Ok(self.data.clone())
    }

    fn slower_syncs(&self, job: Job) -> anyhow::Result<Option<Duration>> {
        let Some(delay) = self.slow_disk.map(Span::duration) else { return Ok(None) };
        if job != Job::Deliver || self.nodes.is_some_and(|count| count < 2) {
            bail!("--slow-disk requires `deliver` with at least two nodes, because it slows down the second node");
        }
        if !(Duration::from_millis(1)..=SLOWER_SYNCS_MAX).contains(&delay) {
            bail!("--slow-disk is out of range; hint: 1ms to {} s", SLOWER_SYNCS_MAX.as_secs());
        }
        Ok(Some(delay))
    }
}

/// Resolves a URL to a loopback socket address.
fn address(url: &str) -> anyhow::Result<SocketAddr> {
    let host = url
        .strip_prefix("http://")
        .ok_or_else(|| anyhow!("{url} is not an http URL; hint: bench uses plain HTTP to nodes on this machine"))?;
    let address = host.trim_end_matches('/').to_socket_addrs().ok().and_then(|mut addresses| addresses.next());
    let address = address.filter(|address| address.ip().is_loopback());
    Ok(address.ok_or_else(|| BenchError::NotLoopback { url: url.to_owned() })?)
}

/// Fails if the run violated a guarantee.
fn verdict(report: &Report) -> anyhow::Result<()> {
    if report.broken.is_empty() {
        output::note(format_args!("nothing was lost, and nothing was offered again after its confirm"));
        return Ok(());
    }
    bail!("{}", report.broken.join("; "))
}

fn show(display: &mut ProgressDisplay, stage: Stage) {
    match stage {
        Stage::Nodes(Progress::First) => display.set_message("starting n1"),
        Stage::Nodes(Progress::Joining) => display.set_message("joining any other nodes"),
        Stage::Nodes(Progress::Spreading { done, all }) => {
            display.count(u64::try_from(done).unwrap_or(0), u64::try_from(all).unwrap_or(0), "shards placed");
        }
        Stage::Count { done, all, what } => display.count(done, all, what),
        Stage::Say(line) => display.set_message(line),
    }
}
