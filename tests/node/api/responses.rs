//! Exporting a campaign's responses, and what ending, deleting and merging do to them.

use std::collections::BTreeMap;

use reqwest::Method;
use serde_json::{Value, json};

use crate::nodes::{common, dedicated};
use crate::support::api::Api;
use crate::support::survey::{Survey, columns};
use crate::support::{fresh, keys, wait, words};

pub(super) async fn start_survey() -> Survey {
    Survey::start(common().address_of(), &fresh("survey")).await
}

/// Returns the time of a confirm, after waiting until later commands get a later time.
async fn distinct_time(confirm: &Value) -> u64 {
    let at = confirm["at"].as_u64().expect("a time");
    wait::until_wall_clock(at + 2).await;
    at
}

#[tokio::test]
async fn every_round_is_exported() {
    let survey = start_survey().await;
    let ann = survey.user(&fresh("ann"));
    let first = survey.respond(&ann.clone().with("plan", json!("free")), 2, &json!({"nps": 3})).await;
    distinct_time(&first).await;
    survey.put(&survey.spec(2)).await.ok(200);
    let second = survey.respond(&ann.clone().with("plan", json!(["pro", "team"])), 2, &json!({"nps": 9})).await;
    survey.put(&survey.spec(3)).await.ok(200);
    let (mut device, offer) = survey.offer_to(&ann).await;
    device.dismiss(&offer).await;

    let response = |confirm: &Value, revision: u32, nps: u32, plan: Value| {
        json!({
            "user": ann.id, "window": confirm["window"], "state": "completed", "step": 2, "data": {"nps": nps},
            "attributes": {"plan": plan, "survey": survey.id}, "revision": revision, "started_at": confirm["at"], "at": confirm["at"],
        })
    };
    assert_eq!(survey.responses().await, [response(&first, 1, 3, json!("free")), response(&second, 2, 9, json!(["pro", "team"]))]);
    assert_eq!(survey.get("").await.ok(200)["responses"], 2, "a dismissal without data is not a response");
    assert_eq!(columns(&survey.get("/answers").await.lines(), &["data"]), json!([[{"nps": 9}]]));
}

#[tokio::test]
async fn later_acks_update_the_response() {
    let survey = start_survey().await;
    let (mut device, offer) = survey.offer_to(&survey.user(&fresh("ann"))).await;
    let started_at = distinct_time(&device.ack_with_data(&offer, 1, &json!({"nps": 2})).await).await;
    let fields = ["state", "step", "data", "started_at", "at"];
    assert_eq!(columns(&survey.responses().await, &fields), json!([["in_progress", 1, {"nps": 2}, started_at, started_at]]));

    let corrected = device.ack_with_data(&offer, 1, &json!({"nps": 8})).await;
    assert_eq!(columns(&survey.responses().await, &fields), json!([["in_progress", 1, {"nps": 8}, started_at, corrected["at"]]]));

    distinct_time(&corrected).await;
    device.dismiss(&offer).await;
    assert_eq!(columns(&survey.responses().await, &fields), json!([["dismissed", 1, {"nps": 8}, started_at, corrected["at"]]]));
}

#[tokio::test]
async fn ack_posted_after_disconnect_has_attributes() {
    let (survey, api) = (start_survey().await, Api::admin(common()));
    let ann = survey.user(&fresh("ann")).with("plan", json!("pro"));
    let (device, offer) = survey.offer_to(&ann).await;
    device.close().await;
    api.until_disconnected(&ann.id).await;

    let ack = json!({"type": "ack", "id": survey.id, "window": offer["window"], "step": 2, "data": {"nps": 7}});
    let body = json!({"token": ann.token(), "device": "phone", "messages": [ack]});
    assert_eq!(Api::with_key(common(), None).post("/v1/messages", &body).await.ok(200)[0]["state"], "completed");
    assert_eq!(columns(&survey.responses().await, &["attributes"]), json!([[{"plan": "pro", "survey": survey.id}]]));
}

#[tokio::test]
async fn range_and_limit_select_by_time() {
    let survey = start_survey().await;
    let mut times = Vec::new();
    for nps in 0..3 {
        times.push(distinct_time(&survey.respond(&survey.user(&fresh("user")), 2, &json!({"nps": nps})).await).await);
    }
    let ratings = async |query: String| -> Vec<u64> {
        let responses = survey.get(&format!("/responses?{query}")).await.lines();
        responses.iter().map(|response| response["data"]["nps"].as_u64().expect("a rating")).collect()
    };
    let (middle, last) = (times[1], times[2]);
    assert_eq!(ratings(format!("to={middle}")).await, [0]);
    assert_eq!(ratings(format!("from={middle}&to={last}")).await, [1]);
    assert_eq!(ratings(format!("from={last}")).await, [2]);
    assert!(ratings(format!("from={last}&to={last}")).await.is_empty());
    assert_eq!(ratings("limit=2".to_owned()).await, [2, 1]);
    assert_eq!(ratings(format!("limit=1&to={last}")).await, [1]);
    assert_eq!(survey.get(&format!("/summary?from={middle}")).await.ok(200)["groups"][0]["responses"], 2);
}

#[tokio::test]
async fn csv_has_a_column_per_question_and_attribute() {
    let (survey, api) = (start_survey().await, Api::reader(common()));
    let ann = survey.user(&fresh("ann")).with("plan", json!("pro"));
    let data = json!({"nps": -3, "why": "=SUM(1)"});
    survey.respond(&ann, 2, &data).await;

    let request = api.request(Method::GET, &format!("/v1/campaigns/{}/responses", survey.id)).header("Accept", "text/csv");
    let table = api.send(request).await.text;
    let header = "user,window,state,step,revision,started_at,at,nps,why,$lang,attributes.plan,attributes.survey,data,attributes";
    assert_eq!(table.lines().next(), Some(header));
    let rows: Vec<BTreeMap<String, String>> = csv::Reader::from_reader(table.as_bytes()).deserialize().map(Result::unwrap).collect();
    let [row] = &rows[..] else { panic!("expected one row: {table}") };
    let cells = ["user", "state", "nps", "why", "attributes.plan"].map(|column| row[column].as_str());
    assert_eq!(cells, [ann.id.as_str(), "completed", "-3", "'=SUM(1)", "pro"]);
    assert_eq!(serde_json::from_str::<Value>(&row["data"]).unwrap(), data);
}

#[tokio::test]
async fn bad_parameters_are_rejected_by_name() {
    let survey = start_survey().await;
    let reversed = "from=1800000000001&to=1800000000000";
    for (query, fields) in [
        (format!("/responses?{reversed}"), &["from", "to"][..]),
        (format!("/summary?{reversed}"), &["from", "to"]),
        ("/responses?from=yesterday".to_owned(), &["from"]),
        ("/responses?changed_since=1800000000".to_owned(), &["changed_since"]),
        ("/responses?columns=late".to_owned(), &["columns"]),
        ("/responses?limit=0".to_owned(), &["limit"]),
        ("/responses?limit=1001".to_owned(), &["limit"]),
        ("/summary?interval=fortnight".to_owned(), &["interval"]),
    ] {
        let problem = survey.get(&query).await.problem(400, "bad_request");
        assert!(fields.iter().any(|field| problem["field"] == *field), "{query}: {problem}");
    }
    for body in [json!({"ended": false}), json!({"ended": true, "paused": true})] {
        survey.patch(&body).await.problem(400, "bad_request");
    }
    assert_eq!(survey.get("").await.ok(200)["state"], "running");
    for route in ["responses", "summary"] {
        Api::reader(common()).get(&format!("/v1/campaigns/unknown/{route}")).await.problem(404, "not_found");
    }
}

#[tokio::test]
async fn end_keeps_results_and_is_final() {
    let survey = start_survey().await;
    let (mut device, offer) = survey.offer_to(&survey.user(&fresh("ann"))).await;
    let confirm = device.ack_with_data(&offer, 1, &json!({"nps": 4})).await;

    let ended = survey.patch(&json!({"ended": true})).await.ok(200);
    assert_eq!(columns(std::slice::from_ref(&ended), &["state", "ended_by", "deleted_at"]), json!([["ended", "publisher", null]]));
    assert_eq!(device.expect("withdraw").await["reason"], "withdrawn");
    assert_eq!(columns(&survey.responses().await, &["state", "data", "at"]), json!([["withdrawn", {"nps": 4}, confirm["at"]]]));

    assert_eq!(survey.patch(&json!({"ended": true})).await.ok(200)["revision"], ended["revision"]);
    assert_eq!(survey.put(&survey.spec(1)).await.ok(200)["state"], "ended");
    survey.put(&survey.spec(2)).await.problem(409, "campaign_ended");
    survey.patch(&json!({"paused": false})).await.problem(409, "campaign_ended");
    survey.user(&fresh("bob")).hello().connect(common()).await.expect("caught_up").await;
    assert_eq!(survey.responses().await.len(), 1);
}

#[tokio::test]
async fn put_over_deleted_campaign_warns_of_lost_responses() {
    let survey = start_survey().await;
    for _ in 0..2 {
        survey.respond(&survey.user(&fresh("user")), 2, &json!({"nps": 9})).await;
    }
    assert!(survey.delete().await.ok(200)["deleted_at"].is_u64());
    assert_eq!(survey.responses().await.len(), 2, "a deleted campaign stays readable");

    let replaced = survey.put(&survey.spec(1)).await;
    assert_eq!(replaced.ok(201)["responses"], 0);
    assert!(replaced.header("engage-warning").contains("2 responses"), "{replaced:?}");
    assert!(survey.responses().await.is_empty());
}

#[tokio::test]
async fn merge_moves_an_unfinished_response() {
    let (survey, api) = (start_survey().await, Api::admin(common()));
    let (ann, visitor) = (survey.user(&fresh("ann")), survey.user(&fresh("visitor")));
    let at = distinct_time(&survey.respond(&visitor.clone().with("plan", json!("none")), 1, &json!({"nps": 6})).await).await;

    api.post(&format!("/v1/users/{}/merge", ann.id), &json!({"from": visitor.id})).await.ok(200);
    let fields = ["user", "state", "data"];
    assert_eq!(columns(&survey.responses().await, &fields), json!([[ann.id, "in_progress", {"nps": 6}]]));
    let moved = survey.get(&format!("/responses?changed_since={}", at + 1)).await.lines();
    assert_eq!(columns(&moved, &["attributes", "started_at", "at"]), json!([[{"plan": "none", "survey": survey.id}, at, at]]));

    let data = json!({"nps": 6, "why": "slow"});
    survey.respond(&ann, 2, &data).await;
    assert_eq!(columns(&survey.responses().await, &fields), json!([[ann.id, "completed", data]]));
}

#[tokio::test]
async fn summary_omits_only_the_unfinished_copy_of_a_merged_user() {
    let (survey, api, ann) = (start_survey().await, Api::admin(common()), fresh("ann"));
    survey.respond(&survey.user(&ann), 2, &json!({"nps": 0})).await;
    for (step, nps) in [(1, 1), (2, 2)] {
        let visitor = survey.user(&fresh("visitor"));
        survey.respond(&visitor, step, &json!({"nps": nps})).await;
        api.post(&format!("/v1/users/{ann}/merge"), &json!({"from": visitor.id})).await.ok(200);
    }
    let summary = survey.get("/summary").await.ok(200);
    assert_eq!(summary["groups"][0]["questions"]["nps"]["counts"], json!({"0": 1, "2": 1}));
    assert_eq!(summary["progress"]["why"]["left"], 0);
    let duplicates: Vec<Value> = survey.responses().await.into_iter().filter(|response| response.get("duplicate").is_some()).collect();
    assert_eq!(columns(&duplicates, &["data", "duplicate"]), json!([[{"nps": 1}, true]]));

    let table = survey.csv("/responses?columns=flags").await;
    let count = |ending: &str| table.lines().filter(|line| line.ends_with(ending)).count();
    assert_eq!([",attributes,late,duplicate", ",false,true", ",false,false"].map(count), [1, 1, 2], "{table}");
}

#[tokio::test]
async fn changed_since_returns_a_response_that_was_only_closed() {
    let survey = start_survey().await;
    let (mut device, offer) = survey.offer_to(&survey.user(&fresh("ann"))).await;
    let at = device.ack_with_data(&offer, 1, &json!({"nps": 2})).await["at"].clone();
    let since = distinct_time(&survey.respond(&survey.user(&fresh("bob")), 2, &json!({"nps": 9})).await).await + 1;
    device.dismiss(&offer).await;
    for page in ["", "&limit=5"] {
        let changed = survey.get(&format!("/responses?changed_since={since}{page}")).await.lines();
        assert_eq!(columns(&changed, &["state", "at"]), json!([["dismissed", at]]), "{page}");
    }
    assert_eq!(survey.get("/responses?limit=5").await.lines().len(), 2);
}

#[tokio::test]
async fn responses_of_merged_ids_are_exported_and_erased_with_the_user() {
    let (survey, api, ann) = (start_survey().await, Api::admin(common()), fresh("ann"));
    let visitors = [fresh("laptop"), fresh("phone")];
    for visitor in &visitors {
        survey.respond(&survey.user(visitor), 2, &json!({"nps": 9})).await;
        api.post(&format!("/v1/users/{ann}/merge"), &json!({"from": visitor})).await.ok(200);
    }
    assert_eq!(columns(&survey.responses().await, &["user"]), json!([[visitors[0]], [visitors[1]]]));

    let erased = api.delete(&format!("/v1/users/{}", visitors[0])).await;
    assert!(erased.status == 204 && erased.header("engage-warning").contains(&ann), "{erased:?}");
    let export = api.get(&format!("/v1/users/{ann}/export")).await.ok(200);
    assert_eq!(api.get(&format!("/v1/users/{ann}/responses")).await.ok(200)["responses"], export["responses"]);
    assert_eq!(export["merged_ids"], json!([visitors[1]]));
    assert_eq!(columns(list(&export, "responses"), &["user", "campaign"]), json!([[visitors[1], survey.id]]));
    assert!(list(&export, "outcomes").iter().any(|outcome| outcome["user"] == visitors[1]), "{export}");

    assert_eq!(api.delete(&format!("/v1/users/{ann}")).await.status, 204);
    assert!(survey.responses().await.is_empty());
}

#[tokio::test]
async fn user_export_has_everything_until_erasure() {
    let (survey, api) = (start_survey().await, Api::admin(common()));
    let ann = survey.user(&fresh("ann")).with("plan", json!("pro"));
    let path = format!("/v1/users/{}/export", ann.id);
    api.get(&path).await.problem(404, "not_found");
    let (mut device, offer) = survey.offer_to(&ann).await;
    device.ack_with_data(&offer, 2, &json!({"nps": 9})).await;
    api.queue_plain(&ann.id, "invoice").await;

    let export = api.get(&path).await.ok(200);
    let fields = "user exported_at merged_into merged_ids tags signed_out_before listed_in devices deliveries responses outcomes";
    assert!(words(fields).iter().all(|field| keys(&export).contains(field)), "{export}");
    assert_eq!(export["tags"], json!({"plan": "pro", "survey": survey.id}));
    assert_eq!(columns(list(&export, "devices"), &["device"]), json!([["phone"]]));
    assert_eq!(columns(list(&export, "deliveries"), &["id", "payload"]), json!([[survey.id, null], ["invoice", {"name": "invoice"}]]));
    assert_eq!(columns(list(&export, "responses"), &["campaign", "data"]), json!([[survey.id, {"nps": 9}]]));
    let is_completion = |outcome: &Value| outcome["outcome"] == "completed" && outcome["data"] == json!({"nps": 9});
    assert!(list(&export, "outcomes").iter().any(is_completion), "{export}");

    assert_eq!(api.delete(&format!("/v1/users/{}", ann.id)).await.status, 204);
    api.get(&path).await.problem(404, "not_found");
}

#[tokio::test]
async fn user_with_only_outcomes_is_exported_and_erased() {
    let node = dedicated(&[("window.length", "1s"), ("window.carry", "0s")]);
    let api = Api::admin(&node);
    api.queue_plain("ann", "invoice").await;
    wait::until("the user leaves the ledger", || async { (api.get("/v1/users/ann").await.status == 404).then_some(()) }).await;

    let export = api.get("/v1/users/ann/export").await.ok(200);
    assert_eq!(columns(list(&export, "outcomes"), &["outcome"]), json!([["published"], ["expired"]]));
    assert_eq!(api.delete("/v1/users/ann").await.status, 204);
    api.get("/v1/users/ann/export").await.problem(404, "not_found");
}

fn list<'a>(object: &'a Value, field: &str) -> &'a [Value] {
    object[field].as_array().unwrap_or_else(|| panic!("no {field} in {object}"))
}

#[tokio::test]
async fn spreadsheet_has_titles_labels_and_a_readable_time() {
    let (survey, user) = (Survey::start(common().address_of(), &fresh("survey")).await, fresh("user"));
    let choices = json!([{"id": "a", "text": {"de": "Preis", "en": "Price"}}, {"id": "b", "text": "Speed"}]);
    let questions = json!([{"id": "why", "type": "some", "title": "=Why?", "choices": choices},
        {"id": "delta", "type": "text", "title": "Delta"}]);
    survey.put_payload(&json!({"kind": "survey", "questions": questions})).await;
    survey.respond(&survey.user(&user), 1, &json!({"why": ["a", "b"], "delta": -5})).await;
    let csv = survey.csv("/responses?columns=words").await;
    let (header, row) = csv.split_once("\r\n").unwrap();
    assert!(header.starts_with("\u{feff}User,Time (UTC),'=Why?,"), "{header}");
    let (time, answers) = row.strip_prefix(&format!("{user},")).unwrap().split_once(',').unwrap();
    assert!(time.len() == "2027-01-15 08:00:00".len() && answers.starts_with("\"Price, Speed\",-5,"), "{row}");
}

#[tokio::test]
async fn spreadsheet_keeps_earlier_words_and_distinguishes_equal_titles() {
    let survey = start_survey().await;
    let mut spec = survey.spec(1);
    spec["personalize"] = json!(["team"]);
    // The second revision removes choice `b` and question `why`, and the third reuses both IDs.
    for (choice, text, question, title) in
        [("b", "Search", "why", "Why, {{team|you}}?"), ("c", "Export", "role", "Role"), ("b", "Alerts", "why", "Survey")]
    {
        let choices = json!([{"id": "a", "text": "Reports"}, {"id": choice, "text": text}]);
        spec["engagement"]["payload"]["questions"] =
            json!([{"id": "use", "type": "one", "title": "Status", "choices": choices}, {"id": question, "type": "text", "title": title}]);
        survey.put(&spec).await.ok(200);
        survey.respond(&survey.user(&fresh("user")), 2, &json!({"use": choice, question: "text"})).await;
    }
    let csv = survey.csv("/responses?columns=words").await;
    let rows: Vec<BTreeMap<String, String>> = csv::Reader::from_reader(csv.as_bytes()).deserialize().map(Result::unwrap).collect();
    for (choice, column) in [("Search", "Why, you? (removed)"), ("Export", "Role (removed)"), ("Alerts", "Survey (question 2)")] {
        let cells = [("Status (question 1)", choice), (column, "text"), ("Status", "completed"), ("survey (attribute)", &survey.id)];
        assert!(rows.iter().any(|row| cells.iter().all(|(name, cell)| row.get(*name).is_some_and(|own| own == cell))), "{csv}");
    }
}
