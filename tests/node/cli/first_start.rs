//! A first start without secrets. The node generates them, and the client commands find them.

use std::future::ready;
use std::os::unix::fs::PermissionsExt;

use crate::support::node::{Node, Settings};
use crate::support::runner::run;
use crate::support::token::SECRET;
use crate::support::{fresh, wait};

#[tokio::test]
async fn loopback_node_generates_secrets_that_client_commands_find() {
    let settings = Settings::new().without("auth.jwt_secret").without("auth.api_keys").without("cluster.shards");
    let mut node = Node::start(settings);
    let secrets = node.data_dir().join("secrets.toml");
    let mode = std::fs::metadata(&secrets).expect("the secrets file exists").permissions().mode();
    assert_eq!(mode & 0o777, 0o600, "only the owner can read the secrets");
    let generated = std::fs::read_to_string(&secrets).expect("the secrets can be read");

    let data_dir = node.data_dir();
    let address = node.address();
    let environment = [("ENGAGE_NODE__DATA_DIR", data_dir.to_str().expect("a UTF-8 path")), ("ENGAGE_HTTP__LISTEN", &address)];
    let (user, url) = (fresh("user"), node.url());
    for arguments in [
        vec!["publish", "--user", &user, "--id", "x", "--payload", "{}", "--url", &url],
        vec!["token", "--user", &user],
        vec!["status", "--url", &url],
    ] {
        let output = run(&arguments, &environment);
        assert_eq!(output.code, 0, "{arguments:?}: {}", output.stderr);
    }
    let printed = wait::until("the greeting is complete", || ready(Some(node.log()).filter(|log| log.contains("new cluster: ")))).await;
    for command in ["engage token", "engage publish", "engage connect"] {
        assert!(printed.contains(command), "the next commands to try are printed: {printed}");
    }
    for line in generated.lines().filter_map(|line| line.split('"').nth(1)).filter(|value| value.len() >= 32) {
        assert!(!printed.contains(line), "a secret is in the log");
    }

    node.stop_and_start_again();
    assert_eq!(std::fs::read_to_string(&secrets).expect("the secrets can be read"), generated, "the secrets are generated only once");
    assert_eq!(run(&["status", "--url", &url], &environment).code, 0);
    let console = format!("the console is at {url}/console; log in with the API key in");
    wait::until("each start prints the console's address", || ready((node.log().matches(&console).count() == 2).then_some(()))).await;
}

#[test]
fn first_start_logs_the_new_cluster_and_how_to_join_one() {
    let mut node = Node::start(Settings::new());
    node.stop_and_start_again();
    let log = node.log();
    let hints: Vec<&str> = log.lines().filter(|line| line.starts_with("new cluster: ")).collect();
    assert!(hints.len() == 1 && hints[0].contains("`engage join …`"), "only the first start logs the hint: {log}");
}

#[tokio::test]
async fn secrets_and_payloads_never_reach_the_log() {
    let mut node = Node::start(Settings::new().with("log.level", "debug"));
    let (api, user) = (crate::support::api::Api::admin(&node), fresh("user"));
    let payload = "a-payload-that-nobody-may-log";
    api.queue(&user, &serde_json::json!({"id": "x", "payload": payload})).await;
    let token = crate::support::token::token(&user);
    let hello = crate::support::hello::Hello::new(&user, "d1").with("token", serde_json::json!(token));
    let mut device = hello.connect(&node).await;
    let offer = device.expect("offer").await;
    device.expect("caught_up").await;
    device.ack_with_data(&offer, 1, &serde_json::json!("data-that-nobody-may-log")).await;
    device.close().await;
    node.request_stop();
    assert!(node.wait_for_exit().0.success());
    let log = node.log();
    for secret in [payload, &token, SECRET, crate::support::node::ADMIN_KEY, "data-that-nobody-may-log"] {
        assert!(!log.contains(secret), "{secret} is in the log");
    }
}

#[tokio::test]
async fn json_log_has_only_json_lines() {
    let mut node = Node::start(Settings::new().without("auth.jwt_secret").without("auth.api_keys").with("log.format", "json"));
    node.request_stop();
    node.wait_for_exit();
    let log = node.log();
    assert!(log.contains("engage serves") && log.contains("engage has stopped"), "{log}");
    for line in log.lines() {
        let entry: serde_json::Value = serde_json::from_str(line).unwrap_or_else(|error| panic!("{error}: {line}"));
        assert!(["timestamp", "level", "message"].iter().all(|field| entry[field].is_string()), "{line}");
    }
}
