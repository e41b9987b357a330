//! `engage backup` and `engage restore`. A restored node has all the data, and settled deliveries stay settled.

use std::os::unix::fs::{MetadataExt as _, chown};
use std::path::Path;

use reqwest::Method;
use serde_json::{Value, json};
use tokio::net::TcpListener;

use crate::support::api::Api;
use crate::support::device::Device;
use crate::support::host::Host;
use crate::support::member::Member;
use crate::support::node::{ADMIN_KEY, Node, READ_KEY, Settings};
use crate::support::received::Received;
use crate::support::runner::{CommandOutput, run};
use crate::support::{fresh, wait};

fn path_str(path: &Path) -> &str {
    path.to_str().expect("a UTF-8 path")
}

fn back_up(node: &Node, file: &Path, key: &str) -> CommandOutput {
    run(&["backup", path_str(file), "--json", "--url", &node.url()], &[("ENGAGE_API_KEY", key)])
}

/// Restores into `data_dir`, with the shard count of the test nodes.
fn restore(file: &Path, data_dir: &Path) -> CommandOutput {
    run(&["restore", path_str(file), "--new-secrets"], &[("ENGAGE_CLUSTER__SHARDS", "4"), ("ENGAGE_NODE__DATA_DIR", path_str(data_dir))])
}

/// Gives `user` three deliveries: one completed, one at step two of three, and one only offered.
async fn create_deliveries(node: &Node, api: &Api, user: &str) {
    for (id, steps) in [("shown", 1), ("halfway", 3), ("waiting", 1)] {
        api.queue(user, &json!({"id": id, "payload": {"of": id}, "steps": steps})).await;
    }
    let mut device = Device::connect(node, user, "d1").await;
    let offers = device.offers_until_caught_up().await;
    let offer = |id: &str| offers.iter().find(|offer| offer["id"] == id).expect("the delivery was offered");
    device.ack(offer("shown"), 1).await;
    device.ack_with_data(offer("halfway"), 2, &json!({"q1": 9})).await;
    device.close().await;
    api.until_disconnected(user).await;
}

#[tokio::test]
async fn restored_node_resumes_from_the_backup() {
    let folder = tempfile::tempdir().expect("a temporary directory");
    let file = folder.path().join("backup");
    let mut node = Node::start(Settings::new());
    let (api, user) = (Api::admin(&node), fresh("user"));
    create_deliveries(&node, &api, &user).await;

    let backup = back_up(&node, &file, ADMIN_KEY);
    assert_eq!(backup.code, 0, "{}", backup.stderr);
    let summary: Value = serde_json::from_str(&backup.stdout).expect("JSON on stdout");
    assert_eq!((&summary["users"], &summary["shards"]), (&json!(1), &json!(4)), "{summary}");
    let twice = back_up(&node, &file, ADMIN_KEY);
    assert!(twice.code == 1 && twice.stderr.contains("never overwrites a file"), "{}", twice.stderr);
    api.queue_plain(&user, "too late for it").await;
    node.kill();

    let rejected = restore(&file, &node.data_dir());
    assert!(rejected.code == 1 && rejected.stderr.contains("is not empty"), "{}", rejected.stderr);
    std::fs::remove_dir_all(node.data_dir()).expect("the old data can be removed");
    let restored = restore(&file, &node.data_dir());
    assert_eq!(restored.code, 0, "{}", restored.stderr);
    for _ in 0..2 {
        node.start_again();
        // The client's pooled connections closed with the old process.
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
async fn restore_sets_old_data_aside() {
    let folder = tempfile::tempdir().expect("a temporary directory");
    let file = folder.path().join("backup");
    let mut node = Node::start(Settings::new());
    back_up(&node, &file, ADMIN_KEY).succeeds();
    node.kill();
    let data_dir = node.data_dir();
    assert!(data_dir.join("pid").exists());
    std::fs::write(data_dir.join("jwks.json"), "{}").expect("the file can be written");
    let environment = [("ENGAGE_CLUSTER__SHARDS", "4"), ("ENGAGE_NODE__DATA_DIR", path_str(&data_dir))];
    let mismatched = run(&["restore", path_str(&file), "--set-aside"], &[("ENGAGE_CLUSTER__SHARDS", "5"), environment[1]]);
    assert!(mismatched.code == 1 && mismatched.stderr.contains("set cluster.shards to 4"), "{}", mismatched.stderr);
    assert!(
        data_dir.join("node.json").exists() && !data_dir.join("set-aside").exists(),
        "an incompatible backup must not move the existing data"
    );
    run(&["restore", path_str(&file), "--set-aside"], &environment).succeeds();
    assert!(data_dir.join("set-aside").exists());
    node.start_again();
}

#[tokio::test]
#[ignore = "slow"]
async fn restore_by_root_keeps_the_directory_owner() {
    const SERVICE_ACCOUNT: u32 = 7_400;
    let folder = tempfile::tempdir().expect("a temporary directory");
    let file = folder.path().join("backup");
    let mut node = Node::start(Settings::new());
    back_up(&node, &file, ADMIN_KEY).succeeds();
    node.kill();
    let data_dir = node.data_dir();
    chown(&data_dir, Some(SERVICE_ACCOUNT), Some(SERVICE_ACCOUNT)).expect("this test needs root, to change a directory's owner");
    let environment = [("ENGAGE_CLUSTER__SHARDS", "4"), ("ENGAGE_NODE__DATA_DIR", path_str(&data_dir))];
    run(&["restore", path_str(&file), "--set-aside"], &environment).succeeds();
    for name in ["node.json", "snapshots/0/snapshot", "set-aside"] {
        let owner = std::fs::metadata(data_dir.join(name)).expect("the path exists").uid();
        assert_eq!(owner, SERVICE_ACCOUNT, "{name}");
    }
}

#[tokio::test]
async fn backup_requires_an_admin_and_leaves_no_file_on_failure() {
    let folder = tempfile::tempdir().expect("a temporary directory");
    let file = folder.path().join("backup");
    let output = back_up(crate::nodes::common(), &file, READ_KEY);
    assert!(output.code == 1 && output.stderr.contains("forbidden"), "{}", output.stderr);
    assert_eq!(std::fs::read_dir(folder.path()).expect("the directory can be listed").count(), 0);
    std::fs::write(&file, "no backup").expect("the file can be written");
    let output = restore(&file, &folder.path().join("data"));
    assert!(output.code == 1 && output.stderr.contains("not a backup file"), "{}", output.stderr);
}

#[tokio::test]
async fn cursor_from_before_a_restore_is_expired() {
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
    let after_the_backup = api.get("/v1/outcomes").await.header("engage-cursor").to_owned();
    node.kill();
    std::fs::remove_dir_all(node.data_dir()).expect("the old data can be removed");
    restore(&file, &node.data_dir()).succeeds();
    node.start_again();

    let api = Api::admin(&node);
    // The same user maps to the same shard, so the positions of the old cursors exist again.
    for number in 0..3 {
        api.queue_plain(&user, &format!("new-{number}")).await;
    }
    for old in [at_the_start, in_the_backup, after_the_backup] {
        api.get(&format!("/v1/outcomes?after={old}")).await.problem(410, "cursor_expired");
    }
    let feed = api.get("/v1/outcomes").await;
    let ids: Vec<_> = feed.lines().iter().map(|line| line["id"].clone()).collect();
    assert_eq!(ids, ["in the backup", "new-0", "new-1", "new-2"]);
    let first = feed.lines()[0]["cursor"].as_str().expect("a cursor").to_owned();
    assert_eq!(api.get(&format!("/v1/outcomes?after={first}")).await.lines().len(), 3);
}

/// Returns the next webhook request without responding to it.
async fn next_request(receiver: &TcpListener) -> Received {
    let (socket, _) = wait::within("a webhook request", receiver.accept()).await.expect("a connection");
    Received::read(socket).await
}

/// Splits the only outcome of a webhook request into its cursor and its other fields.
fn outcome_of(message: &Received) -> (Value, Value) {
    let mut message: Value = serde_json::from_slice(&message.body).expect("valid JSON");
    assert_eq!(message["data"].as_array().map(Vec::len), Some(1), "{message}");
    let mut outcome = message["data"][0].take();
    (outcome["cursor"].take(), outcome)
}

/// The backup must include the webhook's latest progress, or the restored node would resend delivered outcomes.
#[tokio::test]
async fn restored_webhook_sends_only_undelivered_outcomes() {
    let folder = tempfile::tempdir().expect("a temporary directory");
    let file = folder.path().join("backup");
    let receiver = TcpListener::bind("127.0.0.1:0").await.expect("a free port");
    let url = format!("http://{}/engage", receiver.local_addr().expect("a bound address"));
    let mut node = Node::start(Settings::new());
    let (api, user) = (Api::admin(&node), fresh("user"));
    let hook = json!({"url": url, "outcomes": ["published"]});
    api.send(api.request(Method::PUT, "/v1/webhooks/crm").json(&hook)).await.ok(200);
    api.queue_plain(&user, "arrived").await;
    next_request(&receiver).await.respond(204).await;
    let is_sent = || async { Some(api.get("/v1/webhooks/crm").await.ok(200)).filter(|hook| hook["sent"] == 1) };
    wait::until("the webhook has sent the outcome", is_sent).await;
    api.queue_plain(&user, "on its way").await;
    let in_flight = next_request(&receiver).await;

    back_up(&node, &file, ADMIN_KEY).succeeds();
    node.kill();
    let data_dir = node.data_dir();
    let environment = [("ENGAGE_CLUSTER__SHARDS", "4"), ("ENGAGE_NODE__DATA_DIR", path_str(&data_dir))];
    run(&["restore", path_str(&file), "--set-aside"], &environment).succeeds();
    node.start_again();
    let mut resent = next_request(&receiver).await;
    resent.respond(204).await;
    let [(cursor_before, before), (cursor, outcome)] = [&in_flight, &resent].map(outcome_of);
    assert_eq!((&outcome["id"], &outcome), (&json!("on its way"), &before), "only the cursor changes");
    assert_ne!(cursor, cursor_before);
}

/// Backs up a node with a webhook, whose receiver has not accepted the node's only outcome. Returns the webhook's URL.
async fn back_up_with_webhook(file: &Path, receiver: &TcpListener, settings: Settings) -> String {
    let url = format!("http://{}", receiver.local_addr().expect("a bound address"));
    let mut node = Node::start(settings);
    let api = Api::admin(&node);
    api.send(api.request(Method::PUT, "/v1/webhooks/crm").json(&json!({"url": format!("{url}/hidden-token")}))).await.ok(200);
    api.queue_plain("ann", "offer").await;
    let _unanswered = next_request(receiver).await;
    back_up(&node, file, ADMIN_KEY).succeeds();
    node.kill();
    url
}

#[tokio::test]
async fn drill_contacts_nothing_and_writes_no_backups() {
    let (folder, scheduled) = (tempfile::tempdir().expect("a temporary directory"), tempfile::tempdir().expect("a temporary directory"));
    let file = folder.path().join("backup");
    let receiver = TcpListener::bind("127.0.0.1:0").await.expect("a free port");
    let settings = Settings::new().with("cluster.secret", "the-secret-of-the-old-cluster-0123456789");
    let url = back_up_with_webhook(&file, &receiver, settings.clone()).await;

    let backup_url = format!("file://{}", scheduled.path().display());
    let settings = settings.with("backup.url", &backup_url).with("backup.every", "1s").with("traces.otlp_url", &url);
    let settings = settings.with("traces.sample_percent", "100").without("auth.jwt_secret").with("auth.jwks_url", &url);
    let settings = settings.with("auth.issuer", "none").with("auth.audience", "none");
    let mut copy = Member::new("drill", settings.clone(), Host::on_loopback());
    let settings = settings.with("node.data_dir", path_str(&copy.data_dir()));
    let environment: Vec<(&str, &str)> = settings.environment().iter().map(|(name, value)| (name.as_str(), value.as_str())).collect();
    let empty = run(&["serve", "--drill"], &environment);
    assert!(empty.code == 1 && empty.stderr.contains("has no data for a drill"), "{}", empty.stderr);
    let restored = run(&["restore", path_str(&file)], &environment);
    restored.succeeds();
    for part in [&format!("webhook crm at {url}\n"), &backup_url, "traces.otlp_url", "auth.jwks_url", "engage serve --drill\n"] {
        assert!(restored.stderr.contains(part), "{part}: {}", restored.stderr);
    }

    copy.start(&["serve", "--drill"]);
    wait::until("the copy is ready", || std::future::ready(copy.is_ready_now().then_some(()))).await;
    copy.admin().queue_plain("bob", "traced").await;
    let has_tried = |hook: &Value| hook["error"].as_str().is_some_and(|error| error.contains("--drill"));
    wait::until("the webhook's sender has tried", || async { Some(copy.admin().get("/v1/webhooks/crm").await.ok(200)).filter(has_tried) })
        .await;
    assert_eq!(copy.admin().get("/v1/cluster").await.ok(200)["health"]["state"], "healthy", "a failing webhook is no problem");
    // A stopping node exports its remaining spans.
    copy.request_stop();
    assert!(copy.wait_for_exit().0.success());
    let contact = receiver.into_std().expect("a listener").accept().map(drop).map_err(|error| error.kind());
    assert_eq!(contact, Err(std::io::ErrorKind::WouldBlock));
    assert_eq!(std::fs::read_dir(scheduled.path()).expect("a directory").count(), 0);
}

#[tokio::test]
async fn restore_with_the_wrong_cluster_secret_degrades_the_verdict() {
    let folder = tempfile::tempdir().expect("a temporary directory");
    let file = folder.path().join("backup");
    let receiver = TcpListener::bind("127.0.0.1:0").await.expect("a free port");
    back_up_with_webhook(&file, &receiver, Settings::new().with("cluster.secret", "the-secret-of-the-old-cluster-0123456789")).await;
    let mut copy =
        Member::new("n1", Settings::new().with("cluster.secret", "the-secret-of-the-new-cluster-0123456789"), Host::on_loopback());
    restore(&file, &copy.data_dir()).succeeds();
    copy.start(&["serve"]);
    wait::until("the copy is ready", || std::future::ready(copy.is_ready_now().then_some(()))).await;

    let api = copy.admin();
    let health_in =
        async |state: &str| Some(api.get("/v1/cluster").await.ok(200)["health"].take()).filter(|health| health["state"] == state);
    let problem = wait::until("the verdict is degraded", || health_in("degraded")).await["problems"][0].take();
    assert!(problem["code"] == "webhook_undecryptable" && problem["detail"].to_string().contains("webhook crm"), "{problem}");
    api.delete("/v1/webhooks/crm").await;
    wait::until("the verdict is healthy", || health_in("healthy")).await;
}
