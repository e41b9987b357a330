//! A single node as a real process on free loopback ports, configured through the environment. It can be killed,
//! stopped and restarted with the same data. The process and its data are removed however the test process exits.

use std::collections::BTreeMap;
use std::io::{Read, Write};
use std::net::TcpStream;
use std::path::PathBuf;
use std::process::ExitStatus;
use std::time::Duration;

use rustix::process::Signal;

use super::ports::reserve_port;
use super::process::{Process, Start, log_path, tail};
use super::token::SECRET;
use super::wait::{self, until_blocking};

/// The API keys of every test node, one per role.
pub const PUBLISH_KEY: &str = "key-of-the-publisher-0123456789abcdef";
pub const READ_KEY: &str = "key-of-the-reader-0123456789abcdef012";
pub const ADMIN_KEY: &str = "key-of-the-admin-0123456789abcdef0123";

/// The number of log lines printed when a test fails.
const LOG_LINES: usize = 40;

/// A node's configuration, with keys of the form `section.key`.
#[derive(Clone)]
pub struct Settings(BTreeMap<String, String>);

impl Settings {
    /// Returns the default configuration with the test secrets, and few shards for a fast start.
    pub fn new() -> Settings {
        Settings(BTreeMap::new())
            .with("auth.jwt_secret", SECRET)
            .with("auth.api_keys", &format!("publisher:{PUBLISH_KEY}:publish,reader:{READ_KEY}:read,admin:{ADMIN_KEY}:admin"))
            .with("cluster.shards", "4")
    }

    /// Sets one key.
    pub fn with(mut self, key: &str, value: &str) -> Settings {
        self.0.insert(format!("ENGAGE_{}", key.replace('.', "__").to_uppercase()), value.to_owned());
        self
    }

    /// Returns the settings as environment variables.
    pub fn environment(&self) -> &BTreeMap<String, String> {
        &self.0
    }

    /// Resets one key to its default.
    pub fn without(mut self, key: &str) -> Settings {
        self.0.remove(&format!("ENGAGE_{}", key.replace('.', "__").to_uppercase()));
        self
    }
}

/// A node's HTTP address. It stays the same across restarts.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Address(pub String);

/// A standalone test node.
pub struct Node {
    home: PathBuf,
    settings: Settings,
    http_port: u16,
    /// Overrides the inherited limit on open files.
    open_files: Option<u32>,
    process: Option<Process>,
}

impl Node {
    /// Starts a node and waits until it is ready.
    pub fn start(settings: Settings) -> Node {
        Node::start_with(settings, None)
    }

    /// Starts a node with a limit on open files, and waits until it is ready.
    pub fn start_with_open_files(settings: Settings, open_files: u32) -> Node {
        Node::start_with(settings, Some(open_files))
    }

    fn start_with(settings: Settings, open_files: Option<u32>) -> Node {
        let home = tempfile::Builder::new().prefix("engage-test-").tempdir().expect("a temporary directory").keep();
        let http_port = reserve_port();
        let settings = settings
            .with("node.data_dir", home.join("data").to_str().expect("a UTF-8 path"))
            .with("http.listen", &format!("127.0.0.1:{http_port}"))
            .with("cluster.listen", &format!("127.0.0.1:{}", reserve_port()));
        let mut node = Node { home, settings, http_port, open_files, process: None };
        node.start_again();
        node
    }

    /// Restarts the node with its data and waits until it is ready.
    pub fn start_again(&mut self) {
        self.spawn();
        self.wait_until_ready();
    }

    /// Like [`Node::start_again`], without blocking the test's other tasks.
    pub async fn start_again_async(&mut self) {
        self.spawn();
        wait::until("the node is ready", || std::future::ready(self.is_ready_now().then_some(()))).await;
    }

    /// Starts the node again on data that it must reject, and waits until it exits.
    pub fn start_again_until_exit(&mut self) -> ExitStatus {
        self.spawn();
        self.wait_for_exit().0
    }

    fn spawn(&mut self) {
        assert!(self.process.is_none(), "the node is already running");
        let environment = self.settings.environment();
        let start = Start { arguments: &["serve"], environment, home: &self.home, open_files: self.open_files, host: None };
        self.process = Some(Process::spawn(&start));
    }

    /// `http://127.0.0.1:port`
    pub fn url(&self) -> String {
        format!("http://{}", self.address())
    }

    /// `127.0.0.1:port`
    pub fn address(&self) -> String {
        format!("127.0.0.1:{}", self.http_port)
    }

    /// Returns an owned address, for tasks that keep running while the node is down.
    pub fn address_of(&self) -> Address {
        Address(self.address())
    }

    pub fn process_id(&self) -> u32 {
        self.process.as_ref().expect("the node is running").id()
    }

    /// The node's data directory.
    pub fn data_dir(&self) -> PathBuf {
        self.home.join("data")
    }

    /// Returns the stdout and stderr of all of the node's runs.
    pub fn log(&self) -> String {
        std::fs::read_to_string(log_path(&self.home)).unwrap_or_default()
    }

    /// Kills the process with SIGKILL.
    pub fn kill(&mut self) {
        self.process.take().expect("the node is running").kill();
    }

    /// Sends SIGTERM without waiting.
    pub fn request_stop(&self) {
        self.process.as_ref().expect("the node is running").signal(Signal::TERM);
    }

    /// Sends SIGHUP, which makes the node reload its files.
    pub fn send_sighup(&self) {
        self.process.as_ref().expect("the node is running").signal(Signal::HUP);
    }

    /// Waits for the process to exit. Returns its status and the time waited.
    pub fn wait_for_exit(&mut self) -> (ExitStatus, Duration) {
        self.process.take().expect("the node is running").wait_for_exit()
    }

    /// Stops the node gracefully and restarts it.
    pub fn stop_and_start_again(&mut self) {
        self.request_stop();
        let (status, _) = self.wait_for_exit();
        assert!(status.success(), "expected exit code 0 after a stop, got {status}; end of the log: {}", tail(&self.log(), LOG_LINES));
        self.start_again();
    }

    fn wait_until_ready(&mut self) {
        until_blocking("the node is ready", || self.is_ready_now().then_some(()));
    }

    fn is_ready_now(&mut self) -> bool {
        if let Some(status) = self.process.as_mut().expect("the node was started").exit_status() {
            panic!("the node exited ({status}) before it was ready: {}", tail(&self.log(), LOG_LINES));
        }
        is_ready(&self.address())
    }
}

impl Drop for Node {
    fn drop(&mut self) {
        if self.process.is_some() {
            self.kill();
        }
        if std::thread::panicking() {
            eprintln!("end of the node's log: {}", tail(&self.log(), LOG_LINES));
        }
        let _ = std::fs::remove_dir_all(&self.home);
    }
}

/// Returns whether `/readyz` responds with 200.
pub fn is_ready(address: &str) -> bool {
    let Ok(mut socket) = TcpStream::connect(address) else { return false };
    let request = format!("GET /readyz HTTP/1.1\r\nHost: {address}\r\nConnection: close\r\n\r\n");
    let mut response = String::new();
    socket.set_read_timeout(Some(Duration::from_secs(2))).expect("a timeout can be set");
    socket.write_all(request.as_bytes()).is_ok() && socket.read_to_string(&mut response).is_ok() && response.starts_with("HTTP/1.1 200")
}
