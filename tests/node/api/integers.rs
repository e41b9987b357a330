//! Whole numbers that are written as floats, such as `20.0`.

use reqwest::Method;
use serde_json::{Value, json};

use crate::nodes::{common, dedicated};
use crate::support::api::Api;
use crate::support::device::Device;
use crate::support::fresh;
use crate::support::requests::{page_hello, put_campaign};
use crate::support::token::token;

fn as_floats(value: &Value) -> Value {
    match value {
        Value::Number(number) => json!(number.as_f64()),
        Value::Array(items) => items.iter().map(as_floats).collect(),
        Value::Object(fields) => fields.iter().map(|(name, field)| (name.clone(), as_floats(field))).collect(),
        other => other.clone(),
    }
}

fn survey() -> Value {
    let rating = json!({"id": "ease", "type": "rating", "title": "Easy?", "from": 0, "to": 7, "next": [{"min": 6, "max": 7, "to": "end"}]});
    let text = json!({"id": "why", "type": "text", "title": "What is missing in 2.0 ?", "max": 200});
    json!({"kind": "survey", "delay": 20, "theme": {"radius": 8}, "questions": [rating, text]})
}

#[tokio::test]
async fn campaign_is_the_same_in_either_spelling() {
    let node = dedicated(&[]);
    let api = Api::admin(&node);
    let variants = json!([{"id": "a", "weight": 1}, {"id": "b", "weight": 3, "payload": survey()}]);
    let campaign = json!({"engagement": {"payload": survey(), "steps": 2, "priority": -5}, "audience": "everyone", "variants": variants});
    let created = put_campaign(&api, "ease", &as_floats(&campaign)).await;
    let repeated = api.send(api.request(Method::PUT, "/v1/campaigns/ease").json(&campaign)).await.ok(200);
    assert_eq!(repeated["revision"], created["revision"]);

    let mut device = Device::connect(&node, "ann", "d1").await;
    let offer = device.expect("offer").await;
    assert_eq!(offer["payload"], survey());
    api.get("/v1/campaigns/ease/responses?limit=5.0").await.lines();
    api.get("/v1/campaigns/ease/responses?limit=5.5").await.problem(400, "bad_request");

    put_campaign(&api, "custom", &json!({"engagement": {"payload": {"price": 5.0}}, "audience": "listed"})).await;
    assert_eq!(api.get("/v1/campaigns/custom/definition").await.ok(200)["engagement"]["payload"], json!({"price": 5.0}));
}

#[tokio::test]
async fn publish_and_client_messages_accept_floats() {
    let user = fresh("user");
    let engagement = as_floats(&json!({"id": "ease", "payload": survey(), "steps": 2, "max_offers": 3, "revision": 4}));
    assert_eq!(Api::publisher(common()).queue(&user, &engagement).await["warnings"], Value::Null);

    let mut device = Device::open(common()).await;
    device.send(page_hello(&json!(token(&user))).with("max_in_flight", json!(4.0)).message()).await;
    assert_eq!(device.expect("welcome").await["max_in_flight"], 4);
    let offer = device.offers_until_caught_up().await.remove(0);
    assert_eq!(offer["payload"], engagement["payload"]);
    device.send(&json!({"type": "ack", "id": "ease", "window": offer["window"], "step": 1.0, "revision": 4.0, "ref": 7.0})).await;
    let confirm = device.expect("confirm").await;
    assert_eq!((&confirm["step"], &confirm["ref"]), (&json!(1), &json!(7)));
}
