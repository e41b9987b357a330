//! Compatibility with the released commits: their data opens, their requests replay, and their nodes upgrade and roll
//! back. See `tests/released/README.md`.

mod matching;
mod samples;
mod offline;
mod recording;
mod binary;
mod upgrade;
mod campaigns;
mod links;
mod cursors;
mod formats;
mod responses;
mod surveys;
pub mod targeting;

use std::io::Write;
use std::path::{Path, PathBuf};

/// Returns the path of a fixture in `tests/released`.
fn fixture_path(name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/released").join(name)
}

/// Reports that the calling test is skipped. Unlike `eprintln!`, a direct write is not captured by the test harness.
fn report_skip(reason: &str) {
    let line = format!("SKIPPED {}: {reason}\n", std::thread::current().name().unwrap_or("a compatibility test"));
    std::io::stderr().write_all(line.as_bytes()).expect("stderr is open");
}
