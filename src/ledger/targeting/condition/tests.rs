//! Tests of parsing, evaluating and explaining conditions.

use proptest::prelude::*;
use serde_json::{Value as Json, json};

use super::*;
use crate::ledger::model::LedgerTime;
use crate::ledger::targeting::attributes::Attributes;
use crate::ledger::targeting::tags::Tags;
use crate::seeded::seeded;

/// 2027-01-15T00:00:00Z.
const NOW: LedgerTime = LedgerTime(1_799_971_200_000);

fn mismatch(condition: &Json, attributes: &Json, tags: &[(&str, &str)]) -> Option<String> {
    let attributes = Attributes::from_properties(attributes.as_object().unwrap());
    let tags = Attributes::from_tags(&Tags::new(tags.iter().copied()).unwrap());
    Condition::parse(&condition.to_string()).unwrap().mismatch(&Inputs::new(Some(&tags), Some(&attributes), NOW))
}

/// The cases are not part of this project. They are read from beside it, or from `ENGAGE_CONDITION_CASES`.
#[test]
#[ignore = "slow"]
fn growthbook_cases_pass_if_present() {
    let beside = concat!(env!("CARGO_MANIFEST_DIR"), "/../shared/conditions/cases.json");
    let path = std::env::var("ENGAGE_CONDITION_CASES").unwrap_or_else(|_| beside.to_owned());
    let text = std::fs::read_to_string(&path)
        .unwrap_or_else(|error| panic!("cannot read {path}: {error}; hint: see \"Requirements\" in tests/README.md"));
    let cases: Vec<(String, Json, Json, bool)> = serde_json::from_str(&text).unwrap();
    assert!(!cases.is_empty());
    for (name, condition, attributes, expected) in cases {
        assert_eq!(mismatch(&condition, &attributes, &[]).is_none(), expected, "{name}");
    }
}

#[test]
fn only_responses_ignore_letter_case_beyond_ascii() {
    for (text, search) in [("ÜBERSICHT", "übersicht"), ("Straße", "STRASSE"), ("ΛΑΘΟΣ!", "λάθος"), ("İYİ", "iyi"), ("Медленно", "мед")]
    {
        let condition = Condition::parse(&json!({"why": {"$contains": search}}).to_string()).unwrap();
        let values = || std::iter::once(("why", Value::One(Scalar::Text(text.into()))));
        assert!(condition.matches(&Inputs::of_response(values(), NOW)), "{text}");
        assert!(!condition.matches(&Inputs::of_values(values(), NOW)), "{text}");
    }
}

#[test]
fn operators_test_stored_attributes() {
    let user = json!({"seats": 12, "code": "7", "beta": true, "roles": ["ops", "dev"], "app": "2.10.0", "home": {"city": "Oslo"},
        "joined": "2026-12-01", "seen": "2027-01-14T23:30:00-01:00", "build": "1.0.100000"});
    let matching = json!([
        {}, {"seats": "12"}, {"seats": {"$gt": 5, "$lte": 12.0}}, {"code": 7}, {"code": {"$lt": 10}}, {"code": {"$lt": "10"}},
        {"beta": true}, {"roles": {"$in": ["dev"]}}, {"roles": ["ops", "dev"]}, {"roles": {"$nin": ["hr"]}}, {"home.city": "Oslo"},
        {"app": {"$vgt": "v2.9.9", "$vlt": "3.0.0-rc.1", "$vne": "2.10.0-rc.1"}}, {"build": {"$vgt": "1.0.99999"}},
        {"joined": {"$olderThan": "44d", "$newerThan": "46d"}}, {"seen": {"$newerThan": "1s"}}, {"gone": null}, {"gone": {"$ne": 1}},
        {"gone": {"$not": {"$gt": 1}}}, {"$or": [{"seats": 1}, {"beta": {"$eq": true}}]}, {"$not": {"seats": 1}}, {"$or": []},
        {"seats": {"$in": [20, 19, 18, 17, 16, 15, 14, 13, 12, "a"]}}, {"code": {"$in": [7]}}, {"roles": "dev"}
    ]);
    let failing = json!([
        {"seats": {"$eq": "12"}}, {"code": {"$eq": 7}}, {"seats": {"$gt": 12}}, {"roles": "hr"}, {"beta": false}, {"beta": {"$gt": 0}},
        {"gone": {"$lt": 1}}, {"gone": {"$vlt": "1.0.0"}}, {"gone": {"$newerThan": "1d"}}, {"gone": 0}, {"app": {"$olderThan": "1s"}},
        {"seats": {"$exists": false}}, {"$and": [{"seats": 12}, {"code": 8}]}, {"$not": {}}
    ]);
    for (conditions, expected) in [(matching, true), (failing, false)] {
        for condition in conditions.as_array().unwrap() {
            assert_eq!(mismatch(condition, &user, &[]).is_none(), expected, "{condition}");
        }
    }
}

#[test]
fn tags_override_attributes_and_have_no_type() {
    let tags = [("seats", "10"), ("beta", "false"), ("role", "a"), ("role", "b")];
    let condition = json!({"seats": {"$eq": 10, "$in": ["10"], "$gt": "9"}, "beta": false, "role": {"$in": ["b"]}, "plan": "pro"});
    assert_eq!(mismatch(&condition, &json!({"seats": 1, "beta": true, "plan": "pro"}), &tags), None);
}

#[test]
fn mismatch_names_the_attribute_and_the_requirement() {
    let user = json!({"seats": 3, "plan": "free", "joined": "soon"});
    let cases = [
        (json!({"plan": "free", "seats": {"$gt": 5}}), "seats is 3; the campaign requires more than 5"),
        (json!({"plan": {"$nin": ["free", "a"]}}), r#"plan is "free"; the campaign requires anything but one of ["a","free"]"#),
        (json!({"plan": {"$startsWith": "pro"}}), r#"plan is "free"; the campaign requires text that starts with "pro""#),
        (
            json!({"joined": {"$olderThan": "30d"}}),
            r#"joined is "soon", which is not an RFC 3339 date; the campaign requires a date more than 30d ago"#,
        ),
        (
            json!({"$or": [{"app": {"$vgte": "2.0.0"}}, {"seats": null}]}),
            "app is not set; the campaign requires at least version 2.0.0. Alternatively, seats is 3; the campaign requires that it is not set",
        ),
    ];
    for (condition, expected) in cases {
        assert_eq!(mismatch(&condition, &user, &[]).unwrap(), expected);
    }
}

#[test]
fn errors_name_the_field() {
    let nested = |levels| (1..levels).fold(json!({"a": 1}), |inner, _| json!({"$not": inner}));
    let wide = |count| Json::Object((0..count).map(|index| (format!("a{index}"), json!({"$gt": 1}))).collect());
    assert!(Condition::parse(&nested(8).to_string()).is_ok() && Condition::parse(&wide(100).to_string()).is_ok());
    let cases = [
        (json!({"a": {"$regex": "x"}}), ".a.$regex"),
        (json!({"$nor": []}), ".$nor"),
        (json!({"$or": [{}, {"a": {"$in": "x"}}]}), ".$or[1].a.$in"),
        (json!({"a": {"$gt": true}}), ".a.$gt"),
        (json!({"a": {"$vgt": 2}}), ".a.$vgt"),
        (json!({"a": {"$olderThan": "2026-01-01"}}), ".a.$olderThan"),
        (json!({"a": {"$gte": "2027-02-30T00:00:00Z"}}), ".a.$gte"),
        (json!({"a": {"b": 1}}), ".a.b"),
        (json!({"a": {}}), ".a"),
        (json!([]), ""),
        (wide(101), ""),
        (nested(9), &".$not".repeat(8)),
    ];
    for (condition, path) in cases {
        assert_eq!(Condition::parse(&condition.to_string()).unwrap_err().path, path, "{condition}");
    }
}

#[test]
fn invalid_dates_are_rejected() {
    for text in ["", "2026-02-29", "2026-13-01", "15.01.2027", "2027-1-15T", "2027-01-15T24:00:00Z", "2027-01-15T10:00:00Zä", "2027-01-1ä"]
    {
        assert_eq!(formats::date_ms(text), None, "{text}");
    }
    assert_eq!(formats::date_ms("2027-01-15 02:00:00.000123+0200"), Some(NOW.0.cast_signed()));
}

proptest! {
    #![proptest_config(seeded())]

    #[test]
    fn dates_match_a_calendar_library(ms in -60_000_000_000_000..250_000_000_000_000_i64, offset_minutes in -720..840_i32) {
        let offset = jiff::tz::Offset::from_seconds(offset_minutes * 60).unwrap();
        let text = jiff::Timestamp::from_millisecond(ms).unwrap().display_with_offset(offset).to_string();
        prop_assert_eq!(formats::date_ms(&text), Some(ms), "{}", text);
    }
}
