//! `engage campaign finished`.

use serde_json::{Value, json};

use super::commands::against_common;
use crate::support::fresh;
use crate::support::node::{PUBLISH_KEY, READ_KEY};
use crate::support::runner::CommandOutput;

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

#[test]
fn doubts_are_reported_without_changing_the_exit_status() {
    let id = survey();
    let [ann, bob] = ["ann", "bob"].map(fresh);
    let events = |date: &str| format!("user_id,date,event\n{ann},{date},flow_completed\n{bob},2024-12-01,flow_started\n");
    let output = mark(&id, &events("2024-12-01"), &[]);
    assert_eq!(output.code, 0, "{}", output.stderr);
    for note in ["every row counts", r#"column 3 ("event"): "flow_completed" (1), "flow_started" (1)"#, "no known user"] {
        assert!(output.stderr.contains(note), "{note}: {}", output.stderr);
    }

    let output = mark(&id, &events("2024-06-01"), &["--json"]);
    let report: Value = serde_json::from_str(&output.stdout).unwrap();
    assert_eq!((output.code, report["warnings"].as_array().unwrap().len()), (0, 1), "{report}");
    assert!(output.stderr.contains("warning: the finish date of 1 user became earlier"), "{}", output.stderr);
}

#[test]
fn import_adds_no_row_to_an_export_with_addresses() {
    let id = survey();
    campaign(&["finished", &id, &fresh("user")]).succeeds();
    let output = against_common(&["campaign", "responses", &id, "--csv", "--include", "name,email"], READ_KEY);
    assert!(output.stdout.lines().count() == 1 && output.stdout.contains("email"), "{}{}", output.stdout, output.stderr);
}
