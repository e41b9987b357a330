//! A rolling restart, as for an upgrade: one node at a time, each after the cluster is healthy again.

use crate::load::assert_enough_samples;
use crate::outages::rolling_restart;
use crate::support::cluster::{Cluster, Plan};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn rolling_restart_under_load_keeps_all_guarantees() {
    let mut cluster = Cluster::start(Plan::of(3)).await;
    assert_enough_samples(&rolling_restart(&mut cluster).await);
}
