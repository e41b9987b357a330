//! Exports as Excel workbooks.

use reqwest::Method;
use serde_json::{Value, json};

use super::responses::start_survey;
use crate::nodes::common;
use crate::support::api::Api;
use crate::support::fresh;
use crate::support::survey::Survey;
use crate::workbook::{self, MEDIA_TYPE};

fn request(survey: &Survey, suffix: &str) -> reqwest::RequestBuilder {
    let request = Api::admin(common()).request(Method::GET, &format!("/v1/campaigns/{}{suffix}", survey.id));
    request.header("accept", MEDIA_TYPE)
}

async fn download(survey: &Survey, suffix: &str) -> Vec<Vec<Value>> {
    let response = request(survey, suffix).header("accept-encoding", "gzip").send().await.unwrap().error_for_status().unwrap();
    assert_eq!(response.headers()["content-type"], MEDIA_TYPE);
    assert!(!response.headers().contains_key("content-encoding"));
    workbook::rows(&response.bytes().await.unwrap())
}

#[tokio::test]
async fn cells_have_the_type_of_their_answer() {
    let survey = start_survey().await;
    let choices = json!([{"id": "a", "text": "Price, speed"}, {"id": "b", "text": "11-50"}, {"id": "c", "text": "7"}]);
    let questions = json!([
        {"id": "heading", "type": "info", "title": "Rate us"},
        {"id": "nps", "type": "rating", "score": "nps", "title": "=Score", "same_page": true},
        {"id": "many", "type": "some", "title": "Many", "choices": choices},
        {"id": "one", "type": "one", "title": "One", "choices": choices},
        {"id": "phone", "type": "text", "input": "tel", "title": "Phone"},
        {"id": "hours", "type": "text", "input": "number", "title": "Hours"},
        {"id": "zip", "type": "text", "input": "number", "title": "Zip"},
        {"id": "why", "type": "text", "title": "Status"},
    ]);
    survey.put_payload(&json!({"kind": "survey", "questions": questions})).await;
    let data = json!({"nps": 0, "many": ["a", "b"], "one": "c", "phone": "1715550123", "hours": "-3.5", "zip": "00123", "why": "=1+1"});
    let user = survey.user("108234567890123456789").with("email", json!("ann@example.com")).with("plan", json!("007"));
    let at = survey.respond(&user, 1, &data).await["at"].as_u64().unwrap();

    let rows = download(&survey, "/responses").await;
    let [headings, row] = &rows[..] else { panic!("expected one response: {rows:?}") };
    let titles = ["=Score", "Many", "One", "Phone", "Hours", "Zip", "Status (question 8)", "Language", "Status", "plan", "survey"];
    assert_eq!(*headings, [&["User", "Time (UTC)"][..], &titles].concat());
    assert_eq!(row[0], user.id);
    let cells = json!([0, "Price, speed\n11-50", "7", "1715550123", -3.5, "00123", "=1+1", null, "in progress", "007", survey.id]);
    assert_eq!(json!(row[2..]), cells);
    let days_since_1970 = row[1].as_f64().expect("a date is a number") - 25_569.0;
    assert_eq!((days_since_1970 * 86_400.0).round() as u64, at / 1_000);

    assert_eq!(download(&survey, "/responses?limit=5&columns=words").await, rows);
    assert_eq!(download(&survey, "/responses?to=1").await.len(), 1);
    assert!(download(&survey, "/responses?include=email").await[1].contains(&json!("ann@example.com")));
    let rejected = Api::admin(common()).send(request(&survey, "/responses?columns=flags")).await;
    assert_eq!(rejected.problem(400, "bad_request")["field"], "columns");
}

#[tokio::test]
async fn tour_has_a_column_for_each_recorded_stop() {
    let tour = start_survey().await;
    tour.put_payload(&json!({"kind": "tour", "record_stops": true, "stops": [{"title": "A"}, {"title": "B"}]})).await;
    tour.respond(&tour.user(&fresh("user")), 2, &json!({"$stops": [{"seen": 1}, "missing"]})).await;

    let rows = download(&tour, "/responses").await;
    assert!(json!(rows[0]).to_string().contains(r#""1. A","2. B","Status""#), "{rows:?}");
    assert!(json!(rows[1]).to_string().contains(r#"null,"Target missing","completed""#), "{rows:?}");
    let rows = download(&tour, "/answers").await;
    assert!(rows[0].ends_with(&[json!("Finished steps"), json!("Last finished stop")]), "{rows:?}");
    assert!(rows[1].ends_with(&[json!("completed"), json!(2), json!("B")]), "{rows:?}");
}

#[tokio::test]
async fn assignments_have_flags_and_times() {
    let survey = start_survey().await;
    let mut spec = survey.spec(1);
    spec["goal"] = json!({"event": "upgrade"});
    survey.put(&spec).await.ok(200);
    let user = fresh("007");
    survey.respond(&survey.user(&user), 2, &json!({"nps": 9})).await;
    let rows = download(&survey, "/assignments").await;
    assert_eq!(rows[0], ["User", "Variant", "Assigned (UTC)", "Shown", "Converted", "Converted (UTC)"]);
    assert!(rows[1][2].is_number());
    assert_eq!(json!([rows[1][..2], rows[1][3..]]), json!([[user, "all"], [true, false]]));
}
