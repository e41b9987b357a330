//! `engage status` reports the rollback window at each stage of an upgrade.

use std::future::ready;

use reqwest::Method;
use serde_json::{Value, json};

use super::binary::{self, Installation};
use crate::support::cluster::{Cluster, Plan};
use crate::support::node::ADMIN_KEY;
use crate::support::{runner, wait};

/// Waits until the first node's status has `text`, and until its JSON has this value of `switched`.
async fn until_status(cluster: &Cluster, text: &str, switched: Value) {
    let url = format!("http://{}", cluster.member(0).address().0);
    let status = |option: &str| runner::run(&["status", "--url", &url, "--key", ADMIN_KEY, option], &[]);
    let is_reported = || {
        let checked = status("--check");
        let json: Value = serde_json::from_str(&status("--json").stdout).expect("JSON on stdout");
        checked.code == 0 && checked.stderr.contains(text) && json["formats"].get("switched") == Some(&switched)
    };
    wait::until(text, || ready(is_reported().then_some(()))).await;
}

/// Sends an `identify` and a `group` through the first node. Returns how many of them were rejected.
async fn rejected_count(cluster: &Cluster) -> Value {
    let identify = json!({"type": "identify", "userId": "ann", "traits": {"role": "owner"}});
    let batch = json!({"batch": [identify, {"type": "group", "userId": "ann", "groupId": "acme"}]});
    cluster.member(0).admin().until_available(Method::POST, "/v1/batch", &batch).await.ok(200)["rejected"].clone()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn status_reports_the_rollback_window() {
    let released = binary::previous();
    let installations = [(); 3].map(|()| Installation::of(&released));
    let mut cluster = Cluster::start(Plan::of(3).on_hosts(installations.iter().map(Installation::host).collect())).await;
    until_status(&cluster, "formats: switched", json!(true)).await;
    for (index, installation) in installations.iter().enumerate() {
        installation.upgrade(&mut cluster, index).await;
        // A `group` neither fails its batch nor switches the formats.
        assert_eq!(rejected_count(&cluster).await, 1);
        until_status(&cluster, "formats: not switched; a rollback to 0.8.0 is possible", json!(false)).await;
    }
    // Saving a campaign switches the formats.
    let campaign = json!({"engagement": {"payload": 1}, "audience": "listed"});
    cluster.member(0).admin().until_available(Method::PUT, "/v1/campaigns/nps", &campaign).await;
    until_status(&cluster, "formats: switched", json!(true)).await;
    wait::until("a group is stored", || async { (rejected_count(&cluster).await == 0).then_some(()) }).await;
}
