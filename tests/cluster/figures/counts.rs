//! What nodes count adds up: each publish is counted by one of them, and no count jumps when a shard has another owner.

use serde_json::json;

use crate::support::cluster::{Cluster, Plan};
use crate::support::fresh;
use crate::support::network::Place;

const PUBLISHED: &str = "engage_outcomes_total{outcome=\"published\"}";

/// Users that are published to at once.
const USERS: usize = 1_000;

async fn publish(cluster: &Cluster, by: Place) {
    let id = fresh("x");
    let users: Vec<String> = (0..USERS).map(|number| format!("user-{number}")).collect();
    let answer =
        cluster.member(by).admin().post("/v1/engagements", &json!({"users": users, "engagement": {"id": id, "payload": 1}})).await.ok(200);
    assert!(answer["results"].as_array().expect("results").iter().all(|result| result["status"] == "queued"), "{answer}");
}

/// What each of these nodes has counted.
async fn published(cluster: &Cluster, places: &[Place]) -> Vec<usize> {
    let mut counts = Vec::new();
    for place in places {
        counts.push(cluster.member(*place).admin().metric(PUBLISHED).await as usize);
    }
    counts
}

/// The nodes that the metrics of a node name.
async fn named(cluster: &Cluster, place: Place) -> Vec<String> {
    let text = cluster.member(place).admin().get("/metrics").await.text;
    let mut names: Vec<String> = text.split("node=\"").skip(1).map(|rest| rest.split('"').next().expect("a name").to_owned()).collect();
    names.sort();
    names.dedup();
    names
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn each_publish_is_counted_once_whoever_owns_its_shard_then() {
    let mut cluster = Cluster::start(Plan::of(3).without_election_timeouts()).await;
    cluster.spread().await;
    for place in 0..3 {
        let text = cluster.member(place).admin().get("/metrics").await.text;
        assert!(text.contains(&format!("{PUBLISHED} 0\n")), "it is there from the start");
    }
    publish(&cluster, 0).await;
    let counted = published(&cluster, &[0, 1, 2]).await;
    assert!(counted.iter().sum::<usize>() == USERS && counted.iter().all(|count| *count > 0), "{counted:?}");

    cluster.operate(1, &["drain", "n2"]).await.succeeds();
    cluster.led().await;
    assert_eq!(published(&cluster, &[0, 1, 2]).await, counted, "shards moved, and nothing happened");
    publish(&cluster, 1).await;
    let counted = published(&cluster, &[0, 1, 2]).await;
    assert_eq!(counted.iter().sum::<usize>(), 2 * USERS, "{counted:?}");

    cluster.member_mut(0).kill();
    cluster.led().await;
    assert_eq!(published(&cluster, &[1, 2]).await, counted[1..], "an owner died, and nothing happened");
    publish(&cluster, 2).await;
    let others: usize = published(&cluster, &[1, 2]).await.iter().sum();
    assert_eq!(others + counted[0], 3 * USERS);
    cluster.restart(0).await;
    assert_eq!(published(&cluster, &[0]).await, [0], "a process counts what it does itself");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn metrics_name_the_other_members_and_no_node_that_was_removed() {
    let mut cluster = Cluster::start(Plan::of(3).without_election_timeouts()).await;
    cluster.spread().await;
    // A node names itself where it tells how far its own replicas are behind.
    for name in ["n2", "n3"] {
        assert!(named(&cluster, 0).await.contains(&name.to_owned()));
    }
    assert!(named(&cluster, 0).await.iter().all(|name| ["n1", "n2", "n3"].contains(&name.as_str())), "a node is named by its name alone");
    cluster.operate(2, &["drain", "n3"]).await.succeeds();
    cluster.leaves(2);
    cluster.operate(2, &["remove", "n3"]).await.succeeds();
    cluster.gone("n3").await;
    cluster.retire(2).await;
    cluster.whole().await;
    for place in [0, 1] {
        assert!(!named(&cluster, place).await.contains(&"n3".to_owned()), "n3 is no member any more");
    }
}
