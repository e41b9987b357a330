//! A client that reports use works with every combination of an older and a newer edge and owner.

use serde_json::json;

use super::binary::{self, Installation};
use crate::support::cluster::{Cluster, Plan};
use crate::support::hello::Hello;

const NODES: usize = 3;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn mixed_cluster_ignores_use_and_releases() {
    let released = binary::released("9293ea4");
    let installations: Vec<Installation> = (0..NODES).map(|_| Installation::of(&released)).collect();
    let plan = Plan::of(NODES).with("cluster.shards", "3").on_hosts(installations.iter().map(Installation::host).collect());
    let mut cluster = Cluster::start(plan).await;
    for (index, installation) in installations.iter().enumerate().skip(1) {
        installation.upgrade(&mut cluster, index).await;
    }
    cluster.until_balanced().await;
    // These users cover every shard, and therefore every owner, from every node.
    for number in 0..24 {
        let user = format!("user-{number}");
        let mut desktop = Hello::new(&user, "desktop").idle_ms(0).connect_to(&cluster.member((number + 1) % NODES).address()).await;
        desktop.expect("caught_up").await;
        let mut phone = Hello::new(&user, "phone").idle_ms(3_600_000).connect_to(&cluster.member(number % NODES).address()).await;
        phone.expect("caught_up").await;
        cluster.admin().queue(&user, &json!({"id": "approve", "payload": 1, "priority": 100, "ttl": "1m"})).await;
        assert_eq!(phone.expect("offer").await.get("urgent"), None);
        phone.send(&json!({"type": "visible", "visible": false, "release": true})).await;
        assert_eq!(phone.expect("withdraw").await["reason"], "moved");
        desktop.expect("offer").await;
        desktop.assert_silent().await;
    }
}
