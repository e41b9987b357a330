//! G8: when a node dies, clients of the other nodes notice nothing.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use crate::load::shows_enough;
use crate::outages::kill_under_load;
use crate::probe::Probe;
use crate::support::cluster::{Cluster, Plan};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn when_a_node_dies_clients_on_the_others_keep_their_connections_and_see_no_error() {
    let mut cluster = Cluster::start(Plan::of(3)).await;
    shows_enough(&kill_under_load(&mut cluster).await);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn shards_that_the_dead_node_did_not_lead_go_on_without_an_error() {
    let mut cluster = Cluster::start(Plan::of(3).with("cluster.lease", "30s")).await;
    let mut probes = Probe::for_each_shard(&cluster).await;
    let led = cluster.spread().await.led_by("n3");
    probes.retain(|probe| !led.contains(&probe.shard));
    assert!(!probes.is_empty(), "n3 leads everything");
    for probe in &mut probes {
        probe.connect(&cluster, probe.shard % 2).await;
    }
    let enough = Arc::new(AtomicBool::new(false));
    let tasks: Vec<_> = probes.into_iter().map(|probe| tokio::spawn(probe.go_on(Arc::clone(&enough)))).collect();
    cluster.member_mut(2).kill();
    cluster.led().await;
    enough.store(true, Ordering::Relaxed);
    for task in tasks {
        let (mut probe, _) = task.await.expect("every ack is confirmed, and no other message arrives");
        // Enough acks to complete the engagement and receive the next one.
        for _ in 0..100 {
            probe.ack().await;
        }
    }
}
