//! Campaigns can be saved and launched through every node during an upgrade, and their lists can grow.

use reqwest::Method;
use serde_json::{Value, json};

use super::binary::{self, Installation};
use crate::support::cluster::{Cluster, Plan};
use crate::support::node::ADMIN_KEY;
use crate::support::runner::run;
use crate::support::wait;

const NODES: usize = 3;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn drafts_are_saved_and_launched_while_an_older_node_owns_shard_0() {
    let released = binary::previous();
    let installations: Vec<Installation> = (0..NODES).map(|_| Installation::of(&released)).collect();
    let mut cluster = Cluster::start(Plan::of(NODES).on_hosts(installations.iter().map(Installation::host).collect())).await;
    cluster.until_balanced().await;
    let view = cluster.view().await;
    let upgraded = (0..NODES).find(|index| view.leader(0) != Some(cluster.name(*index).as_str())).expect("a follower");
    installations[upgraded].upgrade(&mut cluster, upgraded).await;
    for index in 0..NODES {
        let (api, id) = (cluster.member(index).admin(), format!("news-{index}"));
        let path = format!("/v1/campaigns/{id}");
        let draft = json!({"engagement": {"payload": 1}, "audience": "listed", "draft": true});
        assert!(api.until_available(Method::PUT, &path, &draft).await.status < 300);
        let url = format!("http://{}", cluster.member(index).address().0);
        run(&["campaign", "launch", &id, "--url", &url, "--key", ADMIN_KEY], &[]).succeeds();
        assert_eq!(api.until_available(Method::GET, &path, &Value::Null).await.ok(200)["state"], "running");
    }
    // The older owner cannot record an apply, which must work anyway.
    let folder = tempfile::tempdir().unwrap();
    let url = format!("http://{}", cluster.member(upgraded).address().0);
    std::fs::write(folder.path().join("applied.json"), r#"{"audience": "everyone", "engagement": {"payload": 1}}"#).unwrap();
    let apply = ["campaign", "apply", folder.path().to_str().unwrap(), "--url", &url, "--key", ADMIN_KEY];
    assert_eq!(run(&apply, &[]).stdout, "applied: created\n");
    assert_eq!(run(&apply, &[]).stdout, "applied: unchanged\n");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn list_is_neither_read_nor_shrunk_while_an_older_node_remains() {
    let released = binary::previous();
    let installations: Vec<Installation> = (0..NODES).map(|_| Installation::of(&released)).collect();
    let mut cluster = Cluster::start(Plan::of(NODES).on_hosts(installations.iter().map(Installation::host).collect())).await;
    installations[0].upgrade(&mut cluster, 0).await;
    let (api, path) = (cluster.member(0).admin(), "/v1/campaigns/news/users");
    let campaign = json!({"engagement": {"payload": 1}, "audience": "listed"});
    assert!(api.until_available(Method::PUT, "/v1/campaigns/news", &campaign).await.status < 300);

    let users: Vec<String> = (0..20).map(|number| format!("user-{number}")).collect();
    wait::until("all users are listed", || async {
        let added = api.until_available(Method::POST, path, &json!({"users": users})).await.ok(200);
        added["results"].as_array().unwrap().iter().all(|result| result["status"] == "duplicate").then_some(())
    })
    .await;
    let items: Vec<Value> = users.iter().map(|user| json!({"user": user, "attributes": {"plan": "pro"}})).collect();
    assert_eq!(api.until_available(Method::PATCH, "/v1/attributes", &json!({"items": items})).await.ok(200)["updated"], 20);

    for (method, body) in [(Method::GET, Value::Null), (Method::POST, json!({"users": users, "undo": true}))] {
        wait::until("the request is rejected because of the upgrade", || async {
            let problem = api.send(api.request(method.clone(), path).json(&body)).await.problem(503, "unavailable");
            problem["detail"].as_str().unwrap().contains("finish the upgrade").then_some(())
        })
        .await;
    }
}
