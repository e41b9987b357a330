//! A single node gives the same guarantees as a cluster. It is killed and stopped at random times under load.
//! `ENGAGE_TEST_SEED` repeats a run's random choices, and `ENGAGE_TEST_KILLS` sets the number of restarts.

use std::time::Duration;

use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};

use crate::load::{Load, Size, assert_enough_samples};
use crate::support::cluster::{Cluster, Plan};
use crate::support::number_from_env;
use crate::support::wait::pass;
use engage::tools::history::record::Fault;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn repeated_kills_keep_all_guarantees() {
    let kills = number_from_env("ENGAGE_TEST_KILLS", 6);
    let mut cluster = Cluster::start(Plan::of(1)).await;
    let load = Load::start("one", &cluster, Size::ERRATIC);
    load.until_warmed_up().await;
    let mut rng = StdRng::seed_from_u64(load.seed());
    // Any fault on the only node loses the quorum.
    load.fault("all", Fault::NoMajority);
    for iteration in 0..kills {
        if iteration == 0 || rng.random_bool(0.75) {
            load.fault("n1", Fault::Kill);
            cluster.member_mut(0).kill();
        } else {
            load.fault("n1", Fault::Stop);
            cluster.stop(0).await;
        }
        cluster.restart(0).await;
        load.fault("n1", Fault::Start);
        pass(Duration::from_millis(rng.random_range(300..2_000))).await;
    }
    load.fault("all", Fault::Majority);
    load.until_more_publishes(40).await;
    cluster.until_healthy().await;
    let verdict = load.finish(&cluster).await;
    assert_enough_samples(&verdict);
    assert!(verdict.moves > 0, "no delivery moved between devices");
    assert_eq!(cluster.admin().metric("engage_redelivery_after_ack_total").await, 0.0);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn pause_only_delays_clients() {
    let mut cluster = Cluster::start(Plan::of(1)).await;
    let load = Load::start("pause", &cluster, Size::STEADY);
    load.until_warmed_up().await;
    load.fault("n1", Fault::Pause);
    cluster.member_mut(0).pause();
    pass(Duration::from_secs(4)).await;
    cluster.member_mut(0).resume();
    load.fault("n1", Fault::Resume);
    load.until_more_publishes(40).await;
    assert_enough_samples(&load.finish(&cluster).await);
}
