//! Runs `tests/inputs/cases.json`, and checks the notes and the spellings that scripts rely on.

use serde_json::{Value, json};

use super::*;

/// Checks `parse` against the `field` of every case in a section of the shared table.
fn check(section: &str, field: &str, parse: impl Fn(&str) -> Result<Value, InputError>) {
    let table: Value = serde_json::from_str(include_str!("../../../tests/inputs/cases.json")).unwrap();
    for case in table[section].as_array().unwrap() {
        let result = parse(case["text"].as_str().unwrap()).unwrap_or_else(|error| match error {
            InputError::Ambiguous(_) => json!("ambiguous"),
            InputError::Invalid(_) => json!("error"),
        });
        // The table's `5` and a parsed `5.0` are different JSON values.
        let expected = case[field].as_f64().map_or_else(|| case[field].clone(), Value::from);
        assert_eq!(result.as_f64().map_or_else(|| result.clone(), Value::from), expected, "{case}");
    }
}

/// The `now` of the shared table: 2027-01-10T23:30:00Z.
const NOW_MS: u64 = 1_799_623_800_000;

fn start(text: &str) -> Reading<u64> {
    time::read(text, DateAs::StartOfDay, NOW_MS).unwrap()
}

#[test]
fn numbers_match_the_shared_cases() {
    check("numbers", "whole", |text| Ok(json!(i64::try_from(number::whole(text)?).unwrap())));
    check("numbers", "decimal", |text| Ok(json!(Decimal::parse(text)?.to_f64())));
}

#[test]
fn durations_match_the_shared_cases() {
    check("durations", "expect", |text| Ok(json!(read_span(text)?.value.ms())));
}

#[test]
fn times_match_the_shared_cases() {
    check("times", "expect", |text| {
        let at = crate::util::clock::utc(time::read(text, DateAs::StartOfDay, NOW_MS)?.value);
        Ok(json!(format!("{at:.3}Z").replace(".000Z", "Z")))
    });
}

#[test]
fn canonical_values_have_no_note() {
    assert_eq!([start("1700000000000").note, start("2023-11-14T22:13:20Z").note], [None, None]);
    assert_eq!([read_window("24h").unwrap().note, read_window("forever").unwrap().note], [None, None]);
    assert_eq!([read_span("1m").unwrap().note, read_rate("0.5").unwrap().note], [None, None]);
}

#[test]
fn notes_show_the_meaning() {
    assert_eq!(start("15.1.2027 10:00 europe/berlin").note.unwrap(), "2027-01-15T09:00:00Z (Fri 15 Jan 2027 10:00 Europe/Berlin)");
    assert!(start("2027-01-15 10:00").note.unwrap().contains("no time zone was given"));
    assert!(start("1700000000").note.unwrap().starts_with("1970-01-20"));
    assert_eq!(read_window("3 months").unwrap().note.unwrap(), "90d");
    assert_eq!(read_window("3m").unwrap().note.unwrap(), "3 minutes; hint: for months, write 3mo");
}

#[test]
fn released_spellings_keep_their_meaning() {
    for (text, ms) in [
        ("2023-11-14 22:13:20", 1_700_000_000_000),
        ("2023-11-14T22:13:20.123456789Z", 1_700_000_000_123),
        ("2016-12-31T23:59:60Z", 1_483_228_799_000),
        ("9999-12-31T23:59:59+00:00", 253_402_300_799_000),
    ] {
        assert_eq!(start(text).value, ms, "{text}");
    }
    assert_eq!(start("20270115").value, 20_270_115);
    assert_eq!(read_period("1m").unwrap().value, "1m");
    assert_eq!(read_rate("1.500").unwrap().note.unwrap(), "1.5");
}

#[test]
fn end_date_includes_its_day() {
    let end = |text| time::read(text, DateAs::EndOfDay, NOW_MS).unwrap().value;
    assert_eq!(end("2023-11-14"), start("2023-11-15").value);
    assert_eq!(end("2023-11-14 09:00"), start("2023-11-14 09:00").value);
    assert_eq!(end("2027-03-28 Europe/Berlin") - start("2027-03-28 Europe/Berlin").value, 23 * 3_600_000);
}

#[test]
fn sizes_and_rates_accept_units() {
    assert_eq!(["200 bytes", "1.5 KiB", "2kB", "2k"].map(number::bytes), [Ok(200), Ok(1_536), Ok(2_000), Ok(2_000)]);
    assert_eq!(read_rate("1.5k/s").unwrap().note.unwrap(), "1500");
}

#[test]
fn range_applies_after_the_multiplier() {
    assert_eq!(within(1_000, "1k", &(1..=100_u8)), Err(InputError::Invalid("1000 is not in 1..=100".to_owned())));
}

#[test]
fn percent_accepts_a_sign_and_a_decimal_comma() {
    let value = |text| read_percent(text).ok().map(|reading| reading.value);
    assert_eq!(["10", "10 %", "2,5", "0.07%", "100"].map(value), [10.0, 10.0, 2.5, 0.07, 100.0].map(Some));
    assert_eq!(["150", "-1", "0.001", "ten", "%"].map(value), [None; 5]);
    assert_eq!(["10%", "0.1"].map(|text| read_percent(text).unwrap().note), [None, Some("0.1%".to_owned())]);
}
