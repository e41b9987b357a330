//! `engage campaign responses`, `summary`, `end` and `delete` against a running node.

use std::io::{BufRead as _, BufReader, Write as _};
use std::net::TcpListener;
use std::process::Command;

use serde_json::{Value, json};

use super::commands::against_common;
use crate::nodes::common;
use crate::support::device::Device;
use crate::support::fresh;
use crate::support::node::{ADMIN_KEY, PUBLISH_KEY, READ_KEY};
use crate::support::runner::{CommandOutput, binary, run, run_on_terminal};
use crate::support::survey::Survey;
use crate::workbook::{self, MEDIA_TYPE};

const SURVEY: &str = r#"{"kind":"survey","questions":[{"id":"nps","type":"rating","score":"nps","title":"Recommend us?"},{"id":"why","type":"text","title":"Why?"}]}"#;
/// Would clear the screen in both the 7-bit and the 8-bit form.
const TEXT: &str = "a\u{1b}[2J\u{9b}2J\u{7f}";

/// Runs `engage campaign …`, which must succeed.
fn campaign(arguments: &[&str], key: &str) -> CommandOutput {
    let output = against_common(&[&["campaign"], arguments].concat(), key);
    output.succeeds();
    output
}

/// Creates a survey with one response, and returns the IDs of the campaign and the user.
async fn answered_survey() -> (String, String) {
    let (id, user) = (fresh("campaign"), fresh("user"));
    campaign(&["put", &id, "--payload", SURVEY, "--listed"], PUBLISH_KEY);
    campaign(&["add", &id, &user], PUBLISH_KEY);
    let mut device = Device::connect(common(), &user, "phone").await;
    let offers = device.offers_until_caught_up().await;
    device.ack_with_data(&offers[0], 2, &json!({"nps": 10, "why": TEXT})).await;
    (id, user)
}

fn parsed(output: &CommandOutput) -> Value {
    serde_json::from_str(&output.stdout).unwrap_or_else(|error| panic!("not JSON ({error}): {}", output.stdout))
}

#[tokio::test]
async fn responses_are_filtered_and_escaped() {
    let (id, user) = answered_survey().await;
    let response = parsed(&campaign(&["responses", &id, "--from", "2020-01-01", "--limit", "5"], READ_KEY));
    assert_eq!((&response["user"], &response["data"]["why"]), (&json!(user), &json!(TEXT)));
    assert_eq!(campaign(&["responses", &id, "--to", "2020-01-01T00:00:00+01:00"], READ_KEY).stdout, "");
    let table = campaign(&["responses", &id, "--changed-since", "2020-01-01", "--csv", "--columns", "flags"], READ_KEY).stdout;
    assert!(table.trim_end().ends_with(",false,false"), "{table}");
    assert_eq!(campaign(&["responses", &id, "--changed-since", "2100-01-01"], READ_KEY).stdout, "");
    for arguments in [&["responses", &id][..], &["responses", &id, "--csv"], &["answers", &id], &["answers", &id, "--csv"]] {
        let text = campaign(arguments, READ_KEY).stdout;
        assert!(text.contains(&user) && !text.replace(['\r', '\n'], "").contains(char::is_control), "{arguments:?}: {text:?}");
    }
}

#[tokio::test]
async fn workbook_is_printed_unchanged_but_not_to_a_terminal() {
    let ((id, user), url) = (answered_survey().await, common().url());
    for verb in ["responses", "answers"] {
        let arguments = ["campaign", verb, &id, "--xlsx", "--url", &url];
        let output = Command::new(binary()).args(arguments).env_clear().env("ENGAGE_API_KEY", READ_KEY).output().unwrap();
        assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
        let rows = workbook::rows(&output.stdout);
        assert_eq!(json!([rows[1][0], rows[1][2], rows[1][3]]), json!([user, 10, "a_x001B_[2J\u{9b}2J\u{7f}"]));
    }
    let shown = run_on_terminal(&["campaign", "responses", &id, "--xlsx", "--url", &url], "");
    assert!(shown.code != 0 && shown.stdout.contains("> results.xlsx"), "{}", shown.stdout);
}

#[test]
fn workbook_from_an_old_node_or_a_cut_one_fails() {
    for (media_type, message) in [("application/x-ndjson", "cannot write workbooks"), (MEDIA_TYPE, "was interrupted")] {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let url = format!("http://{}", listener.local_addr().unwrap());
        std::thread::spawn(move || {
            let (mut socket, _) = listener.accept().unwrap();
            BufReader::new(&socket).lines().map(Result::unwrap).find(String::is_empty);
            write!(socket, "HTTP/1.0 200 OK\r\ncontent-type: {media_type}\r\n\r\nPK").unwrap();
        });
        let output = run(&["campaign", "responses", "nps", "--xlsx", "--url", &url], &[("ENGAGE_API_KEY", READ_KEY)]);
        assert!(output.code != 0 && output.stderr.contains(message), "{}", output.stderr);
    }
}

#[tokio::test]
async fn summary_is_a_table_or_json() {
    let (id, _) = answered_survey().await;
    let table = campaign(&["summary", &id], READ_KEY).stdout;
    assert!(table.lines().any(|line| line.split_whitespace().eq(["1", "nps", "1", "0", "100", "10=1"])), "{table}");
    let summary = parsed(&campaign(&["summary", &id, "--interval", "month", "--by", "plan", "--json"], READ_KEY));
    let group = &summary["groups"][0];
    assert!(group["period"].is_string() && group["value"].is_null() && group["questions"]["nps"]["score"] == 100.0, "{summary}");
}

#[tokio::test]
async fn summary_weights_and_sorts_accounts() {
    let survey = Survey::start(common().address_of(), &fresh("survey")).await;
    for (account, rating) in [("big", 10), ("big", 10), ("small", 0)] {
        survey.respond(&survey.user(&fresh("user")).with("account.id", json!(account)), 2, &json!({"nps": rating})).await;
    }
    let has_row = |options: &[&str], row: &str| {
        let table = campaign(&[&["summary", survey.id.as_str()], options].concat(), READ_KEY).stdout;
        assert!(table.lines().nth(1).is_some_and(|line| line.split_whitespace().eq(row.split(' '))), "{table}");
    };
    has_row(&["--unit", "account.id"], "3 nps 3 0 2 0 0=50.0% 10=50.0%");
    has_row(&["--by", "account.id", "--sort", "score"], "small 1 nps 1 0 -100 0=1");
}

#[tokio::test]
async fn summary_names_the_responses_that_it_leaves_out() {
    let survey = Survey::start(common().address_of(), &fresh("survey")).await;
    for account in ["a", "b"] {
        survey.respond(&survey.user(&fresh("user")).with("account.id", json!(account)), 2, &json!({"nps": 10})).await;
    }
    survey.respond(&survey.user(&fresh("user")), 2, &json!({"nps": 0})).await;
    for (options, expected) in [
        (&["--top", "1"][..], "responses with other values: 1"),
        (&["--sort", "score"], "responses without a value: 1"),
        (&["--sort", "score", "--top", "1"], "responses with other values or without a value: 2"),
    ] {
        let table = campaign(&[&["summary", survey.id.as_str(), "--by", "account.id"], options].concat(), READ_KEY).stdout;
        assert!(table.lines().any(|line| line == expected), "{options:?}: {table}");
    }
}

#[test]
fn invalid_ranges_are_usage_errors() {
    for (options, cause) in [
        (&["--from", "2027-01-16", "--to", "2027-01-15"][..], "--from must be before --to"),
        (&["--from", "03/04/2027"], "2027-04-03 or 2027-03-04"),
        (&["--interval", "year"], "day, week, month"),
    ] {
        let output = against_common(&[&["campaign", "summary", "nps"], options].concat(), READ_KEY);
        assert!(output.code == 2 && output.stderr.contains(cause), "{options:?}: {}", output.stderr);
    }
}

#[tokio::test]
async fn ending_keeps_the_results() {
    let (id, _) = answered_survey().await;
    for options in [&[][..], &["--keep-results", "--yes"]] {
        let ended = parsed(&campaign(&[&["end", &id, "--json"], options].concat(), PUBLISH_KEY));
        assert_eq!((&ended["state"], &ended["deleted_at"]), (&json!("ended"), &Value::Null));
    }
    campaign(&["summary", &id], READ_KEY);
    assert!(campaign(&["show", &id], READ_KEY).stdout.contains("responses 1"));
    assert!(campaign(&["delete", &id], PUBLISH_KEY).stdout.contains("deleted at"));
}

#[tokio::test]
async fn delete_frees_the_id() {
    let (id, _) = answered_survey().await;
    let deleted = campaign(&["delete", &id], PUBLISH_KEY);
    assert!(deleted.stderr.contains("engage campaign responses"), "{}", deleted.stderr);
    let list = campaign(&["list"], READ_KEY).stdout;
    assert!(list.lines().any(|line| line.starts_with(&format!("{id} ")) && line.ends_with("deleted")), "{list}");
    let again = campaign(&["put", &id, "--payload", "{}", "--listed"], PUBLISH_KEY);
    assert!(again.stdout.contains("running") && again.stderr.contains("warning: "), "{}{}", again.stdout, again.stderr);
}

#[tokio::test]
async fn delete_asks_on_a_terminal_if_there_are_responses() {
    let delete = |id: &str, options: &[&str], answer: &str| {
        run_on_terminal(&[&["campaign", "delete", id, "--url", &common().url(), "--key", PUBLISH_KEY], options].concat(), answer)
    };
    let (id, _) = answered_survey().await;
    let declined = delete(&id, &[], "\n");
    assert!(declined.code == 1 && declined.stdout.contains("its 1 response."), "{}", declined.stdout);
    assert_eq!(parsed(&campaign(&["show", &id, "--json"], READ_KEY))["state"], "running");
    assert!(delete(&id, &[], "y\n").stdout.contains("deleted at"));

    let unanswered = fresh("campaign");
    campaign(&["put", &unanswered, "--payload", SURVEY, "--listed"], PUBLISH_KEY);
    for deleted in [delete(&unanswered, &[], ""), delete(&answered_survey().await.0, &["--yes"], "")] {
        assert!(deleted.code == 0 && deleted.stdout.contains("deleted at"), "{}", deleted.stdout);
    }
}

#[tokio::test]
async fn client_exports_a_user() {
    let (id, user) = answered_survey().await;
    let api = engage::client::Api::new(&common().url(), Some(ADMIN_KEY)).expect("the URL is valid");
    let (mut body, mut bytes) = (api.export_user(&user).await.expect("the user exists"), Vec::new());
    while let Some(chunk) = body.next().await.expect("the export is complete") {
        bytes.extend_from_slice(&chunk);
    }
    let export: Value = serde_json::from_slice(&bytes).expect("the export is JSON");
    assert_eq!(export["responses"][0]["campaign"], id);
}
