//! Trigger counts are replicated, and every node knows a new trigger immediately.

use reqwest::Method;
use serde_json::{Value, json};

use crate::support::api::Api;
use crate::support::cluster::{Cluster, Plan};
use crate::support::hello::Hello;
use crate::support::wait;

/// Sends an idempotent request until it is not rejected as unavailable.
async fn send_with_retries(api: &Api, method: Method, path: &str, body: Value) {
    let attempt =
        || async { Some(api.send(api.request(method.clone(), path).json(&body)).await).filter(|response| response.status != 503) };
    let response = wait::until(path, attempt).await;
    assert!([200, 201].contains(&response.status), "{response:?}");
}

async fn send_event(api: &Api, event: &str, id: &str) {
    send_with_retries(api, Method::POST, "/v1/users/ann/events", json!({"event": event, "id": id})).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn events_count_once_across_nodes_and_a_failover() {
    let mut cluster = Cluster::start(Plan::of(3).with("cluster.shards", "3")).await;
    cluster.until_balanced().await;
    // Each campaign counts the very next event, although the node that receives it has just dropped one with that name.
    for index in 0..3 {
        let (name, creator, receiver) =
            (format!("c{index}"), cluster.member(index).publisher(), cluster.member((index + 1) % 3).publisher());
        send_event(&receiver, &name, "early").await;
        let body = json!({"engagement": {"payload": 1}, "audience": "everyone", "trigger": {"event": name, "count": 3}});
        send_with_retries(&creator, Method::PUT, &format!("/v1/campaigns/{name}"), body).await;
        send_event(&receiver, &name, "a").await;
    }
    let export = cluster.admin().get("/v1/users/ann/export").await.ok(200);
    let counts: Vec<Option<u64>> = export["triggers"].as_array().expect("a list").iter().map(|entry| entry["count"].as_u64()).collect();
    assert_eq!(counts, [Some(1); 3]);

    let owner = cluster.index_of(cluster.admin().get("/v1/users/ann").await.ok(200)["owner"].as_str().expect("an owner"));
    send_event(&cluster.member(owner).publisher(), "c0", "b").await;
    cluster.member_mut(owner).kill();
    cluster.until_all_led().await;
    let survivor = cluster.member((owner + 1) % 3);
    for id in ["b", "a"] {
        send_event(&survivor.publisher(), "c0", id).await;
    }
    let mut device = Hello::new("ann", "phone").connect_to(&survivor.address()).await;
    device.expect("caught_up").await;
    send_event(&survivor.publisher(), "c0", "c").await;
    assert_eq!(device.expect("offer").await["id"], "c0");
}
