//! The `commit` job: replicated writes with a fixed number in flight, and no user connections.

use std::cell::RefCell;
use std::io;
use std::rc::Rc;
use std::time::Instant;

use engage::util::clock;
use serde_json::Value;

use crate::bench::{Bench, Report};
use crate::link::Publisher;
use crate::protocol::{Event, MessageId, Protocol, body};

pub async fn run<S: Protocol>(bench: Rc<Bench>) -> io::Result<Value> {
    let count = bench.options.writer_count;
    S::prepare(&bench.servers, 0..0).await?;
    let now = clock::monotonic();
    let started_at: Rc<RefCell<Vec<Instant>>> = Rc::new(RefCell::new(vec![now; count]));
    let (done, mut accepted) = tokio::sync::mpsc::channel(count);
    let on_event = move |event| {
        if let Event::Accepted(to) = event {
            // The channel has one slot per writer, so it is never full.
            let _ = done.try_send(to);
        }
    };
    let publisher: Rc<Publisher<S>> = Rc::new(Publisher::open(&bench.servers, on_event).await?);
    let value = body(0, bench.options.payload_bytes);
    (0..count).for_each(|user| publisher.publish(MessageId { user, number: 0 }, &value));
    let (shared, next) = (Rc::clone(&bench), Rc::clone(&publisher));
    tokio::task::spawn_local(async move {
        while let Some(MessageId { user, number }) = accepted.recv().await {
            let now = clock::monotonic();
            let before = std::mem::replace(&mut started_at.borrow_mut()[user], now);
            shared.record_latency(before, |tally| &mut tally.published);
            shared.round_count.set(shared.round_count.get() + 1);
            next.publish(MessageId { user, number: number + 1 }, &value);
        }
    });
    tokio::time::sleep(bench.options.warm_up).await;
    bench.from.set(Some(clock::monotonic()));
    let (cpu_before, before, from) = (bench.servers.cpu_seconds(), bench.round_count.get(), clock::monotonic());
    tokio::time::sleep(bench.options.span).await;
    let (done, elapsed) = (bench.round_count.get() - before, clock::monotonic() - from);
    let cpu = bench.servers.cpu_seconds() - cpu_before;
    publisher.check()?;

    let mut report = Report::default();
    let tally = bench.tally.borrow();
    report.add("commits_per_second", done as f64 / elapsed.as_secs_f64());
    report.add("server_cpu_s_per_1000", cpu / (done.max(1) as f64) * 1_000.0);
    report.add_latencies("commit", &tally.published);
    Ok(report.end(&format!("commit, {count} writers"), &tally))
}
