//! Drafts, triggers, attributes and the audit log through the command line.

use serde_json::{Value, json};

use crate::nodes::dedicated;
use crate::support::device::Device;
use crate::support::node::{ADMIN_KEY, Node, PUBLISH_KEY, READ_KEY};
use crate::support::runner::{CommandOutput, run};

const EDITOR_KEY: &str = "key-of-the-editor-0123456789abcdef012";
/// Parsing this into a `Value` would change the order of the fields and the digits of the number.
const PAYLOAD: &str = r#"{"z":1.50,"a":"Hello"}"#;
/// Would clear the screen in both the 7-bit and the 8-bit form.
const TEXT: &str = "a\u{1b}[2J\u{9b}2J";

fn start() -> Node {
    let keys = format!("shop:{PUBLISH_KEY}:publish,support:{READ_KEY}:read,admin:{ADMIN_KEY}:admin,author:{EDITOR_KEY}:editor");
    dedicated(&[("auth.api_keys", &keys)])
}

/// Runs a command line whose arguments contain no spaces.
fn attempt(node: &Node, key: &str, line: &str) -> CommandOutput {
    let url = node.url();
    run(&line.split_whitespace().chain(["--url", &url]).collect::<Vec<_>>(), &[("ENGAGE_API_KEY", key)])
}

/// Returns the output of a command that must succeed.
fn stdout_of(node: &Node, key: &str, line: &str) -> String {
    let output = attempt(node, key, line);
    output.succeeds();
    output.stdout
}

fn parsed(node: &Node, key: &str, line: &str) -> Value {
    serde_json::from_str(&stdout_of(node, key, &format!("{line} --json"))).expect("the output is JSON")
}

#[test]
fn launch_keeps_every_setting() {
    let node = start();
    let targeting = r#"--match {"seats":{"$gt":5}} --percent 2,5 --record plan,seats --trigger checkout
        --trigger-match {"total":{"$gt":50}} --trigger-count 3 --trigger-delay 10s --trigger-expires 2h"#;
    let put = format!("campaign put csat --payload {PAYLOAD} --name Checkout --draft --stop-after 9 --ends-at 2099-01-01 {targeting}");
    let draft = parsed(&node, EDITOR_KEY, &put);
    assert_eq!((&draft["state"], &draft["percent"], &draft["record"]), (&json!("draft"), &json!(2.5), &json!(["plan", "seats"])));
    let shown = stdout_of(&node, READ_KEY, "campaign show csat");
    for part in
        [r#"2.5% of {"seats":{"$gt":5}}"#, "name Checkout", r#"checkout matching {"total":{"$gt":50}}, count 3, delay 10s, expires 2h"#]
    {
        assert!(shown.contains(part), "{part}: {shown}");
    }
    let list = stdout_of(&node, READ_KEY, "campaign list");
    assert!(list.contains(" draft ") && list.contains("checkout  Checkout"), "{list}");

    let output = stdout_of(&node, EDITOR_KEY, "campaign launch csat --json");
    assert!(output.contains(PAYLOAD), "{output}");
    let launched: Value = serde_json::from_str(&output).expect("the output is JSON");
    assert_eq!((&launched["state"], &launched["draft"]), (&json!("running"), &json!(false)));
    for field in ["name", "audience", "percent", "trigger", "record", "engagement", "ends_at", "stop_after"] {
        assert_eq!(launched[field], draft[field], "{field}");
    }
    assert_eq!(parsed(&node, EDITOR_KEY, "campaign launch csat")["revision"], launched["revision"]);

    let actions: Vec<Value> =
        parsed(&node, ADMIN_KEY, "audit").as_array().expect("a list").iter().map(|entry| entry["action"].clone()).collect();
    assert_eq!(actions, ["campaign.launch", "campaign.create"]);
    let newest = stdout_of(&node, ADMIN_KEY, "audit --limit 1");
    assert!(newest.lines().count() == 2 && newest.contains("author  campaign.launch  csat"), "{newest}");
}

#[tokio::test]
async fn draft_can_be_tested_until_it_is_deleted() {
    let node = start();
    stdout_of(&node, EDITOR_KEY, "campaign put tour --payload {} --everyone --draft");
    let mut device = Device::connect_idle(&node, "ann", "phone").await;
    assert_eq!(stdout_of(&node, EDITOR_KEY, "campaign test tour ann"), "tour: test offered for ann\n");
    assert_eq!(device.expect("offer").await["id"], "tour");
    assert_eq!(parsed(&node, EDITOR_KEY, "campaign test tour bob")["state"], "queued");
    stdout_of(&node, EDITOR_KEY, "campaign delete tour");
    let launch = attempt(&node, EDITOR_KEY, "campaign launch tour");
    assert!(launch.code == 1 && launch.stderr.contains("cannot be launched"), "{}", launch.stderr);
}

#[tokio::test]
async fn attributes_and_events_lead_to_an_offer() {
    let node = start();
    let trigger = r#"--trigger checkout --trigger-match {"total":{"$gt":50}} --trigger-count 2"#;
    stdout_of(&node, EDITOR_KEY, &format!(r#"campaign put csat --payload {{}} --match {{"plan":"pro"}} {trigger}"#));
    let mut device = Device::connect_idle(&node, "ann", "phone").await;
    let reason = || parsed(&node, READ_KEY, "user explain ann")[0]["reason"].clone();
    assert_eq!(reason(), "audience");

    let attributes = json!({"plan": "pro", "company": TEXT});
    stdout_of(&node, PUBLISH_KEY, &format!("user attributes ann --set {attributes}"));
    assert_eq!(parsed(&node, READ_KEY, "user attributes ann")["attributes"], attributes);
    for line in ["user attributes ann", "user attributes ann --json"] {
        let output = stdout_of(&node, READ_KEY, line);
        assert!(output.contains("company") && !output.replace('\n', "").contains(char::is_control), "{output:?}");
    }

    let track = |id: &str| stdout_of(&node, PUBLISH_KEY, &format!(r#"user track ann checkout --properties {{"total":80}} --id {id}"#));
    assert_eq!([track("first"), track("first")], ["tracked checkout for ann\n"; 2]);
    assert_eq!(reason(), "trigger");
    track("second");
    assert_eq!(device.expect("offer").await["id"], "csat");
    let table = stdout_of(&node, READ_KEY, "user explain ann");
    assert!(table.lines().any(|line| line.split_whitespace().take(3).eq(["csat", "-", "open"])), "{table}");
}

#[test]
fn invalid_targeting_changes_nothing() {
    let node = start();
    for (options, code, cause) in [
        ("--everyone --percent 150", 2, "not a percentage from 0 to 100"),
        ("--everyone --trigger-count 3", 2, "--trigger <EVENT>"),
        ("--everyone --match {}", 2, "cannot be used with"),
        ("--match [1]", 2, "not a JSON object"),
        (r#"--match {"seats":{"$above":5}}"#, 1, "$above"),
    ] {
        let output = attempt(&node, EDITOR_KEY, &format!("campaign put csat --payload {{}} {options}"));
        assert!(output.code == code && output.stderr.contains(cause), "{options}: {}", output.stderr);
    }
    assert_eq!(parsed(&node, READ_KEY, "campaign list"), json!([]));
}

#[test]
fn audience_commands_estimate_and_list() {
    let node = start();
    for number in 0..6 {
        stdout_of(&node, PUBLISH_KEY, &format!(r#"user attributes u{number} --set {{"plan":"pro","seats":{number}}}"#));
    }
    let estimate = r#"audience estimate --match {"seats":{"$gt":1}}"#;
    assert_eq!(stdout_of(&node, READ_KEY, estimate), "4 of 6 known users\n");
    assert_eq!(stdout_of(&node, EDITOR_KEY, &format!("{estimate} --percent 50")), "about 2 of 6 known users\n");
    assert_eq!(parsed(&node, READ_KEY, estimate), json!({"users": 4, "known": 6, "exact": true, "warnings": []}));
    assert!(attempt(&node, READ_KEY, "audience estimate --tag plan=pro").stderr.contains("warning: no sampled user has the token tag"));
    assert_eq!(attempt(&node, READ_KEY, "audience estimate").code, 2);

    assert_eq!(stdout_of(&node, READ_KEY, "audience attributes"), "NAME   TYPES   COMMON VALUES\nplan   string  \"pro\"\nseats  number\n");
    assert_eq!(parsed(&node, READ_KEY, "audience attributes")["attributes"][0]["values"], json!(["pro"]));
}
