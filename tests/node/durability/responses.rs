//! Confirmed responses survive snapshots, crashes, backup and restore (G11).

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::time::SystemTime;

use engage::node::backup::{BackupHeader, Writer};
use reqwest::Method;
use serde_json::json;

use crate::nodes::dedicated;
use crate::support::api::Api;
use crate::support::damage::{flip_bit, largest_file, make_unreadable};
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
    let mut rescaled = survey.spec(1);
    rescaled["engagement"]["payload"]["questions"][0]["score"] = json!("csat");
    survey.put(&rescaled).await.ok(200);
    let history = async || (survey.get("/revisions").await.ok(200), survey.get("/summary").await.ok(200));
    let (revisions, summary) = history().await;
    assert_eq!(summary["groups"][0]["questions"]["nps@1"]["counts"]["7"], 1, "{summary}");
    let folder = tempfile::tempdir().unwrap();
    let (file, data_dir) = (folder.path().join("backup"), node.data_dir());
    let file = file.to_str().unwrap();
    run(&["backup", file, "--url", &node.url()], &[("ENGAGE_API_KEY", ADMIN_KEY)]).succeeds();

    node.kill();
    std::fs::remove_dir_all(&data_dir).unwrap();
    run(&["restore", file, "--new-secrets"], &[("ENGAGE_CLUSTER__SHARDS", "1"), ("ENGAGE_NODE__DATA_DIR", data_dir.to_str().unwrap())])
        .succeeds();
    node.start_again();
    assert_eq!(survey.responses().await, responses);
    assert_eq!(history().await, (revisions, summary));

    node.kill();
    node.start_again();
    assert_eq!(survey.responses().await, responses, "the restored store is durable");
}

#[tokio::test]
#[ignore = "slow"]
async fn single_node_reports_damage_and_serves_intact_data() {
    let mut node = dedicated(&[("cluster.snapshot_interval", "1s"), ("http.request_timeout", "10s")]);
    let (damaged, intact) = (Survey::start(node.address_of(), "first").await, Survey::start(node.address_of(), "second").await);
    for number in 0..30 {
        damaged.respond(&damaged.user(&format!("user-{number}")), 2, &json!({"nps": 1, "why": "x".repeat(3_000)})).await;
    }
    until_snapshot_is_current(&node).await;
    node.stop_and_start_again();
    let table = largest_file(&store_folder(&node).join("tables"));
    flip_bit(&table, |_| 100, 0);

    assert_eq!(damaged.get("/summary").await.status, 503);
    intact.respond(&intact.user("ann"), 2, &json!({"nps": 9})).await;
    for _ in 0..2 {
        let api = Api::admin(&node);
        let problem = wait::until("the damage is reported", || async {
            let problems = api.get("/v1/cluster").await.ok(200)["health"]["problems"].clone();
            problems
                .as_array()
                .unwrap()
                .iter()
                .find(|problem| problem["code"] == "disk_damaged")
                .map(|problem| problem["detail"].to_string())
        });
        let problem = problem.await;
        assert!(problem.contains("shard 0") && problem.contains(table.to_str().unwrap()), "{problem}");
        assert_eq!(intact.responses().await.len(), 1);
        node.stop_and_start_again();
    }
}

#[tokio::test]
#[ignore = "slow"]
async fn read_errors_count_as_damage() {
    let node = dedicated(&[("cluster.snapshot_interval", "1s"), ("node.scrub_every", "10s")]);
    let (api, survey) = (Api::admin(&node), Survey::start(node.address_of(), "nps").await);
    survey.respond(&survey.user("ann"), 2, &json!({"nps": 9})).await;
    until_snapshot_is_current(&node).await;

    let snapshot = node.data_dir().join("snapshots/0/snapshot");
    let table = largest_file(&store_folder(&node).join("tables"));
    make_unreadable(&snapshot);
    make_unreadable(&table);
    wait::until_blocking("the snapshot is written again", || (!snapshot.is_symlink()).then_some(()));
    wait::until("the table is reported as damaged", || async {
        api.get("/v1/cluster").await.ok(200)["health"].to_string().contains(table.to_str().unwrap()).then_some(())
    })
    .await;
}

/// Returns the modification time of a folder and of everything in it.
fn modification_times(path: &Path) -> BTreeMap<PathBuf, SystemTime> {
    let children = std::fs::read_dir(path).into_iter().flatten().flat_map(|entry| modification_times(&entry.unwrap().path()));
    children.chain([(path.to_owned(), path.metadata().unwrap().modified().unwrap())]).collect()
}

#[tokio::test]
async fn surviving_disk_restores_everything_in_its_log() {
    let (mut node, survey) = node_with_snapshot().await;
    survey.respond(&survey.user("cid"), 2, &json!({"nps": 7})).await;
    let responses = survey.responses().await;
    let folder = tempfile::tempdir().unwrap();
    let (file, data_dir) = (folder.path().join("backup"), node.data_dir());
    let (file, data_dir) = (file.to_str().unwrap(), data_dir.to_str().unwrap());
    let recover = || run(&["backup", file, "--from-data-dir", data_dir], &[]);
    let fails_with = |cause: &str| {
        let output = recover();
        assert!(output.code == 1 && output.stderr.contains(cause) && !Path::new(file).exists(), "{}", output.stderr);
    };
    fails_with("in use");

    node.kill();
    let snapshot = node.data_dir().join("snapshots/0/snapshot");
    flip_bit(&snapshot, |_| 100, 0);
    fails_with("shard 0");
    flip_bit(&snapshot, |_| 100, 0);
    // The node crashed while it replaced its log with a rewritten copy.
    std::fs::rename(node.data_dir().join("log"), node.data_dir().join("log.old")).unwrap();
    std::fs::create_dir(node.data_dir().join("log.new")).unwrap();
    let before = modification_times(&node.data_dir());
    let output = recover();
    assert!(output.code == 0 && output.stderr.contains("may have confirmed more"), "{}", output.stderr);
    assert_eq!(modification_times(&node.data_dir()), before, "the directory is only read");
    std::fs::remove_dir_all(data_dir).unwrap();
    run(&["restore", file, "--new-secrets"], &[("ENGAGE_CLUSTER__SHARDS", "1"), ("ENGAGE_NODE__DATA_DIR", data_dir)]).succeeds();
    node.start_again();
    assert_eq!(survey.responses().await, responses);
}

#[tokio::test]
async fn merges_during_a_backup_lose_and_duplicate_nothing() {
    let mut node = dedicated(&[("cluster.shards", "2")]);
    let (api, survey) = (Api::admin(&node), Survey::start(node.address_of(), "nps").await);
    for number in 0..10 {
        survey.respond(&survey.user(&format!("guest-{number}")), 2, &json!({"nps": number})).await;
    }
    let responses = survey.responses().await;
    let folder = tempfile::tempdir().unwrap();
    let (file, data_dir) = (folder.path().join("backup"), node.data_dir());
    let header = BackupHeader { cluster_id: "test".to_owned(), shards: 2, made_at_ms: 1, generated_secrets: None };
    let mut writer = Writer::begin(std::fs::File::create(&file).unwrap(), &header).unwrap();
    for shard in 0..2 {
        let response = api.request(Method::GET, &format!("/v1/cluster/backup?cut=7&shard={shard}")).send().await.unwrap();
        writer.piece(&response.error_for_status().unwrap().bytes().await.unwrap()).unwrap();
        writer.end_shard().unwrap();
        for number in 0..10 {
            api.post(&format!("/v1/users/member-{number}/merge"), &json!({"from": format!("guest-{number}")})).await.ok(200);
        }
    }
    writer.finish().unwrap();
    assert_eq!(api.get("/v1/cluster/backup?cut=8&shard=1").await.status, 404, "only shard 0 starts a cut");

    node.kill();
    std::fs::remove_dir_all(&data_dir).unwrap();
    let environment = [("ENGAGE_CLUSTER__SHARDS", "2"), ("ENGAGE_NODE__DATA_DIR", data_dir.to_str().unwrap())];
    run(&["restore", file.to_str().unwrap()], &environment).succeeds();
    node.start_again();
    assert_eq!(survey.responses().await, responses);
}
