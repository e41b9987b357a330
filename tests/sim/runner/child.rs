//! Runs a seed in a child process of this binary. A run that panics, hangs or exhausts its memory cannot affect other
//! runs, and no state leaks from one run to the next.

use std::io::{BufRead, BufReader, Read, Write};
use std::process::{Child, Command, Stdio};
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::thread;
use std::time::{Duration, Instant};

use engage::util::clock;

use crate::runner::arguments::Arguments;
use crate::runner::watchdog::Watchdog;
use crate::world::Report;

/// The interval at which the parent checks whether the child has exited.
const POLL_INTERVAL: Duration = Duration::from_millis(5);
/// The number of stderr lines that are shown for a failed run.
const EXCERPT_LINES: usize = 30;

/// The result of a seed.
#[derive(Debug)]
pub struct SeedResult {
    pub seed: u64,
    pub report: Report,
    pub wall_ms: u64,
    /// An excerpt of the child's stderr.
    pub stderr: String,
}

/// Runs a seed to completion. Returns `None`, and kills the child, if `deadline` passes first.
pub fn run(arguments: &Arguments, seed: u64, deadline: Option<Instant>) -> Option<SeedResult> {
    let start = clock::monotonic();
    let elapsed_ms = || u64::try_from(start.elapsed().as_millis()).unwrap_or(u64::MAX);
    let mut child = start_child(arguments, seed);
    let progress = Arc::new(AtomicUsize::new(0));
    let stdout = read_report(child.stdout.take(), Arc::clone(&progress));
    let mut watchdog = Watchdog::new(arguments.limit.saturating_mul(1_000));
    let stderr = drain(child.stderr.take());
    let mut has_hung = false;
    let status = loop {
        if let Some(status) = child.try_wait().expect("failed to wait for the child") {
            break status;
        }
        if deadline.is_some_and(|deadline| clock::monotonic() > deadline) {
            child.kill().expect("failed to kill the child");
            child.wait().expect("failed to wait for the child");
            return None;
        }
        if watchdog.is_stalled(progress.load(Ordering::Relaxed), elapsed_ms()) && !has_hung {
            has_hung = true;
            child.kill().expect("failed to kill the child");
        }
        thread::sleep(POLL_INTERVAL);
    };
    let (stdout, stderr) = (join_reader(stdout), join_reader(stderr));
    let report = match serde_json::from_str::<Report>(&stdout) {
        _ if has_hung => failure_report(format!("the run hung: virtual time did not advance for {} s", arguments.limit)),
        Ok(report) if status.success() => report,
        _ => failure_report(format!("the run exited without a report: {status}")),
    };
    Some(SeedResult { seed, report, wall_ms: elapsed_ms(), stderr: excerpt(&stderr) })
}

/// Returns the lines from the last panic onward, or the last lines if there was no panic.
fn excerpt(stderr: &str) -> String {
    let lines: Vec<&str> = stderr.lines().collect();
    let panicked = lines.iter().rposition(|line| line.contains("panicked at"));
    let from = panicked.unwrap_or(lines.len().saturating_sub(EXCERPT_LINES));
    lines[from..].iter().take(EXCERPT_LINES).copied().collect::<Vec<_>>().join("\n")
}

fn failure_report(violation: String) -> Report {
    Report { violations: vec![violation], ..Report::default() }
}

fn start_child(arguments: &Arguments, seed: u64) -> Child {
    let mut command = Command::new(std::env::current_exe().expect("failed to locate the current executable"));
    command.arg("--child").arg(seed.to_string()).args(arguments.run_flags());
    if arguments.log {
        command.arg("--log");
    }
    for (name, path) in [("--history", &arguments.history), ("--trace-file", &arguments.trace_file)] {
        if let Some(path) = path {
            command.arg(name).arg(path);
        }
    }
    command.stdin(Stdio::null()).stdout(Stdio::piped()).stderr(if arguments.log { Stdio::inherit() } else { Stdio::piped() });
    command.spawn().expect("failed to start the child")
}

/// Signals to the parent process that virtual time has advanced, by writing an empty line to stdout.
pub fn report_progress() {
    // The write fails only if the parent is gone.
    let _ = writeln!(std::io::stdout());
}

/// Counts the lines of the child's stdout in `progress`. The thread returns the last line, which is the report.
fn read_report<R: Read + Send + 'static>(pipe: Option<R>, progress: Arc<AtomicUsize>) -> Option<thread::JoinHandle<String>> {
    let lines = BufReader::new(pipe?).lines();
    let read = move || {
        let mut last = String::new();
        for line in lines.map_while(Result::ok) {
            progress.fetch_add(1, Ordering::Relaxed);
            last = line;
        }
        last
    };
    Some(thread::spawn(read))
}

/// Reads a pipe on a separate thread, because a full pipe would block the child.
fn drain<R: Read + Send + 'static>(pipe: Option<R>) -> Option<thread::JoinHandle<String>> {
    let mut pipe = pipe?;
    let read = move || {
        let mut bytes = Vec::new();
        // Output that was read before an error is still useful.
        let _ = pipe.read_to_end(&mut bytes);
        String::from_utf8_lossy(&bytes).into_owned()
    };
    Some(thread::spawn(read))
}

fn join_reader(reader: Option<thread::JoinHandle<String>>) -> String {
    reader.map_or_else(String::new, |reader| reader.join().expect("the reader thread panicked"))
}
