//! The secret of a cluster gives way to another one while its nodes run, and nobody notices.

use std::path::Path;

use crate::support::cluster::{Cluster, Plan};
use crate::support::{fresh, wait};
use serde_json::json;
use tokio::net::TcpListener;

const OLD: &str = "the-old-secret-of-the-nodes-0123456789abcdef";
const NEW: &str = "the-new-secret-of-the-nodes-fedcba9876543210";

/// Writes the file, and waits until each node has read it this often.
async fn say(file: &Path, secrets: &[&str], (cluster, times): (&Cluster, usize)) {
    std::fs::write(file, secrets.join("\n")).expect("it can be written");
    let have_read = || async {
        let has_read = |place| cluster.member(place).log().matches("what=\"cluster secret\"").count() >= times;
        (0..3).all(has_read).then_some(())
    };
    wait::until("all nodes have read the file", have_read).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_secret_of_a_cluster_changes_without_an_outage() {
    let folder = tempfile::tempdir().expect("there is room");
    let file = folder.path().join("secret");
    std::fs::write(&file, OLD).expect("it can be written");
    let mut cluster = Cluster::start(Plan::of(3).secret_in(&file)).await;
    // A hook's secret lies encrypted under the cluster's. Its receiver hangs up.
    let receiver = TcpListener::bind("127.0.0.1:0").await.expect("there is a port");
    let hook = json!({"url": format!("http://{}/hook", receiver.local_addr().expect("it is bound"))});
    tokio::spawn(async move { while receiver.accept().await.is_ok() {} });
    cluster.admin().send(cluster.admin().request(reqwest::Method::PUT, "/v1/webhooks/crm").json(&hook)).await.ok(200);

    say(&file, &[NEW, OLD], (&cluster, 1)).await;
    say(&file, &[NEW], (&cluster, 2)).await;

    // Links are made anew, and prove the new one.
    let user = fresh("user");
    for place in 0..3 {
        cluster.stop(place).await;
        cluster.admin().queue_plain(&user, &format!("while {place} is away")).await;
        cluster.restart_without_waiting(place);
        cluster.whole().await;
    }
    let tried = cluster.admin().post("/v1/webhooks/crm/test", &json!({})).await.ok(200);
    let is_of_receiver = tried["error"].as_str().is_some_and(|error| !error.contains("cluster.secret"));
    assert!(is_of_receiver, "it was signed, and nobody took it: {tried}");
}
