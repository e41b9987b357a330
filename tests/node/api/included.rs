//! Topics, names and addresses in an export of responses.

use reqwest::Method;
use serde_json::json;

use crate::nodes::dedicated;
use crate::support::api::Api;
use crate::support::survey::{Survey, columns};

#[tokio::test]
async fn export_adds_columns_only_on_request() {
    let node = dedicated(&[]);
    let (api, survey) = (Api::admin(&node), Survey::start(node.address_of(), "nps").await);
    let questions = json!([
        {"id": "heading", "type": "info", "title": "Rate us"},
        {"id": "nps", "type": "rating", "score": "nps", "title": "Support", "same_page": true},
        {"id": "why", "type": "text", "title": "Why?"},
    ]);
    survey.put_payload(&json!({"kind": "survey", "questions": questions})).await;
    survey.respond(&survey.user("anonymous"), 3, &json!({"nps": 3, "why": "AI fails on upload"})).await;
    let before = survey.csv("/responses?columns=words").await;
    assert!(before.contains("Rate us") && !survey.csv("/responses?columns=words&include=topics").await.contains("Topics"));

    let topics = json!({"topics": [
        {"name": "AI", "match": "words", "keywords": ["ai"]},
        {"name": "Ads", "match": "words", "keywords": ["ad"]},
        {"name": "Loading", "keywords": ["load"]},
    ]});
    api.send(api.request(Method::PUT, "/v1/topics").json(&topics)).await.ok(200);
    assert_eq!(api.get("/v1/topics").await.ok(200), topics);
    api.post("/v1/users/ann/merge", &json!({"from": "anonymous"})).await.ok(200);
    api.send(api.request(Method::PATCH, "/v1/users/ann/attributes").json(&json!({"name": "=Ann"}))).await.ok(200);

    assert_eq!(survey.csv("/responses?columns=words").await, before);
    let sheet = survey.csv("/responses?columns=words&include=email,name,topics").await;
    assert!(
        sheet.contains(",Topics,Name,Email\r\n") && sheet.ends_with(",\"AI, Loading\",'=Ann,\r\n") && !sheet.contains("Rate us"),
        "{sheet}"
    );
    let lines = survey.get("/responses?limit=1&include=topics,name").await.lines();
    assert_eq!(columns(&lines, &["topics", "name"]), json!([[["AI", "Loading"], "=Ann"]]));
    assert_eq!(survey.get("/responses?include=phone").await.problem(400, "bad_request")["field"], "include");
}

#[tokio::test]
async fn csv_has_recorded_names_and_addresses_only_on_request() {
    let node = dedicated(&[]);
    let survey = Survey::start(node.address_of(), "nps").await;
    let ann = survey.user("u1").with("email", json!("ann@example.com")).with("name", json!("Ann Lee")).with("plan", json!("gold"));
    survey.respond(&ann.with("profile.Email", json!("lee@example.com")), 2, &json!({"nps": 9})).await;
    for query in ["", "?limit=10", "?columns=flags", "?columns=words", "?columns=words&include=topics"] {
        let csv = survey.csv(&format!("/responses{query}")).await;
        assert!(csv.contains("gold") && !csv.contains("Ann Lee") && !csv.contains('@') && !csv.contains("email"), "{query}: {csv}");
    }
    for query in ["?include=email", "?columns=words&include=email"] {
        let csv = survey.csv(&format!("/responses{query}")).await;
        assert!(csv.contains("ann@example.com") && !csv.contains("Ann Lee"), "{query}: {csv}");
    }
    assert_eq!(survey.responses().await[0]["attributes"]["email"], "ann@example.com");
}
