//! Outage scenarios that return how long clients waited. The tests check that nothing fails and why leadership moved;
//! `benches/outages.rs` reports the times.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use engage::tools::history::Verdict;
use engage::tools::history::record::Fault;
use engage::util::clock;
use futures_util::future::join_all;

use crate::load::{Load, Size};
use crate::probe::Probe;
use crate::support::cluster::{Cluster, Plan};
use crate::support::network::NodeIndex;

/// Stops one of three nodes while a client of each shard that it leads keeps acking through another node.
/// Returns the slowest ack of each of those shards.
pub async fn stop_leader(cluster: &mut Cluster, node: NodeIndex) -> Vec<Duration> {
    let probes = probes_led_by(cluster, node).await;
    let should_stop = Arc::new(AtomicBool::new(false));
    let tasks: Vec<_> = probes.into_iter().map(|probe| tokio::spawn(probe.ack_until(Arc::clone(&should_stop)))).collect();
    cluster.stop(node).await;
    should_stop.store(true, Ordering::Relaxed);
    let mut slowest = Vec::new();
    for task in tasks {
        let (mut probe, slowest_ack) = task.await.expect("every ack is confirmed");
        slowest.push(slowest_ack.max(probe.ack().await));
    }
    slowest
}

/// Kills one of three nodes. Returns the time from the kill to the first confirm, for each shard that it led.
pub async fn kill_leader(cluster: &mut Cluster, node: NodeIndex) -> Vec<Duration> {
    let mut probes = probes_led_by(cluster, node).await;
    let killed_at = clock::monotonic();
    cluster.member_mut(node).kill();
    let first_confirms = probes.iter_mut().map(|probe| async move {
        probe.ack().await;
        clock::monotonic() - killed_at
    });
    join_all(first_confirms).await
}

/// Restarts each of three nodes in turn under load, and checks the history.
pub async fn rolling_restart(cluster: &mut Cluster) -> Verdict {
    let load = Load::start("rolling", cluster, Size::STEADY);
    load.until_warmed_up().await;
    for node in 0..3 {
        let name = cluster.name(node);
        load.fault(&name, Fault::Stop);
        cluster.stop(node).await;
        cluster.restart(node).await;
        load.fault(&name, Fault::Start);
        cluster.until_healthy().await;
    }
    cluster.until_balanced().await;
    load.finish(cluster).await
}

/// Kills one of three nodes under load, restarts it, and checks the history.
pub async fn kill_under_load(cluster: &mut Cluster) -> Verdict {
    cluster.until_balanced().await;
    let load = Load::start("healthy", cluster, Size::STEADY);
    load.until_warmed_up().await;
    let name = cluster.name(2);
    load.fault(&name, Fault::Kill);
    cluster.member_mut(2).kill();
    // The node stays down for longer than the lease and the request timeout: each publisher pauses between calls.
    load.until_more_publishes(130).await;
    cluster.restart(2).await;
    load.fault(&name, Fault::Start);
    cluster.until_healthy().await;
    load.finish(cluster).await
}

/// Returns a probe for each shard that `node` leads, connected to one of the other two nodes.
async fn probes_led_by(cluster: &Cluster, node: NodeIndex) -> Vec<Probe> {
    let mut probes = Probe::for_each_shard(cluster).await;
    let led = cluster.until_balanced().await.led_by(&cluster.name(node));
    probes.retain(|probe| led.contains(&probe.shard));
    assert!(!probes.is_empty(), "{} leads no shard", cluster.name(node));
    for probe in &mut probes {
        probe.connect(cluster, (node + 1 + probe.shard % 2) % 3).await;
        probe.ack().await;
    }
    probes
}

/// Starts nodes n1 to n9 in zones a, b, c, a, b, c, …, and waits until the replicas are spread.
pub async fn nine_nodes_in_three_zones(plan: Plan) -> Cluster {
    let mut cluster = Cluster::start(plan.in_zones(&["a", "b", "c"])).await;
    cluster.until_zone_safe(3).await;
    cluster.until_balanced().await;
    cluster.until_healthy().await;
    cluster
}

/// Kills nodes together under load. Returns the time until every shard has a leader again and the clients of those nodes
/// have been welcomed elsewhere.
pub async fn kill_nodes(cluster: &mut Cluster, load: &Load, nodes: &[NodeIndex]) -> Duration {
    let mut client_count = 0;
    for &node in nodes {
        let view = cluster.view_of(node).await.expect("the node is running");
        client_count += view.node(&cluster.name(node)).and_then(|node| node["connections"].as_u64()).expect("a node knows its clients");
    }
    let (killed_at, welcomes) = (clock::monotonic(), load.until_more_welcomes(client_count as usize));
    for &node in nodes {
        load.fault(&cluster.name(node), Fault::Kill);
        cluster.member_mut(node).kill();
    }
    tokio::join!(cluster.until_all_led(), welcomes);
    clock::monotonic() - killed_at
}
