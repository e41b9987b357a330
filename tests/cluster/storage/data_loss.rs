//! A node that has lost its data rejoins under its old name with a new ID. The old member is removed automatically.

use std::time::Duration;

use crate::load::{Load, Size, assert_enough_samples};
use crate::support::cluster::{Cluster, Plan};
use crate::support::wait::pass;
use engage::tools::history::record::Fault;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn killed_in_memory_node_rejoins_with_a_new_id() {
    let mut cluster = Cluster::start(Plan::of(3).in_memory()).await;
    let load = Load::start("memory", &cluster, Size::ERRATIC);
    load.until_warmed_up().await;
    // Node 0 is the bootstrap node.
    for index in [2, 0] {
        wipe_and_rejoin(&mut cluster, &load, index).await;
    }
    assert_enough_samples(&load.finish(&cluster).await);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn wiped_node_rejoins_with_a_new_id() {
    let mut cluster = Cluster::start(Plan::of(3)).await;
    let load = Load::start("wiped", &cluster, Size::ERRATIC);
    load.until_warmed_up().await;
    wipe_and_rejoin(&mut cluster, &load, 1).await;
    assert_enough_samples(&load.finish(&cluster).await);
}

async fn wipe_and_rejoin(cluster: &mut Cluster, load: &Load, index: usize) {
    let name = cluster.name(index);
    let old = cluster.view().await.id_of(&name);
    let newest = cluster.view().await.nodes().iter().filter_map(|node| node["id"].as_u64()).max().expect("nodes have ids");
    load.fault(&name, Fault::Kill);
    cluster.member_mut(index).kill();
    cluster.member(index).wipe();
    pass(Duration::from_secs(2)).await;
    cluster.join(index);
    cluster.until_ready(index).await;
    load.fault(&name, Fault::Start);
    let view = cluster.until_healthy().await;
    assert_eq!(view.nodes().iter().filter(|node| node["name"] == name.as_str()).count(), 1, "the old member must be removed: {}", view.0);
    assert!(view.id_of(&name) > newest, "IDs must not be reused: {old} rejoined as {}", view.id_of(&name));
}
