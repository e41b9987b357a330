//! Archiving campaigns, and the limit on stored campaigns.

use futures_util::{StreamExt as _, stream};
use reqwest::Method;
use serde_json::{Value, json};

use crate::nodes::{common, dedicated};
use crate::support::api::{Api, ApiResponse};
use crate::support::device::Device;
use crate::support::survey::{Survey, columns};
use crate::support::{fresh, wait};

async fn send(api: &Api, method: Method, id: &str, body: Value) -> ApiResponse {
    api.send(api.request(method, &format!("/v1/campaigns/{id}")).json(&body)).await
}

async fn create(api: &Api, id: &str, mut settings: Value) -> Value {
    settings["engagement"] = json!({"payload": 1});
    send(api, Method::PUT, id, settings).await.ok(201)
}

async fn end(api: &Api, id: &str) {
    send(api, Method::PATCH, id, json!({"ended": true})).await.ok(200);
}

fn after(id: &str) -> Value {
    json!({"audience": {"match": {"$campaign": {"id": id, "match": {"state": "completed"}}}}})
}

async fn is_listed(api: &Api, id: &str, query: &str) -> bool {
    api.get(&format!("/v1/campaigns{query}")).await.ok(200)["campaigns"].as_array().unwrap().iter().any(|campaign| campaign["id"] == id)
}

async fn has_audit_entry(api: &Api, action: &str, target: &str) -> bool {
    let audit = api.get("/v1/audit?limit=100").await.ok(200);
    audit["entries"].as_array().unwrap().iter().any(|entry| entry["action"] == action && entry["target"] == target)
}

#[tokio::test]
async fn archiving_keeps_the_results_and_waits_for_follow_ups() {
    let (api, follow_up) = (Api::admin(common()), fresh("follow-up"));
    let survey = Survey::start(common().address_of(), &fresh("survey")).await;
    survey.respond(&survey.user(&fresh("user")), 2, &json!({"nps": 9})).await;
    let mut draft = after(&survey.id);
    draft["draft"] = json!(true);
    create(&api, &follow_up, draft.clone()).await;
    let archive = json!({"archived": true});
    assert!(survey.patch(&archive).await.problem(409, "in_use")["detail"].as_str().unwrap().contains(&follow_up));
    end(&api, &follow_up).await;

    let (responses, summary) = (survey.responses().await, survey.get("/summary").await.ok(200));
    let archived = survey.patch(&archive).await.ok(200);
    assert_eq!((&archived["state"], &archived["totals"]["completed"]), (&json!("ended"), &json!(1)));
    assert!(archived["archived_at"].is_u64());
    assert_eq!(survey.patch(&archive).await.ok(200)["archived_at"], archived["archived_at"]);
    assert_eq!((survey.responses().await, survey.get("/summary").await.ok(200)), (responses, summary));
    for (query, is_expected) in [("", true), ("?archived=true", true), ("?archived=false", false)] {
        assert_eq!(is_listed(&api, &survey.id, query).await, is_expected, "{query}");
    }
    survey.put(&survey.spec(2)).await.problem(409, "campaign_ended");
    assert_eq!(survey.patch(&json!({"archived": false})).await.problem(400, "bad_request")["field"], "archived");
    assert!(create(&api, &fresh("follow-up"), draft).await["warnings"].to_string().contains("names the archived campaign"));
}

#[tokio::test]
#[ignore = "slow"]
async fn export_and_erasure_reach_the_responses_of_an_archived_campaign() {
    let node = dedicated(&[("window.length", "1s"), ("window.carry", "0s")]);
    let (api, survey) = (Api::admin(&node), Survey::start(node.address_of(), "survey").await);
    for user in ["ann", "laptop", "phone"] {
        survey.respond(&survey.user(user), 2, &json!({"nps": 9})).await;
    }
    api.post("/v1/users/bob/merge", &json!({"from": "laptop"})).await.ok(200);
    survey.patch(&json!({"archived": true})).await.ok(200);
    let export = async |user: &str| api.get(&format!("/v1/users/{user}/export")).await;
    wait::until("the records are freed", || async {
        let is_unknown = api.get("/v1/users/ann").await.status == 404 && api.get("/v1/users/phone").await.status == 404;
        (is_unknown && export("bob").await.ok(200)["deliveries"] == json!([])).then_some(())
    })
    .await;
    api.post("/v1/users/bob/merge", &json!({"from": "phone"})).await.ok(200);

    for (user, respondents, left) in [("ann", json!([["ann"]]), 2), ("bob", json!([["laptop"], ["phone"]]), 0)] {
        assert_eq!(columns(export(user).await.ok(200)["responses"].as_array().unwrap(), &["user"]), respondents);
        assert_eq!(api.delete(&format!("/v1/users/{user}")).await.status, 204);
        assert_eq!(survey.responses().await.len(), left, "{user}");
        export(user).await.problem(404, "not_found");
    }
}

#[tokio::test]
async fn archive_after_skips_campaigns_in_use() {
    let node = dedicated(&[("campaigns.archive_after", "1ms")]);
    let api = Api::admin(&node);
    for (id, settings) in [
        ("followed", json!({"audience": "everyone"})),
        ("follow-up", after("followed")),
        ("goal", json!({"audience": "everyone", "goal": {"event": "export"}})),
        ("plain", json!({"audience": "everyone"})),
    ] {
        create(&api, id, settings).await;
    }
    for id in ["followed", "goal", "plain"] {
        end(&api, id).await;
    }
    wait::until("`plain` is archived", || async { has_audit_entry(&api, "campaign.archive", "plain").await.then_some(()) }).await;
    for id in ["followed", "follow-up", "goal"] {
        assert!(is_listed(&api, id, "?archived=false").await, "{id}");
    }
    end(&api, "follow-up").await;
    wait::until("`followed` is archived", || async { is_listed(&api, "followed", "?archived=true").await.then_some(()) }).await;
}

#[tokio::test]
#[ignore = "slow"]
async fn eviction_spares_results_and_never_goes_silently() {
    let node = dedicated(&[]);
    let api = Api::admin(&node);
    let listed = || json!({"audience": "listed", "goal": {"event": "export"}});
    let run = async |id: String| {
        let created = create(&api, &id, listed()).await;
        api.post(&format!("/v1/campaigns/{id}/users"), &json!({"users": [id]})).await.ok(200);
        end(&api, &id).await;
        created["warnings"].to_string()
    };
    let run_all = async |numbers| stream::iter(numbers).map(|number: u32| run(format!("c{number}"))).buffer_unordered(8).count().await;
    run("experiment".to_owned()).await;
    create(&api, "oldest", json!({"audience": "everyone"})).await;
    Device::connect(&node, "ann", "phone").await.expect("offer").await;
    end(&api, "oldest").await;
    run_all(3..899).await;
    assert_eq!(run("c899".to_owned()).await, "null");
    assert!(run("c900".to_owned()).await.contains("900 of 1024 campaigns"));
    run_all(901..1_024).await;
    create(&api, "unseen", listed()).await;
    end(&api, "unseen").await;

    create(&api, "first", listed()).await;
    api.get("/v1/campaigns/unseen").await.problem(404, "not_found");
    api.get("/v1/campaigns/oldest").await.ok(200);
    assert!(create(&api, "second", listed()).await["warnings"].to_string().contains("`oldest` is evicted"));
    assert!(has_audit_entry(&api, "campaign.evict", "oldest").await);
    let third = json!({"engagement": {"payload": 1}, "audience": "listed"});
    api.send(api.request(reqwest::Method::PUT, "/v1/campaigns/third").json(&third)).await.problem(409, "too_many");
}
