//! The `page-views` job: measures the cost of short connections that have nothing to show.

use std::io;
use std::rc::Rc;
use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

use serde_json::json;
use tokio::task::JoinSet;

use crate::tools::bench::BenchError;
use crate::tools::bench::generator::simulated_user::HELLO_TIMEOUT;
use crate::tools::bench::generator::socket::Socket;
use crate::tools::bench::generator::worker_context::WorkerContext;
use crate::tools::bench::generator::workers::{Directive, Shared, WorkerShare, Workers};
use crate::tools::bench::generator::{body, server_message};
use crate::tools::bench::options::{Options, PAGE_VIEW_RATE};
use crate::tools::bench::report::Report;
use crate::tools::bench::run::{Show, Stage, user_name};
use crate::tools::bench::tally::Tally;
use crate::tools::bench::target_nodes::TargetNodes;
use crate::util::clock;

pub(crate) const VIEWS_PER_USER: usize = 5;
/// How long a page stays open.
const STAY: Duration = Duration::from_secs(1);
/// Running campaigns whose audiences match no user.
const CAMPAIGN_COUNT: usize = 20;
/// The ID of the campaign that waits for another page.
const SURVEY: &str = "waiting-survey";

/// Like [`run`], while a survey for every user waits for another page. Each view is offered the survey, and defers it.
pub(crate) async fn run_with_survey(nodes: &TargetNodes, options: &Options, show: Show<'_>) -> Result<Report, BenchError> {
    nodes.put_campaign(SURVEY, json!("everyone"), options.payload_bytes).await?;
    let mut report = run(nodes, options, show).await?;
    report.title.push_str(", with a waiting survey");
    Ok(report)
}

pub(crate) async fn run(nodes: &TargetNodes, options: &Options, show: Show<'_>) -> Result<Report, BenchError> {
    let (user_count, rate) = (options.user_count, options.rate.unwrap_or(PAGE_VIEW_RATE));
    for number in 0..CAMPAIGN_COUNT {
        let plan = format!("plan-{number}");
        nodes.put_campaign(&plan, json!({"tags": {"plan": [plan]}}), options.payload_bytes).await?;
    }
    show(Stage::step("warming up"));
    tokio::time::sleep(options.warm_up).await;
    let views = measure(nodes, options, VIEWS_PER_USER, show).await?;

    let mut report = Report::new(format!("page-views, {user_count} users, target {rate}/s"));
    report.add("page_views", "page views", views.tally.caught_up.count() as f64);
    report.add("deferred_offers", "deferred offers", views.tally.offered.count() as f64);
    if let Some(cpu_ms) = views.cpu_ms_per_view {
        report.add("server_cpu_ms_per_view", "CPU ms per view, all nodes", cpu_ms);
    }
    if let Some(bytes) = views.disk_bytes_per_view {
        report.add("disk_bytes_per_view", "bytes written to disk per view, all nodes", bytes);
    }
    report.add_waits("hello", "connect to caught_up", &views.tally.caught_up);
    report.add_guarantee_counts(&views.tally);
    report.series.push(("connect to caught_up".to_owned(), views.tally.caught_up.points()));
    report.broken.extend(views.failure());
    Ok(report)
}

/// The results of a series of page views.
pub(crate) struct Views {
    pub(crate) tally: Tally,
    pub(crate) cpu_ms_per_view: Option<f64>,
    disk_bytes_per_view: Option<f64>,
    attempt_count: u64,
}

impl Views {
    /// Describes the failed views, if there were any.
    pub(crate) fn failure(&self) -> Option<String> {
        let failed = self.attempt_count.saturating_sub(self.tally.caught_up.count());
        (failed > 0).then(|| format!("{failed} of {} page views failed", self.attempt_count))
    }
}

/// The schedule of a series of page views.
#[derive(Clone, Copy)]
struct Plan {
    user_count: usize,
    pass_count: usize,
    begun: Instant,
    rate: f64,
}

/// Runs `pass_count` page views for each user.
pub(crate) async fn measure(nodes: &TargetNodes, options: &Options, pass_count: usize, show: Show<'_>) -> Result<Views, BenchError> {
    let (user_count, rate) = (options.user_count, options.rate.unwrap_or(PAGE_VIEW_RATE));
    let (cpu_before, disk_before, begun) = (nodes.cpu_seconds(), nodes.disk_written_bytes(), clock::monotonic());
    let shared = Shared::new(nodes, options);
    shared.directive.send_replace(Directive { from: Some(begun), ..Directive::default() });
    let plan = Plan { user_count, pass_count, begun, rate };
    let workers = Workers::start(shared, options.thread_count, move |context, share| browse(context, share, plan))?;
    // One wait per pass over the users, because each wait has a timeout.
    let show_total = |stage: Stage| match stage {
        Stage::Count { done, what, .. } => show(Stage::Count { done, all: (pass_count * user_count) as u64, what }),
        Stage::Nodes(_) | Stage::Say(_) => show(stage),
    };
    for pass in 1..=pass_count {
        workers.reach((pass * user_count) as u64, "page views", |shared| &shared.exchange_count, &show_total).await?;
    }
    let (cpu, disk) = (nodes.cpu_seconds(), nodes.disk_written_bytes());
    let tally = workers.finish().await?;
    let measured = tally.caught_up.count().max(1) as f64;
    Ok(Views {
        tally,
        cpu_ms_per_view: cpu.zip(cpu_before).map(|(after, before)| (after - before) * 1_000.0 / measured),
        disk_bytes_per_view: disk.zip(disk_before).map(|(after, before)| after.saturating_sub(before) as f64 / measured),
        attempt_count: (pass_count * user_count) as u64,
    })
}

/// Runs the page views of one worker's users. All users take turns, so that views start at `rate` per second.
async fn browse(context: Rc<WorkerContext>, share: WorkerShare, plan: Plan) -> Tally {
    let Plan { user_count, pass_count, begun, rate } = plan;
    let mut users = JoinSet::new();
    for number in share.of(user_count) {
        let context = Rc::clone(&context);
        users.spawn_local(async move {
            for pass in 0..pass_count {
                let intended = begun + Duration::from_secs_f64((pass * user_count + number) as f64 / rate);
                tokio::time::sleep_until(intended.into()).await;
                let viewed = tokio::time::timeout(HELLO_TIMEOUT, view(&context, number, pass, intended)).await;
                if let Err(error) = viewed.unwrap_or_else(|_| Err(io::ErrorKind::TimedOut.into())) {
                    context.tally.borrow_mut().error(format!("page view: {}", error.kind()));
                }
                context.shared.exchange_count.fetch_add(1, Ordering::Relaxed);
            }
        });
    }
    while users.join_next().await.is_some() {}
    context.take()
}

/// Connects, waits for `caught_up`, defers the survey if it is offered, stays and closes. Like a load balancer, it picks
/// another node for each view.
async fn view(context: &WorkerContext, number: usize, pass: usize, intended: Instant) -> io::Result<()> {
    let token = context.tagged_token(&user_name(number), [("plan".to_owned(), "free".to_owned())]);
    let mut socket = Socket::open(context.address_of(number + pass), context.rank_of(number)).await?;
    socket.send(&json!({"type": "hello", "token": token, "device": "phone", "defer": true}).to_string()).await?;
    let (mut is_caught_up, mut defer) = (false, None);
    while !is_caught_up {
        let read = socket.read(|text| {
            server_message::each(text, |message| match message {
                Some(message) if message.kind == "welcome" => {}
                Some(message) if message.kind == "caught_up" => is_caught_up = true,
                Some(message) if message.kind == "offer" && message.id.as_deref() == Some(SURVEY) => {
                    context.record_latency(intended, |tally| &mut tally.offered);
                    defer = Some(body::defer(SURVEY, message.window()));
                }
                other => {
                    let kind = other.as_ref().map_or("invalid JSON", |message| &message.kind);
                    context.tally.borrow_mut().error(format!("unexpected message: {kind}"));
                }
            });
        });
        read.await?;
    }
    context.record_latency(intended, |tally| &mut tally.caught_up);
    let leaves_at = clock::monotonic() + STAY;
    if let Some(defer) = defer {
        socket.send(&defer).await?;
        let mut is_granted = false;
        while !is_granted {
            socket
                .read(|text| server_message::each(text, |message| is_granted |= message.is_some_and(|message| message.kind == "grant")))
                .await?;
        }
    }
    tokio::time::sleep_until(leaves_at.into()).await;
    socket.close().await
}
