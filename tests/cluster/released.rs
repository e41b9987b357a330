//! Compatibility with the released commits. The data of every release opens. The requests of 0.8.0 replay, and its
//! nodes upgrade and roll back. See `tests/released/README.md`.

mod matching;
mod response_changes;
mod samples;
mod recording;
mod binary;
mod upgrade;
mod campaigns;
mod cursors;
mod formats;
mod old_nodes;
mod webhooks;

use std::path::{Path, PathBuf};

/// Returns the path of a fixture in `tests/released`.
fn fixture_path(name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/released").join(name)
}
