//! The `deliver` job: publish → offer → ack → confirm, in a closed loop or at a fixed rate.

use std::rc::Rc;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use tokio::sync::mpsc;
use tokio::task::JoinSet;

use crate::ledger::model::ids::UserId;
use crate::shard::hash::shard_of;
use crate::telemetry::names;
use crate::tools::bench::BenchError;
use crate::tools::bench::generator::dispatch;
use crate::tools::bench::generator::simulated_user::{EXCHANGES_MAX, SimulatedUser};
use crate::tools::bench::generator::socket::Socket;
use crate::tools::bench::generator::worker_context::WorkerContext;
use crate::tools::bench::generator::workers::{Directive, Shared, WorkerShare, Workers};
use crate::tools::bench::options::Options;
use crate::tools::bench::report::Report;
use crate::tools::bench::run::{Show, Stage, user_name};
use crate::tools::bench::syncs::AllSyncs;
use crate::tools::bench::tally::Tally;
use crate::tools::bench::target_nodes::TargetNodes;
use crate::tools::local_cluster::SLOW_NODE;
use crate::util::clock;

/// Maximum concurrent connection attempts per thread.
const OPENING_MAX: usize = 64;
/// Connection attempts per user.
const ATTEMPTS: usize = 10;
const RETRY_DELAY: Duration = Duration::from_millis(200);
/// How long to wait for in-flight exchanges at the end.
const DRAIN_TIMEOUT: Duration = Duration::from_secs(15);
const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// Parameters for the worker threads.
#[derive(Clone, Copy, Debug)]
struct Plan {
    user_count: usize,
    /// Interval between exchanges on one thread. `None` without a fixed rate.
    every: Option<Duration>,
}

/// Connects all users and starts the exchanges.
pub(crate) async fn begin(nodes: &TargetNodes, options: &Options, show: Show<'_>) -> Result<Workers, BenchError> {
    let every = options.rate.map(|rate| Duration::from_secs_f64(options.thread_count as f64 / rate));
    let plan = Plan { user_count: options.user_count, every };
    let workers =
        Workers::start(Shared::new(nodes, options), options.thread_count, move |context, share| run_worker(context, share, plan))?;
    workers.reach(options.user_count as u64, "users connected", |shared| &shared.connected_count, show).await?;
    let begun = clock::monotonic();
    workers.shared.directive.send_replace(Directive { begun: Some(begun), from: Some(begun + options.warm_up), until: None, dead: None });
    Ok(workers)
}

/// Stops starting exchanges and waits for those in flight. Returns how many did not finish in time.
pub(crate) async fn drain(workers: &Workers) -> u64 {
    let until = clock::monotonic();
    workers.shared.directive.send_modify(|directive| directive.until = Some(until));
    while clock::monotonic() < until + DRAIN_TIMEOUT && workers.shared.in_flight_count.load(Ordering::Relaxed) > 0 {
        tokio::time::sleep(POLL_INTERVAL).await;
    }
    workers.shared.in_flight_count.load(Ordering::Relaxed)
}

pub(crate) async fn run(nodes: &TargetNodes, options: &Options, show: Show<'_>) -> Result<Report, BenchError> {
    let on_slow_disk = match options.slower_syncs {
        Some(_) => Some(on_slow_disk(nodes, options).await?),
        None => None,
    };
    let workers = begin(nodes, options, show).await?;
    if let Some(users) = on_slow_disk {
        workers.shared.on_slow_disk.get_or_init(|| users);
    }
    show(Stage::step("warming up"));
    tokio::time::sleep(options.warm_up).await;
    let metrics_before = nodes.metrics().await?;
    let (cpu_before, wakeups_before) = (nodes.cpu_seconds(), nodes.wakeups());
    let exchanges = |workers: &Workers| workers.shared.exchange_count.load(Ordering::Relaxed);
    let (exchanges_before, from) = (exchanges(&workers), clock::monotonic());
    while clock::monotonic() < from + options.span {
        show(Stage::Count { done: (clock::monotonic() - from).as_secs(), all: options.span.as_secs(), what: "seconds" });
        tokio::time::sleep(POLL_INTERVAL).await;
    }
    let (done, took) = (exchanges(&workers) - exchanges_before, clock::monotonic() - from);
    let cpu = nodes.cpu_seconds().zip(cpu_before).map(|(after, before)| after - before);
    let wakeups = nodes.wakeups();
    let metrics = nodes.metrics().await?;
    let unfinished = drain(&workers).await;
    let skipped = workers.shared.skipped_count.load(Ordering::Relaxed);
    let tally = workers.finish().await?;

    let pace = options.rate.map_or("closed loop".to_owned(), |rate| format!("target {rate}/s"));
    let mut report = Report::new(format!("deliver, {} users, {pace}", options.user_count));
    report.add("deliveries_per_second", "deliveries/s", done as f64 / took.as_secs_f64());
    if let Some(cpu) = cpu {
        report.add("server_cpu_s_per_1000", "CPU s per 1,000 deliveries, all nodes", cpu / (done.max(1) as f64) * 1_000.0);
    }
    for (kind, count) in wakeups {
        let since = count.saturating_sub(wakeups_before.get(kind).copied().unwrap_or_default());
        let each = since as f64 / done.max(1) as f64;
        report.add(&format!("wakeups_{kind}_per_delivery"), &format!("thread wake-ups per delivery, {kind}"), each);
    }
    report.add_waits("publish_to_201", "publish to 201", &tally.published);
    report.add_waits("publish_to_offer", "publish to offer", &tally.offered);
    if options.slower_syncs.is_some() {
        report.add_waits("offer_on_slow_disk", "publish to offer, leader on the slow disk", &tally.offered_on_slow_disk);
        report.add_waits("offer_elsewhere", "publish to offer, other leaders", &tally.offered_elsewhere);
    }
    report.add_waits("publish_to_confirm", "publish to confirm", &tally.confirmed);
    let (syncs, syncs_before) = (AllSyncs::of(&metrics), AllSyncs::of(&metrics_before));
    if let Some(count) = syncs.count_since(&syncs_before) {
        report.add("syncs_per_delivery", "syncs per delivery, all nodes", count / done.max(1) as f64);
    }
    syncs.report_since(&syncs_before, &mut report);
    let increase = |name: &str| {
        let each =
            metrics.iter().zip(&metrics_before).filter_map(|(after, before)| Some(metric_sum(after, name)? - metric_sum(before, name)?));
        each.reduce(|all, more| all + more)
    };
    if let [Some(commands), Some(entries)] = ["sum", "count"].map(|part| increase(&format!("{}_{part}", names::ENTRY_COMMANDS))) {
        report.add("commands_per_entry", "commands per log entry", commands / entries.max(1.0));
    }
    if let Some(count) = increase(names::SHARD_ELECTIONS_TOTAL) {
        report.add("elections", "leader elections", count);
    }
    report.add("not_begun", "rounds skipped (too many in flight)", skipped as f64);
    report.add("unfinished", "rounds unfinished 15 s after the end", unfinished as f64);
    report.add_guarantee_counts(&tally);
    report.series.push(("publish to confirm".to_owned(), tally.confirmed.points()));
    if unfinished > 0 {
        report.broken.push(format!("{unfinished} rounds did not finish within 15 s of the end"));
    }
    Ok(report)
}

/// Sums all series of a metric in a node's `/metrics`. Returns `None` if the metric is missing.
pub(super) fn metric_sum(metrics: &str, name: &str) -> Option<f64> {
    let counts = metrics.lines().filter(|line| line.starts_with(name));
    counts.filter_map(|line| line.rsplit_once(' ')?.1.parse::<f64>().ok()).reduce(|all, more| all + more)
}

/// Returns, for each user, whether the node with the slow disk leads their shard.
async fn on_slow_disk(nodes: &TargetNodes, options: &Options) -> Result<Vec<bool>, BenchError> {
    let cluster = nodes.cluster(0).await?;
    let name = nodes.name(SLOW_NODE - 1);
    let shard_count = u16::try_from(cluster.shards.len()).expect("shard count fits in u16");
    let is_led_there = |number| {
        let user = UserId::parse(&user_name(number)).expect("generated user IDs are valid");
        let shard = u32::from(shard_of(&user, shard_count).0);
        name.is_some() && cluster.shards.iter().any(|led| led.shard == shard && led.leader == name)
    };
    Ok((0..options.user_count).map(is_led_there).collect())
}

/// Runs one worker thread's share of the job.
async fn run_worker(context: Rc<WorkerContext>, share: WorkerShare, plan: Plan) -> Tally {
    let mut over = context.over.clone();
    let mut directive = context.shared.directive.subscribe();
    let users = connect(&context, share.of(plan.user_count)).await;
    let begun = tokio::select! {
        _ = over.wait_for(|is_over| *is_over) => return context.take(),
        directive = directive.wait_for(|directive| directive.begun.is_some()) => directive.ok().and_then(|directive| directive.begun).unwrap_or_else(clock::monotonic),
    };
    let mut tasks = JoinSet::new();
    let mut senders = Vec::with_capacity(users.len());
    for (user, socket) in users {
        let (sender, due) = mpsc::channel(EXCHANGES_MAX);
        senders.push(sender);
        tasks.spawn_local(user.run(socket, due));
    }
    match plan.every {
        None if context.is_closed_loop() => {
            for sender in &senders {
                // The channel is still empty, so this cannot fail.
                let _ = sender.try_send(begun);
            }
        }
        None => {}
        Some(every) => {
            if let Err(error) = dispatch::start(Arc::clone(&context.shared), senders.clone(), begun, every) {
                context.tally.borrow_mut().error(format!("the pace: {error}"));
            }
        }
    }
    // The tasks finish when the run ends.
    while tasks.join_next().await.is_some() {}
    context.take()
}

/// Connects users with limited concurrency.
async fn connect(context: &Rc<WorkerContext>, numbers: impl Iterator<Item = usize>) -> Vec<(SimulatedUser, Socket)> {
    let mut connected = Vec::new();
    let mut tasks = JoinSet::new();
    for number in numbers {
        if tasks.len() >= OPENING_MAX {
            connected.extend(tasks.join_next().await.and_then(Result::ok).flatten());
        }
        let context = Rc::clone(context);
        tasks.spawn_local(async move {
            let mut user = SimulatedUser::new(number, user_name(number), Rc::clone(&context));
            for _ in 0..ATTEMPTS {
                match user.connect().await {
                    Ok(socket) => {
                        context.shared.connected_count.fetch_add(1, Ordering::Relaxed);
                        return Some((user, socket));
                    }
                    Err(error) => context.tally.borrow_mut().error(format!("connect: {}", error.kind())),
                }
                tokio::time::sleep(RETRY_DELAY).await;
            }
            None
        });
    }
    while let Some(done) = tasks.join_next().await {
        connected.extend(done.ok().flatten());
    }
    // Each node welcomes its users in batches. In that order, the load would move from one node to the next.
    connected.sort_unstable_by_key(|(user, _)| user.number);
    connected
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn elections_are_summed_over_groups() {
        let metrics = "# TYPE engage_shard_elections_total counter\nengage_shard_elections_total{shard=\"0\"} 2\n\
                       engage_connections 7\nengage_shard_elections_total{shard=\"meta\"} 1\n";
        assert_eq!(metric_sum(metrics, names::SHARD_ELECTIONS_TOTAL), Some(3.0));
        assert_eq!(metric_sum("", names::SHARD_ELECTIONS_TOTAL), None, "a node that did not respond");
    }
}
