//! The feed of changes waits for the last node of the previous release, and then has the responses that it stored.

use serde_json::json;

use super::binary::{self, Installation};
use crate::support::cluster::{Cluster, Plan};
use crate::support::mirror::{CHANGES, Mirror};
use crate::support::survey::Survey;
use crate::support::wait;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn feed_of_changes_starts_once_all_nodes_are_upgraded() {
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
    let mut mirror = Mirror::default();
    assert_eq!(mirror.pull(&api).await, 9);
    assert_eq!(survey.delete_response("user-0").await, 204);
    assert_eq!(mirror.assert_follows(&api, &[&survey]).await, 1);
}
