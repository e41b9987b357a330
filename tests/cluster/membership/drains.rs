//! A drain moves a node's leaders and connections away without affecting clients of other nodes.

use crate::load::{Load, Size, assert_enough_samples};
use crate::support::cluster::{Cluster, Plan};
use crate::support::hello::Hello;
use crate::support::wait;
use engage::tools::history::record::Fault;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn drain_moves_leaders_and_connections_without_affecting_other_clients() {
    // With four nodes, three remain to hold the replicas.
    let mut cluster = Cluster::start(Plan::of(4)).await;
    let load = Load::start("drain", &cluster, Size::STEADY);
    load.until_warmed_up().await;
    let name = cluster.name(1);
    load.fault(&name, Fault::Drain);
    cluster.hide_from_clients(1);
    cluster.run_cli(1, &["drain", &name]).await.succeeds();
    cluster.until_drained(1).await;
    let connections = || async {
        let view = cluster.view_of(0).await?;
        (view.node(&name)?["connections"].as_u64() == Some(0)).then_some(())
    };
    wait::until("the drained node has no connections", connections).await;
    assert_eq!(cluster.view().await.state_of(&name), "draining");
    let ready = cluster.member(1).admin().get("/readyz").await;
    assert_eq!(ready.status, 503, "a draining node must not be ready: {ready:?}");
    // A drain is idempotent.
    cluster.run_cli(1, &["drain", &name]).await.succeeds();

    cluster.expect_removal(1);
    cluster.run_cli(1, &["remove", &name]).await.succeeds();
    cluster.until_removed(&name).await;
    cluster.stop_if_running(1).await;
    cluster.until_healthy().await;
    assert_enough_samples(&load.finish(&cluster).await);
}

#[tokio::test]
#[ignore = "slow"]
async fn drained_node_accepts_clients_after_a_restart() {
    let mut cluster = Cluster::start(Plan::of(3)).await;
    let name = cluster.name(1);
    cluster.run_cli(1, &["drain", &name]).await.succeeds();
    cluster.until_drained(1).await;
    cluster.stop(1).await;
    cluster.restart(1).await;
    cluster.until_healthy().await;
    let mut device = Hello::new("anna", "phone").connect_to(&cluster.member(1).address()).await;
    assert!(device.offers_until_caught_up().await.is_empty());
    device.close().await;
}
