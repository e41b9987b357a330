//! Nodes are killed under load and restart with their data.

use std::time::Duration;

use crate::load::{Load, Size, assert_enough_samples};
use crate::support::cluster::{Cluster, Plan};
use crate::support::wait::pass;
use engage::tools::history::record::Fault;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn killing_each_node_under_load_keeps_all_guarantees() {
    let mut cluster = Cluster::start(Plan::of(3)).await;
    let load = Load::start("kills", &cluster, Size::ERRATIC);
    load.until_warmed_up().await;
    for index in 0..3 {
        let name = cluster.name(index);
        load.fault(&name, Fault::Kill);
        cluster.member_mut(index).kill();
        // Stay down for longer than the lease, so that its clients' deliveries can move.
        pass(Duration::from_secs(4)).await;
        cluster.restart(index).await;
        load.fault(&name, Fault::Start);
        cluster.until_healthy().await;
    }
    assert_enough_samples(&load.finish(&cluster).await);
}
