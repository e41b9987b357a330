//! The binary under test, and running its client commands.

use std::io::{BufRead, BufReader, Write};
use std::process::{Child, Command, Stdio};
use std::sync::mpsc::{Receiver, channel};
use std::time::Duration;

use super::DEADLINE;

/// Returns the binary that Cargo built for this test, unless `ENGAGE_BIN` names another, such as a release build.
pub fn binary() -> String {
    std::env::var("ENGAGE_BIN").unwrap_or_else(|_| env!("CARGO_BIN_EXE_engage").to_owned())
}

/// Returns the variable that selects a mutant (see tests/README.md). Every child process receives it.
pub fn mutant() -> Option<(&'static str, String)> {
    const VARIABLE: &str = "ENGAGE_MUTANT";
    std::env::var(VARIABLE).ok().map(|name| (VARIABLE, name))
}

/// The exit code and output of a finished command.
pub struct CommandOutput {
    pub code: i32,
    pub stdout: String,
    pub stderr: String,
}

impl CommandOutput {
    /// Asserts exit code 0.
    #[track_caller]
    pub fn succeeds(&self) {
        assert_eq!(self.code, 0, "the command failed: {}{}", self.stdout, self.stderr);
    }
}

/// Runs `engage` to completion with only the given environment.
pub fn run(arguments: &[&str], environment: &[(&str, &str)]) -> CommandOutput {
    run_for(arguments, environment, DEADLINE)
}

/// Like [`run`], with a custom deadline.
pub fn run_for(arguments: &[&str], environment: &[(&str, &str)], deadline: Duration) -> CommandOutput {
    Running::start(arguments, environment).finish(arguments, deadline)
}

/// Like [`run`], with a closed pipe as stdout, as after `| head`.
pub fn run_unread(arguments: &[&str], environment: &[(&str, &str)]) -> CommandOutput {
    let (reader, stdout) = std::io::pipe().expect("a pipe");
    drop(reader);
    Running::start_into(stdout.into(), arguments, environment).finish(arguments, DEADLINE)
}

/// Runs `engage` on a pseudo-terminal, and types `input`. The result's `stdout` has both output streams.
pub fn run_on_terminal(arguments: &[&str], input: &str) -> CommandOutput {
    let binary = binary();
    let words: Vec<String> = [binary.as_str()].iter().chain(arguments).map(|word| format!("'{}'", word.replace('\'', r"'\''"))).collect();
    let mut script = Command::new("/usr/bin/script");
    script.args(["--quiet", "--return", "--command", &words.join(" "), "/dev/null"]).stdin(Stdio::piped()).stdout(Stdio::piped());
    let mut running = Running::spawn(&mut script, &[]);
    running.process.stdin.as_mut().expect("a pipe").write_all(input.as_bytes()).expect("the terminal accepts input");
    running.finish(arguments, DEADLINE)
}

/// A running command. Dropping it kills the process.
pub struct Running {
    process: Child,
    stdout: Receiver<String>,
    stderr: Receiver<String>,
}

impl Running {
    /// Starts `engage` with only the given environment.
    pub fn start(arguments: &[&str], environment: &[(&str, &str)]) -> Running {
        Running::start_into(Stdio::piped(), arguments, environment)
    }

    fn start_into(stdout: Stdio, arguments: &[&str], environment: &[(&str, &str)]) -> Running {
        Running::spawn(Command::new(binary()).args(arguments).stdin(Stdio::null()).stdout(stdout), environment)
    }

    fn spawn(command: &mut Command, environment: &[(&str, &str)]) -> Running {
        let mut process = command
            .env_clear()
            .envs(environment.iter().copied())
            .envs(mutant())
            .current_dir(std::env::temp_dir())
            .stderr(Stdio::piped())
            .spawn()
            .expect("the binary runs");
        // There is no pipe to read if stdout was redirected.
        let stdout = process.stdout.take().map_or_else(|| channel().1, lines_of);
        let stderr = lines_of(process.stderr.take().expect("a pipe"));
        Running { process, stdout, stderr }
    }

    fn finish(mut self, arguments: &[&str], deadline: Duration) -> CommandOutput {
        let ended = || self.process.try_wait().expect("read the exit status");
        let code = super::wait::until_blocking_for(deadline, &format!("{arguments:?} exits"), ended);
        let collect = |lines: &Receiver<String>| lines.iter().map(|line| line + "\n").collect();
        CommandOutput {
            code: code.code().expect("the process was not killed by a signal"),
            stdout: collect(&self.stdout),
            stderr: collect(&self.stderr),
        }
    }

    pub fn id(&self) -> u32 {
        self.process.id()
    }

    /// Waits for the command to exit and returns its exit code.
    pub fn wait_for_exit(&mut self) -> i32 {
        let ended = || self.process.try_wait().expect("read the exit status");
        super::wait::until_blocking("the command exits", ended).code().expect("the process was not killed by a signal")
    }

    /// Returns the next line of stdout.
    pub fn line(&mut self) -> String {
        self.stdout.recv_timeout(DEADLINE).unwrap_or_else(|_| {
            let _ = self.process.kill();
            panic!("no line on stdout; stderr: {}", self.stderr.iter().collect::<Vec<_>>().join("\n"))
        })
    }
}

impl Drop for Running {
    fn drop(&mut self) {
        let _ = self.process.kill();
        let _ = self.process.wait();
    }
}

/// Reads lines on a separate thread, so that a full pipe never blocks the command.
fn lines_of(pipe: impl std::io::Read + Send + 'static) -> Receiver<String> {
    let (sender, receiver) = channel();
    std::thread::spawn(move || {
        for line in BufReader::new(pipe).lines().map_while(Result::ok) {
            if sender.send(line).is_err() {
                return;
            }
        }
    });
    receiver
}
