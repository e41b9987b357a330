//! A node process that can be killed, paused and stopped. It is cleaned up however the test process exits.

use std::collections::BTreeMap;
use std::fs::File;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, ExitStatus, Stdio};
use std::time::Duration;

use engage::util::clock;
use rustix::process::{Pid, Signal, kill_process};

use super::host::Host;
use super::runner;
use super::wait::until_blocking;

/// The options for starting a process.
pub struct Start<'a> {
    /// `serve`, or `join` and the peer.
    pub arguments: &'a [&'a str],
    /// The complete environment. Nothing is inherited.
    pub environment: &'a BTreeMap<String, String>,
    /// The working directory, which contains the log. It is deleted if the test process exits without cleaning up.
    pub home: &'a Path,
    /// Overrides the inherited limit on open files.
    pub open_files: Option<u32>,
    /// The host to run on. Defaults to plain loopback.
    pub host: Option<&'a Host>,
}

/// A running process, and a watcher shell that kills it if the test process exits first.
pub struct Process {
    process: Child,
    watcher: Child,
}

impl Process {
    /// Starts the process and appends its output to the log.
    pub fn spawn(start: &Start) -> Process {
        let log = File::options().create(true).append(true).open(log_path(start.home)).expect("the log can be opened");
        let process = command(start)
            .env_clear()
            .envs(start.environment)
            .envs(start.host.into_iter().flat_map(|host| &host.environment))
            .envs(runner::mutant())
            .env("RUST_BACKTRACE", "1")
            .current_dir(start.home)
            .stdin(Stdio::null())
            .stdout(log.try_clone().expect("a second handle"))
            .stderr(log)
            .spawn()
            .expect("the binary starts");
        let watcher = watch(process.id(), start.home);
        Process { process, watcher }
    }

    pub fn id(&self) -> u32 {
        self.process.id()
    }

    /// Returns the exit status if the process has exited.
    pub fn exit_status(&mut self) -> Option<ExitStatus> {
        self.process.try_wait().expect("read the exit status")
    }

    /// Kills the process with SIGKILL.
    pub fn kill(mut self) {
        kill_and_wait(&mut self.watcher);
        kill_and_wait(&mut self.process);
    }

    pub fn signal(&self, signal: Signal) {
        let id = i32::try_from(self.process.id()).expect("a process id fits");
        kill_process(Pid::from_raw(id).expect("a process id is not 0"), signal).expect("the process can be signalled");
    }

    /// Waits for the process to exit. Returns its status and the time waited.
    pub fn wait_for_exit(mut self) -> (ExitStatus, Duration) {
        let start = clock::monotonic();
        let status = until_blocking("the node exits", || self.exit_status());
        let took = clock::monotonic() - start;
        kill_and_wait(&mut self.watcher);
        (status, took)
    }
}

/// Returns the log file that all runs in `home` append to.
pub fn log_path(home: &Path) -> PathBuf {
    home.join("log")
}

/// The last lines of a log.
pub fn tail(log: &str, lines_max: usize) -> String {
    let lines: Vec<&str> = log.lines().collect();
    lines[lines.len().saturating_sub(lines_max)..].join("\n")
}

fn command(start: &Start) -> Command {
    let Some(open_files) = start.open_files else {
        let launcher = start.host.map_or(&[] as &[String], |host| &host.launcher);
        let binary = runner::binary();
        let mut words = launcher.iter().map(String::as_str).chain([binary.as_str()]).chain(start.arguments.iter().copied());
        let mut command = Command::new(words.next().expect("at least the binary"));
        command.args(words);
        return command;
    };
    let mut command = Command::new("/bin/sh");
    let limited = "limit=$1; shift; ulimit -n \"$limit\" && exec \"$0\" \"$@\"";
    command.args(["-c", limited]).arg(runner::binary()).arg(open_files.to_string()).args(start.arguments);
    command
}

/// Starts a shell that kills the node and deletes its data once stdin closes, which happens when the test process
/// exits.
fn watch(process: u32, home: &Path) -> Child {
    Command::new("sh")
        .args(["-c", "cat >/dev/null; kill -9 \"$1\"; rm -rf -- \"$2\"", "sh", &process.to_string()])
        .arg(home)
        .stdin(Stdio::piped())
        .stdout(Stdio::null())
        .stderr(Stdio::null())
        .spawn()
        .expect("a shell starts")
}

fn kill_and_wait(process: &mut Child) {
    let _ = process.kill();
    let _ = process.wait();
}
