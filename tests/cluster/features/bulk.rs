//! A bulk publish sends the items of each shard together, with one copy of a shared payload.

use serde_json::{Value, json};

use crate::support::cluster::{Cluster, Plan};
use crate::support::hello::Hello;

const USERS: usize = 1_500;
const PAYLOAD_BYTES: usize = 8_000;

fn user(number: usize) -> String {
    format!("user-{number}")
}

fn payload() -> Value {
    json!("x".repeat(PAYLOAD_BYTES))
}

pub fn announcement() -> Value {
    json!({"users": (0..USERS).map(user).collect::<Vec<_>>(), "engagement": {"id": "tour", "payload": payload()}})
}

/// Checks some users of every shard.
pub async fn assert_announced(cluster: &Cluster) {
    for number in (0..USERS).step_by(50) {
        let mut device = Hello::new(&user(number), "phone").connect_to(&cluster.member(0).address()).await;
        let offers = device.offers_until_caught_up().await;
        assert!(offers.len() == 1 && offers[0]["payload"] == payload(), "user {number} has {} offers", offers.len());
    }
}

fn statuses(response: &Value) -> Vec<&str> {
    response["results"].as_array().unwrap().iter().map(|result| result["status"].as_str().unwrap()).collect()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn shared_payload_is_not_sent_per_user_and_survives_a_restart() {
    let mut cluster = Cluster::start(Plan::of(3).with("http.request_timeout", "25s")).await;
    let api = cluster.member(0).admin();
    let before = api.metric("engage_link_bytes_total").await;
    assert_eq!(statuses(&api.post("/v1/engagements", &announcement()).await.ok(200)).len(), USERS);
    let bytes = api.metric("engage_link_bytes_total").await - before;
    assert!(bytes < (USERS * PAYLOAD_BYTES / 2) as f64, "{bytes} bytes");
    assert_eq!(api.metric("engage_actors").await, 0.0, "offline users need no actor");

    (0..3).for_each(|index| cluster.member_mut(index).kill());
    (0..3).for_each(|index| cluster.restart_without_waiting(index));
    cluster.until_healthy().await;
    assert_announced(&cluster).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn items_keep_their_order_through_a_merge_and_a_failover() {
    let mut cluster = Cluster::start(Plan::of(3).with("http.request_timeout", "25s")).await;
    let api = cluster.member(0).admin();
    api.post("/v1/users/account/merge", &json!({"from": user(0)})).await.ok(200);
    let ids: Vec<String> = (0..20).map(|number| format!("e{number}")).collect();
    let items = ids.iter().flat_map(|id| (0..60).map(move |number| json!({"user": user(number), "id": id, "payload": 1})));

    cluster.member_mut(1).kill();
    let response = api.post("/v1/engagements", &json!({"items": items.collect::<Vec<_>>()})).await.ok(200);
    assert!(!statuses(&response).contains(&"error"), "{response}");
    let outcomes = api.get("/v1/outcomes?outcome=published&limit=10000").await.lines();
    for name in (1..60).map(user).chain(["account".to_owned()]) {
        let published = outcomes.iter().filter(|outcome| outcome["user"] == name);
        assert_eq!(published.map(|outcome| outcome["id"].as_str().unwrap()).collect::<Vec<_>>(), ids, "{name}");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn long_payloads_for_a_merged_id_fit_between_nodes() {
    let cluster = Cluster::start(Plan::of(3).with("http.request_timeout", "25s")).await;
    cluster.admin().post("/v1/users/account/merge", &json!({"from": "guest"})).await.ok(200);
    let body = json!({"users": vec!["guest"; 400], "engagement": {"id": "tour", "payload": "x".repeat(16_000)}});
    // At least one of these nodes does not own the ID.
    for index in 0..2 {
        let response = cluster.member(index).admin().post("/v1/engagements", &body).await.ok(200);
        assert_eq!(statuses(&response)[1..], ["duplicate"; 399]);
    }
}
