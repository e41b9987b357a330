//! `dry_run=true` returns the response that the publish would get, and changes nothing.

use serde_json::{Value, json};

use crate::nodes::{common, small_buffer};
use crate::support::api::{Api, ApiResponse, engagement, engagements};
use crate::support::device::Device;
use crate::support::fresh;

async fn dry_run(api: &Api, user: &str, body: &Value) -> ApiResponse {
    api.post(&format!("{}?dry_run=true", engagements(user)), body).await
}

#[tokio::test]
async fn dry_run_predicts_the_response_and_writes_nothing() {
    let (api, user) = (Api::admin(common()), fresh("user"));
    let survey = json!({"id": "nps", "payload": {"q": 1}});
    let predicted = dry_run(&api, &user, &survey).await.ok(201);
    assert_eq!((&predicted["status"], &predicted["state"], &predicted["dry_run"]), (&json!("queued"), &json!("queued"), &json!(true)));
    assert!(predicted["closes_at"].is_u64() && predicted.get("window").is_none(), "a window has no ID until it opens: {predicted}");
    api.get(&format!("/v1/users/{user}")).await.problem(404, "not_found");

    let mut device = Device::connect_idle(common(), &user, "d1").await;
    assert_eq!(dry_run(&api, &user, &survey).await.ok(201)["state"], "offered", "a real publish would be offered to the device");
    let real = api.queue(&user, &survey).await;
    assert!(real.get("dry_run").is_none(), "{real}");
    assert_eq!(device.expect("offer").await["offer"], 1, "the dry run made no offer");

    let again = dry_run(&api, &user, &survey).await.ok(200);
    assert_eq!((&again["status"], &again["window"], &again["dry_run"]), (&json!("duplicate"), &real["window"], &json!(true)));
    let conflict = dry_run(&api, &user, &json!({"id": "nps", "payload": 2})).await.problem(409, "different_engagement");
    assert_eq!(conflict["dry_run"], true);
    dry_run(&api, &user, &json!({"id": "nps"})).await.problem(400, "bad_request");
    let outcomes = api.outcomes_of(&user).await;
    assert_eq!(outcomes.iter().filter(|line| line["outcome"] == "published").count(), 1, "{outcomes:?}");
}

#[tokio::test]
async fn dry_run_checks_buffer_limits() {
    let (api, user) = (Api::admin(small_buffer()), fresh("user"));
    for id in ["a", "b", "c"] {
        assert_eq!(dry_run(&api, &user, &json!({"id": id, "payload": 1})).await.status, 201);
        api.queue_plain(&user, id).await;
    }
    let full = dry_run(&api, &user, &json!({"id": "d", "payload": 1})).await.problem(507, "buffer_full");
    assert_eq!(full["bound"], "buffer.max_deliveries");
}

#[tokio::test]
async fn dry_run_of_a_bulk_publish_or_notice_delivers_nothing() {
    let (api, known, unknown) = (Api::admin(common()), fresh("user"), fresh("user"));
    api.queue_plain(&known, "x").await;
    let items = json!({"items": [
        {"user": known, "id": "x", "payload": {"name": "x"}},
        {"user": unknown, "id": "x", "payload": 1},
        {"user": unknown, "id": "y", "payload": 1, "steps": 0},
    ]});
    let response = api.post("/v1/engagements?dry_run=true", &items).await.ok(200);
    let statuses: Vec<_> = response["results"].as_array().expect("a list").iter().map(|result| result["status"].as_str()).collect();
    assert_eq!((statuses, &response["dry_run"]), (vec![Some("duplicate"), Some("queued"), Some("error")], &json!(true)));
    api.get(&engagement(&unknown, "x")).await.problem(404, "not_found");

    let mut device = Device::connect_idle(common(), &unknown, "d1").await;
    let notice = json!({"id": "flash", "payload": 1, "mode": "fire_and_forget"});
    let sent = dry_run(&api, &unknown, &notice).await.ok(202);
    assert_eq!((&sent["status"], &sent["devices"], &sent["dry_run"]), (&json!("sent"), &json!(1), &json!(true)));
    api.publish(&unknown, &json!({"id": "real", "payload": 1, "mode": "fire_and_forget"})).await.ok(202);
    assert_eq!(device.expect("notice").await["id"], "real");
}

#[tokio::test]
async fn misspelled_dry_run_is_rejected() {
    let (api, user) = (Api::admin(common()), fresh("user"));
    let body = json!({"id": "x", "payload": 1});
    for (query, code) in [
        ("dry_run=yes", "bad_request"),
        ("dry_run", "bad_request"),
        ("dry_run=True", "bad_request"),
        ("dry_run=true&dry_run=false", "bad_request"),
        ("dryRun=true", "unknown_field"),
        ("dry-run=true", "unknown_field"),
        ("dryrun", "unknown_field"),
    ] {
        for (path, body) in [(engagements(&user), &body), ("/v1/engagements".to_owned(), &json!({"users": [user], "engagement": body}))] {
            api.post(&format!("{path}?{query}"), body).await.problem(400, code);
        }
    }
    api.get(&format!("/v1/users/{user}")).await.problem(404, "not_found");
    api.post(&format!("{}?dry_run=false", engagements(&user)), &body).await.ok(201);
}
