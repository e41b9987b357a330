//! Lists, numbers, durations and times in the formats that users save and type.

use serde_json::{Value, json};

use super::commands::against_common;
use crate::nodes::common;
use crate::support::device::Device;
use crate::support::fresh;
use crate::support::node::{PUBLISH_KEY, READ_KEY};
use crate::support::runner::CommandOutput;

const SURVEY: &str = r#"{"kind":"survey","questions":[{"id":"user_id","type":"text","title":"Your ID?"}]}"#;

fn campaign(arguments: &[&str]) -> CommandOutput {
    against_common(&[&["campaign"], arguments].concat(), PUBLISH_KEY)
}

fn listed_campaign() -> String {
    let id = fresh("campaign");
    campaign(&["put", &id, "--payload", SURVEY, "--listed"]).succeeds();
    id
}

fn add_file(id: &str, contents: &str, options: &[&str]) -> CommandOutput {
    let file = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(&file, contents).unwrap();
    campaign(&[&["add", id, "--file", file.path().to_str().unwrap()], options].concat())
}

#[track_caller]
fn assert_listed(id: &str, user: &str) {
    let output = campaign(&["add", id, user]);
    assert!(output.stdout.contains("1 already listed"), "{}{}", output.stdout, output.stderr);
}

#[test]
fn id_column_is_found_and_reported() {
    let (id, user) = (listed_campaign(), fresh("user"));
    let output = add_file(&id, &format!("\u{feff}Testers\r\n\r\nname;user_id;seats\r\nLee, Ann;{user};3\r\nTotal;;3\r\n"), &[]);
    assert!(output.code == 0 && output.stdout.starts_with("1 user added"), "{}{}", output.stdout, output.stderr);
    assert!(
        ["column 2 (\"user_id\")", user.as_str(), "skipped 3 rows"].iter().all(|part| output.stderr.contains(*part)),
        "{}",
        output.stderr
    );
    assert_listed(&id, &user);
}

#[test]
fn table_without_a_header_uses_the_first_column() {
    let (id, user) = (listed_campaign(), fresh("user"));
    let output = add_file(&id, &format!("{user},Ann Lee,pro\n"), &[]);
    assert!(output.stdout.starts_with("1 user added") && output.stderr.contains("column 1 is used"), "{}{}", output.stdout, output.stderr);
    assert_listed(&id, &user);
}

#[test]
fn ambiguous_list_adds_no_users() {
    let (id, user) = (listed_campaign(), fresh("user"));
    let table = format!("name,ref\nAnn,{user}\n");
    for (options, choices) in [(&[][..], ["2: \"ref\"", "--column"]), (&["--column", "2"], ["line 1", "--unclear-rows"])] {
        let output = add_file(&id, &table, options);
        assert!(output.code == 1 && choices.iter().all(|choice| output.stderr.contains(*choice)), "{options:?}: {}", output.stderr);
    }
    let output = add_file(&id, &table, &["--column", "ref"]);
    assert!(output.stdout.starts_with("1 user added"), "{}{}", output.stdout, output.stderr);
}

#[tokio::test]
async fn exported_ids_round_trip() {
    let (first, second, user) = (listed_campaign(), listed_campaign(), format!("+{};\u{ff1d}a", fresh("user")));
    campaign(&["add", &first, &user]).succeeds();
    let mut device = Device::connect(common(), &user, "phone").await;
    let offers = device.offers_until_caught_up().await;
    device.ack_with_data(&offers[0], 1, &json!({"user_id": "someone else"})).await;
    let export = against_common(&["campaign", "responses", &first, "--csv"], READ_KEY).stdout;
    assert!(export.contains("'+") && export.contains(";'\u{ff1d}"), "{export}");
    add_file(&second, &export, &[]).succeeds();
    assert_listed(&second, &user);
}

#[test]
fn typed_values_are_sent_in_canonical_form() {
    let id = fresh("campaign");
    let values = ["--window", "90 days", "--stop-after", "10k", "--ends-at", "15 Jan 2099 10:00 +01:00"];
    let output = campaign(&[&["put", &id, "--payload", SURVEY, "--listed", "--json"][..], &values].concat());
    output.succeeds();
    assert!(["as 90d", "as 10000", "as 2099-01-15T09:00:00Z"].iter().all(|note| output.stderr.contains(*note)), "{}", output.stderr);
    let stored: Value = serde_json::from_str(&output.stdout).unwrap();
    assert_eq!((&stored["engagement"]["window"], &stored["stop_after"]["completed"]), (&json!("90d"), &json!(10_000)));
    assert_eq!(stored["ends_at"], json!(4_072_150_800_000_u64));
}

#[test]
fn ambiguous_values_are_usage_errors() {
    for (option, value) in [("--window", "1M"), ("--starts-at", "03/04/2027"), ("--ends-at", "2027-03-28 02:30 Europe/Berlin")] {
        let output = campaign(&["put", "nps", "--payload", "{}", "--listed", option, value]);
        assert!(output.code == 2 && output.stderr.contains(option) && output.stderr.contains("ambiguous"), "{value}: {}", output.stderr);
    }
}
