//! The upgrade fills the response store from the answers that a released commit kept in its outcome feed.

use serde_json::json;

use super::binary::{self, UpgradableNode};
use crate::support::survey::{Survey, columns};

#[tokio::test]
async fn answers_of_f9d87e2_become_responses() {
    let Some(released) = binary::released("f9d87e2") else { return };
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
