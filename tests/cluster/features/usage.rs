//! A delivery stays with its user (S1) on nodes that do not own the user, through a failover and a drain.

use serde_json::json;

use crate::support::cluster::{Cluster, Plan};
use crate::support::device::Device;
use crate::support::hello::Hello;

const HOUR_MS: u64 = 3_600_000;

/// Starts three nodes, and returns the index of the user's owner.
async fn start() -> (Cluster, usize) {
    // Calls must outlast an election, also on a busy machine.
    let cluster = Cluster::start(Plan::of(3).with("cluster.shards", "3").with("http.request_timeout", "60s")).await;
    cluster.until_balanced().await;
    let api = cluster.admin();
    api.queue("ann", &json!({"id": "unused", "payload": 1, "show_on": {"platform": "tv"}})).await;
    let owner = cluster.index_of(api.get("/v1/users/ann").await.ok(200)["owner"].as_str().expect("an owner"));
    (cluster, owner)
}

async fn connect(cluster: &Cluster, node: usize, device: &str, idle_ms: u64) -> Device {
    let mut device = Hello::new("ann", device).idle_ms(idle_ms).connect_to(&cluster.member(node % 3).address()).await;
    device.expect("caught_up").await;
    device
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn use_during_a_failover_reaches_the_next_owner() {
    let (mut cluster, owner) = start().await;
    let mut phone = connect(&cluster, owner + 1, "phone", 0).await;
    let mut desktop = connect(&cluster, owner + 2, "desktop", HOUR_MS).await;
    desktop.expect("report_use").await;

    cluster.member_mut(owner).kill();
    desktop.report_use().await;
    phone.expect("report_use").await;
    let prompt = json!({"id": "approve", "payload": 1, "priority": 100, "window": "1m"});
    cluster.member((owner + 1) % 3).publisher().queue("ann", &prompt).await;
    assert_eq!(desktop.expect("offer").await["urgent"], true);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn drained_device_keeps_its_turn() {
    let (cluster, owner) = start().await;
    let mut phone = connect(&cluster, owner + 1, "phone", 0).await;
    let mut desktop = connect(&cluster, owner + 2, "desktop", HOUR_MS).await;
    desktop.expect("report_use").await;

    let api = cluster.member(owner).admin();
    api.post(&format!("/v1/cluster/nodes/{}/drain", cluster.name((owner + 1) % 3)), &json!({})).await.ok(202);
    assert_eq!(phone.expect("bye").await["code"], "draining");
    phone.expect_closed(1012).await;
    api.queue_plain("ann", "survey").await;
    let mut phone = Hello::new("ann", "phone").idle_ms(1_000).connect_to(&cluster.member(owner).address()).await;
    phone.expect("offer").await;
    desktop.assert_silent().await;
}
