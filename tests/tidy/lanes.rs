//! Enforces that the server spawns its tasks through `src/runtime/`, so that each call shows the task's lane.

use crate::source::{files, nothing_in};

/// The programs outside the server, which have no lanes.
const EXEMPT: [&str; 5] = ["src/runtime/", "src/cli/", "src/client/", "src/tools/", "src/main.rs"];
const SPAWNS: [&str; 5] = ["tokio::spawn(", "task::spawn(", "task::spawn_local(", "rt::spawn(", "tokio::runtime::"];

#[test]
fn only_the_runtime_spawns_tasks() {
    let mut found = Vec::new();
    for source in files("src", ".rs").into_iter().filter(|source| !EXEMPT.iter().any(|prefix| source.path.starts_with(prefix))) {
        let code = source.production_code();
        found.extend(SPAWNS.iter().filter(|spawn| code.contains(**spawn)).map(|spawn| format!("{}: {spawn}", source.path)));
    }
    nothing_in(&found, "spawn the task on a lane of `crate::runtime::Runtime`");
}
