//! `engage campaign add --replace` and `engage user import`.

use serde_json::{Value, json};
use tempfile::NamedTempFile;

use super::commands::against_common;
use crate::nodes::common;
use crate::support::api::Api;
use crate::support::fresh;
use crate::support::node::PUBLISH_KEY;
use crate::support::runner::{CommandOutput, run_on_terminal};

fn engage(arguments: &[&str]) -> CommandOutput {
    against_common(arguments, PUBLISH_KEY)
}

fn file(contents: &str) -> NamedTempFile {
    let file = NamedTempFile::new().unwrap();
    std::fs::write(&file, contents).unwrap();
    file
}

/// Creates a campaign with this list, and returns its ID.
fn campaign_with(users: &[&str]) -> String {
    let id = fresh("campaign");
    engage(&["campaign", "put", &id, "--payload", r#"{"text":"Hello"}"#, "--listed"]).succeeds();
    engage(&[&["campaign", "add", &id], users].concat()).succeeds();
    id
}

fn replace(id: &str, contents: &str, options: &[&str]) -> CommandOutput {
    let file = file(contents);
    engage(&[&["campaign", "add", id, "--replace", "--file", file.path().to_str().unwrap()], options].concat())
}

/// Returns the campaign's list, sorted.
fn list(id: &str) -> Vec<String> {
    let output = engage(&["campaign", "users", id, "--csv"]);
    output.succeeds();
    let mut users: Vec<String> = output.stdout.lines().skip(1).map(str::to_owned).collect();
    users.sort();
    users
}

fn import(contents: &str, options: &[&str]) -> CommandOutput {
    let file = file(contents);
    engage(&[&["user", "import", file.path().to_str().unwrap()], options].concat())
}

async fn attributes(user: &str) -> Value {
    Api::publisher(common()).get(&format!("/v1/users/{user}/attributes")).await.ok(200)["attributes"].clone()
}

#[test]
fn replacement_makes_the_list_equal_to_the_file() {
    let [ann, bob, cid] = ["ann", "bob", "cid"].map(fresh);
    let id = campaign_with(&[&ann, &bob]);
    let table = format!("user_id\n{bob}\n{cid}\n");
    // Removing exactly half needs no confirmation.
    let output = replace(&id, &table, &[]);
    assert_eq!(output.stdout, format!("1 user added to {id}, 1 already listed, 1 removed\n"), "{}", output.stderr);
    assert_eq!(list(&id), [bob.as_str(), cid.as_str()]);

    let report: Value = serde_json::from_str(&replace(&id, &table, &["--json"]).stdout).unwrap();
    assert_eq!(report, json!({"added": 0, "removed": 0, "unchanged": 2, "rejected": []}));
    assert_eq!(engage(&["campaign", "add", &id, "--undo", &ann, &bob]).stdout, format!("1 user removed from {id}, 1 not listed\n"));
}

#[test]
fn only_a_campaign_without_a_list_gets_a_warning() {
    let (listed, unlisted) = (campaign_with(&[&fresh("ann")]), fresh("campaign"));
    engage(&["campaign", "put", &unlisted, "--payload", "1", "--everyone", "--draft"]).succeeds();
    let is_warned = [listed, unlisted].map(|id| engage(&["campaign", "users", &id]).stderr.contains("does not select its users by a list"));
    assert_eq!(is_warned, [false, true]);
}

#[test]
fn doubtful_file_changes_nothing() {
    let [ann, bob, start_of_cid, dan] = ["ann", "bob", "cid", "dan"].map(fresh);
    let cid = format!("{start_of_cid}0");
    let id = campaign_with(&[&ann, &bob, &cid]);
    for (contents, options, cause) in [
        (format!("user_id\n{ann}\n{dan}\n"), &[][..], "over half"),
        ("user_id\n".to_owned(), &[][..], "over half"),
        (format!("user_id\n{ann}\n{bob}\n{start_of_cid}"), &[][..], "cut off"),
        (format!("name,user_id\nAnn,{ann}\nBob,{bob}\nERROR: statement timeout\n"), &[][..], "line 4 was skipped"),
        (format!("name,user_id\nAnn,{ann}\nBob,{bob}\nLee, Cid,{cid}\n"), &["--unclear-rows", "skip"][..], "line 4 was skipped"),
        (format!("user_id\n{ann}\n{bob}\n(3 rows)\n"), &["--yes"][..], "does not match the 2 rows"),
        (format!("user_id,name\n{ann},Ann\n{bob},\"Bo"), &["--yes"][..], "unclosed quote"),
        (format!("user_id,name\n{ann},Ann\n{bob}"), &["--yes"][..], "too few cells"),
        (String::new(), &["--yes"][..], "contains no users"),
        ("user\n".to_owned(), &["--yes"][..], "a header or a user"),
    ] {
        let output = replace(&id, &contents, options);
        assert!(output.code == 1 && output.stderr.contains(cause), "{contents:?}: {}", output.stderr);
    }
    assert_eq!(list(&id), [ann, bob, cid]);
    replace(&id, "user_id\n", &["--yes"]).succeeds();
    replace(&id, "user\n", &["--column", "user"]).succeeds();
    assert!(list(&id).is_empty());
}

#[test]
fn terminal_asks_before_removing_over_half() {
    let [ann, bob] = ["ann", "bob"].map(fresh);
    let (id, url) = (campaign_with(&[&ann]), common().url());
    let arguments = ["campaign", "add", &id, &bob, "--replace", "--url", &url, "--key", PUBLISH_KEY];
    for (answer, code, remaining) in [("n\n", 1, &ann), ("y\n", 0, &bob)] {
        let output = run_on_terminal(&arguments, answer);
        assert!(output.code == code && output.stdout.contains("removes 1 of 1 user"), "{}", output.stdout);
        assert_eq!(list(&id), [remaining.as_str()]);
    }
}

#[tokio::test]
async fn merged_id_in_the_file_keeps_its_user() {
    let [ann, visitor] = ["ann", "visitor"].map(fresh);
    let id = campaign_with(&[&visitor]);
    Api::publisher(common()).post(&format!("/v1/users/{ann}/merge"), &json!({"from": visitor})).await.ok(200);
    let output = replace(&id, &format!("user_id\n{visitor}\n"), &[]);
    assert!(output.stdout.ends_with("1 already listed, 0 removed\n"), "{}{}", output.stdout, output.stderr);
    assert_eq!(list(&id), [ann]);
}

#[tokio::test]
async fn import_stores_typed_columns_and_leaves_empty_cells_alone() {
    let [ann, bob] = ["ann", "bob"].map(fresh);
    let table = format!("user_id,zip,seats,beta\n{ann},00123,12,true\n{bob},90210,,FALSE\n");
    assert_eq!(import(&table, &[]).stdout, "2 users updated, 0 unchanged\n");
    assert_eq!(import(&table, &[]).stdout, "0 users updated, 2 unchanged\n");
    assert_eq!(attributes(&bob).await, json!({"zip": "90210", "beta": false}));

    import(&format!("user_id,seats,version,room\n{ann},,1.10,7\n"), &["--text", "room"]).succeeds();
    assert_eq!(attributes(&ann).await, json!({"zip": "00123", "seats": 12, "beta": true, "version": "1.10", "room": "7"}));
}

#[tokio::test]
async fn import_names_rejected_rows_and_stores_the_others() {
    let [ann, bob, cid] = ["ann", "bob", "cid"].map(fresh);
    let table = format!("user_id,company\n{ann},Acme, Inc.\n{bob},{}\n{cid},Globex\n", "x".repeat(5_000));
    let output = import(&table, &[]);
    assert!(output.code == 1 && output.stdout.starts_with("1 user updated"), "{}{}", output.stdout, output.stderr);
    assert!([ann, bob].iter().all(|user| output.stderr.contains(&format!("rejected \"{user}\""))), "{}", output.stderr);
    assert_eq!(attributes(&cid).await, json!({"company": "Globex"}));
}
