//! Runs the lists in `tests/inputs/cases.json`, and checks the report and the questions.

use serde_json::{Value, json};

use super::*;

const UNKNOWN_HEADERS: &str = "name,ref\nAnn,u1\nBob,u2\n";

fn ids(text: &str) -> Vec<String> {
    list::read(text, None, None).unwrap().table.ids()
}

#[test]
fn lists_match_the_shared_cases() {
    let table: Value = serde_json::from_str(include_str!("../../../tests/inputs/cases.json")).unwrap();
    for case in table["lists"].as_array().unwrap() {
        let result = match list::read(case["text"].as_str().unwrap(), case["column"].as_str(), None) {
            Ok(list) if list.table.ids().is_empty() => json!("error"),
            Ok(list) => json!(list.table.ids()),
            Err(ListError::Column(_) | ListError::Rows(_)) => json!("ambiguous"),
            Err(ListError::Invalid(_)) => json!("error"),
        };
        assert_eq!(result, case["expect"], "{case}");
    }
}

#[test]
fn own_exports_hold_only_users() {
    assert_eq!(ids("user,step,at,data\r\nTotal,1,2,{}\r\nNULL,1,2,{}\r\n j ,1,2,{}\r\n"), ["Total", "NULL", " j "]);
}

#[test]
fn header_is_found_below_titles() {
    for text in ["Users\n\nEmail\nu1\nu2", "Customers\nEmail\nu1\nu2", "Export\nCreated,2027-01-15\n\nid,name\nu1,Ann\nu2,Bob"] {
        assert_eq!(ids(text), ["u1", "u2"], "{text}");
    }
}

#[test]
fn doubtful_lists_raise_a_question() {
    for text in [
        "Ann,member\nBob,admin",
        "pro,ann\nfree,bob\npro,cy",
        "Testers\n\nann\nbob\ncy",
        "user_id,seats\nann,1\nbo,2\ntotal,3",
        "u1\nu2\nTotal:2",
    ] {
        assert!(matches!(list::read(text, None, None), Err(ListError::Column(_) | ListError::Rows(_))), "{text}");
    }
}

#[test]
fn likelier_column_wins_with_a_warning() {
    for (text, first, other) in [
        ("username,id\nAnn,1\nBob,2", "username", "id"),
        ("login,customer_id\nann,17\nbob,17", "login", "customer_id"),
        ("email,plan,id\nann@acme.example,pro,1", "email", "id"),
        ("id,user_id\n1,u1\n2,u2", "id", "user_id"),
        ("handle,id\nann,1\nbob,2", "handle", "id"),
        ("account;email\n1001;ann@acme.example", "account", "email"),
    ] {
        let list = list::read(text, None, None).unwrap();
        assert_eq!(list.table.ids(), list::read(text, Some(other), None).unwrap().table.ids(), "{text}");
        assert!(list.report[1].starts_with(&format!("warning: column 1 ({first:?})")), "{list:?}");
    }
}

#[test]
fn logins_without_a_header_are_users() {
    for text in [
        "admin\n1001\n1002\n1003",
        "root\nann@acme.example\nbob@acme.example",
        "admin\nsvc_backup\nu1\nu2\nu3",
        "ann,pro\nbob,free\ncarol,pro",
        "admin,pro\n1001,free\n1002,pro",
        "ann,17\nbob,18",
    ] {
        assert_eq!(ids(text), text.lines().filter_map(|line| line.split(',').next()).collect::<Vec<_>>());
    }
}

#[test]
fn report_shows_column_ids_and_skipped_rows() {
    let report = list::read("Testers\n\nname,user_id\nAnn,u1\nAnn,u1\nBob,u2\nTotal,\n", None, None).unwrap().report;
    let skipped = "skipped 3 rows:\n  line 1: \"Testers\" (title)\n  line 3: \"name, user_id\" (header)\n  line 7: \"Total\" (total)";
    assert_eq!(report, [r#"read 2 user IDs from column 2 ("user_id"): "u1", "u2""#, "ignored 1 duplicate", skipped]);
}

#[test]
fn first_id_unlike_the_others_gets_a_warning() {
    assert!(list::read("konto\nu1\nu2\n", None, None).unwrap().report[1].contains("--column \"konto\""));
}

#[test]
fn first_column_without_a_header_is_reported() {
    let note = |text: &str| list::read(text, None, None).unwrap().report.remove(1);
    assert_eq!(note("u1,pro\nu2,free"), "the table has no header, so column 1 is used");
    let warning = note("u1,ann@acme.example\nu2,bob@acme.example");
    assert!(warning.starts_with("warning:") && warning.contains("column 2 also"), "{warning}");
}

#[test]
fn rounded_numbers_get_a_warning() {
    for text in ["1,23457E+12\n1,23458E+12", "user;name\n1,23457E+12;Ann", "user,name\n\"1,23457E+12\",Ann\n17,Bo"] {
        let list = list::read(text, None, None).unwrap();
        assert!(list.table.ids()[0] == "1.23457E+12" && list.report.last().unwrap().contains("rounded"), "{text}: {list:?}");
    }
    assert!(!["17", "ann", "E+1", "4.E+12", "12.3E+4", "4.9E+", "annE+1"].into_iter().any(cells::is_shortened));
}

#[test]
fn formatted_numbers_get_a_warning() {
    for id in ["100234.0", "100234,00", "100,234", "100,000", "1 100 234", "100.234,00"] {
        let list = list::read(&format!("user_id;plan\n{id};pro"), None, None).unwrap();
        assert!(list.table.ids() == [id] && list.report.last().unwrap().contains("formatted numbers"), "{list:?}");
    }
    assert!(!["100230", "0", "17.", "1.2.0", "v1.0", "123456.1700000000"].into_iter().any(cells::is_formatted_number));
}

#[test]
fn undecodable_text_is_only_rejected_in_ids() {
    assert_eq!(ids("name,user_id\nJ\u{fffd}rgen,u1\n"), ["u1"]);
    assert!(list::read("J\u{fffd}rgen\n", None, None).unwrap_err().to_string().contains("not UTF-8"));
}

#[test]
fn answers_resolve_the_column_and_the_rows() {
    let ask = |answers: &str| ListOptions::default().ask(UNKNOWN_HEADERS, &mut answers.as_bytes()).map(|list| list.table.ids());
    assert_eq!(ask("ref\n").unwrap(), ["u1", "u2"]);
    assert_eq!(ask("7\n2\nperhaps\nskip\n").unwrap(), ["u1", "u2"]);
    assert_eq!(ask("2\nkeep\n").unwrap(), ["ref", "u1", "u2"]);
    for answers in ["", "\n", "2\n"] {
        assert!(ask(answers).unwrap_err().to_string().contains("cancelled"), "{answers:?}");
    }
}
