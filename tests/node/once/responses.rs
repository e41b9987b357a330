//! Confirmed responses survive snapshots, crashes, backup and restore (G11).

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::time::SystemTime;

use serde_json::json;

use crate::nodes::dedicated;
use crate::support::api::Api;
use crate::support::node::{ADMIN_KEY, Node};
use crate::support::process::tail;
use crate::support::runner::run;
use crate::support::survey::{Survey, columns};
use crate::support::wait;

/// Starts a node, and returns once its snapshot covers a finished response from Ann and an unfinished one from Bob.
async fn node_with_snapshot() -> (Node, Survey) {
    let node = dedicated(&[("cluster.snapshot_interval", "1s")]);
    let survey = Survey::start(node.address_of(), "nps").await;
    survey.respond(&survey.user("ann").with("plan", json!("pro")), 2, &json!({"nps": 9, "why": "fast"})).await;
    survey.respond(&survey.user("bob"), 1, &json!({"nps": 2})).await;
    until_snapshot_is_current(&node).await;
    (node, survey)
}

/// Waits until the snapshot of the only shard covers everything that is applied now.
async fn until_snapshot_is_current(node: &Node) {
    let api = Api::admin(node);
    let applied = api.get("/v1/cluster/replicas").await.ok(200)["replicas"][0]["applied_index"].as_f64().expect("an index");
    wait::until("the shard takes a snapshot", || async { (api.metric("engage_shard_snapshot_index").await >= applied).then_some(()) })
        .await;
}

fn store_folder(node: &Node) -> PathBuf {
    node.data_dir().join("snapshots/0/responses")
}

#[tokio::test]
async fn responses_survive_snapshot_and_kill() {
    let (mut node, survey) = node_with_snapshot().await;
    // A change to a response in the snapshot, and a new response.
    survey.respond(&survey.user("bob"), 2, &json!({"nps": 3, "why": "slow"})).await;
    survey.respond(&survey.user("cid"), 1, &json!({"nps": 7})).await;
    let (responses, summary) = (survey.responses().await, survey.get("/summary").await.ok(200));
    assert_eq!(columns(&responses, &["user", "state"]), json!([["ann", "completed"], ["bob", "completed"], ["cid", "in_progress"]]));

    node.kill();
    node.start_again();
    assert_eq!(survey.responses().await, responses);
    assert_eq!(survey.get("/summary").await.ok(200), summary);
    assert_eq!(survey.get("").await.ok(200)["responses"], 3);
}

#[tokio::test]
async fn quiet_snapshot_does_not_rewrite_the_store() {
    let (node, _) = node_with_snapshot().await;
    let tables = || -> BTreeMap<PathBuf, SystemTime> {
        let entries = std::fs::read_dir(store_folder(&node).join("tables")).unwrap().map(Result::unwrap);
        entries.map(|entry| (entry.path(), entry.metadata().unwrap().modified().unwrap())).collect()
    };
    let before = tables();
    assert!(!before.is_empty());

    Api::admin(&node).queue_plain("cid", "unrelated").await;
    until_snapshot_is_current(&node).await;
    assert_eq!(tables(), before);
}

#[tokio::test]
async fn missing_store_is_reported_as_damage() {
    let (mut node, _) = node_with_snapshot().await;
    node.kill();
    std::fs::remove_dir_all(store_folder(&node)).unwrap();

    // The first attempt must not create an empty store that the second accepts.
    for _ in 0..2 {
        let (status, log) = (node.start_again_until_exit(), tail(&node.log(), 3));
        assert!(status.code() == Some(1) && log.contains("damaged") && log.contains("response"), "{status}: {log}");
    }
}

#[tokio::test]
async fn responses_survive_backup_and_restore() {
    let (mut node, survey) = node_with_snapshot().await;
    survey.respond(&survey.user("cid"), 2, &json!({"nps": 7})).await;
    let responses = survey.responses().await;
    assert_eq!(responses.len(), 3);
    let folder = tempfile::tempdir().unwrap();
    let (file, data_dir) = (folder.path().join("backup"), node.data_dir());
    let file = file.to_str().unwrap();
    run(&["backup", file, "--url", &node.url()], &[("ENGAGE_API_KEY", ADMIN_KEY)]).succeeds();

    node.kill();
    std::fs::remove_dir_all(&data_dir).unwrap();
    run(&["restore", file], &[("ENGAGE_CLUSTER__SHARDS", "1"), ("ENGAGE_NODE__DATA_DIR", data_dir.to_str().unwrap())]).succeeds();
    node.start_again();
    assert_eq!(survey.responses().await, responses);

    node.kill();
    node.start_again();
    assert_eq!(survey.responses().await, responses, "the restored store is durable");
}
