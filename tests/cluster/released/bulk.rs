//! A bulk publish works in a cluster that still has nodes of 0.6.0, which cannot decode shared payloads.

use super::binary::{self, Installation};
use crate::features::bulk::{announcement, assert_announced};
use crate::support::cluster::{Cluster, Plan};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn older_nodes_get_a_payload_per_user() {
    let released = binary::released("df277f4");
    let installations: Vec<Installation> = (0..3).map(|_| Installation::of(&released)).collect();
    installations[2].replace(&binary::current());
    let cluster =
        Cluster::start(Plan::of(3).with("http.request_timeout", "25s").on_hosts(installations.iter().map(Installation::host).collect()))
            .await;
    cluster.until_balanced().await;
    cluster.member(2).admin().post("/v1/engagements", &announcement()).await.ok(200);
    assert_announced(&cluster).await;
}
