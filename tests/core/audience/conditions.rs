//! Conditions compare by meaning from rule version 8, and by spelling before. Rule version 9 adds short forms.

use engage::ledger::Command;
use engage::ledger::campaign::CampaignSpec;
use engage::ledger::campaign::options::CampaignOptions;
use engage::ledger::model::command::Attach;
use engage::ledger::model::limits::Settings;
use engage::ledger::model::time::LedgerTime;
use engage::ledger::model::version::Version;
use engage::ledger::reads::explain::Cause;
use engage::ledger::targeting::attributes::Attributes;
use engage::ledger::targeting::condition::{Condition, Inputs};
use engage::ledger::targeting::device::DeviceContext;
use engage::ledger::targeting::trigger::Trigger;
use proptest::prelude::*;
use serde_json::{Value, json};

use crate::audience::targeting::{explain, matching, patch, trigger};
use crate::campaign::campaigns::{nps, put};
use crate::harness::*;
use crate::seeded::seeded;

/// 2027-01-15T00:00:00Z.
const NOW_S: i64 = 1_799_971_200;
const NOW: LedgerTime = LedgerTime(NOW_S.cast_unsigned() * 1_000);

fn parse(condition: &Value) -> Condition {
    Condition::parse(&condition.to_string()).unwrap()
}

fn inputs(value: &Value) -> Inputs {
    Inputs::new(None, Some(&Attributes::from_properties(json!({"a": value}).as_object().unwrap())), NOW)
}

fn passes(value: &Value, test: &Value) -> bool {
    parse(&json!({"a": test})).matches(&inputs(value))
}

/// Like `passes`, but as the audience of a campaign in a ledger with this rule version.
fn is_selected(version: Version, value: &Value, test: &Value) -> bool {
    let mut harness = Harness::with_version(version, Settings::default());
    harness.now = NOW.0;
    patch(&mut harness, &json!({"a": value}));
    put(&mut harness, matching(&json!({"a": test})));
    let is_explained = explain(&harness).0 != Cause::Audience;
    assert_eq!(harness.attach("phone").len() == 2, is_explained, "{test} on {value}");
    is_explained
}

#[test]
fn results_depend_on_the_rule_version() {
    // The value, the test, and the results under rule versions 7 and 8.
    let cases = json!([
        [3, {"$in": ["3"]}, false, true], ["3", {"$nin": [3]}, true, false], [3, "3.0", false, true], ["007", 7, true, true],
        ["007", "7", false, false], ["1.10", {"$in": ["1.1"]}, false, false], ["3", {"$eq": 3}, false, false], [3, {"$ne": "3"}, true, true],
        ["False", true, true, false], ["False", false, false, true], ["no", true, true, false], ["", false, true, false],
        ["TRUE", "true", false, true], ["true", {"$in": [true]}, false, true], ["true", {"$eq": true}, false, false],
        [["admin", "billing"], "admin", false, true], [["3", "4"], 4, false, true], [[], "admin", false, false],
        [["1", "b"], [1, "b"], false, true], [["b", "a"], ["a", "b"], false, false], [["a"], {"$eq": "a"}, false, false],
        ["7", {"$gt": "10"}, true, false], ["many", {"$gt": "10"}, true, false], ["b", {"$gt": "a"}, true, true], [[7], {"$gt": 1}, false, false],
        ["2.0", {"$gt": "1.9.0"}, true, true], ["2026-05-01", {"$gte": "2026-03"}, true, true], ["never", {"$gt": "2026-01-01"}, true, false],
        ["2026-01-01T01:00:00+02:00", {"$lt": "2026-01-01T00:00:00Z"}, false, true], [NOW_S, {"$gt": "2027-01-14"}, false, true],
        ["2027-01-15", {"$gte": NOW_S}, false, true], ["2027-01-15 00:00 UTC", "2027-01-15T01:00:00+01:00", false, true],
        [NOW_S - 90_000, {"$olderThan": "1d"}, false, true], ["2026-01-01 10:00+00", {"$olderThan": "1d"}, false, true],
        [99_999_999_999_i64, {"$olderThan": "1d"}, false, false], [100_000_000_000_i64, {"$olderThan": "1d"}, false, true],
        [1e300, {"$newerThan": "1d"}, false, false], ["2026-01-01 25:00", {"$olderThan": "1d"}, false, false],
        ["2.0", {"$veq": "2.0.0"}, false, true], ["1.2.3.4", {"$vgt": "1.2.3"}, false, true], ["v2.0-beta", {"$vlt": "2.0"}, false, true],
        ["2.0-1", {"$vlt": "2.0"}, false, true], ["2.0rc1", {"$vlt": "2"}, false, true], ["1.2.3.4-rc", {"$vgt": "1.2.3"}, false, true],
        ["unknown", {"$vgte": "2.0.0"}, true, false], ["release-10", {"$vgt": "release-9"}, true, true], [17, {"$veq": "17.0"}, false, true]
    ]);
    for (value, test, seventh, eighth) in serde_json::from_value::<Vec<(Value, Value, bool, bool)>>(cases).unwrap() {
        let results = [Version::SEVENTH, Version::EIGHTH].map(|version| is_selected(version, &value, &test));
        assert_eq!((results, passes(&value, &test)), ([seventh, eighth], eighth), "{test} on {value}");
    }
}

#[test]
fn short_forms_depend_on_the_rule_version() {
    // The value, the test, and the results under rule versions 7, 8 and 9.
    let cases = json!([
        [1, true, [true, false, true]], [0, false, [true, false, true]], ["1", true, [true, false, true]], [0, true, [false, false, false]],
        [2, true, [true, false, false]], [true, 1, [false, false, false]], [1, {"$eq": true}, [false, false, false]],
        [1, {"$in": [true]}, [false, false, false]], ["2019-05-20", {"$lt": "2026"}, [true, false, true]],
        ["2019-05-20", {"$gte": "2026"}, [false, true, false]], ["2026-03", {"$gt": "2026-02-28"}, [true, false, true]],
        ["2026", {"$gt": "2025-12-31"}, [true, false, true]], ["2026-03-01T00:30:00+01:00", {"$lt": "2026-03"}, [false, false, true]],
        ["2019-05-20", {"$gt": 2026}, [false, true, true]], ["999", {"$lt": "2026"}, [false, true, true]]
    ]);
    for (value, test, expected) in serde_json::from_value::<Vec<(Value, Value, [bool; 3])>>(cases).unwrap() {
        let results = [Version::SEVENTH, Version::EIGHTH, Version::NINTH].map(|version| is_selected(version, &value, &test));
        assert_eq!(results, expected, "{test} on {value}");
    }
}

#[test]
fn upgrade_applies_short_forms_to_devices_and_connected_users() {
    let mut harness = Harness::with_version(Version::EIGHTH, Settings::default());
    let mut spec = nps();
    spec.engagement.show_on = Some(parse(&json!({"beta": true})));
    put(&mut harness, spec);
    let context = DeviceContext::from_json(json!({"beta": 1}).as_object().unwrap());
    assert_eq!(harness.attach_with(Attach { context, ..harness.hello("phone") }).1.len(), 1, "there is no offer");
    assert!(harness.advance(1_000).is_empty());
    harness.apply(Command::Upgrade { settings: Settings { version: Version::NINTH, ..Settings::default() } });
    assert_eq!(harness.advance(1_000).len(), 1, "the sweep makes the offer");
}

#[test]
fn text_operators_ignore_ascii_case() {
    let cases = json!([
        ["Ann@Acme.com", {"$endsWith": "@ACME.com", "$startsWith": "ann", "$contains": "@acme"}, true],
        ["ann@acme.com.evil", {"$endsWith": "@acme.com"}, false], ["joanna", {"$startsWith": "ann"}, false], ["Émile", {"$contains": "é"}, false],
        [["ops", "Billing"], {"$startsWith": "bill"}, true], [12_345, {"$startsWith": "12"}, true], [null, {"$not": {"$contains": "a"}}, true]
    ]);
    for (value, test, expected) in serde_json::from_value::<Vec<(Value, Value, bool)>>(cases).unwrap() {
        assert_eq!(is_selected(Version::NEWEST, &value, &test), expected, "{test} on {value}");
    }
    assert_eq!(Condition::parse(r#"{"a":{"$contains":5}}"#).unwrap_err().path, ".a.$contains");
}

#[test]
fn text_operators_need_rule_version_8() {
    let condition = json!({"$or": [{"email": {"$not": {"$endsWith": "@acme.com"}}}]});
    let trigger = Some(Trigger { condition: Some(parse(&condition)), ..trigger(1, 0) });
    for spec in [matching(&condition), CampaignSpec { options: CampaignOptions { trigger, ..CampaignOptions::default() }, ..nps() }] {
        assert_eq!(spec.version(), Version::EIGHTH);
    }
}

#[test]
fn warnings_name_the_suspicious_part() {
    let paths = |condition: Value| parse(&condition).warnings().into_iter().map(|warning| warning.path).collect::<Vec<_>>();
    assert!(paths(json!({"Account Type": "a b", "n": {"$gt": 1.5, "$lt": "100"}, "at": {"$gt": "2026-01-01T10:00:00.5Z"}})).is_empty());
    assert!(paths(json!({"app": {"$vgt": "1.9.0"}, "name": {"$gte": "victor"}})).is_empty());
    assert_eq!(paths(json!({"plan ": "pro"})), [".plan "]);
    assert_eq!(paths(json!({"$or": [{}, {"plan": {"$nin": ["a", "pro\u{a0}", " b"]}}]})), [".$or[1].plan.$nin"]);
    assert_eq!(paths(json!({"$not": {"app": {"$not": {"$lte": "v2"}}}})), [".$not.app.$not.$lte"]);
    assert_eq!(paths(json!({"email": {"$contains": ""}})), [".email.$contains"]);
    assert!(parse(&json!({"app": {"$gte": "1.9"}})).warnings()[0].must.contains("use $vgte"));
}

fn time_spellings(seconds: i64, offset_hours: i8) -> Vec<Value> {
    let at = jiff::Timestamp::from_second(seconds).unwrap();
    let local = jiff::Timestamp::from_second(seconds + i64::from(offset_hours) * 3_600).unwrap();
    let utc = ["%FT%TZ", "%F %T", "%FT%R", "%F %T.000 UTC", "%F %R+00"].map(|format| at.strftime(format).to_string());
    let zoned = [("%FT%T", ":00"), ("%F %R", "00"), ("%F %T ", "00"), ("%F %T", "")];
    let zoned = zoned.map(|(format, minutes)| format!("{}{offset_hours:+03}{minutes}", local.strftime(format)));
    utc.into_iter().chain(zoned).map(Value::from).collect()
}

/// Checks the orderings for every pair of spellings. `prefix` is `$` or `$v`.
fn assert_ordered(values: &[Value], operands: &[Value], prefix: &str, order: std::cmp::Ordering) {
    for (name, expected) in [("lt", order.is_lt()), ("lte", order.is_le()), ("gte", order.is_ge()), ("gt", order.is_gt())] {
        assert_all(values, operands, |operand| json!({format!("{prefix}{name}"): operand}), expected);
    }
}

/// Checks plain equality, `$in` and `$nin` for every pair of spellings, also inside a list value.
fn assert_equality(values: &[Value], operands: &[Value], is_equal: bool) {
    let values: Vec<Value> = values.iter().flat_map(|value| [value.clone(), json!(["other", value])]).collect();
    assert_all(&values, operands, Value::clone, is_equal);
    assert_all(&values, operands, |operand| json!({"$in": [operand, "x"]}), is_equal);
    assert_all(&values, operands, |operand| json!({"$nin": ["a", "b", "c", "d", "e", 0.125, "0.375", "1900-01-01", operand]}), !is_equal);
}

fn assert_all(values: &[Value], operands: &[Value], test: impl Fn(&Value) -> Value, expected: bool) {
    let values: Vec<(&Value, Inputs)> = values.iter().map(|value| (value, inputs(value))).collect();
    for test in operands.iter().map(test) {
        let condition = parse(&json!({"a": test}));
        values.iter().for_each(|(value, inputs)| assert_eq!(condition.matches(inputs), expected, "{test} on {value}"));
    }
}

proptest! {
    #![proptest_config(seeded())]

    #[test]
    fn number_spellings_agree(hundredths in -2_000..2_000_i32, difference in prop::sample::select(vec![-900, -1, 0, 0, 1, 900])) {
        let spellings = |hundredths: i32| {
            let number = f64::from(hundredths) / 100.0;
            [json!(number), json!(number.to_string()), json!(format!("{number:.3}")), json!(format!("{hundredths}e-2"))]
        };
        let (values, operands) = (spellings(hundredths + difference), spellings(hundredths));
        assert_ordered(&values, &operands, "$", difference.cmp(&0));
        // Two strings are equal only if they are the same text.
        assert_equality(&values, &operands[..1], difference == 0);
        assert_equality(&values[..1], &operands, difference == 0);
        assert_equality(&values[..2], &operands[..2], difference == 0);
        assert_all(&values[..2], &operands[1..2], |operand| json!({"$contains": operand}), passes(&values[1], &json!({"$contains": operands[1]})));
    }

    #[test]
    fn boolean_spellings_agree(value: bool, operand: bool, upper_case: [bool; 5]) {
        let spellings = |value: bool| {
            let text = value.to_string();
            let mixed: String = text.chars().zip(upper_case).map(|(c, is_upper)| if is_upper { c.to_ascii_uppercase() } else { c }).collect();
            [json!(value), json!(text), json!(mixed)]
        };
        assert_equality(&spellings(value), &spellings(operand), value == operand);
    }

    #[test]
    #[ignore = "slow"]
    fn time_spellings_agree(age_minutes in -100..3_000_i64, difference in -1..=1_i64, offsets in (-12..=14_i8, -12..=14_i8)) {
        let seconds = NOW_S - age_minutes * 60;
        let with_numbers = |seconds: i64, offset| {
            [time_spellings(seconds, offset), vec![json!(seconds), json!(seconds * 1_000), json!(seconds.to_string())]].concat()
        };
        let (values, operand_s) = (with_numbers(seconds, offsets.0), seconds - difference * 60);
        assert_ordered(&values, &time_spellings(operand_s, offsets.1), "$", difference.cmp(&0));
        assert_ordered(&time_spellings(seconds, offsets.0), &with_numbers(operand_s, offsets.1), "$", difference.cmp(&0));
        assert_equality(&values, &time_spellings(operand_s, offsets.1), difference == 0);
        assert_all(&values, &[json!("1d")], |span| json!({"$olderThan": span}), age_minutes > 24 * 60);
        assert_all(&values, &[json!("1d")], |span| json!({"$newerThan": span}), age_minutes < 24 * 60);
    }

    #[test]
    fn version_spellings_agree(versions in prop::array::uniform2((prop::array::uniform4(prop::sample::select(vec![0, 0, 0, 9, 10])), any::<bool>()))) {
        let spellings = |(parts, is_release): ([u8; 4], bool)| {
            let suffix = if is_release { "" } else { "-rc.1" };
            let shortest = parts.iter().rposition(|part| *part > 0).map_or(1, |last| last + 1);
            let texts = (shortest..=4).map(|count| parts[..count].iter().map(u8::to_string).collect::<Vec<_>>().join("."));
            texts.flat_map(|text| [json!(format!("{text}{suffix}")), json!(format!("v{text}{suffix}+345"))]).collect::<Vec<_>>()
        };
        let ([values, operands], order) = (versions.map(spellings), versions[0].cmp(&versions[1]));
        assert_ordered(&values, &operands, "$v", order);
        assert_all(&values, &operands, |operand| json!({"$veq": operand}), order.is_eq());
        assert_all(&values, &values, |operand| json!({"$vne": operand}), false);
    }
}
