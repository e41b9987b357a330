//! Responses that record the properties of their triggering event.

use serde_json::json;

use crate::nodes::dedicated;
use crate::support::api::{Api, encode};
use crate::support::markers::{files_with, marker};
use crate::support::survey::{Survey, columns};

#[tokio::test]
async fn results_split_by_a_recorded_property_and_no_other_is_stored() {
    let node = dedicated(&[]);
    let (api, survey) = (Api::admin(&node), Survey::start(node.address_of(), "nps").await);
    let mut spec = survey.spec(1);
    spec["record"] = json!(["$event.ticket"]);
    assert!(survey.put(&spec).await.text.contains("has no `trigger`"));
    spec["trigger"] = json!({"event": "closed"});
    survey.put(&spec).await.ok(200);
    // The node now has the earlier names in its cache.
    api.post("/v1/users/cy/events", &json!({"event": "closed"})).await.ok(200);
    spec["record"] = json!(["$event.agent.name"]);
    survey.put(&spec).await.ok(200);

    let secret = marker("property");
    let properties = |name| json!({"agent": {"name": name}, "note": secret});
    api.post("/v1/users/ann/events", &json!({"event": "closed", "properties": properties("Kim")})).await.ok(200);
    let message = json!({"type": "track", "userId": "bob", "event": "closed", "properties": properties("Lee")});
    api.post("/v1/batch", &json!({"batch": [message]})).await.ok(200);
    let held = api.get("/v1/users/ann/export").await.ok(200)["event_properties"].take();
    assert_eq!(held, json!([{"campaign": "nps", "properties": {"agent.name": "Kim"}}]));
    survey.respond(&survey.user("ann"), 2, &json!({"nps": 3})).await;
    survey.respond(&survey.user("bob"), 1, &json!({"nps": 9})).await;

    for (filter, agents) in [
        (json!({}), json!([["Kim"], ["Lee"]])),
        (json!({"$event.agent.name": "Lee"}), json!([["Lee"]])),
        (json!({"$state": "completed"}), json!([["Kim"]])),
        (json!({"$state": "in_progress"}), json!([["Lee"]])),
    ] {
        let summary = survey.get(&format!("/summary?by=$event.agent.name&match={}", encode(&filter.to_string()))).await.ok(200);
        assert_eq!(columns(summary["groups"].as_array().unwrap(), &["value"]), agents, "{filter}");
    }
    assert_eq!(files_with(&node.data_dir(), &[&secret]), [""; 0]);
}
