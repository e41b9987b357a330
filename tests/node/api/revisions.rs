//! Definitions, conditional PUTs, dry runs and the history of revisions.

use futures_util::future::join_all;
use reqwest::Method;
use serde_json::{Value, json};

use super::responses::start_survey;
use crate::nodes::{common, dedicated};
use crate::support::api::{Api, ApiResponse};
use crate::support::fresh;

async fn put(api: &Api, path: &str, body: &Value, headers: &[(&str, &str)]) -> ApiResponse {
    let request = api.request(Method::PUT, &format!("/v1/campaigns/{path}")).json(body);
    api.send(headers.iter().fold(request, |request, (name, value)| request.header(*name, *value))).await
}

fn banner(title: &str) -> Value {
    json!({"engagement": {"payload": {"kind": "banner", "title": title}}, "audience": "listed"})
}

#[tokio::test]
async fn definition_changes_nothing() {
    let api = Api::admin(common());
    let full = json!({
        "name": "All settings", "audience": {"match": {"plan": "none"}}, "percent": 12.5, "record": ["plan"],
        "trigger": {"event": "never", "match": {"a": 1}, "count": 2, "delay": "90s", "expires": "1d"},
        "starts_at": 4_000_000_000_000_u64, "ends_at": 4_100_000_000_000_u64, "stop_after": {"shown": 5},
        "engagement": {"payload": null, "steps": 3, "settle_on": "shown", "targets": "all", "window": "30d", "ttl": "1h", "priority": -3,
                       "max_offers": 2, "snooze": "1d", "group": "g", "spacing": "2d", "unseen_after": "5m", "show_on": {"platform": "ios"}},
    });
    for body in [full, banner("Hello")] {
        let id = fresh("campaign");
        let mut repeated = body.clone();
        repeated["again"] = json!(true);
        let created = put(&api, &id, &repeated, &[]).await;
        let definition = api.get(&format!("/v1/campaigns/{id}/definition?cache=1")).await;
        assert_eq!((definition.ok(200), definition.header("etag")), (body.clone(), created.header("etag")));
        let same = put(&api, &id, &body, &[("if-match", definition.header("etag"))]).await;
        assert_eq!((&same.ok(200)["revision"], same.header("etag")), (&json!(1), created.header("etag")));
        assert_eq!(put(&api, &id, &repeated, &[]).await.ok(200)["revision"], 2, "`again` can be repeated after a PUT without it");
        api.delete(&format!("/v1/campaigns/{id}")).await.ok(200);
        api.get(&format!("/v1/campaigns/{id}/definition")).await.problem(404, "not_found");
    }
}

#[tokio::test]
async fn only_one_concurrent_edit_wins() {
    let (api, id) = (Api::admin(common()), fresh("campaign"));
    put(&api, &id, &banner("A"), &[("if-match", "*")]).await.problem(412, "precondition_failed");
    let created = put(&api, &id, &banner("A"), &[("if-none-match", "*")]).await;
    created.ok(201);
    put(&api, &id, &banner("A"), &[("if-none-match", "*")]).await.problem(412, "precondition_failed");
    put(&api, &id, &banner("B"), &[("if-match", "\"nonsense\"")]).await.problem(412, "precondition_failed");
    put(&api, &id, &banner("B"), &[("if-none-match", created.header("etag"))]).await.problem(400, "bad_request");

    let weak = format!("W/{}", created.header("etag"));
    let (bodies, headers): (Vec<Value>, _) = ((0..8).map(|number| banner(&number.to_string())).collect(), [("if-match", weak.as_str())]);
    let mut statuses: Vec<u16> =
        join_all(bodies.iter().map(|body| put(&api, &id, body, &headers))).await.iter().map(|put| put.status).collect();
    statuses.sort_unstable();
    assert_eq!(statuses, [200, 412, 412, 412, 412, 412, 412, 412]);

    // A new campaign with the same ID is at revision 1 again.
    api.delete(&format!("/v1/campaigns/{id}")).await.ok(200);
    put(&api, &id, &banner("A"), &[("if-none-match", "*")]).await.ok(201);
    put(&api, &id, &banner("B"), &headers).await.problem(412, "precondition_failed");
}

#[tokio::test]
async fn dry_run_predicts_the_real_call() {
    let (survey, api) = (start_survey().await, Api::admin(common()));
    let dry_path = format!("{}?dry_run=true", survey.id);
    let mut shorter = survey.spec(1);
    shorter["engagement"]["payload"]["questions"].as_array_mut().unwrap().pop();
    put(&api, &dry_path, &shorter, &[]).await.ok(200);
    survey.respond(&survey.user(&fresh("ann")), 2, &json!({"nps": 9})).await;
    assert_eq!(put(&api, &dry_path, &shorter, &[]).await.problem(409, "different_engagement")["field"], "engagement.steps");
    put(&api, &dry_path, &survey.spec(2), &[("if-none-match", "*")]).await.problem(412, "precondition_failed");

    let mut rescaled = survey.spec(1);
    rescaled["engagement"]["payload"]["questions"][0]["score"] = json!("csat");
    let mut predicted = put(&api, &dry_path, &rescaled, &[]).await.ok(200);
    assert_eq!(survey.get("").await.ok(200)["revision"], 1);
    assert_eq!(predicted.as_object_mut().unwrap().remove("dry_run"), Some(json!(true)));
    assert_eq!(predicted["warnings"].as_array().map(Vec::len), Some(1));
    assert_eq!(survey.put(&rescaled).await.ok(200), predicted);

    let id = fresh("campaign");
    put(&api, &format!("{id}?dry_run=true"), &banner("A"), &[]).await.ok(201);
    api.get(&format!("/v1/campaigns/{id}")).await.problem(404, "not_found");
    assert!(!api.get("/v1/audit?limit=1000").await.text.contains(&id));
}

#[tokio::test]
async fn revisions_name_their_author_and_survive_a_restart() {
    let mut node = dedicated(&[]);
    for number in 1..=40 {
        let api = if number < 40 { Api::admin(&node) } else { Api::publisher(&node) };
        assert!(put(&api, "news", &banner(&number.to_string()), &[]).await.status < 300);
    }
    let key = Api::publisher(&node).get("/v1/key").await.ok(200)["name"].take();
    node.stop_and_start_again();

    let revisions = Api::reader(&node).get("/v1/campaigns/news/revisions").await.ok(200)["revisions"].take();
    let revisions = revisions.as_array().expect("a list");
    assert!(revisions.iter().map(|saved| saved["revision"].as_u64().unwrap()).eq((1..=40).rev()));
    assert_eq!((&revisions[0]["by"], &revisions[39]["definition"]), (&key, &banner("1")));
    assert!(revisions[1]["by"] != key && revisions[0]["at"].as_u64() > revisions[39]["at"].as_u64());
}
