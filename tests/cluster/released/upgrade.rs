//! A rolling upgrade from each released commit under load, followed by a rollback and a second upgrade.

use super::binary::{self, Installation};
use crate::load::{Load, Size, assert_enough_samples};
use crate::support::cluster::{Cluster, Plan};
use engage::tools::history::record::Fault;

const NODES: usize = 3;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn upgrade_from_1f145af_and_rollback_keep_all_guarantees() {
    upgrade_and_roll_back("1f145af").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn upgrade_from_f9d87e2_and_rollback_keep_all_guarantees() {
    upgrade_and_roll_back("f9d87e2").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn upgrade_from_3bbb3be_and_rollback_keep_all_guarantees() {
    upgrade_and_roll_back("3bbb3be").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn upgrade_from_db8544f_and_rollback_keep_all_guarantees() {
    upgrade_and_roll_back("db8544f").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn upgrade_from_7caf48e_and_rollback_keep_all_guarantees() {
    upgrade_and_roll_back("7caf48e").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn upgrade_from_5274d2f_and_rollback_keep_all_guarantees() {
    upgrade_and_roll_back("5274d2f").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn upgrade_from_df277f4_and_rollback_keep_all_guarantees() {
    upgrade_and_roll_back("df277f4").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn upgrade_from_9293ea4_and_rollback_keep_all_guarantees() {
    upgrade_and_roll_back("9293ea4").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn upgrade_from_a4dfb19_and_rollback_keep_all_guarantees() {
    upgrade_and_roll_back("a4dfb19").await;
}

async fn upgrade_and_roll_back(commit: &str) {
    let released = binary::released(commit);
    let current = binary::current();
    let installations: Vec<Installation> = (0..NODES).map(|_| Installation::of(&released)).collect();
    let mut cluster = Cluster::start(Plan::of(NODES).on_hosts(installations.iter().map(Installation::host).collect())).await;
    let load = Load::start(&format!("upgrade-from-{commit}"), &cluster, Size::STEADY);
    load.until_warmed_up().await;
    // The rollback is possible because the load uses no feature that the release lacks.
    for (step, binary) in [("upgrade", &current), ("rollback", &released), ("second upgrade", &current)] {
        for (index, installation) in installations.iter().enumerate() {
            let name = cluster.name(index);
            println!("{commit}: {step} of {name}");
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
