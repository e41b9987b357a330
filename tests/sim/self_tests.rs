//! Tests of the simulator: a seed always produces the same run, and violations are detected.
//!
//! Each seed needs its own process, and Cargo does not build `engage-sim` for the tests. The test executable is
//! therefore also the simulator, and starts itself. `ENGAGE_SIM_BIN` names another binary to test.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::process::{Command, ExitCode, Output};

use engage::tools::history::file;
use engage::tools::history::record::{Event, Transport};
use libtest_mimic::{Arguments, Trial};

use crate::runner::seeds::Seeds;

/// Set in the processes that the tests start.
pub const AS_SIMULATOR: &str = "ENGAGE_SIM_UNDER_TEST";

pub fn run() -> ExitCode {
    let test = |name: &str, test: fn()| {
        Trial::test(name, move || {
            test();
            Ok(())
        })
    };
    let slow = |name, function| test(name, function).with_ignored_flag(true);
    let tests = vec![
        test("seed_determines_all_random_sources", seed_determines_all_random_sources),
        test("regression_seeds_run_by_default", regression_seeds_run_by_default),
        test("posted_acks_record_their_node", posted_acks_record_their_node),
        slow("same_seed_produces_same_trace", same_seed_produces_same_trace),
        slow("planted_violation_is_reported_with_repeat_command", planted_violation_is_reported_with_repeat_command),
    ];
    libtest_mimic::run(&Arguments::from_args(), tests).exit_code()
}

fn sim(arguments: &[&str]) -> Output {
    // An optimised build is ten times as fast.
    let binary = std::env::var_os("ENGAGE_SIM_BIN").map_or_else(|| std::env::current_exe().expect("the test has a path"), PathBuf::from);
    Command::new(binary).env(AS_SIMULATOR, "1").args(arguments).output().expect("failed to start engage-sim")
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

fn same_seed_produces_same_trace() {
    let first = traces("1..3");
    assert_eq!(first.len(), 3, "{first:?}");
    assert_eq!(first, traces("1..3"));
    let distinct: std::collections::BTreeSet<&String> = first.values().collect();
    assert_eq!(distinct.len(), 3, "{first:?}");
}

fn planted_violation_is_reported_with_repeat_command() {
    for planted in ["offered-again", "lost"] {
        let output = sim(&["--seed", "1", "--plant", planted]);
        let text = String::from_utf8_lossy(&output.stderr).into_owned();
        assert_eq!(output.status.code(), Some(1), "{planted}: {text}");
        assert!(text.contains("seed 1 failed") && text.contains("--seed 1 --plant"), "{planted}: {text}");
    }
}

fn regression_seeds_run_by_default() {
    let plans = stdout(&sim(&["--plan"]));
    for seed in Seeds::found().into_iter().chain([1, 200]) {
        assert!(plans.contains(&format!("\"seed\": {seed},")), "{seed} is not run");
    }
}

/// The checker can excuse a late response from a paused node only if the history names that node.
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
