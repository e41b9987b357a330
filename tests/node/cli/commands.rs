//! The client commands against a running node.

use reqwest::Method;
use serde_json::{Value, json};

use crate::nodes::common;
use crate::support::api::Api;
use crate::support::device::Device;
use crate::support::fresh;
use crate::support::hello::Hello;
use crate::support::node::{ADMIN_KEY, PUBLISH_KEY, READ_KEY};
use crate::support::runner::{CommandOutput, Running, run, run_unread};
use crate::support::token::SECRET;
use crate::support::wait::within;

pub(super) fn against_common(arguments: &[&str], key: &str) -> CommandOutput {
    let url = common().url();
    let mut all = arguments.to_vec();
    all.extend(["--url", &url]);
    run(&all, &[("ENGAGE_API_KEY", key), ("ENGAGE_AUTH__JWT_SECRET", SECRET)])
}

#[tokio::test]
async fn generated_token_authenticates_its_user() {
    let user = fresh("user");
    let output = run(&["token", "--user", &user, "--device", "d1", "--ttl", "10m"], &[("ENGAGE_AUTH__JWT_SECRET", SECRET)]);
    assert_eq!(output.code, 0, "{}", output.stderr);
    let token = output.stdout.trim();
    assert_eq!(output.stdout.lines().count(), 1, "nothing else on stdout: {}", output.stdout);
    let device = Hello::new("somebody", "d1").with("token", json!(token)).connect(common()).await;
    assert_eq!(device.welcome["user"], user);
}

#[test]
fn token_command_rejects_invalid_claims() {
    let (long_tag, long_id) = (format!("k={}", "x".repeat(2_000)), "u".repeat(129));
    for (arguments, cause) in
        [(&["--user", "ann", "--tag", &long_tag][..], "tags exceed 1 KiB"), (&["--user", &long_id], "sub is not valid")]
    {
        let output = run(&[&["token"][..], arguments].concat(), &[("ENGAGE_AUTH__JWT_SECRET", SECRET)]);
        assert!(
            output.code == 1 && output.stdout.is_empty() && output.stderr.contains(cause),
            "{}: {}{}",
            output.code,
            output.stdout,
            output.stderr
        );
    }
}

#[tokio::test]
async fn publish_reaches_the_device() {
    let user = fresh("user");
    let publish = ["publish", "--user", &user, "--id", "x", "--payload", r#"{"q":"grüß dich"}"#];
    let output = against_common(&publish, PUBLISH_KEY);
    assert_eq!(output.code, 0, "{}", output.stderr);
    assert!(output.stdout.contains("queued"), "{}", output.stdout);
    let mut device = Device::connect(common(), &user, "d1").await;
    assert_eq!(device.expect("offer").await["payload"], json!({"q": "grüß dich"}));
    let again = against_common(&publish, PUBLISH_KEY);
    assert_eq!((again.code, again.stdout.contains("duplicate")), (0, true), "{}", again.stdout);
}

#[tokio::test]
async fn publish_prints_warnings() {
    let user = fresh("user");
    let publish = ["publish", "--user", &user, "--id", "x", "--payload", "1"];
    assert_eq!(against_common(&publish, PUBLISH_KEY).stderr, "");
    Api::publisher(common()).delete(&format!("/v1/users/{user}/engagements/x")).await.ok(200);
    let again = against_common(&publish, PUBLISH_KEY);
    assert_eq!((again.code, again.stdout.starts_with("duplicate")), (0, true), "{}", again.stdout);
    assert!(again.stderr.contains("warning: `id` belongs to a withdrawn delivery"), "{}", again.stderr);
}

/// A payload that parsing would change. Field order matters, because the first key may be the default language, and the
/// number does not fit in a float.
const VERBATIM_PAYLOAD: &str = r#"{"b":1,"a":123456789012345678901}"#;

#[tokio::test]
async fn published_payload_is_offered_verbatim() {
    let user = fresh("user");
    against_common(&["publish", "--user", &user, "--id", "x", "--payload", VERBATIM_PAYLOAD], PUBLISH_KEY).succeeds();
    let api = Api::with_key(common(), None);
    let hello = Hello::new(&user, "d1").message().to_string();
    let request = api.request(Method::POST, "/v1/stream").header("content-type", "application/json").body(hello);
    let mut stream = within("the stream opens", request.send()).await.expect("the node responds");
    let mut text = String::new();
    while !text.contains("caught_up") {
        let chunk = within("an event", stream.chunk()).await.expect("the stream stays open").expect("another chunk");
        text.push_str(&String::from_utf8_lossy(&chunk));
    }
    assert!(text.contains(&format!("\"payload\":{VERBATIM_PAYLOAD}")), "{text}");
}

#[test]
fn campaign_payload_is_stored_verbatim() {
    let (id, home) = (fresh("campaign"), tempfile::tempdir().expect("a temporary directory"));
    let file = home.path().join("campaign.json");
    let spec = format!("{{\"engagement\": {{\"payload\":\n{VERBATIM_PAYLOAD}}}, \"audience\": \"listed\"}}\n");
    std::fs::write(&file, spec).expect("the file can be written");
    for given in [&["--payload", VERBATIM_PAYLOAD, "--listed"][..], &["--file", file.to_str().expect("a UTF-8 path")]] {
        against_common(&[&["campaign", "put", &id], given].concat(), PUBLISH_KEY).succeeds();
        let shown = against_common(&["campaign", "show", &id, "--json"], PUBLISH_KEY).stdout;
        assert!(shown.contains(&format!("\"payload\":{VERBATIM_PAYLOAD}")) && shown.contains("\"created_at\":"), "{shown}");
        against_common(&["campaign", "delete", &id], PUBLISH_KEY).succeeds();
    }
}

#[test]
fn publish_warns_about_a_payload_that_cannot_be_rendered() {
    let user = fresh("user");
    for (revision, status) in [("1", "queued"), ("1", "duplicate"), ("2", "updated")] {
        let survey = format!(r#"{{"kind":"survey","questions":[],"title":"{revision}"}}"#);
        let publish = ["publish", "--user", &user, "--id", "x", "--revision", revision, "--payload", &survey];
        let output = against_common(&publish, PUBLISH_KEY);
        assert!(output.code == 0 && output.stdout.starts_with(status), "{}{}", output.stdout, output.stderr);
        assert!(output.stderr.contains("warning: ") && output.stderr.contains("questions"), "{status}: {}", output.stderr);
    }
}

#[test]
fn key_may_end_in_a_newline_but_not_contain_control_characters() {
    against_common(&["campaign", "list"], &format!("{PUBLISH_KEY}\r\n")).succeeds();
    let output = against_common(&["campaign", "list"], "planted\u{1b}key");
    assert!(output.code == 1 && output.stderr.contains(r"contains the control character '\u{1b}'"), "{}: {}", output.code, output.stderr);
    assert!(!output.stderr.contains("planted") && !output.stderr.contains("is a node running"), "{}", output.stderr);
}

#[test]
fn answers_csv_starts_with_a_byte_order_mark() {
    let id = fresh("campaign");
    against_common(&["campaign", "put", &id, "--payload", "{}", "--listed"], PUBLISH_KEY).succeeds();
    let table = against_common(&["campaign", "answers", &id, "--csv"], READ_KEY).stdout;
    assert!(table.starts_with('\u{feff}') && table.contains("user"), "{table:?}");
    assert!(!against_common(&["campaign", "answers", &id], READ_KEY).stdout.contains('\u{feff}'));
}

#[tokio::test]
async fn key_may_be_passed_as_a_flag() {
    let (user, url) = (fresh("user"), common().url());
    let output = run(&["publish", "--user", &user, "--id", "x", "--payload", "1", "--url", &url, "--key", PUBLISH_KEY], &[]);
    assert_eq!(output.code, 0, "{}", output.stderr);
}

#[tokio::test]
async fn connect_prints_messages_and_acks_on_request() {
    let (api, user) = (Api::admin(common()), fresh("user"));
    api.queue_plain(&user, "x").await;
    let url = common().url();
    let connect = ["connect", "--user", &user, "--device", "d1", "--ack", "--json", "--url", &url];
    let mut running = Running::start(&connect, &[("ENGAGE_AUTH__JWT_SECRET", SECRET), ("ENGAGE_HTTP__LISTEN", &common().address())]);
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
    let output = against_common(&["status", "--json"], ADMIN_KEY);
    assert_eq!(output.code, 0, "{}", output.stderr);
    let status: Value = serde_json::from_str(&output.stdout).expect("JSON on stdout");
    assert!(status.to_string().contains("n1"), "{status}");
    let text = against_common(&["status"], ADMIN_KEY);
    assert_eq!(text.code, 0, "{}", text.stderr);
    assert!(text.stdout.contains("n1"), "{}", text.stdout);
}

#[test]
fn configured_read_or_publish_key_can_show_campaigns() {
    let (id, url) = (fresh("campaign"), common().url());
    against_common(&["campaign", "put", &id, "--payload", "{}", "--listed"], PUBLISH_KEY).succeeds();
    for (key, role) in [(READ_KEY, "read"), (PUBLISH_KEY, "publish")] {
        let configured = format!("desk:{key}:{role}");
        for verb in [&["campaign", "show", &id][..], &["campaign", "list"]] {
            let output = run(
                &[verb, &["--url", &url]].concat(),
                &[("ENGAGE_AUTH__API_KEYS", &configured), ("ENGAGE_HTTP__LISTEN", &common().address())],
            );
            assert!(output.code == 0 && output.stdout.contains(&id), "{role}: {}{}", output.stdout, output.stderr);
        }
    }
}

#[test]
fn failed_campaign_add_exits_with_1_when_stdout_is_closed() {
    let (id, ann, url) = (fresh("campaign"), fresh("ann"), common().url());
    against_common(&["campaign", "put", &id, "--payload", "{}", "--listed"], PUBLISH_KEY).succeeds();
    // `.` is not a valid user ID.
    let output = run_unread(&["campaign", "add", &id, &ann, ".", "--url", &url], &[("ENGAGE_API_KEY", PUBLISH_KEY)]);
    assert!(output.code == 1 && output.stderr.contains("1 could not be added"), "{}: {}", output.code, output.stderr);
    assert!(output.stderr.contains("cannot add \".\": "), "the error names the user: {}", output.stderr);
}

#[test]
fn failure_exits_with_1_and_reports_the_cause() {
    let rejected = against_common(&["publish", "--user", "u", "--id", "x", "--payload", "1"], READ_KEY);
    assert_eq!(rejected.code, 1, "{}", rejected.stdout);
    assert!(rejected.stderr.contains("forbidden") || rejected.stderr.contains("403"), "{}", rejected.stderr);
    assert!(rejected.stdout.is_empty(), "{}", rejected.stdout);
    let unreachable =
        run(&["publish", "--user", "u", "--id", "x", "--payload", "1", "--url", "http://127.0.0.1:1", "--key", PUBLISH_KEY], &[]);
    assert_eq!(unreachable.code, 1, "{}", unreachable.stdout);
    assert!(unreachable.stderr.contains("127.0.0.1:1"), "the error names the address: {}", unreachable.stderr);
    let secret_in_message =
        [&rejected, &unreachable].iter().any(|output| output.stderr.contains(PUBLISH_KEY) || output.stderr.contains(READ_KEY));
    assert!(!secret_in_message, "no key is printed");
}

#[test]
fn wrong_usage_exits_with_2() {
    for arguments in [&["publish"][..], &["token"], &["nonsense"], &["serve", "--nonsense"], &["connect", "--user", "u"], &["check"]] {
        let output = run(arguments, &[]);
        assert_eq!(output.code, 2, "{arguments:?}: {}", output.stderr);
        assert!(!output.stderr.is_empty() && output.stdout.is_empty(), "{arguments:?}: {}", output.stdout);
    }
    let payload = against_common(&["publish", "--user", "u", "--id", "x", "--payload", "{not json"], PUBLISH_KEY);
    assert!(matches!(payload.code, 1 | 2), "{}", payload.stdout);
}

#[test]
fn help_and_version_are_printed() {
    for arguments in [&["--help"][..], &["--version"], &["serve", "--help"]] {
        let output = run(arguments, &[]);
        assert_eq!((output.code, output.stdout.is_empty()), (0, false), "{arguments:?}");
    }
}

#[test]
fn local_credentials_are_not_sent_to_another_url() {
    let other = std::net::TcpListener::bind("127.0.0.1:0").expect("a free port");
    other.set_nonblocking(true).expect("the listener can be polled");
    let url = format!("http://{}", other.local_addr().expect("a bound address"));
    let (keys, listen) = (format!("ops:{ADMIN_KEY}:admin"), common().address());
    let local = [("ENGAGE_AUTH__API_KEYS", keys.as_str()), ("ENGAGE_AUTH__JWT_SECRET", SECRET), ("ENGAGE_HTTP__LISTEN", &listen)];
    for (verb, hint) in [(&["status"][..], "--key"), (&["connect", "--user", "ann", "--device", "d1"], "--token")] {
        let output = run(&[verb, &["--url", &url]].concat(), &local);
        assert!(output.code == 1 && output.stderr.contains("is not the local node") && output.stderr.contains(hint), "{}", output.stderr);
    }
    assert!(other.accept().is_err(), "no command has connected");
    run(&["status", "--url", &common().url().replace("127.0.0.1", "localhost")], &local).succeeds();
}
