//! Finds the commit that the program is built from, which `engage --version` names, and whether it is optimised. Of the program itself it knows nothing.

use std::path::Path;
use std::process::Command;

/// What the program is made of. Cargo asks for the commit again when one of these changes, as it compiles again then. A commit alone costs no build.
const SOURCES: [&str; 5] = ["src", "web", "build.rs", "Cargo.toml", "Cargo.lock"];

/// Behind a commit whose sources were changed since.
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

/// Where there is no git, as in the build of an image, it can be said.
fn given() -> Option<String> {
    std::env::var("ENGAGE_COMMIT").ok().filter(|commit| !commit.is_empty() && commit.chars().all(|c| c.is_ascii_graphic()))
}

/// `cargo package` notes it beside the sources.
fn of_crate() -> Option<String> {
    let note = std::fs::read_to_string(".cargo_vcs_info.json").ok()?;
    let commit: String = note.split_once("\"sha1\"")?.1.split('"').nth(1)?.chars().take(12).collect();
    Some(if note.contains("\"dirty\": true") { commit + CHANGED } else { commit })
}

fn of_checkout() -> Option<String> {
    // A folder without its own may lie in the checkout of something else.
    if !Path::new(".git").exists() {
        return None;
    }
    let commit = git(&["rev-parse", "--short=12", "HEAD"])?;
    let changes = git(&[&["status", "--porcelain", "--"], &SOURCES[..]].concat())?;
    Some(if changes.is_empty() { commit } else { commit + CHANGED })
}

fn git(arguments: &[&str]) -> Option<String> {
    // Whoever commits at this moment is not kept from it.
    let output = Command::new("git").arg("--no-optional-locks").args(arguments).output().ok()?;
    output.status.success().then(|| String::from_utf8_lossy(&output.stdout).trim().to_owned())
}
