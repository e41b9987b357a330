//! The `idle` job: measures the memory and CPU cost of idle connections.

use std::rc::Rc;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use tokio::task::JoinSet;

use crate::tools::bench::BenchError;
use crate::tools::bench::generator::simulated_user::SimulatedUser;
use crate::tools::bench::generator::worker_context::WorkerContext;
use crate::tools::bench::generator::workers::{Directive, Shared, WorkerShare, Workers};
use crate::tools::bench::options::Options;
use crate::tools::bench::report::Report;
use crate::tools::bench::run::{Show, Stage, user_name};
use crate::tools::bench::tally::Tally;
use crate::tools::bench::target_nodes::TargetNodes;
use crate::util::clock;

/// These connections are opened before the baseline is taken, to exclude one-time allocations.
const WARM_COUNT: usize = 100;
const OPENING_MAX: usize = 64;
/// Time for memory that was needed only for the hellos to be released.
const PAUSE: Duration = Duration::from_secs(5);

pub(crate) async fn run(nodes: &TargetNodes, options: &Options, show: Show<'_>) -> Result<Report, BenchError> {
    let count = options.user_count;
    let workers = Workers::start(Shared::new(nodes, options), options.thread_count, move |context, share| hold(context, share, count))?;
    workers.reach(WARM_COUNT.min(count) as u64, "users connected", |shared| &shared.connected_count, show).await?;
    tokio::time::sleep(Duration::from_secs(1)).await;
    let before = nodes.resident_bytes();
    let begun = clock::monotonic();
    workers.shared.directive.send_replace(Directive { begun: Some(begun), ..Directive::default() });
    workers.reach(count as u64, "users connected", |shared| &shared.connected_count, show).await?;
    let took = clock::monotonic() - begun;
    show(Stage::step("all users connected, waiting for memory to stabilize"));
    tokio::time::sleep(PAUSE).await;
    let after = nodes.resident_bytes();
    let cpu_before = nodes.cpu_seconds();
    tokio::time::sleep(PAUSE).await;
    let cpu = nodes.cpu_seconds().zip(cpu_before).map(|(after, before)| after - before);
    let tally = workers.finish().await?;

    let measured = count.saturating_sub(WARM_COUNT).max(1) as f64;
    let mut report = Report::new(format!("idle, {count} users"));
    if let Some((after, before)) = after.zip(before) {
        report.add("resident_kib_per_user", "resident KiB per connected user", after.saturating_sub(before) as f64 / measured / 1_024.0);
        report.add("resident_mib", "resident MiB, all nodes", after as f64 / 1_048_576.0);
    }
    if let Some(cpu) = cpu {
        report.add("idle_cpu_percent", "idle CPU, % of one core, all nodes", cpu / PAUSE.as_secs_f64() * 100.0);
    }
    report.add("hellos_per_second", "hellos/s", measured / took.as_secs_f64());
    report.add_guarantee_counts(&tally);
    Ok(report)
}

/// Connects users and responds to pings until the run ends. The first [`WARM_COUNT`] users connect early.
async fn hold(context: Rc<WorkerContext>, share: WorkerShare, count: usize) -> Tally {
    let mut directive = context.shared.directive.subscribe();
    let mut over = context.over.clone();
    let mut open = JoinSet::new();
    let turns = Arc::new(tokio::sync::Semaphore::new(OPENING_MAX));
    for number in share.of(count) {
        if number >= WARM_COUNT && directive.borrow().begun.is_none() {
            tokio::select! {
                _ = over.wait_for(|is_over| *is_over) => return context.take(),
                _ = directive.wait_for(|directive| directive.begun.is_some()) => {}
            }
        }
        let Ok(turn) = Arc::clone(&turns).acquire_owned().await else { break };
        open.spawn_local(stay(Rc::clone(&context), number, turn));
    }
    while open.join_next().await.is_some() {}
    context.take()
}

async fn stay(context: Rc<WorkerContext>, number: usize, turn: impl Sized) {
    let mut user = SimulatedUser::new(number, user_name(number), Rc::clone(&context));
    let socket = user.connect().await;
    drop(turn);
    match socket {
        Ok(mut socket) => {
            context.shared.connected_count.fetch_add(1, Ordering::Relaxed);
            let mut over = context.over.clone();
            loop {
                tokio::select! {
                    _ = over.wait_for(|is_over| *is_over) => return,
                    ended = socket.read(|_| {}) => if let Err(error) = ended {
                        context.tally.borrow_mut().error(format!("connection: {}", error.kind()));
                        return;
                    }
                }
            }
        }
        Err(error) => context.tally.borrow_mut().error(format!("connect: {}", error.kind())),
    }
}
