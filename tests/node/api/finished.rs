//! Marking users as having finished a campaign in another tool.

use serde_json::json;

use crate::nodes::dedicated;
use crate::support::api::Api;
use crate::support::requests::put_campaign;
use crate::support::survey::{Survey, columns};

const PATH: &str = "/v1/campaigns/nps/finished";
const AT: u64 = 1_700_000_000_000;

#[tokio::test]
async fn items_succeed_or_fail_alone_and_can_be_undone() {
    let node = dedicated(&[]);
    let (api, survey) = (Api::admin(&node), Survey::start(node.address_of(), "nps").await);
    survey.respond(&survey.user("real"), 2, &json!({"nps": 9})).await;
    let body = json!({"users": [
        {"user": "future", "at": 2 * AT}, {"user": "seconds", "at": AT / 1_000}, 7,
        "real", "ann", {"user": "bob", "at": AT}, {"user": "bob", "at": AT - 1},
    ]});
    let first = api.post(PATH, &body).await.ok(200);
    let rejected = columns(&first["results"].as_array().unwrap()[..3], &["user", "code"]);
    assert_eq!(rejected, json!([["future", "bad_request"], ["seconds", "bad_request"], [null, "bad_request"]]));
    assert_eq!(columns(&[first, api.post(PATH, &body).await.ok(200)], &["marked", "unchanged"]), json!([[2, 2], [0, 4]]));
    assert_eq!(columns(&[survey.get("").await.ok(200)["totals"].take()], &["imported", "completed"]), json!([[2, 1]]));
    let known = api.post("/v1/audiences/lookup", &json!({"by": "id", "values": ["bob"]})).await.ok(200);
    assert_eq!(known["matches"], json!([]), "an import does not prove that an ID exists");
    api.post("/v1/users/bob/merge", &json!({"from": "former"})).await.ok(200);
    api.post(PATH, &json!({"users": [{"user": "former", "at": AT - 2}]})).await.ok(200);
    assert_eq!(api.get("/v1/users/bob/export").await.ok(200)["imported"], json!([{"campaign": "nps", "at": AT}]));

    let mut device = survey.user("ann").hello().connect(&node).await;
    assert!(device.offers_until_caught_up().await.is_empty());
    assert_eq!(api.post(PATH, &json!({"users": ["ann", "real"], "undo": true})).await.ok(200)["marked"], 1);
    assert_eq!(device.expect("offer").await["id"], "nps");
    survey.patch(&json!({"ended": true})).await.ok(200);
    api.post(PATH, &body).await.problem(409, "campaign_ended");
}

#[tokio::test]
async fn import_warns_about_follow_ups_that_test_no_answer() {
    let node = dedicated(&[]);
    let api = Api::admin(&node);
    Survey::start(node.address_of(), "nps").await;
    for (id, test) in [("thanks", json!({"state": "completed"})), ("review", json!({"answer.nps": 10}))] {
        let audience = json!({"match": {"$campaign": {"id": "nps", "match": test}}});
        put_campaign(&api, id, &json!({"engagement": {"payload": 1}, "audience": audience})).await;
    }
    let warnings = api.post(PATH, &json!({"users": []})).await.ok(200)["warnings"].to_string();
    assert!(warnings.contains("`thanks`") && !warnings.contains("`review`"), "{warnings}");
}
