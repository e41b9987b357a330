//! G8: when a node dies, clients of the other nodes notice nothing.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use crate::load::assert_enough_samples;
use crate::outages::kill_under_load;
use crate::probe::Probe;
use crate::support::cluster::{Cluster, Plan};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn clients_of_surviving_nodes_stay_connected_without_errors() {
    let mut cluster = Cluster::start(Plan::of(3)).await;
    assert_enough_samples(&kill_under_load(&mut cluster).await);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn shards_led_by_surviving_nodes_continue_without_errors() {
    let mut cluster = Cluster::start(Plan::of(3).with("cluster.lease", "30s")).await;
    let mut probes = Probe::for_each_shard(&cluster).await;
    let led = cluster.until_balanced().await.led_by("n3");
    probes.retain(|probe| !led.contains(&probe.shard));
    assert!(!probes.is_empty(), "n3 leads everything");
    for probe in &mut probes {
        probe.connect(&cluster, probe.shard % 2).await;
    }
    let should_stop = Arc::new(AtomicBool::new(false));
    let tasks: Vec<_> = probes.into_iter().map(|probe| tokio::spawn(probe.ack_until(Arc::clone(&should_stop)))).collect();
    cluster.member_mut(2).kill();
    cluster.until_all_led().await;
    should_stop.store(true, Ordering::Relaxed);
    for task in tasks {
        let (mut probe, _) = task.await.expect("every ack is confirmed, and no other message arrives");
        // Enough acks to complete the engagement and receive the next one.
        for _ in 0..100 {
            probe.ack().await;
        }
    }
}
