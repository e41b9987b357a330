//! Runs the cases in `tests/inputs/finish-dates.json`, and checks which rows count as finished.

use std::collections::HashMap;

use serde_json::{Value, json};

use super::DateOrder;
use super::past_time::past_time;
use crate::lists::tests::{question, read_for};
use crate::lists::{List, ListError, Purpose, Topic};
use crate::util::clock::rfc3339;

/// The `now` of the cases.
const NOW_MS: u64 = 1_799_623_800_000;

fn cases(name: &str) -> Vec<Value> {
    let all: Value = serde_json::from_str(include_str!("../../../tests/inputs/finish-dates.json")).unwrap();
    assert_eq!(all["now"], rfc3339(NOW_MS));
    all[name].as_array().unwrap().clone()
}

fn read(text: &str, given: &[(Topic, &str)]) -> Result<List, ListError> {
    read_for(Purpose::Finished { now_ms: NOW_MS }, text, given)
}

#[test]
fn cells_match_the_cases() {
    for case in cases("cells") {
        let cell = case[0].as_str().unwrap();
        let result = match DateOrder::detect(&[cell]) {
            Ok(order) => past_time(cell, order, NOW_MS).map_or_else(|_| "error".to_owned(), rfc3339),
            Err(_) => "ambiguous".to_owned(),
        };
        assert_eq!(case[1], result, "{cell}");
    }
}

#[test]
fn lists_match_the_cases() {
    for case in cases("lists") {
        let given = [(Topic::DateColumn, case["column"].as_str()), (Topic::DateOrder, case["order"].as_str())];
        let given: Vec<(Topic, &str)> = given.into_iter().filter_map(|(topic, answer)| Some((topic, answer?))).collect();
        let result = match read(case["text"].as_str().unwrap(), &given) {
            Ok(list) if list.users().any(|user| user.at.is_none()) => json!("no dates"),
            Ok(list) => {
                assert_eq!(list.rejected.len() as u64, case["rejected"].as_u64().unwrap_or(0), "{case}");
                json!(list.users().map(|user| (user.id, rfc3339(user.at.unwrap())[..10].to_owned())).collect::<HashMap<_, _>>())
            }
            Err(ListError::Unclear(question)) if question.topic == Topic::DateOrder => json!("ask order"),
            Err(ListError::Unclear(question)) if question.topic == Topic::DateColumn => json!("ask column"),
            Err(ListError::Invalid(_)) => json!("error"),
            Err(error) => panic!("{case}: {error:?}"),
        };
        assert_eq!(result, case["expect"], "{case}");
    }
}

#[test]
fn zones_match_the_cases() {
    let noon = past_time("2026-07-01 12:00", DateOrder::DayFirst, NOW_MS).unwrap();
    for case in cases("zones") {
        for name in case[1].as_str().unwrap().split(' ') {
            let local = past_time(&format!("2026-07-01 12:00 {name}"), DateOrder::DayFirst, NOW_MS).unwrap();
            assert_eq!(case[0], (noon.cast_signed() - local.cast_signed()) / 60_000, "{name}");
        }
    }
}

#[test]
fn column_that_may_be_a_status_raises_a_question() {
    for (text, column) in [
        ("user_id,tour_completed\nu1,true\nu2,false", "tour_completed"),
        ("user_id,tourCompleted\nu1,FALSE\nu2,FALSE", "tourCompleted"),
        ("user_id,done\nu1,x\nu2,", "done"),
        ("user_id;Ukończono\nu1;PRAWDA\nu2;FAŁSZ", "Ukończono"),
        ("user_id;voltooid\nu1;ja\nu2;nee", "voltooid"),
        ("user_id,pct\nu1,100%\nu2,40%", "pct"),
        ("user_id,completed\nu1,\\N\nu2,\\N", "completed"),
        ("user_id,partial,submitted_at\nu1,true,2026-01-01\nu2,false,2026-01-01", "partial"),
        ("user_id,is_incomplete\nu1,true\nu2,true", "is_incomplete"),
        ("user_id,onboarded\nu1,1\nu2,0", "onboarded"),
        ("user_id,is_admin,Status\nu1,true,a\nu2,false,b", "Status"),
        ("user_id,type\nu1,flow_completed\nu2,step_completed", "type"),
        ("user_id,kind\nu1,Not finished", "kind"),
        ("user_id,event\nu1,flow_started\nu2,flow_started", "event"),
        ("user_id,Flow name,event\nu1,Welcome,completed\nu2,Billing,completed", "Flow name"),
        ("Visitor ID,Email,status,completed_at\nu1,a@x.example,completed,2026-12-03\nu2,b@x.example,started,", "status"),
    ] {
        assert_eq!(question(read(text, &[])).column.as_deref(), Some(column), "{text}");
    }
}

#[test]
fn other_columns_stop_no_import() {
    for text in [
        "user_id,name,plan,state,seats\nu1,Ann,pro,CA,3\nu2,Bob,free,NY,12",
        "user_id,completed_at,is_admin\nu1,2026-12-03,true\nu2,2026-12-04,false",
        "user_id,completed,is_admin\nu1,TRUE,true\nu2,true,false",
        "user_id,status\nu1,completed\nu2,Dismissed",
        "user_id,event,event_id,flow\nu1,flow_completed,e1,Welcome\nu2,flow_completed,e2,Welcome",
        "user_id,discount,country\nu1,10%,NO\nu2,40%,NO",
        "user_id,time_to_complete,completed_at\nu1,31,2026-12-03\nu2,45,2026-12-04",
        "user_id,completion\nu1,yes\nu2,yes",
        "user_id,partial\nu1,false\nu2,",
        "user_id,is_admin,note\nu1,false,\nu2,false,",
        "user_id,comment,email\nu1,We only started to use it last week,start@x.example\nu2,Fine,done@x.example",
    ] {
        assert_eq!(read(text, &[]).map(|list| list.ids()).unwrap_or_else(|error| panic!("{text}: {error:?}")), ["u1", "u2"]);
    }
}

#[test]
fn chosen_values_select_the_rows_and_their_dates() {
    let text = "user_id,event,date\nu1,completed,2026-01-01\nu1,started,2026-12-03\nu2,started,2026-12-03\nu3,Dismissed,2026-01-02";
    let values: Vec<String> = question(read(text, &[])).choices.into_iter().map(|choice| choice.value).collect();
    assert_eq!(values, ["event=started", "event=Dismissed", "event=completed", "event=*"]);
    let list = read(text, &[(Topic::Where, "event=completed"), (Topic::Where, "2 = dismissed")]).unwrap();
    let users: Vec<(&str, String)> = list.users().map(|user| (user.id, rfc3339(user.at.unwrap()))).collect();
    assert_eq!(json!(users), json!([["u1", "2026-01-01T00:00:00Z"], ["u3", "2026-01-02T00:00:00Z"]]));
    assert_eq!(read(text, &[(Topic::Where, "event=*")]).unwrap().ids(), ["u1", "u2", "u3"]);
    for filter in ["event=complete", "status=completed", "completed"] {
        let filters = [(Topic::Where, "event=dismissed"), (Topic::Where, filter)];
        assert!(matches!(read(text, &filters), Err(ListError::Invalid(_))), "{filter}");
    }
}

#[test]
fn user_has_the_row_with_the_latest_date() {
    let list = read("user_id,date\nu1,2026-01-01\nu1,2026-06-01\nu1,2026-03-01", &[]).unwrap();
    assert_eq!(list.users().flat_map(|user| user.cells()).collect::<Vec<_>>(), ["u1", "2026-06-01"]);
}

#[test]
fn date_column_without_any_date_marks_no_user() {
    for value in ["", "NULL", "\\N", "-", "never"] {
        let list = read(&format!("user_id,completed_at\nu1,{value}\nu2,{value}"), &[]).unwrap();
        assert_eq!((list.ids().len(), list.rejected.len()), (0, 2), "{value}");
    }
}

#[test]
fn disproved_date_order_stops_the_import() {
    let with_points = "user_id,completed_at\nu1,12.25.2026\nu2,03.04.2026";
    assert_eq!(question(read(with_points, &[])).topic, Topic::DateOrder);
    for text in [with_points, &with_points.replace('.', "/")] {
        assert!(matches!(read(text, &[(Topic::DateOrder, "day-first")]), Err(ListError::Invalid(_))), "{text}");
        let list = read(text, &[(Topic::DateOrder, "month-first")]).unwrap();
        assert_eq!(list.users().last().unwrap().at.map(rfc3339).as_deref(), Some("2026-03-04T00:00:00Z"));
    }
    // Another date proves the usual order, so this one is a typing error.
    let list = read(&format!("{with_points}\nu3,24.12.2026"), &[]).unwrap();
    assert_eq!((list.ids().len(), list.rejected.len()), (2, 1));
}

#[test]
fn very_wide_row_adds_a_limited_number_of_columns() {
    let list = read(&format!("user_id,date\nu1,2026-12-03\nu2,2026-12-03{}", ",z".repeat(5_000)), &[]).unwrap();
    assert_eq!((list.table.other_columns().len(), list.ids().len()), (999, 2));
}
