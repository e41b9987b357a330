//! The cluster secret is rotated while the nodes run.

use std::path::Path;

use crate::support::cluster::{Cluster, Plan};
use crate::support::{fresh, wait};
use serde_json::json;
use tokio::net::TcpListener;

const OLD: &str = "the-old-secret-of-the-nodes-0123456789abcdef";
const NEW: &str = "the-new-secret-of-the-nodes-fedcba9876543210";

/// Writes the secret file, and waits until each node has reloaded it `times` times.
async fn write_secrets(file: &Path, secrets: &[&str], (cluster, times): (&Cluster, usize)) {
    std::fs::write(file, secrets.join("\n")).expect("write the file");
    let have_read = || async {
        let has_read = |index| cluster.member(index).log().matches("what=\"cluster secret\"").count() >= times;
        (0..3).all(has_read).then_some(())
    };
    wait::until("all nodes have read the file", have_read).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn secret_rotation_causes_no_outage() {
    let folder = tempfile::tempdir().expect("a temporary directory");
    let file = folder.path().join("secret");
    std::fs::write(&file, OLD).expect("write the file");
    let mut cluster = Cluster::start(Plan::of(3).secret_in(&file)).await;
    // A webhook's secret is encrypted with the cluster secret. This receiver closes every connection.
    let receiver = TcpListener::bind("127.0.0.1:0").await.expect("a free port");
    let hook = json!({"url": format!("http://{}/hook", receiver.local_addr().expect("the listener has an address"))});
    tokio::spawn(async move { while receiver.accept().await.is_ok() {} });
    cluster.admin().send(cluster.admin().request(reqwest::Method::PUT, "/v1/webhooks/crm").json(&hook)).await.ok(200);

    write_secrets(&file, &[NEW, OLD], (&cluster, 1)).await;
    write_secrets(&file, &[NEW], (&cluster, 2)).await;

    // Restarts create new links, which must authenticate with the new secret.
    let user = fresh("user");
    for index in 0..3 {
        cluster.stop(index).await;
        cluster.admin().queue_plain(&user, &format!("while {index} is away")).await;
        cluster.restart_without_waiting(index);
        cluster.until_healthy().await;
    }
    let result = cluster.admin().post("/v1/webhooks/crm/test", &json!({})).await.ok(200);
    let failed_at_receiver = result["error"].as_str().is_some_and(|error| !error.contains("cluster.secret"));
    assert!(failed_at_receiver, "the test request must fail at the receiver, not during signing: {result}");
}
