//! A bash session that runs commands and checks their output line by line.

use std::collections::BTreeMap;
use std::io::{BufRead, BufReader, Write};
use std::os::unix::process::CommandExt;
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::sync::mpsc::{Receiver, channel};
use std::time::Duration;

/// How long to wait for a line of output.
const LINE_TIMEOUT: Duration = Duration::from_secs(60);
/// Matches any text within a line. Alone on a line, it matches any number of lines.
pub const WILDCARD: &str = "…";
/// Printed after each command to mark the end of its output.
const END: &str = "~~ end of command ~~";

pub struct Terminal {
    bash: Child,
    lines: Receiver<String>,
    /// All input and output so far, for failure messages.
    transcript: Vec<String>,
    state: State,
    /// Whether to skip lines until one matches.
    is_skipping: bool,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum State {
    Prompt,
    Running,
}

impl Terminal {
    /// Starts bash in `folder` with these environment variables. Removes `hidden` from every line of output.
    pub fn open(folder: &Path, variables: &BTreeMap<String, String>, hidden: String) -> Terminal {
        let mut command = Command::new("bash");
        command.args(["--noprofile", "--norc"]).current_dir(folder).envs(variables);
        // Use a new process group, so that signals reach all of the shell's children and no other process.
        command.process_group(0).stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::inherit());
        for (name, _) in std::env::vars().filter(|(name, _)| name.starts_with("ENGAGE_") && !variables.contains_key(name)) {
            command.env_remove(name);
        }
        let mut bash = command.spawn().expect("bash can be started");
        let output = BufReader::new(bash.stdout.take().expect("stdout is piped"));
        let (sender, lines) = channel();
        // The pages show the output of an optimised build.
        let mut output = output.lines().map_while(Result::ok).filter(|line| !line.starts_with("this build is not optimised"));
        std::thread::spawn(move || output.try_for_each(|line| sender.send(line.replace(&hidden, ""))));
        let mut terminal = Terminal { bash, lines, transcript: Vec::new(), state: State::Prompt, is_skipping: false };
        terminal.write("exec 2>&1");
        terminal
    }

    /// Waits for the previous command to end, then runs `command`.
    pub fn run(&mut self, command: &str) {
        self.end();
        self.transcript.push(format!("$ {command}"));
        self.write(command);
        self.write(&format!("echo; echo '{END}'"));
        self.state = State::Running;
    }

    /// Sends Ctrl-C.
    pub fn interrupt(&mut self) {
        self.transcript.push("^C".to_owned());
        self.signal("INT");
    }

    /// Asserts that the next line of output matches `pattern`.
    pub fn expect(&mut self, pattern: &str) {
        if pattern == WILDCARD {
            self.is_skipping = true;
            return;
        }
        loop {
            let Some(line) = self.next_line() else { self.fail(&format!("expected {pattern:?}, but got no output")) };
            if matches(pattern, &line) {
                self.is_skipping = false;
                return;
            }
            if !self.is_skipping || line == END {
                self.fail(&format!("the last line does not match the expected line:\n{pattern}"));
            }
        }
    }

    /// Waits for the command to end, and asserts that it printed nothing unexpected.
    pub fn end(&mut self) {
        while self.state == State::Running {
            let Some(line) = self.next_line() else { self.fail("the command did not end") };
            if line == END {
                self.state = State::Prompt;
            } else if !line.is_empty() && !self.is_skipping {
                self.fail("this line was not expected");
            }
        }
        self.is_skipping = false;
    }

    fn next_line(&mut self) -> Option<String> {
        let line = self.lines.recv_timeout(LINE_TIMEOUT).ok()?;
        self.transcript.push(line.clone());
        Some(line)
    }

    fn write(&mut self, line: &str) {
        let input = self.bash.stdin.as_mut().expect("stdin is piped");
        writeln!(input, "{line}").expect("bash accepts input");
    }

    fn signal(&self, name: &str) {
        let group = format!("-{}", self.bash.id());
        // This fails harmlessly if all processes have exited.
        let _ = Command::new("kill").args([&format!("-{name}"), "--", &group]).stderr(Stdio::null()).status();
    }

    fn fail(&self, reason: &str) -> ! {
        panic!("{}\n<<< {reason}", self.transcript.join("\n"))
    }
}

impl Drop for Terminal {
    fn drop(&mut self) {
        self.signal("KILL");
        let _ = self.bash.wait();
    }
}

/// Returns whether `line` matches `pattern`.
fn matches(pattern: &str, line: &str) -> bool {
    let mut parts = pattern.trim_end().split(WILDCARD);
    let first = parts.next().unwrap_or_default();
    let Some(mut rest) = line.trim_end().strip_prefix(first) else { return false };
    let parts: Vec<&str> = parts.collect();
    let Some((last, middle)) = parts.split_last() else { return rest.is_empty() };
    for part in middle {
        let Some(at) = rest.find(part) else { return false };
        rest = &rest[at + part.len()..];
    }
    rest.ends_with(last)
}

#[test]
fn wildcard_matches_any_text_within_a_line() {
    assert!(matches("a…c…e", "abcde") && matches("…", "x") && matches("a", "a "));
    assert!(!matches("a…c", "abcd") && !matches("a", "ab") && !matches("a…b…c", "acb"));
}

#[test]
fn output_is_checked_in_order_and_to_the_end() {
    let mut terminal = Terminal::open(Path::new("."), &BTreeMap::new(), "nothing of this".to_owned());
    terminal.run("echo one; echo noise; echo more noise; echo two >&2");
    terminal.expect("one");
    terminal.expect(WILDCARD);
    terminal.expect("t…o");
    terminal.run("printf 'no end of line'");
    terminal.expect("no end of line");
    terminal.end();
}

#[test]
#[should_panic(expected = "this line was not expected")]
fn unexpected_line_fails() {
    let mut terminal = Terminal::open(Path::new("."), &BTreeMap::new(), "nothing of this".to_owned());
    terminal.run("echo one; echo two");
    terminal.expect("one");
    terminal.end();
}
