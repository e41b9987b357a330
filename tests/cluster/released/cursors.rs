//! Outcome cursors that a released commit issued stay valid after an in-place upgrade, even if some shards were empty.

use std::collections::BTreeSet;
use std::path::Path;

use super::binary::{self, UpgradableNode};

#[tokio::test]
#[ignore = "slow"]
async fn cursors_survive_an_upgrade_and_a_rollback() {
    let previous = binary::previous();
    // An empty shard must not adopt newer formats before the others, or this rollback would fail.
    assert_cursors_survive(&previous, &[&binary::current(), &previous, &binary::current()]).await;
}

/// Takes cursors from a node that runs `first`, and uses them after it has run each of the `later` binaries.
pub async fn assert_cursors_survive(first: &Path, later: &[&Path]) {
    let mut node = UpgradableNode::start(first).await;
    let before_ann = node.newest_cursor().await;
    let ann = node.publish_to(["ann".to_owned()]).await;
    let after_ann = node.newest_cursor().await;
    for binary in later {
        node.restart_with(binary).await;
    }

    let others = node.publish_to_all_shards().await;
    assert_eq!(node.users_in_feed(&format!("after={after_ann}")).await, others);
    assert_eq!(node.users_in_feed(&format!("after={before_ann}")).await, &ann | &others);
}

impl UpgradableNode {
    pub async fn publish_to(&self, users: impl IntoIterator<Item = String>) -> BTreeSet<String> {
        let users = BTreeSet::from_iter(users);
        let api = self.member.publisher();
        for user in &users {
            api.queue_plain(user, "greeting").await;
        }
        users
    }

    pub async fn publish_to_all_shards(&self) -> BTreeSet<String> {
        self.publish_to((0..20).map(|number| format!("user-{number}"))).await
    }

    pub async fn newest_cursor(&self) -> String {
        self.member.admin().get("/v1/outcomes").await.header("engage-cursor").to_owned()
    }

    pub async fn users_in_feed(&self, query: &str) -> BTreeSet<String> {
        let response = self.member.admin().get(&format!("/v1/outcomes?{query}")).await;
        assert_eq!(response.status, 200, "{query}: {}", response.text);
        response.lines().iter().map(|outcome| outcome["user"].as_str().expect("the outcome has a user").to_owned()).collect()
    }
}
