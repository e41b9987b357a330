//! One node of a test cluster: its ports, its data and its current process.

use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::process::{Command, ExitStatus};
use std::time::Duration;

use rustix::process::Signal;

use super::api::Api;
use super::host::Host;
use super::node::{ADMIN_KEY, Address, PUBLISH_KEY, Settings, is_ready};
use super::ports::reserve_port;
use super::process::{Process, Start, log_path, tail};

/// The state of a node's process.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ProcessState {
    Down,
    Up,
    Paused,
}

/// A node of a cluster.
pub struct Member {
    /// `n1`, `n2`, …
    pub name: String,
    home: PathBuf,
    host: Host,
    settings: Settings,
    http: Address,
    listen: SocketAddr,
    /// The address that other nodes connect to.
    advertised: SocketAddr,
    process: Option<Process>,
    is_paused: bool,
}

impl Member {
    /// Creates a node on a host, without starting it.
    pub fn new(name: &str, settings: Settings, host: Host) -> Member {
        let home = tempfile::Builder::new().prefix("engage-test-").tempdir().expect("a temporary directory").keep();
        let (http, listen) = host.addresses();
        let http = Address(http.to_string());
        let settings = settings
            .with("node.name", name)
            .with("node.data_dir", home.join("data").to_str().expect("a UTF-8 path"))
            .with("http.listen", &http.0)
            .with("cluster.listen", &listen.to_string());
        Member { name: name.to_owned(), home, host, settings, http, listen, advertised: listen, process: None, is_paused: false }
    }

    /// Sets a key for the node's next start.
    pub fn set(&mut self, key: &str, value: &str) {
        self.settings = self.settings.clone().with(key, value);
    }

    /// Advertises a cluster address that differs from the listen address.
    pub fn advertise(&mut self, address: SocketAddr) {
        self.advertised = address;
        self.settings = self.settings.clone().with("cluster.advertise", &address.to_string());
    }

    /// Gives the node a new cluster port for its next start.
    pub fn change_cluster_port(&mut self) {
        assert!(self.process.is_none(), "{} is still running", self.name);
        self.listen.set_port(reserve_port());
        self.advertised = self.listen;
        self.settings = self.settings.clone().with("cluster.listen", &self.listen.to_string());
    }

    /// Returns the address of the cluster listener.
    pub fn listen(&self) -> SocketAddr {
        self.listen
    }

    /// Returns the address that other nodes connect to.
    pub fn cluster_address(&self) -> String {
        self.advertised.to_string()
    }

    /// Returns the HTTP address.
    pub fn address(&self) -> Address {
        self.http.clone()
    }

    /// Returns a client with the `admin` role.
    pub fn admin(&self) -> Api {
        Api::at(&self.http, Some(ADMIN_KEY))
    }

    /// Returns a client with the `publish` role.
    pub fn publisher(&self) -> Api {
        Api::at(&self.http, Some(PUBLISH_KEY))
    }

    pub fn state(&self) -> ProcessState {
        match (&self.process, self.is_paused) {
            (None, _) => ProcessState::Down,
            (Some(_), false) => ProcessState::Up,
            (Some(_), true) => ProcessState::Paused,
        }
    }

    /// Runs `engage` with these arguments as this node.
    pub fn start(&mut self, arguments: &[&str]) {
        assert!(self.process.is_none(), "{} is still running", self.name);
        let environment = self.settings.environment();
        let start = Start { arguments, environment, home: &self.home, open_files: None, host: Some(&self.host) };
        self.process = Some(Process::spawn(&start));
    }

    pub fn process_id(&self) -> Option<u32> {
        self.process.as_ref().map(Process::id)
    }

    /// Returns whether the node reports that it is ready. Panics if it has exited.
    pub fn is_ready_now(&mut self) -> bool {
        if let Some(status) = self.process.as_mut().and_then(Process::exit_status) {
            panic!("{} exited unexpectedly: {status}", self.name);
        }
        self.state() == ProcessState::Up && is_ready(&self.http.0)
    }

    /// Kills the process with SIGKILL.
    pub fn kill(&mut self) {
        self.is_paused = false;
        self.process.take().expect("the node is running").kill();
    }

    /// Pauses the process with SIGSTOP.
    pub fn pause(&mut self) {
        self.process.as_ref().expect("the node is running").signal(Signal::STOP);
        self.is_paused = true;
    }

    /// Resumes the process with SIGCONT.
    pub fn resume(&mut self) {
        self.process.as_ref().expect("the node is running").signal(Signal::CONT);
        self.is_paused = false;
    }

    /// Sends SIGTERM without waiting.
    pub fn request_stop(&self) {
        self.process.as_ref().expect("the node is running").signal(Signal::TERM);
    }

    /// Returns the exit status if the process has exited.
    pub fn has_stopped(&mut self) -> Option<ExitStatus> {
        let status = self.process.as_mut().expect("the node was started").exit_status()?;
        self.process.take().expect("the node was started").kill();
        Some(status)
    }

    /// Waits for the process to exit. Returns its status and the time waited.
    pub fn wait_for_exit(&mut self) -> (ExitStatus, Duration) {
        self.process.take().expect("the node is running").wait_for_exit()
    }

    pub fn data_dir(&self) -> PathBuf {
        self.home.join("data")
    }

    /// Deletes the data directory.
    pub fn wipe(&self) {
        assert!(self.process.is_none(), "{} is still running", self.name);
        let data = self.data_dir();
        match std::fs::remove_dir_all(&data) {
            // A fully configured in-memory node creates no data directory.
            Err(error) if error.kind() == std::io::ErrorKind::NotFound => {}
            wiped => wiped.unwrap_or_else(|error| panic!("{} can't be wiped: {error}", data.display())),
        }
    }

    /// Copies the data directory at a single point in time, like a volume snapshot.
    pub fn snapshot_disk(&mut self, into: &Path) {
        let is_up = self.state() == ProcessState::Up;
        if is_up {
            self.pause();
        }
        copy_folder(&self.home.join("data"), into);
        if is_up {
            self.resume();
        }
    }

    /// Replaces the data directory with a copy of `from`.
    pub fn replace_disk(&self, from: &Path) {
        self.wipe();
        copy_folder(from, &self.home.join("data"));
    }

    /// Returns the process's user plus system CPU time.
    pub fn cpu_seconds(&self) -> f64 {
        cpu_seconds(self.process_id().expect("the node is running"))
    }

    pub fn log_tail(&self, lines_max: usize) -> String {
        tail(&self.log(), lines_max)
    }

    /// Returns the output of all of the node's runs.
    pub fn log(&self) -> String {
        std::fs::read_to_string(log_path(&self.home)).unwrap_or_default()
    }
}

impl Drop for Member {
    fn drop(&mut self) {
        if let Some(process) = self.process.take() {
            process.kill();
        }
        let _ = std::fs::remove_dir_all(&self.home);
    }
}

pub fn copy_folder(from: &Path, to: &Path) {
    let copied = Command::new("cp").arg("-a").args([from, to]).status().expect("run cp");
    assert!(copied.success(), "{} can't be copied to {}", from.display(), to.display());
}

/// Reads a process's CPU time from `/proc`, which counts 100 ticks per second.
fn cpu_seconds(process: u32) -> f64 {
    let stat = std::fs::read_to_string(format!("/proc/{process}/stat")).expect("the process is running");
    let after_name = stat.rsplit(") ").next().expect("a name in brackets");
    let ticks: u32 = after_name.split(' ').skip(11).take(2).filter_map(|ticks| ticks.parse::<u32>().ok()).sum();
    f64::from(ticks) / 100.0
}
