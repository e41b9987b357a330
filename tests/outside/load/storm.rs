//! A reconnect storm. Three nodes handle 1,000 deliveries per second, and the node with most of the clients is killed.
//! The job checks that those clients reconnect in time, that the others stay connected, and that the history checker
//! finds no violated guarantee.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use engage::tools::history::record::Fault;
use engage::util::clock;

use crate::load::{Load, Size, Timing};
use crate::publisher::Publisher;
use crate::recovery::Recovery;
use crate::support::cluster::{Cluster, Plan};
use crate::support::wait::pass;
use crate::{Failures, quantile_ms};

const NODES: usize = 3;
/// The index of the node that is killed.
const KILLED: usize = NODES - 1;
/// All clients must reconnect within this time.
const RECONNECT_DEADLINE: Duration = Duration::from_secs(30);
/// The maximum number of concurrent connection attempts during setup.
const CONNECTING_MAX: usize = 200;
const CONNECT_DEADLINE: Duration = Duration::from_secs(90);
/// The ratio of clients on the killed node to clients on the other nodes.
const BYSTANDER_RATIO: usize = 10;
/// How long the load runs before the kill, and the minimum time that it runs afterwards.
const LOAD_BEFORE_KILL: Duration = Duration::from_secs(5);
const LOAD_AFTER_KILL: Duration = Duration::from_secs(10);
/// All accepted deliveries must settle within this time after draining starts.
const SETTLE_DEADLINE: Duration = Duration::from_secs(60);
const POLL: Duration = Duration::from_millis(10);

/// The job adds its own clients and publisher to the load.
const SIZE: Size = Size { users: 0, publishers: 0, ..Size::STEADY };
/// The pause between steps keeps the tour on screen for the whole run.
const TIMING: Timing = Timing {
    lease_ms: 10_000,
    connect_timeout: Duration::from_secs(5),
    back_off_max_ms: 30_000,
    step_pause_ms: Some(3_000..6_000),
    agree_deadline: Duration::from_secs(20),
    records_stalls: false,
};

fn plan() -> Plan {
    Plan::of(NODES)
        .with_default_election_timeouts()
        .with("cluster.shards", "16")
        .with("cluster.lease", &format!("{}ms", TIMING.lease_ms))
        .with("limits.messages_per_second", "1000000")
        .with("log.level", "warn")
}

pub async fn run(clients: usize) -> Failures {
    let mut cluster = Cluster::start(plan()).await;
    cluster.until_balanced().await;
    let mut load = Load::start_with("storm", &cluster, SIZE, TIMING);
    let history = load.history().clone();
    let users: Vec<String> = (0..clients + clients / BYSTANDER_RATIO).map(|number| format!("user-{number}")).collect();
    let apis = (0..NODES).map(|index| cluster.member(index).publisher()).collect();
    let publisher = Publisher { apis, users: users.clone(), history: history.clone() };
    publisher.publish_tour().await;

    // Connect the users gradually, so that the setup does not overload the machine.
    let mut recovery = Recovery::default();
    let started = clock::monotonic();
    for (number, user) in users.iter().enumerate() {
        load.add_client(user, cluster.name(if number < clients { KILLED } else { number % KILLED }));
        let required = if number + 1 == users.len() { users.len() } else { number.saturating_sub(CONNECTING_MAX) };
        while recovery.update(&history).welcomed.len() < required {
            assert!(started.elapsed() < CONNECT_DEADLINE, "only {} of {} users are connected", recovery.welcomed.len(), users.len());
            pass(POLL).await;
        }
    }
    let stop = Arc::new(AtomicBool::new(false));
    let publishing = tokio::spawn(publisher.run(Arc::clone(&stop)));
    pass(LOAD_BEFORE_KILL).await;

    load.fault(&cluster.name(KILLED), Fault::Kill);
    let killed = clock::monotonic();
    cluster.member_mut(KILLED).kill();
    pass(LOAD_AFTER_KILL).await;
    while killed.elapsed() < RECONNECT_DEADLINE && recovery.update(&history).reconnected_after.len() < clients {
        pass(POLL).await;
    }
    stop.store(true, Ordering::Relaxed);
    load.ack_everything();
    publishing.await.expect("the publisher does not fail");
    let stopped = clock::monotonic();
    while !recovery.update(&history).unsettled.is_empty() && stopped.elapsed() < SETTLE_DEADLINE {
        pass(POLL).await;
    }
    let unsettled = recovery.unsettled.len();
    let result = load.end(&cluster).await;
    print_summary(recovery.update(&history));
    let verdict = result.check();

    let lost = recovery.lost.len();
    let late = lost - recovery.reconnected_after.values().filter(|elapsed| **elapsed <= RECONNECT_DEADLINE).count();
    let unserved = users.len() - recovery.served_after.len();
    let checks = [
        (lost == clients, format!("{lost} clients lost their connection, but the killed node had {clients}")),
        (late == 0, format!("{late} clients had not reconnected after {RECONNECT_DEADLINE:?}")),
        (unserved == 0, format!("{unserved} users were never served again")),
        (unsettled == 0, format!("{unsettled} accepted deliveries did not settle")),
        (verdict.count("offer").min(verdict.count("confirm")) >= clients, format!("too few offers or confirms: {:?}", verdict.counts)),
    ];
    checks.into_iter().filter_map(|(holds, failure)| (!holds).then_some(failure)).collect()
}

fn print_summary(recovery: &Recovery) {
    let mut reconnected_after: Vec<Duration> = recovery.reconnected_after.values().copied().collect();
    let mut served_after: Vec<Duration> = recovery.served_after.values().copied().collect();
    println!(
        "storm, {NODES} nodes, disk, {} clients: {} lost their connection, reconnected after p50 {:.0} ms, p99 {:.0} ms, \
         all after {:.0} ms (limit {} ms); served again after p50 {:.0} ms, all after {:.0} ms",
        recovery.welcomed.len(),
        recovery.lost.len(),
        quantile_ms(&mut reconnected_after, 0.5),
        quantile_ms(&mut reconnected_after, 0.99),
        quantile_ms(&mut reconnected_after, 1.0),
        RECONNECT_DEADLINE.as_millis(),
        quantile_ms(&mut served_after, 0.5),
        quantile_ms(&mut served_after, 1.0),
    );
}
