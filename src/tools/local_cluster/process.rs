//! Runs a node as a child process.
//!
//! The child never outlives this process. Its stdin is a pipe that the operating system closes when this process exits,
//! and the child then exits too (see `src/cli/server/parent_watch.rs`). A parent-death signal is not suitable: it exists only
//! on Linux, and fires when the *thread* that spawned the child exits.

use std::fs::File;
use std::io;
use std::os::unix::process::CommandExt as _;
use std::process::{Child, Command, ExitStatus, Stdio};
use std::sync::{Mutex, MutexGuard};
use std::time::Duration;

use super::FleetError;
use super::settings::Settings;
use crate::util::clock;

/// The flag of `serve` and `join` that makes a node exit when its stdin closes.
const UNTIL_STDIN_CLOSES: &str = "--until-stdin-closes";
/// The flag that adds latency to a node's syncs.
const SLOWER_SYNCS: &str = "--slower-syncs";
/// The only `ENGAGE_` variable that children inherit, because a mutant build does not start without it (see
/// `tests/README.md`). The others are removed so that the user's settings do not affect these nodes.
const INHERITED_VARIABLE: &str = "ENGAGE_MUTANT";
/// Number of log lines to show when a node exits unexpectedly.
const LOG_LINES: usize = 12;
/// A node that is still running this long after its stdin closed is killed.
const EXIT_TIMEOUT: Duration = Duration::from_secs(2);
const POLL_INTERVAL: Duration = Duration::from_millis(5);

/// A node's process, which may or may not be running.
pub(crate) struct Process {
    settings: Settings,
    slower_syncs: Option<Duration>,
    child: Mutex<Option<Child>>,
}

impl Process {
    /// Creates a stopped node. `slower_syncs` is extra latency added to each sync.
    pub(crate) fn new(settings: Settings, slower_syncs: Option<Duration>) -> Process {
        Process { settings, slower_syncs, child: Mutex::new(None) }
    }

    pub(crate) fn settings(&self) -> &Settings {
        &self.settings
    }

    /// Starts the node with a subcommand (`serve`, or `join` and its arguments). Does nothing if it is running.
    pub(crate) fn start(&self, verb: &[&str]) -> Result<(), FleetError> {
        let mut child = self.child();
        if child.as_mut().is_some_and(is_running) {
            return Ok(());
        }
        let failed = |error| FleetError::Spawn { name: self.settings.name.clone(), error };
        *child = Some(self.spawn(verb).map_err(failed)?);
        Ok(())
    }

    fn spawn(&self, verb: &[&str]) -> io::Result<Child> {
        let log = File::options().create(true).append(true).open(self.settings.log())?;
        let mut command = Command::new(std::env::current_exe()?);
        for (name, _) in std::env::vars_os() {
            if name.to_string_lossy().starts_with("ENGAGE_") && name != INHERITED_VARIABLE {
                command.env_remove(name);
            }
        }
        command.args(verb).arg("--config").arg(self.settings.file()).arg(UNTIL_STDIN_CLOSES);
        if let Some(delay) = self.slower_syncs {
            command.arg(SLOWER_SYNCS).arg(format!("{}ms", delay.as_millis()));
        }
        // Use a separate process group so that Ctrl-C reaches only the parent, which then stops its nodes.
        command.process_group(0);
        command.stdin(Stdio::piped()).stdout(log.try_clone()?).stderr(log).spawn()
    }

    /// Kills the process and waits for it to exit. This blocks only briefly.
    pub(crate) fn kill(&self) {
        if let Some(mut child) = self.child().take() {
            // An error means that the process has already exited.
            let _ = child.kill();
            let _ = child.wait();
        }
    }

    /// Closes stdin and waits briefly for a clean exit. A killed process writes no profile for `packaging/pgo`.
    fn close_stdin(&self) {
        drop(self.child().as_mut().and_then(|child| child.stdin.take()));
        let deadline = clock::monotonic() + EXIT_TIMEOUT;
        while self.is_running() && clock::monotonic() < deadline {
            std::thread::sleep(POLL_INTERVAL);
        }
    }

    pub(crate) fn is_running(&self) -> bool {
        self.child().as_mut().is_some_and(is_running)
    }

    /// Returns the process ID while the node is running.
    pub(crate) fn id(&self) -> Option<u32> {
        self.child().as_mut().and_then(|child| is_running(child).then(|| child.id()))
    }

    /// Returns an error with the end of the log if the node exited unexpectedly.
    pub(crate) fn exit_error(&self) -> Option<FleetError> {
        let status = self.child().as_mut().and_then(ended)?;
        let log = std::fs::read_to_string(self.settings.log()).unwrap_or_default();
        let lines: Vec<&str> = log.lines().collect();
        let log = lines[lines.len().saturating_sub(LOG_LINES)..].join("\n");
        Some(FleetError::NodeEnded { name: self.settings.name.clone(), how: status.to_string(), log })
    }

    fn child(&self) -> MutexGuard<'_, Option<Child>> {
        self.child.lock().expect("lock is not poisoned")
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        self.close_stdin();
        self.kill();
    }
}

fn ended(child: &mut Child) -> Option<ExitStatus> {
    // An unreadable status is treated as no status.
    child.try_wait().unwrap_or_default()
}

fn is_running(child: &mut Child) -> bool {
    matches!(child.try_wait(), Ok(None))
}
