//! Responses that a released commit collected keep their meaning after the upgrade.

use serde_json::json;

use super::binary::{self, Installation, UpgradableNode};
use crate::support::cluster::{Cluster, Plan};
use crate::support::survey::{Survey, columns};
use crate::support::wait;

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
    let released = binary::released("3bbb3be");
    let installations: Vec<Installation> = (0..3).map(|_| Installation::of(&released)).collect();
    let mut cluster = Cluster::start(Plan::of(3).on_hosts(installations.iter().map(Installation::host).collect())).await;
    cluster.until_healthy().await;
    let survey = Survey::start(cluster.member(0).address(), "nps").await;
    for user in 0..8 {
        survey.respond(&survey.user(&format!("u{user}")), 2, &json!({"nps": 9})).await;
    }
    let questions = async |survey: Survey| {
        let summary = wait::until("a summary", || async { Some(survey.get("/summary").await).filter(|summary| summary.status != 503) });
        summary.await.ok(200)["groups"][0]["questions"].take()
    };
    let before = questions(survey.at(cluster.member(0).address())).await;

    for (index, installation) in installations.iter().enumerate() {
        installation.upgrade(&mut cluster, index).await;
        for asked in 0..3 {
            assert_eq!(questions(survey.at(cluster.member(asked).address())).await, before, "{} nodes are upgraded", index + 1);
        }
    }
    let (survey, api) = (survey.at(cluster.member(0).address()), cluster.member(0).admin());
    let mut rescaled = survey.spec(1);
    rescaled["engagement"]["payload"]["questions"][0]["score"] = json!("csat");
    // A conditional PUT waits for the new rules, unlike a plain one.
    let edit = || api.request(reqwest::Method::PUT, "/v1/campaigns/nps").header("if-match", "*").json(&rescaled);
    let edited = wait::until("the edit", || async { Some(api.send(edit()).await).filter(|edited| edited.status != 503) });
    edited.await.ok(200);

    let view = cluster.until_healthy().await;
    let owner = cluster.index_of(view.leader(0).expect("a leader"));
    cluster.member_mut(owner).kill();
    let survey = survey.at(cluster.member((owner + 1) % 3).address());
    let after = questions(survey.at(cluster.member((owner + 1) % 3).address())).await;
    assert_eq!([&after["nps"]["count"], &after["nps@1"]["count"], &after["nps@1"]["score"]], [&json!(0), &json!(8), &json!(100.0)]);
    let revisions = survey.get("/revisions").await.ok(200)["revisions"].take();
    assert!(revisions[0]["by"].is_string() && revisions[1]["by"].is_null() && revisions[1]["revision"] == 1, "{revisions}");
}
