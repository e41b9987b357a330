//! The `campaign` job: one Socket.IO broadcast to all connected users. As in `engage bench campaign`, it is not acked.

use std::io;
use std::rc::Rc;

use engage::util::clock;
use serde_json::Value;

use crate::bench::{Bench, Report, User};
use crate::link::Publisher;
use crate::protocol::{Event, body, protocol_error};
use crate::socketio::SocketIo;

pub async fn run(bench: Rc<Bench>) -> io::Result<Value> {
    let count = bench.options.user_count;
    let publisher = Publisher::open(&bench.servers, |_| {}).await?;
    for (mut user, mut link) in bench.connect((0..count).map(User::new).collect()).await {
        let bench = Rc::clone(&bench);
        tokio::task::spawn_local(async move {
            let mut events = Vec::new();
            loop {
                if let Err(error) = link.receive(&mut user.protocol, &mut events).await {
                    return bench.error("connection", &error);
                }
                if let Some(sent) = bench.from.get().filter(|_| events.contains(&Event::Broadcast)) {
                    bench.record_latency(sent, |tally| &mut tally.reached);
                }
                events.clear();
            }
        });
    }
    tokio::time::sleep(bench.options.warm_up).await;
    let cpu_before = bench.servers.cpu_seconds();
    bench.from.set(Some(clock::monotonic()));
    publisher.send_with(|_, out| SocketIo::broadcast(&body(0, bench.options.payload_bytes), out));
    let reached_count = || bench.tally.borrow().reached.count();
    if !bench.wait_until(|| reached_count() >= count as u64).await {
        return Err(protocol_error(format!("the broadcast reached only {} of {count} users", reached_count())));
    }

    let mut report = Report::default();
    let tally = bench.tally.borrow();
    report.add("users_reached", tally.reached.count() as f64);
    report.add("all_reached_s", tally.reached.max_ms() / 1_000.0);
    report.add("half_reached_s", tally.reached.quantile_ms(0.5) / 1_000.0);
    report.add("server_cpu_s", bench.servers.cpu_seconds() - cpu_before);
    Ok(report.end(&format!("campaign, {count} users"), &tally))
}
