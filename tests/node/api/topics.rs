//! The team's topics, and the results that are grouped or filtered by them.

use reqwest::Method;
use serde_json::{Value, json};

use crate::nodes::dedicated;
use crate::support::api::{Api, ApiResponse, encode};
use crate::support::survey::{Survey, columns};

async fn put(api: &Api, etag: &str, topics: &Value) -> ApiResponse {
    api.send(api.request(Method::PUT, "/v1/topics").header("if-match", etag).json(&json!({"topics": topics}))).await
}

fn topic(name: &str, keywords: &[&str]) -> Value {
    json!({"name": name, "keywords": keywords})
}

async fn counts(survey: &Survey) -> Value {
    columns(survey.get("/summary?by=$topic").await.ok(200)["groups"].as_array().unwrap(), &["value", "responses"])
}

#[tokio::test]
async fn topics_are_validated_audited_and_keep_a_colleagues_change() {
    let node = dedicated(&[]);
    let api = Api::admin(&node);
    let longest =
        |index: u32| json!({"name": format!("{index:64}"), "keywords": (0..30).map(|n| format!("{index:32}{n:32}")).collect::<Value>()});
    for (topics, field) in [
        ((0..31).map(longest).collect(), "topics"),
        (json!([topic("a", &["a"; 31])]), "topics[0].keywords"),
        (json!([topic("a", &["a", &"é".repeat(33)])]), "topics[0].keywords[1]"),
        (json!([topic("a", &[" "])]), "topics[0].keywords[0]"),
        (json!([topic("Été", &["a"]), topic("été ", &["b"])]), "topics[1].name"),
    ] {
        assert_eq!(put(&api, "*", &topics).await.problem(400, "bad_request")["field"], field);
    }

    let empty = api.get("/v1/topics").await;
    assert_eq!(empty.ok(200), json!({"topics": []}));
    let etag = |response: &ApiResponse| response.header("etag").to_owned();
    let largest: Value = (0..30).map(longest).collect();
    let saved = put(&api, &etag(&empty), &largest).await;
    put(&api, &etag(&empty), &json!([])).await.problem(412, "precondition_failed");
    assert_eq!(api.get("/v1/topics").await.ok(200)["topics"], largest);
    assert_eq!(etag(&put(&api, &etag(&saved), &json!([])).await), etag(&api.get("/v1/topics").await));
    assert!(api.get("/v1/audit").await.text.contains("topics.update"));
}

#[tokio::test]
async fn topics_group_and_select_existing_comments() {
    let node = dedicated(&[]);
    let (api, survey) = (Api::admin(&node), Survey::start(node.address_of(), "nps").await);
    let choices = json!([{"id": "price", "text": "Price"}, {"id": "b", "text": "B"}]);
    let pick = json!({"id": "pick", "type": "one", "title": "Pick", "choices": choices, "other": true});
    let with_text = |id: &str| json!({"kind": "survey", "questions": [pick, {"id": id, "type": "text", "title": "Why?"}]});
    survey.put_payload(&with_text("why")).await;
    for (user, data) in [
        ("both", json!({"why": "Overpriced, \"expensive\" and WON’T load"})),
        ("choice", json!({"pick": "price", "why": "price@example.com", "$page": "/price"})),
        ("decomposed", json!({"why": "COU\u{302}T"})),
        ("japanese", json!({"why": "とても遅いです"})),
        ("unaccented", json!({"why": "cout"})),
        ("write-in", json!({"pick": "other", "pick.other": "The price"})),
    ] {
        survey.respond(&survey.user(user), 2, &data).await;
    }
    survey.put_payload(&with_text("role")).await;
    assert_eq!(counts(&survey).await, json!([[null, 6]]));

    put(&api, "*", &json!([topic("Price", &["price", "expensive", "coût"]), topic("Speed", &["won't load", "遅い"])])).await.ok(200);
    assert_eq!(counts(&survey).await, json!([[null, 2], ["Price", 3], ["Speed", 2]]));
    for (test, expected) in [
        (json!("Speed"), json!([["both"], ["japanese"]])),
        (json!({"$eq": "Speed", "$ne": "Price"}), json!([["japanese"]])),
        (json!({"$exists": false}), json!([["choice"], ["unaccented"]])),
    ] {
        for paging in ["", "&limit=9"] {
            let mut lines = survey.get(&format!("/responses?match={}{paging}", encode(&json!({"$topic": test}).to_string()))).await.lines();
            lines.sort_by_key(|line| line["user"].to_string());
            assert_eq!(columns(&lines, &["user"]), expected, "{test}{paging}");
        }
    }

    assert!(api.delete("/v1/users/write-in").await.status < 300);
    put(&api, "*", &json!([topic("Price", &["overpriced"]), topic("Overlap", &["rice"]), topic("Same", &["RICE"])])).await.ok(200);
    assert_eq!(counts(&survey).await, json!([[null, 4], ["Overlap", 1], ["Price", 1], ["Same", 1]]));

    let custom = Survey::start(node.address_of(), "custom").await;
    custom.put_payload(&json!({"view": "own"})).await;
    custom.respond(&custom.user("ann"), 1, &json!({"note": "rice", "$page": "/overpriced"})).await;
    assert_eq!(counts(&custom).await, json!([["Overlap", 1], ["Same", 1]]));
}
