//! When a leader is killed, acks on connections to the surviving nodes are confirmed by the new leader, without an error.

use crate::outages::kill_leader;
use crate::support::cluster::{Cluster, Plan};
use crate::support::hello::Hello;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn acks_are_confirmed_after_each_leader_is_killed() {
    let mut cluster = Cluster::start(Plan::of(3).with("cluster.lease", "30s")).await;
    for node in 0..3 {
        kill_leader(&mut cluster, node).await;
        cluster.restart(node).await;
        cluster.until_healthy().await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn early_welcome_survives_the_loss_of_its_commit() {
    let mut cluster = Cluster::start(Plan::of(3).with("cluster.shards", "1").with("http.request_timeout", "60s")).await;
    let owner = cluster.index_of(cluster.until_balanced().await.leader(0).expect("the shard has a leader"));
    let edge = cluster.member((owner + 1) % 3);
    let (address, api) = (edge.address(), edge.admin());
    // The first connection is committed. Its detach and the second attach normally still wait when the owner dies.
    Hello::new("user", "laptop").connect_to(&address).await.close().await;
    let mut device = Hello::new("user", "laptop").connect_to(&address).await;
    device.expect("caught_up").await;
    cluster.member_mut(owner).kill();
    cluster.until_all_led().await;
    api.queue_plain("user", "tip").await;
    assert_eq!(device.expect("offer").await["id"], "tip");
}
