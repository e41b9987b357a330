//! Counters add up across nodes. Exactly one node counts each publish, and a change of owner changes no counter.

use serde_json::json;

use crate::support::cluster::{Cluster, Plan};
use crate::support::fresh;
use crate::support::network::NodeIndex;

const PUBLISHED: &str = "engage_outcomes_total{outcome=\"published\"}";

/// The number of users in one bulk publish.
const USERS: usize = 1_000;

async fn publish(cluster: &Cluster, via: NodeIndex) {
    let id = fresh("x");
    let users: Vec<String> = (0..USERS).map(|number| format!("user-{number}")).collect();
    let response =
        cluster.member(via).admin().post("/v1/engagements", &json!({"users": users, "engagement": {"id": id, "payload": 1}})).await.ok(200);
    assert!(response["results"].as_array().expect("results").iter().all(|result| result["status"] == "queued"), "{response}");
}

/// Returns each node's publish counter.
async fn published(cluster: &Cluster, indexes: &[NodeIndex]) -> Vec<usize> {
    let mut counts = Vec::new();
    for index in indexes {
        counts.push(cluster.member(*index).admin().metric(PUBLISHED).await as usize);
    }
    counts
}

/// Returns the values of the `node` label in a node's metrics.
async fn node_labels(cluster: &Cluster, index: NodeIndex) -> Vec<String> {
    let text = cluster.member(index).admin().get("/metrics").await.text;
    let mut names: Vec<String> = text.split("node=\"").skip(1).map(|rest| rest.split('"').next().expect("a name").to_owned()).collect();
    names.sort();
    names.dedup();
    names
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn each_publish_is_counted_once_across_owner_changes() {
    let mut cluster = Cluster::start(Plan::of(3).without_election_timeouts()).await;
    cluster.until_balanced().await;
    for index in 0..3 {
        let text = cluster.member(index).admin().get("/metrics").await.text;
        assert!(text.contains(&format!("{PUBLISHED} 0\n")), "the counter must exist from the start");
    }
    publish(&cluster, 0).await;
    let counted = published(&cluster, &[0, 1, 2]).await;
    assert!(counted.iter().sum::<usize>() == USERS && counted.iter().all(|count| *count > 0), "{counted:?}");

    cluster.run_cli(1, &["drain", "n2"]).await.succeeds();
    cluster.until_all_led().await;
    assert_eq!(published(&cluster, &[0, 1, 2]).await, counted, "moving shards must not change the counters");
    publish(&cluster, 1).await;
    let counted = published(&cluster, &[0, 1, 2]).await;
    assert_eq!(counted.iter().sum::<usize>(), 2 * USERS, "{counted:?}");

    cluster.member_mut(0).kill();
    cluster.until_all_led().await;
    assert_eq!(published(&cluster, &[1, 2]).await, counted[1..], "a failover must not change the counters");
    publish(&cluster, 2).await;
    let others: usize = published(&cluster, &[1, 2]).await.iter().sum();
    assert_eq!(others + counted[0], 3 * USERS);
    cluster.restart(0).await;
    assert_eq!(published(&cluster, &[0]).await, [0], "a restarted node must count from zero");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn node_labels_list_only_current_members() {
    let mut cluster = Cluster::start(Plan::of(3).without_election_timeouts()).await;
    cluster.until_balanced().await;
    // A node also labels the lag of its own replicas with its own name.
    for name in ["n2", "n3"] {
        assert!(node_labels(&cluster, 0).await.contains(&name.to_owned()));
    }
    assert!(
        node_labels(&cluster, 0).await.iter().all(|name| ["n1", "n2", "n3"].contains(&name.as_str())),
        "a node label must contain only the node's name"
    );
    cluster.run_cli(2, &["drain", "n3"]).await.succeeds();
    cluster.expect_removal(2);
    cluster.run_cli(2, &["remove", "n3"]).await.succeeds();
    cluster.until_removed("n3").await;
    cluster.stop_if_running(2).await;
    cluster.until_healthy().await;
    for index in [0, 1] {
        assert!(!node_labels(&cluster, index).await.contains(&"n3".to_owned()), "n3 is no longer a member");
    }
}
