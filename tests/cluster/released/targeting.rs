//! Targeting waits until the last member of a cluster is upgraded.

use reqwest::Method;
use serde_json::{Value, json};

use super::binary::{self, Installation};
use crate::support::api::{Api, ApiResponse};
use crate::support::cluster::{Cluster, Plan};
use crate::support::wait;

const NODES: usize = 3;

/// Sends a request until the response is no longer a transient 503, which a leader change can cause.
pub async fn send(api: &Api, method: Method, path: &str, body: &Value) -> ApiResponse {
    wait::until(path, || async {
        let response = api.send(api.request(method.clone(), path).json(body)).await;
        (response.status != 503 || needs_upgrade(&response)).then_some(response)
    })
    .await
}

pub fn needs_upgrade(response: &ApiResponse) -> bool {
    response.status == 503 && response.json()["detail"].as_str().is_some_and(|detail| detail.contains("finish the upgrade"))
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn targeting_is_rejected_until_the_upgrade_is_finished() {
    let released = binary::released("f9d87e2");
    let installations: Vec<Installation> = (0..NODES).map(|_| Installation::of(&released)).collect();
    let mut cluster = Cluster::start(Plan::of(NODES).on_hosts(installations.iter().map(Installation::host).collect())).await;
    for (index, installation) in installations.iter().enumerate().skip(1) {
        installation.upgrade(&mut cluster, index).await;
    }
    let api = cluster.member(1).admin();
    let campaign = json!({"engagement": {"payload": 1}, "audience": {"match": {"plan": "pro"}}, "trigger": {"event": "checkout"}});
    let requests = [(Method::PATCH, "/v1/users/ann/attributes", json!({"plan": "pro"})), (Method::PUT, "/v1/campaigns/csat", campaign)];

    for (method, path, body) in &requests {
        let response = send(&api, method.clone(), path, body).await;
        assert!(needs_upgrade(&response), "{path}: {response:?}");
    }
    // The released node can still apply the log, and the rejected campaign was not stored.
    let plain = json!({"engagement": {"payload": 1}, "audience": "listed"});
    assert!(send(&api, Method::PUT, "/v1/campaigns/plain", &plain).await.status < 300);
    cluster.until_healthy().await;
    send(&cluster.member(0).admin(), Method::GET, "/v1/campaigns/csat", &Value::Null).await.problem(404, "not_found");

    installations[0].upgrade(&mut cluster, 0).await;
    for (method, path, body) in &requests {
        let response = wait::until("the new rules are in use", || async {
            Some(send(&api, method.clone(), path, body).await).filter(|response| !needs_upgrade(response))
        });
        assert!(response.await.status < 300, "{path}");
    }
    let event = json!({"event": "checkout", "id": "a"});
    send(&cluster.member(0).admin(), Method::POST, "/v1/users/ann/events", &event).await.ok(200);
    let export = send(&api, Method::GET, "/v1/users/ann/export", &Value::Null).await.ok(200);
    assert_eq!((&export["triggers"][0]["campaign"], &export["triggers"][0]["count"]), (&json!("csat"), &json!(1)), "{export}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn samples_and_experiments_are_rejected_while_an_older_node_owns_a_shard() {
    let released = binary::released("3bbb3be");
    let installations: Vec<Installation> = (0..NODES).map(|_| Installation::of(&released)).collect();
    installations[1..].iter().for_each(|installation| installation.replace(&binary::current()));
    let cluster = Cluster::start(Plan::of(NODES).on_hosts(installations.iter().map(Installation::host).collect())).await;
    cluster.until_balanced().await;
    let api = cluster.member(1).admin();
    assert!(needs_upgrade(&send(&api, Method::POST, "/v1/audiences/estimate", &json!({"audience": "everyone"})).await));
    assert!(needs_upgrade(&send(&api, Method::GET, "/v1/attributes", &Value::Null).await));

    let payload = json!({"kind": "banner", "title": "Hi", "buttons": [{"text": "OK"}]});
    let plain = json!({"engagement": {"payload": payload}, "audience": "everyone", "name": "Plain"});
    assert!(send(&api, Method::PUT, "/v1/campaigns/news", &plain).await.status < 300);
    for (field, value) in [
        ("variants", json!([{"id": "a", "weight": 1}, {"id": "b", "weight": 1}])),
        ("goal", json!({"event": "export"})),
        ("remember", json!(["button"])),
        ("personalize", json!(["name"])),
        ("audience", json!({"match": {"$campaign": {"id": "tour", "match": {"state": "completed"}}}})),
    ] {
        let mut campaign = plain.clone();
        campaign[field] = value;
        let response = send(&api, Method::PUT, "/v1/campaigns/news", &campaign).await;
        assert!(needs_upgrade(&response), "{field}: {response:?}");
    }
    assert_eq!(send(&cluster.member(0).admin(), Method::GET, "/v1/campaigns/news", &Value::Null).await.ok(200)["revision"], 1);
}
