//! The feed of changes waits for the switch without causing it, and then has the responses of the previous release.

use std::sync::atomic::{AtomicU32, Ordering};

use reqwest::Method;
use serde_json::json;

use super::binary::{self, Installation};
use crate::support::cluster::{Cluster, Plan};
use crate::support::mirror::{CHANGES, Mirror};
use crate::support::survey::Survey;
use crate::support::wait;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn feed_of_changes_starts_after_the_switch() {
    let released = binary::previous();
    let installations = [(); 3].map(|()| Installation::of(&released));
    let mut cluster = Cluster::start(Plan::of(3).on_hosts(installations.iter().map(Installation::host).collect())).await;
    let survey = Survey::start(cluster.member(0).address(), "nps").await;
    for number in 0..9 {
        survey.respond(&survey.user(&format!("user-{number}")), 1, &json!({"nps": number})).await;
    }
    installations[0].upgrade(&mut cluster, 0).await;
    let api = cluster.member(0).admin();
    let is_rejected = || async { api.get(CHANGES).await.text.contains("finish the upgrade").then_some(()) };
    wait::until("the feed is rejected because of the old nodes", is_rejected).await;

    for (index, installation) in installations.iter().enumerate().skip(1) {
        installation.upgrade(&mut cluster, index).await;
    }
    let is_not_switched = || async { (api.get("/v1/cluster/formats").await.ok(200)["switched"] == false).then_some(()) };
    wait::until("all shards report their old formats", is_not_switched).await;
    wait::until("the feed is rejected before the switch", is_rejected).await;
    wait::until("the read has switched no shard", is_not_switched).await;

    // A save switches only the shards whose owners already know that all nodes are upgraded.
    let save_count = AtomicU32::new(0);
    wait::until("a saved campaign has switched every shard", || async {
        let campaign = json!({"engagement": {"payload": save_count.fetch_add(1, Ordering::Relaxed)}, "audience": "listed"});
        api.until_available(Method::PUT, "/v1/campaigns/news", &campaign).await;
        let formats = api.get("/v1/cluster/formats").await.ok(200);
        (formats["pending_shards"] == 0 && formats["unknown_shards"] == 0).then_some(())
    })
    .await;
    let mut mirror = Mirror::default();
    assert_eq!(mirror.pull(&api).await, 9);
    assert_eq!(survey.delete_response("user-0").await, 204);
    assert_eq!(mirror.assert_follows(&api, &[&survey]).await, 1);
}
