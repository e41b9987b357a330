//! Problems with keys and certificates that open links and old values would hide. Each one reaches the health verdict.

use std::cell::RefCell;
use std::future::ready;
use std::path::Path;
use std::time::Duration;

use serde_json::Value;

use crate::certificates::{Authority, TlsFiles, text};
use crate::expected::expected_result;
use crate::nodes::settings;
use crate::support::cluster::CHANGE_DEADLINE;
use crate::support::host::Host;
use crate::support::member::Member;
use crate::support::node::Settings;
use crate::support::token::SECRET;
use crate::support::wait::{until, until_with_deadline};

const OTHER_SECRET: &str = "another-secret-of-the-nodes-0123456789abcdef";

fn pair_settings() -> Settings {
    settings().with("cluster.replication", "2").with("cluster.secret", SECRET)
}

fn tls_keys(files: &TlsFiles) -> [(&'static str, &str); 3] {
    [("cluster.tls_cert", text(&files.cert)), ("cluster.tls_key", text(&files.key)), ("cluster.tls_ca", text(&files.ca))]
}

fn with_tls(settings: Settings, files: &TlsFiles) -> Settings {
    tls_keys(files).into_iter().fold(settings, |settings, (key, value)| settings.with(key, value))
}

async fn start(name: &str, settings: Settings, arguments: &[&str]) -> Member {
    let mut member = Member::new(name, settings, Host::on_loopback());
    member.start(arguments);
    until("the node is ready", || ready(member.is_ready_now().then_some(()))).await;
    member
}

async fn start_pair(first: Settings, second: Settings) -> [Member; 2] {
    let n1 = start("n1", first, &["serve"]).await;
    let n2 = start("n2", second, &["join", &n1.cluster_address()]).await;
    until_healthy(&n1).await;
    [n1, n2]
}

/// Waits until `find` returns something from the node's `GET /v1/cluster`.
async fn until_status<T>(member: &Member, what: &str, find: impl Fn(&Value) -> Option<T>) -> T {
    let last = RefCell::new(Value::Null);
    let check = || async {
        last.replace(member.admin().get("/v1/cluster").await.ok(200));
        find(&last.borrow())
    };
    until_with_deadline(CHANGE_DEADLINE, check, || format!("{} reports {what}; its last status: {}", member.name, last.borrow())).await
}

async fn until_healthy(member: &Member) {
    until_status(member, "no problem", |status| (status["health"]["state"] == "healthy").then_some(())).await;
}

/// Waits until the verdict has a problem with this code whose detail contains `part`.
async fn until_problem(member: &Member, code: &str, part: &str) {
    let is_wanted = |problem: &Value| problem["code"] == code && problem["detail"].as_str().is_some_and(|detail| detail.contains(part));
    until_status(member, part, |status| status["health"]["problems"].as_array()?.iter().any(is_wanted).then_some(())).await;
}

fn write(path: &Path, contents: &str) {
    std::fs::write(path, contents).expect("the file can be written");
}

#[tokio::test]
async fn rejected_file_degrades_the_verdict_until_it_is_fixed() {
    let expected = expected_result("reload_failed");
    let dir = tempfile::tempdir().expect("a temporary directory");
    let files = [
        ("auth.api_keys_file", "shop:0123456789abcdef-shop:publish", "shop:0123456789abcdef-shop:publisher", "unknown role"),
        ("auth.jwt_secret_file", SECRET, "example-secret-from-the-manual-0123456789abcdef", "is an example"),
        ("cluster.secret_file", OTHER_SECRET, "short", "has 5 bytes"),
    ];
    let mut settings = settings().without("auth.jwt_secret").without("cluster.secret");
    for (key, valid, ..) in files {
        write(&dir.path().join(key), valid);
        settings = settings.with(key, text(&dir.path().join(key)));
    }
    let member = start("n1", settings, &["serve"]).await;
    until_healthy(&member).await;
    files.iter().for_each(|(key, _, invalid, _)| write(&dir.path().join(key), invalid));
    for (.., cause) in files {
        until_problem(&member, expected.text(), cause).await;
    }
    files.iter().for_each(|(key, valid, ..)| write(&dir.path().join(key), valid));
    until_healthy(&member).await;
}

#[tokio::test]
async fn certificate_gets_advice_before_its_expiry_degrades_the_verdict() {
    let expected = expected_result("certificate_expired");
    let (dir, authority) = (tempfile::tempdir().expect("a temporary directory"), Authority::new());
    let files = authority.issue_expiring(dir.path(), Duration::from_secs(600));
    let mut member = start("n1", with_tls(settings(), &files), &["serve"]).await;
    let advice = "the cluster certificate of n1 expires at";
    let state =
        until_status(&member, advice, |status| status["advice"].to_string().contains(advice).then(|| status["health"]["state"].clone()));
    assert_eq!(state.await, "healthy");
    until("the advice is logged", || ready(member.log().contains(advice).then_some(()))).await;

    member.kill();
    authority.issue_expiring(dir.path(), Duration::from_secs(2));
    member.start(&["serve"]);
    until("the node is ready", || ready(member.is_ready_now().then_some(()))).await;
    until_problem(&member, expected.text(), "n1: the cluster certificate expired at").await;

    authority.issue(dir.path());
    until_status(&member, "no advice", |status| {
        (status["health"]["state"] == "healthy" && !status["advice"].to_string().contains(advice)).then_some(())
    })
    .await;
}

#[tokio::test]
async fn new_authority_that_excludes_a_linked_peer_is_reported() {
    let expected = expected_result("handshake_failing");
    let dir = tempfile::tempdir().expect("a temporary directory");
    let (old, new) = (Authority::new(), Authority::new());
    let folders = ["n1", "n2"].map(|name| dir.path().join(name));
    let [first, second] = folders.each_ref().map(|folder| with_tls(pair_settings(), &old.issue(folder)));
    let [n1, n2] = start_pair(first, second).await;

    new.issue(&folders[1]);
    until_problem(&n1, expected.text(), "n2: a new link to n1 fails: TLS failed").await;
    assert!(n2.log().contains("files reloaded"), "{}", n2.log());
    n2.admin().queue_plain("ann", "over the old link").await;
    new.issue(&folders[0]);
    until_healthy(&n1).await;
}

#[tokio::test]
async fn new_secret_that_excludes_a_linked_peer_is_reported() {
    let expected = expected_result("handshake_failing");
    let dir = tempfile::tempdir().expect("a temporary directory");
    let file = dir.path().join("secret");
    write(&file, SECRET);
    let [n1, _n2] = start_pair(pair_settings(), pair_settings().without("cluster.secret").with("cluster.secret_file", text(&file))).await;

    write(&file, OTHER_SECRET);
    until_problem(&n1, expected.text(), "n2: a new link to n1 fails: the nodes have no cluster secret in common").await;
    write(&file, &format!("{OTHER_SECRET}\n{SECRET}"));
    until_healthy(&n1).await;
}

#[tokio::test]
async fn node_that_turns_on_tls_alone_reports_why_it_has_no_peers() {
    let expected = expected_result("handshake_failing");
    let dir = tempfile::tempdir().expect("a temporary directory");
    let on_disk = pair_settings().with("node.storage", "disk");
    let [n1, mut n2] = start_pair(on_disk.clone(), on_disk).await;
    n2.kill();
    tls_keys(&Authority::new().issue(dir.path())).into_iter().for_each(|(key, value)| n2.set(key, value));
    n2.start(&["serve"]);

    until_problem(&n1, expected.text(), "n1: a new link to n2 fails: the peer has cluster certificates").await;
    let cause = "a new link to n1 fails: the peer closes the connection, so it probably has no cluster certificates";
    until("n2 logs the cause and serves", || ready((n2.log().contains(cause) && n2.log().contains("node started")).then_some(()))).await;
    until("n2's readiness has the cause", || async { n2.admin().get("/readyz").await.text.contains(cause).then_some(()) }).await;
}
