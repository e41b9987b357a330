//! The client commands against a running node.

use reqwest::Method;
use serde_json::{Value, json};

use crate::nodes::common;
use crate::support::api::Api;
use crate::support::device::Device;
use crate::support::fresh;
use crate::support::hello::Hello;
use crate::support::node::{ADMIN_KEY, PUBLISH_KEY, READ_KEY};
use crate::support::runner::{Ran, Running, run, run_unread};
use crate::support::token::SECRET;
use crate::support::wait::within;

pub(super) fn against_common(arguments: &[&str], key: &str) -> Ran {
    let url = common().url();
    let mut all = arguments.to_vec();
    all.extend(["--url", &url]);
    run(&all, &[("ENGAGE_API_KEY", key), ("ENGAGE_AUTH__JWT_SECRET", SECRET)])
}

#[tokio::test]
async fn a_token_of_the_command_line_is_good_for_its_user() {
    let user = fresh("user");
    let ran = run(&["token", "--user", &user, "--device", "d1", "--ttl", "10m"], &[("ENGAGE_AUTH__JWT_SECRET", SECRET)]);
    assert_eq!(ran.code, 0, "{}", ran.stderr);
    let token = ran.stdout.trim();
    assert_eq!(ran.stdout.lines().count(), 1, "nothing else on stdout: {}", ran.stdout);
    let device = Hello::new("somebody", "d1").with("token", json!(token)).connect(common()).await;
    assert_eq!(device.welcome["user"], user);
}

#[test]
fn a_token_that_no_node_would_take_is_not_given_out() {
    let (long_tag, long_id) = (format!("k={}", "x".repeat(2_000)), "u".repeat(129));
    for (arguments, why) in [(&["--user", "ann", "--tag", &long_tag][..], "tags exceed 1 KiB"), (&["--user", &long_id], "sub is not valid")]
    {
        let ran = run(&[&["token"][..], arguments].concat(), &[("ENGAGE_AUTH__JWT_SECRET", SECRET)]);
        assert!(ran.code == 1 && ran.stdout.is_empty() && ran.stderr.contains(why), "{}: {}{}", ran.code, ran.stdout, ran.stderr);
    }
}

#[tokio::test]
async fn a_publish_of_the_command_line_reaches_the_device() {
    let user = fresh("user");
    let publish = ["publish", "--user", &user, "--id", "x", "--payload", r#"{"q":"grüß dich"}"#];
    let ran = against_common(&publish, PUBLISH_KEY);
    assert_eq!(ran.code, 0, "{}", ran.stderr);
    assert!(ran.stdout.contains("queued"), "{}", ran.stdout);
    let mut device = Device::connect(common(), &user, "d1").await;
    assert_eq!(device.expect("offer").await["payload"], json!({"q": "grüß dich"}));
    let again = against_common(&publish, PUBLISH_KEY);
    assert_eq!((again.code, again.stdout.contains("duplicate")), (0, true), "{}", again.stdout);
}

/// Its fields in their order, of which the first may be the default language, and a number that no float holds.
const WRITTEN: &str = r#"{"b":1,"a":123456789012345678901}"#;

#[tokio::test]
async fn a_published_payload_is_offered_as_it_was_written() {
    let user = fresh("user");
    against_common(&["publish", "--user", &user, "--id", "x", "--payload", WRITTEN], PUBLISH_KEY).succeeds();
    let api = Api::with_key(common(), None);
    let hello = Hello::new(&user, "d1").message().to_string();
    let request = api.request(Method::POST, "/v1/stream").header("content-type", "application/json").body(hello);
    let mut stream = within("the stream opens", request.send()).await.expect("the node answers");
    let mut text = String::new();
    while !text.contains("caught_up") {
        let chunk = within("an event", stream.chunk()).await.expect("the stream goes on").expect("it has not ended");
        text.push_str(&String::from_utf8_lossy(&chunk));
    }
    assert!(text.contains(&format!("\"payload\":{WRITTEN}")), "{text}");
}

#[test]
fn a_campaign_is_put_and_shown_as_it_was_written() {
    let (id, home) = (fresh("campaign"), tempfile::tempdir().expect("a temporary directory"));
    let file = home.path().join("campaign.json");
    let whole = format!("{{\"engagement\": {{\"payload\":\n{WRITTEN}}}, \"audience\": \"listed\"}}\n");
    std::fs::write(&file, whole).expect("it can be written");
    for given in [&["--payload", WRITTEN, "--listed"][..], &["--file", file.to_str().expect("a path of UTF-8")]] {
        against_common(&[&["campaign", "put", &id], given].concat(), PUBLISH_KEY).succeeds();
        let shown = against_common(&["campaign", "show", &id, "--json"], PUBLISH_KEY).stdout;
        assert!(shown.contains(&format!("\"payload\":{WRITTEN}")) && shown.contains("\"created_at\":"), "{shown}");
        against_common(&["campaign", "end", &id], PUBLISH_KEY).succeeds();
    }
}

#[test]
fn a_publish_of_the_command_line_names_what_can_not_be_drawn() {
    let user = fresh("user");
    for (revision, status) in [("1", "queued"), ("1", "duplicate"), ("2", "updated")] {
        let survey = format!(r#"{{"kind":"survey","questions":[],"title":"{revision}"}}"#);
        let publish = ["publish", "--user", &user, "--id", "x", "--revision", revision, "--payload", &survey];
        let ran = against_common(&publish, PUBLISH_KEY);
        assert!(ran.code == 0 && ran.stdout.starts_with(status), "{}{}", ran.stdout, ran.stderr);
        assert!(ran.stderr.contains("warning: ") && ran.stderr.contains("questions"), "{status}: {}", ran.stderr);
    }
}

#[test]
fn a_key_may_bring_the_end_of_its_line_and_one_with_a_control_character_is_told_as_such() {
    against_common(&["campaign", "list"], &format!("{PUBLISH_KEY}\r\n")).succeeds();
    let ran = against_common(&["campaign", "list"], "planted\u{1b}key");
    assert!(ran.code == 1 && ran.stderr.contains(r"contains the control character '\u{1b}'"), "{}: {}", ran.code, ran.stderr);
    assert!(!ran.stderr.contains("planted") && !ran.stderr.contains("is a node running"), "{}", ran.stderr);
}

#[test]
fn answers_for_a_spreadsheet_begin_with_the_mark_that_excel_needs() {
    let id = fresh("campaign");
    against_common(&["campaign", "put", &id, "--payload", "{}", "--listed"], PUBLISH_KEY).succeeds();
    let table = against_common(&["campaign", "answers", &id, "--csv"], READ_KEY).stdout;
    assert!(table.starts_with('\u{feff}') && table.contains("user"), "{table:?}");
    assert!(!against_common(&["campaign", "answers", &id], READ_KEY).stdout.contains('\u{feff}'));
}

#[tokio::test]
async fn a_key_may_stand_on_the_command_line() {
    let (user, url) = (fresh("user"), common().url());
    let ran = run(&["publish", "--user", &user, "--id", "x", "--payload", "1", "--url", &url, "--key", PUBLISH_KEY], &[]);
    assert_eq!(ran.code, 0, "{}", ran.stderr);
}

#[tokio::test]
async fn connect_prints_messages_and_acks_them_when_told_to() {
    let (api, user) = (Api::admin(common()), fresh("user"));
    api.queue_plain(&user, "x").await;
    let url = common().url();
    let connect = ["connect", "--user", &user, "--device", "d1", "--ack", "--json", "--url", &url];
    let mut running = Running::start(&connect, &[("ENGAGE_AUTH__JWT_SECRET", SECRET)]);
    let mut seen: Vec<String> = Vec::new();
    while !seen.iter().any(|kind| kind == "confirm") {
        let line = running.line();
        let message: Value = serde_json::from_str(&line).unwrap_or_else(|error| panic!("not JSON ({error}): {line}"));
        seen.push(message["type"].as_str().unwrap_or_default().to_owned());
    }
    assert!(seen.iter().any(|kind| kind == "welcome") && seen.iter().any(|kind| kind == "offer"), "{seen:?}");
    assert_eq!(api.delivery(&user, "x").await["state"], "completed");
}

#[tokio::test]
async fn status_shows_the_node_and_its_shards() {
    let ran = against_common(&["status", "--json"], ADMIN_KEY);
    assert_eq!(ran.code, 0, "{}", ran.stderr);
    let status: Value = serde_json::from_str(&ran.stdout).expect("JSON on stdout");
    assert!(status.to_string().contains("n1"), "{status}");
    let text = against_common(&["status"], ADMIN_KEY);
    assert_eq!(text.code, 0, "{}", text.stderr);
    assert!(text.stdout.contains("n1"), "{}", text.stdout);
}

#[test]
fn a_configured_key_that_reads_or_publishes_is_enough_to_see_campaigns() {
    let (id, url) = (fresh("campaign"), common().url());
    against_common(&["campaign", "put", &id, "--payload", "{}", "--listed"], PUBLISH_KEY).succeeds();
    for (key, role) in [(READ_KEY, "read"), (PUBLISH_KEY, "publish")] {
        let configured = format!("desk:{key}:{role}");
        for verb in [&["campaign", "show", &id][..], &["campaign", "list"]] {
            let ran = run(&[verb, &["--url", &url]].concat(), &[("ENGAGE_AUTH__API_KEYS", &configured)]);
            assert!(ran.code == 0 && ran.stdout.contains(&id), "{role}: {}{}", ran.stdout, ran.stderr);
        }
    }
}

#[test]
fn people_who_could_not_be_listed_are_told_by_the_exit_code_also_where_nobody_reads_on() {
    let (id, ann, url) = (fresh("campaign"), fresh("ann"), common().url());
    against_common(&["campaign", "put", &id, "--payload", "{}", "--listed"], PUBLISH_KEY).succeeds();
    // No user has such an id.
    let ran = run_unread(&["campaign", "add", &id, &ann, ".", "--url", &url], &[("ENGAGE_API_KEY", PUBLISH_KEY)]);
    assert!(ran.code == 1 && ran.stderr.contains("1 could not be added"), "{}: {}", ran.code, ran.stderr);
    assert!(ran.stderr.contains("cannot add \".\": "), "it says who: {}", ran.stderr);
}

#[test]
fn what_fails_exits_with_1_and_says_why() {
    let refused = against_common(&["publish", "--user", "u", "--id", "x", "--payload", "1"], READ_KEY);
    assert_eq!(refused.code, 1, "{}", refused.stdout);
    assert!(refused.stderr.contains("forbidden") || refused.stderr.contains("403"), "{}", refused.stderr);
    assert!(refused.stdout.is_empty(), "{}", refused.stdout);
    let nobody = run(&["publish", "--user", "u", "--id", "x", "--payload", "1", "--url", "http://127.0.0.1:1", "--key", PUBLISH_KEY], &[]);
    assert_eq!(nobody.code, 1, "{}", nobody.stdout);
    assert!(nobody.stderr.contains("127.0.0.1:1"), "it names whom it could not reach: {}", nobody.stderr);
    let secret_in_message = [&refused, &nobody].iter().any(|ran| ran.stderr.contains(PUBLISH_KEY) || ran.stderr.contains(READ_KEY));
    assert!(!secret_in_message, "no key is printed");
}

#[test]
fn wrong_usage_exits_with_2() {
    for arguments in [&["publish"][..], &["token"], &["nonsense"], &["serve", "--nonsense"], &["connect", "--user", "u"], &["check"]] {
        let ran = run(arguments, &[]);
        assert_eq!(ran.code, 2, "{arguments:?}: {}", ran.stderr);
        assert!(!ran.stderr.is_empty() && ran.stdout.is_empty(), "{arguments:?}: {}", ran.stdout);
    }
    let payload = against_common(&["publish", "--user", "u", "--id", "x", "--payload", "{not json"], PUBLISH_KEY);
    assert!(matches!(payload.code, 1 | 2), "{}", payload.stdout);
}

#[test]
fn help_and_version_are_there() {
    for arguments in [&["--help"][..], &["--version"], &["serve", "--help"]] {
        let ran = run(arguments, &[]);
        assert_eq!((ran.code, ran.stdout.is_empty()), (0, false), "{arguments:?}");
    }
}
