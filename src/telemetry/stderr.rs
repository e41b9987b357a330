//! Writes to standard error without waiting for its reader, so that a hung log collector cannot stop a node.

use std::collections::VecDeque;
use std::io::{self, Write};
use std::sync::{Arc, Condvar, Mutex, MutexGuard, OnceLock};
use std::time::Duration;

use metrics::counter;
use rustix::fs::FileType;
use tracing::warn;

use super::names;

/// The size of the lines that may wait for the reader. Further lines are dropped.
const QUEUED_BYTES_MAX: usize = 4 * 1024 * 1024;
/// How long an exiting process waits for the reader.
const FLUSH_TIMEOUT: Duration = Duration::from_secs(3);

static QUEUE: OnceLock<Option<Arc<LineQueue>>> = OnceLock::new();

/// Standard error. Once logging is installed, a write never waits for a pipe, socket or terminal. Write whole lines,
/// because each write is queued or dropped as a unit.
#[derive(Debug)]
pub(crate) struct Stderr;

impl Stderr {
    /// Starts queueing, unless standard error is a file. A file has no reader to wait for, and direct writes keep the
    /// last lines before a crash.
    pub(super) fn start_queue() {
        let is_file = rustix::fs::fstat(io::stderr()).is_ok_and(|stat| FileType::from_raw_mode(stat.st_mode).is_file());
        if !is_file {
            // Without a thread, writes stay direct.
            QUEUE.get_or_init(|| LineQueue::start(io::stderr()).ok());
        }
    }

    /// Waits a few seconds at most for the queued lines to be written. Call this before the process exits.
    pub fn drain() {
        if let Some(Some(queue)) = QUEUE.get() {
            queue.drain(FLUSH_TIMEOUT);
        }
    }
}

impl Write for Stderr {
    fn write(&mut self, line: &[u8]) -> io::Result<usize> {
        match QUEUE.get() {
            Some(Some(queue)) => queue.push(line),
            _ => io::stderr().write_all(line)?,
        }
        Ok(line.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

#[derive(Default)]
struct LineQueue {
    state: Mutex<State>,
    changed: Condvar,
}

#[derive(Default)]
struct State {
    lines: VecDeque<Vec<u8>>,
    /// The size of `lines` and of the line that is being written.
    bytes: usize,
    /// The number of lines dropped since the last warning.
    dropped: u64,
}

impl LineQueue {
    /// Starts a thread that writes the lines to `out`.
    fn start(mut out: impl Write + Send + 'static) -> io::Result<Arc<LineQueue>> {
        let queue = Arc::new(LineQueue::default());
        let shared = Arc::clone(&queue);
        std::thread::Builder::new().name("engage-stderr".to_owned()).spawn(move || {
            loop {
                shared.write_next(&mut out);
            }
        })?;
        Ok(queue)
    }

    fn push(&self, line: &[u8]) {
        let mut state = self.state();
        if state.bytes + line.len() > QUEUED_BYTES_MAX {
            state.dropped += 1;
            counter!(names::LOG_LINES_DROPPED_TOTAL).increment(1);
            return;
        }
        state.bytes += line.len();
        state.lines.push_back(line.to_vec());
        self.changed.notify_all();
    }

    fn write_next(&self, out: &mut impl Write) {
        let waited = self.changed.wait_while(self.state(), |state| state.lines.is_empty());
        let line = waited.expect("lock poisoned").lines.pop_front().expect("the queue has a line");
        if out.write_all(&line).is_err() {
            counter!(names::LOG_LINES_DROPPED_TOTAL).increment(1);
        }
        let mut state = self.state();
        state.bytes -= line.len();
        // Wait for free space, or the warning could be dropped too.
        let dropped = if state.bytes <= QUEUED_BYTES_MAX / 2 { std::mem::take(&mut state.dropped) } else { 0 };
        drop(state);
        if dropped > 0 {
            warn!(lines = dropped, "log lines were dropped because stderr was not read in time");
        }
        self.changed.notify_all();
    }

    fn drain(&self, timeout: Duration) {
        drop(self.changed.wait_timeout_while(self.state(), timeout, |state| state.bytes > 0).expect("lock poisoned"));
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().expect("lock poisoned")
    }
}

#[cfg(test)]
mod tests {
    use std::io::{BufRead as _, BufReader};

    use super::*;

    #[test]
    fn unread_pipe_drops_whole_lines_and_resumes() {
        let (reader, writer) = io::pipe().unwrap();
        let queue = LineQueue::start(writer).unwrap();
        let (line, count) = ("x".repeat(9_999), 1_000);
        (0..count).for_each(|_| queue.push(format!("{line}\n").as_bytes()));
        queue.drain(Duration::from_millis(1));
        let dropped = queue.state().dropped;
        assert!(dropped > 0 && queue.state().bytes <= QUEUED_BYTES_MAX);

        let mut lines = BufReader::new(reader).lines().map(Result::unwrap);
        (dropped..count).for_each(|_| assert_eq!(lines.next().unwrap(), line));
        queue.push(b"resumed\n");
        assert_eq!(lines.next().unwrap(), "resumed");
    }
}
