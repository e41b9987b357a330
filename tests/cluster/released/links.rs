//! Links and visitors' tokens wait until the last member of a cluster is upgraded, and an older node rejects them. So
//! does the short form of a link.

use reqwest::Method;
use serde_json::{Value, json};

use super::binary::{self, Installation};
use super::targeting::{needs_upgrade, send};
use crate::support::api::Api;
use crate::support::cluster::{Cluster, Plan};
use crate::support::hello::Hello;
use crate::support::node::{Node, Settings};
use crate::support::requests::{create_survey, link_token, page_hello, preview, requested_offer};
use crate::support::wait;

const NODES: usize = 3;
const SECRET: &str = "the-secret-of-both-clusters-0123456789-abcdef";
const LINKS: &str = "/v1/campaigns/nps/links";

async fn create_campaign(api: &Api) {
    assert!(send(api, Method::PUT, "/v1/campaigns/nps", &json!({"engagement": {"payload": 1}, "audience": "listed"})).await.status < 300);
}

/// Returns a link's and a visitor's token, or `None` while the node issues neither because of the upgrade.
async fn issue(api: &Api) -> Option<[Value; 2]> {
    let link = send(api, Method::POST, LINKS, &json!({"users": ["ann"]})).await;
    if needs_upgrade(&link) {
        return None;
    }
    Some([link.ok(200)["links"][0]["token"].clone(), send(api, Method::POST, "/v1/visitors", &json!({})).await.ok(200)["token"].clone()])
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn tokens_are_issued_only_after_the_upgrade() {
    let released = binary::released("db8544f");
    // A node of this build with the same secret signs the tokens that the mixed cluster must not issue.
    let signer = Node::start(Settings::new().with("cluster.secret", SECRET).with("visitors.enabled", "true"));
    create_campaign(&Api::admin(&signer)).await;
    let early_tokens = issue(&Api::admin(&signer)).await.expect("a new cluster issues tokens");
    drop(signer);

    let installations: Vec<Installation> = (0..NODES).map(|_| Installation::of(&released)).collect();
    let plan = Plan::of(NODES).with("cluster.secret", SECRET).on_hosts(installations.iter().map(Installation::host).collect());
    let mut cluster = Cluster::start(plan).await;
    let upgrade = async |cluster: &mut Cluster, index: usize| {
        cluster.stop(index).await;
        installations[index].replace(&binary::current());
        cluster.member_mut(index).set("visitors.enabled", "true");
        cluster.restart(index).await;
        cluster.until_healthy().await;
    };
    for index in 1..NODES {
        upgrade(&mut cluster, index).await;
    }
    let (old, new) = (Api::at(&cluster.member(0).address(), None), cluster.member(1).admin());
    create_campaign(&new).await;
    assert_eq!(issue(&new).await, None);
    assert!(needs_upgrade(&send(&new, Method::POST, "/v1/visitors", &json!({})).await));
    assert_eq!(send(&new, Method::GET, "/v1/visitors", &Value::Null).await.ok(200), json!({"active": false}));
    for token in &early_tokens {
        old.post("/v1/messages", &json!({"token": token, "device": "d1", "messages": []})).await.problem(401, "unauthorized");
        old.post("/v1/stream", &json!({"type": "hello", "token": token, "device": "d1"})).await.problem(401, "unauthorized");
    }

    upgrade(&mut cluster, 0).await;
    let [link, visitor] = wait::until("the new rules are in use", || issue(&new)).await;
    let connect =
        async |token: &Value| Hello::new("unused", "d1").with("token", token.clone()).connect_to(&cluster.member(0).address()).await;
    for token in [&early_tokens[1], &visitor] {
        connect(token).await.expect("caught_up").await;
    }
    let mut device = connect(&link).await;
    device.expect("caught_up").await;
    device.send(&json!({"type": "request", "id": "nps"})).await;
    for _ in 0..2 {
        let message = device.expect_any_of(&["offer", "requested"]).await;
        assert!(message["type"] == "offer" || message["result"] == "offered", "{message}");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn links_are_short_only_after_the_switch_and_older_ones_keep_working() {
    let released = binary::released("7caf48e");
    let installations: Vec<Installation> = (0..NODES).map(|_| Installation::of(&released)).collect();
    let mut cluster = Cluster::start(Plan::of(NODES).on_hosts(installations.iter().map(Installation::host).collect())).await;
    let opens = async |cluster: &Cluster, index: usize, token: &Value| {
        let mut page = page_hello(token).connect_to(&cluster.member(index).address()).await;
        page.expect("caught_up").await;
        requested_offer(&mut page, "nps").await;
    };
    create_survey(&cluster.member(0).admin(), "nps", json!({"on_request": "once", "automatic": false})).await;
    let of_release = link_token(&cluster.member(0).admin(), "nps", "ann").await;
    for (index, installation) in installations.iter().enumerate().skip(1) {
        installation.upgrade(&mut cluster, index).await;
    }
    let new = cluster.member(1).admin();
    let mut mixed = send(&new, Method::POST, LINKS, &json!({"users": ["bob"]})).await.ok(200);
    assert!(mixed["warnings"][0].as_str().is_some_and(|warning| warning.contains("too long")), "{mixed}");
    let of_mixed_cluster = mixed["links"][0]["token"].take();
    opens(&cluster, 0, &of_mixed_cluster).await;

    installations[0].upgrade(&mut cluster, 0).await;
    // Saving a campaign switches the rules.
    let other = json!({"engagement": {"payload": 1}, "audience": "listed"});
    let is_short = |token: &Value| token.as_str().is_some_and(|token| token.len() <= 160);
    let short = wait::until("links are short", || async {
        send(&new, Method::PUT, "/v1/campaigns/other", &other).await;
        Some(link_token(&new, "nps", &"u".repeat(36)).await).filter(is_short)
    });
    for (index, token) in [of_release, of_mixed_cluster, short.await].iter().enumerate() {
        assert_eq!(preview(&cluster.member(index).address(), token).await.ok(200)["campaign"], "nps");
        opens(&cluster, index, token).await;
    }
    // The largest lookup also reaches the shards of other nodes.
    let values: Vec<String> = (0..10_000).map(|number| format!("{number:0320}")).collect();
    let found = send(&new, Method::POST, "/v1/audiences/lookup", &json!({"by": "email", "values": values})).await;
    assert_eq!(found.ok(200), json!({"matches": [], "next": null}));
}
