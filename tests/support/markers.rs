//! Searches a data directory for a user's data.

use std::path::Path;
use std::process::Command;
use std::time::Duration;

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use sha2::{Digest, Sha256};

use super::wait;

/// The number of leading characters that a search ignores, because a table may store a key's prefix only once.
const PREFIX_CHARS: usize = 4;
/// A search reads every file, so it runs less often than other checks.
const SEARCH_EVERY: Duration = Duration::from_millis(200);

/// Returns a string that is derived from `label` and has too much entropy to be compressed.
pub fn marker(label: &str) -> String {
    URL_SAFE_NO_PAD.encode(&Sha256::digest(label)[..15])
}

/// Returns the files that contain any of the markers.
pub fn files_with(data_dir: &Path, markers: &[&str]) -> Vec<String> {
    // A search in unoptimised Rust would take seconds, because journal files are preallocated.
    let patterns = markers.iter().flat_map(|marker| ["-e", &marker[PREFIX_CHARS..]]);
    let output = Command::new("grep").env("LC_ALL", "C").arg("-rlF").args(patterns).arg(data_dir).output().expect("grep runs");
    // A running node may delete a file during the search.
    let errors = String::from_utf8_lossy(&output.stderr);
    assert!(data_dir.is_dir() && errors.lines().all(|line| line.ends_with("No such file or directory")), "grep failed: {errors}");
    String::from_utf8_lossy(&output.stdout).lines().map(str::to_owned).collect()
}

/// Waits until the node has no pending erasure and no file contains any of the markers.
pub async fn until_erased(data_dir: &Path, markers: &[&str]) {
    let is_erased = || async {
        wait::pass(SEARCH_EVERY).await;
        (!data_dir.join("snapshots/erasure.pending").exists() && files_with(data_dir, markers).is_empty()).then_some(())
    };
    let remaining = || format!("the erasure is pending, or its data remains in {:?}", files_with(data_dir, markers));
    wait::until_with_deadline(super::DEADLINE, is_erased, remaining).await;
}
