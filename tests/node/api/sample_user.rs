//! An answer on the console's sample page counts only while there is no real response.

use serde_json::json;

use crate::nodes::dedicated;
use crate::support::survey::Survey;

#[tokio::test]
async fn sample_answer_gives_way_to_a_real_one() {
    let node = dedicated(&[]);
    let survey = Survey::start(node.address_of(), "nps").await;
    let results = async || {
        let score = survey.get("/summary").await.ok(200)["groups"][0]["questions"]["nps"]["score"].as_f64();
        let rows = [survey.csv("/responses").await, survey.csv("/answers").await].map(|csv| csv.lines().count() - 1);
        (score, survey.get("").await.ok(200)["totals"]["completed"].as_u64(), rows)
    };
    survey.respond(&survey.user("engage-sample-user"), 2, &json!({"nps": 0})).await;
    assert_eq!(results().await, (Some(-100.0), Some(1), [1, 1]));
    survey.respond(&survey.user("ann"), 2, &json!({"nps": 10})).await;
    assert_eq!(results().await, (Some(100.0), Some(1), [1, 1]));
    assert_eq!(survey.csv("/responses?columns=flags").await.lines().count(), 3);
    assert_eq!(survey.responses().await[1]["duplicate"], true);
}
