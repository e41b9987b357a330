//! The feed of changed responses keeps a copy equal to the exports, and webhooks get its deletions.

use std::path::Path;

use reqwest::Method;
use serde_json::{Value, json};
use tokio::net::TcpListener;

use crate::nodes::{dedicated, settings};
use crate::support::api::Api;
use crate::support::member::copy_folder;
use crate::support::mirror::{CHANGES, Mirror};
use crate::support::node::{ADMIN_KEY, Node, READ_KEY};
use crate::support::received::Received;
use crate::support::runner::run;
use crate::support::survey::Survey;
use crate::support::wait;

async fn complete(survey: &Survey, users: &[&str]) {
    for user in users {
        survey.respond(&survey.user(user), 2, &json!({"nps": 9})).await;
    }
}

/// Runs the guide's script, and returns the responses in its database, sorted by user.
fn sync(node: &Node, folder: &Path) -> Vec<Value> {
    const PRINT: &str = r#"
rows = sqlite3.connect("copy.db").execute("SELECT response FROM responses")
print(json.dumps(sorted((json.loads(text) for text, in rows), key=lambda response: response["user"])))"#;
    let script = include_str!("../../../docs/examples/sync.py");
    let mut python = std::process::Command::new("python3");
    python.args(["-c", &format!("{script}{PRINT}"), "copy.db"]).current_dir(folder).env("no_proxy", "*");
    let output = python.env("ENGAGE_URL", node.url()).env("ENGAGE_API_KEY", READ_KEY).output().expect("python3 runs");
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    serde_json::from_slice(&output.stdout).expect("JSON on stdout")
}

fn restore(node: &mut Node, backup: &str) {
    node.kill();
    let data_dir = node.data_dir();
    let environment = [("ENGAGE_CLUSTER__SHARDS", "4"), ("ENGAGE_NODE__DATA_DIR", data_dir.to_str().expect("a UTF-8 path"))];
    run(&["restore", backup, "--set-aside"], &environment).succeeds();
    node.start_again();
}

#[tokio::test]
async fn copy_follows_answers_deletions_merges_and_a_restart() {
    let mut node = Node::start(settings());
    let api = Api::admin(&node);
    let (nps, csat) = (Survey::start(node.address_of(), "nps").await, Survey::start(node.address_of(), "csat").await);
    let both = [&nps, &csat];
    complete(&nps, &["ann", "bob", "cat"]).await;
    complete(&csat, &["ann", "bob"]).await;
    for user in ["dan", "visitor-1", "visitor-2"] {
        nps.respond(&nps.user(user), 1, &json!({"nps": 3})).await;
    }
    let mut mirror = Mirror::default();
    assert_eq!(mirror.assert_follows(&api, &both).await, 8);
    assert_eq!(mirror.pull(&api).await, 0);

    complete(&nps, &["dan"]).await;
    assert_eq!(nps.delete_response("ann").await, 204);
    assert_eq!(api.delete("/v1/users/bob").await.status, 204);
    assert_eq!(mirror.assert_follows(&api, &both).await, 4);

    // The first response moves, and the second becomes a duplicate.
    for (user, from) in [("eve", "visitor-1"), ("cat", "visitor-2")] {
        api.post(&format!("/v1/users/{user}/merge"), &json!({"from": from})).await.ok(200);
    }
    mirror.assert_follows(&api, &both).await;

    // A deleted campaign keeps its responses until its ID is used again.
    csat.delete().await.ok(200);
    mirror.assert_follows(&api, &both).await;
    csat.put(&csat.spec(1)).await.ok(201);
    node.stop_and_start_again();
    let api = Api::reader(&node);
    complete(&nps, &["fay"]).await;
    mirror.assert_follows(&api, &both).await;
    assert_eq!(Mirror::default().assert_follows(&api, &both).await, mirror.rows.len());
}

#[tokio::test]
async fn sample_response_becomes_a_duplicate_without_an_export() {
    let node = dedicated(&[]);
    complete(&Survey::start(node.address_of(), "nps").await, &["engage-sample-user", "ann"]).await;
    let lines = Api::reader(&node).get(CHANGES).await.lines();
    let duplicates = lines.iter().filter(|line| line["response"]["duplicate"] == true);
    assert_eq!(Vec::from_iter(duplicates.map(|line| line["response"]["user"].clone())), [json!("engage-sample-user")]);
}

#[tokio::test]
async fn only_a_start_is_audited_and_bad_parameters_are_rejected() {
    let node = dedicated(&[]);
    let (reader, mut mirror) = (Api::reader(&node), Mirror::default());
    for _ in 0..2 {
        assert_eq!(mirror.pull(&reader).await, 0);
    }
    for (query, field) in [("after=0-1.AQ", "after"), ("limit=0", "limit"), ("limit=10001", "limit")] {
        assert_eq!(reader.get(&format!("{CHANGES}?{query}")).await.problem(400, "bad_request")["field"], field);
    }
    let audit = Api::admin(&node).get("/v1/audit").await.ok(200);
    let [entry] = &audit["entries"].as_array().expect("a list")[..] else { panic!("expected one entry: {audit}") };
    assert_eq!((&entry["action"], &entry["count"]), (&json!("campaign.export"), &json!(1)));
}

#[tokio::test]
async fn restore_expires_cursors_and_the_guide_reloads() {
    let folder = tempfile::tempdir().expect("a temporary directory");
    let backup = folder.path().join("backup");
    let backup = backup.to_str().expect("a UTF-8 path");
    let mut node = Node::start(settings());
    let survey = Survey::start(node.address_of(), "nps").await;
    complete(&survey, &["ann", "bob"]).await;
    assert_eq!(sync(&node, folder.path()), survey.responses().await);
    assert_eq!(survey.delete_response("bob").await, 204);
    run(&["backup", backup, "--url", &node.url()], &[("ENGAGE_API_KEY", ADMIN_KEY)]).succeeds();
    // This cursor is not ahead of the backup.
    let mut mirror = Mirror::default();
    mirror.pull(&Api::reader(&node)).await;
    complete(&survey, &["cat"]).await;
    assert_eq!(sync(&node, folder.path()), survey.responses().await);

    restore(&mut node, backup);
    Api::reader(&node).get(&mirror.next_path()).await.problem(410, "cursor_expired");
    let restored = survey.responses().await;
    assert_eq!(restored.len(), 1);
    assert_eq!(sync(&node, folder.path()), restored);
}

#[tokio::test]
async fn rollback_of_the_disk_expires_only_the_newer_cursors() {
    let folder = tempfile::tempdir().expect("a temporary directory");
    let copy = folder.path().join("copy");
    let mut node = Node::start(settings());
    let survey = Survey::start(node.address_of(), "nps").await;
    complete(&survey, &["ann"]).await;
    let (mut older, mut newer) = (Mirror::default(), Mirror::default());
    older.pull(&Api::reader(&node)).await;
    node.kill();
    copy_folder(&node.data_dir(), &copy);
    node.start_again();
    complete(&survey, &["bob"]).await;
    newer.pull(&Api::reader(&node)).await;

    node.kill();
    std::fs::remove_dir_all(node.data_dir()).expect("remove the data");
    copy_folder(&copy, &node.data_dir());
    node.start_again();
    // The user's shard then has as many changes as before the rollback.
    survey.respond(&survey.user("bob"), 2, &json!({"nps": 1})).await;
    let api = Api::reader(&node);
    api.until_available(Method::GET, &newer.next_path(), &Value::Null).await.problem(410, "cursor_expired");
    assert_eq!(older.assert_follows(&api, &[&survey]).await, 1);
}

async fn accept(receiver: &TcpListener) -> Received {
    let (socket, _) = wait::within("a webhook request", receiver.accept()).await.expect("a connection");
    Received::read(socket).await
}

/// Responds to the next webhook request, and returns its message. A rejected one is not retried while the test runs.
async fn receive(receiver: &TcpListener, status: u16) -> Value {
    let mut received = accept(receiver).await;
    received.respond_with(status, "retry-after: 3000\r\n", &[]).await;
    serde_json::from_slice(&received.body).expect("valid JSON")
}

#[tokio::test]
async fn webhook_gets_the_key_of_a_response_and_then_its_deletion() {
    let node = dedicated(&[]);
    let (api, survey) = (Api::admin(&node), Survey::start(node.address_of(), "nps").await);
    let receiver = TcpListener::bind("127.0.0.1:0").await.expect("a free port");
    let url = format!("http://{}/", receiver.local_addr().expect("a bound address"));
    let put = async |hook: Value| api.send(api.request(Method::PUT, "/v1/webhooks/crm").json(&hook)).await;
    complete(&survey, &["before"]).await;
    assert_eq!(survey.delete_response("before").await, 204);
    put(json!({"url": url, "format": "slack", "outcomes": ["response_deleted"]})).await.problem(400, "bad_request");
    let outcomes = json!(["completed", "response_deleted"]);
    assert_eq!(put(json!({"url": url, "outcomes": outcomes})).await.ok(200)["outcomes"], outcomes);

    complete(&survey, &["ann"]).await;
    let key = api.get(CHANGES).await.lines()[0]["key"].clone();
    let outcome = receive(&receiver, 204).await["data"][0].clone();
    assert_eq!(outcome["key"], key);
    assert_eq!(api.delete("/v1/users/ann").await.status, 204);
    let rejected = receive(&receiver, 500).await;
    let at = rejected["data"][0]["at"].as_u64().expect("a time");
    assert_eq!((&rejected["type"], &rejected["data"]), (&json!("deletions"), &json!([{"change": "delete", "key": key, "at": at}])));
    assert!(outcome["at"].as_u64().expect("a time") <= at);

    // An edit retries immediately, and keeps the position.
    let failing = || async { (api.get("/v1/webhooks/crm").await.ok(200)["state"] == "failing").then_some(()) };
    wait::until("the webhook is failing", failing).await;
    put(json!({"url": url, "outcomes": ["response_deleted"]})).await.ok(200);
    assert_eq!(receive(&receiver, 204).await, rejected);

    complete(&survey, &["bob"]).await;
    let key = api.get(CHANGES).await.lines()[0]["key"].clone();
    assert_eq!(survey.delete_response("bob").await, 204);
    let deleted = receive(&receiver, 204).await["data"].clone();
    assert_eq!(deleted, json!([{"change": "delete", "key": key, "at": deleted[0]["at"]}]));
}

#[tokio::test]
async fn restore_resets_a_webhook_and_repeats_a_deletion() {
    let folder = tempfile::tempdir().expect("a temporary directory");
    let backup = folder.path().join("backup");
    let backup = backup.to_str().expect("a UTF-8 path");
    let mut node = Node::start(settings());
    let survey = Survey::start(node.address_of(), "nps").await;
    let receiver = TcpListener::bind("127.0.0.1:0").await.expect("a free port");
    let hook = json!({"url": format!("http://{}/", receiver.local_addr().expect("a bound address")), "outcomes": ["response_deleted"]});
    let api = Api::admin(&node);
    api.send(api.request(Method::PUT, "/v1/webhooks/crm").json(&hook)).await.ok(200);
    complete(&survey, &["ann"]).await;
    run(&["backup", backup, "--url", &node.url()], &[("ENGAGE_API_KEY", ADMIN_KEY)]).succeeds();

    // The restore repeats this deletion, under the same number.
    assert_eq!(survey.delete_response("ann").await, 204);
    let mut first = accept(&receiver).await;
    first.respond(500).await;
    let mut retry = accept(&receiver).await;
    retry.respond(204).await;
    assert_eq!((message_id(&retry), &retry.body), (message_id(&first), &first.body));

    restore(&mut node, backup);
    let reset = receive(&receiver, 204).await;
    assert_eq!((&reset["type"], &reset["data"]), (&json!("reset"), &json!([])));
    let mut repeated = accept(&receiver).await;
    repeated.respond(204).await;
    assert_ne!(message_id(&repeated), message_id(&first));
    let [first, repeated] = [first, repeated].map(|received| serde_json::from_slice::<Value>(&received.body).expect("valid JSON"));
    assert_eq!((&repeated["type"], &repeated["data"][0]["key"]), (&json!("deletions"), &first["data"][0]["key"]));
}

fn message_id(received: &Received) -> &str {
    received.head.lines().find_map(|line| line.strip_prefix("webhook-id: ")).expect("a message ID")
}
