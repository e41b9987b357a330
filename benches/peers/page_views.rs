//! The `page-views` job: each user connects five times and stays for a second, as in `engage bench page-views`.

use std::io;
use std::rc::Rc;
use std::time::{Duration, Instant};

use engage::tools::bench::options::PAGE_VIEW_RATE;
use engage::util::clock;
use serde_json::Value;
use tokio::task::JoinSet;

use crate::bench::{Bench, Report, User};

const VIEWS_PER_USER: usize = 5;
const STAY: Duration = Duration::from_secs(1);

pub async fn run(bench: Rc<Bench>) -> io::Result<Value> {
    let (count, rate) = (bench.options.user_count, bench.options.rate.unwrap_or(PAGE_VIEW_RATE));
    tokio::time::sleep(bench.options.warm_up).await;
    let (cpu_before, begun) = (bench.servers.cpu_seconds(), clock::monotonic());
    bench.from.set(Some(begun));
    let mut users = JoinSet::new();
    for number in 0..count {
        let bench = Rc::clone(&bench);
        users.spawn_local(async move {
            for pass in 0..VIEWS_PER_USER {
                let intended = begun + Duration::from_secs_f64((pass * count + number) as f64 / rate);
                tokio::time::sleep_until(intended.into()).await;
                let viewed = tokio::time::timeout(bench.options.timeout, view(&bench, number, intended)).await;
                if let Err(error) = viewed.unwrap_or_else(|_| Err(io::ErrorKind::TimedOut.into())) {
                    bench.error("page view", &error);
                }
            }
        });
    }
    while users.join_next().await.is_some() {}
    let cpu = bench.servers.cpu_seconds() - cpu_before;

    let mut report = Report::default();
    let tally = bench.tally.borrow();
    report.add("page_views", tally.caught_up.count() as f64);
    report.add("server_cpu_ms_per_view", cpu * 1_000.0 / tally.caught_up.count().max(1) as f64);
    report.add_latencies("hello", &tally.caught_up);
    Ok(report.end(&format!("page-views, {count} users"), &tally))
}

async fn view(bench: &Bench, number: usize, intended: Instant) -> io::Result<()> {
    let link = User::new(number).connect(bench).await?;
    bench.record_latency(intended, |tally| &mut tally.caught_up);
    tokio::time::sleep(STAY).await;
    link.close().await
}
