//! Nodes are paused under load for long enough that elections happen and leases expire.

use std::time::Duration;

use crate::load::{Load, Size, assert_enough_samples};
use crate::support::cluster::{Cluster, Plan};
use crate::support::wait::pass;
use engage::tools::history::record::Fault;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn pausing_each_node_under_load_keeps_all_guarantees() {
    let mut cluster = Cluster::start(Plan::of(3)).await;
    let load = Load::start("pauses", &cluster, Size::ERRATIC);
    load.until_warmed_up().await;
    for index in 0..3 {
        let name = cluster.name(index);
        load.fault(&name, Fault::Pause);
        cluster.member_mut(index).pause();
        pass(Duration::from_secs(10)).await;
        cluster.member_mut(index).resume();
        load.fault(&name, Fault::Resume);
        cluster.until_healthy().await;
    }
    assert_enough_samples(&load.finish(&cluster).await);
}
