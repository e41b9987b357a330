//! Checks the dependencies in `Cargo.lock`: their minimum Rust version, and their features.

use std::collections::BTreeSet;
use std::process::Command;

use serde_json::Value;

use crate::source::{nothing_in, root};

fn run(program: &str, arguments: &[&str]) -> String {
    let output = Command::new(program).args(arguments).current_dir(root()).output().expect("the program is installed");
    assert!(output.status.success(), "{program} {arguments:?}: {}", String::from_utf8_lossy(&output.stderr));
    String::from_utf8(output.stdout).expect("the output is UTF-8")
}

/// Parses the major and minor version.
fn version(text: &str) -> (u32, u32) {
    let mut numbers = text.split('.').map(|number| number.parse().expect("a version is made of numbers"));
    (numbers.next().expect("a major version"), numbers.next().unwrap_or(0))
}

#[test]
fn minimum_rust_version_covers_every_dependency() {
    let about = run("rustc", &["--version", "--verbose"]);
    let host = about.lines().find_map(|line| line.strip_prefix("host: ")).expect("rustc names its host");
    let metadata = run(env!("CARGO"), &["metadata", "--locked", "--format-version=1", "--filter-platform", host]);
    let metadata: Value = serde_json::from_str(&metadata).expect("the metadata is JSON");
    let packages = metadata["packages"].as_array().expect("packages");
    let declared = env!("CARGO_PKG_RUST_VERSION");
    let needed = packages.iter().filter_map(|package| Some((version(package["rust_version"].as_str()?), package["name"].as_str()?)));
    let (newest, library) = needed.max().expect("a dependency declares its Rust version");
    assert!(version(declared) >= newest, "{library} needs Rust {newest:?}, but Cargo.toml declares {declared}");
    let readme = std::fs::read_to_string(root().join("README.md")).expect("there is a README");
    assert!(readme.contains(&format!("Rust {declared} or newer")), "README.md does not require Rust {declared}");
}

/// Otherwise `cargo test` compiles that dependency again after `cargo run`, and everything that depends on it.
#[test]
fn tests_enable_no_further_features_of_the_servers_dependencies() {
    let packages = |edges: &str| -> BTreeSet<String> {
        let tree = run(env!("CARGO"), &["tree", "--locked", "--edges", edges, "--prefix=none", "--format={p} {f}"]);
        tree.lines().map(|line| line.trim_end_matches(" (*)").to_owned()).collect()
    };
    let changed: Vec<String> = packages("no-dev").difference(&packages("normal,build,dev")).cloned().collect();
    nothing_in(&changed, "a dev-dependency adds features to these packages; enable those under [dependencies] too");
}
