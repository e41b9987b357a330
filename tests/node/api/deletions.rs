//! Deleting one response. `durability::erasure` checks the files, and the browser test `retention` deletes by age.

use serde_json::{Value, json};

use super::responses::start_survey;
use crate::nodes::common;
use crate::support::api::Api;
use crate::support::fresh;
use crate::support::node::ADMIN_KEY;
use crate::support::requests::put_campaign;
use crate::support::runner::run;
use crate::support::survey::{Respondent, Survey, columns};

/// Completes a delivery without a connection, and returns the confirm.
async fn post_answer(user: &Respondent, offer: &Value) -> Value {
    let ack = json!({"type": "ack", "id": offer["id"], "window": offer["window"], "step": 2, "data": {"nps": 0}});
    let body = json!({"token": user.token(), "device": "phone", "messages": [ack]});
    Api::with_key(common(), None).post("/v1/messages", &body).await.ok(200)[0].take()
}

async fn offered_ids(user: &Respondent) -> Vec<Value> {
    user.hello().connect(common()).await.offers_until_caught_up().await.iter().map(|offer| offer["id"].clone()).collect()
}

async fn outcomes(survey: &Survey, user: &Respondent) -> Vec<Value> {
    let all = Api::admin(common()).outcomes_of(&user.id).await;
    all.into_iter().filter(|outcome| outcome["id"] == survey.id).collect()
}

#[tokio::test]
async fn deletion_removes_only_the_answers() {
    let (survey, api) = (start_survey().await, Api::admin(common()));
    let (ann, bob) = (survey.user(&fresh("ann")), survey.user(&fresh("bob")));
    survey.respond(&ann, 2, &json!({"nps": 1, "why": "junk"})).await;
    survey.respond(&bob, 2, &json!({"nps": 9})).await;
    let mut expected = outcomes(&survey, &ann).await;
    assert_eq!(survey.get("/summary").await.ok(200)["groups"][0]["responses"], 2);

    assert_eq!(survey.delete_response(&format!("{}?dry_run=true", ann.id)).await, 400);
    run(&["campaign", "delete-response", &survey.id, &ann.id, "--url", &common().url(), "--key", ADMIN_KEY], &[]).succeeds();
    assert_eq!([survey.delete_response(&ann.id).await, survey.delete_response("nobody").await], [404; 2]);
    for route in ["/responses", "/answers"] {
        assert_eq!(columns(&survey.get(route).await.lines(), &["user"]), json!([[bob.id]]), "{route}");
    }
    assert_eq!(survey.get("/summary").await.ok(200)["groups"][0]["questions"]["nps"]["counts"], json!({"9": 1}));
    let campaign = survey.get("").await.ok(200);
    assert_eq!([&campaign["responses"], &campaign["totals"]["completed"]], [1, 2]);
    expected.iter_mut().for_each(|outcome| outcome["data"] = Value::Null);
    assert_eq!(outcomes(&survey, &ann).await, expected);
    assert!(!offered_ids(&ann).await.contains(&json!(survey.id)));
    let audit = api.get("/v1/audit?limit=1000").await.text;
    assert!(audit.contains("response.delete") && !audit.contains(&ann.id), "{audit}");
}

#[tokio::test]
async fn window_selects_one_of_several_responses_also_after_archiving() {
    let survey = start_survey().await;
    let ann = survey.user(&fresh("ann"));
    let first = survey.respond(&ann, 2, &json!({"nps": 1})).await;
    survey.put(&survey.spec(2)).await.ok(200);
    survey.respond(&ann, 2, &json!({"nps": 9})).await;
    survey.patch(&json!({"archived": true})).await.ok(200);
    assert_eq!(survey.delete_response(&ann.id).await, 400);
    assert_eq!(survey.delete_response(&format!("{}?window={}", ann.id, first["window"].as_str().unwrap())).await, 204);
    assert_eq!(columns(&survey.responses().await, &["data"]), json!([[{"nps": 9}]]));
}

#[tokio::test]
async fn open_delivery_is_withdrawn_until_the_next_round() {
    let survey = start_survey().await;
    let ann = survey.user(&fresh("ann"));
    let (mut device, offer) = survey.offer_to(&ann).await;
    device.ack_with_data(&offer, 1, &json!({"nps": 2})).await;
    assert_eq!(survey.delete_response(&ann.id).await, 204);
    assert_eq!(device.expect("withdraw").await["id"], survey.id);
    assert_eq!(post_answer(&ann, &offer).await["stored"], false);
    assert_eq!(survey.responses().await, [Value::Null; 0]);
    assert!(outcomes(&survey, &ann).await.iter().any(|outcome| outcome["reason"] == "response_deleted"));
    assert!(!offered_ids(&ann).await.contains(&json!(survey.id)));

    survey.put(&survey.spec(2)).await.ok(200);
    assert_eq!(survey.offer_to(&ann).await.1["data"], Value::Null);
}

#[tokio::test]
async fn deletion_reaches_both_ids_of_a_merge() {
    let (survey, api) = (start_survey().await, Api::admin(common()));
    for is_dismissed_first in [false, true] {
        let (ann, anonymous) = (survey.user(&fresh("ann")), survey.user(&fresh("anonymous")));
        let (mut device, offer) = survey.offer_to(&anonymous).await;
        device.ack_with_data(&offer, 1, &json!({"nps": 2})).await;
        if is_dismissed_first {
            device.dismiss(&offer).await;
        }
        api.post(&format!("/v1/users/{}/merge", ann.id), &json!({"from": anonymous.id})).await.ok(200);
        assert_eq!(survey.delete_response(if is_dismissed_first { &anonymous.id } else { &ann.id }).await, 204);
        for user in [&ann, &anonymous] {
            assert_eq!(post_answer(user, &offer).await["stored"], false);
            assert!(outcomes(&survey, user).await.iter().all(|outcome| outcome["data"].is_null()));
        }
        assert_eq!(survey.responses().await, [Value::Null; 0]);
    }
}

#[tokio::test]
async fn follow_up_that_tests_a_deleted_answer_excludes_the_user() {
    let (survey, api) = (start_survey().await, Api::admin(common()));
    let mut spec = survey.spec(1);
    spec["remember"] = json!(["nps"]);
    survey.put(&spec).await.ok(200);
    let (ann, bob) = (survey.user(&fresh("ann")), survey.user(&fresh("bob")));
    for user in [&ann, &bob] {
        survey.respond(user, 2, &json!({"nps": 2})).await;
    }
    assert_eq!(survey.delete_response(&ann.id).await, 204);
    let tests = [
        (json!({"answer.nps": {"$lte": 6}}), false),
        (json!({"state": "completed", "$not": {"answer.nps": {"$gte": 9}}}), false),
        (json!({"state": "completed"}), true),
    ];
    for (test, reaches_ann) in tests {
        let id = fresh("follow-up");
        let body = json!({"engagement": {"payload": 1}, "audience": {"match": {"$campaign": {"id": survey.id, "match": test}}}});
        put_campaign(&api, &id, &body).await;
        let reached = [offered_ids(&ann).await, offered_ids(&bob).await].map(|ids| ids.contains(&json!(id)));
        assert_eq!(reached, [reaches_ann, true], "{test}");
    }
}

#[tokio::test]
async fn erasing_a_merged_id_removes_the_answers_that_its_user_remembers() {
    let (survey, api) = (start_survey().await, Api::admin(common()));
    let mut spec = survey.spec(1);
    spec["remember"] = json!(["nps"]);
    survey.put(&spec).await.ok(200);
    let (ann, anonymous) = (survey.user(&fresh("ann")), survey.user(&fresh("anonymous")));
    survey.respond(&anonymous, 2, &json!({"nps": 2})).await;
    api.post(&format!("/v1/users/{}/merge", ann.id), &json!({"from": anonymous.id})).await.ok(200);
    let remembers =
        async || api.get(&format!("/v1/users/{}/export", ann.id)).await.ok(200)["remembered"].to_string().contains(r#""nps":2"#);
    assert!(remembers().await);

    let erased = run(&["user", "erase", &anonymous.id, "--url", &common().url(), "--key", ADMIN_KEY], &[]);
    erased.succeeds();
    assert!(erased.stderr.contains(&format!("merged into user `{}`", ann.id)), "{}", erased.stderr);
    assert!(!remembers().await);
    assert!(!offered_ids(&ann).await.contains(&json!(survey.id)), "Ann is not asked again");
}

#[tokio::test]
async fn command_erases_the_users_in_a_file() {
    let survey = start_survey().await;
    let users = ["ann", "bob", "eve"].map(|name| survey.user(&fresh(name)));
    for user in &users {
        survey.respond(user, 2, &json!({"nps": 2})).await;
    }
    let file = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(&file, format!("name,user_id\r\nAnn,{}\r\nBob,{}\r\n", users[0].id, users[1].id)).unwrap();
    let arguments = ["user", "erase", "", "--file", file.path().to_str().unwrap(), "--json", "--url", &common().url(), "--key", ADMIN_KEY];
    let too_long = "x".repeat(1_000);
    let erased = run(&arguments.map(|argument| if argument.is_empty() { &too_long } else { argument }), &[]);
    assert_eq!(
        (erased.code, serde_json::from_str::<Value>(&erased.stdout).unwrap()),
        (1, json!({"erased": 2, "invalid": 1, "warnings": []}))
    );
    assert_eq!(columns(&survey.responses().await, &["user"]), json!([[users[2].id]]));
}

#[tokio::test]
async fn erasing_an_id_without_data_warns() {
    let (api, user) = (Api::admin(common()), fresh("ann"));
    api.queue_plain(&user, "invoice").await;
    let erase = || run(&["user", "erase", &user, "--url", &common().url(), "--key", ADMIN_KEY], &[]);
    assert_eq!(erase().stdout, "1 ID erased, with 0 warnings\n");
    let again = erase();
    assert!(again.code == 0 && again.stderr.contains("nothing was stored under this ID"), "{}", again.stderr);
}
