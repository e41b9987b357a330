//! `engage rebalance`: evens out client connections over the ready nodes.
//!
//! Each pass asks clients of the fuller nodes to reconnect, waits for them to return, and counts again. The nodes keep
//! no state for a rebalance, so it ends when this command does.

mod plan;

use std::time::Duration;

use anyhow::{Context as _, bail};
use clap::Args;
use serde::Serialize;
use serde_json::json;
use tokio::signal::unix::{SignalKind, signal};
use tokio::time::sleep;

use self::plan::{Distribution, StallDetector};
use crate::cli::polling::{WaitLimit, is_transient};
use crate::cli::progress::ProgressDisplay;
use crate::cli::target::{Permission, Target};
use crate::cli::{input, output};
use crate::client::{Api, ApiError, Cluster};
use crate::config::Span;
use crate::util::clock;

/// Small batches spread the reconnects evenly, and leave little in flight at Ctrl-C.
const BATCHES_PER_SECOND: u64 = 4;
/// A node accepts batches of up to 1,000 connections.
const RATE_MAX: u64 = 1_000 * BATCHES_PER_SECOND;
/// A pass closes connections for about this long.
const PASS_SECONDS: u64 = 5;
/// Clients reconnect within 250 ms, and nodes report their connection count at least once per second.
const MEASURE_AFTER: Duration = Duration::from_millis(1_500);
/// The longest reconnect delay of the clients.
const RETURN_TIMEOUT: Duration = Duration::from_secs(30);
/// How long transient errors are retried when reading the connection counts.
const STATUS_TIMEOUT_MS: u64 = 30_000;
/// The command gives up after this many consecutive passes with a failed request.
const FAILED_PASSES_MAX: u32 = 3;

#[derive(Debug, Args)]
pub(in crate::cli) struct Rebalance {
    /// Maximum number of connections to close per second, in the whole cluster
    #[arg(long, default_value = "200", value_parser = input::whole(1..=RATE_MAX))]
    rate: u64,
    /// Stop when every node is within this percentage of the mean, or within 2 connections
    #[arg(long, value_name = "PERCENT", default_value = "10", value_parser = input::whole(1..=100_u64))]
    tolerance: u64,
    /// Stop after this long, even if the nodes are not balanced
    #[arg(long, default_value = "30m", value_parser = input::span())]
    timeout: Span,
    /// Show each node's excess connections without closing any
    #[arg(long)]
    dry_run: bool,
    /// Print the result as JSON
    #[arg(long)]
    json: bool,
    #[command(flatten)]
    target: Target,
}

/// Why the command ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
enum Outcome {
    Balanced,
    /// A dry run found an imbalance.
    Unbalanced,
    Stalled,
    ClientsMissing,
    TimedOut,
    Interrupted,
}

/// One reading of the connection counts.
struct Measurement {
    /// The ready nodes. Not empty.
    names: Vec<String>,
    counts: Vec<u64>,
    /// Connections on all nodes, whether ready or not.
    total: u64,
    /// Names and states of the other nodes.
    skipped: Vec<String>,
}

impl Measurement {
    async fn take(api: &Api) -> anyhow::Result<Measurement> {
        let wait_limit = WaitLimit::new(Span::from_ms(STATUS_TIMEOUT_MS));
        let Cluster { nodes, .. } = wait_limit.call(async || api.cluster().await, is_transient).await?;
        let mut measurement = Measurement { names: Vec::new(), counts: Vec::new(), total: 0, skipped: Vec::new() };
        for node in nodes {
            measurement.total += node.connections.unwrap_or(0);
            match node.connections {
                Some(count) if node.state == "ready" => {
                    measurement.names.push(node.name);
                    measurement.counts.push(count);
                }
                _ => measurement.skipped.push(format!("{} ({})", node.name, node.state)),
            }
        }
        if measurement.names.is_empty() {
            bail!("no node is ready; hint: check `engage status`");
        }
        Ok(measurement)
    }
}

/// The progress of a rebalance. It outlives the passes, which Ctrl-C or the timeout can cancel at any point.
struct Progress {
    latest: Measurement,
    closed: u64,
}

impl Rebalance {
    pub(in crate::cli) async fn run(&self) -> anyhow::Result<()> {
        let api = self.target.api(Permission::Admin)?;
        let mut progress = Progress { latest: Measurement::take(&api).await?, closed: 0 };
        let outcome = if self.distribution(&progress.latest).to_move() == 0 {
            Outcome::Balanced
        } else if self.dry_run {
            Outcome::Unbalanced
        } else {
            let mut interrupt = signal(SignalKind::interrupt())?;
            output::note(format_args!(
                "rebalancing {} over {}: asking up to {} per second to reconnect; press Ctrl-C to stop",
                output::count(progress.latest.counts.iter().sum(), "connection"),
                output::count(progress.latest.names.len() as u64, "node"),
                output::count(self.rate, "client")
            ));
            let ended = tokio::select! {
                ended = self.run_passes(&api, &mut progress) => ended,
                () = sleep(self.timeout.duration()) => Ok(Outcome::TimedOut),
                _ = interrupt.recv() => Ok(Outcome::Interrupted),
            };
            ended.with_context(|| format!("stopped after closing {}", output::count(progress.closed, "connection")))?
        };
        output::ignore_broken_pipe(self.print_nodes(outcome, &progress))?;
        self.conclude(outcome, &progress)
    }

    fn distribution<'a>(&self, measurement: &'a Measurement) -> Distribution<'a> {
        Distribution { counts: &measurement.counts, tolerance_percent: self.tolerance }
    }

    async fn run_passes(&self, api: &Api, progress: &mut Progress) -> anyhow::Result<Outcome> {
        let mut display = ProgressDisplay::new();
        let mut detector = StallDetector::new(self.distribution(&progress.latest));
        let (mut to_move_max, mut failed_passes) = (0_u64, 0_u32);
        loop {
            let to_move = self.distribution(&progress.latest).to_move();
            to_move_max = to_move_max.max(to_move);
            display.count(to_move_max - to_move, to_move_max, "connections moved");
            if to_move == 0 {
                return Ok(Outcome::Balanced);
            }
            if detector.is_stalled() {
                return Ok(Outcome::Stalled);
            }
            let (total_before, closed_before) = (progress.latest.total, progress.closed);
            match self.shed_pass(api, progress).await {
                Ok(()) => failed_passes = 0,
                // A failed request may have closed connections, so measure again instead of repeating it.
                Err(error) if is_transient(&error) && failed_passes + 1 < FAILED_PASSES_MAX => failed_passes += 1,
                Err(error) => return Err(error.into()),
            }
            let closed = progress.closed - closed_before;
            // Without this check, a broken load balancer would let the passes disconnect almost every client.
            let total_min = if closed == 0 { 0 } else { total_before.saturating_sub(closed.div_ceil(2)) };
            if !wait_for_clients(api, total_min, &mut progress.latest).await? {
                return Ok(Outcome::ClientsMissing);
            }
            detector.record(closed, self.distribution(&progress.latest));
        }
    }

    /// Closes the connections of one pass, at no more than the configured rate.
    async fn shed_pass(&self, api: &Api, progress: &mut Progress) -> Result<(), ApiError> {
        let pass = self.distribution(&progress.latest).plan_pass(self.rate * PASS_SECONDS);
        for (name, mut left) in progress.latest.names.iter().zip(pass) {
            while left > 0 {
                let batch = left.min(self.rate.div_ceil(BATCHES_PER_SECOND));
                progress.closed += api.shed(name, batch).await?;
                left -= batch;
                sleep(Duration::from_micros(batch * 1_000_000 / self.rate)).await;
            }
        }
        Ok(())
    }

    fn print_nodes(&self, outcome: Outcome, progress: &Progress) -> anyhow::Result<()> {
        let Progress { latest, closed } = progress;
        if !latest.skipped.is_empty() {
            output::note(format_args!("skipped because not ready: {}", latest.skipped.join(", ")));
        }
        let nodes = latest.names.iter().zip(&latest.counts).zip(self.distribution(latest).excess());
        if self.json {
            let nodes: Vec<_> =
                nodes.map(|((name, count), excess)| json!({"name": name, "connections": count, "excess": excess})).collect();
            return output::json(&json!({"result": outcome, "closed": closed, "nodes": nodes}));
        }
        let mut rows = vec![["NODE", "CONNECTIONS", "EXCESS"].map(str::to_owned).to_vec()];
        rows.extend(nodes.map(|((name, count), excess)| vec![name.clone(), count.to_string(), excess.to_string()]));
        output::data(output::table(&rows))
    }

    /// Prints the closing message, or returns it as an error if the rebalance did not finish.
    fn conclude(&self, outcome: Outcome, progress: &Progress) -> anyhow::Result<()> {
        let closed = output::count(progress.closed, "connection");
        match outcome {
            Outcome::Balanced => output::note(format_args!("the ready nodes are balanced; closed {closed}")),
            Outcome::Unbalanced => {
                let to_move = output::count(self.distribution(&progress.latest).to_move(), "connection");
                output::note(format_args!("dry run: at least {to_move} must move; nothing was closed"));
            }
            Outcome::Stalled => {
                let emptiest = progress.latest.counts.iter().zip(&progress.latest.names).min().map_or("", |(_, name)| name.as_str());
                bail!(
                    "stopped after closing {closed}, because clients keep returning to the same nodes; hint: check that the load balancer or the clients' list of URLs includes {emptiest}, and that the load balancer is not sticky"
                );
            }
            Outcome::ClientsMissing => bail!(
                "stopped after closing {closed}, because the total number of connections did not recover; hint: check that clients can reach every node, then run this command again"
            ),
            Outcome::TimedOut => {
                bail!("timed out after {} and closing {closed}; hint: run this command again, or raise --rate or --timeout", self.timeout)
            }
            Outcome::Interrupted => bail!("interrupted after closing {closed}; hint: run this command again to continue"),
        }
        Ok(())
    }
}

/// Updates `latest` until the cluster has at least `total_min` connections. Returns `false` on timeout.
async fn wait_for_clients(api: &Api, total_min: u64, latest: &mut Measurement) -> anyhow::Result<bool> {
    let deadline = clock::monotonic() + RETURN_TIMEOUT;
    while clock::monotonic() < deadline {
        sleep(MEASURE_AFTER).await;
        *latest = Measurement::take(api).await?;
        if latest.total >= total_min {
            return Ok(true);
        }
    }
    Ok(false)
}
