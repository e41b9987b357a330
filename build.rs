//! Passes the source commit (printed by `engage --version`) and the optimisation level to the compiler, and lists the
//! console's files for embedding.

use std::path::Path;
use std::process::Command;

/// Cargo reruns this script when one of these changes. `.git` is left out so that a commit does not cause a rebuild.
const SOURCES: [&str; 7] = ["src", "web/demo", "web/generated", "web/engagement.schema.json", "build.rs", "Cargo.toml", "Cargo.lock"];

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
    list_console_files().expect("web/generated/console is readable");
}

/// Writes an array of the console's files to `OUT_DIR`. Their names contain a hash, so they change with the bundle.
fn list_console_files() -> std::io::Result<()> {
    let mut entries = Vec::new();
    for file in std::fs::read_dir("web/generated/console")? {
        let name = file?.file_name().to_string_lossy().into_owned();
        // File managers add hidden files.
        if !name.starts_with('.') {
            entries.push(format!("({name:?}, embed!(\"console/{name}\"))"));
        }
    }
    entries.sort();
    let out_dir = std::env::var_os("OUT_DIR").expect("Cargo sets OUT_DIR");
    std::fs::write(Path::new(&out_dir).join("console_files.rs"), format!("[{}]", entries.join(", ")))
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
