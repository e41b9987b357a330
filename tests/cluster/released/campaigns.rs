//! Campaigns can be saved and launched through every node during an upgrade, and a save completes the upgrade.

use reqwest::Method;
use serde_json::{Value, json};

use super::binary::{self, Installation, UpgradableNode};
use super::targeting::send;
use crate::support::cluster::{Cluster, Plan};
use crate::support::hello::Hello;
use crate::support::node::ADMIN_KEY;
use crate::support::runner::run;

const NODES: usize = 3;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn drafts_are_saved_and_launched_while_an_older_node_owns_shard_0() {
    for commit in ["3bbb3be", "db8544f", "7caf48e", "5274d2f", "df277f4", "9293ea4", "a4dfb19"] {
        let released = binary::released(commit);
        let installations: Vec<Installation> = (0..NODES).map(|_| Installation::of(&released)).collect();
        let mut cluster = Cluster::start(Plan::of(NODES).on_hosts(installations.iter().map(Installation::host).collect())).await;
        cluster.until_balanced().await;
        let view = cluster.view().await;
        let upgraded = (0..NODES).find(|index| view.leader(0) != Some(cluster.name(*index).as_str())).expect("a follower");
        installations[upgraded].upgrade(&mut cluster, upgraded).await;
        for index in 0..NODES {
            let (api, id) = (cluster.member(index).admin(), format!("news-{index}"));
            let path = format!("/v1/campaigns/{id}");
            let draft = json!({"engagement": {"payload": 1}, "audience": "listed", "draft": true});
            assert!(send(&api, Method::PUT, &path, &draft).await.status < 300, "{commit}");
            let url = format!("http://{}", cluster.member(index).address().0);
            run(&["campaign", "launch", &id, "--url", &url, "--key", ADMIN_KEY], &[]).succeeds();
            assert_eq!(send(&api, Method::GET, &path, &Value::Null).await.ok(200)["state"], "running", "{commit}");
        }
    }
}

#[tokio::test]
#[ignore = "slow"]
async fn save_switches_every_shard_to_the_newest_rules() {
    let released = binary::released("db8544f");
    let mut node = UpgradableNode::start(&released).await;
    node.restart_with(&binary::current()).await;
    let (api, address) = (node.member.admin(), node.member.address());
    let campaign = json!({"engagement": {"payload": 1}, "audience": {"match": {"paid": true}}});
    assert!(send(&api, Method::PUT, "/v1/campaigns/thanks", &campaign).await.status < 300);
    // Enough users that each shard has some of them.
    for user in (0..12).map(|number| format!("user-{number}")) {
        send(&api, Method::PATCH, &format!("/v1/users/{user}/attributes"), &json!({"paid": 1})).await.ok(200);
        let mut phone = Hello::new(&user, "phone").connect_to(&address).await;
        assert_eq!(phone.offers_until_caught_up().await.len(), 1, "{user}");
    }
}
