//! Audience estimates and attribute lists cover the shards of all nodes.

use reqwest::Method;
use serde_json::{Value, json};

use crate::support::cluster::{Cluster, Plan};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn edge_node_estimates_before_and_after_a_failover() {
    let mut cluster = Cluster::start(Plan::of(3)).await;
    let edge = cluster.add();
    cluster.join_via(edge, &[0], &["--edge"]);
    cluster.until_ready(edge).await;
    let api = cluster.member(edge).admin();
    let identify = |number: u32| json!({"type": "identify", "userId": format!("user-{number}"), "traits": {"team": number / 5}});
    api.until_available(Method::POST, "/v1/batch", &json!({"batch": (0..12).map(identify).collect::<Vec<_>>()})).await.ok(200);

    let check = async || {
        let estimate = api.until_available(Method::POST, "/v1/audiences/estimate", &json!({"audience": {"match": {"team": 1}}})).await;
        assert_eq!(estimate.ok(200), json!({"users": 5, "known": 12, "exact": true, "warnings": []}));
        assert_eq!(
            api.until_available(Method::GET, "/v1/attributes", &Value::Null).await.ok(200)["attributes"][0]["values"],
            json!([0, 1])
        );
    };
    check().await;
    cluster.member_mut(1).kill();
    check().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn event_names_come_from_all_nodes() {
    let mut cluster = Cluster::start(Plan::of(3)).await;
    let batch = json!({"batch": [{"type": "track", "userId": "ann", "event": "Signed Up"}]});
    cluster.member(1).admin().until_available(Method::POST, "/v1/batch", &batch).await.ok(200);
    cluster.member(2).admin().until_available(Method::POST, "/v1/users/ann/events", &json!({"event": "checkout"})).await.ok(200);
    let api = cluster.member(0).admin();
    let all = api.get("/v1/events").await.ok(200);
    assert_eq!([&all["events"][0]["name"], &all["events"][1]["name"]], ["Signed Up", "checkout"]);
    cluster.member_mut(2).kill();
    let rest = api.get("/v1/events").await.ok(200);
    assert!(rest["events"][1].is_null() && rest["warnings"].to_string().contains("unreachable"), "{rest}");
}
