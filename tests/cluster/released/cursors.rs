//! Outcome cursors that a released commit issued stay valid after an in-place upgrade, even if some shards were empty.

use std::collections::BTreeSet;

use serde_json::json;

use super::binary::{self, UpgradableNode};

#[tokio::test]
#[ignore = "slow"]
async fn cursors_of_1f145af_survive_an_upgrade() {
    cursors_survive_an_upgrade("1f145af").await;
}

#[tokio::test]
#[ignore = "slow"]
async fn cursors_of_f9d87e2_survive_an_upgrade() {
    cursors_survive_an_upgrade("f9d87e2").await;
}

#[tokio::test]
#[ignore = "slow"]
async fn cursors_of_3bbb3be_survive_an_upgrade() {
    cursors_survive_an_upgrade("3bbb3be").await;
}

#[tokio::test]
#[ignore = "slow"]
async fn cursors_of_db8544f_survive_an_upgrade() {
    cursors_survive_an_upgrade("db8544f").await;
}

#[tokio::test]
#[ignore = "slow"]
async fn cursors_of_7caf48e_survive_an_upgrade() {
    cursors_survive_an_upgrade("7caf48e").await;
}

#[tokio::test]
#[ignore = "slow"]
async fn cursors_of_5274d2f_survive_an_upgrade() {
    cursors_survive_an_upgrade("5274d2f").await;
}

#[tokio::test]
#[ignore = "slow"]
async fn cursors_of_df277f4_survive_an_upgrade() {
    cursors_survive_an_upgrade("df277f4").await;
}

#[tokio::test]
#[ignore = "slow"]
async fn cursors_of_9293ea4_survive_an_upgrade() {
    cursors_survive_an_upgrade("9293ea4").await;
}

#[tokio::test]
#[ignore = "slow"]
async fn cursors_of_a4dfb19_survive_an_upgrade() {
    cursors_survive_an_upgrade("a4dfb19").await;
}

async fn cursors_survive_an_upgrade(commit: &str) {
    let released = binary::released(commit);
    let mut node = UpgradableNode::start(&released).await;
    let before_ann = node.newest_cursor().await;
    let ann = node.publish_to(["ann".to_owned()]).await;
    let after_ann = node.newest_cursor().await;

    node.restart_with(&binary::current()).await;
    // An empty shard must not adopt newer formats before the others, or this rollback would fail.
    node.restart_with(&released).await;
    node.restart_with(&binary::current()).await;

    let others = node.publish_to_all_shards().await;
    assert_eq!(node.users_in_feed(&format!("after={after_ann}")).await, others);
    assert_eq!(node.users_in_feed(&format!("after={before_ann}")).await, &ann | &others);
}

/// f9d87e2 renumbers the empty shards of 1f145af, so cursors with both numberings exist.
#[tokio::test]
#[ignore = "slow"]
async fn cursors_survive_an_upgrade_through_both_releases() {
    let first = binary::released("1f145af");
    let second = binary::released("f9d87e2");
    let mut node = UpgradableNode::start(&first).await;
    let all_zero = node.newest_cursor().await;
    node.publish_to(["ann".to_owned()]).await;
    let before_renumbering = node.newest_cursor().await;
    node.restart_with(&second).await;
    let after_renumbering = node.newest_cursor().await;
    assert_ne!(before_renumbering, after_renumbering);

    node.restart_with(&binary::current()).await;

    let others = node.publish_to_all_shards().await;
    let api = node.member.admin();
    for cursor in [before_renumbering, after_renumbering] {
        assert_eq!(node.users_in_feed(&format!("after={cursor}")).await, others);
        api.post("/v1/outcomes/readers/export", &json!({"cursor": cursor})).await.ok(200);
        assert_eq!(node.users_in_feed("reader=export").await, others);
    }
    // Nothing in this cursor shows which cluster issued it.
    api.get(&format!("/v1/outcomes?after={all_zero}")).await.problem(410, "cursor_expired");
}

impl UpgradableNode {
    async fn publish_to(&self, users: impl IntoIterator<Item = String>) -> BTreeSet<String> {
        let users = BTreeSet::from_iter(users);
        let api = self.member.publisher();
        for user in &users {
            api.queue_plain(user, "greeting").await;
        }
        users
    }

    async fn publish_to_all_shards(&self) -> BTreeSet<String> {
        self.publish_to((0..20).map(|number| format!("user-{number}"))).await
    }

    async fn newest_cursor(&self) -> String {
        self.member.admin().get("/v1/outcomes").await.header("engage-cursor").to_owned()
    }

    async fn users_in_feed(&self, query: &str) -> BTreeSet<String> {
        let response = self.member.admin().get(&format!("/v1/outcomes?{query}")).await;
        assert_eq!(response.status, 200, "{query}: {}", response.text);
        response.lines().iter().map(|outcome| outcome["user"].as_str().expect("the outcome has a user").to_owned()).collect()
    }
}
