//! Variants, goals and follow-ups through the HTTP API.

use futures_util::future::join_all;
use reqwest::Method;
use serde_json::{Value, json};

use super::targeting::Campaign;
use crate::nodes::common;
use crate::support::api::{Api, encode};
use crate::support::device::Device;
use crate::support::survey::columns;
use crate::support::token::token;
use crate::support::wait;

fn survey(id: &str, score: &str, title: &str) -> Value {
    json!({"kind": "survey", "questions": [{"id": id, "type": "rating", "score": score, "title": title}]})
}

/// Adds a survey with the one question `nps` to a campaign's settings.
fn with_survey(mut settings: Value) -> Value {
    settings["engagement"] = json!({"payload": survey("nps", "nps", "a")});
    settings
}

/// Returns settings with the plain variant `a` and one other.
fn second_variant(variant: Value) -> Value {
    with_survey(json!({"variants": [{"id": "a", "weight": 1}, variant]}))
}

fn second_payload(payload: Value) -> Value {
    second_variant(json!({"id": "b", "weight": 1, "payload": payload}))
}

async fn arms(campaign: &Campaign) -> Vec<Value> {
    campaign.api.get(&campaign.path("/experiment")).await.ok(200)["variants"].as_array().unwrap().clone()
}

/// Connects a new user of the audience. The offer is null for the control group.
async fn visit(campaign: &Campaign) -> (String, Device, Value) {
    let user = campaign.user().await;
    let mut device = Device::connect(common(), &user, "phone").await;
    let offer = device.offers_until_caught_up().await.pop().unwrap_or_default();
    (user, device, offer)
}

#[tokio::test]
async fn invalid_settings_are_rejected_with_their_field() {
    let campaign = Campaign::new(common());
    let controls = |count: usize| (0..count).map(|id| json!({"id": id.to_string(), "weight": 1, "control": true})).collect::<Value>();
    let mut longer = survey("nps", "nps", "b");
    longer["questions"].as_array_mut().unwrap().push(json!({"id": "why", "type": "text", "title": "Why?"}));
    for (settings, field) in [
        (json!({"variants": controls(1)}), "variants"),
        (json!({"variants": controls(9)}), "variants"),
        (json!({"variants": controls(2)}), "variants[1].control"),
        (second_variant(json!({"id": "a", "weight": 1})), "variants[1].id"),
        (second_variant(json!({"id": "b", "weight": 0})), "variants[1].weight"),
        (second_variant(json!({"id": "b", "weight": 1, "control": true, "payload": 1})), "variants[1].payload"),
        (second_payload(survey("other", "nps", "b")), "variants[1].payload"),
        (second_payload(survey("nps", "stars", "b")), "variants[1].payload.questions[0].score"),
        (second_payload(longer.clone()), "variants[1].payload"),
        (json!({"goal": {"event": "export", "within": "0s"}}), "goal.within"),
        (json!({"goal": {"event": "export", "match": {"$campaign": {"id": "x", "match": {}}}}}), "goal.match.$campaign"),
        (json!({"engagement": {"payload": longer}, "remember": ["nps", "why"]}), "remember[1]"),
        (json!({"personalize": ["a|b"]}), "personalize[0]"),
    ] {
        assert_eq!(campaign.put(settings).await.problem(400, "bad_request")["field"], field);
    }
    let warnings = campaign.put(second_payload(survey("nps", "csat", "b"))).await.ok(201)["warnings"].to_string();
    assert!(warnings.contains("`variants[1].payload` changes"), "{warnings}");
    campaign.put(json!({})).await.ok(200);
    campaign.api.get(&campaign.path("/experiment")).await.problem(404, "not_found");
}

#[tokio::test]
async fn variant_appears_in_definitions_tests_results_and_exports() {
    let mut settings = second_payload(survey("nps", "nps", "b"));
    settings["goal"] = json!({"event": "variant-goal", "match": {"size": 1}, "within": "3d"});
    (settings["remember"], settings["personalize"]) = (json!(["nps"]), json!(["name"]));
    let campaign = Campaign::start(settings.clone()).await;
    let api = &campaign.api;
    let definition = api.get(&campaign.path("/definition")).await.ok(200);
    let saved = campaign.put(definition.clone()).await.ok(200);
    for field in ["variants", "goal", "remember", "personalize"] {
        assert_eq!([&definition[field], &saved[field], &saved["revision"]], [&settings[field], &settings[field], &json!(1)]);
    }

    let (user, mut device, offer) = visit(&campaign).await;
    let variant = offer["variant"].as_str().unwrap();
    assert_eq!(offer["payload"]["questions"][0]["title"], variant);
    device.ack_with_data(&offer, 1, &json!({"nps": 3})).await;
    let filtered = campaign.path(&format!("/responses?match={}", encode(&json!({"$variant": variant}).to_string())));
    assert_eq!(api.get(&filtered).await.lines()[0]["variant"], variant);
    assert_eq!(api.get(&campaign.path("/summary?by=$variant")).await.ok(200)["groups"][0]["value"], variant);
    let csv = async |path: &str| api.send(api.request(Method::GET, path).header("accept", "text/csv")).await.text;
    let (responses, outcomes) = (csv(&filtered).await, csv(&format!("/v1/outcomes?user={user}&columns=variant")).await);
    assert!(responses.contains(",at,variant,nps,") && responses.contains(&format!(",{variant},3,")), "{responses}");
    assert!(outcomes.contains(",data,variant\r\n") && outcomes.ends_with(&format!(",{variant}\r\n")), "{outcomes}");
    let export = api.get(&format!("/v1/users/{user}/export")).await.ok(200);
    assert_eq!(["experiments", "deliveries", "responses", "outcomes"].map(|list| export[list][0]["variant"].as_str()), [Some(variant); 4]);
    assert_eq!(export["remembered"][0]["answers"], json!({"nps": 3}));

    api.post(&campaign.path("/test"), &json!({"user": user, "variant": "c"})).await.problem(400, "bad_request");
    api.post(&campaign.path("/test"), &json!({"user": user, "variant": "b"})).await.ok(200);
    assert_eq!(device.expect("offer").await["payload"]["questions"][0]["title"], "b");

    for (pointer, value, field) in [("/variants/0/weight", json!(2), "variants"), ("/goal/within", json!("1d"), "goal")] {
        let mut edited = definition.clone();
        *edited.pointer_mut(pointer).unwrap() = value;
        for query in ["?dry_run=true", ""] {
            let response = api.send(api.request(Method::PUT, &campaign.path(query)).json(&edited)).await;
            assert_eq!(response.problem(409, "different_engagement")["field"], field);
        }
    }
    settings["variants"][1]["payload"] = survey("nps", "nps", "edited");
    assert_eq!(campaign.put(settings).await.ok(200)["revision"], 2);
}

#[tokio::test]
async fn goal_counts_matching_events_from_every_source_once() {
    let campaign = Campaign::new(common());
    campaign.put(json!({"goal": {"event": campaign.id, "match": {"format": "csv"}}})).await.ok(201);
    let (api, event) = (&campaign.api, &campaign.id);
    for (index, source) in ["server", "batch", "post", "socket"].into_iter().enumerate() {
        let (user, mut device, _) = visit(&campaign).await;
        for (id, (format, converted)) in [("pdf", index), ("csv", index + 1), ("csv", index + 1)].into_iter().enumerate() {
            let properties = json!({"format": format});
            let message = json!({"type": "track", "event": event, "id": id.to_string(), "properties": properties});
            match source {
                "server" => api.post(&format!("/v1/users/{user}/events"), &json!({"event": event, "properties": properties})).await.ok(200),
                "batch" => {
                    let item = json!({"type": "track", "userId": user, "event": event, "properties": properties});
                    api.post("/v1/batch", &json!({"batch": [item]})).await.ok(200)
                }
                "post" => {
                    let post = json!({"token": token(&user), "device": "phone", "messages": [message]});
                    Api::with_key(common(), None).post("/v1/messages", &post).await.ok(200)
                }
                _ => device.request(message, "tracked").await,
            };
            let counts = columns(&arms(&campaign).await, &["id", "assigned", "converted", "matured"]);
            assert_eq!(counts, json!([["all", index + 1, converted, 0]]), "{source}");
        }
    }
}

#[tokio::test]
async fn matured_users_are_compared_with_the_control() {
    let mut settings = second_variant(json!({"id": "none", "weight": 1, "control": true}));
    settings["goal"] = json!({"event": "control-goal", "within": "2s"});
    let campaign = Campaign::start(settings).await;
    let convert_if_offered = async || {
        let (user, _device, offer) = visit(&campaign).await;
        if offer.is_null() {
            assert_eq!(campaign.explain(&user).await["reason"], "control");
        } else {
            campaign.api.post(&format!("/v1/users/{user}/events"), &json!({"event": "control-goal"})).await.ok(200);
        }
    };
    join_all((0..30).map(|_| convert_if_offered())).await;
    let is_matured = |arms: &Vec<Value>| arms.iter().map(|arm| arm["matured"].as_u64().unwrap()).sum::<u64>() == 30;
    let arms = wait::until("all users have matured", || async { Some(arms(&campaign).await).filter(is_matured) }).await;
    let rate = arms[0]["converted"].as_f64().unwrap() / arms[0]["assigned"].as_f64().unwrap();
    assert!((arms[0]["difference"].as_f64().unwrap() - rate).abs() < 1e-9 && arms[1]["difference"].is_null(), "{arms:?}");
    assert_eq!(columns(&arms, &["interval", "verdict"]), json!([[null, "undecided"], [null, "undecided"]]));
}

#[tokio::test]
async fn follow_up_is_offered_explained_and_estimated_with_warnings() {
    let (first, follow_up) = (Campaign::new(common()), Campaign::new(common()));
    let rule = json!({"audience": {"match": {"$campaign": {"id": first.id, "match": {"answer.nps": {"$lte": 6}}}}}});
    let warnings = async || follow_up.put(rule.clone()).await.json()["warnings"].to_string();
    assert!(warnings().await.contains("unknown campaign"));
    first.put(with_survey(json!({}))).await.ok(201);
    assert!(warnings().await.contains("does not remember"));
    let answer = async |score: u8| {
        let (user, mut device, offer) = visit(&first).await;
        device.ack_with_data(&offer, 1, &json!({"nps": score})).await;
        (user, device)
    };
    answer(0).await;
    first.put(with_survey(json!({"remember": ["nps"]}))).await.ok(200);
    assert!(warnings().await.contains("only since revision 2"));

    assert_eq!(answer(6).await.1.expect("offer").await["id"], follow_up.id);
    let explanation = follow_up.explain(&answer(9).await.0).await;
    assert!(explanation["reason"] == "audience" && explanation["detail"].to_string().contains(&first.id), "{explanation}");
    let estimate = first.api.post("/v1/audiences/estimate", &rule).await.ok(200);
    assert!(estimate["users"] == 1 || estimate["exact"] == false, "{estimate}");
    assert_eq!(estimate["warnings"].to_string(), warnings().await);
}

#[tokio::test]
async fn assignments_add_up_until_a_winner_is_shipped() {
    let campaign = Campaign::new(common());
    let mut settings = second_variant(json!({"id": "none", "weight": 1, "control": true}));
    settings["goal"] = json!({"event": campaign.id});
    campaign.put(settings).await.ok(201);
    let (api, mut visits) = (&campaign.api, Vec::new());
    while !visits.iter().any(|(_, _, offer): &(String, Device, Value)| offer.is_null()) {
        visits.push(visit(&campaign).await);
    }
    let (control, device, _) = visits.last_mut().unwrap();
    api.post(&format!("/v1/users/{control}/events"), &json!({"event": campaign.id})).await.ok(200);
    let (path, before) = (campaign.path("/assignments"), arms(&campaign).await);
    let lines = api.get(&path).await.lines();
    for arm in &before {
        assert_eq!(arm["assigned"], lines.iter().filter(|line| line["variant"] == arm["id"]).count());
    }
    let line = lines.iter().find(|line| line["user"] == *control).unwrap();
    let csv = api.send(api.request(Method::GET, &path).header("accept", "text/csv")).await.text;
    assert!(csv.starts_with("user,variant,assigned_at,shown,converted,converted_at\r\n"), "{csv}");
    assert!(csv.contains(&format!("{control},none,{},false,true,{}", line["assigned_at"], line["converted_at"])), "{csv}");

    let rejected = api.send(api.request(Method::PATCH, &campaign.path("")).json(&json!({"winner": "none"}))).await;
    assert_eq!(rejected.problem(400, "bad_request")["field"], "winner");
    campaign.patch(json!({"winner": "a"})).await;
    assert_eq!(device.expect("offer").await["variant"], "a");
    assert_eq!(visit(&campaign).await.2["variant"], "a");
    let results = api.get(&campaign.path("/experiment")).await.ok(200);
    assert_eq!((&results["winner"], &results["variants"], &results["crossed"]), (&json!("a"), &json!(before), &json!(0)));
    assert!(results["decided_at"].is_u64());
    campaign.patch(json!({"archived": true})).await;
    api.get(&path).await.problem(410, "archived");
}

#[tokio::test]
async fn goal_event_counts_at_its_own_time() {
    let campaign = Campaign::new(common());
    campaign.put(json!({"goal": {"event": campaign.id}})).await.ok(201);
    let (user, mut device, _) = visit(&campaign).await;
    let path = format!("/v1/users/{user}/events");
    let event = |age_ms: Value| json!({"event": campaign.id, "age_ms": age_ms});
    assert_eq!(campaign.api.post(&path, &event(json!(-1))).await.problem(400, "bad_request")["field"], "age_ms");
    campaign.api.post(&path, &event(json!(3_600_000))).await.ok(200);
    device.request(json!({"type": "track", "event": campaign.id, "age_ms": 3_600_000.5}), "tracked").await;
    assert_eq!(arms(&campaign).await[0]["converted"], 0, "both events precede the assignment");
    let now = device.server_time().await;
    device.wait_for_server_time(now + 100).await;
    campaign.api.post(&path, &event(json!(50))).await.ok(200);
    assert_eq!(arms(&campaign).await[0]["converted"], 1);
}

fn banner(title: &str, texts: [&str; 2]) -> Value {
    json!({"kind": "banner", "title": title, "buttons": texts.map(|text| json!({"text": text}))})
}

#[tokio::test]
async fn swapped_buttons_keep_their_answers_and_the_edit_warns() {
    let settings = |own: [&str; 2], second_title: &str| {
        let variants =
            [("a", "Hi"), ("b", second_title)].map(|(id, title)| json!({"id": id, "weight": 1, "payload": banner(title, ["No", "Yes"])}));
        json!({"engagement": {"payload": banner("Hi", own)}, "remember": ["button"], "variants": variants})
    };
    let (tip, follow_up) = (Campaign::start(settings(["Yes", "No"], "Hi")).await, Campaign::new(common()));
    let rule = json!({"audience": {"match": {"$campaign": {"id": tip.id, "match": {"answer.button": 2}}}}});
    assert!(follow_up.put(rule).await.ok(201)["warnings"].is_null());
    let (_, mut device, offer) = visit(&tip).await;
    device.ack_with_data(&offer, 1, &json!({"button": 1})).await;
    assert_eq!(device.expect("offer").await["id"], follow_up.id);
    let counts = async || tip.api.get(&tip.path("/summary")).await.ok(200)["groups"][0]["questions"]["button"]["counts"].take();
    assert_eq!(counts().await, json!({"2": 1}));

    let mut edited = settings(["No", "Yes"], "Hey");
    edited["audience"] = json!({"match": {"test": tip.id}});
    for query in ["?dry_run=true", ""] {
        let warnings = tip.api.send(tip.api.request(Method::PUT, &tip.path(query)).json(&edited)).await.ok(200)["warnings"].to_string();
        assert!(warnings.contains(&format!("follow-up `{}`", follow_up.id)) && warnings.contains("payload of `b` during"), "{warnings}");
    }
    assert_eq!(counts().await, json!({"1": 1}));
    tip.patch(json!({"winner": "a"})).await;
    edited["variants"][0]["payload"]["title"] = json!("Hello");
    assert!(tip.put(edited).await.ok(200)["warnings"].is_null());
}

#[tokio::test]
async fn unmatchable_rules_and_unlisted_placeholders_warn() {
    let mut settings = second_payload(survey("nps", "nps", "{{name}} {{nmae|you}}"));
    (settings["remember"], settings["personalize"]) = (json!(["nps"]), json!(["name"]));
    let (first, follow_up) = (Campaign::new(common()), Campaign::new(common()));
    let warnings = first.put(settings).await.ok(201)["warnings"].take();
    let expected = "`variants[1].payload.questions[0].title` has the placeholder `nmae`";
    assert!(warnings[0].to_string().contains(expected) && warnings[1].is_null(), "{warnings}");
    for (rule, is_warned) in [
        (json!({"state": {"$ne": "completed"}, "variant": "b", "answer.nps": {"$gte": 10}}), false),
        (json!({"state": null, "answer.nps": {"$gt": 6, "$lt": 8}}), false),
        (json!({"state": {"$ne": "complete"}}), true),
        (json!({"variant": "c"}), true),
        (json!({"$or": [{"state": "completed"}, {"answer.nps": 11}]}), true),
        (json!({"answer.nps": {"$gt": 8, "$lt": 3}}), true),
    ] {
        let settings = json!({"draft": true, "audience": {"match": {"$campaign": {"id": first.id, "match": rule}}}});
        assert_eq!(follow_up.put(settings).await.json()["warnings"].to_string().contains("cannot match"), is_warned, "{rule}");
    }
}

#[tokio::test]
async fn follow_up_warns_if_its_source_often_stays_open() {
    let (source, follow_up) = (Campaign::start(json!({})).await, Campaign::new(common()));
    let warnings = async |rule: Value| {
        let settings = json!({"draft": true, "audience": {"match": {"$campaign": {"id": source.id, "match": rule}}}});
        follow_up.put(settings).await.json()["warnings"].to_string()
    };
    let dismissed = || json!({"state": "dismissed"});
    assert_eq!(warnings(dismissed()).await, "null");
    for (mut settings, cause) in [
        (json!({"engagement": {"payload": 1, "steps": 2, "snooze": "1d"}}), "snoozes"),
        (json!({"automatic": false}), "opens only by link"),
        (json!({"automatic": false, "on_request": "once"}), "opens on request"),
    ] {
        settings["variants"] = json!([{"id": "a", "weight": 1}, {"id": "b", "weight": 1}]);
        source.put(settings).await.ok(200);
        let text = warnings(dismissed()).await;
        assert!(text.contains(&format!("`{}`, which {cause}", source.id)), "{text}");
        assert_eq!(warnings(json!({"variant": "a"})).await, "null");
    }
    source.patch(json!({"ended": true})).await;
    assert_eq!(warnings(dismissed()).await, "null");
}

#[tokio::test]
async fn tuning_is_inherited_and_fixed_by_the_first_assignment() {
    let campaign = Campaign::new(common());
    let put = async |tuning: u32| campaign.put(json!({"goal": {"event": "paid", "tuning": tuning}})).await;
    assert_eq!(put(0).await.problem(400, "bad_request")["field"], "goal.tuning");
    assert_eq!(put(5_000).await.ok(201)["goal"], json!({"event": "paid", "within": "3d"}));
    put(500).await.ok(200);
    visit(&campaign).await;
    assert_eq!(campaign.put(json!({"name": "Edited", "goal": {"event": "paid"}})).await.ok(200)["goal"]["tuning"], 500);
    assert_eq!(put(5_000).await.problem(409, "different_engagement")["field"], "goal");
}
