//! An import sends the users of each shard to its owner together.

use std::ops::Range;

use reqwest::Method;
use serde_json::{Value, json};

use crate::support::cluster::{Cluster, Plan};
use crate::support::node::ADMIN_KEY;
use crate::support::runner::run;

const USERS: u64 = 1_500;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn import_follows_merges_and_survives_a_failover() {
    let mut cluster = Cluster::start(Plan::of(3)).await;
    let api = cluster.member(0).admin();
    for number in 0..8 {
        api.until_available(Method::POST, &format!("/v1/users/account-{number}/merge"), &json!({"from": format!("user-{number}")}))
            .await
            .ok(200);
    }
    let identify = |number: u64| json!({"type": "identify", "userId": format!("user-{number}"), "traits": {"number": number}});
    let mut messages: Vec<Value> = (0..USERS).map(identify).collect();
    messages[100]["traits"]["too_long"] = json!("x".repeat(5_000));
    let batch = json!({"batch": messages});

    let (response, ()) = tokio::join!(api.until_available(Method::POST, "/v1/batch", &batch), async { cluster.member_mut(1).kill() });
    assert_eq!(
        response.ok(200),
        json!({"success": true, "accepted": USERS, "ignored": 0, "rejected": 0, "errors": [], "dropped_attributes": 1})
    );

    let estimate =
        api.until_available(Method::POST, "/v1/audiences/estimate", &json!({"audience": {"match": {"number": {"$gte": 0}}}})).await;
    assert_eq!(estimate.ok(200)["users"], USERS);
    for (user, number) in (0..8).map(|number| (format!("account-{number}"), number)).chain([("user-1499".to_owned(), 1_499)]) {
        let stored = api.until_available(Method::GET, &format!("/v1/users/{user}/attributes"), &Value::Null).await.ok(200);
        assert_eq!(stored["attributes"], json!({"number": number}));
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn attributes_and_a_list_are_replaced_across_a_failover() {
    let mut cluster = Cluster::start(Plan::of(3)).await;
    let api = cluster.member(0).admin();
    let campaign = json!({"engagement": {"payload": 1}, "audience": "listed"});
    assert!(api.until_available(Method::PUT, "/v1/campaigns/nps", &campaign).await.status < 300);
    let url = format!("http://{}", cluster.member(0).address().0);
    let engage = |arguments: &[&str], users: Range<u64>| {
        let file = tempfile::NamedTempFile::new().unwrap();
        let rows: Vec<String> = users.map(|number| format!("user-{number},{number}\n")).collect();
        std::fs::write(&file, format!("user_id,number\n{}", rows.concat())).unwrap();
        let output = run(&[arguments, &[file.path().to_str().unwrap(), "--url", &url, "--key", ADMIN_KEY]].concat(), &[]);
        output.succeeds();
        output.stdout
    };
    let (import, replace) = (["user", "import"], ["campaign", "add", "nps", "--replace", "--file"]);
    engage(&import, 0..400);
    engage(&replace, 0..400);

    // The commands start before the shards have new leaders.
    cluster.member_mut(1).kill();
    engage(&replace, 100..500);
    engage(&import, 100..500);
    assert_eq!(engage(&import, 0..500), "0 users updated, 500 unchanged\n");
    assert_eq!(engage(&replace, 100..500), "0 users added to nps, 400 already listed, 0 removed\n");
}
