//! Passes the source commit (printed by `engage --version`) and the optimisation level to the compiler.

use std::path::Path;
use std::process::Command;

/// Cargo reruns this script when one of these changes. `.git` is left out so that a commit does not cause a rebuild.
const SOURCES: [&str; 5] = ["src", "web", "build.rs", "Cargo.toml", "Cargo.lock"];

/// Appended to the commit if the sources have uncommitted changes.
const CHANGED: &str = "+changes";

fn main() {
    println!("cargo::rerun-if-env-changed=ENGAGE_COMMIT");
    for source in SOURCES {
        println!("cargo::rerun-if-changed={source}");
    }
    let commit = given().or_else(of_crate).or_else(of_checkout).unwrap_or_else(|| "unknown".to_owned());
    println!("cargo::rustc-env=ENGAGE_COMMIT={commit}");
    println!("cargo::rustc-env=ENGAGE_OPT_LEVEL={}", std::env::var("OPT_LEVEL").unwrap_or_default());
}

/// Reads `ENGAGE_COMMIT`, which builds without Git (such as the container image) can set.
fn given() -> Option<String> {
    std::env::var("ENGAGE_COMMIT").ok().filter(|commit| !commit.is_empty() && commit.chars().all(|c| c.is_ascii_graphic()))
}

/// Reads the commit that `cargo package` recorded in the crate.
fn of_crate() -> Option<String> {
    let note = std::fs::read_to_string(".cargo_vcs_info.json").ok()?;
    let commit: String = note.split_once("\"sha1\"")?.1.split('"').nth(1)?.chars().take(12).collect();
    Some(if note.contains("\"dirty\": true") { commit + CHANGED } else { commit })
}

fn of_checkout() -> Option<String> {
    // Without this check, Git could report the commit of an unrelated repository in a parent directory.
    if !Path::new(".git").exists() {
        return None;
    }
    let commit = git(&["rev-parse", "--short=12", "HEAD"])?;
    let changes = git(&[&["status", "--porcelain", "--"], &SOURCES[..]].concat())?;
    Some(if changes.is_empty() { commit } else { commit + CHANGED })
}

fn git(arguments: &[&str]) -> Option<String> {
    // Do not take the index lock, which could make a concurrent `git commit` fail.
    let output = Command::new("git").arg("--no-optional-locks").args(arguments).output().ok()?;
    output.status.success().then(|| String::from_utf8_lossy(&output.stdout).trim().to_owned())
}
