//! Responses that record the properties of their triggering event, and placeholders that show them.

use serde_json::{Value, json};

use crate::nodes::dedicated;
use crate::support::api::{Api, ApiResponse, encode};
use crate::support::markers::{files_with, marker};
use crate::support::node::Node;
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

async fn recording_agent(node: &Node, fields: &Value) -> (Survey, ApiResponse) {
    let survey = Survey::start(node.address_of(), "nps").await;
    let mut spec = survey.spec(1);
    spec["record"] = json!(["$event.agent"]);
    spec["trigger"] = json!({"event": "closed"});
    spec.as_object_mut().unwrap().extend(fields.as_object().unwrap().clone());
    let saved = survey.put(&spec).await;
    (survey, saved)
}

#[tokio::test]
async fn made_up_values_leave_the_largest_groups_exact() {
    let node = dedicated(&[]);
    let (api, (survey, _)) = (Api::admin(&node), recording_agent(&node, &json!({})).await);
    let answer = async |user: &str, agent: Value| {
        api.post(&format!("/v1/users/{user}/events"), &json!({"event": "closed", "properties": {"agent": agent}})).await.ok(200);
        survey.respond(&survey.user(user), 2, &json!({"nps": 9})).await;
    };
    answer("ann", json!("Kim")).await;
    answer("bob", json!("Kim")).await;
    assert_eq!(survey.get("/summary?by=$event.agent").await.ok(200).get("omitted"), None);

    for start in [0, 200, 400] {
        answer(&format!("eve-{start}"), (start..start + 200).collect()).await;
    }
    let summary = survey.get("/summary?by=$event.agent&interval=quarter").await.ok(200);
    let groups = summary["groups"].as_array().unwrap();
    let large: Vec<Value> = groups.iter().filter(|group| group["responses"] != 1).cloned().collect();
    assert_eq!(columns(&large, &["value", "responses"]), json!([["Kim", 2]]));
    assert_eq!((groups.len(), &summary["omitted"]), (500, &json!(101)));
}

#[tokio::test]
async fn links_that_outlast_the_trigger_get_a_warning() {
    let long_trigger = json!({"event": "closed", "expires": "30d"});
    for (fields, lifetime, expected) in [
        (json!({}), "30d", [false, true]),
        (json!({"automatic": false}), "1h", [true, false]),
        (json!({"automatic": false, "trigger": long_trigger}), "30d", [false, false]),
        (json!({"automatic": false, "record": ["plan"]}), "30d", [false, false]),
    ] {
        let node = dedicated(&[]);
        let (_, saved) = recording_agent(&node, &fields).await;
        let links = Api::admin(&node).post("/v1/campaigns/nps/links", &json!({"users": ["ann"], "expires": lifetime})).await;
        let is_warned = [saved, links].map(|response| response.ok(200)["warnings"].to_string().contains("the trigger expires after"));
        assert_eq!(is_warned, expected, "{fields}");
    }
}

#[tokio::test]
async fn placeholder_shows_a_property_of_the_firing_event() {
    let node = dedicated(&[]);
    let (api, survey) = (Api::admin(&node), Survey::start(node.address_of(), "nps").await);
    let mut spec = survey.spec(1);
    spec["personalize"] = json!(["$event.amount", "$event.card"]);
    spec["engagement"]["payload"]["title"] = json!("{{$event.amount}} from {{$event.card|your card}}");
    assert!(survey.put(&spec).await.text.contains("its placeholder is never filled"));
    spec["trigger"] = json!({"event": "paid"});
    assert!(!survey.put(&spec).await.text.contains("never filled"));

    api.post("/v1/users/ann/events", &json!({"event": "paid", "properties": {"amount": "80 EUR"}})).await.ok(200);
    let message = json!({"type": "track", "userId": "bob", "event": "paid", "properties": {"amount": 5, "card": "Visa"}});
    api.post("/v1/batch", &json!({"batch": [message]})).await.ok(200);
    let held = api.get("/v1/users/ann/export").await.ok(200)["event_properties"].take();
    assert_eq!(held, json!([{"campaign": "nps", "properties": {"amount": "80 EUR"}}]));
    for (user, title) in [("ann", "80 EUR from your card"), ("bob", "5 from Visa")] {
        assert_eq!(survey.offer_to(&survey.user(user)).await.1["payload"]["title"], title);
    }
}
