//! The `deliver` job: rounds of publish, offer, ack and confirm, as in `engage bench deliver`. Rounds start either in a
//! closed loop or at a fixed rate.

use std::cell::Cell;
use std::io;
use std::rc::Rc;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use engage::util::clock;
use serde_json::Value;

use crate::bench::{Bench, POLL_INTERVAL, Report, User, pace};
use crate::link::{Link, Publisher};
use crate::protocol::{Event, MessageId, body};

/// The maximum number of rounds in flight per user. Further rounds are skipped and counted.
const ROUNDS_MAX: usize = 16;
/// How long to wait at the end for rounds that are still in flight.
const DRAIN_TIMEOUT: Duration = Duration::from_secs(15);

pub async fn run(bench: Rc<Bench>) -> io::Result<Value> {
    let count = bench.options.user_count;
    let publisher: Rc<Publisher> = Rc::new(Publisher::open(&bench.servers, |_| {}).await?);
    let users = bench.connect((0..count).map(User::new).collect()).await;
    for (user, link) in users {
        tokio::task::spawn_local(run_user(Rc::clone(&bench), user, link, Rc::clone(&publisher)));
    }
    let begun = clock::monotonic();
    bench.from.set(Some(begun + bench.options.warm_up));
    let (is_over, skipped) = (Arc::new(AtomicBool::new(false)), Rc::new(Cell::new(0)));
    match bench.options.rate {
        None => (0..count).for_each(|user| begin(&bench, &publisher, user, begun)),
        Some(rate) => {
            let due = pace(begun, Duration::from_secs_f64(1.0 / rate), Arc::clone(&is_over));
            tokio::task::spawn_local(start_scheduled_rounds(Rc::clone(&bench), Rc::clone(&publisher), due, Rc::clone(&skipped)));
        }
    }
    tokio::time::sleep(bench.options.warm_up).await;
    let (cpu_before, rounds_before, from) = (bench.servers.cpu_seconds(), bench.round_count.get(), clock::monotonic());
    tokio::time::sleep(bench.options.span).await;
    let (done, elapsed) = (bench.round_count.get() - rounds_before, clock::monotonic() - from);
    let cpu = bench.servers.cpu_seconds() - cpu_before;
    let until = clock::monotonic();
    bench.until.set(Some(until));
    is_over.store(true, Ordering::Relaxed);
    while clock::monotonic() < until + DRAIN_TIMEOUT && bench.in_flight_count() > 0 {
        tokio::time::sleep(POLL_INTERVAL).await;
    }
    publisher.check()?;

    let mut report = Report::default();
    let tally = bench.tally.borrow();
    report.add("deliveries_per_second", done as f64 / elapsed.as_secs_f64());
    report.add("server_cpu_s_per_1000", cpu / (done.max(1) as f64) * 1_000.0);
    report.add_latencies("publish_to_offer", &tally.offered);
    report.add_latencies("publish_to_confirm", &tally.confirmed);
    report.add("peak_mib", bench.servers.peak_bytes() as f64 / 1_048_576.0);
    report.add("not_begun", f64::from(skipped.get()));
    report.add("unfinished", bench.in_flight_count() as f64);
    Ok(report.end(&format!("deliver, {count} users"), &tally))
}

fn begin(bench: &Bench, publisher: &Publisher, user: usize, intended: Instant) {
    let number = bench.begin(user, intended);
    publisher.publish(MessageId { user, number }, &body(number, bench.options.payload_bytes));
}

/// Starts rounds as they become due, cycling through the users.
async fn start_scheduled_rounds(
    bench: Rc<Bench>,
    publisher: Rc<Publisher>,
    mut due: tokio::sync::mpsc::Receiver<Instant>,
    skipped: Rc<Cell<u32>>,
) {
    for user in (0..bench.options.user_count).cycle() {
        let Some(intended) = due.recv().await else { return };
        if !bench.is_running() {
            return;
        }
        if bench.rounds.borrow()[user].begun.len() < ROUNDS_MAX {
            begin(&bench, &publisher, user, intended);
        } else {
            skipped.set(skipped.get() + 1);
        }
    }
}

/// Acks each offer. In a closed loop, starts the next round after each confirm.
async fn run_user(bench: Rc<Bench>, mut user: User, mut link: Link, publisher: Rc<Publisher>) {
    let mut events = Vec::new();
    loop {
        if let Err(error) = link.receive(&mut user.protocol, &mut events).await {
            bench.error("connection", &error);
            return;
        }
        for event in events.drain(..) {
            let is_next = bench.handle_event(user.number, event) && bench.options.rate.is_none();
            debug_assert!(!matches!(event, Event::Accepted(_)), "users publish nothing");
            if is_next && bench.is_running() {
                begin(&bench, &publisher, user.number, clock::monotonic());
            }
        }
    }
}
