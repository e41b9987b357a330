//! Secrets must not leak into trace-level logs, command output, errors, metrics or `Debug` output. The tests plant
//! known secrets, exercise the node, and search all output for them.

use std::os::unix::fs::PermissionsExt as _;

use reqwest::Method;
use serde_json::json;

use crate::expected::expected_result;
use crate::nodes::settings;
use crate::support::api::{Api, engagements};
use crate::support::device::{Device, SUBPROTOCOL};
use crate::support::hello::Hello;
use crate::support::node::{ADMIN_KEY, Node, PUBLISH_KEY, READ_KEY};
use crate::support::runner::{Running, run};
use crate::support::token::{SECRET, device_token, token, unsigned, with_swapped_claims};

const CLUSTER_SECRET: &str = "the-planted-secret-of-the-nodes-0123456789";
const PAYLOAD: &str = "planted-payload-that-nobody-may-log";
const DATA: &str = "planted-data-that-nobody-may-log";
const WRONG_KEY: &str = "planted-key-that-is-wrong-0123456789";

/// The planted secrets, each with a name for failure messages.
struct Planted(Vec<(&'static str, String)>);

impl Planted {
    fn new() -> Planted {
        let fixed = [
            ("auth.jwt_secret", SECRET),
            ("cluster.secret", CLUSTER_SECRET),
            ("the publisher's key", PUBLISH_KEY),
            ("the reader's key", READ_KEY),
            ("the admin's key", ADMIN_KEY),
            ("a wrong key", WRONG_KEY),
            ("a payload", PAYLOAD),
            ("data", DATA),
        ];
        Planted(fixed.into_iter().map(|(name, text)| (name, text.to_owned())).collect())
    }

    /// Records the last long part of a token, normally its signature, as a secret. Returns the token.
    fn token(&mut self, name: &'static str, token: String) -> String {
        let part = token.rsplit('.').find(|part| part.len() > 20).expect("a token has long parts").to_owned();
        self.0.push((name, part));
        token
    }

    #[track_caller]
    fn assert_absent(&self, source: &str, text: &str) {
        for (name, planted) in &self.0 {
            assert!(!text.contains(planted.as_str()), "{name} leaked into {source}: {}", line_with(text, planted));
        }
    }
}

/// Returns the first line that contains `planted`.
fn line_with<'a>(text: &'a str, planted: &str) -> &'a str {
    text.lines().find(|line| line.contains(planted)).unwrap_or_default()
}

/// Sends valid and invalid requests that contain secrets.
async fn exercise_node(node: &Node, planted: &mut Planted) {
    let publisher = Api::publisher(node);
    publisher.queue("u", &json!({"id": "x", "payload": {"text": PAYLOAD}, "steps": 2})).await;
    publisher.publish("u", &json!({"id": "x", "payload": {"text": PAYLOAD}, "colour": PAYLOAD})).await;
    publisher.post_text(&engagements("u"), format!("{{\"id\":\"y\",\"payload\":\"{PAYLOAD}\",")).await;
    publisher.publish("u", &json!({"id": "n", "payload": PAYLOAD, "mode": "fire_and_forget"})).await;
    let good = planted.token("a good token", token("u"));
    let mut device = Hello::new("u", "d1").with("token", json!(good)).connect(node).await;
    let offer = device.expect("offer").await;
    device.expect("caught_up").await;
    device.ack_with_data(&offer, 1, &json!({"said": DATA})).await;
    let renewed = planted.token("a token that renews", device_token("u", "d1"));
    device.send(&json!({"type": "token", "token": renewed})).await;
    let wrong = planted.token("a token that renews nothing", with_swapped_claims("u", "somebody"));
    device.send(&json!({"type": "token", "token": wrong})).await;
    device.expect_error("unauthorized").await;
    for forged in [unsigned("forger"), with_swapped_claims("u", "victim")] {
        let forged = planted.token("a forged token", forged);
        let mut forger = Device::open(node).await;
        forger.send(Hello::new("u", "d2").with("token", json!(forged)).message()).await;
        forger.expect_error("unauthorized").await;
        let bearer = format!("Bearer {forged}");
        let headers = [("Sec-WebSocket-Protocol", SUBPROTOCOL), ("Authorization", bearer.as_str())];
        assert!(Device::open_with(node, &headers).await.is_err());
    }
    let in_url = planted.token("a token in the URL", token("url"));
    Device::open_at(node, &format!("/v1/connect?token={in_url}")).await.expect("the upgrade is accepted").vanish();
    let api = Api::with_key(node, Some(WRONG_KEY));
    for path in [format!("/v1/outcomes?token={in_url}"), format!("/no/such/route/{in_url}"), format!("/v1/users/u?{in_url}={in_url}")] {
        assert!(api.get(&path).await.status >= 400);
    }
    let posted = planted.token("a posted token", token("poster"));
    let ack = json!({"type": "ack", "id": "x", "window": "w1", "step": 1, "data": DATA});
    let post = json!({"token": posted, "device": "d1", "messages": [ack]});
    Api::with_key(node, None).post("/v1/messages", &post).await.ok(200);
    Api::reader(node).get("/v1/outcomes").await.lines();
}

/// Runs CLI commands with secrets, and returns the output of each.
fn run_commands(node: &Node, planted: &mut Planted) -> Vec<(&'static str, String)> {
    let url = node.url();
    let given = planted.token("a token of the command line", token("cli"));
    let mut outputs = Vec::new();
    let mut record = |name: &'static str, arguments: &[&str], environment: &[(&str, &str)]| {
        let arguments = [arguments, &["--url", &url]].concat();
        let output = run(&arguments, environment);
        outputs.push((name, format!("{}{}", output.stdout, output.stderr)));
    };
    let payload = format!("{{\"text\":\"{PAYLOAD}\"}}");
    record("publish", &["publish", "--user", "cli", "--id", "x", "--payload", &payload, "--key", PUBLISH_KEY], &[]);
    record("publish with a wrong key", &["publish", "--user", "cli", "--id", "x", "--payload", &payload], &[("ENGAGE_API_KEY", WRONG_KEY)]);
    record("status", &["status", "--json"], &[("ENGAGE_API_KEY", ADMIN_KEY)]);
    record("status with a wrong key", &["status", "--key", WRONG_KEY], &[]);
    record(
        "connect with a forged token",
        &["connect", "--user", "u", "--device", "d"],
        &[("ENGAGE_TOKEN", &with_swapped_claims("u", "victim"))],
    );
    record("help", &["connect", "--help"], &[("ENGAGE_TOKEN", &given), ("ENGAGE_API_KEY", ADMIN_KEY)]);
    // `connect` prints received payloads by design, so it runs as a user that has none.
    let mut device = Running::start(&["connect", "--user", "nobody", "--device", "d", "--url", &url, "--token", &token("nobody")], &[]);
    outputs.push(("connect", device.line() + &device.line()));
    let leak = format!(
        "[auth]\njwt_secret = \"{SECRET}\"\napi_keys = [{{ name = \"a b\", key = \"{ADMIN_KEY}\", role = \"x\" }}]\n[cluster]\nsecret = \"{CLUSTER_SECRET}\"\n"
    );
    let dir = tempfile::tempdir().expect("a temporary directory");
    let path = dir.path().join("engage.toml");
    std::fs::write(&path, leak).expect("a file can be written");
    let output = run(&["check", path.to_str().expect("a UTF-8 path")], &[("ENGAGE_WINDOW__LENGTH", "x")]);
    assert_eq!(output.code, 1);
    outputs.push(("check", format!("{}{}", output.stdout, output.stderr)));
    outputs
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn logs_metrics_and_output_contain_no_secrets_tokens_or_payloads() {
    let expected = expected_result("not shown");
    let mut node = Node::start(settings().with("log.level", "trace").with("http.access_log", "all").with("cluster.secret", CLUSTER_SECRET));
    let mut planted = Planted::new();
    exercise_node(&node, &mut planted).await;
    let outputs = run_commands(&node, &mut planted);
    let api = Api::with_key(&node, None);
    for path in ["/metrics", "/readyz", "/healthz", "/openapi.json", "/asyncapi.json"] {
        planted.assert_absent(path, &api.get(path).await.text);
    }
    let view = Api::admin(&node).get("/v1/cluster").await;
    planted.assert_absent("/v1/cluster", &view.text);
    for (name, text) in &outputs {
        planted.assert_absent(name, text);
    }
    node.request_stop();
    assert!(node.wait_for_exit().0.success());
    let log = node.log();
    planted.assert_absent("the log", &log);
    assert!(log.contains("node started") && log.lines().count() > 5, "{}: the log must still record events: {log}", expected.text());
}

#[tokio::test]
async fn errors_do_not_echo_misplaced_secrets() {
    let expected = expected_result("not shown");
    let node = crate::nodes::common();
    let api = Api::with_key(node, Some(WRONG_KEY));
    let mut responses = vec![
        api.get("/v1/cluster").await,
        api.post("/v1/messages", &json!({"token": {"x": WRONG_KEY}, "device": "d1", "messages": []})).await,
    ];
    let bad = api.request(Method::POST, "/v1/stream").body(format!("{{\"type\":\"hello\",\"token\":[\"{WRONG_KEY}\"],\"device\":\"d\"}}"));
    responses.push(api.send(bad).await);
    for response in responses {
        assert!(response.status >= 400 && !response.text.contains(WRONG_KEY), "{}: {response:?}", expected.text());
    }
    let mut device = Device::open(node).await;
    device.send(&json!({"type": "hello", "token": format!("{WRONG_KEY}.x.y"), "device": "d1"})).await;
    let error = device.expect("error").await;
    assert!(!error.to_string().contains(WRONG_KEY), "{error}");
}

#[tokio::test]
async fn user_ids_are_not_revealed_without_a_key() {
    let expected = expected_result("not shown");
    let node = crate::nodes::common();
    let user = crate::support::fresh("a-user-with-a-telling-name");
    Api::publisher(node).queue_plain(&user, "x").await;
    let mut device = Device::connect(node, &user, "a-device-with-a-telling-name").await;
    device.expect("offer").await;
    let api = Api::with_key(node, None);
    for path in ["/metrics", "/readyz", "/healthz", "/openapi.json", "/asyncapi.json"] {
        let text = api.get(path).await.text;
        assert!(!text.contains(&user) && !text.contains("telling-name"), "{}: {path}", expected.text());
    }
    // Without a key, known and unknown users get the same response.
    let (known, unknown) = (api.get(&format!("/v1/users/{user}")).await, api.get("/v1/users/nobody").await);
    assert_eq!((known.status, &known.text), (unknown.status, &unknown.text));
}

#[test]
fn debug_output_hides_secrets() {
    use engage::client::{self, Credential, Dial};
    use engage::cluster::links::LinkSecret;
    use engage::config::{ApiKey, Config, Role, Secret};
    use engage::http::middleware::auth::ApiKeys;
    use engage::ledger::model::engagement::Payload;
    use engage::protocol::{client_message, post, token::Verifier};
    let expected = expected_result("not shown");
    let mut config = Config::default();
    config.auth.jwt_secret = Some(Secret::new(SECRET));
    config.cluster.secret = Some(Secret::new(SECRET));
    config.auth.api_keys = vec![ApiKey { name: "a".to_owned(), key: Secret::new(SECRET), role: Role::Admin }];
    let hello_json = format!(r#"{{"type":"hello","token":"{SECRET}","device":"d1"}}"#);
    let renewal = format!(r#"{{"type":"token","token":"{SECRET}"}}"#);
    let ack = format!(r#"{{"type":"ack","id":"x","window":"w1","step":1,"data":"{SECRET}"}}"#);
    let posted = format!(r#"{{"token":"{SECRET}","device":"d1","messages":[{ack}]}}"#);
    let debug_outputs = [
        format!("{config:?} {config:#?}"),
        serde_json::to_string(&config).expect("the config serializes to JSON"),
        format!("{:?}", ApiKeys::new(config.auth.api_keys.clone())),
        format!("{:?}", LinkSecret::new(SECRET)),
        format!("{:?}", Verifier::from_secret(SECRET.as_bytes())),
        format!("{:?}", client_message::parse(&hello_json)),
        format!("{:?}", client_message::parse(&renewal)),
        format!("{:?}", client_message::parse(&ack)),
        format!("{:?}", post::parse(posted.as_bytes())),
        format!("{:?}", Payload(SECRET.as_bytes().to_vec().into())),
        format!("{:?}", Credential::new(SECRET)),
        format!("{:?}", client::Hello::new(SECRET, "d1")),
        format!("{:?}", client::ClientMessage::Token { token: Credential::new(SECRET) }),
        format!("{:?}", Dial::to("http://127.0.0.1:1").header("Authorization", format!("Bearer {SECRET}"))),
        format!("{:?}", client::Api::new("http://127.0.0.1:1", Some(SECRET))),
    ];
    for text in &debug_outputs {
        assert!(!text.contains(SECRET), "{}: {text}", expected.text());
        assert!(text.len() > 8, "the output is too short to be useful: {text}");
    }
}

#[tokio::test]
async fn data_directory_is_readable_only_by_its_owner() {
    let expected = expected_result("not shown");
    let node = Node::start(crate::support::node::Settings::new().with("cluster.shards", "1").with("cluster.secret", CLUSTER_SECRET));
    let mode = std::fs::metadata(node.data_dir()).expect("the data directory exists").permissions().mode() & 0o777;
    assert_eq!(mode, 0o700, "{}: the data directory contains payloads", expected.text());
}
