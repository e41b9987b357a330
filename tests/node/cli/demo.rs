//! `engage demo` runs three nodes and a web page, and cleans up when it exits.

use std::path::Path;
use std::time::Duration;

use reqwest::header::{HOST, ORIGIN};
use reqwest::{Client, Method, StatusCode};
use rustix::process::{Pid, Signal, kill_process, test_kill_process};
use serde_json::{Value, json};

use crate::support::runner::{Running, run};
use crate::support::wait::{until, until_with_deadline};

/// Long enough for a failover or a node restart on a busy machine.
const DEADLINE: Duration = Duration::from_secs(30);

/// A running demo, with the requests that its page sends.
struct Demo {
    running: Running,
    url: String,
    http: Client,
    folder: tempfile::TempDir,
}

impl Demo {
    /// Starts a demo on a free port, with its own temporary directory.
    fn start() -> Demo {
        let folder = tempfile::tempdir().expect("a temporary directory");
        let temp_dir = folder.path().to_str().expect("a UTF-8 path");
        // The demo must ignore the user's settings. No node could start with these.
        let invalid_settings =
            [("ENGAGE_CLUSTER__SHARDS", "none"), ("ENGAGE_CONFIG", "/nowhere/engage.toml"), ("ENGAGE_HTTP__LISTEN", "nowhere")];
        let environment: Vec<(&str, &str)> = invalid_settings.into_iter().chain([("TMPDIR", temp_dir)]).collect();
        let mut running = Running::start(&["demo", "--no-open"], &environment);
        let url = running.line();
        Demo { running, url, http: Client::builder().no_proxy().build().expect("a client"), folder }
    }

    async fn call(&self, method: Method, path: &str, body: &Value) -> (StatusCode, Value) {
        let request = self.http.request(method, format!("{}{path}", self.url)).header(ORIGIN, &self.url).json(body);
        let response = request.send().await.expect("the demo responds");
        let status = response.status();
        let text = response.text().await.expect("a text body");
        (status, serde_json::from_str(&text).unwrap_or(Value::String(text)))
    }

    async fn state(&self) -> Value {
        self.call(Method::GET, "/demo/state", &Value::Null).await.1
    }

    async fn post_action(&self, path: &str) {
        assert_eq!(self.call(Method::POST, path, &Value::Null).await.0, StatusCode::NO_CONTENT, "{path}");
    }

    /// Waits for the node that owns the user.
    async fn owner(&self) -> String {
        until("a node owns the user", async || self.state().await["owner"].as_str().map(str::to_owned)).await
    }

    async fn until_node_is(&self, name: &str, state: &str) {
        let has_state = async || {
            self.state().await["nodes"].as_array()?.iter().any(|node| node["name"] == name && node["state"] == state).then_some(())
        };
        until_with_deadline(DEADLINE, has_state, || format!("{name} is {state}")).await;
    }

    async fn node_pids(&self) -> Vec<i32> {
        let state = self.state().await;
        let nodes = state["nodes"].as_array().expect("nodes").iter();
        nodes.map(|node| i32::try_from(node["pid"].as_i64().expect("a running node has a PID")).expect("the PID fits in i32")).collect()
    }

    fn signal(&self, signal: Signal) {
        let id = i32::try_from(self.running.id()).expect("the PID fits in i32");
        kill_process(Pid::from_raw(id).expect("a non-zero PID"), signal).expect("the demo can be signalled");
    }
}

/// Returns whether a process is running. A zombie does not count.
fn is_running(id: i32) -> bool {
    let exists = test_kill_process(Pid::from_raw(id).expect("a non-zero PID")).is_ok();
    let stat = std::fs::read_to_string(format!("/proc/{id}/stat")).unwrap_or_default();
    exists && !stat.rsplit_once(") ").is_some_and(|(_, state)| state.starts_with('Z'))
}

fn is_empty(folder: &Path) -> bool {
    std::fs::read_dir(folder).expect("the directory can be listed").next().is_none()
}

#[tokio::test]
async fn demo_survives_a_node_kill_and_cleans_up() {
    let mut demo = Demo::start();
    let page = demo.http.get(&demo.url).send().await.expect("the page is served");
    let policy = page.headers()["content-security-policy"].to_str().expect("valid text").to_owned();
    assert!(policy.contains("default-src 'none'") && policy.contains("frame-ancestors 'self'") && !policy.contains("unsafe"), "{policy}");
    assert!(page.text().await.expect("valid text").contains("<title>engage demo</title>"));

    let (status, published) = demo.call(Method::POST, "/demo/engagements", &json!({"id": "x", "payload": {}})).await;
    assert_eq!((status, &published["status"]), (StatusCode::CREATED, &json!("queued")));
    let owner = demo.owner().await;
    demo.post_action(&format!("/demo/nodes/{owner}/kill")).await;
    demo.until_node_is(&owner, "down").await;
    let has_new_owner = async || (demo.owner().await != owner).then_some(());
    until_with_deadline(DEADLINE, has_new_owner, || format!("another node takes over from {owner}")).await;
    let (_, again) = demo.call(Method::POST, "/demo/engagements", &json!({"id": "x", "payload": {}})).await;
    assert_eq!(again["status"], "duplicate", "the accepted publish survives the failover");
    demo.post_action(&format!("/demo/nodes/{owner}/start")).await;
    demo.until_node_is(&owner, "up").await;

    let nodes = demo.node_pids().await;
    assert!(nodes.len() == 3 && nodes.iter().all(|id| is_running(*id)));
    assert!(!is_empty(demo.folder.path()), "the demo has written its data");
    demo.signal(Signal::TERM);
    assert_eq!(demo.running.wait_for_exit(), 0);
    assert!(!nodes.iter().any(|id| is_running(*id)), "the nodes exit with the demo");
    assert!(is_empty(demo.folder.path()), "the demo has removed its data");
}

#[tokio::test]
async fn killing_the_demo_stops_its_nodes() {
    let demo = Demo::start();
    let nodes = demo.node_pids().await;
    demo.signal(Signal::KILL);
    until("the nodes exit", async || (!nodes.iter().any(|id| is_running(*id))).then_some(())).await;
}

#[tokio::test]
async fn demo_accepts_requests_only_from_its_own_page() {
    let demo = Demo::start();
    let owner = demo.owner().await;
    let kill = format!("{}/demo/nodes/{owner}/kill", demo.url);
    let token = format!("{}/demo/devices/phone/token", demo.url);
    for url in [&kill, &token] {
        for request in [
            demo.http.post(url),
            demo.http.post(url).header(ORIGIN, "https://evil.example"),
            demo.http.post(url).header(ORIGIN, "null"),
            demo.http.post(url).header(HOST, "evil.example").header(ORIGIN, "http://evil.example"),
        ] {
            let response = request.send().await.expect("the demo responds");
            assert_eq!(response.status(), StatusCode::FORBIDDEN);
            assert!(!response.text().await.expect("valid text").contains("eyJ"), "the response contains no token");
        }
    }
    let state = demo.http.get(format!("{}/demo/state", demo.url)).header(HOST, "evil.example").send().await.expect("the demo responds");
    assert_eq!(state.status(), StatusCode::FORBIDDEN);
    let nodes = demo.node_pids().await;
    assert!(nodes.len() == 3 && nodes.iter().all(|id| is_running(*id)), "no node was killed");
    let (status, token) = demo.call(Method::POST, "/demo/devices/phone/token", &Value::Null).await;
    assert!(status == StatusCode::OK && token["token"].as_str().is_some_and(|token| token.starts_with("eyJ")));
}

#[test]
fn demo_help_describes_the_cluster_and_options() {
    let output = run(&["demo", "--help"], &[]);
    output.succeeds();
    for word in ["three-node cluster", "ignores configuration", "--port", "--no-open", "127.0.0.1"] {
        assert!(output.stdout.contains(word), "{word}: {}", output.stdout);
    }
}
