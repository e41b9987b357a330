//! Campaigns over HTTP: audiences, repeats, edits, totals, deletion and validation. Also covers sign-out.

use jsonwebtoken::Algorithm;
use reqwest::Method;
use serde_json::{Value, json};

use crate::nodes::common;
use crate::support::api::{Api, ApiResponse};
use crate::support::device::Device;
use crate::support::hello::Hello;
use crate::support::token::{SECRET, seconds_from_now, signed};
use crate::support::{fresh, keys, wait, words};

async fn call(api: &Api, method: Method, path: &str, body: &Value) -> ApiResponse {
    api.send(api.request(method, path).json(body)).await
}

async fn put(api: &Api, id: &str, body: &Value) -> ApiResponse {
    call(api, Method::PUT, &format!("/v1/campaigns/{id}"), body).await
}

/// Returns a campaign for the users whose `test` tag is `id`, so that tests can share a node.
fn for_tag(id: &str, engagement: &Value) -> Value {
    json!({"engagement": engagement, "audience": {"tags": {"test": [id]}}})
}

/// Connects a device whose token has this `test` tag.
async fn connect_tagged(user: &str, device: &str, tag: &str) -> Device {
    with_claims(user, device, &json!({"tags": {"test": tag}})).connect(common()).await
}

/// Returns a hello whose token has these extra claims.
fn with_claims(user: &str, device: &str, extra: &Value) -> Hello {
    let mut claims = json!({"sub": user, "exp": seconds_from_now(3_600)});
    claims.as_object_mut().unwrap().extend(extra.as_object().unwrap().clone());
    Hello::new(user, device).with("token", json!(signed(&claims, Algorithm::HS256, SECRET)))
}

async fn totals(api: &Api, id: &str) -> Value {
    api.get(&format!("/v1/campaigns/{id}")).await.ok(200)["totals"].clone()
}

#[tokio::test]
async fn campaign_is_delivered_edited_counted_and_deleted() {
    let (api, id, ann, bob) = (Api::publisher(common()), fresh("campaign"), fresh("ann"), fresh("bob"));
    let mut first = connect_tagged(&ann, "phone", &id).await;
    first.expect("caught_up").await;
    let created = put(&api, &id, &for_tag(&id, &json!({"payload": {"q": 1}, "steps": 2}))).await.ok(201);
    let fields = "id state revision audience engagement starts_at ends_at stop_after ended_by created_at deleted_at blocked_by responses totals \
        archived_at name kind draft percent trigger record";
    assert_eq!(keys(&created), words(fields));
    assert_eq!(
        (&created["state"], &created["revision"], &created["engagement"]["window"]),
        (&json!("running"), &json!(1), &json!("forever"))
    );
    let offer = first.expect("offer").await;
    assert_eq!((&offer["id"], &offer["revision"]), (&json!(id), &json!(1)));
    first.ack(&offer, 1).await;

    let edited = put(&api, &id, &for_tag(&id, &json!({"payload": {"q": 2}, "steps": 2}))).await.ok(200);
    assert_eq!(edited["revision"], 2);
    let update = first.expect("update").await;
    assert_eq!((&update["payload"], &update["revision"], &update["window"]), (&json!({"q": 2}), &json!(2), &offer["window"]));
    // Sending the result of a GET back in a PUT changes nothing.
    let stored = api.get(&format!("/v1/campaigns/{id}")).await.ok(200);
    let same =
        json!({"engagement": stored["engagement"], "audience": stored["audience"], "starts_at": null, "stop_after": stored["stop_after"]});
    assert_eq!(put(&api, &id, &same).await.ok(200)["revision"], 2);

    let mut second = connect_tagged(&bob, "laptop", &id).await;
    let offer = second.expect("offer").await;
    second.expect("caught_up").await;
    second.ack(&offer, 2).await;
    let counts = totals(&api, &id).await;
    assert_eq!(
        (&counts["offered"], &counts["open"], &counts["completed"], &counts["steps"]),
        (&json!(2), &json!(1), &json!(1), &json!([2, 1]))
    );

    let deleted = call(&api, Method::DELETE, &format!("/v1/campaigns/{id}"), &json!({})).await.ok(200);
    assert_eq!((&deleted["state"], &deleted["ended_by"]), (&json!("ended"), &json!("publisher")));
    assert_eq!((&deleted["totals"]["withdrawn"], &deleted["totals"]["completed"]), (&json!(1), &json!(1)));
    assert_eq!(first.expect("withdraw").await["reason"], "withdrawn");
    let mut third = connect_tagged(&fresh("cid"), "phone", &id).await;
    third.expect("caught_up").await;

    // A new campaign with the same ID is also offered to users who completed the old one.
    put(&api, &id, &for_tag(&id, &json!({"payload": 3}))).await.ok(201);
    assert_eq!(second.expect("offer").await["payload"], 3);
}

#[tokio::test]
async fn listed_users_are_deduplicated_and_their_answers_exported() {
    let (api, id, ann) = (Api::publisher(common()), fresh("campaign"), fresh("ann"));
    let spec = json!({"engagement": {"payload": 1, "steps": 2}, "audience": "listed"});
    put(&api, &id, &spec).await.ok(201);
    let path = format!("/v1/campaigns/{id}/users");
    let body = json!({"users": [ann, ann, 7, "never-there"]});
    let added = call(&api, Method::POST, &path, &body).await.ok(200);
    let status: Vec<&str> = added["results"].as_array().unwrap().iter().map(|result| result["status"].as_str().unwrap()).collect();
    assert_eq!(status, ["listed", "duplicate", "error", "listed"]);
    let mut device = Device::connect(common(), &ann, "phone").await;
    let offer = device.expect("offer").await;
    device.expect("caught_up").await;
    device.ack_with_data(&offer, 1, &json!({"why": "=cmd()"})).await;
    let counts = totals(&api, &id).await;
    assert_eq!((&counts["listed"], &counts["waiting"], &counts["open"]), (&json!(2), &json!(1), &json!(1)));
    let reader = Api::reader(common());
    let answers = format!("/v1/campaigns/{id}/answers");
    let [answer] = &reader.get(&answers).await.lines()[..] else { panic!("expected exactly one answer") };
    assert_eq!(keys(answer), words("user step state data at"));
    assert_eq!((&answer["user"], &answer["step"], &answer["state"]), (&json!(ann), &json!(1), &json!("in_progress")));
    let table = reader.send(reader.request(Method::GET, &answers).header("Accept", "text/csv")).await.text;
    assert!(table.starts_with("user,step,state,data,at\r\n") && table.contains(r#""{""why"":""=cmd()""}""#), "{table}");
}

#[tokio::test]
async fn answers_csv_can_have_a_column_per_question() {
    let (api, id, ann) = (Api::publisher(common()), fresh("campaign"), fresh("ann"));
    let questions = json!([
        {"id": "nps", "type": "rating", "score": "nps", "title": "Would you recommend us?"},
        {"id": "missing", "type": "some", "title": "What is missing?", "other": true, "choices": [{"id": "speed", "text": "Speed"}, {"id": "price", "text": "Price"}]},
        {"id": "thanks", "type": "info", "title": "Good to know"},
        {"id": "user", "type": "text", "title": "Who are you?"},
    ]);
    let spec = json!({"engagement": {"payload": {"kind": "survey", "questions": questions}}, "audience": "listed"});
    put(&api, &id, &spec).await.ok(201);
    call(&api, Method::POST, &format!("/v1/campaigns/{id}/users"), &json!({"users": [ann]})).await.ok(200);
    let mut device = Device::connect(common(), &ann, "phone").await;
    let offer = device.expect("offer").await;
    device.expect("caught_up").await;
    let data = json!({"nps": 9, "missing": ["speed", "other"], "missing.other": "=Ads", "thanks": "clicked", "user": null, "$lang": "de"});
    device.ack_with_data(&offer, 4, &data).await;
    let reader = Api::reader(common());
    let table = async |query: &str| {
        let request = reader.request(Method::GET, &format!("/v1/campaigns/{id}/answers{query}")).header("Accept", "text/csv");
        reader.send(request).await
    };
    let text = table("?columns=questions").await.text;
    let [header, row, ""] = text.split("\r\n").collect::<Vec<_>>()[..] else { panic!("expected a header and one row: {text}") };
    assert_eq!(header, "user,step,state,at,nps,missing,missing.other,thanks,data.user,$lang,data");
    let (user_cells, answers) = row.split_at(row.find(",9,").expect("the rating is a number"));
    assert!(user_cells.starts_with(&format!("{ann},4,completed,")), "{row}");
    assert!(answers.starts_with(r#",9,"speed, other",'=Ads,clicked,,de,"{""#), "{row}");
    assert!(table("?columns=fields").await.text.starts_with("user,step,state,data,at\r\n"));
    assert_eq!(table("?columns=all").await.status, 400);
}

#[tokio::test]
async fn completed_answer_survives_a_merge_with_a_partial_one() {
    let (api, id, ann, visitor) = (Api::publisher(common()), fresh("campaign"), fresh("ann"), fresh("visitor"));
    put(&api, &id, &json!({"engagement": {"payload": 1, "steps": 2}, "audience": "listed"})).await.ok(201);
    call(&api, Method::POST, &format!("/v1/campaigns/{id}/users"), &json!({"users": [ann, visitor]})).await.ok(200);
    for (user, step, data) in [(&ann, 2, json!({"nps": 10})), (&visitor, 1, json!({"nps": 2}))] {
        let mut device = Device::connect(common(), user, "phone").await;
        let offer = device.expect("offer").await;
        device.expect("caught_up").await;
        device.ack_with_data(&offer, step, &data).await;
        device.close().await;
    }
    call(&api, Method::POST, &format!("/v1/users/{ann}/merge"), &json!({"from": visitor})).await.ok(200);
    let lines = Api::reader(common()).get(&format!("/v1/campaigns/{id}/answers")).await.lines();
    let answer = lines.iter().find(|line| line["user"] == json!(ann)).expect("ann has answered");
    assert_eq!((&answer["state"], &answer["data"]), (&json!("completed"), &json!({"nps": 10})));
}

/// A later round without data must not overwrite the earlier answer or its state.
#[tokio::test]
async fn answer_survives_dismissal_of_a_later_round() {
    let (api, id, ann) = (Api::publisher(common()), fresh("campaign"), fresh("ann"));
    let start_round = async |round: u32| {
        let mut spec = for_tag(&id, &json!({"payload": round, "steps": 2}));
        spec["again"] = json!(round > 1);
        put(&api, &id, &spec).await
    };
    let answer = async || {
        let lines = Api::reader(common()).get(&format!("/v1/campaigns/{id}/answers")).await.lines();
        let [line] = &lines[..] else { panic!("expected one line per user: {lines:?}") };
        (line["state"].clone(), line["step"].clone(), line["data"].clone())
    };
    let mut device = connect_tagged(&ann, "phone", &id).await;
    device.expect("caught_up").await;
    start_round(1).await.ok(201);
    let offer = device.expect("offer").await;
    device.ack_with_data(&offer, 2, &json!({"nps": 9})).await;
    start_round(2).await.ok(200);
    let offer = device.expect("offer").await;
    device.dismiss(&offer).await;
    assert_eq!(answer().await, (json!("completed"), json!(2), json!({"nps": 9})));
    start_round(3).await.ok(200);
    let offer = device.expect("offer").await;
    device.ack_with_data(&offer, 1, &json!({"nps": 3})).await;
    assert_eq!(answer().await, (json!("in_progress"), json!(1), json!({"nps": 3})));
}

#[tokio::test]
async fn lossy_edit_returns_warnings() {
    let (api, id, ann) = (Api::publisher(common()), fresh("campaign"), fresh("ann"));
    let banner =
        |buttons: Value| for_tag(&id, &json!({"payload": {"kind": "banner", "title": "New", "buttons": buttons}, "settle_on": "shown"}));
    assert!(put(&api, &id, &banner(json!([]))).await.ok(201).get("warnings").is_none());
    let warnings = put(&api, &id, &banner(json!([{"text": "Try it"}]))).await.ok(200)["warnings"].to_string();
    assert!(warnings.contains("`engagement.settle_on` should be") && warnings.contains("not counted"), "{warnings}");
    assert!(warnings.contains("keeps its results"), "{warnings}");
    let page = for_tag(&id, &json!({"payload": {"kind": "banner", "title": "New", "where": "/reports "}}));
    let warnings = put(&api, &id, &page).await.ok(200)["warnings"].to_string();
    assert!(warnings.contains("where") && !warnings.contains("delete") && !warnings.contains("another ID"), "{warnings}");

    let id = fresh("campaign");
    let survey = |ids: [&str; 2]| {
        let questions = ids.map(|id| json!({"id": id, "type": "text", "title": "?"}));
        for_tag(&id, &json!({"payload": {"kind": "survey", "questions": questions}}))
    };
    put(&api, &id, &survey(["a", "b"])).await.ok(201);
    assert!(put(&api, &id, &survey(["b", "a"])).await.ok(200).get("warnings").is_none(), "no user has started the survey");
    let mut device = connect_tagged(&ann, "phone", &id).await;
    let offer = device.expect("offer").await;
    device.expect("caught_up").await;
    device.ack(&offer, 1).await;
    let warnings = put(&api, &id, &survey(["a", "b"])).await.ok(200)["warnings"].to_string();
    assert!(warnings.contains("`engagement.payload.questions[0]` has moved"), "{warnings}");
    let warnings = put(&api, &id, &survey(["better", "b"])).await.ok(200)["warnings"].to_string();
    assert!(warnings.contains("`engagement.payload.questions[0]` replaces `a`"), "{warnings}");
}

/// A copy made before the start could expire unoffered, or keep waiting after `not_before` is removed.
#[tokio::test]
async fn not_before_schedules_the_campaign_and_can_be_removed() {
    let (api, id) = (Api::publisher(common()), fresh("campaign"));
    let mut device = connect_tagged(&fresh("ann"), "phone", &id).await;
    device.expect("caught_up").await;
    let not_before = engage::util::clock::wall_ms() + 2 * 86_400_000;
    let later = for_tag(&id, &json!({"payload": 1, "not_before": not_before, "ttl": "1d"}));
    let created = put(&api, &id, &later).await.ok(201);
    assert_eq!((&created["state"], &created["starts_at"]), (&json!("scheduled"), &json!(not_before)));
    device.assert_silent().await;
    assert_eq!(totals(&api, &id).await["waiting"], 0);
    assert_eq!(put(&api, &id, &later).await.ok(200)["revision"], 1, "an identical PUT changes nothing");
    let stored = api.get(&format!("/v1/campaigns/{id}")).await.ok(200);
    let same = json!({"engagement": stored["engagement"], "audience": stored["audience"], "starts_at": stored["starts_at"]});
    assert_eq!(put(&api, &id, &same).await.ok(200)["revision"], 1, "a PUT of the GET result changes nothing");

    assert_eq!(put(&api, &id, &for_tag(&id, &json!({"payload": 1, "ttl": "1d"}))).await.ok(200)["state"], "running");
    assert_eq!(device.expect("offer").await["id"], id);
}

#[tokio::test]
async fn omitting_a_passed_end_does_not_restart_the_campaign() {
    let (api, id) = (Api::publisher(common()), fresh("campaign"));
    let save = async |query: &str, ends_at: Option<Value>| {
        let mut spec = for_tag(&id, &json!({"payload": 1}));
        ends_at.into_iter().for_each(|ends_at| spec["ends_at"] = ends_at);
        let saved = put(&api, &format!("{id}{query}"), &spec).await.json();
        saved["code"].as_str().or(saved["state"].as_str()).expect("a problem or a campaign").to_owned()
    };
    let in_seconds = |seconds| Some(json!(seconds_from_now(seconds) * 1_000));
    assert_eq!(save("", in_seconds(3_600)).await, "running");
    assert_eq!(save("", None).await, "running");
    assert_eq!(save("", in_seconds(-3_600)).await, "ended");
    assert_eq!(save("?dry_run=true", in_seconds(3_600)).await, "running");
    assert_eq!(save("?dry_run=true", None).await, "campaign_ended");
    assert_eq!(save("", None).await, "campaign_ended");
    assert_eq!(save("", Some(Value::Null)).await, "running");

    assert_eq!(save("", in_seconds(-3_600)).await, "ended");
    api.delete(&format!("/v1/campaigns/{id}")).await.ok(200);
    assert_eq!(save("", None).await, "running");
}

#[tokio::test]
async fn campaign_that_a_follow_up_names_cannot_be_deleted() {
    let (api, id, copy) = (Api::publisher(common()), fresh("campaign"), fresh("copy"));
    put(&api, &id, &for_tag(&id, &json!({"payload": 1}))).await.ok(201);
    let audience = json!({"match": {"$campaign": {"id": id, "match": {"state": "dismissed"}}}});
    put(&api, &copy, &json!({"engagement": {"payload": 1}, "audience": audience})).await.ok(201);
    let problem = api.delete(&format!("/v1/campaigns/{id}")).await.problem(409, "in_use");
    assert!(problem["detail"].to_string().contains(&copy), "{problem}");
    for id in [copy, id] {
        api.delete(&format!("/v1/campaigns/{id}")).await.ok(200);
    }
}

#[tokio::test]
async fn definition_keeps_the_default_expiry_of_a_trigger() {
    let (api, id) = (Api::publisher(common()), fresh("campaign"));
    for trigger in [json!({"event": id}), json!({"event": id, "expires": "1h"})] {
        put(&api, &id, &json!({"engagement": {"payload": 1}, "audience": "listed", "trigger": trigger})).await;
        assert_eq!(api.get(&format!("/v1/campaigns/{id}/definition")).await.ok(200)["trigger"]["expires"], trigger["expires"]);
    }
}

#[tokio::test]
async fn stop_after_ends_the_campaign() {
    let (api, id) = (Api::publisher(common()), fresh("campaign"));
    let mut spec = for_tag(&id, &json!({"payload": 1}));
    spec["stop_after"] = json!({"completed": 1});
    put(&api, &id, &spec).await.ok(201);
    let mut device = connect_tagged(&fresh("ann"), "phone", &id).await;
    let offer = device.expect("offer").await;
    device.expect("caught_up").await;
    device.ack(&offer, 0).await;
    let has_ended = || async { (api.get(&format!("/v1/campaigns/{id}")).await.ok(200)["ended_by"] == "stop_after").then_some(()) };
    wait::until("the campaign ends", has_ended).await;
    connect_tagged(&fresh("bob"), "phone", &id).await.expect("caught_up").await;
    assert_eq!(put(&api, &id, &for_tag(&id, &json!({"payload": 2}))).await.problem(409, "campaign_ended")["field"], "stop_after");
    spec["stop_after"] = Value::Null;
    assert_eq!(put(&api, &id, &spec).await.ok(200)["state"], "running");
}

#[tokio::test]
async fn invalid_campaign_is_rejected_by_field_and_changes_nothing() {
    let (api, id) = (Api::publisher(common()), fresh("campaign"));
    let engagement = json!({"payload": 1, "steps": 2});
    let with = |field: &str, value: Value| {
        let mut body = json!({"engagement": engagement, "audience": "everyone"});
        body[field] = value;
        body
    };
    let long = "x".repeat(3_000);
    let invalid = [
        (json!({"audience": "everyone"}), "engagement"),
        (json!({"engagement": engagement}), "audience"),
        (with("audience", json!("all")), "audience"),
        (with("audience", json!({"tags": {}})), "audience.tags"),
        (with("audience", json!({"tags": {"plan": []}})), "audience.tags"),
        (with("audience", json!({"tags": {"plan": [null]}})), "audience.tags"),
        (with("engagement", json!({"payload": 1, "scope": "device"})), "engagement.scope"),
        (with("engagement", json!({"payload": 1, "mode": "fire_and_forget"})), "engagement.mode"),
        (with("engagement", json!({"payload": 1, "spacing": "7d"})), "engagement.spacing"),
        (with("stop_after", json!({"completed": 0})), "stop_after.completed"),
        (with("starts_at", json!(1_790_000_000)), "starts_at"),
        (with("ends_at", json!(1_600_000_000_000_u64)), "ends_at"),
    ];
    for (body, field) in &invalid {
        assert_eq!(put(&api, &id, body).await.problem(400, "bad_request")["field"], *field, "{body}");
    }
    let mut backwards = with("starts_at", json!(4_000_000_000_000_u64));
    backwards["ends_at"] = json!(3_900_000_000_000_u64);
    assert_eq!(put(&api, &id, &backwards).await.problem(400, "bad_request")["field"], "ends_at");
    put(&api, &id, &with("audience", json!({"tags": {"plan": [long]}}))).await.problem(413, "too_large");
    put(&api, &id, &with("engagement", json!({"payload": 1, "id": "x"}))).await.problem(400, "unknown_field");
    api.get(&format!("/v1/campaigns/{id}")).await.problem(404, "not_found");

    let mut spec = with("audience", json!({"tags": {"test": [id]}}));
    put(&api, &id, &spec).await.ok(201);
    connect_tagged(&fresh("ann"), "phone", &id).await.expect("offer").await;
    spec["engagement"]["steps"] = json!(3);
    assert_eq!(put(&api, &id, &spec).await.problem(409, "different_engagement")["field"], "engagement.steps");
    let users = format!("/v1/campaigns/{id}/users");
    call(&api, Method::POST, &users, &json!({"users": ["ann"]})).await.problem(400, "bad_request");
    call(&api, Method::POST, &users, &json!({"users": vec!["u"; 10_001]})).await.problem(413, "too_large");
    call(&api, Method::DELETE, &format!("/v1/campaigns/{id}"), &json!({})).await.ok(200);
    call(&api, Method::PATCH, &format!("/v1/campaigns/{id}"), &json!({"paused": true})).await.problem(409, "campaign_ended");
    call(&api, Method::POST, &users, &json!({"users": ["ann"]})).await.problem(409, "campaign_ended");
}

#[tokio::test]
async fn recipes_in_the_manual_are_accepted() {
    let manual = include_str!("../../../docs/guides/campaigns.md");
    let recipes: Vec<(&str, &str)> =
        manual.split("```json ").skip(1).filter_map(|rest| rest.split("```").next()?.split_once('\n')).collect();
    assert!(recipes.len() >= 5, "{recipes:?}");
    for (id, body) in recipes {
        let mut body: Value = serde_json::from_str(body).expect("a recipe is JSON");
        // Start in the future, so that the campaign does not reach the devices of other tests.
        body["starts_at"] = json!(4_000_000_000_000_u64);
        let id = fresh(id);
        put(&Api::publisher(common()), &id, &body).await.ok(201);
    }
}

#[tokio::test]
async fn sign_out_rejects_older_tokens() {
    let (api, ann) = (Api::publisher(common()), fresh("ann"));
    let with = |issued_at: u64| json!({"iat": issued_at});
    let now = engage::util::clock::wall_ms() / 1_000;
    let mut device = with_claims(&ann, "phone", &with(now)).connect(common()).await;
    device.expect("caught_up").await;
    let path = format!("/v1/users/{ann}/sign-out");
    assert_eq!(api.send(api.request(Method::POST, &path)).await.ok(200)["status"], "signed_out");
    assert_eq!(device.expect("bye").await["code"], "unauthorized");
    let mut rejected = Device::open(common()).await;
    rejected.send(with_claims(&ann, "phone", &with(now)).message()).await;
    rejected.expect_error("unauthorized").await;
    rejected.expect_closed(4401).await;
    let after_sign_out = engage::util::clock::wall_ms() / 1_000 + 2;
    with_claims(&ann, "phone", &with(after_sign_out)).connect(common()).await.expect("caught_up").await;
    call(&api, Method::POST, &path, &json!({"before": (now + 1_000) * 1_000})).await.problem(400, "bad_request");
}

#[tokio::test]
async fn renewed_token_updates_tags_and_obeys_sign_out() {
    let (api, ann, id) = (Api::publisher(common()), fresh("ann"), fresh("offer"));
    let now = engage::util::clock::wall_ms() / 1_000;
    let with = |plan: &str, issued_at: u64| with_claims(&ann, "phone", &json!({"iat": issued_at, "tags": {"plan": plan}}));
    let renewal = |plan: &str, issued_at: u64| json!({"type": "token", "token": with(plan, issued_at).message()["token"]});
    let mut device = with("free", now - 100).connect(common()).await;
    device.expect("caught_up").await;
    let body = json!({"engagement": {"payload": 1}, "audience": {"tags": {"plan": [id]}}});
    put(&api, &id, &body).await.ok(201);
    device.assert_silent().await;
    device.send(&renewal(&id, now - 10)).await;
    assert_eq!(device.expect("offer").await["id"], id);

    let sign_out = format!("/v1/users/{ann}/sign-out");
    call(&api, Method::POST, &sign_out, &json!({"before": (now - 50) * 1_000})).await.ok(200);
    device.assert_silent().await;
    device.send(&renewal(&id, now - 60)).await;
    device.expect_error("unauthorized").await;
    device.expect_closed(4401).await;
    wait::until("the device is detached", || async {
        let status = api.get(&format!("/v1/users/{ann}")).await.ok(200);
        status["devices"].as_array().expect("a list").is_empty().then_some(())
    })
    .await;
}

/// An ack in the same frame as a rejected hello must not be applied.
#[tokio::test]
async fn signed_out_user_cannot_ack_together_with_a_hello() {
    let (api, ann) = (Api::publisher(common()), fresh("ann"));
    let queued = api.queue_plain(&ann, "x").await;
    let before = with_claims(&ann, "phone", &json!({"iat": engage::util::clock::wall_ms() / 1_000}));
    call(&api, Method::POST, &format!("/v1/users/{ann}/sign-out"), &json!({})).await.ok(200);
    let mut device = Device::open(common()).await;
    let ack = json!({"type": "ack", "id": "x", "window": queued["window"], "step": 0});
    device.send(&json!([before.message(), ack])).await;
    device.expect_error("unauthorized").await;
    device.expect_closed(4401).await;
    with_claims(&ann, "phone", &json!({"iat": engage::util::clock::wall_ms() / 1_000 + 2})).connect(common()).await.expect("offer").await;
}
