//! Tests of the operands that are rejected, and of those that must stay allowed.

use super::*;

#[track_caller]
fn assert_hints(cases: &[(&str, &str)]) {
    for (operand, expected) in cases {
        let hint = spelling_hint(operand).unwrap_or_default();
        assert!(hint.contains(expected), "{operand}: {hint}");
    }
}

#[test]
fn dates_get_their_iso_spelling() {
    let dates = "07/17/2025|17/07/2025|7/17/25|17.07.2025|17. 7. 2025|17-07-2025|2025/07/17|2025-7-17|2025年7月17日|07/17/2025 2:30 PM|\
                 2025-07-17 9:00|2025-07-17T10|2025-07-17 10:00 PST|July 17, 2025|17th Jul 2025|17-JUL-2025|Thu, 17 Jul 2025 10:00:00 GMT";
    assert_hints(&dates.split('|').map(|date| (date, r#"write "2025-07-17""#)).collect::<Vec<_>>());
    assert_hints(&[
        ("03/04/2025", r#""2025-03-04" or "2025-04-03""#),
        ("07/2025", r#""2025-07""#),
        ("2025/07", r#""2025-07""#),
        ("2025-7", r#""2025-07""#),
        ("Sept 2025", r#""2025-09""#),
        ("17-Jul-25", "a date like"),
        ("17 juillet 2025", "a date like"),
        ("2025/17/07", "a date like"),
        ("7/17", "a date like"),
        ("Q3 2025", "a date like"),
        ("20250717", r#""2025-07-17", or 20250717 without quotes"#),
        ("Today", "$olderThan"),
        ("now-30d", "$olderThan"),
        ("last 2 weeks", "$olderThan"),
    ]);
}

#[test]
fn numbers_get_their_plain_spelling() {
    for operand in ["1,000", "1 000", "1\u{202f}000", "1'000", "1_000", "$1,000", "$1000.00", "1000 €", "USD 1000", "1k", "1.000,00"] {
        assert_hints(&[(operand, "write 1000,")]);
    }
    assert_hints(&[
        ("2.500", "write 2500 or 2.500,"),
        ("1,5", "write 1.5,"),
        ("0,125", "write 0.125,"),
        ("1,234.56", "write 1234.56,"),
        ("1,00,000", "write 100000,"),
        ("1.000.000", "write 1000000,"),
        ("2.5M", "write 2500000,"),
        ("−5", "write -5,"),
        ("-$5", "write -5,"),
        ("50%", "write 50,"),
        ("5 GB", "write 5,"),
        ("30d", "$olderThan"),
        ("30 days ago", "$olderThan"),
    ]);
}

#[test]
fn operands_that_compare_correctly_are_allowed() {
    let values = "1000|12345678|0.500|1.125|9.90|-1.5|1e6|007|2025|2025-07|2025-07-17| 2025-07-17|2025-07-17 10:00|2025-07-17T10:00:00.5+02:00|2025-07-17 10:00 UTC";
    let texts = "|m|May|March|Müller|A100|9B|SW1A 1AA|1012 AB|114 55|12345-6789|100-0001|00-950|20-00-00|+47 123 456|09:30|2025-W29|\
                 2025-Q3|2025/26|FY2025|INV-2025-001|2025-07-17-hotfix|Marketing 2025|Last name|Now Inc|user_100|5 Main Street|ann@example.com";
    let versions = "1.9.0|v2|2.10.0-rc.1|22.04.10|2025.1.2|10.0.19045|1.250.300|1.2.3.4|2.1.0 (345)|10.0.0.1|1-2-3";
    for operand in [values, texts, versions].into_iter().flat_map(|list| list.split('|')) {
        assert_eq!(spelling_hint(operand), None, "{operand}");
    }
}
