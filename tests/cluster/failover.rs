//! When a leader is killed, acks on connections to the surviving nodes are confirmed by the new leader, without an error.

use crate::outages::kill_leader;
use crate::support::cluster::{Cluster, Plan};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn acks_are_confirmed_after_each_leader_is_killed() {
    let mut cluster = Cluster::start(Plan::of(3).with("cluster.lease", "30s")).await;
    for node in 0..3 {
        kill_leader(&mut cluster, node).await;
        cluster.restart(node).await;
        cluster.whole().await;
    }
}
