//! A rolling upgrade from the previous release under load, followed by a rollback and a second upgrade.

use super::binary::{self, Installation};
use crate::load::{Load, Size, assert_enough_samples};
use crate::support::cluster::{Cluster, Plan};
use engage::tools::history::record::Fault;

const NODES: usize = 3;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn upgrade_and_rollback_keep_all_guarantees() {
    let released = binary::previous();
    let current = binary::current();
    let installations: Vec<Installation> = (0..NODES).map(|_| Installation::of(&released)).collect();
    let mut cluster = Cluster::start(Plan::of(NODES).on_hosts(installations.iter().map(Installation::host).collect())).await;
    let load = Load::start("upgrade", &cluster, Size::STEADY);
    load.until_warmed_up().await;
    // The rollback is possible because the load uses no feature that the release lacks.
    for (step, binary) in [("upgrade", &current), ("rollback", &released), ("second upgrade", &current)] {
        for (index, installation) in installations.iter().enumerate() {
            let name = cluster.name(index);
            println!("{step} of {name}");
            load.fault(&name, Fault::Stop);
            cluster.stop(index).await;
            installation.replace(binary);
            cluster.restart(index).await;
            load.fault(&name, Fault::Start);
            cluster.until_healthy().await;
        }
    }
    cluster.until_balanced().await;
    assert_enough_samples(&load.finish(&cluster).await);
}
