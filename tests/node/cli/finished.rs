//! `engage campaign finished`.

use serde_json::{Value, json};

use super::commands::against_common;
use crate::nodes::common;
use crate::support::api::Api;
use crate::support::fresh;
use crate::support::node::{PUBLISH_KEY, READ_KEY};
use crate::support::requests::put_campaign;
use crate::support::runner::{CommandOutput, run_on_terminal};

const JUNE_2024: u64 = 1_717_200_000_000;
const DECEMBER_2024: u64 = 1_733_011_200_000;

fn campaign(arguments: &[&str]) -> CommandOutput {
    against_common(&[&["campaign"], arguments].concat(), PUBLISH_KEY)
}

fn survey() -> String {
    let id = fresh("campaign");
    let payload = r#"{"kind":"survey","questions":[{"id":"why","type":"text","title":"Why?"}]}"#;
    campaign(&["put", &id, "--payload", payload, "--listed"]).succeeds();
    id
}

fn mark(id: &str, contents: &str, options: &[&str]) -> CommandOutput {
    let file = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(&file, contents).unwrap();
    campaign(&[&["finished", id, "--file", file.path().to_str().unwrap()], options].concat())
}

#[test]
fn import_names_rejected_rows_and_can_be_undone() {
    let id = survey();
    let [ann, bob] = ["ann", "bob"].map(fresh);
    let table = format!("user_id,completed_at\n{ann},03/12/2024\n{bob},soon\n{ann},25/12/2024\n");
    let output = mark(&id, &table, &[]);
    assert!(output.code == 1 && output.stdout.starts_with("1 user marked"), "{}{}", output.stdout, output.stderr);
    assert!(output.stderr.contains(&format!("rejected \"{bob}\": line 3: \"soon\"")), "{}", output.stderr);
    assert!(campaign(&["show", &id]).stdout.contains("\nimported 1\n"));

    // The node already has the later date.
    let output = mark(&id, &format!("user_id,date\n{ann},2024-12-25\n"), &["--json"]);
    let report: Value = serde_json::from_str(&output.stdout).unwrap();
    assert_eq!(report, json!({"marked": 0, "unchanged": 1, "rejected": [], "warnings": []}));

    let output = mark(&id, &table, &["--undo"]);
    assert!(output.code == 0 && output.stdout.starts_with("1 user no longer marked"), "{}{}", output.stdout, output.stderr);
    assert!(!campaign(&["show", &id]).stdout.contains("imported"));
}

#[test]
fn ambiguous_dates_mark_no_users() {
    let id = survey();
    let table = format!("user_id,Signed up,Done\n{},2023-01-01,03/12/2024\n", fresh("user"));
    for (options, hint) in [(&[][..], "--date-column"), (&["--date-column", "done"][..], "--date-order")] {
        let output = mark(&id, &table, options);
        assert!(output.code == 1 && output.stderr.contains(hint), "{}", output.stderr);
    }
    let output = mark(&id, &table, &["--date-column", "3", "--date-order", "month-first"]);
    assert!(output.stdout.starts_with("1 user marked") && output.stderr.contains("2024-03-12"), "{}{}", output.stdout, output.stderr);
}

/// Returns the time of the user's only import.
async fn imported_at(user: &str) -> Option<u64> {
    let export = Api::admin(common()).get(&format!("/v1/users/{user}/export")).await;
    (export.status == 200).then(|| export.ok(200)["imported"][0]["at"].as_u64()).flatten()
}

#[track_caller]
fn assert_stops(output: &CommandOutput, hint: &str) {
    assert!(output.code == 1 && output.stderr.contains("nothing was done") && output.stderr.contains(hint), "{}", output.stderr);
}

#[tokio::test]
async fn rows_of_unfinished_users_stop_the_import() {
    let id = survey();
    let [ann, bob] = ["ann", "bob"].map(fresh);
    let events = format!("user_id,date,event\n{ann},2024-12-01,flow_completed\n{bob},2024-12-01,flow_started\n");
    assert_stops(&mark(&id, &events, &[]), "event=flow_completed");
    assert_eq!(imported_at(&ann).await, None);

    let output = mark(&id, &events, &["--where", "event=flow_completed"]);
    assert!(output.code == 0 && output.stderr.contains("0 of 1 users are known"), "{}", output.stderr);
    assert_eq!([imported_at(&ann).await, imported_at(&bob).await], [Some(DECEMBER_2024), None]);
    mark(&id, &events, &["--all-rows"]).succeeds();
    assert_eq!(imported_at(&bob).await, Some(DECEMBER_2024));
}

#[tokio::test]
async fn earlier_date_needs_a_decision() {
    let id = survey();
    let [ann, bob] = ["ann", "bob"].map(fresh);
    mark(&id, &format!("user_id,date\n{ann},2024-12-01\n"), &[]).succeeds();
    let older = format!("user_id,date\n{ann},2024-06-01\n{bob},2024-06-01\n");
    assert_stops(&mark(&id, &older, &[]), "--earlier-dates");
    assert_eq!(imported_at(&bob).await, None);

    mark(&id, &older, &["--earlier-dates", "skip"]).succeeds();
    assert_eq!([imported_at(&ann).await, imported_at(&bob).await], [Some(DECEMBER_2024), Some(JUNE_2024)]);
    mark(&id, &older, &["--earlier-dates", "replace"]).succeeds();
    assert_eq!(imported_at(&ann).await, Some(JUNE_2024));
}

#[tokio::test]
async fn terminal_asks_until_the_list_is_clear() {
    let id = survey();
    let [ann, bob] = ["ann", "bob"].map(fresh);
    let file = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(&file, format!("user_id,date,event\n{ann},01/12/2024,flow_completed\n{bob},01/12/2024,flow_started\n")).unwrap();
    let url = common().url();
    let arguments = ["campaign", "finished", &id, "--file", file.path().to_str().unwrap(), "--url", &url, "--key", PUBLISH_KEY];

    let cancelled = run_on_terminal(&arguments, "1\n\n");
    assert!(cancelled.code == 1 && cancelled.stdout.contains("cancelled; nothing was done"), "{}", cancelled.stdout);
    assert_eq!(imported_at(&ann).await, None);

    // Each question gets an invalid answer first.
    let answered = run_on_terminal(&arguments, "9\n1\nboth\nday-first\n");
    assert!(answered.code == 0 && answered.stdout.contains("not one of the numbers"), "{}", answered.stdout);
    assert_eq!([imported_at(&ann).await, imported_at(&bob).await], [Some(DECEMBER_2024), None]);
}

#[tokio::test]
async fn column_with_known_users_stops_the_import_of_another() {
    let id = survey();
    let [ann, bob, other] = ["ann", "bob", "other"].map(fresh);
    Api::admin(common()).queue_plain(&ann, "welcome").await;
    let table = format!("user_id,login\n{other}-1,{ann}\n{other}-2,{bob}\n");
    assert_stops(&mark(&id, &table, &[]), "--column");
    let output = mark(&id, &table, &["--column", "login"]);
    assert!(
        output.code == 0 && output.stderr.contains(&format!("1 of 2 users are known; the others, such as \"{bob}\"")),
        "{}",
        output.stderr
    );
}

#[tokio::test]
async fn follow_up_stops_the_import_if_it_may_select_the_users() {
    let with_follow_up = async |test: Value| {
        let (id, follow_up) = (survey(), fresh("thanks"));
        let audience = json!({"match": {"$campaign": {"id": id, "match": test}}});
        put_campaign(&Api::admin(common()), &follow_up, &json!({"engagement": {"payload": 1}, "audience": audience})).await;
        (id, follow_up)
    };
    let ann = fresh("ann");
    let table = format!("user_id,date\n{ann},2024-12-01\n");
    let (id, follow_up) = with_follow_up(json!({"state": "completed"})).await;
    assert_stops(&mark(&id, &table, &[]), &follow_up);
    assert_eq!(imported_at(&ann).await, None);
    mark(&id, &table, &["--allow-follow-ups"]).succeeds();

    for recent in [json!({"$gt": "2025-01-01"}), json!({"$newerThan": "7d"})] {
        let (id, _) = with_follow_up(json!({"state": "completed", "at": recent})).await;
        mark(&id, &table, &[]).succeeds();
    }
}

#[test]
fn import_adds_no_row_to_an_export_with_addresses() {
    let id = survey();
    campaign(&["finished", &id, &fresh("user")]).succeeds();
    let output = against_common(&["campaign", "responses", &id, "--csv", "--include", "name,email"], READ_KEY);
    assert!(output.stdout.lines().count() == 1 && output.stdout.contains("email"), "{}{}", output.stdout, output.stderr);
}
