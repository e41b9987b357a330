//! Runs the lists in `tests/inputs/cases.json`, and checks the report and the questions.

use std::collections::{BTreeSet, HashSet};
use std::convert::Infallible;

use serde_json::{Value, json};

use super::*;

fn answers(given: &[(Topic, &str)]) -> Answers {
    let mut answers = Answers::default();
    for (topic, answer) in given {
        answers.add(*topic, answer).unwrap();
    }
    answers
}

pub(super) fn read_for(purpose: Purpose, file: impl AsRef<[u8]>, given: &[(Topic, &str)]) -> Result<List, ListError> {
    read(file.as_ref(), purpose, &answers(given), SizeLimits::NONE)
}

fn list(file: impl AsRef<[u8]>, given: &[(Topic, &str)]) -> List {
    read_for(Purpose::Ids, file, given).unwrap()
}

#[track_caller]
pub(super) fn question(result: Result<List, ListError>) -> Question {
    match result {
        Err(ListError::Unclear(question)) => *question,
        other => panic!("expected a question, found {other:?}"),
    }
}

#[track_caller]
fn error(result: Result<List, ListError>) -> String {
    match result {
        Err(ListError::Invalid(cause)) => cause,
        other => panic!("expected an error, found {other:?}"),
    }
}

#[test]
fn lists_match_the_cases() {
    let table: Value = serde_json::from_str(include_str!("../../tests/inputs/cases.json")).unwrap();
    let mut wrong = Vec::new();
    for case in table["lists"].as_array().unwrap() {
        let given = Vec::from_iter(case["column"].as_str().map(|column| (Topic::Column, column)));
        let result = match read_for(Purpose::Ids, case["text"].as_str().unwrap(), &given) {
            Ok(list) if list.ids().is_empty() => json!("error"),
            Ok(list) => json!(list.ids()),
            Err(ListError::Unclear(_)) => json!("ambiguous"),
            Err(ListError::Invalid(_)) => json!("error"),
        };
        if result != case["expect"] {
            wrong.push(format!("{case} gave {result}"));
        }
    }
    assert!(wrong.is_empty(), "{wrong:#?}");
}

#[test]
fn own_exports_hold_only_users() {
    assert_eq!(list("user,step,at,data\r\nTotal,1,2,{}\r\nNULL,1,2,{}\r\n j ,1,2,{}\r\n", &[]).ids(), ["Total", "NULL", " j "]);
}

#[test]
fn header_is_found_below_titles() {
    for text in ["Users\n\nEmail\nu1\nu2", "Customers\nEmail\nu1\nu2", "Export\nCreated,2027-01-15\n\nid,name\nu1,Ann\nu2,Bob"] {
        assert_eq!(list(text, &[]).ids(), ["u1", "u2"], "{text}");
    }
}

#[test]
fn address_is_taken_from_a_link() {
    let text = "ann@x.example <mailto:ann@x.example>\nMAILTO:bob@x.example?subject=Hi\nCy <cy@x.example>";
    assert_eq!(list(text, &[]).ids(), ["ann@x.example", "bob@x.example", "cy@x.example"]);
}

#[test]
fn empty_export_has_no_users() {
    assert!(list("user_id\n", &[]).ids().is_empty());
    assert_eq!(list("member\n", &[]).ids(), ["member"]);
}

#[test]
fn joined_exports_need_the_same_columns() {
    assert_eq!(list("user_id,field\nu1,user_id\nuser_id,field\nu2,name\n", &[]).ids(), ["u1", "u2"]);
    for text in ["user_id,name\nu1,Ann\nname,user_id\nBob,u2\n", "user_id,a,b\nu1,1,2\nuser_id,b,a\nu2,2,1\n"] {
        assert!(error(read_for(Purpose::Ids, text, &[])).starts_with("line 3 is a header"), "{text}");
    }
}

#[test]
fn doubtful_rows_raise_a_question() {
    for text in ["Testers\n\nann\nbob\ncy", "user_id,seats\nann,1\nbo,2\ntotal,3", "u1\nu2\nTotal:2"] {
        assert_eq!(question(read_for(Purpose::Ids, text, &[])).topic, Topic::UnclearRows, "{text}");
    }
}

#[test]
fn competing_columns_raise_a_question() {
    for text in [
        "Ann,member\nBob,admin",
        "pro,ann\nfree,bob\npro,cy",
        "username,id\nAnn,1\nBob,2",
        "login,customer_id\nann,17\nbob,17",
        "handle,id\nann,1\nbob,2",
        "account;email\n1001;ann@acme.example",
        "user_id,user_external_id\n65f1,ann",
        "u1, u2\nu3, u4",
    ] {
        let question = question(read_for(Purpose::Ids, text, &[]));
        assert!(question.topic == Topic::Column && question.choices.len() >= 2, "{text}: {question:?}");
    }
    assert_eq!(list("u1, u2\nu3, u4", &[(Topic::Column, "all")]).ids(), ["u1", "u2", "u3", "u4"]);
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
        assert_eq!(list(text, &[]).ids(), text.lines().filter_map(|line| line.split(',').next()).collect::<Vec<_>>());
    }
}

#[test]
fn report_shows_column_ids_and_skipped_rows() {
    let report = list("Testers\n\nname,user_id\n\"Ann\nLee\",u1\nAnn,u1\nBob,u2\nTotal,\n", &[]).report;
    let skipped = "skipped 3 rows:\n  line 1: \"Testers\" (title)\n  line 3: \"name, user_id\" (header)\n  line 8: \"Total\" (total)";
    assert_eq!(report.notes, [r#"read 2 user IDs from column 2 ("user_id"): "u1", "u2""#, skipped, "ignored 1 duplicate"]);
    assert_eq!(report.assumptions[0].answer.as_deref(), Some("2"));
    assert!(list("konto\nu1\nu2\n", &[]).report.notes[1].starts_with("\"konto\" does not look like"));
}

#[test]
fn damaged_ids_are_skipped_or_kept_on_request() {
    for id in ["1,23457E+12", "100234.0", "100234,00", "100,234", "1 100 234", "null", "None", "u1 u2", "u\u{200b}1", "(17", ".."] {
        let text = format!("user_id;plan\n{id};pro\nu9;pro");
        assert!(question(read_for(Purpose::Ids, &text, &[])).text.contains("line 2"), "{id}");
        assert_eq!(list(&text, &[(Topic::UnclearRows, "skip")]).ids(), ["u9"]);
        assert_eq!(list(&text, &[(Topic::UnclearRows, "keep")]).ids(), [id, "u9"]);
    }
}

#[test]
fn unusual_ids_are_not_doubted() {
    let ids =
        ["100230", "0", "1.2.0", "v1.0", "123456.1700000000", "12.3E+4", "o'neil", "auth0|17", "{6B29FC40}", "-17", "a\u{200c}b", "Cy Fox"];
    assert_eq!(list(format!("user_id;plan\n{};pro", ids.join(";pro\n")), &[]).ids(), ids);
}

#[test]
fn skipped_header_names_the_columns() {
    let list = list("Name;Account\nAnn;1001\nBob;1002", &[(Topic::Column, "2"), (Topic::UnclearRows, "skip")]);
    assert_eq!(list.table.names, ["Name", "Account"]);
}

#[test]
fn encoding_is_only_asked_for_a_cell_that_is_used() {
    let file = b"user_id;name\r\n\r\nu1;Ann\r\nu2;\xa3ucja\r\n";
    assert_eq!(list(file, &[]).ids(), ["u1", "u2"]);
    let question = question(read_for(Purpose::Merge, file, &[]));
    assert!(question.text.starts_with("line 4 is not UTF-8"), "{question:?}");
    let polish = question.choices.iter().find(|choice| choice.label.contains("\u{141}ucja")).unwrap();
    let list = read_for(Purpose::Merge, file, &[(Topic::Encoding, &polish.value)]).unwrap();
    assert_eq!(list.users().last().unwrap().cells().last(), Some("\u{141}ucja"));
}

#[test]
fn undecodable_id_or_header_raises_a_question() {
    for file in [&b"J\xfcrgen\n"[..], b"nom;num\xe9ro client\nAnn;17\n"] {
        assert_eq!(question(read_for(Purpose::Ids, file, &[])).topic, Topic::Encoding);
    }
    assert_eq!(list(b"nom;num\xe9ro client\nAnn;17\n", &[(Topic::Encoding, "latin1")]).ids(), ["17"]);
}

#[test]
fn replacement_character_in_a_valid_file_is_text() {
    assert_eq!(read_for(Purpose::Merge, "user,name\nu1,J\u{fffd}rgen\n", &[]).unwrap().ids(), ["u1"]);
}

#[test]
fn byte_order_mark_names_the_encoding() {
    for order in [u16::to_le_bytes, u16::to_be_bytes] {
        let file: Vec<u8> = "\u{feff}bo \u{e9}\r\n".encode_utf16().flat_map(order).collect();
        assert_eq!(list(&file, &[(Topic::Encoding, "windows-1252")]).ids(), ["bo \u{e9}"]);
    }
}

#[test]
fn other_formats_are_named() {
    for (file, cause) in [
        (&b"PK\x03\x04"[..], "workbook"),
        (b"u\x001\0", "not text"),
        (b"{\"user\":\"u1\"}\n", "JSON"),
        (b"[\n  \"u1\"\n]", "JSON"),
        (b"<html><table>", "document"),
    ] {
        assert!(error(read_for(Purpose::Ids, file, &[])).contains(cause), "{cause}");
    }
}

#[test]
fn size_limits_count_rows_and_cells() {
    let within = |text: &str| read(text.as_bytes(), Purpose::Ids, &Answers::default(), SizeLimits { rows_max: 2, cells_max: 4 });
    assert_eq!(within("u1,pro\n\nu2,pro,,,\n").unwrap().ids().len(), 2);
    for text in ["u1\nu2\nu3", "u1,a,b\nu2,a", "u1,u2,u3"] {
        assert!(error(within(text)).contains("more than 2 rows or 4 cells"), "{text}");
    }
}

#[tokio::test]
async fn column_is_doubted_only_if_another_has_far_more_known_users() {
    let list = list("user_id,login,seats\n65f1,ann,3\n65f2,bob,3\n65f3,cy,3\n", &[]);
    let doubt = async |known: &[&str]| {
        let known: HashSet<String> = known.iter().map(|id| (*id).to_owned()).collect();
        let look_up = |_: BTreeSet<String>| std::future::ready(Ok::<_, Infallible>(known.clone()));
        known::doubt_column(&list, &look_up).await.unwrap().map(|question| question.choices[0].value.clone())
    };
    assert_eq!(doubt(&["ann"]).await.as_deref(), Some("2"));
    for known in [&[][..], &["3"], &["65f1", "ann", "bob"]] {
        assert_eq!(doubt(known).await, None, "{known:?}");
    }
}

#[test]
fn file_seems_cut_off_only_with_evidence() {
    let missing = ["u35".to_owned()];
    for file in ["user_id\nu1\nu3", "plan,user_id\npro,u1\npro,u3", "user_id,plan,seats\nu1,pro,3\nu2,pr"] {
        assert!(list(file, &[]).seems_cut_off(&missing), "{file:?}");
    }
    for file in ["user_id\nu1\nu3\n", "user_id\nu1\nu2", "user_id,plan\nu1,pro\nu3,pro", "user_id,plan,seats\nu1,pro,3\nu2,,"] {
        assert!(!list(file, &[]).seems_cut_off(&missing), "{file:?}");
    }
}

#[test]
fn import_rejects_a_file_that_ends_within_a_row() {
    for (end, cause) in [("u2,Bolt", "too few cells"), ("u2,\"Bolt, Inc.\"\n", "too few cells"), ("u2,Bolt,\"pr", "unclosed quote")] {
        let message = error(read_for(Purpose::Attributes, format!("user_id,company,plan\nu1,Acme,pro\n{end}"), &[]));
        assert!(message.contains("line 3") && message.contains(cause), "{end:?}: {message}");
    }
    for end in ["u2,Bolt,pro", "u2,,", "u2,Bolt,\"pro\"", "u2,Bolt,\"pro\nplus\"", "u2,Bolt,pro\n(2 rows)"] {
        let file = format!("user_id,company,plan\nu1,Acme,pro\n{end}");
        assert_eq!(read_for(Purpose::Attributes, file, &[]).unwrap().ids(), ["u1", "u2"], "{end:?}");
    }
}

#[test]
fn last_row_is_short_also_without_its_id_or_a_header() {
    for file in ["name,user_id\nAnn,u1\nBo", "u1,Ann\nu2,Bob\nu3"] {
        assert!(list(file, &[]).check_last_row().is_err(), "{file:?}");
    }
    for file in ["name,user_id\nAnn,u1\nExported today\n", "u1\nu2"] {
        assert_eq!(list(file, &[]).check_last_row(), Ok(()), "{file:?}");
    }
}

#[test]
fn footer_must_match_the_rows() {
    let output = |rows: &str| format!(" user_id\n---------\n{rows}");
    let complete = output(" u1\n u2\n(2 rows)\n\n");
    for (file, cause) in [
        (output(" u1\n u2\n(6 rows)\n"), "does not match the 2 rows above it"),
        (output(" u3\n") + &complete, "does not match the 3 rows above it"),
        (complete.clone() + &output(" u3\n"), "does not count the 1 row below it"),
    ] {
        let message = error(read_for(Purpose::Ids, &file, &[]));
        assert!(message.contains(cause), "{file:?}: {message}");
    }
    // A blank line is a row whose ID is NULL.
    for file in [complete.repeat(2), output(" u1\n \n u2\n u1\n(4 rows)\n"), "name|user_id\nAnn|u1\nCid|\nBob|u2\n(3 rows)".to_owned()] {
        assert_eq!(list(&file, &[]).ids(), ["u1", "u2"], "{file:?}");
    }
    assert!(list(output("(0 rows)\n"), &[]).ids().is_empty());
}
