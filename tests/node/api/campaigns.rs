//! Campaigns over HTTP: for whom, how often, edited, counted, taken back; and what is refused.

use jsonwebtoken::Algorithm;
use reqwest::Method;
use serde_json::{Value, json};

use crate::nodes::common;
use crate::support::api::{Answer, Api};
use crate::support::device::Device;
use crate::support::hello::Hello;
use crate::support::token::{SECRET, seconds_from_now, signed};
use crate::support::{fresh, keys, wait, words};

async fn call(api: &Api, method: Method, path: &str, body: &Value) -> Answer {
    api.send(api.request(method, path).json(body)).await
}

async fn put(api: &Api, id: &str, body: &Value) -> Answer {
    call(api, Method::PUT, &format!("/v1/campaigns/{id}"), body).await
}

/// For people with a tag that no other test has.
fn for_tag(id: &str, engagement: &Value) -> Value {
    json!({"engagement": engagement, "audience": {"tags": {"test": [id]}}})
}

/// A device whose token has this tag.
async fn tagged(user: &str, device: &str, tag: &str) -> Device {
    with_claims(user, device, &json!({"tags": {"test": tag}})).connect(common()).await
}

/// A hello whose token says this too.
fn with_claims(user: &str, device: &str, more: &Value) -> Hello {
    let mut claims = json!({"sub": user, "exp": seconds_from_now(3_600)});
    claims.as_object_mut().unwrap().extend(more.as_object().unwrap().clone());
    Hello::new(user, device).with("token", json!(signed(&claims, Algorithm::HS256, SECRET)))
}

async fn totals(api: &Api, id: &str) -> Value {
    api.get(&format!("/v1/campaigns/{id}")).await.ok(200)["totals"].clone()
}

#[tokio::test]
async fn it_reaches_who_is_there_and_who_comes_is_edited_counted_and_taken_back() {
    let (api, id, ann, bob) = (Api::publisher(common()), fresh("campaign"), fresh("ann"), fresh("bob"));
    let mut first = tagged(&ann, "phone", &id).await;
    first.expect("caught_up").await;
    let begun = put(&api, &id, &for_tag(&id, &json!({"payload": {"q": 1}, "steps": 2}))).await.ok(201);
    let fields = "id state revision audience engagement starts_at ends_at stop_after ended_by created_at deleted_at blocked_by responses totals \
        name kind draft percent trigger record";
    assert_eq!(keys(&begun), words(fields));
    assert_eq!((&begun["state"], &begun["revision"], &begun["engagement"]["window"]), (&json!("running"), &json!(1), &json!("forever")));
    let offer = first.expect("offer").await;
    assert_eq!((&offer["id"], &offer["revision"]), (&json!(id), &json!(1)));
    first.ack(&offer, 1).await;

    let edited = put(&api, &id, &for_tag(&id, &json!({"payload": {"q": 2}, "steps": 2}))).await.ok(200);
    assert_eq!(edited["revision"], 2);
    let update = first.expect("update").await;
    assert_eq!((&update["payload"], &update["revision"], &update["window"]), (&json!({"q": 2}), &json!(2), &offer["window"]));
    // What GET shows can be PUT as it is, and changes nothing.
    let shown = api.get(&format!("/v1/campaigns/{id}")).await.ok(200);
    let same =
        json!({"engagement": shown["engagement"], "audience": shown["audience"], "starts_at": null, "stop_after": shown["stop_after"]});
    assert_eq!(put(&api, &id, &same).await.ok(200)["revision"], 2);

    let mut second = tagged(&bob, "laptop", &id).await;
    let offer = second.expect("offer").await;
    second.expect("caught_up").await;
    second.ack(&offer, 2).await;
    let now = totals(&api, &id).await;
    assert_eq!((&now["offered"], &now["open"], &now["completed"], &now["steps"]), (&json!(2), &json!(1), &json!(1), &json!([2, 1])));

    let gone = call(&api, Method::DELETE, &format!("/v1/campaigns/{id}"), &json!({})).await.ok(200);
    assert_eq!((&gone["state"], &gone["ended_by"]), (&json!("ended"), &json!("publisher")));
    assert_eq!((&gone["totals"]["withdrawn"], &gone["totals"]["completed"]), (&json!(1), &json!(1)));
    assert_eq!(first.expect("withdraw").await["reason"], "withdrawn");
    let mut third = tagged(&fresh("cid"), "phone", &id).await;
    third.expect("caught_up").await;

    // The next one of its id asks everybody.
    put(&api, &id, &for_tag(&id, &json!({"payload": 3}))).await.ok(201);
    assert_eq!(second.expect("offer").await["payload"], 3);
}

#[tokio::test]
async fn people_are_named_again_and_again_and_their_answers_come_out() {
    let (api, id, ann) = (Api::publisher(common()), fresh("campaign"), fresh("ann"));
    let listed = json!({"engagement": {"payload": 1, "steps": 2}, "audience": "listed"});
    put(&api, &id, &listed).await.ok(201);
    let path = format!("/v1/campaigns/{id}/users");
    let people = json!({"users": [ann, ann, 7, "never-there"]});
    let named = call(&api, Method::POST, &path, &people).await.ok(200);
    let status: Vec<&str> = named["results"].as_array().unwrap().iter().map(|result| result["status"].as_str().unwrap()).collect();
    assert_eq!(status, ["listed", "duplicate", "error", "listed"]);
    let mut device = Device::connect(common(), &ann, "phone").await;
    let offer = device.expect("offer").await;
    device.expect("caught_up").await;
    device.ack_with_data(&offer, 1, &json!({"why": "=cmd()"})).await;
    let now = totals(&api, &id).await;
    assert_eq!((&now["listed"], &now["waiting"], &now["open"]), (&json!(2), &json!(1), &json!(1)));
    let reader = Api::reader(common());
    let answers = format!("/v1/campaigns/{id}/answers");
    let [answer] = &reader.get(&answers).await.lines()[..] else { panic!("one person has answered") };
    assert_eq!(keys(answer), words("user step state data at"));
    assert_eq!((&answer["user"], &answer["step"], &answer["state"]), (&json!(ann), &json!(1), &json!("in_progress")));
    let table = reader.send(reader.request(Method::GET, &answers).header("Accept", "text/csv")).await.text;
    assert!(table.starts_with("user,step,state,data,at\r\n") && table.contains(r#""{""why"":""=cmd()""}""#), "{table}");
}

#[tokio::test]
async fn answers_to_a_survey_have_a_column_for_each_question_where_people_open_the_table() {
    let (api, id, ann) = (Api::publisher(common()), fresh("campaign"), fresh("ann"));
    let questions = json!([
        {"id": "nps", "type": "rating", "score": "nps", "title": "Would you recommend us?"},
        {"id": "missing", "type": "some", "title": "What is missing?", "other": true, "choices": [{"id": "speed", "text": "Speed"}, {"id": "price", "text": "Price"}]},
        {"id": "thanks", "type": "info", "title": "Good to know"},
        {"id": "user", "type": "text", "title": "Who are you?"},
    ]);
    let listed = json!({"engagement": {"payload": {"kind": "survey", "questions": questions}}, "audience": "listed"});
    put(&api, &id, &listed).await.ok(201);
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
    let [head, row, ""] = text.split("\r\n").collect::<Vec<_>>()[..] else { panic!("a head and one person: {text}") };
    assert_eq!(head, "user,step,state,at,nps,missing,missing.other,thanks,data.user,$lang,data");
    let (person, answers) = row.split_at(row.find(",9,").expect("the rating is a number"));
    assert!(person.starts_with(&format!("{ann},4,completed,")), "{row}");
    assert!(answers.starts_with(r#",9,"speed, other",'=Ads,clicked,,de,"{""#), "{row}");
    assert!(table("?columns=fields").await.text.starts_with("user,step,state,data,at\r\n"));
    assert_eq!(table("?columns=all").await.status, 400);
}

#[tokio::test]
async fn what_a_person_has_answered_stays_when_a_visitor_who_had_begun_turns_out_to_be_them() {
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

/// The line had no data then, and the state of the last time.
#[tokio::test]
async fn what_a_person_has_answered_stays_when_they_are_asked_again_and_say_nothing() {
    let (api, id, ann) = (Api::publisher(common()), fresh("campaign"), fresh("ann"));
    let ask = async |round: u32| {
        let mut wanted = for_tag(&id, &json!({"payload": round, "steps": 2}));
        wanted["again"] = json!(round > 1);
        put(&api, &id, &wanted).await
    };
    let answer = async || {
        let lines = Api::reader(common()).get(&format!("/v1/campaigns/{id}/answers")).await.lines();
        let [line] = &lines[..] else { panic!("one line a person: {lines:?}") };
        (line["state"].clone(), line["step"].clone(), line["data"].clone())
    };
    let mut device = tagged(&ann, "phone", &id).await;
    device.expect("caught_up").await;
    ask(1).await.ok(201);
    let offer = device.expect("offer").await;
    device.ack_with_data(&offer, 2, &json!({"nps": 9})).await;
    ask(2).await.ok(200);
    let offer = device.expect("offer").await;
    device.dismiss(&offer).await;
    assert_eq!(answer().await, (json!("completed"), json!(2), json!({"nps": 9})));
    ask(3).await.ok(200);
    let offer = device.expect("offer").await;
    device.ack_with_data(&offer, 1, &json!({"nps": 3})).await;
    assert_eq!(answer().await, (json!("in_progress"), json!(1), json!({"nps": 3})));
}

#[tokio::test]
async fn an_edit_is_told_what_it_loses() {
    let (api, id, ann) = (Api::publisher(common()), fresh("campaign"), fresh("ann"));
    let banner =
        |buttons: Value| for_tag(&id, &json!({"payload": {"kind": "banner", "title": "New", "buttons": buttons}, "settle_on": "shown"}));
    assert!(put(&api, &id, &banner(json!([]))).await.ok(201).get("warnings").is_none());
    let warnings = put(&api, &id, &banner(json!([{"text": "Try it"}]))).await.ok(200)["warnings"].to_string();
    assert!(warnings.contains("`engagement.settle_on` should be") && warnings.contains("not counted"), "{warnings}");

    let id = fresh("campaign");
    let survey = |ids: [&str; 2]| {
        let questions = ids.map(|id| json!({"id": id, "type": "text", "title": "?"}));
        for_tag(&id, &json!({"payload": {"kind": "survey", "questions": questions}}))
    };
    put(&api, &id, &survey(["a", "b"])).await.ok(201);
    assert!(put(&api, &id, &survey(["b", "a"])).await.ok(200).get("warnings").is_none(), "nobody has begun");
    let mut device = tagged(&ann, "phone", &id).await;
    let offer = device.expect("offer").await;
    device.expect("caught_up").await;
    device.ack(&offer, 1).await;
    let warnings = put(&api, &id, &survey(["a", "b"])).await.ok(200)["warnings"].to_string();
    assert!(warnings.contains("`engagement.payload.questions[0]` has moved"), "{warnings}");
    let warnings = put(&api, &id, &survey(["better", "b"])).await.ok(200)["warnings"].to_string();
    assert!(warnings.contains("`engagement.payload.questions[0]` replaces `a`"), "{warnings}");
}

/// People had a copy at once, which expired before it could be offered, or waited on when the campaign no longer did.
#[tokio::test]
async fn a_not_before_is_when_the_campaign_starts_and_can_be_taken_out_again() {
    let (api, id) = (Api::publisher(common()), fresh("campaign"));
    let mut device = tagged(&fresh("ann"), "phone", &id).await;
    device.expect("caught_up").await;
    let not_before = engage::clock::wall_ms() + 2 * 86_400_000;
    let later = for_tag(&id, &json!({"payload": 1, "not_before": not_before, "ttl": "1d"}));
    let begun = put(&api, &id, &later).await.ok(201);
    assert_eq!((&begun["state"], &begun["starts_at"]), (&json!("scheduled"), &json!(not_before)));
    device.assert_silent().await;
    assert_eq!(totals(&api, &id).await["waiting"], 0);
    assert_eq!(put(&api, &id, &later).await.ok(200)["revision"], 1, "the same again changes nothing");
    let shown = api.get(&format!("/v1/campaigns/{id}")).await.ok(200);
    let same = json!({"engagement": shown["engagement"], "audience": shown["audience"], "starts_at": shown["starts_at"]});
    assert_eq!(put(&api, &id, &same).await.ok(200)["revision"], 1, "nor does what GET shows");

    assert_eq!(put(&api, &id, &for_tag(&id, &json!({"payload": 1, "ttl": "1d"}))).await.ok(200)["state"], "running");
    assert_eq!(device.expect("offer").await["id"], id);
}

#[tokio::test]
async fn once_enough_have_completed_it_nobody_new_is_asked() {
    let (api, id) = (Api::publisher(common()), fresh("campaign"));
    let mut wanted = for_tag(&id, &json!({"payload": 1}));
    wanted["stop_after"] = json!({"completed": 1});
    put(&api, &id, &wanted).await.ok(201);
    let mut device = tagged(&fresh("ann"), "phone", &id).await;
    let offer = device.expect("offer").await;
    device.expect("caught_up").await;
    device.ack(&offer, 0).await;
    let has_ended = || async { (api.get(&format!("/v1/campaigns/{id}")).await.ok(200)["ended_by"] == "stop_after").then_some(()) };
    wait::until("the campaign ends", has_ended).await;
    tagged(&fresh("bob"), "phone", &id).await.expect("caught_up").await;
}

#[tokio::test]
async fn what_can_not_be_is_refused_by_the_name_of_its_field_and_changes_nothing() {
    let (api, id) = (Api::publisher(common()), fresh("campaign"));
    let engagement = json!({"payload": 1, "steps": 2});
    let with = |field: &str, value: Value| {
        let mut body = json!({"engagement": engagement, "audience": "everyone"});
        body[field] = value;
        body
    };
    let long = "x".repeat(3_000);
    let bad = [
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
    for (body, field) in &bad {
        assert_eq!(put(&api, &id, body).await.problem(400, "bad_request")["field"], *field, "{body}");
    }
    let mut backwards = with("starts_at", json!(4_000_000_000_000_u64));
    backwards["ends_at"] = json!(3_900_000_000_000_u64);
    assert_eq!(put(&api, &id, &backwards).await.problem(400, "bad_request")["field"], "ends_at");
    put(&api, &id, &with("audience", json!({"tags": {"plan": [long]}}))).await.problem(413, "too_large");
    put(&api, &id, &with("engagement", json!({"payload": 1, "id": "x"}))).await.problem(400, "unknown_field");
    api.get(&format!("/v1/campaigns/{id}")).await.problem(404, "not_found");

    let mut listed = with("audience", json!({"tags": {"test": [id]}}));
    put(&api, &id, &listed).await.ok(201);
    tagged(&fresh("ann"), "phone", &id).await.expect("offer").await;
    listed["engagement"]["steps"] = json!(3);
    assert_eq!(put(&api, &id, &listed).await.problem(409, "different_engagement")["field"], "engagement.steps");
    let users = format!("/v1/campaigns/{id}/users");
    call(&api, Method::POST, &users, &json!({"users": ["ann"]})).await.problem(400, "bad_request");
    call(&api, Method::POST, &users, &json!({"users": vec!["u"; 10_001]})).await.problem(413, "too_large");
    call(&api, Method::DELETE, &format!("/v1/campaigns/{id}"), &json!({})).await.ok(200);
    call(&api, Method::PATCH, &format!("/v1/campaigns/{id}"), &json!({"paused": true})).await.problem(409, "campaign_ended");
    call(&api, Method::POST, &users, &json!({"users": ["ann"]})).await.problem(409, "campaign_ended");
}

#[tokio::test]
async fn every_recipe_of_the_manual_is_taken_as_it_stands() {
    let manual = include_str!("../../../docs/guides/campaigns.md");
    let recipes: Vec<(&str, &str)> =
        manual.split("```json ").skip(1).filter_map(|rest| rest.split("```").next()?.split_once('\n')).collect();
    assert!(recipes.len() >= 5, "{recipes:?}");
    for (id, body) in recipes {
        let mut body: Value = serde_json::from_str(body).expect("a recipe is JSON");
        // Other tests have devices too.
        body["starts_at"] = json!(4_000_000_000_000_u64);
        let id = fresh(id);
        put(&Api::publisher(common()), &id, &body).await.ok(201);
    }
}

#[tokio::test]
async fn who_signed_out_is_refused_with_tokens_of_before_everywhere() {
    let (api, ann) = (Api::publisher(common()), fresh("ann"));
    let with = |issued_at: u64| json!({"iat": issued_at});
    let now = engage::clock::wall_ms() / 1_000;
    let mut device = with_claims(&ann, "phone", &with(now)).connect(common()).await;
    device.expect("caught_up").await;
    let path = format!("/v1/users/{ann}/sign-out");
    assert_eq!(api.send(api.request(Method::POST, &path)).await.ok(200)["status"], "signed_out");
    assert_eq!(device.expect("bye").await["code"], "unauthorized");
    let mut refused = Device::open(common()).await;
    refused.send(with_claims(&ann, "phone", &with(now)).message()).await;
    refused.expect_error("unauthorized").await;
    refused.expect_closed(4401).await;
    let after_sign_out = engage::clock::wall_ms() / 1_000 + 2;
    with_claims(&ann, "phone", &with(after_sign_out)).connect(common()).await.expect("caught_up").await;
    call(&api, Method::POST, &path, &json!({"before": (now + 1_000) * 1_000})).await.problem(400, "bad_request");
}

#[tokio::test]
async fn a_renewed_token_counts_as_one_of_a_hello() {
    let (api, ann, id) = (Api::publisher(common()), fresh("ann"), fresh("offer"));
    let now = engage::clock::wall_ms() / 1_000;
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
    wait::until("its device is gone", || async {
        let known = api.get(&format!("/v1/users/{ann}")).await.ok(200);
        known["devices"].as_array().expect("a list").is_empty().then_some(())
    })
    .await;
}

/// What came right behind the hello counted, though the hello was refused.
#[tokio::test]
async fn who_signed_out_can_not_ack_right_behind_a_hello() {
    let (api, ann) = (Api::publisher(common()), fresh("ann"));
    let queued = api.queue_plain(&ann, "x").await;
    let before = with_claims(&ann, "phone", &json!({"iat": engage::clock::wall_ms() / 1_000}));
    call(&api, Method::POST, &format!("/v1/users/{ann}/sign-out"), &json!({})).await.ok(200);
    let mut device = Device::open(common()).await;
    let ack = json!({"type": "ack", "id": "x", "window": queued["window"], "step": 0});
    device.send(&json!([before.message(), ack])).await;
    device.expect_error("unauthorized").await;
    device.expect_closed(4401).await;
    with_claims(&ann, "phone", &json!({"iat": engage::clock::wall_ms() / 1_000 + 2})).connect(common()).await.expect("offer").await;
}
