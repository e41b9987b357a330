//! A rolling restart, as for an upgrade: one node at a time, each after the cluster is healthy again.

use crate::load::shows_enough;
use crate::outages::rolling_restart;
use crate::support::cluster::{Cluster, Plan};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_rolling_restart_under_continuous_acks_shows_nothing_again_and_loses_nothing() {
    let mut cluster = Cluster::start(Plan::of(3)).await;
    shows_enough(&rolling_restart(&mut cluster).await);
}
