//! A cluster grows and shrinks under load, with one command per change.

use crate::load::{Load, Size, assert_enough_samples};
use crate::support::cluster::{Cluster, Plan};
use crate::support::network::NodeIndex;
use engage::tools::history::record::Fault;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn cluster_grows_to_five_and_shrinks_to_three_under_load() {
    let mut cluster = Cluster::start(Plan::of(1)).await;
    let load = Load::start("growth", &cluster, Size::ERRATIC);
    load.until_warmed_up().await;
    for nodes in [2, 3] {
        let index = cluster.add();
        cluster.join(index);
        cluster.until_healthy().await;
        let view = cluster.until_balanced().await;
        println!(
            "growth: {nodes} nodes, leaders {:?}",
            (0..nodes).map(|index| view.led_by(&cluster.name(index)).len()).collect::<Vec<_>>()
        );
    }
    // Two nodes join concurrently.
    let joiners = [cluster.add(), cluster.add()];
    joiners.into_iter().for_each(|index| cluster.join(index));
    cluster.until_healthy().await;
    cluster.until_balanced().await;
    // The bootstrap node can be removed like any other.
    for index in [0, 3] {
        drain_and_remove(&mut cluster, &load, index).await;
        cluster.until_healthy().await;
    }
    cluster.until_balanced().await;
    assert_enough_samples(&load.finish(&cluster).await);
}

/// Drains, removes and stops a node.
pub async fn drain_and_remove(cluster: &mut Cluster, load: &Load, index: NodeIndex) {
    let name = cluster.name(index);
    load.fault(&name, Fault::Drain);
    cluster.hide_from_clients(index);
    cluster.run_cli(index, &["drain", &name]).await.succeeds();
    cluster.until_drained(index).await;
    cluster.expect_removal(index);
    cluster.run_cli(index, &["remove", &name]).await.succeeds();
    cluster.until_removed(&name).await;
    cluster.stop_if_running(index).await;
}
