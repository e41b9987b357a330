//! A backup by the command line, restored into a new node: everything is there, and what was settled stays settled.

use std::os::unix::fs::{MetadataExt as _, chown};
use std::path::Path;

use reqwest::Method;
use serde_json::{Value, json};
use tokio::net::TcpListener;

use crate::support::api::Api;
use crate::support::device::Device;
use crate::support::node::{ADMIN_KEY, Node, READ_KEY, Settings};
use crate::support::received::Received;
use crate::support::runner::{Ran, run};
use crate::support::{fresh, wait};

fn text(path: &Path) -> &str {
    path.to_str().expect("a path of UTF-8")
}

fn back_up(node: &Node, file: &Path, key: &str) -> Ran {
    run(&["backup", text(file), "--json", "--url", &node.url()], &[("ENGAGE_API_KEY", key)])
}

/// Restores into a directory, for a node with the settings of the tests.
fn restore(file: &Path, data_dir: &Path) -> Ran {
    run(&["restore", text(file)], &[("ENGAGE_CLUSTER__SHARDS", "4"), ("ENGAGE_NODE__DATA_DIR", text(data_dir))])
}

/// Of one user: one delivery that is completed, one of which two steps of three are done, and one that was offered.
async fn some_of_each(node: &Node, api: &Api, user: &str) {
    for (id, steps) in [("shown", 1), ("halfway", 3), ("waiting", 1)] {
        api.queue(user, &json!({"id": id, "payload": {"of": id}, "steps": steps})).await;
    }
    let mut device = Device::connect(node, user, "d1").await;
    let offers = device.offers_until_caught_up().await;
    let offer = |id: &str| offers.iter().find(|offer| offer["id"] == id).expect("it was offered");
    device.ack(offer("shown"), 1).await;
    device.ack_with_data(offer("halfway"), 2, &json!({"q1": 9})).await;
    device.close().await;
    api.until_disconnected(user).await;
}

#[tokio::test]
async fn a_node_that_is_restored_from_a_backup_goes_on_where_the_old_one_was() {
    let folder = tempfile::tempdir().expect("a temporary directory");
    let file = folder.path().join("backup");
    let mut node = Node::start(Settings::new());
    let (api, user) = (Api::admin(&node), fresh("user"));
    some_of_each(&node, &api, &user).await;

    let made = back_up(&node, &file, ADMIN_KEY);
    assert_eq!(made.code, 0, "{}", made.stderr);
    let summary: Value = serde_json::from_str(&made.stdout).expect("JSON on stdout");
    assert_eq!((&summary["users"], &summary["shards"]), (&json!(1), &json!(4)), "{summary}");
    let twice = back_up(&node, &file, ADMIN_KEY);
    assert!(twice.code == 1 && twice.stderr.contains("never overwrites a file"), "{}", twice.stderr);
    api.queue_plain(&user, "too late for it").await;
    node.kill();

    let refused = restore(&file, &node.data_dir());
    assert!(refused.code == 1 && refused.stderr.contains("is not empty"), "{}", refused.stderr);
    std::fs::remove_dir_all(node.data_dir()).expect("the old data can be removed");
    let restored = restore(&file, &node.data_dir());
    assert_eq!(restored.code, 0, "{}", restored.stderr);
    for _ in 0..2 {
        node.start_again();
        // Its connections of before died with the old process.
        let api = Api::admin(&node);
        assert_eq!(api.delivery(&user, "shown").await["state"], "completed");
        let halfway = api.delivery(&user, "halfway").await;
        assert_eq!((&halfway["state"], &halfway["step"], &halfway["data"]), (&json!("in_progress"), &json!(2), &json!({"q1": 9})));
        let mut device = Device::connect(&node, &user, "d2").await;
        let offers = device.offers_until_caught_up().await;
        let offered: Vec<_> = offers.iter().map(|offer| (&offer["id"], &offer["step"])).collect();
        assert_eq!(offered, [(&json!("halfway"), &json!(3)), (&json!("waiting"), &json!(1))]);
        device.close().await;
        node.kill();
    }
}

#[tokio::test]
async fn a_backup_is_restored_where_a_killed_node_has_left_more_than_its_data_and_belongs_to_whom_that_did() {
    let folder = tempfile::tempdir().expect("a temporary directory");
    let file = folder.path().join("backup");
    let mut node = Node::start(Settings::new());
    back_up(&node, &file, ADMIN_KEY).succeeds();
    node.kill();
    let data_dir = node.data_dir();
    assert!(data_dir.join("pid").exists());
    std::fs::write(data_dir.join("jwks.json"), "{}").expect("it can be written");
    // A service's own user, where the test may give it away.
    let _ = chown(&data_dir, Some(7_400), Some(7_400));
    let environment = [("ENGAGE_CLUSTER__SHARDS", "4"), ("ENGAGE_NODE__DATA_DIR", text(&data_dir))];
    let other = run(&["restore", text(&file), "--set-aside"], &[("ENGAGE_CLUSTER__SHARDS", "5"), environment[1]]);
    assert!(other.code == 1 && other.stderr.contains("set cluster.shards to 4"), "{}", other.stderr);
    assert!(data_dir.join("node.json").exists() && !data_dir.join("set-aside").exists(), "nothing gives way to a backup that doesn't fit");
    run(&["restore", text(&file), "--set-aside"], &environment).succeeds();
    let owner = |path: &Path| std::fs::metadata(path).expect("it is there").uid();
    for made in ["node.json", "snapshots/0/snapshot", "set-aside"] {
        assert_eq!(owner(&data_dir.join(made)), owner(&data_dir), "{made}");
    }
    node.start_again();
}

#[tokio::test]
async fn a_backup_takes_an_admin_and_leaves_nothing_behind_when_it_fails() {
    let folder = tempfile::tempdir().expect("a temporary directory");
    let file = folder.path().join("backup");
    let ran = back_up(crate::nodes::common(), &file, READ_KEY);
    assert!(ran.code == 1 && ran.stderr.contains("forbidden"), "{}", ran.stderr);
    assert_eq!(std::fs::read_dir(folder.path()).expect("it can be listed").count(), 0);
    std::fs::write(&file, "no backup").expect("it can be written");
    let ran = restore(&file, &folder.path().join("data"));
    assert!(ran.code == 1 && ran.stderr.contains("not a backup file"), "{}", ran.stderr);
}

#[tokio::test]
async fn a_cursor_from_before_a_restore_is_expired_however_much_was_told_since() {
    let folder = tempfile::tempdir().expect("a temporary directory");
    let file = folder.path().join("backup");
    let mut node = Node::start(Settings::new());
    let api = Api::admin(&node);
    let at_the_start = api.get("/v1/outcomes").await.header("engage-cursor").to_owned();
    let user = fresh("user");
    api.queue_plain(&user, "in the backup").await;
    let in_the_backup = api.get("/v1/outcomes").await.header("engage-cursor").to_owned();
    back_up(&node, &file, ADMIN_KEY).succeeds();
    api.queue_plain(&user, "lost").await;
    let behind_it = api.get("/v1/outcomes").await.header("engage-cursor").to_owned();
    node.kill();
    std::fs::remove_dir_all(node.data_dir()).expect("the old data can be removed");
    restore(&file, &node.data_dir()).succeeds();
    node.start_again();

    let api = Api::admin(&node);
    // The same user, so the same shard: by their count, the old cursors lie among these.
    for number in 0..3 {
        api.queue_plain(&user, &format!("new-{number}")).await;
    }
    for old in [at_the_start, in_the_backup, behind_it] {
        api.get(&format!("/v1/outcomes?after={old}")).await.problem(410, "cursor_expired");
    }
    let anew = api.get("/v1/outcomes").await;
    let ids: Vec<_> = anew.lines().iter().map(|line| line["id"].clone()).collect();
    assert_eq!(ids, ["in the backup", "new-0", "new-1", "new-2"]);
    let first = anew.lines()[0]["cursor"].as_str().expect("a cursor").to_owned();
    assert_eq!(api.get(&format!("/v1/outcomes?after={first}")).await.lines().len(), 3);
}

/// The next message that a webhook sends, not answered yet.
async fn message(receiver: &TcpListener) -> Received {
    let (socket, _) = wait::within("a message", receiver.accept()).await.expect("it can be taken");
    Received::read(socket).await
}

/// The only outcome of a message: its cursor, and all else.
fn outcome_of(message: &Received) -> (Value, Value) {
    let mut message: Value = serde_json::from_slice(&message.body).expect("it is JSON");
    assert_eq!(message["data"].as_array().map(Vec::len), Some(1), "{message}");
    let mut outcome = message["data"][0].take();
    (outcome["cursor"].take(), outcome)
}

/// What had arrived in the half minute before the backup came once more.
#[tokio::test]
async fn a_webhook_that_is_restored_sends_only_what_had_not_arrived_by_the_backup() {
    let folder = tempfile::tempdir().expect("a temporary directory");
    let file = folder.path().join("backup");
    let receiver = TcpListener::bind("127.0.0.1:0").await.expect("a free port");
    let url = format!("http://{}/engage", receiver.local_addr().expect("it listens"));
    let mut node = Node::start(Settings::new());
    let (api, user) = (Api::admin(&node), fresh("user"));
    let hook = json!({"url": url, "outcomes": ["published"]});
    api.send(api.request(Method::PUT, "/v1/webhooks/crm").json(&hook)).await.ok(200);
    api.queue_plain(&user, "arrived").await;
    message(&receiver).await.answer(204).await;
    let is_noted = || async { Some(api.get("/v1/webhooks/crm").await.ok(200)).filter(|hook| hook["sent"] == 1) };
    wait::until("the hook says that it has arrived", is_noted).await;
    api.queue_plain(&user, "on its way").await;
    let unanswered = message(&receiver).await;

    back_up(&node, &file, ADMIN_KEY).succeeds();
    node.kill();
    let data_dir = node.data_dir();
    let environment = [("ENGAGE_CLUSTER__SHARDS", "4"), ("ENGAGE_NODE__DATA_DIR", text(&data_dir))];
    run(&["restore", text(&file), "--set-aside"], &environment).succeeds();
    node.start_again();
    let mut again = message(&receiver).await;
    again.answer(204).await;
    let [(cursor_before, before), (cursor, outcome)] = [&unanswered, &again].map(outcome_of);
    assert_eq!((&outcome["id"], &outcome), (&json!("on its way"), &before), "all but the cursor stays as it was");
    assert_ne!(cursor, cursor_before);
}
