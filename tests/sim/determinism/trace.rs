//! Hashes all events of a run in order, so that two runs can be compared. The trace can also be written to a file, to
//! find where two runs diverge. It includes every message and every log line, so rewording either changes the hashes.

use std::cell::RefCell;
use std::fs::File;
use std::io::{BufWriter, Write};
use std::path::Path;

use tracing_subscriber::fmt::format::Writer;
use tracing_subscriber::fmt::time::FormatTime;
use xxhash_rust::xxh3::Xxh3;

thread_local! {
    /// A run has one thread.
    static TRACE: RefCell<Trace> = RefCell::new(Trace::default());
}

#[derive(Default)]
struct Trace {
    now_us: u64,
    host: String,
    hash: Xxh3,
    events: u64,
    file: Option<BufWriter<File>>,
}

/// Also writes the trace to a file, one line per event.
pub fn write_to(path: &Path) {
    let file = File::create(path).unwrap_or_else(|error| panic!("{} could not be written: {error}", path.display()));
    TRACE.with_borrow_mut(|trace| trace.file = Some(BufWriter::new(file)));
}

/// Sets the time and the host for the following events and log lines.
pub fn enter(now_us: u64, host: &str) {
    TRACE.with_borrow_mut(|trace| {
        trace.now_us = now_us;
        if trace.host != host {
            host.clone_into(&mut trace.host);
        }
    });
}

/// Adds an event.
pub fn record(kind: &str, content: &[u8]) {
    TRACE.with_borrow_mut(|trace| {
        trace.events += 1;
        trace.hash.update(&trace.now_us.to_le_bytes());
        trace.hash.update(trace.host.as_bytes());
        trace.hash.update(kind.as_bytes());
        trace.hash.update(content);
        let (now_us, host) = (trace.now_us, &trace.host);
        if let Some(file) = &mut trace.file {
            let text = String::from_utf8_lossy(content);
            writeln!(file, "{now_us} {host} {kind} {text}").expect("failed to write the trace file");
        }
    });
}

/// Flushes the file, and returns the hash and the number of events.
pub fn finish() -> (u64, u64) {
    TRACE.with_borrow_mut(|trace| {
        if let Some(file) = &mut trace.file {
            file.flush().expect("failed to write the trace file");
        }
        (trace.hash.digest(), trace.events)
    })
}

/// Formats a log line's timestamp as the virtual time and the host.
pub struct VirtualTime;

impl FormatTime for VirtualTime {
    fn format_time(&self, writer: &mut Writer<'_>) -> std::fmt::Result {
        TRACE.with_borrow(|trace| write!(writer, "{:>12.6} {:<8}", trace.now_us as f64 / 1e6, trace.host))
    }
}
