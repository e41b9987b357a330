//! How long clients wait when a node or a device goes away: `cargo bench --bench outages`.
//!
//! Prints each time beside its limit and exits with 1 if a limit is exceeded. Run it on an idle machine.

#[path = "../tests/support/mod.rs"]
#[allow(dead_code, reason = "this benchmark uses part of the test harness")]
mod support;

#[path = "../tests/cluster/load/mod.rs"]
#[allow(dead_code, reason = "this benchmark uses part of the test load")]
mod load;

#[path = "../tests/cluster/probe.rs"]
#[allow(dead_code, reason = "this benchmark uses part of the probe")]
mod probe;

#[path = "../tests/cluster/outages.rs"]
mod outages;

use std::process::ExitCode;
use std::time::Duration;

use engage::tools::history::Verdict;
use engage::tools::history::record::Fault;
use engage::util::clock;
use serde_json::json;

use load::{Load, Size};
use support::api::Api;
use support::cluster::{Cluster, Plan};
use support::device::Device;
use support::node::{Node, Settings};

/// Each node is stopped, and killed, this many times.
const ITERATIONS: usize = 3;

#[tokio::main(flavor = "multi_thread", worker_threads = 2)]
async fn main() -> ExitCode {
    let mut cluster = Cluster::start(plan()).await;
    let (mut stops, mut kills) = (Vec::new(), Vec::new());
    for node in (0..3).cycle().take(3 * ITERATIONS) {
        stops.extend(outages::stop_leader(&mut cluster, node).await);
        cluster.restart(node).await;
        cluster.until_healthy().await;
        kills.extend(outages::kill_leader(&mut cluster, node).await);
        cluster.restart(node).await;
        cluster.until_healthy().await;
    }
    let rejection = reject_without_quorum(cluster).await;
    let rolling = outages::rolling_restart(&mut Cluster::start(plan()).await).await;
    let killed = outages::kill_under_load(&mut Cluster::start(plan()).await).await;
    let (zone_lost, node_lost, zones) = lose_zone_then_node().await;

    let node = Node::start(Settings::new().with("cluster.lease", "2s"));
    let results = [
        ("holder closes: offer to another device", move_delivery(&node, Departure::Close).await.as_millis(), 8_000),
        ("holder vanishes: offer after the 2 s lease", move_delivery(&node, Departure::Vanish).await.as_millis(), 5_000),
        ("publish: a waiting feed request returns", wake_feed_reader().await.as_millis(), 8_000),
        ("leader stops: slowest ack per shard, median", quantile_ms(&mut stops, 50), 100),
        ("leader stops: slowest ack per shard, max", quantile_ms(&mut stops, 100), 600),
        ("leader is killed: first confirm, p95", quantile_ms(&mut kills, 95), 1_500),
        ("leader is killed: first confirm, max", quantile_ms(&mut kills, 100), 3_000),
        ("node is killed under load: slowest ack", killed.longest_ack_ms.into(), 3_000),
        ("zone of nine is killed: all served again", zone_lost.as_millis(), 3_000),
        ("then one more node: all served again", node_lost.as_millis(), 3_000),
        ("both, under load: slowest ack", zones.longest_ack_ms.into(), 3_000),
        ("both, under load: slowest publish", zones.longest_publish_ms.into(), 3_000),
        ("rolling restart under load: slowest publish", rolling.longest_publish_ms.into(), 1_000),
        ("no quorum: publish is rejected", rejection.as_millis(), 7_000),
    ];
    for (name, took_ms, limit_ms) in results {
        let verdict = if took_ms <= limit_ms { "ok" } else { "EXCEEDED" };
        println!("{name:<46} {took_ms:>5} ms (limit {limit_ms:>4} ms) {verdict}");
    }
    if results.iter().all(|(_, took_ms, limit_ms)| took_ms <= limit_ms) { ExitCode::SUCCESS } else { ExitCode::FAILURE }
}

fn plan() -> Plan {
    Plan::of(3).with_default_election_timeouts()
}

/// Kills one of three zones under load, restarts it, and kills one more node. Returns the time to recover from each
/// kill.
async fn lose_zone_then_node() -> (Duration, Duration, Verdict) {
    let mut cluster = outages::nine_nodes_in_three_zones(Plan::of(9).with_default_election_timeouts().with("cluster.shards", "16")).await;
    let load = Load::start("zones", &cluster, Size::STEADY);
    load.until_warmed_up().await;
    let mut times = Vec::new();
    for nodes in [&[0, 3, 6][..], &[4]] {
        times.push(outages::kill_nodes(&mut cluster, &load, nodes).await);
        load.until_more_publishes(130).await;
        for &node in nodes {
            cluster.restart(node).await;
            load.fault(&cluster.name(node), Fault::Start);
        }
        cluster.until_healthy().await;
    }
    (times[0], times[1], load.finish(&cluster).await)
}

/// Kills two of three nodes, and returns how long the third takes to reject a publish.
async fn reject_without_quorum(mut cluster: Cluster) -> Duration {
    cluster.member_mut(1).kill();
    cluster.member_mut(2).kill();
    let start = clock::monotonic();
    cluster.admin().publish("user", &json!({"id": "late", "payload": 1})).await.problem(503, "unavailable");
    clock::monotonic() - start
}

enum Departure {
    Close,
    Vanish,
}

/// Returns the time from the departure of a delivery's holder to the offer on the user's other device.
async fn move_delivery(node: &Node, departure: Departure) -> Duration {
    let user = support::fresh("user");
    let mut laptop = Device::connect_idle(node, &user, "laptop").await;
    let mut phone = Device::connect_idle(node, &user, "phone").await;
    Api::publisher(node).queue_plain(&user, "tour").await;
    phone.expect("offer").await;
    let start = clock::monotonic();
    match departure {
        Departure::Close => drop(phone.close().await),
        Departure::Vanish => phone.vanish(),
    }
    laptop.expect("offer").await;
    clock::monotonic() - start
}

/// Returns the time from a publish to the response of a long poll on the empty outcome feed.
async fn wake_feed_reader() -> Duration {
    let node = Node::start(Settings::new());
    let api = Api::admin(&node);
    let publish = async {
        // Lets the long poll start waiting.
        support::wait::pass(Duration::from_millis(500)).await;
        let start = clock::monotonic();
        api.queue_plain("user", "tip").await;
        start
    };
    let (page, start) = tokio::join!(api.get("/v1/outcomes?wait=25s"), publish);
    assert!(!page.lines().is_empty(), "the long poll returned no outcome");
    clock::monotonic() - start
}

fn quantile_ms(times: &mut [Duration], percent: usize) -> u128 {
    times.sort_unstable();
    times[(times.len() * percent / 100).min(times.len() - 1)].as_millis()
}
