//! Tests of the simulator: a seed always produces the same run, and violations are detected. To run many seeds, use
//! `engage-sim` directly. `ENGAGE_SIM_BIN` overrides the path of that binary.

mod clients {
    #[expect(dead_code, reason = "only its unit tests use the module here")]
    pub mod device_state;
}
mod checks {
    pub mod majority;
}
mod plan;
mod plan_tests;
#[expect(dead_code, reason = "plans generate a population but do not read it")]
mod population;
mod runner {
    pub mod seeds;
    pub mod watchdog;
}

use std::collections::BTreeMap;
use std::process::{Command, Output};

use engage::tools::history::file;
use engage::tools::history::record::{Event, Transport};

fn sim(arguments: &[&str]) -> Output {
    // An optimised build is ten times as fast.
    let binary = std::env::var("ENGAGE_SIM_BIN").unwrap_or_else(|_| env!("CARGO_BIN_EXE_engage-sim").to_owned());
    Command::new(binary).args(arguments).output().expect("failed to start engage-sim")
}

fn stdout(output: &Output) -> String {
    String::from_utf8_lossy(&output.stdout).into_owned()
}

/// Runs seeds that must pass, and returns the trace hash of each.
fn traces(seeds: &str) -> BTreeMap<String, String> {
    let output = sim(&["--seeds", seeds, "--trace", "--keep-going"]);
    let text = stdout(&output);
    assert!(output.status.success(), "{text}\n{}", String::from_utf8_lossy(&output.stderr));
    let parse_line = |line: &str| {
        line.strip_prefix("seed ").and_then(|line| line.split_once(" trace ")).map(|(seed, trace)| (seed.to_owned(), trace.to_owned()))
    };
    text.lines().filter_map(parse_line).collect()
}

#[test]
fn seed_determines_all_random_sources() {
    let draws = |seed: &str| stdout(&sim(&["--child", seed, "--draws"]));
    let first = draws("7");
    assert_eq!(first.lines().count(), 3, "{first}");
    assert_eq!(first, draws("7"));
    let other = draws("8");
    for (one, other) in first.lines().zip(other.lines()) {
        assert_ne!(one, other, "this random source does not depend on the seed");
    }
}

#[test]
fn same_seed_produces_same_trace() {
    let first = traces("1..3");
    assert_eq!(first.len(), 3, "{first:?}");
    assert_eq!(first, traces("1..3"));
    let distinct: std::collections::BTreeSet<&String> = first.values().collect();
    assert_eq!(distinct.len(), 3, "{first:?}");
}

#[test]
fn planted_violation_is_reported_with_repeat_command() {
    for planted in ["offered-again", "lost"] {
        let output = sim(&["--seed", "1", "--plant", planted]);
        let text = String::from_utf8_lossy(&output.stderr).into_owned();
        assert_eq!(output.status.code(), Some(1), "{planted}: {text}");
        assert!(text.contains("seed 1 failed") && text.contains("--seed 1 --plant"), "{planted}: {text}");
    }
}

#[test]
fn regression_seeds_run_by_default() {
    let plans = stdout(&sim(&["--plan"]));
    for seed in runner::seeds::Seeds::found().into_iter().chain([1, 200]) {
        assert!(plans.contains(&format!("\"seed\": {seed},")), "{seed} is not run");
    }
}

/// The checker can excuse a late response from a paused node only if the history names that node.
#[test]
fn posted_acks_record_their_node() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("history.jsonl");
    let output = sim(&["--seed", "30449", "--only", "pause", "--history", path.to_str().unwrap()]);
    let entries = file::read_files(&[path]).unwrap();

    let mut nodes = Vec::new();
    let mut posted_to = Vec::new();
    for entry in &entries {
        match &entry.what {
            Event::Fault { node, .. } => nodes.push(node),
            Event::Hello { node, transport: Transport::Stream, .. } => posted_to.push(node),
            _ => {}
        }
    }
    assert!(!posted_to.is_empty(), "no anonymous user posted an ack; hint: choose another seed");
    assert!(posted_to.iter().all(|node| nodes.contains(node)), "acks were posted to {posted_to:?}, but the nodes are {nodes:?}");
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
}
