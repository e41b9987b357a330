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
mod bulk;
mod cursors;
mod formats;
mod responses;
mod surveys;
mod usage;
pub mod targeting;

use std::path::{Path, PathBuf};

/// Returns the path of a fixture in `tests/released`.
fn fixture_path(name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/released").join(name)
}
