//! An edit never changes what an earlier response means.

use serde_json::{Value, json};

use super::responses::start_survey;
use crate::nodes::common;
use crate::support::api::encode;
use crate::support::survey::Survey;
use crate::support::{fresh, wait};

fn rating(id: &str, to: u8) -> Value {
    json!({"id": id, "type": "rating", "to": to, "title": id})
}

fn choice(ids: &[&str]) -> Value {
    json!({"id": "use", "type": "one", "title": "What for?", "choices": ids.iter().map(|id| json!({"id": id, "text": id})).collect::<Value>()})
}

async fn questions(survey: &Survey) -> Value {
    survey.get("/summary").await.ok(200)["groups"][0]["questions"].take()
}

/// Returns the cells of these CSV columns, joined with `|` and sorted.
async fn csv_cells(survey: &Survey, route: &str, names: &[&str]) -> Vec<String> {
    let text = survey.csv(route).await;
    let mut reader = csv::Reader::from_reader(text.as_bytes());
    let header = reader.headers().unwrap().clone();
    let column = |name: &&str| header.iter().position(|known| known == *name).unwrap_or_else(|| panic!("no {name} in {header:?}"));
    let cells = |row: csv::StringRecord| names.iter().map(|name| &row[column(name)]).collect::<Vec<_>>().join("|");
    let mut rows: Vec<String> = reader.records().map(|row| cells(row.unwrap())).collect();
    rows.sort();
    rows
}

#[tokio::test]
async fn removed_button_keeps_its_clicks() {
    let survey = start_survey().await;
    let modal = |texts: &[&str]| json!({"kind": "modal", "title": "Join?", "buttons": texts.iter().map(|text| json!({"text": text})).collect::<Value>()});
    survey.put_payload(&modal(&["Yes", "No thanks"])).await;
    for button in [1, 1, 1, 2] {
        survey.respond(&survey.user(&fresh("user")), 1, &json!({"button": button})).await;
    }
    survey.put_payload(&modal(&["No thanks"])).await;
    survey.respond(&survey.user(&fresh("user")), 1, &json!({"button": 1})).await;

    let expected = json!({"count": 5, "invalid": 0, "counts": {"1": 2, "Yes": 3}, "score": null, "removed_choices": ["Yes"]});
    assert_eq!(questions(&survey).await["button"], expected);
    for route in ["/responses", "/responses?limit=9", "/answers?columns=questions"] {
        let rows = [r#"1|{"button":1}"#, r#"1|{"button":2}"#, r#"Yes|{"button":1}"#, r#"Yes|{"button":1}"#, r#"Yes|{"button":1}"#];
        assert_eq!(csv_cells(&survey, route, &["button", "data"]).await, rows, "{route}");
    }
    assert_eq!(survey.get(&format!("/responses?match={}", encode(r#"{"answer.button":1}"#))).await.lines().len(), 2);
}

#[tokio::test]
async fn scales_are_never_averaged_together() {
    let survey = start_survey().await;
    let payload = |question: Value| json!({"kind": "survey", "questions": [question]});
    let revision = survey.put_payload(&payload(rating("ease", 10))).await["revision"].take();
    for ease in [10, 9, 2] {
        survey.respond(&survey.user(&fresh("user")), 1, &json!({"ease": ease})).await;
    }
    let earlier = format!("ease@{revision}");
    let warnings = survey.put_payload(&payload(rating("ease", 5))).await["warnings"].to_string();
    assert!(warnings.contains("changes the scale") && warnings.contains(&earlier), "{warnings}");
    survey.respond(&survey.user(&fresh("user")), 1, &json!({"ease": 4})).await;

    let expected = json!({
        "ease": {"count": 1, "invalid": 0, "counts": {"4": 1}, "score": 4.0},
        &earlier: {"count": 3, "invalid": 0, "counts": {"2": 1, "9": 1, "10": 1}, "score": 7.0, "removed": true},
    });
    assert_eq!(questions(&survey).await, expected);
    assert_eq!(csv_cells(&survey, "/responses", &["ease", &earlier]).await, ["4|", "|10", "|2", "|9"]);

    survey.put_payload(&payload(rating("speed", 5))).await;
    let after = questions(&survey).await;
    assert_eq!([&after["speed"]["count"], &after["ease"]["count"], &after["ease"]["removed"]], [&json!(0), &json!(1), &json!(true)]);
}

#[tokio::test]
async fn new_choice_does_not_inherit_votes() {
    let survey = start_survey().await;
    let payload = |question: Value| json!({"kind": "survey", "questions": [question]});
    let revision = survey.put_payload(&payload(choice(&["work", "school", "c3"]))).await["revision"].take();
    survey.respond(&survey.user(&fresh("user")), 1, &json!({"use": "c3"})).await;
    survey.put_payload(&payload(choice(&["work", "school"]))).await;
    survey.respond(&survey.user(&fresh("user")), 1, &json!({"use": "c3"})).await;
    let removed = json!({"count": 1, "invalid": 1, "counts": {"c3": 1}, "score": null, "removed_choices": ["c3"]});
    assert_eq!(questions(&survey).await["use"], removed);

    let mut reused = choice(&["c3", "work", "school"]);
    reused["choices"][0]["text"] = json!("Research");
    let warnings = survey.put_payload(&payload(reused)).await["warnings"].to_string();
    assert!(warnings.contains("questions[0].choices[0]` reuses the removed ID `c3`"), "{warnings}");
    survey.respond(&survey.user(&fresh("user")), 1, &json!({"use": "c3"})).await;
    assert_eq!(questions(&survey).await["use"]["counts"], json!({"c3": 1, format!("c3@{revision}"): 1}));
}

#[tokio::test]
async fn answer_from_before_an_edit_stays_valid_when_the_user_finishes_after_it() {
    let survey = start_survey().await;
    let payload = |ids: &[&str]| json!({"kind": "survey", "questions": [choice(ids), rating("ease", 5)]});
    survey.put_payload(&payload(&["work", "school", "hobby"])).await;
    let ann = survey.user(&fresh("ann"));
    let started = survey.respond(&ann, 1, &json!({"use": "hobby"})).await;
    wait::until_wall_clock(started["at"].as_u64().expect("a time") + 2).await;
    let revision = survey.put_payload(&payload(&["work", "school"])).await["revision"].take();
    survey.respond(&ann, 2, &json!({"use": "hobby", "ease": 5})).await;

    assert_eq!(survey.responses().await[0]["revision"], revision);
    let questions = questions(&survey).await;
    assert_eq!(
        [&questions["use"]["counts"], &questions["use"]["invalid"], &questions["ease"]["count"]],
        [&json!({"hobby": 1}), &json!(0), &json!(1)]
    );
}

#[tokio::test]
async fn added_question_asks_nobody_again_and_counts_only_its_revisions() {
    let survey = start_survey().await;
    let (ann, bob) = (survey.user(&fresh("ann")), survey.user(&fresh("bob")));
    survey.respond(&ann, 2, &json!({"nps": 9})).await;
    let (mut device, offer) = survey.offer_to(&bob).await;
    device.ack_with_data(&offer, 1, &json!({"nps": 3})).await;

    let mut payload = survey.spec(1)["engagement"]["payload"].take();
    payload["questions"].as_array_mut().unwrap().insert(1, rating("ease", 5));
    let edited = survey.put_payload(&payload).await;
    assert_eq!((&edited["engagement"]["steps"], &edited["warnings"]), (&json!(2), &Value::Null), "{edited}");
    device.close().await;
    assert_eq!(survey.respond(&bob, 2, &json!({"nps": 3, "ease": 4})).await["state"], "completed");
    let offers = ann.hello().connect(common()).await.offers_until_caught_up().await;
    assert!(offers.iter().all(|offer| offer["id"] != survey.id), "{offers:?}");
    let summary = survey.get("/summary").await.ok(200);
    assert_eq!([&summary["groups"][0]["questions"]["ease"]["count"], &summary["progress"]["ease"]["skipped"]], [1, 0]);

    let copy = start_survey().await;
    copy.delete().await.ok(200);
    let mut exported = survey.get("/definition").await.ok(200);
    exported["audience"] = json!("listed");
    assert_eq!(copy.put(&exported).await.ok(201)["engagement"]["steps"], 2);
}

#[tokio::test]
async fn omitted_steps_follow_the_payload_until_the_first_offer() {
    let survey = start_survey().await;
    let payload = |ids: &[&str]| json!({"kind": "survey", "questions": ids.iter().map(|id| rating(id, 5)).collect::<Value>()});
    assert_eq!(survey.put_payload(&payload(&["a", "b", "c"])).await["engagement"]["steps"], 3);
    let (_device, offer) = survey.offer_to(&survey.user(&fresh("ann"))).await;
    assert_eq!(offer["steps"], 3);
    assert_eq!(survey.put_payload(&payload(&["a", "b", "c", "d"])).await["engagement"]["steps"], 3);
}

#[tokio::test]
async fn omitted_steps_are_inherited_after_an_assignment_without_an_offer() {
    // Each attempt assigns its user to the control group with a probability of 100 in 101.
    for _ in 0..10 {
        let survey = start_survey().await;
        let mut spec = survey.spec(1);
        spec["variants"] = json!([{"id": "none", "weight": 100, "control": true}, {"id": "asked", "weight": 1}]);
        survey.put(&spec).await.ok(200);
        let offers = survey.user(&fresh("ann")).hello().connect(common()).await.offers_until_caught_up().await;
        spec["engagement"]["payload"]["questions"].as_array_mut().unwrap().push(rating("ease", 5));
        assert_eq!(survey.put(&spec).await.ok(200)["engagement"]["steps"], 2);
        if offers.iter().all(|offer| offer["id"] != survey.id) {
            return;
        }
    }
    panic!("no user was assigned to the control group");
}

#[tokio::test]
async fn page_column_comes_last_once_a_revision_has_recorded_it() {
    let survey = start_survey().await;
    let payload = |has_page: bool| json!({"kind": "survey", "record_page": has_page, "questions": [rating("ease", 5)]});
    survey.put_payload(&payload(false)).await;
    assert!(!survey.csv("/responses").await.contains("$page"));
    survey.put_payload(&payload(true)).await;
    survey.respond(&survey.user(&fresh("ann")), 1, &json!({"ease": 4, "$page": "/pricing"})).await;
    survey.put_payload(&payload(false)).await;
    for (route, name) in
        [("/responses?columns=flags", "$page"), ("/answers?columns=questions", "$page"), ("/responses?columns=words", "Page")]
    {
        let table = survey.csv(route).await;
        assert_eq!(Vec::from_iter(table.lines().filter_map(|line| line.rsplit(',').next())), [name, "/pricing"], "{route}");
    }
}

#[tokio::test]
async fn question_that_every_branch_skips_is_saved_with_a_warning() {
    let survey = start_survey().await;
    for (min, is_optional, is_reached) in [(3, false, false), (4, false, true), (3, true, true)] {
        let next = json!([{"max": 2, "to": "last"}, {"min": min, "to": "end"}]);
        let questions = json!([{"id": "first", "type": "rating", "title": "A", "optional": is_optional, "next": next},
            {"id": "middle", "type": "text", "title": "B"}, {"id": "last", "type": "text", "title": "C"}]);
        let warnings = survey.put_payload(&json!({"kind": "survey", "questions": questions})).await["warnings"].to_string();
        assert_eq!([0, 1, 2].map(|index| !warnings.contains(&format!("questions[{index}]` is never asked"))), [true, is_reached, true]);
    }
}
