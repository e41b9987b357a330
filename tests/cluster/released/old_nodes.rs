//! Nodes of the releases before 0.8.0. They are upgraded by a restart of all nodes, and never share a cluster with this
//! build.

use std::future::ready;
use std::path::Path;

use reqwest::Method;
use serde_json::json;

use super::binary::{self, Installation, UpgradableNode};
use super::cursors::assert_cursors_survive;
use crate::support::cluster::{Cluster, Plan};
use crate::support::survey::{Survey, columns};
use crate::support::wait;

const NODES: usize = 3;

async fn start_cluster(commit: &str) -> (Cluster, Vec<Installation>) {
    let released = binary::released(commit);
    let installations: Vec<Installation> = (0..NODES).map(|_| Installation::of(&released)).collect();
    let mut cluster = Cluster::start(Plan::of(NODES).on_hosts(installations.iter().map(Installation::host).collect())).await;
    cluster.until_healthy().await;
    (cluster, installations)
}

/// Kills all nodes, and starts them with `binary`.
async fn restart_all_with(cluster: &mut Cluster, installations: &[Installation], binary: &Path) {
    for (index, installation) in installations.iter().enumerate() {
        cluster.member_mut(index).kill();
        installation.replace(binary);
    }
    for index in 0..NODES {
        cluster.restart_without_waiting(index);
    }
    cluster.until_healthy().await;
}

/// Starts the first node with this build. It must log `hint` and stay out, while the others keep serving. A restart of
/// all nodes then completes the upgrade.
async fn assert_rolling_upgrade_is_rejected(cluster: &mut Cluster, installations: &[Installation], hint: &str) {
    cluster.stop(0).await;
    installations[0].replace(&binary::current());
    cluster.restart_without_waiting(0);
    wait::until(hint, || ready(cluster.member(0).log().contains(hint).then_some(()))).await;
    let engagement = json!({"id": "news", "payload": 1});
    let path = "/v1/users/ann/engagements";
    assert!(cluster.member(1).publisher().until_available(Method::POST, path, &engagement).await.status < 300);
    assert!(!cluster.member_mut(0).is_ready_now());

    restart_all_with(cluster, installations, &binary::current()).await;
    let repeated = cluster.member(0).publisher().until_available(Method::POST, path, &engagement).await;
    assert_eq!(repeated.ok(200)["status"], "duplicate");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn rolling_upgrade_from_0_7_0_is_rejected() {
    let (mut cluster, installations) = start_cluster("9293ea4").await;
    assert_rolling_upgrade_is_rejected(&mut cluster, &installations, "stop all nodes, and start them with the new version").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn rolling_upgrade_before_the_switch_to_0_8_0_is_rejected() {
    let (mut cluster, installations) = start_cluster("9293ea4").await;
    restart_all_with(&mut cluster, &installations, &binary::previous()).await;
    assert_rolling_upgrade_is_rejected(&mut cluster, &installations, "start this node with 0.8.0 until").await;
}

#[tokio::test]
#[ignore = "slow"]
async fn cursors_survive_an_upgrade() {
    for commit in ["1f145af", "f9d87e2", "3bbb3be", "db8544f", "7caf48e", "5274d2f", "df277f4", "9293ea4"] {
        assert_cursors_survive(&binary::released(commit), &[&binary::current()]).await;
    }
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

#[tokio::test]
#[ignore = "slow"]
async fn answers_of_f9d87e2_become_responses() {
    let released = binary::released("f9d87e2");
    let mut node = UpgradableNode::start(&released).await;
    let survey = Survey::start(node.member.address(), "nps").await;
    let first = survey.respond(&survey.user("ann"), 2, &json!({"nps": 3})).await;
    survey.put(&survey.spec(2)).await.ok(200);
    let second = survey.respond(&survey.user("ann"), 2, &json!({"nps": 9})).await;
    let partial = survey.respond(&survey.user("bob"), 1, &json!({"nps": 10})).await;
    let answers = async || {
        let mut answers = survey.get("/answers").await.lines();
        answers.sort_by_key(|answer| answer["user"].to_string());
        columns(&answers, &["user", "state", "step", "data", "at"])
    };
    let answers_before = answers().await;

    let expected = json!([
        ["ann", first["window"], "completed", {"nps": 3}, first["at"]],
        ["ann", second["window"], "completed", {"nps": 9}, second["at"]],
        ["bob", partial["window"], "in_progress", {"nps": 10}, partial["at"]],
    ]);
    // The second start replays the import.
    for _ in 0..2 {
        node.restart_with(&binary::current()).await;
        assert_eq!(answers().await, answers_before);
        assert_eq!(columns(&survey.responses().await, &["user", "window", "state", "data", "at"]), expected);
        let summary = survey.get("/summary").await.ok(200);
        assert_eq!(summary["groups"][0]["questions"]["nps"]["counts"], json!({"3": 1, "9": 1, "10": 1}));
        assert_eq!(answers().await, answers_before);
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn responses_of_3bbb3be_keep_their_meaning_through_an_upgrade_and_a_failover() {
    let (mut cluster, installations) = start_cluster("3bbb3be").await;
    let survey = Survey::start(cluster.member(0).address(), "nps").await;
    for user in 0..8 {
        survey.respond(&survey.user(&format!("u{user}")), 2, &json!({"nps": 9})).await;
    }
    let questions = async |survey: Survey| {
        let summary = wait::until("a summary", || async { Some(survey.get("/summary").await).filter(|summary| summary.status != 503) });
        summary.await.ok(200)["groups"][0]["questions"].take()
    };
    let before = questions(survey.at(cluster.member(0).address())).await;

    restart_all_with(&mut cluster, &installations, &binary::current()).await;
    assert_eq!(questions(survey.at(cluster.member(0).address())).await, before);
    let (survey, api) = (survey.at(cluster.member(0).address()), cluster.member(0).admin());
    let mut rescaled = survey.spec(1);
    rescaled["engagement"]["payload"]["questions"][0]["score"] = json!("csat");
    api.until_available(Method::PUT, "/v1/campaigns/nps", &rescaled).await.ok(200);

    let view = cluster.until_healthy().await;
    let owner = cluster.index_of(view.leader(0).expect("a leader"));
    cluster.member_mut(owner).kill();
    let survey = survey.at(cluster.member((owner + 1) % 3).address());
    let after = questions(survey.at(cluster.member((owner + 1) % 3).address())).await;
    assert_eq!([&after["nps"]["count"], &after["nps@1"]["count"], &after["nps@1"]["score"]], [&json!(0), &json!(8), &json!(100.0)]);
    let revisions = survey.get("/revisions").await.ok(200)["revisions"].take();
    assert!(revisions[0]["by"].is_string() && revisions[1]["by"].is_null() && revisions[1]["revision"] == 1, "{revisions}");
}
