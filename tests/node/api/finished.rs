//! Marking users as having finished a campaign in another tool.

use serde_json::{Value, json};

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
async fn response_counts_known_and_backdated_users() {
    let node = dedicated(&[]);
    let api = Api::admin(&node);
    Survey::start(node.address_of(), "nps").await;
    let mark = async |ann_at: u64, bob_at: u64| {
        api.post(PATH, &json!({"users": [{"user": "ann", "at": ann_at}, {"user": "bob", "at": bob_at}]})).await.ok(200)
    };
    let first = mark(AT, AT).await;
    assert_eq!(first["warnings"], json!([]));
    api.post("/v1/users/ann/merge", &json!({"from": "former"})).await.ok(200);
    let second = mark(AT + 1, AT - 1).await;
    assert!(second["warnings"][0].as_str().unwrap().contains("earlier than the time that it replaced for 1 user"), "{second}");
    assert_eq!(columns(&[first, second], &["marked", "backdated", "known"]), json!([[2, 0, 0], [2, 1, 1]]));
}

#[tokio::test]
async fn dry_run_counts_later_times_and_writes_nothing() {
    let node = dedicated(&[]);
    let api = Api::admin(&node);
    let survey = Survey::start(node.address_of(), "nps").await;
    api.post(PATH, &json!({"users": [{"user": "ann", "at": AT}, {"user": "bob", "at": AT}]})).await.ok(200);
    let users = json!([{"user": "ann", "at": AT - 1}, {"user": "bob", "at": AT}, "eve"]);
    let dry = api.post(&format!("{PATH}?dry_run=true"), &json!({"users": users})).await.ok(200);
    assert_eq!(columns(&[dry], &["backdated", "marked"]), json!([[1, 0]]));
    assert_eq!(survey.get("").await.ok(200)["totals"]["imported"], 2);

    let kept = api.post(PATH, &json!({"users": users, "keep_later": true})).await.ok(200);
    assert_eq!(columns(&[kept], &["backdated", "marked"]), json!([[0, 1]]));
    assert_eq!(api.get("/v1/users/ann/export").await.ok(200)["imported"][0]["at"], AT);
}

#[tokio::test]
async fn follow_up_that_may_select_imported_users_gets_a_warning_in_either_order() {
    let node = dedicated(&[]);
    let api = Api::admin(&node);
    Survey::start(node.address_of(), "nps").await;
    let history = |test: Value| json!({"$campaign": {"id": "nps", "match": test}});
    let completed = history(json!({"state": "completed"}));
    let follow_ups = [
        ("thanks", true, completed.clone()),
        ("later", true, history(json!({"state": "completed", "at": {"$olderThan": "2d", "$newerThan": "9d"}}))),
        ("either", true, json!({"$or": [{"plan": "pro"}, completed]})),
        ("not-unfinished", true, json!({"$not": history(json!({"state": {"$ne": "completed"}}))})),
        ("review", false, history(json!({"answer.nps": 10}))),
        ("exclusion", false, json!({"$and": [{"plan": "pro"}, history(json!({"state": {"$nin": ["completed", "dismissed"]}}))]})),
        ("negation", false, json!({"$not": completed})),
        ("dismissed", false, history(json!({"state": "dismissed"}))),
        ("not-dismissed", false, history(json!({"state": {"$ne": "dismissed"}}))),
        ("after-import", false, history(json!({"state": "completed", "at": {"$gt": "2100-01-01"}}))),
    ];
    let is_saved_with_warning = async |id: &str, condition: &Value| {
        let definition = json!({"engagement": {"payload": 1}, "audience": {"match": condition}});
        put_campaign(&api, id, &definition).await["warnings"].to_string().contains("1 user marked as finished")
    };
    for (id, _, condition) in &follow_ups {
        assert!(!is_saved_with_warning(id, condition).await, "{id}");
    }
    let preview = api.post(PATH, &json!({"users": []})).await.ok(200)["warnings"].to_string();
    assert!(!api.get("/v1/audit").await.ok(200).to_string().contains("mark_finished"), "an empty list changes nothing");
    api.post(PATH, &json!({"users": ["ann"]})).await.ok(200);
    for (id, may_select, condition) in &follow_ups {
        assert_eq!(preview.contains(&format!("`{id}`")), *may_select, "{id}: {preview}");
        assert_eq!(is_saved_with_warning(&format!("{id}-2"), condition).await, *may_select, "{id}");
    }
}
