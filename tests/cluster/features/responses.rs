//! Responses and erasures reach every replica, including one that was down or has lost its disk.

use std::collections::{BTreeMap, BTreeSet};
use std::future::ready;

use serde_json::json;

use crate::support::cluster::{CHANGE_DEADLINE, Cluster, Plan};
use crate::support::markers::{files_with, marker, until_erased};
use crate::support::mirror::Mirror;
use crate::support::survey::Survey;
use crate::support::wait;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn responses_and_erasures_reach_every_replica() {
    let mut cluster = Cluster::start(Plan::of(3).with("cluster.shards", "3").with("privacy.erase_within", "10s")).await;
    cluster.until_balanced().await;
    let survey = Survey::start(cluster.member(0).address(), "nps").await;
    for number in 0..9 {
        let user = survey.user(&format!("user-{number}")).with("account.id", json!(if number < 7 { "big" } else { "small" }));
        survey.respond(&user, 2, &json!({"nps": number})).await;
    }
    let expected = survey.responses().await;
    assert_eq!(expected.len(), 9);
    let (user, answer) = (marker("id"), marker("answer"));
    let markers = [user.as_str(), answer.as_str()];
    survey.respond(&survey.user(&user), 2, &json!({"nps": 1, "why": answer})).await;
    let mut mirror = Mirror::default();
    assert_eq!(mirror.pull(&cluster.admin()).await, 10);

    let path = format!("/v1/users/{user}");
    let down = cluster.index_of(cluster.admin().get(&path).await.ok(200)["owner"].as_str().expect("an owner"));
    let (emptied, survivor) = ((down + 1) % 3, (down + 2) % 3);
    let down_dir = cluster.member(down).data_dir();
    wait::until("the owner has written the answer", || ready(files_with(&down_dir, &[&answer]).pop())).await;
    cluster.member_mut(down).kill();
    cluster.until_all_led().await;
    let survey = survey.at(cluster.member(survivor).address());
    assert_eq!(survey.responses().await.len(), 10);

    assert_eq!(cluster.admin().delete(&path).await.status, 204);
    for index in [emptied, survivor] {
        until_erased(&cluster.member(index).data_dir(), &markers).await;
    }
    cluster.restart(down).await;
    cluster.until_healthy().await;
    until_erased(&down_dir, &markers).await;

    // The erasure has purged the logs, so only a snapshot can bring the responses to an empty node.
    cluster.member_mut(emptied).kill();
    cluster.member(emptied).wipe();
    cluster.join(emptied);
    cluster.until_healthy().await;
    assert!(cluster.member(emptied).admin().metric("engage_snapshots_installed_total").await > 0.0);
    // Each node now owns one shard, so the export reads from all three stores.
    cluster.until_balanced().await;
    assert_eq!(survey.responses().await, expected);
    let weighted = survey.get("/summary?unit=account.id").await.ok(200);
    assert_eq!(json!([weighted["groups"][0]["units"], weighted["groups"][0]["questions"]["nps"]["score"]]), json!([2, -50.0]));
    let ranked = survey.get("/summary?by=account.id&sort=score&top=1").await.ok(200);
    assert_eq!(json!([ranked["groups"][0]["value"], ranked["groups"][0]["responses"], ranked["omitted"]]), json!(["big", 7, 2]));
    assert_eq!(mirror.assert_follows(&cluster.admin(), &[&survey]).await, 1, "only the erasure is new");
    assert_replicas_are_equal(&cluster, 3).await;
    until_erased(&cluster.member(emptied).data_dir(), &markers).await;
}

/// Waits until each shard's replicas have applied the same entries, and compares their hashes.
pub async fn assert_replicas_are_equal(cluster: &Cluster, shard_count: usize) {
    let hashes_when_level = || async {
        let mut hashes: BTreeMap<(Option<u64>, Option<u64>), BTreeSet<String>> = BTreeMap::new();
        for index in cluster.running() {
            let response = cluster.member(index).admin().get("/v1/cluster/replicas").await.ok(200);
            for replica in response["replicas"].as_array().expect("a list") {
                let position = (replica["shard"].as_u64(), replica["applied_index"].as_u64());
                hashes.entry(position).or_default().insert(replica["state_hash"].to_string());
            }
        }
        (hashes.len() == shard_count).then_some(hashes)
    };
    let hashes =
        wait::until_with_deadline(CHANGE_DEADLINE, hashes_when_level, || "all replicas have applied the same entries".to_owned()).await;
    assert!(hashes.values().all(|distinct| distinct.len() == 1), "{hashes:?}");
}
