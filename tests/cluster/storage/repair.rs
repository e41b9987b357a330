//! A flipped bit on one replica never gives a wrong result, and the cluster returns to three good copies.

use std::future::ready;
use std::path::{Path, PathBuf};

use rand::rngs::StdRng;
use rand::{RngExt as _, SeedableRng as _};
use serde_json::{Value, json};

use crate::features::responses::assert_replicas_are_equal;
use crate::support::cluster::{CHANGE_DEADLINE, Cluster, Plan};
use crate::support::damage::{flip_bit, largest_file};
use crate::support::markers::{marker, until_erased};
use crate::support::survey::Survey;
use crate::support::wait::until_with_deadline;

const DAMAGE_TOTAL: &str = "engage_storage_damage_total";

/// Starts three nodes whose response tables and snapshots are all on disk and not in any cache.
async fn cluster_with_responses(plan: Plan) -> (Cluster, Survey, Vec<Value>) {
    let cluster = Cluster::start(plan.with("privacy.erase_within", "10s")).await;
    let survey = Survey::start(cluster.member(0).address(), "nps").await;
    for number in 0..32 {
        // The padding spreads the responses over several blocks.
        let data = json!({"nps": number % 10, "why": marker(&number.to_string()), "padding": "x".repeat(3_000)});
        survey.respond(&survey.user(&format!("user-{number}")), 2, &data).await;
    }
    let responses = survey.responses().await;
    // An erasure makes every node write snapshots and purge its logs.
    let erased = marker("id");
    survey.respond(&survey.user(&erased), 2, &json!({"nps": 1})).await;
    assert_eq!(cluster.admin().delete(&format!("/v1/users/{erased}")).await.status, 204);
    for index in 0..3 {
        let is_rewritten = || ready(cluster.member(index).log().contains("erased users removed").then_some(()));
        until_with_deadline(CHANGE_DEADLINE, is_rewritten, || "the files are rewritten".to_owned()).await;
    }
    (cluster, survey, responses)
}

/// Waits until a node has found `count` damaged files and the cluster is healthy again.
async fn until_healed(cluster: &mut Cluster, index: usize, count: f64) {
    let is_found = || async { (cluster.member(index).admin().metric(DAMAGE_TOTAL).await >= count).then_some(()) };
    until_with_deadline(CHANGE_DEADLINE, is_found, || format!("{count} findings: {}", cluster.member(index).log_tail(20))).await;
    let is_repaired = || async {
        let (log, view) = (cluster.member(index).log(), cluster.view_of(index).await?);
        let is_idle = log.matches("replica is damaged").count() == log.matches("replica repaired").count();
        (is_idle && view.0["health"]["state"] == "healthy").then_some(())
    };
    until_with_deadline(CHANGE_DEADLINE, is_repaired, || format!("a repair: {}", cluster.member(index).log_tail(20))).await;
    cluster.until_healthy().await;
}

fn manifest(store: &Path) -> PathBuf {
    let pointer = std::fs::read(store.join("current")).unwrap();
    store.join(format!("v{}", u64::from_le_bytes(*pointer.first_chunk().unwrap())))
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn flipped_bits_in_every_kind_of_file_heal() {
    let seed = std::env::var("ENGAGE_SEED").map_or(46, |text| text.parse().expect("a number"));
    let mut rng = StdRng::seed_from_u64(seed);
    // The first 6 bytes of a snapshot name its format, and another format is not treated as damage.
    let mut flip = |path: PathBuf| flip_bit(&path, |length| rng.random_range(6..length), 3);
    let (mut cluster, survey, responses) =
        cluster_with_responses(Plan::of(3).with("cluster.shards", "4").with("node.scrub_every", "10s")).await;

    // Damage on a running node, which only a scrub finds.
    let folder = cluster.member(2).data_dir().join("snapshots");
    flip(folder.join("0/snapshot"));
    flip(largest_file(&folder.join("1/responses/tables")));
    until_healed(&mut cluster, 2, 2.0).await;

    // Damage that the node finds when it starts, or else with its first scrub.
    cluster.stop(1).await;
    let folder = cluster.member(1).data_dir().join("snapshots");
    flip(folder.join("0/snapshot"));
    flip(largest_file(&folder.join("1/responses/tables")));
    flip(manifest(&folder.join("2/responses")));
    flip(folder.join("3/responses/current"));
    cluster.restart(1).await;
    until_healed(&mut cluster, 1, 4.0).await;
    assert!(!cluster.member(1).data_dir().join("set-aside").exists());
    cluster.until_balanced().await;
    assert_eq!(survey.responses().await, responses);
    assert_replicas_are_equal(&cluster, 4).await;

    // The node cannot repair its log or identity. It either finds nothing wrong, or joins again as a new node.
    for file in ["log", "node.json"] {
        cluster.stop(1).await;
        let path = cluster.member(1).data_dir().join(file);
        flip(if path.is_dir() { largest_file(&path) } else { path });
        cluster.join_via(1, &[0], &["--set-aside"]);
        cluster.until_healthy().await;
    }
    cluster.until_balanced().await;
    assert_eq!(survey.responses().await, responses);
    assert_replicas_are_equal(&cluster, 4).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn damage_found_during_a_replacement_heals() {
    let (mut cluster, survey, responses) =
        cluster_with_responses(Plan::of(3).with("cluster.shards", "1").with("node.scrub_every", "0s")).await;
    let leader = cluster.index_of(cluster.until_balanced().await.leader(0).expect("a leader"));
    let (replaced, follower) = ((leader + 1) % 3, (leader + 2) % 3);
    let folder = cluster.member(leader).data_dir().join("snapshots/0");
    flip_bit(&largest_file(&folder.join("responses/tables")), |_| 100, 0);

    cluster.member_mut(replaced).kill();
    cluster.member(replaced).wipe();
    cluster.join(replaced);
    until_healed(&mut cluster, leader, 1.0).await;
    let survey = survey.at(cluster.member(follower).address());
    assert_eq!(survey.responses().await, responses);
    assert_replicas_are_equal(&cluster, 1).await;

    // An erasure reads a follower's damaged block, and must still reach that node's files.
    let leader = cluster.index_of(cluster.until_balanced().await.leader(0).expect("a leader"));
    let damaged = if leader == replaced { follower } else { replaced };
    let data_dir = cluster.member(damaged).data_dir();
    cluster.stop(damaged).await;
    flip_bit(&largest_file(&data_dir.join("snapshots/0/responses/tables")), |_| 100, 0);
    cluster.restart(damaged).await;
    assert_eq!(cluster.admin().delete("/v1/users/user-0").await.status, 204);
    until_healed(&mut cluster, damaged, 1.0).await;
    until_erased(&data_dir, &[responses[0]["data"]["why"].as_str().unwrap()]).await;
    assert_eq!(survey.responses().await, responses[1..]);
    assert_replicas_are_equal(&cluster, 1).await;
}
