//! TLS between nodes. A peer without a certificate from the cluster's CA is rejected, even if it knows the secret.

use crate::certificates::{Authority, TlsFiles, text};
use crate::expected::expected_result;
use crate::nodes::settings;
use crate::peer::{self, Claims};
use crate::raw::Raw;
use crate::support::api::Api;
use crate::support::host::Host;
use crate::support::member::Member;
use crate::support::node::{ADMIN_KEY, Settings};
use crate::support::wait;

const SECRET: &str = "the-secret-of-the-nodes-of-the-tests-0123456789";

fn tls_settings(files: Option<&TlsFiles>) -> Settings {
    let settings = settings().with("cluster.secret", SECRET);
    let Some(files) = files else { return settings };
    settings.with("cluster.tls_cert", text(&files.cert)).with("cluster.tls_key", text(&files.key)).with("cluster.tls_ca", text(&files.ca))
}

async fn start_node(files: &TlsFiles) -> Member {
    let mut member = Member::new("n1", tls_settings(Some(files)), Host::on_loopback());
    member.start(&["serve"]);
    wait::until("the node is ready", || std::future::ready(member.is_ready_now().then_some(()))).await;
    member
}

async fn rejections(member: &Member) -> f64 {
    Api::at(&member.address(), Some(ADMIN_KEY)).metric("engage_link_refused_total").await
}

/// Starts a node that tries to join `member`, and asserts that it is rejected and logs the reason.
async fn assert_cannot_join(member: &Member, name: &str, settings: Settings) {
    let before = rejections(member).await;
    let mut other = Member::new(name, settings, Host::on_loopback());
    other.start(&["join", &member.cluster_address()]);
    let has_tls_error = |log: &str| ["TLS handshake with", "did not finish the handshake"].iter().any(|part| log.contains(part));
    wait::until(&format!("{name} logs the handshake failure"), || std::future::ready(has_tls_error(&other.log()).then_some(()))).await;
    assert!(!other.is_ready_now(), "{name} must not become ready");
    wait::until("the rejection is counted", || async { (rejections(member).await > before).then_some(()) }).await;
    let nodes = member.admin().get("/v1/cluster").await.ok(200)["nodes"].as_array().expect("nodes").len();
    assert_eq!(nodes, 1, "{name} must not become a member");
}

#[tokio::test]
async fn node_with_certificate_from_another_ca_is_rejected() {
    let expected = expected_result("link tls");
    let dir = tempfile::tempdir().expect("a temporary directory");
    let (ours, theirs) = (Authority::new(), Authority::new());
    let member = start_node(&ours.issue(&dir.path().join("n1"))).await;
    // This node trusts the right CA, but its certificate is from another CA.
    let files = theirs.issue(&dir.path().join("n2"));
    std::fs::write(&files.ca, ours.pem()).expect("a file can be written");
    assert_cannot_join(&member, "n2", tls_settings(Some(&files))).await;
    // This node trusts another CA, so it rejects the server's certificate.
    assert_cannot_join(&member, "n3", tls_settings(Some(&theirs.issue(&dir.path().join("n3"))))).await;
    // This node has no certificate.
    assert_cannot_join(&member, "n4", tls_settings(None)).await;
    let before = rejections(&member).await;
    assert!(peer::dial(&member.cluster_address(), &Claims::JOINING, SECRET).await.is_none(), "no challenge without TLS");
    let mut raw = Raw::to(&member.cluster_address()).await;
    raw.send(b"GET / HTTP/1.1\r\n\r\n").await;
    raw.read_to_string().await;
    wait::until("both rejections are counted", || async { (rejections(&member).await >= before + 2.0).then_some(()) }).await;
    let metrics = member.admin().get("/metrics").await.text;
    assert!(metrics.contains(&format!("reason=\"{}\"", expected.link_reason())), "{metrics}");
    // A node with a certificate from the right CA can join.
    let mut trusted = Member::new("n5", tls_settings(Some(&ours.issue(&dir.path().join("n5")))), Host::on_loopback());
    trusted.start(&["join", &member.cluster_address()]);
    wait::until("the node has joined", || std::future::ready(trusted.is_ready_now().then_some(()))).await;
}

#[tokio::test]
async fn reload_ignores_a_certificate_that_peers_would_reject() {
    let expected = expected_result("reload failed");
    let dir = tempfile::tempdir().expect("a temporary directory");
    let ours = Authority::new();
    let files = ours.issue(&dir.path().join("n1"));
    let member = start_node(&files).await;
    let foreign = Authority::new().issue(&dir.path().join("foreign"));
    std::fs::rename(&foreign.cert, &files.cert).expect("a file can be replaced");
    std::fs::rename(&foreign.key, &files.key).expect("a file can be replaced");
    let is_logged = |part: &str| std::future::ready(member.log().contains(part).then_some(()));
    wait::until("the reload fails", || is_logged("not signed by a CA in cluster.tls_ca")).await;
    assert!(member.log().contains(expected.text()), "{}", member.log());
    let mut trusted = Member::new("n2", tls_settings(Some(&ours.issue(&dir.path().join("n2")))), Host::on_loopback());
    trusted.start(&["join", &member.cluster_address()]);
    wait::until("a node joins through the previous certificate", || std::future::ready(trusted.is_ready_now().then_some(()))).await;
    ours.issue(&dir.path().join("n1"));
    wait::until("a valid certificate is reloaded", || is_logged("files reloaded")).await;
}
