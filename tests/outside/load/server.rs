//! The node under test, running as a separate process.

use std::fmt;
use std::net::{SocketAddr, TcpListener};
use std::process::{Child, Command, Stdio};
use std::time::Duration;

use engage::ledger::model::ids::{DeviceId, UserId};
use serde_json::{Value, json};
use tempfile::TempDir;

const KEY: &str = "bench-key-0123456789";
const SECRET: &str = "bench-secret-0123456789-0123456789";

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Storage {
    Memory,
    Disk,
}

impl fmt::Display for Storage {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(if *self == Storage::Memory { "memory" } else { "disk" })
    }
}

/// A running node. Dropping it kills the process.
pub struct Server {
    pub address: SocketAddr,
    process: Child,
    pub api: ApiClient,
    _data: TempDir,
}

impl Drop for Server {
    fn drop(&mut self) {
        self.kill();
    }
}

/// Returns an unused loopback address.
pub fn free_address() -> SocketAddr {
    TcpListener::bind("127.0.0.1:0").and_then(|listener| listener.local_addr()).expect("a port is free")
}

impl Server {
    /// Starts a node with these arguments. `settings` adds environment variables to the common ones.
    pub fn launch(storage: Storage, arguments: &[&str], settings: &[(&str, &str)]) -> Server {
        let _ = rustls::crypto::aws_lc_rs::default_provider().install_default();
        let data = tempfile::tempdir().expect("a temporary directory");
        let address = free_address();
        let binary = std::env::var("ENGAGE_BIN").unwrap_or_else(|_| env!("CARGO_BIN_EXE_engage").to_owned());
        let process = Command::new(binary)
            .args(arguments)
            .env("ENGAGE_NODE__DATA_DIR", data.path())
            .env("ENGAGE_NODE__STORAGE", storage.to_string())
            .env("ENGAGE_HTTP__LISTEN", address.to_string())
            .env("ENGAGE_AUTH__JWT_SECRET", SECRET)
            .env("ENGAGE_AUTH__API_KEYS", format!("bench:{KEY}:admin"))
            .env("ENGAGE_CLUSTER__SECRET", SECRET)
            .env("ENGAGE_LIMITS__MESSAGES_PER_SECOND", "1000000")
            .env("ENGAGE_LOG__LEVEL", "warn")
            .envs(settings.iter().copied())
            .current_dir(data.path())
            .stdout(Stdio::null())
            .spawn()
            .expect("the node starts");
        Server { address, process, api: ApiClient { address, http: reqwest::Client::new() }, _data: data }
    }

    /// Kills the process, to simulate a crash.
    pub fn kill(&mut self) {
        let _ = self.process.kill();
        let _ = self.process.wait();
    }

    /// Waits until `/readyz` succeeds.
    pub async fn wait_until_ready(&self) {
        for _ in 0..400 {
            let response = self.api.http.get(format!("http://{}/readyz", self.address)).send().await;
            if response.is_ok_and(|response| response.status().is_success()) {
                return;
            }
            tokio::time::sleep(Duration::from_millis(50)).await;
        }
        panic!("the node is not ready after 20 s");
    }

    /// Publishes one engagement to `users`. Returns the window ID for each user.
    pub async fn publish(&self, users: &[String], id: &str, steps: u32) -> Vec<String> {
        let response = self.try_publish(users, id, steps).await.expect("the node responds");
        let results = response["results"].as_array().unwrap_or_else(|| panic!("{response}"));
        let windows = results.iter().map(|result| result["window"].as_str().unwrap_or_else(|| panic!("{result}")).to_string());
        windows.collect()
    }

    /// Like `publish`, but returns the raw response or the transport error.
    pub async fn try_publish(&self, users: &[String], id: &str, steps: u32) -> Result<Value, reqwest::Error> {
        let body = json!({"users": users, "engagement": {"id": id, "payload": {"text": "x".repeat(200)}, "steps": steps}});
        self.api.try_publish_body(&body).await
    }

    /// Sends a GET request and parses the response as JSON.
    pub async fn get(&self, path: &str) -> Result<Value, reqwest::Error> {
        self.api.get(path).await?.json().await
    }

    /// Sends a GET request and returns the response as text.
    pub async fn get_text(&self, path: &str) -> Result<String, reqwest::Error> {
        self.api.get(path).await?.text().await
    }

    pub fn token(&self, user: &str) -> String {
        let user = UserId::parse(user).expect("a valid id");
        let expires_at_s = engage::util::clock::wall_ms() / 1_000 + 3_600;
        engage::protocol::token::mint_hs256(SECRET.as_bytes(), &user, None::<&DeviceId>, expires_at_s).expect("the token is signed")
    }

    /// Resident memory of the process.
    pub fn resident_bytes(&self) -> u64 {
        let status = std::fs::read_to_string(format!("/proc/{}/status", self.process.id())).expect("the process is running");
        let line = status.lines().find(|line| line.starts_with("VmRSS:")).expect("the status has a VmRSS line");
        line.split_whitespace().nth(1).and_then(|kib| kib.parse::<u64>().ok()).expect("a number") * 1024
    }
}

/// A client for the node's HTTP API, which tasks can clone.
#[derive(Clone)]
pub struct ApiClient {
    address: SocketAddr,
    http: reqwest::Client,
}

impl ApiClient {
    /// Sends `body` as a bulk publish.
    pub async fn try_publish_body(&self, body: &Value) -> Result<Value, reqwest::Error> {
        let request = self.http.post(format!("http://{}/v1/engagements", self.address)).bearer_auth(KEY).json(body);
        request.send().await?.json().await
    }

    async fn get(&self, path: &str) -> Result<reqwest::Response, reqwest::Error> {
        self.http.get(format!("http://{}{path}", self.address)).bearer_auth(KEY).send().await
    }
}
