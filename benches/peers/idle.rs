//! The `idle` job: the cost of an idle connection, including the server's state for its user.

use std::io;
use std::rc::Rc;
use std::time::Duration;

use serde_json::Value;

use crate::bench::{Bench, Report, User};

/// Connections opened before the baseline is measured, to exclude one-time allocations.
const WARM_COUNT: usize = 100;
/// Gives the server time to free the memory used for handshakes.
const PAUSE: Duration = Duration::from_secs(5);

pub async fn run(bench: Rc<Bench>) -> io::Result<Value> {
    let count = bench.options.user_count.max(WARM_COUNT + 1);
    let mut open = bench.connect((0..WARM_COUNT).map(User::new).collect()).await;
    tokio::time::sleep(PAUSE).await;
    let before = bench.servers.resident_bytes();
    open.extend(bench.connect((WARM_COUNT..count).map(User::new).collect()).await);
    let connected = open.len();
    // Keep responding to pings.
    for (mut user, mut link) in open {
        tokio::task::spawn_local(async move {
            let mut events = Vec::new();
            while link.receive(&mut user.protocol, &mut events).await.is_ok() {
                events.clear();
            }
        });
    }
    tokio::time::sleep(PAUSE).await;
    let after = bench.servers.resident_bytes();
    let cpu_before = bench.servers.cpu_seconds();
    tokio::time::sleep(PAUSE).await;
    let cpu = bench.servers.cpu_seconds() - cpu_before;

    let mut report = Report::default();
    let measured = connected.saturating_sub(WARM_COUNT).max(1) as f64;
    report.add("resident_kib_per_user", after.saturating_sub(before) as f64 / measured / 1_024.0);
    report.add("resident_mib", after as f64 / 1_048_576.0);
    report.add("idle_cpu_percent", cpu / PAUSE.as_secs_f64() * 100.0);
    report.add("not_connected", (count - connected) as f64);
    Ok(report.end(&format!("idle, {count} users"), &bench.tally.borrow()))
}
